import { connectionHeapBytes, deliveryHeapBytes, localAttachment, toDelivery } from '@lockstep/core';
import type { BrokerEffect, Effect, SlowSubscriber, StoredDelivery } from '@lockstep/core';
import type { LogPosition } from '@lockstep/kernel';
import type { PayloadRead } from '@lockstep/raft-log';

import type { ClientSessions } from './client-sessions.ts';
import type { RunnerLog, RunnerOptions } from './runner-options.ts';
import type { SessionEffect, SessionOutbox, WaitingEffect } from './session-outbox.ts';
import type { Traffic } from './watch/traffic.ts';

/** Provides the records of stored messages. */
export type DeliveryRecordSource = Pick<RunnerLog, 'payload' | 'readPayloads'>;

export interface EffectDeliveryParts extends RunnerOptions {
  readonly sessions: ClientSessions;
  readonly traffic: Traffic;
  /** Requests a turn. */
  readonly wake: () => void;
}

export interface StoredDeliveriesOptions {
  /**
   * Bytes of stored messages of all sessions that are being read, or have been read and not yet received by their
   * clients. Above it a session gets more messages only below its own share.
   */
  readonly heldBytesMax: number;
  /**
   * The part of `heldBytesMax` that may be read from the disk at the same time. These reads delay the log's own writes.
   */
  readonly askedBytesMax: number;
  /** Guaranteed to each session. */
  readonly sessionShareBytes: number;
}

export const defaultStoredDeliveriesOptions: StoredDeliveriesOptions = {
  heldBytesMax: 64 * 1024 * 1024,
  askedBytesMax: 8 * 1024 * 1024,
  sessionShareBytes: 256 * 1024,
};

/** Maximum for one call of `readPayloads`, so that the first records need not wait for all later ones. */
const readBytesMax = 512 * 1024;

/**
 * The unsettled deliveries are counted whenever they can have taken this part of the free heap, but not before they can
 * have grown by the second part of their reserve.
 */
