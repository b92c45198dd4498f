import { DestinationPattern, parsePolicyPattern } from '@lockstep/core';
import { coversExchange } from '@lockstep/kernel';
import { withUserLevel } from '@lockstep/security';

import { quoteValue } from '../config-error.ts';
import { knownKeys } from '../schema.ts';
import type { SettingsDocument } from '../settings-document.ts';
import { entriesOf, entryKeys } from './differences.ts';
import type { SettingsEntry, EntrySection } from './differences.ts';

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
  /** `add` needs a new entry, `change` and `remove` an existing one. `set` adds or changes. */
  readonly action: 'add' | 'change' | 'set' | 'remove';
  /** The keys to set. Null removes a key. */
  readonly values: SettingsEntry;
  /** The index of the entry afterwards. Absent: it stays, and a new one goes where it takes effect. */
  readonly position?: number | undefined;
}

const nouns = {
  users: 'user',
  permissions: 'permission',
  destinations: 'policy',
  exchanges: 'exchange',
  links: 'link',
} as const;

/** Returns the changed document, which is not validated. @throws SettingsRefusal */
export function editEntry(document: SettingsDocument, edit: EntryEdit): SettingsDocument {
  const { section, name, action, values, position } = edit;
  const key = entryKeys[section];
  const entries = [...entriesOf(document, section)];
  const index = entries.findIndex((entry) => String(entry[key]) === name);
  const subject = `${nouns[section]} ${quoteValue(name)}`;
  if (index === -1 && (action === 'change' || action === 'remove'))
    throw new SettingsRefusal('not-found', `the settings of the broker have no ${subject}`);
  if (index !== -1 && action === 'add')
    throw new SettingsRefusal('busy', `the settings of the broker already have the ${subject}`);
  const [old] = index === -1 ? [] : entries.splice(index, 1);
  if (action !== 'remove') {
    // A misspelt key stays, so that the validation reports it.
    const isSet = ([one, value]: [string, unknown]): boolean => value !== null || !knownKeys[section]!.includes(one);
    const entry = Object.fromEntries(Object.entries({ [key]: name, ...old, ...values }).filter(isSet));
    entries.splice(position ?? (index === -1 ? findPlace(section, entries, name) : index), 0, entry);
  }
  if (entries.length > 0) return { ...document, [section]: entries };
  return Object.fromEntries(Object.entries(document).filter(([one]) => one !== section));
}

/** Returns the password hash of a user of the document; undefined if there is none. */
export function passwordOf(document: SettingsDocument, name: string): unknown {
  return entriesOf(document, 'users').find((user) => String(user['name']) === name)?.['password'];
}

/** The first matching entry applies, so a new pattern goes before the first one that covers it. */
function findPlace(section: EntrySection, entries: readonly SettingsEntry[], pattern: string): number {
  const index = entries.findIndex(({ name, match, glob }) => {
    if (section === 'exchanges') return coversExchange(String(name), pattern);
    if (typeof match !== 'string') return false;
    return String(glob) === 'true' ? parsePolicyPattern(match, true)?.covers(pattern) : hides(match, pattern);
  });
  return index === -1 ? entries.length : index;
}

/** An entry with `{user}` hides a narrower pattern from the user whose destinations it names. */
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
