import { defaultPolicy } from '@lockstep/core';
import type { MessageDetails } from '@lockstep/core';
import { inHost } from '@lockstep/kernel';
import type { LogPosition, NodeId } from '@lockstep/kernel';
import type { ReachedQuota } from '@lockstep/core';
import t from 'tap';

import { delayedReason } from '../../src/explain/delay-reasons.ts';

import { queueLimitReasons, intakeReasons } from '../../src/explain/intake-reasons.ts';
import {
  messageReasons,
  summarizeMessage,
  notStoredReason,
  unknownMessageReason,
} from '../../src/explain/message-reasons.ts';
import { nodeReasons, topicReasons, summarizeTopic } from '../../src/explain/topic-reasons.ts';
import { codes, consumer, dispatch, facts, nowMs, subscription, view } from './bench.ts';

const limit = 16 << 20;

function message(more: Partial<MessageDetails>): MessageDetails {
  const base = { position: 9 as LogPosition, destination: '/queue/q', size: 100, count: 0, lostConnections: 0 };
  return { ...base, deadLetter: null, notBeforeMs: 0, group: null, holder: null, bound: null, ...more };
}

t.test('a held message is reported with its consumer and holding time, also if the node is unreachable', async (t) => {
  const held = { state: 'held', consumer: consumer({ messages: 1 }), sinceMs: nowMs - 12_000 } as const;
  t.match(messageReasons(message({ holder: held }), dispatch(), facts()), [
    {
      code: 'held',
      text: /^session b-1-1 on node b \(127\.0\.0\.1:5000\) has held it for 12 s\. It must acknowledge or return it; /,
      forMs: 12_000,
      consumer: { node: 'b', session: 'b-1-1' },
    },
  ]);
  const away = { ...held, sinceMs: null, consumer: consumer({ state: 'away' }) };
  const [reason] = messageReasons(message({ holder: away }), dispatch(), facts({ nodes: [], leaseLeftMs: () => 3000 }));
  t.match(reason, { text: "a consumer on node b has held it. Node b can't be reached: the message is redelivered " });
});

t.test('a message on its way to another broker is reported with its link', async (t) => {
  const bound = { link: 'north', broker: 'far' };
  const held = { state: 'bound', consumer: null, sinceMs: null } as const;
  t.match(messageReasons(message({ holder: held, bound }), dispatch(), facts()), [
    {
      code: 'bound',
      ...bound,
      text: /^it is on the way to broker far through link north\. .*`lockstep links release north`/,
    },
  ]);
});

t.test('a message is reported as being settled or unreadable, but not as ready', async (t) => {
  const holder = (state: 'settling' | 'set-aside' | 'ready') => ({ state, consumer: null, sinceMs: null });
  const reasons = (state: 'settling' | 'set-aside' | 'ready') =>
    messageReasons(message({ holder: holder(state) }), dispatch(), facts());
  t.match(reasons('settling'), [{ code: 'settling', text: /^a client has acknowledged or returned it, / }]);
  t.match(reasons('set-aside'), [{ code: 'unreadable', text: /^it could not be read from the disk/ }]);
  t.same(reasons('ready'), [], 'a ready message waits for the same reasons as its queue');
  t.equal(
    summarizeMessage(message({ holder: holder('ready'), count: 2 })),
    'waits, held by no consumer, in /queue/q, 100 bytes, 2 deliveries counted',
  );
});

t.test('a message is reported as waiting if the consumer that owns its group has a full window', async (t) => {
  const owner = consumer({ isFull: true, messages: 10, longestSinceMs: nowMs - 5000 });
  const ready = { state: 'ready', consumer: owner, sinceMs: null } as const;
  t.match(messageReasons(message({ holder: ready, group: 'order 7' }), dispatch(), facts()), [
    {
      code: 'group-held',
      group: 'order 7',
      consumer: { session: 'b-1-1' },
      text: /^its group order 7 \(JMSXGroupID\) belongs to session b-1-1 on node b .*: it holds 10 messages, of at most 10, /,
    },
  ]);
  const roomy = { ...ready, consumer: consumer() };
  t.same(
    messageReasons(message({ holder: roomy }), dispatch(), facts()),
    [],
    'a consumer with capacity is about to get the message',
  );
});

