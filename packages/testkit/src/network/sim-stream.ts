import { joinChunks } from '../disk/file-node.ts';
import type { EventOwner, Simulation } from '../simulation.ts';
import type { SimLink } from './sim-link.ts';

/**
 * The bytes that the two operating systems buffer together: sent, and not yet read. Further bytes stay in the sender's
 * queue.
 */
const windowBytes = 64 * 1024;
/** On a line with a limited bandwidth, data arrives in packets of this size. */
const packetBytes = 1460;

interface Packet {
  at: number;
  readonly type: 'data' | 'fin' | 'reset';
  readonly bytes: Uint8Array | null;
}

/** The network conditions for a stream. */
export interface StreamPath {
  readonly link: SimLink;
  /** Whether no data passes, because the link is cut or a host has no power. */
  isBlocked(): boolean;
  /** Whether no data passes in the opposite direction, on which the sender is notified of a free window. */
  isReverseBlocked(): boolean;
  /** How long a sender retransmits before its connection breaks. */
  readonly giveUpMs: number;
}

/** The part of a `SimConnection` that its streams use. */
interface StreamEnd {
  readonly owner: EventOwner;
  readonly isClosed: boolean;
  readonly isCorked: boolean;
  readonly canReceive: boolean;
  deliverData(chunk: Uint8Array): void;
  deliverEnd(): void;
  handleEmptyQueue(): void;
  handleSent(): void;
  closeIfDone(): void;
  fail(code: 'reset' | 'timeout'): void;
}

/**
 * One direction of a connection. The sender's queue fills a window, whose data travels in ordered
 * packets. The receiver gets chunks whose boundaries may differ from those written.
 */
export class SimStream {
  readonly #simulation: Simulation;
  readonly #path: StreamPath;
  readonly #sender: StreamEnd;
  readonly #receiver: StreamEnd;
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #windowBytes = 0;
  #inTransit: Packet[] = [];
  #arrived: Uint8Array[] = [];
  #arrivedBytes = 0;
  #deliverAt = Infinity;
  #deliveries = 0;
  #stalledSince = -1;
  #isCreditPending = false;
  #isFinishing = false;
  #finArrived = false;
  /** Bytes that the sender's system has accepted. */
  sentBytes = 0;
  isFinSent = false;
  isFinDelivered = false;

  constructor(simulation: Simulation, path: StreamPath, sender: StreamEnd, receiver: StreamEnd) {
    this.#simulation = simulation;
    this.#path = path;
    this.#sender = sender;
    this.#receiver = receiver;
  }

  /** Bytes that have been written and are still with the sender. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Whether the connection is interrupted in either direction. */
  get isCut(): boolean {
    return this.#path.isBlocked() || this.#path.isReverseBlocked();
  }

  /** Bytes that have arrived at the receiver's system and have not been read. */
  get unreadBytes(): number {
    return this.#arrivedBytes;
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#queue.push(chunk);
    this.#queuedBytes += chunk.length;
  }

