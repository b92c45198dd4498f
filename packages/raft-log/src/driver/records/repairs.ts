import type { Logger, NodeId } from '@lockstep/kernel';
import type { RecordDamage } from '../storage-types.ts';

/**
 * `repaired`: an intact copy is on this disk. `gone`: the record is no longer live. `lost`: no reachable member has an
 * intact copy.
 */
export type RepairOutcome = 'repaired' | 'gone' | 'lost';

/** The repair of one record, over all attempts. */
interface Repair {
  readonly damage: RecordDamage;
  /** Callbacks that wait for the end of the current or the next attempt. */
  readonly waiters: ((outcome: RepairOutcome) => void)[];
  /** The reasons why earlier attempts failed, each logged once. */
  readonly reasons: string[];
  isInProgress: boolean;
}

interface FileRepairs {
  readonly first: RecordDamage;
  open: number;
  /** Whether the damage has been logged. */
  isLogged: boolean;
  /** Number of records that were intact when they were read again. */
  intact: number;
  fetched: number;
  gone: number;
  readonly from: Set<NodeId>;
}

/**
 * The damaged records of this node's state, and the readers that wait for each. Logs the damage of each file once and
 * the result of its repair once, however many records are concerned. Methods ignore positions without a repair.
 */
export class Repairs {
  readonly #log: Logger;
  readonly #repairs = new Map<number, Repair>();
  readonly #files = new Map<string, FileRepairs>();

  constructor(log: Logger) {
    this.#log = log;
  }

  get size(): number {
    return this.#repairs.size;
  }

  has(position: number): boolean {
    return this.#repairs.has(position);
  }

  /** Resolves at the end of the current attempt, or of the next one if the last one has failed. */
  wait(damage: RecordDamage): Promise<RepairOutcome> {
    const { position } = damage;
    if (!this.has(position)) {
      this.#repairs.set(position, { damage, waiters: [], reasons: [], isInProgress: false });
      this.beginAttempt(position);
    }
    return new Promise((resolve) => this.#repairs.get(position)!.waiters.push(resolve));
  }

  beginAttempt(position: number): void {
    const repair = this.#repairs.get(position);
    if (repair === undefined || repair.isInProgress) return;
    repair.isInProgress = true;
    const { damage, reasons } = repair;
    let repairs = this.#files.get(damage.file);
    if (repairs === undefined) {
      repairs = { first: damage, open: 0, isLogged: false, intact: 0, fetched: 0, gone: 0, from: new Set() };
      this.#files.set(damage.file, repairs);
    }
    repairs.open += 1;
    repairs.isLogged ||= reasons.length > 0;
  }

  /** A second read found the record damaged too. */
  confirmDamage(position: number): void {
    const damage = this.#repairs.get(position)?.damage;
    const repairs = damage === undefined ? undefined : this.#files.get(damage.file);
    if (damage === undefined || repairs === undefined || repairs.isLogged) return;
    repairs.isLogged = true;
    this.#log.warn(`${describeDamage(damage)}; fetching the record from another member`);
  }

  /** Ends the repair. `intact`: a second read succeeded. `from`: the member whose copy was fetched. */
  conclude(position: number, result: 'intact' | 'fetched' | 'gone', from?: NodeId): void {
    const repair = this.#repairs.get(position);
    if (repair === undefined) return;
    this.beginAttempt(position);
    this.#repairs.delete(position);
    const repairs = this.#files.get(repair.damage.file)!;
    repairs[result] += 1;
    if (from !== undefined) repairs.from.add(from);
    this.#endAttempt(repair, result === 'gone' ? 'gone' : 'repaired');
  }

  /** Ends the attempt, and keeps the repair for another one. */
  failAttempt(position: number, reason: string): void {
    const repair = this.#repairs.get(position);
    if (repair === undefined) return;
    this.beginAttempt(position);
    if (!repair.reasons.includes(reason)) {
      repair.reasons.push(reason);
      this.#log.error(`${describeDamage(repair.damage)}; ${reason}`);
    }
    this.#endAttempt(repair, 'lost');
  }

  #endAttempt(repair: Repair, outcome: RepairOutcome): void {
    repair.isInProgress = false;
    for (const resolve of repair.waiters.splice(0)) resolve(outcome);
    const { file } = repair.damage;
    const repairs = this.#files.get(file)!;
    repairs.open -= 1;
    if (repairs.open > 0) return;
    this.#files.delete(file);
    const { intact, fetched, gone, isLogged, first } = repairs;
    if (isLogged && intact + fetched + gone > 0) this.#logRepaired(repairs);
    else if (intact > 0) {
      this.#log.warn(
        `a read of ${file} returned wrong data at byte ${first.offset} (the record of entry ${first.position}): ${first.detail}; a second read found ${intact === 1 ? 'the record' : `all ${intact} affected records`} intact`,
      );
    }
  }

  #logRepaired({ first, intact, fetched, gone, from }: FileRepairs): void {
    const isMissing = isMissingRecord(first);
    const parts = [`${fetched} ${isMissing ? '' : 'of its records '}${fetched === 1 ? 'was' : 'were'} fetched`];
    if (fetched > 0) parts[0] += ` from ${[...from].map((id) => `node ${id}`).join(' and ')}`;
    if (intact > 0) parts.push(`${intact} ${intact === 1 ? 'was' : 'were'} intact when read again`);
    if (gone > 0) parts.push(`${gone} ${gone === 1 ? 'is' : 'are'} no longer needed`);
    const done = isMissing
      ? 'all records are present again'
      : `${first.file}, damaged at byte ${first.offset}, is repaired`;
    this.#log.info(`${done}: ${parts.join(', ')}`);
  }
}

/** Stands for the file of a record that no file holds. */
const noFile = 'the record store';

/**
 * The damage of a record that no file holds. Such a record may also never have been sent to this node, because a later
 * entry releases it.
 */
export function missingRecord(position: number): RecordDamage {
  return { position, file: noFile, offset: 0, detail: 'no file holds the record' };
}

function isMissingRecord({ file }: RecordDamage): boolean {
  return file === noFile;
}

/** Returns a main clause for the log. */
export function describeDamage(damage: RecordDamage): string {
  const { file, offset, position, detail } = damage;
  if (isMissingRecord(damage)) return `this node lacks the record of entry ${position}`;
  return `${file} is damaged at byte ${offset} (the record of entry ${position}): ${detail}`;
}
