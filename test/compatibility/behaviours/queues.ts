import type { RawFrame } from '../../harness/raw-client.ts';
import { listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers, BehaviourClient } from '../behaviour-client.ts';
import { listLeftMessages, prefetchHeaders } from './acknowledging.ts';
import {
  noActiveMqHeaders,
  noBrowsers,
  noDeadLetterQueue,
  noDuplicateIds,
  noGroups,
  noScheduler,
  noSelectors,
} from './missing-features.ts';

/** Sends messages to the queue in order. Each has a body and headers. */
async function fill(
  context: BehaviourContext,
  ...messages: readonly (readonly [string, Headers])[]
): Promise<BehaviourClient> {
  const sender = await context.client();
  for (const [body, headers] of messages) await sender.send(context.queue(), body, headers);
  return sender;
}

const plain: readonly Behaviour[] = [
  {
    id: 'queue-keeps',
    description: 'Received if the messages were sent before its SUBSCRIBE',
    observe: async (context) => {
      await fill(context, ['1', {}], ['2', {}], ['3', {}]);
      return listLeftMessages(context);
    },
  },
  {
    id: 'queue-bare-name',
    description: 'Received by a consumer of `/queue/N` after a SEND to `N`',
    observe: async (context) => {
      const sender = await context.client();
      await sender.send(context.name('q'), '1');
      return listLeftMessages(context, 1);
    },
    note: 'In Lockstep, `N` means `/queue/N`. RabbitMQ requires a slash.',
  },
  {
    id: 'queue-round-robin',
    description: 'Split of 4 messages between two consumers with `ack:auto`',
    observe: async (context) => {
      const consumers = [await context.client(), await context.client()];
      for (const client of consumers) await client.subscribe(context.queue());
      await fill(context, ['1', {}], ['2', {}], ['3', {}], ['4', {}]);
      await Promise.all(consumers.map(async (client) => client.messages(3)));
      return consumers.map((client) => client.raw.count('MESSAGE')).join(' and ');
    },
  },
  {
    id: 'queue-two-subscriptions',
    description: 'Split of 4 messages between two subscriptions of one connection',
    observe: async (context) => {
      const client = await context.client();
      const ids = [await client.subscribe(context.queue()), await client.subscribe(context.queue())];
      await fill(context, ['1', {}], ['2', {}], ['3', {}], ['4', {}]);
      const received = await client.messages(4);
      return ids.map((id) => received.filter(({ headers }) => headers['subscription'] === id).length).join(' and ');
    },
  },
  {
    id: 'queue-dots-and-signs',
    description: 'Received from a queue with the name `a.b/c d%e`',
    observe: async (context) => {
      const client = await context.client();
      const name = context.queue('a.b/c d%e');
      await client.subscribe(name);
      await client.send(name, '1');
      return listBodies(await client.messages(1));
    },
    note: 'RabbitMQ requires the escape `%2F` for a slash. ActiveMQ decodes percent escapes if they are valid.',
  },
  {
    id: 'destination-of-message',
    description: '`destination` of the MESSAGE is the same as in the SEND',
    observe: async (context) => {
      await fill(context, ['1', {}]);
      const client = await context.client();
      await client.subscribe(context.queue());
      return (await client.message()).headers['destination'] === context.queue() ? 'yes' : 'no';
    },
  },
  {
    id: 'queue-not-persistent',
    description: 'Received by a later consumer after a SEND with `persistent:false`',
    note: "If a SEND creates a queue, RabbitMQ treats its `persistent` as the queue's `durable`. Other connections cannot use a queue that is not durable.",
    observe: async (context) => {
      await fill(context, ['1', { persistent: 'false' }]);
      return listLeftMessages(context, 1);
    },
  },
];

