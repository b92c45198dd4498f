import t from 'tap';

import { transactionOperations } from '../src/codec/layouts.ts';
import { clientGreeting, clientLogin, TranslationBench } from './bench.ts';
import { firstConsumer, jmsMessage, ordersQueue } from './commands.ts';
import { ack, consumerInfo, consuming } from './consuming.ts';

const waits = { commandId: 5, responseRequired: true };
const reconnected = { isFaultTolerant: true, isReconnect: true };
const transactionId = { kind: 'LocalTransactionId', value: 1 } as const;
const begin = { kind: 'TransactionInfo', transactionId, operation: transactionOperations.begin } as const;
const commit = { ...begin, ...waits, operation: transactionOperations.commit };
const rolledBack = 'ExceptionResponse javax.jms.TransactionRolledBackException';

function settlements(bench: TranslationBench): Promise<string[]> {
  return bench.frames('message-id', 'action', 'transaction', 'drain', 'lockstep-last-seen', 'lockstep-pull');
}

t.test('each kind of acknowledgement covers its own messages', async (t) => {
  const bench = await consuming(10);
  const ids = bench.deliver(['1', '2', '3', '4', '5', '6']);
  const expected = [
    [ack('delivered', ids.slice(0, 2)), ['NACK 2 keep', 'NACK 1 keep']],
    [ack('delivered', ids.slice(0, 3)), ['NACK 3 keep']],
    [ack('redelivered', ids.slice(0, 3)), []],
    [ack('individual', ids.slice(1, 2)), ['ACK 2']],
    [ack('standard', [ids[0]!, ids[2]!]), ['ACK 1', 'ACK 3']],
    [ack('standard', ids.slice(0, 1)), []],
    [ack('expired', ids.slice(5)), ['NACK 6 postpone']],
    [ack('poison', ids.slice(3, 5)), ['NACK 4 dead-letter', 'NACK 5 dead-letter']],
  ] as const;
  for (const [command, frames] of expected) {
    bench.client(command);
    t.same(await settlements(bench), frames);
  }
});

t.test('a range with more messages than it counts settles only its ends', async (t) => {
  const bench = await consuming(10);
  const [first, , third] = bench.deliver(['1', '2', '3']);
  bench.client(ack('standard', [first!, third!]));
  t.same([await settlements(bench), bench.answers()], [['ACK 1', 'ACK 3'], ['ConnectionError javax.jms.JMSException']]);
});

t.test('a window that is full of bytes is emptied until the client is due to report', async (t) => {
  const bench = await consuming(8, {}, { windowBytes: 4000 });
  const ids = bench.deliver(['1', '2', '3', '4', '5'], {}, 'x'.repeat(3000));
  t.same(await settlements(bench), ['NACK 1 keep', 'NACK 2 keep', 'NACK 3 keep']);
  bench.client(ack('standard', ids.slice(0, 2)));
  t.same(await settlements(bench), ['ACK 1', 'ACK 2', 'NACK 5 keep', 'NACK 4 keep']);
  const small = await consuming(8, {}, { windowBytes: 4000 });
  small.deliver(['1', '2', '3']);
  t.same(await settlements(small), [], 'small messages keep the exact prefetch');
});

t.test('the messages of a topic for which the client may stay silent are acknowledged at once', async (t) => {
  const subscribe = async (isRestricted: boolean): Promise<[TranslationBench, string[]]> => {
    const bench = await TranslationBench.loggedIn({}, { isRestricted });
    bench.client({ ...consumerInfo(8), destination: { ...ordersQueue, variant: 'topic' } });
    const frames = await bench.frames('prefetch-count');
    bench.answer();
    bench.commands();
    return [bench, frames];
  };
  const [bench, frames] = await subscribe(false);
  t.same(frames, ['SUBSCRIBE 5']);
  const ids = bench.deliver(['1', '2', '3', '4', '5', '6', '7', '8']);
  t.same([await settlements(bench), bench.connection.countReleased()], [['ACK 1', 'ACK 2', 'ACK 3'], 3]);
  bench.client(ack('standard', ids.slice(0, 1)));
  t.same(await settlements(bench), ['ACK 4']);
  bench.client(ack('delivered', ids.slice(1, 5)));
  t.same(await settlements(bench), ['ACK 5', 'ACK 6', 'ACK 7', 'ACK 8']);
  bench.client({ ...ack('standard', ids.slice(1)), commandId: 9, responseRequired: true });
  t.same([await settlements(bench), bench.answers(), bench.connection.countReleased()], [[], ['Response'], 0]);
  const [restricted, asked] = await subscribe(true);
  restricted.deliver(['1']);
  t.same([asked, await settlements(restricted)], [['SUBSCRIBE 8'], []]);
});

