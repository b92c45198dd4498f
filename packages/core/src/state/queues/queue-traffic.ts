import { destroyingReasons } from '../../model/queue-account.ts';
import type { LeaveReason } from '../../model/queue-account.ts';
import { DeliveryFailures } from './delivery-failures.ts';
import type { RecentFailures } from './delivery-failures.ts';

/** Length of a measuring interval. */
const spanMs = 5000;

/**
 * The current measuring interval of all queues in a state. Queues count without reading a clock; the owner of the clock
 * updates the time.
 */
export class TrafficTime {
  /** Number of the interval since an arbitrary start. */
  span = 0;
  /** Elapsed part of the interval, from 0 to 1. */
  elapsedPart = 0;
  /** False while the node replays its log or catches up: those messages are not traffic. */
  isCounting = false;

  /** `nowMs`: by a monotonic clock. */
  update(nowMs: number): void {
    this.span = Math.floor(nowMs / spanMs);
    this.elapsedPart = (nowMs % spanMs) / spanMs;
  }
}

/** Messages per second, over the last five seconds. */
export interface TrafficRates {
  readonly inPerSecond: number;
  /** For any reason. */
  readonly outPerSecond: number;
  /** The part of `outPerSecond` that consumers or links have taken. */
  readonly consumedPerSecond: number;
  /** The part for one of the `destroyingReasons`. */
  readonly destroyedPerSecond: number;
}

/** Counts one kind of message, in total and in the last two intervals. */
export class Meter {
  total = 0;
  /** The interval to which `#current` belongs. */
  #span = 0;
  #current = 0;
  #previous = 0;

  count({ span }: TrafficTime): void {
    if (this.#span !== span) this.#startInterval(span);
    this.total++;
    this.#current++;
  }

  /** Adds the counts of another meter. */
  add(other: Meter, { span }: TrafficTime): void {
    for (const meter of [this, other]) if (meter.#span !== span) meter.#startInterval(span);
    this.total += other.total;
    this.#current += other.#current;
    this.#previous += other.#previous;
  }

  /** The count of the last five seconds, with the part of the previous interval that lies within them. */
  recent({ span, elapsedPart }: TrafficTime): number {
    if (this.#span !== span) this.#startInterval(span);
    return this.#current + this.#previous * (1 - elapsedPart);
  }

  /** Messages per second over the last five seconds. */
  rate(time: TrafficTime): number {
    return perSecond(this.recent(time));
  }

  #startInterval(span: number): void {
    this.#previous = span === this.#span + 1 ? this.#current : 0;
    this.#current = 0;
    this.#span = span;
  }
}

/**
 * Counts the messages that this process adds to a queue and removes from it. Not part of the replicated state: replicas
 * differ in it.
 */
export class QueueTraffic {
  readonly #time: TrafficTime;
  /** Each is null until its first message, because there can be very many queues. */
  #added: Meter | null = null;
  #consumed: Meter | null = null;
  #moved: Meter | null = null;
  #destroyed: Meter | null = null;
  #failures: DeliveryFailures | null = null;

  constructor(time: TrafficTime) {
    this.#time = time;
  }

  countAdded(): void {
    if (this.#time.isCounting) (this.#added ??= new Meter()).count(this.#time);
  }

  /** `reason` null: a link takes the message. */
  countRemoved(reason: LeaveReason | null): void {
    if (this.#time.isCounting) this.#meterOf(reason).count(this.#time);
  }

  countFailed(deliveries: number, nowMs: number): void {
    (this.#failures ??= new DeliveryFailures()).count(deliveries, this.#consumed?.total ?? 0, nowMs);
  }

  /** See `DeliveryFailures.noteRetry`. */
  noteRetry(dueMs: number): void {
    (this.#failures ??= new DeliveryFailures()).noteRetry(dueMs);
  }

  get failedDeliveries(): number {
    return this.#failures?.total ?? 0;
  }

  recentFailures(hasMessages: boolean, nowMs: number): RecentFailures | null {
    return this.#failures?.describe(this.#consumed?.total ?? 0, hasMessages, nowMs) ?? null;
  }

  /**
   * Counts since this object exists. `removed` includes `moved`, which are in another queue now or superseded, and
   * `destroyed`.
   */
  get totals(): Readonly<Record<'added' | 'removed' | 'moved' | 'destroyed', number>> {
    const [moved, destroyed] = [this.#moved?.total ?? 0, this.#destroyed?.total ?? 0];
    const removed = (this.#consumed?.total ?? 0) + moved + destroyed;
    return { added: this.#added?.total ?? 0, removed, moved, destroyed };
  }

  get rates(): Required<TrafficRates> {
    const time = this.#time;
    const [consumed, destroyed] = [this.#consumed?.recent(time) ?? 0, this.#destroyed?.recent(time) ?? 0];
    return {
      inPerSecond: perSecond(this.#added?.recent(time) ?? 0),
      outPerSecond: perSecond(consumed + destroyed + (this.#moved?.recent(time) ?? 0)),
      consumedPerSecond: perSecond(consumed),
      destroyedPerSecond: perSecond(destroyed),
    };
  }

  #meterOf(reason: LeaveReason | null): Meter {
    if (reason === 'deadLettered' || reason === 'moved' || reason === 'outdated') return (this.#moved ??= new Meter());
    const isDestroyed = reason !== 'acknowledged' && reason !== null && destroyingReasons.includes(reason);
    return isDestroyed ? (this.#destroyed ??= new Meter()) : (this.#consumed ??= new Meter());
  }
}

/** Rounds to a tenth. */
function perSecond(count: number): number {
  return Math.round((count * 10_000) / spanMs) / 10;
}
