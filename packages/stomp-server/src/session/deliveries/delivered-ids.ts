import { RecentMap } from '@lockstep/kernel';

/**
 * The most runs of consecutive positions that are remembered. Beyond the limit, the highest runs are merged. The lowest
 * runs stay exact: after a reconnect, a client may acknowledge messages of its earlier connection, whose positions lie
 * in the gaps between these runs and must not count as delivered here.
 */
const positionRunsMax = 512;
/**
 * The limit for the runs of copies, such as topic messages. It is low to save memory: a topic's positions are seldom
 * consecutive, because other messages lie between them in the log, and thousands of clients can read one topic.
 */
const copyRunsMax = 16;
/** Number of masterships whose unstored messages are distinguished. */
const mastershipsMax = 16;

/**
 * A set of numbers, stored as runs. If there are too many runs, the highest are merged, and `has` is also true for the
 * numbers between them.
 */
class NumberRuns {
  /** Ascending, non-adjacent ranges `starts[i]..ends[i]`, inclusive. */
  #starts: number[] = [];
  #ends: number[] = [];
  readonly #runsMax: number;

  constructor(runsMax: number) {
    this.#runsMax = runsMax;
  }

  add(value: number): void {
    const starts = this.#starts;
    const ends = this.#ends;
    const last = ends.length - 1;
    if (last < 0) {
      // The first `push` would allocate room for 17 runs, and many clients only ever have one.
      this.#starts = [value];
      this.#ends = [value];
      return;
    }
    if (value <= ends[last]!) return this.#insert(value);
    if (ends[last] === value - 1) {
      ends[last] = value;
      return;
    }
    starts.push(value);
    ends.push(value);
    this.#limitRuns();
  }

  has(value: number): boolean {
    const at = this.#findRun(value);
    return at >= 0 && value <= this.#ends[at]!;
  }

  /** The index of the last run that starts at or below `value`; -1 if there is none. */
  #findRun(value: number): number {
    let low = 0;
    let high = this.#starts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#starts[middle]! <= value) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  #insert(value: number): void {
    const starts = this.#starts;
    const ends = this.#ends;
    const at = this.#findRun(value);
    if (at >= 0 && value <= ends[at]!) return;
    const joinsBelow = at >= 0 && ends[at] === value - 1;
    const joinsAbove = starts[at + 1] === value + 1;
    if (joinsBelow && joinsAbove) {
      ends[at] = ends[at + 1]!;
      starts.splice(at + 1, 1);
      ends.splice(at + 1, 1);
    } else if (joinsBelow) ends[at] = value;
    else if (joinsAbove) starts[at + 1] = value;
    else {
      starts.splice(at + 1, 0, value);
      ends.splice(at + 1, 0, value);
      this.#limitRuns();
    }
  }

  #limitRuns(): void {
    if (this.#starts.length <= this.#runsMax) return;
    this.#starts.pop();
    const end = this.#ends.pop()!;
    this.#ends[this.#ends.length - 1] = end;
  }
}

/** The last id that `addVolatile` has parsed. All subscribers of a topic get the same id, so it is parsed only once. */
let lastVolatile = { id: '', mastership: '', number: 0 };

/**
 * Remembers which messages were delivered to this session, in bounded memory: an ACK of a settled message has no
 * effect, but an ACK of a message that was never delivered is an error. `has` is always true for delivered messages. It
 * may also be true for later messages that were not delivered.
 */
export class DeliveredIds {
  readonly #positions = new NumberRuns(positionRunsMax);
  #individual: NumberRuns | null = null;
  #copies: NumberRuns | null = null;
  /**
   * Messages without a position: the numbers in the second part of their id, by its first part (the position at which
   * the mastership began).
   */
  readonly #volatile = new Map<string, NumberRuns>();
  #hasDroppedMasterships = false;

  addPosition(position: number): void {
    this.#positions.add(position);
  }

  /** For a message of a queue that only its own ACK or NACK settles (`ack:client-individual`). */
  addIndividual(position: number): void {
    (this.#individual ??= new NumberRuns(positionRunsMax)).add(position);
  }

  /** True only if the message was recorded by `addIndividual`, and certainly by no other method. */
  isIndividual(id: string): boolean {
    const position = Number(id);
    return this.#individual?.has(position) === true && !this.#hasOther(position);
  }

  #hasOther(position: number): boolean {
    return this.#positions.has(position) || this.#copies?.has(position) === true;
  }

  /** For a stored message of a topic, a stream or a browser. */
  addCopy(position: number): void {
    (this.#copies ??= new NumberRuns(copyRunsMax)).add(position);
  }

  /** @param id `v<opening position>-<n>` */
  addVolatile(id: string): void {
    if (id !== lastVolatile.id) {
      const dash = id.indexOf('-');
      lastVolatile = { id, mastership: id.slice(0, dash), number: Number(id.slice(dash + 1)) };
    }
    const { mastership, number } = lastVolatile;
    let runs = this.#volatile.get(mastership);
    if (runs === undefined) {
      if (this.#volatile.size === mastershipsMax) {
        this.#volatile.delete(this.#volatile.keys().next().value!);
        this.#hasDroppedMasterships = true;
      }
      runs = new NumberRuns(copyRunsMax);
      this.#volatile.set(mastership, runs);
    }
    runs.add(number);
  }

  /** @param id the `message-id` of the MESSAGE */
  has(id: string): boolean {
    if (/^\d{1,16}$/.test(id)) return this.#individual?.has(Number(id)) === true || this.#hasOther(Number(id));
    const match = /^(v\d{1,16})-(\d{1,16})$/.exec(id);
    if (match === null) return false;
    const runs = this.#volatile.get(match[1]!);
    return runs === undefined ? this.#hasDroppedMasterships : runs.has(Number(match[2]));
  }
}

/** Limit for the ids in `VoidDeliveries`. */
const voidIdsMax = 10_000;

/**
 * Remembers the latest messages with a *void* delivery: one that the client may still have but can no longer settle,
 * because the message went back to its queue or was delivered again.
 */
export class VoidDeliveries {
  /** The number of the subscription by message id. */
  readonly #ids = new RecentMap<string, number>(voidIdsMax);

  add(messageId: string, subscription: number): void {
    this.#ids.set(messageId, subscription);
  }

  /** Returns the number of its subscription; undefined: the message has no such delivery. */
  find(messageId: string): number | undefined {
    return this.#ids.get(messageId);
  }
}

/** Limit for remembered ids, in UTF-16 units, including the overhead per id. */
const unitsMax = 64 * 1024;
const unitsPerId = 32;

/**
 * Remembers the ids of ended subscriptions of a connection, in bounded memory. `has` is always true for an ended
 * subscription. After very many ids it may also be true for others.
 */
export class EndedSubscriptionIds {
  readonly #ids = new Set<string>();
  #units = 0;

  add(id: string): void {
    if (this.#units > unitsMax || this.#ids.has(id)) return;
    this.#units += id.length + unitsPerId;
    if (this.#units <= unitsMax) this.#ids.add(id);
    else this.#ids.clear();
  }

  has(id: string): boolean {
    return this.#units > unitsMax || this.#ids.has(id);
  }
}
