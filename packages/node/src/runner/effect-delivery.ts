import { localAttachment, toDelivery } from '@lockstep/core';
import type { BrokerEffect, Effect, SlowSubscriber, StoredDelivery } from '@lockstep/core';
import type { LogPosition, SessionId } from '@lockstep/kernel';
import type { PayloadRead } from '@lockstep/raft-log';

import type { ClientSessions } from '../clients/client-sessions.ts';
import { OutputPool } from '../memory/output-pool.ts';
import type { OutputPoolOptions } from '../memory/output-pool.ts';
import type { RunnerLog, RunnerOptions } from './runner-options.ts';
import type { SessionEffect, SessionOutbox, WaitingEffect } from './session-outbox.ts';
import type { Traffic } from '../watch/traffic.ts';

/** Provides the records of stored messages. */
export type DeliveryRecordSource = Pick<RunnerLog, 'payload' | 'readPayloads'>;

export interface EffectDeliveryParts extends RunnerOptions {
  readonly sessions: ClientSessions;
  readonly traffic: Traffic;
  /** Requests a turn. */
  readonly wake: () => void;
}

/** Maximum for one call of `readPayloads`, so that the first records need not wait for all later ones. */
const readBytesMax = 512 * 1024;

/** Approximate size of the headers that the broker adds to a message. */
const frameBytes = 128;

/** The interval at which an empty pool is searched for clients that do not read. */
const poolCheckMs = 250;

/** A client that lists temporary destinations and does not read is disconnected when this many changes wait for it. */
const waitingChangesMax = 100_000;

const unreadableReasons = {
  lost: 'its record is damaged on this node and on every member that could be asked',
  gone: 'the log has removed its record',
} as const;

const slowConsequences = {
  disconnect: 'it is disconnected',
  'drop-oldest': 'it misses the oldest messages',
  'drop-newest': 'it misses the newest messages',
} as const;

/** Records that are read together, and the effects that wait for them. */
class Batch {
  readonly positions: LogPosition[] = [];
  readonly waiting: WaitingEffect[] = [];
  readonly outboxes = new Set<SessionOutbox>();
  bytes = 0;
}

/**
 * Passes effects to sessions, with the bodies of stored messages. A record in memory is delivered at once. Records on
 * the disk are collected during a turn and read together; meanwhile only the sessions concerned wait, each with all its
 * later effects. Each session writes once per turn.
 */
export class EffectDelivery {
  readonly pool: OutputPool;
  readonly #parts: EffectDeliveryParts;
  /** Outboxes that may have effects to deliver or records to request. */
  #activeOutboxes = new Set<SessionOutbox>();
  /** Outboxes with messages for which the pool has no room. */
  readonly #blockedOutboxes = new Set<SessionOutbox>();
  /** The blocked outboxes that hold less than their share of the pool. */
  readonly #starvedOutboxes = new Set<SessionOutbox>();
  /** The size of the smallest message of a starved outbox that waits only for room in the pool's reserve. */
  #wantedLoanBytes = Infinity;
  #isPoolCheckDue = false;
  #outboxesToFlush = new Set<SessionOutbox>();
  #batch = new Batch();
  #isStopping = false;

  constructor(parts: EffectDeliveryParts, options: OutputPoolOptions) {
    this.#parts = parts;
    this.pool = new OutputPool(options, parts.clock, parts.sessions.outboxes);
  }

