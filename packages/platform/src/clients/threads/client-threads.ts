import dns from 'node:dns';

import { formatAddress, NetworkError, TurnQueue } from '@lockstep/kernel';
import type { Address, Clock, Connection, Listener, Logger, Quota, Timer } from '@lockstep/kernel';
import { createRefusalCheck } from '@lockstep/node';
import type { AlarmCheck, ClientTransport } from '@lockstep/node';
import { Lock } from '@rocicorp/lock';

import { toNetworkError } from '../../network-errors.ts';
import type { ListenerLayers, ListenerState } from '../client-network.ts';
import { ClientThread } from './client-thread.ts';

/** The shortest time between two starts of a thread, and between two attempts to open its listeners again. */
const restartMs = 1000;
/**
 * The threads accept clients even while the main thread is busy. The main thread takes over this many of these clients
 * in each turn.
 */
const acceptsPerTurn = 64;

export interface ClientThreadsOptions {
  /** At least 1. Without `canSharePorts`, each listener uses one thread, and the others don't start. */
  readonly count: number;
  readonly canSharePorts: boolean;
  readonly keepAliveMs: number;
  /** Limits the sockets of all threads together. */
  readonly slots: Quota;
  readonly state: ListenerState;
  readonly clock: Clock;
  readonly log: Logger;
}

interface OpenListener {
  readonly layers: ListenerLayers;
  readonly ip: string;
  /** With the bound port, once there is one. */
  address: Address;
  /** The indexes of the threads that serve it. */
  readonly places: readonly number[];
  readonly budget: Quota;
  readonly onConnection: (connection: Connection) => void;
  readonly onRefused: (remote: Address, why: string) => void;
}

/**
 * The threads that serve the sockets of a node's clients, with PROXY protocol, TLS and WebSocket (ADR 0027). A thread
 * that fails is replaced, and its listeners open again on the same ports.
 */
export class ClientThreads {
  readonly #options: ClientThreadsOptions;
  #state: ListenerState;
  readonly #threads: ClientThread[] = [];
  readonly #listeners = new Map<number, OpenListener>();
  /** Listeners open, close and move to a new thread one at a time. */
  readonly #lock = new Lock();
  readonly #accepts: TurnQueue;
  #transports = 0;
  #lastListener = 0;
  #failures = 0;
  #lastFailure = '';
  /** Why a listener is not open again after a failure; null: all are. */
  #obstacle: string | null = null;
  #repair: Timer | null = null;
  #repairedAtMs = -Infinity;
  #isStopped = false;

  constructor(options: ClientThreadsOptions) {
    this.#options = options;
    this.#state = options.state;
    this.#accepts = new TurnQueue(options.clock, acceptsPerTurn);
  }

