import { listDeliveries, listBodies } from '../behaviour.ts';
import type { BehaviourContext, Section } from '../behaviour.ts';
import type { BehaviourClient } from '../behaviour-client.ts';
import { listLeftMessages } from './acknowledging.ts';
import { noRedeliveryAfterNack } from './missing-features.ts';

async function begin(context: BehaviourContext): Promise<BehaviourClient> {
  const client = await context.client();
  await client.ask('BEGIN', { transaction: 't' });
  return client;
}

/** Sends without a receipt, because RabbitMQ confirms frames of a transaction only after COMMIT. */
function sendInside(context: BehaviourContext, client: BehaviourClient, body: string, transaction = 't'): void {
  client.say('SEND', { destination: context.queue(), transaction }, body);
}

/** Receives `1`, and acknowledges or rejects it in a transaction with this end. */
async function ackInside(
  context: BehaviourContext,
  command: 'ACK' | 'NACK',
  end: 'COMMIT' | 'ABORT' | 'cut',
): Promise<BehaviourClient> {
  const sender = await context.client();
  await sender.send(context.queue(), '1');
  const client = await begin(context);
  await client.subscribe(context.queue(), { ack: 'client-individual' });
  client.say(command, { ...client.ackHeaders(await client.message()), transaction: 't' });
  if (end === 'cut') client.drop();
  else await client.ask(end, { transaction: 't' });
  return client;
}

