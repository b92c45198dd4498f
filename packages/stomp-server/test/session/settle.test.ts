import t from 'tap';
import { errorOf, SessionBench, summary } from './support.ts';
import type { StompVersion } from '../../src/codec/index.ts';
import type { Headers } from './support.ts';

/** A session with the unacknowledged messages 11 to 14 of `/queue/a`. */
function withMessages(version: StompVersion, mode: string): SessionBench {
  const bench = SessionBench.connected(version).client('SUBSCRIBE', { id: 's', destination: '/queue/a', ack: mode });
  for (const position of [11, 12, 13, 14]) bench.deliver({ position });
  bench.written();
  bench.answer();
  return bench;
}

t.test('an ACK identifies its message by the headers of its version, and ignores those of other versions', async () => {
  const named: [StompVersion, Headers][] = [
    ['1.0', { 'message-id': '12' }],
    ['1.1', { 'message-id': '12', subscription: 's' }],
    ['1.2', { id: '12' }],
    ['1.0', { 'message-id': '12', id: 'x', subscription: 'x' }],
    ['1.1', { 'message-id': '12', id: 'x', subscription: 's' }],
    ['1.2', { id: '12', 'message-id': 'x', subscription: 'x' }],
  ];
  for (const [version, headers] of named) {
    t.same(withMessages(version, 'client-individual').client('ACK', headers).asked(), ['settle 1 ack 12'], version);
  }
});

t.test('a 1.1 ACK without a subscription header settles the next subscription that got the message', async () => {
  const bench = withMessages('1.1', 'client-individual').client('SUBSCRIBE', {
    id: 't',
    destination: '/queue/b',
    ack: 'client',
  });
  bench.deliver({ subscription: 2, position: 11, tag: 20, destination: '/queue/b' });
  bench.requests();
  t.same(bench.client('ACK', { 'message-id': '11' }).asked(), ['settle 1 ack 11']);
  t.same(bench.client('ACK', { 'message-id': '11' }).asked(), ['settle 2 ack 20']);
});

t.test('the ERROR for an incomplete ACK names the missing header', async () => {
  const error = (version: StompVersion, headers: Headers): string | undefined =>
    errorOf(withMessages(version, 'client').client('ACK', headers).written());
  t.equal(error('1.2', { 'message-id': '11' }), 'ACK: missing header id');
  t.equal(error('1.1', { id: '11', subscription: 's' }), 'ACK: missing header message-id');
  t.equal(error('1.0', { id: '11' }), 'ACK: missing header message-id');
});

t.test('consecutive ACKs are joined in one request, which is sent before that of a later frame', async () => {
  const bench = withMessages('1.2', 'client-individual');
  bench.isFollowed = true;
  t.same(
    bench.client('ACK', { id: '12' }).client('ACK', { id: '11' }).asked(),
    [],
    'no request while more ACKs can follow',
  );
  const [settled, sent] = bench.client('SEND', { destination: '/queue/b' }).asked();
  t.equal(settled, 'settle 1 ack 12,11');
  t.match(sent, /^send /);
});

t.test(
  'joined ACKs get their receipts in order when their request is answered, and each counts as in flight',
  async () => {
    const bench = withMessages('1.2', 'client-individual');
    const { settlements, context } = bench.session;
    const before = context.unanswered.count;
    bench.isFollowed = true;
    bench.written();
    bench
      .client('ACK', { id: '12', receipt: 'a' })
      .client('ACK', { id: '11' })
      .client('ACK', { id: '13', receipt: 'b' });
    bench.client('NACK', { id: '14', receipt: 'c' });
    settlements.submitAcks();
    const requests = bench.requests();
    t.same(requests.map(summary), ['settle 1 ack 12,11,13', 'settle 1 requeue 14']);
    t.match(requests[0], { canWait: false });
    t.equal(context.unanswered.count - before, 3);
    t.same(bench.written(), []);
    const { token } = requests[0] as { token: number };
    bench.session.handleEffect({ type: 'reply', session: context.id, token, refusal: null });
    t.same(
      bench.written().map((frame) => /receipt-id:(\w)/.exec(frame)?.[1]),
      ['a', 'b'],
    );
    t.equal(context.unanswered.count - before, 1);
  },
);

t.test('the last ACKs of a client are submitted before its session ends or fails', async () => {
  const endings: ((bench: SessionBench) => void)[] = [
    ({ session }) => session.settlements.submitAcks(),
    (bench) => void bench.client('DISCONNECT'),
    (bench) => void bench.client('ACK', { id: '99' }),
    (bench) => void bench.bytes(Buffer.from('NONSENSE\n\n\0')),
  ];
  for (const end of endings) {
    const bench = withMessages('1.2', 'client-individual');
    bench.isFollowed = true;
    end(bench.client('ACK', { id: '12' }));
    t.equal(bench.asked()[0], 'settle 1 ack 12');
  }
});

