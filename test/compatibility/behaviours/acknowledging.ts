import type { RawFrame } from '../../harness/raw-client.ts';
import { listDeliveries, listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers, BehaviourClient, Version } from '../behaviour-client.ts';
import { noConsumerLimits, noDeliveryCounts, noNackActions, noRedeliveryAfterNack } from './missing-features.ts';

/** Returns a consumer with the unacknowledged messages `1`, `2` and `3` of the queue. */
async function consumeThree(
  context: BehaviourContext,
  ack: string,
  version: Version = '1.2',
): Promise<{
  readonly client: BehaviourClient;
  readonly id: string;
  readonly messages: readonly [RawFrame, RawFrame, RawFrame];
}> {
  const sender = await context.client();
  for (const body of ['1', '2', '3']) await sender.send(context.queue(), body);
  const client = await context.client(version);
  const id = await client.subscribe(context.queue(), { ack, ...prefetchHeaders(10) });
  const messages = [await client.message(), await client.message(), await client.message()] as const;
  return { client, id, messages };
}

/** Returns the headers by which each server limits the prefetch window. */
export function prefetchHeaders(count: number): Headers {
  return { 'prefetch-count': count, 'activemq.prefetchSize': count };
}

/** Returns the messages of the queue that another consumer gets. */
export async function listLeftMessages(context: BehaviourContext, count = 3, name = 'q'): Promise<string> {
  const client = await context.client();
  await client.subscribe(context.queue(name));
  return listDeliveries(await client.messages(count));
}

/** A consumer with three unacknowledged messages does something, and then loses its connection. Observes which messages are left. */
function afterLostConnection(
  id: string,
  description: string,
  ack: string,
  act: (client: BehaviourClient, messages: readonly [RawFrame, RawFrame, RawFrame]) => Promise<void>,
  more: { readonly version?: Version; readonly note?: string } = {},
): Behaviour {
  return {
    id,
    description,
    ...(more.note === undefined ? {} : { note: more.note }),
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, ack, more.version);
      await act(client, messages);
      client.drop();
      return listLeftMessages(context);
    },
  };
}

const doNothing = async (): Promise<void> => undefined;
const redeliveredNote = 'Messages return to the queue with `redelivered:true` when their connection ends.';

const ackModes: readonly Behaviour[] = [
  {
    id: 'ack-default',
    description: 'Left after a consumer without an `ack` header received all 3, and lost its connection',
    observe: async (context) => {
      const sender = await context.client();
      for (const body of ['1', '2', '3']) await sender.send(context.queue(), body);
      const client = await context.client();
      await client.subscribe(context.queue());
      await client.messages(3);
      await client.waitForSilence();
      client.drop();
      return listLeftMessages(context);
    },
  },
  afterLostConnection(
    'ack-none',
    'Left after a consumer with `ack:client` lost its connection without an ACK',
    'client',
    doNothing,
    {
      note: redeliveredNote,
    },
  ),
  {
    id: 'ack-none-disconnect',
    description: 'Left after a consumer with `ack:client` disconnected without an ACK',
    observe: async (context) => {
      const { client } = await consumeThree(context, 'client');
      await client.disconnect();
      return listLeftMessages(context);
    },
    note: redeliveredNote,
  },
  afterLostConnection(
    'ack-client-last',
    'Left after an ACK of `2` of 3 with `ack:client`, and a lost connection',
    'client',
    async (client, [, two]) => client.ack(two),
    {
      note: redeliveredNote,
    },
  ),
  afterLostConnection(
    'ack-client-last-1.1',
    'The same with STOMP 1.1',
    'client',
    async (client, [, two]) => client.ack(two),
    {
      version: '1.1',
      note: redeliveredNote,
    },
  ),
  afterLostConnection(
    'ack-client-last-1.0',
    'The same with STOMP 1.0',
    'client',
    async (client, [, two]) => client.ack(two),
    {
      version: '1.0',
      note: redeliveredNote,
    },
  ),
  afterLostConnection(
    'ack-individual',
    'Left after an ACK of `2` of 3 with `ack:client-individual`, and a lost connection',
    'client-individual',
    async (client, [, two]) => client.ack(two),
    { note: redeliveredNote },
  ),
  afterLostConnection(
    'ack-individual-backwards',
    'Left after ACKs of `3`, `2` and `1` with `ack:client-individual`, and a lost connection',
    'client-individual',
    async (client, [one, two, three]) => {
      await client.ack(three);
      await client.ack(two);
      await client.ack(one);
    },
  ),
];

