import { defaultHost, durableQueueName, hostOf, inHost, isForwardQueue, isTopic, memorySteps } from '@lockstep/kernel';

import { joinComposite, splitComposite } from '../../model/destinations/composite.ts';
import { consumerDeclaration } from '../../model/declarations.ts';
import type { Declaration } from '../../model/declarations.ts';
import { isSameDeclaration } from '../../model/declaration-encoding.ts';
import { hasWildcard } from '../../model/destinations/destination-pattern.ts';
import {
  badDestination,
  queueExists,
  queueLocked,
  shortOfMemory,
  streamRefusal,
  subscriptionInUse,
} from '../../model/refusals.ts';
import type { Refusal, Request, Settlement, SubscriptionOptions } from '../../model/requests.ts';
import { boundQueueOf, findNewlyBound, isBoundToHiddenTopic } from '../declarations/bound-queue.ts';
import { BrowsedQueues } from '../queues/browsed-queues.ts';
import { RetainedReplay } from '../streams/retained-replay.ts';
import { isDestination } from '../limits/request-limits.ts';
import type { LocalCopySubscription } from '../queues/local-copy-subscription.ts';
import type { MultiQueueSubscription, PendingSettlements, QueueSubscription } from '../queues/queue-subscription.ts';
import type { EdgeParts } from '../edge-parts.ts';
import type { EdgeSession, SessionSubscribeRequest } from './edge-session.ts';
import type { PendingTopicRequest } from '../topics/pending-topic-requests.ts';
import { firstLiveTag } from '../topics/topic-subscription.ts';
import type { TopicSubscription } from '../topics/topic-subscription.ts';
import { expandQueues } from '../queues/multi-queue-subscriptions.ts';
import { keepDeliveries } from '../queues/keep-deliveries.ts';
import type { PullSources } from '../queues/pulls.ts';

/** What a session has subscribed to: one queue, topics, several queues (and topics), or copies of stored messages. */
export type SessionSubscription =
  | QueueSubscription
  | TopicSubscription
  | MultiQueueSubscription
  | LocalCopySubscription;

/**
 * While memory is short, a session may subscribe to a pattern or a list of queues only if it has fewer subscriptions
 * than this. Its client-id counts as one.
 */
const workerListsMax = 4;
/** The most claims to one durable subscription. Further successors still get in by their groups. */
const claimsMax = 16;

/** The subscriptions of sessions, of all kinds. Sessions pass their requests on when their turn has come. */
export class SessionSubscriptions {
  readonly #parts: EdgeParts;
  readonly #bySession = new WeakMap<EdgeSession, Map<number, SessionSubscription>>();

  constructor(parts: EdgeParts) {
    this.#parts = parts;
  }

  /** The session's subscriptions by their numbers. */
  of(session: EdgeSession): Map<number, SessionSubscription> {
    let subscriptions = this.#bySession.get(session);
    if (subscriptions === undefined) this.#bySession.set(session, (subscriptions = new Map()));
    return subscriptions;
  }