t.test('an ACK or NACK with ack mode client is cumulative within its own subscription', async () => {
  const bench = withMessages('1.2', 'client').client('SUBSCRIBE', { id: 't', destination: '/queue/b', ack: 'client' });
  bench.deliver({ subscription: 2, position: 5, destination: '/queue/b' });
  bench.requests();
  t.same(bench.client('ACK', { id: '12' }).asked(), ['settle 1 ack 11,12']);
  t.same(bench.client('NACK', { id: '14' }).asked(), ['settle 1 requeue 13,14']);
  t.same(bench.client('ACK', { id: '5' }).asked(), ['settle 2 ack 5']);
});

t.test('a cumulative ACK follows the order of delivery, also for redelivered messages', async () => {
  const bench = withMessages('1.2', 'client').client('NACK', { id: '11' });
  bench.deliver({ position: 11, redelivered: true, deliveryCount: 2 });
  bench.requests();
  t.same(bench.client('ACK', { id: '12' }).asked(), ['settle 1 ack 12']);
  t.same(bench.client('ACK', { id: '11' }).asked(), ['settle 1 ack 13,14,11']);
});

t.test('the headers of a NACK can requeue, dead-letter, discard or delay the message', async () => {
  const nack = (headers: Headers): SessionBench =>
    withMessages('1.2', 'client-individual').client('NACK', { id: '11', ...headers });
  t.same(nack({}).asked(), ['settle 1 requeue 11']);
  t.same(nack({ action: 'requeue' }).asked(), ['settle 1 requeue 11']);
  t.same(nack({ action: 'dead-letter' }).asked(), ['settle 1 dead-letter 11']);
  t.same(nack({ action: 'discard' }).asked(), ['settle 1 discard 11']);
  t.same(nack({ requeue: 'false' }).asked(), ['settle 1 dead-letter 11']);
  t.same(nack({ requeue: 'true' }).asked(), ['settle 1 requeue 11']);
  t.match(nack({ action: 'delay', delay: '5' }).requests(), [{ settlement: { outcome: 'delay', delayMs: 5 } }]);
  t.equal(errorOf(nack({ action: 'delay' }).written()), 'NACK: action delay without a header delay');
  t.equal(errorOf(nack({ action: 'delay', delay: 'x' }).written()), 'NACK: bad delay: x');
  t.equal(errorOf(nack({ action: 'eat' }).written()), 'NACK: bad action: eat');
  t.same(nack({ requeue: 'False' }).asked(), ['settle 1 dead-letter 11']);
  t.equal(errorOf(nack({ requeue: 'no' }).written()), 'NACK: bad requeue: no');
  const old = withMessages('1.0', 'client').client('NACK', { 'message-id': '11' });
  t.same(old.asked(), ['settle 1 requeue 11'], 'NACK is accepted in 1.0, as in ActiveMQ and RabbitMQ');
});

t.test('an ACK of a message that the session never received is answered with an ERROR', async () => {
  for (const id of ['15', '10', 'v1-1', 'x', '', '12.9.9', '99999999999999999999']) {
    const bench = withMessages('1.2', 'client').client('ACK', { id, receipt: 'r' });
    const frames = bench.written();
    t.equal(errorOf(frames), `ACK: unknown message: this session was never given id ${id}`);
    t.match(frames[0], /\nreceipt-id:r\n/);
    t.same(bench.asked(), ['endSession clean']);
  }
  const other = withMessages('1.1', 'client').client('ACK', { 'message-id': '15', subscription: 's' });
  t.equal(errorOf(other.written()), 'ACK: unknown message: this session was never given message-id 15');
});

t.test('an ACK of a settled message has no effect, and its receipt waits for pending requests', async () => {
  const bench = withMessages('1.2', 'client-individual')
    .client('ACK', { id: '11' })
    .client('ACK', { id: '11', receipt: 'r' });
  t.same(bench.written(), [], 'the first ACK is not durable yet');
  bench.answer();
  t.same(bench.written(), ['RECEIPT\nreceipt-id:r']);
  bench.client('NACK', { id: '11', receipt: 'again' });
  t.same(bench.written(), ['RECEIPT\nreceipt-id:again']);
  t.same(bench.asked(), []);
});

t.test('an ACK for an ended subscription has no effect', async () => {
  const bench = withMessages('1.1', 'client').client('UNSUBSCRIBE', { id: 's' });
  t.same(bench.asked(), ['unsubscribe 1']);
  bench.client('ACK', { 'message-id': '11', subscription: 's' });
  t.same(bench.asked(), []);
  t.notOk(bench.session.isFinishing);
});