const timed: readonly Behaviour[] = [
  ...(['expires', 'ttl', 'expiration'] as const).map((header): Behaviour => ({
    id: `expiry-${header}`,
    description: `Received 1 s after a SEND with \`${header}\` ${header === 'expires' ? 'in 300 ms' : 'of 300 ms'}`,
    observe: async (context) => {
      const sender = await fill(context, ['1', { [header]: header === 'expires' ? Date.now() + 300 : 300 }]);
      await sender.endedWithin(1_000);
      return listLeftMessages(context, 1);
    },
    note: 'Lockstep accepts `expires` (a point in time, like ActiveMQ), and `ttl` and `expiration` (milliseconds, like RabbitMQ).',
  })),
  {
    id: 'expiry-in-time',
    description: 'Received after a SEND with `expires` in one hour',
    note: 'All brokers deliver a message before it expires.',
    observe: async (context) => {
      await fill(context, ['1', { expires: Date.now() + 3_600_000 }]);
      return listLeftMessages(context, 1);
    },
  },
  {
    id: 'scheduled-delay',
    description: 'Time of the delivery after a SEND with `AMQ_SCHEDULED_DELAY:700`',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.queue());
      const startedMs = performance.now();
      await fill(context, ['1', { AMQ_SCHEDULED_DELAY: 700, persistent: 'true' }]);
      const received = listBodies(await client.laterMessages(1));
      const soon = performance.now() - startedMs < 600;
      return received === 'nothing' ? received : soon ? 'at once' : 'later';
    },
    note: noScheduler,
  },
  {
    id: 'scheduled-repeat',
    description: 'Received after a SEND with `AMQ_SCHEDULED_DELAY:100`, `_PERIOD:200` and `_REPEAT:2`',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.queue());
      const times = { AMQ_SCHEDULED_DELAY: 100, AMQ_SCHEDULED_PERIOD: 200, AMQ_SCHEDULED_REPEAT: 2 };
      await fill(context, ['1', { ...times, persistent: 'true' }]);
      const due = await client.laterMessages(3);
      await client.endedWithin(2 * times.AMQ_SCHEDULED_PERIOD);
      return listBodies([...due, ...(await client.messages(2))]);
    },
    note: 'As above.',
  },
];

const ordered: readonly Behaviour[] = [
  {
    id: 'priority-order',
    description: 'Order of three messages that were sent with the priorities 1, 9 and 4',
    observe: async (context) => {
      await fill(context, ['one', { priority: 1 }], ['nine', { priority: 9 }], ['four', { priority: 4 }]);
      return listLeftMessages(context);
    },
    note: 'Lockstep always delivers higher priorities first. ActiveMQ does so only if this is enabled for the queue, and RabbitMQ if the queue was declared with `x-max-priority`.',
  },
  {
    id: 'priority-header',
    description:
      '`priority` of two messages, of which the first was sent with `priority:9`, and the second without priority',
    observe: async (context) => {
      await fill(context, ['1', { priority: 9 }], ['2', {}]);
      const client = await context.client();
      await client.subscribe(context.queue());
      return (await client.messages(2)).map(({ headers }) => headers['priority'] ?? 'absent').join(', ');
    },
    note: 'The default is 4. RabbitMQ returns only the header of the SEND.',
  },
  {
    id: 'consumer-priority',
    description:
      'Split of 2 messages between two consumers, of which the second has `activemq.priority:10` and `x-priority:10`',
    note: "RabbitMQ's STOMP plugin ignores `x-priority`.",
    observe: async (context) => {
      const low = await context.client();
      await low.subscribe(context.queue(), { ack: 'client-individual', ...prefetchHeaders(10) });
      const high = await context.client();
      await high.subscribe(context.queue(), {
        ack: 'client-individual',
        ...prefetchHeaders(10),
        'activemq.priority': 10,
        'x-priority': 10,
      });
      await fill(context, ['1', {}], ['2', {}]);
      await high.messages(2);
      await low.waitForSilence();
      return [low, high].map((client) => client.raw.count('MESSAGE')).join(' and ');
    },
  },
  {
    id: 'exclusive-consumer',
    description: 'Split of 2 messages between two consumers with `activemq.exclusive:true`',
    observe: async (context) => {
      const consumers = [await context.client(), await context.client()];
      for (const client of consumers) {
        await client.subscribe(context.queue(), {
          ack: 'client-individual',
          ...prefetchHeaders(10),
          'activemq.exclusive': 'true',
        });
      }
      await fill(context, ['1', {}], ['2', {}]);
      await Promise.all(consumers.map(async (client) => client.messages(2)));
      return consumers.map((client) => client.raw.count('MESSAGE')).join(' and ');
    },
    note: noActiveMqHeaders,
  },
  {
    id: 'message-groups',
    description: 'Consumers that get 6 messages with the same `JMSXGroupID`, of two',
    observe: async (context) => {
      const consumers = [await context.client(), await context.client()];
      for (const client of consumers)
        await client.subscribe(context.queue(), { ack: 'client-individual', ...prefetchHeaders(10) });
      await fill(context, ...['1', '2', '3', '4', '5', '6'].map((body) => [body, { JMSXGroupID: 'g' }] as const));
      await Promise.all(consumers.map(async (client) => client.messages(6)));
      const most = Math.max(...consumers.map((client) => client.raw.count('MESSAGE')));
      return most === 6 ? 'one' : 'both';
    },
    note: noGroups,
  },
  {
    id: 'message-group-moves',
    description: "Consumer that gets the next message of a `JMSXGroupID` after the group's consumer has disconnected",
    note: 'A group moves to another consumer when its consumer disconnects.',
    observe: async (context) => {
      const consumers = [await context.client(), await context.client()];
      for (const client of consumers)
        await client.subscribe(context.queue(), { ack: 'client-individual', ...prefetchHeaders(10) });
      await fill(context, ['1', { JMSXGroupID: 'g' }]);
      await Promise.all(consumers.map(async (client) => client.messages(1)));
      const [owner, other] = consumers[0]!.raw.count('MESSAGE') > 0 ? consumers : consumers.toReversed();
      await owner!.disconnect();
      await fill(context, ['2', { JMSXGroupID: 'g' }]);
      const bodies = (await other!.messages(2)).map(({ body }) => body.toString());
      return bodies.includes('2') ? 'the other consumer' : 'none';
    },
  },
  {
    id: 'duplicate-id',
    description: 'Received after two SENDs with the same `duplicate-id`',
    observe: async (context) => {
      await fill(context, ['1', { 'duplicate-id': context.tag }], ['2', { 'duplicate-id': context.tag }]);
      return listLeftMessages(context, 2);
    },
    note: noDuplicateIds,
  },
];

