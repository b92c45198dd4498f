import { isHostedId, joinComposite, LinkFilter } from '@lockstep/core';
import type { RefusedNumber, SharedRefusal } from '@lockstep/core';
import { assert } from '@lockstep/kernel';
import type { Random } from '@lockstep/kernel';

import { completesDemand, presenceIn } from '../demand/demand-route.ts';
import type { DemandAnnouncement, FormerClaims } from '../demand/demand-route.ts';
import type { NetworkDemand } from '../demand/network-demand.ts';
import type { LinkCapacity } from '../routing/message-router.ts';
import { checkAction } from './check-action.ts';
import { checkIncarnation } from './check-incarnation.ts';
import { HeldLanes, unaddressed } from './held-lanes.ts';
import type { Lane } from './held-lanes.ts';
import { IncomingMessages } from './incoming-messages.ts';
import { faultTexts } from './link-fault.ts';
import type { LinkFault } from './link-fault.ts';
import type { LinkDetails, LinkInput, LinkOptions, LinkPhase, LinkStore } from './link-types.ts';
import type { LinkAction, LinkHello, LinkMessage } from './messages.ts';
import { addresseesOf, OutgoingMessages } from './outgoing-messages.ts';
import { RateLimit } from './rate-limit.ts';
import { ReconnectTimer } from './reconnect-timer.ts';
import type { SendWindow } from './send-window.ts';

interface DisconnectCause {
  /** The number of the transfer that the remote broker could not read. */
  readonly unreadableNumber?: number | null;
  /** The cause will not go away soon, so the next attempt waits as long as possible. */
  readonly isLasting?: boolean;
}

/**
 * One end of a link between two brokers. It is a state machine on the broker's master node: `step` takes events and
 * returns actions, and the caller has the connections, the replicated log and the clock. This class handles the
 * connection, and the *demand*: the destinations that each broker wants. `OutgoingMessages` and `IncomingMessages`
 * transfer the messages.
 *
 *   waiting  ->  connecting  ->  greeting  ->  open      Each failure leads back to `waiting`, and `pause` to `paused`.
 *
 * For example, Paris sends jobs to Lyon:
 *
 * 1. Paris connects, and both send `hello`.
 * 2. Lyon announces its demand for /queue/jobs, and grants *credit*: Paris may send 10 messages of that queue.
 * 3. Paris chooses a job, and reserves credit for it. The job also takes a place in the link's *window*, which is the
 *    sender's own limit on unconfirmed messages.
 * 4. The log *binds* the job to the link: it gives the job the next number of the link's *series*. Paris sends the job.
 * 5. Lyon answers. Once Paris has committed that answer, the job is *settled*.
 *
 * If Lyon refuses a job, only the messages of that destination, its *lane*, are held back for a while (`HeldLanes`). On
 * a link to another product, a local *bridge* plays the remote end.
 *
 * Invariants:
 *
 * - The link is `open` exactly while `#peerHello` is set, and only then is demand over it known.
 * - Credit and demand end with the connection. The next one continues from what both sides have committed.
 */
