import { ageClasses, ageClassOf, clockMarginMs, parseJobRecords } from './job-records.ts';
import type { HeaderList } from '../connection/client-connection.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { RecordBatch, RecordBatches } from './record-batches.ts';
import type { StateReader, StateStream } from './state-stream.ts';

/**
 * Headers by which a worker selects two kinds of messages in the state stream: those with cancellations, and those that
 * the worker has sent itself.
 */
export const CANCELS = 'lockstepCancels';
const WORKER = 'lockstepWorker';
const BATCH = 'lockstepBatch';
/** A start record that has not come back after this time is sent again, since a limit may have removed it. */
const echoMs = 5000;
/** How often a job that waits for a search is asked whether it still wants to start. */
const checkMs = 250;
/** A reader starts at least this many offsets before its job, because jobs arrive only roughly in order. */
const leadOffsets = 1000;
/** Delayed jobs that are due within this time of each other share one question for an offset. */
const sharedOffsetMs = 10_000;

/** A job that must not start if it is cancelled. */
export interface StartingJob {
  /** See `firstOffsetOf`. */
  readonly firstOffset: number;
  /** See `earliestStartOf`. 0 or less: any cancellation since `firstOffset` may be the only trace of `cancel`. */
  readonly earliestStartMs: number;
  /** False ends the wait. `searchedMs`: how long the job has waited for searches. */
  wantsToStart(searchedMs: number): boolean;
}

/** A subscription to the cancellations, and to the worker's batches that must come back. */
interface Watch {
  /** The cancellations from this offset up to the reader's position are known. */
  from: number;
  /** The offset that its first job has needed it to read from. */
  readonly needed: number;
  readonly opening: Promise<StateReader>;
  /** Null until the broker has confirmed the subscription. */
  reader: StateReader | null;
  /** The number of the first batch that was sent for this watch. Earlier batches do not mark the stream's end. */
  firstBatch: number;
  /** The number of the last batch that has come back. */
  echoed: number;
  /** The wait for the latest batch, which all attempts that start with this batch share. */
  echo: { readonly batch: RecordBatch; readonly hasComeBack: Promise<boolean> } | null;
}

/**
 * The cancellations of a queue's jobs, as a worker knows them (ADR 0051). The *live* watch follows the end of the
 * stream, and never moves back. A job that is older than what it knows waits for a *search*, which is a further watch.
 *
 * For example, the live watch knows the cancellations from offset 9,000 on, and a job needs those from 2,000 on. A
 * search starts below 2,000, while newer jobs go on. At its first message beyond 9,000 the search ends, and the live
 * watch takes over its `from`. If there is no live watch, the first search that reaches the end becomes it.
 */
export class CancellationWatch {
  readonly #stream: StateStream;
  readonly #attempts: RecordBatches;
  readonly #onCancelled: () => void;
  readonly #token: string;
  #live: Watch | null = null;
  readonly #searches = new Set<Watch>();
  /** The offsets that the live watch had read when it was closed. A later watch need not read them again. */
  #closedRange: { readonly from: number; readonly end: number } | null = null;
  #offsetAtTime: { readonly timeMs: number; readonly offset: Promise<number> } | null = null;
  /** The broker's time in the last batch that has come back. */
  #brokerMs = 0;
  /** The ids of cancelled jobs, with the offsets of these records. */
  readonly #cancelled = new Map<string, number>();
  #pruneAtSize = 10_000;

  /** `onCancelled` is called when further cancellations have arrived. */
  constructor(stream: StateStream, attempts: RecordBatches, onCancelled: () => void) {
    this.#stream = stream;
    this.#attempts = attempts;
    this.#onCancelled = onCancelled;
    this.#token = stream.runtime.createId();
  }

  get hasReaders(): boolean {
    return this.#live !== null || this.#searches.size > 0;
  }

  isCancelled(id: string): boolean {
    return this.#cancelled.has(id);
  }

