// What the side effects of policies and permissions have in common.
import type { SideEffect } from '@lockstep/api';
import { escapeControls } from '@lockstep/kernel';
import { formatList } from '@lockstep/node';

import type { PatternEntry } from './probes.ts';

const namedMax = 10;

/** A side effect, apart from the destinations that have it. */
export interface SideEffectDraft extends Pick<SideEffect, 'kind' | 'groups' | 'keys'> {
  readonly describe: (destinations: string, isPlural: boolean) => string;
}

/** Destinations that have the same entries, and so the same side effects. */
class Case {
  /** Null until the first destination is examined. */
  drafts: readonly SideEffectDraft[] | null = null;
  readonly labels: Set<string> = new Set();

  add(label: string): void {
    if (this.drafts!.length > 0) this.labels.add(label);
  }
}

/** Collects destinations by their case, so that each case is examined and listed once. */
export class SideEffectCases {
  readonly #cases = new Map<string, Case>();
  readonly #numbers = new Map<object | undefined, number>();

  /** `variant`: all else on which the drafts depend. */
  of(entries: readonly (object | undefined)[], variant: string): Case {
    for (const entry of entries) if (!this.#numbers.has(entry)) this.#numbers.set(entry, this.#numbers.size);
    const key = `${entries.map((entry) => this.#numbers.get(entry)).join()} ${variant}`;
    return this.#cases.getOrInsertComputed(key, () => new Case());
  }

  list(): readonly SideEffect[] {
    return [...this.#cases.values()].flatMap(({ drafts, labels }) => {
      if (drafts === null || labels.size === 0) return [];
      const destinations: string[] = [];
      for (const label of labels) if (destinations.push(label) === namedMax) break;
      const names = formatSome(destinations, labels.size);
      return drafts.map(({ describe, ...rest }) => ({
        ...rest,
        destinations,
        text: describe(names, labels.size > 1),
      }));
    });
  }
}

/** Names the first ten of `count` things. */
export function formatSome(names: readonly string[], count: number = names.length): string {
  const more = count > namedMax ? [`${count - namedMax} more`] : [];
  return escapeControls(formatList([...names.slice(0, namedMax), ...more]));
}

export function formatEntry({ host, match }: PatternEntry): string {
  return `entry ${match}${host === undefined ? '' : ` (host ${host})`}`;
}
