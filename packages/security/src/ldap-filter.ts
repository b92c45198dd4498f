/** An element in BER, as LDAP sends it (RFC 4511 §4.5.1). */
export interface BerElement {
  readonly tag: number;
  readonly content: Buffer;
}

const operatorTags: Readonly<Record<string, number>> = { '&': 0xa0, '|': 0xa1, '!': 0xa2 };
const comparisonTags: Readonly<Record<string, number>> = { '': 0xa3, '>': 0xa5, '<': 0xa6, '~': 0xa8 };
const octetString = 0x04;
const depthMax = 100;

const name = String.raw`(?:\w[\w-]*|\d+(?:\.\d+)+)`;
const attribute = String.raw`${name}(?:;[\w-]+)*`;
const comparisonPattern = new RegExp(`^(${attribute})([<>~]?)$`);
const extensiblePattern = new RegExp(`^(${attribute})?(:dn)?(?::(${name}))?:$`, 'i');

/**
 * Encodes a search filter (RFC 4515); null if the text is not a valid filter. Like `ldapsearch`, it accepts white space
 * between the parts. The parser of ldapts does not, and it reads `\c3\bc` as two characters instead of two bytes.
 */
export function encodeFilter(text: string): BerElement | null {
  // A value cannot contain a parenthesis, so each token is an opening with its operator, a closing, or an assertion.
  const tokenPattern = /[ \t\r\n]*(?:\([ \t\r\n]*(?:([&|!])|([^()=]*)=([^()]*)\))|\))/y;
  const open: { readonly operator: string; readonly filters: BerElement[] }[] = [];
  for (let token = tokenPattern.exec(text); token !== null; token = tokenPattern.exec(text)) {
    const [, operator, left, value = ''] = token;
    if (operator !== undefined) {
      if (open.push({ operator, filters: [] }) > depthMax) return null;
      continue;
    }
    const filter = left === undefined ? encodeCombination(open.pop()) : encodeAssertion(left, value);
    if (filter === null) return null;
    const outer = open.at(-1);
    if (outer === undefined) return text.slice(tokenPattern.lastIndex).trim() === '' ? filter : null;
    outer.filters.push(filter);
  }
  return null;
}

/** Returns the text with which a filter matches exactly this value. */
export function escapeFilterValue(value: string | Buffer): string {
  if (typeof value !== 'string') return value.toString('hex').replace(/../g, '\\$&');
  return value.replace(/[*()\\\0]/g, (character) => escapeFilterValue(Buffer.from(character)));
}

function encodeCombination(open: { operator: string; filters: readonly BerElement[] } | undefined): BerElement | null {
  if (open === undefined || (open.operator === '!' && open.filters.length !== 1)) return null;
  return sequence(operatorTags[open.operator]!, open.filters);
}

/** `left` is the text before the equals sign. */
function encodeAssertion(left: string, value: string): BerElement | null {
  if (/\\(?![\da-f]{2})|\0|\*\*/i.test(value)) return null;
  const [, type, comparison = ''] = comparisonPattern.exec(left) ?? [];
  if (value.includes('*')) return type === undefined || comparison !== '' ? null : encodeWildcards(type, value);
  if (type !== undefined) {
    return sequence(comparisonTags[comparison]!, [text(octetString, type), text(octetString, value)]);
  }
  const [, matchedType, inDn, rule] = extensiblePattern.exec(left) ?? [];
  if (matchedType === undefined && rule === undefined) return null;
  return sequence(0xa9, [
    rule === undefined ? null : text(0x81, rule),
    matchedType === undefined ? null : text(0x82, matchedType),
    text(0x83, value),
    inDn === undefined ? null : { tag: 0x84, content: Buffer.of(0xff) },
  ]);
}

function encodeWildcards(type: string, value: string): BerElement {
  if (value === '*') return text(0x87, type);
  const parts = value.split('*');
  const tagAt = (index: number): number => (index === 0 ? 0x80 : index < parts.length - 1 ? 0x81 : 0x82);
  const substrings = parts.map((part, index) => (part === '' ? null : text(tagAt(index), part)));
  return sequence(0xa4, [text(octetString, type), sequence(0x30, substrings)]);
}

/** Each escape stands for one byte. */
function text(tag: number, escaped: string): BerElement {
  const parts = escaped.split(/\\(..)/).map((part, index) => Buffer.from(part, index % 2 === 0 ? 'utf8' : 'hex'));
  return { tag, content: Buffer.concat(parts) };
}

function sequence(tag: number, elements: readonly (BerElement | null)[]): BerElement {
  const parts = elements.flatMap((element) => (element === null ? [] : [headOf(element), element.content]));
  return { tag, content: Buffer.concat(parts) };
}

function headOf({ tag, content: { length } }: BerElement): Buffer {
  if (length < 0x80) return Buffer.of(tag, length);
  const bytes: number[] = [];
  for (let rest = length; rest > 0; rest >>>= 8) bytes.unshift(rest & 0xff);
  return Buffer.of(tag, 0x80 | bytes.length, ...bytes);
}
