import type { Broker, Request } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';
import t from 'tap';

import { Traffic } from '../../src/watch/traffic.ts';
import { RunnerBench } from '../runner-bench.ts';

t.test('the time until the receipt is measured for every SEND of every session', async (t) => {
  const bench = await RunnerBench.start();
  const { simulation } = bench.world;
  let writtenAtMs = 0;
  for (const name of ['s', 'r']) bench.attach(name).onEffect = () => (writtenAtMs = simulation.nowMs);
  const firstAtMs = simulation.nowMs;
  for (let token = 1; token <= 3; token++) bench.send('s', token);
  bench.send('r', 1);
  await bench.pass(30);
  const secondAtMs = simulation.nowMs;
  bench.send('s', 4);
  await bench.commit();
  const { receipt } = bench.runner.traffic.times;
  t.equal(receipt.count, 5);
  t.equal(Math.round(receipt.sumMs), Math.round(4 * (writtenAtMs - firstAtMs) + (writtenAtMs - secondAtMs)));
});

t.test('no time until the receipt is measured for refused SENDs and ended sessions', async (t) => {
  const bench = await RunnerBench.start();
  for (const name of ['s', 'r']) bench.attach(name);
  bench.send('s', 1);
  await bench.turn();
  bench.runner.sessions.close('s' as Parameters<typeof bench.runner.sessions.close>[0]);
  await bench.commitAll();
  bench.send('r', 1, 10, '/queue/');
  await bench.commitAll();
  t.equal(bench.runner.traffic.times.receipt.count, 0);
  bench.send('r', 2);
  await bench.commitAll();
  t.equal(bench.runner.traffic.times.receipt.count, 0, 'a SEND after a refused one is not measured either');
});

t.test('the end-to-end time of a message runs from its arrival to its delivery', async (t) => {
  let nowMs = 1_790_000_000_000;
  const now = (): number => nowMs;
  const bench = await RunnerBench.start(undefined, undefined, { wallMs: now, monotonicMs: now });
  for (const name of ['producer', 'consumer']) bench.attach(name);
  bench.send('producer', 1);
  await bench.commitAll();
  nowMs += 400;
  bench.subscribe('consumer', 1);
  await bench.commitAll();
  bench.send('producer', 2);
  await bench.commitAll();
  const { buckets } = bench.runner.traffic.times.endToEnd;
  const upto = (ms: number): number => buckets.find(({ uptoMs }) => uptoMs === ms)!.count;
  t.same([upto(250), upto(Infinity)], [1, 2], 'the first message waited for a consumer, the second did not');
  t.same(bench.runner.traffic.counts, { received: 2, delivered: 2 });
});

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
