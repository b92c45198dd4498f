import type { Standing } from '../../node/types.ts';

/**
 * Reads the fields of an envelope. A field of the wrong type sets `ok` to false, so that the caller checks once at the
 * end.
 */
export class EnvelopeFields {
  readonly #values: readonly unknown[];
  isValid = true;
  constructor(values: readonly unknown[]) {
    this.#values = values;
  }
  /** A non-negative integer. */
  count(at: number): number {
    const value = this.#values[at];
    if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
    this.isValid = false;
    return 0;
  }
  /** Like `count`, for a field that older members do not send. */
  countOr(at: number, absent: number): number {
    return at >= this.#values.length ? absent : this.count(at);
  }
  bytes(at: number): Uint8Array {
    const value = this.#values[at];
    if (value instanceof Uint8Array) return value;
    this.isValid = false;
    return new Uint8Array(0);
  }
  /** Null also when the field is missing: older members do not send it. */
  bytesOrNull(at: number): Uint8Array | null {
    const value = this.#values[at];
    return value === null || value === undefined ? null : this.bytes(at);
  }
  /** Empty also when the field is missing: older members do not send it. */
  texts(at: number): readonly string[] {
    const value = this.#values[at];
    if (value === undefined) return [];
    if (Array.isArray(value) && value.every((one) => typeof one === 'string' && one.length <= 255))
      return value as string[];
    this.isValid = false;
    return [];
  }
  countOrNull(at: number): number | null {
    return this.#values[at] === null ? null : this.count(at);
  }
  counts(at: number): readonly number[] {
    const value = this.#values[at];
    if (Array.isArray(value) && value.every((one) => Number.isSafeInteger(one) && (one as number) >= 0))
      return value as number[];
    this.isValid = false;
    return [];
  }
  /** Like `counts`, for a field that older members do not send. */
  countsOrNone(at: number): readonly number[] {
    return at >= this.#values.length ? [] : this.counts(at);
  }
  flag(at: number): boolean {
    const value = this.#values[at];
    if (typeof value !== 'boolean') this.isValid = false;
    return value === true;
  }
  text(at: number): string {
    const value = this.#values[at];
    if (typeof value === 'string' && value.length <= 255) return value;
    this.isValid = false;
    return '';
  }
  textOrNull(at: number): string | null {
    return this.#values[at] === null ? null : this.text(at);
  }
  standing(at: number): Standing {
    const value = this.text(at);
    if (value !== 'voter' && value !== 'abstaining') this.isValid = false;
    return value === 'abstaining' ? 'abstaining' : 'voter';
  }
}
