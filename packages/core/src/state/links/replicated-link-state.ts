import {
  assert,
  forwardQueueName,
  homeBrokerOf,
  hostMarkOf,
  hostOf,
  inHostOf,
  isTemporary,
  RecentMap,
  temporaryDestinationDemand,
} from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { KeptSubscription } from '../../links/kept-subscription.ts';
import type { ForwardingTarget, TopicCopy } from '../../links/forwarded-message.ts';
import type { Founding } from '../../links/founding.ts';
import type { BoundSeries } from '../../links/bound-series.ts';
import { idInHost, isHostedId, keyInHost } from '../../links/hosted-ids.ts';
import { TransferHistory } from '../../links/transfer-history.ts';
import type { InterestChange, UntoldGap } from '../../links/link-command.ts';
import type { ReceivedSeries, SeriesProgress } from '../../links/received-series.ts';
import { RemoteInterests } from '../../links/remote-interests.ts';
import { ReceivedNumbers } from '../../links/received-numbers.ts';
import { isRemovalSeries, receivedSeriesKey } from '../../links/series-id.ts';
import type { LinkedBroker } from '../../links/series-id.ts';
import type { BoundMessageDetails } from '../../model/status.ts';
import type { MessageTraits } from '../messages/message-traits.ts';
import { NetworkLinks } from '../../links/network-links.ts';

/** The properties with which a queue's message returns to its old place. */
export interface QueuePlace {
  readonly priority: number;
  /** The number of deliveries and the message's flags, packed into one number: see `MessageChunk.counts`. */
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
  readonly forward: TopicCopy | null;
}

/** The messages bound to a link. */
export interface BoundLink {
  readonly series: BoundSeries<BoundCopy>;
  /**
   * If the link stays down, its topic copies return to their forward queues, so that other links can send them. This
   * has happened to the copies up to this number.
   */
  reroutedUpTo: number;
}

/**
 * What the state notes for the master's links while it applies entries. The links remove each item after reading it.
 */
export interface LinkChanges {
  /**
   * Messages that are back in a forward queue, at a position that a link may have read past. `isOversized`: the next
   * broker has refused the message for its size.
   */
  readonly returnedForwards: { readonly queue: string; readonly position: number; readonly isOversized: boolean }[];
  /**
   * Messages that the master has proposed to bind, and that were not bound when the entry was applied, usually because
   * they had left their queue.
   */
  readonly failedBindings: { readonly link: string; readonly creditKey: string | null }[];
  /** Messages that the remote broker refused individually and that were returned. */
  readonly refusedMessages: { readonly queue: string; readonly position: number; readonly broker: string }[];
  /**
   * Topics and queues for which this broker's demand, what it asks other brokers for, has changed because an entry has
   * declared or paused a queue.
   */
  readonly changedDemand: Set<string>;
}

/**
 * A link that owns a message group, or leads to the queue's exclusive consumer. No other consumer may get later
 * messages of that group or queue.
 */
export interface OwningLink {
  readonly queue: string;
  /** See `groupKeyOf`; 0: the queue's exclusive consumer is behind the link. */
  readonly group: number;
  readonly link: string;
  /** True if snapshots contain this owner: see `keepsOwners`. */
  readonly isKept: boolean;
}

/** A message that has left its queue for a link, and still counts there. */
interface MessageInTransfer {
  readonly queue: string;
  readonly copy: BoundCopy;
  readonly link: string;
  /** The broker at the other end of the link. */
  readonly broker: string;
}

const owningLinksMax = 16_384;

/** The most brokers that wait for a notice that they have missed topic messages. The oldest one is dropped first. */
export const gapBrokersMax = 2000;

/** Number of remembered topics whose last durable subscription was deleted. */
const endedTopicsMax = 1000;

const noBrokers: readonly never[] = [];

