/**
 * - `torn`: a write that a crash interrupted. It was never acknowledged; the next start truncates it.
 * - `record`: bytes that should be records.
 * - `frame`: bytes around records (a write header or padding). No record is lost.
 * - `segment`: the header of a segment file, or its place in the sequence.
 * - `index`: the table of a record store file, which can be rebuilt from the records.
 * - `snapshot`, `votes`, `identity`: the file of that name.
 * - `missing`: data that should exist but is in no file.
 * - `newer`: data that a newer program wrote.
 * - `repair`: a repair has begun and not ended.
 */
export type DamageKind =
  | 'torn'
  | 'record'
  | 'frame'
  | 'segment'
  | 'index'
  | 'snapshot'
  | 'votes'
  | 'identity'
  | 'missing'
  | 'newer'
  | 'repair';

export interface Damage {
  /** Path in the data directory. */
  readonly file: string;
  readonly offset: number;
  /** 0 when the size is unknown or there are no bytes. */
  readonly bytes: number;
  readonly kind: DamageKind;
  /** Describes the damage to people. */
  readonly detail: string;
  /** The entries whose records were damaged; null when they are unknown or there are none. */
  readonly entries: { readonly from: number; readonly to: number } | null;
}

/** Called when `done` of `total` bytes have been checked. */
export type OnProgress = (done: number, total: number) => void;

/** Damage whose entries are determined only after all records have been found. */
export interface FoundDamage {
  readonly damage: Damage;
  /** For damage among the journal's records: the row of the next intact record in the `RecordTable`. Otherwise null. */
  readonly row: number | null;
  /** Whether it has the size of exactly one record. */
  readonly single: boolean;
}

export function damageAt(
  file: string,
  offset: number,
  bytes: number,
  kind: DamageKind,
  detail: string,
  row: number | null = null,
): FoundDamage {
  return { damage: { file, offset, bytes, kind, detail, entries: null }, row, single: false };
}
