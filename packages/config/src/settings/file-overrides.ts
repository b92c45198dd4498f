import { isDeepStrictEqual } from 'node:util';

import type { FileOverride } from '@lockstep/api';
import type { SettingsRevision } from '@lockstep/core';
import { DiskError, escapeControls } from '@lockstep/kernel';
import type { Disk, Logger } from '@lockstep/kernel';
import { formatList } from '@lockstep/node';
import type { AlarmCondition } from '@lockstep/node';
import { parseCheckedJson, readFile, writeCheckedJson } from '@lockstep/raft-log';

import type { NodeSettings } from '../load-config.ts';
import type { SettingsDocument } from '../settings-document.ts';
import { entriesOf } from './differences.ts';

/** Entries of a node's own configuration. `keys` are those other than `users`. */
export type FileEntries = Omit<FileOverride, 'node'>;

type LocalSettings = Pick<NodeSettings, 'security' | 'localKeys'>;

/**
 * Returns the entries of a node's own configuration that prevail over the broker's settings in `document`: users that
 * the document lacks or defines differently, and other keys that the document lacks.
 */
export function findPrevailing({ security, localKeys }: LocalSettings, document: SettingsDocument): FileEntries {
  const shared = new Map(entriesOf(document, 'users').map((user) => [String(user['name']), user]));
  const users = security.users.filter(({ name, password, groups, link }) => {
    const other = shared.get(name);
    if (other === undefined) return true;
    const otherGroups = ((other['groups'] ?? []) as readonly unknown[]).map(String);
    return !isDeepStrictEqual(
      [password, groups.toSorted(), link],
      [other['password'] ?? null, otherGroups.toSorted(), String(other['link']) === 'true'],
    );
  });
  return {
    users: users.map(({ name }) => name),
    keys: localKeys.filter((key) => key !== 'users' && !Object.hasOwn(document, key)),
  };
}

const namedUsersMax = 10;

/** Example: ``the user shop and `destinations` ``. */
export function describeEntries({ users, keys }: FileEntries): string {
  const more = users.length > namedUsersMax ? [`${users.length - namedUsersMax} more`] : [];
  const names = formatList([...users.slice(0, namedUsersMax).map(escapeControls), ...more]);
  const ofUsers = users.length === 0 ? [] : [`the ${users.length === 1 ? 'user' : 'users'} ${names}`];
  return formatList([...ofUsers, ...keys.map((key) => `\`${key}\``)]);
}

function intersect(one: FileEntries, other: FileEntries): FileEntries {
  const users = new Set(other.users);
  return {
    users: one.users.filter((name) => users.has(name)),
    keys: one.keys.filter((key) => other.keys.includes(key)),
  };
}

/** The entries of the node's configuration that the broker's settings also had in some revision up to `revision`. */
interface SharedEntries extends FileEntries {
  readonly revision: number;
}

const fileName = 'overrides.json';

export interface FileOverridesPorts {
  readonly disk: Disk;
  readonly log: Logger;
  readonly local: () => LocalSettings;
  /** The revisions that the node has, oldest first; null until it has caught up. */
  readonly revisions: () => readonly SettingsRevision[] | null;
}

/**
 * Reports entries of a node's file that undo a change of the broker's settings. For example, an operator removes the
 * user ann from the broker's settings, but the node's file still has her, so she can still log in at this node.
 * Likewise, a key of the file applies again once the broker's settings no longer have that key.
 *
 * To detect this, the node must know which entries of its file the broker's settings once had. The history keeps only
 * the latest revisions, so the node notes these entries in `overrides.json`, until they are deleted from its file.
 */
export class FileOverrides {
  readonly #ports: FileOverridesPorts;
  #shared: SharedEntries = { revision: 0, users: [], keys: [] };
  #stored = this.#shared;
  #checked: { readonly local: LocalSettings; readonly revision: number } | null = null;
  #alarms: readonly AlarmCondition[] = [];
  #storing: Promise<void> | null = null;

  constructor(ports: FileOverridesPorts) {
    this.#ports = ports;
  }

  /** Reads the noted entries. If the file is missing or damaged, they are rebuilt from the history of revisions. */
  async load(): Promise<void> {
    try {
      const stored = parseCheckedJson(await readFile(this.#ports.disk, fileName), 'shared') as SharedEntries | null;
      this.#stored = this.#shared = stored ?? this.#shared;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }

  findAlarms(): readonly AlarmCondition[] {
    const [local, revisions] = [this.#ports.local(), this.#ports.revisions()];
    const latest = revisions?.at(-1);
    if (revisions === null || latest === undefined || latest.revision === 0) return [];
    if (this.#checked?.local !== local || this.#checked.revision !== latest.revision) {
      this.#checked = { local, revision: latest.revision };
      this.#update(local, revisions, latest);
    }
    if (!isDeepStrictEqual(this.#shared, this.#stored)) this.#storing ??= this.#store(this.#shared);
    return this.#alarms;
  }

  /** Resolves when the file is written. */
  async close(): Promise<void> {
    await this.#storing;
  }

  #update(local: LocalSettings, revisions: readonly SettingsRevision[], latest: SettingsRevision): void {
    const all = findPrevailing(local, {});
    const [users, keys] = [new Set(this.#shared.users), new Set(this.#shared.keys)];
    const missed = revisions.filter(({ revision }) => revision > this.#shared.revision && revision < latest.revision);
    const current = JSON.parse(latest.document) as SettingsDocument;
    const earlier =
      local.localKeys.length === 0 ? [] : missed.map((one) => JSON.parse(one.document) as SettingsDocument);
    for (const document of [...earlier, current]) {
      for (const { name } of entriesOf(document, 'users')) users.add(String(name));
      for (const key of Object.keys(document)) keys.add(key);
    }
    this.#shared = { revision: latest.revision, ...intersect(all, { users: [...users], keys: [...keys] }) };
    const overriding = intersect(this.#shared, findPrevailing(local, current));
    this.#alarms = overriding.users.length + overriding.keys.length === 0 ? [] : [settingsOverridden(overriding)];
  }

  async #store(shared: SharedEntries): Promise<void> {
    try {
      await writeCheckedJson(this.#ports.disk, fileName, 'shared', shared);
    } catch (error) {
      // A warning is enough: the replicated log reports a broken disk itself, and the next revision causes another
      // attempt to write the file.
      this.#ports.log.warn(`${fileName} was not written`, { why: (error as Error).message });
    }
    this.#stored = shared;
    this.#storing = null;
  }
}

function settingsOverridden(entries: FileEntries): AlarmCondition {
  return {
    code: 'settings-overridden',
    severity: 'warning',
    about: null,
    reason: `the configuration of this node overrides the broker's settings, which have changed or removed ${describeEntries(entries)}`,
    remedy: 'delete these entries from the file of the node and send SIGHUP, or from LOCKSTEP_USERS and restart it',
  };
}
