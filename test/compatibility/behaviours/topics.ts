import { listDeliveries, listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers } from '../behaviour-client.ts';
import { listLeftMessages } from './acknowledging.ts';
import {
  noActiveMqHeaders,
  noAmqQueues,
  noComposites,
  noExchanges,
  noOtherSpellings,
  noRedeliveryAfterNack,
  noSelectors,
  noTemporaryTopics,
  noVirtualTopics,
} from './missing-features.ts';

/** Sends a message to each destination, with its name as body. Returns those that a subscription to `pattern` gets. */
async function listReceivedTopics(
  context: BehaviourContext,
  pattern: string,
  destinations: readonly string[],
): Promise<string> {
  const client = await context.client();
  await client.subscribe(pattern);
  const sender = await context.client();
  for (const destination of destinations) {
    await sender.send(destination, destination.replace(/^\/[a-z]+\//, '').replaceAll(context.name('t'), 't'));
  }
  return listBodies(await client.messages(destinations.length));
}

function wildcard(id: string, pattern: string, note: string): Behaviour {
  return {
    id,
    description: `Topics that \`/topic/${pattern}\` matches`,
    observe: async (context) => {
      const t = context.topic();
      return listReceivedTopics(context, `/topic/${pattern.replace('t', context.name('t'))}`, [
        t,
        `${t}.a`,
        `${t}.a.b`,
        `${t}.c.b`,
      ]);
    },
    note,
  };
}

const plain: readonly Behaviour[] = [
  {
    id: 'topic-all',
    description: 'Received by each of two subscribers',
    observe: async (context) => {
      const subscribers = [await context.client(), await context.client()];
      for (const client of subscribers) await client.subscribe(context.topic());
      await (await context.client()).send(context.topic(), '1');
      return (await Promise.all(subscribers.map(async (client) => client.messages(1)))).map(listBodies).join(' and ');
    },
  },
  {
    id: 'topic-not-kept',
    description: 'Received if the messages were sent before its SUBSCRIBE',
    observe: async (context) => {
      await (await context.client()).send(context.topic(), '1');
      const client = await context.client();
      await client.subscribe(context.topic());
      return listBodies(await client.messages(1));
    },
  },
  {
    id: 'topic-two-subscriptions',
    description: 'Received by a connection with two subscriptions to the same topic',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.topic());
      await client.subscribe(context.topic());
      await (await context.client()).send(context.topic(), '1');
      return listBodies(await client.messages(2));
    },
  },
  {
    id: 'topic-own',
    description: 'Received after its own SEND to the topic',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.topic());
      await client.send(context.topic(), '1');
      return listBodies(await client.messages(1));
    },
  },
  {
    id: 'topic-no-local',
    description: 'The same with `no-local:true` and `activemq.noLocal:true` in SUBSCRIBE',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.topic(), { 'no-local': 'true', 'activemq.noLocal': 'true' });
      await client.send(context.topic(), '1');
      return listBodies(await client.messages(1));
    },
    note: noActiveMqHeaders,
  },
  {
    id: 'topic-ack-client',
    description: 'Received of 3 without an ACK with a prefetch window of 1 and `ack:client`',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.topic(), { ack: 'client', 'prefetch-count': 1, 'activemq.prefetchSize': 1 });
      const sender = await context.client();
      for (const body of ['1', '2', '3']) await sender.send(context.topic(), body);
      return listBodies(await client.messages(3));
    },
  },
  {
    id: 'topic-nack',
    description: 'Redelivered after a NACK with `ack:client-individual`',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.topic(), { ack: 'client-individual' });
      await (await context.client()).send(context.topic(), '1');
      await client.nack(await client.message());
      return listDeliveries(await client.messages(1));
    },
    note: noRedeliveryAfterNack,
  },
  {
    id: 'topic-retroactive',
    description:
      'Received by a subscriber with `activemq.retroactive:true` if the messages were sent before its SUBSCRIBE',
    observe: async (context) => {
      await (await context.client()).send(context.topic(), '1');
      const client = await context.client();
      await client.subscribe(context.topic(), { 'activemq.retroactive': 'true' });
      return listBodies(await client.messages(1));
    },
    note: 'A policy of the topic defines how many messages are retained for late subscribers.',
  },
  {
    id: 'topic-selector',
    description: "Received with `selector:kind = 'x'`, of a (kind `x`) and b (kind `y`)",
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.topic(), { selector: "kind = 'x'" });
      const sender = await context.client();
      await sender.send(context.topic(), 'a', { kind: 'x' });
      await sender.send(context.topic(), 'b', { kind: 'y' });
      return listBodies(await client.messages(2));
    },
    note: noSelectors,
  },
];

