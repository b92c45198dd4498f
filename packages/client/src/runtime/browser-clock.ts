import { delayMsMax } from '../connection/streams.ts';
import type { ClientClock, ClientTimer } from '../connection/streams.ts';

interface PageTimer extends ClientTimer {
  readonly dueMs: number;
  readonly callback: () => void;
}

interface PagePort {
  onmessage: (() => void) | null;
  postMessage(message: null): void;
  close(): void;
}

declare const MessageChannel: new () => { readonly port1: PagePort; readonly port2: PagePort };

/**
 * Timers that keep their time in a hidden tab. Browsers delay timers there: Chrome delays a timer by up to a minute if
 * a chain of timers has set it. Browsers do not delay messages. So callbacks run from a message of a channel, which
 * ends the chain, and every message of the broker, such as its heart-beat, runs the timers that are due.
 */
export class BrowserClock implements ClientClock {
  readonly #timers = new Set<PageTimer>();
  readonly #channel = new MessageChannel();
  /** The callbacks that wait to run. For each of them, one message is in the channel. */
  readonly #tasks: (() => void)[] = [];
  /** No timer is due earlier. */
  #nextDueMs = Infinity;
  #handle: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  constructor() {
    this.#channel.port1.onmessage = () => this.#tasks.shift()?.();
  }

  monotonicMs(): number {
    return performance.now();
  }

  setTimer(delayMs: number, callback: () => void): ClientTimer {
    const timer = { dueMs: this.monotonicMs() + delayMs, callback, cancel: () => void this.#timers.delete(timer) };
    if (this.#isClosed) return timer;
    this.#timers.add(timer);
    if (timer.dueMs < this.#nextDueMs) this.#wakeAt(timer.dueMs);
    return timer;
  }

  atTurnEnd(callback: () => void): void {
    if (this.#isClosed) return void setTimeout(callback);
    this.#tasks.push(callback);
    this.#channel.port2.postMessage(null);
  }

  runDueTimers(): void {
    if (this.monotonicMs() >= this.#nextDueMs) this.#run();
  }

  /** Cancels all timers. */
  close(): void {
    this.#isClosed = true;
    this.#timers.clear();
    clearTimeout(this.#handle);
    this.#channel.port1.close();
    for (const task of this.#tasks.splice(0)) setTimeout(task);
  }

  #wakeAt(dueMs: number): void {
    clearTimeout(this.#handle);
    this.#nextDueMs = dueMs;
    if (dueMs === Infinity) return;
    const delayMs = Math.min(Math.ceil(dueMs - this.monotonicMs()), delayMsMax);
    this.#handle = setTimeout(() => this.atTurnEnd(() => this.#run()), delayMs);
  }

  #run(): void {
    const nowMs = this.monotonicMs();
    const due = [...this.#timers].filter(({ dueMs }) => dueMs <= nowMs).sort((a, b) => a.dueMs - b.dueMs);
    try {
      for (const timer of due) if (this.#timers.delete(timer)) timer.callback();
    } finally {
      this.#wakeAt([...this.#timers].reduce((next, { dueMs }) => Math.min(next, dueMs), Infinity));
    }
  }
}