const unusualAcks: readonly Behaviour[] = [
  {
    id: 'ack-client-backwards',
    description: 'ACK of `1` with `ack:client`, after an ACK of `2` that covered it',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client');
      await client.ack(messages[1]);
      client.say('ACK', client.ackHeaders(messages[0]));
      return client.describeReaction();
    },
    note: 'In Lockstep, a repeated ACK has no effect, because a client cannot know after a fail-over whether its first ACK was accepted.',
  },
  {
    id: 'ack-twice',
    description: 'Repeated ACK with `ack:client-individual`',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      await client.ack(messages[0]);
      client.say('ACK', client.ackHeaders(messages[0]));
      return client.describeReaction();
    },
    note: 'As above.',
  },
  {
    id: 'nack-after-ack',
    description: 'NACK of an acknowledged message with `ack:client-individual`',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      await client.ack(messages[0]);
      client.say('NACK', client.ackHeaders(messages[0]));
      return client.describeReaction();
    },
    note: 'As above.',
  },
  {
    id: 'ack-of-another',
    description: 'ACK of an unacknowledged message of another connection',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      const other = await context.client();
      other.say('ACK', client.ackHeaders(messages[0]));
      return other.describeReaction();
    },
    note: 'After a reconnect, a client may acknowledge messages of its previous connection. Lockstep accepts such an ACK, which has no effect.',
  },
  {
    id: 'ack-client-two-subscriptions',
    description: 'Left for one `ack:client` subscription after a later ACK for another one of the same connection',
    observe: async (context) => {
      const sender = await context.client();
      await sender.send(context.queue('a'), 'a');
      await sender.send(context.queue('b'), 'b');
      const client = await context.client();
      await client.subscribe(context.queue('a'), { ack: 'client' });
      await client.message();
      await client.subscribe(context.queue('b'), { ack: 'client' });
      await client.ack(await client.message());
      client.drop();
      return listLeftMessages(context, 1, 'a');
    },
    note: 'In Lockstep and ActiveMQ, an ACK is cumulative within its subscription. In RabbitMQ, it covers the whole connection.',
  },
  {
    id: 'ack-after-unsubscribe',
    description: 'ACK of a message after UNSUBSCRIBE of its subscription',
    observe: async (context) => {
      const { client, id, messages } = await consumeThree(context, 'client-individual');
      await client.ask('UNSUBSCRIBE', { id });
      client.say('ACK', client.ackHeaders(messages[0]));
      return client.describeReaction();
    },
    note: 'In Lockstep, UNSUBSCRIBE returns the message to the queue, so the ACK has no effect.',
  },
];

