import type { BrokerEffect, StoredDelivery } from '../../model/effects.ts';
import type { EdgeContext } from '../edge-context.ts';
import { LocalCopySubscription } from './local-copy-subscription.ts';
import type { CopySource } from './local-copy-subscription.ts';
import type { EdgeSession, SessionSubscribeRequest } from '../sessions/edge-session.ts';

/**
 * The local copy subscriptions of this node's sessions. Each starts once the node has applied everything that the master
 * had applied when it was requested. So a client that has the receipt of a SEND finds that message on any node.
 */
export class LocalCopySubscriptions {
  readonly #context: EdgeContext;
  readonly #byKey = new Map<number, LocalCopySubscription>();
  /** Callbacks that wait for the master's `synced` message, ordered by key. */
  #waiting: { readonly key: number; readonly callback: (effects: BrokerEffect[]) => void }[] = [];
  #awake: LocalCopySubscription[] = [];
  #lastKey = 0;
  /** Is told of each subscription that ends. */
  onRemoved: (subscription: LocalCopySubscription) => void = () => {};

  constructor(context: EdgeContext) {
    this.#context = context;
  }

  /**
   * `token` belongs to the request that is answered when the subscription starts. `onEnded` is called after the last
   * message was delivered.
   */
  add(
    session: EdgeSession,
    token: number | null,
    request: SessionSubscribeRequest,
    source: CopySource,
    onEnded: (effects: BrokerEffect[]) => void,
  ): LocalCopySubscription {
    const selector = request.attributes?.selector ?? '';
    const filter = selector === '' ? null : this.#context.options.filterOf(selector);
    const copying = { filter, source, onEnded, ...request };
    const subscription = new LocalCopySubscription(++this.#lastKey, session, copying, this.#context.freeze);
    this.#byKey.set(subscription.key, subscription);
    this.whenSynced((effects) => {
      session.reply(token, null, effects);
      subscription.isStarted = true;
      if (!subscription.isGone) this.wake(subscription);
    });
    return subscription;
  }

  /**
   * Calls back once the master has handled this node's messages so far, and this node has applied the log as far as the
   * master had by then.
   */
  whenSynced(callback: (effects: BrokerEffect[]) => void): void {
    const key = ++this.#lastKey;
    this.#waiting.push({ key, callback });
    this.#context.outbox.send({ type: 'sync', number: key });
  }

  remove(subscription: LocalCopySubscription): void {
    subscription.isGone = true;
    this.#byKey.delete(subscription.key);
    this.onRemoved(subscription);
  }

  clear(): void {
    for (const subscription of this.#byKey.values()) this.remove(subscription);
    this.#waiting = [];
  }

  /** The node has caught up for all callbacks with keys up to `number`. */
  handleSynced(number: number, effects: BrokerEffect[]): void {
    while (this.#waiting.length > 0 && this.#waiting[0]!.key <= number) this.#waiting.shift()!.callback(effects);
  }

  /** Returns the window space of these deliveries. */
  settle(subscription: LocalCopySubscription, tags: readonly number[]): void {
    for (const tag of tags) subscription.settle(tag);
    this.wake(subscription);
  }

  /** See `Edge.confirmDelivery`. */
  confirmDelivery(delivery: StoredDelivery, record: Uint8Array): boolean {
    const subscription = this.#byKey.get(delivery.consumer);
    if (subscription === undefined) return false;
    if (subscription.isDeliverable(delivery, record)) return true;
    this.settle(subscription, [delivery.tag]);
    return false;
  }

  /** Skips a message whose record can't be read. */
  skip(delivery: StoredDelivery): void {
    const subscription = this.#byKey.get(delivery.consumer);
    if (subscription === undefined) return;
    subscription.handleUnreadable(delivery);
    this.settle(subscription, [delivery.tag]);
  }

  /** Fills the windows of all waiting subscriptions until the turn's share is spent. */
  flush(effects: BrokerEffect[]): void {
    const share = this.#context.turnBudget;
    const subscriptions = this.#awake;
    this.#awake = [];
    for (const [i, subscription] of subscriptions.entries()) {
      if (share.isSpent) {
        this.#awake = [...subscriptions.slice(i), ...this.#awake];
        return;
      }
      subscription.isAwake = false;
      if (!subscription.isGone && !subscription.dispatch(effects, share)) this.wake(subscription);
    }
  }

  /** The subscription's source may have more messages. */
  wake(subscription: LocalCopySubscription): void {
    if (subscription.isAwake || !subscription.isStarted) return;
    subscription.isAwake = true;
    this.#awake.push(subscription);
    this.#context.turns.add(this);
  }

  wakeAll(): void {
    for (const subscription of this.#byKey.values()) this.wake(subscription);
  }

  get hasWork(): boolean {
    return this.#awake.length > 0;
  }
}
