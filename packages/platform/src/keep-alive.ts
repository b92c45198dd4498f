import type { Socket } from 'node:net';

import { longestDelayMs } from './node-clock.ts';
import { connectionKey, readTcpTable } from './tcp-table.ts';
import type { UnacknowledgedData, TcpTable } from './tcp-table.ts';

const defaultMs = 60_000;
/**
 * The longest time before the first probe that Linux accepts. It refuses a longer time, and keeps the previous setting.
 */
const systemIdleMsMax = 32_767_000;
/** Number of checks within the keep-alive time. */
const checksPerPeriod = 4;
/**
 * Unanswered retransmissions that prove a dead peer. With only occasional packet loss, a live peer answers before that
 * many.
 */
const unansweredMin = 5;

/** Parameters of `isAnswering`, which probes a peer immediately. */
const probeAfterMs = 1000;
const probeCheckMs = 250;
/**
 * A busy connection always has unacknowledged data, so such data does not prove a dead peer. If the peer were dead, the
 * data would have been retransmitted by this time. So without a retransmission, the peer counts as answering.
 */
const probeFlowingMs = 1500;
const probeSilentMs = 3000;
const probeUnansweredMin = 3;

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
    afterMs: number = defaultMs,
    { readTable = readTcpTable, isOneMachinePerAddress = false }: KeepAliveOptions = {},
  ) {
    this.afterMs = afterMs;
    this.#readTable = readTable;
    this.#isOneMachinePerAddress = isOneMachinePerAddress;
  }

  /** Watches a connected socket; call it once. The socket ends with ETIMEDOUT when its peer no longer responds. */
  watch(socket: Socket): void {
    if (socket.destroyed) return;
    socket.setKeepAlive(true, Math.min(this.afterMs, systemIdleMsMax));
    this.#watched.set(socket, { bytesRead: socket.bytesRead, acknowledgedBytes: 0, silentSinceMs: null });
    socket.once('close', () => this.#watched.delete(socket));
    this.#startChecks();
  }

  /** The timer's callback must not be made in `watch`, where it would keep the first socket in memory. */
  #startChecks(): void {
    const checkMs = Math.min(this.afterMs / checksPerPeriod, longestDelayMs);
    this.#timer ??= setInterval(() => void this.#check(), checkMs).unref();
  }

  /** Probes the peer's machine. Also returns true when the system cannot tell. */
  async isAnswering(socket: Socket): Promise<boolean> {
    const [beganMs, { bytesRead }] = [performance.now(), socket];
    socket.setKeepAlive(true, probeAfterMs);
    for (;;) {
      await new Promise((resolve) => void setTimeout(resolve, probeCheckMs).unref());
      if (socket.destroyed) return false;
      const table = await this.#readSharedTable();
      const isAnswering =
        table === null ||
        socket.bytesRead > bytesRead ||
        assessAnswer(table.get(connectionKey(socket)), performance.now() - beganMs);
      if (isAnswering === null) continue;
      socket.setKeepAlive(true, Math.min(this.afterMs, systemIdleMsMax));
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
      if (unanswered >= unansweredMin) socket.destroy(timeoutError(this.afterMs));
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
  if (owed.unanswered === 0) return afterMs >= probeFlowingMs ? true : null;
  return afterMs >= probeSilentMs && owed.unanswered >= probeUnansweredMin ? false : null;
}

function timeoutError(afterMs: number): Error {
  return Object.assign(new Error(`nothing was acknowledged for ${afterMs} ms`), { code: 'ETIMEDOUT' });
}
