import t from 'tap';

import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';

/** Five such bodies fill the window of a destination. */
const large = (name: string): string => name.padEnd(110_000);

async function connected() {
  const bench = new ClientBench();
  const [one, two] = [await bench.broker('one'), await bench.broker('two')];
  one.connectedHeaders = two.connectedHeaders = LOCKSTEP;
  const client = await bench.connect(FAILOVER);
  one.forget();
  const bodiesAt = (broker: typeof one): string => broker.said.map((line) => line.trim().split(' ').at(-1)).join(' ');
  const burst = (): Promise<string>[] =>
    '1234567'.split('').map((name) => codeOf(client.send('/queue/a', large(name))));
  return { bench, one, two, client, bodiesAt, burst };
}

t.test('sends to different destinations keep their order while the broker confirms them', async (t) => {
  const { bench, one, client, bodiesAt, burst } = await connected();
  await bench.run(() =>
    Promise.all([...burst(), client.send('/queue/b', 'b'), client.send('/queue/c', 'c', { receipt: false })]),
  );
  t.equal(bodiesAt(one), '1 2 3 4 5 6 7 b c');
});

t.test('other sends pass those to a silent destination, but a transaction for it does not', async (t) => {
  const { bench, one, client, bodiesAt, burst } = await connected();
  one.onFrame = (frame) => frame.header('destination') === '/queue/a';
  void burst();
  const controller = new AbortController();
  const aborted = codeOf(client.send('/queue/a', 'aborted', { signal: controller.signal }));
  await bench.run(() => client.send('/queue/b', 'b'));
  t.equal(bodiesAt(one), '1 2 3 4 5 b');
  controller.abort();
  const transaction = client.begin();
  transaction.send('/queue/a', '8');
  await bench.run(() => transaction.commit());
  t.same([bodiesAt(one), await aborted], ['1 2 3 4 5 b 6 7 BEGIN 8 COMMIT', 'aborted']);
});

t.test('the next connection sends all in order, and its refusal of a repetition leaves the outcome open', async (t) => {
  const { bench, one, two, client, bodiesAt, burst } = await connected();
  one.sendsReceipts = false;
  two.onFrame = (frame, session) => {
    if (frame.header('destination') !== '/queue/full') return false;
    session.say('ERROR', { message: 'full', refused: 'temporary', 'receipt-id': frame.header('receipt')! });
    return true;
  };
  const refused = t.rejects(client.send('/queue/full', '0'), {
    code: 'refused',
    isTemporary: true,
    advice: /may have taken effect/,
  });
  const sends = burst();
  await bench.pass(1000);
  bench.world.host('one').kill();
  await bench.run(() => Promise.all([refused, ...sends]));
  t.equal(bodiesAt(two), 'CONNECT 0 1 2 3 4 5 6 7');
});

t.test('several silent destinations together get less than the broker lets wait', async (t) => {
  const { bench, one, client } = await connected();
  one.onFrame = (frame) => frame.header('destination') !== '/queue/healthy';
  for (const queue of 'abcd') for (let i = 0; i < 30; i++) void client.send(`/queue/${queue}`, 'x'.repeat(20_000));
  await bench.run(() => client.send('/queue/healthy', 'x'));
  const bytes = one.frames.reduce((sum, { bodyLength }) => sum + bodyLength, 0);
  t.ok(bytes < 1024 * 1024, `${bytes} bytes`);
});
