import { checkNotAborted } from '../abort.ts';
import { isTemporaryError, refusalPauseMs } from '../connection/client-error.ts';
import { earliestStartOf, firstOffsetOf, parseJobRecords } from './job-records.ts';
import { StatusView } from './status-view.ts';
import { RecordBatches } from './record-batches.ts';
import type { HeaderList } from '../connection/client-connection.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { JobKeys } from './job-keys.ts';
import type { RecordBatch } from './record-batches.ts';
import type { StateReader, StateStream } from './state-stream.ts';

export interface JobStatesEvents {
  /** Called when further cancellations have arrived. */
  cancelled(): void;
  /** Called when the `JobStates` has been unused for a while, and has ended its subscriptions. */
  closed(): void;
}

/**
 * Headers by which a worker selects two kinds of messages in the state stream: those with cancellations, and those that
 * the worker has sent itself.
 */
const CANCELS = 'lockstepCancels';
const WORKER = 'lockstepWorker';
const BATCH = 'lockstepBatch';
const idleMs = 30_000;
/**
 * Before an attempt, a worker waits until it reads its own start record from the stream (`start`). It sends the record
 * again after this time, since a limit of the stream may have removed it.
 */
const echoMs = 5000;
/** How often a result is offered to a stream that is full. */
const offersMax = 60;
/** A record that readers skip. It is sent only to see it come back (`findCancellation`). */
const NO_RECORD = 'null';

/** A subscription to the cancellations, and to the batches of `attempts` that must come back. */
interface Watch {
  readonly from: number;
  readonly opening: Promise<StateReader>;
  /** Null until the broker has confirmed the subscription. */
  reader: StateReader | null;
  /** The number of the last batch that has come back. */
  echoed: number;
  /** The wait for the latest batch, which all attempts that start with this batch share. */
  echo: { readonly batch: RecordBatch; readonly hasComeBack: Promise<boolean> } | null;
}

/** What one client does with the state stream of one queue. */
export class JobStates {
  readonly stream: StateStream;
  readonly keys: JobKeys;
  /** First records and cancellations are repeated after a fail-over. */
  readonly additions: RecordBatches;
  readonly #cancellations: RecordBatches;
  /**
   * The records of a worker's attempts. They are not repeated after a fail-over: the jobs then go to another worker,
   * and a late record could follow the records of that worker.
   */
  readonly attempts: RecordBatches;
  readonly #events: JobStatesEvents;
  readonly #token: string;
  #view: StatusView | null = null;
  #connection = new AbortController();
  #watch: Watch | null = null;
  /**
   * The reader of cancellations starts this many offsets before the first offset of a job, because jobs arrive only
   * roughly in order. Each time that an even older job forces a new reader, the lead grows eightfold.
   */
  #lead = 1000;
  /** The ids of cancelled jobs, with the offsets of these records. */
  readonly #cancelled = new Map<string, number>();
  #pruneAtSize = 10_000;
  #users = 0;
  #wasUsed = true;

