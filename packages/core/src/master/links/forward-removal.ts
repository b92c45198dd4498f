import { linkCommand } from '../../model/commands/links.ts';
import type { LinkEntry } from '../../model/commands/links.ts';
import type { TopicBinding } from '../../links/link-command.ts';
import { removalSeriesOf } from '../../links/series-id.ts';
import type { PendingForward } from '../../state/links/pending-forwards.ts';
import { hostOf } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { BacklogPart, BacklogRemoval, BacklogPort, RemoteBacklog } from '../../links/link-port.ts';
import type { MasterPorts } from '../master-ports.ts';

/** Messages removed by one command. */
const messagesMax = 4000;

/**
 * Deletes the messages that wait for another broker, over as many turns as necessary. They are bound to series that no
 * link sends, and that end as if the broker had received everything. Older programs in the cluster know these commands,
 * too.
 */
export class ForwardRemoval {
  readonly #ports: MasterPorts;
  readonly #broker: string;
  readonly #hasHost: (host: string) => boolean;
  /**
   * The entry that opened the first series. Later messages stay: the broker may have returned. 0: there is none yet.
   */
  #endPosition = 0;
  /** The messages that have not been examined. */
  readonly #rest: Iterator<PendingForward, undefined>;
  /** Messages for the next command. */
  #next: TopicBinding[] = [];
  /** Position of the last proposed command. */
  #proposed = 0;

  constructor(broker: string, ports: MasterPorts, { hasHost = () => true, positions }: BacklogPart = {}) {
    this.#ports = ports;
    this.#broker = broker;
    this.#hasHost = hasHost;
    const { forwards } = ports.state.links;
    this.#rest = (positions?.flatMap((position) => forwards.get(position) ?? []) ?? forwards).values();
  }

  /** Removes the next messages. Returns true once none is left; otherwise call it again in a later turn. */
  advance(): boolean {
    const { links, applied } = this.#ports.state;
    if (applied < this.#proposed) return false;
    const link = removalSeriesOf(this.#broker);
    // An earlier master may have left one open.
    const series = links.bound.get(link)?.series.id;
    if (series === undefined || this.#endPosition === 0) {
      const peer = { broker: this.#broker, incarnation: 0 };
      if (this.#propose({ type: 'openSeries', link, peer }) && this.#endPosition === 0)
        this.#endPosition = this.#proposed;
      return false;
    }
    this.#examine();
    const messages = this.#next;
    if (messages.length > 0 && !this.#propose({ type: 'bindTopic', link, messages })) return false;
    if (!this.#propose({ type: 'endSeries', series, received: Number.MAX_SAFE_INTEGER, refused: [] })) return false;
    this.#next = [];
    return messages.length === 0;
  }

  #examine(): void {
    const to = [this.#broker];
    while (this.#next.length < messagesMax) {
      const forward = this.#rest.next().value;
      if (forward === undefined) return;
      if (!this.#hasHost(hostOf(forward.topic))) continue;
      const isForBroker = forward.to.some(([broker]) => broker === this.#broker);
      if (isForBroker && forward.position < this.#endPosition) this.#next.push({ position: forward.position, to });
    }
  }

  /** False: the log accepts nothing now. */
  #propose(entry: LinkEntry): boolean {
    const position = this.#ports.proposer.propose([linkCommand(entry)]);
    this.#proposed = position ?? this.#proposed;
    return position !== null;
  }
}

/** The messages that this broker keeps for others. */
export class RemoteBacklogs implements BacklogPort {
  readonly #ports: MasterPorts;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  list(counts: (broker: string, host: string) => boolean): readonly RemoteBacklog[] {
    const { interests, forwards } = this.#ports.state.links;
    const found = new Map<string, { broker: string; durableSubscriptions: number; messages: number; bytes: number }>();
    const add = (broker: string, subscriptions: number, messages: number, bytes: number): void => {
      const sum = found.get(broker) ?? { broker, durableSubscriptions: 0, messages: 0, bytes: 0 };
      sum.durableSubscriptions += subscriptions;
      sum.messages += messages;
      sum.bytes += bytes;
      found.set(broker, sum);
    };
    for (const [host, amounts] of forwards.amountsByHost)
      for (const [broker, { messages, bytes }] of amounts) if (counts(broker, host)) add(broker, 0, messages, bytes);
    for (const { broker, destination, durable } of interests.all())
      if (durable && counts(broker, hostOf(destination))) add(broker, 1, 0, 0);
    return [...found.values()];
  }

  firstPosition(broker: string): LogPosition | null {
    for (const { position, to } of this.#ports.state.links.forwards.values())
      if (to.some(([name]) => name === broker)) return position;
    return null;
  }

  remove(broker: string, part?: BacklogPart): BacklogRemoval {
    return new ForwardRemoval(broker, this.#ports, part);
  }
}