/**
 * What this logical broker's log says about its links to other brokers. It is empty without links. It has three parts:
 *
 * - **Transfers.** A link gives its messages the consecutive numbers of a *series*. `bound` has the messages that this
 *   broker has numbered and that wait for an answer, and `received` the progress in the series of other brokers.
 * - **Topics.** `interests` says which brokers want a topic, and `networkLinks` which filters lie on the way. A topic's
 *   message can take several links, so it has a further number for each receiving broker: `numbers` assigns these, and
 *   `seen` recognizes repetitions.
 * - **Identity.** `self` has the broker's id and its *incarnation*, a number that rises when it loses data.
 *
 * For example, Lyon has an interest in /topic/news, and a message is published here. `brokersFor` names Lyon, and
 * `assignNumbers` gives the message the number 3 for Lyon. The link binds it as 7 of its series. Lyon's `received` then
 * moves to 7, and its `noteSeen` finds that 3 is new.
 *
 * Invariant: only applied entries change these fields, so all nodes agree on them, unless a field says otherwise. A
 * bound message keeps its record in the log, like a message in a queue (`MessageStore.retainShared`).
 *
 * An *interest* is another broker's logged demand for a topic. A *durable* one lasts however long that broker is away.
 * A *way* is a chain of links to a broker, and each link's *filter* limits the destinations that may use it.
 */
export class ReplicatedLinkState {
  // Identity.

  /** This broker's identity for others. The id is empty and the incarnation 0 until the broker has had a link. */
  #self: LinkedBroker = { broker: '', incarnation: 0 };
  #origin = '';
  /**
   * The brokers that have started again with empty data, by `Founding.name`. The messages that waited for such a broker
   * are kept back, in case its old data returns.
   */
  readonly foundings: Map<string, Founding> = new Map();

  // Transfers.

  /** By link. A link has at most one series. */
  readonly bound: Map<string, BoundLink> = new Map();
  /** By sender and link, which `receivedSeriesKey` joins into one key. */
  readonly received: Map<string, ReceivedSeries> = new Map();
  /** The links that operators have paused. The set is replaced and never changed, so a reader can notice a change. */
  paused: ReadonlySet<string> = new Set();
  /** By queue and group, the latest last. A new master reads them (`AwaitedLinks`). */
  owningLinks: Map<string, OwningLink> = new RecentMap(owningLinksMax);
  /**
   * Older versions kept `owningLinks` only in memory. From the entry `keepOwners` on, this is true, and new owners go
   * into snapshots. Nodes may differ in the earlier owners, but drop those first, so they agree on all later ones.
   */
  keepsOwners = false;

  // Topics.

  readonly interests: RemoteInterests = new RemoteInterests();
  /** The number of `interests`. Only `setInterest` may change these, so that the count stays right. */
  #interestCount = 0;
  readonly networkLinks: NetworkLinks = new NetworkLinks();
  /** The last number that this broker has given to a topic message, for each receiving broker and virtual host. */
  readonly numbers: Map<string, number> = new Map();
  /**
   * Added to the numbers that this broker assigns to topic messages. It is 0, except while a damaged log is repaired.
   * A lost entry may have used a number, and a receiver would drop a second message with that number.
   */
  numberOffset = 0;
  /** The numbers of the received topic messages, by virtual host and *origin*: the broker that has assigned them. */
  readonly seen: Map<string, ReceivedNumbers> = new Map();
  /**
   * Topic messages up to this position leave as redelivered, because a receiver may have had them and forgotten their
   * numbers, as after a restore; 0: none.
   */
  doubtfulThrough = 0;
  /** The position of the entry from which `hasForwardQueues` is true; 0: there is none. */
  forwardQueuesSince = 0;
  /**
   * The topics whose last durable subscription was deleted, in the order of these deletions. A new master announces
   * these ends again, for brokers that were away.
   */
  readonly endedTopics: RecentMap<string> = new RecentMap(endedTopicsMax);
  /** The brokers that have missed topic messages and can't be told yet, by `keyInHost`, the latest last. */
  readonly untoldGaps: Map<string, UntoldGap> = new RecentMap(gapBrokersMax);
  /** The links' durable subscriptions at other products, by name, the oldest first. */
  readonly keptSubscriptions: Map<string, KeptSubscription> = new Map();

  // Not part of the replicated state.

