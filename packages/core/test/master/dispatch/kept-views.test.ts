import t from 'tap';

import { DelayedMessages } from '../../../src/master/dispatch/delayed-messages.ts';
import { keptViewsLengthMin } from '../../../src/master/dispatch/kept-views.ts';
import { filterOf, selecting } from '../../support/selecting.ts';
import { Bench, deliveries, send, settle, tags, unsubscribe } from '../../support/test-bench.ts';
import type { UnsentRequest } from '../../support/test-bench.ts';

const queue = '/queue/q';
const delayMs = 30_000;

function withDelayedMessages(): Bench {
  const bench = new Bench({ filterOf });
  const delayed = send('p', queue, 'late', { schedule: { delayMs, periodMs: 0, repeat: 0, cron: '' } });
  bench.do(...Array<UnsentRequest>(keptViewsLengthMin).fill(delayed));
  return bench;
}

/** Subscribes for one pull, and returns its message. */
function pull(bench: Bench, selector = ''): string | undefined {
  const effects = [
    ...bench.do({ ...selecting('c', queue, selector), firstPull: 0 } as UnsentRequest),
    ...bench.pass(10),
  ];
  if (tags(effects).length > 0) bench.do(settle('c', 1, 'ack', tags(effects)));
  bench.do(unsubscribe('c', 1));
  return deliveries(effects)[0]?.split(' ')[1];
}

t.test('pulls with subscriptions of their own pass over each delayed message once', async (t) => {
  const bench = withDelayedMessages();
  const passed = t.capture(DelayedMessages.prototype, 'add', Reflect.get(DelayedMessages.prototype, 'add'));
  t.equal(pull(bench), undefined);
  t.equal(passed().length, keptViewsLengthMin);
  for (const body of 'ab') bench.do(send('p', queue, body));
  t.same([pull(bench), pull(bench), pull(bench)], ['a', 'b', undefined]);
  t.equal(passed().length, 0);
  bench.pass(delayMs);
  t.equal(pull(bench), 'late', 'the messages have become due without a consumer');
});

t.test('a queue keeps few views, and none for long', async (t) => {
  const bench = withDelayedMessages();
  const stored = bench.broker.replica.state.queues.get(queue)!;
  for (let i = 0; i < 20; i++) pull(bench, `other ${i}`);
  t.match(stored.listener, { picker: { views: { all: { length: 8 } } } });
  bench.pass(60_000);
  t.equal(stored.listener, null);
});

t.test('a kept view does not prevent the deletion of its queue', async (t) => {
  const bench = withDelayedMessages();
  pull(bench);
  const admin = bench.broker.master!.queueAdmin!;
  const search = { queue, from: 0, through: Infinity, of: 'all', foundMax: 10_000, seenMax: 10_000 } as const;
  admin.drop(queue, admin.find(search).positions, false);
  bench.rest();
  admin.forget(queue);
  bench.rest();
  t.notOk(bench.broker.replica.hasQueue(queue));
});
