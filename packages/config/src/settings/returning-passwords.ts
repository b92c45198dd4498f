import type { SettingsRevision } from '@lockstep/core';
import type { Steps } from '@lockstep/kernel';
import { formatList } from '@lockstep/node';

import type { SettingsDocument } from '../settings-document.ts';
import { entriesOf } from './differences.ts';

const namedUsersMax = 10;
/** Parsing this many characters of a document costs one unit of `Steps`. */
const charactersPerStep = 16;

function passwordsOf(document: SettingsDocument): ReadonlyMap<string, string> {
  const users = entriesOf(document, 'users');
  return new Map(
    users.flatMap(({ name, password }) => (typeof password === 'string' ? [[String(name), password]] : [])),
  );
}

/**
 * Returns the users to whom a change gives the password hash that they had in an earlier revision, as a restored
 * revision or an old file does. Such a password may have been replaced because others know it.
 */
export function* findReturningPasswords(
  history: readonly SettingsRevision[],
  before: SettingsDocument,
  after: SettingsDocument,
): Steps<ReadonlySet<string>> {
  const present = passwordsOf(before);
  const changed = [...passwordsOf(after)].filter(([name, hash]) => present.get(name) !== hash);
  const returning = new Set<string>();
  for (const { document } of changed.length === 0 ? [] : history) {
    const earlier = passwordsOf(JSON.parse(document) as SettingsDocument);
    for (const [name, hash] of changed) if (earlier.get(name) === hash) returning.add(name);
    yield changed.length + document.length / charactersPerStep;
  }
  return returning;
}

export function describeReturningPasswords(users: ReadonlySet<string>): readonly string[] {
  if (users.size === 0) return [];
  const more = users.size > namedUsersMax ? [`${users.size - namedUsersMax} more users`] : [];
  const names = formatList([...[...users].slice(0, namedUsersMax), ...more]);
  return [`an earlier password logs in again as ${names}: if others may know it, set a new one`];
}