  /** Sends as much queued data as fits into the window. */
  flush(): void {
    const parts: Uint8Array[] = [];
    let available = windowBytes - this.#windowBytes;
    let taken = 0;
    while (taken < this.#queue.length && available > 0) {
      const chunk = this.#queue[taken] as Uint8Array;
      if (chunk.length > available) {
        parts.push(chunk.subarray(0, available));
        this.#queue[taken] = chunk.subarray(available);
        available = 0;
      } else {
        parts.push(chunk);
        available -= chunk.length;
        taken++;
      }
    }
    this.#queue.splice(0, taken);
    if (parts.length > 0) {
      // Copied, as by a real system, so that the writer can reuse its memory.
      const bytes = joinChunks(parts);
      this.#queuedBytes -= bytes.length;
      this.#windowBytes += bytes.length;
      this.sentBytes += bytes.length;
      this.#sendData(bytes);
    }
    if (this.#queuedBytes > 0) return;
    this.#sender.handleEmptyQueue();
    if (this.#isFinishing && !this.isFinSent) {
      this.isFinSent = true;
      this.#send('fin', null);
      this.#sender.closeIfDone();
    }
  }

  /** Ends the stream after the queued data. */
  finish(): void {
    this.#isFinishing = true;
    this.flush();
  }

  /**
   * Called when the sender closes immediately or dies. The receiver gets an end or a reset; always a reset if the
   * sender had unread data.
   */
  abandon(mustReset: boolean): void {
    this.#dropQueue();
    if (mustReset || this.#path.link.random.chance(0.5)) this.#send('reset', null);
    else if (!this.isFinSent) this.#send('fin', null);
    this.isFinSent = true;
  }

  /** Discards queued data without notifying the receiver. */
  discardQueue(): void {
    this.#dropQueue();
  }

  /** Notifies the receiver that the sender does not know this connection. */
  sendReset(): void {
    this.#send('reset', null);
  }

  /** Continues the delivery after the receiver has resumed reading or has closed. */
  wake(): void {
    if (this.#arrivedBytes > 0 || this.#finArrived || this.#inTransit.length > 0) this.#deliverIn(0.001);
  }

  /** Called when the network conditions have changed. */
  handleNetworkChange(): void {
    if (this.#isCreditPending) this.#returnCredit();
    if (this.#path.isBlocked()) return;
    this.#stalledSince = -1;
    // The sender's system retransmits after a back-off that depends on the length of the interruption.
    if (this.#inTransit.length > 0) this.#deliverIn(this.#path.link.random.between(0.1, 250));
  }

  #sendData(bytes: Uint8Array): void {
    if (this.#path.link.bytesPerSecond === Infinity) return this.#send('data', bytes);
    for (let from = 0; from < bytes.length; from += packetBytes)
      this.#send('data', bytes.slice(from, from + packetBytes));
  }

  #send(type: Packet['type'], bytes: Uint8Array | null): void {
    // A packet never overtakes an earlier one, as in TCP.
    const { link } = this.#path;
    const latencyMs = link.transmit(bytes?.length ?? 0, this.#simulation.nowMs) + link.latencyMs();
    this.#inTransit.push({ at: this.#simulation.nowMs + latencyMs, type, bytes });
    this.#deliverIn(latencyMs);
  }

  #deliverIn(delayMs: number): void {
    const at = this.#simulation.nowMs + delayMs;
    // If an earlier delivery is planned, no further one is needed, unless the receiver is closed: its process may be
    // dead, and the events of a dead process never run.
    if (at >= this.#deliverAt && !this.#receiver.isClosed) return;
    this.#deliverAt = at;
    const number = ++this.#deliveries;
    const owner = this.#receiver.isClosed ? null : this.#receiver.owner;
    this.#simulation.schedule(delayMs, 'deliver', owner, () => {
      if (number === this.#deliveries) this.#deliver();
    });
  }

  #deliver(): void {
    this.#deliverAt = Infinity;
    if (this.#path.isBlocked() && this.#inTransit.length > 0) this.#stall();
    else if (!this.#receive()) return;
    if (this.#receiver.canReceive) this.#deliverToReceiver();
    const next = this.#inTransit[0];
    if (this.#receiver.canReceive && (this.#arrivedBytes > 0 || (this.#finArrived && !this.isFinDelivered))) {
      this.#deliverIn(this.#path.link.random.between(0.001, 0.05));
    }
    if (next !== undefined && this.#stalledSince < 0) {
      this.#deliverIn(Math.max(0, next.at - this.#simulation.nowMs));
    }
  }

  /** Moves arrived packets into the receiver's system. Returns false if the connection has ended. */
  #receive(): boolean {
    const now = this.#simulation.nowMs;
    const { link } = this.#path;
    while (this.#inTransit.length > 0 && (this.#inTransit[0] as Packet).at <= now) {
      const packet = this.#inTransit.shift() as Packet;
      if (this.#receiver.isClosed) {
        if (packet.type === 'data' && !this.#sender.isClosed) return this.#resetSender();
        continue;
      }
      if (packet.type === 'reset' || (link.breakChance > 0 && link.random.chance(link.breakChance))) {
        this.#receiver.fail('reset');
        if (packet.type !== 'reset') this.#resetSender();
        return false;
      }
      if (packet.type === 'fin') this.#finArrived = true;
      if (packet.bytes !== null) {
        this.#arrived.push(packet.bytes);
        this.#arrivedBytes += packet.bytes.length;
      }
    }
    return true;
  }

  /** The receiver's system does not know the connection, so the sender gets a reset. */
  #resetSender(): false {
    this.#inTransit = [];
    this.#simulation.schedule(this.#path.link.latencyMs(), 'reset', null, () => {
      if (this.#path.isBlocked()) this.#stall();
      else this.#sender.fail('reset');
    });
    return false;
  }

  #deliverToReceiver(): void {
    const { random } = this.#path.link;
    if (this.#arrivedBytes > 0) {
      const all = this.#arrived.length === 1 ? (this.#arrived[0] as Uint8Array) : joinChunks(this.#arrived);
      const count = random.chance(0.85) ? all.length : 1 + random.below(all.length);
      const rest = all.subarray(count);
      this.#arrived = rest.length > 0 ? [rest] : [];
      this.#arrivedBytes = rest.length;
      this.#windowBytes -= count;
      if (this.#queuedBytes > 0 || (this.#isFinishing && !this.isFinSent)) this.#returnCredit();
      this.#receiver.deliverData(rest.length > 0 ? all.slice(0, count) : all);
    } else if (this.#finArrived && !this.isFinDelivered) {
      this.isFinDelivered = true;
      this.#receiver.deliverEnd();
    }
  }

  #returnCredit(): void {
    this.#isCreditPending = true;
    this.#simulation.schedule(this.#path.link.latencyMs(), 'credit', null, () => {
      if (!this.#isCreditPending || this.#path.isReverseBlocked()) return;
      this.#isCreditPending = false;
      if (this.#sender.isClosed || this.#sender.isCorked) return;
      const { sentBytes } = this;
      this.flush();
      if (this.sentBytes > sentBytes) this.#sender.handleSent();
    });
  }

  #stall(): void {
    if (this.#stalledSince >= 0) return;
    const since = this.#simulation.nowMs;
    this.#stalledSince = since;
    this.#simulation.schedule(this.#path.giveUpMs, 'give up', null, () => {
      if (this.#stalledSince !== since) return;
      this.#sender.fail('timeout');
      // If the network recovers, the receiver gets a reset.
      this.#inTransit = [{ at: this.#simulation.nowMs, type: 'reset', bytes: null }];
    });
  }

  #dropQueue(): void {
    this.#queue = [];
    this.#queuedBytes = 0;
  }
}
