import type { RawFrame } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';
import type { Way, WayClient } from './way.ts';

/** A documented feature: what its clients do, and what they see at a single node. */
export interface Feature {
  readonly name: string;
  readonly result: string;
  readonly run: (way: Way) => Promise<string>;
}

/** The policy of all queues. */
export const policy = { match: '/queue/>', deadLetter: 'individual', maxDeliveries: 3 } as const;

const one = { 'prefetch-count': 1 };
const deadLettersOf = ({ name }: Way): string => `/queue/DLQ.${name}`;

function describe({ body, headers }: RawFrame, ...names: readonly string[]): string {
  return [body.toString(), ...names.map((name) => headers[name] ?? '-')].join(' ');
}

/** Lets the clients acknowledge their latest messages, until one of them has received `last`. */
async function consumeUpTo(last: string, ...clients: readonly WayClient[]): Promise<void> {
  const settled = new Set<RawFrame>();
  await until(`the message ${last}`, async () => {
    for (const client of clients) {
      const message = client.latest;
      if (message === undefined || settled.has(message)) continue;
      settled.add(message);
      await client.settle('ACK', message);
      if (message.body.toString() === last) return true;
    }
    return false;
  });
}

async function groups(way: Way): Promise<string> {
  const [producer, first] = [await way.connect('near'), await way.consumer('far', one)];
  for (const body of '123') await producer.send(way.queue, body, { JMSXGroupID: 'g' });
  await first.next();
  await way.interrupt();
  const second = await way.consumer('near');
  await producer.send(way.queue, '4', { JMSXGroupID: 'g' });
  await producer.send(way.queue, 'other', { JMSXGroupID: 'h' });
  await second.bodiesUpTo('other');
  if (second.messages.length === 1) await consumeUpTo('4', first);
  return `${first.bodies}; ${second.bodies}`;
}

async function exclusiveConsumers(way: Way): Promise<string> {
  const exclusive = { 'activemq.exclusive': true, ...one };
  const [producer, first] = [await way.connect('near'), await way.consumer('far', exclusive)];
  await producer.send(way.queue, '1');
  await first.next();
  const second = await way.consumer('near', exclusive);
  await way.interrupt();
  for (const body of '23') await producer.send(way.queue, body);
  await consumeUpTo('3', first, second);
  await first.leave();
  await producer.send(way.queue, '4');
  return `${first.bodies}; ${await second.bodiesUpTo('4')}`;
}

async function priorities(way: Way): Promise<string> {
  const producer = await way.connect('near');
  for (const priority of [0, 4, 9, 5]) await producer.send(way.queue, String(priority), { priority });
  await way.interrupt();
  return (await way.consumer('far')).bodiesUpTo('0');
}

async function selectors(way: Way): Promise<string> {
  const producer = await way.connect('near');
  for (const size of [1, 7, 2, 8]) await producer.send(way.queue, String(size), { size });
  await way.interrupt();
  const large = await (await way.consumer('far', { selector: 'size > 5' })).bodiesUpTo('8');
  return `${large}; ${await (await way.consumer('far', { selector: 'size < 5' })).bodiesUpTo('2')}`;
}

async function expiry(way: Way): Promise<string> {
  const producer = await way.connect('near');
  await producer.send(way.queue, 'expired', { expires: Date.now() - 1 });
  await producer.send(way.queue, 'kept', { expires: 4_000_000_000_000 });
  await way.interrupt();
  return describe(await (await way.consumer('far')).next(), 'expires');
}

async function schedules(way: Way): Promise<string> {
  const [producer, sentMs] = [await way.connect('near'), Date.now()];
  await producer.send(way.queue, 'never', { AMQ_SCHEDULED_DELAY: 86_400_000 });
  await producer.send(way.queue, 'delayed', { AMQ_SCHEDULED_DELAY: 1000 });
  await way.interrupt();
  const consumer = await way.consumer('far');
  await consumer.next();
  const isEarly = Date.now() < sentMs + 1000;
  await producer.send(way.queue, 'repeated', { AMQ_SCHEDULED_PERIOD: 50, AMQ_SCHEDULED_REPEAT: 1 });
  for (let i = 0; i < 2; i++) await consumer.next();
  await producer.send(way.queue, 'end');
  return `${isEarly ? 'early: ' : ''}${await consumer.bodiesUpTo('end')}`;
}

async function deadLetters(way: Way): Promise<string> {
  const [producer, rejecting] = [await way.connect('near'), await way.consumer('near')];
  await producer.send(way.queue, 'bad');
  await rejecting.settle('NACK', await rejecting.next(), { requeue: false, error: 'nö' });
  await rejecting.leave();
  await producer.send(way.queue, 'late', { persistent: true, expiration: 1 });
  await until('two dead letters', async () => (await way.admin('near', 'GET', deadLettersOf(way)))['depth'] === 2);
  await way.interrupt();
  const reader = await way.consumer('far', {}, deadLettersOf(way));
  const dead = [await reader.next(), await reader.next()];
  await reader.leave();
  const worker = await way.consumer('near');
  await until('the retry', async () => {
    await way.admin('far', 'POST', deadLettersOf(way), '/retry');
    return worker.messages.length === 2;
  });
  const described = [...dead, ...worker.messages].map((message) =>
    describe(message, 'dead-letter-reason', 'dead-letter-error', 'original-destination'),
  );
  return described.join(', ').replaceAll(way.queue, 'Q');
}

