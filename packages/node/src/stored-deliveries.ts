import { toDelivery } from '@lockstep/core';
import type { Effect, StoredDelivery } from '@lockstep/core';
import type { LogPosition, Logger } from '@lockstep/kernel';
import type { PayloadRead } from '@lockstep/raft-log';
import type { SessionEffect, SessionOutbox, WaitingEffect } from './session-outbox.ts';

/** Provides the records of stored messages. */
export interface DeliveryRecordSource {
  /** Returns the record at once if it is in memory, otherwise null. */
  payload(position: LogPosition): Uint8Array | null;
  readPayloads(positions: readonly LogPosition[]): Promise<readonly PayloadRead[]>;
}

export interface StoredDeliveriesPorts {
  readonly records: () => DeliveryRecordSource;
  readonly log: Logger;
  /** See `Edge.confirmDelivery`. */
  readonly confirmDelivery: (delivery: StoredDelivery, record: Uint8Array) => boolean;
  /** See `Edge.handleUndeliverable`. */
  readonly handleUndeliverable: (delivery: StoredDelivery) => boolean;
  /** Passes the effect to the outbox's session. */
  readonly passEffect: (outbox: SessionOutbox, effect: Effect) => void;
  /** Called after the outbox's session has received an effect. */
  readonly onDelivered: (outbox: SessionOutbox) => void;
  /** Requests a call of `advance` at the end of the turn. */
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
  /** Guaranteed to each session. More than a connection accepts before `Connection.write` reports back pressure. */
  readonly sessionShareBytes: number;
}

export const defaultStoredDeliveriesOptions: StoredDeliveriesOptions = {
  heldBytesMax: 64 * 1024 * 1024,
  askedBytesMax: 8 * 1024 * 1024,
  sessionShareBytes: 256 * 1024,
};

/** Maximum for one call of `readPayloads`, so that the first records need not wait for all later ones. */
const readBytesMax = 512 * 1024;

const unreadableReasons = {
  lost: 'its record is damaged on this node and on every member that could be asked',
  gone: 'the log has removed its record',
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
 * later effects.
 */
export class StoredDeliveries {
  readonly #ports: StoredDeliveriesPorts;
  readonly #options: StoredDeliveriesOptions;
  /** Sum over all sessions. */
  #heldBytes = 0;
  #requestedBytes = 0;
  /** Outboxes that may have effects to deliver or records to request. */
  #activeOutboxes = new Set<SessionOutbox>();
  /** Outboxes that have records to request but no capacity. */
  readonly #blockedOutboxes = new Set<SessionOutbox>();
  #batch = new Batch();

  constructor(ports: StoredDeliveriesPorts, options: StoredDeliveriesOptions = defaultStoredDeliveriesOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /** Bytes of stored messages that are being read or have not reached their clients. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Whether `advance` has something to do. */
  get isAwake(): boolean {
    return this.#activeOutboxes.size > 0;
  }

  /** Passes the effect to the outbox's session, or queues it behind the effects that wait there. */
  deliver(outbox: SessionOutbox, effect: SessionEffect): void {
    if (!outbox.isWaiting) {
      if (effect.type !== 'deliverStored') {
        this.#ports.passEffect(outbox, effect);
        this.#ports.onDelivered(outbox);
        return;
      }
      const record = this.#hasCapacity(outbox) ? this.#ports.records().payload(effect.position) : null;
      if (record !== null) {
        if (!this.#ports.confirmDelivery(effect, record)) return this.#ports.wake();
        this.#addHeldBytes(outbox, effect.size);
        this.#ports.passEffect(outbox, toDelivery(effect, record));
        this.#ports.onDelivered(outbox);
        return;
      }
    }
    outbox.push(effect);
    this.#activeOutboxes.add(outbox);
  }

  /** Delivers what is available and requests the records that are missing. */
  advance(): void {
    const outboxes = this.#activeOutboxes;
    if (outboxes.size === 0) return;
    this.#activeOutboxes = new Set();
    for (const outbox of outboxes) this.#advance(outbox);
    this.#read();
    this.#activateBlocked();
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

  #advance(outbox: SessionOutbox): void {
    this.#requestRecords(outbox);
    for (let first = outbox.first; first !== undefined && !outbox.hasEnded; first = outbox.first) {
      const { effect, record } = first;
      if (effect.type !== 'deliverStored') this.#ports.passEffect(outbox, effect);
      else if (record === null) return;
      else this.#deliver(outbox, effect, record);
      // An effect may end the session.
      if (outbox.hasEnded) return;
      outbox.shift();
      this.#ports.onDelivered(outbox);
    }
  }

  #deliver(outbox: SessionOutbox, effect: StoredDelivery, record: PayloadRead): void {
    this.#addRequestedBytes(outbox, -effect.size);
    if (typeof record !== 'string' && this.#ports.confirmDelivery(effect, record)) {
      this.#ports.passEffect(outbox, toDelivery(effect, record));
      return;
    }
    this.#addHeldBytes(outbox, -effect.size);
    // The consumer may get another message instead.
    this.#ports.wake();
    if (typeof record !== 'string') return;
    if (!this.#ports.handleUndeliverable(effect)) return;
    const { position, destination, session } = effect;
    this.#ports.log.error(
      `message ${position} in ${destination} can't be read: ${unreadableReasons[record]}. It stays in its queue and is not delivered until there is a new master`,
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
        if (!isReading) next.record = this.#ports.records().payload(effect.position);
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
    void this.#ports
      .records()
      .readPayloads(batch.positions)
      .then((records) => this.#storeRecords(batch, records));
  }

  #storeRecords({ waiting, outboxes }: Batch, records: readonly PayloadRead[]): void {
    for (const [i, waitingEffect] of waiting.entries()) waitingEffect.record = records[i]!;
    for (const outbox of outboxes) if (!outbox.hasEnded) this.#activate(outbox);
  }

  #activate(outbox: SessionOutbox): void {
    this.#activeOutboxes.add(outbox);
    this.#ports.wake();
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
