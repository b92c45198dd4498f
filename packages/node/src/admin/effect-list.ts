import type { AccessEffect } from './effect-types.ts';

const reasonLengthMax = 500;

/**
 * Collects the effects of a change of the settings, and lists equal ones once. For example, if three connections of one
 * user are closed for the same reason, the list has one effect with `count: 3`.
 */
export class EffectList {
  /** The key has all fields of the effect except `count`. */
  readonly #byKey = new Map<string, AccessEffect>();
  readonly #sizeMax: number;

  /** A list with `sizeMax` effects still counts their repetitions, and drops all other effects. */
  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get all(): readonly AccessEffect[] {
    return [...this.#byKey.values()];
  }

  add({ kind, user, sentHost, link, count, reason: wholeReason }: AccessEffect): void {
    const reason = wholeReason.slice(0, reasonLengthMax);
    const key = JSON.stringify([kind, user, sentHost, link, reason]);
    const known = this.#byKey.get(key);
    if (known === undefined && this.#byKey.size >= this.#sizeMax) return;
    const total = kind === 'disconnected' ? count + (known?.count ?? 0) : 1;
    this.#byKey.set(key, { kind, user, sentHost, link, count: total, reason });
  }
}
