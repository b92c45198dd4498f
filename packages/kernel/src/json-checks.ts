import type { NodeId } from './ids.ts';

/**
 * Checks of the JSON that nodes exchange. They neither copy nor change a value, and they accept further fields, which a
 * newer version may add.
 */
export type JsonCheck<Value> = (json: unknown) => json is Value;

type FieldChecks<Value> = { readonly [Key in keyof Value]-?: JsonCheck<Value[Key]> };

/** Returns null if the text is not JSON. */
export function parseJsonOrNull(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

export function isText(json: unknown): json is string {
  return typeof json === 'string';
}

export function isFlag(json: unknown): json is boolean {
  return typeof json === 'boolean';
}

export function isNumber(json: unknown): json is number {
  return typeof json === 'number';
}

/** A safe integer from 0 on. */
export function isCount(json: unknown): json is number {
  return isNumber(json) && Number.isSafeInteger(json) && json >= 0;
}

export function isObject(json: unknown): json is Readonly<Record<string, unknown>> {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

export function isNodeId(json: unknown): json is NodeId {
  return isText(json) && json !== '';
}

export function exactly<const Value extends string | boolean>(value: Value): JsonCheck<Value> {
  return (json): json is Value => json === value;
}

export function either<One, Other>(isFirst: JsonCheck<One>, isSecond: JsonCheck<Other>): JsonCheck<One | Other> {
  return (json) => isFirst(json) || isSecond(json);
}

export function orNull<Value>(check: JsonCheck<Value>): JsonCheck<Value | null> {
  return (json): json is Value | null => json === null || check(json);
}

export function orAbsent<Value>(check: JsonCheck<Value>): JsonCheck<Value | undefined> {
  return (json): json is Value | undefined => json === undefined || check(json);
}

export function arrayOf<Item>(isItem: JsonCheck<Item>): JsonCheck<readonly Item[]> {
  return (json): json is readonly Item[] => Array.isArray(json) && json.every((item) => isItem(item));
}

/** Checks all fields of the type. The compiler asks for a check when the type gets another field. */
export function withFields<Value>(checks: FieldChecks<Value>): JsonCheck<Value> {
  return withSomeFields<Value>(checks);
}

/** Checks only these fields. The receiver must not rely on the others, which it passes on or compares. */
export function withSomeFields<Value>(checks: Partial<FieldChecks<Value>>): JsonCheck<Value> {
  const fields = Object.entries(checks).map(([key, check]) => ({ key, check: check as JsonCheck<unknown> }));
  return (json): json is Value => isObject(json) && fields.every(({ key, check }) => check(json[key]));
}
