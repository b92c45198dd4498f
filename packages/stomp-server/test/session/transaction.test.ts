import t from 'tap';
import { errorOf, SessionBench } from './support.ts';
import type { StompLimits } from '../../src/session/limits.ts';

function begun(mode = 'client-individual', limits: Partial<StompLimits> = {}): SessionBench {
  const bench = SessionBench.connected('1.2', limits).client('SUBSCRIBE', {
    id: 's',
    destination: '/queue/a',
    ack: mode,
  });
  for (const position of [11, 12, 13]) bench.deliver({ position });
  bench.client('BEGIN', { transaction: 't' });
  bench.answer();
  bench.written();
  return bench;
}
const inT = { transaction: 't' };

t.test('frames in a transaction get their receipts at once, and COMMIT after the reply of the broker', async () => {
  const bench = begun();
  bench.client('SEND', { destination: '/queue/b', receipt: 'r1', ...inT }, 'one');
  bench.client('ACK', { id: '11', receipt: 'r2', ...inT });
  bench.client('NACK', { id: '12', receipt: 'r3', ...inT });
  bench.client('SEND', { destination: '/topic/c', ...inT }, 'two');
  t.same(bench.written(), ['RECEIPT\nreceipt-id:r1', 'RECEIPT\nreceipt-id:r2', 'RECEIPT\nreceipt-id:r3']);
  t.same(bench.asked(), [], 'no request before COMMIT');
  bench.client('COMMIT', { receipt: 'r4', ...inT });
  t.same(bench.written(), []);
  const [commit] = bench.requests();
  t.match(commit, {
    type: 'commit',
    settlements: [
      { subscription: 1, outcome: 'ack', tags: [11] },
      { subscription: 1, outcome: 'requeue', tags: [12] },
    ],
  });
  t.ok(commit !== undefined && commit.type === 'commit');
  if (commit === undefined || commit.type !== 'commit') return;
  t.same(
    commit.sends.map(({ destination }) => destination),
    ['/queue/b', '/topic/c'],
  );
  bench.session.handleEffect({ type: 'reply', session: bench.id, token: commit.token, refusal: null });
  t.same(bench.written(), ['RECEIPT\nreceipt-id:r4']);
  bench.client('ACK', { id: '11' });
  t.same(bench.asked(), [], 'the message is already settled');
});

t.test('a COMMIT has one settlement for the ACKs of each subscription', async () => {
  const bench = begun().client('SUBSCRIBE', { id: 'other', destination: '/queue/b', ack: 'client-individual' });
  bench.answer().deliver({ position: 14, subscription: 2 });
  for (const id of ['11', '12', '14', '13']) bench.client('ACK', { id, ...inT });
  t.match(bench.client('COMMIT', inT).requests(), [
    {
      settlements: [
        { subscription: 1, tags: [11, 12, 13] },
        { subscription: 2, tags: [14] },
      ],
    },
  ]);
});

t.test('a message in a transaction does not change when its input buffer is reused', async () => {
  const bench = begun();
  const bytes = Buffer.from('SEND\ndestination:/queue/b\ntransaction:t\nuser:1\n\nbody\0');
  bench.bytes(bytes);
  bytes.fill(0x78);
  t.same(bench.client('COMMIT', inT).asked(), ['commit [/queue/b body] []']);
});

t.test('ABORT returns the messages acknowledged in the transaction to their order of delivery', async () => {
  const bench = begun('client').client('ACK', { id: '12', ...inT });
  bench.deliver({ position: 14 });
  bench.client('ABORT', { receipt: 'r', ...inT });
  t.equal(bench.written().at(-1), 'RECEIPT\nreceipt-id:r');
  t.same(bench.asked(), []);
  t.same(bench.client('ACK', { id: '11' }).asked(), ['settle 1 ack 11']);
  t.same(bench.client('ACK', { id: '14' }).asked(), ['settle 1 ack 12,13,14']);
});

