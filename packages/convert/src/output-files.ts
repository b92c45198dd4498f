import { randomBytes } from 'node:crypto';

import { Document, isScalar, visit } from 'yaml';

import { intersectPatterns } from '@lockstep/core';
import { advisoryTopicName, defaultHost, everyHost } from '@lockstep/kernel';
import { hashPassword } from '@lockstep/security';

import {
  ADMIN_GROUP,
  ADMIN_USER,
  formatListener,
  hasTls,
  isForJms,
  MOVE_LINK,
  movesOf,
  WATCH_GROUP,
} from './converted-broker.ts';
import type {
  ConvertedAccess,
  ConvertedBroker,
  ConvertedHost,
  ConvertedLink,
  ConvertedListener,
} from './converted-broker.ts';

export const ADMIN_PASSCODE_FILE = 'admin.passcode';
const defaultAdminPort = 8161;
const defaultStompPort = 61_613;

/** The address and login with which a link fetches the old broker's messages. */
export interface OldBroker {
  readonly uri?: string | undefined;
  readonly login?: string | undefined;
  readonly passcode?: string | undefined;
  /** False: the settings get no such link. */
  readonly hasLink?: boolean | undefined;
}

/** Formats values as YAML: a block for each key, and a line for each short entry of a list. */
function toYaml(values: object): string {
  const isEmpty = (value: unknown): boolean =>
    value === undefined || (typeof value === 'object' && Object.keys(value!).length === 0);
  const given = Object.entries(values).filter(([, value]) => !isEmpty(value));
  if (given.length === 0) return '';
  const document = new Document(Object.fromEntries(given), { aliasDuplicateObjects: false });
  visit(document, {
    Seq(_key, list) {
      list.flow = list.items.every(isScalar) && JSON.stringify(list).length < 100;
    },
  });
  return document.toString({ lineWidth: 0, singleQuote: true, flowCollectionPadding: false });
}

function toComment(text: string): string {
  return text.replace(/^(?=.)/gm, '# ');
}

function newPasscode(): string {
  return `p${randomBytes(16).toString('hex')}`;
}

/** The administrators get `admin` in every entry, because only the first matching one counts. */
function formatEntries({ permissions, hasAdvisories }: ConvertedAccess, watch?: readonly string[]): readonly object[] {
  // Only administrators may read these advisory topics. They show what the old broker shows to no client, such as
  // logins and the actions of administrators.
  const match = advisoryTopicName(hasAdvisories === true ? 'Audit' : '>');
  const isOpen = permissions.some(
    (entry) => entry.read !== undefined && intersectPatterns(entry.match, match) !== null,
  );
  const closed: ConvertedAccess['permissions'] = isOpen ? [{ match, read: [ADMIN_GROUP] }] : [];
  return [...closed, ...permissions.filter((entry) => !isOpen || entry.match !== match)].map((entry) => ({
    ...entry,
    watch,
    admin: entry.admin?.includes('*') === true ? entry.admin : [...(entry.admin ?? []), ADMIN_GROUP],
  }));
}

function formatHostPermissions({ name: host, watchers, content }: ConvertedHost): readonly object[] {
  const watch = watchers.length > 0 ? watchers : undefined;
  // This entry names its host even if that is the default host, because without `host` an entry for `>` would apply to
  // the whole broker.
  const rest = watch === undefined ? [] : [{ host, match: '>', watch, admin: [ADMIN_GROUP] }];
  return [...withHost(host, formatEntries(content.access!, watch)), ...rest];
}

function formatPermissions(access: ConvertedAccess, hosts: readonly ConvertedHost[] | undefined): readonly object[] {
  const watch = access.users.some(({ groups }) => groups.includes(WATCH_GROUP)) ? [WATCH_GROUP] : undefined;
  const last = { match: '>', watch, admin: [ADMIN_GROUP] };
  if (hosts === undefined) return [...formatEntries(access), last];
  return [...hosts.flatMap(formatHostPermissions), { host: everyHost, ...last }];
}

function withHost(host: string, entries: readonly object[]): readonly object[] {
  return host === defaultHost ? entries : entries.map((entry) => ({ host, ...entry }));
}

/** Returns a section with the entries of all hosts. */
function formatSection(
  broker: ConvertedBroker,
  entriesOf: (content: ConvertedBroker) => readonly object[],
): readonly object[] {
  return broker.virtualHosts?.flatMap(({ name, content }) => withHost(name, entriesOf(content))) ?? entriesOf(broker);
}

/**
 * Returns the entries of `destinations`. If a queue that collects topics has an entry, its `topics` go into that entry.
 * The other collectors get entries at the end, which works because `topics` counts in every entry, and not only in the
 * first match.
 */
function formatDestinations({ destinations, collectors }: ConvertedBroker): readonly object[] {
  const entries = new Map(destinations.map((entry) => [entry.match, entry]));
  const further: object[] = [];
  for (const collector of collectors.values()) {
    const existing = entries.get(collector.match);
    if (existing === undefined || 'topics' in existing) further.push(collector);
    else entries.set(existing.match, { ...existing, ...collector });
  }
  return [...entries.values(), ...further];
}

