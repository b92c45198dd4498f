import type { Socket } from 'node:net';

import { LONGEST_DELAY_MS } from './node-clock.ts';
import { connectionKey, readTcpTable } from './tcp-table.ts';
import type { UnacknowledgedData, TcpTable } from './tcp-table.ts';

const DEFAULT_MS = 60_000;
/** Linux refuses a longer time before the first probe, and keeps the previous one. */
const SYSTEM_IDLE_MS_MAX = 32_767_000;
/** Number of checks within the keep-alive time. */
const CHECKS_PER_PERIOD = 4;
/** Unanswered retransmissions that prove a dead peer. A connection with occasional packet loss is answered earlier. */
const UNANSWERED_MIN = 5;

/** Parameters of `isAnswering`, which probes a peer immediately. */
const PROBE_AFTER_MS = 1000;
const PROBE_CHECK_MS = 250;
/** A busy connection always has unacknowledged data. After this time, lost packets have been retransmitted. */
const PROBE_FLOWING_MS = 1500;
const PROBE_SILENT_MS = 3000;
const PROBE_UNANSWERED_MIN = 3;

export interface KeepAliveOptions {
  readonly readTable?: () => Promise<TcpTable | null>;
  /**
   * Each address belongs to one machine, so input on any connection proves that the machine responds. This is true of
   * the nodes of a broker, but not of clients, which may share the address of a gateway.
   */
  readonly isOneMachinePerAddress?: boolean;
}

interface Watched {
  bytesRead: number;
  /** The peer has acknowledged that many of the written bytes. */
  acknowledgedBytes: number;
  silentSinceMs: number | null;
}

/**
 * Detects connections whose peer machine no longer responds. After `afterMs` without traffic, the operating system
 * sends probes, and closes the connection after ten unanswered ones, a second apart. It sends no probes while written
 * data is unacknowledged, but retransmits that data for a quarter of an hour: this class detects that case.
 */
export class KeepAlive {
  /** Time without traffic, in milliseconds. */
  readonly afterMs: number;
  readonly #readTable: () => Promise<TcpTable | null>;
  readonly #isOneMachinePerAddress: boolean;
  readonly #watched = new Map<Socket, Watched>();
  #timer: NodeJS.Timeout | null = null;
  #reading: Promise<TcpTable | null> | null = null;

  constructor(
    afterMs: number = DEFAULT_MS,
    { readTable = readTcpTable, isOneMachinePerAddress = false }: KeepAliveOptions = {},
  ) {
    this.afterMs = afterMs;
    this.#readTable = readTable;
    this.#isOneMachinePerAddress = isOneMachinePerAddress;
  }

  /** Watches a connected socket; call it once. The socket ends with ETIMEDOUT when its peer no longer responds. */
  watch(socket: Socket): void {
    if (socket.destroyed) return;
    socket.setKeepAlive(true, Math.min(this.afterMs, SYSTEM_IDLE_MS_MAX));
    this.#watched.set(socket, { bytesRead: socket.bytesRead, acknowledgedBytes: 0, silentSinceMs: null });
    socket.once('close', () => this.#watched.delete(socket));
    const checkMs = Math.min(this.afterMs / CHECKS_PER_PERIOD, LONGEST_DELAY_MS);
    this.#timer ??= setInterval(() => void this.#check(), checkMs).unref();
  }

  /** Probes the peer's machine. Also returns true when the system cannot tell. */
  async isAnswering(socket: Socket): Promise<boolean> {
    const [beganMs, { bytesRead }] = [performance.now(), socket];
    socket.setKeepAlive(true, PROBE_AFTER_MS);
    for (;;) {
      await new Promise((resolve) => void setTimeout(resolve, PROBE_CHECK_MS).unref());
      if (socket.destroyed) return false;
      const table = await this.#readSharedTable();
      const isAnswering =
        table === null ||
        socket.bytesRead > bytesRead ||
        assessAnswer(table.get(connectionKey(socket)), performance.now() - beganMs);
      if (isAnswering === null) continue;
      socket.setKeepAlive(true, Math.min(this.afterMs, SYSTEM_IDLE_MS_MAX));
      return isAnswering;
    }
  }

  async #check(): Promise<void> {
    if (this.#watched.size === 0) {
      clearInterval(this.#timer ?? undefined);
      this.#timer = null;
      return;
    }
    const responding = new Set<string | undefined>();
    let withoutInput: [Socket, Watched, number][] = [];
    for (const [socket, watched] of this.#watched) {
      const { bytesRead, bytesWritten } = socket;
      if (bytesRead > watched.bytesRead) {
        // Input proves that the peer is alive. `acknowledgedBytes` stays, because output may have been written after
        // the input arrived.
        watched.bytesRead = bytesRead;
        watched.silentSinceMs = null;
        responding.add(socket.remoteAddress);
      } else if (bytesWritten > watched.acknowledgedBytes) withoutInput.push([socket, watched, bytesWritten]);
    }
    if (this.#isOneMachinePerAddress)
      withoutInput = withoutInput.filter(([{ remoteAddress }]) => !responding.has(remoteAddress));
    const table = withoutInput.length === 0 ? null : await this.#readSharedTable();
    if (table === null) return;
    const nowMs = performance.now();
    for (const [socket, watched, bytesWritten] of withoutInput) {
      const unacknowledged = table.get(connectionKey(socket));
      // An idle connection needs no further checks, each of which reads the whole table.
      if (unacknowledged === undefined) watched.acknowledgedBytes = bytesWritten;
      const unanswered = unacknowledged?.unanswered ?? 0;
      if (unanswered === 0) watched.silentSinceMs = null;
      else watched.silentSinceMs ??= nowMs;
      if (watched.silentSinceMs === null || nowMs - watched.silentSinceMs < this.afterMs) continue;
      if (unanswered >= UNANSWERED_MIN) socket.destroy(timeoutError(this.afterMs));
    }
  }

  /** Concurrent callers share one read. */
  #readSharedTable(): Promise<TcpTable | null> {
    this.#reading ??= this.#readTable().finally(() => (this.#reading = null));
    return this.#reading;
  }
}

/** Returns null while the result is uncertain. */
function assessAnswer(owed: UnacknowledgedData | undefined, afterMs: number): boolean | null {
  if (owed === undefined) return true;
  if (owed.unanswered === 0) return afterMs >= PROBE_FLOWING_MS ? true : null;
  return afterMs >= PROBE_SILENT_MS && owed.unanswered >= PROBE_UNANSWERED_MIN ? false : null;
}

function timeoutError(afterMs: number): Error {
  return Object.assign(new Error(`nothing was acknowledged for ${afterMs} ms`), { code: 'ETIMEDOUT' });
}
