import { isTemporary } from '@lockstep/kernel';

import type { Message, Queues } from './law-check.ts';
import type { Headers } from './run.ts';

/** What a fuzz client knows when it writes a frame. */
export interface Knowledge {
  /** The frames that this connection has received, and those of all connections of its user. */
  readonly ofConnection: readonly Message[];
  readonly ofUser: () => readonly Message[];
  readonly mark: string;
  readonly queues: Queues | null;
}

/**
 * Replaces the placeholders for values that only the run produces:
 * - `{own HEADER K}`, `{seen HEADER K}`: the K-th last value of a header that the connection or its user has received
 * - either with `I D` at its end: a guess, in which the I-th last number of the value is changed by D
 * - `{queue K}`: the name of an existing queue of any host, unless it is a secret
 * - `{mark}`: the mark of the step
 */
export function fillPlaceholders(headers: Headers, known: Knowledge): Headers {
  const fill = (_all: string, words: string): string => {
    const [source, header = '', ...numbers] = words.split(' ');
    if (source === 'mark') return known.mark;
    if (source === 'queue') {
      const names = [...(known.queues?.values() ?? [])].map(({ name }) => name).filter((name) => !isTemporary(name));
      return names.toSorted()[Number(header) % names.length] ?? 'none';
    }
    const [back = 0, place = 0, change = 0] = numbers.map(Number);
    const frames = source === 'own' ? known.ofConnection : known.ofUser();
    const values = frames.flatMap(({ headers }) => headers[header] ?? []);
    return changeNumber(values.at(-1 - (back % values.length)) ?? '0', place, change);
  };
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name, value.replace(/\{((?:own|seen|queue|mark)[^}]*)\}/g, fill)]),
  );
}

function changeNumber(text: string, place: number, change: number): string {
  const numbers = [...text.matchAll(/\b\d+\b/g)];
  const found = numbers.at(-1 - (place % numbers.length));
  if (found === undefined || change === 0) return text;
  const changed = BigInt(found[0]) + BigInt(change);
  return `${text.slice(0, found.index)}${changed}${text.slice(found.index + found[0].length)}`;
}
