import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { WebSocket } from 'ws';

export interface ClientSocketOptions {
  readonly port: number;
  readonly isWebSocket: boolean;
  /** The certificate of an authority. Undefined: no TLS. */
  readonly ca: string | undefined;
  /** Gets each complete frame, without its NUL. Bodies must have no NUL. */
  readonly onFrame: (frame: string) => void;
}

/** Linux's view of one end of a TCP connection. */
interface KernelSocket {
  readonly unreadBytes: number;
  /** False if the process that owned the socket has closed it, or has ended. */
  readonly hasOwner: boolean;
}

function findKernelSocket(localPort: number, remotePort: number): KernelSocket | null {
  const [local, remote] = [localPort, remotePort].map((port) => port.toString(16).toUpperCase().padStart(4, '0'));
  const line = new RegExp(`:${local} \\w+:${remote} \\w+ \\w+:(\\w+)(?: +\\S+){4} +(\\d+)`);
  const [, unread, inode] = line.exec(readFileSync('/proc/net/tcp', 'latin1')) ?? [];
  return unread === undefined ? null : { unreadBytes: Number.parseInt(unread, 16), hasOwner: inode !== '0' };
}

/** The size to which Linux lets a send buffer grow. */
const sendBufferBytesMax = (): number => Number(readFileSync('/proc/sys/net/ipv4/tcp_wmem', 'latin1').split('\t')[2]);

/** A client's connection over TCP, TLS, WebSocket or WSS on loopback, which can stop reading, and die. */
export class ClientSocket {
  readonly #tcp: Socket;
  readonly #stream: Socket | WebSocket;
  readonly #ports: { own: number; readonly node: number };
  #rest = '';
  #isClosed = false;

  private constructor(tcp: Socket, { port, isWebSocket, ca, onFrame }: ClientSocketOptions) {
    this.#tcp = tcp;
    this.#ports = { own: 0, node: port };
    const socket = ca === undefined ? tcp : connectTls({ socket: tcp, host: '127.0.0.1', ca });
    const createConnection = (): Socket => socket;
    this.#stream = isWebSocket ? new WebSocket(`ws://127.0.0.1:${port}/`, 'v12.stomp', { createConnection }) : socket;
    this.#stream.on(isWebSocket ? 'message' : 'data', (chunk: Buffer) => {
      const frames = chunk.toString('latin1').split('\0');
      frames[0] = this.#rest + frames[0]!;
      this.#rest = frames.pop()!;
      for (const frame of frames) onFrame(frame.trimStart());
    });
    // Errors can be ignored, because a `close` event follows each of them.
    for (const layer of [tcp, this.#stream]) layer.on('error', () => undefined);
    this.#stream.on('close', () => (this.#isClosed = true));
  }

  /** Rejects if the connection or the WebSocket handshake fails. */
  static async open(options: ClientSocketOptions): Promise<ClientSocket> {
    const tcp = connect({ host: '127.0.0.1', port: options.port, noDelay: true });
    // The HTTP client of Node.js refuses a connected socket with unread input, such as the node's TLS handshake.
    const socket = new ClientSocket(tcp, options);
    await once(tcp, 'connect');
    socket.#ports.own = tcp.localPort!;
    if (options.isWebSocket) await once(socket.#stream, 'open');
    return socket;
  }

  /** No further frame will come. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * False if the node has closed its socket. The node's kernel then still sends the buffered output. But it answers any
   * input from the client with a reset, and discards that output.
   */
  get isHeard(): boolean {
    return findKernelSocket(this.#ports.node, this.#ports.own)?.hasOwner === true;
  }

  /** The most that the node's kernel can have accepted: the bytes that were read, and those in both ends' buffers. */
  get acceptedBytesMax(): number {
    const unreadBytes = findKernelSocket(this.#ports.own, this.#ports.node)?.unreadBytes ?? 0;
    return this.#tcp.bytesRead + unreadBytes + sendBufferBytesMax();
  }

  say(frame: string): void {
    if (this.#stream instanceof WebSocket) this.#stream.send(frame);
    else if (this.#stream.writable) this.#stream.write(frame);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  /** Only for a WebSocket. The socket stays open until the node's Close frame has been read. */
  sendCloseFrame(): void {
    (this.#stream as WebSocket).close(1000);
  }

  /** Closes the connection without a further frame, in whatever state it is. */
  drop(): void {
    if (this.#stream instanceof WebSocket) this.#stream.terminate();
    else this.#stream.destroy();
    this.#tcp.destroy();
  }

  /** Resets the connection, as the kernel does for a process that dies with unread input. */
  die(): void {
    if (!this.#tcp.destroyed && this.#tcp.writable) this.#tcp.resetAndDestroy();
    if (this.#stream instanceof WebSocket) this.#stream.terminate();
    else this.#stream.destroy();
  }
}
