import { isKeyedId } from './job-records.ts';
import { isLastingRefusal } from './state-stream.ts';
import type { ClientClock } from '../connection/streams.ts';
import type { FailoverClient } from '../failover-client.ts';

const roundMs = 1000;
/** The number of jobs that one round asks about. If more handles wait, they take turns. */
const questionsPerRound = 1000;
/**
 * How long a handle waits for the answer about a key. The request can be held up behind the client's own messages for a
 * full queue.
 */
const patienceMs = 2000;
/**
 * How long the client asks nothing after the broker has refused a question. Refused questions would otherwise fill the
 * broker's log.
 */
const refusedPauseMs = 600_000;

interface Watcher {
  readonly id: string;
  /** When the watch began. The first question comes a little later, because most jobs have ended by then. */
  readonly sinceMs: number;
  /**
   * Null after the end of the watch. V8 keeps the deleted values of a set until a full garbage collection, and the
   * callback would keep the caller's objects alive for as long.
   */
  onLeft: (() => void) | null;
}

/**
 * Asks the broker whether the messages of jobs are still in their queue, and removes such messages. The id of a job is
 * a key of its message (ADR 0057).
 */
export class JobKeys {
  readonly #queue: string;
  readonly #client: FailoverClient;
  readonly #clock: ClientClock;
  /** In the order of their next questions. */
  readonly #watchers = new Set<Watcher>();
  #isWatching = false;
  /** When the user last lacked the permission to ask. */
  #refusedAtMs = -Infinity;

  constructor(queue: string, client: FailoverClient, clock: ClientClock) {
    this.#queue = queue;
    this.#client = client;
    this.#clock = clock;
  }

  /** Asks whether the queue has the job's message. Resolves to `present` or `absent`; null: the answer is not known. */
  async ask(id: string): Promise<string | null> {
    const asking = new AbortController();
    const timer = this.#clock.setTimer(patienceMs, () => asking.abort());
    const result = await this.#request('hasKey', id, { signal: asking.signal });
    timer.cancel();
    return result;
  }

  /** Removes the job's message if that is possible. Resolves to true if no worker will get it any more. */
  remove(id: string): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(patienceMs, () => resolve(false));
      void this.#request('removeKey', id).then((result) => {
        timer.cancel();
        resolve(result !== null);
      });
    });
  }

  /** Calls back once if the job leaves its queue. The returned function ends the watch. */
  watch(id: string, onLeft: () => void): () => void {
    const watcher: Watcher = { id, onLeft, sinceMs: this.#clock.monotonicMs() };
    if (isKeyedId(id)) this.#watchers.add(watcher);
    if (!this.#isWatching) this.#planRound(roundMs);
    return () => {
      this.#watchers.delete(watcher);
      watcher.onLeft = null;
    };
  }

  #planRound(delayMs: number): void {
    this.#isWatching = this.#watchers.size > 0;
    if (this.#isWatching) this.#clock.setTimer(delayMs, () => void this.#askRound());
  }

  async #askRound(): Promise<void> {
    const questions: Promise<boolean>[] = [];
    const latestMs = this.#clock.monotonicMs() - roundMs / 2;
    for (const watcher of this.#watchers) {
      if (watcher.sinceMs <= latestMs) questions.push(this.#askFor(watcher));
      if (questions.length === questionsPerRound) break;
    }
    const answers = await Promise.all(questions);
    // If most jobs of a full round have left, the queue was probably purged. The other watched jobs have then left as
    // well, so the next round begins at once.
    const haveManyLeft = answers.filter(Boolean).length > questionsPerRound / 2;
    this.#planRound(haveManyLeft ? 0 : roundMs);
  }

  /** Resolves to whether the job has left while it was watched. */
  async #askFor(watcher: Watcher): Promise<boolean> {
    const hasLeft = (await this.#request('hasKey', watcher.id)) === 'absent';
    if (!this.#watchers.delete(watcher)) return false;
    if (hasLeft) watcher.onLeft?.();
    else this.#watchers.add(watcher);
    return hasLeft;
  }

  /** Null: there is no answer. */
  async #request(
    call: 'hasKey' | 'removeKey',
    id: string,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<string | null> {
    const { isLockstep, continuesAfterRefusal } = this.#client.broker;
    const isPaused = this.#clock.monotonicMs() < this.#refusedAtMs + refusedPauseMs;
    if (!isKeyedId(id) || !isLockstep || !continuesAfterRefusal || isPaused) return null;
    try {
      return await this.#client.requestKey(call, this.#queue, id, options);
    } catch (error) {
      if (call === 'hasKey' && isLastingRefusal(error)) this.#refusedAtMs = this.#clock.monotonicMs();
      return null;
    }
  }
}
