import { isTopic } from '@lockstep/kernel';
import type { ByteReader, LogPosition } from '@lockstep/kernel';
import { defaultPriority } from '../../model/attributes.ts';
import { commandType } from '../../model/commands/format.ts';
import { readDeliveryHistory, readReceivedMessageHead } from '../../model/commands/link-heads.ts';
import { readLinkEntry, readSeriesNote } from '../../model/commands/links.ts';
import type { LinkEntry } from '../../model/commands/links.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { readRouteTopic } from '../../model/destinations/topic-route.ts';
import { BoundSeries } from '../../links/bound-series.ts';
import type { ReleasedMessages } from '../../links/bound-series.ts';
import type { DeliveryHistory, ForwardingTarget, TopicCopy } from '../../links/forwarded-message.ts';
import { setFounding } from '../../links/founding.ts';
import { seriesWithoutHost } from '../../links/hosted-ids.ts';
import { ReceivedSeries } from '../../links/received-series.ts';
import type { SeriesProgress, TransferRefusal } from '../../links/received-series.ts';
import { compareSeries, isRemovalSeries, receivedSeriesKey } from '../../links/series-id.ts';
import type { SeriesId } from '../../links/series-id.ts';
import type { BoundCopy, BoundLink, ReplicatedLinkState } from './replicated-link-state.ts';
import { asRedelivered, isPlaceholderCopy, LinkRecovery } from './link-recovery.ts';
import type { LostEntries } from '../recovery/lost-entries.ts';
import { addForward, beginForwardQueues, countCopyLeft, findForward, takeForward } from './forward-queues.ts';
import {
  deliveriesIn,
  deliveriesMax,
  flagsOf,
  nonPersistentFlag,
  returnedFlag,
  sharedFlag,
  withDeliveries,
} from '../messages/message-chunk.ts';
import { noTraits, traitsOf } from '../messages/message-traits.ts';
import type { TransactionPart } from '../nodes/proposal-sequence-state.ts';
import { boundQueues, enqueueInto, routedBrokers } from '../messages/enqueue-message.ts';
import type { Queue } from '../queues/queue.ts';
import type { ReplicatedState } from '../replicated-state.ts';

type Entry<T extends LinkEntry['type']> = LinkEntry & { readonly type: T };
/** The fields of a `takeOver` entry before its message. */
type ReceivedHead = ReturnType<typeof readReceivedMessageHead>;

/**
 * Applies the log's entries about links to other brokers, on every node. A link numbers its messages, and these numbers
 * form a *series*. For example, Paris sends a message of /queue/jobs to Lyon:
 *
 *   at      entry          effect
 *   Paris   bind           The message leaves its queue, and is *bound* as number 7 of the link's series.
 *   Lyon    takeOver       7 follows 6, so the message enters /queue/jobs there.
 *   Paris   settleSeries   The bound message is deleted. If Lyon had refused it, it would return to its old place.
 *
 * A topic's message waits in the *forward queue* of each broker that wants it, and is bound with `bindTopic`. A
 * `BoundCopy` has `place` if it comes from an ordinary queue, and `forward` if it comes from forward queues.
 *
 * Invariants: a bound message holds one reference to its record in the log, until it is deleted or returns. An outdated
 * entry has no effect, because a new master may propose its predecessor's entries again.
 *
 * The log keeps a message's *record*, its bytes, while anything holds the message. `retain` begins that for a new
 * record. A record with several holders, or with a link as holder, counts them with `retainShared` and `releaseShared`.
 *
 * A queue's *account* counts the messages that enter and leave the queue. A bound message leaves only when it is
 * deleted. `links.changes` exists only on the master, and tells its links what an entry has done.
 *
 * A *refusal* is the receiver's reason for not storing a message: its `destination` has no room, the `message` itself
 * is unacceptable, or the destination is `gone` for good.
 */
