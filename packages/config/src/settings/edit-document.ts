import { DestinationPattern, parsePolicyPattern } from '@lockstep/core';
import { appliesToHost, coversExchange, defaultHost, everyHost, exchangesByHost } from '@lockstep/kernel';
import { withUserLevel } from '@lockstep/security';

import { quoteValue } from '../config-error.ts';
import { readPatterns } from '../entry-names.ts';
import { exchangeKey } from '../exchange-schema.ts';
import { knownKeys } from '../schema.ts';
import type { SettingsDocument } from '../settings-document.ts';
import { entriesOf, entryKeys, formatValue, isHosted } from './differences.ts';
import type { SettingsEntry, EntrySection } from './differences.ts';
import { hostedSections } from '../host-schema.ts';

/** The broker does not make the change. */
export class SettingsRefusal extends Error {
  override readonly name = 'SettingsRefusal';
  readonly why: 'refused' | 'not-found' | 'busy' | 'outdated' | 'no-leader' | 'unknown';
  /** Further fields of the answer. */
  readonly details: object;

  constructor(why: SettingsRefusal['why'], reason: string, details: object = {}) {
    super(reason);
    this.why = why;
    this.details = details;
  }
}

/** A change of one entry. */
export interface EntryEdit {
  readonly section: EntrySection;
  /** The `name` or `match` of the entry. */
  readonly name: string;
  /** The `host` of a permission, a policy or an exchange. Default: the `host` in `values`, if there is one. */
  readonly host?: string | undefined;
  /** `add` needs a new entry, `change` and `remove` an existing one. `set` adds or changes. */
  readonly action: 'add' | 'change' | 'set' | 'remove';
  /** The keys to set. Null removes a key. */
  readonly values: SettingsEntry;
  /**
   * The index of the entry afterwards. Absent: an existing entry keeps its place, and `insertEntry` places a new one.
   */
  readonly position?: number | undefined;
}

const nouns = {
  users: 'user',
  permissions: 'permission',
  destinations: 'policy',
  exchanges: 'exchange',
  links: 'link',
  virtualHosts: 'virtual host',
} as const;

/**
 * Returns the changed document, which is not validated. A pattern in `edit.name` is read like the destination of a
 * frame, so a comma-separated list stands for several entries.
 * @throws SettingsRefusal
 */
export function editEntry(document: SettingsDocument, edit: EntryEdit): SettingsDocument {
  const { section, name, action, values } = edit;
  const isListed = entriesOf(document, section).some(({ match }) => match === name);
  if (entryKeys[section] !== 'match' || (isListed && (action === 'change' || action === 'remove')))
    return editNamedEntry(document, edit);
  const exchanges = exchangesByHost(exchangeKey.array().parse(entriesOf(document, 'exchanges')) as never);
  const patterns = readPatterns(name, exchanges.of(edit.host ?? hostIn(values) ?? defaultHost));
  return patterns.reduce((edited, pattern) => editNamedEntry(edited, { ...edit, name: pattern }), document);
}

function editNamedEntry(document: SettingsDocument, edit: EntryEdit): SettingsDocument {
  const { section, name, action, values, position } = edit;
  const key = entryKeys[section];
  const entries = [...entriesOf(document, section)];
  const host = isHosted(section) ? (edit.host ?? hostIn(values)) : undefined;
  const indexIn = (wanted: string = defaultHost): number =>
    entries.findIndex(
      (entry) => String(entry[key]) === name && (!isHosted(section) || (hostIn(entry) ?? defaultHost) === wanted),
    );
  const describeIn = (wanted: string | undefined): string =>
    `${nouns[section]} ${quoteValue(name)}${wanted === undefined ? '' : ` with host ${quoteValue(wanted)}`}`;
  const index = indexIn(host);
  const subject = describeIn(host);
  if (index === -1 && (action === 'change' || action === 'remove'))
    throw new SettingsRefusal('not-found', `the settings of the broker have no ${subject}`);
  if (index !== -1 && action === 'add')
    throw new SettingsRefusal('busy', `the settings of the broker already have the ${subject}`);
  const [old] = index === -1 ? [] : entries.splice(index, 1);
  // An entry that moves to another host would hide that host's entry, or never apply.
  const target = Object.hasOwn(values, 'host') ? hostIn(values) : host;
  if (
    action !== 'remove' &&
    (target ?? defaultHost) !== (host ?? defaultHost) &&
    isHosted(section) &&
    indexIn(target) !== -1
  )
    throw new SettingsRefusal(
      'busy',
      `the settings of the broker already have the ${describeIn(target)}: change that entry, or remove it first`,
    );
  if (action !== 'remove') {
    // Null removes a key. An unknown key is kept even with null, so that the validation reports the misspelling.
    const isSet = ([one, value]: [string, unknown]): boolean => value !== null || !knownKeys[section]!.includes(one);
    const entry = Object.fromEntries(
      Object.entries({
        ...(old === undefined && host !== undefined && { host }),
        [key]: name,
        ...old,
        ...values,
      }).filter(isSet),
    );
    if (index === -1 && position === undefined)
      return withEntries(document, section, insertEntry(section, entries, entry, name));
    entries.splice(position ?? index, 0, entry);
  }
  const isHostRemoved = section === 'virtualHosts' && action === 'remove';
  return withEntries(isHostRemoved ? withoutEntriesOf(name, document) : document, section, entries);
}