export class Link<M> implements LinkCapacity {
  readonly lanes: HeldLanes;
  readonly #options: LinkOptions;
  readonly #demand: NetworkDemand;
  readonly #store: LinkStore<M>;
  readonly #outgoing: OutgoingMessages<M>;
  #incoming: IncomingMessages<M>;
  readonly #reconnectTimer: ReconnectTimer;
  /** The queues that take this link without demand; null: there are none. */
  readonly #staticQueues: LinkFilter | null;
  readonly #rateLimit: RateLimit;
  /** When the rate limit allows the next message. */
  #rateLimitedUntilMs = 0;
  /** The time of the last `step`. */
  #nowMs: number;
  #state: LinkPhase = 'waiting';
  /** The remote broker's hello on this connection. */
  #peerHello: LinkHello | null = null;
  /** The id in the last hello, for operators. It outlasts the connection. */
  #lastPeerId: string | null = null;
  /**
   * A *claim* ranks a broker's exclusive consumer among those of other brokers. These are the remote broker's claims
   * when the link last broke. The next hello returns them to that broker, whose master may have changed and lost them.
   */
  #formerClaims: FormerClaims | null = null;
  /** When a waiting link connects again. */
  #reconnectAtMs = 0;
  #nextAnnouncementMs = 0;
  /** When the connection was lost, or this node became the master; null: the link is up. */
  #downSinceMs: number | null;
  #upSinceMs = 0;
  /** The remote broker has received credit for all destinations on this connection. */
  #hasGrantedAll = false;
  /** How much of its first announcement the remote broker has sent on this connection. */
  #receivedDemand: 'none' | 'partial' | 'all' = 'none';
  /** `#reroute` has acted in this outage. */
  #hasRerouted = false;
  /** The queues and patterns that `takeResumed` returns next. */
  readonly #resumedCreditKeys: string[] = [];
  /** The lanes that `takeReleasedLanes` returns next. */
  readonly #releasedTopicLanes: Lane[] = [];
  #lastError: LinkDetails['lastError'] = null;

  constructor(options: LinkOptions, demand: NetworkDemand, store: LinkStore<M>, random: Random, nowMs: number) {
    this.#options = options;
    this.#downSinceMs = this.#nowMs = nowMs;
    const { statics: include } = options;
    this.#staticQueues = include.length === 0 ? null : new LinkFilter({ include, exclude: [] }, options.filter.host);
    // The lanes of a link to another product have no rounds: its bridge decides with `admits` how many messages follow
    // a refusal.
    this.lanes = new HeldLanes(options.refusalPause, options.admits === undefined ? options.inFlightMax : null);
    this.#rateLimit = new RateLimit(options.bytesPerSecondMax);
    this.#demand = demand;
    this.#store = store;
    this.#outgoing = new OutgoingMessages(options.self, options.name, store, this.lanes, options.windowBytesMin);
    this.#incoming = new IncomingMessages(store);
    this.#reconnectTimer = new ReconnectTimer(options.reconnect, random);
  }

  get name(): string {
    return this.#options.name;
  }

  /** The remote broker's id; empty before its hello. */
  get peer(): string {
    return this.#peerHello?.broker ?? '';
  }

  /** The remote broker's *incarnation*, a number that rises when it loses data; 0 before its hello. */
  get peerIncarnation(): number {
    return this.#peerHello?.incarnation ?? 0;
  }

  /** Whether the remote broker understands a `GapNotice`. */
  get takesGaps(): boolean {
    return this.#peerHello?.takesGaps === true;
  }

  get state(): LinkPhase {
    return this.#state;
  }

  /** Whether the remote broker has sent this master a hello. Until then, its consumers are unknown. */
  get hasConnected(): boolean {
    return this.#lastPeerId !== null;
  }

  get details(): LinkDetails {
    const bound = this.#store.bound();
    return {
      name: this.name,
      state: this.#state,
      peer: this.#peerHello?.broker ?? bound?.peer.broker ?? this.#lastPeerId,
      downSinceMs: this.#downSinceMs,
      lastError: this.#lastError,
      bound: bound?.size ?? 0,
      handedOver: this.#outgoing.confirmedCount,
      taken: this.#incoming.confirmedCount,
    };
  }

