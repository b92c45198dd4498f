import t from 'tap';

import type { AutoEnd, HistoryEvent } from './history.ts';
import {
  acknowledged,
  at,
  broken,
  confirmed,
  delivered,
  processed,
  sent,
  settled,
  verdictOf,
} from './test-histories.ts';
import type { Step } from './test-histories.ts';
import { isClean, judge, omitRules } from './verdict.ts';

t.test('a message that is sent, delivered and settled once breaks no rule', (t) => {
  t.ok(isClean(verdictOf(sent('p-0'), confirmed('p-0'), ...processed('p-0'))));
  t.end();
});

t.test('an undelivered message counts as lost only if its SEND was confirmed', (t) => {
  t.same(broken(sent('p-0')), []);
  t.same(broken(sent('p-0'), confirmed('p-0')), ['lost']);
  t.end();
});

t.test('a delivered message counts as a phantom if it was never sent, or its transaction was not committed', (t) => {
  t.same(broken(delivered('p-0')), ['phantoms']);
  const output = sent('p-0', { transaction: 't' });
  t.same(broken(output, { type: 'aborted', transaction: 't' }, delivered('p-0')), ['phantoms']);
  t.same(broken(output, delivered('p-0')), ['phantoms'], 'no COMMIT was written');
  t.same(broken(output, { type: 'committing', transaction: 't' }, delivered('p-0')), []);
  t.end();
});

t.test('a message counts as doubled if it is settled more often than it was sent', (t) => {
  const once = [sent('p-0'), confirmed('p-0'), ...processed('p-0')];
  const again = [delivered('p-0', 'd', true), acknowledged('p-0', 'd')];
  t.same(broken(...once, ...again), ['repeated'], 'an ACK without confirmation does not settle the message again');
  t.same(broken(...once, ...again, settled('p-0', 'd')), ['doubled', 'repeated']);
  t.same(broken(sent('p-0'), ...once, ...again, settled('p-0', 'd')), [], 'the message was sent twice');
  const unique = sent('p-0', { isUnique: true });
  t.same(broken(unique, unique, ...processed('p-0'), ...again, settled('p-0', 'd')), ['doubled', 'repeated']);
  t.end();
});

t.test('omitRules removes the rules that a broker does not promise to keep', (t) => {
  const twice = [sent('p-0'), confirmed('p-0'), ...processed('p-0'), acknowledged('p-0'), settled('p-0')];
  const verdict = verdictOf(...twice);
  t.notOk(isClean(verdict));
  t.ok(isClean(omitRules(verdict, new Set(['doubled'] as const))));
  t.notOk(isClean(omitRules(verdict, new Set(['lost'] as const))));
  t.end();
});

t.test('two consumers may settle the same message after the lease of the first consumer’s node has expired', (t) => {
  const connected = (consumer: string, node: string): Step => ({ type: 'connected', consumer, node });
  const both = [connected('c', 'x'), connected('d', 'y'), sent('p-0', { group: 'g' }), confirmed('p-0')];
  const again = [delivered('p-0', 'd', true), acknowledged('p-0', 'd'), settled('p-0', 'd')];
  const late = [acknowledged('p-0'), settled('p-0')];
  const expired = (node: string): Step => ({ type: 'leaseExpired', node });
  t.same(broken(...both, delivered('p-0'), expired('x'), ...again, ...late), []);
  t.same(broken(...both, delivered('p-0'), expired('z'), ...again, ...late), ['doubled', 'repeated', 'sharedGroups']);
  t.end();
});

t.test('a COMMIT may be refused for a lost message only after the lease of the consumer’s node has expired', (t) => {
  const connected: Step = { type: 'connected', consumer: 'c', node: 'x' };
  const expired = (node: string): Step => ({ type: 'leaseExpired', node });
  const refused = (reason: string): Step => ({ type: 'refused', consumer: 'c', reason });
  const lost = refused('the transaction acknowledges a message that this session no longer holds');
  t.same(broken(connected, expired('x'), lost), []);
  t.same(broken(connected, expired('z'), lost), ['refused']);
  t.same(broken(connected, expired('x'), refused('unknown transaction')), ['refused']);
  t.end();
});

t.test('a repeated delivery is reported only if it lacks the redelivered header', (t) => {
  const first: Step[] = [sent('p-0'), delivered('p-0'), { type: 'disconnected', consumer: 'c', node: 'a' }];
  t.same(broken(...first, delivered('p-0', 'd')), ['unmarkedRepeats']);
  t.same(broken(...first, delivered('p-0', 'd', true)), []);
  t.end();
});

t.test('first deliveries from one producer to one consumer are reported if their order changes', (t) => {
  const both = [sent('p-0'), sent('p-1')];
  t.same(broken(...both, delivered('p-1'), delivered('p-0')), ['reordered']);
  t.same(broken(...both, delivered('p-1'), delivered('p-0', 'd')), []);
  t.same(broken(...both, delivered('p-1'), delivered('p-0', 'c', true)), [], 'a redelivered message may arrive later');
  t.end();
});

