import { crc32 } from 'node:zlib';

import { RecentMap } from '@lockstep/kernel';

import { HeldDeliveries } from './held-deliveries.ts';
import type { Draft, Structure } from '../codec/layouts.ts';
import type { StompHeaders } from '../stomp-headers.ts';
import type { DeliveryFacts, HeldDelivery } from './held-deliveries.ts';
import type { JmsContext } from './jms-context.ts';
import type { OnAnswer } from './stomp-requests.ts';
import type { SubscribeTranslation } from './subscribe-request.ts';

/** The greatest `prefetch-count` that the STOMP session grants. */
const windowMessagesMax = 65_535;
/** The shares of its prefetch that a client receives before it reports or acknowledges them. */
const silentShares = { usual: 0.5, optimized: 0.65 } as const;
/** For `JMSXGroupFirstForConsumer`. A consumer that has forgotten a group gets that property again. */
const groupsMax = 1024;
const pullMsMax = 2 ** 31 - 1;

/** What a client that closes a consumer says about the deliveries that its application has received. */
export interface LastReceived {
  /** The application has received no later delivery. Infinity: the client does not know. */
  readonly sequence: number;
  /** False: the number may be that of another consumer's delivery. */
  readonly isOfConsumer: boolean;
}

/** One JMS consumer or browser, and the STOMP subscription that serves it. */
export class JmsConsumer {
  readonly id: Draft<'ConsumerId'> & { readonly sessionId: number };
  /** The `id` of its STOMP subscription. No later consumer of the connection gets the same. */
  readonly subscription: string;
  readonly isBrowser: boolean;
  readonly getsCopies: boolean;
  /** 0: the client pulls each message. */
  readonly prefetch: number;
  readonly held: HeldDeliveries = new HeldDeliveries();
  /** The client has rolled deliveries back, and keeps them until its redelivery delay has passed. */
  isInRedeliveryDelay = false;
  /** The client has failed over, and may roll this consumer's first transaction back although nothing has failed. */
  mayRollBackItself: boolean;
  readonly #context: JmsContext;
  readonly #request: SubscribeTranslation;
  /** The client may stay silent for as long as it has no more unreported deliveries than this. */
  readonly #silentMessages: number;
  /**
   * Its messages come from topics, and never return: the client repeats them itself. So they can be *released*, with an
   * ACK ahead of the client's, which frees their memory. What a restricted user holds stays within its limits instead.
   */
  readonly #releases: boolean;
  /** `waiting`: no SUBSCRIBE is in force or unanswered, as between two attempts. */
  #state: 'waiting' | 'subscribing' | 'subscribed' | 'closed' = 'waiting';
  /** The `lockstep-pull` of a pull that has arrived before the subscription was confirmed. */
  #earlyPull: string | null = null;
  #lastPullMs = -1;
  /** The application has received the deliveries up to this one. It may have received more. */
  #seenSequence = -Infinity;
  /** The last delivery that the client has found expired. It names that one as received, even ahead of its buffer. */
  #expiredSequence = -Infinity;
  #groups: RecentMap<number> | null = null;
  /** The open XA branches that acknowledge its deliveries, and what waits for their end. */
  #retainers = 0;
  #onReleased: (() => void) | null = null;