  /** Null: this node is not the master, or has no links. */
  changes: LinkChanges | null = null;
  /** Counts how often an interest was set. Readers compare the count to notice a change. */
  interestSetCount = 0;
  /** Counts how often an interest was set or ended. */
  interestChangeCount = 0;
  /** Messages sent to and received from other brokers. */
  sentHistory: TransferHistory = new TransferHistory();
  receivedHistory: TransferHistory = new TransferHistory();
  readonly #separatesHosts: () => boolean;

  constructor(separatesHosts: () => boolean) {
    this.#separatesHosts = separatesHosts;
  }

  /**
   * Whether the series and numbers of other brokers are kept by virtual host. That holds from feature level 6 on, and
   * older entries replay without it. The *feature level* is the version of formats that all members of this broker
   * support.
   */
  get separatesHosts(): boolean {
    return this.#separatesHosts();
  }

  /**
   * This state comes from a snapshot made at `applied`. It takes over what snapshots lack from the state that it
   * replaces: the histories of transfers, and the owners unless it `keepsOwners`.
   */
  continueHistory({ sentHistory, receivedHistory, owningLinks }: ReplicatedLinkState, applied: number): void {
    if (!this.keepsOwners) this.owningLinks = owningLinks;
    this.sentHistory = sentHistory;
    this.receivedHistory = receivedHistory;
    sentHistory.skippedTo(applied);
    receivedHistory.skippedTo(applied);
  }

  checkInvariants(applied: number): void {
    const { bound, received, seen } = this;
    for (const [link, { series }] of bound) {
      assert(series.id.link === link, 'a series belongs to the link that it names');
      for (const { place, forward, position } of series.items()) {
        assert((place === null) !== (forward === null), 'a bound message is of a queue or of a topic');
        assert(position <= applied, 'only an applied message is bound');
      }
    }
    for (const series of received.values()) series.checkInvariants();
    for (const numbers of seen.values()) numbers.checkInvariants();
  }

  // Identity.

  get self(): LinkedBroker {
    return this.#self;
  }

  /**
   * This broker's id and incarnation, as `broker/incarnation`. Its topic messages name it as the origin of their
   * numbers.
   */
  get origin(): string {
    return this.#origin;
  }

  /** True if the broker has ever had links to other logical brokers. */
  get hasLinked(): boolean {
    return this.self.broker !== '';
  }

  setIdentity(self: LinkedBroker): void {
    this.#self = self;
    this.#origin = `${self.broker}/${self.incarnation}`;
  }

  // Transfers.

  /** Returns the series in which this broker sends over the link; null: none is open. */
  seriesOf(link: string): BoundSeries<BoundCopy> | null {
    return this.bound.get(link)?.series ?? null;
  }

  /** Returns how far this broker has got in each series that it receives. */
  receivedProgress(): readonly SeriesProgress[] {
    return Array.from(this.received.values(), ({ progress }) => progress);
  }

  addReceived(series: ReceivedSeries): void {
    this.received.set(receivedSeriesKey(series.progress.id), series);
  }

  setPaused(link: string, isPaused: boolean): void {
    const paused = new Set(this.paused);
    if (isPaused) paused.add(link);
    else paused.delete(link);
    this.paused = paused;
  }

  /** Notes that a message was bound to the link. `group`: the key of its group; 0: it is for the exclusive consumer. */
  noteOwner(queue: string, group: number, link: string): void {
    // The lowest bit of a group's key marks the message that closes the group. The group then has no owner.
    const closesGroup = group % 2 === 1;
    const key = `${closesGroup ? group - 1 : group} ${queue}`;
    this.owningLinks.delete(key);
    if (!closesGroup) this.owningLinks.set(key, { queue, group, link, isKept: this.keepsOwners });
  }

  forgetOwners(links: readonly string[]): void {
    const forgotten = new Set(links);
    for (const [key, { link }] of this.owningLinks) if (forgotten.has(link)) this.owningLinks.delete(key);
  }

  /** Counts the messages that are bound to links, by queue. Call it only on an operator's request. */
  describeBound(): ReadonlyMap<string, readonly BoundMessageDetails[]> {
    const found = new Map<string, BoundMessageDetails[]>();
    for (const { queue, copy, link, broker } of this.inTransfer()) {
      const all = found.get(queue) ?? [];
      // `inTransfer` yields one link after the other, so only a queue's last entry can be of this link.
      const { messages, bytes } = all.at(-1)?.link === link ? all.pop()! : { messages: 0, bytes: 0 };
      all.push({ link, broker, messages: messages + 1, bytes: bytes + copy.size });
      found.set(queue, all);
    }
    return found;
  }

