import { assert, NetworkError } from '@lockstep/kernel';
import type { Address, Connection, ConnectionHandlers } from '@lockstep/kernel';

import type { EventOwner, Simulation } from '../simulation.ts';
import type { SimStream } from './sim-stream.ts';

/** `write` returns false if at least this many bytes are waiting to be sent. */
const highWaterBytes = 16 * 1024;

/** The number of keep-alive probes, and the time that the system waits for each answer. */
const probeCount = 15;
const probeMs = 200;

/**
 * One end of a simulated connection. It sends through `out` and receives through `in`, which are set before it is
 * handed out.
 */
export class SimConnection implements Connection {
  readonly remote: Address;
  readonly local: Address;
  readonly owner: EventOwner;
  readonly #simulation: Simulation;
  #out: SimStream | null = null;
  #in: SimStream | null = null;
  #handlers: ConnectionHandlers | null = null;
  #onClosed: (() => void) | null = null;
  #isClosed = false;
  #isEnding = false;
  #isPaused = false;
  #corkDepth = 0;
  #needsDrain = false;
  #closeResult: { readonly error: NetworkError | null } | null = null;

  constructor(simulation: Simulation, owner: EventOwner, local: Address, remote: Address) {
    this.#simulation = simulation;
    this.owner = owner;
    this.local = local;
    this.remote = remote;
  }

  attach(out: SimStream, incoming: SimStream, onClosed: () => void): void {
    this.#out = out;
    this.#in = incoming;
    this.#onClosed = onClosed;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isCorked(): boolean {
    return this.#corkDepth > 0;
  }

  get canReceive(): boolean {
    return this.#handlers !== null && !this.#isPaused && !this.#isClosed;
  }

  isAnswering(): Promise<boolean> {
    return new Promise((resolve) => {
      const probe = (probesLeft: number): void => {
        this.#simulation.schedule(probeMs, 'probe', this.owner, () => {
          if (this.#outgoing.isCut && probesLeft > 0) probe(probesLeft - 1);
          else resolve(!this.#outgoing.isCut);
        });
      };
      probe(probeCount);
    });
  }

  get bufferedBytes(): number {
    return this.#isClosed ? 0 : this.#outgoing.queuedBytes;
  }

  get sentBytes(): number {
    return this.#outgoing.sentBytes;
  }

  start(handlers: ConnectionHandlers): void {
    assert(this.#handlers === null, 'a connection was started twice');
    this.#handlers = handlers;
    if (this.#closeResult !== null) this.#announceClose();
    else this.#incoming.wake();
  }

  write(chunk: Uint8Array): boolean {
    if (this.#isClosed || this.#isEnding || this.owner.state === 'dead') return true;
    const full = this.#outgoing.queuedBytes + chunk.length >= highWaterBytes;
    this.#outgoing.push(chunk);
    if (full) this.#needsDrain = true;
    if (!this.isCorked) this.#outgoing.flush();
    return !full;
  }

  cork(): void {
    this.#corkDepth++;
  }

  uncork(): void {
    if (this.#corkDepth > 0) this.#corkDepth--;
    if (this.#corkDepth === 0 && !this.#isClosed) this.#outgoing.flush();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#isClosed) this.#incoming.wake();
  }

  end(): void {
    if (this.#isClosed || this.#isEnding || this.owner.state === 'dead') return;
    this.#isEnding = true;
    this.#corkDepth = 0;
    this.#outgoing.finish();
    this.closeIfDone();
  }

  destroy(): void {
    if (this.#isClosed || this.owner.state === 'dead') return;
    this.#close(null);
    this.#outgoing.abandon(this.#incoming.unreadBytes > 0);
  }

  /** Called by the streams. */
  deliverData(chunk: Uint8Array): void {
    this.#simulation.note('data', chunk.length, chunk[0]);
    this.#handlers?.data(chunk);
  }

  deliverEnd(): void {
    this.#handlers?.end();
    this.closeIfDone();
  }

  /** Called when the queue of `out` is empty. */
  handleEmptyQueue(): void {
    if (!this.#needsDrain || this.#isEnding || this.#isClosed) return;
    this.#needsDrain = false;
    this.#simulation.schedule(0.001, 'drain', this.owner, () => {
      if (!this.#isClosed && !this.#isEnding) this.#handlers?.drain();
    });
  }

  /** Called when queued bytes of `out` have entered the window. */
  handleSent(): void {
    if (this.#handlers?.sent === undefined) return;
    this.#simulation.schedule(0.001, 'sent', this.owner, () => {
      if (!this.#isClosed) this.#handlers?.sent?.();
    });
  }

  closeIfDone(): void {
    if (!this.#isClosed && this.#outgoing.isFinSent && this.#incoming.isFinDelivered) this.#close(null);
  }

  /** Closes the connection with an error. */
  fail(code: 'reset' | 'timeout'): void {
    if (this.#isClosed) return;
    this.#close(new NetworkError(code, `connection with ${this.remote.host}:${this.remote.port}: ${code}`));
    this.#outgoing.discardQueue();
  }

  /**
   * Closes the connection after its process has died. `silently`: the host has lost power, so the peer is not notified.
   */
  die(silently: boolean): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#onClosed?.();
    if (silently) this.#outgoing.discardQueue();
    else this.#outgoing.abandon(this.#incoming.unreadBytes > 0);
    this.#incoming.wake();
  }

  get #outgoing(): SimStream {
    assert(this.#out !== null, 'an unattached connection was used');
    return this.#out;
  }

  get #incoming(): SimStream {
    assert(this.#in !== null, 'an unattached connection was used');
    return this.#in;
  }

  #close(error: NetworkError | null): void {
    this.#isClosed = true;
    this.#closeResult = { error };
    this.#onClosed?.();
    if (this.#handlers !== null) this.#announceClose();
    // Packets that are still on their way to this closed end must get a reset from the simulated operating system, even
    // if the process dies before they arrive. `wake` schedules their delivery independently of the process.
    this.#incoming.wake();
  }

  #announceClose(): void {
    const error = this.#closeResult?.error ?? null;
    this.#simulation.schedule(0.001, 'close', this.owner, () => this.#handlers?.close(error));
  }
}
