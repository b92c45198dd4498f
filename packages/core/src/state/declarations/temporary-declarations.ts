import { hostOf, isChosenName } from '@lockstep/kernel';

import { temporaryKey } from '../../model/declaration-encoding.ts';
import type { Declaration } from '../../model/declarations.ts';
import { addTo, deleteFrom } from './set-index.ts';

/** The same as `Stored<'temporary'>`. */
export type NamedTemporary = Declaration<'temporary'> & {
  readonly key: string;
  readonly position: number;
  readonly usedMs: number;
};

/** Identifies a user in a virtual host, who has chosen names of its own. No host has a line feed in its name. */
export function namespaceOf(host: string, login: string): string {
  return `${host}\n${login}`;
}

/** The indexes of the named temporary destinations among the `Declarations`. */
export class TemporaryDeclarations {
  /** Tells the edge of a destination that is created, claimed or deleted. Not part of the replicated state. */
  onChange: ((before: NamedTemporary | undefined, after: NamedTemporary | undefined) => void) | null = null;
  readonly #byKey = new Map<string, NamedTemporary>();
  readonly #byFullName = new Map<string, NamedTemporary>();
  readonly #byOwner = new Map<string, Set<NamedTemporary>>();
  readonly #byNamespace = new Map<string, Set<NamedTemporary>>();

  get byKey(): ReadonlyMap<string, NamedTemporary> {
    return this.#byKey;
  }

  /** By the connection that has claimed them last. */
  get byOwner(): ReadonlyMap<string, ReadonlySet<NamedTemporary>> {
    return this.#byOwner;
  }

  /** See `namespaceOf`. */
  inNamespace(namespace: string): Iterable<NamedTemporary> {
    return this.#byNamespace.get(namespace) ?? [];
  }

  has(fullName: string): boolean {
    return this.#byFullName.has(fullName);
  }

  /** `destination`: a full name, or a name that the login has chosen. */
  find(destination: string, login: string): NamedTemporary | undefined {
    return isChosenName(destination)
      ? this.#byKey.get(temporaryKey(login, destination))
      : this.#byFullName.get(destination);
  }

  /** Sets the declaration with that key; undefined: deletes it. */
  replace(key: string, after: NamedTemporary | undefined): void {
    const before = this.#byKey.get(key);
    if (before !== undefined) {
      this.#byKey.delete(key);
      this.#byFullName.delete(before.queue);
      this.#index(before, deleteFrom);
    }
    if (after !== undefined) {
      this.#byKey.set(key, after);
      this.#byFullName.set(after.queue, after);
      this.#index(after, addTo);
    }
    this.onChange?.(before, after);
  }

  #index(one: NamedTemporary, change: typeof addTo): void {
    change(this.#byOwner, one.owner, one);
    change(this.#byNamespace, namespaceOf(hostOf(one.queue), one.login), one);
  }
}
