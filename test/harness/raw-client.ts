import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import type { SecureContext } from 'node:tls';

import { until } from './until.ts';

/** A node without a master lets a CONNECT wait at least this long (docs/reference/differences.md). */
const connectWaitMs = 1500;

const contexts = new Map<string, SecureContext>();

/**
 * Returns a cached TLS context. Creating one takes milliseconds of CPU time, which clients that reconnect would take
 * away from the nodes.
 */
function contextFor(ca: string): SecureContext {
  return contexts.getOrInsertComputed(ca, () => createSecureContext({ ca }));
}

/** A frame, parsed leniently: header values are unescaped as in STOMP 1.2, whatever the version. */
export interface RawFrame {
  readonly command: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The header lines as they were received, in order. */
  readonly lines: readonly string[];
  readonly body: Buffer;
}

/** A socket that sends any bytes and keeps all frames that it receives. It neither checks nor adds anything. */
export class RawClient {
  readonly frames: RawFrame[] = [];
  /** The broker has closed its side, or the connection was lost. */
  ended = false;
  readonly socket: Socket;
  /** Line ends between frames, without the one that may follow a frame's NUL. */
  beats: number = 0;
  #rest: Buffer = Buffer.alloc(0);
  #behindFrame = false;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => this.#take(chunk));
    socket.on('end', () => (this.ended = true));
    socket.on('close', () => (this.ended = true));
    // A reset counts as an end, which `close` reports.
    socket.on('error', () => (this.ended = true));
  }

  /** With `ca`, the certificate of an authority, it uses TLS. */
  static async open(port: number, ca?: string): Promise<RawClient> {
    return new Promise((resolve, reject) => {
      const to = { host: '127.0.0.1', port, allowHalfOpen: true };
      const socket = ca === undefined ? connect(to) : connectTls({ ...to, secureContext: contextFor(ca) });
      socket.once('error', reject);
      socket.once('connect', () => {
        socket.off('error', reject);
        resolve(new RawClient(socket));
      });
    });
  }

  /** Resolves when CONNECTED has arrived. */
  static async connected(port: number, version = '1.2'): Promise<RawClient> {
    return RawClient.accepted(port, `CONNECT\naccept-version:${version}\nhost:h\n\n\0`);
  }

  /**
   * Sends this CONNECT frame, and resolves when CONNECTED has arrived. A node without a master either refuses the
   * connection, or waits for a master and then closes the connection without a frame. In both cases, the client
   * connects again. Any other end of the connection is a failure, and so is a close before `connectWaitMs` has passed.
   * A busy machine only makes the node wait longer.
   */
  static async accepted(port: number, connectFrame: string, ca?: string): Promise<RawClient> {
    return until('a node to accept a client', async () => {
      const beganMs = performance.now();
      const client = await RawClient.open(port, ca).catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ECONNREFUSED') return null;
        throw error;
      });
      if (client === null) return null;
      client.say(connectFrame);
      await until('an answer to CONNECT', () => client.frames.length > 0 || client.ended);
      if (client.frames.length > 0) return client.frame('CONNECTED').then(() => client);
      client.drop();
      const waitedMs = Math.floor(performance.now() - beganMs);
      if (waitedMs >= connectWaitMs) return null;
      throw new Error(
        `port ${port} gave no answer to CONNECT, and closed after ${waitedMs} ms: too early for a wait for a master`,
      );
    });
  }

  /** Sends the bytes; a text as UTF-8. */
  say(bytes: string | Uint8Array): void {
    if (!this.socket.destroyed) this.socket.write(bytes);
  }

  /** Like `say`, but resolves when the kernel has accepted all bytes, or the connection was lost. */
  async pour(bytes: string | Uint8Array): Promise<void> {
    if (this.socket.destroyed) return;
    await new Promise<void>((resolve) => this.socket.write(bytes, () => resolve()));
  }

  /** Resolves with the first frame of that command at index `from` or later; rejects when the connection ends without one. */
  async frame(command: string, from = 0): Promise<RawFrame> {
    return this.frameWhere(command, (frame) => frame.command === command, from);
  }

  async receipt(id: string): Promise<RawFrame> {
    return this.frameWhere(`RECEIPT ${id}`, (frame) => frame.headers['receipt-id'] === id);
  }

  async frameWhere(what: string, wanted: (frame: RawFrame) => boolean, from = 0): Promise<RawFrame> {
    return until(what, () => {
      const found = this.frames.slice(from).find(wanted);
      if (found === undefined && this.ended) throw new Error(`the connection ended without ${what}: ${this.told()}`);
      return found ?? null;
    });
  }

  /** Resolves when the broker has closed the connection. */
  async end(): Promise<void> {
    await until('the broker to close the connection', () => this.ended);
  }

  count(command: string): number {
    return this.frames.filter((frame) => frame.command === command).length;
  }

  /** A summary of all received frames, for error messages. */
  told(): string {
    return this.frames.map(({ command, headers }) => `${command} ${headers['message'] ?? ''}`).join('; ');
  }

  drop(): void {
    this.socket.destroy();
  }

  #take(chunk: Buffer): void {
    this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    for (let end = this.#cut(); end > 0; end = this.#cut()) this.#rest = this.#rest.subarray(end);
  }

  /** Parses the frame, or the line end between frames, at the front. Returns its length in bytes, 0 if it is incomplete. */
  #cut(): number {
    const bytes = this.#rest;
    if (bytes.length === 0) return 0;
    if (bytes[0] === 10 || bytes[0] === 13) {
      if (!this.#behindFrame) this.beats++;
      this.#behindFrame = false;
      return 1;
    }
    const headEnd = bytes.indexOf('\n\n');
    if (headEnd < 0) return 0;
    const [command = '', ...lines] = bytes.toString('utf8', 0, headEnd).split('\n');
    const headers: Record<string, string> = {};
    for (const line of lines) {
      const colon = line.indexOf(':');
      headers[line.slice(0, colon)] ??= unescapeHeader(line.slice(colon + 1));
    }
    const length = headers['content-length'];
    const bodyEnd = length === undefined ? bytes.indexOf(0, headEnd + 2) : headEnd + 2 + Number(length);
    if (bodyEnd < 0 || bodyEnd >= bytes.length) return 0;
    this.frames.push({ command, headers, lines, body: Buffer.from(bytes.subarray(headEnd + 2, bodyEnd)) });
    this.#behindFrame = true;
    return bodyEnd + 1;
  }
}

function unescapeHeader(text: string): string {
  return text.replace(/\\([rnc\\])/g, (_, letter: string) => ({ r: '\r', n: '\n', c: ':' })[letter] ?? '\\');
}