t.test('a committed transaction is reported if it takes effect partly, not at all or twice', (t) => {
  const input = [sent('in-0', { isUnique: true }), confirmed('in-0'), delivered('in-0')];
  const through = (name: string): readonly Step[] => [
    acknowledged('in-0', 'c', name),
    sent(`${name}-0`, { transaction: name }),
    sent(`${name}-1`, { transaction: name }),
    { type: 'committing', transaction: name },
  ];
  t.same(broken(...input, ...through('t'), delivered('t-0'), delivered('t-1')), []);
  t.same(
    broken(...input, ...through('t'), delivered('t-0')),
    ['halfTransactions'],
    'only one of two messages is delivered',
  );
  t.same(broken(...input, ...through('t')), ['halfTransactions'], 'neither the ACK nor the messages take effect');
  const outputs = ['t-0', 't-1', 'u-0', 'u-1'].map((id) => delivered(id));
  t.same(
    broken(...input, ...through('t'), ...through('u'), ...outputs),
    ['halfTransactions'],
    'two transactions process the same message',
  );
  t.end();
});

t.test('a message group is reported if two consumers hold its messages at the same time', (t) => {
  const both = [sent('p-0', { group: 'g' }), sent('p-1', { group: 'g' })];
  t.same(broken(...both, ...processed('p-0'), ...processed('p-1', 'd')), []);
  const overlap = [delivered('p-0'), ...processed('p-1', 'd'), acknowledged('p-0')];
  t.same(broken(...both, ...overlap, settled('p-0')), ['sharedGroups']);
  t.same(broken(...both, ...overlap), [], 'the first consumer had lost the message');
  t.end();
});

t.test('an expired message is reported if its consumer subscribed after the expiry', (t) => {
  const early = [at(0, sent('p-0', { ttlMs: 100 })), at(10, confirmed('p-0'))];
  const subscribed = (atMs: number): HistoryEvent => at(atMs, { type: 'subscribed', consumer: 'c', channel: 'q' });
  t.ok(
    isClean(judge([...early, subscribed(500), at(9000, delivered('p-0'))])),
    'the message was in flight when it expired',
  );
  t.equal(judge([...early, subscribed(8000), at(9000, delivered('p-0'))]).expired.length, 1);
  t.ok(isClean(judge(early)), 'an expired message need not arrive');
  t.end();
});

t.test('a SEND without a receipt may begin its lifetime after the receipt of its repetition', (t) => {
  const late = [at(8000, { type: 'subscribed', consumer: 'c', channel: 'q' }), at(9000, delivered('p-0'))];
  const expired = (message: Step): readonly string[] =>
    judge([at(0, message), at(5, message), at(10, confirmed('p-0')), ...late]).expired;
  t.same(expired(sent('p-0', { ttlMs: 100 })), [], 'a stopped node reads the first SEND when it continues');
  t.same(
    expired(sent('p-0', { ttlMs: 100, isUnique: true })),
    ['p-0 at c'],
    'the broker drops that SEND as a duplicate',
  );
  t.end();
});

const stored = (...numbers: readonly number[]): readonly Step[] =>
  numbers.flatMap((number) => [sent(`p-${number}`), confirmed(`p-${number}`)]);
const autoEnded = (end: AutoEnd): Step => ({
  type: 'autoEnded',
  consumer: 'auto',
  channel: 'q',
  what: 'TCP',
  bodyBytes: 100,
  end,
});

t.test('a consumer with ack:auto that ends in order may lose no confirmed message', (t) => {
  const ended = [...stored(0, 1), delivered('p-0', 'auto'), autoEnded({ how: 'in order' })];
  t.same(broken(...ended), ['autoLost']);
  t.same(verdictOf(...ended).autoLost, ['auto (TCP) lost 1 from p-1 on: it read to the end']);
  t.same(broken(...ended, ...processed('p-1')), [], 'another consumer gets the message');
  t.same(broken(...ended, ...processed('p-1'), sent('p-2')), [], 'a SEND without a receipt may be lost');
  t.same(broken(...ended, ...processed('p-1'), sent('r-0', { channel: 'r' }), confirmed('r-0')), ['lost']);
  t.end();
});

for (const how of ['died', 'node crashed'] as const) {
  t.test(`a consumer with ack:auto (${how}) may lose only what its socket’s buffers can hold`, (t) => {
    const history = [...stored(0, 1, 2, 3), delivered('p-0', 'auto'), ...processed('p-3')];
    t.same(broken(...history, autoEnded({ how, acceptedBytesMax: 300 })), []);
    t.same(verdictOf(...history, autoEnded({ how, acceptedBytesMax: 299 })).autoLost, [
      'auto (TCP) lost 2 from p-1 on: the socket’s buffers held at most 1',
    ]);
    t.end();
  });

  t.test(`a consumer with ack:auto (${how}) may lose no message that was sent after its end`, (t) => {
    const history = [...stored(0), autoEnded({ how, acceptedBytesMax: 1_000_000 }), ...stored(1)];
    t.same(verdictOf(...history).autoLost, [
      'auto (TCP) lost 1 from p-1 on: they were sent after the end of its connection',
    ]);
    t.same(broken(...history, ...processed('p-1')), []);
    t.end();
  });
}