  /** The client's read permissions have changed. */
  recheckAccess(session: EdgeSession): void {
    for (const one of this.of(session).values()) {
      if (one.kind !== 'multi-queue') continue;
      if (this.#parts.multiQueue.recheckAccess(one)) this.#sendPatternInterest(one, null);
      const consumer = namedConsumerOf(one);
      if (consumer !== undefined) this.#parts.bare.recheck(consumer);
    }
  }

  /** Returns the refusal, or null. With null, the request is answered later, once the master knows the subscription. */
  subscribe(session: EdgeSession, request: SessionSubscribeRequest): Refusal | null {
    const { subscription, destination } = request;
    const parts = splitComposite(destination);
    const isBrowsed = (name: string): boolean => request.options?.browser === true && isForwardQueue(name);
    if (!parts.every((name) => isDestination(name) || isBrowsed(name))) return badDestination(destination);
    if (this.of(session).has(subscription)) return subscriptionInUse(subscription);
    if (this.#isShortOfMemory(destination) && !this.#isWorker(session, request, parts))
      return shortOfMemory(destination, 'this node');
    if (request.firstPull === undefined) return this.#add(session, request, parts);
    const pulls = this.#parts.pulls.add(session, subscription, () => pullSourcesOf(this.of(session).get(subscription)));
    const refusal = this.#add(session, { ...request, pulls }, parts);
    if (refusal === null) this.#parts.pulls.pull(pulls, request.firstPull);
    else this.#parts.pulls.remove(pulls);
    return refusal;
  }

  pull(session: EdgeSession, { subscription, wait }: Extract<Request, { type: 'pull' }>): void {
    const pulls = this.of(session).get(subscription)?.pulls;
    if (pulls) this.#parts.pulls.pull(pulls, wait);
  }

  /** Takes messages out of their subscription's window. */
  keep(session: EdgeSession, { subscription: number, tags }: Extract<Request, { type: 'keep' }>): void {
    const subscription = this.of(session).get(number);
    if (subscription !== undefined && subscription.pulls === null) keepDeliveries(this.#parts, subscription, tags);
  }

  #isShortOfMemory(destination: string): boolean {
    const { memoryShare, hostBytesMax } = this.#parts.options;
    if (memoryShare() < memorySteps.limitingHosts) return false;
    if (this.#parts.refusesConsumers) return true;
    return memoryShare() >= memorySteps.refusing || hostBytesMax(hostOf(destination)) !== Infinity;
  }

  /** Whether the subscription can take messages out of queues. The master then decides about each of its consumers. */
  #isWorker(session: EdgeSession, request: SessionSubscribeRequest, parts: readonly string[]): boolean {
    if (request.options?.browser === true || this.#parts.readers.sourcesOf(request) !== null) return false;
    const bound = boundQueueOf(request, session);
    if (bound === null && parts.some(isTopic)) return false;
    const count = this.of(session).size + (this.#parts.declarations.hasClientId(session) ? 1 : 0);
    return (parts.length === 1 && !hasWildcard(parts[0]!)) || bound !== null || count < workerListsMax;
  }

  #add(session: EdgeSession, request: SessionSubscribeRequest, parts: readonly string[]): Refusal | null {
    const { subscription, destination, options } = request;
    const queues = parts.filter((part) => !isTopic(part));
    const { declarations } = this.#parts.state;
    const isLocked = (queue: string): boolean => declarations.isLockedFor(session.owner, queue);
    // The master checks the lock for the consumer of a single queue. This node checks it for lists and browsers.
    const locked = parts.length > 1 || options?.browser === true ? queues.find(isLocked) : undefined;
    if (locked !== undefined) return queueLocked(locked);
    if (options?.browser === true) {
      if (queues.length < parts.length) return badDestination(destination);
      this.of(session).set(subscription, this.#browse(session, request, queues));
      return null;
    }
    const sources = this.#parts.readers.sourcesOf(request);
    if (sources !== null) return this.#read(session, request, sources);
    const stream = parts.length > 1 ? queues.find((queue) => this.#parts.readers.isStream(queue)) : undefined;
    if (stream !== undefined) return streamRefusal('unsupported', stream, 'a stream needs a subscription of its own');
    const refusal = this.#declare(session, request);
    if (refusal !== null) return refusal;
    const bound = boundQueueOf(request, session);
    if (bound === null && queues.length === 0) {
      this.of(session).set(subscription, this.#subscribeToTopics(session, request));
      return null;
    }
    if (bound === null && (parts.length > 1 || hasWildcard(destination))) {
      this.#subscribeToSeveral(session, request, queues);
      return null;
    }
    const consumerRequest = { declaration: null, window: 0, ...request, ...bound };
    if (bound !== null) this.#claimDurable(session, bound.destination, options);
    const consumer = this.#parts.consumers.add(session, consumerRequest, subscription);
    consumer.token = request.token;
    this.of(session).set(subscription, consumer);
    if (request.qualifiedSelector !== undefined && bound === null)
      this.#parts.bare.add(consumer, request.isBare === true, (more) => this.#extend(consumer, request, more));
    return null;
  }

  #read(session: EdgeSession, request: SessionSubscribeRequest, sources: readonly string[]): Refusal | null {
    if (request.refusalAsReader !== undefined)
      return streamRefusal('unsupported', sources[0]!, request.refusalAsReader);
    // The name of a subscription's queue joins the name that the client gave and the topic. Two different pairs of name
    // and topic can give the same queue.
    const topic = request.options?.durableName
      ? this.#parts.state.declarations.bindingOf(sources[0]!)?.topic
      : undefined;
    if (topic !== undefined && topic !== request.destination)
      return streamRefusal('in-use', sources[0]!, 'it is the stream of another topic: use another x-queue-name');
    if (request.stream !== undefined) this.#claimDurable(session, sources[0]!, request.options);
    this.of(session).set(request.subscription, this.#parts.readers.subscribe(session, request, sources));
    return null;
  }

  #extend(consumer: QueueSubscription, request: SessionSubscribeRequest, queues: Iterable<string>): void {
    const { multiQueue } = this.#parts;
    const subscription = consumer.parent ?? multiQueue.adopt(consumer, request);
    this.of(consumer.session).set(request.subscription, subscription);
    multiQueue.addQueues(subscription, queues);
  }

  /**
   * The master has refused the consumer, and its session may go on. If the consumer belongs to a multi-queue
   * subscription, the other consumers stay until the session ends the subscription.
   */
  forgetRefused(consumer: QueueSubscription): void {
    const { session, destination, parent } = consumer;
    this.#forgetBare(consumer);
    if (parent === null) {
      this.of(session).delete(consumer.subscription);
      this.#parts.pulls.remove(consumer.pulls);
    } else parent.consumers.delete(destination);
    const isOwn = this.#parts.state.declarations.exclusiveOf(destination)?.owner === session.owner;
    if (session.declared?.get(destination)?.kind === 'exclusive' && !isOwn) session.declared.delete(destination);
    else this.#endDeclaration(session, destination);
  }

  #forgetBare(subscription: SessionSubscription | undefined): void {
    const consumer = subscription?.kind === 'multi-queue' ? namedConsumerOf(subscription) : subscription;
    if (consumer?.kind === 'queue') this.#parts.bare.delete(consumer);
  }

  /**
   * Stores how the session declares the queue. The first declaration applies to its later subscriptions too. An
   * undeclared queue that has messages stays an ordinary queue.
   */
  #declare(session: EdgeSession, { destination, options }: SessionSubscribeRequest): Refusal | null {
    const declares = options?.declares;
    if (declares === undefined) return null;
    const first = session.declared?.get(destination);
    if (first !== undefined)
      return declares.isExclusive && first.kind !== 'exclusive' ? queueExists(destination) : null;
    const { declarations, queues } = this.#parts.state;
    if (declarations.get(destination) === undefined && (queues.get(destination)?.list.length ?? 0) > 0) {
      return declares.isExclusive ? queueExists(destination) : null;
    }
    (session.declared ??= new Map()).set(destination, consumerDeclaration(destination, declares, session.owner));
    return null;
  }

  /**
   * Forgets the declaration of an auto-delete queue once the session has no subscription to the queue. A queue of this
   * name that is created later has its own declaration. An exclusive queue exists as long as the session.
   */
  #endDeclaration(session: EdgeSession, queue: string): void {
    const { declared } = session;
    if (declared?.get(queue)?.kind !== 'auto-delete') return;
    for (const one of this.of(session).values()) if (one.kind === 'queue' && one.destination === queue) return;
    declared.delete(queue);
  }

  /**
   * Stores the user's claim to the durable subscription if it is the first or a successor's, or if the user's groups
   * have changed. The log stores the owner before the subscription.
   */
  #claimDurable(session: EdgeSession, queue: string, options: SubscriptionOptions | null): void {
    if (options?.owner === undefined) return;
    const { declarations } = this.#parts.state;
    const login = options.owner;
    const groups = options.ownerGroups?.toSorted();
    const claim: Declaration<'durable-owner'> = { kind: 'durable-owner', queue, login, ...(groups && { groups }) };
    const claims = declarations.ownersOf(queue);
    if (claims.length > 0) {
      const own = claims.find((one) => one.login === login);
      const isDue = own ? !isSameDeclaration(own, claim) : options.isSuccessor === true && claims.length < claimsMax;
      if (groups === undefined || !isDue) return;
    }
    // A subscription without an owner comes from an earlier version, which stored none. It may belong to a user, so an
    // anonymous client must not become its owner.
    if (login === '' && declarations.get(queue) !== undefined) return;
    this.#parts.declarations.store(session, claim);
  }

  /**
   * Stores the time after which an unused queue is deleted. The expiry of a SEND (`onlyIfNew`) applies only to a new
   * queue, so that a producer cannot have the messages of others deleted.
   */
  expireQueue(session: EdgeSession, { queue, unusedMs, onlyIfNew }: Extract<Request, { type: 'expireQueue' }>): void {
    const { declarations, queues } = this.#parts.state;
    const exists = queues.has(queue) || declarations.keeps(queue) || declarations.expiryOf(queue) !== undefined;
    const isVoid = onlyIfNew ? exists : session.lastSubscribe === 'refused';
    if (isVoid || session.acceptance !== 'accepting' || declarations.isLockedFor(session.owner, queue)) return;
    this.#parts.declarations.store(session, { kind: 'expiry', queue, unusedMs, scope: onlyIfNew ? 'new' : 'any' });
  }

  /** Deletes the durable subscription; the request is answered once the log contains the deletion. */
  endDurable(
    session: EdgeSession,
    { token, durableName, host = defaultHost }: Extract<Request, { type: 'endDurable' }>,
  ): void {
    const queue = inHost(host, durableQueueName(durableName));
    this.#parts.unbindings.request(queue, this.#parts.state.declarations.get(queue), { session, token });
  }

  /**
   * Ends a subscription. Returns a token that the caller must answer at once, or null. It is `token` if there is
   * nothing to wait for, or the token of the SUBSCRIBE if that request is still unanswered.
   */
  unsubscribe(session: EdgeSession, number: number, token: number): number | null {
    const subscription = this.of(session).get(number);
    this.of(session).delete(number);
    this.#forgetBare(subscription);
    this.#parts.pulls.remove(subscription?.pulls ?? null);
    switch (subscription?.kind) {
      case undefined:
        return token;
      case 'topic':
        this.#leaveTopics(subscription, { session, token });
        return null;
      case 'local-copy':
        this.#parts.localCopies.remove(subscription);
        return token;
      case 'multi-queue':
        return this.#endMultiQueue(subscription, 'clean', token);
      case 'queue': {
        // The SUBSCRIBE may still be unanswered. The caller then answers it, and the master's next answer about the
        // consumer completes the UNSUBSCRIBE.
        const subscribeToken = subscription.token;
        subscription.token = token;
        this.#parts.consumers.end(subscription, 'clean');
        this.#endDeclaration(session, subscription.destination);
        return subscribeToken;
      }
    }
  }

  /**
   * Stops the deliveries to a subscription. Has no effect while the master has not confirmed the subscription.
   *
   * Suppose that an unconfirmed durable subscription began to drain, and the master changed. This node would report the
   * consumer to the new master with a prefetch of 0, like one that has left, and the master stores no binding for such a
   * consumer. The client would then get a RECEIPT for a subscription that does not exist.
   */
  drain(
    session: EdgeSession,
    { subscription: number, withdrawn, isUnseen }: Extract<Request, { type: 'drain' }>,
  ): void {
    const subscription = this.of(session).get(number);
    this.#parts.pulls.remove(subscription?.pulls ?? null);
    if (isUnseen && (subscription?.kind === 'queue' || subscription?.kind === 'multi-queue'))
      subscription.returnsUnseen = true;
    if (subscription?.kind === 'queue' && subscription.token === null) {
      this.#forgetBare(subscription);
      subscription.startDraining(withdrawn);
      this.#parts.consumers.reportDraining(subscription);
    } else if (subscription?.kind === 'multi-queue' && subscription.isConfirmed) {
      this.#forgetBare(subscription);
      this.#parts.multiQueue.drain(subscription, withdrawn);
      this.#sendPatternInterest(subscription, null);
    }
  }

  /** Settles messages. True: some of the settlements go through the log. */
  settle(session: EdgeSession, settlement: Settlement): boolean {
    if (settlement.isRevoked === true) {
      for (const [consumer, positions] of this.#splitSettlement(session, settlement))
        this.#parts.settlements.forgetRevoked(consumer, positions);
      return false;
    }
    const subscription = this.of(session).get(settlement.subscription);
    if (subscription?.kind === 'queue') return this.#parts.settlements.add(subscription, settlement, settlement.tags);
    let isLogged = false;
    for (const [consumer, positions] of this.#splitSettlement(session, settlement))
      isLogged = this.#parts.settlements.add(consumer, settlement, positions) || isLogged;
    return isLogged;
  }

  /**
   * Removes all messages that a transaction settles from their ledgers, and returns what the log has to settle. Null:
   * one of them is not in its ledger, and nothing has changed.
   */
  settleInTransaction(session: EdgeSession, settlements: readonly Settlement[]): readonly PendingSettlements[] | null {
    if (!areUnsettled(this.of(session), settlements)) return null;
    return settlements.flatMap((settlement) => {
      const subscription = this.of(session).get(settlement.subscription);
      const tags = subscription?.kind === 'multi-queue' ? subscription.indexTags(settlement.tags) : null;
      return [...this.#splitSettlement(session, settlement)].flatMap(([consumer, positions]) => {
        const group = this.#parts.settlements.takeForTransaction(consumer, settlement, positions);
        if (group !== null && tags !== null) group.tags = tags.get(consumer)!;
        return group ?? [];
      });
    });
  }

  /** Settles the messages that are in no queue, and returns the positions of the others by consumer. */
  #splitSettlement(session: EdgeSession, settlement: Settlement): Iterable<[QueueSubscription, readonly number[]]> {
    const subscription = this.of(session).get(settlement.subscription);
    if (subscription?.kind === 'queue') return [[subscription, settlement.tags]];
    if (subscription !== undefined) this.#settleCopies(subscription, settlement);
    return subscription?.kind === 'multi-queue' ? subscription.take(settlement.tags) : [];
  }

  /** Ends all subscriptions of the session. */
  end(session: EdgeSession, how: 'clean' | 'lost'): void {
    for (const subscription of this.of(session).values()) {
      this.#forgetBare(subscription);
      this.#parts.pulls.remove(subscription.pulls);
      if (subscription.kind === 'topic') this.#leaveTopics(subscription, null);
      else if (subscription.kind === 'local-copy') this.#parts.localCopies.remove(subscription);
      else if (subscription.kind === 'multi-queue') this.#endMultiQueue(subscription, how, null);
      else this.#parts.consumers.end(subscription, how);
    }
    this.of(session).clear();
  }

  #subscribeToTopics(session: EdgeSession, request: SessionSubscribeRequest, answers = true): TopicSubscription {
    const { topics, sequence } = this.#parts;
    const isRetroactive = request.options?.retroactive === true;
    // An ordinary subscriber skips the messages that this node's clients have sent before the SUBSCRIBE. A retroactive
    // subscriber must not, because those messages may still be on their way to the log, and then the replay lacks them.
    const consumer = topics.subscribe(session, request, isRetroactive ? 0 : sequence.publications.lastNumber);
    this.#sendTopicInterest(consumer, answers ? { session, token: request.token } : null);
    if (isRetroactive) this.#replayRetained(session, request, consumer);
    return consumer;
  }

