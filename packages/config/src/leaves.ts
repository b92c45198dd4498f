import { z } from 'zod';
import type { Address } from '@lockstep/kernel';

const LOOPBACK = '127.0.0.1';

/**
 * Parses `[HOST:]PORT`, with brackets around an IPv6 host. `*` means all addresses; without a host, the address is on
 * loopback. Returns undefined if it is invalid.
 */
export function parseAddress(given: unknown): Address | undefined {
  if (typeof given === 'number') return parseAddress(String(given));
  if (typeof given !== 'string') return undefined;
  const match = /^(?:(?:\[([0-9A-Fa-f:.%]+)\]|([^\s:[\]/@,]+)):)?(\d{1,5})$/.exec(given.trim());
  if (match === null) return undefined;
  const host = match[1] ?? match[2] ?? LOOPBACK;
  const port = Number(match[3]);
  return port > 65_535 ? undefined : { host: host === '*' ? '0.0.0.0' : host, port };
}

const BYTE_UNITS: ReadonlyMap<string, number> = new Map([
  ['B', 1],
  ['KB', 1000],
  ['MB', 1000 ** 2],
  ['GB', 1000 ** 3],
  ['TB', 1000 ** 4],
  ['KIB', 1024],
  ['MIB', 1024 ** 2],
  ['GIB', 1024 ** 3],
  ['TIB', 1024 ** 4],
]);

const TIME_UNITS: ReadonlyMap<string, number> = new Map([
  ['MS', 1],
  ['S', 1000],
  ['M', 60_000],
  ['H', 3_600_000],
  ['D', 86_400_000],
]);

/** Matches `500.000`, where the point probably separates thousands. */
const PROBABLY_THOUSANDS = /\.\d\d0$/;

/**
 * Parses a number with an optional unit, separated by blanks or not. Returns undefined if the text is invalid or the
 * result is not a safe integer.
 */
function parseQuantity(given: unknown, units: ReadonlyMap<string, number>): number | undefined {
  if (typeof given === 'number') return Number.isSafeInteger(given) && given >= 0 ? given : undefined;
  if (typeof given !== 'string') return undefined;
  const match = /^\s*(\d+(?:\.\d+)?)\s*([A-Za-z]*)\s*$/.exec(given);
  if (match === null || PROBABLY_THOUSANDS.test(match[1] as string)) return undefined;
  const factor = match[2] === '' ? 1 : units.get((match[2] as string).toUpperCase());
  if (factor === undefined) return undefined;
  const value = Number(match[1]) * factor;
  return Number.isSafeInteger(value) ? value : undefined;
}

/** Parses a size in bytes: `65536`, `64KiB`, `1.5 GiB`, `10MB` (decimal). Returns undefined if it is invalid. */
export function parseBytes(given: unknown): number | undefined {
  return parseQuantity(given, BYTE_UNITS);
}

/** Parses a time into milliseconds: `500`, `500ms`, `1s`, `1.5m`, `2h`, `7d`. Returns undefined if it is invalid. */
function parseDuration(given: unknown): number | undefined {
  return parseQuantity(given, TIME_UNITS);
}

/**
 * A key whose value is parsed by `parse`, which returns undefined for an invalid value. `input` is its type in the JSON
 * Schema. `allowed` describes the valid values, in the documentation and (after "must be") in errors.
 */
export function valueKey<T>(
  input: z.ZodType,
  allowed: string,
  description: string,
  parse: (given: unknown) => T | undefined,
): z.ZodType<T> {
  return input
    .transform((given, context): T => {
      const value = parse(given);
      if (value !== undefined) return value;
      context.addIssue({ code: 'custom', message: `must be ${allowed}` });
      return z.NEVER;
    })
    .meta({ description, allowed });
}

export function textKey(allowed: string): z.ZodType<string> {
  return z.string({ error: `must be ${allowed}` });
}

export function textOrNumberKey(allowed: string): z.ZodType {
  return z.union([z.string(), z.number()], { error: `must be ${allowed}` });
}

/** A key whose value is a text for which `isValid` returns true. */
export function matchingKey(
  allowed: string,
  isValid: (text: string) => boolean,
  description: string,
): z.ZodType<string> {
  return valueKey(textKey(allowed), allowed, description, (given) => [String(given)].find(isValid));
}

export const idPattern: RegExp = /^[A-Za-z0-9._-]{1,64}$/;
export const idAllowed = "1 to 64 of the characters A-Z a-z 0-9 '.' '_' '-'";

export function idKey(description: string): z.ZodType<string> {
  return valueKey(textOrNumberKey(idAllowed), idAllowed, description, (given) => {
    const name = String(given);
    return idPattern.test(name) ? name : undefined;
  });
}

