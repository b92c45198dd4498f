import t from 'tap';

import type { ReceivedMessage } from '../src/api/receiving.ts';
import { ClientBench, codeOf, FAILOVER } from './support.ts';

t.test('a transaction is sent only when it is committed', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect('tcp://one:61613');
  const discarded = client.begin();
  discarded.send('/queue/a', 'never');
  discarded.abort();
  t.throws(() => discarded.send('/queue/a', 'x'), { code: 'misuse' });
  const transaction = client.begin();
  transaction.send('/queue/a', 'x');
  transaction.send('/queue/b', 'y');
  await bench.pass(100);
  t.equal(one.said.length, 1);
  await bench.run(() => transaction.commit());
  t.same(one.said.slice(1), ['BEGIN', 'SEND /queue/a x', 'SEND /queue/b y', 'COMMIT']);
  t.equal(new Set(one.frames.slice(1).map((frame) => frame.header('transaction'))).size, 1);
  t.equal(await codeOf(transaction.commit()), 'misuse');
});

t.test('a transaction refuses unknown options, and ends with its block', async (t) => {
  const bench = new ClientBench();
  await bench.broker('one');
  const transaction = (await bench.connect('tcp://one:61613')).begin();
  {
    using inBlock = transaction;
    t.throws(() => inBlock.send('/queue/a', 'x', { delay: 5 } as never), { message: /no option 'delay'/ });
    inBlock.send('/queue/a', 'x', { delayMs: undefined });
  }
  await t.rejects(transaction.commit(), { message: 'the transaction has ended' });
});

t.test('a refused SEND rejects the commit of its transaction', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.onFrame = (frame, session) => {
    const isRefused = frame.header('destination') === '/nowhere';
    if (isRefused) session.refuse({ message: 'no such place', 'receipt-id': frame.header('receipt')! });
    return isRefused;
  };
  const client = await bench.connect('failover:(tcp://one:61613)');
  const transaction = client.begin();
  transaction.send('/queue/a', 'x');
  transaction.send('/nowhere', 'y');
  await bench.run(() => t.rejects(transaction.commit(), { code: 'refused', message: 'no such place' }));
});

t.test('after a failover, a transaction that only sends messages is repeated completely', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const two = await bench.broker('two');
  const client = await bench.connect(FAILOVER);
  one.sendsReceipts = false;
  const transaction = client.begin();
  transaction.send('/queue/a', 'x');
  const commit = transaction.commit();
  await bench.until(() => one.said.includes('COMMIT'));
  bench.world.host('one').kill();
  await bench.run(() => commit);
  t.same(two.said.slice(1), ['BEGIN', 'SEND /queue/a x', 'COMMIT']);
  t.equal(two.frames[2]!.header('duplicate-id'), one.frames[2]!.header('duplicate-id'));
});

t.test('after a failover, a transaction that acknowledges a message rejects and is not repeated', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const two = await bench.broker('two');
  const client = await bench.connect(FAILOVER);
  const messages = await bench.run(() => client.subscribe('/queue/a'));
  one.session.deliver(one.frames[1]!.header('id')!, 'm');
  const message = (await bench.run(() => messages.next())).value as ReceivedMessage;
  const work = (): Promise<void> => {
    const transaction = client.begin();
    transaction.ack(message);
    transaction.send('/queue/b', 'result');
    return transaction.commit();
  };
  one.sendsReceipts = false;
  const commit = codeOf(work());
  await bench.until(() => one.said.includes('COMMIT'));
  t.same(one.said.slice(2), ['BEGIN', 'ACK ack-m', 'SEND /queue/b result', 'COMMIT']);
  bench.world.host('one').kill();
  t.equal(await bench.run(() => commit), 'lost');
  await bench.until(() => client.isConnected);
  await t.rejects(
    work(),
    { code: 'lost', advice: /^The transaction had no effect/ },
    'the message came over the lost connection',
  );
  t.notOk(two.said.includes('BEGIN'));
});

/** Takes the message `earlier`, and then ends its connection. */
async function spanningTransactions(server: string) {
  const bench = new ClientBench();
  const broker = await bench.broker('one');
  broker.connectedHeaders = { server };
  const client = await bench.connect('failover:(tcp://one:61613)');
  const stopping = new AbortController();
  const messages = await bench.run(() => client.subscribe('/queue/a', { signal: stopping.signal }));
  const subscription = broker.frames[1]!.header('id')!;
  const deliver = async (...ids: readonly string[]): Promise<void> => {
    await bench.pass(1000);
    for (const id of ids) broker.session.deliver(subscription, id);
    await bench.pass(10);
  };
  const next = async (): Promise<ReceivedMessage> => (await bench.run(() => messages.next())).value!;
  const commit = async (...batch: readonly ReceivedMessage[]): Promise<string> => {
    const transaction = client.begin();
    for (const message of batch) transaction.ack(message);
    broker.forget();
    return bench.run(() => codeOf(transaction.commit()));
  };
  await deliver('earlier');
  const earlier = await next();
  broker.session.say('ERROR', { message: 'restarting' });
  return { bench, broker, earlier, deliver, next, commit, stopping };
}

for (const server of ['lockstep/0.10.0', 'ActiveMQ/5.17.2'])
  t.test(`after a transaction through a reconnect to ${server}, its later messages come again first`, async (t) => {
    const { bench, broker, earlier, deliver, next, commit } = await spanningTransactions(server);
    await deliver('a', 'b', 'buffered');
    const [a, b] = [await next(), await next()];
    t.equal(await commit(earlier, b, a, a), 'lost');
    const again = [await next(), await next(), await next()];
    t.same(
      again.map(({ id, redelivered }) => `${id} ${redelivered}`),
      ['a true', 'b true', 'buffered false'],
    );
    t.equal(await bench.run(() => a.ack()), false, 'only the repetition settles the message');
    await bench.pass(30_000);
    t.same(broker.said, []);
    await commit(...again);
    t.same(broker.said, ['BEGIN', 'ACK ack-a', 'ACK ack-b', 'ACK ack-buffered', 'COMMIT']);
  });

t.test('if the loop has ended, they return with the subscription', async (t) => {
  const { bench, broker, earlier, deliver, next, commit, stopping } = await spanningTransactions('lockstep/0.10.0');
  await deliver('later');
  const later = await next();
  stopping.abort();
  t.equal(await commit(earlier, later), 'lost');
  await bench.pass(10);
  t.match(broker.said, { length: 1, 0: /^UNSUBSCRIBE/ });
});
