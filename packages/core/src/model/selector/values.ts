// Comparison rules (docs/clients/selectors.md, "Type conversion"). STOMP headers are strings, so a string is parsed as
// a number or boolean where one is needed.
import { compareNumbers, readNumber } from './numbers.ts';
import type { CompareOperator } from './expression.ts';
import type { SelectorNumber } from './numbers.ts';

/**
 * The properties of a message. Strings are unchanged; null is unknown. Numbers that are not finite count as unknown.
 */
export interface PropertySource {
  /** `isTyped`: a typed selector asks, which sees the properties and types of JMS. */
  property(name: string, isTyped?: boolean): Value;
}

export type Value = string | SelectorNumber | boolean | null;

/** Three-valued logic (JMS 2.0 §3.8.1.2), the result of a condition. */
export type Truth = 0 | 1 | 2;
export const truthFalse = 0;
export const truthTrue = 1;
export const truthUnknown = 2;

export function truthOf(holds: boolean): Truth {
  return holds ? truthTrue : truthFalse;
}

export function negateTruth(truth: Truth): Truth {
  return truth === truthUnknown ? truthUnknown : truth === truthTrue ? truthFalse : truthTrue;
}

/** Returns the value as a number, parsing a string if necessary; null: it is not a number. */
export function numberOf(value: Value): SelectorNumber | null {
  if (typeof value === 'string') return readNumber(value);
  return typeof value === 'boolean' ? null : value;
}

/** Parses `true` and `false` in any case, as ActiveMQ does; null: the text is neither. */
export function booleanOf(text: string): boolean | null {
  if (text.length === 4 && text.toLowerCase() === 'true') return true;
  if (text.length === 5 && text.toLowerCase() === 'false') return false;
  return null;
}

/**
 * Converts a value to the result of a condition: true for a true boolean or text, unknown for null, and false for
 * everything else.
 */
export function castToTruth(value: Value): Truth {
  if (value === null) return truthUnknown;
  return truthOf(value === true || (typeof value === 'string' && booleanOf(value) === true));
}

/**
 * Evaluates `left = right`. Values of different types that can't be converted to one type are not equal, so `<>` is
 * true for them.
 */
export function equal(left: Value, right: Value): Truth {
  if (left === null || right === null) return truthUnknown;
  if (typeof left === 'string' && typeof right === 'string') return truthOf(left === right);
  if (typeof left === 'boolean' || typeof right === 'boolean') {
    const leftTruth = typeof left === 'string' ? booleanOf(left) : left;
    const rightTruth = typeof right === 'string' ? booleanOf(right) : right;
    return truthOf(leftTruth === rightTruth);
  }
  const leftNumber = numberOf(left);
  const rightNumber = numberOf(right);
  return truthOf(leftNumber !== null && rightNumber !== null && compareNumbers(leftNumber, rightNumber) === 0);
}

/**
 * Evaluates `<`, `<=`, `>` and `>=`. Two strings are compared by UTF-16 code units, as in ActiveMQ. Values without an
 * order give false.
 */
export function ordered(operator: CompareOperator, left: Value, right: Value): Truth {
  if (left === null || right === null) return truthUnknown;
  if (typeof left === 'boolean' || typeof right === 'boolean') return truthFalse;
  if (typeof left === 'string' && typeof right === 'string') {
    return holds(operator, left < right ? -1 : left > right ? 1 : 0);
  }
  const leftNumber = numberOf(left);
  const rightNumber = numberOf(right);
  if (leftNumber === null || rightNumber === null) return truthFalse;
  return holds(operator, compareNumbers(leftNumber, rightNumber));
}

function holds(operator: CompareOperator, order: number): Truth {
  switch (operator) {
    case '=':
      return truthOf(order === 0);
    case '<>':
      return truthOf(order !== 0);
    case '<':
      return truthOf(order < 0);
    case '<=':
      return truthOf(order <= 0);
    case '>':
      return truthOf(order > 0);
    case '>=':
      return truthOf(order >= 0);
  }
}

export function compareValues(operator: CompareOperator, left: Value, right: Value): Truth {
  if (operator === '=') return equal(left, right);
  if (operator === '<>') return negateTruth(equal(left, right));
  return ordered(operator, left, right);
}

/** How values of different types meet. */
export interface Conversions {
  /** False: a string is never read as a number or a boolean. */
  readonly parsesStrings: boolean;
  numberOf(this: void, value: Value): SelectorNumber | null;
  castToTruth(this: void, value: Value): Truth;
  compare(this: void, operator: CompareOperator, left: Value, right: Value): Truth;
}

export const lenientConversions: Conversions = { parsesStrings: true, numberOf, castToTruth, compare: compareValues };

/** JMS 2.0 §3.8.1.1: only like types compare. As in ActiveMQ, others are not equal, so `<>` is true for them. */
export const strictConversions: Conversions = {
  parsesStrings: false,
  numberOf: (value) => (typeof value === 'string' ? null : numberOf(value)),
  castToTruth: (value) => (value === null ? truthUnknown : truthOf(value === true)),
  compare(operator, left, right) {
    const isUnlike = left !== null && right !== null && (typeof left === 'string') !== (typeof right === 'string');
    return isUnlike ? truthOf(operator === '<>') : compareValues(operator, left, right);
  },
};