t.test('after two ABORTs, the messages of both transactions are in the order of delivery', async () => {
  const bench = begun('client').client('BEGIN', { transaction: 'u' });
  bench.client('ACK', { id: '11', ...inT }).client('ACK', { id: '12', transaction: 'u' });
  bench.client('ABORT', inT).client('ABORT', { transaction: 'u' });
  t.same(bench.client('ACK', { id: '11' }).asked(), ['settle 1 ack 11']);
  t.same(bench.client('ACK', { id: '13' }).asked(), ['settle 1 ack 12,13']);
});

t.test('ABORT discards the SENDs of its transaction', async () => {
  const bench = begun()
    .client('SEND', { destination: '/queue/b', ...inT })
    .client('ABORT', inT);
  t.same(bench.asked(), []);
  t.equal(errorOf(bench.client('COMMIT', inT).written()), 'COMMIT: unknown transaction t');
});

t.test('a cumulative ACK skips messages that an open transaction has acknowledged', async () => {
  const bench = begun('client').client('ACK', { id: '11', ...inT });
  t.same(bench.client('ACK', { id: '13' }).asked(), ['settle 1 ack 12,13']);
  t.same(bench.client('COMMIT', inT).asked(), ['commit [] [1 ack 11]']);
});

t.test('an ACK of a message that an open transaction has acknowledged is answered with an ERROR', async () => {
  const again = begun()
    .client('ACK', { id: '11', ...inT })
    .client('ACK', { id: '11', receipt: 'r', ...inT });
  t.same(again.written(), ['RECEIPT\nreceipt-id:r'], 'a second ACK in the same transaction has no effect');
  t.same(again.client('COMMIT', inT).asked(), ['commit [] [1 ack 11]']);
  const outside = begun()
    .client('ACK', { id: '11', ...inT })
    .client('ACK', { id: '11' });
  t.equal(errorOf(outside.written()), 'ACK: message 11 is already settled in transaction t, which is open');
  t.same(outside.asked(), ['settle 1 requeue 11', 'endSession clean'], 'the delivery counts');
});

t.test('a client that gets a message twice can acknowledge it once in a transaction and once outside', async () => {
  const bench = begun();
  bench.deliver({ position: 11 });
  bench.written();
  bench.client('ACK', { id: '11', ...inT }).client('ACK', { id: '11', receipt: 'r' });
  t.same(bench.written(), ['RECEIPT\nreceipt-id:r']);
  t.same(bench.client('COMMIT', inT).asked(), ['commit [] [1 ack 11]']);
});

t.test('the same holds if it has settled the message between its second and its third delivery', async () => {
  const bench = begun();
  bench.deliver({ position: 11 });
  bench.client('ACK', { id: '11' }).answer();
  bench.deliver({ position: 11 });
  bench.written();
  bench.client('ACK', { id: '11', ...inT }).client('ACK', { id: '11', receipt: 'r' });
  t.same(bench.written(), ['RECEIPT\nreceipt-id:r']);
});

t.test('a COMMIT fails if the subscription of an acknowledged message has ended', async () => {
  const bench = begun()
    .client('ACK', { id: '11', ...inT })
    .client('UNSUBSCRIBE', { id: 's' });
  bench.answer();
  bench.client('COMMIT', inT);
  t.equal(errorOf(bench.written()), 'COMMIT: messages acknowledged in t went back when subscription s ended');
  const aborted = begun()
    .client('ACK', { id: '11', ...inT })
    .client('UNSUBSCRIBE', { id: 's' });
  aborted.client('ABORT', inT).client('ACK', { id: '11' });
  t.same(aborted.asked(), ['unsubscribe 1']);
});

