import { defaultHost } from '@lockstep/kernel';
import type { LogPosition, Steps } from '@lockstep/kernel';
import type { KeptSubscription } from '../../links/kept-subscription.ts';
import {
  keepSubscriptionCommand,
  pauseLinkCommand,
  writeForgetQueue,
  writeMoveMessages,
  writePauseQueue,
} from '../../model/commands/queue-admin.ts';
import type { HolderDetails } from '../../model/status.ts';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeSettleHead } from '../../model/commands/encoder.ts';
import { withoutBroker } from '../../model/destinations/remote-queue.ts';
import { isOriginGone, isQueueGone } from '../../state/queues/dead-letter-origins.ts';
import type { MessageReference } from '../../model/effects.ts';
import { ScheduleRemoval } from '../schedules/schedule-removal.ts';
import type { ReconciliationOrder } from '../../model/recovery.ts';
import { answerComparison, describeBasis } from '../recovery/describe-for-comparison.ts';
import type { ComparisonAnswers, ComparisonBasis, ComparisonQuery } from '../recovery/describe-for-comparison.ts';
import { importTargetOf, MessageImport } from '../recovery/message-import.ts';
import { hostRemovedCommand, settingsCommand } from '../../state/settings-history.ts';
import type { SettingsRevision } from '../../state/settings-history.ts';
import type { MasterContext } from '../master-context.ts';
import { MoveTarget } from './move-target.ts';
import type { MoveExcess, MoveOptions } from './move-target.ts';
import type { OperatorAction } from '../../model/branches.ts';
import { writeBranchDecision } from '../../model/commands/branches.ts';

/** Selects messages, in the order in which they were sent. */
export interface MessageSearch {
  readonly queue: string;
  /** First and last position, both included. Messages that have entered the queue after `through` are left out. */
  readonly from: number;
  readonly through: number;
  /** `dead`: only dead letters; a name: only dead letters from that queue. */
  readonly of: 'all' | 'dead' | { readonly cameFrom: string };
  /** The maximum numbers of messages found and examined. */
  readonly foundMax: number;
  readonly seenMax: number;
}

export interface MessageSearchResult {
  readonly positions: readonly number[];
  /** The position at which to continue; null: there are no more messages. */
  readonly next: number | null;
}

/** A proposed change. The change is complete when the log has been applied up to `through` in the same mastership. */
export interface ProposedAdminWork {
  /** The number of affected messages. */
  readonly messages: number;
  /** 0: nothing had to be proposed. */
  readonly through: LogPosition | 0;
}

export interface ProposedMove extends ProposedAdminWork {
  /** The targets that lack room for some of their messages. */
  readonly excess: readonly MoveExcess[];
}

/** The messages of a queue up to a position of the log: what a purge or a deletion would destroy. */
export interface QueueContents {
  readonly through: number;
  /** The messages that no consumer holds. */
  readonly ready: number;
  /** The size of the `ready` messages, without those whose record another queue still needs. */
  readonly freedBytes: number;
  /** The messages that consumers hold. */
  readonly held: number;
  /** The messages that have entered the queue after `through`. */
  readonly newer: number;
}

/** A message in its queue, for display. */
export interface BrowsedMessage extends MessageReference {
  readonly size: number;
  /** Number of counted deliveries. */
  readonly count: number;
  readonly redelivered: boolean;
  readonly state: HolderDetails['state'];
  /** When a delayed message is due; absent: it is due. */
  readonly dueMs?: number;
  /** It is a dead letter that cannot return: see `countWithoutOrigin`. */
  readonly lacksOrigin?: true;
}

const measuredPerStep = 256;

/**
 * Carries out operators' commands on the master: it finds, deletes and moves messages, pauses and deletes queues, and
 * logs changes of the settings. Other parts of the master use the same operations.
 *
 * It keeps no state. A call proposes one change, which is small enough for a turn and for the log if it names at most
 * some thousand messages. For a purge, the caller therefore repeats three steps: `find` a batch, `drop` it, and wait
 * until `through` is applied. Null: the log does not accept commands at present, and the call can be repeated.
 *
 * Invariant: a message is marked as settling before its removal or move is proposed, so that no consumer gets it
 * meanwhile. `#propose` undoes the marks if the log refuses. Unacknowledged messages stay with their consumers unless
 * the operation is `forced`.
 */
export class QueueAdmin {
  readonly #context: MasterContext;