export function pathKey(description: string): z.ZodType<string> {
  return matchingKey('a path, absolute or relative to the directory of this file', (path) => path !== '', description);
}

/** A key whose value is any text that is not empty. */
export function wordKey(allowed: string): z.ZodType<string> {
  return valueKey(textOrNumberKey(allowed), allowed, '', (given) => (given === '' ? undefined : String(given)));
}

/** Shorter secrets can be guessed. */
export const secretBytesMin = 16;

export function secretKey(description: string): z.ZodType<string> {
  const allowed = `a text of at least ${secretBytesMin} bytes, such as the output of \`openssl rand -hex 32\``;
  return valueKey(textKey(allowed), allowed, description, (given) => {
    const secret = String(given).trim();
    return Buffer.byteLength(secret) < secretBytesMin ? undefined : secret;
  });
}

const addressAllowed = '[HOST:]PORT, such as 61613, 127.0.0.1:61613 or [::1]:61613; port 0 selects a free port';

export function addressKey(description: string): z.ZodType<Address> {
  return valueKey(textOrNumberKey(addressAllowed), addressAllowed, description, parseAddress);
}

export function reachableAddressKey(description: string): z.ZodType<Address> {
  const allowed = 'HOST:PORT, such as 127.0.0.1:61619, with a port from 1 to 65535';
  return valueKey(textKey(allowed), allowed, description, (given) => {
    const parsed = String(given).includes(':') ? parseAddress(given) : undefined;
    return parsed === undefined || parsed.port === 0 ? undefined : parsed;
  });
}

export function bytesKey(least: string, description: string): z.ZodType<number> {
  const allowed = `a size of at least ${least}, such as 64MiB, or a number of bytes`;
  const leastBytes = parseBytes(least) as number;
  return valueKey(textOrNumberKey(allowed), allowed, description, (given) => {
    const size = parseBytes(given);
    return size === undefined || size < leastBytes ? undefined : size;
  });
}

export function durationKey(least: string, description: string): z.ZodType<number> {
  const allowed = `a time of at least ${least}, such as 5s, or a number of milliseconds`;
  const leastMs = parseDuration(least) as number;
  return valueKey(textOrNumberKey(allowed), allowed, description, (given) => {
    const ms = parseDuration(given);
    return ms === undefined || ms < leastMs ? undefined : ms;
  });
}

/** `zero`: the meaning of 0. */
export function timeKey(zero: string, description: string): z.ZodType<number> {
  const allowed = `a time, such as 500ms or 5m, or a number of milliseconds; 0 means ${zero}`;
  return valueKey(textOrNumberKey(allowed), allowed, description, parseDuration);
}

/** `zero`: the meaning of 0. */
export function wholeNumberKey(zero: string, description: string): z.ZodType<number> {
  const allowed = `a whole number; 0 means ${zero}`;
  return valueKey(textOrNumberKey(allowed), allowed, description, (given) =>
    /^\d{1,9}$/.test(String(given)) ? Number(given) : undefined,
  );
}

export function countKey(description: string): z.ZodType<number> {
  const allowed = 'a whole number of at least 1';
  return valueKey(textOrNumberKey(allowed), allowed, description, (given) => {
    const value = typeof given === 'string' && /^\d+$/.test(given) ? Number(given) : given;
    return Number.isSafeInteger(value) && (value as number) >= 1 ? (value as number) : undefined;
  });
}

export function flagKey(description: string): z.ZodType<boolean> {
  const allowed = 'true or false';
  const input = z.union([z.boolean(), z.enum(['true', 'false'])], { error: `must be ${allowed}` });
  return valueKey(input, allowed, description, (given) => given === true || given === 'true');
}

export function choiceKey<const T extends string>(names: readonly T[], description: string): z.ZodType<T> {
  const allowed = `one of ${names.join(', ')}`;
  return valueKey(z.enum(names, { error: `must be ${allowed}` }), allowed, description, (given) => given as T);
}

/** A map that allows only these keys. */
export function sectionKey<Shape extends z.ZodRawShape>(description: string, shape: Shape): z.ZodObject<Shape> {
  const allowed = `a map with the keys ${Object.keys(shape).join(', ')}`;
  const error = (issue: { readonly code?: string | undefined }): string | undefined =>
    issue.code === 'invalid_type' ? `must be ${allowed}` : undefined;
  return z.strictObject(shape, { error }).meta({ description }) as unknown as z.ZodObject<Shape>;
}

/** A list whose items have the same type. */
export function listKey<Item>(item: z.ZodType<Item>, example: string, description: string): z.ZodType<readonly Item[]> {
  const allowed = `a list, such as ${example}`;
  return z.array(item, { error: `must be ${allowed}` }).meta({ description, allowed });
}
