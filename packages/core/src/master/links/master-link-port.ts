import { isNamedQueue, isTemporaryQueue, isTopic } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { enqueueCommand } from '../../model/commands/encoder.ts';
import { receiveMessageCommand } from '../../model/commands/links.ts';
import type { LinkEntry } from '../../model/commands/links.ts';
import { DestinationPattern, hasWildcard } from '../../model/destinations/destination-pattern.ts';
import { encodeNotedRoute } from '../../model/destinations/topic-route.ts';
import { LinkConsumers } from './link-consumers.ts';
import type { ForwardedQueueMessage } from './link-consumers.ts';
import type { BoundSeries } from '../../links/bound-series.ts';
import { isRenumbered, withExpiry, withoutOldExpiry } from '../../links/forwarded-message.ts';
import type { ForwardedMessage } from '../../links/forwarded-message.ts';
import type { LinkCommand } from '../../links/link-command.ts';
import type {
  LinkPort,
  LocalCapacity,
  LocalDemand,
  QueueOnLink,
  RemoteDemandSource,
  UnstoredMessage,
} from '../../links/link-port.ts';
import type { TransferRefusal, SeriesProgress } from '../../links/received-series.ts';
import type { RemoteInterest } from '../../links/remote-interests.ts';
import { nextIncarnation } from '../../links/series-id.ts';
import type { LinkedBroker } from '../../links/series-id.ts';
import { readArrivedRedelivered, readMessage, readMessageOrigin, readOriginInQueue } from '../../model/read-message.ts';
import { toTopicDelivery } from '../../protocol/to-topic-delivery.ts';
import type { BoundCopy, LinkChanges } from '../../state/links/replicated-link-state.ts';
import { findHome, originOf } from '../../state/queues/dead-letter-origins.ts';
import { deliveriesIn, returnedFlag } from '../../state/messages/message-chunk.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import { LocalDemandTracker } from './local-demand-tracker.ts';
import { copyMessage } from '../../model/copy-bytes.ts';
import { MasterForwardPort } from './master-forward-port.ts';
import { LinkProposer } from './link-proposer.ts';
import { countIfUnreachable } from './unreachable-replies.ts';
import { MasterRecordReader } from '../messages/master-record-reader.ts';
import { RefusedTopicTransfers } from './refused-topic-transfers.ts';
import type { LinkDropCause } from '../../model/topic-drops.ts';
import type { PublishedMessage } from '../../protocol/messages.ts';
import { retainUnstored } from '../streams/retain-unstored.ts';
import type { CostAdmission } from '../limits/admission.ts';
import type { MasterContext } from '../master-context.ts';
import { hasFeature } from '../../model/features.ts';

/** Longer paths are cut to their last brokers. */
const pathBrokersMax = 32;
/** Queues whose remote demand is looked up in one turn. */
const demandUpdatesPerTurn = 500;

/**
 * The master's port for links to other brokers. It is created when the first link asks for it, so that a broker without
 * links has no cost.
 */
export class MasterLinkPort implements LinkPort {
  readonly startPosition: number;
  readonly checksInvariants: boolean;
  readonly now: () => number;
  readonly forwards: MasterForwardPort;
  readonly limits: CostAdmission;
  isClosed = false;
  readonly #context: MasterContext;
  readonly #state: ReplicatedState;
  readonly #localDemand: LocalDemandTracker;
  readonly #records: MasterRecordReader;
  readonly #changes: LinkChanges;
  readonly #proposer: LinkProposer;
  readonly #refusedTopics: RefusedTopicTransfers;
  #remoteDemand: RemoteDemandSource | null = null;
  #sendUnstored = ({ message }: UnstoredMessage): void => this.countDropped(message, 'link-down');
  /** The last received topic message that is stored, by its position, and the last other one, by its number. */
  #lastStored = 0;
  #lastUnstored = 0;
  /** The position of the last new interest. The reply of a client here to a later message may depend on it. */
  #lastInterest = 0;
  #linkConsumers: LinkConsumers | null = null;
  /** Queues whose remote demand may have changed, and searches through all queues for more of them. */
  readonly #outdated = new Set<string>();
  readonly #searches: Iterator<void>[] = [];
  /** The last incarnation for which a successor was proposed. */
  #proposed = -1;

