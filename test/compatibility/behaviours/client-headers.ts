import { listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers } from '../behaviour-client.ts';
import {
  noBrowsers,
  noExchanges,
  noNamedSubscriptions,
  noOtherSpellings,
  noScheduler,
  noSelectors,
  noSharedDurables,
  noVirtualTopics,
} from './missing-features.ts';

/** Two connections subscribe to a topic with the same headers. Observes how many of 4 messages each gets. */
function sharedTopic(
  id: string,
  headersOf: (context: BehaviourContext) => Headers,
  description: string,
  note: string,
): Behaviour {
  return {
    id,
    description: `Split of 4 topic messages between two connections with ${description}`,
    observe: async (context) => {
      const consumers = [await context.client(), await context.client()];
      for (const client of consumers)
        await client.subscribe(context.topic(), { id: context.name('s'), ...headersOf(context) });
      const sender = await context.client();
      for (const body of ['1', '2', '3', '4']) await sender.send(context.topic(), body);
      await Promise.all(consumers.map(async (client) => client.messages(5)));
      return consumers.map((client) => client.raw.count('MESSAGE')).join(' and ');
    },
    note,
  };
}

const scheduler = '/topic/ActiveMQ.Scheduler.Management';

/** Removes the schedule of a repeated message. Observes whether it is still sent. */
function removedSchedule(id: string, action: 'REMOVE' | 'REMOVEALL'): Behaviour {
  const named = action === 'REMOVE' ? ' and the `scheduledJobId` of a MESSAGE' : '';
  return {
    id,
    description: `Messages of a schedule that arrive after a SEND to \`${scheduler}\` with \`AMQ_SCHEDULER_ACTION:${action}\`${named}`,
    alone: true,
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.queue());
      const times = { AMQ_SCHEDULED_DELAY: 100, AMQ_SCHEDULED_PERIOD: 300, AMQ_SCHEDULED_REPEAT: 30 };
      await client.send(context.queue(), '1', { ...times, persistent: 'true' });
      const { headers } = await client.message();
      const job: Headers = action === 'REMOVE' ? { scheduledJobId: headers['scheduledJobId'] ?? 'absent' } : {};
      await client.send(scheduler, '', { AMQ_SCHEDULER_ACTION: action, ...job });
      // One message may have been in flight.
      await client.endedWithin(200);
      await client.send(context.queue('later'), '');
      const before = client.raw.count('MESSAGE');
      await client.endedWithin(1_000);
      return client.raw.count('MESSAGE') === before ? 'nothing' : 'more';
    },
    note: 'RabbitMQ has no scheduler, and delivered the message once.',
  };
}

/** Observes which topic messages a subscriber with these headers gets after an absence. */
function durableWith(id: string, description: string, headers: Headers, note: string): Behaviour {
  return {
    id,
    description: `Topic messages that a subscriber with ${description} gets after its return, if they were sent in its absence`,
    observe: async (context) => {
      const own = { 'client-id': context.tag };
      const subscription = { id: context.name('d'), ack: 'client-individual', ...headers };
      const first = await context.client('1.2', own);
      await first.subscribe(context.topic(), subscription);
      await first.disconnect();
      await (await context.client()).send(context.topic(), '1', { persistent: 'true' });
      const second = await context.client('1.2', own);
      await second.subscribe(context.topic(), subscription);
      return listBodies(await second.messages(1));
    },
    note,
  };
}

/** Observes which of the messages `1` and `2` (with `kind:x`) a subscription to the queue gets. */
function queueWith(id: string, header: string, value: string, note: string): Behaviour {
  return {
    id,
    description: `Received without an ACK with \`${header}:${value}\`, from a queue with \`1\` and \`2\` (which has \`kind:x\`)`,
    observe: async (context) => {
      const sender = await context.client();
      await sender.send(context.queue(), '1');
      await sender.send(context.queue(), '2', { kind: 'x' });
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual', [header]: value });
      return (await client.messages(3))
        .map(({ body, headers }) => (headers['browser'] === 'end' ? '(browser:end)' : body.toString()))
        .join(', ');
    },
    note,
  };
}

