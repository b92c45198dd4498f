// Numbers in selectors (JMS 2.0 §3.8.1.1: exact ones have the range of Java's long, approximate ones that of double).

/**
 * A number in a selector's calculations. Integers within 64 bits are exact: a JavaScript number if it can represent
 * them exactly, otherwise a bigint. All other numbers are finite doubles.
 */
export type SelectorNumber = number | bigint;

const longMax = 2n ** 63n - 1n;
const longMin = -(2n ** 63n);
/** Integers with up to this many digits are always safe integers. */
const safeDigits = 15;
/** Integers with more digits never fit into 64 bits. */
const longDigits = 19;

/**
 * Maximum length of a text that counts as a number, in UTF-16 code units. A double needs no more, and each comparison
 * parses the text again.
 */
const lengthMax = 400;

const minusCode = 0x2d;
const plusCode = 0x2b;
const dotCode = 0x2e;
const zeroCode = 0x30;
const nineCode = 0x39;

/** Returns an exact integer in its canonical form; beyond 64 bits it becomes a double. */
export function exactInteger(value: bigint): SelectorNumber | null {
  if (value > longMax || value < longMin) return finite(Number(value));
  const small = Number(value);
  return Number.isSafeInteger(small) ? small : value;
}

function finite(value: number): number | null {
  return Number.isFinite(value) ? value : null;
}

/**
 * Parses a decimal number with optional blanks around it: `7`, `-7.5`, `+.5`, `5.`, `1e-3`. Null: the text is not a
 * number, such as `0x10`, `1d`, `NaN`, a value beyond a double, or more than 400 characters.
 */
export function readNumber(text: string): SelectorNumber | null {
  let at = 0;
  let end = text.length;
  if (end > lengthMax) return null;
  while (at < end && isBlank(text.charCodeAt(at))) at++;
  while (end > at && isBlank(text.charCodeAt(end - 1))) end--;
  const from = at;
  const sign = at < end ? text.charCodeAt(at) : 0;
  if (sign === minusCode || sign === plusCode) at++;
  const digits = at;
  let value = 0;
  while (at < end) {
    const digit = text.charCodeAt(at) - zeroCode;
    if (digit < 0 || digit > 9) break;
    value = value * 10 + digit;
    at++;
  }
  if (at < end) return readDecimal(text, from, digits, at, end, value);
  if (at === digits) return null;
  if (at - digits <= safeDigits) return sign === minusCode ? 0 - value : value;
  return readLong(text, digits, end, sign === minusCode);
}

/** Parses digits that may exceed a safe integer. */
function readLong(text: string, digits: number, end: number, negative: boolean): SelectorNumber | null {
  let at = digits;
  while (at < end && text.charCodeAt(at) === zeroCode) at++;
  if (at === end) return 0;
  // The number exceeds 64 bits.
  if (end - at > longDigits) return finite(negative ? -Number(text.slice(at, end)) : Number(text.slice(at, end)));
  const value = BigInt(text.slice(at, end));
  return exactInteger(negative ? -value : value);
}

/** Parses a number with a possible fraction or exponent at `at`. The digits before it have the value `whole`. */
function readDecimal(
  text: string,
  from: number,
  digits: number,
  at: number,
  end: number,
  whole: number,
): number | null {
  let next = at;
  let count = at - digits;
  let mantissa = whole;
  let fraction = 0;
  if (text.charCodeAt(next) === dotCode) {
    for (next++; next < end && isDigit(text.charCodeAt(next)); next++) {
      mantissa = mantissa * 10 + text.charCodeAt(next) - zeroCode;
      fraction++;
    }
    count += fraction;
  }
  if (count === 0) return null;
  if (next === end && count <= safeDigits) {
    // Both operands are exact, so the quotient is rounded once, like the result of Number(text) (Clinger 1990).
    const value = mantissa / 10 ** fraction;
    return text.charCodeAt(from) === minusCode ? 0 - value : value;
  }
  if (next < end && (text[next] === 'e' || text[next] === 'E')) {
    next++;
    const sign = next < end ? text.charCodeAt(next) : 0;
    if (sign === minusCode || sign === plusCode) next++;
    if (next === end) return null;
    while (next < end && isDigit(text.charCodeAt(next))) next++;
  }
  if (next < end) return null;
  const value = Number(text.slice(from, end));
  // Avoids a negative zero for '-0e5'.
  return value === 0 ? 0 : finite(value);
}

function isBlank(unit: number): boolean {
  return unit === 0x20 || unit === 0x09;
}

function isDigit(unit: number): boolean {
  return unit >= zeroCode && unit <= nineCode;
}

/** Returns a value below, equal to or above 0. The comparison is exact for all kinds of numbers. */
export function compareNumbers(left: SelectorNumber, right: SelectorNumber): number {
  if (left < right) return -1;
  return left > right ? 1 : 0;
}

/** Returns a key that is identical for equal numbers, for use in sets. */
export function numberKey(value: SelectorNumber): SelectorNumber {
  if (typeof value === 'bigint' || !Number.isInteger(value)) return value;
  return Number.isSafeInteger(value) ? value + 0 : BigInt(value);
}

export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%';

/**
 * Calculates `+`, `-`, `*` and `%` exactly for exact integers; results beyond 64 bits become doubles and never wrap
 * around. `/` uses doubles as in ActiveMQ: 7 / 2 is 3.5. Null (unknown): a division by zero or a result beyond a
 * double.
 */
export function calculate(
  operator: ArithmeticOperator,
  left: SelectorNumber,
  right: SelectorNumber,
): SelectorNumber | null {
  if ((operator === '/' || operator === '%') && compareNumbers(right, 0) === 0) return null;
  if (operator === '/') return finite(Number(left) / Number(right));
  const rough = calculateDouble(operator, Number(left), Number(right));
  const bothSmall = Number.isSafeInteger(left) && Number.isSafeInteger(right);
  if (bothSmall && Number.isSafeInteger(rough)) return rough;
  if (!isExact(left) || !isExact(right)) return finite(rough);
  return exactInteger(calculateExact(operator, BigInt(left), BigInt(right)));
}

export function negated(value: SelectorNumber): SelectorNumber | null {
  return typeof value === 'number' ? 0 - value : exactInteger(-value);
}

function isExact(value: SelectorNumber): boolean {
  return typeof value === 'bigint' || Number.isSafeInteger(value);
}

type IntegerOperator = Exclude<ArithmeticOperator, '/'>;

function calculateDouble(operator: IntegerOperator, left: number, right: number): number {
  switch (operator) {
    case '+':
      return left + right;
    case '-':
      return left - right;
    case '*':
      return left * right;
    case '%':
      return left % right;
  }
}

function calculateExact(operator: IntegerOperator, left: bigint, right: bigint): bigint {
  switch (operator) {
    case '+':
      return left + right;
    case '-':
      return left - right;
    case '*':
      return left * right;
    case '%':
      return left % right;
  }
}
