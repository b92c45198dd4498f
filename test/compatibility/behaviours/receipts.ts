import type { BehaviourContext, Section } from '../behaviour.ts';
import type { Headers, BehaviourClient } from '../behaviour-client.ts';

/** Sends a valid frame with a receipt, and returns whether the RECEIPT has unexpected headers. */
async function requestReceipt(
  context: BehaviourContext,
  command: string,
  prepare: (client: BehaviourClient) => Promise<Headers>,
): Promise<string> {
  const client = await context.client();
  const receipt = await client.ask(command, await prepare(client), command === 'SEND' ? 'x' : '');
  return Object.keys(receipt.headers).filter((name) => name !== 'receipt-id').length === 0
    ? 'RECEIPT'
    : 'RECEIPT with further headers';
}

async function receiveOne(context: BehaviourContext, client: BehaviourClient): Promise<Headers> {
  await client.send(context.queue(), 'x');
  await client.subscribe(context.queue(), { ack: 'client-individual' });
  return client.ackHeaders(await client.message());
}

async function begin(client: BehaviourClient): Promise<Headers> {
  client.say('BEGIN', { transaction: 't' });
  return { transaction: 't' };
}

export const receiptSection: Section = {
  title: 'Receipts',
  behaviours: [
    {
      id: 'receipt-send',
      description: 'SEND with `receipt`',
      observe: async (context) => requestReceipt(context, 'SEND', async () => ({ destination: context.queue() })),
    },
    {
      id: 'receipt-subscribe',
      description: 'SUBSCRIBE with `receipt`',
      observe: async (context) =>
        requestReceipt(context, 'SUBSCRIBE', async () => ({ destination: context.queue(), id: 1 })),
    },
    {
      id: 'receipt-unsubscribe',
      description: 'UNSUBSCRIBE with `receipt`',
      observe: async (context) =>
        requestReceipt(context, 'UNSUBSCRIBE', async (client) => ({ id: await client.subscribe(context.queue()) })),
    },
    {
      id: 'receipt-ack',
      description: 'ACK with `receipt`',
      observe: async (context) => requestReceipt(context, 'ACK', async (client) => receiveOne(context, client)),
    },
    {
      id: 'receipt-nack',
      description: 'NACK with `receipt`',
      observe: async (context) => requestReceipt(context, 'NACK', async (client) => receiveOne(context, client)),
    },
    {
      id: 'receipt-begin',
      description: 'BEGIN with `receipt`',
      observe: async (context) => requestReceipt(context, 'BEGIN', async () => ({ transaction: 't' })),
    },
    {
      id: 'receipt-commit',
      description: 'COMMIT with `receipt`',
      observe: async (context) => requestReceipt(context, 'COMMIT', begin),
    },
    {
      id: 'receipt-abort',
      description: 'ABORT with `receipt`',
      observe: async (context) => requestReceipt(context, 'ABORT', begin),
    },
    {
      id: 'receipt-disconnect',
      description: 'DISCONNECT with `receipt`, and the connection after it',
      observe: async (context) => {
        const client = await context.client();
        await client.ask('DISCONNECT');
        return (await client.ends()) ? 'RECEIPT, closed' : 'RECEIPT, open';
      },
      note: 'In STOMP, the client closes the connection. A server that also closes it leaves no open socket.',
    },
    {
      id: 'receipt-in-transaction',
      description: 'SEND with `receipt` in a transaction, before COMMIT',
      observe: async (context) => {
        const client = await context.client();
        await client.ask('BEGIN', { transaction: 't' });
        await client.ask('SEND', { destination: context.queue(), transaction: 't' }, 'x');
        return 'RECEIPT';
      },
      note: 'RabbitMQ answers after COMMIT, and Lockstep [at once](differences.md#receipts-and-errors).',
    },
    {
      id: 'receipt-connect',
      description: 'CONNECT with `receipt`',
      observe: async (context) => {
        const client = await context.openConnection();
        client.connect({ receipt: 'r' });
        await client.waitForSilence();
        return client.raw.frames.map(({ command }) => command).join(', ');
      },
      note: 'Clients can request a receipt for every frame except CONNECT.',
    },
    {
      id: 'receipt-escaped',
      description: 'Header line of the RECEIPT after a SEND with `receipt:a\\cb`',
      observe: async (context) => {
        const client = await context.client();
        client.say('SEND', { destination: context.queue(), receipt: 'a\\cb' }, 'x');
        return `\`${(await client.frame('RECEIPT', ({ command }) => command === 'RECEIPT')).lines.join(' ')}\``;
      },
    },
    {
      id: 'receipt-order',
      description: 'Order of the receipts of 50 SENDs to two queues',
      observe: async (context) => {
        const client = await context.client();
        const ids = Array.from({ length: 50 }, (_, i) => `r${i}`);
        ids.forEach((receipt, i) =>
          client.say('SEND', { destination: context.queue(i % 2 === 0 ? 'a' : 'b'), receipt }, 'x'),
        );
        await Promise.all(ids.map(async (id) => client.receipt(id)));
        const received = client.raw.frames.map(({ headers }) => headers['receipt-id']).filter((id) => id !== undefined);
        return received.join() === ids.join() ? 'in order' : 'out of order';
      },
      note: 'Lockstep answers the frames of a connection in order.',
    },
    {
      id: 'receipt-before-message',
      description: 'Order of the frames after a SUBSCRIBE with `receipt` to a queue with a message',
      observe: async (context) => {
        const client = await context.client();
        await client.send(context.queue(), 'x');
        await client.subscribe(context.queue());
        await client.message();
        const order = client.raw.frames.map(({ command }) => command).slice(2);
        return order.join(', ');
      },
      note: 'A client may wait for the receipt before it handles messages.',
    },
    {
      id: 'error-names-receipt',
      description: '`receipt-id` of the ERROR after a SEND with `receipt:mine`, and without `destination`',
      observe: async (context) => {
        const client = await context.client();
        client.say('SEND', { receipt: 'mine' }, 'x');
        return (await client.error()).headers['receipt-id'] ?? 'no header';
      },
      note: 'The ERROR should identify the refused frame by its receipt (STOMP 1.2, ERROR).',
    },
  ],
};
