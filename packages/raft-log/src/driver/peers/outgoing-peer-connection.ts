import type { Address, Connection, Timer } from '@lockstep/kernel';
import { NetworkError } from '@lockstep/kernel';
import { tryHandshake } from './dial-channel.ts';
import { DialHandshake } from './handshake.ts';
import { nonceBytes } from './peer-hello.ts';
import type { PeerHello, HelloRefusal } from './peer-hello.ts';
import { connectTimeoutMs, discardConnection, HandshakeRun } from './handshake-run.ts';
import type { HandshakeResult, PeerPorts, ValidatePeer } from './handshake-run.ts';

export interface OutgoingPeerEvents {
  readonly validate: ValidatePeer;
  connected(hello: PeerHello): void;
  /**
   * The configured address refuses connections: the machine runs, the process does not. Called at every attempt. A
   * refusal at a detour proves nothing, and is not reported.
   */
  connectionRefused(): void;
  /** `answer`: see `DialHandshake.answer`. */
  rejected(refusal: HelloRefusal, byPeer: boolean, answer: PeerHello | null): void;
  /** TLS failed, or the peer repeatedly closed TLS connections before it identified itself. Called at every attempt. */
  untrusted(text: string): void;
  /** All buffered bytes have been sent. */
  drained(): void;
}

/** The pause between connection attempts grows between these limits, with jitter. */
const retryMinMs = 20;
const retryMaxMs = 500;
/** A connection that lasted less than this is retried with growing pauses. */
const stableMs = 1000;
/** The pause after a rejected handshake or an untrusted certificate. */
const rejectedMs = 4 * retryMaxMs;

/**
 * After this many consecutive connections were closed during the handshake, the peer probably rejects this node's
 * certificate.
 */
const closedMax = 3;

/**
 * The connection on which this node sends to one peer. It is dialled again whenever it breaks, the first time
 * immediately, so that an ended process is distinguished from a network failure within milliseconds.
 */
export class OutgoingPeerConnection {
  /** The peer's address in the configuration. */
  readonly address: Address;
  /** The address of the open connection or the running attempt, if that is not `address`. See `dialAt`. */
  detour: Address | null = null;
  /** The process that has accepted the newest connection. See `LocalIdentity.run`. */
  run = '';
  readonly #ports: PeerPorts;
  readonly #events: OutgoingPeerEvents;
  #state: 'waiting' | 'dialling' | 'up' | 'closed' = 'waiting';
  #connection: Connection | null = null;
  #handshake: HandshakeRun | null = null;
  #timer: Timer | null = null;
  #tries = 0;
  /** Numbers the attempts, so that the late result of an abandoned one is ignored. */
  #attempt = 0;
  /** Consecutive handshakes that the other side closed. */
  #closedHandshakes = 0;
  #upSinceMs = 0;
  #isProbing = false;
  #pending: Uint8Array[] = [];
  /** Callbacks for chunks that the operating system has accepted. */
  #takenCallbacks: Map<Uint8Array, () => void> = new Map();
  #pendingBytes = 0;

  constructor(ports: PeerPorts, address: Address, events: OutgoingPeerEvents) {
    this.#ports = ports;
    this.address = address;
    this.#events = events;
  }

  get isUp(): boolean {
    return this.#state === 'up';
  }

  /** The address at which further connections reach the peer. */
  get currentAddress(): Address {
    return this.detour ?? this.address;
  }

  /** For how long the connection has been open; 0: it is not. */
  get upMs(): number {
    return this.isUp ? this.#ports.clock.monotonicMs() - this.#upSinceMs : 0;
  }