  /**
   * When the next `tick` is due; Infinity: time alone changes nothing. A link that is down waits to connect again, or
   * to `#reroute`. An open one waits for its log, its rate limit, its paused lanes and its next announcement.
   */
  get nextMs(): number {
    if (this.#state !== 'open') {
      const reconnectMs = this.#state === 'waiting' && this.#options.connects ? this.#reconnectAtMs : Infinity;
      return Math.min(reconnectMs, this.#store.canReroute() ? this.#rerouteAtMs : Infinity);
    }
    const rateMs = this.#rateLimitedUntilMs > this.#nowMs ? this.#rateLimitedUntilMs : Infinity;
    return Math.min(
      this.#incoming.nextMs,
      rateMs,
      this.isSending ? this.lanes.dueMs : Infinity,
      this.#hasPendingDemand ? this.#nextAnnouncementMs : Infinity,
    );
  }

  /** Whether messages may be bound to the link now. */
  get isSending(): boolean {
    return this.#state === 'open' && this.#outgoing.isOpen;
  }

  /** Whether the link is up, and parts of the remote broker's first announcement are still to come. */
  get isLearningDemand(): boolean {
    return this.#options.sends && this.#peerHello?.takes === true && this.#receivedDemand !== 'all';
  }

  get messageBytesMax(): number {
    return this.#options.messageBytesMax;
  }

  get filter(): LinkFilter {
    return this.#options.filter;
  }

  /** Limits the stored messages in flight. The caller reserves their bytes. */
  get window(): SendWindow {
    return this.#outgoing.window;
  }

  /** Returns the queues and patterns that have got credit, or are no longer refused, since the last call. */
  takeResumed(): readonly string[] {
    return this.#resumedCreditKeys.length === 0 ? this.#resumedCreditKeys : this.#resumedCreditKeys.splice(0);
  }

  /** Returns the lanes of topics and replies that are no longer held since the last call. */
  takeReleasedLanes(): readonly Lane[] {
    return this.#releasedTopicLanes.length === 0 ? this.#releasedTopicLanes : this.#releasedTopicLanes.splice(0);
  }

  /** Whether the link's filter and limits admit such a message, and its queue's lane is not held. */
  passes(destination: string, bytes: number): boolean {
    if (bytes > this.#options.messageBytesMax || this.lanes.isHeld(destination, unaddressed)) return false;
    return this.#options.filter.passes(destination) && this.#options.admits?.(destination, bytes) !== false;
  }

  /** The messages of that queue or pattern that may be bound now: the smaller of credit and free window. */
  capacityFor(creditKey: string, nowMs: number): number {
    return Math.min(this.#outgoing.credit.availableFor(creditKey), this.freeWindow(nowMs));
  }

  /**
   * How many messages of that queue or pattern this broker may accept from others, to pass them on over this link.
   * `backlog` is null unless the queue waits for this link's window. If it does, `backlog` counts its waiting messages.
   */
  forwardableFor(creditKey: string, backlog: number | null): number {
    const { credit } = this.#outgoing;
    const available = Math.min(credit.availableFor(creditKey), this.#options.inFlightMax);
    if (backlog === null || available === 0) return available;
    // The backlog may refill to the size of the last grant: with a grant of 10 and 7 waiting, 3 more may come. An
    // urgent message at the previous broker then need not wait for the next grant.
    return Math.max(0, Math.min(credit.unsentAtLastGrant(creditKey), this.#options.inFlightMax) - backlog);
  }

  /** Messages of any destination that may be bound before the remote broker confirms more. */
  freeWindow(nowMs: number): number {
    if (!this.isReady(nowMs)) return 0;
    return Math.max(0, this.#options.inFlightMax - this.#store.bound()!.size - this.#outgoing.credit.reservedCount);
  }

  /** Whether the link has messages in transfer or cannot send, while the remote broker refuses nothing. */
  isBusy(nowMs: number): boolean {
    return this.freeWindow(nowMs) < this.#options.inFlightMax && this.lanes.list(nowMs).length === 0;
  }

  /** Whether the link is sending, and within its rate limit. A stored message also needs `freeWindow`. */
  isReady(nowMs: number): boolean {
    return this.isSending && this.#store.bound() !== null && this.#rateLimitedUntilMs <= nowMs;
  }

  hasRefusedLately(queue: string): boolean {
    return this.lanes.hasRefusedLately(queue, unaddressed);
  }

  /** Whether the link's options let that queue use it without demand. */
  isStatic(destination: string): boolean {
    return this.#staticQueues?.passes(destination) ?? false;
  }

  /**
   * Reserves capacity for a message that is proposed to be bound to the link, until it is sent. `creditKey`: the queue
   * or pattern whose credit the message uses; null for a topic's message, which needs none.
   */
  reserve(creditKey: string | null, bytes: number, nowMs: number): void {
    if (this.#options.checksInvariants === true) {
      assert(this.freeWindow(nowMs) > 0, 'a message is bound only to an open link with a free window');
      assert(creditKey === null || this.capacityFor(creditKey, nowMs) > 0, 'a message is bound only for credit');
    }
    this.#outgoing.credit.reserve(creditKey);
    this.spendRate(bytes, nowMs);
  }

  /** Counts a message against the link's rate limit. `reserve` includes it. */
  spendRate(bytes: number, nowMs: number): void {
    this.#rateLimit.spend(bytes, nowMs);
    this.#rateLimitedUntilMs = this.#rateLimit.nextMs(nowMs);
  }

  /** Cancels a reservation whose message was not bound to the link. */
  cancelReservation(creditKey: string | null): void {
    this.#outgoing.credit.cancelReservation(creditKey);
  }

  /** Appends the resulting actions to `out`. */
  step(input: LinkInput<M>, nowMs: number, out: LinkAction<M>[]): void {
    const first = out.length;
    this.#nowMs = nowMs;
    switch (input.type) {
      case 'connected':
        this.#sendHello(out);
        break;
      case 'disconnected':
        this.#disconnect(input.reason, nowMs, { unreadableNumber: input.refused });
        break;
      case 'received':
        // Messages that were still arriving when the link was closed are dropped.
        if (this.#state === 'greeting' || this.#state === 'open') this.#receive(input.message, nowMs, out);
        break;
      case 'tick':
        this.#tick(nowMs, out);
        break;
      case 'announce':
        // Announces early, unless a large announcement is being sent in parts (`isWithinBatch`), which keeps its pace.
        if (this.#demand.neighbours.progressOf(this.name)?.isWithinBatch === false) this.#sendAnnouncement(nowMs, out);
        break;
      case 'pause':
        if (this.#state !== 'waiting' && this.#state !== 'paused')
          out.push({ type: 'close', reason: input.reason ?? 'paused' });
        this.#disconnect('paused', nowMs);
        this.#state = 'paused';
        break;
      case 'resume':
        if (this.#state === 'paused') this.#state = 'waiting';
        this.#reconnectAtMs = nowMs;
        break;
    }
    if (this.#options.checksInvariants === true) this.#checkInvariants(out.slice(first));
  }

  #checkInvariants(actions: readonly LinkAction<M>[]): void {
    const isOpen = this.#state === 'open';
    assert(isOpen === (this.#peerHello !== null), 'a link is open from the hello to the end of the connection');
    assert(isOpen === (this.#downSinceMs === null), 'a link that is not open knows since when');
    assert(isOpen || !this.#outgoing.isOpen, 'only an open link sends');
    this.#outgoing.checkInvariants();
    this.#incoming.checkInvariants();
    for (const action of actions) checkAction(action, this.#store);
  }

  #sendHello(out: LinkAction<M>[]): void {
    if (this.#state === 'paused') {
      // The connection was being established when the link was paused.
      out.push({ type: 'close', reason: 'paused' });
      return;
    }
    assert(this.#peerHello === null, 'the previous connection ends before the next one begins');
    this.#state = 'greeting';
    const { self, name, sends, takes } = this.#options;
    const { networkTtl } = this.#demand.options;
    const hello = {
      type: 'hello',
      ...self,
      link: name,
      sends,
      takes,
      takesGaps: true,
      takesTimes: true,
      networkTtl,
    } as const;
    const formerClaims = this.#formerClaims;
    out.push({ type: 'send', message: formerClaims === null ? hello : { ...hello, formerClaims } });
  }

  #disconnect(reason: string, nowMs: number, cause: DisconnectCause = {}): void {
    const { unreadableNumber = null, isLasting = false } = cause;
    if (this.#state === 'waiting' || this.#state === 'paused') return;
    this.#lastError = { reason, atMs: nowMs };
    // Remembers the remote broker's claims, if all have arrived. They have if its presence is known, which a broker
    // announces last. Otherwise the claims from the previous connection stay.
    const { host } = this.#options.filter;
    if (this.#demand.findRoute(presenceIn(host), this.peer))
      this.#formerClaims = this.#demand.claims.claimsOf(this.peer, host);
    this.#demand.closeLink(this.name);
    this.#outgoing.stop(unreadableNumber);
    this.#incoming = new IncomingMessages(this.#store, this.#incoming.confirmedCount);
    this.#peerHello = null;
    this.#state = 'waiting';
    // Resets the delay only after a connection that lasted, so that an unstable link is not retried at once each time.
    const hasLasted = this.#downSinceMs === null && nowMs - this.#upSinceMs >= this.#options.reconnect.msMax;
    if (hasLasted) this.#reconnectTimer.reset();
    this.#downSinceMs ??= nowMs;
    this.#reconnectAtMs = nowMs + this.#reconnectTimer.nextDelayMs(isLasting);
  }

  /** Ends the connection because of the fault, and waits long before the next one. */
  #fail(fault: LinkFault, nowMs: number, out: LinkAction<M>[]): void {
    out.push({ type: 'close', reason: faultTexts[fault] });
    this.#disconnect(faultTexts[fault], nowMs, { isLasting: true });
  }

  #tick(nowMs: number, out: LinkAction<M>[]): void {
    if (this.#state === 'waiting' && this.#options.connects && nowMs >= this.#reconnectAtMs) {
      this.#state = 'connecting';
      out.push({ type: 'connect' });
    }
    if (this.#state !== 'open') {
      this.#reroute(nowMs, out);
      return;
    }
    this.#announceDemand(nowMs, out);
    this.#incoming.pump(nowMs, out);
    this.#outgoing.pump(out);
    if (this.isSending && !this.lanes.isEmpty) this.#advanceLanes(nowMs);
  }

  /** Lets the refused lanes go on whose pause is over, or whose messages have their answers. */
  #advanceLanes(nowMs: number): void {
    const series = this.#store.bound();
    if (series === null) return;
    // Some chosen messages have no number yet. Two counts of them exist, and each can be too low, so the larger
    // applies: `reservedCount` misses those of an earlier connection, and `countBinding` those that the log has not
    // accepted yet.
    const unnumbered = Math.max(this.#outgoing.credit.reservedCount, this.#store.countBinding());
    const last = series.last + unnumbered;
    for (const lane of this.lanes.advance({ series, settled: series.settled, last }, nowMs)) {
      // A queue's lane is `unaddressed`. A topic's lane names the broker that its messages are for.
      if (lane.addressee === unaddressed) this.#resumedCreditKeys.push(lane.destination);
      else this.#releasedTopicLanes.push(lane);
    }
  }

  /**
   * Once the link has been down for `rerouteAfterMs`, its bound topic messages take another route as well. Receivers
   * drop duplicates of topic messages, so it does no harm if this link has delivered them already.
   */
  #reroute(nowMs: number, out: LinkAction<M>[]): void {
    const series = this.#store.bound();
    if (series === null || nowMs < this.#rerouteAtMs || !this.#store.canReroute()) return;
    this.#hasRerouted = true;
    out.push({ type: 'propose', command: { type: 'reroute', series: series.id } });
  }

  /** From when on `#reroute` may act; Infinity: the link is up, or it has acted in this outage. */
  get #rerouteAtMs(): number {
    return this.#downSinceMs === null || this.#hasRerouted
      ? Infinity
      : this.#downSinceMs + this.#options.rerouteAfterMs;
  }

  /** Whether the remote broker uses this side's demand. */
  get #announcesDemand(): boolean {
    return this.#options.takes && this.#peerHello?.sends === true;
  }

  /**
   * This side's demand is incomplete while a new master does not know the consumers of all its nodes. A Lockstep broker
   * gets such demand anyway. A bridge gets it only through the input `announce`, when messages wait for it.
   */
  get #mayAnnounce(): boolean {
    return this.#announcesDemand && (this.#demand.own.isComplete || this.#peerHello?.isBridge !== true);
  }

  get #hasPendingDemand(): boolean {
    return this.#mayAnnounce && this.#demand.neighbours.hasAnnouncement(this.name);
  }

  /** Announces this side's demand, and grants credit for it. */
  #announceDemand(nowMs: number, out: LinkAction<M>[]): void {
    if (!this.#announcesDemand) return;
    if (this.#hasPendingDemand && nowMs >= this.#nextAnnouncementMs) this.#sendAnnouncement(nowMs, out);
    this.#incoming.grantCredit(this.#store.receiverCapacities(!this.#hasGrantedAll), out);
    this.#hasGrantedAll = true;
  }

  #sendAnnouncement(nowMs: number, out: LinkAction<M>[]): void {
    const routesMax = this.#peerHello?.isBridge === true ? Infinity : this.#options.announcedRoutesMax;
    const announcement = this.#demand.nextAnnouncement(this.name, routesMax);
    this.#nextAnnouncementMs = nowMs + this.#options.announceEveryMs;
    if (announcement !== null) out.push({ type: 'send', message: { type: 'demand', announcement } });
  }

  /** Opens the link and begins to announce, unless the remote broker's id or version is unacceptable. */
  #acceptHello(hello: LinkHello, nowMs: number, out: LinkAction<M>[]): void {
    // Ids with `@` are reserved: this broker uses `lyon@shop` as its key for Lyon in the virtual host `shop`.
    if (isHostedId(hello.broker)) return this.#fail('protocol', nowMs, out);
    if (hello.broker === this.#options.self.broker) return this.#fail('same-id', nowMs, out);
    // A *twin* has the same id as the broker behind another link, but a different incarnation.
    if (this.#store.isTwin(hello)) return this.#fail('twin', nowMs, out);
    this.#lastPeerId = hello.broker;
    // The remote broker's version is too old for a link. Operators still see its id, in `#lastPeerId`.
    if (hello.isTooOld === true) return this.#fail('too-old', nowMs, out);
    this.#peerHello = hello;
    this.#state = 'open';
    this.#downSinceMs = null;
    this.#upSinceMs = nowMs;
    this.#hasGrantedAll = false;
    this.#receivedDemand = 'none';
    this.#hasRerouted = false;
    this.#nextAnnouncementMs = nowMs;
    if (hello.formerClaims !== undefined) this.#demand.claims.restoreClaims(hello.formerClaims);
    this.#demand.openLink(this.name, hello.broker, this.#options.filter, this.#announcesDemand, hello);
    this.#announceDemand(nowMs, out);
    return undefined;
  }

  #receive(message: LinkMessage<M>, nowMs: number, out: LinkAction<M>[]): void {
    if (message.type === 'hello' && this.#peerHello === null) return this.#acceptHello(message, nowMs, out);
    // The hello is the first message of a connection, and comes only once.
    if (message.type === 'hello' || this.#peerHello === null) return this.#fail('protocol', nowMs, out);
    // If the message shows that this broker's incarnation is outdated, that is a fault, and the message is not handled.
    const fault =
      checkIncarnation(this.#options.self, message, nowMs, out) ??
      this.#handleMessage(message, this.#peerHello, nowMs, out);
    if (fault !== null) this.#fail(fault, nowMs, out);
  }

  /**
   * The link starts to send as soon as the first part of the demand arrives. Non-stored messages are dropped until it
   * starts, so it does not wait for the last part. Bound messages whose demand is not in that part return to their
   * queues.
   */
  #applyRemoteDemand(announcement: DemandAnnouncement, peer: LinkHello, out: LinkAction<M>[]): void {
    this.#demand.applyAnnouncement(this.name, announcement);
    const isFirst = this.#receivedDemand === 'none';
    // A complete announcement may have withdrawn demand, so `start` must check again whether the bound messages are
    // wanted.
    const replacesEarlier = announcement.isComplete;
    if (this.#options.sends && (isFirst || replacesEarlier)) this.#outgoing.start(this.#store.receiverOf(peer), out);
    if (completesDemand(announcement)) this.#receivedDemand = 'all';
    else if (isFirst) this.#receivedDemand = 'partial';
  }

  /**
   * Holds the lanes of the messages for which the receiver had no room. `shared`: the refusals that a full queue has
   * caused. All topics that feed such a queue are held as one lane.
   */
  #noteRefusals(refused: readonly RefusedNumber[], shared: readonly SharedRefusal[], nowMs: number): void {
    const sharedByNumber = new Map<number, Lane[]>();
    for (const { topics, numbers } of shared) {
      const lane = { destination: joinComposite(topics), addressee: this.peer };
      for (const number of numbers) sharedByNumber.set(number, [...(sharedByNumber.get(number) ?? []), lane]);
    }
    for (const { number, reason } of refused) {
      const message = this.#store.bound()?.at(number);
      const lacksRoom = reason === 'destination';
      const isNewAnswer = number > this.#outgoing.takenUpTo;
      if (lacksRoom && isNewAnswer && message !== undefined)
        this.lanes.noteRefusal(message.destination, addresseesOf(message), nowMs, sharedByNumber.get(number));
    }
  }

  /**
   * Returns the fault that must end the connection, or null. The messages are of these kinds:
   *
   * - To this side as the sender: `demand`, `grant` and `closeCredit` say what it may send. `progress`, `taken` and
   *   `ended` answer its `begin`, `handOver` and `end`.
   * - To this side as the receiver: `begin` and `end` open and end a series. `handOver` carries a stored message with
   *   its number, and `pass` a non-stored one, which gets no answer. `gap` tells of lost ones.
   * - `locate` and `located` find a transferred message for operators. `time` compares the brokers' clocks.
   */
  #handleMessage(
    message: Exclude<LinkMessage<M>, LinkHello>,
    peer: LinkHello,
    nowMs: number,
    out: LinkAction<M>[],
  ): LinkFault | null {
    switch (message.type) {
      case 'demand':
        if (!this.#store.hasMemoryFor(message.announcement)) return 'too-much-demand';
        this.#applyRemoteDemand(message.announcement, peer, out);
        return null;
      case 'grant':
        for (const [creditKey, limit] of message.limits) {
          this.#outgoing.credit.grant(creditKey, limit);
          this.#resumedCreditKeys.push(creditKey);
        }
        return null;
      case 'closeCredit':
        for (const creditKey of message.creditKeys) this.#outgoing.credit.close(creditKey);
        return null;
      case 'progress':
        return this.#outgoing.handleSeriesProgress(message.progress, out);
      case 'taken':
        this.#noteRefusals(message.refused, message.shared ?? [], nowMs);
        this.window.confirm(message.upTo, nowMs);
        this.#outgoing.handleTaken(message.upTo, message.refused, out);
        return null;
      case 'ended':
        return this.#outgoing.handleEnded(message.progress, out);
      case 'begin':
        this.#incoming.beginSeries(message.series, nowMs, out);
        return null;
      case 'end':
        this.#incoming.endSeries(message.series, nowMs, out);
        return null;
      case 'pass':
        if (!this.#store.isOfTopic(message.message)) return 'protocol';
        this.#incoming.countReceived(message.creditKey);
        out.push({ type: 'passOn', message: message.message });
        return null;
      // The caller handles these.
      case 'gap':
      case 'locate':
      case 'located':
      case 'time':
        return null;
      case 'handOver':
        return this.#incoming.receiveTransfer(message, peer, nowMs, out) ? null : 'protocol';
    }
  }
}