export class LinkCommands {
  readonly #state: ReplicatedState;
  readonly #links: ReplicatedLinkState;
  /** The entries that a damaged log lacks. `lastPosition` is that of the latest one so far. */
  readonly #lost: LostEntries;
  /** In a damaged log: the position of the last message that each series has accepted. */
  readonly #lastTaken = new Map<ReceivedSeries, number>();
  /** Takes the entries instead of `#applyEntry` while a damaged log is being repaired. */
  readonly recovery: LinkRecovery;

  constructor(state: ReplicatedState, lost: LostEntries) {
    this.#lost = lost;
    this.#state = state;
    this.#links = state.links;
    this.recovery = new LinkRecovery(state, (entry) => this.#applyEntry(state.applied, entry));
  }

  /** Applies a command whose type has been read. */
  apply(position: number, input: ByteReader): void {
    const entry = readLinkEntry(input);
    if (this.recovery.isActive) this.recovery.apply(entry, readSeriesNote(input));
    else this.#applyEntry(position, entry);
  }

  #applyEntry(position: number, entry: LinkEntry): void {
    const links = this.#links;
    switch (entry.type) {
      case 'setIncarnation':
        // The *incarnation* is a number that rises when a broker loses data. `after` is the one that the entry
        // replaces, so a repeated entry has no effect.
        if (links.self.incarnation === entry.after) links.setIdentity(entry.self);
        break;
      case 'openSeries':
        this.#openSeries(position, entry);
        break;
      case 'settleSeries':
        return this.#settleSeries(entry);
      case 'endSeries':
        return this.#endSeries(entry);
      case 'reroute':
        this.#reroute(entry.series);
        break;
      case 'beginReceived':
        // At the receiver: the sender's series replaces the earlier ones of its link.
        this.#adoptFromOtherHost(entry.series);
        this.#findOrAddReceived(entry.series).begin(entry.series);
        break;
      case 'endReceived':
        // At the receiver: it accepts no further number, so the sender can take the remaining messages back.
        this.#adoptFromOtherHost(entry.series);
        this.#findOrAddReceived(entry.series).end(entry.series);
        break;
      case 'bind':
      case 'bindExclusive':
        this.#bind(entry);
        break;
      case 'bindTopic':
        this.#bindTopics(entry);
        break;
      case 'beginForwardQueues':
        // From here on, forward queues have accounts, and their new messages can expire.
        return beginForwardQueues(this.#state);
      case 'founding':
        // Notes that a broker was set up with empty data, or deletes that note.
        return setFounding(links.foundings, entry.founding);
      case 'route':
        // Records where a link of this broker, or the links of another broker, lead and what their filters admit.
        return void links.networkLinks.set(entry.route);
      case 'keepOwners':
        links.keepsOwners = true;
        break;
      case 'forgetOwners':
        return links.forgetOwners(entry.links);
      case 'untoldGap':
        return links.setUntoldGap(entry.gap, entry.isUntold);
      case 'interests':
        // An *interest* says that another broker wants a topic.
        for (const change of entry.changes) links.setInterest(change);
        break;
    }
  }

  /**
   * Applies a `takeOver` command, starting after its type. `read` reads its message. True: the message is new and goes
   * to local subscribers of a topic.
   */
  takeOver(type: number, position: LogPosition, input: ByteReader, read: () => TransactionPart): boolean {
    const headBytes = input.number();
    const headEnd = input.at + headBytes;
    const head = readReceivedMessageHead(input);
    // `settled`: the sender has processed the answers up to this number, so their refusals can be forgotten.
    const { series, number, settled, refusal } = head;
    const received = this.#findOrAddReceived(series);
    // A lost entry may have had the previous numbers, so the first transfer after it may leave a gap.
    const followsLoss = this.#lost.lastPosition > (this.#lastTaken.get(received) ?? 0);
    if (followsLoss) received.skipTo(series, number);
    // The entry has no effect unless the number is the next one of an open series.
    if (!received.take(series, number, settled, refusal)) return false;
    if (followsLoss) this.#lastTaken.set(received, position);
    if (refusal !== null) return false;

    const history = type === commandType.takeOverWithHistory ? readDeliveryHistory(input) : null;
    const fetchedId = input.at < headEnd ? input.text() : null;
    // Skips the type byte of the `enqueue` command that contains the message.
    input.skip(1);
    const part = read();
    const { destination } = part;
    if (fetchedId !== null) {
      // Another product may deliver a message twice. Only the number is then recorded, so that the bridge acknowledges
      // the message. A topic's route lists its queues, which may differ between two deliveries.
      const sentTo = isTopic(destination) ? readRouteTopic(destination) : destination;
      const id = `${series.broker}\n${sentTo}\n${fetchedId}`;
      if (!this.#state.duplicateIds.admitFetched(id, head.arrivedMs)) return false;
    }

    this.#links.receivedHistory.note({ series: received.progress.id, broker: series.broker }, number, position);
    // A topic's message or a reply names the brokers that must get it, and a queue's message names none.
    const isAddressed = head.to.length > 0;
    if (isAddressed) return this.#storeAddressed(part, head, history);
    this.#store(part, splitComposite(destination), null, history);
    return false;
  }

  /**
   * Stores a topic's message or a reply for this broker if it is new here, and returns whether it is. It also stores it
   * for the further brokers that it names, even if it is a repetition: each broker checks its own number.
   *
   * Such a message can arrive twice, over different links. So its `origin`, the broker at which it was published,
   * numbers it for each broker in `to`.
   */
  #storeAddressed(part: TransactionPart, head: ReceivedHead, history: Required<DeliveryHistory> | null): boolean {
    const { destination } = part;
    const { series, origin, path, to } = head;
    // A damaged log may have lost the entry that sets this broker's id. The repair then supplies the id.
    const self = this.#links.self.broker || this.recovery.broker;
    const ownNumber = to.find(([broker]) => broker === self)?.[1];
    const isForThisBroker = ownNumber !== undefined;
    // `noteSeen` has limited memory, and keeps the latest numbers of each way by which messages arrive.
    const arrivedOver = `${receivedSeriesKey(series)} ${path.join()}`;
    const isNew = isForThisBroker && this.#links.noteSeen(destination, origin, ownNumber, arrivedOver);
    const endsHere = isForThisBroker && to.length === 1;
    const forward = endsHere ? null : this.#copyForFurtherBrokers(part, head, self);
    // `boundQueues` are the queues here that collect the topic. They have nothing to do with binding to a link.
    const queues = isTopic(destination) ? boundQueues(this.#state, destination) : [destination];
    this.#store(part, isNew ? queues : [], forward, history);
    return isNew;
  }

  /** Returns the copy of a received message for the addressed brokers behind this one; null: none of them gets it. */
  #copyForFurtherBrokers(
    { destination, position, size, attributes }: TransactionPart,
    { origin, path, arrivedMs, to: targets }: ReceivedHead,
    self: string,
  ): TopicCopy | null {
    const topic = readRouteTopic(destination);
    const addressed = targets.map(([broker]) => broker);
    // `routedBrokers` leaves out the brokers whose forward queues the master has found full.
    const remaining = new Set(routedBrokers(destination, addressed));
    const to: ForwardingTarget[] = [];
    for (const target of targets) {
      const broker = target[0];
      if (broker === self || !remaining.has(broker)) continue;
      // A broker that is named twice gets the message once.
      remaining.delete(broker);
      const isCutOffByFilters = this.#links.isExcluded(topic, broker, path);
      if (!isCutOffByFilters) to.push(target);
    }
    const expiresAtMs = attributes?.expiresAtMs ?? 0;
    return to.length === 0 ? null : { topic, position, size, origin, path, arrivedMs, expiresAtMs, to };
  }

  /**
   * Stores a received message in these queues, and `forward` in forward queues. Duplicate ids were checked at the
   * broker where the message was published. The check is not repeated, because a message may legitimately return.
   */
  #store(
    { destination, position, size, timestampMs, attributes }: TransactionPart,
    queues: readonly string[],
    forward: TopicCopy | null,
    history: Required<DeliveryHistory> | null,
  ): void {
    const priority = attributes?.priority ?? defaultPriority;
    // `counts` packs the number of deliveries and some flags. `nonPersistentFlag` is only for a message sent to a
    // queue.
    let counts = flagsOf(attributes) & ~(isTopic(destination) ? nonPersistentFlag : 0);
    let traits = traitsOf(attributes, timestampMs);
    if (history !== null) {
      const { deliveries, redelivered, deadLetter } = history;
      counts |= Math.min(deliveries, deliveriesMax) | (redelivered ? returnedFlag : 0);
      if (deadLetter !== null) traits = { ...noTraits, deadLetter, group: traits?.group ?? 0 };
    }
    const isKept = enqueueInto(
      this.#state,
      queues,
      forward,
      priority,
      position,
      size,
      counts,
      traits,
      timestampMs,
      isTopic(destination),
    );
    // `isKept`: some queue has taken the message, so the log must keep its record.
    if (isKept) this.#state.messages.retain(position);
  }

