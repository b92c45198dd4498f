import { leaveReasons } from '@lockstep/core';
import type { LeaveReason, QueueAccount } from '@lockstep/core';
import t from 'tap';

import { deadLetterChannel, History } from './history.ts';
import type { QueueRole, SentMessage } from './history.ts';
import { judge } from './verdict.ts';

type Step = Parameters<History['add']>[0];
type Left = Readonly<Partial<Record<LeaveReason, number>>>;

function miscounted(...steps: readonly Step[]): readonly string[] {
  const history = new History();
  for (const [atMs, step] of steps.entries()) history.add(step, atMs);
  return judge(history.events).miscounted;
}

const accountOf = (entered: number, left: Left): QueueAccount => ({
  entered,
  left: Object.fromEntries(leaveReasons.map((reason) => [reason, left[reason] ?? 0])) as QueueAccount['left'],
});

const role: QueueRole = { destination: '/queue/q', channel: 'q' };
const countedAt = (accounts: readonly (QueueAccount | null)[], depth = 0, more: Partial<QueueRole> = {}): Step => ({
  type: 'counted',
  role: { ...role, ...more },
  nodes: accounts.map((account, i) => ({ node: 'abc'[i]!, queue: 'q', depth, account })),
});
const counted = (entered: number, left: Left, depth = 0): Step => countedAt([accountOf(entered, left)], depth);
const sent = (id: string, more: Partial<SentMessage> = {}): Step => ({ type: 'sent', id, channel: 'q', ...more });
const stored = (id: string, more: Partial<SentMessage> = {}): Step[] => [sent(id, more), { type: 'confirmed', id }];
const delivered = (id: string, consumer = 'c', isMarked = false): Step => ({
  type: 'delivered',
  id,
  channel: 'q',
  consumer,
  isMarked,
});
const acknowledged = (id: string): Step => ({ type: 'acknowledged', id, consumer: 'c' });
const settled = (id: string): Step[] => [acknowledged(id), { type: 'settled', id, consumer: 'c' }];

t.test('all nodes must have the same counts, which must balance, without an alarm', (t) => {
  const history = [...stored('p-0'), sent('p-1')];
  const [one, two] = [accountOf(1, {}), accountOf(2, {})];
  t.same(miscounted(...history, countedAt([one, one, one], 1)), []);
  t.match(miscounted(...history, countedAt([one, one, two], 1)), [/^q: the nodes differ: a has/]);
  t.same(miscounted(...history, countedAt([two], 1)), ['q: 2 have entered, 0 have left, and 1 are present']);
  t.same(miscounted(...history, countedAt([null])), ['q has no counts']);
  t.same(miscounted({ type: 'imbalance', line: 'q differs' }), ['a node has raised an alarm: q differs']);
  t.end();
});

t.test('a reason that an earlier version does not know counts as 0', (t) => {
  const history = [...stored('p-0')];
  const current = accountOf(1, { outdated: 0 });
  const earlier = structuredClone(current);
  Reflect.deleteProperty(earlier.left, 'outdated');
  t.same(miscounted(...history, countedAt([earlier, current], 1)), []);
  t.match(miscounted(...history, countedAt([earlier, accountOf(1, { outdated: 1 })], 1)), [/the nodes differ/]);
  t.end();
});

t.test('entered lies between the confirmed and the attempted SENDs', (t) => {
  const repeated = [sent('p-0'), ...stored('p-0')];
  const unique = [sent('p-1', { isUnique: true }), ...stored('p-1', { isUnique: true })];
  const transactions: Step[] = [
    sent('t-0', { transaction: 't' }),
    { type: 'committed', transaction: 't' },
    sent('u-0', { transaction: 'u' }),
    { type: 'committing', transaction: 'u' },
    sent('v-0', { transaction: 'v' }),
  ];
  const having = (count: number): readonly string[] =>
    miscounted(...repeated, ...unique, ...transactions, counted(count, {}, count));
  t.same([3, 4, 5].flatMap(having), []);
  t.same(having(2), ['q: entered is 2, and the clients saw 3 to 5']);
  t.same(having(6), ['q: entered is 6, and the clients saw 3 to 5']);
  t.end();
});

