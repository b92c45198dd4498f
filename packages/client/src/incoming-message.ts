import type { Frame } from '@lockstep/stomp-server/codec';

import { checkHeader, checkOptions } from './check-arguments.ts';
import type { HeaderList } from './connection/client-connection.ts';
import type { HeaderValues, NackOptions, ReceivedMessage } from './api.ts';

/** Acknowledges messages over the connection that delivered them. */
export interface MessageSettler {
  settle(message: IncomingMessage, command: 'ACK' | 'NACK', headers: HeaderList): Promise<boolean>;
}

const HEAD_BYTES = 512;
const utf8 = new TextDecoder();

/** A MESSAGE frame. Its headers are decoded when they are first read. */
export class IncomingMessage implements ReceivedMessage {
  readonly #frame: Frame;
  readonly #settler: MessageSettler;
  #headers: ReadonlyMap<string, string> | null = null;
  #settled: Promise<boolean> | null = null;
  /** The client's id of the subscription. */
  readonly subscription: string;
  /** The number of the connection that delivered the message. */
  readonly epoch: number;
  /** Its number among the messages that the program has taken from the subscription; 0 once it is settled. */
  ordinal = 0;

  constructor(frame: Frame, subscription: string, epoch: number, settler: MessageSettler) {
    this.#frame = frame;
    this.subscription = subscription;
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
    return this.#frame.header('redelivered') === 'true';
  }

  /** Null: it has none. Only the messages of a stream have the broker's. */
  get offset(): number | null {
    return readOffset(this.#frame);
  }

  text(): string {
    return utf8.decode(this.#frame.body);
  }

  json(): unknown {
    return JSON.parse(this.text());
  }

  ack(): Promise<boolean> {
    this.#settled ??= this.#settler.settle(this, 'ACK', []);
    return this.#settled;
  }

  async nack(options: NackOptions = {}): Promise<boolean> {
    this.#settled ??= this.#settler.settle(this, 'NACK', rejectionHeaders(options));
    return this.#settled;
  }
}

export function readOffset(frame: Frame): number | null {
  const text = frame.header('x-stream-offset');
  return text !== undefined && /^\d{1,16}$/.test(text) ? Number(text) : null;
}

/** @throws StompClientError `misuse` */
export function rejectionHeaders(options: NackOptions): HeaderList {
  checkOptions('nack', options);
  const { requeue = true, headers = {} } = options;
  return requeue ? toHeaderList(headers) : [['requeue', 'false'], ...toHeaderList(headers)];
}

/** @throws StompClientError `misuse` */
export function toHeaderList(headers: HeaderValues): HeaderList {
  const entries = isIterable(headers) ? [...headers] : Object.entries(headers);
  return entries.map(([name, value]) => {
    checkHeader(name, value);
    return [name, String(value)] as const;
  });
}

function isIterable(headers: HeaderValues): headers is Extract<HeaderValues, Iterable<unknown>> {
  return Symbol.iterator in headers;
}