  /** Passes on the effects, and the messages whose records have been read. The sessions may produce new effects. */
  deliver(effects: readonly BrokerEffect[]): void {
    for (const effect of effects) {
      const outbox = this.#parts.sessions.outboxes.get(effect.session);
      if (effect.type === 'slowSubscriber') this.#reportSlowSubscriber(effect, outbox);
      // The session ended before the effect reached it.
      else if (outbox === undefined) continue;
      else if (effect.type === 'closeSession' || effect.type === 'abandonSession') this.#endSession(outbox, effect);
      else this.#passOrQueue(outbox, effect);
    }
    if (this.#activeOutboxes.size > 0) this.#advanceAll();
  }

  /** Called when the node stops. Messages that have not been passed on yet stay in their queues. */
  stop(): void {
    this.#isStopping = true;
  }

  /** Lets the sessions write their output. */
  flush(): void {
    for (const outbox of this.#outboxesToFlush) {
      outbox.endpoint.flush();
      this.#recount(outbox, false);
    }
    // The set is replaced and not cleared: in V8, `clear` links a set's old table to its new one, so the tables of all
    // turns would survive minor collections.
    if (this.#outboxesToFlush.size > 0) this.#outboxesToFlush = new Set();
    if (this.pool.isEmpty) this.#checkPoolLater();
  }

  /** The client has received some of its output, so the pool may have room for more. */
  handleOutputSent(session: SessionId): void {
    const outbox = this.pool.find(session);
    if (outbox !== undefined) this.#recount(outbox, true);
  }

  #recount(outbox: SessionOutbox, hasRead: boolean): void {
    this.pool.update(outbox, hasRead);
    if (this.#blockedOutboxes.has(outbox) && this.pool.isBelowShare(outbox)) {
      this.#starvedOutboxes.add(outbox);
      if (outbox.starvedSinceMs === Infinity) outbox.starvedSinceMs = this.#parts.clock.monotonicMs();
      if (this.pool.isEmpty) this.#offerReserve(outbox);
    }
    this.activateBlocked();
  }

  /** Activates a starved outbox if its next message fits into the reserve of the empty pool. */
  #offerReserve(outbox: SessionOutbox): void {
    const next = outbox.nextToRequest?.effect;
    if (next === undefined || !isMessage(next)) return;
    if (this.pool.hasRoomFor(outbox, bytesOf(next))) this.#activate(outbox);
    else if (this.pool.mayBorrow(outbox)) this.#wantedLoanBytes = Math.min(this.#wantedLoanBytes, bytesOf(next));
  }

  #offerReserveToAll(): void {
    this.#wantedLoanBytes = Infinity;
    for (const outbox of this.#starvedOutboxes) this.#offerReserve(outbox);
  }

