// The value of a typed property as the text of a header. Numbers are written as Java prints them, and bytes in Base64.
import { isNestedValue } from '../codec/primitive-map.ts';
import type { Primitive } from '../codec/primitive-map.ts';

const integerBounds = { byte: 2 ** 7, short: 2 ** 15, int: 2 ** 31 } as const;
const wholeNumber = /^-?\d{1,19}$/;
const decimalNumber = /^(?:NaN|-?Infinity|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
/** So many digits tell any two floats apart. */
const floatDigitsMax = 9;

export function formatPrimitive({ type, value }: Primitive): string {
  switch (type) {
    case 'null':
      return '';
    case 'float':
      return formatDecimal(shortestFloat(value));
    case 'double':
      return formatDecimal(value);
    case 'bytes':
    case 'map':
    case 'list':
      return value.toString('base64');
    case 'boolean':
    case 'byte':
    case 'short':
    case 'int':
    case 'long':
    case 'char':
    case 'string':
      return String(value);
  }
}

/** The number with the fewest digits that gives the same float: 0.1 for 0.10000000149011612. */
function shortestFloat(value: number): number {
  for (let digits = 2; value !== 0 && digits <= floatDigitsMax; digits++) {
    const rounded = Number(value.toPrecision(digits));
    if (Math.fround(rounded) === value) return rounded;
  }
  return value;
}

/** Like Java's `Double.toString`: `5.0`, `0.001`, `1.0E7`. */
function formatDecimal(value: number): string {
  if (!Number.isFinite(value)) return String(value);
  if (value === 0) return Object.is(value, -0) ? '-0.0' : '0.0';
  const withPoint = (digits: string): string => (digits.includes('.') ? digits : `${digits}.0`);
  if (Math.abs(value) >= 1e-3 && Math.abs(value) < 1e7) return withPoint(String(value));
  const [digits, exponent] = value.toExponential().split('e');
  return `${withPoint(digits!)}E${Number(exponent)}`;
}

/**
 * The reverse of `formatPrimitive`. A text that is no value of the type stays a string, because a STOMP client may have
 * changed the header and passed its old type on.
 */
export function parsePrimitive(type: string | undefined, text: string): Primitive {
  return (type === undefined ? null : parseTyped(type, text)) ?? { type: 'string', value: text };
}

function parseTyped(type: string, text: string): Primitive | null {
  switch (type) {
    case 'null':
      return text === '' ? { type, value: null } : null;
    case 'boolean':
      return text === 'true' || text === 'false' ? { type, value: text === 'true' } : null;
    case 'char':
      return text.length === 1 ? { type, value: text } : null;
    case 'byte':
    case 'short':
    case 'int': {
      const value = wholeNumber.test(text) ? Number(text) : NaN;
      return value >= -integerBounds[type] && value < integerBounds[type] ? { type, value } : null;
    }
    case 'long': {
      const value = wholeNumber.test(text) ? BigInt(text) : null;
      return value !== null && BigInt.asIntN(64, value) === value ? { type, value } : null;
    }
    case 'float':
    case 'double':
      return decimalNumber.test(text) ? { type, value: Number(text) } : null;
    case 'bytes':
    case 'map':
    case 'list': {
      const value = Buffer.from(text, 'base64');
      const isValid = value.toString('base64') === text && (type === 'bytes' || isNestedValue(type, value));
      return isValid ? { type, value } : null;
    }
    default:
      return null;
  }
}
