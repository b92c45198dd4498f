// A subscription to a pattern or a list of queues has one consumer for each queue, but only one prefetch window. This
// module lets those consumers share the window in turns, so that one long queue cannot keep it full.
//
// For example, a subscription with a prefetch of 2 reads the queues A, B and C, which all have messages:
//
//   event                 window   waiting   called
//   A delivers twice      full     A B C
//   the client sends ACK  1 free   B C       A        `resumeWaiting` wakes the queue A
//   A delivers            full     B C A
//   the client sends ACK  1 free   C A       B
//
// Each consumer's `window` is a `WindowPart`, which counts its own messages and passes each change on to the
// subscription's `SharedPrefetchWindow`. `PullPart` and `PullWindow` are the same pair for a subscription that pulls.
// The dispatcher has one `SharedPrefetchWindows`, which creates them all.

import { assert } from '@lockstep/kernel';
import type { ConsumerRequest } from '../../protocol/messages.ts';
import type { AckTimeout } from './ack-timeout.ts';
import type { Consumer, ConsumerNode, OpenGrant } from './consumer.ts';
import type { DispatchConsumer } from './queue-dispatch.ts';
import { PrefetchWindow } from '../../model/prefetch-window.ts';
import type { WindowFreeze } from '../../model/prefetch-window.ts';

/** The `SharedPrefetchWindows`, as one window sees them. */
interface WindowOwner {
  /** The window has capacity, and consumers wait for it. */
  onCapacity(window: SharedPrefetchWindow): void;
  /** The last consumer of the window is gone. */
  onEnded(window: SharedPrefetchWindow): void;
}

/** The prefetch window that several consumers of one subscription share. */
export class SharedPrefetchWindow extends PrefetchWindow {
  /**
   * The consumers that the window has turned away; the first has waited longest. Invariant: while any waits, only
   * `#called` is admitted, so nobody jumps the line.
   */
  readonly #waiting = new Set<DispatchConsumer>();
  /**
   * An iterator that stays before the first waiting consumer. A new iterator would have to skip the places of all
   * removed consumers.
   */
  readonly #nextWaiting = this.#waiting.values();
  readonly #owner: WindowOwner;
  /** The consumer that was taken from `#waiting` last, until the next delivery. */
  #called: DispatchConsumer | null = null;
  /** The number of consumers that share the window, plus the open grant of a `PullWindow`. At 0, the window ends. */
  #users = 0;
  /**
   * The timeouts of the window's consumers, by duration. The durations can differ, because each queue has its own
   * policy.
   */
  readonly ackTimeouts: Map<number, AckTimeout<Consumer>> = new Map();

  constructor(messagesMax: number, bytesMax: number, freeze: WindowFreeze | undefined, owner: WindowOwner) {
    super(messagesMax, bytesMax, freeze);
    this.#owner = owner;
  }

  /** Returns the window of a new consumer of the subscription. */
  partOf(consumer: DispatchConsumer, { prefetchMessages, prefetchBytes }: ConsumerRequest): PrefetchWindow {
    this.retain();
    return new WindowPart(this, consumer, prefetchMessages, prefetchBytes);
  }

  /** Removes the part of a consumer that is gone. */
  leave(consumer: DispatchConsumer): void {
    this.#waiting.delete(consumer);
    this.release();
  }

  /** Gives the consumer its place in the line before it asks for one. */
  protected enlist(consumer: DispatchConsumer): void {
    this.#waiting.add(consumer);
  }

  protected retain(): void {
    this.#users++;
  }