  /**
   * Plans a search for clients that do not read. The search runs even if the pool is not empty by then: clients that
   * read may have freed a little room, which the stalled clients would take at once.
   */
  #checkPoolLater(): void {
    if (this.#isPoolCheckDue || this.#isStopping) return;
    this.#isPoolCheckDue = true;
    this.#parts.clock.setTimer(poolCheckMs, () => {
      this.#isPoolCheckDue = false;
      this.pool.closeStalled();
      this.activateBlocked();
      if (!this.pool.isEmpty) return;
      // A client may borrow from the reserve again some time after its last stall, and no event reports that moment.
      this.#offerReserveToAll();
      this.#checkPoolLater();
    });
  }

  /** The session is over: discards its remaining effects. */
  removeSession(outbox: SessionOutbox): void {
    if (outbox.hasEnded) return;
    outbox.hasEnded = true;
    outbox.clear();
    this.#activeOutboxes.delete(outbox);
    this.#blockedOutboxes.delete(outbox);
    this.#starvedOutboxes.delete(outbox);
    this.pool.addRequested(outbox, -outbox.requestedBytes);
    this.#recount(outbox, false);
  }

  /** Passes the effect to the outbox's session, or queues it behind the effects that wait there. */
  #passOrQueue(outbox: SessionOutbox, effect: SessionEffect): void {
    if (effect.type === 'deliverStored' && !this.#isWanted(outbox, effect)) return;
    if (!outbox.isWaiting && !isMessage(effect)) return this.#pass(outbox, effect);
    if (!outbox.isWaiting && isMessage(effect) && this.pool.hasRoomFor(outbox, bytesOf(effect))) {
      if (effect.type === 'deliver') {
        this.pool.add(outbox, bytesOf(effect));
        return this.#pass(outbox, effect);
      }
      const record = this.#parts.log().payload(effect.position);
      if (record !== null) {
        if (!this.#parts.broker.edge.confirmDelivery(effect, record)) return this.#parts.wake();
        this.pool.add(outbox, effect.size);
        return this.#pass(outbox, toDelivery(effect, record));
      }
    }
    outbox.push(effect);
    this.#activeOutboxes.add(outbox);
    if (outbox.waitingChanges > waitingChangesMax) outbox.endpoint.dropUnread();
  }

  /**
   * Whether the session should still get the message. False if the session has stopped receiving, or the node is
   * stopping. The message then returns to its queue when the subscription ends. A client that browses a queue always
   * gets its messages, because it would not notice a missing one.
   */
  #isWanted({ endpoint }: SessionOutbox, { attachment }: StoredDelivery): boolean {
    return attachment === localAttachment || (endpoint.isReceiving && !this.#isStopping);
  }

  #pass(outbox: SessionOutbox, effect: Effect): void {
    outbox.endpoint.handleEffect(effect);
    this.#parts.traffic.countEffect(outbox, effect);
    this.#outboxesToFlush.add(outbox);
  }

  /**
   * Removes the session at once. Its waiting deliveries are dropped, because their messages have already returned to
   * their queues.
   */
  #endSession(outbox: SessionOutbox, effect: Extract<BrokerEffect, { type: 'closeSession' | 'abandonSession' }>): void {
    const { session, endpoint } = outbox;
    this.#parts.sessions.remove(session);
    if (effect.type === 'closeSession') return this.#pass(outbox, effect);
    this.#parts.logger.info(`client must reconnect: ${effect.reason}`, { session, client: endpoint.client });
    endpoint.abandon();
  }

  #reportSlowSubscriber(effect: SlowSubscriber, outbox: SessionOutbox | undefined): void {
    const { logger, broker, wake } = this.#parts;
    const { session, subscription, destination, whenSlow, waitingBytes, droppedMessages } = effect;
    const text = `a subscriber of ${destination} does not keep up: ${slowConsequences[whenSlow]}`;
    logger.warn(text, { session, client: outbox?.endpoint.client ?? null, waitingBytes, droppedMessages });
    const details = { session, subscription, whenSlow, waitingBytes, droppedMessages };
    broker.edge.publishAdvisory({ kind: 'SlowConsumer', destination, details });
    wake();
  }

  /** Delivers what is available and requests the records that are missing. */
  #advanceAll(): void {
    const outboxes = this.#activeOutboxes;
    this.#activeOutboxes = new Set();
    for (const outbox of outboxes) this.#advance(outbox);
    this.#read();
    this.activateBlocked();
  }

  #advance(outbox: SessionOutbox): void {
    this.#requestRecords(outbox);
    for (let first = outbox.first; first !== undefined && !outbox.hasEnded; first = outbox.first) {
      if (first === outbox.nextToRequest) return;
      const { effect, record } = first;
      if (effect.type !== 'deliverStored') this.#pass(outbox, effect);
      else if (record === null) return;
      else this.#deliver(outbox, effect, record);
      // An effect may end the session.
      if (outbox.hasEnded) return;
      outbox.shift();
      this.#outboxesToFlush.add(outbox);
    }
  }

  #deliver(outbox: SessionOutbox, effect: StoredDelivery, record: PayloadRead): void {
    this.pool.addRequested(outbox, -effect.size);
    const { edge } = this.#parts.broker;
    if (typeof record !== 'string' && this.#isWanted(outbox, effect) && edge.confirmDelivery(effect, record)) {
      this.#pass(outbox, toDelivery(effect, record));
      return;
    }
    this.pool.add(outbox, -effect.size);
    // This message is not delivered, and the next turn may give the consumer another one.
    this.#parts.wake();
    if (typeof record !== 'string') return;
    if (!edge.handleUndeliverable(effect)) return;
    const { position, destination, session } = effect;
    this.#parts.logger.error(
      `message ${position} in ${destination} can't be read: ${unreadableReasons[record]}. It stays in its queue and is tried again later`,
      { message: position, destination, session },
    );
  }

  /** Takes the records of waiting deliveries from memory, and notes which ones have to be read from the disk. */
  #requestRecords(outbox: SessionOutbox): void {
    // Once one record has to be read from the disk, the later records are not looked up in memory. Their effects wait
    // behind that record anyway, and they are mostly on the disk too.
    let isReading = false;
    for (let next = outbox.nextToRequest; next !== undefined; next = outbox.nextToRequest) {
      const { effect } = next;
      if (isMessage(effect) && !this.pool.hasRoomFor(outbox, bytesOf(effect))) {
        this.#blockedOutboxes.add(outbox);
        if (effect.type === 'deliver' && !outbox.isHeldUp) this.#holdUp(outbox, true);
        // The flush counts the session's output anew, which may show that the pool has room.
        this.#outboxesToFlush.add(outbox);
        return;
      }
      if (effect.type === 'deliver') this.pool.add(outbox, bytesOf(effect));
      else if (effect.type === 'deliverStored') {
        this.pool.addRequested(outbox, effect.size);
        this.pool.add(outbox, effect.size);
        if (!isReading) next.record = this.#parts.log().payload(effect.position);
        if (next.record === null) {
          isReading = true;
          this.#addToBatch(outbox, next, effect);
        }
      }
      outbox.markRequested();
      if (outbox.starvedSinceMs !== Infinity) {
        outbox.starvedSinceMs = Infinity;
        this.#starvedOutboxes.delete(outbox);
      }
    }
    this.#blockedOutboxes.delete(outbox);
    if (outbox.isHeldUp) this.#holdUp(outbox, false);
  }

  /** A topic message that waits in an outbox keeps its body in memory, where the pool does not count it. */
  #holdUp(outbox: SessionOutbox, isHeldUp: boolean): void {
    outbox.isHeldUp = isHeldUp;
    this.#parts.broker.edge.holdUpTopics(outbox.session, isHeldUp);
    if (!isHeldUp) this.#parts.wake();
  }

  #addToBatch(outbox: SessionOutbox, waiting: WaitingEffect, { position, size }: StoredDelivery): void {
    const batch = this.#batch;
    batch.positions.push(position);
    batch.waiting.push(waiting);
    batch.outboxes.add(outbox);
    batch.bytes += size;
    if (batch.bytes >= readBytesMax) this.#read();
  }

  #read(): void {
    const batch = this.#batch;
    if (batch.positions.length === 0) return;
    this.#batch = new Batch();
    void this.#parts
      .log()
      .readPayloads(batch.positions)
      .then((records) => this.#storeRecords(batch, records));
  }

  #storeRecords({ waiting, outboxes }: Batch, records: readonly PayloadRead[]): void {
    for (const [i, waitingEffect] of waiting.entries()) waitingEffect.record = records[i]!;
    for (const outbox of outboxes) if (!outbox.hasEnded) this.#activate(outbox);
  }

  #activate(outbox: SessionOutbox): void {
    this.#activeOutboxes.add(outbox);
    this.#parts.wake();
  }

  /** Call it when the pool may have gained room. */
  activateBlocked(): void {
    if (this.#blockedOutboxes.size === 0) return;
    if (this.pool.isEmpty) {
      if (this.#wantedLoanBytes <= this.pool.loanBytesMax) this.#offerReserveToAll();
      return;
    }
    const served = this.pool.hasSharedRoom ? this.#blockedOutboxes : this.#starvedOutboxes;
    if (served.size === 0) return;
    for (const outbox of served) {
      this.#activate(outbox);
      this.#blockedOutboxes.delete(outbox);
    }
    this.#starvedOutboxes.clear();
  }
}

type MessageEffect = Extract<SessionEffect, { type: 'deliver' | 'deliverStored' }>;

function isMessage(effect: SessionEffect): effect is MessageEffect {
  return effect.type === 'deliver' || effect.type === 'deliverStored';
}

function bytesOf(effect: MessageEffect): number {
  if (effect.type === 'deliverStored') return effect.size;
  return frameBytes + effect.message.headerBlock.length + effect.message.body.length;
}
