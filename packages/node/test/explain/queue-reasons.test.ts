import t from 'tap';

import { queueReasons, summarizeQueue } from '../../src/explain/queue-reasons.ts';
import type { NodeClientsView, Reason } from '../../src/explain/types.ts';
import { codes, consumer, facts, nowMs, queue, subscription, view } from './bench.ts';

t.test('an unknown queue is reported with the nearest known name', async (t) => {
  const unknown = queue(0, {}, false);
  t.match(queueReasons(unknown, facts(), null), [
    { code: 'unknown-destination', nearest: null, text: /^\/queue\/q is unknown: .*; check the name$/ },
  ]);
  t.match(queueReasons(unknown, facts(), '/queue/p'), [{ nearest: '/queue/p', text: /did you mean \/queue\/p\?$/ }]);
  t.same(
    codes(queueReasons(queue(0, {}), facts(), null)),
    ['empty'],
    'a queue that has been used is empty, not unknown',
  );
  const subscribed = queue(0, { consumers: [consumer()] }, false);
  t.same(codes(queueReasons(subscribed, facts(), null)), ['empty'], 'a queue with a consumer is empty, not unknown');
});

t.test('messages in a queue without consumers are reported with their number', async (t) => {
  const one = queueReasons(queue(1, { ready: 1 }), facts(), null);
  t.same(one, [
    {
      code: 'no-consumer',
      ready: 1,
      text: '1 message waits, and /queue/q has no consumer: start one',
    },
  ]);
  t.match(queueReasons(queue(2, { ready: 2 }), facts(), null), [{ text: /^2 messages wait, / }]);
});

t.test('consumers with full prefetch windows are reported, those that have held messages longest first', async (t) => {
  const full = { isFull: true, messagesMax: 1, messages: 1, bytes: 100 };
  const consumers = [
    consumer({ ...full, consumer: 3, longestSinceMs: nowMs - 5_000 }),
    consumer({ ...full, longestSinceMs: nowMs - 95_000 }),
  ];
  const [reason, ...more] = queueReasons(queue(9, { ready: 7, consumers }), facts(), null);
  t.same(more, []);
  t.match(reason, {
    code: 'windows-full',
    text: /^7 messages wait: each of its 2 consumers has reached .* session b-1-1 on node b \(127\.0\.0\.1:5000\) has held messages longest: 1 message, of at most 1, for 95 s\. They must acknowledge/,
    ready: 7,
    count: 2,
    consumers: [
      { node: 'b', session: 'b-1-1', client: '127.0.0.1:5000', messages: 1, longestMs: 95_000, orLonger: false },
      { node: 'b', session: null, client: null, longestMs: 5_000 },
    ],
  });
  const room = [consumers[0]!, consumer({ consumer: 8 })];
  t.same(
    codes(queueReasons(queue(8, { ready: 7, consumers: room }), facts(), null)),
    ['moving'],
    'one consumer has capacity',
  );
});

t.test('more consumers are recommended if messages arrive faster than they are acknowledged', async (t) => {
  const rates = { inPerSecond: 49, outPerSecond: 10 };
  const full = { isFull: true, messagesMax: 1, messages: 1 };
  const [waiting, working, holding] = [full, { messages: 1 }, { messages: 9 }].map((more) => [consumer(more)]);
  const at = (depth: number, ready: number, consumers = waiting!): readonly Reason[] =>
    queueReasons({ ...queue(depth, { ready, consumers }), ...rates, consumedPerSecond: 10 }, facts(), null);
  t.match(at(9, 8), [{ code: 'windows-full', ...rates, text: /start 4 more consumers/ }]);
  t.notMatch(at(9, 8)[0]?.text, /prefetch/);
  t.match(at(9, 8, working), [
    { code: 'outpaced', ready: 8, ...rates, text: /1 consumer falls behind\. 49 .* start 4 more/ },
  ]);
  t.match(at(9, 0, holding), [{ code: 'all-held', text: /start 4 more consumers.*smaller prefetch-count/ }]);
});