t.test('a closed consumer rolls back what its application has seen, and then returns the rest unmarked', async (t) => {
  const bench = await consuming(10);
  const ids = bench.deliver(['1', '2', '3']);
  bench.client(
    { kind: 'RemoveInfo', objectId: firstConsumer, lastDeliveredSequence: ids[1]!.brokerSequence! },
    consumerInfo(1),
  );
  t.same(await settlements(bench), ['UNSUBSCRIBE true', 'NACK 1 rollback', 'NACK 2 rollback']);
  bench.answer();
  t.same(await settlements(bench), ['UNSUBSCRIBE 2', 'SUBSCRIBE']);
});

t.test('a delivery that the application may or may not have seen is marked, and not counted', async (t) => {
  const connection = { kind: 'ConnectionId', value: firstConsumer.connectionId! } as const;
  const cases = [
    ["another consumer's last delivery", connection, 3, ['1 rollback', '2 release', '3 release']],
    ['a client that does not know', firstConsumer, null, ['1 rollback', '2 release', '3 release', '5 release']],
    ['an expired delivery', firstConsumer, 3, ['1 rollback', '2 release', '3 release']],
  ] as const;
  for (const [title, objectId, last, expected] of cases) {
    const bench = await consuming(10);
    const ids = bench.deliver(['1', '2', '3']);
    bench.client({ ...consumerInfo(10), consumerId: { ...firstConsumer, value: 2 } });
    ids.push(...bench.deliver(['4'], objectId === connection ? { subscription: '2' } : {}), ...bench.deliver(['5']));
    bench.client(ack('delivered', ids.slice(0, 1)), ack('expired', ids.slice(3, 4)));
    await bench.frames();
    bench.client({
      kind: 'RemoveInfo',
      objectId,
      lastDeliveredSequence: last === null ? -2 : ids[last]!.brokerSequence!,
    });
    const frames = await bench.frames('message-id', 'action');
    t.same(
      frames.slice(1, expected.length + 1),
      expected.map((one) => `NACK ${one}`),
      title,
    );
  }
});

t.test('a delivery of an earlier connection does not make those of this one seen', async (t) => {
  const bench = await consuming(10);
  const [id] = bench.deliver(['1']);
  bench.client({ kind: 'RemoveInfo', objectId: firstConsumer, lastDeliveredSequence: id!.brokerSequence! - 5000 });
  t.same(await settlements(bench), ['UNSUBSCRIBE none']);
});

t.test('each pull ends with a dispatch', async (t) => {
  const bench = await consuming(0);
  for (const timeout of [-1, 0, 250]) bench.client({ kind: 'MessagePull', consumerId: firstConsumer, timeout });
  t.same(await settlements(bench), ['SUBSCRIBE 0', 'SUBSCRIBE forever', 'SUBSCRIBE 250']);
  bench.session('MESSAGE', { 'message-id': '0', subscription: '1', 'lockstep-pull': 'empty' });
  t.match(bench.commands(), [{ kind: 'MessageDispatch', message: null }]);
});

t.test('a consumer that is replayed without its prefetch gets it later', async (t) => {
  const bench = await consuming(0, reconnected);
  bench.client({ kind: 'ConsumerControl', consumerId: firstConsumer, prefetch: 50 });
  t.same(await bench.frames('id', 'prefetch-count'), ['UNSUBSCRIBE 1', 'SUBSCRIBE 2 50']);
});

