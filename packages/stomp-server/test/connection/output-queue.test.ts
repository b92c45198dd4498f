/** A message with `ack:auto` is either received by a client that reads to the end, or returns to its queue. */
import { fullAccess } from '@lockstep/core';
import { silentLogger } from '@lockstep/kernel';
import t from 'tap';
import { delivery } from '../session/support.ts';
import { ConnectionBench } from './support.ts';
import type { ConnectionHandlers, LogFields } from '@lockstep/kernel';
import type { StompConnection } from '../../src/connection/stomp-connection.ts';
import type { SimRawClient } from './support.ts';

const messageCount = 200;
const body = 'x'.repeat(10_000);
const SEND = 'SEND\ndestination:/queue/full\n\nx\0';

/** A subscriber that does not read. */
class Consumer {
  readonly bench: ConnectionBench;
  readonly client: SimRawClient;
  readonly endpoint: StompConnection;
  /** The handlers that the transport calls. */
  readonly handlers: ConnectionHandlers;
  readonly warnings: (LogFields & { readonly message: string })[] = [];

  private constructor(bench: ConnectionBench, client: SimRawClient, handlers: ConnectionHandlers) {
    this.bench = bench;
    this.client = client;
    this.endpoint = bench.broker.endpoints.get(bench.broker.session) as StompConnection;
    this.handlers = handlers;
  }

  static async start(subscribe = 'destination:/queue/a', connect = '', count = messageCount): Promise<Consumer> {
    let handlers: ConnectionHandlers | undefined;
    const access = { ...fullAccess };
    const bench: ConnectionBench = await ConnectionBench.start({
      access: { admit: (_claim, _from, done) => (done({ outcome: 'admitted', access }), () => {}) },
      log: { ...silentLogger, warn: (message, fields) => void consumer.warnings.push({ ...fields, message }) },
      wrap(connection) {
        const start = connection.start.bind(connection);
        connection.start = (given) => start((handlers = given));
        return connection;
      },
    });
    const client = await bench.connected(connect);
    client.send(`SUBSCRIBE\nid:s\n${subscribe}\n\n\0`);
    await bench.until(() => bench.broker.asked.some((request) => request.startsWith('subscribe')));
    if (count > 1) client.connection.pause();
    bench.broker.give(...upTo(count).map((position) => delivery(bench.broker.session, { position, body })));
    await bench.pass(100);
    const consumer = new Consumer(bench, client, handlers!);
    return consumer;
  }

  /** The messages that were settled before the subscription ended. */
  get settled(): number[] {
    const { requests, asked } = this.bench.broker;
    const end = asked.findIndex((request) => /^(?:unsubscribe 1|endSession)/.test(request));
    return requests
      .slice(0, end === -1 ? undefined : end)
      .flatMap((request) => (request.type === 'settle' ? request.settlement.tags : []));
  }

  get received(): number[] {
    return this.client.frames.flatMap((frame) => /\nmessage-id:(\d+)/.exec(frame)?.[1] ?? []).map(Number);
  }

  has(request: string): boolean {
    return this.bench.broker.asked.includes(request);
  }

  /** Reads nothing, but sends a heart-beat each minute. */
  async beat(minutes: number): Promise<void> {
    for (let minute = 0; minute < minutes; minute++) {
      this.client.send('\n');
      await this.bench.pass(60_000);
    }
  }

  /** Reads 64 KiB in each period and sends `sign`, until the node ends the connection. */
  async readSlowly(periodMs = 1000, sign = '\n'): Promise<void> {
    const { bench, client } = this;
    while (!client.ended && !client.closed) {
      const { length } = client.chunks;
      if (sign !== '') client.send(sign);
      client.connection.resume();
      await bench.until(() => client.chunks.length > length || client.ended || client.closed);
      client.connection.pause();
      await bench.pass(periodMs);
    }
  }
}

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i + 1);
}

const endings: Readonly<Record<string, readonly [(consumer: Consumer) => void, RegExp]>> = {
  DISCONNECT: [({ client }) => client.send('DISCONNECT\nreceipt:bye\n\n\0'), /^RECEIPT\nreceipt-id:bye/],
  'an invalid frame': [({ client }) => client.send('NONSENSE\n\n\0'), /^ERROR/],
  'the end of its input': [({ client }) => client.connection.end(), /^MESSAGE/],
  'the stop of the node': [({ endpoint }) => endpoint.finish(), /^MESSAGE/],
};