  /**
   * Yields each bound message with the queue in which it still counts. A topic's copy counts in the forward queue of
   * each of its brokers. A rerouted copy is left out, because it is back in these queues.
   */
  *inTransfer(): Iterable<MessageInTransfer> {
    for (const [link, { series, reroutedUpTo }] of this.bound) {
      const { broker } = series.peer;
      for (let number = series.settled + 1; number <= series.last; number++) {
        const copy = series.at(number)!;
        if (copy.forward === null) yield { queue: copy.destination, copy, link, broker };
        else if (number > reroutedUpTo)
          for (const [to] of copy.forward.to)
            yield { queue: forwardQueueName(copy.destination, to), copy, link, broker };
      }
    }
  }

  /** Queue messages that are bound to links, each with its link. */
  *boundQueueMessages(): Iterable<{ readonly copy: BoundCopy; readonly link: string; readonly broker: string }> {
    for (const [link, { series }] of this.bound)
      for (const copy of series.items()) if (copy.place !== null) yield { copy, link, broker: series.peer.broker };
  }

  /** The links to which topic messages of that virtual host are bound. */
  linksWithCopies(host: string): readonly string[] {
    const isOfHost = ({ forward }: BoundCopy): boolean => forward !== null && hostOf(forward.topic) === host;
    return [...this.bound].flatMap(([link, { series }]) => ([...series.items()].some(isOfHost) ? [link] : []));
  }

  // Topics.

  /**
   * Whether the *forward queues*, in which topic messages wait for other brokers, are real queues, with expiry and
   * counters. Older versions had plain lists. Their data lacks the entry that converts these, and the master proposes
   * it when its links open.
   */
  get hasForwardQueues(): boolean {
    return this.forwardQueuesSince > 0;
  }

  setInterest({ destination, broker, interest }: InterestChange): void {
    this.interestChangeCount++;
    if (this.interests.get(destination, broker) !== undefined) this.#interestCount--;
    if (interest === null) this.interests.delete(destination, broker);
    else {
      this.interests.set(interest);
      this.#interestCount++;
      this.interestSetCount++;
    }
  }

  /** True if other brokers have demand for the destination. */
  hasRemoteDemand(destination: string): boolean {
    return this.brokersFor(destination).length > 0;
  }

  /**
   * True if a message of the topic must go through the log for other brokers. That holds for a persistent message. It
   * also holds if a broker has a durable interest: a queue there collects the topic, and can take only stored messages.
   */
  needsStored(topic: string, isPersistent: boolean): boolean {
    return this.#interestCount > 0 && (isPersistent || this.interests.hasDurable(topic)) && this.hasRemoteDemand(topic);
  }

  /**
   * Other brokers that must receive messages to the destination: those with demand for the topic, or the known home
   * broker of a temporary destination.
   */
  brokersFor(destination: string): readonly string[] {
    if (this.#interestCount === 0) return noBrokers;
    return this.#interestedIn(destination).filter((broker) => !this.isExcluded(destination, broker, noBrokers));
  }

  /**
   * A temporary destination's name contains its owner's broker. That broker has one interest for all such destinations.
   */
  #interestedIn(destination: string): readonly string[] {
    if (!isTemporary(destination)) return this.interests.brokersFor(destination);
    const home = homeBrokerOf(destination);
    return this.interests.get(inHostOf(destination, temporaryDestinationDemand), home) === undefined
      ? noBrokers
      : [home];
  }

