import type { ReceivedTransfer } from '../links/link-port.ts';
import { compareSeries, seriesLane } from '../links/series-id.ts';
import type { SeriesId } from '../links/series-id.ts';

/** Keeps the order of the topics of brokers up to version 0.7.0, which mark no retries. */
export class OlderSenders {
  /** By sender, link and topic. */
  readonly #refused = new Map<string, RefusedOrder>();

  /** Whether a topic's message is refused: for lack of room (`isFull`), or because it would overtake a refused one. */
  refuses(transfer: ReceivedTransfer, isFull: boolean): boolean {
    if (!isFull && this.#refused.size === 0) return false;
    const { series, message } = transfer;
    const key = `${seriesLane(series)} ${message.destination}`;
    const known = this.#refused.get(key);
    const order = known !== undefined && compareSeries(known.series, series) === 0 ? known : new RefusedOrder(series);
    const isRefused = order.holdsBack(transfer) || isFull;
    if (isRefused) order.add(transfer);
    else order.remove(transfer);
    if (order.isEmpty) this.#refused.delete(key);
    else this.#refused.set(key, order);
    return isRefused;
  }
}

interface RefusedCopy {
  /** The number that the origin has given the message for the addressed broker. */
  readonly place: number;
  /** The number of its last transfer. */
  refusedAs: number;
}

/**
 * The refused messages of one topic that a series has to transfer again, and that later ones must not overtake.
 *
 * The origin's numbers tell which message is later. The order of the transfers does not. When a broker behind this one
 * becomes reachable again, its old messages follow newer ones for the other brokers. A message for several brokers can
 * also come in one transfer or in several.
 */
export class RefusedOrder {
  readonly series: SeriesId;
  /** By origin and addressed broker. Each line is sorted by `place`, and is not empty. */
  readonly #lines = new Map<string, RefusedCopy[]>();
  #settled = 0;

  constructor(series: SeriesId) {
    this.series = series;
  }

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  /**
   * Whether the transfer must be refused because it would overtake a refused message. That is so if the sender did not
   * know of the refusal when it sent the transfer. If the sender knew, the refused message is gone or has taken another
   * route. A refused transfer that is repeated because this broker's log is slow stays refused.
   */
  holdsBack({ number, settled, message: { origin, to } }: ReceivedTransfer): boolean {
    for (const [broker, own] of to) {
      for (const { place, refusedAs } of this.#lines.get(`${origin} ${broker}`) ?? []) {
        if (place > own) break;
        if (place === own ? refusedAs === number : settled < refusedAs && refusedAs < number) return true;
      }
    }
    return false;
  }

  add(transfer: ReceivedTransfer): void {
    const { number, message } = transfer;
    this.#forgetSettled(transfer);
    for (const [broker, place] of message.to) {
      const key = `${message.origin} ${broker}`;
      const line = this.#lines.get(key) ?? [];
      this.#lines.set(key, line);
      const at = line.findLastIndex((one) => one.place <= place);
      const known = line[at];
      if (known?.place === place) known.refusedAs = Math.max(known.refusedAs, number);
      else line.splice(at + 1, 0, { place, refusedAs: number });
    }
  }

  /** The message is accepted. */
  remove(transfer: ReceivedTransfer): void {
    this.#forgetSettled(transfer);
    const { origin, to } = transfer.message;
    for (const [broker, place] of to) {
      const key = `${origin} ${broker}`;
      const line = this.#lines.get(key) ?? [];
      const at = line.findIndex((one) => one.place >= place);
      if (line[at]?.place === place) line.splice(at, 1);
      if (line.length === 0) this.#lines.delete(key);
    }
  }

  /** Forgets the refusals that the sender has learned of, because they hold back no further transfer. */
  #forgetSettled({ settled }: ReceivedTransfer): void {
    if (settled <= this.#settled) return;
    this.#settled = settled;
    for (const [key, line] of this.#lines) {
      const left = line.filter(({ refusedAs }) => refusedAs > settled);
      if (left.length === 0) this.#lines.delete(key);
      else this.#lines.set(key, left);
    }
  }
}
