import { aliasTargetOf } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import type { Message } from '../../model/effects.ts';
import { readMessage } from '../../model/read-message.ts';
import { aliasSelector, isStreamByPolicy } from '../../model/stream-rules.ts';
import type { Queue } from '../../state/queues/queue.ts';
import { replacesOldest } from '../../state/streams/stream-growth.ts';
import { keyWithoutFlag } from '../dispatch/message-groups.ts';
import type { MasterContext } from '../master-context.ts';
import { MasterRecordReader, recordNotRead, recordUnreadable } from '../messages/master-record-reader.ts';
import type { QueueAdmin } from './queue-admin.ts';

/**
 * A queue whose messages cannot move yet is examined again after this time, because no event reports that the target
 * has got consumers or room.
 */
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
 * Some pairs of names mean one queue in other products, but two queues here. This class moves the messages from the
 * first queue of such a pair to the second, while the first has no consumers.
 *
 * From `/queue/A::A` to `/queue/A`: an ordinary consumer of `A` takes both queues by itself (`BareSubscriptions`). The
 * move is for the consumers that cannot do that: consumers behind a link, and consumers of an exclusive or auto-delete
 * queue.
 *
 * From `/queue/NAME` to the subscription that `x-queue-name:NAME` has made: the sender's node cannot choose the
 * subscription's queue itself, because it may not know yet that the subscription has begun or ended.
 *
 * Invariant: the messages move in their order, and one move is in flight at a time. `flush` takes a queue from `#due`,
 * `#forwardingOf` chooses its target, and `#forward` moves one batch.
 *
 * The first queue of a pair is the *source*. A source with messages is in either `#due` or `#waiting`, never in both.
 * The other fields only add to these two states:
 *
 *   state                        the queue is examined
 *   #due                         by the next `flush` after `#proposed` is applied
 *   #due and #interrupted        likewise, and even if it has got a consumer
 *   #waiting                     after `retryMs`, or when an event concerns it
 *   #waiting and #reading        likewise, or as soon as records have been read
 *
 * `#unreadable` can go with any of them, and only makes the next retry begin earlier in the queue.
 */
export class AliasForwarder {
  readonly #context: MasterContext;
  readonly #admin: QueueAdmin;
  readonly #isWantedRemotely: (queue: string) => boolean;
  readonly #records: MasterRecordReader;
  /**
   * The queues to examine now (`#due`) and after `retryMs` (`#waiting`). Each has the position at which its search
   * continues: no earlier message is to be moved.
   */
  readonly #due = new Map<string, number>();
  readonly #waiting = new Map<string, number>();
  /**
   * The queues that wait for records, with their positions. An entry may outlast the wait, which costs one needless
   * search.
   */
  readonly #reading = new Map<string, number>();
  /**
   * The first message of each queue that could not be read. The move passes such a message, so that it does not block
   * the queue, and the next retry begins there.
   */
  readonly #unreadable = new Map<string, number>();
  #isTimerSet = false;
  /**
   * The log position of the last move or settlement that must be applied before the next move. The limits of a target
   * count moved messages only when their move is applied.
   */
  #proposed = 0;
  /**
   * The queue whose batch has stopped at a message with a settlement in flight, which may return that message. The next
   * `flush` may move one more batch of it even if the queue has got a consumer meanwhile. A queue that has a consumer
   * is not interrupted again, so this exception ends there.
   */
  #interrupted: string | null = null;

  constructor(context: MasterContext, admin: QueueAdmin, isWantedRemotely: (queue: string) => boolean) {
    this.#context = context;
    this.#admin = admin;
    this.#isWantedRemotely = isWantedRemotely;
    this.#records = new MasterRecordReader(context.options.records);
    this.#noteAll();
  }

  /** The queue has got messages from the position `from` on, or has got a target. Any queue may be reported. */
  handleAliasCandidate(name: string, from: number = 0): void {
    if (this.#isSource(name)) this.#examine(name, from);
  }

  /** The queue may be without consumers now, and the consumer may have returned messages anywhere in it. */
  handleConsumerLeft(name: string): void {
    this.handleAliasCandidate(name);
  }

  /** The new policies may select messages that were passed over. */
  handlePolicyChange(): void {
    this.#noteAll();
    this.#context.scheduler.wake(this);
  }

  #noteAll(): void {
    const { messages, declarations } = this.#context.state;
    this.#waiting.clear();
    this.#reading.clear();
    for (const name of messages.qualified.aliases) this.#due.set(name, 0);
    for (const name of declarations.named.keys()) if (messages.queues.has(name)) this.#due.set(name, 0);
  }

  get hasWork(): boolean {
    return this.#due.size > 0;
  }