  /**
   * Handles a series that this broker knows under another key, because it began in another virtual host, or before the
   * keys contained the host (`separatesHosts`). Its progress is copied to the key of `id` and marked as ended, so the
   * sender settles what has arrived and opens a new series. The original stays as it is, because the sender may be a
   * different broker that only states the same id.
   */
  #adoptFromOtherHost(id: SeriesId): void {
    const { received, separatesHosts } = this.#links;
    const own = received.get(receivedSeriesKey(id))?.progress.id;
    const isKnownUnderOwnKey = own !== undefined && compareSeries(own, id) >= 0;
    if (!separatesHosts || isKnownUnderOwnKey) return;
    const plainKey = receivedSeriesKey(seriesWithoutHost(id));
    const isSameSeries = (other: SeriesId): boolean =>
      compareSeries(other, id) === 0 && receivedSeriesKey(seriesWithoutHost(other)) === plainKey;
    const [furthest] = this.#links
      .receivedProgress()
      .filter((progress) => isSameSeries(progress.id))
      .sort(furthestFirst);
    if (furthest !== undefined) this.#links.addReceived(new ReceivedSeries({ ...furthest, id, ended: true }));
  }

  /**
   * Returns this broker's progress on the sender's link, which may be in another series. Creates it if there is none.
   */
  #findOrAddReceived(id: SeriesId): ReceivedSeries {
    const known = this.#links.received.get(receivedSeriesKey(id));
    if (known !== undefined) return known;
    const received = ReceivedSeries.begin(id);
    this.#links.addReceived(received);
    return received;
  }

  #openSeries(opened: number, { link, peer }: Entry<'openSeries'>): void {
    const { bound, self } = this.#links;
    if (bound.has(link)) return;
    const id = { ...self, link, opened };
    bound.set(link, { series: new BoundSeries(id, peer), reroutedUpTo: 0 });
  }

  /**
   * Moves messages from their queues into the link's series. If a message or the series is gone, the master learns of
   * it through `changes`, and takes the message's credit back. *Credit* is the number of messages that the receiver
   * allows.
   *
   * A message of a group (`group` is not 0), or one for an exclusive consumer, makes the link the owner of that group
   * or queue. `onUnchanged` reports that a message stays in its queue after all.
   */
  #bind({ type, link, messages }: Entry<'bind' | 'bindExclusive'>): void {
    const series = this.#links.bound.get(link)?.series;
    for (const { queue: name, position, creditKey } of messages) {
      const queue = this.#state.queues.get(name);
      const isThere = queue?.list.find(position) === true;
      if (isThere && series !== undefined) {
        const { group } = queue.list;
        if (group !== 0 || type === 'bindExclusive') this.#links.noteOwner(name, group, link);
        series.bind(this.#removeForLink(queue, creditKey));
      } else {
        if (isThere) queue.listener?.onUnchanged();
        this.#links.changes?.failedBindings.push({ link, creditKey });
      }
    }
  }

  /**
   * Removes the message that the queue's list has found, and returns what is needed to put it back. `removeFound`
   * releases nothing, so the bound message inherits the queue's reference, or takes the first one. The record then
   * stays shared: if the message returns, `sharedFlag` tells its queue that it has a reference to give up.
   */
  #removeForLink(queue: Queue, creditKey: string | null): BoundCopy {
    const { priority, position, size, found } = queue.list;
    const { traits, isShared } = found;
    const counts = queue.foundCounts | sharedFlag;
    this.#state.messages.removeFound(queue, null);
    if (!isShared) this.#state.messages.retainShared(position, size);
    const place = { priority, counts, traits };
    return { destination: queue.name, creditKey, position, size, place, forward: null };
  }

  /**
   * Like `#bind`, for forward queues. A message that can't be bound stays in its queue. The links have already read
   * past its position, so `returnedForwards` makes them read it again.
   */
  #bindTopics({ link, messages }: Entry<'bindTopic'>): void {
    const series = this.#links.bound.get(link)?.series;
    const { changes } = this.#links;
    for (const { position, to } of messages) {
      const forward = series === undefined ? null : takeForward(this.#state, position, to);
      if (forward !== null) {
        const { topic: destination, size } = forward;
        series!.bind({ destination, creditKey: null, position: forward.position, size, place: null, forward });
        continue;
      }
      changes?.failedBindings.push({ link, creditKey: null });
      for (const queue of to.flatMap((broker) => findForward(this.#state, broker, position) ?? [])) {
        queue.listener?.onUnchanged();
        changes?.returnedForwards.push({ queue: queue.name, position, isOversized: false });
      }
    }
  }

  #findBound({ broker, link, incarnation, opened }: SeriesId): BoundLink | undefined {
    const bound = this.#links.bound.get(link);
    const id = bound?.series.id;
    return id?.broker === broker && id.incarnation === incarnation && id.opened === opened ? bound : undefined;
  }

  #settleSeries({ series: id, upTo, refused }: Entry<'settleSeries'>): void {
    const bound = this.#findBound(id);
    if (bound === undefined) return;
    const { series } = bound;
    const rerouted = findRerouted(bound);
    const { gone, back } = series.settle(Math.min(upTo, series.last), refused);
    this.#deleteForwarded(series, gone, rerouted);
    this.#takeBack(series, back, rerouted, false);
  }

  /** Like `#settleSeries`, but the messages above `received` return too, and the link has no series afterwards. */
  #endSeries({ series: id, received, refused, isDoubtful = false }: Entry<'endSeries'>): void {
    const bound = this.#findBound(id);
    if (bound === undefined) return;
    const { series } = bound;
    this.#links.bound.delete(id.link);
    const rerouted = findRerouted(bound);
    const { gone, back } = series.end(received, refused);
    this.#deleteForwarded(series, gone, rerouted);
    this.#takeBack(series, back, rerouted, isDoubtful);
  }

  /** Deletes the messages that the receiver has stored. A rerouted copy still counts in its forward queues. */
  #deleteForwarded(
    series: BoundSeries<BoundCopy>,
    stored: ReleasedMessages<BoundCopy>['gone'],
    rerouted: ReadonlySet<BoundCopy>,
  ): void {
    const transfer = { series: series.id, broker: series.peer.broker };
    for (const { item, number } of stored) {
      if (item.place !== null) this.#state.accounts.leave(item.destination, 'forwarded');
      else if (!rerouted.has(item)) countCopyLeft(this.#state, item.forward!, 'forwarded');
      // Old versions deleted messages by binding them to a *removal series*, and a repair binds placeholders.
      const wasSent = !isRemovalSeries(series.id) && !isPlaceholderCopy(item);
      if (wasSent) this.#links.sentHistory.note(transfer, number, item.position);
      this.#state.messages.releaseShared(item.position, item.size);
    }
  }

  /**
   * Returns the messages that the receiver has not stored. A rerouted copy is back in its forward queues already.
   * `isDoubtful`: the receiver may have delivered messages for which it has not answered, so these count as
   * redelivered.
   */
  #takeBack(
    series: BoundSeries<BoundCopy>,
    returning: ReleasedMessages<BoundCopy>['back'],
    rerouted: ReadonlySet<BoundCopy>,
    isDoubtful: boolean,
  ): void {
    for (const { item, reason } of returning) {
      // The reason is null if there was no answer.
      const mayBeDelivered = isDoubtful && reason === null;
      if (item.place !== null) {
        this.#putBack(mayBeDelivered ? asRedelivered(item) : item, reason, series.peer.broker);
      } else {
        // A topic copy has no field for the mark, so `doubtfulThrough` marks all copies up to its position.
        if (mayBeDelivered) this.#links.doubtfulThrough = Math.max(this.#links.doubtfulThrough, item.position);
        if (!rerouted.has(item)) this.#returnTopicCopy(item, reason);
        this.#state.messages.releaseShared(item.position, item.size);
      }
    }
  }

  /**
   * Returns a topic copy to its forward queues, which take references of their own. If its destination is `gone`, the
   * copy is deleted.
   *
   * The usual cause of the refusal `message` is the size, and the same copy would be refused again. A topic copy cannot
   * become a dead letter, so it returns as `oversized`: later messages overtake it, and it is retried after a pause.
   */
  #returnTopicCopy(item: BoundCopy, reason: TransferRefusal | null): void {
    if (reason === 'gone') countCopyLeft(this.#state, item.forward!, 'deleted');
    else addForward(this.#state, item.forward!, reason === 'message' ? 'oversized' : 'returned');
  }

  /**
   * Returns a queue's message to its old place, together with its reference. A refusal of the message itself counts a
   * delivery; the master limits the number of deliveries. If its destination is `gone` at the receiver, or was a
   * temporary queue that has ended here (`admits`), the message is deleted and its reference released.
   */
  #putBack({ destination, position, size, place }: BoundCopy, reason: TransferRefusal | null, broker: string): void {
    const { priority, counts, traits } = place!;
    if (reason === 'gone' || !this.#state.temporaryQueues.admits(destination)) {
      this.#state.accounts.leave(destination, 'deleted');
      return this.#state.messages.releaseShared(position, size);
    }
    const counted = reason === 'message' ? withDeliveries(counts, deliveriesIn(counts) + 1) : counts;
    this.#state.copies.enqueue({ destination, position, size, place: { priority, counts: counted, traits } });
    if (reason === 'message') this.#links.changes?.refusedMessages.push({ queue: destination, position, broker });
    return undefined;
  }

  /**
   * The link is down. Its topic messages return to their forward queues for other links, and stay bound as well.
   * `reroutedUpTo` is the last number for which that has happened, so no message returns twice.
   */
  #reroute(id: SeriesId): void {
    const bound = this.#findBound(id);
    if (bound === undefined) return;
    const { series } = bound;
    for (let number = Math.max(series.settled, bound.reroutedUpTo) + 1; number <= series.last; number++) {
      const { forward } = series.at(number)!;
      if (forward !== null) addForward(this.#state, forward, 'returned');
    }
    bound.reroutedUpTo = series.last;
  }
}

/** Returns the bound messages up to `reroutedUpTo`. Call it before the series settles them. */
function findRerouted({ series, reroutedUpTo }: BoundLink): ReadonlySet<BoundCopy> {
  const rerouted = new Set<BoundCopy>();
  for (let number = series.settled + 1; number <= reroutedUpTo; number++) rerouted.add(series.at(number)!);
  return rerouted;
}

/** The order of the received series differs between replicas, so their keys decide between equals. */
function furthestFirst(one: SeriesProgress, other: SeriesProgress): number {
  return other.received - one.received || (receivedSeriesKey(one.id) < receivedSeriesKey(other.id) ? -1 : 1);
}
