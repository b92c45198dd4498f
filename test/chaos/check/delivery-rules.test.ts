import t from 'tap';

import { deadLetterChannel, sweepChannel } from '../history.ts';
import { acknowledged, broken, confirmed, delivered, processed, sent, settled, verdictOf } from './test-histories.ts';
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

t.test('a plain subscriber must get each topic message at most once, and no other', (t) => {
  const published = sent('t-0', { channel: 'topic', mayBeLost: true });
  const received = (consumer: string): Step => ({ type: 'received', message: 't-0', consumer });
  t.same(broken(published, received('s'), received('u')), []);
  t.same(broken(published, received('s'), received('s')), ['repeated']);
  t.same(broken(received('s')), ['phantoms']);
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
  t.end();
});

t.test('transactions keep the order of their messages, and several routes do not', (t) => {
  const swapped = [delivered('p-1'), delivered('p-0')];
  const inTransaction = ['p-0', 'p-1'].map((id) => sent(id, { transaction: 't' }));
  t.same(broken(...inTransaction, { type: 'committed', transaction: 't' }, ...swapped), ['reordered']);
  t.same(broken(...['p-0', 'p-1'].map((id) => sent(id, { isUnordered: true })), ...swapped), []);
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