  protected release(): void {
    if (--this.#users === 0) this.#owner.onEnded(this);
  }

  override widen(messages: number, bytes: number): void {
    super.widen(messages, bytes);
    this.wakeWaiting();
  }

  /** Has `resumeWaiting` look at this window. That method checks whether the window really has room. */
  protected wakeWaiting(): void {
    if (this.#waiting.size > 0) this.#owner.onCapacity(this);
  }

  override remove(bytes: number, messages: number = 1): void {
    super.remove(bytes, messages);
    if (this.#waiting.size > 0) this.#owner.onCapacity(this);
  }

  /**
   * Returns whether the consumer may receive a message. If not, the consumer joins the waiting ones, and
   * `takeNextWaiting` returns it when the window has capacity and the consumer is first in line.
   */
  admitsConsumer(consumer: DispatchConsumer): boolean {
    const { hasCapacity } = this;
    if (hasCapacity && (this.#waiting.size === 0 || this.#called === consumer)) return true;
    this.#waiting.add(consumer);
    // There is room, but others were first. `resumeWaiting` must call them, or the room would stay unused.
    if (hasCapacity) this.#owner.onCapacity(this);
    return false;
  }

  override add(bytes: number): void {
    super.add(bytes);
    this.#called = null;
  }

  /** Removes and returns the next waiting consumer, if there is capacity for it. */
  takeNextWaiting(): DispatchConsumer | undefined {
    if (!this.hasCapacity || this.#waiting.size === 0) return undefined;
    const next = this.#nextWaiting.next().value!;
    this.#waiting.delete(next);
    this.#called = next;
    return next;
  }
}

/**
 * The window of a pulling subscription. It has room while its node has given a grant, however many messages it holds.
 *
 * Its queues are first asked in the order in which the node has added their consumers (`PullTurns`). So the first
 * message waits for their registrations, or a queue that has one for another client's sake would always win.
 */
export class PullWindow extends SharedPrefetchWindow {
  /** See `ConsumerRequest.pull`. */
  readonly key: number;
  readonly consumers: Set<DispatchConsumer> = new Set();
  grant: OpenGrant | null = null;
  /** Null once the subscription has had a message. */
  #registering: Set<Consumer> | null = new Set();

  constructor(key: number, freeze: WindowFreeze | undefined, owner: WindowOwner) {
    super(Infinity, Infinity, freeze, owner);
    this.key = key;
  }

  override get hasCapacity(): boolean {
    return this.grant !== null && !this.#registering?.size && super.hasCapacity;
  }

  noteRegistering(consumer: Consumer, isRegistering: boolean): void {
    if (isRegistering) this.#registering?.add(consumer);
    else if (this.#registering?.delete(consumer) === true) this.wakeWaiting();
  }

  override add(bytes: number): void {
    super.add(bytes);
    this.#registering = null;
  }

  /**
   * True if its node is short of memory, and the window holds too many messages for that. The limits of a pull window
   * are infinite, so only such a freeze or a pause for a suspected job can take its capacity.
   */
  get isFrozen(): boolean {
    return this.pausedFor === null && !super.hasCapacity;
  }

  override partOf(consumer: DispatchConsumer, { prefetchBytes }: ConsumerRequest): PrefetchWindow {
    this.retain();
    this.consumers.add(consumer);
    this.enlist(consumer);
    consumer.pull = this;
    // The part holds nothing yet, so it begins with room for one message.
    return new PullPart(this, consumer, 1, prefetchBytes);
  }

  override leave(consumer: DispatchConsumer): void {
    this.consumers.delete(consumer);
    this.noteRegistering(consumer, false);
    super.leave(consumer);
  }

  /** The grant counts as a user, so that the window lasts even while the subscription has no consumer. */
  openGrant(grant: OpenGrant): void {
    this.grant = grant;
    this.retain();
    this.wakeWaiting();
  }

  endGrant(): void {
    this.grant = null;
    this.release();
  }
}

/**
 * One consumer's part of a shared window. The part counts that consumer's messages; the capacity is that of the whole
 * window. Invariant: the shared window counts the sum of its open parts.
 */
class WindowPart extends PrefetchWindow {
  readonly sharedWindow: SharedPrefetchWindow;
  readonly #consumer: DispatchConsumer;
  /** The consumer is gone, and its messages no longer count in the shared window. */
  #isClosed = false;

  constructor(sharedWindow: SharedPrefetchWindow, consumer: DispatchConsumer, messagesMax: number, bytesMax: number) {
    super(messagesMax, bytesMax);
    this.sharedWindow = sharedWindow;
    this.#consumer = consumer;
  }

  override get hasCapacity(): boolean {
    return this.sharedWindow.hasCapacity;
  }

  override admits(): boolean {
    return this.sharedWindow.admitsConsumer(this.#consumer);
  }

  override add(bytes: number): void {
    super.add(bytes);
    if (!this.#isClosed) this.sharedWindow.add(bytes);
  }

  override remove(bytes: number, messages: number = 1): void {
    super.remove(bytes, messages);
    if (!this.#isClosed) this.sharedWindow.remove(bytes, messages);
  }

  override widen(messages: number, bytes: number): void {
    super.widen(messages, bytes);
    if (!this.#isClosed) this.sharedWindow.widen(messages, bytes);
  }

  override get pausedFor(): number | null {
    return this.sharedWindow.pausedFor;
  }

  override pause(position: number): void {
    this.sharedWindow.pause(position);
  }

  override resume(): void {
    this.sharedWindow.resume();
  }

  override close(): void {
    if (this.#isClosed) return;
    // Each kept message has widened the shared window, which must get its size back while this part is still open.
    for (const position of this.kept?.keys() ?? []) this.endKeep(position);
    this.#isClosed = true;
    this.sharedWindow.remove(this.bytes, this.messages);
    this.sharedWindow.leave(this.#consumer);
  }
}

/** A part of a `PullWindow`. Links and limits see a window that is one message wider than what it holds. */
class PullPart extends WindowPart {
  override add(bytes: number): void {
    super.add(bytes);
    this.messagesMax++;
    this.bytesMax += bytes;
  }

  override remove(bytes: number, messages: number = 1): void {
    super.remove(bytes, messages);
    this.messagesMax -= messages;
    this.bytesMax -= bytes;
  }
}

/** Creates the prefetch window of each new consumer, and wakes the queues that wait for a shared one. */
export class SharedPrefetchWindows {
  /** By node, and by the number that the node has given the subscription (`ConsumerRequest.window`, or `pull` negated). */
  readonly #byReceiver = new Map<ConsumerNode, Map<number, SharedPrefetchWindow>>();
  /** Windows with capacity for which consumers wait. */
  readonly #available = new Set<SharedPrefetchWindow>();

  /** Returns the window for a consumer that is being created. With the number 0, it gets a window of its own. */
  windowOf(consumer: DispatchConsumer, request: ConsumerRequest): PrefetchWindow {
    const { window: windowNumber, pull, prefetchMessages, prefetchBytes } = request;
    const { receiver } = consumer;
    if (pull !== undefined) return this.pullWindowOf(receiver, pull).partOf(consumer, request);
    if (windowNumber === 0) return new PrefetchWindow(prefetchMessages, prefetchBytes, receiver.freeze);
    const create = (owner: WindowOwner): SharedPrefetchWindow =>
      new SharedPrefetchWindow(prefetchMessages, prefetchBytes, receiver.freeze, owner);
    return this.#getOrCreate(receiver, windowNumber, create).partOf(consumer, request);
  }

  /** The caller must add a consumer or a grant to the window. */
  pullWindowOf(receiver: ConsumerNode, pull: number): PullWindow {
    return this.#getOrCreate(receiver, -pull, (owner) => new PullWindow(pull, receiver.freeze, owner)) as PullWindow;
  }

  #getOrCreate(
    receiver: ConsumerNode,
    windowNumber: number,
    create: (owner: WindowOwner) => SharedPrefetchWindow,
  ): SharedPrefetchWindow {
    const windows = this.#byReceiver.getOrInsertComputed(receiver, () => new Map());
    return windows.getOrInsertComputed(windowNumber, () =>
      create({
        onCapacity: (window) => this.#available.add(window),
        onEnded: (window) => this.#forget(receiver, windowNumber, window),
      }),
    );
  }

  /** The timeouts that the consumer shares with others; undefined: it has a window of its own. */
  ackTimeoutsOf({ window }: Consumer): SharedPrefetchWindow['ackTimeouts'] | undefined {
    return window instanceof WindowPart ? window.sharedWindow.ackTimeouts : undefined;
  }

  /** True if `resumeWaiting` has something to do. */
  get hasAvailable(): boolean {
    return this.#available.size > 0;
  }

  /**
   * For each window with room, calls the waiting consumers in order until one has a message in its queue. Only that
   * queue is woken, so the cost of a message does not depend on the number of queues. Returns whether any was woken.
   */
  resumeWaiting(): boolean {
    if (this.#available.size === 0) return false;
    let hasCalled = false;
    for (const window of this.#available) {
      let next = window.takeNextWaiting();
      for (; next !== undefined; next = window.takeNextWaiting()) {
        if (next.isGone) continue;
        next.dispatch.line.handleCapacity(next);
        if (next.dispatch.isAwake) break;
      }
      // The window is full, or nobody waits. Otherwise it stays listed, because the woken queue may leave room for the
      // next.
      if (next === undefined) this.#available.delete(window);
      else hasCalled = true;
    }
    return hasCalled;
  }

  /** For `Dispatcher.checkInvariants`: each shared window counts the messages of its consumers. */
  checkParts(consumers: Iterable<DispatchConsumer>): void {
    const held = new Map<SharedPrefetchWindow, number>();
    for (const { window } of consumers)
      if (window instanceof WindowPart)
        held.set(window.sharedWindow, (held.get(window.sharedWindow) ?? 0) + window.messages);
    for (const windows of this.#byReceiver.values())
      for (const window of windows.values())
        assert(
          (held.get(window) ?? 0) === window.messages,
          'a shared window does not count the messages of its consumers',
        );
  }

  #forget(receiver: ConsumerNode, windowNumber: number, window: SharedPrefetchWindow): void {
    this.#available.delete(window);
    const windows = this.#byReceiver.get(receiver);
    windows?.delete(windowNumber);
    if (windows?.size === 0) this.#byReceiver.delete(receiver);
  }
}
