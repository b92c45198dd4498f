import t from 'tap';

import { deadLetterChannel, History, sweepChannel } from './history.ts';
import { acknowledged, broken, confirmed, delivered, processed, sent, settled, verdictOf } from './test-histories.ts';
import type { Excuse } from './history.ts';
import type { Step } from './test-histories.ts';

const stored = [sent('p-0'), confirmed('p-0')];
const ended = (consumer: string): Step => ({ type: 'disconnected', consumer, node: 'a' });
const from = (channel: string): Step => ({ type: 'delivered', id: 'p-0', channel, consumer: 'late', isMarked: false });
const copy = (id: string, position: number, consumer = 'c'): Step => ({
  type: 'delivered',
  id,
  channel: 'q',
  consumer,
  isMarked: false,
  position,
});

t.test('a message is lost if its consumer ends without an ACK, and no other one gets it', (t) => {
  t.same(broken(...stored, delivered('p-0'), ended('c')), ['lost']);
  t.same(broken(...stored, delivered('p-0'), acknowledged('p-0'), ended('c')), []);
  t.same(broken(...stored, delivered('p-0'), ended('c'), delivered('p-0', 'd', true)), []);
  t.end();
});

t.test('a message may come again only if its consumer has ended without a confirmed ACK', (t) => {
  const again = delivered('p-0', 'd', true);
  t.same(broken(...stored, delivered('p-0'), again), ['repeated'], 'the first consumer is still connected');
  t.same(broken(...stored, delivered('p-0'), delivered('p-0', 'c', true)), ['repeated'], 'at the same consumer');
  t.same(broken(...stored, ...processed('p-0'), ended('c'), again, ended('d')), ['repeated'], 'after a confirmed ACK');
  t.same(broken(...stored, delivered('p-0'), acknowledged('p-0'), ended('c'), again), []);
  t.same(broken(sent('p-0'), ...stored, ...processed('p-0'), delivered('p-0', 'd')), [], 'it was sent twice');
  const oneOfTwo = [sent('p-0'), ...stored, ...processed('p-0'), delivered('p-0'), ended('c')];
  t.same(broken(...oneOfTwo, again), [], 'the consumer has settled one of two copies');
  t.ok(broken(...stored, ...processed('p-0'), delivered('p-0'), ended('c')).includes('repeated'), 'one copy, twice');
  const overtaking = [again, acknowledged('p-0', 'd'), settled('p-0', 'd')];
  t.same(broken(...stored, ...overtaking, delivered('p-0'), ended('c')), [], 'the first delivery is read late');
  t.end();
});

t.test('a message must arrive with its destination, at a consumer that wants it', (t) => {
  const message = sent('p-0', { destination: 'a' });
  const arrived = (destination: string, ...wanted: string[]): Step =>
    delivered('p-0', 'c', false, { address: { destination, wanted } });
  t.same(broken(message, arrived('a', 'a', 'b')), []);
  t.same(broken(message, arrived('b', 'a', 'b')), ['phantoms']);
  t.same(broken(message, arrived('a', 'b')), ['phantoms']);
  t.end();
});

t.test('an excuse allows only what it names, for its own message', (t) => {
  const excused = (excuse: Excuse, id = 'p-0'): Step => ({ type: 'excused', id, excuse });
  const unique = (id: string): Step[] => [sent(id, { isUnique: true }), confirmed(id)];
  const histories: Readonly<Record<string, readonly Step[]>> = {
    late: [...unique('p-0'), ...unique('p-1'), delivered('p-1'), delivered('p-0')],
    marked: [...unique('p-0'), ...processed('p-0'), delivered('p-0', 'd', true)],
    unmarked: [...unique('p-0'), ...processed('p-0'), delivered('p-0', 'd')],
    resent: [...unique('p-0'), ...unique('p-0'), ...processed('p-0'), delivered('p-0', 'd')],
    thrice: [...unique('p-0'), ...processed('p-0'), delivered('p-0', 'd', true), delivered('p-0', 'e', true)],
    lost: unique('p-0'),
  };
  const allowed = (excuse: Step): readonly string[] =>
    Object.keys(histories).filter((name) => broken(...histories[name]!, excuse).length === 0);
  t.same(allowed(excused('overtaken')), ['late']);
  t.same(allowed(excused('returned')), ['late', 'marked']);
  t.same(allowed(excused('copied')), ['late', 'marked', 'unmarked', 'resent']);
  t.same(allowed(excused('destroyed')), ['late', 'marked', 'resent', 'lost']);
  t.same(allowed(excused('destroyed', 'p-2')), []);
  t.end();
});