  /** `now`: see `Timekeeping.steadyMs`. */
  constructor(context: MasterContext, startPosition: number, now: () => number) {
    const { state, topicDispatcher, options } = context;
    this.#context = context;
    this.#state = state;
    this.startPosition = startPosition;
    this.checksInvariants = options.checksInvariants;
    this.now = now;
    this.limits = context.limits;
    this.#changes = { late: [], missed: [], refused: [], topics: new Set() };
    state.links.changes = this.#changes;
    state.temporaryQueues.onDropped = (queue) => countIfUnreachable(context, queue);
    this.#proposer = new LinkProposer(context);
    this.#refusedTopics = new RefusedTopicTransfers(context);
    this.#localDemand = new LocalDemandTracker(context);
    this.#records = new MasterRecordReader(options.records);
    this.forwards = new MasterForwardPort(context, this.#proposer, this.#changes);
    topicDispatcher.outgoing = this;
  }

  close(): void {
    this.isClosed = true;
    if (this.forwards.converted !== null) this.forwards.converted.isClosed = true;
    this.#localDemand.close();
    this.#context.topicDispatcher.outgoing = null;
    this.#state.links.changes = null;
    this.#state.temporaryQueues.onDropped = null;
    this.#context.dispatcher.changedQueues = null;
    this.#context.dispatcher.changedCapacity = null;
    this.#linkConsumers?.close();
    this.#linkConsumers = null;
  }

  handlePolicyChange(): void {
    this.#localDemand.updateRetained();
  }

  identify(broker: string): LinkedBroker | null {
    const { self, numberOffset } = this.#state.links;
    // A new incarnation also finishes an interrupted repair (`LinkRecovery`).
    if (self.broker === broker && self.incarnation > 0 && numberOffset === 0) return self;
    if (this.#proposed === self.incarnation) return null;
    const incarnation = nextIncarnation(self.incarnation, this.now());
    if (this.propose({ type: 'setIncarnation', after: self.incarnation, self: { broker, incarnation } }))
      this.#proposed = self.incarnation;
    return null;
  }

  renewIncarnation(known: number): boolean {
    return this.#proposer.proposeRenewal(nextIncarnation(known, this.now()));
  }

  get isComplete(): boolean {
    return this.#context.attachments.awaited.length === 0;
  }

  get separatesHosts(): boolean {
    return this.#state.links.separatesHosts;
  }

  bound(link: string): BoundSeries<BoundCopy> | null {
    return this.#state.links.bound.get(link)?.series ?? null;
  }

  isSeriesChanging(link: string): boolean {
    return this.#proposer.isSeriesChanging(link);
  }

  reroutedUpTo(link: string): number {
    return this.#state.links.bound.get(link)?.reroutedUpTo ?? 0;
  }

  boundLinks(): Iterable<string> {
    return this.#state.links.bound.keys();
  }

  received(lane: string): SeriesProgress | undefined {
    return this.#state.links.received.get(lane)?.progress;
  }

  receivedSeries(): Iterable<SeriesProgress> {
    return [...this.#state.links.received.values()].map(({ progress }) => progress);
  }

  interests(): Iterable<RemoteInterest> {
    return this.#state.links.interests.all();
  }

  endedTopics(): Iterable<string> {
    return [...this.#state.links.endedTopics].filter(isTopic);
  }

  takeChangedDemand(): readonly string[] {
    return this.#localDemand.takeChanged();
  }

  takeChangedCapacity(): Iterable<string> {
    const { dispatcher } = this.#context;
    const changed = dispatcher.changedCapacity;
    if (changed?.size === 0) return [];
    dispatcher.changedCapacity = new Set();
    return changed ?? [];
  }

  demandFor(destination: string): LocalDemand | null {
    return this.#localDemand.demandFor(destination);
  }

  /** Whether a link would take messages of the queue. */
  isWanted(queue: string): boolean {
    return !this.isClosed && (this.#remoteDemand?.consumersFor(queue).length ?? 0) > 0;
  }

  capacityFor(destination: string): LocalCapacity {
    const queueSpace = hasWildcard(destination) ? Infinity : this.#context.limits.queues.countFree(destination);
    const isPaused = this.#state.queues.get(destination)?.paused === true;
    return { ...this.#localDemand.capacityFor(destination), queueSpace: isPaused ? 0 : queueSpace };
  }

  connect(remoteDemand: RemoteDemandSource, sendUnstored: (unstored: UnstoredMessage) => void): void {
    const { dispatcher, options } = this.#context;
    const { timers } = dispatcher;
    const { queues, declarations } = this.#state;
    this.#remoteDemand = remoteDemand;
    this.#sendUnstored = sendUnstored;
    this.#linkConsumers = new LinkConsumers(remoteDemand, {
      dispatcher,
      queues,
      filterOf: options.filterOf,
      timers,
      isExclusive: (queue) => declarations.exclusive.size > 0 && declarations.isLockedFor('', queue),
    });
    dispatcher.changedQueues = this.#outdated;
    this.#searches.push(this.#search(() => true));
  }

  handleDemandChange(destinations: Iterable<string>): void {
    for (const destination of destinations) {
      const pattern = hasWildcard(destination) ? DestinationPattern.parse(destination) : undefined;
      if (pattern === undefined) this.#outdated.add(destination);
      else this.#searches.push(this.#search((queue) => pattern.covers(queue)));
    }
  }

  handleLinkUp(link: string): void {
    this.#context.dispatcher.awaitedLinks.release(link, (queue, groups) =>
      this.#linkConsumers?.restoreGroups(queue, link, groups),
    );
  }

  handleNewCredit(resumed: readonly QueueOnLink[]): boolean {
    // Also here, because a master that has no answer from a majority does not dispatch.
    const isOutdated = this.#outdated.size > 0 || this.#searches.length > 0;
    if (isOutdated) this.#updateDemand();
    return this.#linkConsumers?.resume(resumed) === true || isOutdated || this.#localDemand.patterns.isSearching;
  }

  propose(entry: LinkEntry): boolean {
    if (!this.#proposer.propose(entry)) return false;
    if (entry.type === 'interests' && entry.changes.some(({ interest }) => interest !== null))
      this.#lastInterest = this.#context.proposer.position;
    return true;
  }

  receiveMessage(received: Extract<LinkCommand, { type: 'takeOver' }>): boolean {
    const message = this.#withOrigin(withoutOldExpiry(received.message, this.#context.options.policyOf));
    let command = message === received.message ? received : { ...received, message };
    const { destination, timestampMs } = command.message;
    let route = message.home?.topic ? encodeNotedRoute(destination, message.home.topic) : destination;
    if (isTopic(destination) && command.refusal === null) {
      const { router, distribution } = this.#context;
      if (router.isRouteUncertain(destination)) return false;
      if (this.#lastUnstored > distribution.completed && !distribution.logIncomplete()) return false;
      const published = { stored: 0, destination, timestampMs, message: command.message };
      const brokers = message.to.map(([broker]) => broker);
      route = router.routeReceived(destination, toTopicDelivery(0, 0, published), brokers);
      if (this.#refusedTopics.refuses(command, route)) command = { ...command, refusal: 'destination' };
    }
    // See `RecordCopier.holdsBackMessages`.
    if (this.#context.copier.holdsBackMessages) return false;
    const keepsHistory = hasFeature(this.#context.options, 'linkHistory');
    let bytes = receiveMessageCommand(command, route, this.now(), keepsHistory);
    // The command also contains the message's path and the queues of its topic.
    const isTooLarge = bytes.length > this.#context.options.commandBytesMax;
    if (isTooLarge) bytes = receiveMessageCommand({ ...command, refusal: 'message' }, route, this.now(), false);
    const size = message.headerBlock.length + message.body.length;
    if (!isTooLarge && command.refusal === null) this.limits.reserve({ destination: route, size });
    const position = this.#context.proposer.propose([bytes]);
    if (position === null) return false;
    if (isTooLarge || command.refusal === 'message') this.#refusedTopics.noteOvertaken(command);
    if (isTooLarge || command.refusal !== null) return true;
    if (isTopic(destination)) {
      this.#lastStored = position;
      this.#context.router.reportMissed();
    } else this.#localDemand.noteArrival(destination, position);
    return true;
  }

  /** Makes a dead letter's home its original destination, or drops it if this broker can't keep it. */
  #withOrigin(message: ForwardedMessage): ForwardedMessage {
    const { destination, deadLetter, home } = message;
    if (!home) return message;
    const isKept = isNamedQueue(destination) && hasFeature(this.#context.options, 'deadLetterHomes');
    const originalDestination = isKept ? originOf(this.#state, home) : null;
    if (!deadLetter || originalDestination === null) return { ...message, home: null };
    return { ...message, deadLetter: { reason: deadLetter.reason, originalDestination } };
  }

  refusalOf({ destination, headerBlock, body, to }: ForwardedMessage): TransferRefusal | null {
    const limit = this.limits.refusalOfReceived({ destination, size: headerBlock.length + body.length });
    if (limit?.code === 'too-large') return 'message';
    if (this.#isAbandoned(destination)) return 'gone';
    // `receiveMessage` decides for a topic, when it knows which queues select the message.
    const isDecidedLater =
      isTopic(destination) &&
      (limit?.code === 'queue-full' || to.some(([name]) => name === this.#state.links.self.broker));
    return limit === null || isDecidedLater ? null : 'destination';
  }

  toForwarded(copy: BoundCopy): ForwardedMessage | null | undefined {
    const record = this.#records.take(copy.position);
    if (record === null || record === undefined) return record;
    const { destination, position, forward, place } = copy;
    const stored = place?.traits?.deadLetter ?? null;
    const message = readMessage(record, { position, destination, deadLetter: stored });
    const { timestampMs, envelope, headerBlock, body, deadLetter } = message;
    const passed = (place === null ? readMessageOrigin : readOriginInQueue)(message).path;
    const path = [...passed, this.#state.links.self.broker].slice(-pathBrokersMax);
    const { origin, to } = forward ?? { origin: '', to: [] };
    // The record of a present or former dead letter has an expiry time that does not apply any more.
    const attributes =
      place === null ? message.attributes : withExpiry(message.attributes, place.traits?.expiresAtMs ?? 0);
    const counts = place?.counts ?? 0;
    const deliveries = deliveriesIn(counts);
    const isDoubtful = position <= this.#state.links.doubtfulThrough || readArrivedRedelivered(message);
    const redelivered = (counts & returnedFlag) !== 0 || (forward !== null && isDoubtful) || isRenumbered(to);
    return {
      destination,
      timestampMs,
      envelope,
      headerBlock,
      body,
      attributes,
      path,
      origin,
      to,
      deliveries,
      redelivered,
      deadLetter,
      home: stored === null ? null : findHome(this.#state, stored.originalDestination, message),
    };
  }

  read(copies: readonly BoundCopy[]): void {
    this.#records.request(copies.map(({ position }) => position));
  }

  /**
   * Sends the last message of the `TopicDistribution` to other brokers, once the caller has marked the result as
   * complete. Null: no other broker wants it.
   */
  sendPublished({ destination, timestampMs, message }: PublishedMessage): { isComplete: boolean } | null {
    const { links } = this.#state;
    const { proposer, distribution } = this.#context;
    const to = links.brokersFor(destination).map((broker) => [broker, 0] as const);
    if (to.length === 0) return null;
    const [number, result] = [distribution.last, { isComplete: false }];
    this.#sendUnstored({
      message: { destination, timestampMs, ...message, path: [links.self.broker], origin: links.origin, to },
      after: proposer.position,
      state: () => (result.isComplete ? 'ready' : number > distribution.completed ? 'pending' : 'void'),
    });
    return result;
  }

  relayUnstored(message: ForwardedMessage): void {
    const { destination, path } = message;
    const to = message.to.filter(([broker]) => !this.#state.links.isExcluded(destination, broker, path));
    const after = this.#lastStored;
    const state = (): 'pending' | 'ready' => (after > this.#state.applied ? 'pending' : 'ready');
    if (to.length > 0) this.#sendUnstored({ message: { ...message, ...copyMessage(message), to }, after, state });
  }

  countDropped({ destination, to }: Pick<ForwardedMessage, 'destination' | 'to'>, cause: LinkDropCause): void {
    for (const [broker] of to) this.#context.options.onTopicDrop(destination, cause, broker);
  }

  deliverUnstored({ destination, timestampMs, ...message }: ForwardedMessage): void {
    const { advisories, topicDispatcher, distribution } = this.#context;
    const received = { ...advisories.nextId(), stored: 0, destination, timestampMs, message: copyMessage(message) };
    const publication = { type: 'publish', ...received } as const;
    // A node of an earlier version drops a message that an advisory has overtaken.
    if (distribution.isConfirmed) distribution.add(publication, Math.max(this.#lastStored, this.#lastInterest));
    else topicDispatcher.publish(publication, false);
    this.#lastUnstored = distribution.last;
    this.#context.streams.noteMissed(destination, retainUnstored(this.#context, destination, timestampMs, message));
  }

  enqueueUnnumbered(message: ForwardedMessage): boolean {
    const { destination, timestampMs, headerBlock, body } = message;
    const received = { destination, size: headerBlock.length + body.length };
    const limit = this.limits.refusalOfReceived(received);
    // The sender has no copy to which a refusal could return the message. Its credit limits what a full queue gets.
    if (limit !== null && limit.code !== 'queue-full' && limit.code !== 'host-full') return true;
    this.limits.reserve(received);
    const position = this.#context.proposer.propose([enqueueCommand(destination, timestampMs, message)]);
    if (position === null) return false;
    this.#localDemand.noteArrival(destination, position);
    return true;
  }

  recordsRead(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#records.read(positions, records);
    this.forwards.converted?.records.read(positions, records);
  }

  /** Applies the changes since the last dispatch to the links' consumers. */
  beforeDispatch(): void {
    if (!this.isClosed) this.forwards.flush();
    if (this.#linkConsumers === null) return;
    this.#updateDemand();
    for (const taken of this.#changes.missed.splice(0)) this.#remoteDemand?.returnCredit(taken);
    for (const { queue, position, count } of this.#changes.refused.splice(0))
      this.#handleRefused(queue, position, count);
  }

  /** Binds the messages that were dispatched to links, with one command for each link. */
  afterDispatch(): void {
    if (this.checksInvariants) this.#state.links.checkInvariants(this.#state.applied);
    const assigned = this.#linkConsumers?.takeForwarded() ?? [];
    if (assigned.length === 0) return;
    const marksExclusive = hasFeature(this.#context.options, 'exclusiveLinks');
    const byLink = new Map<string, Record<'bind' | 'bindExclusive', ForwardedQueueMessage[]>>();
    for (const message of assigned) {
      if (!byLink.has(message.link)) byLink.set(message.link, { bind: [], bindExclusive: [] });
      const type = marksExclusive && message.consumer.attributes.exclusive ? 'bindExclusive' : 'bind';
      byLink.get(message.link)![type].push(message);
    }
    for (const [link, { bind, bindExclusive }] of byLink) {
      this.#bind('bind', link, bind);
      this.#bind('bindExclusive', link, bindExclusive);
    }
  }

  #bind(type: 'bind' | 'bindExclusive', link: string, messages: readonly ForwardedQueueMessage[]): void {
    const { dispatcher } = this.#context;
    const settling: ForwardedQueueMessage[] = [];
    for (const message of messages) {
      // The consumer is gone by now, and another consumer may hold the message.
      if (!message.consumer.isGone && dispatcher.startSettlement(message.consumer, message.queue, message.position))
        settling.push(message);
      else this.#remoteDemand?.returnCredit(message);
    }
    if (settling.length === 0 || this.propose({ type, link, messages: settling })) return;
    for (const { queue, position } of settling) dispatcher.cancelSettlement(queue, position);
    this.#linkConsumers?.restoreForwarded(settling);
  }

  /** Updates the links' consumers for some of the outdated queues. */
  #updateDemand(): void {
    for (let steps = 0; steps < demandUpdatesPerTurn && this.#searches.length > 0; steps++)
      if (this.#searches[0]!.next().done === true) this.#searches.shift();
    let steps = 0;
    for (const queue of this.#outdated) {
      if (steps++ === demandUpdatesPerTurn) break;
      this.#outdated.delete(queue);
      if (isNamedQueue(queue)) this.#linkConsumers?.updateDemand(queue);
    }
  }

  *#search(isOutdated: (queue: string) => boolean): Iterator<void> {
    for (const queue of this.#state.queues.keys()) {
      if (isOutdated(queue)) this.#outdated.add(queue);
      yield;
    }
  }

  /** The queue is a temporary one of this broker, and its owner is gone. */
  #isAbandoned(queue: string): boolean {
    const { links, temporaryQueues: temporary } = this.#state;
    return isTemporaryQueue(queue) && !links.hasRemoteDemand(queue) && !temporary.accepts(queue);
  }

  /** Handles a message that no other broker could accept, like one that clients returned `count` times. */
  #handleRefused(queue: string, position: number, count: number): void {
    const { maxDeliveries, deadLetterQueue } = this.#context.options.policyOf(queue);
    const list = this.#state.queues.get(queue)?.list;
    if (count < maxDeliveries || list?.find(position) !== true) return;
    const { settlements } = this.#context;
    if (deadLetterQueue !== null && !list.found.isNonPersistent)
      settlements.propose(queue, [position], { to: deadLetterQueue, reason: 'max-deliveries' });
    else if (count - list.found.lostConnections >= maxDeliveries) settlements.propose(queue, [position], 'dropped');
  }
}
