import { assert, isScheduleQueue } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';
import type { DestinationNames } from '../../model/commands/destination-names.ts';
import { outcomeCode } from '../../model/commands/format.ts';
import type { OutcomeCode } from '../../model/commands/format.ts';
import { readSettlements } from '../../model/commands/settlements-reader.ts';
import type { DeadLetters, SettlementSink } from '../../model/commands/settlements-reader.ts';
import type { Queue } from './queue.ts';
import type { LostEntries } from '../recovery/lost-entries.ts';
import { deliveriesMax, withDeliveries } from '../messages/message-chunk.ts';
import { noTraits } from '../messages/message-traits.ts';
import type { MessageStore } from '../messages/message-store.ts';
import type { PendingCopies } from '../messages/pending-copies.ts';
import type { LeaveReason } from '../../model/queue-account.ts';
import type { BranchMessages } from '../../model/branches.ts';

/**
 * Carries out settlements. The settlement of a missing message is ignored, because the message was settled meanwhile.
 */
export class Settler implements SettlementSink {
  readonly #messages: MessageStore;
  readonly #copies: PendingCopies;
  readonly #lost: LostEntries;
  #name = '';
  #queue: Queue | undefined;
  #outcome: OutcomeCode = outcomeCode.ack;
  #deadLetters: DeadLetters | null = null;
  #notBeforeMs = 0;
  #removal: LeaveReason | null = null;
  #refusing: 'no' | 'yes' | 'sequenced' = 'no';

  constructor(messages: MessageStore, copies: PendingCopies, lost: LostEntries) {
    this.#messages = messages;
    this.#copies = copies;
    this.#lost = lost;
  }

  /**
   * Reads the settlements of a refused transaction without carrying them out. The dispatcher is notified. For a
   * `sequenced` command the messages are marked as delivered.
   */
  refuse(input: ByteReader, names: DestinationNames, sequenced: boolean): void {
    this.#refusing = sequenced ? 'sequenced' : 'yes';
    readSettlements(input, names, this);
    this.#refusing = 'no';
  }

  /** Ends the settlements of a prepared branch. `unchanged`: as for a refused transaction. */
  settleHeld(held: readonly BranchMessages[], outcome: 'ack' | 'requeue' | 'unchanged'): void {
    this.#refusing = outcome === 'unchanged' ? 'sequenced' : 'no';
    for (const { queue, positions } of held) {
      if (outcome === 'ack') this.group(queue, outcomeCode.ack, null, 0, 'acknowledged');
      else this.group(queue, outcomeCode.requeue, null, 0, null);
      for (const position of positions) this.position(position);
    }
    this.#refusing = 'no';
  }

  group(
    queue: string,
    outcome: OutcomeCode,
    dead: DeadLetters | null,
    notBeforeMs: number,
    removal: LeaveReason | null,
  ): void {
    this.#name = queue;
    this.#queue = this.#messages.queues.get(queue);
    this.#outcome = outcome;
    this.#deadLetters = dead;
    this.#notBeforeMs = notBeforeMs;
    this.#removal = removal;
  }

  position(position: number): void {
    const queue = this.#queue;
    if (queue === undefined || !queue.list.find(position)) {
      if (this.#removal !== null && this.#refusing === 'no') this.#removeMissing(position, this.#removal);
      return;
    }
    if (this.#refusing !== 'no') {
      // A client has tried to settle the message, so it was delivered. That client may be gone by now, and nothing else
      // in the log shows the delivery, so the message is marked as redelivered.
      if (this.#refusing === 'sequenced') queue.list.setReturned();
      queue.listener?.onUnchanged();
    } else if (this.#removal === null && queue.keys?.superseded.has(position) === true) {
      // A superseded message is dropped when its holder gives it up. As a dead letter, it could be retried after the
      // message that has replaced it.
      this.#messages.dropFound(queue, 'outdated');
    } else if (this.#outcome === outcomeCode.return || this.#outcome === outcomeCode.postpone) {
      this.#messages.counts.change(0);
      if (this.#outcome === outcomeCode.postpone) queue.list.setNotBefore(this.#notBeforeMs);
      queue.list.setReturned();
      queue.listener?.onRequeued();
    } else if (this.#removal !== null)
      this.#messages.dropFound(queue, isScheduleQueue(queue.name) ? null : this.#removal);
    else if (this.#outcome === outcomeCode.lose) queue.list.countLostConnection();
    else this.#countDelivery(queue);
  }

  #removeMissing(position: number, reason: LeaveReason): void {
    this.#lost.remove(position, this.#name);
    // A repair removes every message whose record is lost, also a message that is in no queue yet because it waits in
    // `PendingCopies`.
    if (this.#outcome !== outcomeCode.discard && reason !== 'lost') return;
    if (this.#copies.remove(position, this.#name) === null) return;
    const { accounts, streams } = this.#messages;
    accounts.leave(this.#name, reason);
    if (!streams.hasOrigin || !streams.isStream(this.#name)) return;
    // The removed message would have entered the stream behind its last message, so the hole is there.
    streams.noteHole(this.#name, streams.end + 1);
  }

  /** Counts a delivery (unless the message has expired) and keeps the message or moves it to the dead letters. */
  #countDelivery(queue: Queue): void {
    const dead = this.#deadLetters;
    const { list } = queue;
    const count = this.#outcome === outcomeCode.expire ? list.count : Math.min(deliveriesMax, list.count + 1);
    if (dead === null || dead.to === queue.name) {
      this.#messages.counts.change(0);
      list.setCount(count);
      if (list.deadLetter !== null) list.setReturned();
      if (this.#outcome === outcomeCode.delay) list.setNotBefore(this.#notBeforeMs);
      queue.listener?.onRequeued();
      return;
    }
    const { priority, position, size } = list;
    queue.listener?.onDeadLetter(dead, count);
    assert(list.position === position, 'a listener has searched the list before a move to the dead letters');
    const counts = withDeliveries(queue.foundCounts, count);
    const { group } = list.found;
    const traits = { ...noTraits, deadLetter: queue.deadLetter(dead.reason), group };
    this.#messages.removeFound(queue, 'deadLettered');
    this.#messages.accounts.enter(dead.to);
    this.#copies.enqueue({ destination: dead.to, position, size, place: { priority, counts, traits } });
  }
}

/**
 * Counts the settlements that can't be carried out because the message no longer exists. In a damaged log, messages of
 * lost entries count as existing: a transaction that has settled one takes effect.
 */
export class MissingCounter implements SettlementSink {
  readonly #messages: MessageStore;
  readonly #lost: LostEntries;
  #name = '';
  #queue: Queue | undefined;
  count = 0;

  constructor(messages: MessageStore, lost: LostEntries) {
    this.#messages = messages;
    this.#lost = lost;
  }

  group(queue: string): void {
    this.#name = queue;
    this.#queue = this.#messages.queues.get(queue);
  }

  position(position: number): void {
    if (this.#queue?.list.find(position) === true || this.#lost.isMissingFrom(position, this.#name)) return;
    this.count++;
  }
}
