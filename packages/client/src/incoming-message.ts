import { checkOptions } from './check-arguments.ts';
import { StompClientError } from './connection/client-error.ts';
import { checkDelay, errorHeader, formatDelay, NO_HEADERS, toHeaderList } from './outgoing-message.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { HeaderList } from './connection/client-connection.ts';
import type { ReceivedFrame } from './connection/client-parser.ts';
import type { Job, NackOptions, StreamPlace } from './api.ts';

/** Acknowledges messages over the connection that delivered them. */
export interface MessageSettler {
  readonly broker: BrokerAbilities;
  /** Whether the connection with that number is still open. */
  isCurrent(epoch: number): boolean;
  settle(message: IncomingMessage, command: 'ACK' | 'NACK', headers: HeaderList): Promise<boolean>;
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
  /** The broker of the current connection's offsets. Its RECEIPT can follow the first messages. */
  readonly sender?: { readonly origin: string | null };
  /** Whether the job has timed out, and has come again into the buffer of its worker. */
  hasCopyOf?(job: IncomingMessage): boolean;
}

/** Marks a request that its caller has sent before. Brokers do not pass on a sender's `redelivered`. */
export const REPEATED_REQUEST = 'request-repeated';

const HEAD_BYTES = 512;
const utf8 = new TextDecoder();

/** A MESSAGE frame. Its headers are decoded when they are first read. */
export class IncomingMessage implements Job {
  readonly #frame: ReceivedFrame;
  readonly #settler: MessageSettler;
  readonly #sender: SourceSubscription['sender'];
  #headers: ReadonlyMap<string, string> | null = null;
  #settled: Promise<boolean> | null = null;
  readonly source: SourceSubscription;
  /** The program has called `nack`, or has committed one. */
  isRejected = false;
  /** The options of that NACK. */
  rejection: NackOptions | undefined;
  /** The program has added its ACK or NACK to a transaction. */
  isInTransaction = false;
  /** An acknowledgement timeout has taken it from its worker, and it should not run. */
  isRevoked = false;
  /** Its worker has got the message again. */
  isSuperseded = false;
  /** The number of the connection that delivered the message. */
  readonly epoch: number;
  /** Its number among the messages that the program has taken from the subscription; 0 once it is settled. */
  ordinal = 0;
  /** While it is a worker's job: its index among the running ones, and its message group. */
  jobIndex = 0;
  group: string | undefined = undefined;
  /** Null while a handler of `work` has it and has needed no run yet. */
  jobRun: JobRun | null | undefined;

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
    return this.#frame.bodyLength + HEAD_BYTES;
  }

  get redelivered(): boolean {
    return this.#frame.header('redelivered') === 'true' || this.#frame.header(REPEATED_REQUEST) === 'true';
  }

  get attempt(): number {
    // At other brokers, the header is one that a sender has copied.
    return (this.#settler.broker.isLockstep && Number(this.#frame.header('delivery-count'))) || 1;
  }

  get key(): string | null {
    return this.#frame.header('lockstep-message-key') ?? null;
  }

  /** Outside of a stream, this header and `gap` are those of a sender. */
  get offset(): number | null {
    return this.source.isReader ? readOffset(this.#frame) : null;
  }

  get resumeFrom(): StreamPlace | null {
    const { offset } = this;
    return offset === null ? null : { offset: offset + 1, origin: this.#sender?.origin ?? null };
  }

  get gap(): boolean {
    return this.source.isReader && this.#frame.header('gap') === 'true';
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

  ack(): Promise<boolean> {
    this.#settled ??= this.#settler.settle(this, 'ACK', NO_HEADERS);
    return this.#settled;
  }

  async nack(options: NackOptions = {}): Promise<boolean> {
    if (this.#settled !== null) return this.#settled;
    this.#settled = this.#settler.settle(this, 'NACK', this.rejectionHeaders(options));
    this.isRejected = true;
    return this.#settled;
  }

  async postpone(delayMs: number): Promise<boolean> {
    checkDelay('postpone', delayMs);
    const { broker } = this.#settler;
    if (!broker.knowsKeys) throw broker.lacks('postpone', 'postpone a job', 'Use Lockstep 0.7 or newer, or nack.');
    return this.nack({ delayMs, headers: { action: 'postpone' } });
  }

  /** A transaction has acknowledged or rejected the message. */
  markCommitted(command: 'ACK' | 'NACK'): void {
    this.#settled ??= Promise.resolve(true);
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

  /** @throws StompClientError */
  rejectionHeaders(options: NackOptions): HeaderList {
    checkOptions('nack', options);
    const { requeue = true, delayMs, error } = (this.rejection = options);
    const headers = [...toHeaderList(options.headers)];
    if (!requeue) headers.unshift(['requeue', 'false']);
    // The timeout has counted this failure, and the NACK meets a delivery that has not run.
    else if (delayMs === undefined && this.#settler.broker.knowsWorkers && this.source.hasCopyOf?.(this) === true)
      headers.push(['action', 'release']);
    if (error !== undefined) headers.push(errorHeader(error));
    if (delayMs === undefined) return headers;
    if (!requeue) throw new StompClientError('misuse', 'nack: a message with requeue: false cannot have delayMs');
    return [['delay', formatDelay('nack', delayMs, this.#settler.broker, 'Call nack without delayMs.')], ...headers];
  }
}

export function readOffset(frame: ReceivedFrame): number | null {
  const text = frame.header('x-stream-offset');
  return text !== undefined && /^\d{1,16}$/.test(text) ? Number(text) : null;
}