const uncountedShare = 1 / 4;
const uncountedShareMin = 1 / 16;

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
  readonly #parts: EffectDeliveryParts;
  readonly #options: StoredDeliveriesOptions;
  /** Sum over all sessions. */
  #heldBytes = 0;
  #requestedBytes = 0;
  /** Outboxes that may have effects to deliver or records to request. */
  #activeOutboxes = new Set<SessionOutbox>();
  /** Outboxes that have records to request but no capacity. */
  readonly #blockedOutboxes = new Set<SessionOutbox>();
  readonly #outboxesToFlush = new Set<SessionOutbox>();
  #batch = new Batch();
  #isStopping = false;
  /** The heap for the unsettled deliveries when they were counted, and the most that they can have gained since. */
  #countedBytes = 0;
  #uncountedBytes = 0;
  /** The free heap after the last relief, if that was not enough. */
  #shortBytes = 0;

  constructor(parts: EffectDeliveryParts, options: StoredDeliveriesOptions = defaultStoredDeliveriesOptions) {
    this.#parts = parts;
    this.#options = options;
    const { heap } = parts.broker.edge;
    heap.measure('deliveries', () => this.#countedBytes);
    heap.measure('connections', () => parts.sessions.outboxes.size * connectionHeapBytes);
  }

  /** Passes on the effects, and the messages whose records have been read. The sessions may produce new effects. */
  deliver(effects: readonly BrokerEffect[]): void {
    this.#passAll(effects);
    this.#uncountedBytes += effects.length * deliveryHeapBytes;
    const { heap } = this.#parts.broker.edge;
    const free = heap.freeBytes;
    const step = uncountedShareMin * heap.reservedFor('deliveries');
    if (free > this.#shortBytes) this.#shortBytes = Math.min(0, free);
    if (this.#uncountedBytes > Math.max(step, uncountedShare * free) || free < this.#shortBytes - step)
      this.#relieveHeap();
  }

  #passAll(effects: readonly BrokerEffect[]): void {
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

  #countDeliveries(): void {
    const { broker, sessions } = this.#parts;
    [this.#countedBytes, this.#uncountedBytes] = [0, 0];
    for (const { unsettled } of sessions.outboxes.values()) this.#countedBytes += unsettled * deliveryHeapBytes;
    this.#shortBytes = Math.min(0, broker.edge.heap.freeBytes);
  }

  /** Closes the sessions that take the most until the heap has room for the others. */
  #relieveHeap(): void {
    const { broker, sessions, wake } = this.#parts;
    this.#countDeliveries();
    if (this.#shortBytes === 0) return;
    const effects: BrokerEffect[] = [];
    broker.edge.limitTopicMemory(effects);
    this.#passAll(effects.splice(0));
    this.#countDeliveries();
    const clients = Array.from(sessions.outboxes.values(), ({ session, unsettled, endpoint }) => {
      const [deliveries, frames] = [unsettled * deliveryHeapBytes, endpoint.frameHeapBytes ?? 0];
      return { session, usage: { connections: connectionHeapBytes, deliveries, frames } };
    });
    broker.edge.relieveHeap(clients, effects);
    this.#passAll(effects);
    this.#countDeliveries();
    wake();
  }

  /** The node stops: messages of queues that have not been passed on stay there. */
  stop(): void {
    this.#isStopping = true;
  }

  /** Lets the sessions write their output. */
  flush(): void {
    for (const outbox of this.#outboxesToFlush) {
      outbox.endpoint.flush();
      this.handleOutputSent(outbox);
    }
    if (this.#outboxesToFlush.size > 0) this.#outboxesToFlush.clear();
  }

  /** The client's output has been sent, or the client has received some of it, so there may be capacity for more. */
  handleOutputSent(outbox: SessionOutbox): void {
    if (outbox.hasEnded) return;
    this.#addHeldBytes(outbox, outbox.requestedBytes + outbox.endpoint.unsentBytes - outbox.heldBytes);
    if (this.#blockedOutboxes.has(outbox) && this.#hasCapacity(outbox)) this.#activate(outbox);
    this.#activateBlocked();
  }

  /** The session is over: discards its remaining effects. */
  removeSession(outbox: SessionOutbox): void {
    if (outbox.hasEnded) return;
    outbox.hasEnded = true;
    outbox.clear();
    this.#activeOutboxes.delete(outbox);
    this.#blockedOutboxes.delete(outbox);
    this.#addRequestedBytes(outbox, -outbox.requestedBytes);
    this.#addHeldBytes(outbox, -outbox.heldBytes);
    this.#activateBlocked();
  }

  /** Passes the effect to the outbox's session, or queues it behind the effects that wait there. */
  #passOrQueue(outbox: SessionOutbox, effect: SessionEffect): void {
    if (effect.type === 'deliverStored' && !this.#isWanted(outbox, effect)) return;
    if (!outbox.isWaiting) {
      if (effect.type !== 'deliverStored') return this.#pass(outbox, effect);
      const record = this.#hasCapacity(outbox) ? this.#parts.log().payload(effect.position) : null;
      if (record !== null) {
        if (!this.#parts.broker.edge.confirmDelivery(effect, record)) return this.#parts.wake();
        this.#addHeldBytes(outbox, effect.size);
        return this.#pass(outbox, toDelivery(effect, record));
      }
    }
    outbox.push(effect);
    this.#activeOutboxes.add(outbox);
  }

  /** An unwanted message returns to its queue when the subscription ends. A browser must not miss one unnoticed. */
  #isWanted({ endpoint }: SessionOutbox, { attachment }: StoredDelivery): boolean {
    return attachment === localAttachment || (endpoint.isReceiving && !this.#isStopping);
  }

  #pass(outbox: SessionOutbox, effect: Effect): void {
    outbox.endpoint.handleEffect(effect);
    this.#parts.traffic.countEffect(outbox, effect);
    this.#outboxesToFlush.add(outbox);
  }

  /** Deliveries that the session has not received yet have returned to their queues. */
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
    this.#activateBlocked();
  }

  #advance(outbox: SessionOutbox): void {
    this.#requestRecords(outbox);
    for (let first = outbox.first; first !== undefined && !outbox.hasEnded; first = outbox.first) {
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
    this.#addRequestedBytes(outbox, -effect.size);
    const { edge } = this.#parts.broker;
    if (typeof record !== 'string' && this.#isWanted(outbox, effect) && edge.confirmDelivery(effect, record)) {
      this.#pass(outbox, toDelivery(effect, record));
      return;
    }
    this.#addHeldBytes(outbox, -effect.size);
    // The consumer may get another message instead.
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
    // Effects behind a record that has to be read wait for it anyway, and their records are mostly on the disk too.
    let isReading = false;
    for (let next = outbox.nextToRequest; next !== undefined; next = outbox.nextToRequest) {
      const { effect } = next;
      if (effect.type === 'deliverStored') {
        if (!this.#hasCapacity(outbox)) {
          this.#blockedOutboxes.add(outbox);
          return;
        }
        this.#addRequestedBytes(outbox, effect.size);
        this.#addHeldBytes(outbox, effect.size);
        if (!isReading) next.record = this.#parts.log().payload(effect.position);
        if (next.record === null) {
          isReading = true;
          this.#addToBatch(outbox, next, effect);
        }
      }
      outbox.markRequested();
    }
    this.#blockedOutboxes.delete(outbox);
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

  #activateBlocked(): void {
    if (this.#blockedOutboxes.size === 0 || !this.#hasSharedCapacity()) return;
    for (const outbox of this.#blockedOutboxes) this.#activate(outbox);
    this.#blockedOutboxes.clear();
  }

  #hasCapacity({ heldBytes }: SessionOutbox): boolean {
    return heldBytes < this.#options.sessionShareBytes || this.#hasSharedCapacity();
  }

  #hasSharedCapacity(): boolean {
    return this.#heldBytes < this.#options.heldBytesMax && this.#requestedBytes < this.#options.askedBytesMax;
  }

  #addRequestedBytes(outbox: SessionOutbox, bytes: number): void {
    outbox.requestedBytes += bytes;
    this.#requestedBytes += bytes;
  }

  #addHeldBytes(outbox: SessionOutbox, bytes: number): void {
    outbox.heldBytes += bytes;
    this.#heldBytes += bytes;
  }
}
