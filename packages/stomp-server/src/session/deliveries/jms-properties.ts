// The properties of a message as JMS sees them, for typed selectors (docs/clients/selectors.md, "Typed selectors").
import { readNumber } from '@lockstep/core';
import type { Message } from '@lockstep/core';

import { asBuffer } from '../../codec/bytes.ts';
import { versionOf } from '../../codec/envelope.ts';
import { HeaderSearch } from '../../codec/index.ts';

export type JmsValue = string | number | bigint | boolean | null;

const PREFIX = Buffer.from('jms.');
const TYPES = new HeaderSearch('jms-types');

/** Stored headers that are fields of a JMS message, and not its properties. */
const fieldHeaders = new Set(['type', 'timestamp', 'correlation-id', 'reply-to', 'jms-id', 'jms-types']);

export function headerOf({ headerBlock, envelope }: Message, search: HeaderSearch): string | null {
  return search.valueIn(headerBlock, versionOf(envelope));
}

/** What is known of all properties of the message that was read last. A selector reads several of them in a row. */
let last: { readonly block: Uint8Array; readonly hasPrefixed: boolean; types?: string } | null = null;

/** Returns a function that reads one of the sender's properties, with its declared type. */
export function jmsPropertyReader(name: string): (message: Message) => JmsValue {
  const prefixed = new HeaderSearch(`jms.${name}`);
  const plain = fieldHeaders.has(name) ? null : new HeaderSearch(name);
  const entry = `,${name.replace(/[%,=]/g, encodeURIComponent)}=`;
  return (message) => {
    const block = message.headerBlock;
    if (last?.block !== block) last = { block, hasPrefixed: asBuffer(block).includes(PREFIX) };
    const text = (last.hasPrefixed ? headerOf(message, prefixed) : null) ?? (plain && headerOf(message, plain));
    if (text === null) return null;
    const list = (last.types ??= `,${headerOf(message, TYPES) ?? ''},`);
    const at = list.indexOf(entry);
    return at === -1 ? text : withType(text, list.slice(at + entry.length, list.indexOf(',', at + 1)));
  };
}

/** A program that changes a header can leave `jms-types` as it was. A value that does not fit its type stays a string. */
function withType(text: string, type: string): JmsValue {
  switch (type) {
    case 'boolean':
      return text === 'true' || text === 'false' ? text === 'true' : text;
    case 'byte':
    case 'short':
    case 'int':
    case 'long':
      return readNumber(text) ?? text;
    case 'float':
    case 'double':
      return readFloatingPoint(text, type);
    case 'bytes':
    case 'map':
    case 'list':
    case 'null':
      return null;
    default:
      return text;
  }
}

/** Java widens a float before it compares it with a literal, so the float `0.1` is not equal to `0.1`. */
function readFloatingPoint(text: string, type: 'float' | 'double'): JmsValue {
  if (text === 'NaN') return null;
  if (readNumber(text) === null && text !== 'Infinity' && text !== '-Infinity') return text;
  return type === 'float' ? Math.fround(Number(text)) : Number(text);
}
