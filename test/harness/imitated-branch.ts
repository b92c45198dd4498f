import { decodeText, temporaryDestinationDemand } from '@lockstep/kernel';
import { FrameParser } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';

/** The values of a real link: see `commonLinkOptions` and `heartBeatMs`. */
const routesPerPart = 1000;
const announceEveryMs = 20;
const heartBeatEveryMs = 2500;

const limits = { headerBytesMax: 1 << 20, headersMax: 1000, bodyBytesMax: 1 << 24 };

/** A broker refuses a hello that lacks one of these. */
export const helloAbilities = {
  locates: true,
  closesAccounts: true,
  takesParts: true,
  knowsCollectors: true,
  holdsLanes: true,
  sharesLanes: true,
};

/** One connection to the hub, which is real or simulated. */
export interface BranchWire {
  write(text: string): void;
  /** Calls back after that time, unless the connection has ended. */
  after(delayMs: number, callback: () => void): void;
}

export interface ImitatedBranchOptions {
  readonly name: string;
  readonly incarnation: number;
  readonly networkTtl: number;
  /** The topics and patterns that its clients subscribe to. */
  readonly subscriptions: readonly string[];
  readonly onMessage: (body: string) => void;
}

interface Series {
  readonly opened: number;
}

/**
 * Speaks the protocol of links to a hub, without a log and without clients. It announces its subscriptions at the pace
 * of a real branch, and confirms each message at once. The hub therefore does the same work as for a real branch.
 */
export class ImitatedBranch {
  /** The bytes of announcements and credit that the hub has sent. */
  demandBytes = 0;
  /** The hub has begun to send messages on the present connection. */
  getsDeliveries = false;
  readonly #options: ImitatedBranchOptions;
  /** The frames of the announcement. They are built once, so that a fail-over costs this process almost nothing. */
  readonly #parts: readonly string[];
  /** The hub's series, and its last number that has arrived. */
  #series: Series | null = null;
  #received = 0;

  constructor(options: ImitatedBranchOptions) {
    this.#options = options;
    this.#parts = announcementOf(options);
  }

  /** Logs in over a new connection. Returns the function that takes the connection's bytes. */
  connect(wire: BranchWire): (chunk: Uint8Array) => void {
    this.getsDeliveries = false;
    const parser = new FrameParser(limits);
    parser.version = '1.2';
    wire.write('CONNECT\naccept-version:1.2\nhost:/\nheart-beat:5000,5000\nlockstep-link:hub\n\n\0');
    return (chunk) => {
      const before = this.#received;
      parser.feed(chunk);
      for (let frame = parser.next(); frame !== null; frame = parser.next()) this.#handle(frame, wire);
      if (this.#received > before) wire.write(control({ type: 'taken', upTo: this.#received, refused: [] }));
    };
  }

  /** The hub closes the connection after an ERROR. */
  #handle(frame: Frame, wire: BranchWire): void {
    if (frame.command === 'CONNECTED') return this.#greet(wire);
    if (frame.command === 'ERROR') return;
    const body = decodeText(frame.body);
    if (frame.header('destination') === '/link') return this.#handleControl(body, wire);
    this.#received = frame.naturalNumber('lockstep-number') ?? this.#received;
    this.#options.onMessage(body);
  }

  #greet(wire: BranchWire): void {
    const { name: broker, incarnation, networkTtl } = this.#options;
    const self = { broker, incarnation, link: 'hub', networkTtl };
    wire.write(control({ type: 'hello', ...self, sends: true, takes: true, ...helloAbilities }));
    const beat = (): void => {
      wire.write('\n');
      wire.after(heartBeatEveryMs, beat);
    };
    wire.after(heartBeatEveryMs, beat);
  }

  #handleControl(json: string, wire: BranchWire): void {
    const { type, series } = JSON.parse(json) as { readonly type: string; readonly series: Series };
    if (type === 'hello') return this.#announce(wire, 0);
    if (type !== 'begin' && type !== 'end') {
      this.demandBytes += json.length;
      return;
    }
    this.getsDeliveries = type === 'begin';
    if (series.opened !== this.#series?.opened) this.#received = 0;
    this.#series = series;
    const progress = { id: series, received: this.#received, ended: type === 'end', refused: [] };
    wire.write(control(type === 'end' ? { type: 'ended', series, progress } : { type: 'begun', progress }));
  }

  #announce(wire: BranchWire, part: number): void {
    wire.write(this.#parts[part]!);
    if (part + 1 < this.#parts.length) wire.after(announceEveryMs, () => this.#announce(wire, part + 1));
  }
}

function control(message: object): string {
  const body = JSON.stringify(message);
  return `SEND\ndestination:/link\ncontent-length:${body.length}\n\n${body}\0`;
}

/** The demand for temporary destinations comes first, and the general route last. */
function announcementOf({ name, incarnation, subscriptions }: ImitatedBranchOptions): readonly string[] {
  const want = { credit: null, durable: false, selectors: null };
  const destinations = [temporaryDestinationDemand, ...subscriptions];
  const routes: unknown[] = destinations.map((destination, i) => [destination, want, [incarnation, 1, i + 2]]);
  routes.push(['', { ...want, durable: true, filters: [], links: [] }, [incarnation, 1, 1]]);
  const count = Math.ceil(routes.length / routesPerPart);
  return Array.from({ length: count }, (_, part) => {
    const wants = routes.slice(part * routesPerPart, (part + 1) * routesPerPart);
    const brokers = [{ broker: name, ways: [{ path: [name], wants }], unset: [] }];
    return control({ type: 'demand', advert: { whole: false, isLastPart: part === count - 1, brokers } });
  });
}
