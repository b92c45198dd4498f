import type { LinkCommand } from '../links/link-command.ts';
import { compareSeries, seriesLane } from '../links/series-id.ts';
import type { SeriesId } from '../links/series-id.ts';
import type { MasterPorts } from './master-ports.ts';

type Transfer = Extract<LinkCommand, { type: 'takeOver' }>;

/** Decides which topic messages from links stay at their senders, because a queue with `rejectsTopics` is full. */
export class RefusedTopicTransfers {
  readonly #ports: MasterPorts;
  /** The last transfer for which a queue had no room, by lane and topic. */
  readonly #last = new Map<string, { readonly series: SeriesId; readonly number: number }>();

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** `route`: the queues that select the message. */
  refuses({ series, number, settled, message }: Transfer, route: string): boolean {
    const { options, limits, state } = this.#ports;
    const { destination, headerBlock, body, to } = message;
    if (!options.hasQueueLimits() || !to.some(([broker]) => broker === state.links.self.broker)) return false;
    const key = `${seriesLane(series)} ${destination}`;
    const last = this.#last.get(key);
    // The sender did not know of the refusal yet, so this message would overtake the refused one.
    if (last !== undefined && compareSeries(last.series, series) === 0 && settled < last.number && last.number < number)
      return true;
    const size = headerBlock.length + body.length;
    const isFull = limits.refusalOfReceived({ destination: route, size })?.code === 'queue-full';
    if (isFull) this.#last.set(key, { series, number });
    else this.#last.delete(key);
    return isFull;
  }
}
