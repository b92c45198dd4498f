import type { StreamLimits, StreamStart } from '@lockstep/core';

import type { FrameError } from '../session/frame-error.ts';
import { headerRule, optionalHeader, readHeaders } from './header-rule.ts';
import type { HeaderSource, HeaderTable } from './header-rule.ts';
import { booleanType, integerType, textType, timeMaxMs } from './header-type.ts';
import type { HeaderType } from './header-type.ts';

const startType: HeaderType<StreamStart> = {
  allowed: 'next, first, last, offset=NUMBER or timestamp=SECONDS',
  parse: (text) => {
    const value = text.trim();
    if (value === 'next' || value === 'first' || value === 'last') return value;
    const [, kind, digits] = /^(offset|timestamp)=(\d{1,20})$/.exec(value) ?? [];
    const number = Math.min(Number(digits), Number.MAX_SAFE_INTEGER);
    return kind === undefined ? undefined : kind === 'offset' ? { offset: number } : { timestamp: number };
  },
};

const dayMs = 86_400_000;
const ageUnitsMs: Readonly<Record<string, number>> = {
  Y: 365 * dayMs,
  M: 30 * dayMs,
  D: dayMs,
  h: 3_600_000,
  m: 60_000,
  s: 1000,
};

export const ageType: HeaderType<number> = {
  allowed: 'a number above 0 with one of the units Y, M, D, h, m and s, such as 7D',
  parse: (text) => {
    const [, digits, unit = ''] = /^(\d{1,10})([YMDhms])$/.exec(text.trim()) ?? [];
    const ms = Number(digits) * (ageUnitsMs[unit] ?? 0);
    return ms > 0 ? Math.min(ms, timeMaxMs) : undefined;
  },
};

export interface ReaderHeaders {
  readonly start: StreamStart | null;
  readonly origin: string;
  readonly filter: string;
  readonly matchesUnfiltered: boolean;
}

/** Headers of a SUBSCRIBE to a stream. */
export const readerHeaders: HeaderTable<ReaderHeaders> = {
  start: optionalHeader(
    'x-stream-offset',
    startType,
    'Where the reader of a [stream](../clients/streams.md) starts; the default is `next`. On a topic, this header makes the subscription a reader.',
  ),
  origin: headerRule(
    'x-stream-origin',
    textType(),
    '',
    'With `offset=N`: the value from the RECEIPT of the subscription that has got this offset. The value names a history of the stream. If the broker has another history, as after a restore, the reader gets a gap. It then starts where the two histories part, or at `first`.',
  ),
  filter: headerRule(
    'x-stream-filter',
    textType(),
    '',
    'Values, separated by commas: receive only messages whose `x-stream-filter-value` is one of them.',
  ),
  matchesUnfiltered: headerRule(
    'x-stream-match-unfiltered',
    booleanType,
    false,
    'With `x-stream-filter`: also receive the messages without `x-stream-filter-value`.',
  ),
};

/** Headers of a SEND or SUBSCRIBE with `x-queue-type:stream`. */
export const streamLimitHeaders: HeaderTable<StreamLimits> = {
  ageMs: headerRule('x-max-age', ageType, 0, 'How long the stream keeps a message, unless its policy has `retainFor`.'),
  bytesMax: headerRule(
    'x-max-length-bytes',
    integerType(0, 999_999_999_999_999),
    0,
    'How many bytes the stream keeps, unless its policy has `retainBytes`.',
  ),
};

export function declaresStream(source: HeaderSource): boolean {
  return source.header('x-queue-type')?.trim().toLowerCase() === 'stream';
}

/** Returns the limits of the stream that the frame declares; null: it declares none. */
export function readStreamDeclaration(source: HeaderSource): StreamLimits | null | FrameError {
  return declaresStream(source) ? readHeaders(source, streamLimitHeaders) : null;
}

/** Adds the condition of `x-stream-filter` to a valid selector. */
export function withStreamFilter(selector: string, { filter, matchesUnfiltered }: ReaderHeaders): string {
  if (filter === '') return selector;
  const values = filter.split(',').map((value) => `'${value.replaceAll("'", "''")}'`);
  const name = '"x-stream-filter-value"';
  const condition = `${name} IN (${values.join(', ')})${matchesUnfiltered ? ` OR ${name} IS NULL` : ''}`;
  return selector === '' ? condition : `(${selector}) AND (${condition})`;
}
