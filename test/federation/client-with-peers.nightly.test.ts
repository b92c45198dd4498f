/** Tests `@lockstep/client` with RabbitMQ and ActiveMQ. */
import { readFile } from 'node:fs/promises';
import t from 'tap';
import type { Test } from 'tap';

import { connect } from '@lockstep/client';
import type { ClientSubscription, ConnectOptions, ReceivedMessage, StompClient } from '@lockstep/client';

import { startActiveMq, startRabbitMq } from '../compatibility/index.ts';
import type { Certificate, RabbitMq, RestartableServer } from '../compatibility/index.ts';
import { Authority } from '../harness/certificates.ts';

const [authority, directory] = [await Authority.create('ours'), t.testdir()];
const own = await authority.certify(directory, 'client');
const servers = [
  { name: 'RabbitMQ', start: startRabbitMq },
  // Without waiting for its disk, ActiveMQ confirms messages that it still holds in memory alone.
  { name: 'ActiveMQ', start: async (certificate: Certificate) => startActiveMq({ certificate, syncs: true }) },
];

async function next(messages: ClientSubscription): Promise<ReceivedMessage> {
  const { value } = await messages.next();
  if (value === undefined) throw new Error('the subscription has ended');
  return value;
}

async function testWith(t: Test, broker: RestartableServer | RabbitMq): Promise<void> {
  const { host, login, passcode } = broker;
  const open = async (t: Test, uri: string, more: ConnectOptions = {}): Promise<StompClient> => {
    const client = await connect(uri, { host, login, passcode, connectTimeoutMs: 60_000, ...more });
    t.teardown(async () => client.close());
    return client;
  };
  const uri = `failover:(tcp://127.0.0.1:${broker.port})`;

  await t.test(`text, bytes and headers arrive unchanged`, async (t) => {
    const client = await open(t, uri);
    const messages = await client.subscribe('/queue/kinds', { prefetch: 1 });
    await client.send('/queue/kinds', 'häh: €', { headers: { kind: 'a:b\\c' } });
    await client.send('/queue/kinds', Uint8Array.of(0, 255, 10, 0));
    const text = await next(messages);
    t.same([text.text(), text.headers.get('kind'), text.redelivered], ['häh: €', 'a:b\\c', false]);
    t.equal(await text.ack(), true);
    const bytes = await next(messages);
    t.same([...bytes.body], [0, 255, 10, 0]);
    t.equal(await bytes.ack(), true);
  });

  await t.test(`unacknowledged messages go to the next client`, async (t) => {
    const first = await open(t, uri);
    await first.sendAll('/queue/returned', ['1', '2', '3']);
    const messages = await first.subscribe('/queue/returned');
    const one = await next(messages);
    await one.ack();
    t.equal((await next(messages)).text(), '2');
    await first.close();
    const second = await open(t, uri);
    const others = await second.subscribe('/queue/returned');
    const again = [await next(others), await next(others)];
    t.same(
      again.map((message) => message.text()),
      ['2', '3'],
    );
    for (const message of again) await message.ack();
  });

  await t.test(`a loop with ack: 'auto' acknowledges only its own messages`, async (t) => {
    const first = await open(t, uri);
    await first.send('/queue/held', 'held');
    await next(await first.subscribe('/queue/held'));
    await first.send('/queue/automatic', 'taken');
    await next(await first.subscribe('/queue/automatic', { ack: 'auto' }));
    await first.close();
    const second = await open(t, uri);
    const texts: string[] = [];
    for (const queue of ['/queue/held', '/queue/automatic']) {
      await second.send(queue, 'later');
      texts.push((await next(await second.subscribe(queue))).text());
    }
    t.same(texts, ['held', 'later']);
  });

  await t.test(`a message rejected with requeue:false is not delivered again`, async (t) => {
    const client = await open(t, uri);
    await client.sendAll('/queue/rejected', ['bad', 'good']);
    const messages = await client.subscribe('/queue/rejected', { prefetch: 1 });
    t.equal(await (await next(messages)).nack({ requeue: false }), true);
    const good = await next(messages);
    t.equal(good.text(), 'good');
    await good.ack();
  });

  await t.test(`a transaction takes effect completely or not at all`, async (t) => {
    const client = await open(t, uri);
    await client.send('/queue/orders', 'order');
    const order = await next(await client.subscribe('/queue/orders'));
    const discarded = client.begin();
    discarded.send('/queue/invoices', 'discarded');
    discarded.abort();
    const transaction = client.begin();
    transaction.ack(order);
    transaction.send('/queue/invoices', '1');
    transaction.send('/queue/invoices', '2');
    await transaction.commit();
    const invoices = await client.subscribe('/queue/invoices');
    for (const expected of ['1', '2']) {
      const invoice = await next(invoices);
      t.equal(invoice.text(), expected);
      await invoice.ack();
    }
  });

  await t.test(`a request gets the reply or the error of its handler`, async (t) => {
    const [asking, answering] = [await open(t, uri), await open(t, uri)];
    await answering.respond<{ n: number }>('/queue/double', (request) => {
      if (request.json().n < 0) throw new Error('negative');
      return { n: request.json().n * 2 };
    });
    const ask = async (n: number): Promise<unknown> =>
      (await asking.request('/queue/double', { n }, { timeoutMs: 300_000 })).json();
    t.same(await Promise.all([1, 2].map(ask)), [{ n: 2 }, { n: 4 }]);
    await t.rejects(ask(-1), { name: 'HandlerError', message: 'negative' });
  });

  await t.test(`a worker has one attempt, and the client refuses delays`, async (t) => {
    const client = await open(t, uri);
    const cannot = { code: 'refused', message: /^\w+: (Active|Rabbit)MQ\S+ cannot / };
    await t.rejects(client.send('/queue/jobs', 'x', { delayMs: 1 }), cannot);
    await t.rejects(client.work('/queue/jobs', String), cannot);
    await client.sendAll('/queue/jobs', ['bad', 'good']);
    const seen: string[] = [];
    await new Promise<void>((resolve) => {
      const handler = (job: ReceivedMessage): void => {
        seen.push(job.text());
        if (job.text() === 'bad') throw new Error('bad');
        resolve();
      };
      void client.work('/queue/jobs', handler, { attempts: 1 });
    });
    t.same(seen, ['bad', 'good']);
  });

  await t.test(`read takes nothing from an ordinary queue, and reads a stream of RabbitMQ`, async (t) => {
    const client = await open(t, uri);
    await client.send('/queue/no-stream', 'stays');
    await t.rejects(client.read('/queue/no-stream', { from: 'first' }), { code: 'refused' });
    t.equal((await next(await client.subscribe('/queue/no-stream'))).text(), 'stays');
    if (!('control' in broker)) return;
    const headers = { 'x-queue-type': 'stream' };
    const messages = await client.read('/queue/log', { from: 'first', prefetch: 2, headers });
    for (let i = 0; i < 5; i++) await client.send('/amq/queue/log', `${i}`);
    for (let i = 0; i < 5; i++) t.equal((await next(messages)).offset, i);
  });

  await t.test(`a wrong passcode is refused with the broker's message`, async (t) => {
    await t.rejects(connect(uri, { host, login, passcode: 'wrong' }), { code: 'refused', message: /./ });
  });

  await t.test(`a client can log in over TLS with a certificate`, async (t) => {
    const [ca, cert, key] = await Promise.all([own.ca, own.cert, own.key].map((file) => readFile(file)));
    const secure = `ssl://127.0.0.1:${broker.tlsPort}`;
    const client = await open(t, secure, { tls: { ca: ca!, cert: cert!, key: key! } });
    await client.send('/topic/secure', 'x');
    t.ok(client.isConnected);
    await t.rejects(open(t, secure), { code: 'untrusted' });
  });

  await t.test(`SIGKILL of the broker during sends loses no message, and subscriptions continue`, async (t) => {
    const client = await open(t, uri);
    const messages = await client.subscribe('/queue/killed');
    // RabbitMQ 3 can forget a queue that was declared just before SIGKILL, and then deletes its confirmed messages.
    if ('control' in broker) await broker.control('eval', 'mnesia:sync_log().');
    const restarts: Promise<void>[] = [];
    function* numbers(): Generator<string> {
      for (let i = 1; i <= 400; i++) {
        if (i === 300) restarts.push(broker.restart());
        yield String(i);
      }
    }
    const sending = client.sendAll('/queue/killed', numbers());
    const missing = new Set(Array.from({ length: 400 }, (_, i) => String(i + 1)));
    for await (const message of messages) {
      missing.delete(message.text());
      await message.ack();
      if (missing.size === 0) break;
    }
    t.equal(await sending, 400);
    await Promise.all(restarts);
  });
}

for (const { name, start } of servers) {
  t.test(`@lockstep/client works with ${name}`, async (t) => {
    const broker = await start(await authority.certify(directory, name));
    t.teardown(broker.stop);
    await testWith(t, broker);
  });
}