t.test('a COMMIT sends nothing if one of its ACKs is for a delivery that the broker has taken back', async () => {
  const refusal = /^COMMIT: the transaction acknowledges a message that this session no longer holds/;
  const reply = (bench: SessionBench, id: string, transaction = 't'): SessionBench =>
    bench.client('SEND', { destination: '/queue/b', transaction }).client('ACK', { id, transaction });
  const cases: Record<string, (bench: SessionBench) => string> = {
    'it was delivered again, and settled': (bench) => {
      bench.deliver({ position: 11 });
      bench.client('ACK', { id: '11' });
      return '11';
    },
    'it was delivered again, and is settled in an open transaction': (bench) => {
      bench.deliver({ position: 11 });
      reply(bench.client('BEGIN', { transaction: 'u' }), '11', 'u');
      return '11';
    },
    'it is settled already': (bench) => {
      bench.client('ACK', { id: '11' });
      return '11';
    },
    'its subscription has ended': (bench) => {
      bench.client('UNSUBSCRIBE', { id: 's' });
      return '11';
    },
    'it came over an earlier connection': () => '5',
  };
  for (const [name, prepare] of Object.entries(cases)) {
    const bench = begun();
    bench.appliedPosition = 13;
    const id = prepare(bench);
    bench.answer();
    bench.written();
    reply(bench, id).answer();
    t.same(bench.client('COMMIT', { receipt: 'r', ...inT }).asked(), ['endSession clean'], name);
    t.match(errorOf(bench.written()), refusal, name);
  }
  const covered = begun('client').client('ACK', { id: '13' });
  covered.answer();
  t.match(reply(covered, '11').client('COMMIT', inT).asked(), [/^commit/], 'a cumulative ACK has settled the message');
  const withoutSends = begun().client('UNSUBSCRIBE', { id: 's' });
  withoutSends.answer();
  withoutSends.client('ACK', { id: '11', ...inT }).client('COMMIT', { receipt: 'r', ...inT });
  t.same(withoutSends.written(), ['RECEIPT\nreceipt-id:r']);
});

/** Sends the result of a job together with its ACK, and asks for no receipt. True: the broker is asked to commit. */
function commitResult(bench: SessionBench, id: string): boolean {
  const inU = { transaction: 'u' };
  bench.client('BEGIN', inU).client('SEND', { destination: '/queue/b', ...inU });
  bench.client('ACK', { id, ...inU }).answer();
  const [request] = bench.client('COMMIT', inU).requests();
  if (request?.type !== 'commit') return false;
  bench.session.handleEffect({ type: 'reply', session: request.session, token: request.token, refusal: null });
  return true;
}

t.test('without a receipt, the ERROR for a repeated result waits until it interrupts no job', async () => {
  const endings: Record<string, (bench: SessionBench) => unknown> = {
    'the client holds no message': (bench) => commitResult(bench, '13'),
    'it asks for a receipt': (bench) => bench.client('BEGIN', { transaction: 'v', receipt: 'r' }),
    'it disconnects': (bench) => bench.client('DISCONNECT', {}),
  };
  for (const [name, cause] of Object.entries(endings)) {
    const bench = begun();
    t.ok(commitResult(bench, '11'));
    t.notOk(commitResult(bench, '11'), 'the second result is not sent');
    t.ok(commitResult(bench, '12'));
    t.same(bench.written(), []);
    cause(bench);
    bench.answer();
    t.match(errorOf(bench.written()), /^COMMIT: .*no longer holds/, name);
  }
});

t.test(
  'with ack:client, the ACK of an earlier connection sends no result although its message has come again',
  async () => {
    const bench = begun('client');
    bench.appliedPosition = 13;
    t.notOk(commitResult(bench, '11.1234567891'));
  },
);

