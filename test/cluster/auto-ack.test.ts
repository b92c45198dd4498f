/** No message with `ack:auto` is lost when its consumer ends in order, over TLS and secure WebSocket, at a slave. */
import t from 'tap';

import { NumberedClient, ProcessCluster, until } from '../harness/index.ts';

const messageCount = 800;
const config = 'limits: { sendWait: 1h }\ndestinations:\n  - { match: /queue/full, maxMessages: 1, whenFull: wait }\n';
const flagsOf = async (id: string): Promise<string[]> => ['--client-threads', id === 'a' ? '0' : '2'];
const cluster = await ProcessCluster.start({ secured: true, config, flagsOf });
t.teardown(() => cluster.stop());
const master = await cluster.settled();
const producer = await NumberedClient.open(cluster, master, 'stream');
const threadedSlave = cluster.nodes.find((node) => node !== master && node.id !== 'a')!;
let queues = 0;

function findMissing(count: number, ...lists: readonly number[][]): number[] {
  const seen = new Set(lists.flat());
  return Array.from({ length: count }, (_, n) => n).filter((n) => !seen.has(n));
}

/** Returns the messages that are left when the consumer's subscription has ended. */
async function drain(queue: string): Promise<number[]> {
  await until('the end of the subscription', async () => {
    const answer = await cluster.ask(master, `/api/v1/queues/${queue.slice('/queue/'.length)}`);
    return /"consumers":(?:0|\[\])/.test(await answer.text());
  });
  return producer.drain(queue);
}

/** Returns a consumer that has stopped reading, with more messages than its socket holds. */
async function stalledConsumer(over: 'stream' | 'web-socket'): Promise<readonly [NumberedClient, string]> {
  const queue = `/queue/q${++queues}`;
  await producer.produce(queue, messageCount, 10_000);
  const consumer = await NumberedClient.open(cluster, threadedSlave, over);
  consumer.onMessage = () => {
    consumer.onMessage = () => {};
    consumer.pause();
  };
  consumer.say(`SUBSCRIBE\nid:0\ndestination:${queue}\n\n\0`);
  await until('a message', () => consumer.numbers.length > 0);
  return [consumer, queue];
}

for (const node of [cluster.nodes[0]!, threadedSlave]) {
  const where = node === threadedSlave ? 'with client threads' : 'without client threads';

  t.test(`a WebSocket that is closing gets no more messages, ${where}`, async (t) => {
    const queue = `/queue/q${++queues}`;
    const consumer = await NumberedClient.open(cluster, node, 'web-socket');
    await consumer.ask(`SUBSCRIBE\nid:0\ndestination:${queue}`);
    // The client does not read the answer to its Close frame, so its socket stays open.
    consumer.pause();
    consumer.webSocket!.close(1000);
    await producer.produce(queue, messageCount, 10);
    const rest = await drain(queue);
    consumer.resume();
    await until('the close', () => consumer.isClosed);
    t.same(findMissing(messageCount, consumer.numbers, rest), []);
  });

  t.test(`a WebSocket that closes as a blocked producer gets no more messages, ${where}`, async (t) => {
    const queue = `/queue/q${++queues}`;
    const consumer = await NumberedClient.open(cluster, node, 'web-socket');
    await consumer.ask(`SUBSCRIBE\nid:0\ndestination:${queue}`);
    // More than a paused socket reads ahead.
    const frame = `SEND\ndestination:/queue/full\n\n${'x'.repeat(10_000)}\0`;
    for (let n = 0; n < 30; n++) consumer.say(frame);
    consumer.webSocket!.close(1000);
    await until('the answer to the Close frame', () => consumer.isClosed);
    await producer.produce(queue, messageCount, 10);
    t.same(findMissing(messageCount, await drain(queue)), []);
  });

  t.test(`a WebSocket client that dies as a blocked producer keeps no messages, ${where}`, async (t) => {
    const queue = `/queue/q${++queues}`;
    await producer.produce(queue, 20, 10);
    const consumer = await NumberedClient.open(cluster, node, 'web-socket');
    consumer.say(`SUBSCRIBE\nid:0\ndestination:${queue}\nack:client\n\n\0`);
    await until('the messages', () => consumer.numbers.length === 20);
    await new Promise((resolve) => consumer.webSocket!.send('SEND\ndestination:/queue/full\n\nx\0'.repeat(5), resolve));
    consumer.socket.destroy();
    const other = await NumberedClient.open(cluster, master, 'stream');
    other.say(`SUBSCRIBE\nid:0\ndestination:${queue}\n\n\0`);
    await until('the messages to return', () => other.numbers.length === 20);
    t.same(findMissing(20, other.numbers), []);
    other.socket.destroy();
  });
}

t.test('a consumer that reads on after DISCONNECT gets the receipt, and each message is delivered once', async (t) => {
  const [consumer, queue] = await stalledConsumer('stream');
  consumer.say('DISCONNECT\nreceipt:bye\n\n\0');
  consumer.resume();
  await until('the close', () => consumer.isClosed);
  const rest = await drain(queue);
  t.same(consumer.receipts, ['bye']);
  t.same(
    [findMissing(messageCount, consumer.numbers, rest), consumer.numbers.length + rest.length],
    [[], messageCount],
  );
});

t.test('a WebSocket that leaves and does not read keeps only its messages in transit', async (t) => {
  const [consumer, queue] = await stalledConsumer('web-socket');
  const successor = await NumberedClient.open(cluster, master, 'stream');
  await successor.ask(`SUBSCRIBE\nid:0\ndestination:${queue}`);
  consumer.say('DISCONNECT\nreceipt:bye\n\n\0');
  await until('the last message', () => successor.numbers.includes(messageCount - 1));
  consumer.resume();
  await until('the receipt', () => consumer.receipts.includes('bye'));
  await successor.ask('UNSUBSCRIBE\nid:0');
  const lists = [consumer.numbers, successor.numbers, await drain(queue)];
  t.same([findMissing(messageCount, ...lists), lists.flat().length], [[], messageCount]);
  successor.socket.destroy();
});

t.test('consumers that read only after their node has stopped lose nothing', async (t) => {
  const stalled = [await stalledConsumer('stream'), await stalledConsumer('web-socket')];
  await cluster.kill(threadedSlave, 'SIGTERM');
  for (const [consumer, queue] of stalled) {
    consumer.resume();
    await until('the close', () => consumer.isClosed);
    t.same(findMissing(messageCount, consumer.numbers, await drain(queue)), []);
  }
});