function hostIn(entry: SettingsEntry, key: string = 'host'): string | undefined {
  return (entry[key] ?? null) === null ? undefined : formatValue(entry[key]);
}

function withEntries(
  document: SettingsDocument,
  section: EntrySection | 'hosts',
  entries: readonly unknown[],
): SettingsDocument {
  if (entries.length > 0) return { ...document, [section]: entries };
  return Object.fromEntries(Object.entries(document).filter(([one]) => one !== section));
}

/** A later host of the same name must not inherit the permissions, policies, exchanges and links of a removed one. */
function withoutEntriesOf(host: string, document: SettingsDocument): SettingsDocument {
  let rest = document;
  for (const section of [...hostedSections, 'links'] as const) {
    const entries = entriesOf(document, section);
    const kept = entries.filter((entry) => hostIn(entry, section === 'links' ? 'localHost' : 'host') !== host);
    if (kept.length < entries.length) rest = withEntries(rest, section, kept);
  }
  return rest;
}

function aliasesOf(document: SettingsDocument): readonly string[] {
  return ((document['hosts'] ?? []) as readonly unknown[]).map(String);
}

/** Returns the document with these further aliases of the default host. */
export function addAliases(document: SettingsDocument, aliases: readonly string[]): SettingsDocument {
  const added = [...new Set(aliases)].filter((alias) => !aliasesOf(document).includes(alias));
  return added.length === 0
    ? document
    : { ...document, hosts: [...((document['hosts'] ?? []) as unknown[]), ...added] };
}

/** Like `editEntry`, for an alias of the default host. @throws SettingsRefusal */
export function editAlias(
  document: SettingsDocument,
  { name, action }: Pick<EntryEdit, 'name' | 'action'>,
): SettingsDocument {
  if (action !== 'remove') return addAliases(document, [name]);
  const kept = aliasesOf(document).filter((alias) => alias !== name);
  if (kept.length === aliasesOf(document).length)
    throw new SettingsRefusal('not-found', `the settings of the broker have no alias ${quoteValue(name)}`);
  return withEntries(document, 'hosts', kept);
}

/** Returns the password hash of a user of the document; undefined if there is none. */
export function passwordOf(document: SettingsDocument, name: string): unknown {
  return entriesOf(document, 'users').find((user) => String(user['name']) === name)?.['password'];
}

/**
 * Inserts a new entry where it takes effect. The first matching entry applies, so the new entry goes before the first
 * one that covers its pattern: `/queue/a.b` goes before `/queue/a.>`.
 *
 * A new entry for all hosts is placed in this way within each host's entries, whatever the order of the hosts. It stays
 * behind a host's own entries for the same or a narrower pattern.
 */
function insertEntry(
  section: EntrySection,
  entries: readonly SettingsEntry[],
  added: SettingsEntry,
  pattern: string,
): readonly SettingsEntry[] {
  const host = hostIn(added) ?? defaultHost;
  const isWider = (entry: SettingsEntry): boolean => {
    const { name, match, glob } = entry;
    if (host === everyHost ? (match ?? name) === pattern : !appliesToHost({ host: hostIn(entry) }, host)) return false;
    if (match === '>') return pattern !== '>' || hostIn(entry) === everyHost;
    if (section === 'exchanges') return coversExchange(String(name), pattern);
    if (typeof match !== 'string') return false;
    return String(glob) === 'true' ? parsePolicyPattern(match, true)?.covers(pattern) === true : hides(match, pattern);
  };
  const [before, behind]: [SettingsEntry[], SettingsEntry[]] = [[], []];
  // Once an entry goes behind the new one, so do the later entries of its host, which thus keep their order.
  const passed = new Set<string>();
  for (const entry of entries) {
    const own = hostIn(entry) ?? defaultHost;
    const isPassed =
      host === everyHost && own !== everyHost ? passed.has(own) || passed.has(everyHost) : passed.size > 0;
    const isBehind = isPassed || isWider(entry);
    if (isBehind) passed.add(own);
    (isBehind ? behind : before).push(entry);
  }
  return [...before, added, ...behind];
}

/**
 * Whether an entry for `match` keeps a later entry for `pattern` from applying. An entry with `{user}` hides a narrower
 * pattern for one user: `/queue/{user}.>` hides `/queue/ann.inbox` for ann.
 */
function hides(match: string, pattern: string): boolean {
  const ofAllUsers = withUserLevel(match, '*');
  return covers(match, pattern) || (covers(ofAllUsers, pattern) && !covers(pattern, ofAllUsers));
}

function covers(wider: string, narrower: string): boolean {
  return DestinationPattern.parse(wider)?.covers(narrower) === true;
}

/** Returns the document with the sections of a node's file. Their users are added to those of the document. */
export function adoptEntries(document: SettingsDocument, adopted: SettingsDocument): SettingsDocument {
  const users = [...entriesOf(document, 'users'), ...entriesOf(adopted, 'users')];
  const byName = new Map(users.map((user) => [user['name'], user]));
  return { ...document, ...adopted, ...(users.length === 0 ? {} : { users: [...byName.values()] }) };
}
