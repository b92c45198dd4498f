import t from 'tap';
import { InputBudget } from '@lockstep/kernel';
import { errorOf, SessionBench } from './support.ts';

const BODY = 'x'.repeat(10_000);
const inT = { transaction: 't' };

/** A transaction of two SENDs and an ACK, and another of one SEND. */
function begun(budget: InputBudget): SessionBench {
  const bench = SessionBench.connected('1.2', {}, budget);
  bench.client('SUBSCRIBE', { id: 's', destination: '/queue/a', ack: 'client-individual' }).answer();
  bench.deliver({ position: 11 }).client('BEGIN', inT).client('BEGIN', { transaction: 'u' });
  bench.client('SEND', { destination: '/queue/b', ...inT }, BODY).client('ACK', { id: '11', ...inT });
  bench.client('SEND', { destination: '/queue/b', ...inT }, BODY);
  bench.client('SEND', { destination: '/queue/b', transaction: 'u' }, BODY);
  bench.written();
  return bench;
}

const BOTH = { least: 30_000, most: 36_000 };
const ONE = { least: 10_000, most: 12_000 };
const NONE = { least: 0, most: 0 };

const STEPS: readonly (readonly [name: string, go: (bench: SessionBench) => unknown, left: typeof BOTH])[] = [
  ['BEGIN', () => {}, BOTH],
  ['COMMIT', (bench) => bench.client('COMMIT', inT), ONE],
  ['ABORT', (bench) => bench.client('ABORT', inT), ONE],
  ['COMMIT and ABORT', (bench) => bench.client('COMMIT', inT).client('ABORT', { transaction: 'u' }), NONE],
  ['ABORT and COMMIT of the same transaction', (bench) => bench.client('ABORT', inT).client('COMMIT', inT), NONE],
  [
    'a COMMIT after the end of a subscription in the transaction',
    (bench) => bench.client('UNSUBSCRIBE', { id: 's' }).client('COMMIT', inT),
    NONE,
  ],
  [
    'a COMMIT that the broker refuses',
    (bench) => bench.client('COMMIT', inT).answer({ code: 'store-full', message: 'full' }),
    NONE,
  ],
  ['an invalid SEND', (bench) => bench.client('SEND', {}), NONE],
  ['a malformed stream', (bench) => bench.bytes(Buffer.from('SEND\nno colon\n\n\0')), NONE],
  [
    'an invalid SEND while replies are pending',
    (bench) => bench.client('SEND', { destination: '/queue/a' }).client('SEND', {}),
    NONE,
  ],
  ['DISCONNECT', (bench) => bench.client('DISCONNECT'), NONE],
  ['DISCONNECT and the loss of the connection', (bench) => bench.client('DISCONNECT').session.drop('lost'), NONE],
  ['the end of the input', (bench) => bench.session.handleInputEnd(false), NONE],
  ['the loss of the connection', (bench) => bench.session.drop('lost'), NONE],
  ['the end of service by the broker', (bench) => bench.session.drop('abandoned'), NONE],
  [
    'the end of service by the broker and the loss of the connection',
    (bench) => (bench.session.drop('abandoned'), bench.session.drop('lost')),
    NONE,
  ],
  [
    'the end of the session by the broker',
    (bench) =>
      bench.session.handleEffect({ type: 'closeSession', session: bench.id, code: 'slow-consumer', message: 'slow' }),
    NONE,
  ],
];

for (const [name, go, { least, most }] of STEPS) {
  t.test(`the input budget counts only open transactions after ${name}`, async (t) => {
    const budget = new InputBudget(1e9);
    const others = 12_345;
    budget.reserve(others);
    go(begun(budget));
    const left = budget.used - others;
    t.ok(left >= least && left <= most, `${left} bytes are still counted`);
  });
}

t.test('an empty transaction leaves nothing in the input budget after its COMMIT', async (t) => {
  const budget = new InputBudget(1e9);
  SessionBench.connected('1.2', {}, budget).client('BEGIN', inT).client('COMMIT', inT);
  t.equal(budget.used, 0);
});

t.test('the input budget counts a transaction until the broker has its messages', async (t) => {
  const budget = new InputBudget(1e9);
  const bench = begun(budget);
  const before = budget.used;
  let atSubmit = 0;
  bench.onRequest = () => {
    atSubmit = budget.used;
  };
  bench.client('COMMIT', inT);
  t.equal(atSubmit, before);
});

t.test('a transaction that exceeds the input budget gets one ERROR, and its session releases the budget', async (t) => {
  const budget = new InputBudget(44_000);
  const bystander = begun(budget);
  const held = budget.used;
  const bench = SessionBench.connected('1.2', {}, budget).client('BEGIN', inT);
  const send = { destination: '/queue/b', receipt: 'r', ...inT };
  bench.client('SEND', send, 'small');
  t.same(bench.written(), ['RECEIPT\nreceipt-id:r']);
  bench.client('SEND', send, BODY);
  const frames = bench.written();
  const told = `SEND: this node holds \\d+ bytes of half-sent frames and open transactions, limits.halfSentBytes allows 44000, and the rest is too little for this frame; try again`;
  t.match(errorOf(frames), new RegExp(`^${told}$`));
  t.match(frames[0], /\nreceipt-id:r\n/);
  t.same(bench.asked(), ['endSession clean']);
  t.equal(budget.used, held);
  bystander.client('COMMIT', inT).client('COMMIT', { transaction: 'u' });
  t.equal(bystander.requests().length, 2, 'the other session continues');
  t.equal(budget.used, 0);
});

t.test('the input budget counts frames without a body, and the ids of transactions', async (t) => {
  const budget = new InputBudget(100_000);
  const bench = SessionBench.connected('1.2', {}, budget).client('BEGIN', inT);
  for (let i = 0; i < 1000; i++) bench.client('SEND', { destination: '/queue/b', ...inT });
  t.match(errorOf(bench.written()), /limits.halfSentBytes/);
  const opener = SessionBench.connected('1.2', {}, budget);
  for (let i = 0; i < 20; i++) opener.client('BEGIN', { transaction: `${i}${'t'.repeat(10_000)}` });
  t.match(errorOf(opener.written()), /^BEGIN: .*limits.halfSentBytes/);
  t.equal(budget.used, 0);
});

t.test('the input budget counts the lists of destinations that a transaction keeps', async (t) => {
  const listOf = (i: number): string =>
    Array.from({ length: 50 }, (_, j) => `/queue/${'n'.repeat(99)}${i}.${j}`).join();
  const bench = SessionBench.connected('1.2', {}, new InputBudget(100_000)).client('BEGIN', inT);
  for (let i = 0; i < 20; i++) bench.client('SEND', { destination: listOf(0), ...inT });
  t.same(bench.written(), [], 'a repeated list counts once');
  for (let i = 1; i < 20; i++) bench.client('SEND', { destination: listOf(i), ...inT });
  t.match(errorOf(bench.written()), /limits.halfSentBytes/);
});