  /** Bytes that the operating system has not accepted yet, including those queued in this turn. */
  get bufferedBytes(): number {
    return (this.#connection?.bufferedBytes ?? 0) + this.#pendingBytes;
  }

  /** Connects immediately, unless it is connected or connecting. */
  dial(): void {
    if (this.#state === 'waiting') this.#startAttempt();
  }

  /**
   * Replaces the running attempt with one at another address, unless it is connected. After that attempt has failed, or
   * its connection has ended, it dials `address` again.
   */
  dialAt(detour: Address): void {
    if (this.#state === 'up' || this.#state === 'closed') return;
    this.#handshake?.abandon();
    this.#handshake = null;
    this.detour = detour;
    this.#startAttempt();
  }

  /** Checks immediately whether the peer is alive, because there is a sign that it is not. */
  probe(): void {
    if (this.#state !== 'up') {
      this.#tries = 0;
      this.dial();
      return;
    }
    if (this.#isProbing) return;
    this.#isProbing = true;
    // Without TLS: the probe only shows whether the address accepts connections.
    const isDetour = this.detour !== null;
    this.#ports.network.connect(this.currentAddress, connectTimeoutMs).then(
      (connection) => {
        this.#isProbing = false;
        discardConnection(connection);
      },
      (error: unknown) => {
        this.#isProbing = false;
        if (this.#state !== 'up') return;
        // The probe could not connect, so the open connection is probably broken too. Data on it would wait for TCP's
        // next retransmission, which may be minutes away.
        this.reconnect();
        if (isRefused(error) && !isDetour) this.#events.connectionRefused();
      },
    );
  }

  /** Connects again unless the process of the open connection still answers at its address. Never rejects. */
  async verifyProcess(): Promise<void> {
    const { run } = this;
    const { hello } = await tryHandshake(this.#ports, this.currentAddress);
    if (this.run === run && hello?.run !== run) this.reconnect();
  }

  /**
   * Queues chunks for the next `flush`; drops them when the connection is down. The caller must not change them before
   * `taken` is called, which may never happen.
   */
  send(chunks: readonly Uint8Array[], taken?: () => void): void {
    if (this.#state !== 'up') return;
    const last = chunks.at(-1);
    if (taken !== undefined && last !== undefined) this.#takenCallbacks.set(last, taken);
    for (const chunk of chunks) {
      this.#pending.push(chunk);
      this.#pendingBytes += chunk.length;
    }
  }

  /** Sends everything queued since the last `flush`, as one write. */
  flush(): void {
    const connection = this.#connection;
    const pending = this.#pending;
    if (pending.length === 0 || connection === null) return;
    const callbacks = this.#takenCallbacks;
    this.#clearPending();
    if (pending.length > 1) connection.cork();
    for (const chunk of pending) connection.write(chunk, callbacks.size === 0 ? undefined : callbacks.get(chunk));
    if (pending.length > 1) connection.uncork();
  }

  /** Closes the connection and connects again. */
  reconnect(): void {
    if (this.#state === 'up') this.#connection?.destroy();
    this.#handleDisconnect();
  }

  close(): void {
    this.#state = 'closed';
    this.#attempt++;
    this.#timer?.cancel();
    this.#handshake?.abandon();
    this.#connection?.destroy();
    this.#connection = null;
    this.#clearPending();
  }

  #startAttempt(): void {
    this.#timer?.cancel();
    this.#state = 'dialling';
    const attempt = ++this.#attempt;
    this.#ports.network.connect(this.currentAddress, connectTimeoutMs, this.#ports.tls ?? undefined).then(
      (connection) => (attempt === this.#attempt ? this.#connected(connection) : discardConnection(connection)),
      (error: unknown) => {
        if (attempt === this.#attempt) this.#dialFailed(error);
      },
    );
  }

  #connected(connection: Connection): void {
    const { clock, random, secret, local } = this.#ports;
    const validateHello = (hello: PeerHello): HelloRefusal | null => this.#events.validate(hello, connection);
    const handshake = new DialHandshake(local(), 'raft', secret, random.bytes(nonceBytes), validateHello);
    this.#handshake = new HandshakeRun(connection, handshake, clock, (result) => {
      this.#handshake = null;
      this.#handshakeEnded(connection, result, handshake.answer);
    });
  }

  #handshakeEnded(connection: Connection, result: HandshakeResult, answer: PeerHello | null): void {
    if (result.type === 'refused') {
      this.#retryAfter(rejectedMs);
      this.#events.rejected(result.refusal, result.byPeer, answer);
      return;
    }
    if (result.type === 'lost') {
      this.#retry();
      this.#reportUntrusted(result.error);
      return;
    }
    this.#closedHandshakes = 0;
    this.#state = 'up';
    this.#connection = connection;
    this.run = result.hello.run;
    this.#upSinceMs = this.#ports.clock.monotonicMs();
    result.take({
      // Each side sends only on the connection that it dialled, so received bytes violate the protocol.
      data: () => connection.destroy(),
      drain: () => this.#events.drained(),
      end: () => connection.destroy(),
      close: () => {
        if (this.#connection === connection) this.#handleDisconnect();
      },
    });
    this.#events.connected(result.hello);
  }

  #reportUntrusted(error: unknown): void {
    if (this.#ports.tls === null) return;
    if (error instanceof NetworkError && error.code === 'untrusted') {
      this.#events.untrusted(error.message);
      return;
    }
    this.#closedHandshakes += 1;
    if (this.#closedHandshakes < closedMax) return;
    this.#events.untrusted(
      'it closes every connection during the handshake: it may reject the certificate of this node, and its log gives the reason',
    );
  }

  #handleDisconnect(): void {
    if (this.#state !== 'up') return;
    this.#connection = null;
    this.#clearPending();
    this.#state = 'waiting';
    this.detour = null;
    if (this.#ports.clock.monotonicMs() - this.#upSinceMs >= stableMs) {
      this.#tries = 0;
      this.dial();
    } else {
      this.#retry();
    }
  }

  #clearPending(): void {
    this.#pending = [];
    this.#pendingBytes = 0;
    if (this.#takenCallbacks.size > 0) this.#takenCallbacks = new Map();
  }

  #dialFailed(error: unknown): void {
    const isDetour = this.detour !== null;
    if (error instanceof NetworkError && error.code === 'untrusted') {
      this.#retryAfter(rejectedMs);
      this.#events.untrusted(error.message);
      return;
    }
    this.#retry();
    if (isRefused(error) && !isDetour) this.#events.connectionRefused();
  }

  #retry(): void {
    this.#retryAfter(Math.min(retryMaxMs, retryMinMs * 2 ** Math.min(this.#tries, 16)));
    this.#tries += 1;
  }

  #retryAfter(delayMs: number): void {
    if (this.#state === 'closed') return;
    this.#state = 'waiting';
    this.detour = null;
    const { clock, random } = this.#ports;
    this.#timer = clock.setTimer(delayMs * (0.5 + random.fraction() / 2), () => this.dial());
  }
}

/** Whether no process listens at the address. */
export function isRefused(error: unknown): boolean {
  return error instanceof NetworkError && error.code === 'refused';
}
