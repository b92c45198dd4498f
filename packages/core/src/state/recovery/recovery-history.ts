import { toRanges } from '../../model/recovery.ts';
import type { Ranges, ReconciliationOrder, Succession } from '../../model/recovery.ts';
import type { StoredDuplicateId } from '../messages/duplicate-ids.ts';
import type { TransactionPart } from '../nodes/proposal-sequence-state.ts';
import type { ReplicatedState } from '../replicated-state.ts';

/** The state keeps this many successions, and as many reconciliations. All replicas must agree on the number. */
const keptMax = 1000;

/** The positions of the messages in transactions and imports that have not ended. */
export function openParts({ transactions, sequences }: ReplicatedState): readonly number[] {
  const all = [transactions.unsequenced, ...Array.from(sequences.values(), ({ parts }) => parts)];
  return all.flat().map(({ position }) => position);
}

/**
 * Returns few ranges that cover `missing` and the messages of open transactions. The ranges may cover further
 * positions, but none of a declaration or of another `live` message.
 */
export function toLacking(state: ReplicatedState, missing: readonly number[], live: Iterable<number>): Ranges {
  function* others(): Generator<number, void> {
    yield* live;
    for (const { position } of state.declarations.all()) yield position;
  }
  return toRanges([...openParts(state), ...missing], others());
}

/**
 * Returns the positions whose messages depend on the entries from `first` to `last`: these entries, and the parts of the
 * transactions that they may commit. `state` must not have applied entry `first` yet.
 */
export function toUncommitted(state: ReplicatedState, first: number, last: number): Ranges {
  return [...toRanges(openParts(state)), [first, last]];
}

/** See `Replica.noteSuccession`. */
export function noteSuccession(
  state: ReplicatedState,
  ancestor: Omit<Succession, 'lacking'>,
  missing: readonly number[],
  live: Iterable<number>,
): void {
  const succession = { ...ancestor, lacking: toLacking(state, missing, live) };
  const successions = [...state.recoveries.successions, succession].slice(-keptMax);
  state.recoveries = { ...state.recoveries, successions };
}

function* eachNumber(ranges: Ranges, max: number): Generator<number, void> {
  for (const [first, last] of ranges) for (let number = first; number <= Math.min(last, max); number++) yield number;
}

/**
 * Decides, when a reconciliation ends, which of its messages still enter their queues. Clients have gone on sending
 * since the comparison, so a producer may have repeated a message, or newer messages may have filled a stream.
 */
export class ReconciliationEnd {
  readonly #state: ReplicatedState;
  readonly #order: ReconciliationOrder;
  readonly #sentTo = new Map<number, string>();
  readonly #lastValues = new Set<number>();
  readonly #needless = new Set<number>();
  #messages = 0;

  constructor(state: ReplicatedState, order: ReconciliationOrder, parts: number) {
    this.#state = state;
    this.#order = order;
    for (const { queue, spare, messages } of order.rooms) {
      const numbers = [...eachNumber(messages, parts)];
      const { list } = state.queues.get(queue) ?? {};
      const newer = (list?.length ? list.countFrom(order.comparedAt + 1) : 0) + state.copies.countFor(queue);
      for (const number of numbers.slice(0, Math.max(0, newer - spare))) this.#needless.add(number);
      if (spare === 0 && numbers.length === 1) this.#lastValues.add(numbers[0]!);
    }
    for (const [destination, ranges] of order.identified)
      for (const number of eachNumber(ranges, parts)) this.#sentTo.set(number, destination);
    for (const { messages, ...send } of order.furtherSends)
      if (!this.#admitsSend(send)) for (const number of messages) this.#needless.add(number);
  }

  /** Returns false if the message's producer has sent it again, or if a newer message has taken its place. */
  admits(number: number, { attributes, timestampMs }: TransactionPart): boolean {
    if (this.#needless.has(number)) return false;
    const destination = this.#sentTo.get(number);
    const id = attributes?.duplicateId ?? '';
    return destination === undefined || id === '' || this.#admitsSend({ destination, id, timestampMs });
  }

  #admitsSend(sent: StoredDuplicateId): boolean {
    const { duplicateIds } = this.#state;
    // A known id is not a duplicate if it has the same time: another message of the same SEND has made it known.
    return duplicateIds.admit(sent) || duplicateIds.findResent(sent) === null;
  }

  /**
   * Whether the message takes the only free place of its stream. Later messages for that stream must then wait until
   * this message has left `PendingCopies` and entered the stream.
   */
  isLastValue(number: number): boolean {
    return this.#lastValues.has(number);
  }

  count(): void {
    this.#messages++;
  }

  finish(position: number): void {
    const { recoveries, mastershipStart } = this.#state;
    const done = { from: mastershipStart.position, position, messages: this.#messages, logs: this.#order.logs };
    this.#state.recoveries = { ...recoveries, reconciliations: [...recoveries.reconciliations, done].slice(-keptMax) };
  }
}
