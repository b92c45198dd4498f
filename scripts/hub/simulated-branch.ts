import { connect } from 'node:net';
import type { Socket } from 'node:net';

import { ImitatedBranch } from '@lockstep/test/harness';

import { range } from '../harness/load-client.ts';
import { broadcastTopic, patternOfUser } from './branch.ts';
import type { Branch, BranchOptions } from './branch.ts';

/** The delays of a real link: see `commonLinkOptions`. */
const reconnectMs = { first: 100, max: 5000 };

/** An `ImitatedBranch` on real sockets. A hundred of them fit into one process. */
export class SimulatedBranch implements Branch {
  readonly name: string;
  readonly node = null;
  readonly #hubPorts: readonly number[];
  readonly #branch: ImitatedBranch;
  #socket: Socket | null = null;
  #failedAttempts = 0;
  #isStopped = false;

  constructor({ name, users, hubPorts, onMessage }: BranchOptions) {
    this.name = name;
    this.#hubPorts = hubPorts;
    const subscriptions = [broadcastTopic, ...range(0, users, (user) => patternOfUser(name, user))];
    this.#branch = new ImitatedBranch({ name, incarnation: Date.now(), networkTtl: 1, subscriptions, onMessage });
  }

  subscribe(): Promise<void> {
    this.#dial();
    return Promise.resolve();
  }

  reconnect(): Promise<void> {
    this.#socket?.destroy();
    return Promise.resolve();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.reconnect();
  }

  #dial(): void {
    if (this.#isStopped) return;
    const port = this.#hubPorts[Math.floor(Math.random() * this.#hubPorts.length)]!;
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    this.#socket = socket;
    const after = (delayMs: number, callback: () => void): void =>
      void setTimeout(() => socket.destroyed || callback(), delayMs).unref();
    socket.on('data', this.#branch.connect({ write: (text) => void socket.write(text), after }));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.#dialLater());
  }

  #dialLater(): void {
    if (this.#branch.getsDeliveries) this.#failedAttempts = 0;
    const limitMs = Math.min(reconnectMs.first * 2 ** this.#failedAttempts++, reconnectMs.max);
    setTimeout(() => this.#dial(), limitMs * (0.5 + Math.random() / 2)).unref();
  }
}
