import type { LogPosition } from '@lockstep/kernel';

import type { MasterContext } from '../master/master-context.ts';
import { MasterRecordReader } from '../master/messages/master-record-reader.ts';
import { readMessage } from '../model/read-message.ts';
import type { Queue } from '../state/queues/queue.ts';

const batchMax = { messages: 500, bytes: 4 << 20 };
/** Time between two steps, and before a batch is examined again at the earliest. */
const [pauseMs, repeatMs] = [1, 1000];

interface Expiring {
  readonly position: number;
  readonly expiresAtMs: number;
}

/**
 * Removes the expired messages that have entered forward queues below feature level 7. The state does not know when
 * these messages expire, so each new master reads the expiry from the records of the remaining ones.
 */
export class ConvertedExpiry {
  readonly records: MasterRecordReader;
  isClosed = false;
  readonly #context: MasterContext;

  constructor(context: MasterContext) {
    this.#context = context;
    this.records = new MasterRecordReader(context.options.records);
    const steps = this.#readAll();
    const step = (): void => {
      if (!this.isClosed && steps.next().done !== true) context.timers.after(pauseMs, step);
    };
    step();
  }

  *#readAll(): Generator<void> {
    const { messages, links } = this.#context.state;
    for (const queue of [...messages.directory.forwardQueues.values()].flat()) {
      const { list } = queue;
      for (let from = 0; ;) {
        const batch: LogPosition[] = [];
        for (let bytes = 0; batch.length < batchMax.messages && bytes < batchMax.bytes; from = list.position + 1) {
          if (!list.findFrom(from) || list.position > links.forwardQueuesSince) break;
          batch.push(list.position);
          bytes += list.size;
        }
        if (batch.length === 0) break;
        this.#expire(queue.name, yield* this.#read(queue, batch));
        yield;
      }
    }
  }

  *#read({ name: destination, list }: Queue, batch: readonly LogPosition[]): Generator<void, readonly Expiring[]> {
    const expiring: Expiring[] = [];
    for (const [i, position] of batch.entries()) {
      let record = this.records.take(position);
      if (record === null) this.records.request(batch.slice(i).filter((one) => list.find(one)));
      for (; record === null && list.find(position); record = this.records.take(position)) yield;
      if (!record) continue;
      const expiresAtMs = readMessage(record, { position, destination, deadLetter: null }).attributes?.expiresAtMs ?? 0;
      if (expiresAtMs !== 0) expiring.push({ position, expiresAtMs });
    }
    return expiring;
  }

  /** Removes the messages that have expired, and sets a timer for the others. */
  #expire(queue: string, batch: readonly Expiring[]): void {
    const { state, settlements, timers, now } = this.#context;
    const left = batch.filter(({ position }) => state.queues.get(queue)?.list.find(position) === true);
    if (left.length === 0 || this.isClosed) return;
    const due = left.flatMap(({ position, expiresAtMs }) => (expiresAtMs <= now() ? [position] : []));
    settlements.propose(queue, due, 'expired');
    const nextMs = Math.min(...left.map(({ expiresAtMs }) => expiresAtMs)) - now();
    timers.after(Math.max(repeatMs, nextMs), () => this.#expire(queue, left));
  }
}
