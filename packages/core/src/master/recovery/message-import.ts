import { isScheduleQueue, isRetainedQueue, isTopicBacklog } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { ImportWriter } from '../../model/commands/import-writer.ts';
import type { ImportedMessage } from '../../model/commands/import-writer.ts';
import { offsetJumpCommand, streamLossCommand } from '../../model/commands/streams.ts';
import { deadLetterBytesOf } from '../../model/dead-letter-reason.ts';
import type { Binding, Declaration, DurableClaim } from '../../model/declarations.ts';
import { isSameDeclaration, streamKey } from '../../model/declaration-encoding.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { finalOrder, toRanges } from '../../model/recovery.ts';
import type { ImportOmissions, PendingSchedule, ReconciliationOrder } from '../../model/recovery.ts';
import { isStreamByPolicy } from '../../model/stream-rules.ts';
import { isScheduleMessage } from '../../schedule/schedule.ts';
import {
  declarationBytesOf,
  importedHeapBytesOf,
  scheduleHeapBytes,
  queueHeapBytesOf,
  scheduleNameBytesOf,
  unqueuedHeapBytes,
} from '../../state/limits/costs.ts';
import { boundQueues } from '../../state/messages/enqueue-message.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import { sizeLimitOf } from '../limits/size-limit.ts';
import type { SizeLimit } from '../limits/size-limit.ts';
import type { MasterContext } from '../master-context.ts';
import { describeQueue } from './describe-for-comparison.ts';
import type { QueueFacts } from './describe-for-comparison.ts';
import { findImportExcess } from './import-excess.ts';
import type { ImportedSize, ImportExcess } from './import-excess.ts';

/** A queue with its binding to topics. */
export interface ImportedBinding extends Binding {
  /** See `Replica.durableOwnerOf`. */
  readonly owner: string | null;
  /** See `Replica.durableClaimsOf`. Absent or empty: only `owner` is known. */
  readonly claims?: readonly DurableClaim[];
}

type Wanted = ImportedBinding | Declaration<'stream'>;

function isStream(wanted: Wanted): wanted is Declaration<'stream'> {
  return 'kind' in wanted;
}

/** The log that an import writes to: that of a master (`importTargetOf`), or that of a stopped node. */
export interface ImportTarget {
  readonly state: ReplicatedState;
  readonly now: () => number;
  /** The position of the latest *start entry*. Each mastership and each import begins with one. */
  readonly lastStart: () => number;
  /** Returns the position of the first command; null: the log accepts nothing now. */
  readonly propose: (commands: readonly Uint8Array[]) => LogPosition | null;
  /** False: the log accepts nothing now. */
  readonly declare: (declaration: Declaration) => boolean;
  /** Whether a declaration with that key is proposed, and not applied yet. */
  readonly isInFlight: (key: string) => boolean;
  /** Whether the queue has messages or consumers, and no policy makes it a stream. */
  readonly isQueueInUse: (queue: string) => boolean;
  /**
   * For a topic message that was waiting at the exporting broker to be forwarded to this very broker. Returns the
   * queues that get it here; null: ask again later.
   */
  readonly route: (message: ImportedMessage) => readonly string[] | null;
  /** What the queue can take without destroying a message. */
  readonly roomOf: (queue: string) => Pick<QueueFacts, 'roomMessages' | 'roomBytes' | 'lastPosition'>;
  readonly limitOf: (queue: string) => SizeLimit;
}

