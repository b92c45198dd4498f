import { quoteForError } from '@lockstep/kernel';
import { FrameError } from '../session/frame-error.ts';
import type { HeaderType } from './header-type.ts';

/** One header of a client's frame: its syntax and meaning. The reference is generated from these rules. */
export interface HeaderRule<Value> {
  /** Aliases. If a frame has several of them, the first in this list applies. */
  readonly names: readonly string[];
  readonly type: HeaderType<Value>;
  /** The value that applies if the header is absent. */
  readonly absent: Value;
  /** For the reference: Markdown. */
  readonly meaning: string;
}

/** A frame's header rules, keyed by the name of the parsed value. */
export type HeaderTable<Values> = { readonly [Key in keyof Values]: HeaderRule<Values[Key]> };

/** Provides headers: a frame, or a frame whose destination contains further options. */
export interface HeaderSource {
  readonly command: string;
  header(name: string): string | undefined;
}

export function headerRule<Value>(
  names: string | readonly string[],
  type: HeaderType<Value>,
  absent: NoInfer<Value>,
  meaning: string,
): HeaderRule<Value> {
  return { names: typeof names === 'string' ? [names] : names, type, absent, meaning };
}

/** A header whose absence is distinct from all values and is represented by `null`. */
export function optionalHeader<Value>(
  names: string | readonly string[],
  type: HeaderType<Value>,
  meaning: string,
): HeaderRule<Value | null> {
  return headerRule<Value | null>(names, type, null, meaning);
}

/**
 * Parses all headers of the table, or returns the reason to refuse the frame. An empty value counts as an absent
 * header.
 */
export function readHeaders<Values extends object>(
  source: HeaderSource,
  table: HeaderTable<Values>,
): Values | FrameError {
  const values: Record<string, unknown> = {};
  for (const key in table) {
    const value = readHeader(source, table[key]);
    if (value instanceof FrameError) return value;
    values[key] = value;
  }
  return values as Values;
}

/** Like `readHeaders`, for one header. */
export function readHeader<Value>(
  source: HeaderSource,
  { names, type, absent }: HeaderRule<Value>,
): Value | FrameError {
  for (const name of names) {
    const text = source.header(name);
    if (text === undefined || text === '') continue;
    const value = type.parse(text);
    return value === undefined ? badValue(source.command, name, text, type.allowed) : value;
  }
  return absent;
}

function badValue(command: string, name: string, value: string, allowed: string): FrameError {
  return new FrameError({
    code: 'invalid-frame',
    message: `${command}: bad ${name}: ${quoteForError(value)}`,
    hint: `${name} must be ${allowed}.`,
  });
}
