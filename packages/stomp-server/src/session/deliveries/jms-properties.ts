// The properties of a message as JMS sees them, for typed selectors (docs/clients/selectors.md, "Typed selectors").
import { readNumber } from '@lockstep/core';
import type { Message } from '@lockstep/core';

import { versionOf } from '../../codec/envelope.ts';
import { HeaderSearch } from '../../codec/index.ts';

export type JmsValue = string | number | bigint | boolean | null;

const TYPES = new HeaderSearch('jms-types');

/** Stored headers that are fields of a JMS message, and not its properties. */
const fieldHeaders = new Set(['type', 'timestamp', 'correlation-id', 'reply-to', 'jms-id', 'jms-types']);

export function headerOf({ headerBlock, envelope }: Message, search: HeaderSearch): string | null {
  return search.valueIn(headerBlock, versionOf(envelope));
}

/** Returns a function that reads one of the sender's properties, with its declared type. */
export function jmsPropertyReader(name: string): (message: Message) => JmsValue {
  const prefixed = new HeaderSearch(`jms.${name}`);
  const plain = fieldHeaders.has(name) ? null : new HeaderSearch(name);
  const entry = `,${name.replace(/[%,=]/g, encodeURIComponent)}=`;
  return (message) => {
    const text = headerOf(message, prefixed) ?? (plain && headerOf(message, plain));
    const types = text === null ? null : headerOf(message, TYPES);
    if (text === null || types === null) return text;
    const list = `,${types},`;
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
