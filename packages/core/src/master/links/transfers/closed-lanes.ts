import type { ReceivedTransfer } from '../../../links/link-command.ts';
import type { RefusedNumber, SharedRefusal } from '../../../links/received-series.ts';
import { compareSeries, receivedSeriesKey } from '../../../links/series-id.ts';
import type { SeriesId } from '../../../links/series-id.ts';
import { splitComposite } from '../../../model/destinations/composite.ts';
import { DestinationIndex } from '../../../model/destinations/destination-index.ts';

/**
 * The closed lanes of one *series*: the consecutive numbers of one sender on one link. A new series replaces the old
 * one.
 */
interface SeriesLanes {
  readonly id: SeriesId;
  /**
   * The number of each closed lane's last refused transfer, by the names from `lanesOf`. Invariant: the map is in
   * ascending order of these numbers.
   */
  readonly lastRefusedByLane: Map<string, number>;
  /**
   * The number of each closed shared lane's last refused transfer, in any order. The lane's name is the list of its
   * topics and patterns, which `splitComposite` takes apart.
   */
  readonly lastRefusedBySharedLane: Map<string, number>;
  /** The closed shared lanes, by their topics and patterns. */
  readonly sharedByTopic: DestinationIndex<string>;
  /** The shared lanes that each refused transfer has closed, by its number, the lowest first. */
  readonly sharedByNumber: Map<number, readonly string[]>;
}

/** A topic's message is in one lane for each broker that it names, and a queue's message in one lane. */
function lanesOf({ message: { destination, to } }: ReceivedTransfer): readonly string[] {
  return to.length === 0 ? [destination] : to.map(([broker]) => `${broker} ${destination}`);
}

/**
 * The receiver's memory of what it has refused for lack of room. A *transfer* is a numbered message that arrives over a
 * link, and a *lane* is the transfers of one destination for one broker.
 *
 * Invariant: no message overtakes a refused one of its lane (ADR 0061). A refusal closes the transfer's lanes, and all
 * later transfers of a closed lane are refused too. Each transfer reports as `settled` up to which number its sender
 * has processed the answers. A lane opens again in two cases:
 *
 * - A transfer of the lane is marked as a retry. The sender marks one only when all refused messages of the lane are
 *   back in their queue.
 * - The `settled` of any transfer has reached the lane's last refusal.
 *
 * For example, the transfer 5 is refused. 6 was sent before the sender knew that, has `settled` 4, and is held back.
 * The retry 7 has `settled` 6, and passes.
 *
 * A queue that collects several topics needs one order across them. If it is full, the refusal also closes a *shared
 * lane* with all these topics. Only `settled` opens a shared lane. A retry passes it without opening it, because the
 * retry may be meant for another lane with the same topic.
 */
export class ClosedLanes {
  /** By sender and link, which `receivedSeriesKey` joins into one key. */
  readonly #bySender = new Map<string, SeriesLanes>();

  /** Whether the transfer must be refused, even if there is room for it. */
  holdsBack(transfer: ReceivedTransfer): boolean {
    const closed = this.#find(transfer.series)?.lastRefusedByLane;
    return closed !== undefined && lanesOf(transfer).some((lane) => couldOvertake(transfer, closed.get(lane)));
  }

  /** Returns the shared lanes that hold back a transfer for this broker. */
  findShared(transfer: ReceivedTransfer): readonly string[] {
    const lanes = this.#find(transfer.series);
    if (lanes === undefined) return [];
    const closed = [...lanes.sharedByTopic.find(transfer.message.destination)];
    return closed.filter((lane) => couldOvertake(transfer, lanes.lastRefusedBySharedLane.get(lane)));
  }

  /** Returns the shared lanes that these refusals have closed, for the answer to the sender. */
  listShared(series: SeriesId, refused: readonly RefusedNumber[]): readonly SharedRefusal[] {
    const lanes = this.#bySender.get(receivedSeriesKey(series));
    if (lanes === undefined || compareSeries(lanes.id, series) !== 0) return [];
    const numbersByLane = new Map<string, number[]>();
    for (const { number } of refused)
      for (const lane of lanes.sharedByNumber.get(number) ?? []) {
        if (!numbersByLane.has(lane)) numbersByLane.set(lane, []);
        numbersByLane.get(lane)!.push(number);
      }
    return Array.from(numbersByLane, ([lane, numbers]) => ({ topics: splitComposite(lane), numbers }));
  }

