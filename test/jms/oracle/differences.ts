/** The intended differences from ActiveMQ. `docs/reference/jms-differences.md` has a row for each topic. */
import { nextMessage, nextText, textsBefore, untilExpired } from '../jms-client.ts';
import { listOf } from './random-messages.ts';
import type { Mismatch } from './comparison.ts';
import type { JmsSequence } from './trial.ts';

interface IntendedDifference {
  readonly topic: string;
  /** Which mismatches of the seeded sequences it excuses. Without it, the sequences do not meet this difference. */
  readonly excuses?: (mismatch: Mismatch) => boolean;
  /** Shows the difference with the first thing that it notes. */
  readonly example: JmsSequence;
  readonly activeMq: unknown;
  readonly lockstep: unknown;
}

const counters = new Set(['headers.JMSRedelivered', 'headers.RedeliveryCounter', 'properties.JMSXDeliveryCount']);

function countGarbled(value: unknown): number {
  return JSON.stringify([value]).split('\ufffd').length - 1;
}

export const intendedDifferences: readonly IntendedDifference[] = [
  {
    topic: 'Priorities',
    example: async (trial) => {
      const session = await trial.session();
      await session.send(trial.name, 'low', { priority: 1 });
      await session.send(trial.name, 'high', { priority: 8 });
      trial.note('the first', await nextText(await session.consumer(trial.name)));
    },
    activeMq: 'low',
    lockstep: 'high',
  },
  {
    topic: 'A new consumer of groups',
    example: async (trial) => {
      const session = await trial.session();
      const sendToGroups = async (): Promise<void> => {
        for (const id of listOf(40, String)) await session.send(trial.name, id, { properties: { JMSXGroupID: id } });
      };
      const first = await session.consumer(trial.name);
      await sendToGroups();
      await session.send(trial.name, 'last');
      await textsBefore('last', first);
      const second = await session.consumer(trial.name);
      await sendToGroups();
      // Each consumer gets one of these.
      for (let i = 0; i < 10; i++) await session.send(trial.name, 'last');
      trial.note('it gets known groups', (await textsBefore('last', second)).length > 0);
    },
    activeMq: false,
    lockstep: true,
  },
  {
    topic: 'Marks after a close',
    excuses: ({ step, field, expected, actual }) =>
      step === 'receive what a closed consumer has seen' &&
      counters.has(field) &&
      (expected === undefined ||
        JSON.stringify(actual).localeCompare(JSON.stringify(expected), 'en', { numeric: true }) > 0),
    example: async (trial) => {
      const session = await trial.session('client');
      for (const text of ['first', 'last']) await session.send(trial.name, text);
      const consumer = await session.consumer(trial.name);
      await textsBefore('last', consumer);
      await session.jms.recover();
      await nextText(consumer);
      await session.client.close();
      const next = await (await trial.session()).consumer(trial.name);
      await nextText(next);
      trial.note('the second is redelivered', (await trial.describeNext(next)).headers['JMSRedelivered']);
    },
    activeMq: 'false',
    lockstep: 'true',
  },
  {
    topic: 'Order after a close',
    example: async (trial) => {
      const session = await trial.session('client', { options: { 'prefetchPolicy.all': 0 } });
      const queue = `${trial.name}.without-policy`;
      for (const text of ['first', 'second']) await session.send(queue, text);
      const texts = [];
      for (const count of [2, 1, 1]) {
        const consumer = await session.consumer(queue);
        for (let i = 0; i < count; i++) texts.push(await nextText(consumer));
        await consumer.close();
      }
      trial.note('the third consumer gets', texts.at(-1));
    },
    activeMq: 'second',
    lockstep: 'first',
  },
  {
    topic: '`Message.equals`',
    example: async (trial) => {
      const session = await (await trial.connect({}, true)).session();
      const sent = await session.send(trial.name, 'text');
      trial.note('with failover', await sent.equals(await nextMessage(await session.consumer(trial.name))));
    },
    activeMq: true,
    lockstep: false,
  },
  {
    topic: 'Emoji and NUL in properties',
    excuses: ({ field, expected, actual }) =>
      field.startsWith('properties.') && actual !== undefined && countGarbled(actual) < countGarbled(expected),
    example: async (trial) => {
      const session = await trial.session();
      await session.send(trial.name, 'text', { properties: { mood: '😀' } });
      trial.note('it arrives', (await trial.describeNext(await session.consumer(trial.name))).properties['mood']);
    },
    activeMq: 'String \ufffd\ufffd',
    lockstep: 'String 😀',
  },
  {
    topic: 'Wildcards in a send',
    example: async (trial) => trial.attempt('send', (await trial.session()).send(`${trial.name}.#`, 'text')),
    activeMq: 'ok',
    lockstep: 'InvalidDestinationException',
  },
  {
    topic: 'Composite destinations',
    excuses: ({ field, expected, actual }) =>
      field === 'headers.OriginalDestination' && String(expected).includes(',') && actual === 'null',
    example: async (trial) => {
      const session = await trial.session();
      await session.send(`${trial.name},${trial.name}.b`, 'text');
      const { headers } = await trial.describeNext(await session.consumer(trial.name));
      trial.note('its original destination', headers['OriginalDestination']);
    },
    activeMq: 'TRIAL,TRIAL.b',
    lockstep: 'null',
  },
  {
    topic: 'Dead letters',
    excuses: ({ step, field, expected, actual }) => {
      if (field !== 'properties.dlqDeliveryFailureCause')
        return field === 'properties.originalExpiration' && actual === undefined;
      if (step === 'an expired dead letter') return actual === 'String expired';
      return String(expected).replaceAll(/java\.lang\.Throwable: |:RedeliveryPolicy \{.*?\}/g, '') === actual;
    },
    example: async (trial) => {
      const session = await trial.session();
      const message = await session.send(trial.name, 'text', { ttlMs: 1, properties: { trial: trial.name } });
      await untilExpired(message);
      await session.consumer(trial.name);
      const { properties } = await trial.describeNext(
        await session.consumer('ActiveMQ.DLQ', `trial = '${trial.name}'`),
      );
      trial.note('it has originalExpiration', 'originalExpiration' in properties);
    },
    activeMq: true,
    lockstep: false,
  },
  {
    topic: 'Scheduled messages',
    excuses: ({ field, actual }) => field === 'properties.scheduledJobId' && actual === undefined,
    example: async (trial) => {
      const session = await trial.session();
      await session.send(trial.name, 'text', { properties: { AMQ_SCHEDULED_DELAY: 1 } });
      const { properties } = await trial.describeNext(await session.consumer(trial.name));
      trial.note('it has scheduledJobId', 'scheduledJobId' in properties);
    },
    activeMq: true,
    lockstep: false,
  },
];

export function findIntendedDifference(mismatch: Mismatch): IntendedDifference | undefined {
  return intendedDifferences.find(({ excuses }) => excuses?.(mismatch));
}
