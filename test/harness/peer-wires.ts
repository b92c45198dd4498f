/** Proxies between the nodes of a cluster, with which tests cut or slow their connections. */
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';

import { DelayLine } from './delay-line.ts';

/** Begins every hello (`driver/peers/hello.ts` of raft-log); two bytes of its layout version follow. */
const helloMark = Buffer.from('LKSP');

/**
 * Returns the name of the dialling node from its hello, or null until enough bytes have arrived. With TLS, the hello is
 * unreadable, and the source address identifies the node instead.
 */
function dialler(bytes: Buffer): string | null {
  const mark = bytes.indexOf(helloMark);
  if (mark < 0) return null;
  const layout = bytes[mark + 5];
  const broker = mark + 8 + (layout === 2 ? 4 : 0);
  const node = broker + 1 + (bytes[broker] ?? 0);
  const end = node + 1 + (bytes[node] ?? Infinity);
  return end > bytes.length ? null : bytes.toString('utf8', node + 1, end);
}

/** Whether the hello opens a node's channel to the master. */
function opensChannel(bytes: Buffer): boolean {
  const mark = bytes.indexOf(helloMark);
  return mark >= 0 && bytes[mark + 6] === 2;
}

/** The connections that one node opens to another: its channel to the master, or the connection for the log. */
export interface WireChoice {
  readonly from: string;
  readonly to: string;
  readonly kind: 'channel' | 'log';
}

/** The condition of the path from one node to another. */
interface Ways {
  readonly isBlocked: (wire: Wire) => boolean;
  readonly isCut: (from: string, to: string) => boolean;
  /** Infinity means no limit. */
  readonly bytesPerSecond: (from: string, to: string) => number;
  /** The delay of the next bytes. */
  readonly delayMs: (from: string, to: string) => number;
}

/** One connection between two nodes. While its path is cut, bytes wait, as they do in TCP, and so does the end of the connection. */
class Wire {
  readonly to: string;
  from: string | null = null;
  /** No bytes pass any more, and neither side learns that the other has closed the connection. */
  isDead = false;
  readonly #near: Socket;
  readonly #port: number;
  readonly #ways: Ways;
  readonly #onClosed: () => void;
  #far: Socket | null = null;
  readonly #out = new DelayLine((bytes) => void this.#far!.write(bytes));
  readonly #back = new DelayLine((bytes) => void this.#near.write(bytes));
  #first: Buffer = Buffer.alloc(0);