const patterns: readonly Behaviour[] = [
  wildcard('wildcard-star', 't.*', '`*` matches one level.'),
  wildcard('wildcard-star-inside', 't.*.b', '`*` matches one level.'),
  wildcard(
    'wildcard-rest',
    't.>',
    'ActiveMQ uses `>` for any number of levels, and RabbitMQ uses `#`. Lockstep accepts both.',
  ),
  wildcard('wildcard-hash', 't.#', 'As above.'),
  {
    id: 'wildcard-queue',
    description: 'Messages from `N.a` and `N.b` that a SUBSCRIBE to `/queue/N.*` gets',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(`${context.queue()}.*`);
      const sender = await context.client();
      await sender.send(`${context.queue()}.a`, 'a');
      await sender.send(`${context.queue()}.b`, 'b');
      return (
        [...(await client.messages(2))]
          .map(({ body }) => body.toString())
          .toSorted()
          .join(', ') || 'nothing'
      );
    },
    note: noComposites,
  },
  {
    id: 'composite-send',
    description: 'Messages in A and in B after a SEND to `/queue/A,/queue/B`',
    observe: async (context) => {
      await (await context.client()).send(`${context.queue('a')},${context.queue('b')}`, '1');
      return `${await listLeftMessages(context, 1, 'a')} and ${await listLeftMessages(context, 1, 'b')}`;
    },
    note: noComposites,
  },
  {
    id: 'composite-send-bare',
    description: 'Messages in A and in B after a SEND to `/queue/A,B`',
    observe: async (context) => {
      await (await context.client()).send(`${context.queue('a')},${context.name('b')}`, '1');
      return `${await listLeftMessages(context, 1, 'a')} and ${await listLeftMessages(context, 1, 'b')}`;
    },
    note: noComposites,
  },
  {
    id: 'composite-subscribe',
    description: 'Messages from A and B that a SUBSCRIBE to `/queue/A,/queue/B` gets',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(`${context.queue('a')},${context.queue('b')}`);
      const sender = await context.client();
      await sender.send(context.queue('a'), 'a');
      await sender.send(context.queue('b'), 'b');
      return (
        [...(await client.messages(2))]
          .map(({ body }) => body.toString())
          .toSorted()
          .join(', ') || 'nothing'
      );
    },
    note: noComposites,
  },
  {
    id: 'virtual-topic',
    description:
      'Received by a consumer of `/queue/Consumer.C.VirtualTopic.N` if the messages were sent to `/topic/VirtualTopic.N` in its absence',
    observe: async (context) => {
      const queue = `/queue/Consumer.C.VirtualTopic.${context.name('v')}`;
      const first = await context.client();
      await first.subscribe(queue);
      await first.disconnect();
      await (await context.client()).send(`/topic/VirtualTopic.${context.name('v')}`, '1');
      const second = await context.client();
      await second.subscribe(queue);
      return listBodies(await second.messages(1));
    },
    note: noVirtualTopics,
  },
];

/** Returns the messages that were stored for a disconnected subscriber. `ending`: headers of an UNSUBSCRIBE before the disconnect. */
async function receiveAfterAbsence(
  context: BehaviourContext,
  headers: Headers,
  ending: Headers | null,
): Promise<string> {
  const own = { 'client-id': context.tag };
  const first = await context.client('1.2', own);
  await first.subscribe(context.topic(), { id: context.name('d'), ...headers });
  if (ending !== null) await first.ask('UNSUBSCRIBE', { id: context.name('d'), ...ending });
  await first.disconnect();
  await (await context.client()).send(context.topic(), '1', { persistent: 'true' });
  const second = await context.client('1.2', own);
  await second.subscribe(context.topic(), { id: context.name('d'), ...headers });
  return listBodies(await second.messages(1));
}