t.test('a message for two subscriptions has two ack ids', async () => {
  const bench = SessionBench.connected('1.2');
  bench.client('SUBSCRIBE', { id: 'a', destination: '/topic/t', ack: 'client' });
  bench.client('SUBSCRIBE', { id: 'b', destination: '/topic/t', ack: 'client' });
  bench.requests();
  for (const subscription of [1, 2])
    bench.deliver({ subscription, volatileId: 'v3-7', tag: 7, destination: '/topic/t' });
  const ackIds = bench.written().map((frame) => /^ack:(.*)$/m.exec(frame)?.[1]);
  t.same(ackIds, ['v3-7', 'v3-7.2']);
  t.same(bench.client('ACK', { id: 'v3-7.2' }).asked(), ['settle 2 ack 7']);
  t.same(bench.client('ACK', { id: 'v3-7' }).asked(), ['settle 1 ack 7']);
  t.same(bench.client('ACK', { id: 'v3-7.2' }).asked(), [], 'settled');
  t.notOk(bench.session.isFinishing);
});

t.test('the first 1.0 ACK of a message for two subscriptions settles the first subscription', async () => {
  const bench = SessionBench.connected('1.0');
  bench.client('SUBSCRIBE', { id: 'a', destination: '/topic/t', ack: 'client' });
  bench.client('SUBSCRIBE', { id: 'b', destination: '/topic/t', ack: 'client' });
  bench.requests();
  for (const subscription of [1, 2])
    bench.deliver({ subscription, volatileId: 'v3-7', tag: 7, destination: '/topic/t' });
  t.same(bench.client('ACK', { 'message-id': 'v3-7' }).asked(), ['settle 1 ack 7']);
  t.same(bench.client('ACK', { 'message-id': 'v3-7' }).asked(), ['settle 2 ack 7']);
  t.same(bench.client('ACK', { 'message-id': 'v3-7' }).asked(), []);
});

t.test('topic messages with ack mode auto need a request only if the broker cannot release them at once', async (t) => {
  const released: string[] = [];
  const releaseCopies = (_session: unknown, subscription: number, tags: readonly number[]): boolean => {
    released.push(`${subscription} ${tags.join(',')}`);
    return subscription === 1;
  };
  const bench = Object.assign(SessionBench.connected('1.2'), { releaseCopies });
  for (const destination of ['/topic/a', '/topic/b', '/queue/c'])
    bench.client('SUBSCRIBE', { id: destination, destination });
  bench.requests();
  for (const subscription of [1, 1, 2, 3]) bench.deliver({ subscription, position: 4 + subscription });
  t.same(released, [], 'nothing is released before it is sent');
  bench.written();
  t.same(released, ['1 5,5', '2 6']);
  t.same(bench.asked(), ['settle 2 auto-ack 6', 'settle 3 auto-ack 7']);
});

t.test('messages with ack mode auto are settled together after they are written', async () => {
  const bench = SessionBench.connected('1.2').client('SUBSCRIBE', { id: 's', destination: '/queue/a' });
  bench.client('SUBSCRIBE', { id: 't', destination: '/queue/b', ack: 'auto' });
  bench.requests();
  bench.deliver({ position: 3 }).deliver({ position: 4 }).deliver({ position: 9, subscription: 2 });
  t.same(bench.asked(), [], 'no request before the messages are written');
  t.notMatch(bench.written()[0], /\nack:/);
  t.same(bench.asked(), ['settle 1 auto-ack 3,4', 'settle 2 auto-ack 9']);
  bench.written();
  t.same(bench.asked(), [], 'the messages are settled only once');
  bench.client('ACK', { id: '3', receipt: 'r' });
  t.same(
    bench.asked(),
    ['expedite'],
    'an ACK has no effect with ack mode auto, and its receipt waits for the settlement',
  );
  t.notOk(bench.session.isFinishing);
});

t.test('an ACK for a message of an earlier connection has no effect', async () => {
  const bench = SessionBench.connected('1.2');
  bench.appliedPosition = 20;
  for (const id of ['20', '7.3', 'v5-1']) {
    t.same(bench.client('ACK', { id, receipt: id }).written(), [`RECEIPT\nreceipt-id:${id}`]);
  }
  t.same(bench.asked(), []);
  t.match(errorOf(bench.client('ACK', { id: '21' }).written()), /never given id 21$/);
});