export function importTargetOf(context: MasterContext): ImportTarget {
  const { state, options, starts, proposer, changes, consumers, router } = context;
  return {
    state,
    now: () => context.now(),
    lastStart: () => starts.last,
    propose: (commands) => proposer.propose(commands),
    declare: (declaration) => changes.declare(declaration),
    isInFlight: (key) => changes.isInFlight(key),
    isQueueInUse: (queue) =>
      ((state.queues.get(queue)?.list.length ?? 0) > 0 || consumers.isUsed(queue)) && !isStreamByPolicy(options, queue),
    route: (message) => {
      const { queue: topic } = message;
      if (router.isRouteUncertain(topic)) return null;
      const route = router.route(topic, { ...message, position: 0, volatileId: null, destination: topic }, '');
      router.reportMissed();
      // The queues are listed now, so that the subscriptions which the import adds do not get the message. The export
      // contains the messages of those subscriptions separately.
      return route === null ? [] : boundQueues(state, route);
    },
    roomOf: (queue) => describeQueue(context, queue, 0),
    limitOf: (queue) => sizeLimitOf(state, options, queue),
  };
}

/** A stream, or a queue that drops its oldest messages, that has messages and gets more from an import. */
export interface LimitedQueue {
  readonly queue: string;
  /** The position of the last message that the queue had before the import. */
  readonly lastPosition: LogPosition;
  /** When the last of the imported messages for the queue was sent. */
  readonly importedMs: number;
}

/**
 * Imports messages into a log. All of them become visible when the command of `end` is applied. Until then, they are
 * parts of a transaction outside of sequences, which any mastership start entry voids.
 *
 * The caller sets `origin`, calls `declare` for each binding and stream, and `add` for each message. When `isStored`, it
 * may pass the queues from `findLimitedQueues` to `protect`, and may call `declareSubscriptions`. Then it calls `end`.
 *
 * A *reconciliation* is an import of messages that the broker once had itself, after a disaster (ADR 0038).
 *
 * Invariant: `#queues` has one element for each part of the state's open transaction (`transactions.unsequenced`) once
 * `isStored`, in the same order. An index into both is the *number* of a message.
 */
export class MessageImport {
  /** `StreamOffsets.origin` of the broker that has made the export; empty: unknown. Set it before the first message. */
  origin = '';
  /** The instructions of a reconciliation, such as the messages to remove; null: this is an ordinary import. */
  readonly order: ReconciliationOrder | null;
  readonly #target: ImportTarget;
  /** The only queues that a reconciliation may bind to topics; null: an ordinary import binds all. */
  readonly #bindable: ReadonlySet<string> | null;
  readonly #writer = new ImportWriter();
  /**
   * The bindings and streams that `end` declares. Until then, clients can declare the same queues, so `end` checks for
   * conflicts again.
   */
  #wanted: Wanted[] = [];
  /** Position of the start entry that began this import. */
  readonly #startPosition: number;
  readonly #commandBytesMax: number;
  /** The empty queues that get messages from this import. */
  readonly #opened = new Set<string>();
  #heapBytes = 0;
  /** The queue of each message. */
  readonly #queues: string[] = [];
  /** The numbers of the messages that do not enter that queue now: schedules, and those for linked brokers. */
  readonly #unqueued = new Set<number>();
  /** The topic of each durable subscription of the import, which may not be declared yet. */
  readonly #topics = new Map<string, string>();
  /** The numbers of the messages that `end` leaves out. */
  #omitted: readonly number[] = [];
  /** Whether the messages are those of another broker; null: it is not decided yet. */
  #isForeign: boolean | null = null;
  /** The position of the last added message. */
  #last: number;
  /**
   * An encoded message that the log has not accepted yet. The repeated call of `add` uses it, because encoding and
   * routing a message have effects that must happen only once.
   */
  #command: Uint8Array | null = null;

  constructor(target: ImportTarget, startPosition: number, commandBytesMax: number, order: ReconciliationOrder | null) {
    this.order = order;
    this.#bindable = order && new Set(order.bound);
    this.#commandBytesMax = commandBytesMax;
    this.#target = target;
    this.#startPosition = startPosition;
    this.#last = startPosition;
  }

  /** All added messages are committed, and applied on this node. */
  get isStored(): boolean {
    return this.#target.state.applied >= this.#last;
  }

  /** A later start entry has voided the added messages. */
  get isVoid(): boolean {
    return this.#target.lastStart() !== this.#startPosition;
  }