  /** Returns the transport of one listener. Threads start when the first listener opens. */
  transport(layers: ListenerLayers, onRefused: OpenListener['onRefused']): ClientTransport {
    const { count, canSharePorts } = this.#options;
    const places = canSharePorts ? Array.from({ length: count }, (_, i) => i) : [this.#transports % count];
    this.#transports++;
    return {
      listen: async (address, onConnection, budget) => {
        const ip = await lookUp(address);
        return this.#lock.withLock(() => this.#open({ layers, ip, address, places, budget, onConnection, onRefused }));
      },
    };
  }

  /** Applies to new handshakes. */
  update(state: ListenerState): void {
    this.#state = state;
    for (const thread of this.#threads) thread.update(state);
  }

  /** Ends the threads, after they have sent the remaining output. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#repair?.cancel();
    await Promise.all(this.#threads.map((thread) => thread.stop()));
  }

  alarms(): readonly AlarmCheck[] {
    const alarm = { code: 'client-thread', about: null, isLogged: true } as const;
    const remedy = 'report this with the log; with `clientThreads: 0`, the node uses no client threads';
    const findRecent = createRefusalCheck(
      this.#options.clock,
      () => this.#failures,
      () => {
        const reason = `a client thread has failed, and its clients had to reconnect: ${this.#lastFailure}`;
        return { ...alarm, severity: 'warning', reason, remedy };
      },
    );
    const find: AlarmCheck = () => {
      const recent = findRecent();
      if (this.#obstacle === null) return recent;
      const reason = `a client thread has failed, and its listeners are not open again: ${this.#obstacle}`;
      return [{ ...alarm, severity: 'critical', reason, remedy: 'remove the cause; the node tries again each second' }];
    };
    return [find];
  }

  async #open(listener: OpenListener): Promise<Listener> {
    const id = ++this.#lastListener;
    this.#listeners.set(id, listener);
    try {
      this.#startThreads();
      await this.#listenInThreads(id, listener);
    } catch (error) {
      await this.#close(id);
      throw error;
    }
    return { address: listener.address, close: () => this.#lock.withLock(() => this.#close(id)) };
  }

  async #close(id: number): Promise<void> {
    this.#listeners.delete(id);
    await Promise.all(this.#threads.map((thread) => thread.closeListener(id)));
  }

  /** Opens the listener in those of its threads that don't have it. */
  async #listenInThreads(id: number, listener: OpenListener): Promise<void> {
    const { layers, ip, places, budget } = listener;
    for (const thread of places.map((place) => this.#threads[place]!)) {
      if (thread.listeners.has(id)) continue;
      const isBound = this.#threads.some(({ listeners }) => listeners.has(id));
      const sharing = places.length === 1 ? 'none' : isBound ? 'further' : 'first';
      const { address } = listener;
      listener.address = { ...address, port: await thread.listen(id, { layers, address, ip, sharing }, budget) };
    }
  }

  /** Starts the threads that don't run, all at once. @throws NetworkError */
  #startThreads(): void {
    if (this.#isStopped) throw new NetworkError('other', 'the node is stopping');
    const { count, canSharePorts, keepAliveMs, slots } = this.#options;
    for (let place = 0; place < (canSharePorts ? count : Math.min(count, this.#transports)); place++) {
      if (this.#threads[place]?.hasEnded === false) continue;
      try {
        this.#threads[place] = new ClientThread({
          keepAliveMs,
          slots,
          state: this.#state,
          onAccepted: (id, connection) => this.#accepts.run(() => this.#accept(id, connection)),
          onRefused: (id, remote, why) => this.#listeners.get(id)?.onRefused(remote, why),
          onFailed: (error) => this.#handleFailure(error),
        });
      } catch (error) {
        const message = `cannot start a client thread: ${(error as Error).message}; \`clientThreads: 0\` needs none`;
        throw new NetworkError('other', message, error);
      }
    }
  }

  #accept(id: number, connection: Connection): void {
    const listener = this.#listeners.get(id);
    if (listener === undefined) connection.destroy();
    else listener.onConnection(connection);
  }

  #handleFailure({ message, stack }: Error): void {
    this.#failures++;
    this.#lastFailure = message;
    this.#options.log.error(`a client thread has failed, and its clients must reconnect: ${message}`, { stack });
    this.#repairSoon();
  }

  #repairSoon(): void {
    if (this.#isStopped) return;
    const { clock } = this.#options;
    this.#repair ??= clock.setTimer(Math.max(0, this.#repairedAtMs + restartMs - clock.monotonicMs()), () => {
      this.#repair = null;
      this.#repairedAtMs = clock.monotonicMs();
      void this.#lock.withLock(() => this.#replaceThreads());
    });
  }

  async #replaceThreads(): Promise<void> {
    let obstacle: string | null = null;
    for (const [id, listener] of this.#listeners) {
      try {
        this.#startThreads();
        await this.#listenInThreads(id, listener);
      } catch (error) {
        obstacle = (error as Error).message;
      }
    }
    if (this.#isStopped) return;
    if (obstacle !== null && obstacle !== this.#obstacle)
      this.#options.log.error(`clients can't connect to this node: ${obstacle}`);
    this.#obstacle = obstacle;
    if (obstacle !== null) this.#repairSoon();
  }
}

/** Looks the name up once, so that all threads, and their successors, listen on the same address. */
function lookUp(address: Address): Promise<string> {
  return new Promise((resolve, reject) => {
    dns.lookup(address.host, (error, ip) => {
      if (error === null) resolve(ip);
      else reject(toNetworkError(error, `listen ${formatAddress(address)}`));
    });
  });
}
