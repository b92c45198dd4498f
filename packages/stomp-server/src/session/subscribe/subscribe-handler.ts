import { DestinationPattern, hasWildcard, splitComposite } from '@lockstep/core';
import {
  durableQueueName,
  hasPrefix,
  isDurableQueue,
  isNamedTopic,
  isOfKind,
  isTopic,
  quoteForError,
  temporaryListDestination,
  virtualTopicOf,
} from '@lockstep/kernel';
import { checkSubscribeHeaders } from '../../headers/check-headers.ts';
import { strictDeletionHeader } from '../../headers/frame-headers.ts';
import { readHeader, readHeaders } from '../../headers/header-rule.ts';
import { drainHeaders } from '../../headers/settle-headers.ts';
import { durableHeaders, subscribeHeaders } from '../../headers/subscribe-headers.ts';
import { resolveDestination, withConsumerOptions } from '../names/destination.ts';
import { toDurableName } from '../names/durable-name.ts';
import { FrameError, missingHeader } from '../frame-error.ts';
import { toQualifiedOptions, withQualifiedSources } from '../names/qualified-names.ts';
import { planExpiries } from '../send/send-plan.ts';
import { findDurableName, hasDurable, planLastingChecks, planSubscribe, withDurableOwner } from './subscribe-plan.ts';
import { prefetchMessagesDefault, readSubscribe } from './subscribe.ts';
import { stampOf, Subscription } from './subscription.ts';
import { DestinationLists, listedKindOf } from '../monitoring/destination-lists.ts';
import { TemporaryList } from './temporary-list.ts';
import { unresolvedTemporaryNames } from '../names/temporary-destinations.ts';
import type { Plan, SubscribeRequest, SubscriptionOptions } from '@lockstep/core';
import type { Frame } from '../../codec/index.ts';
import type { ParsedSubscribe } from './subscribe.ts';
import type { SessionContext } from '../session-context.ts';
import type { MessageSource } from './subscription.ts';

const prefetchBytesMax = 16 * 1024 * 1024;
const prefetchBytesMin = 64 * 1024;
const restrictedPrefetchBytes = 256 * 1024;
/**
 * Limit for all subscriptions of a connection. Later subscriptions get smaller windows, so that many of them can't
 * exhaust the node's memory.
 */
const connectionPrefetchBytes = 128 * 1024 * 1024;

const unsubscribeHeaders = { ...durableHeaders, ...drainHeaders };

/** What the client wrote in a SUBSCRIBE. */
interface AskedSubscription {
  /** The destination. */
  readonly written: string;
  readonly selector: string;
  /** Its `transformation` asks for JSON. */
  readonly wantsJson: boolean;
}

/** Handles SUBSCRIBE and UNSUBSCRIBE (STOMP 1.2, SUBSCRIBE, UNSUBSCRIBE). */
export class SubscribeHandler {
  /** Null until the client asks for that list. */
  temporaryList: TemporaryList | null = null;
  /** Null until the client asks for such a list. */
  #destinationLists: DestinationLists | null = null;
  readonly #context: SessionContext;
  #lastNumber = 0;
  /** The subscriptions made by `awaitReplies`, by destination. */
  readonly #replySubscriptions = new Map<string, Subscription>();
  readonly #asked = new Map<Subscription, AskedSubscription>();
  /** The names of the durable subscriptions. */
  readonly #durableNames = new Map<Subscription, string>();
  /**
   * UNSUBSCRIBE requests that wait for the subscription's last messages to be sent, with their receipts. If such a
   * request were submitted at once, these messages would return to the queue although the client gets them too.
   */
  readonly #unsubscribing = new Map<Subscription, string | undefined>();

  constructor(context: SessionContext) {
    this.#context = context;
  }

  get hasWaitingUnsubscribes(): boolean {
    return this.#unsubscribing.size > 0;
  }

