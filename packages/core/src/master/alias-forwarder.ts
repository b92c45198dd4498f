import { aliasTargetOf, routeHeader } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { readMessage } from '../model/read-message.ts';
import type { Queue } from '../state/queue.ts';
import type { MasterContext } from './master-context.ts';
import { MasterRecordReader } from './master-record-reader.ts';
import type { QueueAdmin } from './queue-admin.ts';

/** A queue that keeps its messages is examined again after this time, because demand and room come without notice. */
const retryMs = 1000;
/** Limits of one turn. */
const queuesPerTurn = 100;
const messagesPerTurn = 500;
const bytesPerTurn = 8 * 1024 * 1024;
/** Limit of the queues that are examined again within `retryMs`. */
const retriedMax = 1000;

/**
 * Moves the messages of `/queue/A::A` to `/queue/A` for consumers that cannot take a second queue, as ordinary ones do
 * (`BareSubscriptions`): those behind a link, and those of an exclusive or auto-delete queue.
 */
export class AliasForwarder {
  readonly #context: MasterContext;
  readonly #admin: QueueAdmin;
  readonly #isWantedRemotely: (queue: string) => boolean;
  readonly #records: MasterRecordReader;
  /** The queues to examine now, and later. Each has the position below which no message is for `A`. */
  readonly #due = new Map<string, number>();
  readonly #waiting = new Map<string, number>();
  /** Those of the waiting queues whose records are being read. */
  readonly #reading = new Map<string, number>();
  #isTimerSet = false;
  /** The last move. The limits of `A` count its messages once it is applied. */
  #proposed = 0;

  constructor(context: MasterContext, admin: QueueAdmin, isWantedRemotely: (queue: string) => boolean) {
    this.#context = context;
    this.#admin = admin;
    this.#isWantedRemotely = isWantedRemotely;
    this.#records = new MasterRecordReader(context.options.records);
    const { qualified } = context.state.messages;
    for (const name of qualified.aliases) this.#due.set(name, 0);
    qualified.onAliasFilled = (name) => this.#examine(name, 0);
  }

  close(): void {
    this.#context.state.messages.qualified.onAliasFilled = null;
  }

  get hasWork(): boolean {
    return this.#due.size > 0;
  }

  /** See `Mastership.recordsRead`. */
  recordsRead(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#records.read(positions, records);
    for (const [name, from] of this.#reading) this.#examine(name, from);
    this.#reading.clear();
  }

  flush(mayDispatch: boolean): void {
    const { state, timers } = this.#context;
    if (!mayDispatch || state.applied < this.#proposed) return;
    let examined = 0;
    for (const [name, from] of this.#due) {
      if (examined++ === queuesPerTurn) return void timers.after(0, () => {});
      this.#due.delete(name);
      const [queue, target] = [state.queues.get(name), aliasTargetOf(name)!];
      if (queue === undefined || queue.list.length === 0) continue;
      if (this.#isForwarded(queue, target)) {
        this.#forward(queue, target, from);
        if (this.#due.size > 0) timers.after(0, () => {});
        return;
      }
      this.#retryLater(name, 0);
    }
  }

  #isForwarded({ name, paused }: Queue, target: string): boolean {
    const { state, dispatcher } = this.#context;
    const hasClients = (queue: string): boolean => dispatcher.countConsumers(queue).consumers > 0;
    const isStream = (queue: string): boolean => state.messages.streams.isDeclared(queue);
    if (paused || isStream(name) || isStream(target) || !dispatcher.canDispatch(name)) return false;
    if (hasClients(name) || this.#isWantedRemotely(name) || state.declarations.isLockedFor('', name)) return false;
    return hasClients(target) ? state.declarations.get(target) !== undefined : this.#isWantedRemotely(target);
  }

  #forward({ name, list }: Queue, target: string, from: number): void {
    const { limits, options, dispatcher } = this.#context;
    const room = limits.queues.countFree(target);
    const search = { queue: name, from, through: Infinity, of: 'all', seenMax: messagesPerTurn } as const;
    const found = this.#admin.find({ ...search, foundMax: Math.min(room, messagesPerTurn) });
    let bytes = 0;
    // Their records are in memory together. The first one may have any size.
    const positions = (found.positions as readonly LogPosition[]).filter((position, i) => {
      list.find(position);
      bytes += list.size;
      return i === 0 || bytes <= bytesPerTurn;
    });
    const filter = options.filterOf(`"${routeHeader}" IS NULL`);
    const chosen: number[] = [];
    let next = from;
    for (const [i, position] of positions.entries()) {
      const record = this.#records.take(position);
      if (record === null) {
        this.#records.request(positions.slice(i));
        if (next === from) this.#reading.set(name, from);
        break;
      }
      list.find(position);
      // A consumer that has left may still return this message, and later ones must not overtake it.
      const { state } = dispatcher.findHolder(list);
      if (state === 'held' || state === 'settling') break;
      const reference = { position, destination: name, deadLetter: list.deadLetter };
      if (record !== undefined && filter.matches(readMessage(record, reference), false, 0)) chosen.push(position);
      next = position + 1;
    }
    const moved = this.#admin.move(name, chosen, target);
    this.#proposed = moved?.through ?? 0;
    if (moved === null || next === from) this.#retryLater(name, from);
    else this.#examine(name, next);
  }

  #examine(name: string, from: number): void {
    this.#waiting.delete(name);
    this.#due.set(name, from);
    this.#context.turns.add(this);
  }

  #retryLater(name: string, from: number): void {
    this.#waiting.set(name, from);
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.#context.timers.after(retryMs, () => {
      this.#isTimerSet = false;
      let count = 0;
      for (const [one, position] of this.#waiting) {
        if (count++ === retriedMax) return this.#retryLater(one, position);
        this.#examine(one, position);
      }
    });
  }
}