t.test('a replayed consumer is retried while its refusal can pass', async (t) => {
  const bench = await TranslationBench.loggedIn(reconnected);
  bench.client(consumerInfo(10), consumerInfo(10));
  t.same(await bench.frames(), ['SUBSCRIBE'], 'the client may send it twice');
  bench.answer('in-use');
  await bench.pass(300);
  t.same([await bench.frames(), bench.answers()], [['SUBSCRIBE'], []]);
  bench.answer();
  t.same(bench.answers(), ['Response', 'Response']);
});

t.test('a client does not stay connected without a replayed consumer', async (t) => {
  const bench = await TranslationBench.loggedIn(reconnected);
  bench.client(consumerInfo(10));
  await bench.frames();
  bench.answer('forbidden');
  t.equal(bench.answers().at(-1), 'ConnectionError java.lang.SecurityException');
  await bench.pass(1100);
  t.ok(bench.transport.isEnded);
});

t.test('a consumer that is created after the replay is refused at once', async (t) => {
  const bench = await TranslationBench.loggedIn(reconnected);
  bench.client({ kind: 'KeepAliveInfo' }, consumerInfo(10));
  await bench.frames();
  bench.answer('in-use');
  await bench.pass(1100);
  t.same([bench.answers(), bench.transport.isEnded], [['ExceptionResponse javax.jms.JMSException'], false]);
});

t.test('the acknowledgements of a transaction are written with its commit, and again after a rollback', async (t) => {
  const bench = await consuming(10);
  const acks = { ...ack('standard', bench.deliver(['1', '2'])), transactionId };
  bench.client(begin, acks, { ...commit, operation: transactionOperations.rollback });
  t.same([await settlements(bench), bench.answers()], [[], ['Response']]);
  bench.client(begin, jmsMessage({ transactionId }), acks, commit);
  t.same(await settlements(bench), ['BEGIN 2', 'SEND 2', 'ACK 1 2', 'ACK 2 2', 'COMMIT 2']);
  bench.answer('queue-full', 'temporary');
  t.same(bench.answers(), [rolledBack]);
  bench.client(begin, acks, commit);
  t.same(await settlements(bench), ['BEGIN 3', 'ACK 1 3', 'ACK 2 3', 'COMMIT 3']);
});

t.test('a commit whose outcome is unknown gets no answer', async (t) => {
  const bench = await TranslationBench.loggedIn({ isFaultTolerant: true });
  bench.client(begin, jmsMessage({ transactionId }), commit);
  await bench.frames();
  bench.answer('outcome-unknown', null);
  t.same(bench.answers(), []);
});

t.test('a commit of messages that the broker has taken back ends the connection', async (t) => {
  const reported = 'ConnectionError javax.jms.TransactionRolledBackException';
  for (const isFaultTolerant of [false, true]) {
    const bench = await consuming(10, { isFaultTolerant });
    bench.client(begin, { ...ack('standard', bench.deliver(['1'])), transactionId }, commit);
    await bench.frames();
    bench.answer('rolled-back', 'temporary');
    t.same(bench.answers(), isFaultTolerant ? [] : [rolledBack, reported]);
    t.same(await settlements(bench), ['UNSUBSCRIBE'], 'its other messages count no delivery');
    t.equal(bench.hasInputEnded, isFaultTolerant);
    await bench.pass(1000);
    t.ok(bench.hasInputEnded);
  }
});

t.test(
  'a commit of a copy from an earlier connection has no effect, although the message has come again',
  async (t) => {
    const earlier = (await consuming(10, reconnected)).deliver(['1']);
    const bench = await consuming(10, reconnected);
    const again = bench.deliver(['1']);
    t.equal(again[0]!.brokerSequence, earlier[0]!.brokerSequence, 'only the producer tells the two apart');
    bench.client(begin, jmsMessage({ transactionId }), { ...ack('standard', earlier), transactionId }, commit);
    t.same(await settlements(bench), ['BEGIN 1', 'SEND 1', 'ABORT 1', 'UNSUBSCRIBE']);
    t.same([bench.answers(), bench.hasInputEnded], [[], true]);
  },
);

