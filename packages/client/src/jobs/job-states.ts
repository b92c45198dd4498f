import { checkNotAborted } from '../abort.ts';
import { isTemporaryError, refusalPauseMs } from '../connection/client-error.ts';
import { CancellationWatch, CANCELS } from './cancellation-watch.ts';
import { earliestStartOf, firstOffsetOf } from './job-records.ts';
import { ProgressPace } from './progress-pace.ts';
import { StatusView } from './status-view.ts';
import { RecordBatches } from './record-batches.ts';
import type { HeaderList } from '../connection/client-connection.ts';
import type { JobKeys } from './job-keys.ts';
import type { RecordBatch } from './record-batches.ts';
import type { RetriedJobs } from './retried-jobs.ts';
import type { StateStream } from './state-stream.ts';

export interface JobStatesEvents {
  /** Called when further cancellations have arrived. */
  cancelled(): void;
  /** Called when the `JobStates` has been unused for a while, and has ended its subscriptions. */
  closed(): void;
}

const idleMs = 30_000;
/** How often a result is offered to a stream that is full. */
const offersMax = 60;
/** A record that readers skip. It is sent only to see it come back (`findCancellation`). */
const NO_RECORD = 'null';

/** What one client does with the state stream of one queue. */
export class JobStates {
  readonly stream: StateStream;
  readonly keys: JobKeys;
  readonly retried: RetriedJobs;
  /** First records and cancellations are repeated after a fail-over. */
  readonly additions: RecordBatches;
  readonly #cancellations: RecordBatches;
  /**
   * The records of a worker's attempts. They are not repeated after a fail-over: the jobs then go to another worker,
   * and a late record could follow the records of that worker.
   */
  readonly attempts: RecordBatches;
  readonly watch: CancellationWatch;
  readonly progress: ProgressPace;
  readonly #events: JobStatesEvents;
  #view: StatusView | null = null;
  #connection = new AbortController();
  #users = 0;
  #wasUsed = true;
  #keptUntilMs = 0;

  constructor(stream: StateStream, keys: JobKeys, retried: RetriedJobs, events: JobStatesEvents) {
    const { clock } = stream.runtime;
    this.stream = stream;
    this.keys = keys;
    this.retried = retried;
    this.#events = events;
    this.additions = new RecordBatches(clock, (body) => this.#send(body));
    this.#cancellations = new RecordBatches(clock, (body) => this.#send(body, [[CANCELS, 'true']]));
    this.attempts = new RecordBatches(clock, (body, batch) => this.#sendAttempts(body, batch));
    this.watch = new CancellationWatch(stream, this.attempts, () => events.cancelled());
    this.progress = new ProgressPace(clock, (isOverdue) => {
      this.attempts.flush();
      if (isOverdue) stream.client.flush();
    });
    this.#closeWhenIdle();
  }

  get view(): StatusView {
    if (this.#view === null || this.#view.hasEnded) this.#view = new StatusView(this.stream);
    return this.#view;
  }

  /** Returns the view if it follows the job already. Unlike `view`, this method starts no subscription. */
  findFollowing(id: string): StatusView | null {
    return this.#view?.follows(id) === true ? this.#view : null;
  }

  /** Keeps the subscriptions until `release`. */
  hold(): this {
    this.#users++;
    return this;
  }

  release(): void {
    this.#users--;
    this.#wasUsed = true;
  }

  /** Keeps what the searches find for that time, even if nothing uses it. */
  keepFor(ms: number): void {
    this.#keptUntilMs = this.stream.runtime.clock.monotonicMs() + ms;
  }

  /** Ends the subscriptions, unless they are held. Returns whether it has ended any. */
  closeUnusedReaders(): boolean {
    if (this.#users > 0 || (this.#view === null && !this.watch.hasReaders)) return false;
    this.#view?.close();
    this.#view = null;
    this.watch.closeReaders();
    return true;
  }

  flush(): void {
    for (const batches of [this.additions, this.#cancellations, this.attempts]) batches.flush();
  }

  handleLoss(): void {
    this.watch.handleLoss();
    this.#connection.abort();
    this.attempts.flush();
    this.#connection = new AbortController();
  }

  /** Whether the job's delay is far from over. Its only records are then the first one, and perhaps a cancellation. */
  isDelayed(id: string): boolean {
    return earliestStartOf(id) > this.stream.runtime.wallMs();
  }

  /**
   * Resolves to whether the broker has confirmed a cancellation of the job so far. Like a worker, this
   * method skips the other records of the stream.
   */
  async findCancellation(id: string): Promise<boolean> {
    const wantsToStart = (): boolean => !this.watch.isCancelled(id);
    await this.watch.start(NO_RECORD, { firstOffset: firstOffsetOf(id)!, earliestStartMs: 0, wantsToStart });
    return this.watch.isCancelled(id);
  }

  /**
   * Records the cancellation of a job. The stream may drop this record before a long delay of the job is over. Unless
   * the job's message `isRemoved`, the record is therefore also scheduled to be added again shortly before the job is
   * due.
   */
  async cancel(id: string, isRemoved: boolean): Promise<void> {
    const { client, name, headers } = this.stream;
    const record = JSON.stringify({ id, state: 'cancelled' });
    if (isRemoved || !this.isDelayed(id)) return this.#cancellations.add(record).stored;
    const marked: HeaderList = [...headers, [CANCELS, 'true']];
    const transaction = client.begin();
    transaction.send(name, `[${record}]`, { headers: marked });
    transaction.send(name, `[${record}]`, {
      headers: [...marked, ['AMQ_SCHEDULED_TIME', String(earliestStartOf(id))]],
    });
    return transaction.commit();
  }

  /**
   * Sends a record at once, and again after a fail-over. Rejects at the first refusal, but goes on trying if the
   * refusal is temporary.
   */
  async store(record: string, offersLeft: number = offersMax): Promise<void> {
    try {
      await this.#send(`[${record}]`);
    } catch (error) {
      const again = (): void => void this.store(record, offersLeft - 1).catch(() => {});
      if (isTemporaryError(error) && offersLeft > 1) this.stream.runtime.clock.setTimer(refusalPauseMs, again);
      throw error;
    }
  }

  #send(body: string, more: HeaderList = []): Promise<void> {
    const { client, name, headers } = this.stream;
    return client.send(name, body, { headers: [...headers, ...more] });
  }

  async #sendAttempts(body: string, { number, settlements, needsEcho }: RecordBatch): Promise<void> {
    const { client, name, headers } = this.stream;
    const { signal } = this.#connection;
    const echo = needsEcho ? this.watch.echoHeadersOf(number) : [];
    const options = { headers: [...headers, ...echo], duplicateId: null };
    if (settlements.length === 0) return client.send(name, body, { ...options, signal });
    checkNotAborted(signal);
    const transaction = client.begin();
    transaction.send(name, body, options);
    for (const settle of settlements) settle(transaction);
    return transaction.commit();
  }

  #closeWhenIdle(): void {
    const { clock } = this.stream.runtime;
    if (this.#users > 0 || this.#wasUsed || clock.monotonicMs() < this.#keptUntilMs) {
      this.#wasUsed = false;
      clock.setTimer(idleMs, () => this.#closeWhenIdle());
      return;
    }
    this.closeUnusedReaders();
    this.#events.closed();
  }
}