const durableSubscriptions: readonly Behaviour[] = [
  {
    id: 'durable-activemq',
    description:
      'Messages sent in the absence of a subscriber with `client-id` and `activemq.subscriptionName`, which arrive after its return',
    observe: async (context) =>
      receiveAfterAbsence(context, { 'activemq.subscriptionName': 'd', ack: 'client-individual' }, null),
    note: noActiveMqHeaders,
  },
  {
    id: 'durable-other-name',
    description: 'The same with `client-id` and `durable-subscription-name`',
    observe: async (context) =>
      receiveAfterAbsence(context, { 'durable-subscription-name': 'd', ack: 'client-individual' }, null),
    note: noOtherSpellings,
  },
  {
    id: 'durable-rabbitmq',
    description:
      'Messages sent in the absence of a subscriber with `durable:true`, `auto-delete:false` and `id`, which arrive after its return',
    observe: async (context) =>
      receiveAfterAbsence(context, { durable: 'true', 'auto-delete': 'false', ack: 'client-individual' }, null),
    note: 'ActiveMQ uses other headers for this. Lockstep accepts both forms.',
  },
  {
    id: 'durable-unsubscribe',
    description:
      'The same after an UNSUBSCRIBE with `activemq.subscriptionName`, `durable:true` and `auto-delete:false`',
    note: 'ActiveMQ refuses to delete a subscription with an active subscriber, which must first unsubscribe by `id`. Lockstep does both at once.',
    observe: async (context) => {
      const names = { 'activemq.subscriptionName': 'd', durable: 'true', 'auto-delete': 'false' };
      return receiveAfterAbsence(context, { ...names, ack: 'client-individual' }, names);
    },
  },
  {
    id: 'durable-plain-unsubscribe',
    description: 'The same after an UNSUBSCRIBE with only `id`',
    observe: async (context) => {
      const names = { 'activemq.subscriptionName': 'd', durable: 'true', 'auto-delete': 'false' };
      return receiveAfterAbsence(context, { ...names, ack: 'client-individual' }, {});
    },
    note: 'UNSUBSCRIBE without the name disconnects the subscriber, and keeps the durable subscription.',
  },
  {
    id: 'durable-second',
    description: 'Second SUBSCRIBE of a connection with the same `activemq.subscriptionName`',
    observe: async (context) => {
      const client = await context.client('1.2', { 'client-id': context.tag });
      await client.subscribe(context.topic(), { id: 'one', 'activemq.subscriptionName': 'd' });
      await client.trySubscribe({ id: 'two', destination: context.topic(), 'activemq.subscriptionName': 'd' });
      return client.describeReaction();
    },
    note: noActiveMqHeaders,
  },
  {
    id: 'durable-on-queue',
    description: 'SUBSCRIBE to a queue with `activemq.subscriptionName`',
    observe: async (context) => {
      const client = await context.client('1.2', { 'client-id': context.tag });
      await client.trySubscribe({ id: 1, destination: context.queue(), 'activemq.subscriptionName': 'd' });
      return client.describeReaction();
    },
    note: noActiveMqHeaders,
  },
];

const temporary: readonly Behaviour[] = [
  {
    id: 'temp-queue-reply',
    description: 'Reply to a request with `reply-to:/temp-queue/r` from another connection',
    observe: async (context) => {
      const responder = await context.client();
      await responder.subscribe(context.queue());
      const requester = await context.client();
      if (context.server.name !== 'RabbitMQ') await requester.subscribe('/temp-queue/r');
      await requester.send(context.queue(), 'question', { 'reply-to': '/temp-queue/r' });
      const { headers } = await responder.message();
      await responder.send(headers['reply-to'] ?? 'no-reply-to', 'answer');
      return listBodies(await requester.messages(1));
    },
    note: 'RabbitMQ subscribes automatically.',
  },
  {
    id: 'temp-queue-without-subscribe',
    description: 'The same, if the requester has not subscribed to `/temp-queue/r`',
    observe: async (context) => {
      const responder = await context.client();
      await responder.subscribe(context.queue());
      const requester = await context.client();
      await requester.send(context.queue(), 'question', { 'reply-to': '/temp-queue/r' });
      const { headers } = await responder.message();
      await responder.send(headers['reply-to'] ?? 'no-reply-to', 'answer');
      return listBodies(await requester.messages(1));
    },
    note: 'Lockstep subscribes automatically, like RabbitMQ. In ActiveMQ, the reply waits for a SUBSCRIBE.',
  },
  {
    id: 'temp-queue-of-another',
    description: 'Received by the subscriber of `/temp-queue/r` after a SEND to this name by another connection',
    observe: async (context) => {
      const owner = await context.client();
      await owner.subscribe('/temp-queue/r');
      await (await context.client()).send('/temp-queue/r', '1');
      return listBodies(await owner.messages(1));
    },
    note: 'The name is valid only in its own connection. Other connections use the name in `reply-to`.',
  },
  {
    id: 'temp-queue-own',
    description: 'Received by the subscriber of `/temp-queue/r` after its own SEND to this name',
    observe: async (context) => {
      const owner = await context.client();
      await owner.subscribe('/temp-queue/r');
      await owner.send('/temp-queue/r', '1');
      return listBodies(await owner.messages(1));
    },
    note: 'RabbitMQ supports these names only in `reply-to`.',
  },
  {
    id: 'temp-topic',
    description: 'Received by the subscriber of `/temp-topic/r` after its own SEND to this name',
    observe: async (context) => {
      const owner = await context.client();
      await owner.subscribe('/temp-topic/r');
      await owner.send('/temp-topic/r', '1');
      return listBodies(await owner.messages(1));
    },
    note: noTemporaryTopics,
  },
  {
    id: 'temp-queue-gone',
    description: 'Reply to the `reply-to` of a closed connection',
    observe: async (context) => {
      const responder = await context.client();
      await responder.subscribe(context.queue());
      const requester = await context.client();
      if (context.server.name !== 'RabbitMQ') await requester.subscribe('/temp-queue/r');
      await requester.send(context.queue(), 'question', { 'reply-to': '/temp-queue/r' });
      const { headers } = await responder.message();
      await requester.disconnect();
      await requester.waitForSilence();
      responder.say('SEND', { destination: headers['reply-to'] ?? 'no-reply-to' }, 'answer');
      return responder.describeReaction();
    },
    note: 'Lockstep discards the reply, and the responder can continue.',
  },
];