t.test('the rules apply to clients that record only their messages', (t) => {
  const history = new History({ isUnique: true });
  const rules = (): readonly string[] => broken(...history.events);
  for (const id of ['p-0', 'p-0', 'p-1']) history.sent(id);
  history.confirmed('p-0');
  t.same([history.isComplete, rules()], [false, ['lost']]);
  history.delivered({ id: 'p-0', consumer: 'c', isMarked: false, position: 1 });
  history.delivered({ id: 'p-0', consumer: 'c', isMarked: true, position: 1 });
  history.delivered({ id: 'p-1', consumer: 'c', isMarked: false, position: 2 });
  history.confirmed('p-1');
  t.same([history.isComplete, history.receipts, history.deliveries, rules()], [true, 2, 3, []]);
  history.delivered({ id: 'p-0', consumer: 'd', isMarked: false, position: 3 });
  t.same(rules(), ['storedTwice', 'unmarkedRepeats']);
  t.end();
});

t.test('a message may have as many positions in the log as it had SENDs', (t) => {
  const copies = [copy('p-0', 1), copy('p-0', 2, 'd')];
  t.same(verdictOf(...stored, ...copies).storedTwice, ['p-0 at 1, 2']);
  t.same(verdictOf(...stored, copy('p-0', 1), copy('p-0', 1, 'd')).storedTwice, []);
  t.same(broken(sent('p-0'), ...stored, ...copies), []);
  const unique = sent('p-0', { isUnique: true });
  t.same(verdictOf(unique, unique, ...copies).storedTwice, ['p-0 at 1, 2']);
  t.end();
});

t.test('the log must have the messages of a producer in order, whichever consumers get them', (t) => {
  const both = [sent('p-0'), sent('p-1')];
  t.same(broken(...both, copy('p-0', 2), copy('p-1', 1, 'd')), ['reordered']);
  t.same(broken(...both, copy('p-1', 2, 'd'), copy('p-0', 1)), []);
  t.end();
});

t.test('the first copies of messages that were sent again keep their order', (t) => {
  const twice = [sent('p-0'), sent('p-1'), sent('p-0'), sent('p-1')];
  t.same(broken(...twice, copy('p-0', 1), copy('p-1', 2), copy('p-0', 3), copy('p-1', 4)), []);
  t.same(broken(...twice, copy('p-1', 2), copy('p-0', 1)), ['reordered']);
  t.same(broken(...twice, copy('p-1', 2), copy('p-0', 3), copy('p-0', 1, 'd')), [], 'a second copy may come later');
  const lossy = ['p-0', 'p-1', 'p-0'].map((id) => sent(id, { mayBeLost: true }));
  t.same(broken(...lossy, copy('p-1', 2), copy('p-0', 3)), [], 'the first copy may be lost');
  t.same(broken(...lossy.slice(0, 2), copy('p-1', 2), copy('p-0', 3)), ['reordered']);
  t.end();
});

t.test('transactions keep the order of their messages, and several routes do not', (t) => {
  const swapped = [delivered('p-1'), delivered('p-0')];
  const inTransaction = ['p-0', 'p-1'].map((id) => sent(id, { transaction: 't' }));
  t.same(broken(...inTransaction, { type: 'committed', transaction: 't' }, ...swapped), ['reordered']);
  t.same(broken(...['p-0', 'p-1'].map((id) => sent(id, { isUnordered: true })), ...swapped), []);
  t.same(broken(sent('p-0'), sent('p-1'), delivered('p-1'), delivered('p-0', 'c', false, { isUnordered: true })), []);
  t.end();
});

t.test('a message is stuck if it stays in the broker, or arrives only in the sweep', (t) => {
  t.same(broken(...stored, ...processed('p-0'), { type: 'leftOver', what: '1 in q' }), ['stuck']);
  t.same(broken(...stored, from(sweepChannel)), ['stuck']);
  t.end();
});

t.test('a message that is found only in a dead letter queue is reported as such', (t) => {
  const found = [from(deadLetterChannel), acknowledged('p-0', 'late'), settled('p-0', 'late')];
  t.same(broken(...stored, ...found), ['deadLetters']);
  t.same(broken(...stored, ...processed('p-0'), ...found), [], 'the broker has put a duplicate there');
  t.same(broken({ type: 'noDeadLetters' }, ...stored, ...processed('p-0'), ...found), ['deadLetters']);
  t.end();
});

t.test('the end of a connection is reported only if it had to last', (t) => {
  t.same(broken(ended('c')), []);
  t.same(broken(ended('c'), { type: 'cutOff', consumer: 'c', reason: 'the connection ended' }), ['disconnected']);
  t.end();
});

t.test('a node that ends by itself is reported', (t) => {
  t.same(broken({ type: 'unavailable', reason: 'a ended by itself' }), ['unavailable']);
  t.end();
});

t.test('a fault must begin while a message is on its way', (t) => {
  // The time of an event is its index.
  const faultAt = (sinceMs: number): Step => ({ type: 'fault', kind: 'kill', what: 'SIGKILL', sinceMs });
  const history = [...stored, ...processed('p-0')];
  t.same(broken(...history, faultAt(1)), []);
  t.same(broken(...history, faultAt(-1)), ['idleFaults']);
  t.same(broken(...history, faultAt(3)), ['idleFaults']);
  t.end();
});
