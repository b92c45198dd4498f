import { Backlog } from './backlog.ts';
import type { ClientClock, ClientTimer } from './connection/streams.ts';
import type { OutgoingFrame } from './connection/client-connection.ts';

export interface WindowedRequest {
  readonly frames: readonly OutgoingFrame[];
  /** The program has aborted it, so it is skipped if it has not been written yet. */
  readonly isWithdrawn: boolean;
}

interface DestinationWindow<Request> {
  /** The cost of the SENDs that have no answer. */
  bytes: number;
  /** Requests that the others pass. */
  readonly aside: Backlog<Request>;
}

/** Half of the default of `limits.parkedBytes`. */
const WINDOW_BYTES = 512 * 1024;
/** What the broker counts for a frame besides its body, with usual headers. */
const FRAME_BYTES = 640;
/** A destination that confirms less than a window in this time counts as full. */
const PATIENCE_MS = 250;

/**
 * Limits the unanswered SENDs of one connection for each destination. Lockstep lets other frames pass those that wait
 * for a full queue, but stops reading the connection when too many wait.
 *
 * All requests keep their order while the destinations confirm their messages. Those for a destination that does not
 * then wait aside, in their order.
 */
export class SendWindows<Request extends WindowedRequest> {
  readonly #clock: ClientClock;
  readonly #write: (request: Request) => void;
  readonly #windows = new Map<string, DestinationWindow<Request>>();
  /** Begins with a SEND whose window is full. */
  readonly #line = new Backlog<Request>();
  #timer: ClientTimer | null = null;
  #writtenBytes = 0;

  constructor(clock: ClientClock, write: (request: Request) => void) {
    this.#clock = clock;
    this.#write = write;
  }

  /** Whether a SEND that is written now would overtake a request that it must follow. */
  holdsBack(destination: string): boolean {
    return this.#line.first !== undefined || this.#windows.get(destination)?.aside.first !== undefined;
  }

  add(request: Request): void {
    if (this.#line.first === undefined && this.#place(request)) return;
    this.#line.push(request);
    this.#watchLine();
  }

  /** The broker has confirmed or refused a request. */
  markAnswered(request: Request): void {
    const destination = destinationOf(request);
    const window = destination === null ? undefined : this.#windows.get(destination);
    if (window === undefined) return;
    window.bytes -= costOf(request);
    this.#writeAside(window, WINDOW_BYTES);
    if (window.bytes === 0) this.#windows.delete(destination!);
    this.#advanceLine();
  }

  /** The connection is gone. */
  stop(): void {
    this.#timer?.cancel();
  }

  /** Writes the request or puts it aside. Returns false if it has to wait in the line. */
  #place(request: Request): boolean {
    if (request.isWithdrawn) return true;
    const destination = destinationOf(request);
    if (destination === null) {
      for (const frame of request.frames) this.#writeEarlierThan(frame);
      this.#write(request);
      return true;
    }
    let window = this.#windows.get(destination);
    if (window === undefined) this.#windows.set(destination, (window = { bytes: 0, aside: new Backlog() }));
    if (window.aside.first !== undefined) window.aside.push(request);
    else if (window.bytes < WINDOW_BYTES) this.#writeInto(window, request);
    else return false;
    return true;
  }

  /** DISCONNECT follows all SENDs, and the SEND of a transaction those to its destination. */
  #writeEarlierThan({ command, headers }: OutgoingFrame): void {
    if (command !== 'SEND' && command !== 'DISCONNECT') return;
    const window = this.#windows.get(headers.find(([name]) => name === 'destination')?.[1] ?? '');
    if (command === 'DISCONNECT') for (const each of this.#windows.values()) this.#writeAside(each, Infinity);
    else if (window !== undefined) this.#writeAside(window, Infinity);
  }

  #writeAside(window: DestinationWindow<Request>, bytesMax: number): void {
    while (window.bytes < bytesMax) {
      const request = window.aside.shift();
      if (request === undefined) return;
      if (!request.isWithdrawn) this.#writeInto(window, request);
    }
  }

  #writeInto(window: DestinationWindow<Request>, request: Request): void {
    const bytes = costOf(request);
    window.bytes += bytes;
    this.#writtenBytes += bytes;
    this.#write(request);
  }

  #advanceLine(): void {
    while (this.#line.first !== undefined && this.#place(this.#line.first)) this.#line.shift();
  }

  #watchLine(): void {
    if (this.#timer !== null) return;
    this.#writtenBytes = 0;
    this.#timer = this.#clock.setTimer(PATIENCE_MS, () => {
      this.#timer = null;
      this.#advanceLine();
      const blocked = this.#writtenBytes < WINDOW_BYTES ? this.#line.shift() : undefined;
      if (blocked !== undefined) this.#windows.get(destinationOf(blocked)!)!.aside.push(blocked);
      this.#advanceLine();
      if (this.#line.first !== undefined) this.#watchLine();
    });
  }
}

/** Null unless the request is a single SEND. */
function destinationOf({ frames }: WindowedRequest): string | null {
  const frame = frames[0]!;
  return frame.command === 'SEND' ? frame.headers[0]![1] : null;
}

/** At least four messages of any size fit into a window, so that large ones do not wait for each other's receipts. */
function costOf({ frames }: WindowedRequest): number {
  return Math.min((frames[0]!.body?.length ?? 0) + FRAME_BYTES, WINDOW_BYTES / 4);
}