t.test('an unknown, duplicate or missing transaction id is answered with an ERROR', async () => {
  for (const [command, headers] of [
    ['SEND', { destination: '/queue/a', transaction: 'u' }],
    ['ACK', { id: '11', transaction: 'u' }],
    ['NACK', { id: '11', transaction: 'u' }],
    ['COMMIT', { transaction: 'u' }],
    ['ABORT', { transaction: 'u' }],
  ] as const) {
    const bench = begun().client(command, headers);
    t.equal(errorOf(bench.written()), `${command}: unknown transaction u`);
    const counted = command.endsWith('ACK') ? ['settle 1 requeue 11', 'endSession clean'] : ['endSession lost'];
    t.same(bench.asked(), command === 'ABORT' ? ['endSession clean'] : counted);
  }
  t.equal(errorOf(begun().client('BEGIN', inT).written()), 'BEGIN: transaction t is already open');
  t.equal(errorOf(begun().client('BEGIN', {}).written()), 'BEGIN: missing header transaction');
  t.equal(errorOf(begun().client('COMMIT', {}).written()), 'COMMIT: missing header transaction');
});

t.test('the COMMIT of an empty transaction makes no request to the broker', async () => {
  const bench = begun().client('COMMIT', { receipt: 'r', ...inT });
  t.same(bench.written(), ['RECEIPT\nreceipt-id:r']);
  t.same(bench.asked(), []);
});

t.test('a COMMIT that the broker refuses is answered with an ERROR', async () => {
  const bench = begun()
    .client('ACK', { id: '11', ...inT })
    .client('COMMIT', { receipt: 'r', ...inT });
  bench.answer({ code: 'no-such-message', message: 'message 11 is no longer held' });
  const frames = bench.written();
  t.equal(errorOf(frames), 'COMMIT transaction t: message 11 is no longer held');
  t.match(frames[0], /\nreceipt-id:r\n/);
});

t.test('a client that exceeds a limit for transactions, their frames or their bytes gets an ERROR', async () => {
  const many = begun('client', { transactions: 2 }).client('BEGIN', { transaction: 'u' });
  t.notOk(many.session.isFinishing);
  const tooMany = many.client('BEGIN', { transaction: 'w' });
  t.equal(errorOf(tooMany.written()), 'BEGIN: more than 2 open transactions on one connection');
  const long = begun('client', { transactionFrames: 1 })
    .client('ACK', { id: '11', ...inT })
    .client('ACK', { id: '12', ...inT });
  t.equal(errorOf(long.written()), 'ACK: more than 1 frames in transaction t');
  const big = begun('client', { transactionBytes: 10 }).client(
    'SEND',
    { destination: '/queue/b', ...inT },
    '1234567890',
  );
  t.notOk(big.session.isFinishing);
  big.client('BEGIN', { transaction: 'u' }).client('SEND', { destination: '/queue/b', transaction: 'u' }, '1');
  t.equal(errorOf(big.written()), 'SEND: more than 10 bytes in open transactions, with u');
  t.same(big.asked(), ['endSession lost']);
  const freed = begun('client', { transactionBytes: 10 }).client(
    'SEND',
    { destination: '/queue/b', ...inT },
    '1234567890',
  );
  freed
    .client('ABORT', inT)
    .client('BEGIN', inT)
    .client('SEND', { destination: '/queue/b', ...inT }, '1234567890');
  t.notOk(freed.session.isFinishing);
});

t.test('in 1.1, a transaction acknowledges each copy of a message that has come from two queues', async (t) => {
  const tagsAfter = (...ids: readonly string[]): unknown => {
    const subscribe = { id: 's', destination: '/queue/x.*', ack: 'client-individual' };
    const bench = SessionBench.connected('1.1').client('SUBSCRIBE', subscribe).answer();
    bench.written();
    for (const tag of [-1, -2]) bench.deliver({ position: 11, tag });
    const names = bench.written().map((frame) => /\nack:(.*)/.exec(frame)?.[1]);
    t.same(names, [undefined, '11.2'], 'the second copy has a name of its own');
    bench.client('BEGIN', inT);
    for (const id of ids) bench.client('ACK', { subscription: 's', 'message-id': id, ...inT });
    const commit = bench.client('COMMIT', inT).requests().at(-1)!;
    return commit.type === 'commit' && commit.settlements.flatMap(({ tags }) => tags);
  };
  t.same(tagsAfter('11', '11'), [-1, -2]);
  t.same(tagsAfter('11.2'), [-2]);
});
