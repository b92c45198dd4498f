import { aliasTargetOf, routeHeader } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import type { Message } from '../model/effects.ts';
import { readMessage } from '../model/read-message.ts';
import { isStreamByPolicy } from '../model/stream-rules.ts';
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

/** Where the messages of a queue go, and which of them. */
interface Forwarding {
  readonly target: string;
  readonly selects: (message: Message) => boolean;
}

/**
 * Moves messages between two queues that are one queue at other brokers, while the first has no consumers:
 *
 * - from `/queue/A::A` to `/queue/A`, for consumers that cannot take a second queue, as ordinary ones do
 *   (`BareSubscriptions`): those behind a link, and those of an exclusive or auto-delete queue;
 * - from `/queue/NAME` to the subscription that `x-queue-name:NAME` has made. The sender's node cannot choose that
 *   queue, because it may not know the subscription yet, or that it has ended.
 */
export class AliasForwarder {
  readonly #context: MasterContext;
  readonly #admin: QueueAdmin;
  readonly #isWantedRemotely: (queue: string) => boolean;
  readonly #records: MasterRecordReader;
  /** The queues to examine now, and later. Each has the position below which no message is for the other queue. */
  readonly #due = new Map<string, number>();
  readonly #waiting = new Map<string, number>();
  /** Those of the waiting queues whose records are being read. */
  readonly #reading = new Map<string, number>();
  #isTimerSet = false;
  /** The last move. The limits of its target count its messages once it is applied. */
  #proposed = 0;

  constructor(context: MasterContext, admin: QueueAdmin, isWantedRemotely: (queue: string) => boolean) {
    this.#context = context;
    this.#admin = admin;
    this.#isWantedRemotely = isWantedRemotely;
    this.#records = new MasterRecordReader(context.options.records);
    const { messages, declarations } = context.state;
    this.#noteAll();
    declarations.onNamed = (name) => this.#examine(name, 0);
    messages.onPossibleAliasFilled = (name) => {
      if (messages.qualified.aliases.has(name) || declarations.named.has(name)) this.#examine(name, 0);
    };
  }

  /** The policies have changed, and may select messages that were passed over. */
  examineAll(): void {
    this.#noteAll();
    this.#context.turns.add(this);
  }

  #noteAll(): void {
    const { messages, declarations } = this.#context.state;
    this.#waiting.clear();
    this.#reading.clear();
    for (const name of messages.qualified.aliases) this.#due.set(name, 0);
    for (const name of declarations.named.keys()) if (messages.queues.has(name)) this.#due.set(name, 0);
  }

  close(): void {
    this.#context.state.messages.onPossibleAliasFilled = null;
    this.#context.state.declarations.onNamed = null;
  }

  get hasWork(): boolean {
    return this.#due.size > 0;
  }

  /** Whether subscriptions have the queue's name, and the permissions keep its messages from all of them. */
  isBarred(name: string): boolean {
    const bindings = [...(this.#context.state.declarations.named.get(name) ?? [])];
    return bindings.length > 0 && !bindings.some(({ topic }) => this.#mayJoin(name, topic));
  }

  #mayJoin(name: string, topic: string): boolean {
    const { options } = this.#context;
    return options.policyOf(name).subscribedTopics !== null || options.mayJoin(name, topic);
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
      const [queue, alias] = [state.queues.get(name), aliasTargetOf(name)];
      if (queue === undefined || queue.list.length === 0) continue;
      if (alias === null && !state.declarations.named.has(name)) continue;
      const forwarding = this.#isUnused(queue) ? (alias === null ? this.#toNamed(name) : this.#toAlias(alias)) : null;
      if (forwarding !== null) {
        this.#forward(queue, forwarding, from);
        if (this.#due.size > 0) timers.after(0, () => {});
        return;
      }
      this.#retryLater(name, 0);
    }
  }

  #isUnused({ name, paused }: Queue): boolean {
    const { state, dispatcher } = this.#context;
    if (paused || this.#isStream(name) || !dispatcher.canDispatch(name)) return false;
    return !this.#hasClients(name) && !this.#isWantedRemotely(name) && !state.declarations.isLockedFor('', name);
  }

  #hasClients(queue: string): boolean {
    return this.#context.dispatcher.countConsumers(queue).consumers > 0;
  }

  #isStream(queue: string): boolean {
    return this.#context.state.messages.streams.isDeclared(queue);
  }

  #toAlias(target: string): Forwarding | null {
    const { state, options } = this.#context;
    const isWanted = this.#hasClients(target)
      ? state.declarations.get(target) !== undefined
      : this.#isWantedRemotely(target);
    // A SEND to `A::A` goes straight to a stream, unless it has come before the declaration.
    if (!isWanted && !this.#isStream(target)) return null;
    const filter = options.filterOf(`"${routeHeader}" IS NULL`);
    return { target, selects: (message) => filter.matches(message, false, 0) };
  }

  /**
   * Chooses the oldest subscription that is a stream or has consumers. Without `subscribeByName`, the name may be that of an
   * unrelated queue, so only messages for RabbitMQ's address move, and only between the same users.
   */
  #toNamed(name: string): Forwarding | null {
    const { state, options, changes } = this.#context;
    // Before that, the node does not know the permissions either.
    if (!options.arePoliciesInForce()) return null;
    // It has copies of topic messages, which the subscription may have too.
    if (state.declarations.topicOf(name) !== null || isStreamByPolicy(options, name)) return null;
    const isSameQueue = options.policyOf(name).subscribedTopics !== null;
    let oldest: { readonly queue: string; readonly position: number } | undefined;
    for (const binding of state.declarations.named.get(name) ?? []) {
      const { queue, topic, position } = binding;
      if (position > (oldest?.position ?? Infinity) || changes.isInFlight(queue)) continue;
      if (!this.#isStream(queue) && !this.#hasClients(queue)) continue;
      if (this.#mayJoin(name, topic)) oldest = binding;
    }
    // A dead letter could circle between the two queues.
    const selects = (message: Message): boolean =>
      message.deadLetter === null && (isSameQueue || options.isSentToDeclaredQueue(message));
    return oldest === undefined ? null : { target: oldest.queue, selects };
  }

  #forward({ name, list }: Queue, { target, selects }: Forwarding, from: number): void {
    const { limits, dispatcher } = this.#context;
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
      if (record !== undefined && selects(readMessage(record, reference))) chosen.push(position);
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
