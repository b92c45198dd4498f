import { destinationKey, user } from '@lockstep/config';
import type { ConfiguredListenerKind, TlsValues } from '@lockstep/config';
import { queueNamed } from '@lockstep/kernel';
import type { ExchangeEntry } from '@lockstep/kernel';

import { isPattern } from './patterns.ts';
import { formatKeys } from './report.ts';
import type { Report, Verdict } from './report.ts';

/** The group that administers the whole broker. */
export const ADMIN_GROUP = 'lockstep-admins';
/** The group that sees the whole broker, but no messages. */
export const WATCH_GROUP = 'lockstep-watchers';
/** The user in the node's file who applies the settings. */
export const ADMIN_USER = 'lockstep-admin';

/**
 * The name of the link that fetches the old broker's messages. It is also the name of the secret with that link's
 * passcode. If each virtual host has its own link, all these links share the secret.
 */
export const MOVE_LINK = 'old';

export const mebibyte: number = 1024 * 1024;
const bodyBytesMax = 128 * mebibyte;
const defaultTransactionBytes = 32 * mebibyte;

export interface ConvertedListener {
  readonly kind: ConfiguredListenerKind;
  readonly host: string;
  readonly port: number;
  readonly clientCertificates?: 'optional' | 'required' | undefined;
  readonly proxyProtocol?: true | undefined;
  readonly detectOpenWire?: true | undefined;
}

export interface User {
  readonly name: string;
  readonly groups: readonly string[];
  readonly plainPassword?: string | undefined;
  readonly hash?: string | undefined;
}

/** The lists of an entry of `permissions`. */
export type Grant = Partial<Record<'read' | 'write' | 'create' | 'admin', readonly string[]>>;

export interface ConvertedAccess {
  readonly users: readonly User[];
  /** Without the administrators' rights. */
  readonly permissions: readonly (Grant & { readonly match: string })[];
  /** Whether clients without a login are admitted. */
  readonly anonymous: boolean;
  /** Whether the old broker has advisories, which `permissions` then cover. */
  readonly hasAdvisories?: boolean;
}

/** The keys of an entry of `destinations`, without `match`. */
export type ConvertedPolicy = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

export interface ConvertedLink {
  readonly name: string;
  readonly peer: 'activemq' | 'stomp';
  readonly uri: string;
  readonly login?: string | undefined;
  readonly [key: string]: unknown;
}

/** One of several virtual hosts of a broker, or its default host. */
export interface ConvertedHost {
  /** `/` for the default host. */
  readonly name: string;
  /** The groups that may connect to it. */
  readonly groups: readonly string[];
  /** The groups that see its destinations, but not those of other hosts. */
  readonly watchers: readonly string[];
  readonly maxConnections: number | undefined;
  readonly content: ConvertedBroker;
}

/** One logical broker as it results from the input. */
export interface ConvertedBroker {
  name: string;
  listeners: ConvertedListener[];
  /** Absent if the listeners with TLS stay disabled until the operator has prepared their files. */
  tls?: TlsValues | undefined;
  /** The files that the disabled listeners with TLS will use once the operator enables them. */
  laterTls?: TlsValues | undefined;
  adminPort?: number | undefined;
  limits: Record<string, string | number>;
  journal: Record<string, string | number>;
  log: Record<string, string>;
  /** Null if the old broker admits everybody. */
  access: ConvertedAccess | null;
  xaRecovery?: { readonly groups: readonly string[] };
  populateJMSXUserID?: true | undefined;
  destinations: readonly (ConvertedPolicy & { readonly match: string })[];
  /** The entries of `destinations` with `topics`, one for each queue and selector. */
  collectors: Map<string, { readonly match: string; readonly topics: string[]; readonly selector: string | undefined }>;
  exchanges?: readonly ExchangeEntry[] | undefined;
  hosts?: readonly string[] | undefined;
  /** If present, these hosts have the permissions, policies, exchanges and links. */
  virtualHosts?: readonly ConvertedHost[] | undefined;
  /** The link that fetches the old broker's messages. */
  move?: ConvertedLink | undefined;
  /**
   * The old broker's links to other brokers. They are written as comments, because the old broker keeps running them
   * until its messages have moved to Lockstep.
   */
  laterLinks: ConvertedLink[];
}

export function newBroker(): ConvertedBroker {
  const sections = { limits: {}, journal: {}, log: {} };
  return {
    name: 'lockstep',
    listeners: [],
    ...sections,
    access: null,
    destinations: [],
    collectors: new Map(),
    laterLinks: [],
  };
}

/** Returns the links that fetch the old broker's messages. */
export function movesOf(broker: ConvertedBroker): readonly ConvertedLink[] {
  return (broker.virtualHosts?.map(({ content }) => content) ?? [broker]).flatMap(({ move }) => move ?? []);
}

export function hasTls({ kind }: ConvertedListener): boolean {
  return kind === 'stomps' || kind === 'wss' || kind === 'openwires';
}

/** Whether the listener serves only JMS clients. */
export function isForJms({ kind }: ConvertedListener): boolean {
  return kind === 'openwire' || kind === 'openwires';
}

export function servesJms({ listeners }: ConvertedBroker): boolean {
  return listeners.some((listener) => isForJms(listener) || listener.detectOpenWire === true);
}

export function formatListener({ kind, host, port, detectOpenWire }: ConvertedListener): object {
  return { [kind]: `${host.includes(':') ? `[${host}]` : host}:${port}`, detectOpenWire };
}

