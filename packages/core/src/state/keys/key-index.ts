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
  /** The positions of the superseded messages, and their size. */
  readonly superseded: Set<number> = new Set();
  supersededBytes = 0;
  readonly #currentPositions = new NumbersByName();
  readonly #supersededCounts = new NumbersByName();

  /** The position of the key's current message. */
  positionOf(name: string): number | undefined {
    return this.#currentPositions.get(name);
  }

  hasSuperseded(name: string): boolean {
    return this.#supersededCounts.get(name) !== undefined;
  }

  /** Adds a message (1), or removes it (-1). */
  count({ name, alias, isSuperseded }: StoredKey, position: number, size: number, sign: 1 | -1): void {
    this.messages += sign;
    for (const one of alias === '' ? [name] : [name, alias]) {
      if (isSuperseded) this.#countSuperseded(one, sign);
      else if (sign === 1) this.#currentPositions.add(one, position);
      else this.#currentPositions.delete(one);
    }
    if (!isSuperseded) return;
    this.supersededBytes += sign * size;
    if (sign === 1) this.superseded.add(position);
    else this.superseded.delete(position);
  }

  #countSuperseded(name: string, sign: 1 | -1): void {
    const count = (this.#supersededCounts.get(name) ?? 0) + sign;
    this.#supersededCounts.delete(name);
    if (count > 0) this.#supersededCounts.add(name, count);
  }
}