  constructor(
    context: JmsContext,
    info: Structure<'ConsumerInfo'>,
    request: SubscribeTranslation,
    subscription: string,
  ) {
    const { sessionId, value } = info.consumerId!;
    this.id = { kind: 'ConsumerId', connectionId: context.connectionId, sessionId, value };
    this.subscription = subscription;
    this.isBrowser = info.isBrowser;
    this.getsCopies = request.getsCopies;
    this.mayRollBackItself = context.restoration.isReplaying;
    this.#context = context;
    this.#request = request;
    this.#releases = request.getsCopies && !info.isBrowser && !context.isRestricted;
    // STOMP has no pulls for a browser. Its client also takes messages that it has not pulled.
    this.prefetch = Math.max(info.prefetch, info.isBrowser ? 1 : 0);
    const silentShare = info.optimizesAcks ? silentShares.optimized : silentShares.usual;
    this.#silentMessages = Math.ceil(silentShare * this.prefetch) - 1;
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  /** Keeps the subscription until `release`, because its end would return the deliveries. */
  retain(): void {
    this.#retainers++;
  }

  release(): void {
    if (--this.#retainers > 0) return;
    const onReleased = this.#onReleased;
    this.#onReleased = null;
    onReleased?.();
  }

  whenReleased(work: () => void): void {
    if (this.#retainers === 0) work();
    else this.#onReleased = work;
  }

  /** Can be called again after a refusal. */
  subscribe(onAnswer: OnAnswer): void {
    if (this.isClosed) return;
    const { destination, headers } = this.#request;
    const { prefetch } = this;
    const count = this.#releases ? prefetch - this.#silentMessages : prefetch;
    const window: StompHeaders[number] = prefetch === 0 ? ['lockstep-pull', 'none'] : ['prefetch-count', String(count)];
    this.#state = 'subscribing';
    const all: StompHeaders = [['id', this.subscription], ['destination', destination], window, ...headers];
    this.#context.stomp.write('SUBSCRIBE', all, (refusal) => {
      if (this.isClosed) return onAnswer(null);
      this.#state = refusal === null ? 'subscribed' : 'waiting';
      if (refusal === null && this.#earlyPull !== null) this.#writePull(this.#earlyPull);
      onAnswer(refusal);
    });
  }

  /**
   * Asks for one message. The client waits until it gets a dispatch, with or without a message. `timeoutMs` is 0 for no
   * limit, and -1 for no wait.
   */
  pull(timeoutMs: number): void {
    if (this.prefetch > 0) return;
    this.#lastPullMs = timeoutMs;
    const limit = timeoutMs === 0 ? 'forever' : String(Math.min(Math.max(timeoutMs, 0), pullMsMax));
    if (this.#state === 'subscribed') this.#writePull(limit);
    else this.#earlyPull = limit;
  }

  /** The client has rejected the message that answered its pull, and still waits. */
  repeatPull(): void {
    this.pull(this.#lastPullMs);
  }

  #writePull(limit: string): void {
    const { stomp, client } = this.#context;
    this.#earlyPull = null;
    const headers: StompHeaders = [
      ['id', this.subscription],
      ['destination', this.#request.destination],
      ['lockstep-pull', limit],
    ];
    stomp.write('SUBSCRIBE', headers, (refusal) => {
      if (refusal === null) return;
      client.report(refusal);
      this.dispatchNothing();
    });
  }

  /** Ends a pull or a browse. */
  dispatchNothing(): void {
    this.#context.client.send({ kind: 'MessageDispatch', consumerId: this.id });
  }

  /**
   * Handles a redelivery that the client still has: the broker took the message back without counting a failure, as
   * with the lease of this node, and now gives it to the same consumer. The client's copy then stands for the new
   * delivery. False: the client has no such copy, and must get the message.
   */
  adopt(ackId: string, deliveryCount: number): boolean {
    // A pull needs its answer.
    const delivery = this.getsCopies || this.prefetch === 0 ? null : this.held.findLatest(ackId);
    if (delivery?.deliveryCount !== deliveryCount) return false;
    const wasKept = delivery.isKept;
    delivery.owesAck = delivery.isCommitting;
    this.held.markInWindow(delivery);
    if (wasKept) this.#keep(delivery);
    return true;
  }

  dispatch(message: Draft<'Message'>, facts: DeliveryFacts): void {
    const { destination = null, redeliveryCounter = 0 } = message;
    this.held.add(facts);
    this.#context.client.send({
      kind: 'MessageDispatch',
      consumerId: this.id,
      destination,
      message: this.#beginsGroup(message) ? { ...message, isFirstOfGroup: true } : message,
      redeliveryCounter,
    });
    this.preventStall();
  }

  #beginsGroup({ groupId, groupSequence = 0 }: Draft<'Message'>): boolean {
    if (!groupId || this.getsCopies) return false;
    const groups = (this.#groups ??= new RecentMap(groupsMax));
    const group = crc32(groupId);
    const isNew = !groups.has(group);
    if (groupSequence < 0) groups.delete(group);
    else groups.add(group);
    return isNew;
  }

  /**
   * The client stays silent until its application has received half of its prefetch, but Lockstep's window also has a
   * limit in bytes. With messages of 100 KB, the window is full after 160 of 1,000, and both sides would wait for ever.
   * So the window is emptied whenever it may be full while the client is not yet due to send anything.
   * The window of a topic also shrinks with the node's memory, so it has only the deliveries beyond the silent ones.
   *
   * This does not flood the node: the STOMP session passes on its output only as fast as the socket takes it.
   */
  preventStall(): void {
    const { held } = this;
    if (this.#releases) {
      while (held.firstInWindow !== null && held.unreportedMessages - held.windowMessages < this.#silentMessages)
        this.#keep(held.firstInWindow);
      return;
    }
    if (held.unreportedMessages > this.#silentMessages) return;
    // Half of the limit, because the broker counts other bytes than those of the frame.
    const mayBeFull =
      held.windowMessages >= windowMessagesMax ||
      2 * held.windowBytes >= this.#context.windowBytesOf(this.subscription);
    if (!mayBeFull) return;
    for (let delivery = held.last; delivery !== null && held.windowMessages > 0; delivery = delivery.previous)
      this.#keep(delivery);
  }

  /** The application has received this delivery, and will settle it later. It makes room for another. */
  markReceived(delivery: HeldDelivery): void {
    this.#keep(delivery);
    this.held.markReported(delivery);
    this.markSeen(delivery);
  }

  markSeen({ sequence }: HeldDelivery): void {
    this.#seenSequence = Math.max(this.#seenSequence, sequence);
  }

  /** A COMMIT has acknowledged the delivery. */
  noteCommitted(delivery: HeldDelivery): void {
    if (delivery.owesAck && !this.isClosed) this.writeSettlement('ACK', delivery, []);
    this.held.remove(delivery);
    this.mayRollBackItself = false;
  }

  markExpired({ sequence }: HeldDelivery): void {
    this.#expiredSequence = sequence;
  }

  #keep(delivery: HeldDelivery): void {
    if (this.#releases && !delivery.isKept && !delivery.isCommitting) {
      this.writeSettlement('ACK', delivery, []);
      return this.held.markReleased(delivery);
    }
    // A restricted user may keep little. With a receipt, the refusal only leaves the message in the window.
    const onAnswer = this.#context.isRestricted ? (): void => {} : undefined;
    // A pulling subscription has no window.
    if (!delivery.isKept && !delivery.isCommitting && this.prefetch > 0)
      this.writeSettlement('NACK', delivery, [['action', 'keep']], onAnswer);
    this.held.markKept(delivery);
  }

  writeSettlement(command: 'ACK' | 'NACK', delivery: HeldDelivery, more: StompHeaders, onAnswer?: OnAnswer): void {
    const { ackId, isReleased } = delivery;
    if (isReleased) return onAnswer?.(null);
    const headers: StompHeaders = [['subscription', this.subscription], ['message-id', ackId], ...more];
    this.#context.stomp.write(command, headers, onAnswer);
  }

  /**
   * Ends the subscription, and returns its deliveries in three ways:
   *
   *   the application                  marked   counted   NACK with `action`
   *   has received it                  yes      yes       rollback
   *   may have received it             yes      no        release
   *   has certainly not received it    no       no        none: `lockstep-last-seen` returns it
   *
   * The next consumer's redelivery policy goes on with the count. `onClosed` is called when the last frame has been
   * written.
   */
  close(last: LastReceived, onClosed: () => void): void {
    const { stomp } = this.#context;
    const isSubscribed = this.#state === 'subscribing' || this.#state === 'subscribed';
    this.#state = 'closed';
    if (!isSubscribed) return onClosed();
    const isCertain = last.isOfConsumer || this.held.get(last.sequence) !== null;
    const seenSequence = Math.max(
      this.#seenSequence,
      isCertain && last.sequence !== this.#expiredSequence ? last.sequence : -Infinity,
    );
    const marked = this.#listUpTo(Math.max(seenSequence, last.sequence));
    const returned = marked.filter(({ isCommitting }) => !isCommitting);
    this.held.clear();
    const id: StompHeaders[number] = ['id', this.subscription];
    const lastSeen = marked.at(-1)?.messageId ?? 'none';
    const unsubscribe = (): void => {
      stomp.write('UNSUBSCRIBE', this.getsCopies ? [id] : [id, ['lockstep-last-seen', lastSeen]]);
      onClosed();
    };
    if (returned.length === 0) return unsubscribe();
    // Without the drain, the subscription would get these messages again.
    stomp.write('UNSUBSCRIBE', [id, ['drain', 'true']]);
    // A NACK goes through the log, while unseen messages return at once. So they wait, or they would overtake it.
    for (const delivery of returned) {
      const action = delivery.sequence <= seenSequence ? 'rollback' : 'release';
      const onAnswer = delivery === returned.at(-1) ? unsubscribe : undefined;
      this.writeSettlement('NACK', delivery, [['action', action]], onAnswer);
    }
  }

  #listUpTo(lastSequence: number): HeldDelivery[] {
    const deliveries: HeldDelivery[] = [];
    if (this.getsCopies) return deliveries;
    for (let at = this.held.first; at !== null && at.sequence <= lastSequence; at = at.next) deliveries.push(at);
    return deliveries;
  }
}