  /**
   * True if subscriptions with this queue's name as their `x-queue-name` exist, but the permissions let the queue's
   * messages move to none of them.
   */
  isBarred(name: string): boolean {
    const bindings = [...(this.#context.state.declarations.named.get(name) ?? [])];
    return bindings.length > 0 && !bindings.some(({ topic }) => this.#mayJoin(name, topic));
  }

  /** The policy's `subscribeByName`, which sets `subscribedTopics`, permits the move whatever the permissions say. */
  #mayJoin(name: string, topic: string): boolean {
    const { options } = this.#context;
    const subscribesByName = options.policyOf(name).subscribedTopics !== null;
    return subscribesByName || options.mayJoin(name, topic);
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#records.read(positions, records);
    for (const [name, from] of this.#reading) this.#examine(name, from);
    this.#reading.clear();
  }

  /** Searches the due queues for one that can move messages, and moves one batch of it. */
  flush(mayDispatch: boolean): void {
    const { state, scheduler } = this.#context;
    if (!mayDispatch || state.applied < this.#proposed) return;
    const interrupted = this.#interrupted;
    this.#interrupted = null;
    let examined = 0;
    for (const [name, from] of this.#due) {
      if (examined++ === queuesPerTurn) return scheduler.wakeAfter(this, 0);
      this.#due.delete(name);
      const queue = state.queues.get(name);
      if (!queue?.list.length || !this.#isSource(name)) {
        this.#unreadable.delete(name);
        continue;
      }
      const isFree = (name === interrupted || !this.#hasClients(name)) && this.#mayMoveFrom(queue);
      const forwarding = isFree ? this.#forwardingOf(name) : null;
      if (forwarding !== null) {
        this.#forward(queue, forwarding, from);
        if (this.#due.size > 0) scheduler.wakeAfter(this, 0);
        return;
      }
      // The position is given up. By the time that the queue can move again, its consumers may have returned earlier
      // messages, or it may have another target, which selects other messages.
      this.#retryLater(name, 0);
    }
  }

  #forwardingOf(name: string): Forwarding | null {
    const plainQueue = aliasTargetOf(name);
    return plainQueue === null ? this.#toSubscription(name) : this.#toPlainQueue(plainQueue);
  }

  /** True if the queue is the first of such a pair. */
  #isSource(name: string): boolean {
    const { messages, declarations } = this.#context.state;
    return messages.qualified.aliases.has(name) || declarations.named.has(name);
  }

  #mayMoveFrom({ name, paused }: Queue): boolean {
    const { state, dispatcher } = this.#context;
    if (paused || this.#isStream(name) || !dispatcher.canDispatch(name)) return false;
    // The messages of an exclusive queue are locked for every connection but its owner, and so for the master.
    return !this.#isWantedRemotely(name) && !state.declarations.isLockedFor('', name);
  }

  #hasClients(queue: string): boolean {
    return this.#context.dispatcher.countConsumers(queue).consumers > 0;
  }

  #isStream(queue: string): boolean {
    const { state, options } = this.#context;
    // A queue that its policy makes a stream is declared only with its first message, so the policy is checked too.
    const { streams } = state.messages;
    return streams.isDeclared(queue) || (streams.isEnabled && isStreamByPolicy(options, queue));
  }

  /** For the move from `A::A` to `A`. Null: nobody needs it. */
  #toPlainQueue(target: string): Forwarding | null {
    const { state, options } = this.#context;
    // The clients of a declared queue do not read `A::A` by themselves, and neither do those behind a link.
    const isWanted = this.#hasClients(target)
      ? state.declarations.get(target) !== undefined
      : this.#isWantedRemotely(target);
    // If `A` is a stream, a SEND to `A::A` goes straight there. Only messages that were sent before `A` became a stream
    // are still in `A::A`, and need the move.
    if (!isWanted && !this.#isStream(target)) return null;
    const filter = options.filterOf(aliasSelector);
    return { target, selects: (message) => filter.matches(message, false, 0) };
  }

  /**
   * Chooses the target among the subscriptions with that name: the oldest that is a stream or has consumers. Without
   * `subscribeByName`, the queue may have nothing to do with these subscriptions. Then only messages that were sent to
   * `/amq/queue/NAME` move, and only if the permissions allow it (`BrokerOptions.mayJoin`).
   */
  #toSubscription(name: string): Forwarding | null {
    const { state, options, changes } = this.#context;
    // Until the policies are in force, the node does not know the permissions either.
    if (!options.arePoliciesInForce()) return null;
    // A queue that is bound to a topic keeps its messages. They are copies of topic messages, and the subscription may
    // have its own copies of them.
    if (state.declarations.topicOf(name) !== null || isStreamByPolicy(options, name)) return null;
    const subscribesByName = options.policyOf(name).subscribedTopics !== null;
    let oldest: { readonly queue: string; readonly position: number } | undefined;
    for (const binding of state.declarations.named.get(name) ?? []) {
      const { queue, topic, position } = binding;
      if (position > (oldest?.position ?? Infinity) || changes.isInFlight(queue)) continue;
      if (!this.#isStream(queue) && !this.#hasClients(queue)) continue;
      if (this.#mayJoin(name, topic)) oldest = binding;
    }
    // Dead letters never move. If this queue is the target's dead letter queue, a message would otherwise circle
    // between the two. `isSentToDeclaredQueue`: the sender has written the destination as `/amq/queue/NAME`.
    const selects = (message: Message): boolean =>
      message.deadLetter === null && (subscribesByName || options.isSentToDeclaredQueue(message));
    return oldest === undefined ? null : { target: oldest.queue, selects };
  }

  /**
   * Moves the next batch of the queue, from that position on. It stops at the first message that cannot move yet. What
   * follows depends on the reason:
   *
   * - It has made progress: the queue is examined again from there, once the move is applied.
   * - A record is being read: `handleRecords` continues.
   * - A settlement is in flight: the move continues when that is applied (`#interrupted`).
   * - Anything else, such as a full target: it is tried again after `retryMs`.
   */
  #forward({ name, list }: Queue, { target, selects }: Forwarding, from: number): void {
    const { limits, dispatcher, proposer } = this.#context;
    const room = limits.queues.countFree(target);
    const search = { queue: name, from, through: Infinity, of: 'all', seenMax: messagesPerTurn } as const;
    const found = this.#admin.find({ ...search, foundMax: Math.min(room, messagesPerTurn) });
    let bytes = 0;
    // The records of one move are in memory together, so their total size is limited. The first record may have any
    // size.
    const positions = (found.positions as readonly LogPosition[]).filter((position, i) => {
      list.find(position);
      bytes += list.size;
      return i === 0 || bytes <= bytesPerTurn;
    });
    // The loop decides about the messages in order: each is chosen for the move, or passed over for good. It stops at
    // the first one that it cannot decide yet, so that no later one overtakes it. `next` follows the last decided
    // message.
    const chosen: number[] = [];
    let next = from;
    let isSettling = false;
    const waitsForBranch = this.#createBranchCheck(name, list);
    for (const [i, position] of positions.entries()) {
      if (waitsForBranch(position)) {
        next = position + 1;
        continue;
      }
      const record = this.#records.take(position);
      if (record === recordNotRead) {
        // First stop: the record is on disk. After any progress, the queue is due again anyway and need not wait for
        // it.
        this.#records.request(positions.slice(i));
        if (next === from) this.#reading.set(name, from);
        break;
      }
      list.find(position);
      // Second stop: a consumer holds the message or is settling it, and may still return it.
      const { state } = dispatcher.findHolder(list);
      isSettling = state === 'settling';
      if (isSettling || state === 'held') break;
      if ((record === recordUnreadable || state === 'set-aside') && !this.#unreadable.has(name))
        this.#unreadable.set(name, position);
      const reference = { position, destination: name, deadLetter: list.deadLetter };
      const isSelected = record !== recordUnreadable && selects(readMessage(record, reference));
      // Third stop: the target is a stream without room. The limits of an ordinary queue are in `room`.
      if (isSelected && this.#lacksRoom(target, list.size)) break;
      if (isSelected) chosen.push(position);
      next = position + 1;
    }
    // These messages were sent to the target under its other name, so they displace old ones like any SEND.
    const moved = this.#admin.move(name, chosen, target, { ignoresLimits: true });
    // The move waits for a settlement in flight only while the queue has no consumers. A new consumer could otherwise
    // keep it waiting with one settlement after another.
    const awaitsSettlement = isSettling && proposer.position > this.#context.state.applied && !this.#hasClients(name);
    if (awaitsSettlement) this.#interrupted = name;
    // The settlement's own position is unknown, so the wait is for everything that is proposed so far.
    this.#proposed = awaitsSettlement ? proposer.position : (moved?.through ?? 0);
    // `moved` null: the log accepts nothing now. `next === from`: no message was decided, or none is left to examine.
    if (moved === null || (next === from && !awaitsSettlement)) this.#retryLater(name, from);
    else this.#examine(name, next);
  }

  /**
   * Returns a check for the messages that prepared branches hold, and for the others of their groups. A branch can stay
   * in doubt for long, so the move passes these messages. The decision makes the search begin again.
   */
  #createBranchCheck(name: string, list: Queue['list']): (position: number) => boolean {
    const held = new Set(this.#context.state.branches.listHolding(name).flatMap(({ positions }) => positions));
    const groupOf = (position: number): number => (list.find(position) ? keyWithoutFlag(list.group) : 0);
    const groups = new Set([...held].map(groupOf));
    groups.delete(0);
    return (position) => held.has(position) || (groups.size > 0 && groups.has(groupOf(position)));
  }

  /** `CostAdmission` does not check moves, so this method keeps a move from taking the streams beyond their share. */
  #lacksRoom(target: string, size: number): boolean {
    const { state, options, limits } = this.#context;
    return this.#isStream(target) && limits.areStreamsFull && !replacesOldest(state, options, target, size);
  }

  #examine(name: string, from: number): void {
    this.#due.set(name, Math.min(from, this.#due.get(name) ?? from, this.#waiting.get(name) ?? from));
    this.#waiting.delete(name);
    this.#context.scheduler.wake(this);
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
        this.#examine(one, Math.min(position, this.#unreadable.get(one) ?? position));
        this.#unreadable.delete(one);
      }
    });
  }
}