  /**
   * The master learns of the interest first, so that no message is lost between the end of the replay and the start of
   * live delivery.
   */
  #replayRetained(session: EdgeSession, request: SessionSubscribeRequest, consumer: TopicSubscription): void {
    const { localCopies, topics, readers } = this.#parts;
    const source = new RetainedReplay(this.#parts, request.destination);
    const replay = localCopies.add(session, null, request, source, () => {
      readers.remove(replay);
      consumer.goLive();
      topics.wake(consumer);
    });
    readers.follow(source.cursor, replay);
    consumer.startReplay(source, replay);
  }

  #subscribeToSeveral(session: EdgeSession, request: SessionSubscribeRequest, queues: readonly string[]): void {
    const subscription = this.#parts.multiQueue.subscribe(session, request, queues);
    this.of(session).set(request.subscription, subscription);
    const topics = splitComposite(request.destination).filter(isTopic);
    if (topics.length > 0) {
      this.#sendPatternInterest(subscription, null);
      // The master needs longer for a new binding than for the topics, so the consumer that binds a queue answers the
      // request.
      const binder = subscription.consumers.get(findNewlyBound(this.#parts, request) ?? '');
      if (binder !== undefined) binder.token = request.token;
      const ofTopics = { ...request, destination: joinComposite(topics) };
      subscription.topic = this.#subscribeToTopics(session, ofTopics, binder === undefined);
      return;
    }
    if (subscription.patterns.length > 0) this.#sendPatternInterest(subscription, { session, token: request.token });
    // The master handles the consumers in order, so the last one's answer completes the request.
    else [...subscription.consumers.values()].at(-1)!.token = request.token;
  }

  #sendPatternInterest({ patterns }: MultiQueueSubscription, answer: PendingTopicRequest | null): void {
    const { multiQueue, topicRequests } = this.#parts;
    for (const one of patterns)
      topicRequests.sendInterest(multiQueue.interestIn(one), one === patterns.at(-1) ? answer : null);
  }

