/** The task of a load process, and its first message. */
export interface WorkerPlan {
  readonly role: 'producers' | 'consumers';
  readonly ports: readonly number[];
  readonly connections: number;
  /** Header lines of CONNECT, each with its line end. */
  readonly connect: string;
  /** See `Dialect.ca`. */
  readonly ca?: string | undefined;
  /** See `Dialect.isWebSocket`. */
  readonly isWebSocket?: boolean | undefined;
  /**
   * Header lines of each SEND, or SUBSCRIBE, `destination` among them. Every producer goes through them in turn; every consumer has a subscription
   * for each.
   */
  readonly targets: readonly string[];
  /** Each consumer subscribes only to the target with its own number. */
  readonly hasOwnTargets?: boolean;
  /** Consumers acknowledge each message. */
  readonly acknowledges: boolean;
  readonly bodyBytes: number;
  /** Producers: open receipts of each connection; 0: no receipts. */
  readonly window: number;
  /** Producers: messages in a transaction, of which only the COMMIT has a receipt; 0: no transactions. */
  readonly batch: number;
  /** Producers: messages a second over all connections of this process; 0: as fast as the window allows. */
  readonly rate: number;
  /** Producers: the most messages of this process that may be on their way to the consumers; 0: no limit. */
  readonly backlogMax: number;
  /** Ends after this many receipts, or messages; 0: at the end of the span. */
  readonly messages: number;
  /** Consumers subscribe when the span begins, not before. */
  readonly subscribesLate: boolean;
}

/** Milliseconds of the machine's monotonic clock. */
export interface Span {
  /** Only events between this and `measureToMs`, when producers stop, are counted. */
  readonly measureFromMs: number;
  readonly measureToMs: number;
  /** Consumers continue until then, so that little is left for the next run. */
  readonly drainToMs: number;
}

/** The receipts, or deliveries, of one second. */
export interface Second {
  count: number;
  slowestMs: number;
}

/** What a load process saw in the measured span. */
export interface WorkerResult {
  readonly role: WorkerPlan['role'];
  /** Receipts, or deliveries. */
  readonly count: number;
  /** Microseconds: SEND to RECEIPT, or SEND to MESSAGE. An HDR histogram, base64. With a rate, from when the message was due. */
  readonly histogram: string;
  /** From the start of the span to its last receipt or delivery. */
  readonly seconds: readonly Second[];
  /** CPU seconds of this process in all. */
  readonly cpuSeconds: number;
}

export type ToWorker =
  | { readonly type: 'plan'; readonly plan: WorkerPlan }
  | { readonly type: 'go'; readonly span: Span }
  /** Messages of this process that consumers have received since the start. */
  | { readonly type: 'delivered'; readonly messages: number };

export type FromWorker =
  /** Connected, and subscribed unless that comes later. */
  | { readonly type: 'ready' }
  /** Messages that consumers of this process have received since the start. */
  | { readonly type: 'delivered'; readonly messages: number }
  | { readonly type: 'ended'; readonly result: WorkerResult };

/** The machine's monotonic clock, the same in every process. */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