  /**
   * The heap that each node needs for the import. The `CostAccount` does not include this amount until the import has
   * ended.
   */
  get heapBytes(): number {
    return this.#heapBytes;
  }

  /** Another reconciliation has ended since this one compared the two logs. */
  get #isOvertaken(): boolean {
    return (this.#target.state.recoveries.reconciliations.at(-1)?.position ?? 0) > (this.order?.comparedAt ?? Infinity);
  }

  /**
   * `later`: the log accepts nothing now; repeat the call with the same message. `too-large`: it never will, and the
   * import has failed.
   */
  add(message: ImportedMessage): 'accepted' | 'later' | 'too-large' {
    if (this.#command === null) {
      // `forLinks`: the brokers to which the exporting broker still had to forward this topic message.
      const isForSelf = message.forLinks?.includes(this.#target.state.links.self.broker) === true;
      const ownQueues = isForSelf ? this.#target.route(message) : [];
      if (ownQueues === null) return 'later';
      this.#command = this.#writer.message(message, ownQueues);
    }
    if (this.#command.length > this.#commandBytesMax) return 'too-large';
    const position = this.#separateOffsets() ? this.#target.propose([this.#command]) : null;
    if (position === null) return 'later';
    this.#command = null;
    if (message.forLinks !== undefined || isScheduleMessage(message.queue, message.attributes))
      this.#unqueued.add(this.#queues.length);
    // Consecutive messages of a queue share one string for its name, which saves memory.
    const before = this.#queues.at(-1);
    this.#queues.push(before === message.queue ? before : message.queue);
    this.#last = position;
    this.#countHeap(message);
    return 'accepted';
  }

  /** Adds what the message will take of each node's heap, and the cost of its queue if it is the queue's first. */
  #countHeap({ queue, forLinks, attributes, deadLetter }: ImportedMessage): void {
    this.#heapBytes += importedHeapBytesOf(attributes) + deadLetterBytesOf(deadLetter?.reason ?? '');
    if (isScheduleQueue(queue)) this.#heapBytes += scheduleHeapBytes;
    if (attributes?.schedule?.named) this.#heapBytes += scheduleNameBytesOf(queue + attributes.schedule.named.name);
    if (forLinks !== undefined) this.#heapBytes += unqueuedHeapBytes;
    else if (!this.#opened.has(queue) && (this.#target.state.queues.get(queue)?.list.length ?? 0) === 0) {
      this.#opened.add(queue);
      this.#heapBytes += queueHeapBytesOf(queue);
    }
  }

  /**
   * Notes a binding or a stream, which `end` declares just before the messages become visible. Returns the reason if
   * the queue cannot get it.
   */
  declare(wanted: Wanted): string | null {
    // A reconciliation silently leaves out the bindings that its order does not list.
    if (!isStream(wanted) && this.#bindable?.has(wanted.queue) === false) return null;
    const missing = this.#findMissing(wanted);
    if (typeof missing === 'string') return missing;
    this.#wanted.push(wanted);
    if (!isStream(wanted) && isTopicBacklog(wanted.queue) && !isRetainedQueue(wanted.queue))
      this.#topics.set(wanted.queue, splitComposite(wanted.topic)[0]!);
    for (const declaration of missing) this.#heapBytes += declarationBytesOf(declaration);
    return null;
  }

  /**
   * Returns the declarations that the state lacks for `wanted`, or the text of a conflict. A stream that exists keeps
   * its limits.
   */
  #findMissing(wanted: Wanted): readonly Declaration[] | string {
    const { state, isQueueInUse } = this.#target;
    const { queue } = wanted;
    if (isStream(wanted)) {
      if (state.messages.streams.isDeclared(queue)) return [];
      return isQueueInUse(queue) ? `${queue} is a stream in the export, but a queue in use here` : [wanted];
    }
    const { topic, selector, notFrom, owner, claims = [] } = wanted;
    const binding: Declaration = { kind: 'binding', queue, topic, selector, notFrom };
    const known = state.declarations.get(queue);
    if (known !== undefined && !isSameDeclaration(known, binding))
      return `${queue} already exists with another binding`;
    // The stream of a topic is declared again even if it exists, because the master may delete it as empty before the
    // import ends.
    if (known !== undefined && !isRetainedQueue(queue)) return [];
    if (owner === null) return [binding];
    const kept = claims.length > 0 ? claims : [{ login: owner }];
    return [...kept.map((claim) => ({ kind: 'durable-owner' as const, queue, ...claim })), binding];
  }

  /**
   * Declares the subscriptions before `end`. With `--settings`, the new settings can open links, whose messages must
   * find the subscriptions. Returns null if all are proposed, and otherwise the same as `end`.
   */
  declareSubscriptions(): 'later' | { readonly conflict: string } | null {
    return this.#declareWanted(this.#wanted.filter((one) => !isStream(one) && !isRetainedQueue(one.queue)));
  }

  /** Proposes the declarations that `some` need. Null: all are proposed. If there is a conflict, none is proposed. */
  #declareWanted(some: readonly Wanted[]): 'later' | { readonly conflict: string } | null {
    const target = this.#target;
    const missing: (readonly Declaration[])[] = [];
    for (const wanted of some) {
      const { queue } = wanted;
      if (!isRetainedQueue(queue) && (target.isInFlight(queue) || target.isInFlight(streamKey(queue)))) return 'later';
      const found = this.#findMissing(wanted);
      if (typeof found === 'string') return { conflict: found };
      missing.push(found);
    }
    // `declare` proposes. What the log has accepted before its first refusal is not proposed again by the next call.
    const refused = missing.findIndex((ofOne) => !ofOne.every((declaration) => target.declare(declaration)));
    const declared = new Set(refused === -1 ? some : some.slice(0, refused));
    this.#wanted = this.#wanted.filter((one) => !declared.has(one));
    return refused === -1 ? null : 'later';
  }

