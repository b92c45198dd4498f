import { homeBrokerOf, hostMarkOf, hostOf, inHostOf, isTemporary, temporaryDestinationDemand } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { ForwardingTarget } from '../../links/forwarded-message.ts';
import type { BoundSeries } from '../../links/bound-series.ts';
import { idInHost, isHostedId, keyInHost } from '../../links/hosted-ids.ts';
import { TransferHistory } from '../../links/transfer-history.ts';
import type { InterestChange } from '../../links/link-command.ts';
import type { ReceivedSeries } from '../../links/received-series.ts';
import { RemoteInterests } from '../../links/remote-interests.ts';
import { ReceivedNumbers } from '../../links/received-numbers.ts';
import { seriesLane } from '../../links/series-id.ts';
import type { LinkedBroker } from '../../links/series-id.ts';
import type { Fifo } from '../../model/fifo.ts';
import type { BoundMessageDetails } from '../../model/status.ts';
import type { MessageTraits } from '../messages/message-traits.ts';
import type { CostAccount } from '../limits/cost-account.ts';
import { PendingForwards } from './pending-forwards.ts';
import type { PendingForward } from './pending-forwards.ts';

/** The properties with which a queue's message returns to its old place. */
export interface QueuePlace {
  readonly priority: number;
  /** See `MessageChunk.counts`. */
  readonly counts: number;
  readonly traits: MessageTraits | null;
}

/** A message with a number in a link's series. It is in no queue, and no consumer receives it. Immutable. */
export interface BoundCopy {
  /** The queue or topic. */
  readonly destination: string;
  /** The destination or pattern whose credit at the remote broker it uses; null: it is not counted. */
  readonly creditKey: string | null;
  readonly position: LogPosition;
  readonly size: number;
  /** Null for a topic's message. */
  readonly place: QueuePlace | null;
  /** Null for a queue's message. */
  readonly forward: PendingForward | null;
}

/** The messages bound to a link. */
export interface BoundLink {
  readonly series: BoundSeries<BoundCopy>;
  /** Topic copies up to this number were also sent by other links. */
  reroutedUpTo: number;
}

/** Changes for the master's links, which remove them after reading. */
export interface LinkChanges {
  /** Topic messages that are new or returned, each with only the brokers for which it is. */
  readonly forwards: Fifo<PendingForward>;
  /** Messages that could not be bound, because they were gone or settled. */
  readonly missed: { readonly link: string; readonly creditKey: string | null }[];
  /** Messages that the remote broker refused individually and that were returned. */
  readonly refused: { readonly queue: string; readonly position: number; readonly count: number }[];
  /** Topics and queues whose demand has changed with a declaration or a pause. */
  readonly topics: Set<string>;
}

/** A link that has received messages which no other consumer may overtake. */
export interface OwningLink {
  readonly queue: string;
  /** See `groupKeyOf`; 0: the queue's exclusive consumer is behind the link. */
  readonly group: number;
  readonly link: string;
}

/** What a virtual host keeps for other brokers, besides the messages of its queues. */
export interface HostBacklog {
  /** The number of messages that they have not confirmed, by topic. */
  readonly topics: ReadonlyMap<string, number>;
  /** The links to which some of these are bound. */
  readonly links: ReadonlySet<string>;
  /** True if further messages would be kept. */
  readonly hasInterests: boolean;
}

const owningLinksMax = 16_384;

/** Number of remembered topics whose last durable subscription was deleted. */
const endedMax = 1000;

const noBrokers: readonly never[] = [];

/**
 * The agreed state between this logical broker and those to which it has links: docs/internals/federation.md. Part of
 * the replicated state, and empty without links. Each message here keeps its record like a queue
 * (`MessageStore.retainShared`).
 */
