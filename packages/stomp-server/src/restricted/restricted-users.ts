import type { Access, RestrictedLimits } from '@lockstep/core';
import { describeUser } from '@lockstep/kernel';
import type { Clock, Logger, Timer } from '@lockstep/kernel';

import type { Frame } from '../codec/index.ts';
import { FrameError } from '../session/frame-error.ts';
import type { OpenTransactions } from '../session/transactions/transaction.ts';
import { refuseClosedHeaders } from './open-headers.ts';

/** A user may be this far ahead of its rate. */
const burstMs = 1000;
/** An ACK counts as this fraction of a frame, because the number of ACKs depends on how much others send. */
const ackShare = 0.1;
const slowedWarning =
  'a restricted user is slowed to restricted.maxFramesPerSecond or maxBytesPerSecond: if it is a service, add its group to restricted.except';

/** The parts of `SessionContext` that count for the limits. */
interface CountedSession {
  readonly access: Access;
  readonly deliveries: { readonly count: number; readonly keptBytes: number };
  readonly temporary: { readonly created: number };
  readonly transactions: Pick<OpenTransactions, 'chargedBytes' | 'find'>;
  readonly events: { onWaitEnded?(): void };
}

/** What one user takes of this node. */
interface Usage {
  readonly sessions: Set<CountedSession>;
  /**
   * Each frame moves this time forward by its cost: at 100 frames per second, by 10 ms. The user must wait while this
   * time is more than `burstMs` in the future.
   */
  paidUntilMs: number;
}

/** Counts what each restricted user takes of this node, over all its connections and virtual hosts. */
export class RestrictedUsers {
  readonly #clock: Clock;
  readonly #log: Logger;
  /**
   * By user or address. An entry stays after the user's last connection has closed, until its `paidUntilMs` has passed.
   * A user therefore cannot escape the rate limit by reconnecting.
   */
  readonly #usage = new Map<string, Usage>();
  #sweepSize = 0;

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Admits a session whose access has these limits. Clients without a login count by their address. */
  enter(context: CountedSession, limits: RestrictedLimits, address: string): RestrictedSession | FrameError {
    const { user } = context.access;
    const key = user === null ? `address ${address}` : `user ${user}`;
    if (this.#usage.size > this.#sweepSize) this.#sweep();
    const usage = this.#usage.get(key) ?? { sessions: new Set(), paidUntilMs: -Infinity };
    if (usage.sessions.size >= limits.maxConnections)
      return exceeded('CONNECT', context.access, limits, 'maxConnections', 'connections');
    this.#usage.set(key, usage);
    const onSlowed = (): void => this.#log.warn(slowedWarning, { user, client: address });
    return new RestrictedSession(context, limits, usage, this.#clock, onSlowed);
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [key, { sessions, paidUntilMs }] of this.#usage)
      if (sessions.size === 0 && paidUntilMs <= nowMs) this.#usage.delete(key);
    this.#sweepSize = 2 * this.#usage.size;
  }
}

/** Holds one session of a restricted user to the open headers and to the user's limits. */
export class RestrictedSession {
  readonly #context: CountedSession;
  readonly #firstLimits: RestrictedLimits;
  readonly #usage: Usage;
  readonly #clock: Clock;
  readonly #onSlowed: () => void;
  #timer: Timer | null = null;

  constructor(context: CountedSession, limits: RestrictedLimits, usage: Usage, clock: Clock, onSlowed: () => void) {
    this.#context = context;
    this.#firstLimits = limits;
    this.#usage = usage;
    this.#clock = clock;
    this.#onSlowed = onSlowed;
    usage.sessions.add(context);
    this.#waitForRate();
  }

  /** Whether the next frame must wait for `SessionEvents.onWaitEnded`, because the user is ahead of its rate. */
  get isWaiting(): boolean {
    return this.#timer !== null;
  }

  /** Counts the frame for the rate, and returns the reason to refuse it or null. */
  admit(frame: Frame): FrameError | null {
    const { command, head, bodyLength } = frame;
    const { maxFramesPerSecond, maxBytesPerSecond } = this.#limits;
    const frames = command === 'ACK' ? ackShare : 1;
    const seconds = Math.max(frames / maxFramesPerSecond, (head.end - head.start + bodyLength) / maxBytesPerSecond);
    this.#usage.paidUntilMs = Math.max(this.#usage.paidUntilMs, this.#clock.monotonicMs()) + 1000 * seconds;
    this.#waitForRate();
    const grows = command !== 'COMMIT' && command !== 'ABORT' && frame.header('transaction') !== undefined;
    if (!grows || this.#sum(({ transactions }) => transactions.chargedBytes) < maxBytesPerSecond)
      return refuseClosedHeaders(frame);
    const { access, transactions } = this.#context;
    const own = transactions.find(command, frame.header('transaction')!);
    const refusal = exceeded(command, access, this.#limits, 'maxBytesPerSecond', 'bytes in open transactions');
    return refusal.with({ isTemporary: own instanceof FrameError || own.chargedBytes < maxBytesPerSecond });
  }

  refuseSubscription(command: string): FrameError | null {
    if (this.#sum(({ deliveries }) => deliveries.count) < this.#limits.maxSubscriptions) return null;
    return exceeded(command, this.#context.access, this.#limits, 'maxSubscriptions', 'subscriptions');
  }

  /** Pulled and kept messages lie outside the small windows of a restricted user, so they have a limit of their own. */
  refuseKeeping(command: string): FrameError | null {
    if (this.#sum(({ deliveries }) => deliveries.keptBytes) < this.#limits.maxBytesPerSecond) return null;
    const what = 'bytes in unacknowledged messages outside its prefetch';
    return exceeded(command, this.#context.access, this.#limits, 'maxBytesPerSecond', what);
  }

  /** A temporary queue can hold messages until its connection ends, so it counts that long. */
  refuseTemporary(command: string): FrameError | null {
    if (this.#sum(({ temporary }) => temporary.created) < this.#limits.maxTemporaryQueues) return null;
    return exceeded(command, this.#context.access, this.#limits, 'maxTemporaryQueues', 'temporary destinations');
  }

  leave(): void {
    this.#usage.sessions.delete(this.#context);
    this.#timer?.cancel();
  }

  /**
   * The user's current limits. If the user has stopped being restricted, the session ends within a few turns, and keeps
   * its first limits until then.
   */
  get #limits(): RestrictedLimits {
    return this.#context.access.restriction ?? this.#firstLimits;
  }

  #sum(countOf: (session: CountedSession) => number): number {
    let sum = 0;
    for (const session of this.#usage.sessions) sum += countOf(session);
    return sum;
  }

  #waitForRate(): void {
    const waitMs = this.#usage.paidUntilMs - this.#clock.monotonicMs() - burstMs;
    if (waitMs <= 0 || this.#timer !== null) return;
    this.#onSlowed();
    this.#timer = this.#clock.setTimer(waitMs, () => {
      this.#timer = null;
      this.#context.events.onWaitEnded?.();
    });
  }
}

function exceeded(
  command: string,
  { user }: Access,
  limits: RestrictedLimits,
  key: keyof RestrictedLimits,
  what: string,
): FrameError {
  return new FrameError({
    code: 'limit-reached',
    message: `${command}: ${describeUser(user)} has reached its limit of ${limits[key]} ${what} at this node`,
    hint: `The limit is restricted.${key} in the settings. It counts for all connections of the user together.`,
    headers: key === 'maxSubscriptions' ? [['max-subscriptions', String(limits[key])]] : [],
    isTemporary: true,
  });
}
