import { forwardQueueName } from '@lockstep/kernel';

import type { ReceivedTransfer } from '../../links/link-port.ts';
import { compareSeries, seriesLane } from '../../links/series-id.ts';
import type { SeriesId } from '../../links/series-id.ts';
import { RecentSet } from '../../model/recent-set.ts';
import type { PricedMessage } from '../limits/net-cost.ts';
import type { MasterContext } from '../master-context.ts';

type Ports = Pick<MasterContext, 'limits' | 'state' | 'streams'>;

/** A message that is forgotten causes another gap when it comes again. */
const overtakenMax = 10_000;

interface Refused {
  readonly series: SeriesId;
  /** The number of each message's last transfer, by its origin and its number there, in the order of the topic. */
  readonly transfers: Map<string, number>;
}

/** Decides which topic messages and replies from links stay at their senders, because a limit refuses them. */
export class RefusedTopicTransfers {
  readonly #ports: Ports;
  /** The messages that their sender has to transfer again, by lane and topic. */
  readonly #refused = new Map<string, Refused>();
  /** The messages that are too large, by their topics, origins and numbers. */
  readonly #overtaken = new RecentSet<string>(overtakenMax);

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** The message is refused for its size. Its sender repeats it, but does not hold back the later ones. */
  noteOvertaken({ message: { destination, origin, to } }: ReceivedTransfer): void {
    const { state, streams } = this.#ports;
    const mine = to.find(([broker]) => broker === state.links.self.broker);
    if (mine !== undefined && this.#overtaken.add(`${destination} ${origin} ${mine[1]}`))
      streams.noteMissed(destination, false);
  }

  /** `priced`: the message with its route, which names the queues that select it. */
  refuses(transfer: ReceivedTransfer, priced: PricedMessage): boolean {
    const { limits, state } = this.#ports;
    const { series, number, message } = transfer;
    const { destination, origin, to } = message;
    const mine = to.find(([broker]) => broker === state.links.self.broker);
    const lacksRoom = (broker: string): boolean =>
      limits.forwards.refusesTransit(forwardQueueName(destination, broker), priced.size);
    const isFull = limits.refusalOfReceived(priced) !== null || priced.addressees!.others.some(lacksRoom);
    if (!isFull && this.#refused.size === 0) return false;
    const [key, id] = [`${seriesLane(series)} ${destination}`, `${origin} ${(mine ?? to[0])?.join()}`];
    const known = this.#refused.get(key);
    const transfers = known !== undefined && compareSeries(known.series, series) === 0 ? known.transfers : null;
    // A sender repeats its transfers if this broker's log is slow. Only the first entry for a number has an effect.
    if (transfers?.get(id) === number) return true;
    const isRefused = (transfers !== null && wouldOvertake(id, transfer, transfers)) || isFull;
    if (isRefused) {
      this.#refused.set(key, { series, transfers: (transfers ?? new Map<string, number>()).set(id, number) });
      return true;
    }
    transfers?.delete(id);
    if ((transfers?.size ?? 0) === 0) this.#refused.delete(key);
    return false;
  }
}

/**
 * Whether the sender did not know of an earlier message's refusal yet. If it knew, that message is gone or has taken
 * another route, and is removed from `refused`.
 */
function wouldOvertake(id: string, { number, settled }: ReceivedTransfer, refused: Map<string, number>): boolean {
  for (const [earlier, refusedAs] of refused) {
    if (earlier === id) return false;
    if (settled < refusedAs) return refusedAs < number;
    refused.delete(earlier);
  }
  return false;
}