  /**
   * True if filters stop the message on every way to the broker. `path` lists the brokers that the message has passed.
   * The caller then drops the message, so the answer is false whenever a way may exist that is unknown here.
   *
   * For example, Lyon wants /topic/news.>, and the only link to it admits that pattern except /topic/news.local. A
   * message of that one topic is excluded. If the link admitted nothing of the pattern, Lyon's demand must have come
   * over an unknown link, so no message would be excluded.
   *
   * `proposed` has the links after a change of filters, for its preview. Demand that these filters cut off has not come
   * over an unknown link, so it does not protect a message.
   */
  isExcluded(destination: string, broker: string, path: readonly string[], proposed?: NetworkLinks): boolean {
    const networkLinks = proposed ?? this.networkLinks;
    const host = hostOf(destination);
    if (!networkLinks.hasFilters(host)) return false;
    const hasWay = networkLinks.linksTo(destination, broker, path).length > 0;
    if (hasWay) return false;

    // The knowledge of the network is complete enough: some way leads to the broker, and no link here is missing.
    const isKnown = networkLinks.allLinksTo(broker, host).length > 0 && this.hasAllLinks(networkLinks);
    // The broker wants the message by these topics or patterns. If no known way admits one of them, that demand has
    // arrived over an unknown way, which the message may be able to take.
    const wantedAs = this.interests.covering(destination, broker);
    const hasComeByKnownWay = (demand: string): boolean =>
      networkLinks.linksTo(demand, broker, noBrokers).length > 0 || proposed?.stops(demand, broker, noBrokers) === true;
    return isKnown && wantedAs.every(hasComeByKnownWay);
  }

  /**
   * Whether `networkLinks` has every link of this broker that has a series. A link is missing there if it has not
   * connected since the upgrade to feature level 7. A series by which old versions deleted messages (`isRemovalSeries`)
   * belongs to no link.
   */
  hasAllLinks(networkLinks: NetworkLinks): boolean {
    return [...this.bound].every(
      ([link, { series }]) => networkLinks.ofLink(link) !== undefined || isRemovalSeries(series.id),
    );
  }

  /**
   * Assigns the next number of each broker that must receive a message published here. Each virtual host counts by
   * itself, under an origin of its own, so that the numbers in a receiver's host have no gaps.
   */
  assignNumbers(topic: string, brokers: readonly string[]): Pick<TopicCopy, 'origin' | 'to'> {
    const host = this.separatesHosts ? hostOf(topic) : null;
    const to = brokers.map((broker): ForwardingTarget => {
      const key = host === null ? broker : keyInHost(broker, host);
      const number = (this.numbers.get(key) ?? 0) + 1;
      this.numbers.set(key, number);
      return [broker, number + this.numberOffset];
    });
    // In the host `shop`, the origin paris/7 becomes paris/7/shop. It must have no `@`, which the receiver uses to add
    // its own host (`noteSeen`).
    return { origin: host === null ? this.#origin : this.#origin + hostMarkOf(host).replace('@', '/'), to };
  }

  /**
   * Notes the number of a topic message. False: this broker has already received the message. `route` names the link
   * over which the message has arrived, and the brokers on its path.
   */
  noteSeen(topic: string, origin: string, number: number, route: string): boolean {
    const key = this.separatesHosts ? idInHost(origin, hostOf(topic)) : origin;
    // The key is paris/7@shop. Older versions have used paris/7 for all virtual hosts together, so each host starts
    // with a copy of those numbers. An `origin` that looks like a new key gets no copy, or it could read another
    // host's.
    const seen = this.seen.get(key) ?? new ReceivedNumbers(isHostedId(origin) ? [] : this.seen.get(origin)?.ranges);
    this.seen.set(key, seen);
    // `seen` has limited memory. A slow route may still bring old numbers, so it keeps those near each route's latest.
    if (this.separatesHosts) seen.noteRoute(route, number);
    return seen.add(number);
  }

  /** The last durable subscription to the topic was deleted. */
  noteEndedTopic(topic: string): void {
    // The broker has never had a link, so no other broker knows the subscription.
    if (this.self.incarnation === 0) return;
    this.endedTopics.setNewest(topic, true);
  }

  setUntoldGap(gap: UntoldGap, isUntold: boolean): void {
    const key = keyInHost(gap.broker, gap.host);
    if (isUntold) this.untoldGaps.set(key, gap);
    else this.untoldGaps.delete(key);
  }

  setKeptSubscription(subscription: KeptSubscription): void {
    if (subscription.state === 'deleted') this.keptSubscriptions.delete(subscription.name);
    else this.keptSubscriptions.set(subscription.name, subscription);
  }
}
