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
  readonly refused?: number | null;
  /** The cause will not go away soon, so the next attempt waits as long as possible. */
  readonly isLasting?: boolean;
}

/**
 * One end of a link between two logical brokers, on the master. `step` takes events and returns actions; its caller has
 * the connections, the log and the clock. This class handles the connection and the demand. `OutgoingMessages` and
 * `IncomingMessages` transfer the messages.
 *
 *   waiting  ->  connecting  ->  greeting  ->  open      Each failure leads back to `waiting`, and `pause` to `paused`.
 *
 * For example, Paris connects to Lyon, and both send `hello`. Lyon announces its *demand* for /queue/jobs, and grants
 * *credit* for 10 messages. Paris begins its *series* of numbers, and may then *bind* 10 messages to the link, as far
 * as its *window*, its own limit on unconfirmed messages, is free. If Lyon refuses one, the *lane* of that destination
 * pauses, and the others go on.
 *
 * - Demand says that a broker wants a destination. A *route* is demand with the path to that broker.
 * - A message is first *chosen* for the link, and *reserves* its credit and its place in the window. The log then binds
 *   it: it gives it the next number of the series. The link sends it after that commit, and the message is *settled*
 *   when the receiver's answer is committed too.
 * - After its pause, a lane sends in *rounds* of 1, 2, 4 and more messages, and waits for the answers after each. It is
 *   *held* while it may send nothing.
 * - A *bridge* plays the remote end of a link to another product.
 *
 * Invariants:
 *
 * - The link is `open` exactly while `#peer` is set, and only then are routes over it known.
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
  readonly #statics: LinkFilter | null;
  readonly #rateLimit: RateLimit;
  /** When the rate limit allows the next message. */
  #rateLimitedUntilMs = 0;
  /** The time of the last `step`. */
  #nowMs: number;
  #state: LinkPhase = 'waiting';
  /** The remote broker's hello on this connection. */
  #peer: LinkHello | null = null;
  /** The broker that has last sent a hello, for operators. */
  #lastPeer: string | null = null;
  /**
   * The *claims* of the remote broker when the link last broke, which rank its exclusive consumers among those of other
   * brokers. The next hello reminds it of them, because a new master there does not know them.
   */
  #formerClaims: FormerClaims | null = null;
  /** When a waiting link connects again. */
  #reconnectAtMs = 0;
  #nextAnnouncementMs = 0;
  /** When the connection was lost, or this mastership began; null: the link is up. */
  #downSinceMs: number | null;
  #upSinceMs = 0;
  /** The remote broker has received credit for all destinations on this connection. */
  #hasGrantedAll = false;
  /** How much of its first announcement the remote broker has sent on this connection. */
  #remoteDemand: 'none' | 'partial' | 'all' = 'none';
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
    this.#statics = include.length === 0 ? null : new LinkFilter({ include, exclude: [] }, options.filter.host);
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
    return this.#peer?.broker ?? '';
  }

  /** The remote broker's *incarnation*, a number that rises when it loses data; 0 before its hello. */
  get peerIncarnation(): number {
    return this.#peer?.incarnation ?? 0;
  }

  /** Whether the remote broker understands a `GapNotice`. */
  get takesGaps(): boolean {
    return this.#peer?.takesGaps === true;
  }

  get state(): LinkPhase {
    return this.#state;
  }

  /** Whether the remote broker has answered in this mastership. Until then, its consumers are unknown. */
  get hasConnected(): boolean {
    return this.#lastPeer !== null;
  }

  get details(): LinkDetails {
    const bound = this.#store.bound();
    return {
      name: this.name,
      state: this.#state,
      peer: this.#peer?.broker ?? bound?.peer.broker ?? this.#lastPeer,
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
    return this.#options.sends && this.#peer?.takes === true && this.#remoteDemand !== 'all';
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
   * The messages of that queue or pattern that this broker may accept from others, to pass them on over this link.
   * `backlog`: those that wait here because the line is busy; null: none do.
   */
  forwardableFor(creditKey: string, backlog: number | null): number {
    const { credit } = this.#outgoing;
    const available = Math.min(credit.availableFor(creditKey), this.#options.inFlightMax);
    if (backlog === null || available === 0) return available;
    // Messages wait here because the line is busy. For each of them that leaves, this broker accepts one more from
    // other links, so that a message of a higher priority does not wait there for the next grant.
    return Math.max(0, Math.min(credit.lastGranted(creditKey), this.#options.inFlightMax) - backlog);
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

  /** Whether the link takes messages now, as far as its window is free for the stored ones. */
  isReady(nowMs: number): boolean {
    return this.isSending && this.#store.bound() !== null && this.#rateLimitedUntilMs <= nowMs;
  }

  hasRefusedLately(queue: string): boolean {
    return this.lanes.hasRefusedLately(queue, unaddressed);
  }

  /** Whether the link's options let that queue use it without demand. */
  isStatic(destination: string): boolean {
    return this.#statics?.passes(destination) ?? false;
  }

  /**
   * Reserves capacity for a message that is proposed to be bound to the link, until it is sent. `creditKey`: the one
   * that `MessageRouter` chose; null: the message is of a topic.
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
        this.#disconnect(input.reason, nowMs, { refused: input.refused });
        break;
      case 'received':
        // Messages that were still arriving when the link was closed are dropped.
        if (this.#state === 'greeting' || this.#state === 'open') this.#receive(input.message, nowMs, out);
        break;
      case 'tick':
        this.#tick(nowMs, out);
        break;
      case 'announce':
        // A large announcement that is being sent in parts keeps its pace. Only a new one goes early.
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
    assert(isOpen === (this.#peer !== null), 'a link is open from the hello to the end of the connection');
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
    assert(this.#peer === null, 'the previous connection ends before the next one begins');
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

  #disconnect(reason: string, nowMs: number, { refused = null, isLasting = false }: DisconnectCause = {}): void {
    if (this.#state === 'waiting' || this.#state === 'paused') return;
    this.#lastError = { reason, atMs: nowMs };
    // Remembers the remote broker's claims for the next hello. The route for `presenceIn` is the last one that it
    // announces. If the connection has ended before that route, the claims from the connection before it stay.
    const { host } = this.#options.filter;
    if (this.#demand.findRoute(presenceIn(host), this.peer))
      this.#formerClaims = this.#demand.claims.claimsOf(this.peer, host);
    this.#demand.closeLink(this.name);
    this.#outgoing.stop(refused);
    this.#incoming = new IncomingMessages(this.#store, this.#incoming.confirmedCount);
    this.#peer = null;
    this.#state = 'waiting';
    // Resets the delay only after a connection that lasted, so that an unstable link is not retried at once each time.
    if (this.#downSinceMs === null && nowMs - this.#upSinceMs >= this.#options.reconnect.msMax)
      this.#reconnectTimer.reset();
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
    // `last` is the number that the last chosen message will get. Two counts tell how many chosen messages have no
    // number yet. Each can miss some, so the larger one applies. The reservations begin anew with each connection, so
    // they miss the bindings of an earlier one. `countBinding` counts the bindings in flight in the log, so it misses
    // those that the log has not accepted yet.
    const last = series.last + Math.max(this.#outgoing.credit.reservedCount, this.#store.countBinding());
    for (const lane of this.lanes.advance({ series, settled: series.settled, last }, nowMs)) {
      // A queue's lane is `unaddressed`. A topic's lane names the broker that its messages are for.
      if (lane.addressee === unaddressed) this.#resumedCreditKeys.push(lane.destination);
      else this.#releasedTopicLanes.push(lane);
    }
  }

  /**
   * Once the link has been down for `rerouteAfterMs`, its bound topic messages take another route as well. Receivers
   * detect duplicates by number, so no reply is needed.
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
    return this.#options.takes && this.#peer?.sends === true;
  }

  /**
   * The demand is incomplete while a new master does not know the consumers of all its nodes. A bridge gets such demand
   * only if messages wait for it (`announce`), and then without `isComplete`.
   */
  get #mayAnnounce(): boolean {
    return this.#announcesDemand && (this.#demand.own.isComplete || this.#peer?.isBridge !== true);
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
    const routesMax = this.#peer?.isBridge === true ? Infinity : this.#options.announcedRoutesMax;
    const announcement = this.#demand.nextAnnouncement(this.name, routesMax);
    this.#nextAnnouncementMs = nowMs + this.#options.announceEveryMs;
    if (announcement !== null) out.push({ type: 'send', message: { type: 'demand', announcement } });
  }

  /** Opens the link and begins to announce, unless the remote broker's id or version is unacceptable. */
  #acceptHello(hello: LinkHello, nowMs: number, out: LinkAction<M>[]): void {
    // A *hosted id* contains `@`. This broker uses that form for its own keys (`lyon@shop`), so no broker may have it.
    if (isHostedId(hello.broker)) return this.#fail('protocol', nowMs, out);
    if (hello.broker === this.#options.self.broker) return this.#fail('same-id', nowMs, out);
    // A *twin* has the same id as the broker behind another link, but a different incarnation.
    if (this.#store.isTwin(hello)) return this.#fail('twin', nowMs, out);
    this.#lastPeer = hello.broker;
    // The remote broker's version is too old for a link. Operators still see its id, in `#lastPeer`.
    if (hello.isTooOld === true) return this.#fail('too-old', nowMs, out);
    this.#peer = hello;
    this.#state = 'open';
    this.#downSinceMs = null;
    this.#upSinceMs = nowMs;
    this.#hasGrantedAll = false;
    this.#remoteDemand = 'none';
    this.#hasRerouted = false;
    this.#nextAnnouncementMs = nowMs;
    if (hello.formerClaims !== undefined) this.#demand.claims.restoreClaims(hello.formerClaims);
    this.#demand.openLink(this.name, hello.broker, this.#options.filter, this.#announcesDemand, hello);
    this.#announceDemand(nowMs, out);
    return undefined;
  }

  #receive(message: LinkMessage<M>, nowMs: number, out: LinkAction<M>[]): void {
    if (message.type === 'hello' && this.#peer === null) return this.#acceptHello(message, nowMs, out);
    // The hello is the first message of a connection, and comes only once.
    if (message.type === 'hello' || this.#peer === null) return this.#fail('protocol', nowMs, out);
    // A message can show that the remote broker knows a later incarnation of this broker. The check then asks for a new
    // one in `out` if it believes that, and returns a fault, so that the message is not handled.
    const fault =
      checkIncarnation(this.#options.self, message, nowMs, out) ?? this.#handleMessage(message, this.#peer, nowMs, out);
    if (fault !== null) this.#fail(fault, nowMs, out);
  }

  /**
   * The link starts to send as soon as the first part of the demand arrives. Non-stored messages are dropped until it
   * starts, so it does not wait for the last part. Bound messages whose demand is not in that part return to their
   * queues.
   */
  #applyRemoteDemand(announcement: DemandAnnouncement, peer: LinkHello, out: LinkAction<M>[]): void {
    this.#demand.applyAnnouncement(this.name, announcement);
    const isFirst = this.#remoteDemand === 'none';
    // Such an announcement has all demand in one message. `start` then checks again whether the bound messages are
    // wanted, and continues or ends the series.
    const replacesEarlier = announcement.isComplete;
    if (this.#options.sends && (isFirst || replacesEarlier)) this.#outgoing.start(this.#store.receiverOf(peer), out);
    if (completesDemand(announcement)) this.#remoteDemand = 'all';
    else if (isFirst) this.#remoteDemand = 'partial';
  }

  /** Holds the lanes of the messages for which the receiver had no room. `shared`: lanes of several topics. */
  #noteRefusals(refused: readonly RefusedNumber[], shared: readonly SharedRefusal[], nowMs: number): void {
    const sharedByNumber = new Map<number, Lane[]>();
    for (const { topics, numbers } of shared) {
      const lane = { destination: joinComposite(topics), addressee: this.peer };
      for (const number of numbers) sharedByNumber.set(number, [...(sharedByNumber.get(number) ?? []), lane]);
    }
    for (const { number, reason } of refused) {
      const message = this.#store.bound()?.at(number);
      // `destination` is the reason for a lack of room. The answers up to `takenUpTo` were handled before.
      if (reason === 'destination' && message !== undefined && number > this.#outgoing.takenUpTo)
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
   * - `locate` and `located` find a transferred message for operators.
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
