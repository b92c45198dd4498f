import type { StoredKey } from '../../model/message-key.ts';

/** A `Map` copies all its entries in one step when it grows, and throws beyond 2 ** 24 of them. */
const partSizeMax = 2 ** 18;

/** A map to numbers with any number of entries. */
class NumbersByName {
  readonly #parts: Map<string, number>[] = [];

  get(name: string): number | undefined {
    for (const part of this.#parts) {
      const value = part.get(name);
      if (value !== undefined) return value;
    }
    return undefined;
  }

  /** The name must be new. */
  add(name: string, value: number): void {
    const part = this.#parts.find(({ size }) => size < partSizeMax);
    if (part === undefined) this.#parts.push(new Map([[name, value]]));
    else part.set(name, value);
  }

  delete(name: string): void {
    const index = this.#parts.findIndex((part) => part.delete(name));
    if (this.#parts[index]?.size === 0) this.#parts.splice(index, 1);
  }
}

/** Finds the messages of one queue by their keys. It follows from the messages, and is not stored. */
export class KeyIndex {
  /** The number of messages with a key. */
  messages = 0;
  /** The positions of the outdated messages, and their size. */
  readonly outdated: Set<number> = new Set();
  outdatedBytes = 0;
  readonly #currentPositions = new NumbersByName();
  readonly #outdatedCounts = new NumbersByName();

  /** The position of the key's current message. */
  positionOf(name: string): number | undefined {
    return this.#currentPositions.get(name);
  }

  hasOutdated(name: string): boolean {
    return this.#outdatedCounts.get(name) !== undefined;
  }

  /** Adds a message (1), or removes it (-1). */
  count({ name, alias, isOutdated }: StoredKey, position: number, size: number, sign: 1 | -1): void {
    this.messages += sign;
    for (const one of alias === '' ? [name] : [name, alias]) {
      if (isOutdated) this.#countOutdated(one, sign);
      else if (sign === 1) this.#currentPositions.add(one, position);
      else this.#currentPositions.delete(one);
    }
    if (!isOutdated) return;
    this.outdatedBytes += sign * size;
    if (sign === 1) this.outdated.add(position);
    else this.outdated.delete(position);
  }

  #countOutdated(name: string, sign: 1 | -1): void {
    const count = (this.#outdatedCounts.get(name) ?? 0) + sign;
    this.#outdatedCounts.delete(name);
    if (count > 0) this.#outdatedCounts.add(name, count);
  }
}
