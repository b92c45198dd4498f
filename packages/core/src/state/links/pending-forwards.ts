import { addAmount, subtractAmount } from '../../model/destinations/queue-amounts.ts';
import type { QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import { hostOf } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { ForwardingTarget } from '../../links/forwarded-message.ts';
import type { CostAccount } from '../limits/cost-account.ts';

/** A message for a topic or a remote temporary destination that other brokers have not received yet. Immutable. */
export interface PendingForward {
  readonly topic: string;
  /** Log position of its record. */
  readonly position: LogPosition;
  /** Header block and body together, in bytes. */
  readonly size: number;
  /** The broker that has numbered the message: `ForwardedMessage.origin`. */
  readonly origin: string;
  /** Brokers that have forwarded it; empty: it was published here. */
  readonly path: readonly string[];
  /** When it arrived by a link; 0: it was published here. */
  readonly arrivedMs: number;
  readonly to: readonly ForwardingTarget[];
  /** See `TopicForward`. Only `LinkChanges` has it, and the state does not. */
  readonly isOversized?: boolean;
}

/** The messages that other brokers have not received yet, by log position. Counts them for each broker. */
export class PendingForwards {
  readonly #byPosition = new Map<number, PendingForward>();
  readonly #amounts = new Map<string, QueueAmounts>();
  readonly #costs: CostAccount;

  constructor(costs: CostAccount) {
    this.#costs = costs;
  }

  get size(): number {
    return this.#byPosition.size;
  }

  get(position: number): PendingForward | undefined {
    return this.#byPosition.get(position);
  }

  /** Adds a message, or replaces the one at its position. */
  set(forward: PendingForward): void {
    const { position, size, to } = forward;
    this.#subtract(this.#byPosition.get(position));
    this.#byPosition.set(position, forward);
    this.#costs.addUnqueued(forward.topic, 1, size);
    const host = hostOf(forward.topic);
    const amounts: QueueAmounts = this.#amounts.get(host) ?? new Map();
    this.#amounts.set(host, amounts);
    for (const [broker] of to) addAmount(amounts, broker, 1, size);
  }

  delete(position: number): void {
    this.#subtract(this.#byPosition.get(position));
    this.#byPosition.delete(position);
  }

  /** Nearly always the oldest message comes first. The iterator stays valid while messages are added and deleted. */
  values(): IterableIterator<PendingForward> {
    return this.#byPosition.values();
  }

  /** The messages that wait for each broker, by virtual host. */
  get amountsByHost(): ReadonlyMap<string, QueueAmounts> {
    return this.#amounts;
  }

  #subtract(forward: PendingForward | undefined): void {
    if (forward === undefined) return;
    this.#costs.addUnqueued(forward.topic, -1, forward.size);
    const amounts = this.#amounts.get(hostOf(forward.topic))!;
    for (const [broker] of forward.to) subtractAmount(amounts, broker, forward.size);
  }
}
