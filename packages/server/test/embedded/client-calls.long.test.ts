/** The client's `work`, `request`, `respond` and `read` with a real broker. */
import { connect, HandlerError } from '@lockstep/client';
import type { ReceivedMessage, StompClient } from '@lockstep/client';
import t from 'tap';
import type { Test } from 'tap';

import { createBroker } from '../../src/embedded/index.ts';

const broker = await createBroker({
  limits: { bodyBytes: '64KiB' },
  destinations: [
    { match: '/queue/full.>', maxMessages: 1, whenFull: 'reject' },
    { match: '/queue/blocked', maxMessages: 1, whenFull: 'wait' },
    { match: '/queue/log', stream: true },
    { match: '/queue/>', deadLetter: 'individual' },
  ],
});
t.teardown(() => broker.close());

/** A client that must keep its connection. */
async function open(t: Test): Promise<StompClient> {
  let isEnding = false;
  const onDisconnected = (error: Error): void => {
    if (!isEnding) t.fail(error.message);
  };
  const client = await connect(broker.url, { connectTimeoutMs: Infinity, onDisconnected });
  t.teardown(() => ((isEnding = true), client.close()));
  return client;
}

async function takeOne(client: StompClient, queue: string): Promise<ReceivedMessage> {
  const messages = await client.subscribe(queue, { prefetch: 1 });
  const { value } = await messages.next();
  await value!.ack();
  await messages.unsubscribe();
  return value!;
}

t.test('a refused call rejects, and neither other calls nor subscriptions notice', async (t) => {
  const client = await open(t);
  await client.sendAll('/queue/held', [{ body: { n: 1 } }]);
  const { value: held } = await (await client.subscribe<{ n: number }>('/queue/held')).next();
  await client.send('/queue/full.a', 'fills it');
  const full = t.rejects(client.send('/queue/full.a', 'x'), { code: 'refused', isTemporary: true });
  await client.send('/queue/healthy', 'x');
  await full;
  const permanent = { code: 'refused', isTemporary: false };
  await t.rejects(client.send('/queue/healthy', 'x', { headers: { priority: 'high' } }), permanent);
  await t.rejects(client.send('/queue/healthy', 'x'.repeat(65_537)), { ...permanent, message: /allowed are 65536$/ });
  await t.rejects(client.send('/queue/healthy', 'x', { headers: { long: '€'.repeat(30_000) } }), permanent);
  await t.rejects(client.subscribe('/queue/healthy', { headers: { selector: '(' } }), permanent);
  const transaction = client.begin();
  transaction.send('/queue/healthy', 'x', { headers: { priority: 'high' } });
  transaction.ack(held!);
  await t.rejects(transaction.commit(), { ...permanent, message: /priority/ });
  await t.rejects(held!.nack({ headers: { action: 'eat' } }), permanent);
  t.same([held!.json().n, held!.headers.get('content-type'), await held!.ack()], [1, 'application/json', true]);
  t.equal((await broker.queue('healthy')).messages, 1);
});

t.test('many sends that wait for a full queue hold up no other send, and keep their order', async (t) => {
  const client = await open(t);
  const bodies = Array.from({ length: 60 }, (_, i) => String(i).padEnd(50_000));
  const blocked = Promise.all(bodies.map((body) => client.send('/queue/blocked', body)));
  await client.send('/queue/passing', 'x');
  const received: number[] = [];
  for await (const message of await client.subscribe('/queue/blocked')) {
    await message.ack();
    if (received.push(Number(message.text())) === bodies.length) break;
  }
  await blocked;
  t.same(received, bodies.map(Number));
});

t.test('a failing job has its attempts, also more than the policy has, and then is a dead letter', async (t) => {
  const client = await open(t);
  await client.send('/queue/failing', { n: 1 });
  // A consumer that leaves costs no attempt.
  const leaving = await client.subscribe('/queue/failing');
  await leaving.next();
  await leaving.unsubscribe();
  const attempts: number[] = [];
  const fail = (job: ReceivedMessage): never => {
    throw new Error(`failure ${attempts.push(job.attempt)}`);
  };
  await client.work('/queue/failing', fail, { attempts: 7, retryDelayMs: 1 });
  t.equal((await takeOne(client, '/queue/DLQ.failing')).headers.get('dead-letter-error'), 'failure 7');
  t.same(attempts, [1, 2, 3, 4, 5, 6, 7]);
});

