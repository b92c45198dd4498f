import { checkOptions } from './check-arguments.ts';
import { StompClientError } from './connection/client-error.ts';
import { checkDelay, errorHeader, formatDelay, NO_HEADERS, toHeaderList } from './outgoing-message.ts';
import { isTopicAddress } from './topic-gaps.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { HeaderList } from './connection/client-connection.ts';
import type { ReceivedFrame } from './connection/client-parser.ts';
import type { NackOptions, StreamPlace } from './api/receiving.ts';
import type { Job } from './api/workers.ts';

/** Acknowledges messages over the connection that delivered them. */
export interface MessageSettler {
  readonly broker: BrokerAbilities;
  /** Whether the connection with that number is still open. */
  isCurrent(epoch: number): boolean;
  settle(message: IncomingMessage, command: 'ACK' | 'NACK', headers: HeaderList): Promise<boolean>;
  /** Sends a NACK that leaves the client's records of the message as they are. Resolves like `settle`. */
  reject(message: IncomingMessage, headers: HeaderList): Promise<boolean>;
  runOf(job: IncomingMessage): Pick<Job, 'signal' | 'progress'>;
}

/** An attempt at a job. */
interface JobRun extends Pick<Job, 'signal' | 'progress'> {
  noteRevoked?(): void;
}

/** The subscription that a message belongs to. */
export interface SourceSubscription {
  readonly id: string;
  /** True if the subscription reads a stream. */
  readonly isReader: boolean;
  /** True with `ack: 'auto'`, where the program has nothing to settle. */
  readonly isAutomatic?: boolean;
  /**
   * The broker to which the offsets of the current connection belong. The first messages can arrive before the RECEIPT
   * that names this broker.
   */
  readonly sender?: { readonly origin: string | null };
  /**
   * Whether the broker has delivered the job again after an acknowledgement timeout, and that delivery waits in the
   * worker's buffer.
   */
  hasCopyOf?(job: IncomingMessage): boolean;
}

/** Marks a request that its caller has sent before. Brokers do not pass on a sender's `redelivered`. */
export const REPEATED_REQUEST = 'request-repeated';

export const JOB_ID_HEADER = 'job-handle';

export const RELEASE: NackOptions = { headers: { action: 'release' } };
/** Gives up a delivery that the broker has taken back, and shows it that a worker which has timed out is free again. */
export const FORGET: NackOptions = { headers: { action: 'forget' } };

const headBytes = 512;
const utf8 = new TextDecoder();
const CONFIRMED = Promise.resolve(true);

/** A MESSAGE frame. Its headers are decoded when they are first read. */
export class IncomingMessage implements Job {
  readonly #frame: ReceivedFrame;
  readonly #settler: MessageSettler;
  readonly #sender: SourceSubscription['sender'];
  #headers: ReadonlyMap<string, string> | null = null;
  #settled: Promise<boolean> | null = null;
  /** The client itself offers this delivery once more: see `repeat`. */
  isRepetition = false;
  readonly source: SourceSubscription;
  /** The program has called `nack`, or has committed one. */
  isRejected = false;
  /** The options of the program's NACK. */
  rejection: NackOptions | undefined;
  /** The program has added its ACK or NACK to a transaction. */
  isInTransaction = false;
  /** The broker has taken the message from its worker, so its job should not run. */
  isRevoked = false;
  /** The lease of the worker's node has expired, so another worker may have the job's group or exclusive queue. */
  hasLostTurn = false;
  /** The broker has delivered the message to the same worker again, as after an acknowledgement timeout. */
  isSuperseded = false;
  /** The program gets the message once more, as another object. Only that one can settle it. */
  isOfferedAgain = false;
  /** It is the first message of a topic since its subscription has lost a connection. */
  followsLoss = false;
  /** The number of the connection that delivered the message. */
  readonly epoch: number;
  /** Its number among the messages that the program has taken from the subscription; 0 once it is settled. */
  ordinal = 0;
  /** The message is a job that counts towards its worker's concurrency. */
  hasPlace = false;
  /** The job has a place, but still waits for the call of its handler. */
  isStarting = false;
  /** While it is a worker's job: its index among the running ones, and its message group. */
  jobIndex = 0;
  group: string | undefined = undefined;
  /**
   * The current attempt, if the message is a job. Null while a handler of `work` has the message and has not needed a
   * `JobRun` yet.
   */
  jobRun: JobRun | null | undefined;
  /** The error of a failed attempt, while its report waits for the NACK. A handler can throw any value, also null. */
  failure: { readonly error: unknown } | null = null;