function formatNodeFile(broker: ConvertedBroker, nodeKeys: object): string {
  const { name, access, tls, laterTls, limits, journal, log } = broker;
  const anonymous = access?.anonymous !== false || undefined;
  const format = (listener: ConvertedListener): object => {
    const { kind, clientCertificates, proxyProtocol } = listener;
    return {
      ...formatListener(listener),
      clientCertificates,
      proxyProtocol,
      anonymous,
      // The old brokers accept WebSocket connections from pages of every origin. A listener that requires a login does
      // that by default.
      origins: anonymous && kind.startsWith('ws') ? ['*'] : undefined,
    };
  };
  const ready = broker.listeners.filter((listener) => tls !== undefined || !hasTls(listener));
  const listeners = [...(ready.every(isForJms) ? [fallbackListenerOf(broker)] : []), ...ready].map(format);
  const admin = `127.0.0.1:${adminPortOf(broker)}`;
  const text = toYaml({
    broker: name,
    data: './data',
    listeners,
    tls,
    admin: access === null ? admin : { listen: admin, operatorsOnly: true },
    anonymousNeedsPermissions: access?.anonymous === true || undefined,
    limits,
    journal,
    log,
    ...nodeKeys,
  });
  const later =
    laterTls === undefined
      ? ''
      : `\n# When the certificate is ready, use these keys in place of \`listeners\`:\n${toComment(toYaml({ listeners: broker.listeners.map(format), tls: laterTls }))}`;
  return `# The configuration of a node: lockstep start --config lockstep.yaml\n${text}${later}`;
}

/** The listener of a node whose files name none for STOMP that can start. */
export function fallbackListenerOf({ listeners }: ConvertedBroker): ConvertedListener {
  let port = defaultStompPort;
  while (listeners.some((listener) => isForJms(listener) && listener.port === port)) port--;
  return { kind: 'stomp', host: '127.0.0.1', port };
}

export function adminPortOf({ adminPort, listeners }: ConvertedBroker): number {
  let port = adminPort ?? defaultAdminPort;
  while (listeners.some((listener) => listener.port === port)) port++;
  return port;
}

function withPasscode(link: ConvertedLink, secret: string): ConvertedLink {
  return link.login === undefined ? link : { ...link, passcode: { secret } };
}

/** Returns the contents of a logical broker's files, by their names. */
export async function formatFiles(broker: ConvertedBroker, old: OldBroker): Promise<ReadonlyMap<string, string>> {
  const { access, laterLinks, hosts, virtualHosts } = broker;
  const files = new Map<string, string>();
  const users = await Promise.all(
    (access?.users ?? []).map(async ({ name, groups, hash, plainPassword }) => {
      return { name, password: plainPassword === undefined ? hash : await hashPassword(plainPassword), groups };
    }),
  );
  // The administrator is also written into the node's file. A node without any user would admit every client until the
  // settings are applied.
  const administrators: object[] = [];
  if (access !== null) {
    const passcode = newPasscode();
    files.set(ADMIN_PASSCODE_FILE, `${passcode}\n`);
    administrators.push({ name: ADMIN_USER, password: await hashPassword(passcode), groups: [ADMIN_GROUP] });
  }
  const login = old.login ?? (access === null ? undefined : 'lockstep');
  const links = movesOf(broker).map((move) => withPasscode({ ...move, uri: old.uri ?? move.uri, login }, MOVE_LINK));
  const secrets = links.length === 0 || login === undefined ? {} : { [MOVE_LINK]: old.passcode ?? newPasscode() };
  files.set('lockstep.yaml', formatNodeFile(broker, { users: administrators, secrets }));

  const text = toYaml({
    hosts,
    virtualHosts: virtualHosts?.flatMap(({ name, groups, maxConnections }) =>
      name === defaultHost ? [] : [{ name, groups, maxConnections }],
    ),
    users: [...users, ...administrators],
    permissions: access === null ? undefined : formatPermissions(access, virtualHosts),
    xaRecovery: broker.xaRecovery,
    populateJMSXUserID: broker.populateJMSXUserID,
    destinations: formatSection(broker, formatDestinations),
    exchanges: formatSection(broker, ({ exchanges = [] }) => exchanges),
    links,
  });
  const entries = toYaml({ links: laterLinks.map((link) => withPasscode(link, link.name)) }).replace(
    links.length === 0 ? '' : 'links:\n',
    '',
  );
  const later =
    entries === ''
      ? ''
      : `# Enable these links after the move, and add their passcodes to \`secrets\` of each node:\n${toComment(entries)}`;
  const head = `# The settings of the broker: lockstep settings apply broker.yaml
# For later changes, begin with \`lockstep settings show\`: this file would undo all changes since.`;
  files.set('broker.yaml', `${head}\n${text}${later}`);
  return files;
}
