import type { TurnBudget } from '@lockstep/kernel';
import { PrefetchWindow } from '../../model/prefetch-window.ts';
import type { WindowFreeze } from '../../model/prefetch-window.ts';
import type { BrokerEffect, MessageReference, StoredDelivery } from '../../model/effects.ts';
import type { MessageFilter } from '../../model/message-filter.ts';
import { readMessage } from '../../model/read-message.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';

/** `StoredDelivery.attachment` of deliveries that come from the node's own state and not from a master. */
export const localAttachment = 0;

/** Steps of this cost take as long as one delivery. */
const deliveryCost = 20;

/** A message in the node's own state, with the values that its client receives. */
export interface CopiedMessage extends MessageReference {
  /** Header block and body together, in bytes. */
  readonly size: number;
  readonly priority: number;
  /** 0: the message never expires. */
  readonly expiresAtMs: number;
  readonly redelivered: boolean;
  readonly deliveryCount: number;
}

/** What has become of a delivery. `skipped`: the message is gone, or the selector does not match it. */
export type CopyOutcome = 'delivered' | 'skipped' | 'unreadable';

/** Source of the messages for a local copy subscription. It reads the node's current state at each call. */
export interface CopySource {
  /**
   * A number: the cost of a step that has found no message yet (`Steps`). Null: there are no more messages.
   * `wait`: more may come, and the source's owner then wakes the subscription.
   */
  next(): CopiedMessage | number | 'wait' | null;
  /** True if the message is still stored. */
  has(message: CopiedMessage): boolean;
  /** False if the record shows that the message is not for this subscription. */
  selects?(delivery: StoredDelivery, record: Uint8Array): boolean;
  /** Learns the outcome of each delivery, in order. */
  pass?(delivery: StoredDelivery, outcome: CopyOutcome): void;
}

interface CopyRequest {
  readonly subscription: number;
  readonly prefetchMessages: number;
  readonly prefetchBytes: number;
  /** Null: all messages match. */
  readonly filter: MessageFilter | null;
  readonly source: CopySource;
  /** Called after the last message was delivered. The callback appends its own effects. */
  readonly onEnded: (effects: BrokerEffect[]) => void;
}

/**
 * A subscription, or the first phase of one, that receives copies of messages in the node's own state. No master is
 * involved, the messages stay in their queues, and other consumers are not affected. The window bounds the
 * unacknowledged and unwritten messages, and so their memory.
 */
export class LocalCopySubscription {
  readonly kind = 'local-copy';
  /** It cannot pull. */
  readonly pulls = null;
  readonly key: number;
  readonly session: EdgeSession;
  readonly subscription: number;
  readonly #request: CopyRequest;
  readonly #window: PrefetchWindow;
  /** Sizes of delivered, unsettled messages, by tag. */
  readonly #unsettled = new Map<number, number>();
  #lastTag = 0;
  /** The message to deliver as soon as the window has room. */
  #next: CopiedMessage | null = null;
  #isEnded = false;
  /** True once the node has caught up with the master, so that deliveries may begin. */
  isStarted = false;
  /** True while the subscription is in the list that `LocalCopySubscriptions.flush` serves. */
  isAwake = false;
  isGone = false;

  constructor(key: number, session: EdgeSession, request: CopyRequest, freeze: WindowFreeze) {
    this.key = key;
    this.session = session;
    this.subscription = request.subscription;
    this.#request = request;
    this.#window = new PrefetchWindow(request.prefetchMessages, request.prefetchBytes, freeze);
  }

  /** Delivers messages until the window is full. False: the turn's share of deliveries was spent before that. */
  dispatch(effects: BrokerEffect[], share: TurnBudget): boolean {
    const { source, onEnded } = this.#request;
    if (this.#next !== null && !source.has(this.#next)) this.#next = null;
    while (!this.#isEnded) {
      if (share.isSpent) return false;
      // The end is reported even if the client has not settled any message yet.
      const message = this.#next ?? source.next();
      if (message === 'wait') break;
      if (typeof message === 'number') {
        share.spend(message / deliveryCost);
        continue;
      }
      this.#next = message;
      if (message === null) {
        this.#isEnded = true;
        onEnded(effects);
        break;
      }
      if (!this.#window.hasCapacity) break;
      share.spend();
      this.#next = null;
      const tag = ++this.#lastTag;
      this.#window.add(message.size);
      this.#unsettled.set(tag, message.size);
      effects.push(this.#toDelivery(message, tag));
    }
    return true;
  }

  #toDelivery(message: CopiedMessage, tag: number): StoredDelivery {
    const { position, destination, deadLetter, size, priority, expiresAtMs, redelivered, deliveryCount } = message;
    const { key: consumer, session, subscription } = this;
    return {
      type: 'deliverStored',
      session: session.id,
      subscription,
      tag,
      consumer,
      attachment: localAttachment,
      position,
      destination,
      size,
      priority,
      deadLetter,
      key: message.key,
      expiresAtMs,
      redelivered,
      deliveryCount,
      isGap: undefined,
      offset: undefined,
    };
  }

  /** Delivered, unsettled messages. */
  get unsettled(): number {
    return this.#window.messages;
  }

  /** The queue of the message that waits for room in the window; null: none waits. */
  get waitingIn(): string | null {
    return this.#next?.destination ?? null;
  }

  get deliveries(): number {
    return this.#lastTag;
  }

  /** The record of that delivery cannot be read. */
  handleUnreadable(delivery: StoredDelivery): void {
    this.#request.source.pass?.(delivery, 'unreadable');
  }

  /**
   * Called right before the message is written to the client. False: the message does not match the filter or was
   * removed.
   */
  isDeliverable(delivery: StoredDelivery, record: Uint8Array): boolean {
    const { source, filter } = this.#request;
    const { redelivered, deliveryCount } = delivery;
    const isThere = !this.isGone && source.has(delivery) && (source.selects?.(delivery, record) ?? true);
    const isSelected = isThere && (filter?.matches(readMessage(record, delivery), redelivered, deliveryCount) ?? true);
    source.pass?.(delivery, isSelected ? 'delivered' : 'skipped');
    return isSelected;
  }

  /** See `PrefetchWindow.keep`. Unknown or settled tags have no effect. */
  keep(tag: number): void {
    const size = this.#unsettled.get(tag);
    if (size !== undefined) this.#window.keep(tag, size);
  }

  /** Returns the window space of that delivery. Unknown or settled tags have no effect. */
  settle(tag: number): void {
    const size = this.#unsettled.get(tag);
    if (size === undefined) return;
    this.#unsettled.delete(tag);
    this.#window.endKeep(tag);
    this.#window.remove(size);
  }
}
