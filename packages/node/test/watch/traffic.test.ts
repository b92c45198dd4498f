import type { Broker, Request } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';
import t from 'tap';

import { Traffic } from '../../src/watch/traffic.ts';

t.test('a virtual host with very many topics does not displace the rates of another', async (t) => {
  let nowMs = 0;
  const traffic = new Traffic({ monotonicMs: () => nowMs } as Clock, {} as Broker['time']);
  const send = (destination: string): void => traffic.countRequest({ type: 'send', destination } as Request, new Map());
  for (; nowMs < 6000; nowMs += 1000) {
    for (let i = 0; i < 7500; i++) send(`/topic@lab/${Math.floor(i / 3)}`);
    for (const topic of ['/topic@shop/t', '/topic/t']) send(topic);
    traffic.endTurn();
  }
  const topics = traffic.topicRates.received.map(({ destination }) => destination);
  t.same(topics.filter((topic) => !topic.includes('@lab')).toSorted(), ['/topic/t', '/topic@shop/t']);
  t.equal(topics.length, 2000);
});