  constructor(stream: StateStream, keys: JobKeys, events: JobStatesEvents) {
    const { clock } = stream.runtime;
    this.stream = stream;
    this.keys = keys;
    this.#events = events;
    this.#token = stream.runtime.createId();
    this.additions = new RecordBatches(clock, (body) => this.#send(body));
    this.#cancellations = new RecordBatches(clock, (body) => this.#send(body, [[CANCELS, 'true']]));
    this.attempts = new RecordBatches(clock, (body, batch) => this.#sendAttempts(body, batch));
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

  flush(): void {
    for (const batches of [this.additions, this.#cancellations, this.attempts]) batches.flush();
  }

  handleLoss(): void {
    this.#connection.abort();
    this.attempts.flush();
    this.#connection = new AbortController();
  }

  isCancelled(id: string): boolean {
    return this.#cancelled.has(id);
  }

  /** Whether the job's delay is far from over. Its only records are then the first one, and perhaps a cancellation. */
  isDelayed(id: string): boolean {
    return earliestStartOf(id) > this.stream.runtime.wallMs();
  }

  /**
   * Like `isCancelled`, but first reads all cancellations that the broker has confirmed so far. Like a worker, this
   * method skips the other records of the stream.
   */
  async findCancellation(id: string): Promise<boolean> {
    await this.start(NO_RECORD, firstOffsetOf(id)!, () => !this.isCancelled(id));
    return this.isCancelled(id);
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
   * Records the start of an attempt, unless `isWanted` says no, and waits until that record comes back. The stream has
   * one order, so the worker then knows of every cancellation that precedes the record.
   */
  async start(record: string, firstOffset: number, isWanted: () => boolean): Promise<void> {
    for (;;) {
      const watch = this.#watchFrom(firstOffset);
      watch.reader ??= await watch.opening;
      if (!isWanted()) return;
      const batch = this.attempts.add(record);
      batch.needsEcho = true;
      if (watch.echo?.batch !== batch) watch.echo = { batch, hasComeBack: awaitEcho(watch, watch.reader, batch) };
      if (await watch.echo.hasComeBack) return;
    }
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
    const echo = needsEcho ? Object.entries({ [WORKER]: this.#token, [BATCH]: String(number) }) : [];
    const options = { headers: [...headers, ...echo], duplicateId: null };
    if (settlements.length === 0) return client.send(name, body, { ...options, signal });
    checkNotAborted(signal);
    const transaction = client.begin();
    transaction.send(name, body, options);
    for (const settle of settlements) settle(transaction);
    return transaction.commit();
  }

  #watchFrom(firstOffset: number): Watch {
    if (this.#watch !== null && this.#watch.from <= firstOffset) return this.#watch;
    const from = Math.max(0, firstOffset - this.#lead);
    if (this.#watch !== null) this.#lead *= 8;
    this.#closeWatch();
    const ended = (): void => void (this.#watch === watch && (this.#watch = null));
    const message = (received: IncomingMessage, offset: number): boolean => {
      const number = received.header(BATCH);
      if (number === undefined) this.#noteCancellations(received, offset);
      else watch.echoed = Number(number);
      return true;
    };
    const selector = `${CANCELS} IS NOT NULL OR ${WORKER} = '${this.#token}'`;
    const opening = this.stream.read(from, [['selector', selector]], { message, ended });
    const watch: Watch = { from, opening, reader: null, echoed: 0, echo: null };
    opening.catch(ended);
    return (this.#watch = watch);
  }

  #closeWatch(): void {
    this.#watch?.opening.then((reader) => reader.close()).catch(() => {});
  }

  #noteCancellations(message: IncomingMessage, offset: number): void {
    for (const { id } of parseJobRecords(message.text())) this.#cancelled.set(id, offset);
    this.#events.cancelled();
    if (this.#cancelled.size < this.#pruneAtSize) return;
    this.#pruneAtSize = 2 * this.#cancelled.size;
    // Cancellations that the stream has dropped are forgotten, so the limits of the stream also bound this map.
    const prune = (first: number): void => {
      for (const [id, at] of this.#cancelled) if (at < first) this.#cancelled.delete(id);
      this.#pruneAtSize = 2 * this.#cancelled.size + 10_000;
    };
    this.stream.find('first').then(prune, () => {});
  }

  #closeWhenIdle(): void {
    if (this.#users > 0 || this.#wasUsed) {
      this.#wasUsed = false;
      this.stream.runtime.clock.setTimer(idleMs, () => this.#closeWhenIdle());
      return;
    }
    this.#view?.close();
    this.#closeWatch();
    this.#events.closed();
  }
}

/** Resolves to whether the batch has come back to the reader. Rejects if the broker has not stored the batch. */
async function awaitEcho(watch: Watch, reader: StateReader, { number, stored }: RecordBatch): Promise<boolean> {
  await stored;
  while (watch.echoed < number && !reader.hasEnded && (await reader.advance(echoMs)));
  return watch.echoed >= number;
}
