// A canonical name has its virtual host in its kind: `/queue@shop/orders`. The default host has no mark. Patterns match
// kinds exactly, so none reaches into another host. Clients, settings and links use plain names, without a mark.
import { decodeText, encodeText } from '../text.ts';

export const defaultHost = '/';
/** As `host` of a permission, a policy or an exchange: all virtual hosts, the default one included. */
export const everyHost = '*';
const hostNameBytesMax = 255;

/** True if a virtual host can have this name. */
export function isHostName(text: string): boolean {
  const isReserved = text === defaultHost || text === everyHost;
  return !isReserved && /^[^\p{Cc}\p{Cs}]+$/u.test(text) && encodeText(text).length <= hostNameBytesMax;
}

const slash = '/'.charCodeAt(0);
const at = '@'.charCodeAt(0);

/** Returns the index of the `@` that begins the mark; -1: the name has none. */
function markStart(name: string): number {
  if (name.charCodeAt(0) !== slash) return -1;
  for (let i = 1; i < name.length; i++) {
    const code = name.charCodeAt(i);
    if (code === slash) return -1;
    if (code === at) return name.includes('/', i) ? i : -1;
  }
  return -1;
}

export function hasHostMark(name: string): boolean {
  return markStart(name) !== -1;
}

/** Each byte of a special character becomes `_` and two hexadecimal digits, so that the result has no separator or wildcard. */
export function escapeNamePart(text: string): string {
  const escape = (run: string): string =>
    Array.from(encodeText(run), (byte) => `_${byte.toString(16).padStart(2, '0')}`).join('');
  return text.replace(/[^A-Za-z0-9-]+/g, escape);
}

export function unescapeNamePart(escaped: string): string {
  if (!escaped.includes('_')) return escaped;
  return escaped.replace(/(?:_[0-9a-f]{2})+/g, (run) =>
    // The usual run is one colon of a JMS client's id.
    run === '_3a' ? ':' : decodeText(Uint8Array.from(run.slice(1).split('_'), (hex) => Number.parseInt(hex, 16))),
  );
}

export function hostMarkOf(host: string): string {
  return host === defaultHost ? '' : `@${escapeNamePart(host)}`;
}

/** Returns the host of a canonical name or pattern. All parts of a composite have the same one. */
export function hostOf(name: string): string {
  const start = markStart(name);
  if (start === -1) return defaultHost;
  return unescapeNamePart(name.slice(start + 1, name.indexOf('/', start)));
}

function withMark(mark: string, name: string): string {
  const end = name.charCodeAt(0) === slash ? name.indexOf('/', 1) : -1;
  if (end === -1) return name;
  const start = markStart(name);
  return start === -1 && mark === '' ? name : name.slice(0, start === -1 ? end : start) + mark + name.slice(end);
}

function withMarks(mark: string, name: string): string {
  if (!name.includes(',')) return withMark(mark, name);
  return name
    .split(',')
    .map((part) => withMark(mark, part))
    .join(',');
}

/** Returns the canonical name in that host. A mark in `name` is replaced, so the result is never in another host. */
export function inHost(host: string, name: string): string {
  return withMarks(hostMarkOf(host), name);
}

/** Puts a name that is derived from `origin` into the host of `origin`. */
export function inHostOf(origin: string, name: string): string {
  const start = markStart(origin);
  return start === -1 ? name : withMarks(origin.slice(start, origin.indexOf('/', start)), name);
}

/** Returns the name as the clients of its host know it. */
export function plainName(name: string): string {
  return markStart(name) === -1 ? name : withMarks('', name);
}

const markedKinds = /(\/(?:(?:remote-temp-)?(?:queue|topic)|dsub|retained|forward|client|scheduled))(@[\w-]+)(?=\/)/g;

/** Makes the names of that host in a sentence plain. */
export function withPlainNames(host: string, text: string): string {
  if (host === defaultHost) return text;
  const mark = hostMarkOf(host);
  return text.replace(markedKinds, (whole, kind: string, found: string) => (found === mark ? kind : whole));
}

/** Returns what a suggested command needs to work in that host, with a leading blank and quoted for a shell. */
export function hostOption(host: string): string {
  if (host === defaultHost) return '';
  return ` --host ${/^[\w./-]+$/.test(host) ? host : `'${host.replaceAll("'", "'\\''")}'`}`;
}

/** True if an entry of the settings with this `host` applies to the host. */
export function appliesToHost(entry: { readonly host?: string | undefined }, host: string): boolean {
  return entry.host === everyHost || (entry.host ?? defaultHost) === host;
}

/** Compiles the entries of the settings that apply to a host, once for each host that is used. */
export class ByHost<Entry extends { readonly host?: string | undefined }, Compiled> {
  readonly #entries: readonly Entry[];
  readonly #compile: (entries: readonly Entry[], places: readonly number[]) => Compiled;
  /** The indexes of the entries by their `host`. */
  readonly #places = new Map<string, number[]>();
  readonly #compiled = new Map<string, Compiled>();

  /** `compile` also gets the indexes of its entries in the whole list. */
  constructor(entries: readonly Entry[], compile: (entries: readonly Entry[], places: readonly number[]) => Compiled) {
    this.#entries = entries;
    this.#compile = compile;
    for (const [place, { host = defaultHost }] of entries.entries())
      if (this.#places.get(host)?.push(place) === undefined) this.#places.set(host, [place]);
  }

  /** The hosts that the entries name, which may include `everyHost`. */
  get named(): readonly string[] {
    return [...this.#places.keys()];
  }

  of(host: string): Compiled {
    // Hosts without entries of their own share one result.
    const key = this.#places.has(host) ? host : everyHost;
    const compiled = this.#compiled.get(key) ?? this.#compileFor(key);
    this.#compiled.set(key, compiled);
    return compiled;
  }

  #compileFor(host: string): Compiled {
    const places = [...new Set([host, everyHost])].flatMap((one) => this.#places.get(one) ?? []).sort((a, b) => a - b);
    const entries = places.map((place) => this.#entries[place]!);
    return this.#compile(entries, places);
  }
}