t.test('a message behind another one of its group names a command that works in its virtual host', async (t) => {
  const holder = { state: 'ready', consumer: null, sinceMs: null, waitsFor: 7 } as const;
  const reasonsIn = (destination: string) =>
    messageReasons(message({ destination, holder, group: 'a' }), dispatch(), facts());
  t.match(reasonsIn('/queue/q'), [{ code: 'group-order', waitsFor: 7, text: /see `lockstep explain 7`$/ }]);
  t.match(reasonsIn(inHost('shop', '/queue/q')), [{ text: /see `lockstep explain 7 --host shop`$/ }]);
});

t.test('a dead letter is reported with its cause and its original queue', async (t) => {
  const deadLetter = { reason: 'max-deliveries', originalDestination: '/queue/orders' };
  t.match(messageReasons(message({ deadLetter, count: 6 }), null, facts()), [
    {
      code: 'dead-letter',
      text: /^it is a dead letter, from \/queue\/orders: it was returned as often as maxDeliveries allows\. /,
      reason: 'max-deliveries',
      originalDestination: '/queue/orders',
      deliveries: 6,
    },
  ]);
  const later = messageReasons(message({ deadLetter: { ...deadLetter, reason: 'expired' } }), null, facts());
  t.match(later, [{ text: /from \/queue\/orders: expired\. / }], 'a cause without a description of its own');
});

t.test('a missing message is reported as settled, forwarded, never sent or not stored', async (t) => {
  t.match(unknownMessageReason(5, 9, false), {
    code: 'unknown-message',
    newest: 9,
    text: /^message 5 does not exist: it was acknow/,
  });
  t.match(unknownMessageReason(10, 9, true), {
    text: /^message 10 has never existed: the highest id so far is at most 9$/,
  });
  t.match(unknownMessageReason(5, 9, true), {
    text: /, it was forwarded through a link so long ago that this broker does not remember it, or /,
  });
  t.match(notStoredReason('v1-2'), { code: 'not-stored', text: /^v1-2 is a topic message / });
});

t.test('a topic is reported as having no subscribers, subscribers that keep up, or slow subscribers', async (t) => {
  const none = facts({ nodes: [view()] });
  t.match(topicReasons('/topic/t', none, limit, 'disconnect'), [
    { code: 'no-subscriber', text: /^\/topic\/t has no connected subscriber: / },
  ]);
  t.equal(summarizeTopic(none, ' on this node'), 'no subscribers on this node');
  t.match(topicReasons('/topic/t', facts(), limit, 'disconnect'), [{ code: 'moving', subscribers: 1 }]);
  const behind = facts({
    nodes: [
      view({ subscriptions: [subscription({ waitingMessages: 2, waitingBytes: 2000, unsettled: 1 })] }),
      view({
        node: 'c' as NodeId,
        subscriptions: [subscription({ session: 'c-1', waitingMessages: 9, waitingBytes: 9000 })],
      }),
      view({
        node: 'd' as NodeId,
        subscriptions: [subscription({ session: 'd-1', unsentBytes: 1 << 20 }), subscription()],
      }),
    ],
  });
  t.match(topicReasons('/topic/t', behind, limit, 'disconnect'), [
    { code: 'slow-socket', node: 'd', unsentBytes: 1 << 20 },
    { code: 'subscriber-behind', node: 'c', waitingMessages: 9, backlogBytesMax: limit },
    {
      code: 'subscriber-behind',
      text: /^session b-1-1 on node b .* is behind: 2 messages \(2000 bytes\) wait for it, while it holds 1 unacknowledged\. Above 16 MiB /,
    },
  ]);
  const drops = facts({
    nodes: [view({ subscriptions: [subscription({ waitingMessages: 2, waitingBytes: 2000, droppedMessages: 5 })] })],
  });
  t.match(topicReasons('/topic/t', drops, limit, 'drop-oldest'), [
    {
      droppedMessages: 5,
      text: / \(limits.topicBacklogBytes\) the oldest of them are dropped; 5 messages dropped so far\. /,
    },
  ]);
  t.equal(summarizeTopic(behind, ''), '4 subscribers, 11 messages waiting');
});

t.test('nodes are reported if their clients wait for a master or their producers are blocked', async (t) => {
  const waiting = { clients: 3, forMs: 4000, closedInMs: 16_000 };
  const nodes = [
    view({ waiting }),
    view({ node: 'c' as NodeId, waiting: { ...waiting, clients: 0 } }),
    view({ node: 'd' as NodeId, heldUpBy: 'the disk is slow' }),
    view({ node: 'e' as NodeId, heldUpBy: 'nobody sends', clients: 0 }),
  ];
  t.match(nodeReasons(facts({ nodes })), [
    {
      code: 'node-waits',
      node: 'b',
      ...waiting,
      text: /^node b has not been attached to the master for 4\.0 s, so its 3 clients wait; they are disconnected in 16 s /,
    },
    { code: 'producers-held', node: 'd', text: 'node d does not read from its producers now: the disk is slow' },
  ]);
});