t.test('a handler can settle its job itself, also in a transaction', async (t) => {
  const client = await open(t);
  await client.sendAll('/queue/own', ['hopeless', 'forward']);
  const handler = async (job: ReceivedMessage): Promise<unknown> => {
    if (job.text() === 'hopeless') return job.nack({ requeue: false, error: new Error('no\nway') });
    const transaction = client.begin();
    transaction.ack(job);
    transaction.send('/queue/forwarded', [job.text()], { delayMs: 1 });
    return transaction.commit();
  };
  const worker = await client.work('/queue/own', handler, { onError: (error) => t.error(error) });
  t.match((await takeOne(client, '/queue/DLQ.own')).headers.get('dead-letter-error'), /^no.way$/);
  t.same((await takeOne(client, '/queue/forwarded')).json(), ['forward']);
  await worker.stop();
  t.match(await broker.queue('own'), { messages: 0, consumers: 0 });
});

t.test('a delayed message lets later ones pass', async (t) => {
  const client = await open(t);
  await client.send('/queue/delayed', 'sent late', { delayMs: 3_600_000 });
  await client.sendAll('/queue/delayed', ['returned', 'last']);
  const messages = await client.subscribe('/queue/delayed', { prefetch: 1 });
  const { value: returned } = await messages.next();
  await returned!.nack({ delayMs: 3_600_000 });
  t.same([returned!.text(), (await messages.next()).value!.text()], ['returned', 'last']);
});

t.test('the result or the error of a handler reaches the caller', async (t) => {
  const client = await open(t);
  const results: Readonly<Record<string, unknown>> = {
    object: { a: 1 },
    zero: 0,
    date: new Date(0),
    text: 'ä',
    huge: 'x'.repeat(70_000),
    map: new Map(),
  };
  await client.respond('/queue/ask', (request) => {
    if (request.text() === 'fail') throw Object.assign(new Error('no: never'), { code: 404 });
    return results[request.text()];
  });
  const ask = (text: string): Promise<ReceivedMessage> => client.request('/queue/ask', text, { timeoutMs: 600_000 });
  const replies = await Promise.all(['object', 'zero', 'date', 'text', 'nothing'].map(ask));
  t.same(
    replies.map((reply) => reply.text()),
    ['{"a":1}', '0', '"1970-01-01T00:00:00.000Z"', 'ä', 'null'],
  );
  const error: unknown = await ask('fail').catch((thrown: unknown) => thrown);
  t.type(error, HandlerError);
  t.match(error, { message: 'no: never', code: 404 });
  await t.rejects(ask('huge'), { name: 'HandlerError', message: /70000 bytes of body/ });
  await t.rejects(ask('map'), { name: 'HandlerError', message: /class Map/ });
  await t.rejects(client.request('/queue/unanswered', 'x', { timeoutMs: 1 }), { code: 'timeout' });
});

t.test('a request whose reply is refused becomes a dead letter, unless the reply queue is only full', async (t) => {
  const client = await open(t);
  await client.send('/queue/full.replies', 'fills it');
  await client.send('/queue/rpc', 'wild', { headers: { 'reply-to': '/queue/a.>' } });
  await client.send('/queue/rpc', 'patient', { headers: { 'reply-to': '/queue/full.replies' } });
  const seen: string[] = [];
  await client.respond('/queue/rpc', (request) => (seen.push(request.text()), 'answer'));
  t.equal((await takeOne(client, '/queue/DLQ.rpc')).text(), 'wild');
  t.equal((await takeOne(client, '/queue/full.replies')).text(), 'fills it');
  t.equal((await takeOne(client, '/queue/full.replies')).text(), 'answer');
  t.same(seen, ['wild', 'patient']);
});

t.test('a reader gets a whole stream without acknowledgements, and only a stream has offsets', async (t) => {
  const client = await open(t);
  await client.sendAll(
    '/queue/log',
    Array.from({ length: 250 }, (_, n) => ({ body: { n } })),
  );
  const messages: ReceivedMessage<{ n: number }>[] = [];
  for await (const message of await client.read<{ n: number }>('/queue/log', { from: 'first' })) {
    if (messages.push(message) === 250) break;
  }
  t.ok(messages.every((message, n) => message.json().n === n && !message.gap));
  const { value } = await (await client.read('/queue/log', { from: messages[99]!.offset! + 1 })).next();
  t.same(value!.json(), { n: 100 });
  await client.send('/queue/plain', 'x', { headers: { gap: true, 'x-stream-offset': 5 } });
  await t.rejects(client.read('/queue/plain'), { code: 'refused' });
  t.match(await takeOne(client, '/queue/plain'), { offset: null, gap: false });
  await t.rejects(client.work('/queue/log', String), { code: 'misuse', message: /is a stream/ });
});
