import {
  aliasTargetOf,
  durableQueueOf,
  isAdvisoryTopic,
  isDurableQueue,
  isNamedTopic,
  isTopic,
  isVirtualTopicQueue,
  topicOfRetained,
} from '@lockstep/kernel';
import type { SessionId, Steps } from '@lockstep/kernel';

import { retainsMessages } from '../../model/destination-policy.ts';
import { isComposite, splitComposite } from '../../model/destinations/composite.ts';
import { DestinationIndex } from '../../model/destinations/destination-index.ts';
import { DestinationPattern, hasWildcard } from '../../model/destinations/destination-pattern.ts';
import type { BrokerEffect } from '../../model/effects.ts';
import { streamRefusal } from '../../model/refusals.ts';
import type { Refusal } from '../../model/requests.ts';
import type { StreamReading, SubscriberDetails, SubscriptionDetails } from '../../model/status.ts';
import type { BrokerOptions } from '../../model/options.ts';
import { isStreamByPolicy, staysStream } from '../../model/stream-rules.ts';
import type { ResumePoint } from '../../state/streams/stream-offsets.ts';
import type { StreamWatcher } from '../../state/streams/stream-store.ts';
import { AliasStream } from './alias-stream.ts';
import { isBoundToHiddenTopic } from '../declarations/bound-queue.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { EdgeSession, SessionSubscribeRequest, SubscribedSource } from '../sessions/edge-session.ts';
import type { LocalCopySubscription } from '../queues/local-copy-subscription.ts';
import type { LocalCopySubscriptions } from '../queues/local-copy-subscriptions.ts';
import type { ProposalSequence } from '../nodes/proposal-sequence.ts';
import type { QueueSubscriptions } from '../queues/queue-subscriptions.ts';
import { ReplayPace } from './replay-pace.ts';
import { StreamCursor } from './stream-cursor.ts';
import { countLags } from './stream-lags.ts';

/** A cursor that follows the changes of its streams, and the subscription that it feeds. */
interface Reader {
  readonly cursor: StreamCursor;
  readonly subscription: LocalCopySubscription;
  /** Null: the cursor replays the retained messages to a retroactive subscriber. */
  readonly request: SessionSubscribeRequest | null;
  /** True once its request is answered. */
  isStarted: boolean;
}

export interface StreamReaderPorts extends EdgeContext {
  readonly localCopies: LocalCopySubscriptions;
  readonly sequence: ProposalSequence;
  readonly consumers: QueueSubscriptions;
}

/** Steps of this cost take as long as one delivery. */
const deliveryCost = 20;

/** The readers of streams among this node's sessions. They need the master only to catch up when they start. */
export class StreamReaders implements StreamWatcher {
  /** Ends a session with an ERROR. */
  onBroken: (session: SessionId, message: string, effects: BrokerEffect[]) => void = () => {};
  readonly pace: ReplayPace;
  readonly #ports: StreamReaderPorts;
  readonly #readers = new Map<LocalCopySubscription, Reader>();
  readonly #ofTopics = new DestinationIndex<Reader>();
  readonly #ofQueues = new Map<string, Set<Reader>>();
  readonly #grown = new Set<string>();
  readonly #shrunk = new Set<string>();
  /** Queues whose consumers and readers are checked; null: all are. */
  #changed: Set<string> | null = new Set();
  /** Unfinished work of readers. `wait`: the node must apply more. */
  readonly #tasks = new Map<Reader, Generator<number | 'wait', void>>();
  #effects: BrokerEffect[] = [];

  constructor(ports: StreamReaderPorts) {
    this.#ports = ports;
    this.pace = new ReplayPace(ports);
    ports.state.messages.streams.watcher = this;
  }

  /** Returns what the request reads: one queue, or topics. Null: it is an ordinary subscription, as far as this node knows. */
  sourcesOf({ destination, options, stream }: SubscribedSource): readonly string[] | null {
    if (options?.browser === true) return null;
    const queue = options?.durableName ? durableQueueOf(destination, options.durableName) : destination;
    const isAsked = options?.start !== undefined || stream !== undefined;
    const isSingleQueue = !isComposite(queue) && (!hasWildcard(queue) || isVirtualTopicQueue(queue));
    return isAsked || (isSingleQueue && this.isStream(queue)) ? splitComposite(queue) : null;
  }

