import { forwardQueueName } from '@lockstep/kernel';

import type { ReceivedTransfer } from '../../links/link-port.ts';
import { compareSeries, seriesLane } from '../../links/series-id.ts';
import { RecentSet } from '../../model/recent-set.ts';
import type { PricedMessage } from '../limits/net-cost.ts';
import type { MasterContext } from '../master-context.ts';
import { RefusedOrder } from './refused-order.ts';

type Ports = Pick<MasterContext, 'limits' | 'state' | 'streams'>;

/** A message that is forgotten causes another gap when it comes again. */
const overtakenMax = 10_000;

/** Decides which topic messages and replies from links stay at their senders, because a limit refuses them. */
export class RefusedTopicTransfers {
  readonly #ports: Ports;
  /** The messages that their sender has to transfer again, by lane and topic. */
  readonly #refused = new Map<string, RefusedOrder>();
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
    const { limits } = this.#ports;
    const { series } = transfer;
    const { destination } = transfer.message;
    const lacksRoom = (broker: string): boolean =>
      limits.forwards.refusesTransit(forwardQueueName(destination, broker), priced.size);
    const isFull = limits.refusalOfReceived(priced) !== null || priced.addressees!.others.some(lacksRoom);
    if (!isFull && this.#refused.size === 0) return false;
    const key = `${seriesLane(series)} ${destination}`;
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