t.test('acknowledged lies between the confirmed and the written ACKs', (t) => {
  const messages = ['p-0', 'p-1', 'p-2'].flatMap((id) => stored(id));
  const history = [...messages, ...settled('p-0'), acknowledged('p-1'), acknowledged('p-1')];
  const having = (count: number): readonly string[] =>
    miscounted(...history, counted(3, { acknowledged: count }, 3 - count));
  t.same([1, 2].flatMap(having), []);
  t.same(having(0), ['q: acknowledged is 0, and the clients saw 1 to 2']);
  t.same(having(3), ['q: acknowledged is 3, and the clients saw 1 to 2']);
  t.end();
});

t.test('a reason that no client has caused must be 0', (t) => {
  for (const reason of leaveReasons)
    t.same(miscounted(...stored('p-0'), counted(1, { [reason]: 1 })), [
      `q: ${reason} is 1, and the clients saw 0 to 0`,
    ]);
  t.end();
});

t.test('a message of a consumer with ack:auto counts as autoAcknowledged, unless it has returned', (t) => {
  const end = { how: 'died', acceptedBytesMax: 1000 } as const;
  const ended: Step = { type: 'autoEnded', consumer: 'auto', channel: 'q', what: 'TCP', bodyBytes: 1, end };
  const history = [...['p-0', 'p-1', 'p-2'].flatMap((id) => stored(id)), delivered('p-0', 'auto'), ended];
  const collected = [...history, delivered('p-2'), ...settled('p-2')];
  t.same(miscounted(...collected, counted(3, { autoAcknowledged: 2, acknowledged: 1 })), []);
  t.same(miscounted(...collected, counted(3, { autoAcknowledged: 1, acknowledged: 2 })), [
    'q: acknowledged is 2, and the clients saw 1 to 1',
    'q: autoAcknowledged is 1, and the clients saw 2 to 2',
  ]);
  const late = counted(3, { autoAcknowledged: 3 });
  t.equal(miscounted(...collected, late).length, 2);
  t.same(miscounted(...history, delivered('p-2', 'c', true), ...settled('p-2'), late), [], 'both have settled it');
  t.end();
});

t.test('a message with a lifetime counts as expired if nobody has acknowledged it', (t) => {
  const history = [...stored('p-0', { ttlMs: 1 }), ...stored('p-1', { ttlMs: 1 }), ...settled('p-1')];
  t.same(miscounted(...history, counted(2, { expired: 1, acknowledged: 1 })), []);
  t.same(miscounted(...history, counted(2, { expired: 2 })), []);
  t.match(miscounted(...history, counted(2, { acknowledged: 2 })), [/acknowledged is 2/, /expired is 0/]);
  t.end();
});

t.test('a queue that passes its messages on counts them under that reason', (t) => {
  const history = [...stored('p-0'), delivered('p-0'), ...settled('p-0')];
  for (const passesOn of ['forwarded', 'deadLettered'] as const) {
    const having = (left: Left): readonly string[] =>
      miscounted(...history, countedAt([accountOf(1, left)], 0, { passesOn }));
    t.same(having({ [passesOn]: 1 }), []);
    t.same(having({ acknowledged: 1 }), [
      'q: acknowledged is 1, and the clients saw 0 to 0',
      `q: ${passesOn} is 0, and the clients saw 1 to 1`,
    ]);
  }
  t.end();
});

t.test('a message counts as a dead letter if it is found in a dead letter queue, and only then', (t) => {
  const history = [...stored('p-0'), delivered('p-0'), acknowledged('p-0')];
  const found: Step = { type: 'delivered', id: 'p-0', channel: deadLetterChannel, consumer: 'finder', isMarked: false };
  t.same(miscounted(...history, found, counted(1, { deadLettered: 1 })), []);
  t.match(miscounted(...history, found, counted(1, { acknowledged: 1 })), [/deadLettered is 0/]);
  t.match(miscounted(...history, counted(1, { deadLettered: 1 })), [/deadLettered is 1/]);
  const deadLetterQueue = countedAt([accountOf(1, { acknowledged: 1 })], 0, { channel: deadLetterChannel });
  t.same(miscounted(...history, found, deadLetterQueue), []);
  t.match(miscounted(...history, deadLetterQueue), [/entered is 1/, /acknowledged is 1/]);
  t.end();
});