t.test('a window can be full by bytes, and a holding time from before the mastership is a minimum', async (t) => {
  const bytes = { isFull: true, messages: 2, bytes: 20_000, bytesMax: 20_000 };
  const consumers = [consumer({ ...bytes, longestSinceMs: nowMs - 599_000 })];
  const [reason] = queueReasons(queue(5, { ready: 3, consumers }), facts(), null);
  t.match(reason, {
    text: /its only consumer, .* holds 2 messages, 20 KiB of at most 20 KiB, the oldest for 10 min or longer\. /,
    consumers: [{ orLonger: true }],
  });
});

t.test('at most twenty consumers are named', async (t) => {
  const consumers = Array.from({ length: 50 }, (_, i) =>
    consumer({ consumer: i, isFull: true, messages: 10, longestSinceMs: nowMs - i * 1000 }),
  );
  const [reason] = queueReasons(queue(600, { ready: 100, consumers }), facts(), null);
  t.match(reason, { count: 50, consumers: { length: 20 } });
});

t.test('a queue is reported as waiting for nodes whose clients may hold its messages', async (t) => {
  const leases = { leaseLeftMs: (node: string): number | null => (node === 'b' ? 4_000 : null) };
  const one = queueReasons(queue(3, { ready: 3, awaited: ['b'] }), facts(leases), null);
  t.same(codes(one), ['queue-waits'], 'a missing consumer is not reported while nodes are awaited');
  t.match(one[0], {
    text: /clients of node b may hold messages of \/queue\/q: .* until that node connects, or until its lease expires in 4\.0 s\. /,
    nodes: [{ node: 'b', leaseLeftMs: 4_000 }],
  });
  const two = queueReasons(queue(3, { ready: 3, awaited: ['b', 'c'], consumers: [consumer()] }), facts(), null);
  t.match(two[0], { text: /clients of nodes b and c may hold .* until those nodes connect\. / });
  t.equal(summarizeQueue(queue(3, { ready: 3, awaited: ['b'] })), '3 messages (300 bytes); no consumers known so far');
});

