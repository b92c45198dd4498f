import t from 'tap';

import type { Headers } from '../laws/run.ts';
import { Site } from './site.ts';

const [requests, replies, deadLetters] = ['/queue/requests', '/queue/replies', '/queue/ActiveMQ.DLQ'];
const subscription = { id: 's', destination: requests, ack: 'client-individual' };

/** A worker of any library: it answers all its requests at once, and acknowledges each after the reply's RECEIPT. */
async function work(site: Site, connections: number, replyOf: (request: Headers) => Headers): Promise<void> {
  for (let i = 0; i < connections; i++) {
    const worker = await site.connect('close');
    await worker.ask('SUBSCRIBE', subscription);
    await site.pass(100);
    const sent = worker.messages.map(({ headers }) => [headers, worker.write('SEND', replyOf(headers))] as const);
    for (const [request, receipt] of sent)
      if ((await worker.outcomeOf(receipt)) === 'ok') worker.write('ACK', { id: request['ack']! });
    await site.pass(100);
    if (worker.peer.isOpen) {
      await worker.ask('DISCONNECT', {});
      return;
    }
  }
}

const toReplyTo = (request: Headers): Headers => ({ destination: request['reply-to']! });

t.test('a request whose reply is refused for good becomes a dead letter, and no other', async (t) => {
  const site = await Site.start(3, []);
  const client = await site.connect('close');
  for (const replyTo of [replies, '/queue/forbidden', '/queue/*', replies])
    await client.ask('SEND', { destination: requests, 'reply-to': replyTo }, replyTo);
  await work(site, 13, toReplyTo);
  t.same(await site.bodiesIn(requests), []);
  const dead = (await site.browse(deadLetters)).map(({ body, headers }) => [body, headers['dead-letter-error']]);
  t.equal(dead.length, 2);
  t.match(dead, [
    ['/queue/forbidden', /has no write permission/],
    ['/queue/*', /a wildcard in a destination/],
  ]);
});

t.test('so does a message whose result is refused for another reason that lasts', async (t) => {
  const site = await Site.start(1, []);
  await (await site.connect('close')).ask('SEND', { destination: requests }, 'poison');
  await work(site, 6, () => ({ destination: replies, priority: 'high' }));
  t.same(await site.bodiesIn(deadLetters), ['poison']);
});

t.test('a full queue counts no delivery', async (t) => {
  for (const whenFull of ['reject', 'wait']) {
    const site = await Site.start(1, [{ match: replies, maxMessages: 1, whenFull }], { limits: { sendWait: '1s' } });
    const client = await site.connect('close');
    await client.ask('SEND', { destination: replies });
    await client.ask('SEND', { destination: requests, 'reply-to': replies });
    await work(site, 7, toReplyTo);
    t.match(await site.browse(requests), [{ headers: { 'delivery-count': '1' } }], whenFull);
  }
});

t.test('selectors see the error of a dead letter, and a sender cannot set it', async (t) => {
  const site = await Site.start(1, []);
  const worker = await site.connect('close');
  for (const body of ['silent', 'explained'])
    await worker.ask('SEND', { destination: requests, 'dead-letter-error': 'forged' }, body);
  await worker.ask('SUBSCRIBE', subscription);
  for (const [i, error] of ['', 'timeout'].entries())
    await worker.ask('NACK', { id: (await worker.message(i)).headers['ack']!, action: 'dead-letter', error });
  t.same(
    (await site.browse(deadLetters)).map(({ headers }) => headers['dead-letter-error']),
    [undefined, 'timeout'],
  );
  await worker.ask('SUBSCRIBE', { id: 'd', destination: deadLetters, selector: `"dead-letter-error" = 'timeout'` });
  await site.pass(100);
  t.same(worker.bodies.slice(2), ['explained']);
});

t.test('a dead letter keeps the error of its last NACK', async (t) => {
  const site = await Site.start(3, []);
  const worker = await site.connect('continue');
  for (const body of ['at once', 'later']) await worker.ask('SEND', { destination: requests }, body);
  await worker.ask('SUBSCRIBE', { ...subscription, 'max-deliveries': '2' });
  const nack = async (index: number, headers: Headers): Promise<string> =>
    worker.ask('NACK', { id: (await worker.message(index)).headers['ack']!, ...headers });
  await nack(0, { action: 'dead-letter', error: `a:\n\u{7}${'ä'.repeat(500)}` });
  await nack(1, { delay: '100', error: 'first' });
  await nack(2, { delay: '60000', error: 'second' });
  const long = `a: \\u{7}${'ä'.repeat(475)}`;
  const expected = [
    { reason: 'rejected', error: long, originalDestination: requests },
    { reason: 'max-deliveries', error: 'second', originalDestination: requests },
  ];
  for (const i of [0, 1, 2]) site.broker.restart(i, 'kill');
  await site.until(() => site.broker.isReady);
  t.same(
    (await site.browse(deadLetters)).map(({ headers }) => [
      headers['dead-letter-reason'],
      headers['dead-letter-error'],
    ]),
    expected.map(({ reason, error }) => [reason, error]),
  );
  const answer = await site.askAdmin('GET /api/v1/queues/:name/messages', { name: 'ActiveMQ.DLQ' });
  const { messages } = JSON.parse(answer) as { messages: { deadLetter: unknown; headers: Headers }[] };
  t.same(
    messages.map(({ deadLetter }) => deadLetter),
    expected,
  );
  t.equal(messages[1]!.headers['dead-letter-error'], 'second');

  const { costs } = site.broker.nodes[0]!.broker.replica.state;
  const before = costs.all.heapBytes;
  await site.askAdmin('POST /api/v1/queues/:name/retry', { name: 'requests' }, {});
  t.ok(before - costs.all.heapBytes > 2 * long.length, 'the errors were in the account');
  t.same(
    (await site.browse(requests)).map(({ headers }) => headers['dead-letter-error']),
    [undefined, undefined],
  );
});