const behaviours: readonly Behaviour[] = [
  removedSchedule('scheduled-remove', 'REMOVE'),
  removedSchedule('scheduled-remove-all', 'REMOVEALL'),
  {
    id: 'scheduled-remove-all-delayed',
    description: 'Messages that arrive of `1` with a delay, then `REMOVEALL`, then `2` with the same delay',
    alone: true,
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.queue());
      const delayed = { AMQ_SCHEDULED_DELAY: 2000, persistent: 'true' };
      await client.send(context.queue(), '1', delayed);
      await client.send(scheduler, '', { AMQ_SCHEDULER_ACTION: 'REMOVEALL' });
      await client.send(context.queue(), '2', delayed);
      await client.endedWithin(delayed.AMQ_SCHEDULED_DELAY);
      return listBodies([...(await client.laterMessages(1)), ...(await client.messages(1))]);
    },
    note: noScheduler,
  },
  sharedTopic(
    'durable-rabbitmq-shared',
    () => ({ durable: 'true', 'auto-delete': 'false' }),
    'the same `id`, `durable:true` and `auto-delete:false`',
    noSharedDurables,
  ),
  sharedTopic(
    'topic-queue-name',
    (context) => ({ 'x-queue-name': context.name('n') }),
    'the same `x-queue-name`',
    noNamedSubscriptions,
  ),
  durableWith(
    'topic-queue-name-durable',
    '`x-queue-name`, `durable:true` and `auto-delete:false`',
    { 'x-queue-name': 'n', durable: 'true', 'auto-delete': 'false' },
    noNamedSubscriptions,
  ),
  durableWith(
    'topic-queue-name-kept',
    '`x-queue-name` and `auto-delete:false`',
    { 'x-queue-name': 'kept', 'auto-delete': 'false' },
    noNamedSubscriptions,
  ),
  {
    id: 'pending-message-limit',
    description:
      'Topic messages that arrive with `activemq.maximumPendingMessageLimit:2` and a prefetch window of 1, if the client acknowledges only after `1` to `6` were sent',
    observe: async (context) => {
      const [client, sender] = [await context.client(), await context.client()];
      const window = { 'activemq.prefetchSize': 1, 'prefetch-count': 1, ack: 'client-individual' };
      await client.subscribe(context.topic(), { ...window, 'activemq.maximumPendingMessageLimit': 2 });
      for (const body of ['1', '2', '3', '4', '5', '6']) await sender.send(context.topic(), body);
      const bodies: string[] = [];
      while (bodies.at(-1) !== '6') {
        const { body, headers } = await client.message();
        bodies.push(body.toString());
        client.say('ACK', { id: headers['ack']! });
      }
      return bodies.join(', ');
    },
    note: 'RabbitMQ does not know the header, and ActiveMQ needs a policy for the topic.',
  },
  {
    id: 'duplicate-id-sent-back',
    description:
      'Received if the first one has a `duplicate-id`, and the consumer twice sends it back with all its headers',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.queue());
      await client.send(context.queue(), '1', { 'duplicate-id': context.name('d') });
      for (let round = 0; round < 2; round++) {
        // RabbitMQ refuses a SEND with a message-id.
        const headers = { ...(await client.message()).headers };
        delete headers['message-id'];
        await client.send(context.queue(), '1', headers);
      }
      await client.message();
      return String(client.raw.count('MESSAGE'));
    },
  },
  {
    id: 'direct-exchange-wildcard',
    description:
      'Received by a subscriber of `/exchange/amq.direct/K.*` after SENDs of `1` to `…/K.a` and of `2` to `…/K.*`',
    observe: async (context) => {
      const client = await context.client();
      const prefix = `/exchange/amq.direct/${context.name('k')}`;
      await client.subscribe(`${prefix}.*`);
      await client.send(`${prefix}.a`, '1');
      await client.send(`${prefix}.*`, '2');
      return listBodies(await client.messages(2));
    },
    note: noExchanges,
  },
  durableWith(
    'durable-letter-case',
    '`durable:True` and `auto-delete:False`',
    { durable: 'True', 'auto-delete': 'False' },
    noOtherSpellings,
  ),
  durableWith(
    'durable-by-persistent',
    '`persistent:true` and `auto-delete:false`',
    { persistent: 'true', 'auto-delete': 'false' },
    noOtherSpellings,
  ),
  ...['durable-subscriber-name', 'activemq.subcriptionName', 'subscriptionName'].map((name) =>
    durableWith(`durable-by-${name}`, `\`client-id\` and \`${name}\``, { [name]: 'd' }, noOtherSpellings),
  ),
  {
    id: 'virtual-topic-origin',
    description:
      'Header with the topic `/topic/VirtualTopic.N.a` in a MESSAGE from `/queue/Consumer.C.VirtualTopic.N.>`',
    observe: async (context) => {
      const client = await context.client();
      const topic = `VirtualTopic.${context.name('v')}`;
      await client.subscribe(`/queue/Consumer.C.${topic}.>`);
      await (await context.client()).send(`/topic/${topic}.a`, '1');
      const [message] = await client.messages(1);
      if (message === undefined) return 'no message';
      const found = Object.entries(message.headers).find(([, value]) => value === `/topic/${topic}.a`);
      return found?.[0] ?? 'none';
    },
    note: noVirtualTopics,
  },
  {
    id: 'headers-of-sender',
    description:
      'Headers of a SEND with `timestamp:5`, `ttl:60000`, `expiration:60000` and `original-destination:mine` that arrive unchanged',
    observe: async (context) => {
      const wanted = { timestamp: '5', ttl: '60000', expiration: '60000', 'original-destination': 'mine' };
      const client = await context.client();
      await client.subscribe(context.queue());
      await (await context.client()).send(context.queue(), '1', wanted);
      const { headers } = await client.message();
      const same = Object.entries(wanted).filter(([name, value]) => headers[name] === value);
      return same.map(([name]) => name).join(', ') || 'none';
    },
    note: 'Brokers keep the headers of the sender unless STOMP defines them.',
  },
  {
    id: 'user-id-of-another',
    description: 'SEND with `user-id:admin` by a user with another name',
    observe: async (context) => {
      const client = await context.client();
      client.say('SEND', { destination: context.queue(), 'user-id': 'admin' }, '1');
      return client.describeReaction();
    },
    note: 'Receivers expect the name of the sender in `user-id`. ActiveMQ treats it like any other header.',
  },
  queueWith('prefetch-alias', 'prefetchSize', '1', noOtherSpellings),
  queueWith('selector-alias', 'activemq.selector', "kind = 'x'", noSelectors),
  queueWith('browser-letter-case', 'browser', 'True', noOtherSpellings),
  queueWith('browser-alias', 'activemq.browser', 'true', noBrowsers),
];

export const clientHeaderSection: Section = {
  title: 'Headers of other clients',
  behaviours: behaviours,
};