export class ReplicatedLinkState {
  /** This broker's identity for others, with its incarnation; 0: it has had no link yet. */
  #self: LinkedBroker = { broker: '', incarnation: 0 };
  #origin = '';
  /** By link. */
  readonly bound: Map<string, BoundLink> = new Map();
  /** By `seriesLane`. */
  readonly received: Map<string, ReceivedSeries> = new Map();
  /** By origin and virtual host. */
  readonly seen: Map<string, ReceivedNumbers> = new Map();
  /** The last number assigned for each broker in each virtual host. */
  readonly numbers: Map<string, number> = new Map();
  readonly forwards: PendingForwards;
  readonly interests: RemoteInterests = new RemoteInterests();
  /** The topic that ended first comes first. */
  readonly endedTopics: Set<string> = new Set();
  #interestCount = 0;
  /** Number of interests that were set since this process began. Not part of the replicated state. */
  interestSetCount = 0;
  /** Messages sent to and received from other brokers. Not part of the replicated state. */
  sentHistory: TransferHistory = new TransferHistory();
  receivedHistory: TransferHistory = new TransferHistory();
  /** By queue and group, the latest last. For the next master; not part of the replicated state either. */
  owningLinks: Map<string, OwningLink> = new Map();
  /** Not part of the replicated state; null: this node is not the master, or has no links. */
  changes: LinkChanges | null = null;
  /** Topic messages up to this position leave as redelivered, because a receiver may have forgotten them; 0: none. */
  doubtfulThrough = 0;
  /** Added to the numbers that this broker assigns to topic messages. 0, except in a damaged log (`LinkRecovery`). */
  numberOffset = 0;

  readonly #separatesHosts: () => boolean;

  constructor(costs: CostAccount, separatesHosts: () => boolean) {
    this.#separatesHosts = separatesHosts;
    this.forwards = new PendingForwards(costs);
  }

  /** See `LinkPort.separatesHosts`. */
  get separatesHosts(): boolean {
    return this.#separatesHosts();
  }

  /** Continues the history of `earlier`, which this state replaces. It comes from a snapshot made at `applied`. */
  continueHistory(
    { sentHistory: left, receivedHistory: came, owningLinks }: ReplicatedLinkState,
    applied: number,
  ): void {
    this.owningLinks = owningLinks;
    this.sentHistory = left;
    this.receivedHistory = came;
    left.skippedTo(applied);
    came.skippedTo(applied);
  }

  noteOwner(owner: OwningLink): void {
    const closesGroup = owner.group % 2;
    const key = `${owner.group - closesGroup} ${owner.queue}`;
    this.owningLinks.delete(key);
    if (closesGroup === 0) this.owningLinks.set(key, owner);
    if (this.owningLinks.size > owningLinksMax) this.owningLinks.delete(this.owningLinks.keys().next().value!);
  }

  /** True if other brokers have demand for the destination. */
  hasRemoteDemand(topic: string): boolean {
    return this.brokersFor(topic).length > 0;
  }

  /**
   * True if a message of the topic must go through the log for other brokers. Their queues get only such messages, and
   * like the queues here they also store those that are not persistent.
   */
  needsStored(topic: string, isPersistent: boolean): boolean {
    return isPersistent ? this.hasRemoteDemand(topic) : this.#interestCount > 0 && this.interests.hasDurable(topic);
  }

