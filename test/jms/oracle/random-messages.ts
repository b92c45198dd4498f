import type { SimRandom } from '@lockstep/testkit';

import type { JavaValue, TypedValue } from '../java.ts';
import type { JavaMessage, JavaSession } from '../jms-api.ts';

/** Texts that STOMP must escape, that Java encodes in its own way, or that look like another type. */
const texts = [
  '',
  ' ',
  ' padded ',
  'a:b',
  'a\\nb',
  'two\r\nlines',
  'nul\0',
  'größer €',
  '😀',
  'half \ud83d',
  '10',
  'true',
];

const numbers = {
  byte: ['0', '-128', '127'],
  short: ['1', '-32768', '32767'],
  long: ['2', '-9223372036854775808', '9223372036854775807', '9007199254740993'],
  float: ['0.1', '-0.0', 'NaN', '3.4028235E38', '1.4E-45', '1.0E7', '100'],
  double: ['0.1', '-0.0', '-Infinity', '1.7976931348623157E308', '4.9E-324', '1.0E-4', '100'],
} as const;

/** Most of them are the names of STOMP headers. */
const propertyNames = [
  ...['colour', 'größe', 'a.b', 'a:b', 'a,b=c%', 'with space', 'destination', 'priority', 'type', 'ttl', 'receipt'],
  ...['persistent', 'expires', 'content-length', 'content-type', 'message-id', 'transaction', 'reply-to', 'ack'],
  ...['redelivered', 'subscription', 'delay', 'duplicate-id', 'jms-types', 'jms.type', 'lockstep-pull', 'timestamp'],
];

export function listOf<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

function randomText(random: SimRandom): string {
  return listOf(random.pick([1, 1, 3]), () => random.pick(texts)).join('');
}

function randomBytes(random: SimRandom, length: number): TypedValue {
  return { type: 'bytes', value: Buffer.from(random.bytes(length)).toString('base64') };
}

/** A value of one of the types that JMS allows for a property. */
function randomPrimitive(random: SimRandom): JavaValue {
  const type = random.pick(['string', 'string', 'boolean', 'int', 'byte', 'short', 'long', 'float', 'double'] as const);
  if (type === 'string') return randomText(random);
  if (type === 'boolean') return random.chance(0.5);
  return type === 'int' ? random.pick([3, -(2 ** 31), 2 ** 31 - 1]) : { type, value: random.pick(numbers[type]) };
}

function randomItem(random: SimRandom): JavaValue {
  if (random.chance(0.8)) return randomPrimitive(random);
  return random.pick<JavaValue>([null, { type: 'char', value: random.pick(['x', '€']) }, randomBytes(random, 5)]);
}

export function randomProperties(random: SimRandom): Record<string, JavaValue> {
  const value = (): JavaValue => {
    if (random.chance(0.85)) return randomPrimitive(random);
    // ActiveMQ allows these beyond JMS.
    const list = { type: 'list', value: listOf(2, () => randomPrimitive(random)) } as const;
    return random.pick<JavaValue>([null, { type: 'char', value: 'c' }, list, { type: 'map', value: { list } }]);
  };
  return Object.fromEntries(listOf(random.below(8), () => [random.pick(propertyNames), value()]));
}

export const messageKinds = ['text', 'bytes', 'map', 'stream', 'object', 'plain'] as const;

export async function randomMessage(
  random: SimRandom,
  session: JavaSession,
  kind: (typeof messageKinds)[number],
): Promise<JavaMessage> {
  const message = await randomBody(random, session, kind);
  if (random.chance(0.5)) await message.setJMSCorrelationID(randomText(random));
  if (random.chance(0.5)) await message.setJMSType(randomText(random));
  return message;
}

async function randomBody(random: SimRandom, session: JavaSession, kind: string): Promise<JavaMessage> {
  const isEmpty = random.chance(0.15);
  const items = listOf(isEmpty ? 0 : 6, () => randomItem(random));
  if (kind === 'plain') return session.createMessage();
  if (kind === 'text')
    return session.createTextMessage(isEmpty ? null : randomText(random).repeat(random.pick([1, 1, 9000])));
  if (kind === 'object') return session.createObjectMessage(isEmpty ? null : randomText(random));
  if (kind === 'bytes') {
    const message = await session.createBytesMessage();
    if (!isEmpty) await message.writeBytes(randomBytes(random, random.pick([1, 100, 70_000])));
    return message;
  }
  const message = await (kind === 'map' ? session.createMapMessage() : session.createStreamMessage());
  for (const [i, item] of items.entries())
    await (kind === 'map' ? message.setObject(`item ${i}`, item) : message.writeObject(item));
  return message;
}