const returnedMessages: readonly Behaviour[] = [
  {
    id: 'unsubscribe-holding',
    description: 'Received by another consumer after an UNSUBSCRIBE with 3 unacknowledged messages',
    observe: async (context) => {
      const { client, id } = await consumeThree(context, 'client-individual');
      await client.ask('UNSUBSCRIBE', { id });
      return listLeftMessages(context);
    },
    note: 'Lockstep and ActiveMQ return unacknowledged messages to their old positions at once. RabbitMQ returns them when the connection ends.',
  },
  {
    id: 'resubscribe-holding',
    description: 'Received by the same connection if it subscribes again after such an UNSUBSCRIBE',
    observe: async (context) => {
      const { client, id } = await consumeThree(context, 'client-individual');
      await client.ask('UNSUBSCRIBE', { id });
      await client.subscribe(context.queue(), { ack: 'client-individual' });
      return listDeliveries(await client.messages(3));
    },
    note: 'As above.',
  },
  {
    id: 'nack-again',
    description: 'Redelivered after a NACK of `2` of 3 with `ack:client-individual`',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      await client.nack(messages[1]);
      return listDeliveries(await client.messages(1));
    },
    note: 'In ActiveMQ, a NACK moves the message to the dead letter queue. In Lockstep, `action:dead-letter` does this.',
  },
  {
    id: 'nack-again-1.0',
    description: 'The same with STOMP 1.0, which does not specify NACK',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual', '1.0');
      await client.nack(messages[1]);
      return listDeliveries(await client.messages(1));
    },
    note: 'ActiveMQ follows the specification. Lockstep accepts the frame, because clients of RabbitMQ use it.',
  },
  {
    id: 'nack-cumulative',
    description: 'Redelivered after a NACK of `2` of 3 with `ack:client`',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client');
      await client.nack(messages[1]);
      return listDeliveries(await client.messages(2));
    },
    note: noRedeliveryAfterNack,
  },
  {
    id: 'nack-other-consumer',
    description: 'Consumer that gets a message after its NACK, if another consumer waits',
    observe: async (context) => {
      const sender = await context.client();
      await sender.send(context.queue(), '1');
      const first = await context.client();
      await first.subscribe(context.queue(), { ack: 'client-individual', ...prefetchHeaders(10) });
      const message = await first.message();
      const second = await context.client();
      await second.subscribe(context.queue(), { ack: 'client-individual', ...prefetchHeaders(10) });
      await first.nack(message);
      await second.messages(1);
      await first.waitForSilence();
      const [again, other] = [first, second].map((client) => client.raw.count('MESSAGE'));
      return other === 1 ? 'the other consumer' : again === 2 ? 'the same consumer' : 'none';
    },
    note: noRedeliveryAfterNack,
  },
  {
    id: 'nack-requeue-false',
    description: 'Redelivered after a NACK with `requeue:false`',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      await client.nack(messages[0], { requeue: 'false' });
      return listDeliveries(await client.messages(1));
    },
    note: 'RabbitMQ discards the message, or sends it to a dead letter exchange. ActiveMQ does not know the header. In Lockstep, the message becomes a dead letter.',
  },
  {
    id: 'nack-action-discard',
    description: 'Redelivered after a NACK with `action:discard`',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      await client.nack(messages[0], { action: 'discard' });
      return listDeliveries(await client.messages(1));
    },
    note: noNackActions,
  },
  {
    id: 'nack-action-delay',
    description: 'Redelivered after a NACK with `action:delay` and `delay:400`',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      const startedMs = performance.now();
      await client.nack(messages[0], { action: 'delay', delay: 400 });
      const deliveries = listDeliveries(await client.laterMessages(1));
      const soon = performance.now() - startedMs < 300;
      return deliveries === 'nothing' ? deliveries : `${deliveries} ${soon ? 'at once' : 'later'}`;
    },
    note: noNackActions,
  },
  {
    id: 'nack-repeatedly',
    description: 'Number of deliveries of a message that is rejected each time, up to 12',
    observe: async (context) => {
      const sender = await context.client();
      await sender.send(context.queue(), '1');
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual' });
      let deliveries = 0;
      for (
        let [message] = await client.messages(1);
        message !== undefined && deliveries < 12;
        [message] = await client.messages(1)
      ) {
        deliveries++;
        await client.nack(message);
      }
      return String(deliveries);
    },
    note: "In Lockstep, the message becomes a dead letter after `maxDeliveries`, which is 6 by default. In ActiveMQ, this happens after the first NACK. RabbitMQ's classic queues have no limit.",
  },
  {
    id: 'order-after-nack',
    description:
      'Order of deliveries with a prefetch window of 1, after a NACK of `1` and ACKs of all later deliveries',
    observe: async (context) => {
      const sender = await context.client();
      for (const body of ['1', '2', '3']) await sender.send(context.queue(), body);
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual', ...prefetchHeaders(1) });
      const deliveries: RawFrame[] = [];
      for (let [message] = await client.messages(1); message !== undefined; [message] = await client.messages(1)) {
        deliveries.push(message);
        if (deliveries.length === 1) await client.nack(message);
        else await client.ack(message);
      }
      return listDeliveries(deliveries);
    },
    note: 'Lockstep returns a rejected message to its old position when the NACK is replicated, and may deliver the next message before.',
  },
  {
    id: 'delivery-count',
    description: '`delivery-count` of the first delivery, and of the redelivery after a NACK',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      await client.nack(messages[0]);
      const [again] = await client.messages(1);
      return [messages[0], again].map((message) => message?.headers['delivery-count'] ?? 'absent').join(', ');
    },
    note: noDeliveryCounts,
  },
  {
    id: 'redelivered-id',
    description: 'A redelivered message has the same `message-id`',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      client.drop();
      const other = await context.client();
      await other.subscribe(context.queue(), { ack: 'client-individual' });
      const again = await other.message();
      return again.headers['message-id'] === messages[0].headers['message-id'] ? 'yes' : 'no';
    },
    note: 'In RabbitMQ, a `message-id` belongs to the session. In Lockstep, it belongs to the message, and is the same at all nodes.',
  },
  {
    id: 'ack-header',
    description:
      'MESSAGE has an `ack` header: in 1.2 with `ack:client`, in 1.2 with `ack:auto`, in 1.1 with `ack:client`',
    observe: async (context) => {
      const answers: string[] = [];
      for (const [version, ack] of [
        ['1.2', 'client'],
        ['1.2', 'auto'],
        ['1.1', 'client'],
      ] as const) {
        const client = await context.client(version);
        await client.send(context.queue(ack + version.at(-1)), 'x');
        await client.subscribe(context.queue(ack + version.at(-1)), { ack });
        answers.push((await client.message()).headers['ack'] === undefined ? 'no' : 'yes');
      }
      return answers.join(', ');
    },
  },
  {
    id: 'ack-by-message-id-1.2',
    description: 'ACK 1.2 with `message-id` and `subscription`, as in 1.1',
    observe: async (context) => {
      const { client, messages } = await consumeThree(context, 'client-individual');
      const { 'message-id': id = '', subscription = '' } = messages[0].headers;
      client.say('ACK', { 'message-id': id, subscription });
      return client.describeReaction();
    },
    note: 'STOMP 1.2 identifies a message by `id`. Lockstep closes the connection after the ERROR.',
  },
  {
    id: 'max-deliveries',
    description: 'Number of deliveries of a message that is rejected each time, with `max-deliveries:2`, up to 12',
    observe: async (context) => {
      const sender = await context.client();
      await sender.send(context.queue(), '1');
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual', 'max-deliveries': 2 });
      let deliveries = 0;
      for (
        let [message] = await client.messages(1);
        message !== undefined && deliveries < 12;
        [message] = await client.messages(1)
      ) {
        deliveries++;
        await client.nack(message);
      }
      return String(deliveries);
    },
    note: noConsumerLimits,
  },
  {
    id: 'ack-timeout',
    description: 'Received by another consumer if the first one has `ack-timeout:500`, and sends no ACK',
    observe: async (context) => {
      const sender = await context.client();
      await sender.send(context.queue(), '1');
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual', 'ack-timeout': 500 });
      await client.message();
      const other = await context.client();
      await other.subscribe(context.queue(), { ack: 'client-individual' });
      return listDeliveries(await other.laterMessages(1));
    },
    note: noConsumerLimits,
  },
];

