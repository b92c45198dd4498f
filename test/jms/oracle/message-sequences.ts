/** What a message carries, and when it is due. */
import type { SimRandom } from '@lockstep/testkit';

import { until } from '../../harness/until.ts';
import { nextMessage, textsBefore, untilExpired } from '../jms-client.ts';
import { listOf, messageKinds, randomMessage, randomProperties } from './random-messages.ts';
import type { JavaException, JavaValue } from '../java.ts';
import type { JmsSequence, JmsTrial } from './trial.ts';

async function exchangeAllKinds(trial: JmsTrial, useCompression: boolean): Promise<void> {
  const { random, name } = trial;
  const sender = await trial.session('auto', { options: { useCompression } });
  const receiver = await trial.session();
  for (const place of [`queue://${name}`, `topic://${name}`]) {
    const consumer = await receiver.consumer(place);
    for (const kind of [...messageKinds, ...messageKinds]) {
      await sender.send(place, await randomMessage(random, sender.jms, kind), {
        properties: randomProperties(random),
        isPersistent: random.chance(0.5),
        priority: random.below(10),
        ttlMs: random.pick([0, 86_400_000]),
        ...(random.chance(0.5) ? { replyTo: random.pick(['queue://replies', 'topic://a.b', 'a,topic://b']) } : {}),
      });
      const message = await trial.take(`a ${kind} message from ${place}`, consumer);
      if (random.chance(0.7)) continue;
      await receiver.send(place, message);
      await trial.take('the same message, sent on', consumer);
    }
  }
}

const selectableProperties: Readonly<Record<string, readonly JavaValue[]>> = {
  size: [1, 2, 10, { type: 'long', value: '10' }, { type: 'double', value: '2.5' }, { type: 'short', value: '3' }],
  colour: ['red', 'green', 'r_d', '10', ''],
  urgent: [true, false],
  priority: [1, 7],
};

const conditions = [
  ...['size = 10', 'size > 2', 'size <> 2', 'size * 2 + 1 < 7', 'size BETWEEN 2 AND 3', 'size IS NULL', "size = '10'"],
  ...["colour = 'red'", "colour <> 'red'", "colour IN ('red', '10')", "colour NOT IN ('green')", 'colour = 10'],
  ...["colour LIKE 'r_d'", "colour LIKE 'r!_%' ESCAPE '!'", "colour NOT LIKE '%e%'", 'colour IS NOT NULL'],
  ...['urgent', 'urgent = FALSE', 'priority = 7', 'JMSPriority = 4', "JMSType = 'order'", "JMSCorrelationID = 'c1'"],
  ...["JMSDeliveryMode = 'PERSISTENT'", 'JMSTimestamp > 0', "JMSMessageID LIKE 'ID:%'"],
];

function randomSelector(random: SimRandom, depth: number): string {
  if (depth === 0 || random.chance(0.3)) return random.pick(conditions);
  const [left, right] = listOf(2, () => `(${randomSelector(random, depth - 1)})`);
  return random.pick([`${left} AND ${right}`, `${left} OR ${right}`, `NOT ${left}`]);
}

async function selectMessages(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session();
  const both = `queue://${name},topic://${name}`;
  const selectors = listOf(12, () => randomSelector(random, 2));
  const subscribers = [];
  for (const selector of selectors)
    subscribers.push(await session.consumer(`topic://${name}`, `isLast OR (${selector})`));
  const ids: string[] = [];
  for (let i = 0; i < 12; i++) {
    const present = Object.entries(selectableProperties).filter(() => random.chance(0.75));
    const properties = Object.fromEntries(present.map(([key, values]) => [key, random.pick(values)]));
    const message = await session.jms.createTextMessage(JSON.stringify(properties));
    if (random.chance(0.5)) await message.setJMSType('order');
    await message.setJMSCorrelationID(`c${i % 3}`);
    ids.push(await (await session.send(both, message, { properties })).getJMSMessageID());
  }
  await session.send(both, 'last', { properties: { isLast: true } });
  for (const [i, selector] of selectors.entries()) trial.note(selector, await textsBefore('last', subscribers[i]!));
  await trial.take('by its id', await session.consumer(name, `JMSMessageID = '${random.pick(ids)}'`));
  const selected = await session.consumer(name, `isLast OR (${selectors[0]})`);
  trial.note('from the queue', await textsBefore('last', selected));
  await trial.attempt('a faulty selector', session.consumer(name, 'size >'));
}

