import type { Cancel, Timers } from '../../time/timers.ts';
import type { ConnectionProgress } from './connection-progress.ts';

/**
 * A timer that fires this much too late shows that the process was suspended. The timeout then waits this long once
 * more, so that the acknowledgements which clients have sent meanwhile are read first.
 */
const suspensionMs = 500;

/** The part of a `Consumer` that its timeout needs. */
interface TimedConsumer {
  oldestDelivery(): number;
  wasReported(delivery: number): boolean;
}

export interface AckTimeoutPorts<T> {
  readonly timers: Timers;
  readonly monotonicMs: () => number;
  /** The consumer's oldest delivery is overdue. */
  onAckTimeout(consumer: T): void;
}

/**
 * The `ack-timeout` of one subscription, which has one consumer for each of its queues.
 *
 * Only the time of the subscription's oldest open delivery runs, because the later ones may still wait in the client's
 * buffer. For the same reason, the time does not run while the client works on older deliveries of other subscriptions
 * of its connection (`ConnectionProgress`).
 *
 * For example, the timeout is 30 s, and a client gets the deliveries 1 and 2 together. It acknowledges 1 after 20 s, so
 * 2 is overdue after 50 s. `OverdueDeliveries.returnOverdue` then decides what the client loses, and it sets `hangsOn`,
 * `stalled` and `keptThrough`.
 */
export class AckTimeout<T extends TimedConsumer> {
  readonly #ms: number;
  readonly #ports: AckTimeoutPorts<T>;
  /** Null: the other subscriptions of the connection do not delay this timeout. */
  readonly #connection: ConnectionProgress | null;
  /** The number of consumers that share this timeout. */
  consumers = 0;
  #cancelTimer: Cancel | null = null;
  /**
   * The consumer of each delivery, by delivery number, in order. A delivery that has ended without a settlement is
   * removed only when it has become the first entry of the map.
   */
  readonly deliveries: Map<number, T> = new Map();
  /**
   * The number of the oldest open delivery, or 0. `#startMs` is when the timeout of that delivery began to run, by the
   * monotonic clock.
   */
  #oldest = 0;
  #startMs = 0;
  /** The client has settled other deliveries than the oldest one since `#startMs`. */
  hasSettledOthers = false;
  /** The message at which the client has stalled. It is null again as soon as the client settles anything. */
  hangsOn: { readonly consumer: T; readonly position: number } | null = null;
  /** The consumers that have lost their messages since the client has stalled. */
  readonly stalled: Set<T> = new Set();
  /**
   * At an earlier timeout, the deliveries up to this number were not taken back, because no other consumer could have
   * taken their messages.
   */
  keptThrough = 0;

  constructor(ms: number, ports: AckTimeoutPorts<T>, connection: ConnectionProgress | null) {
    this.#ms = ms;
    this.#ports = ports;
    this.#connection = connection;
    connection?.timeouts.add(this);
  }

  /**
   * The number of the oldest open delivery. It is 0 while the subscription hangs, so that the timeouts of the
   * connection's other subscriptions run.
   */
  get deliveryInProgress(): number {
    return this.hangsOn === null ? this.#findOldest() : 0;
  }

  /** Finds the oldest open delivery. If that is another delivery than before, its timeout starts now. */
  watch(): void {
    const before = this.#oldest;
    this.#oldest = this.#findOldest();
    if (this.#oldest !== before) this.#restart();
    if (this.#oldest !== 0 && this.#cancelTimer === null) this.#startTimer(Math.max(1, this.#remainingMs));
  }

  /** Call it when the settlement of the delivery begins. */
  remove(consumer: T, delivery: number): void {
    // After a fail-over, a node reports its open deliveries one queue after the other, and not in the order in which
    // its client got them. The delivery that looks oldest may therefore have waited in the client's buffer behind the
    // one that is settled here, so its timeout starts again.
    if (consumer.wasReported(delivery) && this.deliveries.get(this.#oldest) !== consumer) this.#restart();
    this.deliveries.delete(delivery);
  }

  /**
   * The client has settled a delivery. `isLate`: a timeout had already taken that delivery back. The client was busy
   * with the lost message until now, so the timeout of the open deliveries starts again.
   */
  noteSettlement(isLate: boolean): void {
    if (isLate) this.#restart();
    else this.hasSettledOthers = true;
    this.hangsOn = null;
    this.watch();
  }

  /** One of the consumers is gone. The timer ends unless the subscription's other consumers hold messages. */
  noteLeaving(consumer: T): void {
    this.stalled.delete(consumer);
    if (--this.consumers === 0) this.#connection?.timeouts.delete(this);
    this.watch();
    if (this.#oldest !== 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }

  /**
   * Returns the number of the oldest open delivery; 0: there is none. It drops the ended deliveries before that one.
   */
  #findOldest(): number {
    if (this.deliveries.get(this.#oldest)?.oldestDelivery() === this.#oldest) return this.#oldest;
    for (const [delivery, consumer] of this.deliveries) {
      if (consumer.oldestDelivery() === delivery) return delivery;
      this.deliveries.delete(delivery);
    }
    return 0;
  }

  get #remainingMs(): number {
    return this.#startMs + this.#ms - this.#ports.monotonicMs();
  }

  #restart(): void {
    this.#startMs = this.#ports.monotonicMs();
    this.hasSettledOthers = false;
  }

  /** Also moves the start of the timeout on, if the client can have reached the oldest delivery only later. */
  #isOverdue(): boolean {
    const oldest = this.#oldest;
    if (oldest === 0 || this.#findOldest() !== oldest || this.#remainingMs > 0) return false;
    const connection = this.#connection;
    if (connection === null) return true;
    const reachedAtMs = connection.worksOnOlder(oldest) ? this.#ports.monotonicMs() : connection.reachedAtMs(oldest);
    this.#startMs = Math.max(this.#startMs, reachedAtMs);
    return this.#remainingMs <= 0;
  }

  #startTimer(ms: number, wasSuspended = false): void {
    const { timers, monotonicMs } = this.#ports;
    const dueMs = monotonicMs() + ms;
    this.#cancelTimer = timers.after(ms, () => {
      if (!wasSuspended && monotonicMs() - dueMs >= suspensionMs) return this.#startTimer(suspensionMs, true);
      if (this.#isOverdue()) {
        this.#ports.onAckTimeout(this.deliveries.get(this.#oldest)!);
        // The timeout may have left the oldest delivery open (see `keptThrough`), so its time starts again.
        this.#restart();
      }
      this.#cancelTimer = null;
      this.watch();
    });
  }
}