const otherBrokersForms: readonly Behaviour[] = [
  {
    id: 'amq-queue',
    description: 'Received by a consumer of `/amq/queue/N` after a SEND to `/queue/N`',
    observe: async (context) => {
      await (await context.client()).send(context.queue(), '1');
      const client = await context.client();
      await client.subscribe(`/amq/queue/${context.name('q')}`);
      return listBodies(await client.messages(1));
    },
    note: noAmqQueues,
  },
  {
    id: 'exchange-topic',
    description: 'Received by a subscriber of `/topic/K` after a SEND to `/exchange/amq.topic/K`',
    observe: async (context) =>
      listReceivedTopics(context, context.topic(), [`/exchange/amq.topic/${context.name('t')}`]),
    note: noExchanges,
  },
  {
    id: 'exchange-other',
    description: 'SEND to `/exchange/elsewhere/K`',
    observe: async (context) => {
      const client = await context.client();
      client.say('SEND', { destination: '/exchange/elsewhere/K' }, '1');
      return client.describeReaction();
    },
    note: noExchanges,
  },
  {
    id: 'queue-type',
    description: 'Received by a consumer with `x-queue-type:classic`, `durable:true` and `auto-delete:false`',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.queue(), { 'x-queue-type': 'classic', durable: 'true', 'auto-delete': 'false' });
      await (await context.client()).send(context.queue(), '1');
      return listBodies(await client.messages(1));
    },
  },
  ...['x-max-length:5', 'x-message-ttl:60000', 'x-max-priority:9', 'x-dead-letter-exchange:dead', 'x-mine:1'].map(
    (argument): Behaviour => ({
      id: `queue-argument-${argument.split(':')[0]}`,
      description: `SUBSCRIBE to a queue with \`${argument}\``,
      observe: async (context) => {
        const client = await context.client();
        const [name = '', value = ''] = argument.split(':');
        await client.trySubscribe({ id: 1, destination: context.queue(), [name]: value });
        return client.describeReaction();
      },
      note: 'Lockstep accepts an argument that the policy of the queue fulfils. Otherwise the ERROR names the command that sets the policy.',
    }),
  ),
  {
    id: 'advisory-consumer',
    description: 'Message on `/topic/ActiveMQ.Advisory.Consumer.Queue.N` after a SUBSCRIBE to `/queue/N`',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(`/topic/ActiveMQ.Advisory.Consumer.Queue.${context.name('q')}`);
      await (await context.client()).subscribe(context.queue());
      return (await client.messages(1)).length === 1 ? 'an advisory' : 'nothing';
    },
    note: 'RabbitMQ has no advisories. ActiveMQ needs the library XStream for them, which the Debian package does not contain.',
  },
];

export const topicSection: Section = { title: 'Topics', behaviours: plain };
export const patternSection: Section = {
  title: 'Wildcards',
  introduction: 'The topics with messages are `t`, `t.a`, `t.a.b` and `t.c.b`.',
  behaviours: patterns,
};
export const durableSection: Section = { title: 'Durable subscriptions', behaviours: durableSubscriptions };
export const temporarySection: Section = { title: 'Temporary destinations', behaviours: temporary };
export const formSection: Section = {
  title: 'Names and headers of ActiveMQ and RabbitMQ',
  behaviours: otherBrokersForms,
};
