// JMX names a bean by a domain and keys in any order: `org.apache.activemq:type=Broker,brokerName=localhost`.

export interface ObjectName {
  readonly domain: string;
  /** In the order in which they are written. */
  readonly keys: ReadonlyMap<string, string>;
  /** The list of keys has a `*`, which stands for any further keys. */
  readonly allowsOtherKeys: boolean;
}

const wildcard = /[*?]/;

/** Null: the text is malformed. A value may be in quotes, which then belong to it. */
export function parseObjectName(text: string): ObjectName | null {
  const colon = text.indexOf(':');
  if (colon < 0) return null;
  const keys = new Map<string, string>();
  let allowsOtherKeys = false;
  const part = /(?:\*|([^,=:*?]+)=("(?:[^"\\]|\\.)*"|[^,=:"]*))(?:,(?!$)|$)/y;
  part.lastIndex = colon + 1;
  do {
    const [whole, key, value = ''] = part.exec(text) ?? [];
    if (whole === undefined || (key !== undefined && keys.has(key))) return null;
    if (key === undefined) allowsOtherKeys = true;
    else keys.set(key, value);
  } while (part.lastIndex < text.length);
  return { domain: text.slice(0, colon), keys, allowsOtherKeys };
}

/** The canonical form has the keys in alphabetical order. */
export function formatObjectName({ domain, keys, allowsOtherKeys }: ObjectName, isCanonical: boolean = true): string {
  const names = isCanonical ? [...keys.keys()].sort() : [...keys.keys()];
  const parts = names.map((key) => `${key}=${keys.get(key)}`);
  return `${domain}:${(allowsOtherKeys ? [...parts, '*'] : parts).join(',')}`;
}

export function hasGlob(text: string): boolean {
  return wildcard.test(text);
}

export function isNamePattern({ domain, keys, allowsOtherKeys }: ObjectName): boolean {
  return allowsOtherKeys || hasGlob(domain) || [...keys.values()].some(hasGlob);
}

/**
 * Whether the name selects a bean with these keys. A value of null is not known yet, so the answer then says whether
 * such a bean can be selected.
 */
export function selects(name: ObjectName, domain: string, keys: ReadonlyMap<string, string | null>): boolean {
  if (!matchesGlob(name.domain, domain) || (!name.allowsOtherKeys && name.keys.size !== keys.size)) return false;
  for (const [key, glob] of name.keys) {
    const value = keys.get(key);
    if (value === undefined || (value !== null && !matchesGlob(glob, value))) return false;
  }
  return true;
}

/** `*` stands for any text, and `?` for one character. A regular expression with many `*` could take minutes. */
export function matchesGlob(glob: string, text: string): boolean {
  let inGlob = 0;
  // The place after the latest `*`, and the place in the text up to which that `*` reaches.
  let afterStar = -1;
  let starEnd = 0;
  for (let inText = 0; inText < text.length;) {
    if (glob[inGlob] === '*') {
      afterStar = ++inGlob;
      starEnd = inText;
    } else if (glob[inGlob] === '?' || glob[inGlob] === text[inText]) {
      inGlob++;
      inText++;
    } else if (afterStar < 0) return false;
    else {
      inGlob = afterStar;
      inText = ++starEnd;
    }
  }
  while (glob[inGlob] === '*') inGlob++;
  return inGlob === glob.length;
}

const escapes: Readonly<Record<string, string>> = { '?': '&qe;', '=': '&amp;', '*': '&ast;' };

/** Writes a name as ActiveMQ does in the value of a key. Different names can have the same result. */
export function toKeyValue(name: string): string {
  return name.replace(/[:,'"?=*]/g, (special) => escapes[special] ?? '_');
}

/** The start that all names have whose `toKeyValue` matches the glob. */
export function literalStartOf(glob: string): string {
  return /^[^_&*?]*/.exec(glob)![0];
}
