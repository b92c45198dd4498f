/** What the signal of a subscription does to the messages that the program has taken. */
import t from 'tap';

import type { ReceivedMessage, SubscribeOptions } from '../src/api/receiving.ts';
import { ClientBench, FAILOVER } from './support.ts';

/** A subscription with five messages, of which the program has taken `count`. */
async function startWorker(count: number, options: SubscribeOptions = {}) {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect(FAILOVER);
  const stop = new AbortController();
  const messages = await bench.run(() => client.subscribe('/queue/a', { ...options, signal: stop.signal }));
  for (const id of ['1', '2', '3', '4', '5']) one.session.deliver(one.frames[1]!.header('id')!, id);
  const taken: ReceivedMessage[] = [];
  while (taken.length < count) taken.push((await bench.run(() => messages.next())).value!);
  one.forget();
  /** Returns the frames that the broker has received after that time. */
  const saidAfter = async (ms: number): Promise<string[]> => {
    await bench.pass(ms);
    return one.said;
  };
  return { bench, client, stop, messages, taken, saidAfter };
}

const done = { done: true, value: undefined };

t.test('the job in the loop may take any time, and its acknowledgement precedes UNSUBSCRIBE', async (t) => {
  const { bench, stop, messages, taken, saidAfter } = await startWorker(1);
  stop.abort();
  t.same(await saidAfter(3_600_000), []);
  t.equal(await bench.run(() => taken[0]!.ack()), true);
  t.same(await messages.next(), done);
  t.same(await saidAfter(100), ['ACK ack-1', 'UNSUBSCRIBE']);
});

t.test('jobs that outlast the loop settle their messages, also in a transaction', async (t) => {
  const { bench, client, stop, messages, taken, saidAfter } = await startWorker(3);
  stop.abort();
  t.same(await messages.next(), done);
  t.same(await bench.run(() => Promise.all([taken[2]!.ack(), taken[0]!.nack()])), [true, true]);
  const transaction = client.begin();
  transaction.ack(taken[1]!);
  await bench.run(() => transaction.commit());
  t.same(await saidAfter(100), ['ACK ack-3', 'NACK ack-1', 'BEGIN', 'ACK ack-2', 'COMMIT', 'UNSUBSCRIBE']);
});

t.test('with ack mode client, the acknowledgement of the last message ends the subscription', async (t) => {
  const { bench, stop, taken, saidAfter } = await startWorker(3, { ack: 'client' });
  await bench.run(() => taken[0]!.ack());
  stop.abort();
  await bench.run(() => taken[2]!.ack());
  t.same(await saidAfter(100), ['ACK ack-1', 'ACK ack-3', 'UNSUBSCRIBE']);
});

t.test('with ack mode auto, the subscription ends at once', async (t) => {
  const { stop, saidAfter } = await startWorker(1, { ack: 'auto' });
  stop.abort();
  t.same(await saidAfter(100), ['ACK ack-1', 'UNSUBSCRIBE']);
});

t.test('a message that the program never settles returns 30 seconds after the loop has ended', async (t) => {
  for (const isLoopWaiting of [false, true]) {
    const { stop, messages, saidAfter } = await startWorker(5);
    const waiting = isLoopWaiting ? messages.next() : null;
    stop.abort();
    t.same(await (waiting ?? messages.next()), done);
    t.same(await saidAfter(29_000), []);
    t.same(await saidAfter(2000), ['UNSUBSCRIBE']);
  }
});

t.test('leaving the loop after the abort unsubscribes at once', async (t) => {
  const { bench, stop, messages, saidAfter } = await startWorker(1);
  stop.abort();
  await bench.run(() => messages.return());
  t.same(await saidAfter(60_000), ['UNSUBSCRIBE']);
});

t.test('the client does not renew a stopped subscription after a failover', async (t) => {
  const { bench, stop, taken } = await startWorker(1);
  const two = await bench.broker('two');
  stop.abort();
  bench.world.host('one').kill();
  await bench.until(() => bench.events.includes('connected two'));
  t.equal(await bench.run(() => taken[0]!.ack()), false);
  await bench.pass(100);
  t.same(two.said, ['CONNECT']);
});

t.test('messages of a lost connection do not delay the end of the subscription', async (t) => {
  const { bench, stop } = await startWorker(2);
  const two = await bench.broker('two');
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  stop.abort();
  await bench.pass(100);
  t.equal(two.said.at(-1), 'UNSUBSCRIBE');
});