export const transactionSection: Section = {
  title: 'Transactions',
  behaviours: [
    {
      id: 'transaction-commit',
      description: 'Received after two SENDs in a transaction and COMMIT',
      observe: async (context) => {
        const client = await begin(context);
        sendInside(context, client, '1');
        sendInside(context, client, '2');
        await client.ask('COMMIT', { transaction: 't' });
        return listLeftMessages(context, 2);
      },
    },
    {
      id: 'transaction-open',
      description: 'Received after two SENDs in an open transaction',
      observe: async (context) => {
        const client = await begin(context);
        sendInside(context, client, '1');
        sendInside(context, client, '2');
        return listLeftMessages(context, 2);
      },
    },
    {
      id: 'transaction-abort',
      description: 'Received after a SEND in a transaction and ABORT',
      observe: async (context) => {
        const client = await begin(context);
        sendInside(context, client, '1');
        await client.ask('ABORT', { transaction: 't' });
        return listLeftMessages(context, 1);
      },
    },
    {
      id: 'transaction-cut',
      description: 'Received after a SEND in a transaction and a lost connection',
      observe: async (context) => {
        const client = await begin(context);
        sendInside(context, client, '1');
        await client.waitForSilence();
        client.drop();
        return listLeftMessages(context, 1);
      },
    },
    {
      id: 'transaction-disconnect',
      description: 'Received after a SEND in a transaction and DISCONNECT',
      observe: async (context) => {
        const client = await begin(context);
        sendInside(context, client, '1');
        await client.disconnect();
        return listLeftMessages(context, 1);
      },
    },
    {
      id: 'transaction-and-beside',
      description: 'Order of messages after a SEND of `1` in a transaction, a SEND of `2` outside, and COMMIT',
      observe: async (context) => {
        const client = await begin(context);
        sendInside(context, client, '1');
        await client.send(context.queue(), '2');
        await client.ask('COMMIT', { transaction: 't' });
        return listLeftMessages(context, 2);
      },
    },
    {
      id: 'transaction-two',
      description:
        'Order of messages of two interleaved transactions (`1`, `3` and `2`), if the second is committed first',
      observe: async (context) => {
        const client = await begin(context);
        await client.ask('BEGIN', { transaction: 'u' });
        sendInside(context, client, '1');
        sendInside(context, client, '2', 'u');
        sendInside(context, client, '3');
        await client.ask('COMMIT', { transaction: 'u' });
        await client.ask('COMMIT', { transaction: 't' });
        return listLeftMessages(context, 3);
      },
    },
    {
      id: 'transaction-name-again',
      description: 'BEGIN with the name of a committed transaction',
      observe: async (context) => {
        const client = await begin(context);
        sendInside(context, client, '1');
        await client.ask('COMMIT', { transaction: 't' });
        client.say('BEGIN', { transaction: 't' });
        return client.describeReaction();
      },
    },
    {
      id: 'transaction-name-of-another',
      description: 'COMMIT of a transaction of another connection',
      observe: async (context) => {
        await begin(context);
        const other = await context.client();
        other.say('COMMIT', { transaction: 't' });
        return other.describeReaction();
      },
      note: 'Names of transactions belong to their connection. Lockstep closes the connection after the ERROR.',
    },
    {
      id: 'transaction-ack-commit',
      description: 'Received by another consumer after an ACK in a transaction, COMMIT and a lost connection',
      observe: async (context) => {
        (await ackInside(context, 'ACK', 'COMMIT')).drop();
        return listLeftMessages(context, 1);
      },
    },
    {
      id: 'transaction-ack-cut',
      description: 'Received by another consumer after an ACK in an open transaction and a lost connection',
      observe: async (context) => {
        await ackInside(context, 'ACK', 'cut');
        return listLeftMessages(context, 1);
      },
      note: 'The message has `redelivered:true`, because a consumer has already received it.',
    },
    {
      id: 'transaction-ack-abort',
      description: 'Received by the same consumer after an ACK in a transaction and ABORT',
      observe: async (context) => listDeliveries(await (await ackInside(context, 'ACK', 'ABORT')).messages(1)),
      note: 'In Lockstep, the message stays with the consumer, which can acknowledge it again.',
    },
    {
      id: 'transaction-ack-abort-ack',
      description:
        'Received by another consumer after an ACK in a transaction, ABORT, a second ACK and a lost connection',
      observe: async (context) => {
        const client = await ackInside(context, 'ACK', 'ABORT');
        const [first] = client.raw.frames.filter(({ command }) => command === 'MESSAGE');
        client.say('ACK', client.ackHeaders(first!));
        await client.waitForSilence();
        client.drop();
        return listLeftMessages(context, 1);
      },
      note: 'As above.',
    },
    {
      id: 'transaction-nack-commit',
      description: 'Received by the same consumer after a NACK in a transaction and COMMIT',
      observe: async (context) => listDeliveries(await (await ackInside(context, 'NACK', 'COMMIT')).messages(1)),
      note: noRedeliveryAfterNack,
    },
    {
      id: 'transaction-nack-abort',
      description: 'Received by the same consumer after a NACK in a transaction and ABORT',
      observe: async (context) => listDeliveries(await (await ackInside(context, 'NACK', 'ABORT')).messages(1)),
      note: 'ActiveMQ does not support NACK in transactions.',
    },
    {
      id: 'transaction-large',
      description: 'All messages of a transaction with 500 SENDs arrive in order',
      observe: async (context) => {
        const client = await begin(context);
        const bodies = Array.from({ length: 500 }, (_, i) => String(i));
        for (const body of bodies) sendInside(context, client, body);
        await client.ask('COMMIT', { transaction: 't' });
        const other = await context.client();
        await other.subscribe(context.queue());
        const received = (await other.messages(500)).map(({ body }) => body.toString());
        return received.join() === bodies.join() ? 'yes' : `no: ${received.length} messages`;
      },
    },
    {
      id: 'transaction-two-queues',
      description: 'Messages in two queues after a transaction with a SEND to each',
      observe: async (context) => {
        const client = await begin(context);
        for (const name of ['a', 'b']) client.say('SEND', { destination: context.queue(name), transaction: 't' }, name);
        await client.ask('COMMIT', { transaction: 't' });
        return `${await listLeftMessages(context, 1, 'a')} and ${await listLeftMessages(context, 1, 'b')}`;
      },
    },
    {
      id: 'transaction-topic',
      description: 'Received by a topic subscriber before and after COMMIT',
      observe: async (context) => {
        const subscriber = await context.client();
        await subscriber.subscribe(context.topic());
        const client = await begin(context);
        client.say('SEND', { destination: context.topic(), transaction: 't' }, '1');
        const before = listBodies(await subscriber.messages(1));
        await client.ask('COMMIT', { transaction: 't' });
        return `${before}, then ${listBodies(await subscriber.messages(1))}`;
      },
    },
    {
      id: 'transaction-with-fault',
      description: 'Valid SEND in a transaction that also contains a SEND without `destination`, after COMMIT',
      observe: async (context) => {
        const client = await begin(context);
        sendInside(context, client, '1');
        client.say('SEND', { transaction: 't' }, 'lost');
        await client.error();
        client.say('COMMIT', { transaction: 't' });
        await client.waitForSilence();
        return (await listLeftMessages(context, 1)) === '1' ? 'accepted' : 'not accepted';
      },
      note: 'Lockstep closes the connection after the ERROR, and aborts its transactions.',
    },
  ],
};