  /**
   * Returns the queues in which imported messages could displace present ones. Call it when all messages are stored. A
   * reconciliation needs none, because its order has `rooms`.
   */
  findLimitedQueues(): readonly LimitedQueue[] {
    const { state, roomOf } = this.#target;
    if (this.order !== null || this.isVoid) return [];
    // Later messages overwrite earlier ones, so each queue ends up with the time of its last imported message.
    const importedMs = new Map<string, number>();
    for (const [i, { timestampMs }] of state.transactions.unsequenced.entries())
      importedMs.set(this.#queues[i]!, timestampMs);
    return [...importedMs].flatMap(([queue, ms]) => {
      const lastPosition = state.queues.get(queue)?.list.length ? roomOf(queue).lastPosition : undefined;
      return lastPosition ? [{ queue, lastPosition, importedMs: ms }] : [];
    });
  }

  /**
   * Leaves out the oldest imported messages for these queues, as far as the import would otherwise displace messages
   * that the queues have now.
   */
  protect(queues: readonly string[]): void {
    const { state, roomOf } = this.#target;
    const rooms = new Map(queues.map((queue) => [queue, { ...roomOf(queue) }]));
    const parts = state.transactions.unsequenced;
    const omitted: number[] = [];
    // From the newest message to the oldest, so that the newest ones get the room.
    for (let i = rooms.size === 0 ? -1 : parts.length - 1; i >= 0; i--) {
      const room = rooms.get(this.#queues[i]!);
      if (room === undefined) continue;
      room.roomMessages = (room.roomMessages ?? Infinity) - 1;
      room.roomBytes = (room.roomBytes ?? Infinity) - parts[i]!.size;
      if (room.roomMessages < 0 || room.roomBytes < 0) omitted.push(i);
    }
    this.#omitted = omitted;
  }

  /** Returns what the limits of the queues will take. Call it after `protect`, and before the import has ended. */
  findExcess(): readonly ImportExcess[] {
    const { state, limitOf } = this.#target;
    // A subscription has the policy of its topic.
    const ownerOf = (queue: string): string =>
      state.declarations.keeps(queue) ? queue : (this.#topics.get(queue) ?? queue);
    return findImportExcess(
      state,
      (queue) => limitOf(ownerOf(queue)),
      () => this.#listSizes(),
    );
  }

  *#listSizes(): Generator<ImportedSize, void> {
    const omitted = new Set(this.#omitted);
    for (const [i, { size }] of this.#target.state.transactions.unsequenced.entries()) {
      const queue = this.#queues[i];
      if (queue !== undefined && !this.#unqueued.has(i)) yield { queue, size, isOmitted: omitted.has(i) };
    }
  }

  /** The number of messages that `protect` leaves out. */
  get omitted(): number {
    return this.#omitted.length;
  }

  /**
   * Ends the import, which is complete when the returned position is applied. `void`: see `isVoid`. `outdated`: another
   * reconciliation has ended since the comparison of this one. `conflict`: see `declare`. Other results are those of
   * `add`.
   */
  end(): LogPosition | 'later' | 'void' | 'outdated' | 'too-large' | { readonly conflict: string } {
    const { state, propose } = this.#target;
    if (!this.isStored) return 'later';
    // The end command states how many messages the import has. If the log contained another number, every member would
    // stop when it applies that command.
    if (this.isVoid || state.transactions.unsequenced.length !== this.#queues.length) return 'void';
    if (this.#isOvertaken) return 'outdated';
    if (!this.#separateOffsets()) return 'later';
    // An imported message of a subscription names its topic, but it was published long ago. `isLocal` keeps it from
    // being forwarded to linked brokers like a new message of that topic.
    const isLocal = state.links.hasLinked;
    const omissions: ImportOmissions | null = this.omitted > 0 ? { omitted: toRanges(this.#omitted) } : null;
    const instructions =
      this.order === null ? omissions : finalOrder(this.order, (schedule) => this.#isWaiting(schedule));
    // Any text makes the import local, so one without instructions gets an empty text.
    const emptyText = isLocal ? '' : null;
    const command = this.#writer.end(instructions === null ? emptyText : JSON.stringify(instructions));
    if (command.length > this.#commandBytesMax) return 'too-large';
    // The declarations come after all checks, so that an import which fails there declares nothing. They precede the
    // end in the log, so that the messages find their streams and subscriptions.
    const obstacle = this.#declareWanted(this.#wanted);
    if (obstacle !== null) return obstacle;
    // The other broker may have had further messages after its export, so readers of its streams get a gap.
    return propose(this.#isForeign ? [command, streamLossCommand()] : [command]) ?? 'later';
  }

  /**
   * Whether a schedule is still waiting for its due time, so that its run will reach the subscriptions that this import
   * creates. If the schedule is due, its run may be on its way already.
   */
  #isWaiting({ position, dueMs }: PendingSchedule): boolean {
    const { state, now } = this.#target;
    return dueMs > now() && state.messages.directory.findScheduleQueue(position)?.list.notBeforeMs === dueMs;
  }

  /**
   * If the export is of another broker, moves the offsets of streams far ahead, because readers may come back with
   * offsets of that broker. Returns false if the log accepts nothing now.
   */
  #separateOffsets(): boolean {
    if (this.#isForeign !== null) return true;
    const { state, propose, now } = this.#target;
    const { offsets } = state.messages.streams;
    // A reconciliation brings messages of the broker's own past.
    const isForeign = this.order === null && !offsets.isOwn(this.origin);
    const mustJump = isForeign && offsets.needsJump(this.origin);
    if (mustJump && propose([offsetJumpCommand(this.origin, now())]) === null) return false;
    this.#isForeign = isForeign;
    return true;
  }
}