t.test("such a connection ends when another consumer's redelivery delay is over, or after sendWait", async (t) => {
  const earlier = (await consuming(10, reconnected)).deliver(['1']);
  const consumerId = { ...firstConsumer, sessionId: 2 };
  for (const isOver of [true, false]) {
    const bench = await consuming(10, reconnected);
    bench.client({ ...consumerInfo(10), consumerId }, { ...ack('redelivered', earlier), consumerId });
    bench.client(begin, { ...ack('standard', earlier), transactionId }, commit);
    await bench.pass(5000);
    t.notOk(bench.hasInputEnded);
    if (isOver) bench.client({ ...ack('standard', earlier), consumerId });
    await bench.pass(isOver ? 1 : 26_000);
    t.ok(bench.hasInputEnded);
  }
});

t.test('a range that begins with a copy from an earlier connection covers the deliveries of this one', async (t) => {
  const earlier = (await consuming(10, reconnected)).deliver(['1']);
  const bench = await consuming(10, reconnected);
  bench.client(ack('standard', [...earlier, ...bench.deliver(['1', '2', '3']).slice(0, 2)]));
  t.same(await settlements(bench), ['ACK 1', 'ACK 2']);
});

t.test('only the first rejection after a fail-over is taken for one that the client has caused itself', async (t) => {
  const bench = await consuming(10, reconnected);
  for (const action of ['release', 'dead-letter']) {
    bench.client(ack('poison', bench.deliver(['1'])));
    t.same(await settlements(bench), [`NACK 1 ${action}`]);
  }
});

t.test("the client's copy stands for a redelivery that has counted no failure", async (t) => {
  const bench = await consuming(10);
  const ids = bench.deliver(['1', '2', '3'], { 'delivery-count': '1' });
  bench.client(
    ack('delivered', ids.slice(0, 2)),
    begin,
    { ...ack('individual', ids.slice(0, 1)), transactionId },
    commit,
  );
  await bench.frames();
  t.same(bench.deliver(['1', '2', '3'], { redelivered: 'true', 'delivery-count': '1' }), []);
  bench.answer();
  t.same(await settlements(bench), ['NACK 2 keep', 'ACK 1'], 'the window and the committed message follow');
  bench.commands();
  t.equal(bench.deliver(['3'], { redelivered: 'true', 'delivery-count': '2' }).length, 1, 'a timeout has counted');
});

t.test(
  "a replayed transaction of a consumer's session is rolled back if its acknowledgements are missing",
  async (t) => {
    const bench = await consuming(10, reconnected);
    bench.client(begin, jmsMessage({ transactionId }), commit);
    t.same([await bench.frames(), bench.answers()], [['BEGIN', 'SEND', 'ABORT'], [rolledBack]]);
    const producer = await TranslationBench.loggedIn(reconnected);
    producer.client(begin, jmsMessage({ transactionId }), commit);
    t.same(await producer.frames(), ['BEGIN', 'SEND', 'COMMIT']);
  },
);

t.test('a transaction with a message that the translation has refused is rolled back', async (t) => {
  const bench = await TranslationBench.loggedIn();
  bench.client(begin, jmsMessage({ transactionId }), jmsMessage({ transactionId, variant: 'blob' }), commit);
  t.same([await bench.frames(), bench.answers().at(-1)], [['BEGIN', 'SEND', 'ABORT'], rolledBack]);
});

t.test(
  'the 0 of OpenWire 10 means that nothing was received, except from a connection or its own consumer',
  async (t) => {
    const withoutSession = { ...firstConsumer, sessionId: -1 };
    const marked = ['UNSUBSCRIBE true', 'NACK 1 release'];
    for (const [consumerId, objectId, expected] of [
      [firstConsumer, firstConsumer, ['UNSUBSCRIBE none']],
      [firstConsumer, { kind: 'ConnectionId' }, marked],
      [withoutSession, withoutSession, marked],
    ] as const) {
      const bench = new TranslationBench();
      bench.client(clientGreeting('', 10), clientLogin());
      await bench.frames();
      bench.session('CONNECTED', { session: 'a-1-1' });
      bench.client({ ...consumerInfo(10), consumerId });
      await bench.frames();
      bench.answer();
      bench.commands();
      bench.deliver(['1']);
      bench.client({ kind: 'RemoveInfo', objectId, lastDeliveredSequence: 0 });
      t.same(await settlements(bench), expected);
    }
  },
);