t.test('a node is reported as behind if its clients wait for entries that it has not applied', async (t) => {
  const late = { applied: 3000, waitsForApply: true };
  const nodes = [
    view(late),
    view({ ...late, node: 'c' as NodeId, standsStill: true }),
    view({ ...late, node: 'd' as NodeId, waitsForApply: false }),
    view({ ...late, node: 'e' as NodeId, applied: 4500 }),
  ];
  t.match(nodeReasons(facts({ nodes })), [
    { code: 'node-behind', node: 'b', behind: 2000, text: /^node b is 2000 entries behind .*; it is catching up$/ },
    { code: 'node-behind', node: 'c', standsStill: true, text: /it makes no progress and accepts no clients; / },
  ]);
  t.equal(nodeReasons(facts({ nodes })).length, 2);
});

t.test('slowed and refused SENDs are reported with the limit that causes them', async (t) => {
  const { intake } = facts();
  const reached = (resource: ReachedQuota['resource']) => () => [{ owner: 'broker', resource } as ReachedQuota];
  t.same(intakeReasons(intake, '/queue/q', 1000), []);
  const store = { ...intake, storeBytes: 9_000, storeBytesMax: 10_000, quotasFor: reached('storeBytes') };
  t.match(intakeReasons(store, '/queue/q', 937), [{ code: 'store-full', storeBytes: 9_000, storeBytesMax: 10_000 }]);
  const index = { ...intake, indexBytes: 9_970, indexBytesMax: 10_000, quotasFor: reached('indexBytes') };
  t.match(intakeReasons(index, '/queue/q', 1), [{ code: 'index-full', text: /limits\.indexBytes/, indexBytes: 9_970 }]);
  const disk = (pressure: 'soft' | 'hard') =>
    intakeReasons({ ...intake, disk: { pressure, reason: 'it is full' } }, '/queue/q', 1);
  t.match(disk('soft'), [{ code: 'disk-filling', text: /^producers are slowed: it is full on the master/ }]);
  t.match(disk('hard'), [{ code: 'disk-full', text: /^SENDs are refused: it is full on the master/ }]);
  t.same(codes(disk('hard')).length, 1);
});

t.test('delayed messages are reported with the time at which they are due', async (t) => {
  const { nowMs } = facts();
  const later = { notBeforeMs: nowMs + 5000 };
  t.match(messageReasons(message(later), null, facts()), [
    { code: 'delayed', text: /^it is scheduled for .* UTC, in 5.0 s$/ },
  ]);
  t.match(messageReasons(message({ ...later, count: 2 }), null, facts()), [
    { text: /redelivered at .* UTC, in 5.0 s/ },
  ]);
  t.same(messageReasons(message({ notBeforeMs: nowMs }), null, facts()), []);
  t.match(delayedReason({ ...dispatch(), delayed: 3, nextDueMs: nowMs + 60_000 }, facts()), [
    {
      code: 'delayed',
      text: /^3 messages are not due yet: the first of them is scheduled for .* in 60 s$/,
      count: 3,
    },
  ]);
});

t.test('a full queue is reported if SENDs to it wait or are refused', async (t) => {
  const queue = { depth: 10, bytes: 5000, topic: null };
  t.same(queueLimitReasons(queue, defaultPolicy), []);
  t.same(queueLimitReasons(queue, { ...defaultPolicy, maxMessages: 11 }), []);
  const waits = {
    code: 'queue-full',
    text: /^SENDs to it wait: it holds 10 of 10 messages \(maxMessages\)/,
    whenFull: 'wait',
  };
  t.match(queueLimitReasons(queue, { ...defaultPolicy, maxMessages: 10 }), [waits]);
  const refused = { text: /^SENDs to it are refused: .*maxBytes/, bytes: 5000 };
  t.match(queueLimitReasons(queue, { ...defaultPolicy, maxBytes: 4000, whenFull: 'reject' }), [refused]);
  t.same(queueLimitReasons(queue, { ...defaultPolicy, maxMessages: 10, whenFull: 'drop-oldest' }), []);
});
