import type { EdgeContext } from '../edge-context.ts';

/** The broker counts as busy for this long after the log has grown. */
const busyMs = 50;
/** While the broker is busy, all replays of a node share this many messages in each interval. */
const sliceMessages = 200;
const sliceMs = 4;
/** A replay may read this many messages before it asks again, when it begins or while the broker is idle. */
export const freeMessages = 100;

/** A reader of old messages. */
export interface Replay {
  /** The messages that it may read without asking. */
  allowance: number;
  /** `ReplayPace.added` when it last got an allowance; null: it has had none. */
  addedBefore: number | null;
  onAllowed(): void;
}

/**
 * Limits the speed of replays while other clients write to the log. At full speed, a replay and its client can occupy
 * the CPU cores, which delays the receipts of producers. On top of its share, a replay may read two messages for each
 * message that enters a stream, so that it catches up even while its stream grows.
 */
export class ReplayPace {
  /** Counts the messages that enter streams. */
  added = 0;
  readonly #context: EdgeContext;
  readonly #waiting = new Set<Replay>();
  #applied = 0;
  #busyUntilMs = 0;
  #nextSliceMs = 0;

  constructor(context: EdgeContext) {
    this.#context = context;
  }

  /** A replay that has used up its allowance asks for more. False: it must wait for `onAllowed`. */
  request(replay: Replay): boolean {
    const { state, options, turns } = this.#context;
    const nowMs = options.monotonicMs();
    if (state.applied !== this.#applied) [this.#applied, this.#busyUntilMs] = [state.applied, nowMs + busyMs];
    if (nowMs >= this.#busyUntilMs) {
      this.#allow(replay, freeMessages);
      return true;
    }
    this.#waiting.add(replay);
    turns.add(this);
    return false;
  }

  /** Milliseconds until the next necessary `flush`; Infinity: none is necessary. */
  get nextInMs(): number {
    return this.hasWork ? Math.max(0, this.#nextSliceMs - this.#context.options.monotonicMs()) : Infinity;
  }

  get hasWork(): boolean {
    return this.#waiting.size > 0;
  }

  flush(): void {
    if (this.nextInMs > 0) return;
    this.#nextSliceMs = this.#context.options.monotonicMs() + sliceMs;
    const share = Math.ceil(sliceMessages / this.#waiting.size);
    for (const replay of this.#waiting) {
      this.#allow(replay, share);
      replay.onAllowed();
    }
    this.#waiting.clear();
  }

  #allow(replay: Replay, messages: number): void {
    replay.allowance = messages + 2 * (this.added - (replay.addedBefore ?? this.added));
    replay.addedBefore = this.added;
  }
}