/** Observes which of three messages a subscription with this selector gets. */
function withSelector(id: string, selector: string): Behaviour {
  return {
    id,
    description: `Received with \`selector:${selector}\``,
    observe: async (context) => {
      await fill(context, ['a', { kind: 'x', size: 3 }], ['b', { kind: 'y', size: 12 }], ['c', {}]);
      const client = await context.client();
      await client.subscribe(context.queue(), { selector });
      return listBodies(await client.messages(3));
    },
    note: noSelectors,
  };
}

const selectors: readonly Behaviour[] = [
  withSelector('selector-equal', "kind = 'x'"),
  withSelector('selector-null', 'kind IS NULL'),
  withSelector('selector-unknown', "NOT (kind = 'x')"),
  withSelector('selector-between', 'size BETWEEN 3 AND 5'),
  {
    ...withSelector('selector-in', "kind IN ('x', 'z') OR size + 1 = 13"),
    note: 'RabbitMQ has no selectors, and ActiveMQ [concatenates](differences.md#selectors) instead of adding.',
  },
  withSelector('selector-quoted-number', "size = '3'"),
  withSelector('selector-like', "kind LIKE '_' AND kind <> 'x'"),
  withSelector('selector-number', 'size > 5'),
  {
    id: 'selector-bad',
    description: 'SUBSCRIBE with `selector:kind = `',
    observe: async (context) => {
      const client = await context.client();
      await client.trySubscribe({ id: 1, destination: context.queue(), selector: 'kind = ' });
      return client.describeReaction();
    },
    note: noSelectors,
  },
  {
    id: 'selector-leaves-others',
    description: 'Left for a consumer without a selector, after another one selected `b` from a, b and c',
    observe: async (context) => {
      await fill(context, ['a', {}], ['b', { kind: 'y' }], ['c', {}]);
      const client = await context.client();
      await client.subscribe(context.queue(), { selector: "kind = 'y'" });
      await client.messages(1);
      await client.disconnect();
      return listLeftMessages(context);
    },
    note: noSelectors,
  },
  {
    id: 'browser',
    description: 'Received by a browser (`browser:true`), and those left in the queue afterwards',
    observe: async (context) => {
      await fill(context, ['1', {}], ['2', {}]);
      const client = await context.client();
      await client.subscribe(context.queue(), { browser: 'true' });
      const browsed = (await client.messages(3)).map(({ body, headers }: RawFrame) =>
        headers['browser'] === 'end' ? '(browser:end)' : body.toString(),
      );
      await client.disconnect();
      return `${browsed.join(', ')}; ${await listLeftMessages(context, 2)}`;
    },
    note: noBrowsers,
  },
];

