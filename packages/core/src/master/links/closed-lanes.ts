import type { ReceivedTransfer } from '../../links/link-port.ts';
import { compareSeries, seriesLane } from '../../links/series-id.ts';
import type { SeriesId } from '../../links/series-id.ts';

interface SeriesLanes {
  readonly id: SeriesId;
  /** The number of each closed lane's last refused transfer, the lowest first. */
  readonly refused: Map<string, number>;
}

/** A topic's message is in one lane for each broker that it names, and a queue's message in one lane. */
function lanesOf({ message: { destination, to } }: ReceivedTransfer): readonly string[] {
  return to.length === 0 ? [destination] : to.map(([broker]) => `${broker} ${destination}`);
}

/**
 * Keeps later messages from overtaking a refused one (ADR 0061). A refusal closes the transfer's lanes, and all later
 * transfers of a closed lane are refused too. The lane opens again with a transfer that the sender marks as a retry.
 * The sender does that only when all refused messages of the lane are back in their queue.
 */
export class ClosedLanes {
  /** By sender and link. */
  readonly #bySender = new Map<string, SeriesLanes>();

  /** Whether the transfer must be refused, even if there is room for it. */
  holdsBack(transfer: ReceivedTransfer): boolean {
    const refused = this.#find(transfer.series)?.refused;
    if (refused === undefined) return false;
    const { number, settled, isRetry } = transfer;
    return lanesOf(transfer).some((lane) => {
      const refusedAs = refused.get(lane) ?? 0;
      // The sender had already processed the refusal when it chose this message. So it has sent the refused messages
      // again before this one, or it does not have them any more.
      if (refusedAs <= settled) return false;
      // If this broker's log is slow, the sender repeats its transfers. A repeated retry from before the lane's last
      // refusal must not open the lane again.
      return isRetry !== true || number <= refusedAs;
    });
  }

  /** Call it when the log has accepted the entry that stores or refuses the transfer. */
  note(transfer: ReceivedTransfer): void {
    const { series, number, settled, refusal } = transfer;
    const known = this.#find(series);
    if (known === undefined && refusal !== 'destination') return;
    const refused = known?.refused ?? new Map<string, number>();
    for (const lane of lanesOf(transfer)) {
      if (number <= (refused.get(lane) ?? 0)) continue;
      if (refusal === 'destination' || transfer.isRetry === true) refused.delete(lane);
      if (refusal === 'destination') refused.set(lane, number);
    }
    for (const [lane, refusedAs] of refused) {
      if (refusedAs > settled) break;
      refused.delete(lane);
    }
    if (refused.size === 0) this.#bySender.delete(seriesLane(series));
    else if (known === undefined) this.#bySender.set(seriesLane(series), { id: series, refused });
  }

  /** A new series begins with the oldest messages, so all its lanes are open. */
  #find(series: SeriesId): SeriesLanes | undefined {
    if (this.#bySender.size === 0) return undefined;
    const known = this.#bySender.get(seriesLane(series));
    if (known === undefined || compareSeries(known.id, series) === 0) return known;
    this.#bySender.delete(seriesLane(series));
    return undefined;
  }
}