  /** The headers that make the batch with this number come back. */
  echoHeadersOf(number: number): HeaderList {
    return Object.entries({ [WORKER]: this.#token, [BATCH]: String(number) });
  }

  /**
   * Records the start of an attempt, and waits until that record comes back. The stream has one order, so the worker
   * then knows of every cancellation that precedes the record. Resolves to false if the job has ended the wait.
   */
  async start(record: string, job: StartingJob): Promise<boolean> {
    const { clock } = this.#stream.runtime;
    const { firstOffset, earliestStartMs } = job;
    let needed = firstOffset;
    // `cancel` removes a delayed job, or repeats its record at `earliestStartMs`. It does neither if that time has
    // passed by its own clock.
    if (earliestStartMs > 0 && !this.#knows(needed))
      needed = Math.max(needed, await this.#findOffsetAt(earliestStartMs - clockMarginMs));
    let searchStartMs: number | undefined;
    let isAlone = false;
    for (;;) {
      const watch = this.#knows(needed) ? this.#live! : await this.#findSearch(needed);
      watch.reader ??= await watch.opening;
      if (!job.wantsToStart(0)) return false;
      const batch = isAlone ? this.#attempts.addToNew(record) : this.#attempts.add(record);
      const hasComeBack = shareEcho(watch, batch);
      if (isAlone) this.#attempts.flush();
      try {
        if (watch !== this.#live) {
          searchStartMs ??= clock.monotonicMs();
          const search = await this.#awaitSearch(hasComeBack, job, searchStartMs);
          if (search === 'abandoned') return false;
          // The job may have been cancelled during the search, behind its record.
          if (search === 'long') continue;
        }
        if (!(await hasComeBack)) continue;
      } catch (error) {
        // The broker may have refused the batch because of another job.
        if (isAlone || batch.records.length === 1) throw error;
        isAlone = true;
        continue;
      }
      // The job has come before its time, as after a wrong clock of its producer, so no cancellation was repeated yet.
      if (this.#brokerMs < earliestStartMs) needed = firstOffset;
      if (this.#knows(needed)) return true;
    }
  }

  /** The next connection may lead to a broker with other offsets. */
  handleLoss(): void {
    this.#closedRange = null;
    this.#offsetAtTime = null;
  }

  /** Ends all subscriptions. The next `start` subscribes again. */
  closeReaders(): void {
    for (const search of this.#searches) this.#close(search);
    if (this.#live === null) return;
    this.#closedRange = { from: this.#live.from, end: this.#live.reader!.position };
    this.#close(this.#live);
  }

  #knows(offset: number): boolean {
    return this.#live !== null && this.#live.from <= offset;
  }

  /** Resolves to an offset below which all messages are older than that time. */
  #findOffsetAt(timeMs: number): Promise<number> {
    const known = this.#offsetAtTime;
    if (known !== null && known.timeMs <= timeMs && timeMs < known.timeMs + sharedOffsetMs) return known.offset;
    const second = Math.max(0, Math.floor(timeMs / 1000));
    const offset = this.#stream.find(`timestamp=${second}`);
    this.#offsetAtTime = { timeMs: second * 1000, offset };
    offset.catch(() => (this.#offsetAtTime = null));
    return offset;
  }

  /**
   * Resolves to the watch for which a job with that offset waits next. Jobs of one age class have one search at a time.
   * If that search has begun above the offset, the job needs another one afterwards.
   */
  async #findSearch(offset: number): Promise<Watch> {
    const range = this.#closedRange;
    const isResumed = range !== null && range.from <= offset && offset < range.end;
    const needed = isResumed ? range.end : offset;
    const open = (lead: number): Watch => {
      const start = Math.max(0, needed - lead);
      return this.#open(needed, start, isResumed ? range.from : start);
    };
    if (!this.hasReaders) return open(leadOffsets);
    const near = [...this.#searches].find((search) => Math.abs(search.needed - needed) <= leadOffsets);
    if (near !== undefined) return near;
    const end = await this.#stream.findEnd();
    if (this.#knows(offset)) return this.#live!;
    const searches = [...this.#searches];
    const age = Math.max(0, end - needed);
    const similar = searches.find((search) => ageClassOf(end - search.needed) === ageClassOf(age));
    if (similar !== undefined) return similar;
    // The lead grows with the age, so that jobs that come in the order of rising age need few searches.
    return searches.length < ageClasses ? open(leadOffsets + Math.floor(age / 2)) : searches.at(-1)!;
  }

  /** Waits until `echo` has settled, or the job wants to wait no longer. */
  #awaitSearch(echo: Promise<boolean>, job: StartingJob, sinceMs: number): Promise<'short' | 'long' | 'abandoned'> {
    const { clock } = this.#stream.runtime;
    return new Promise((resolve, reject) => {
      let isLong = false;
      const check = (): void => {
        isLong = true;
        if (job.wantsToStart(clock.monotonicMs() - sinceMs)) timer = clock.setTimer(checkMs, check);
        else resolve('abandoned');
      };
      let timer = clock.setTimer(checkMs, check);
      void echo.then(() => resolve(isLong ? 'long' : 'short'), reject).then(() => timer.cancel());
    });
  }

  #open(needed: number, start: number, from: number): Watch {
    const ended = (): void => this.#forget(watch);
    const message = (received: IncomingMessage, offset: number): boolean => this.#read(watch, received, offset);
    const selector = `${CANCELS} IS NOT NULL OR ${WORKER} = '${this.#token}'`;
    const opening = this.#stream.read(start, [['selector', selector]], { message, ended });
    const watch: Watch = { from, needed, opening, reader: null, firstBatch: Infinity, echoed: 0, echo: null };
    opening.catch(ended);
    this.#searches.add(watch);
    return watch;
  }

  /** Returns false if the watch is a search that has reached its goal. */
  #read(watch: Watch, message: IncomingMessage, offset: number): boolean {
    // For an offset that it does not know, as after a restore, the broker starts at the first message.
    watch.from = Math.min(watch.from, offset);
    const number = message.header(BATCH);
    if (number === undefined) this.#noteCancellations(message, offset);
    else watch.echoed = Number(number);
    const isAtEnd = watch.echoed >= watch.firstBatch;
    if (isAtEnd && number !== undefined) this.#brokerMs = Number(message.header('timestamp')) || 0;
    if (!this.#searches.has(watch)) return true;
    if (this.#knows(offset)) {
      this.#live!.from = Math.min(this.#live!.from, watch.from);
      this.#searches.delete(watch);
      return false;
    }
    if (isAtEnd && this.#live === null) {
      this.#live = watch;
      this.#searches.delete(watch);
    }
    return true;
  }

  #close(watch: Watch): void {
    this.#forget(watch);
    watch.opening.then((reader) => reader.close()).catch(() => {});
  }

  #forget(watch: Watch): void {
    this.#searches.delete(watch);
    if (this.#live === watch) this.#live = null;
  }

  #noteCancellations(message: IncomingMessage, offset: number): void {
    // A search can find the first record of a cancellation after the live watch has had its repetition.
    for (const { id } of parseJobRecords(message.text()))
      this.#cancelled.set(id, Math.max(offset, this.#cancelled.get(id) ?? 0));
    this.#onCancelled();
    if (this.#cancelled.size < this.#pruneAtSize) return;
    this.#pruneAtSize = 2 * this.#cancelled.size;
    // Cancellations that the stream has dropped are forgotten, so the limits of the stream also bound this map.
    const prune = (first: number): void => {
      for (const [id, at] of this.#cancelled) if (at < first) this.#cancelled.delete(id);
      this.#pruneAtSize = 2 * this.#cancelled.size + 10_000;
    };
    this.#stream.find('first').then(prune, () => {});
  }
}

/** Resolves to whether the batch has come back to the watch. Rejects if the broker has not stored the batch. */
function shareEcho(watch: Watch, batch: RecordBatch): Promise<boolean> {
  if (watch.echo?.batch !== batch) {
    batch.needsEcho = true;
    watch.firstBatch = Math.min(watch.firstBatch, batch.number);
    watch.echo = { batch, hasComeBack: awaitEcho(watch, watch.reader!, batch) };
  }
  return watch.echo.hasComeBack;
}

async function awaitEcho(watch: Watch, reader: StateReader, { number, stored }: RecordBatch): Promise<boolean> {
  await stored;
  while (watch.echoed < number && !reader.hasEnded && (await reader.advance(echoMs)));
  return watch.echoed >= number;
}