/** Adds a listener unless its port is taken. */
export function addListener(broker: ConvertedBroker, listener: ConvertedListener): Verdict {
  const { host, port, kind } = listener;
  const isWildcard = (name: string): boolean => name === '0.0.0.0' || name === '::';
  const other = broker.listeners.find(
    (one) => port !== 0 && one.port === port && (one.host === host || isWildcard(one.host) || isWildcard(host)),
  );
  if (other !== undefined) {
    const taken = `The listener ${formatKeys(formatListener(other))} has this port.`;
    return other.kind === kind
      ? ['unneeded', taken]
      : ['todo', `${taken} Add a listener \`${kind}\` with another one.`];
  }
  broker.listeners.push(listener);
  return ['converted', `The listener ${formatKeys(formatListener(listener))}.`];
}

/**
 * Sets `limits.bodyBytes` to `largest`, as far as Lockstep allows. `bytes` is the size limit of the setting that gets
 * the verdict, and `largest` is the highest such limit among all connectors.
 */
export function allowBodies(broker: ConvertedBroker, bytes: number, largest: number = bytes): Verdict {
  const allowed = Math.max(1024, Math.min(largest, bodyBytesMax));
  broker.limits['bodyBytes'] = formatSize(allowed);
  // The old broker has no limit for transactions, so the largest message must fit into one, with its headers.
  const transactionBytes = (Math.ceil(allowed / mebibyte) + 1) * mebibyte;
  if (transactionBytes > defaultTransactionBytes) broker.limits['transactionBytes'] = formatSize(transactionBytes);
  const text = `\`limits.bodyBytes: ${formatSize(allowed)}\`.`;
  return bytes > allowed
    ? ['todo', `${text} That is the maximum: send larger messages in parts.`]
    : ['converted', text];
}

/** Sets `limits.bodyBytes` to what the old broker accepts by default, unless a setting has limited it. */
export function allowDefaultBodies(broker: ConvertedBroker, bytes: number, place: string, report: Report): void {
  if (broker.limits['bodyBytes'] !== undefined) return;
  const [outcome, text] = allowBodies(broker, bytes);
  const old = bytes === Infinity ? 'of any size' : `up to ${bytes / mebibyte} MiB`;
  report.add(place, '', [outcome, `The old broker accepts messages ${old}: ${text}`]);
}

/** ActiveMQ and Artemis let every user finish each prepared branch. Call it after the listeners and users are converted. */
export function keepXaRecovery(broker: ConvertedBroker, place: string, report: Report): void {
  if (broker.access === null || !servesJms(broker)) return;
  broker.xaRecovery = { groups: ['*'] };
  report.add(place, '', [
    'converted',
    "The old broker lets every user recover the XA branches of all users: `xaRecovery: { groups: ['*'] }`. It suffices to name the groups with which your resource adapters log in.",
  ]);
}

/** Returns the size in the notation of the configuration. */
export function formatSize(bytes: number): string | number {
  const power = [3, 2, 1].find((one) => bytes % 1024 ** one === 0);
  return power === undefined ? bytes : `${bytes / 1024 ** power}${'KMG'[power - 1]}iB`;
}

/** Returns a valid id of a broker or a link. */
export function toId(name: string, fallback: string): string {
  return (
    name
      .replace(/[^A-Za-z0-9._-]+/g, '-')
      .replace(/^[.-]+|-+$/g, '')
      .slice(0, 56) || fallback
  );
}

/** Returns the name, or the name with a number if it is taken. */
export function freeName(name: string, isTaken: (name: string) => boolean): string {
  let free = name;
  for (let number = 2; isTaken(free); number++) free = `${name}-${number}`;
  return free;
}

/** Whether a list of a permission has the group. */
export function hasGroup(groups: readonly string[], group: string): boolean {
  return groups.includes('*') || groups.includes(group);
}

export function isConvertibleName(name: string): boolean {
  return name !== ADMIN_USER && user.safeParse({ name }).success;
}

/** Whether an entry of `destinations` can have these keys. */
export function isPolicy(policy: ConvertedPolicy): boolean {
  return destinationKey.safeParse({ match: queueNamed('a'), ...policy }).success;
}

/**
 * Returns the lists of an entry from the groups that may read, write, and create or delete. `admin` also purges and
 * moves messages, so a group gets `admin` only if it is in all three lists. `isCreated`: whether clients create the
 * destination.
 */
export function toGrant(
  read: readonly string[],
  write: readonly string[],
  manage: readonly string[],
  isCreated: boolean,
): Grant {
  const tidy = (groups: readonly string[]): string[] => (groups.includes('*') ? ['*'] : [...new Set(groups)].sort());
  const admin = [...read, ...write, ...manage].filter((one) =>
    [read, write, manage].every((list) => hasGroup(list, one)),
  );
  const limitsCreation = isCreated && [...read, ...write].some((group) => !hasGroup(manage, group));
  return {
    ...(read.length > 0 ? { read: tidy(read) } : {}),
    ...(write.length > 0 ? { write: tidy(write) } : {}),
    ...(limitsCreation ? { create: tidy(manage) } : {}),
    ...(admin.length > 0 ? { admin: tidy(admin) } : {}),
  };
}

/** Lets a queue collect a topic. */
export function collectTopics(broker: ConvertedBroker, queue: string, topic: string, selector?: string): Verdict {
  const keys = formatKeys({ topics: [topic], selector });
  if (!isPolicy({ topics: [topic], selector }) || !isPattern(topic) || queue.length > 255) {
    return [
      'todo',
      `${queue} cannot collect with ${keys}. Add an entry with another pattern or selector to \`destinations\`.`,
    ];
  }
  const id = JSON.stringify([queue, selector]);
  const entry = broker.collectors.getOrInsert(id, { match: queue, topics: [], selector });
  if (!entry.topics.includes(topic)) entry.topics.push(topic);
  return ['converted', `${queue} collects with ${keys}.`];
}