  constructor(context: MasterContext) {
    this.#context = context;
  }

  /** Returns one batch of a search, whatever the messages' holders. The operation that gets the batch checks those. */
  find({ queue, from, through, of, foundMax, seenMax }: MessageSearch): MessageSearchResult {
    const list = this.#context.state.queues.get(queue)?.list;
    const late = this.findLateArrivals(queue, through);
    const positions: number[] = [];
    let next = from;
    for (let examined = 0; list?.findFrom(next) === true && list.position <= through; examined++) {
      if (examined === seenMax || positions.length === foundMax) return { positions, next };
      const { position } = list;
      next = position + 1;
      const deadLetter = of === 'all' ? null : list.deadLetter;
      const isSelected =
        of === 'all' ||
        (deadLetter !== null && (of === 'dead' || withoutBroker(deadLetter.originalDestination) === of.cameFrom));
      if (isSelected && !late.has(position)) positions.push(position);
    }
    return { positions, next: null };
  }

  /** Counts the messages of the queue. A message whose settlement is in flight has already left. */
  *measure(queue: string, through: number): Steps<QueueContents> {
    const { state, dispatcher } = this.#context;
    const contents = { through, ready: 0, freedBytes: 0, held: 0, newer: 0 };
    const list = state.queues.get(queue)?.list;
    if (list === undefined) return contents;
    const late = this.findLateArrivals(queue, through);
    for (let from = 0, seen = 1; list.findFrom(from) && list.position <= through; seen++) {
      const { position, size } = list;
      const holder = dispatcher.findHolder(list).state;
      from = position + 1;
      if (late.has(position)) contents.newer++;
      else if (holder === 'held') contents.held++;
      else if (holder !== 'settling') {
        contents.ready++;
        if (state.messages.countHolders(position) === 1) contents.freedBytes += size;
      }
      if (seen % measuredPerStep === 0) yield measuredPerStep;
    }
    contents.newer += list.countFrom(through + 1);
    return contents;
  }

  /**
   * Returns the messages that have entered the queue after the position `through`, but have an older position. A moved
   * message or a dead letter keeps the position of its record.
   */
  findLateArrivals(queue: string, through: number): ReadonlySet<number> {
    const { queues, messages } = this.#context.state;
    const found = queues.get(queue);
    return found === undefined ? new Set() : messages.lateArrivals.after(found, through);
  }

  /** False: `find` may return messages that have entered the queue after that position. */
  knowsLateArrivals(queue: string, through: number): boolean {
    const { queues, messages } = this.#context.state;
    const found = queues.get(queue);
    return found === undefined || messages.lateArrivals.knowsAll(found, through);
  }

