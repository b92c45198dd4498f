import type { ClientTransaction } from '../api/stomp-client.ts';
import type { ClientClock } from '../connection/streams.ts';

/** The records for one message of a state stream, and the acknowledgements that take effect with it. */
export interface RecordBatch {
  /** Rises from batch to batch. */
  readonly number: number;
  readonly records: string[];
  readonly settlements: ((transaction: ClientTransaction) => void)[];
  /** A worker waits for this message to come back. */
  needsEcho: boolean;
  /** Resolves when the broker has confirmed the message. */
  readonly stored: Promise<void>;
}

/** A longer record has a message of its own, so that its refusal affects no other job. */
export const batchCharactersMax = 16_000;

/** Joins the records of one turn of the event loop, so that busy clients need few messages for many jobs. */
export class RecordBatches {
  readonly #clock: ClientClock;
  readonly #store: (body: string, batch: RecordBatch) => Promise<void>;
  #open: { readonly batch: RecordBatch; readonly resolve: (stored: Promise<void>) => void } | null = null;
  #characters = 0;
  #count = 0;

  /** `store` rejects instead of throwing. */
  constructor(clock: ClientClock, store: (body: string, batch: RecordBatch) => Promise<void>) {
    this.#clock = clock;
    this.#store = store;
  }

  /** Takes a record in JSON. The caller must handle a rejection of `stored`. */
  add(record: string): RecordBatch {
    if (this.#characters + record.length > batchCharactersMax) this.flush();
    if (this.#open === null) {
      let resolve!: (stored: Promise<void>) => void;
      const stored = new Promise<void>((given) => (resolve = given));
      const batch = { number: ++this.#count, records: [], settlements: [], needsEcho: false, stored };
      this.#open = { batch, resolve };
      this.#clock.atTurnEnd(() => this.flush());
    }
    this.#characters += record.length + 1;
    this.#open.batch.records.push(record);
    return this.#open.batch;
  }

  /** Like `add`, but begins a batch. If the caller then calls `flush`, the record shares its fate with no other. */
  addToNew(record: string): RecordBatch {
    this.flush();
    return this.add(record);
  }

  flush(): void {
    if (this.#open === null) return;
    const { batch, resolve } = this.#open;
    [this.#open, this.#characters] = [null, 0];
    resolve(this.#store(`[${batch.records.join()}]`, batch));
  }
}
