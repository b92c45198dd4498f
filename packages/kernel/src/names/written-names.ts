// The one reading of a name that somebody has written: in a frame, an entry of the settings, a command or a request to
// the admin API. Each caller then decides which kinds and wildcards it accepts.
import { bareName, hasPrefix, kindOf, prefixOf, withDefaultKind } from './destination-name.ts';
import type { DestinationKind } from './destination-name.ts';
import { parseExchangeAddress, patternOfKey, topicOfKey } from './exchange-names.ts';
import type { ExchangeNames } from './exchange-names.ts';
import { resolveAlias } from './foreign-names.ts';

export interface NameReading {
  /** The exchanges of the virtual host. Absent: only RabbitMQ's built-in ones are known. */
  readonly exchanges?: ExchangeNames | undefined;
  /** The kind of a name without a prefix. Default: a queue. */
  readonly unprefixed?: DestinationKind;
  /** Whether wildcards count, as in a SUBSCRIBE. */
  readonly isPattern?: boolean;
}

/** ActiveMQ's options after a name: `?consumer.prefetchSize=1&consumer.priority=3`. Any other `?` is part of the name. */
const options = /\?((?:consumer|producer|jms)\.[^=&?]+=[^&?]*(?:&(?:consumer|producer|jms)\.[^=&?]+=[^&?]*)*)$/;

/**
 * Removes the options, and the blanks around the name. Some clients write `destination: /queue/a`, and STOMP 1.1 and
 * 1.2 count the blank as part of the value.
 */
export function withoutOptions(written: string): string {
  return written.includes('?') ? written.trim().replace(options, '') : written.trim();
}

/** Returns the options of one destination as a query; empty: it has none. */
export function optionsOf(written: string): string {
  return options.exec(written.trim())?.[1] ?? '';
}

/** Returns `/KIND/BARE` for one destination. An unknown prefix stays, so that `kindOf` returns null. */
export function readName(written: string, { exchanges, unprefixed = 'queue', isPattern }: NameReading = {}): string {
  const address = withoutOptions(written);
  const { name: exchangeName = '', key = null } = parseExchangeAddress(address) ?? {};
  const exchange = key === null ? undefined : exchanges?.find(exchangeName);
  if (exchange !== undefined) return (isPattern === true ? patternOfKey : topicOfKey)(exchange, key!);
  const name = withDefaultKind(unprefixed, resolveAlias(address));
  if (isPattern !== true || !name.includes('#')) return name;
  return prefixOf(name) + bareName(name).replace(/(?<=^|\.)#(?=\.|$)/g, '>');
}

/** Splits a list of destinations for `readName`. Later names without a prefix get the kind of the first: `/topic/A,B`. */
export function splitNames(written: string, reading: NameReading = {}): readonly string[] {
  const [first = '', ...others] = written.split(',').map((part) => part.trim());
  const { unprefixed = 'queue' } = reading;
  const kind = unprefixed === 'queue' ? (kindOf(readName(first, reading)) ?? unprefixed) : unprefixed;
  return [
    unprefixed === 'queue' || hasPrefix(first) ? first : withDefaultKind(kind, first),
    ...others.map((part) => withDefaultKind(kind, part)),
  ];
}
