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
import type { DeliveryHistory, TopicCopy } from '../../links/forwarded-message.ts';
import { setFounding } from '../../links/founding.ts';
import { seriesWithoutHost } from '../../links/hosted-ids.ts';
import { ReceivedSeries } from '../../links/received-series.ts';
import type { TransferRefusal } from '../../links/received-series.ts';
import { compareSeries, isRemovalSeries, receivedSeriesKey } from '../../links/series-id.ts';
import type { SeriesId } from '../../links/series-id.ts';
import type { BoundCopy, BoundLink, ReplicatedLinkState } from './replicated-link-state.ts';
import { asRedelivered, isGap, LinkRecovery } from './link-recovery.ts';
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
 * `retain` keeps a new record in the log. It is called once, however many queues get the message. A queue that is the
 * only holder of a record needs no reference. Any other record is *shared*, and counts its holders: `retainShared`
 * takes a reference, `releaseShared` gives one up, and the last `releaseShared` undoes `retain`.
 *
 * A queue's *account* counts the messages that enter and leave it, and still has a bound message. `links.changes`
 * exists only on the master, and tells its links what an entry has done. An *incarnation* is a number that rises when a
 * broker loses data.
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
        // `after` is the incarnation that the entry replaces, so a repeated entry has no effect.
        if (links.self.incarnation === entry.after) links.setIdentity(entry.self);
        break;
      case 'openSeries':
        this.#openSeries(position, entry);
        break;
      case 'settleSeries': {
        const bound = this.#findBound(entry.series);
        if (bound === undefined) break;
        const upTo = Math.min(entry.upTo, bound.series.last);
        this.#release(bound, () => bound.series.settle(upTo, entry.refused));
        break;
      }
      case 'endSeries': {
        // Like `settleSeries`, but the messages above `received` return too, and the link has no series afterwards.
        const bound = this.#findBound(entry.series);
        if (bound === undefined) break;
        links.bound.delete(entry.series.link);
        this.#release(bound, () => bound.series.end(entry.received, entry.refused), entry.isDoubtful);
        break;
      }
      case 'reroute':
        this.#reroute(entry.series);
        break;
      case 'beginReceived':
        // At the receiver: the sender's series replaces the earlier ones of its link.
        this.#adoptProgress(entry.series);
        this.#findReceived(entry.series).begin(entry.series);
        break;
      case 'endReceived':
        // At the receiver: it accepts no further number, so the sender can take the remaining messages back.
        this.#adoptProgress(entry.series);
        this.#findReceived(entry.series).end(entry.series);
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
   *
   * The first case that fits applies:
   *
   * 1. The number is not the next one of an open series (`take`): the entry has no effect.
   * 2. The entry has a refusal: only the number and the refusal are recorded.
   * 3. Another product has delivered the message before (`fetchedId`): only the number is recorded, so that the bridge
   *    acknowledges the message.
   * 4. The message is a queue's: it is stored.
   * 5. The message is a topic's or a reply: it is stored here if it is new, and relayed to the other brokers it names.
   */
  takeOver(type: number, position: LogPosition, input: ByteReader, read: () => TransactionPart): boolean {
    const headBytes = input.number();
    const headEnd = input.at + headBytes;
    const routing = readReceivedMessageHead(input);
    // `settled`: the sender has processed the answers up to this number, so their refusals can be forgotten.
    const { series, number, settled, refusal } = routing;
    const received = this.#findReceived(series);
    // A lost entry may have had the previous numbers, so the first transfer after it may leave a gap.
    const followsLoss = this.#lost.lastPosition > (this.#lastTaken.get(received) ?? 0);
    if (followsLoss) received.skipTo(series, number);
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
      // A topic's route lists its queues, which may differ between two deliveries.
      const sentTo = isTopic(destination) ? readRouteTopic(destination) : destination;
      const id = `${series.broker}\n${sentTo}\n${fetchedId}`;
      if (!this.#state.duplicateIds.admitFetched(id, routing.arrivedMs)) return false;
    }
    this.#links.receivedHistory.note({ series: received.progress.id, broker: series.broker }, number, position);
    // A queue's message is addressed to no broker.
    if (routing.to.length === 0) {
      this.#store(part, splitComposite(destination), null, history);
      return false;
    }
    // A damaged log may have lost the entry that sets this broker's id. The repair then supplies the id.
    const self = this.#links.self.broker || this.recovery.broker;
    // A topic message or a reply can arrive twice, over different links. So its `origin`, the broker at which it was
    // published, numbers it for each broker in `to`. `mine` is the pair of this broker and its number, and `noteSeen`
    // is false if that number has arrived before. `arrivedOver` decides which old numbers `noteSeen` remembers.
    const mine = routing.to.find(([broker]) => broker === self);
    const arrivedOver = `${receivedSeriesKey(series)} ${routing.path.join()}`;
    const isNew = mine !== undefined && this.#links.noteSeen(destination, routing.origin, mine[1], arrivedOver);
    // A message that names only this broker goes no further. A repetition is relayed too: each broker checks its own
    // number.
    const forward = routing.to.length === 1 && mine !== undefined ? null : this.#relay(part, routing, self);
    // `boundQueues` are the queues here that collect the topic. They have nothing to do with binding to a link.
    const queues = isTopic(destination) ? boundQueues(this.#state, destination) : [destination];
    this.#store(part, isNew ? queues : [], forward, history);
    return isNew;
  }

  /**
   * A received message may also be addressed to brokers behind this one. Returns the copy for them; null: none of them
   * gets it. It leaves out the brokers whose forward queues the master has found full (`routedBrokers`), and those that
   * the links' filters cut off (`isExcluded`). `routed.delete` lets a broker that is named twice pass only once.
   */
  #relay(
    { destination, position, size, attributes }: TransactionPart,
    { origin, path, arrivedMs, to: all }: Pick<TopicCopy, 'origin' | 'path' | 'arrivedMs' | 'to'>,
    self: string,
  ): TopicCopy | null {
    const topic = readRouteTopic(destination);
    const routed = new Set(
      routedBrokers(
        destination,
        all.map(([broker]) => broker),
      ),
    );
    const to = all.filter(
      ([broker]) => broker !== self && routed.delete(broker) && !this.#links.isExcluded(topic, broker, path),
    );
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
  #adoptProgress(id: SeriesId): void {
    const { received, separatesHosts } = this.#links;
    const own = received.get(receivedSeriesKey(id))?.progress.id;
    if (!separatesHosts || (own !== undefined && compareSeries(own, id) >= 0)) return;
    const key = receivedSeriesKey(seriesWithoutHost(id));
    // The order of the map differs between replicas, so sorting makes all of them choose the same series.
    const [latest] = Array.from(received.values(), ({ progress }) => progress)
      .filter((one) => compareSeries(one.id, id) === 0 && receivedSeriesKey(seriesWithoutHost(one.id)) === key)
      .sort(
        (one, other) =>
          other.received - one.received || (receivedSeriesKey(one.id) < receivedSeriesKey(other.id) ? -1 : 1),
      );
    if (latest !== undefined) this.#links.addReceived(new ReceivedSeries({ ...latest, id, ended: true }));
  }

  /**
   * Returns this broker's progress on the sender's link, which may be in another series. Creates it if there is none.
   */
  #findReceived(id: SeriesId): ReceivedSeries {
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
        this.#links.changes?.missed.push({ link, creditKey });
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
   * Like `#bind`, for forward queues. A message that can't be bound stays there, and the links must read it again:
   * `late` tells them, because they have read past its position. The copy from `takeForward` brings its reference.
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
      changes?.missed.push({ link, creditKey: null });
      for (const queue of to.flatMap((broker) => findForward(this.#state, broker, position) ?? [])) {
        queue.listener?.onUnchanged();
        changes?.late.push({ queue: queue.name, position, isOversized: false });
      }
    }
  }

  #findBound({ broker, link, incarnation, opened }: SeriesId): BoundLink | undefined {
    const bound = this.#links.bound.get(link);
    const id = bound?.series.id;
    return id?.broker === broker && id.incarnation === incarnation && id.opened === opened ? bound : undefined;
  }

  /**
   * Runs `settle`, and deletes or returns the messages that it releases. A rerouted topic copy is not returned, because
   * `#reroute` has already put it back into its forward queues.
   *
   * `isDoubtful`: the receiver may have delivered messages for which it has not answered, so these count as
   * redelivered. A topic copy has no field for that mark, so `doubtfulThrough` marks all copies up to its position.
   *
   * `stored` has the messages that the receiver has stored, and `back` the others. `sentHistory`, by which operators
   * trace a message, leaves out what was never sent: the placeholders of a repair (`isGap`), and the series by which
   * old versions deleted messages (`isRemovalSeries`).
   *
   * Each message gives up its reference here, except a queue's message in `back`: `#putBack` takes that one over.
   */
  #release({ series, reroutedUpTo }: BoundLink, settle: () => ReleasedMessages<BoundCopy>, isDoubtful = false): void {
    const rerouted = new Set<BoundCopy>();
    for (let number = series.settled + 1; number <= reroutedUpTo; number++) rerouted.add(series.at(number)!);
    const { gone: stored, back } = settle();
    const transfer = { series: series.id, broker: series.peer.broker };
    for (const { item, number } of stored) {
      if (item.place !== null) this.#state.accounts.leave(item.destination, 'forwarded');
      else if (!rerouted.has(item)) countCopyLeft(this.#state, item.forward!, 'forwarded');
      if (!isRemovalSeries(series.id) && !isGap(item)) this.#links.sentHistory.note(transfer, number, item.position);
      this.#state.messages.releaseShared(item.position, item.size);
    }
    for (const { item, reason } of back) {
      // The reason is null if there was no answer.
      const mayBeDelivered = isDoubtful && reason === null;
      if (item.place !== null) {
        this.#putBack(mayBeDelivered ? asRedelivered(item) : item, reason, series.peer.broker);
      } else {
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
    if (reason === 'message') this.#links.changes?.refused.push({ queue: destination, position, broker });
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