t.test('consumers on an unreachable node are reported with the time until redelivery', async (t) => {
  const away = { state: 'away', messages: 2, isFull: false } as const;
  const consumers = [consumer(away), consumer({ ...away, consumer: 8 }), consumer({ ...away, node: 'c' })];
  const leases = { leaseLeftMs: (node: string): number | null => (node === 'b' ? 7_000 : null) };
  t.match(queueReasons(queue(7, { ready: 1, consumers }), facts(leases), null), [
    {
      code: 'node-away',
      node: 'b',
      count: 2,
      messages: 4,
      leaseLeftMs: 7_000,
      text: /^node b can't be reached: its 2 consumers \(with 4 unacknowledged messages\) .* redelivered in 7\.0 s\. /,
    },
    { code: 'node-away', node: 'c', count: 1, leaseLeftMs: null, text: /^node c can't be reached: its 1 consumer / },
  ]);
});

t.test('an empty queue is reported with the number of expired messages', async (t) => {
  t.match(queueReasons(queue(0, { expired: 2 }), facts(), null), [
    {
      code: 'empty',
      expired: 2,
      text: /^\/queue\/q is empty: 2 messages expired before a consumer took them, .* it has no consumer now/,
    },
  ]);
  t.match(queueReasons(queue(0, {}), facts(), null), [
    { code: 'empty', text: /all messages sent to it have been consumed or removed/ },
  ]);
});

t.test('messages that no selector matches are reported with the selectors', async (t) => {
  const selecting = consumer({ selector: "kind = 'a'", selectsNone: true });
  const [reason, ...more] = queueReasons(queue(3, { ready: 3, consumers: [selecting] }), facts(), null);
  t.same(more, []);
  t.match(reason, {
    code: 'not-selected',
    ready: 3,
    count: 1,
    selectors: ["kind = 'a'"],
    text: /^3 messages wait in \/queue\/q, and the only consumer with capacity \(with the selector kind = 'a'\) selects none of them/,
  });
  const full = consumer({ consumer: 8, isFull: true, messages: 10, longestSinceMs: nowMs });
  const other = { ...selecting, consumer: 9, selector: 'b'.repeat(300) };
  const two = queueReasons(queue(13, { ready: 3, consumers: [full, selecting, other] }), facts(), null);
  t.match(two, [
    { code: 'not-selected', count: 2, text: /the 2 consumers with capacity \(with selectors such as kind = 'a'\)/ },
  ]);
  const looking = [selecting, { ...other, selectsNone: false }];
  t.same(
    codes(queueReasons(queue(3, { ready: 3, consumers: looking }), facts(), null)),
    ['moving'],
    'one consumer is still searching',
  );
});

t.test('messages of a group are reported as waiting for the consumer that owns the group', async (t) => {
  const owner = consumer({ isFull: true, messages: 10, reserved: 4, longestSinceMs: nowMs - 9000 });
  const free = consumer({ consumer: 8 });
  t.match(queueReasons(queue(14, { ready: 4, consumers: [owner, free] }), facts(), null), [
    {
      code: 'group-held',
      ready: 4,
      consumer: { session: 'b-1-1' },
      text: /^4 messages wait for session b-1-1 on node b .* owns their groups \(JMSXGroupID\) and holds 10 messages, /,
    },
  ]);
  t.same(codes(queueReasons(queue(14, { ready: 4, consumers: [owner] }), facts(), null)), ['windows-full']);
});

t.test('an exclusive consumer is reported with the number of consumers on standby', async (t) => {
  const exclusive = consumer({ exclusive: true, messages: 10, isFull: true, longestSinceMs: nowMs });
  const standby = consumer({ consumer: 8, state: 'standby' });
  t.match(queueReasons(queue(12, { ready: 2, consumers: [standby, exclusive] }), facts(), null), [
    { code: 'windows-full', count: 1, text: /: the only consumer that may get them, session b-1-1 on node b / },
    {
      code: 'exclusive',
      node: 'b',
      session: 'b-1-1',
      standby: 1,
      text: /^session b-1-1 on node b \(127\.0\.0\.1:5000\) uses the queue exclusively .*: 1 other consumer is on standby /,
    },
  ]);
  const away = { ...exclusive, state: 'away' } as const;
  t.same(codes(queueReasons(queue(12, { ready: 2, consumers: [standby, away] }), facts(), null)), [
    'exclusive',
    'node-away',
  ]);
});

t.test('a queue without ready messages is reported with its unacknowledged and acknowledged messages', async (t) => {
  const consumers = [consumer({ messages: 2, longestSinceMs: nowMs - 3000 }), consumer({ consumer: 8 })];
  t.match(queueReasons(queue(3, { settling: 1, consumers }), facts(), null), [
    {
      code: 'all-held',
      messages: 2,
      count: 1,
      text: /^no message is ready: 1 consumer holds 2 unacknowledged messages: .* holds 2 messages, of at most 10, the oldest for 3\.0 s\. /,
    },
    { code: 'settling', messages: 1, text: /^1 message has been acknowledged, / },
  ]);
});

t.test('consumers that are joining and messages that cannot be read are reported', async (t) => {
  const joining = queueReasons(queue(2, { ready: 2, consumers: [consumer({ state: 'joining' })] }), facts(), null);
  t.match(joining, [{ code: 'consumer-joining', count: 1 }]);
  const unreadable = queueReasons(queue(2, { setAside: 2, consumers: [consumer()] }), facts(), null);
  t.match(unreadable, [
    { code: 'unreadable', messages: 2, text: /^2 messages could not be read .*`lockstep transfer`/ },
  ]);
});

t.test('a client that does not read is reported before its full window', async (t) => {
  const consumers = [consumer({ messages: 10, isFull: true, longestSinceMs: nowMs })];
  const slow = (of: number): readonly NodeClientsView[] => [
    view({ subscriptions: [subscription({ consumer: of, unsentBytes: 1 << 20 })] }),
  ];
  const reasons = queueReasons(queue(12, { ready: 2, consumers }), facts({ nodes: slow(7) }), null);
  t.same(codes(reasons), ['slow-socket', 'windows-full']);
  t.match(reasons[0], { session: 'b-1-1', unsentBytes: 1 << 20, text: /does not read its messages: 1024 KiB wait/ });
  t.same(
    codes(queueReasons(queue(12, { ready: 2, consumers }), facts({ nodes: slow(8) }), null)),
    ['windows-full'],
    'the client consumes another queue',
  );
});

t.test('the summary of a queue counts its messages and consumers', async (t) => {
  t.equal(summarizeQueue(queue(0, {})), 'no messages; no consumers');
  t.equal(
    summarizeQueue(queue(3, { ready: 1, consumers: [consumer()] })),
    '3 messages (300 bytes), 1 ready, 2 unacknowledged or being settled; 1 consumer',
  );
  t.equal(summarizeQueue(queue(1, null)), '1 message (100 bytes)');
  t.same(queueReasons(queue(1, null), facts(), null), [], 'only the master knows the reasons');
});

t.test('a paused queue is reported as paused, followed by its other problems', async (t) => {
  const paused = { ...queue(2, { ready: 2 }), paused: true };
  const [reason, ...more] = queueReasons(paused, facts(), null);
  t.match(reason, { code: 'paused', depth: 2, text: /^\/queue\/q is paused: .*`lockstep resume \/queue\/q`/ });
  t.same(codes(more), ['no-consumer']);
  const consumers = [consumer()];
  const served = { ...queue(2, { ready: 2, consumers }), paused: true };
  t.same(codes(queueReasons(served, facts(), null)), ['paused'], 'a paused queue is not reported as moving');
});

t.test('a consumer that hangs does not keep up because a limit destroys the messages', async (t) => {
  const consumers = [consumer({ messages: 10, isFull: true })];
  const rates = { inPerSecond: 50, outPerSecond: 50, consumedPerSecond: 0, destroyedPerSecond: 50 };
  const reasons = queueReasons({ ...queue(20, { ready: 10, consumers }), ...rates }, facts(), null);
  t.match(reasons, [{ code: 'windows-full', text: /It must acknowledge its messages/ }]);
});

t.test('a consumer is suspected only when it has held a message for long', async (t) => {
  const after = (heldMs: number, rates = {}): readonly Reason[] => {
    const consumers = [consumer({ messages: 1, longestSinceMs: nowMs - heldMs })];
    return queueReasons({ ...queue(1, { consumers }), ...rates }, facts(), null);
  };
  const normal = [{ code: 'all-held', isNormal: true, text: /This is normal while consumers work$/ }];
  t.match(after(0), normal);
  t.match(
    after(900, { inPerSecond: 0.4, outPerSecond: 0.2, consumedPerSecond: 0.2 }),
    normal,
    'one message is not a backlog',
  );
  t.match(after(10_000), [{ code: 'all-held', isNormal: undefined, text: /If it hangs, stop it/ }]);
});

t.test('a delayed message counts as arriving when it becomes due', async (t) => {
  const reminders = { ready: 1005, delayed: 1000, nextDueMs: nowMs + 60_000 };
  const reasonsWith = (worker: ReturnType<typeof consumer>, trend: object) => {
    const details = queue(1006, { ...reminders, consumers: [worker] });
    return queueReasons(
      { ...details, delayed: 1000, inPerSecond: 3, outPerSecond: 1, consumedPerSecond: 1, ...trend },
      facts(),
      null,
    );
  };
  const busy = consumer({ messages: 1, isFull: true, longestSinceMs: nowMs });
  t.match(reasonsWith(busy, { delayedPerSecond: 2 })[0], { isNormal: true, text: /^5 messages wait: .*keep up/ });
  t.match(reasonsWith(busy, {})[0], { text: /start 2 more consumers/ });
  const growth = { messages: 500, spanMs: 150_000 };
  t.same(codes(reasonsWith(consumer({ messages: 1 }), { growth })), ['outpaced', 'delayed']);
});
