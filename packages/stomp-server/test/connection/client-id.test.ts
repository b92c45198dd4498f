import t from 'tap';
import { ConnectionBench } from './support.ts';
import { errorOf } from '../session/support.ts';
import type { SimRawClient, ServerSettings } from './support.ts';

/** Connects a client with a client-id that the broker has not granted yet. */
async function claimClientId(settings: ServerSettings = {}): Promise<[ConnectionBench, SimRawClient]> {
  const bench = await ConnectionBench.start(settings);
  bench.broker.answersAtOnce = false;
  const client = await bench.connect();
  client.send('CONNECT\naccept-version:1.2\nclient-id:ann\n\n\0SEND\ndestination:/queue/a\n\nx\0');
  await bench.until(() => bench.broker.requests.length > 0);
  t.same(bench.broker.asked, ['claim ann']);
  return [bench, client];
}

t.test('CONNECTED is sent, and later frames are processed, once the client-id is granted', async () => {
  const [bench, client] = await claimClientId();
  await bench.pass(500);
  t.equal(client.received.length, 0);
  bench.broker.answer(bench.broker.requests[0]!);
  await bench.until(() => client.frames.length === 1);
  t.match(client.frames[0], /^CONNECTED\n/);
  t.same(bench.broker.asked, ['claim ann', 'send /queue/a "" x']);
});

t.test('a client-id in use is refused with an ERROR, and an unanswered claim without one', async () => {
  const [bench, client] = await claimClientId();
  const { session } = bench.broker;
  const refusal = { code: 'client-id-in-use', message: 'client-id ann is in use by another connection' } as const;
  bench.broker.give({ type: 'reply', session, token: 1, refusal });
  await bench.until(() => client.ended);
  t.equal(errorOf(client.frames), 'CONNECT: client-id ann is in use by another connection');
  t.same(bench.broker.asked, ['claim ann', 'endSession clean']);
  const [other, waiting] = await claimClientId();
  await other.pass(1400);
  t.notOk(waiting.ended);
  await other.until(() => waiting.ended);
  t.equal(waiting.received.length, 0);
  t.same(other.broker.asked, ['claim ann', 'endSession clean'], 'the claim ends with the session');
});

t.test('a client with a contested client-id counts as alive unless its heart-beats are missing', async () => {
  for (const [headers, beats, answers] of [
    ['', false, true],
    ['heart-beat:1000,1000\n', true, true],
    ['heart-beat:1000,1000\n', false, false],
  ] as const) {
    const bench = await ConnectionBench.start();
    const client = await bench.connected(headers);
    for (let i = 0; i < 3; i++) {
      await bench.pass(500);
      if (beats) client.send('\n');
    }
    bench.broker.give({ type: 'contested', session: bench.broker.session });
    await bench.pass(300);
    t.same(bench.broker.asked, answers ? ['confirmClient'] : []);
  }
});