for (const [name, [end, lastFrame]] of Object.entries(endings)) {
  t.test(`after ${name}, a slow consumer gets exactly the messages that leave the queue`, async (t) => {
    for (const source of ['/queue/a', '/topic/a\ndurable-subscription-name:d']) {
      const consumer = await Consumer.start(`destination:${source}`, 'client-id:c\n');
      end(consumer);
      await consumer.bench.pass(100);
      t.notOk(consumer.endpoint.isReceiving);
      await consumer.readSlowly();
      t.same(consumer.received, consumer.settled);
      t.ok(consumer.received.length < messageCount / 2, 'the waiting messages are withdrawn');
      t.match(consumer.client.frames.at(-1), lastFrame);
    }
  });

  t.test(`after ${name}, a slow subscriber gets all messages of its topic, which cannot return`, async (t) => {
    const consumer = await Consumer.start('destination:/topic/a');
    end(consumer);
    await consumer.readSlowly();
    t.same(consumer.received, upTo(messageCount));
    t.match(consumer.client.frames.at(-1), lastFrame);
  });
}

t.test('UNSUBSCRIBE returns only the messages that the client does not get', async (t) => {
  const consumer = await Consumer.start();
  consumer.client.send('UNSUBSCRIBE\nid:s\nreceipt:r\n\n\0');
  // A socket with large buffers reports the progress of a slow reader this rarely.
  await consumer.bench.pass(20_000);
  consumer.client.connection.resume();
  await consumer.bench.pass(1000);
  t.ok(consumer.has('unsubscribe 1'));
  t.same(consumer.received, consumer.settled);
  t.ok(consumer.received.length < messageCount / 2);
  t.equal(consumer.client.frames.at(-1), 'RECEIPT\nreceipt-id:r');
});

t.test('a DISCONNECT waits for an earlier UNSUBSCRIBE and its messages', async (t) => {
  const consumer = await Consumer.start();
  consumer.client.send('UNSUBSCRIBE\nid:s\nreceipt:r\n\n\0DISCONNECT\nreceipt:bye\n\n\0');
  await consumer.readSlowly();
  t.same(consumer.received, consumer.settled);
  t.same(consumer.client.frames.slice(-2), ['RECEIPT\nreceipt-id:r', 'RECEIPT\nreceipt-id:bye']);
});

t.test('an UNSUBSCRIBE that waits for output is not overtaken by a SUBSCRIBE', async (t) => {
  const { bench, client } = await Consumer.start();
  client.send('UNSUBSCRIBE\nid:s\n\n\0SUBSCRIBE\nid:s\ndestination:/queue/a\n\n\0');
  await bench.pass(100);
  t.match(bench.broker.asked.slice(-2), [/^unsubscribe 1/, /^subscribe 2/]);
});

t.test('a client that never reads again keeps its messages for a limited time after it has left', async (t) => {
  for (const [frame, request] of [
    ['UNSUBSCRIBE\nid:s\n\n\0', 'unsubscribe 1'],
    ['DISCONNECT\n\n\0', 'endSession clean'],
  ] as const) {
    const consumer = await Consumer.start();
    consumer.client.send(frame);
    // The node waits a second for each kilobyte in transit.
    await consumer.bench.pass(700_000);
    t.ok(consumer.has(request));
    t.same(consumer.settled, []);
    consumer.client.send('DISCONNECT\n\n\0');
    await consumer.bench.pass(700_000);
    t.equal(consumer.bench.count.open, 0);
    t.match(consumer.warnings, [
      { message: /may come twice/, client: /^client:/, messages: 65 },
      { message: /may lose messages/, client: /^client:/, messages: 65 },
    ]);
  }
});

const goodbyes = ['DISCONNECT\nreceipt:bye\n\n\0', 'UNSUBSCRIBE\nid:s\nreceipt:bye\n\n\0DISCONNECT\n\n\0'];

t.test('a worker that reads 2 kB a second after it has left, and sends nothing, gets each message once', async (t) => {
  for (const goodbye of goodbyes) {
    const consumer = await Consumer.start();
    consumer.client.send(goodbye);
    await consumer.readSlowly(32_000, '');
    t.same(consumer.received, consumer.settled);
    t.equal(consumer.client.frames.at(-1), 'RECEIPT\nreceipt-id:bye');
    t.same(consumer.warnings, []);
  }
});

t.test('a worker that sends heart-beats after it has left has all the time that it needs', async (t) => {
  for (const goodbye of goodbyes) {
    const consumer = await Consumer.start('destination:/queue/a', 'heart-beat:60000,0\n');
    consumer.client.send(goodbye);
    await consumer.beat(100);
    await consumer.readSlowly();
    t.same(consumer.received, consumer.settled);
    // The rest could still be in the buffers of the sockets.
    await consumer.beat(100);
    t.equal(consumer.bench.count.open, 1);
    t.same(consumer.warnings, []);
  }
});

t.test('the heart-beats of a user who may no longer connect keep neither messages nor the connection', async (t) => {
  const consumer = await Consumer.start();
  Object.assign(consumer.endpoint.access, { revoked: 'the user is removed' });
  consumer.endpoint.recheckAccess();
  await consumer.beat(25);
  t.ok(consumer.has('endSession clean'));
  t.equal(consumer.bench.count.open, 0);
});