const prefetchWindows: readonly Behaviour[] = [
  {
    id: 'prefetch-1',
    description: 'Received of 3 without an ACK with `prefetch-count:1` and `activemq.prefetchSize:1`',
    observe: async (context) => {
      const sender = await context.client();
      for (const body of ['1', '2', '3']) await sender.send(context.queue(), body);
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual', ...prefetchHeaders(1) });
      return listBodies(await client.messages(3));
    },
  },
  {
    id: 'prefetch-default',
    description: 'Received of 3 without an ACK with the default prefetch window and `ack:client-individual`',
    observe: async (context) => {
      const sender = await context.client();
      for (const body of ['1', '2', '3']) await sender.send(context.queue(), body);
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual' });
      return listBodies(await client.messages(3));
    },
    note: 'In Lockstep, the default window is 1,000 messages and at most 16 MiB.',
  },
  {
    id: 'prefetch-2-client',
    description: 'Received of 5 with a prefetch window of 2 and an ACK of `2` with `ack:client`',
    observe: async (context) => {
      const sender = await context.client();
      for (const body of ['1', '2', '3', '4', '5']) await sender.send(context.queue(), body);
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client', ...prefetchHeaders(2) });
      const first = await client.messages(3);
      await client.ack(first[1]!);
      return listBodies([...first, ...(await client.messages(3))]);
    },
  },
  {
    id: 'prefetch-auto',
    description: 'Received of 3 with a prefetch window of 1 and `ack:auto`',
    observe: async (context) => {
      const sender = await context.client();
      for (const body of ['1', '2', '3']) await sender.send(context.queue(), body);
      const client = await context.client();
      await client.subscribe(context.queue(), prefetchHeaders(1));
      return listBodies(await client.messages(3));
    },
  },
  {
    id: 'share-fairly',
    description: 'Split of 2 messages between two consumers with a prefetch window of 1',
    observe: async (context) => {
      const consumers = [await context.client(), await context.client()];
      for (const client of consumers)
        await client.subscribe(context.queue(), { ack: 'client-individual', ...prefetchHeaders(1) });
      const sender = await context.client();
      for (const body of ['1', '2']) await sender.send(context.queue(), body);
      await Promise.all(consumers.map(async (client) => client.messages(2)));
      return consumers.map((client) => client.raw.count('MESSAGE')).join(' and ');
    },
  },
];

export const acknowledgingSection: Section = {
  title: 'Acknowledgements',
  behaviours: [...ackModes, ...unusualAcks, ...returnedMessages, ...prefetchWindows],
};
