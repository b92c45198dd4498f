import t from 'tap';

import { topicChannel as channel } from './history.ts';
import type { Delivery, SentMessage } from './history.ts';
import { broken, confirmed, delivered, sent, verdictOf } from './test-histories.ts';
import type { Step } from './test-histories.ts';

const subscribed: Step = { type: 'subscribed', consumer: 's', channel };
const ended: Step = { type: 'disconnected', consumer: 's', node: 'a' };
const published = (id: string, more: Partial<SentMessage> = {}): Step[] => [
  sent(id, { channel, ...more }),
  confirmed(id),
];
const received = (id: string, more: Partial<Delivery> = {}): Step => delivered(id, 's', false, { channel, ...more });
const missed = (...steps: readonly Step[]): readonly string[] => verdictOf(...steps).missed;

t.test('a confirmed topic message must reach a subscription that was open before it', (t) => {
  const history = [...published('t-0'), subscribed, ...published('t-1'), ...published('u-0', { isTransient: true })];
  t.same(broken(...history, received('t-1'), received('u-0')), []);
  t.same(missed(...history, received('t-1')), ['u-0 at s']);
  t.same(missed(...history, received('t-1'), ended), []);
  t.same(missed(...history, received('u-0'), ended), ['t-1 at s']);
  t.same(missed(subscribed, ...published('t-0', { mayBeLost: true }), sent('t-1', { channel })), []);
  t.end();
});

t.test('a subscription is owed only the messages of its destinations', (t) => {
  const both = [...published('t-0', { destination: 'a' }), ...published('t-1', { destination: 'b' })];
  t.same(missed({ ...subscribed, destinations: ['b'] }, ...both), ['t-1 at s']);
  t.end();
});

t.test('in a network, a subscription that has ended is owed the earlier messages of each producer', (t) => {
  const history = [subscribed, ...['t-0', 'u-0', 't-1', 't-2'].flatMap((id) => published(id, { broker: 'b' }))];
  t.same(missed(...history, received('t-1'), ended), ['t-0 at s']);
  t.same(missed(...history, received('t-1', { isUnordered: true }), ended), [], 'it has taken another route');
  t.end();
});

t.test('a forgotten subscription is owed nothing until it is known again', (t) => {
  const around = (withMessages: boolean): Step[] => [
    subscribed,
    ...published('t-0'),
    { type: 'forgotten', consumer: 's', withMessages },
    ...published('t-1'),
    subscribed,
    ...published('t-2'),
  ];
  t.same(missed(...around(false)), ['t-0 at s', 't-2 at s']);
  t.same(missed(...around(true)), ['t-2 at s']);
  t.end();
});

t.test('each subscription must get a topic message at most once and in order, and no other', (t) => {
  const once = [...published('t-0'), received('t-0')];
  t.same(broken(...once, received('t-0', { consumer: 'other' })), []);
  t.same(broken(...once, received('t-0'), ended), ['doubled', 'repeated', 'unmarkedRepeats']);
  t.same(broken(...once, received('t-0', { isMarked: true })), ['doubled', 'repeated']);
  const unsettled = [false, true].map((isMarked) => received('t-0', { mayReturn: true, isMarked }));
  t.same(broken(...published('t-0'), ...unsettled), [], 'a durable subscriber has not acknowledged it');
  t.same(broken(...published('t-0'), ...published('t-1'), received('t-1'), received('t-0')), ['reordered']);
  t.same(broken(received('t-0')), ['phantoms']);
  t.end();
});