t.test('while a slow worker leaves, its other subscriptions end, and it keeps its client-id', async (t) => {
  const consumer = await Consumer.start('destination:/queue/a', 'client-id:c\n');
  const { client, bench } = consumer;
  client.send('SUBSCRIBE\nid:t\ndestination:/queue/b\nack:client\n\n\0DISCONNECT\n\n\0');
  await bench.pass(6000);
  t.same([consumer.has('unsubscribe 1'), consumer.has('unsubscribe 2')], [false, true]);
  bench.broker.give({ type: 'contested', session: bench.broker.session });
  t.ok(await bench.until(() => bench.broker.requests.at(-1)?.type === 'confirmClient'));
  await consumer.readSlowly();
  t.same(consumer.received, consumer.settled);
});

t.test('a consumer that misses its heart-beats, or is closed by an operator, can read what has left', async (t) => {
  for (const heartBeat of ['heart-beat:1000,0\n', '']) {
    const consumer = await Consumer.start('destination:/topic/a', heartBeat);
    if (heartBeat === '') consumer.endpoint.abandon();
    await consumer.bench.pass(20_000);
    t.equal(consumer.has('endSession lost'), heartBeat !== '');
    await consumer.readSlowly();
    t.same(consumer.received, upTo(messageCount));
  }
});

t.test('nothing is settled after the output has closed, although the input goes on', async (t) => {
  const consumer = await Consumer.start('destination:/queue/a', '', 1);
  consumer.handlers.outputClosed!();
  t.notOk(consumer.endpoint.isReceiving);
  consumer.bench.broker.give(delivery(consumer.bench.broker.session, { position: 2 }));
  await consumer.bench.pass(100);
  t.same(consumer.settled, [1]);
});

const departures: Readonly<Record<string, (consumer: Consumer) => void>> = {
  'closes its socket': ({ client }) => client.connection.destroy(),
  'ends its input': ({ client }) => client.connection.end(),
  'closes its WebSocket': ({ handlers }) => handlers.outputClosed!(),
};

for (const [name, leave] of Object.entries(departures)) {
  t.test(`a blocked producer that ${name} does not keep its subscription`, async (t) => {
    for (const mode of name === 'ends its input' ? ['client'] : ['auto', 'client']) {
      const consumer = await Consumer.start(`destination:/queue/a\nack:${mode}`, '', 1);
      const { bench, client } = consumer;
      bench.broker.intakes.set('/queue/full', { isFull: true, reason: 'is full' });
      client.send(SEND);
      await bench.pass(3000);
      client.send(SEND);
      await bench.pass(100);
      const hasLeft = (): boolean => consumer.has('unsubscribe 1') || consumer.has('endSession lost');
      t.notOk(hasLeft());
      leave(consumer);
      await bench.pass(3000);
      t.ok(hasLeft(), mode);
      bench.broker.makeRoom('/queue/full');
      t.ok(consumer.has('send /queue/full "" x'), 'the waiting message is stored');
    }
  });
}

t.test('no delivery counts as failed when the node closes a connection for its memory', async (t) => {
  const consumer = await Consumer.start('destination:/queue/a\nack:client-individual');
  consumer.endpoint.dropUnread();
  await consumer.bench.pass(100);
  t.match(consumer.bench.broker.requests.at(-1), { type: 'endSession', how: 'clean' });
  t.match(consumer.warnings, [{ message: /does not read/, reason: /prefetch-count.*limits.processBytes/ }]);
});

t.test('small frames for a client that does not read keep no memory of other connections alive', async (t) => {
  const { poolSize } = Buffer;
  t.teardown(() => void (Buffer.poolSize = poolSize));
  Buffer.poolSize = 64 * 1024;
  // This allocation does not fit into the current pool of Buffers, so Node.js starts a new pool.
  Buffer.allocUnsafe(16 * 1024);
  const chunks: Uint8Array[] = [];
  const bench = await ConnectionBench.start({
    wrap(connection) {
      const write = connection.write.bind(connection);
      connection.write = (chunk) => (chunks.push(chunk), write(chunk));
      return connection;
    },
  });
  const client = await bench.connected('');
  client.send('SUBSCRIBE\nid:s\ndestination:/queue/a\n\n\0');
  await bench.until(() => bench.broker.asked.some((request) => request.startsWith('subscribe')));
  const keptBytes = (): number => Math.max(...chunks.splice(0).map(({ buffer }) => buffer.byteLength));
  t.ok(keptBytes() <= 8 * 1024, 'whatever the size of the pool of Buffer is');
  client.connection.pause();
  bench.broker.give(...upTo(messageCount).map((position) => delivery(bench.broker.session, { position, body })));
  for (let position = messageCount + 1; position <= messageCount + 5; position++) {
    await bench.pass(100);
    bench.broker.give(delivery(bench.broker.session, { position, body: 'small' }));
  }
  await bench.pass(100);
  client.connection.resume();
  await bench.until(() => client.frames.filter((frame) => frame.includes('small')).length === 5);
  chunks.splice(0, chunks.length - 5);
  t.ok(keptBytes() < 512);
});