  /** Whether a subscription, even one that the client has ended, `awaitsOutput`. */
  get awaitsOutput(): boolean {
    if (this.hasWaitingUnsubscribes) return true;
    for (const subscription of this.#context.deliveries.all()) if (subscription.awaitsOutput) return true;
    return false;
  }

  /**
   * The number of messages with `ack:auto` that the client is about to get. If their subscriptions ended now, these
   * messages would also return to their queues.
   */
  get unsentMessages(): number {
    const all = [...this.#unsubscribing.keys(), ...this.#context.deliveries.all()];
    return all.reduce((sum, one) => sum + (one.awaitsOutput ? one.unsentMessages : 0), 0);
  }

  subscribe(frame: Frame): FrameError | null {
    const context = this.#context;
    const puller = this.#findPuller(frame);
    if (puller !== undefined) return this.#pull(frame, puller);
    if (frame.header('destination')?.trim() === temporaryListDestination)
      return (this.temporaryList ??= new TemporaryList(context)).subscribe(frame);
    const listed = listedKindOf(frame.header('destination'));
    if (listed !== null && context.services.management !== undefined) {
      this.#destinationLists ??= new DestinationLists(context, context.services.management());
      const isIdInUse = (id: string): boolean => this.#isIdOfList(id) || context.deliveries.findById(id) !== undefined;
      return this.#destinationLists.subscribe(frame, listed, isIdInUse);
    }
    const parsed = readSubscribe(frame, context);
    if (parsed instanceof FrameError) return parsed;
    const written = frame.header('destination')!;
    const request = withDurableOwner(withQualifiedSources(parsed, written, context), context);
    const { destination, options } = request;
    const checked =
      context.check('SUBSCRIBE', planSubscribe(request, context)) ??
      checkSubscribeHeaders(withConsumerOptions(frame, written), { ...parsed, options }, context.broker);
    if (checked instanceof FrameError) return checked;
    const durable = options?.durableName ? durableQueueName(options.durableName) : null;
    const namesDurable = splitComposite(destination).some(isDurableQueue);
    // A browser, and a consumer of another client's durable subscription, have no say in how long a queue is kept.
    const hasNoSay = options?.browser === true || namesDurable;
    const expiries = hasNoSay ? [] : planExpiries(frame, durable ?? destination, durable ? 'end' : 'redefine', context);
    const recheck = durable !== null || namesDurable ? context.recheckOf(() => planSubscribe(request, context)) : null;
    const replySubscription = this.#replySubscriptions.get(destination);
    const refusal = this.#refuseSubscription('SUBSCRIBE', request.id, replySubscription);
    if (refusal !== null) return refusal;
    if (replySubscription !== undefined) this.#endSubscription(replySubscription, undefined);
    const more = { ...checked, ...toQualifiedOptions(destination, written, context), ...(recheck && { recheck }) };
    const added = this.#addSubscription(request, frame.header('receipt'), more);
    const wantsJson = /-json$/i.test(frame.header('transformation')?.trim() ?? '');
    this.#asked.set(added, { written, selector: selectorOf(frame), wantsJson });
    for (const expiry of expiries) context.broker.submit(expiry);
    return null;
  }

  /** The pulling subscription of which the SUBSCRIBE asks the next message; undefined: the frame begins a subscription. */
  #findPuller(frame: Frame): Subscription | undefined {
    if (!frame.header('lockstep-pull')) return undefined;
    const written = frame.header('destination');
    const id = frame.header('id') ?? (frame.version === '1.0' ? written : undefined);
    const found = id === undefined ? undefined : this.#context.deliveries.findById(id);
    return found !== undefined && found.lastPull !== null && this.#asked.get(found)?.written === written
      ? found
      : undefined;
  }

  #pull(frame: Frame, subscription: Subscription): FrameError | null {
    const wait = readHeader(frame, subscribeHeaders.pull)!;
    if (wait instanceof FrameError) return wait;
    const selector = selectorOf(frame);
    if (selector !== '' && selector !== this.#asked.get(subscription)!.selector) {
      const message = `SUBSCRIBE: subscription ${quoteForError(subscription.id)} pulls with another selector`;
      const hint = 'Give each selector an id of its own, or end the subscription with UNSUBSCRIBE first.';
      return new FrameError({ code: 'invalid-frame', message, hint });
    }
    if (wait !== 'none' && subscription.isDraining) {
      const message = `SUBSCRIBE: subscription ${quoteForError(subscription.id)} is draining, and cannot pull`;
      return new FrameError({ code: 'invalid-frame', message, hint: 'End it with UNSUBSCRIBE, and subscribe again.' });
    }
    const refusal = wait === 'none' ? null : (this.#context.restricted?.refuseKeeping('SUBSCRIBE') ?? null);
    if (refusal === null) this.#context.submitPull(subscription, wait, frame.header('receipt'));
    return refusal;
  }

  /**
   * Called for a SEND whose `reply-to` is the client's own temporary queue. Subscribes to that queue until the client
   * does so itself. As in RabbitMQ, the id of the subscription is the value of `reply-to`.
   */
  awaitReplies(id: string, destination: string): FrameError | null {
    const { temporary, deliveries } = this.#context;
    if (!temporary.isUnused(destination) || !isOfKind('temp-queue', id) || deliveries.findById(id) !== undefined)
      return null;
    const refusal = this.#refuseSubscription('SEND', id);
    if (refusal !== null) return refusal;
    const request = {
      prefetchMessages: prefetchMessagesDefault,
      prefetchBytes: Infinity,
      attributes: null,
      options: null,
    };
    const added = this.#addSubscription({ id, destination, mode: 'auto', ...request }, undefined);
    this.#replySubscriptions.set(destination, added);
    return null;
  }

  /** Whether the client has subscribed to the destination with a `transformation` to JSON. */
  wantsJson(destination: string): boolean {
    const covers = (part: string): boolean =>
      part === destination || DestinationPattern.parse(virtualTopicOf(part) ?? part)?.covers(destination) === true;
    for (const [one, { wantsJson }] of this.#asked)
      if (wantsJson && splitComposite(one.destination).some(covers)) return true;
    return false;
  }

  #isIdOfList(id: string): boolean {
    return id === this.temporaryList?.id || this.#destinationLists?.has(id) === true;
  }

  /** `replaced`: the subscription whose place the new one takes. */
  #refuseSubscription(command: string, id: string, replaced?: Subscription): FrameError | null {
    const { deliveries, limits, restricted } = this.#context;
    if ((deliveries.findById(id) ?? replaced) !== replaced || this.#isIdOfList(id))
      return new FrameError({
        code: 'invalid-frame',
        message: `${command}: subscription id ${quoteForError(id)} is already in use`,
      });
    if (replaced !== undefined) return null;
    if (deliveries.count >= limits.subscriptions)
      return new FrameError({
        code: 'limit-reached',
        message: `${command}: more than ${limits.subscriptions} subscriptions on one connection`,
        headers: [['max-subscriptions', String(limits.subscriptions)]],
      });
    return restricted?.refuseSubscription(command) ?? null;
  }

  #addSubscription(
    parsed: ParsedSubscribe,
    receipt: string | undefined,
    more: Pick<SubscribeRequest, 'qualifiedSelector' | 'isBare' | 'recheck' | 'refusalAsReader'> = {},
  ): Subscription {
    const { id, destination, mode, prefetchMessages, attributes, options, exchanges, showsTopics = false } = parsed;
    const left = Math.floor((connectionPrefetchBytes - this.#context.deliveries.prefetchBytes) / 2);
    const prefetchBytes = Math.min(
      parsed.prefetchBytes,
      this.#context.restricted === null ? Infinity : restrictedPrefetchBytes,
      Math.max(prefetchBytesMin, Math.min(prefetchBytesMax, left)),
    );
    const request = {
      type: 'subscribe' as const,
      session: this.#context.id,
      subscription: this.#lastNumber + 1,
      destination,
      prefetchMessages,
      prefetchBytes,
      attributes,
      options,
      ...more,
      ...(parsed.stream && { stream: parsed.stream }),
      ...(mode !== 'auto' && { acknowledges: true }),
      ...(parsed.isAckAutomatic && { isAckAutomatic: true }),
      ...(parsed.isWorker && { isWorker: true }),
      ...(this.#context.restricted !== null && { isRestricted: true }),
      ...(parsed.firstPull !== undefined && { firstPull: parsed.firstPull }),
    };
    const subscription = ++this.#lastNumber;
    const { byAckId } = this.#context.deliveries;
    const [isBrowser, source] = [options?.browser, sourceOf(destination, options)];
    const added = new Subscription(byAckId, subscription, id, destination, mode, prefetchBytes, isBrowser, source);
    if (exchanges !== undefined && exchanges.length > 0) added.exchanges = exchanges;
    if (added.isCumulative) added.stamp = stampOf(this.#context.id, subscription);
    added.showsTopics = showsTopics;
    added.isWorker = parsed.isWorker === true;
    if (parsed.firstPull !== undefined) added.lastPull = 0;
    added.hasUnnamedTopics = splitComposite(destination).some((one) => hasWildcard(one) || isDurableQueue(one));
    added.checks = planLastingChecks(parsed);
    this.submitUnsubscribes('all');
    this.#context.deliveries.add(added);
    if (options !== null && options.durableName !== null) this.#durableNames.set(added, options.durableName);
    if (options?.declares?.isExclusive === true) this.#context.temporary.ensureRegistered('SUBSCRIBE', destination);
    const token = this.#context.unanswered.add('SUBSCRIBE', destination, receipt, 0);
    if (options?.bindsQualified || options?.durableName || parsed.stream) this.#context.unanswered.markRerouting();
    this.#context.completions?.set(token, (isAccepted) => {
      const isOpen = this.#context.deliveries.findByNumber(subscription) !== undefined;
      if (!isAccepted && isOpen) this.#endSubscription(added, undefined);
    });
    this.#context.temporary.setSubscribed(destination, true);
    this.#context.temporary.markUsed(destination);
    this.#context.broker.submit({ ...request, token });
    return added;
  }

  unsubscribe(frame: Frame): FrameError | null {
    const destination = frame.header('destination');
    const id = frame.header('id') ?? (frame.version === '1.0' ? destination : undefined);
    if (id !== undefined && id === this.temporaryList?.id) return this.temporaryList.unsubscribe(frame);
    if (id !== undefined && this.#destinationLists?.has(id)) return this.#destinationLists.unsubscribe(frame, id);
    const [subscription, ...others] = id === undefined ? [] : this.#findSubscriptions(id);
    const ending = subscription?.destination ?? this.#topicOf(destination);
    // Only a topic can name a durable subscription here. Otherwise, ending a subscription to `/queue/a` could delete
    // the durable subscription to `/topic/a` that has the same id.
    const topic = ending !== undefined && isNamedTopic(ending) ? ending : undefined;
    const asked = readHeaders(frame, unsubscribeHeaders);
    if (asked instanceof FrameError) return asked;
    const { lastSeen } = asked;
    const refusal = lastSeen === null ? null : this.#refuseLastSeen(lastSeen, subscription);
    if (refusal !== null) return refusal;
    if (lastSeen !== null && subscription !== undefined)
      for (const one of [subscription, ...others]) this.#returnUnseen(one, lastSeen === 'none' ? null : lastSeen);
    if (asked.drains && subscription !== undefined && subscription.mode !== 'auto') {
      for (const one of [subscription, ...others]) this.#drainWorker(one);
      return this.#context.writeReceiptInOrder(frame);
    }
    const durableName = toDurableName(frame, asked, this.#context.clientId, topic);
    for (const other of others) this.#endSubscription(other, undefined);
    // With `x-queue-name`, the client may have consumed a queue that collects topics by its policy. That queue belongs
    // to the settings, so no UNSUBSCRIBE deletes it.
    if (subscription?.showsTopics === true) {
      this.#endSubscription(subscription, frame.header('receipt'));
      return null;
    }
    if (typeof durableName === 'string') {
      const isNamed = asked.subscriptionName !== null || subscription === undefined;
      const known = isNamed ? undefined : this.#durableNames.get(subscription);
      return this.#endDurable(known ?? findDurableName(durableName, this.#context), subscription, frame);
    }
    if (durableName !== null) return durableName;
    if (id === undefined) return missingHeader('UNSUBSCRIBE', 'id', frame.version);
    // An unknown id is not an error. Spring's broker relay passes on UNSUBSCRIBE frames even for destinations that the
    // Spring application serves itself, whose SUBSCRIBE never came here.
    if (subscription === undefined) return this.#context.writeReceiptInOrder(frame);
    this.#endSubscription(subscription, frame.header('receipt'));
    return null;
  }

  /** Ends all subscriptions, or those that `isEnded` selects, so that their messages return. */
  unsubscribeAll(isEnded: (subscription: Subscription) => boolean = () => true): void {
    for (const subscription of [...this.#context.deliveries.all()].filter(isEnded))
      this.#endSubscription(subscription, undefined);
  }

  /**
   * Called when the session begins to finish, after its waiting messages have been withdrawn from the output: see
   * `#drain`.
   */
  drainAll(): void {
    const { awaitsOutput } = this;
    for (const subscription of this.#context.deliveries.all()) this.#drain(subscription, awaitsOutput);
  }

  /** The client has gone, but its session waits, perhaps for a master. Its consumers must get no messages meanwhile. */
  drainAbandoned(): void {
    for (const subscription of this.#context.deliveries.all()) {
      if (subscription.mode === 'auto') this.#drain(subscription, true);
      else if (subscription.source !== 'copies') this.#drainWorker(subscription);
    }
  }

  /** Submits the waiting UNSUBSCRIBE requests: `all`, or those whose messages have been `sent`. */
  submitUnsubscribes(which: 'all' | 'sent'): void {
    for (const [subscription, receipt] of this.#unsubscribing) {
      if (which === 'sent' && subscription.awaitsOutput) continue;
      this.#unsubscribing.delete(subscription);
      this.#submitUnsubscribe(subscription, receipt);
    }
  }

  /**
   * A destination can identify subscriptions, too: in STOMP 1.0 (UNSUBSCRIBE) the first one, and in later versions all,
   * for programs that pass it to their library in place of the id.
   */
  #findSubscriptions(id: string): readonly Subscription[] {
    const { deliveries, writer, temporary, exchanges } = this.#context;
    const subscription = deliveries.findById(id);
    if (subscription !== undefined) return [subscription];
    const isOld = writer.version === '1.0';
    const names = { temporary: unresolvedTemporaryNames, exchanges };
    // An id such as `1` must not end a subscription to `/queue/1`.
    const resolved = isOld || hasPrefix(id) ? resolveDestination('SUBSCRIBE', id, names) : null;
    const found = [...deliveries.all()].filter(
      (one) => this.#asked.get(one)?.written === id || temporary.toClientName(one.destination) === resolved,
    );
    return isOld ? found.slice(0, 1) : found;
  }

  #topicOf(written: string | undefined): string | undefined {
    if (written === undefined) return undefined;
    const resolved = resolveDestination('SUBSCRIBE', written, this.#context);
    return resolved instanceof FrameError || !isNamedTopic(resolved) ? undefined : resolved;
  }

  /** Ends the durable subscription and its consumers on this connection. The broker deletes its messages. */
  #endDurable(durableName: string, named: Subscription | undefined, frame: Frame): FrameError | null {
    const plan: Plan = [{ action: 'end', destination: durableQueueName(durableName) }];
    const refusal = this.#context.check('UNSUBSCRIBE', plan) ?? this.#refuseStrictly(frame, durableName);
    if (refusal !== null) return refusal;
    if (named !== undefined) this.#endSubscription(named, undefined);
    for (const [subscription, name] of this.#durableNames)
      if (name === durableName) this.#endSubscription(subscription, undefined);
    this.submitUnsubscribes('all');
    const token = this.#context.unanswered.add(
      'UNSUBSCRIBE',
      durableQueueName(durableName),
      frame.header('receipt'),
      0,
    );
    this.#context.unanswered.markRerouting();
    const recheck = this.#context.recheckOf(() => plan);
    this.#context.broker.submit({
      type: 'endDurable',
      session: this.#context.id,
      token,
      durableName,
      ...(recheck && { recheck }),
    });
    return null;
  }

  /** JMS refuses to delete a subscription that is unknown or active. The master finds the consumers of other connections. */
  #refuseStrictly(frame: Frame, durableName: string): FrameError | null {
    const isStrict = readHeader(frame, strictDeletionHeader);
    if (isStrict !== true) return isStrict || null;
    const where = `UNSUBSCRIBE ${quoteForError(durableQueueName(durableName))}`;
    if ([...this.#durableNames.values()].includes(durableName))
      return new FrameError({
        code: 'in-use',
        message: `${where}: this durable subscription has a subscriber on this connection`,
      });
    const wait = this.#context.requireCatchUp();
    if (wait !== null || hasDurable(durableName, this.#context)) return wait;
    return new FrameError({ code: 'not-found', message: `${where}: there is no such durable subscription` });
  }

  #endSubscription(subscription: Subscription, receipt: string | undefined): void {
    const { destination } = subscription;
    this.#context.events.onUnsubscribing?.(subscription);
    this.#context.transactions.invalidateBy(subscription);
    this.#context.deliveries.remove(subscription);
    const isLast = this.#context.deliveries.findByDestination(destination) === undefined;
    if (isLast) this.#context.temporary.setSubscribed(destination, false);
    this.#replySubscriptions.delete(destination);
    this.#durableNames.delete(subscription);
    this.#asked.delete(subscription);
    this.#drain(subscription, subscription.awaitsOutput);
    if (!subscription.awaitsOutput) return this.#submitUnsubscribe(subscription, receipt);
    this.#unsubscribing.set(subscription, receipt);
    this.#context.events.onUnsubscribeWaiting?.();
  }

  /**
   * Gives a leaving subscription's messages to other consumers at once, except those in transit. The end of the
   * subscription would return them too, but it may come much later (`isEndDelayed`), and it would mark the withdrawn
   * messages as redelivered.
   */
  #drain(subscription: Subscription, isEndDelayed: boolean): void {
    const { mode, source, isDraining, number, withdrawnTags: withdrawn } = subscription;
    if (mode !== 'auto' || source === 'copies' || isDraining || (!isEndDelayed && withdrawn.length === 0)) return;
    subscription.isDraining = true;
    subscription.withdrawnTags = [];
    this.#context.broker.submit({ type: 'drain', session: this.#context.id, subscription: number, withdrawn });
  }

  /** Stops the deliveries. The client settles its messages, and then ends the subscription. */
  #drainWorker(subscription: Subscription): void {
    const { broker, id: session } = this.#context;
    if (subscription.mode === 'auto') return this.#endSubscription(subscription, undefined);
    if (!subscription.isDraining)
      broker.submit({ type: 'drain', session, subscription: subscription.number, withdrawn: [] });
    subscription.isDraining = true;
  }

  /** A mistaken id must not let messages return unmarked that the application has seen. */
  #refuseLastSeen(lastSeen: string, subscription: Subscription | undefined): FrameError | null {
    if (subscription === undefined) return null;
    if (lastSeen === 'none' || this.#context.deliveries.hasDelivered(lastSeen)) return null;
    return new FrameError({
      code: 'invalid-frame',
      message: `UNSUBSCRIBE: lockstep-last-seen: this session was never given message-id ${quoteForError(lastSeen)}`,
      hint: 'Name the message-id of a MESSAGE of this connection, or none.',
    });
  }

  /** Stops the deliveries, and returns those after `lastSeen` to their queues without a mark. */
  #returnUnseen(subscription: Subscription, lastSeen: string | null): void {
    const { broker, deliveries, events, id: session } = this.#context;
    if (subscription.mode === 'auto' || subscription.source === 'copies') return;
    events.onUnsubscribing?.(subscription);
    subscription.isDraining = true;
    const withdrawn = deliveries.withdrawUnseen(subscription, lastSeen);
    broker.submit({ type: 'drain', session, subscription: subscription.number, withdrawn, isUnseen: true });
  }

  #submitUnsubscribe(subscription: Subscription, receipt: string | undefined): void {
    const { broker, id: session, unanswered } = this.#context;
    const token = unanswered.add('UNSUBSCRIBE', subscription.destination, receipt, 0);
    subscription.hasEnded = true;
    broker.submit({ type: 'unsubscribe', session, token, subscription: subscription.number });
  }
}

function selectorOf(frame: Frame): string {
  const selector = readHeader(frame, subscribeHeaders.selector);
  return selector instanceof FrameError ? '' : selector;
}

function sourceOf(destination: string, options: SubscriptionOptions | null): MessageSource {
  if (options?.browser === true) return 'copies';
  if (typeof options?.durableName === 'string') return 'queues';
  const parts = splitComposite(destination);
  if (parts.every(isTopic)) return 'copies';
  return parts.some(isTopic) ? 'both' : 'queues';
}
