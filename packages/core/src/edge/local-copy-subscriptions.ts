import type { TurnBudget, TurnList } from '@lockstep/kernel';
import type { BrokerEffect, StoredDelivery } from '../model/effects.ts';
import { LocalCopySubscription } from './local-copy-subscription.ts';
import type { CopyRequest } from './local-copy-subscription.ts';
import type { NodeOutbox } from './node-outbox.ts';
import type { QueueSubscription } from './queue-subscription.ts';
import type { EdgeSession } from './edge-session.ts';

/**
 * The local copy subscriptions of this node's sessions. Each starts once the node has applied everything that the master
 * had applied when it was requested. So a client that has the receipt of a SEND finds that message on any node.
 */
export class LocalCopySubscriptions {
  readonly #outbox: NodeOutbox;
  readonly #byKey = new Map<number, LocalCopySubscription>();
  /** Subscriptions waiting for the master's `synced` message, ordered by key. */
  #unsynced: LocalCopySubscription[] = [];
  /** Callbacks that wait for the master's `synced` message, ordered by key. */
  #waiting: { readonly key: number; readonly callback: (effects: BrokerEffect[]) => void }[] = [];
  #awake: LocalCopySubscription[] = [];
  #lastKey = 0;
  readonly #turns: TurnList<BrokerEffect[]>;
  readonly #budget: TurnBudget;

  constructor(outbox: NodeOutbox, turns: TurnList<BrokerEffect[]>, budget: TurnBudget) {
    this.#turns = turns;
    this.#budget = budget;
    this.#outbox = outbox;
  }

  /** `token` belongs to the request that is answered when the subscription starts. */
  add(session: EdgeSession, token: number | null, request: CopyRequest): LocalCopySubscription {
    const subscription = new LocalCopySubscription(++this.#lastKey, session, token, request);
    this.#byKey.set(subscription.key, subscription);
    this.#unsynced.push(subscription);
    this.#outbox.send({ type: 'sync', number: subscription.key });
    return subscription;
  }

  /** Answers the consumer's request once the node has applied everything that the master has applied by now. */
  answerWhenSynced(consumer: QueueSubscription): void {
    const { session, token } = consumer;
    if (token === null) return;
    consumer.token = null;
    this.whenSynced((effects) => {
      if (!session.hasEnded) effects.push({ type: 'reply', session: session.id, token, refusal: null });
    });
  }

  /** Calls back once the master has handled this node's messages so far, and the node has applied as much as it. */
  whenSynced(callback: (effects: BrokerEffect[]) => void): void {
    const key = ++this.#lastKey;
    this.#waiting.push({ key, callback });
    this.#outbox.send({ type: 'sync', number: key });
  }

  remove(subscription: LocalCopySubscription): void {
    subscription.isGone = true;
    this.#byKey.delete(subscription.key);
  }

  clear(): void {
    for (const subscription of this.#byKey.values()) subscription.isGone = true;
    this.#byKey.clear();
    this.#unsynced = [];
    this.#waiting = [];
  }

  /** The node has caught up for all subscriptions and requests with keys up to `number`. */
  handleSynced(number: number, effects: BrokerEffect[]): void {
    while (this.#waiting.length > 0 && this.#waiting[0]!.key <= number) this.#waiting.shift()!.callback(effects);
    while (this.#unsynced.length > 0 && this.#unsynced[0]!.key <= number) {
      const subscription = this.#unsynced.shift()!;
      const { session, token } = subscription;
      if (token !== null && !session.hasEnded)
        effects.push({ type: 'reply', session: session.id, token, refusal: null });
      subscription.token = null;
      if (!subscription.isGone) this.#wake(subscription);
    }
  }

  /** Returns the window space of these deliveries. */
  settle(subscription: LocalCopySubscription, tags: readonly number[]): void {
    for (const tag of tags) subscription.settle(tag);
    if (subscription.token === null) this.#wake(subscription);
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
  skip({ consumer, tag }: StoredDelivery): void {
    const subscription = this.#byKey.get(consumer);
    if (subscription !== undefined) this.settle(subscription, [tag]);
  }

  /** Fills the windows of all waiting subscriptions until the turn's share is spent. */
  flush(effects: BrokerEffect[]): void {
    const share = this.#budget;
    const subscriptions = this.#awake;
    this.#awake = [];
    for (const [i, subscription] of subscriptions.entries()) {
      if (share.isSpent) {
        this.#awake = [...subscriptions.slice(i), ...this.#awake];
        return;
      }
      subscription.isAwake = false;
      if (!subscription.isGone && !subscription.dispatch(effects, share)) this.#wake(subscription);
    }
  }

  #wake(subscription: LocalCopySubscription): void {
    if (subscription.isAwake) return;
    subscription.isAwake = true;
    this.#awake.push(subscription);
    this.#turns.add(this);
  }

  get hasWork(): boolean {
    return this.#awake.length > 0;
  }
}