t.test('a receipt that waits for an earlier ACK makes the broker write that ACK at once', async (t) => {
  const held = (): SessionBench => {
    const bench = SessionBench.connected('1.2').client('SUBSCRIBE', {
      id: 's',
      destination: '/queue/a',
      ack: 'client',
    });
    bench.answer();
    bench.deliver({ position: 3 });
    bench.written();
    bench.requests();
    return bench.client('ACK', { id: '3' });
  };
  t.same(held().client('DISCONNECT', { receipt: 'r' }).asked(), ['settle 1 ack 3', 'expedite']);
  t.same(held().client('ACK', { id: '3', receipt: 'r' }).asked(), ['settle 1 ack 3', 'expedite']);
  const sending = held()
    .client('SEND', { destination: '/queue/b', receipt: 's' })
    .client('DISCONNECT', { receipt: 'r' });
  t.equal(sending.requests().length, 2, 'a later SEND with a receipt makes this unnecessary');
});

/** Delivers the messages to the subscription, and returns their `ack` values. */
function ackValues(bench: SessionBench, positions: readonly number[], subscription = 1): string[] {
  for (const position of positions) bench.deliver({ position, subscription });
  return bench.written().map((frame) => /\nack:(.*)/.exec(frame)![1]!);
}

function cumulative(session = 'a-1-1'): SessionBench {
  const bench = new SessionBench({}, undefined, undefined, session).client('CONNECT', { 'accept-version': '1.2' });
  bench.appliedPosition = 100;
  bench.client('SUBSCRIBE', { id: 's', destination: '/queue/a', ack: 'client' }).answer().written();
  return bench;
}

t.test(
  'the ack value of another connection or of an ended subscription has no effect, and gets its RECEIPT',
  async () => {
    const [old] = ackValues(cumulative(), [12, 11]).slice(1);
    const renewed = cumulative();
    ackValues(renewed, [12, 11]);
    renewed.client('UNSUBSCRIBE', { id: 's' }).client('SUBSCRIBE', { id: 's', destination: '/queue/a', ack: 'client' });
    // Another connection, a restart of the node, another node, and the same connection.
    for (const bench of [cumulative('a-1-2'), cumulative('a-2-1'), cumulative('b-1-1'), renewed.answer()]) {
      ackValues(bench, [12, 11], bench === renewed ? 2 : 1);
      bench.client('ACK', { id: old!, receipt: 'r' }).client('NACK', { id: old! });
      const settled = bench.requests().flatMap((request) => (request.type === 'settle' ? request.settlement.tags : []));
      t.same([settled, errorOf(bench.written())], [[], undefined]);
    }
  },
);

t.test('an ACK or NACK reaches only as far as its delivery', async () => {
  for (const [command, outcome] of [
    ['ACK', 'ack'],
    ['NACK', 'requeue'],
  ] as const) {
    const bench = cumulative();
    const [first, , third, again] = ackValues(bench, [11, 12, 13, 11]);
    t.not(again, first);
    t.same(bench.client(command, { id: third! }).asked(), [`settle 1 ${outcome} 12,13`], 'not the later copy of 11');
  }
});

t.test('the ack value of a delivery that has ended settles its own message at most', async () => {
  const bench = cumulative();
  const [first, , , again] = ackValues(bench, [11, 12, 13, 11]);
  t.same(bench.client('ACK', { id: first! }).asked(), ['settle 1 ack 11']);
  t.same(bench.client('ACK', { id: again! }).asked(), ['settle 1 ack 12,13'], 'the copy covers what came before it');
  t.same(bench.client('ACK', { id: again! }).asked(), ['settle 1 ack '], 'the broker learns of the progress');
  const [, , returned] = ackValues(bench, [12, 13, 14]);
  t.same(bench.client('NACK', { id: returned! }).asked(), ['settle 1 requeue 12,13,14']);
  ackValues(bench, [12, 13, 14]);
  t.same(bench.client('ACK', { id: returned! }).asked(), []);
});

t.test('a transaction cannot answer messages that its ACK of an ended delivery leaves open', async () => {
  const bench = cumulative();
  const [, second] = ackValues(bench, [11, 12, 11, 12]);
  const transaction = 't';
  bench.client('BEGIN', { transaction }).client('ACK', { id: second!, transaction });
  bench.client('SEND', { destination: '/queue/b', transaction }).client('COMMIT', { transaction });
  t.match(errorOf(bench.written()), /^COMMIT: .*no longer holds/);
});

t.test('a subscription that drains gets no more messages, and settles or releases those that it has', async () => {
  const bench = withMessages('1.2', 'client-individual');
  bench.client('UNSUBSCRIBE', { id: 's', drain: 'true', receipt: 'r' }).deliver({ position: 15 });
  t.same([bench.asked(), bench.written()], [['drain 1'], ['RECEIPT\nreceipt-id:r']]);
  bench.client('NACK', { id: '12', action: 'release' }).client('ACK', { id: '11' }).client('UNSUBSCRIBE', { id: 's' });
  t.same(bench.asked(), ['settle 1 return 12', 'settle 1 ack 11', 'unsubscribe 1']);
});
