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
  /** The requests that wait because this destination is full. Requests for other destinations pass them. */
  readonly aside: Backlog<Request>;
}

/** The default of `limits.parkedBytes`. */
const sharedBytes = 1024 * 1024;
/**
 * A destination's *window* is the limit for its unanswered SENDs. This is its size while no other destination has
 * unanswered SENDs.
 */
const windowBytes = sharedBytes / 2;
/** What the broker counts for a frame besides its body, with usual headers. */
const frameBytes = 640;
/** A destination that confirms less than a window in this time counts as full. */
const patienceMs = 250;

/**
 * Limits the unanswered SENDs of one connection for each destination. Lockstep lets other frames pass the SENDs that
 * wait for a full queue, but stops reading the connection when too many SENDs wait.
 *
 * All requests keep their order while the destinations confirm their messages. If one destination stops confirming, its
 * requests wait aside, in their order, and the requests for other destinations pass them.
 */
export class SendWindows<Request extends WindowedRequest> {
  readonly #clock: ClientClock;
  readonly #write: (request: Request) => void;
  readonly #windows = new Map<string, DestinationWindow<Request>>();
  /**
   * The requests that are not written yet, in order. The first is a SEND whose window is full, and all others wait
   * behind it.
   */
  readonly #line = new Backlog<Request>();
  #timer: ClientTimer | null = null;
  #writtenBytes = 0;
  /** The sum of all windows. */
  #unansweredBytes = 0;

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
    const bytes = costOf(request);
    window.bytes -= bytes;
    this.#unansweredBytes -= bytes;
    this.#writeAside(window, false);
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
    else if (this.#hasRoom(window)) this.#writeInto(window, request);
    else return false;
    return true;
  }

  /**
   * Writes the requests that wait aside and must precede this frame. DISCONNECT must follow all SENDs, and a SEND in a
   * transaction must follow the earlier SENDs to its destination.
   */
  #writeEarlierThan({ command, headers }: OutgoingFrame): void {
    if (command !== 'SEND' && command !== 'DISCONNECT') return;
    const window = this.#windows.get(headers.find(([name]) => name === 'destination')?.[1] ?? '');
    if (command === 'DISCONNECT') for (const each of this.#windows.values()) this.#writeAside(each, true);
    else if (window !== undefined) this.#writeAside(window, true);
  }

  /**
   * A destination may take half of the bytes that the other destinations leave, so that several full queues stay below
   * the broker's limit.
   */
  #hasRoom({ bytes }: DestinationWindow<Request>): boolean {
    return bytes === 0 || bytes < sharedBytes - this.#unansweredBytes;
  }

  #writeAside(window: DestinationWindow<Request>, writesAll: boolean): void {
    while (writesAll || this.#hasRoom(window)) {
      const request = window.aside.shift();
      if (request === undefined) return;
      if (!request.isWithdrawn) this.#writeInto(window, request);
    }
  }

  #writeInto(window: DestinationWindow<Request>, request: Request): void {
    const bytes = costOf(request);
    window.bytes += bytes;
    this.#unansweredBytes += bytes;
    this.#writtenBytes += bytes;
    this.#write(request);
  }

  #advanceLine(): void {
    while (this.#line.first !== undefined && this.#place(this.#line.first)) this.#line.shift();
  }

  #watchLine(): void {
    if (this.#timer !== null) return;
    this.#writtenBytes = 0;
    this.#timer = this.#clock.setTimer(patienceMs, () => {
      this.#timer = null;
      this.#advanceLine();
      const blocked = this.#writtenBytes < windowBytes ? this.#line.shift() : undefined;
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
  return Math.min((frames[0]!.body?.length ?? 0) + frameBytes, windowBytes / 4);
}