  /** `token` belongs to the request that ends the subscription. Returns the same as `unsubscribe`. */
  #endMultiQueue(subscription: MultiQueueSubscription, how: 'clean' | 'lost', token: number | null): number | null {
    const { consumers, patterns } = subscription;
    const subscribing = patterns.length > 0 ? undefined : [...consumers.values()].find((one) => one.token !== null);
    const answered = consumers.size === 0 ? token : (subscribing?.token ?? null);
    if (subscribing !== undefined) subscribing.token = null;
    if (subscription.topic !== null) this.#leaveTopics(subscription.topic, null);
    this.#parts.multiQueue.end(subscription, how, token);
    this.#sendPatternInterest(subscription, null);
    return answered;
  }

  #browse(session: EdgeSession, request: SessionSubscribeRequest, queues: readonly string[]): LocalCopySubscription {
    const { token, subscription, destination } = request;
    const isAllowed = (queue: string): boolean =>
      !this.#parts.state.declarations.isLockedFor(session.owner, queue) &&
      (queues.includes(queue)
        ? !isBoundToHiddenTopic(this.#parts, session, queue)
        : this.#parts.options.mayRead(session.id, queue));
    const source = new BrowsedQueues(this.#parts, (state) => expandQueues(queues, state), isAllowed);
    return this.#parts.localCopies.add(session, token, request, source, (effects) => {
      effects.push({ type: 'browsed', session: session.id, subscription, destination });
    });
  }

  #leaveTopics(consumer: TopicSubscription, answer: PendingTopicRequest | null): void {
    this.#parts.topics.unsubscribe(consumer);
    if (consumer.replay !== null) this.#parts.localCopies.remove(consumer.replay);
    this.#sendTopicInterest(consumer, answer);
  }

  /** The request is answered with the last of the topics. */
  #sendTopicInterest({ destination }: TopicSubscription, answer: PendingTopicRequest | null): void {
    const { topics, topicRequests } = this.#parts;
    const names = splitComposite(destination);
    for (const name of names)
      topicRequests.sendInterest(topics.interestIn(name), name === names.at(-1) ? answer : null);
  }

  /**
   * Settles messages that are in no queue. This frees window space, and returned messages are delivered again from the
   * node's memory.
   */
  #settleCopies(
    subscription: Exclude<SessionSubscription, QueueSubscription>,
    { tags, outcome }: Pick<Settlement, 'tags' | 'outcome'>,
  ): void {
    if (subscription.kind === 'local-copy') return this.#parts.localCopies.settle(subscription, tags);
    const consumer = subscription.kind === 'multi-queue' ? subscription.topic : subscription;
    if (consumer === null) return;
    const { replay } = consumer;
    const isKept = (tag: number): boolean => replay !== null && tag < firstLiveTag;
    if (replay !== null) this.#parts.localCopies.settle(replay, tags.filter(isKept));
    for (const tag of tags) if (!isKept(tag)) consumer.settle(tag, outcome, this.#parts.options.policyOf);
    if (consumer.hasWork) this.#parts.topics.wake(consumer);
  }
}