  constructor(frame: ReceivedFrame, source: SourceSubscription, epoch: number, settler: MessageSettler) {
    this.#frame = frame;
    this.source = source;
    this.#sender = source.sender;
    this.epoch = epoch;
    this.#settler = settler;
  }

  get id(): string {
    return this.#frame.header('message-id') ?? '';
  }

  get destination(): string {
    return this.#frame.header('destination') ?? '';
  }

  /** What ACK and NACK name in STOMP 1.2. */
  get ackId(): string {
    return this.#frame.header('ack') ?? this.id;
  }

  get headers(): ReadonlyMap<string, string> {
    // The last entry of a name wins in a Map, the first one in STOMP.
    this.#headers ??= new Map(this.#frame.headers().reverse());
    return this.#headers;
  }

  get body(): Uint8Array {
    return this.#frame.body;
  }

  /** An estimate of its memory in bytes. */
  get size(): number {
    return this.#frame.bodyLength + headBytes;
  }

  get redelivered(): boolean {
    if (this.isRepetition) return true;
    return this.#frame.header('redelivered') === 'true' || this.#frame.header(REPEATED_REQUEST) === 'true';
  }

  get attempt(): number {
    // Only Lockstep sets `delivery-count`. At other brokers, a sender has copied the header from another message.
    return (this.#settler.broker.isLockstep && Number(this.#frame.header('delivery-count'))) || 1;
  }

  get key(): string | null {
    return this.#frame.header('lockstep-message-key') ?? null;
  }

  get handleId(): string | null {
    return this.#frame.header(JOB_ID_HEADER) ?? null;
  }

  /** Outside of a stream, the header for the offset can only come from the sender, and is ignored. */
  get offset(): number | null {
    return this.source.isReader ? readOffset(this.#frame) : null;
  }

  get resumeFrom(): StreamPlace | null {
    const { offset } = this;
    return offset === null ? null : { offset: offset + 1, origin: this.#sender?.origin ?? null };
  }

  /** Only a stream, and a topic of Lockstep, have the header `gap`. Otherwise it comes from the sender. */
  get gap(): boolean {
    if (this.followsLoss) return true;
    if (this.#frame.header('gap') !== 'true') return false;
    return this.source.isReader || (this.#settler.broker.isLockstep && isTopicAddress(this.destination));
  }

  /** The program has acknowledged or rejected it, and the broker has not refused that. */
  get isSettled(): boolean {
    return this.#settled !== null;
  }

  /** The connection that delivered it is gone. */
  get isStale(): boolean {
    return !this.#settler.isCurrent(this.epoch);
  }

  get signal(): AbortSignal {
    return this.#settler.runOf(this).signal;
  }

  progress(value: unknown): void {
    this.#settler.runOf(this).progress(value);
  }

  /** Decodes only this header. */
  header(name: string): string | undefined {
    return this.#frame.header(name);
  }

  text(): string {
    return utf8.decode(this.#frame.body);
  }

  json(): unknown {
    return JSON.parse(this.text());
  }

  /** What logs show of the message. */
  toJSON(): object {
    const { id, handleId, destination, attempt } = this;
    return { id, handleId, destination, attempt, data: dataOf(this), headers: Object.fromEntries(this.headers) };
  }

  static {
    // For `console.log` of Node.js.
    Object.defineProperty(this.prototype, Symbol.for('nodejs.util.inspect.custom'), {
      value(this: IncomingMessage) {
        return this.toJSON();
      },
    });
  }

  ack(): Promise<boolean> {
    this.#settled ??= this.#settler.settle(this, 'ACK', NO_HEADERS);
    return this.#settled;
  }

  async nack(options: NackOptions = {}): Promise<boolean> {
    if (this.#settled !== null) return this.#settled;
    if (this.isKeptBy(options)) return this.#settler.reject(this, toHeaderList(options.headers));
    this.#settled = this.#settler.settle(this, 'NACK', this.rejectionHeaders(options));
    this.isRejected = true;
    return this.#settled;
  }

  async postpone(delayMs: number): Promise<boolean> {
    checkDelay('postpone', delayMs);
    const { broker } = this.#settler;
    if (!broker.isLockstep) throw broker.lacks('postpone', 'postpone a job', 'Use Lockstep 0.10 or newer, or nack.');
    return this.nack({ delayMs, headers: { action: 'postpone' } });
  }

  /** Returns the object as which the program gets this delivery once more. */
  repeat(): IncomingMessage {
    this.isOfferedAgain = true;
    const repetition = new IncomingMessage(this.#frame, this.source, this.epoch, this.#settler);
    repetition.isRepetition = true;
    repetition.followsLoss = this.followsLoss;
    return repetition;
  }

  /** A transaction has acknowledged or rejected the message, or the client does so for `ack: 'auto'`. */
  markCommitted(command: 'ACK' | 'NACK'): void {
    this.#settled ??= CONFIRMED;
    this.isRejected ||= command === 'NACK';
  }

  markRevoked(): void {
    this.isRevoked = true;
    this.jobRun?.noteRevoked?.();
  }

  /** The broker has refused the ACK or NACK, so that another call can settle the message. */
  markRefused(): void {
    this.#settled = null;
    this.isRejected = false;
  }

  /** Whether a NACK with these options only makes room in the prefetch window. @throws StompClientError `misuse` */
  isKeptBy(options: NackOptions): boolean {
    checkOptions('nack', options);
    // Other brokers do not know the header, and take the message back.
    return this.#settler.broker.isLockstep && actionOf(options) === 'keep';
  }

  /** The caller has checked the options. @throws StompClientError */
  rejectionHeaders(options: NackOptions): HeaderList {
    const { requeue = true, delayMs, error } = (this.rejection = options);
    const headers = [...toHeaderList(options.headers)];
    if (!requeue) headers.unshift(['requeue', 'false']);
    // The job has timed out, and the broker has counted that failure and delivered the job again. The NACK applies to
    // this new delivery, which has not run, so it must not count as another failure.
    else if (delayMs === undefined && this.#settler.broker.isLockstep && this.source.hasCopyOf?.(this) === true)
      headers.push(['action', 'release']);
    if (error !== undefined) headers.push(errorHeader(error, this.#settler.broker));
    if (delayMs === undefined) return headers;
    if (!requeue) throw new StompClientError('misuse', 'nack: a message with requeue: false cannot have delayMs');
    return [['delay', formatDelay('nack', delayMs, this.#settler.broker, 'Call nack without delayMs.')], ...headers];
  }
}

export function actionOf(nack: NackOptions): string | undefined {
  return toHeaderList(nack.headers).find(([name]) => name === 'action')?.[1];
}

/** The value of the body, or its text if that is not JSON. */
export function dataOf(message: Pick<Job, 'json' | 'text'>): unknown {
  try {
    return message.json();
  } catch {
    return message.text();
  }
}

export function readOffset(frame: ReceivedFrame): number | null {
  const text = frame.header('x-stream-offset');
  return text !== undefined && /^\d{1,16}$/.test(text) ? Number(text) : null;
}