  /**
   * Call it when the log has accepted the entry that stores or refuses the transfer. `sharedLanes`: those that its
   * refusal closes. Only the refusal `destination`, which means a lack of room, closes lanes.
   */
  note(transfer: ReceivedTransfer, sharedLanes: readonly string[]): void {
    const { series, number, settled, refusal, isRetry } = transfer;
    const closesLanes = refusal === 'destination';
    const known = this.#find(series);
    if (known === undefined && !closesLanes) return;
    const lanes = known ?? this.#add(series);
    const { lastRefusedByLane, lastRefusedBySharedLane } = lanes;
    for (const lane of lanesOf(transfer)) {
      // A repeated transfer from before the lane's last refusal changes nothing.
      const isRepeated = number <= (lastRefusedByLane.get(lane) ?? 0);
      if (isRepeated) continue;
      if (closesLanes) {
        // A lane that is refused again moves to the end of the map, whose order `openSettled` relies on.
        lastRefusedByLane.delete(lane);
        lastRefusedByLane.set(lane, number);
      } else if (isRetry === true) {
        // The retry opens its lane.
        lastRefusedByLane.delete(lane);
      }
    }
    if (sharedLanes.length > 0) closeShared(lanes, sharedLanes, number);
    openSettled(lanes, settled);
    const areAllOpen = lastRefusedByLane.size === 0 && lastRefusedBySharedLane.size === 0;
    if (areAllOpen) this.#bySender.delete(receivedSeriesKey(series));
  }

  #add(id: SeriesId): SeriesLanes {
    const lanes: SeriesLanes = {
      id,
      lastRefusedByLane: new Map(),
      lastRefusedBySharedLane: new Map(),
      sharedByTopic: new DestinationIndex(),
      sharedByNumber: new Map(),
    };
    this.#bySender.set(receivedSeriesKey(id), lanes);
    return lanes;
  }

  /**
   * Returns the closed lanes of the series, and forgets those of another series of its link. A new series begins with
   * the oldest messages, so all its lanes are open.
   */
  #find(series: SeriesId): SeriesLanes | undefined {
    if (this.#bySender.size === 0) return undefined;
    const known = this.#bySender.get(receivedSeriesKey(series));
    if (known === undefined || compareSeries(known.id, series) === 0) return known;
    this.#bySender.delete(receivedSeriesKey(series));
    return undefined;
  }
}

/** Whether a lane holds the transfer back. `lastRefused` undefined: the lane is open. */
function couldOvertake({ number, settled, isRetry }: ReceivedTransfer, lastRefused: number | undefined): boolean {
  if (lastRefused === undefined) return false;
  // The sender had already processed the refusal when it chose this message. So it has sent the refused messages
  // again before this one, or it does not have them any more.
  if (lastRefused <= settled) return false;
  // If this broker's log is slow, the sender repeats its transfers. A repeated retry from before the lane's last
  // refusal must not open the lane again.
  const isNewRetry = isRetry === true && number > lastRefused;
  return !isNewRetry;
}

function closeShared(lanes: SeriesLanes, closed: readonly string[], number: number): void {
  const { lastRefusedBySharedLane, sharedByTopic, sharedByNumber } = lanes;
  // The entry of a repeated transfer has no effect, so its first refusal stands.
  if (sharedByNumber.has(number)) return;
  sharedByNumber.set(number, closed);
  for (const lane of closed) {
    const lastRefused = lastRefusedBySharedLane.get(lane);
    if (lastRefused === undefined) for (const topic of splitComposite(lane)) sharedByTopic.add(topic, lane);
    lastRefusedBySharedLane.set(lane, Math.max(number, lastRefused ?? number));
  }
}

/** Opens the lanes whose last refusal the sender has processed. */
function openSettled(lanes: SeriesLanes, settled: number): void {
  const { lastRefusedByLane, lastRefusedBySharedLane, sharedByTopic, sharedByNumber } = lanes;
  for (const [lane, lastRefused] of lastRefusedByLane) {
    if (lastRefused > settled) break;
    lastRefusedByLane.delete(lane);
  }
  for (const [number, closed] of sharedByNumber) {
    if (number > settled) break;
    sharedByNumber.delete(number);
    // A lane that a later transfer has closed again stays closed.
    for (const lane of closed.filter((one) => lastRefusedBySharedLane.get(one) === number)) {
      lastRefusedBySharedLane.delete(lane);
      for (const topic of splitComposite(lane)) sharedByTopic.delete(topic, lane);
    }
  }
}