function pullSourcesOf(subscription: SessionSubscription | undefined): PullSources {
  if (subscription?.kind === 'multi-queue') return { queues: 'several', topic: subscription.topic };
  return subscription?.kind === 'topic' ? { queues: 'none', topic: subscription } : { queues: 'one', topic: null };
}

/** The consumer of the one queue that the request names; undefined: it names several, or a pattern. */
function namedConsumerOf({ consumers, request }: MultiQueueSubscription): QueueSubscription | undefined {
  return consumers.get(request.destination);
}

/** True if the client has yet to settle each queue message that the settlements name, and none is named twice. */
function areUnsettled(
  subscriptions: ReadonlyMap<number, SessionSubscription>,
  settlements: readonly Settlement[],
): boolean {
  const namedBy = new Map<number, Set<number>>();
  return settlements.every(({ subscription: number, tags }) => {
    const subscription = subscriptions.get(number);
    if (subscription === undefined) return tags.length === 0;
    if (subscription.kind !== 'queue' && subscription.kind !== 'multi-queue') return true;
    const named = namedBy.get(number) ?? new Set();
    namedBy.set(number, named);
    for (const tag of tags) {
      if (subscription.kind === 'multi-queue' && subscription.topic !== null && tag > 0) continue;
      if (named.has(tag) || !subscription.isUnsettled(tag)) return false;
      named.add(tag);
    }
    return true;
  });
}