async function prioritise(trial: JmsTrial): Promise<void> {
  const queue = `prioritised.${trial.name}`;
  const session = await trial.session();
  for (let i = 0; i < 15; i++) await session.send(queue, `m${i}`, { priority: trial.random.below(10) });
  await session.send(queue, 'last', { priority: 0 });
  await trial.takeUntil('by priority', await session.consumer(queue));
}

async function expire(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session();
  const properties = { trial: name };
  const lasting = listOf(6, (i) => i > 0 && random.chance(0.5));
  await session.send(name, 'not persistent', { ttlMs: 1, isPersistent: false, properties });
  for (const [i, lasts] of lasting.entries()) {
    const message = await session.send(name, `m${i}`, { ttlMs: lasts ? 86_400_000 : 1, properties });
    if (!lasts) await untilExpired(message);
  }
  await session.send(name, 'last');
  await trial.takeUntil('not expired', await session.consumer(name));
  const deadLetters = await session.consumer('ActiveMQ.DLQ', `trial = '${name}'`);
  // The broker may find them expired in any order.
  const expired = [];
  for (const lasts of lasting) if (!lasts) expired.push(await trial.describeNext(deadLetters));
  for (const message of expired.toSorted((one, other) => String(one.body).localeCompare(String(other.body))))
    trial.note('an expired dead letter', message);
}

async function schedule(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session();
  const place = `${random.pick(['queue', 'topic'])}://${name}`;
  const consumer = await session.consumer(place);
  const [delayMs, repeats] = [100 + random.below(201), 1 + random.below(2)];
  const properties = { AMQ_SCHEDULED_DELAY: { type: 'long', value: String(delayMs) }, colour: 'red' } as const;
  const sentAtMs = Date.now();
  await session.send(place, 'delayed', { properties });
  await trial.take('a scheduled message', consumer);
  trial.note('it has waited', Date.now() - sentAtMs >= delayMs);
  const period = { type: 'long', value: '100' } as const;
  await session.send(place, 'repeated', {
    properties: { ...properties, AMQ_SCHEDULED_PERIOD: period, AMQ_SCHEDULED_REPEAT: repeats },
  });
  const ids = new Set<string>();
  for (let i = 0; i <= repeats; i++) {
    const message = await nextMessage(consumer);
    ids.add(await message.getJMSMessageID());
    // At ActiveMQ, only the first one can have the sender's id.
    const { headers, ...rest } = await trial.describe(message);
    trial.note('a repetition', { ...rest, headers: { ...headers, JMSMessageID: null, JMSTimestamp: null } });
  }
  trial.note('different ids', ids.size);
  await session.send(place, 'in a day', { properties: { AMQ_SCHEDULED_DELAY: 86_400_000 } });
  await session.send(place, 'last');
  await trial.takeUntil('after the schedules', consumer);
}

/** The window holds only a few messages, so the producer stops unless the broker confirms them. */
async function sendAsynchronously(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session('auto', { options: { useAsyncSend: true, producerWindowSize: 4096 } });
  const isPersistent = random.chance(0.5);
  for (let i = 0; i < 20; i++) await session.send(name, `m${i}`.padEnd(random.pick([3, 3000])), { isPersistent });
  await session.send(name, 'last', { isPersistent });
  const consumer = await session.consumer(name);
  await trial.takeUntil('sent asynchronously', consumer);
  const [queue, message] = [await session.destination(name), await session.jms.createTextMessage('with a callback')];
  const answers: (JavaException | null)[] = [];
  await session.producer.send(queue, message, (refusal) => answers.push(refusal));
  await until('the callback', () => answers.length > 0);
  trial.note('the callback', answers.map(String));
  await trial.take('with a callback', consumer);
}

export const messageSequences: Readonly<Record<string, JmsSequence>> = {
  'all kinds of message': async (trial) => exchangeAllKinds(trial, false),
  compression: async (trial) => exchangeAllKinds(trial, true),
  selectors: selectMessages,
  priorities: prioritise,
  expiry: expire,
  'scheduled messages': schedule,
  'asynchronous sends': sendAsynchronously,
};
