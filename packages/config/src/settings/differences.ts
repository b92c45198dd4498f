import { isDeepStrictEqual } from 'node:util';

import type { Difference } from '@lockstep/api';
import { escapeControls, isObject } from '@lockstep/kernel';

import { documentKeys } from '../settings-document.ts';
import type { SettingsDocument } from '../settings-document.ts';
import { hostedSections } from '../host-schema.ts';

/** The sections that are lists of entries, with the key that identifies an entry. */
export const entryKeys = {
  users: 'name',
  permissions: 'match',
  destinations: 'match',
  exchanges: 'name',
  links: 'name',
  virtualHosts: 'name',
} as const;
export type EntrySection = keyof typeof entryKeys;
export type SettingsEntry = Readonly<Record<string, unknown>>;

/** Whether entries of the section can have `host`. These are also the sections whose order matters. */
export function isHosted(section: EntrySection): boolean {
  return hostedSections.some((one) => one === section);
}

export function entriesOf(document: SettingsDocument, section: EntrySection): readonly SettingsEntry[] {
  return (document[section] ?? []) as readonly SettingsEntry[];
}

/**
 * Lists the differences between two valid documents. A different order of users, links or virtual hosts does not count
 * as a difference. `returning`: the users who get an earlier password back.
 */
export function findDifferences(
  before: SettingsDocument,
  after: SettingsDocument,
  returning: ReadonlySet<string> = new Set(),
): readonly Difference[] {
  return documentKeys.flatMap((section): readonly Difference[] => {
    const [old, fresh] = [before[section], after[section]];
    if (isDeepStrictEqual(old, fresh)) return [];
    const change = old === undefined ? 'added' : fresh === undefined ? 'removed' : 'changed';
    if (!Object.hasOwn(entryKeys, section)) return [{ change, section, name: null, details: describe(old, fresh) }];
    const ofEntries = compareEntries(section as EntrySection, before, after, returning);
    // An empty list is not the same as none: `permissions: []` permits nothing.
    return ofEntries.length === 0 && change !== 'changed'
      ? [{ change, section, name: null, details: '[]' }]
      : ofEntries;
  });
}

function compareEntries(
  section: EntrySection,
  before: SettingsDocument,
  after: SettingsDocument,
  returning: ReadonlySet<string>,
): Difference[] {
  const [old, fresh] = [indexEntries(before, section), indexEntries(after, section)];
  const differences: Difference[] = [];
  for (const [id, { name }] of old)
    if (!fresh.has(id)) differences.push({ change: 'removed', section, name, details: '' });
  for (const [id, { name, values }] of fresh) {
    const earlier = old.get(id)?.values;
    if (isDeepStrictEqual(earlier, values)) continue;
    const change = earlier === undefined ? 'added' : 'changed';
    const password = section === 'users' && returning.has(name) ? 'earlier password' : 'new password';
    differences.push({ change, section, name, details: describe(earlier, values, password) });
  }
  const oldOrder = [...old.keys()].filter((id) => fresh.has(id));
  const freshOrder = [...fresh.keys()].filter((id) => old.has(id));
  if (isHosted(section) && !isDeepStrictEqual(oldOrder, freshOrder)) {
    const details = `new order: ${[...fresh.values()].map(({ name }) => name).join(', ')}`;
    differences.push({ change: 'changed', section, name: null, details });
  }
  return differences;
}

/** A pattern can occur twice, so the id of an entry has the number of its occurrence. */
function indexEntries(
  document: SettingsDocument,
  section: EntrySection,
): Map<string, { name: string; values: SettingsEntry }> {
  const index = new Map<string, { name: string; values: SettingsEntry }>();
  const counts = new Map<string, number>();
  for (const { [entryKeys[section]]: key, ...values } of entriesOf(document, section)) {
    const name =
      isHosted(section) && values['host'] !== undefined
        ? `${String(key)} (host ${formatValue(values['host'])})`
        : String(key);
    counts.set(name, (counts.get(name) ?? 0) + 1);
    index.set(`${counts.get(name)} ${name}`, { name, values });
  }
  return index;
}

/** `password` is the text that stands for a changed hash. */
function describe(old: unknown, fresh: unknown, password: string = 'new password'): string {
  if (fresh === undefined) return old === undefined || isObject(old) ? '' : `${formatValue(old)} → none`;
  if (!isObject(fresh)) return old === undefined ? formatValue(fresh) : `${formatValue(old)} → ${formatValue(fresh)}`;
  const earlier = isObject(old) ? old : {};
  const keys = Object.keys({ ...earlier, ...fresh }).filter((key) => !isDeepStrictEqual(earlier[key], fresh[key]));
  const describeKey = (key: string): string => {
    if (key === 'password' && !isObject(fresh[key])) return fresh[key] === undefined ? 'no password' : password;
    if (fresh[key] === undefined) return `${key} ${formatValue(earlier[key])} → none`;
    return `${key} ${earlier[key] === undefined ? '' : `${formatValue(earlier[key])} → `}${formatValue(fresh[key])}`;
  };
  return keys.map(describeKey).join(', ');
}

/** Formats a value of a document like YAML in one line, without quotes. */
export function formatValue(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatValue).join(', ')}]`;
  if (!isObject(value)) return String(value);
  const pairs = Object.entries(value).map(([key, inner]) => `${key}: ${formatValue(inner)}`);
  return `{ ${pairs.join(', ')} }`;
}

const signs = { added: '+', removed: '-', changed: '~' } as const;

/** Example: `~ destinations /queue/orders.>: maxMessages 1000 → 5000`. */
export function formatDifference({ change, section, name, details }: Difference): string {
  return escapeControls(
    `${signs[change]} ${section}${name === null ? '' : ` ${name}`}${details === '' ? '' : `: ${details}`}`,
  );
}

/** The history keeps this many differences of a revision. */
const listedChangesMax = 50;

export function summarizeDifferences(differences: readonly Difference[]): string {
  const lines = differences.slice(0, listedChangesMax).map((one) => formatDifference(one).slice(0, 500));
  const more = differences.length - lines.length;
  return [...lines, ...(more > 0 ? [`and ${more} more`] : [])].join('\n');
}