  /**
   * Other brokers that must receive messages to the destination: those with demand for the topic, or the known home
   * broker of a temporary destination.
   */
  brokersFor(destination: string): readonly string[] {
    if (this.#interestCount === 0) return noBrokers;
    if (!isTemporary(destination)) return this.interests.brokersFor(destination);
    const home = homeBrokerOf(destination);
    return this.interests.get(inHostOf(destination, temporaryDestinationDemand), home) === undefined
      ? noBrokers
      : [home];
  }

  setInterest({ destination, broker, interest }: InterestChange): void {
    if (this.interests.get(destination, broker) !== undefined) this.#interestCount--;
    if (interest === null) this.interests.delete(destination, broker);
    else {
      this.interests.set(interest);
      this.#interestCount++;
      this.interestSetCount++;
    }
  }

  get self(): LinkedBroker {
    return this.#self;
  }

  /** The origin of this broker's own numbers. */
  get origin(): string {
    return this.#origin;
  }

  setIdentity(self: LinkedBroker): void {
    this.#self = self;
    this.#origin = `${self.broker}/${self.incarnation}`;
  }

  addReceived(series: ReceivedSeries): void {
    this.received.set(seriesLane(series.progress.id), series);
  }

  /**
   * Assigns the next number of each broker that must receive a message published here. Each virtual host counts by
   * itself, under an origin of its own, so that the numbers in a receiver's host have no gaps.
   */
  assignNumbers(topic: string, brokers: readonly string[]): Pick<PendingForward, 'origin' | 'to'> {
    const host = this.separatesHosts ? hostOf(topic) : null;
    const to = brokers.map((broker): ForwardingTarget => {
      const key = host === null ? broker : keyInHost(broker, host);
      const number = (this.numbers.get(key) ?? 0) + 1;
      this.numbers.set(key, number);
      return [broker, number + this.numberOffset];
    });
    return { origin: host === null ? this.#origin : this.#origin + hostMarkOf(host).replace('@', '/'), to };
  }

  /** False: this broker has already received the message. `route`: its last link, and the brokers on its way. */
  noteSeen(topic: string, origin: string, number: number, route: string): boolean {
    const key = this.separatesHosts ? idInHost(origin, hostOf(topic)) : origin;
    // The numbers from before the hosts were separated count for each of them, and no link can add to those.
    const seen = this.seen.get(key) ?? new ReceivedNumbers(isHostedId(origin) ? [] : this.seen.get(origin)?.ranges);
    this.seen.set(key, seen);
    if (this.separatesHosts) seen.noteRoute(route, number);
    return seen.add(number);
  }

  /** True if the broker has ever had links to other logical brokers. */
  get hasLinked(): boolean {
    return this.self.broker !== '';
  }

  /** The last durable subscription to the topic was deleted. */
  noteEndedTopic(topic: string): void {
    if (this.self.incarnation === 0) return;
    this.endedTopics.delete(topic);
    this.endedTopics.add(topic);
    if (this.endedTopics.size <= endedMax) return;
    const [earliest] = this.endedTopics;
    this.endedTopics.delete(earliest!);
  }

  /** Counts the queue messages that are bound to links, by queue. Call it only on an operator's request. */
  describeBound(): ReadonlyMap<string, readonly BoundMessageDetails[]> {
    const found = new Map<string, BoundMessageDetails[]>();
    for (const [link, { series }] of this.bound) {
      const byQueue = new Map<string, { messages: number; bytes: number }>();
      for (const { place, destination, size } of series.items()) {
        if (place === null) continue;
        const known = byQueue.get(destination) ?? { messages: 0, bytes: 0 };
        byQueue.set(destination, { messages: known.messages + 1, bytes: known.bytes + size });
      }
      for (const [queue, amount] of byQueue)
        found.set(queue, [...(found.get(queue) ?? []), { link, broker: series.peer.broker, ...amount }]);
    }
    return found;
  }

  /** Call it only on an operator's request. */
  describeBacklog(host: string): HostBacklog {
    const [topics, links, seen] = [new Map<string, number>(), new Set<string>(), new Set<number>()];
    const count = ({ topic, position }: PendingForward): boolean => {
      if (hostOf(topic) !== host) return false;
      if (!seen.has(position)) topics.set(topic, (topics.get(topic) ?? 0) + 1);
      seen.add(position);
      return true;
    };
    for (const forward of this.forwards.values()) count(forward);
    for (const [link, { series }] of this.bound)
      for (const { forward } of series.items()) if (forward !== null && count(forward)) links.add(link);
    const hasInterests = [...this.interests.all()].some(({ destination }) => hostOf(destination) === host);
    return { topics, links, hasInterests };
  }

  /** Queue messages that are bound to links, each with its link. */
  *boundCopies(): Iterable<{ readonly copy: BoundCopy; readonly link: string; readonly broker: string }> {
    for (const [link, { series }] of this.bound)
      for (const copy of series.items()) if (copy.place !== null) yield { copy, link, broker: series.peer.broker };
  }
}
