/*
 * A JMS property is stored as a header of the same name, so that STOMP clients and selectors see it.
 *
 * - `jms-types` lists the properties that are not strings: `jms-types:count=int,urgent=boolean`.
 * - A property that is named like a header of the protocol is stored as `jms.NAME`. A property `priority` or `receipt`
 *   thus stays the application's own.
 */
import { BoundedCache, decodeEscapes } from '@lockstep/kernel';
import { protocolHeaderNames } from '@lockstep/stomp-server';

import { formatPrimitive, parsePrimitive } from './property-values.ts';
import type { PrimitiveMap } from '../codec/primitive-map.ts';
import type { StompHeaders } from '../stomp-headers.ts';

const escapePrefix = 'jms.';
const reservedPrefixes = /^(?:lockstep-|jms[.-])/;

/** ActiveMQ obeys these properties, and Lockstep obeys the headers of the same names. */
const obeyedNames: ReadonlySet<string> = new Set([
  'AMQ_SCHEDULED_DELAY',
  'AMQ_SCHEDULED_PERIOD',
  'AMQ_SCHEDULED_REPEAT',
  'AMQ_SCHEDULED_CRON',
  'AMQ_SCHEDULER_ACTION',
  'ACTION_START_TIME',
  'ACTION_END_TIME',
]);

/** Headers that are no properties, because they belong to the frame or become fields of the JMS message. */
const fieldNames: ReadonlySet<string> = new Set([
  ...['message-id', 'subscription', 'ack', 'destination', 'content-length', 'redelivered', 'delivery-count'],
  ...['timestamp', 'persistent', 'priority', 'expires', 'reply-to', 'correlation-id', 'type', 'user-id'],
  ...['JMSXGroupID', 'JMSXGroupSeq', 'original-destination', 'dead-letter-reason', 'dead-letter-error'],
]);

/** How a property's name is written. */
interface WrittenName {
  readonly header: string;
  /** In `jms-types`. */
  readonly listed: string;
}

const writtenNames = new BoundedCache<WrittenName>();

function needsEscape(name: string): boolean {
  if (obeyedNames.has(name)) return false;
  // Some STOMP libraries trim names, so the broker takes ` user-id` for `user-id`.
  const trimmed = name.trim();
  return trimmed === '' || protocolHeaderNames.has(trimmed) || fieldNames.has(trimmed) || reservedPrefixes.test(name);
}

function writtenNameOf(name: string, properties: PrimitiveMap): WrittenName {
  if (name === 'scheduledJobId')
    return { header: properties.has('AMQ_SCHEDULER_ACTION') ? name : escapePrefix + name, listed: name };
  const known = writtenNames.get(name);
  if (known !== undefined) return known;
  const header = needsEscape(name) ? escapePrefix + name : name;
  const written = { header, listed: name.replace(/[%,=]/g, encodeURIComponent) };
  writtenNames.set(name, written, 2 * (header.length + written.listed.length));
  return written;
}

export function appendProperties(headers: StompHeaders, properties: PrimitiveMap): void {
  let types = '';
  for (const [name, primitive] of properties) {
    const { header, listed } = writtenNameOf(name, properties);
    headers.push([header, formatPrimitive(primitive)]);
    if (primitive.type !== 'string') types += `${types === '' ? '' : ','}${listed}=${primitive.type}`;
  }
  if (types !== '') headers.push(['jms-types', types]);
}

/** A property, and the header that has its value. */
export interface PropertyHeader {
  readonly name: string;
  readonly header: string;
}

type HeaderNames = Pick<ReadonlyMap<string, unknown>, 'keys' | 'has'>;

/** Returns the properties of a message from any sender. */
export function listProperties(headers: HeaderNames): PropertyHeader[] {
  const properties = new Map<string, PropertyHeader>();
  for (const header of headers.keys()) {
    const isEscaped = header.startsWith(escapePrefix);
    if (!isEscaped && (fieldNames.has(header) || reservedPrefixes.test(header))) continue;
    const name = isEscaped ? header.slice(escapePrefix.length) : header;
    if (isEscaped ? isBrokersProperty(name, headers) : properties.has(name)) continue;
    properties.set(name, { name, header });
  }
  return [...properties.values()];
}

/** Reads the values of the listed properties. */
export function readJmsProperties(
  listed: readonly PropertyHeader[],
  headers: Pick<ReadonlyMap<string, string>, 'get'>,
): PrimitiveMap {
  const types = readTypes(headers.get('jms-types'));
  const properties: PrimitiveMap = new Map();
  for (const { name, header } of listed) {
    const text = headers.get(header)!;
    // The translation has added this one, and not the sender.
    if (header === 'duplicate-id' && text.startsWith('ID:')) continue;
    properties.set(name, parsePrimitive(types?.get(name), text));
  }
  return properties;
}

/**
 * Receivers trust these properties, and the broker obeys some of them when a receiver sends the message on. So
 * `jms.NAME`, which restricted users may send, does not stand for them.
 */
function isBrokersProperty(name: string, headers: HeaderNames): boolean {
  return name === 'JMSXUserID' || obeyedNames.has(name) || (name === 'scheduledJobId' && headers.has(name));
}

/** Consecutive messages usually have the same types. */
let lastTypes = { list: '', types: new Map<string, string>() };

function readTypes(list: string | undefined): ReadonlyMap<string, string> | null {
  if (list === undefined) return null;
  if (list === lastTypes.list) return lastTypes.types;
  const types = new Map<string, string>();
  for (const entry of list.split(',')) {
    const [name = '', type = ''] = entry.split('=');
    types.set(name.includes('%') ? decodeEscapes(name) : name, type);
  }
  lastTypes = { list, types };
  return types;
}
