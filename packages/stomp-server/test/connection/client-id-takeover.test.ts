import t from 'tap';
import { ConnectionBench } from './support.ts';

t.test('a client that does not answer is disconnected when another client claims its client-id', async (t) => {
  for (const heartBeat of ['', 'heart-beat:60000,60000\n']) {
    const bench = await ConnectionBench.start();
    await bench.connected(heartBeat);
    const { session } = bench.broker;
    bench.world.wires.isolate('client');
    bench.broker.give({ type: 'contested', session });
    await bench.until(() => bench.broker.requests.length > 0);
    t.same(bench.broker.asked, ['endSession lost']);
  }
});

t.test('a client that answers late keeps its client-id when another client claims it', async (t) => {
  const bench = await ConnectionBench.start();
  const client = await bench.connected();
  const { session } = bench.broker;
  bench.world.wires.isolate('client');
  bench.broker.give({ type: 'contested', session });
  await bench.pass(2000);
  t.same(bench.broker.asked, [], 'the broker waits for the answer of the client');
  bench.world.wires.healAll();
  await bench.until(() => bench.broker.requests.length > 0);
  t.same(bench.broker.asked, ['confirmClient']);
  t.notOk(client.closed);
});

t.test('a CONNECT with a contested client-id waits longer than one to a busy broker', async (t) => {
  const bench = await ConnectionBench.start();
  bench.broker.answersAtOnce = false;
  const client = await bench.connect();
  client.send('CONNECT\naccept-version:1.2\nclient-id:ann\n\n\0');
  await bench.until(() => bench.broker.requests.length > 0);
  await bench.pass(4500);
  t.notOk(client.ended);
  bench.broker.answer(bench.broker.requests[0]!);
  await bench.until(() => client.frames.length > 0);
  t.match(client.frames[0], /^CONNECTED\n/);
});