/** Returns the dead letters of this behaviour from ActiveMQ's dead letter queue, up to the one with the body `last`. */
async function deadLetters(context: BehaviourContext, last: string): Promise<readonly RawFrame[]> {
  const client = await context.client();
  await client.subscribe('/queue/ActiveMQ.DLQ', { ack: 'client-individual', ...prefetchHeaders(100) });
  const own: RawFrame[] = [];
  while (own.at(-1)?.body.toString() !== last) {
    const [next] = await client.laterMessages(1);
    if (next === undefined) break;
    if (next.headers['mine'] === context.tag) own.push(next);
  }
  for (const message of own) await client.ack(message);
  return own;
}

/** Lets a message with these headers expire, followed by a persistent one, and returns the dead letter of the first. */
async function deadLetterOfExpired(context: BehaviourContext, headers: Headers): Promise<string> {
  const expiring = { expires: Date.now() + 200, mine: context.tag };
  const sender = await fill(context, ['1', { ...headers, ...expiring }], ['2', { persistent: 'true', ...expiring }]);
  await sender.endedWithin(500);
  await listLeftMessages(context, 1);
  return listBodies((await deadLetters(context, '2')).filter(({ body }) => body.toString() === '1'));
}

const deadLetterBehaviours: readonly Behaviour[] = [
  {
    id: 'dead-letter-expired',
    description: 'Messages in `/queue/ActiveMQ.DLQ` after the expiry of a message with `persistent:true`',
    alone: true,
    observe: async (context) => deadLetterOfExpired(context, { persistent: 'true' }),
    note: noDeadLetterQueue,
  },
  {
    id: 'dead-letter-expired-default',
    description: 'The same for a message without `persistent`',
    note: 'Messages without `persistent:true` do not become dead letters when they expire.',
    alone: true,
    observe: async (context) => deadLetterOfExpired(context, {}),
  },
  {
    id: 'dead-letter-headers',
    description:
      "Headers of a rejected message in `/queue/ActiveMQ.DLQ`, of `dead-letter-reason`, `original-destination`, `dlqDeliveryFailureCause` and the sender's `mine`",
    alone: true,
    observe: async (context) => {
      await fill(context, ['1', { persistent: 'true', mine: context.tag }]);
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual' });
      await client.nack(await client.message(), { requeue: 'false', action: 'dead-letter' });
      const deadLetterBehaviours = await context.client();
      await deadLetterBehaviours.subscribe('/queue/ActiveMQ.DLQ', {
        ack: 'client-individual',
        ...prefetchHeaders(100),
      });
      const own = (await deadLetterBehaviours.messages(100)).find(({ headers }) => headers['mine'] === context.tag);
      if (own === undefined) return 'no dead letter';
      await deadLetterBehaviours.ack(own);
      const wanted = ['dead-letter-reason', 'original-destination', 'dlqDeliveryFailureCause', 'mine'];
      return wanted.filter((name) => own.headers[name] !== undefined).join(', ');
    },
    note: 'Lockstep adds the reason and the original destination.',
  },
  {
    id: 'dead-letter-rejected',
    description:
      'Messages in `/queue/ActiveMQ.DLQ` after a NACK with `requeue:false` and `action:dead-letter` of a message with `persistent:true`',
    alone: true,
    observe: async (context) => {
      await fill(context, ['1', { persistent: 'true', mine: context.tag }]);
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual' });
      await client.nack(await client.message(), { requeue: 'false', action: 'dead-letter' });
      return listBodies(await deadLetters(context, '1'));
    },
    note: noDeadLetterQueue,
  },
];

export const queueSection: Section = {
  title: 'Queues',
  introduction:
    'Selectors choose among the messages a (kind `x`, size 3), b (kind `y`, size 12) and c (without these headers).',
  behaviours: [...plain, ...timed, ...ordered, ...selectors, ...deadLetterBehaviours],
};