  /** Returns up to `max` messages from that position on, in the order in which they were sent. */
  browse(queue: string, from: number, max: number): readonly BrowsedMessage[] {
    const found = this.#context.state.queues.get(queue);
    const messages: BrowsedMessage[] = [];
    const nowMs = this.#context.dispatcher.now();
    for (let next = from; messages.length < max && found?.list.findFrom(next) === true;) {
      const { position, deadLetter: stored, size, count, notBeforeMs } = found.list;
      const deadLetter = stored && { ...stored, originalDestination: withoutBroker(stored.originalDestination) };
      const redelivered = found.foundWasDelivered;
      const { state } = this.#context.dispatcher.findHolder(found.list);
      const { key } = found.list.found;
      const traits = { ...(key && { key }), ...(notBeforeMs > nowMs && { dueMs: notBeforeMs }) };
      const origin =
        stored !== null && isOriginGone(this.#context.state, stored.originalDestination)
          ? ({ lacksOrigin: true } as const)
          : {};
      messages.push({
        position,
        destination: queue,
        deadLetter,
        size,
        count,
        redelivered,
        state,
        ...traits,
        ...origin,
      });
      next = position + 1;
    }
    return messages;
  }

  /**
   * Lets the caller wait for all commands that are in flight now. These may return messages to their queues, or make
   * them dead letters.
   */
  get inFlight(): ProposedAdminWork {
    return { messages: 0, through: this.#context.proposer.position as LogPosition };
  }

  /** Once this position is applied, the state agrees with all RECEIPTs so far. */
  get answeredThrough(): LogPosition {
    const { answeredThrough, supersededThrough } = this.#context.proposer;
    return Math.max(answeredThrough, supersededThrough) as LogPosition;
  }

  /**
   * True if dead letters or moved messages are between two queues, because they need a new record first
   * (`PendingCopies`). No operation finds these messages until they have entered their new queue.
   */
  get isCopying(): boolean {
    return this.#context.state.copies.size > 0;
  }

  /** Counts the `PendingCopies` that will enter this queue. */
  countCopiesFor(queue: string): number {
    return this.#context.state.copies.countFor(queue);
  }

  /**
   * True while a node that has not attached to this master may hold messages of the queue. Meanwhile, no operation
   * removes or moves messages of that queue.
   */
  awaitsHolders(queue: string): boolean {
    return !this.#context.dispatcher.canDispatch(queue);
  }

  /** Deletes messages permanently. `forced`: also unacknowledged ones, whose acknowledgements then have no effect. */
  drop(
    queue: string,
    positions: readonly number[],
    forced: boolean,
    reason: 'purged' | 'deleted' = 'purged',
  ): ProposedAdminWork | null {
    const settling = positions.filter((position) => this.#beginDropping(queue, position, forced));
    const out = new ByteWriter(0);
    writeSettleHead(out);
    this.#context.writer.writeRemovals(out, queue, reason, settling);
    return this.#propose(queue, settling, [out]);
  }

  /** Removes schedules (`Replica.listSchedules`). The caller has to call `advance` until it is finished. */
  removeSchedules(schedules: readonly number[] | 'all', host: string = defaultHost): ScheduleRemoval {
    return new ScheduleRemoval(host, schedules, this.#context);
  }

  /** Begins an import and voids an unfinished earlier one. Returns null if the log accepts nothing now. */
  beginImport(commandBytesMax: number, order: ReconciliationOrder | null = null): MessageImport | null {
    const startPosition = this.#context.starts.renew();
    return startPosition === null
      ? null
      : new MessageImport(importTargetOf(this.#context), startPosition, commandBytesMax, order);
  }

  /**
   * This and `answerComparison` tell `lockstep reconcile` what the broker has, to compare with the logs of a lost site.
   */
  describeBasis(): ComparisonBasis {
    return describeBasis(this.#context);
  }

  answerComparison(query: ComparisonQuery): ComparisonAnswers {
    return answerComparison(this.#context, query);
  }

  /**
   * Moves messages to another queue, or (null) moves dead letters back to their original queues. Their delivery counts
   * restart. Messages stay if their target no longer exists, or has no room for them (`MoveTarget`).
   */
  move(queue: string, positions: readonly number[], to: string | null, options: MoveOptions = {}): ProposedMove | null {
    const { state, dispatcher, limits, names } = this.#context;
    const source = state.queues.get(queue);
    const settling: number[] = [];
    const targets = new Map<string, MoveTarget>();
    for (const position of positions) {
      // A superseded message would not arrive: it is about to be removed.
      if (source?.list.find(position) !== true || source.keys?.superseded.has(position) === true) continue;
      const { size, deadLetter } = source.list;
      if (dispatcher.findHolder(source.list).state !== 'ready') continue;
      // Without `to`, a message that is not a dead letter has its own queue as its target, and so stays.
      const name = to ?? deadLetter?.originalDestination ?? queue;
      if (name === queue || (to === null ? isOriginGone(state, name) : isQueueGone(state, name))) continue;
      const target = targets.getOrInsertComputed(name, () => new MoveTarget(this.#context, name, options));
      if (!target.admits(size) || !dispatcher.startSettlement(null, queue, position)) continue;
      settling.push(position);
      target.add(position, size);
    }
    const receiving = [...targets].filter(([, target]) => target.positions.length > 0);
    const commands = receiving.map(([name, target]) => {
      const out = new ByteWriter(0);
      writeMoveMessages(out, names.bytesOf(queue), names.bytesOf(name), target.positions);
      return out;
    });
    // Until the move is applied, neither a SEND nor another move may take the same room.
    if (settling.length > 0) limits.reserveInQueues(new Map(receiving.map(([name, { added }]) => [name, added])));
    const proposed = this.#propose(queue, settling, commands);
    return proposed && { ...proposed, excess: [...targets.values()].flatMap(({ excess }) => excess ?? []) };
  }

  /**
   * Counts the dead letters at these positions that `move` cannot return, because their original queue has been
   * deleted, or belongs to another broker.
   */
  countWithoutOrigin(queue: string, positions: readonly number[]): number {
    const list = this.#context.state.queues.get(queue)?.list;
    return positions.filter((position) => {
      const origin = list?.find(position) === true ? list.deadLetter?.originalDestination : undefined;
      return origin !== undefined && isOriginGone(this.#context.state, origin);
    }).length;
  }

  /** Proposes a revision of the broker's settings: see `SettingsHistory.add`. */
  addSettings(revision: SettingsRevision, removedHosts: readonly string[] = []): ProposedAdminWork | null {
    const through = this.#context.proposer.propose([settingsCommand(revision, removedHosts)]);
    return through === null ? null : { messages: 0, through };
  }

  /**
   * Refuses further messages for these hosts, until the returned function is called and all proposals so far are
   * applied.
   */
  closeHosts(hosts: readonly string[]): () => void {
    const endAt = this.#context.limits.closedHosts.close(hosts);
    return () => endAt(this.#context.proposer.position);
  }

  /** Takes the host out of `Replica.removingHosts`. */
  endHostRemoval(host: string): ProposedAdminWork | null {
    const through = this.#context.proposer.propose([hostRemovedCommand(host)]);
    return through === null ? null : { messages: 0, through };
  }

  /** Pauses a link under any master, or (`on` false) resumes it. */
  pauseLink(link: string, on: boolean): ProposedAdminWork | null {
    const through = this.#context.proposer.propose([pauseLinkCommand(link, on)]);
    return through === null ? null : { messages: 0, through };
  }

  /** Records a link's durable subscription at another product. */
  keepSubscription(subscription: KeptSubscription): ProposedAdminWork | null {
    const through = this.#context.proposer.propose([keepSubscriptionCommand(subscription)]);
    return through === null ? null : { messages: 0, through };
  }

  /** Decides the branch at that position in place of its manager, or forgets such a decision. */
  decideBranch(branch: number, action: OperatorAction): ProposedAdminWork | null {
    const through = this.#context.proposer.proposeOne((out) => writeBranchDecision(out, branch, action));
    return through === null ? null : { messages: 0, through };
  }

  /** Pauses delivery from the queue under any master, or (`on` false) resumes it. */
  pause(queue: string, on: boolean): ProposedAdminWork | null {
    const out = new ByteWriter(0);
    writePauseQueue(out, this.#context.names.bytesOf(queue), on);
    return this.#propose(queue, null, [out]);
  }

  /**
   * Discards the queue's settings, and the queue itself if it is empty and has no consumers. Without consumers, its
   * binding to a topic is removed as well, which ends a durable subscription. A declaration that was logged after the
   * position `through` stays.
   */
  forget(queue: string, through: number = Infinity): ProposedAdminWork | null {
    const { declarations } = this.#context.state;
    const stored = declarations.get(queue) ?? declarations.streamOf(queue) ?? declarations.expiryOf(queue);
    const hasConsumers = this.#context.dispatcher.countConsumers(queue).consumers > 0;
    const isRemoved = stored !== undefined && stored.position <= through && !hasConsumers;
    if (isRemoved && !this.#context.changes.remove(stored)) return null;
    const out = new ByteWriter(0);
    writeForgetQueue(out, this.#context.names.bytesOf(queue));
    return this.#propose(queue, null, [out]);
  }

  /** Marks the message as settling, if it may be deleted. False: it must be left out. */
  #beginDropping(queue: string, position: number, forced: boolean): boolean {
    const list = this.#context.state.queues.get(queue)?.list;
    if (list?.find(position) !== true) return false;
    const { state, consumer } = this.#context.dispatcher.findHolder(list);
    // A message that is set aside as unreadable has no consumer and no settlement in flight, so it can be dropped as it
    // is.
    if (state === 'set-aside') return true;
    if (state === 'settling' || (state === 'held' && !forced)) return false;
    return this.#context.dispatcher.startSettlement(consumer, queue, position);
  }

  /** `settling`: the messages that the commands settle; null: none are affected. */
  #propose(
    queue: string,
    settling: readonly number[] | null,
    commands: readonly ByteWriter[],
  ): ProposedAdminWork | null {
    if (settling?.length === 0) return { messages: 0, through: 0 };
    const first = this.#context.proposer.propose(commands.map((out) => out.view(0, out.length)));
    if (first !== null) {
      const through = (first + commands.length - 1) as LogPosition;
      return { messages: settling?.length ?? 0, through };
    }
    for (const position of settling ?? []) this.#context.dispatcher.cancelSettlement(queue, position);
    return null;
  }
}