  constructor(near: Socket, to: string, port: number, ways: Ways, onClosed: () => void) {
    [this.#near, this.to, this.#port, this.#ways, this.#onClosed] = [near, to, port, ways, onClosed];
    near.on('data', (chunk: Buffer) => this.#heard(chunk));
    near.on('error', () => undefined);
    near.on('close', () => this.#over());
  }

  get sourcePort(): number {
    return this.#near.remotePort!;
  }

  matches({ from, to, kind }: WireChoice): boolean {
    return from === this.from && to === this.to && opensChannel(this.#first) === (kind === 'channel');
  }

  /** Pauses or resumes both directions after a path has been cut or healed. */
  look(): void {
    if (this.from === null || this.isDead) return;
    const outCut = this.#ways.isCut(this.from, this.to);
    const backCut = this.#ways.isCut(this.to, this.from);
    if (this.#far === null) {
      if (!outCut && !backCut) this.#dial();
      return;
    }
    if (outCut) this.#near.pause();
    else this.#near.resume();
    if (backCut) this.#far.pause();
    else this.#far.resume();
    if (!outCut && !backCut && (this.#near.destroyed || this.#far.destroyed)) this.destroy();
  }

  destroy(): void {
    this.#near.destroy();
    this.#far?.destroy();
    this.#onClosed();
  }

  #heard(chunk: Buffer): void {
    if (this.isDead) return;
    if (this.#far !== null) {
      this.#out.push(chunk, this.#ways.delayMs(this.from!, this.to));
      this.#rest(chunk.length);
      return;
    }
    this.#first = Buffer.concat([this.#first, chunk]);
    this.from ??= dialler(this.#first);
    this.isDead = this.#ways.isBlocked(this);
    this.look();
  }

  /** Pauses the dialling side for as long as these bytes take on a slow path. */
  #rest(bytes: number): void {
    const pace = this.#ways.bytesPerSecond(this.from!, this.to);
    if (pace === Infinity) return;
    this.#near.pause();
    // oxlint-disable-next-line no-restricted-globals -- imitates a slow network
    setTimeout(() => this.look(), (bytes * 1000) / pace);
  }

  #dial(): void {
    const far = connect({ host: '127.0.0.1', port: this.#port, noDelay: true });
    this.#far = far;
    far.write(this.#first);
    far.on('data', (chunk: Buffer) => {
      if (!this.isDead) this.#back.push(chunk, this.#ways.delayMs(this.to, this.from!));
    });
    far.on('error', () => undefined);
    far.on('close', () => this.#over());
  }

  /** One side has closed the connection. The other side notices the end only when neither direction is cut. */
  #over(): void {
    if (this.isDead) return;
    const { from, to } = this;
    if (from === null || (!this.#ways.isCut(from, to) && !this.#ways.isCut(to, from))) this.destroy();
  }
}

/**
 * Proxies in front of the nodes' peer listeners, which can cut each direction between two nodes. Connections are not reset: a cut
 * direction is silent, and its bytes arrive when it is healed.
 */
export class PeerWires {
  readonly #servers = new Map<string, Server>();
  readonly #wires = new Set<Wire>();
  #blocked: WireChoice[] = [];
  readonly #disconnects = new Set<string>();
  readonly #paces = new Map<string, { readonly bytesPerSecond: number; readonly delayMs: () => number }>();

  /** The proxy's port of each node, by the node's id. */
  readonly ports: Map<string, number> = new Map();
  /** With TLS, the loopback address from which each node must connect, by its id. */
  readonly addresses: Map<string, string> = new Map();

  static async open(
    nodes: readonly { readonly id: string; readonly peerPort: number }[],
    hasTls: boolean,
  ): Promise<PeerWires> {
    const wires = new PeerWires();
    if (hasTls) for (const [i, { id }] of nodes.entries()) wires.addresses.set(id, `127.0.0.${i + 2}`);
    for (const { id, peerPort } of nodes) await wires.#serve(id, peerPort);
    return wires;
  }

  /** Bytes from `from` do not reach `to` any more. */
  cut(from: string, to: string): void {
    this.#disconnects.add(`${from}>${to}`);
    this.#look();
  }

  /**
   * Limits the speed from `from` to `to`, on connections that `from` has opened: they carry entries of the log. `delayMs` is called for each
   * chunk. A delayed chunk also delays all that follow it, like a lost packet.
   */
  slow(from: string, to: string, bytesPerSecond: number, delayMs: () => number = () => 0): void {
    this.#paces.set(`${from}>${to}`, { bytesPerSecond, delayMs });
  }

  /** The present connections of this kind die silently, as when a firewall forgets them. It needs a cluster without TLS. */
  forget(choice: WireChoice): void {
    for (const wire of this.#wires) wire.isDead ||= wire.matches(choice);
  }

  /** The port from which the newest connection of this kind comes. */
  sourcePortOf(choice: WireChoice): number {
    return [...this.#wires].findLast((wire) => wire.matches(choice))!.sourcePort;
  }

  /** Like `forget`, and new connections of this kind get no answer until `healAll`. */
  block(choice: WireChoice): void {
    this.forget(choice);
    this.#blocked.push(choice);
  }

  healAll(): void {
    this.#blocked = [];
    this.#disconnects.clear();
    this.#paces.clear();
    this.#look();
  }

  async close(): Promise<void> {
    for (const wire of [...this.#wires]) wire.destroy();
    for (const server of this.#servers.values()) await new Promise((resolve) => server.close(resolve));
  }

  async #serve(id: string, peerPort: number): Promise<void> {
    const server = createServer({ noDelay: true, allowHalfOpen: false }, (socket) => {
      const ways: Ways = {
        isBlocked: (wire) => this.#blocked.some((choice) => wire.matches(choice)),
        isCut: (from, to) => this.#disconnects.has(`${from}>${to}`),
        bytesPerSecond: (from, to) => this.#paces.get(`${from}>${to}`)?.bytesPerSecond ?? Infinity,
        delayMs: (from, to) => this.#paces.get(`${from}>${to}`)?.delayMs() ?? 0,
      };
      const wire = new Wire(socket, id, peerPort, ways, () => this.#wires.delete(wire));
      this.#wires.add(wire);
      if (this.addresses.size === 0) return;
      wire.from = [...this.addresses].find(([, address]) => address === socket.remoteAddress)?.[0] ?? 'a later member';
    });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(0, '127.0.0.1', resolve);
    });
    this.#servers.set(id, server);
    this.ports.set(id, (server.address() as AddressInfo).port);
  }

  #look(): void {
    for (const wire of [...this.#wires]) wire.look();
  }
}
