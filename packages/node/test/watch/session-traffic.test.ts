import { TrafficTime } from '@lockstep/core';
import t from 'tap';

import { SessionTraffic } from '../../src/watch/session-traffic.ts';

t.test('a session has the rates of the last five seconds', async (t) => {
  const [traffic, time] = [new SessionTraffic(), new TrafficTime()];
  for (const queue of 'abbbb') traffic.countReceived(`/queue/${queue}`, time);
  traffic.countDelivered(time);
  const sendsTo = [
    { destination: '/queue/b', perSecond: 0.8 },
    { destination: '/queue/a', perSecond: 0.2 },
  ];
  t.same(traffic.rates(time), { inPerSecond: 1, outPerSecond: 0.2, sendsTo });
  time.update(10_000);
  t.same(traffic.rates(time), { inPerSecond: 0, outPerSecond: 0, sendsTo: [] });
});

t.test('a flood is found among any number of other destinations', async (t) => {
  const [traffic, time] = [new SessionTraffic(), new TrafficTime()];
  for (let i = 0; i < 1250; i++) {
    time.update(i * 10);
    traffic.countReceived(`/queue/reply.${i}`, time);
    if (i > 100) traffic.countReceived('/queue/flooded', time);
  }
  const { sendsTo } = traffic.rates(time);
  t.same([sendsTo.length, sendsTo[0]?.destination, Math.round(sendsTo[0]!.perSecond)], [10, '/queue/flooded', 100]);
});
