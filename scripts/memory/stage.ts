/** Nodes with a budget of memory, and the clients of one trial. Linux. */

import { ClientSocket, until } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import { frame } from '../harness/load-client.ts';
import { memoryOf } from '../harness/processes.ts';

export const transports = ['tcp', 'tls', 'ws', 'wss'] as const;
export type Transport = (typeof transports)[number];

/** A client that keeps no frames. */
export class StageClient {
  messages = 0;
  /** The node's ERROR; null: there was none. */
  error: string | null = null;
  /** Is told the `ack` header of each message. */
  onMessage: ((ack: string) => void) | null = null;
  socket!: ClientSocket;
  #answers = 0;
  #onAnswer: () => void = () => {};

  get isClosed(): boolean {
    return this.error !== null || this.socket.isClosed;
  }

  take(text: string): void {
    if (text.startsWith('MESSAGE')) {
      this.messages++;
      return this.onMessage?.(/\nack:(.*)/.exec(text)![1]!);
    }
    if (text.startsWith('ERROR')) this.error = /\nmessage:(.*)/.exec(text)![1]!.replaceAll('\\c', ':');
    else this.#answers++;
    this.#onAnswer();
  }

  /**
   * Sends the frames, and resolves when the last one has its receipt. Resolves with false if the node has refused or
   * closed the client.
   */
  async request(frames: string): Promise<boolean> {
    const start = frames.lastIndexOf('\0', frames.length - 2) + 1;
    const end = frames.indexOf('\n', start);
    return this.ask(`${frames.slice(0, end)}\nreceipt:r${frames.slice(end)}`);
  }

  async ask(text: string): Promise<boolean> {
    const wanted = this.#answers + 1;
    const answered = new Promise<void>((resolve) => (this.#onAnswer = resolve));
    this.socket.say(text);
    await Promise.race([answered, until('an answer', () => this.isClosed || this.#answers >= wanted)]);
    return this.#answers >= wanted;
  }
}

/** Where a load connects its clients. */
export class Stage {
  /** Confirmed messages that a worker must find after a restart. */
  stored = 0;
  readonly #node: ProcessNode;
  readonly #transport: Transport;
  readonly #ca: string | undefined;
  readonly #clients: StageClient[] = [];

  /** `ca`: the authority of the node's certificate, if its listeners have TLS. */
  constructor(node: ProcessNode, transport: Transport, ca: string | undefined) {
    [this.#node, this.#transport, this.#ca] = [node, transport, ca];
  }

  /** `headers`: further lines of the CONNECT. Null: the node has refused the client. */
  async connect(headers: readonly string[] = [], isBrowser: boolean = false): Promise<StageClient | null> {
    const client = new StageClient();
    const isWebSocket = isBrowser || this.#transport.startsWith('ws');
    const port = isWebSocket ? this.#node.wsPort : this.#node.stompPort;
    const onFrame = (text: string): void => client.take(text);
    const socket = await ClientSocket.open({ port, isWebSocket, ca: this.#ca, onFrame }).catch(() => null);
    if (socket === null) return null;
    client.socket = socket;
    this.#clients.push(client);
    return (await client.ask(frame('CONNECT', 'accept-version:1.2', 'host:/', ...headers))) ? client : null;
  }

  /** Connects that many clients, which each send the frames. Returns those that the node has accepted. */
  async subscribe(count: number, frames: string, isBrowser: boolean = false): Promise<readonly StageClient[]> {
    const accepted: StageClient[] = [];
    const add = async (): Promise<void> => {
      const client = await this.connect([], isBrowser);
      if ((await client?.request(frames)) === true) accepted.push(client!);
    };
    for (let left = count; left > 0; left -= 50) await Promise.all(Array.from({ length: Math.min(50, left) }, add));
    return accepted;
  }

  /** Sends `count` frames, `batch` of them for each receipt. Returns how many the node has confirmed. */
  async produce(count: number, batch: number, frameOf: (i: number) => string): Promise<number> {
    const client = await this.connect();
    for (let sent = 0; sent < count; sent += batch) {
      const frames = Array.from({ length: Math.min(batch, count - sent) }, (_, i) => frameOf(sent + i));
      if ((await client?.request(frames.join(''))) !== true) return sent;
    }
    return count;
  }

  /** Returns the codes of the reasons that `explain` gives. */
  async explain(subject: string): Promise<readonly string[]> {
    const response = await fetch(`http://127.0.0.1:${this.#node.adminPort}/api/v1/explain?subject=${subject}`);
    const { reasons } = (await response.json()) as { readonly reasons: readonly { readonly code: string }[] };
    return reasons.map(({ code }) => code);
  }

  dropClients(): void {
    for (const client of this.#clients.splice(0)) client.socket.drop();
  }
}

/** Follows the anonymous resident memory of the nodes. */
export class PeakMeter {
  #peakBytes = 0;
  readonly #nodes: readonly ProcessNode[];
  readonly #timer = setInterval(() => this.#sample(), 20);

  constructor(nodes: readonly ProcessNode[]) {
    this.#nodes = nodes;
  }

  /** Returns the highest peak of a node since the last call, or since the start of its process. */
  take(): number {
    this.#sample();
    const bytes = this.#peakBytes;
    this.#peakBytes = 0;
    return bytes;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /**
   * The kernel's own peak also covers the time between two samples. It includes the mapped files, so these are
   * subtracted.
   */
  #sample(): void {
    for (const node of this.#nodes) {
      try {
        const { anonymousBytes, peakBytes, fileBytes } = memoryOf(node);
        this.#peakBytes = Math.max(this.#peakBytes, anonymousBytes, peakBytes - fileBytes);
      } catch {
        // The node is down.
      }
    }
  }
}