  /** True if the queue is a stream, or becomes one because of its policy. */
  isStream(queue: string): boolean {
    return this.#ports.state.messages.streams.isDeclared(queue) || isStreamByPolicy(this.#ports.options, queue);
  }

  /** Adds a reader. Its request is answered when the node has caught up and has found the first offset. */
  subscribe(session: EdgeSession, request: SessionSubscribeRequest, sources: readonly string[]): LocalCopySubscription {
    const { localCopies } = this.#ports;
    const alias = AliasStream.of(this.#ports, session.id, sources[0]!);
    const cursor = new StreamCursor(this.#ports, sources, this.pace, alias);
    const subscription = localCopies.add(session, null, request, cursor, () => {});
    cursor.onAllowed = () => localCopies.wake(subscription);
    const reader = { cursor, subscription, request, isStarted: false };
    cursor.onAwaitsAlias = () => this.#begin(reader, awaitDeclaration(alias!));
    localCopies.whenSynced(() => {
      if (subscription.isGone) return;
      this.#add(reader);
      this.#begin(reader, this.#start(reader, request));
    });
    return subscription;
  }

  /** Tells the cursor of a retroactive subscriber about changes. */
  follow(cursor: StreamCursor, subscription: LocalCopySubscription): void {
    this.#add({ cursor, subscription, request: null, isStarted: true });
  }

  /** Removes the reader of this subscription. Has no effect if the subscription reads no stream. */
  remove(subscription: LocalCopySubscription): void {
    const reader = this.#readers.get(subscription);
    if (reader === undefined) return;
    this.#readers.delete(subscription);
    this.#tasks.delete(reader);
    reader.cursor.close();
    for (const source of reader.cursor.sources) {
      if (isTopic(source)) this.#ofTopics.delete(source, reader);
      else if (this.#ofQueues.get(source)?.delete(reader) && this.#ofQueues.get(source)!.size === 0)
        this.#ofQueues.delete(source);
    }
  }

  onGrown(queue: string): void {
    this.pace.added++;
    if (this.#readers.size > 0) this.#note(this.#grown, queue);
  }

  onShrunk(queue: string): void {
    if (this.#readers.size > 0) this.#note(this.#shrunk, queue);
  }

  onChanged(queue: string): void {
    if (this.#changed !== null) this.#note(this.#changed, queue);
  }

  /** The policies have changed. */
  checkAll(): void {
    this.#changed = null;
    this.#ports.turns.add(this);
  }

  /** A snapshot has replaced the state. */
  handleRestored(): void {
    this.#ports.state.messages.streams.watcher = this;
    for (const reader of this.#readers.values()) {
      const { cursor, request, isStarted } = reader;
      cursor.isReady = false;
      this.#begin(reader, isStarted ? cursor.resume() : this.#start(reader, request!));
    }
    this.checkAll();
  }

  get hasWork(): boolean {
    return this.#grown.size + this.#shrunk.size + this.#tasks.size > 0 || this.#changed?.size !== 0;
  }

  /** Runs before the subscriptions are served, so that no cursor passes a change that it does not know. */
  flush(effects: BrokerEffect[]): void {
    const { localCopies, turnBudget } = this.#ports;
    this.#effects = effects;
    for (const queue of this.#shrunk) for (const { cursor } of this.#followersOf(queue)) cursor.handleShrunk(queue);
    for (const queue of this.#grown) {
      for (const { cursor, subscription } of this.#followersOf(queue)) {
        cursor.handleGrown(queue);
        localCopies.wake(subscription);
      }
    }
    this.#shrunk.clear();
    this.#grown.clear();
    if (this.#changed?.size !== 0) this.#checkChanged();
    for (const [reader, steps] of this.#tasks) {
      if (turnBudget.isSpent) return;
      let step = steps.next();
      for (; typeof step.value === 'number' && !turnBudget.isSpent; step = steps.next())
        turnBudget.spend(step.value / deliveryCost);
      if (step.done !== true) continue;
      this.#tasks.delete(reader);
      localCopies.wake(reader.subscription);
    }
  }

  /**
   * See `Edge.eachBusySubscriber`. For a reader of several streams, the lag counts only the stream of its next message.
   */
  *describeBusy(): Generator<SubscriberDetails | number, void> {
    for (const { cursor, subscription, request } of this.#readers.values()) {
      yield 2;
      const { session, waitingIn, unsettled, deliveries: progress } = subscription;
      if (request === null || waitingIn === null) continue;
      const destination = isTopic(cursor.sources[0]!) ? request.destination : waitingIn;
      const about = { session: session.id, destination, subscription: subscription.subscription, consumer: null };
      const waiting = { waitingMessages: cursor.countLagIn(waitingIn), waitingBytes: 0, droppedMessages: 0 };
      yield { ...about, unsettled, offset: cursor.offset, ...waiting, progress };
    }
  }

  *countReaders(queue: string): Steps<StreamReading> {
    let [readers, lag] = [0, 0];
    for (const { cursor, request, isStarted } of new Set(this.#readersOf(queue))) {
      if (request === null || !isStarted) continue;
      readers++;
      lag = Math.max(lag, cursor.countLagIn(queue));
      yield 5;
    }
    return { readers, lag };
  }

  /** Describes the readers of that stream or pattern; null: all. A topic's stream has the readers of the topic. */
  *describe(destination: string | null): Generator<SubscriptionDetails | number, void> {
    const named = destination === null ? [] : this.#readersOf(destination);
    const readers = new Set(named);
    for (const reader of this.#readers.values())
      if (destination === null || reader.request?.destination === destination) readers.add(reader);
    const started = [...readers].filter(({ request, isStarted }) => request !== null && isStarted);
    const lags = yield* countLags(started.map(({ cursor }) => cursor));
    for (const { cursor, subscription: one, request } of started) {
      const about = {
        session: one.session.id,
        destination: isTopic(cursor.sources[0]!) ? request!.destination : cursor.sources[0]!,
        subscription: one.subscription,
      };
      const waiting = { waitingMessages: lags.get(cursor)!, waitingBytes: 0, droppedMessages: 0 };
      yield { ...about, consumer: null, unsettled: one.unsettled, offset: cursor.offset, ...waiting };
    }
  }

  #note(queues: Set<string>, queue: string): void {
    if (queues.size === 0) this.#ports.turns.add(this);
    queues.add(queue);
  }

  #readersOf(queue: string): Iterable<Reader> {
    const topic = topicOfRetained(queue);
    return (topic === null ? this.#ofQueues.get(queue) : this.#ofTopics.find(topic)) ?? [];
  }

  /** The readers of the stream, and those that have it as their alias. */
  #followersOf(queue: string): Iterable<Reader> {
    return queue.includes('::') ? [...this.#readersOf(queue), ...this.#readersByAlias(queue)] : this.#readersOf(queue);
  }

  #readersByAlias(queue: string): readonly Reader[] {
    const target = aliasTargetOf(queue);
    return target === null ? [] : [...this.#readersOf(target)].filter(({ cursor }) => cursor.alias?.isReadable);
  }

  #add(reader: Reader): void {
    this.#readers.set(reader.subscription, reader);
    for (const source of reader.cursor.sources) {
      if (isTopic(source)) this.#ofTopics.add(source, reader);
      else this.#ofQueues.getOrInsertComputed(source, () => new Set()).add(reader);
    }
  }

  #begin(reader: Reader, steps: Generator<number | 'wait', void>): void {
    this.#tasks.set(reader, steps);
    this.#ports.turns.add(this);
  }

  *#start(reader: Reader, request: SessionSubscribeRequest): Generator<number | 'wait', void> {
    const { cursor, subscription } = reader;
    const { session } = subscription;
    const ports = this.#ports;
    const start = request.options?.start ?? (request.options?.retroactive === true ? 'first' : 'next');
    const asked = typeof start === 'object' && 'offset' in start ? start : null;
    const locate = (): ResumePoint | null =>
      asked && ports.state.messages.streams.offsets.resumeAt(asked.offset, asked.origin);
    const mayBeBeyond = asked !== null && (locate()?.position ?? Infinity) > ports.state.applied + 1;
    const isInDoubt = mayBeBeyond || (asked?.origin !== undefined && locate()?.isCertain === false);
    if ((isInDoubt || !ports.state.messages.streams.isEnabled) && ports.sequence.epoch !== 0) {
      // The reader's offset seems unknown, or streams seem disabled, but this node's state may be behind: the master
      // with which it has caught up may be deposed, or new. Once an empty command has gone through the log, the state
      // is current.
      const number = ports.sequence.settle([], [], false);
      while ((ports.state.sequences.get(ports.options.node)?.number ?? 0) < number) yield 'wait';
    }
    while (!ports.state.messages.streams.isEnabled) yield 'wait';
    const refusal = isBoundToHiddenTopic(ports, session, request.destination)
      ? streamRefusal('forbidden', request.destination, 'it is bound to a topic that the user may not read')
      : this.#refusalOf(cursor);
    if (refusal !== null) {
      this.remove(subscription);
      return session.reply(request.token, refusal, this.#effects);
    }
    const point = locate();
    if (asked === null) yield* cursor.seek(start, false);
    // The client's offset is unknown here, or beyond the end of the log. The comparison has no `+ 1`, because the empty
    // command above has added a position that the client cannot have seen.
    else if (point === null || (mayBeBeyond && point.position > ports.state.applied)) yield* cursor.seek('first', true);
    else yield* cursor.seek({ offset: point.position }, !point.isCertain);
    reader.isStarted = true;
    const origin = ports.state.messages.streams.offsets.currentOrigin;
    session.reply(request.token, null, this.#effects, {
      start: { offset: cursor.offset, isGap: cursor.isGap, origin },
    });
  }

  #refusalOf(
    { sources }: StreamCursor,
    options = this.#ports.options,
    isDeclared = (queue: string): boolean => this.#ports.state.messages.streams.isDeclared(queue),
  ): Refusal | null {
    for (const source of sources) {
      if (isTopic(source)) {
        const pattern = hasWildcard(source) ? DestinationPattern.parse(source) : undefined;
        const isRetained =
          retainsMessages(options.policyOf(source)) || options.retainedTopics().some((one) => pattern?.overlaps(one));
        if (!isRetained || !isNamedTopic(source) || isAdvisoryTopic(source))
          return streamRefusal(
            'not-found',
            source,
            'the topic retains nothing: x-stream-offset needs retainFor in its policy',
          );
      } else if (isDurableQueue(source) && !isDeclared(source))
        return streamRefusal('unsupported', source, 'a durable subscription has no offsets: leave out x-stream-offset');
      else if (!isDeclared(source))
        return streamRefusal('not-found', source, 'the queue is no stream: x-stream-offset needs x-queue-type:stream');
    }
    return null;
  }

  /**
   * Ends the readers of a queue that has stopped being a stream, and the consumers of a queue that has become a stream.
   * Both would wait for ever.
   */
  #checkChanged(): void {
    const changed = this.#changed;
    this.#changed = new Set();
    for (const queue of changed ?? [])
      for (const { cursor } of this.#readersByAlias(queue)) cursor.handleAliasChanged();
    const readers =
      changed === null ? this.#readers.values() : [...changed].flatMap((one) => [...this.#readersOf(one)]);
    const isStream = (queue: string): boolean => this.isStream(queue);
    const hasNewStream = changed === null || [...changed].some(isStream);
    const broken = this.#findBroken(readers, (cursor) => this.#refusalOf(cursor), hasNewStream ? isStream : null);
    for (const [session, message] of broken) this.onBroken(session, message, this.#effects);
  }

  /** The sessions that these policies would end, each with the message of its ERROR. */
  endedBy(policies: Partial<BrokerOptions>): Iterable<readonly [SessionId, string]> {
    const options = { ...this.#ports.options, ...policies };
    const isStream = (queue: string): boolean =>
      staysStream(options, queue, this.#ports.state.declarations.streamOf(queue));
    return this.#findBroken(this.#readers.values(), (cursor) => this.#refusalOf(cursor, options, isStream), isStream);
  }

  /** `isStream` null: no queue has become a stream. */
  *#findBroken(
    readers: Iterable<Reader>,
    refusalOf: (cursor: StreamCursor) => Refusal | null,
    isStream: ((queue: string) => boolean) | null,
  ): Generator<readonly [SessionId, string], void> {
    for (const { cursor, subscription, request, isStarted } of readers) {
      if (request === null || !isStarted || refusalOf(cursor) === null) continue;
      const message = `${request.destination} is no stream any more: it was deleted, or its policy has changed`;
      yield [subscription.session.id, message];
    }
    for (const { session, destination, parent } of isStream === null ? [] : this.#ports.consumers.openOf(isStream)) {
      if (parent !== null && !parent.names.has(destination)) continue;
      yield [session.id, `${destination} has become a stream: subscribe again to read it`];
    }
  }
}

function* awaitDeclaration(alias: AliasStream): Generator<'wait', void> {
  while (alias.isUndeclared) yield 'wait';
}