async function deliveryCounts(way: Way): Promise<string> {
  await (await way.connect('near')).send(way.queue, 'm');
  const seen: string[] = [];
  for (const end of ['near', 'far', 'near'] as const) {
    const consumer = await way.consumer(end, one);
    const message = await consumer.next();
    seen.push(describe(message, 'delivery-count'));
    await consumer.settle('NACK', message);
    await consumer.leave();
    if (end === 'far') await way.interrupt();
  }
  const dead = await (await way.consumer('far', {}, deadLettersOf(way))).next();
  return [...seen, describe(dead, 'dead-letter-reason')].join(', ');
}

async function redelivery(way: Way): Promise<string> {
  const first = await way.consumer('near');
  await first.send(way.queue, 'm');
  const message = await first.next();
  await first.leave();
  await way.interrupt();
  const again = await (await way.consumer('far')).next();
  return [message, again].map((one) => describe(one, 'redelivered')).join(', ');
}

async function duplicateIds(way: Way): Promise<string> {
  const producer = await way.connect('near');
  await producer.send(way.queue, 'first', { 'duplicate-id': 'x' });
  await way.interrupt();
  await producer.send(way.queue, 'second', { 'duplicate-id': 'x' });
  await producer.send(way.queue, 'end');
  return (await way.consumer('far')).bodiesUpTo('end');
}

async function transactions(way: Way): Promise<string> {
  const producer = await way.connect('near');
  for (const [transaction, end] of [
    ['undone', 'ABORT'],
    ['done', 'COMMIT'],
  ] as const) {
    await producer.ask('BEGIN', { transaction });
    for (const i of '12') await producer.send(way.queue, transaction + i, { transaction });
    await producer.ask(end, { transaction });
  }
  await way.interrupt();
  const [worker, transaction] = [await way.consumer('far'), 'work'];
  await worker.bodiesUpTo('done2');
  await worker.ask('BEGIN', { transaction });
  await worker.settle('ACK', worker.messages[0]!, { transaction });
  await worker.send(`${way.queue}-results`, 'result', { transaction });
  await worker.ask('COMMIT', { transaction });
  await worker.leave();
  const [rest, results] = [await way.consumer('near'), await way.consumer('near', {}, `${way.queue}-results`)];
  return [worker.bodies, await rest.bodiesUpTo('done2'), await results.bodiesUpTo('result')].join('; ');
}

async function durableSubscriptions(way: Way): Promise<string> {
  const topic = `/topic/${way.name}`;
  const subscribe = async (): Promise<WayClient> =>
    (await way.connect('far', { 'client-id': way.name })).subscribe(topic, { 'activemq.subscriptionName': 's' });
  const [producer, before] = [await way.connect('near'), await subscribe()];
  await until('the subscription to be known', async () => {
    await producer.send(topic, 'probe');
    return before.messages.length > 0;
  });
  await before.leave();
  await producer.send(topic, '1');
  await way.interrupt();
  await producer.send(topic, '2');
  return (await (await subscribe()).bodiesUpTo('2')).replaceAll('probe ', '');
}

async function replies(way: Way): Promise<string> {
  const headers = { 'reply-to': '/temp-queue/answers' };
  const [asker, worker] = [await way.consumer('near', {}, headers['reply-to']), await way.consumer('far')];
  await asker.send(way.queue, 'before', headers);
  await worker.next();
  await way.interrupt();
  await asker.send(way.queue, 'after', headers);
  await worker.bodiesUpTo('after');
  for (const { headers, body } of worker.messages.slice(-2)) await worker.send(headers['reply-to']!, body.toString());
  return asker.bodiesUpTo('after');
}

async function headersAndBody(way: Way): Promise<string> {
  const headers = { 'content-type': 'text/x', 'correlation-id': '7', own: 'a\\cä', 'original-destination': 'mine' };
  await (await way.connect('near')).send(way.queue, 'grüße', headers);
  await way.interrupt();
  return describe(await (await way.consumer('far')).next(), ...Object.keys(headers));
}

export const features: readonly Feature[] = [
  { name: 'groups', run: groups, result: '1 2 3 4; other' },
  { name: 'exclusive consumers', run: exclusiveConsumers, result: '1 2 3; 4' },
  { name: 'priorities', run: priorities, result: '9 5 4 0' },
  { name: 'selectors', run: selectors, result: '7 8; 1 2' },
  { name: 'expiry', run: expiry, result: 'kept 4000000000000' },
  { name: 'schedules', run: schedules, result: 'delayed repeated repeated end' },
  {
    name: 'dead letters and retry',
    run: deadLetters,
    result: 'bad rejected nö Q, late expired - Q, bad - - -, late - - -',
  },
  { name: 'delivery counts', run: deliveryCounts, result: 'm 1, m 2, m 3, m max-deliveries' },
  { name: 'redelivery', run: redelivery, result: 'm false, m true' },
  { name: 'duplicate ids', run: duplicateIds, result: 'first end' },
  { name: 'transactions', run: transactions, result: 'done1 done2; done2; result' },
  { name: 'durable subscriptions', run: durableSubscriptions, result: '1 2' },
  { name: 'replies', run: replies, result: 'before after' },
  { name: 'headers and body', run: headersAndBody, result: 'grüße text/x 7 a:ä mine' },
];
