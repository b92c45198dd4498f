import type { Address, Clock, Connection, InputBudget, Network } from '@lockstep/kernel';
import { formatAddress } from '@lockstep/kernel';
import { StompListener } from '@lockstep/stomp-server';
import type { ConnectionCount } from '@lockstep/stomp-server';

import type { ListenerOptions } from '../assembly/node-options.ts';

/** Delay before an address that could not be bound is tried again. */
const retryMs = 1000;

export interface ClientListenersOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly listeners: readonly ListenerOptions[];
  readonly count: ConnectionCount;
  readonly budget: InputBudget;
  readonly excessWaitMs: number;
  /** See `StompListenerOptions.accept`. `by` is the listener that accepted the connection. */
  readonly accept: (connection: Connection, release: () => void, by: ListenerOptions) => void;
  /** A listener that should be open could not be bound. It is tried again each second. */
  readonly onBindFailed: (error: Error) => void;
}

/**
 * Which listeners are open. `unnamed`: only the listeners that are configured with port 0. No client knows their ports
 * in advance, and another program could take such a port while it is closed.
 */
export type OpenListeners = 'all' | 'unnamed' | 'none';

/** The listeners for this node's clients. They are closed while the node does not serve clients. */
export class ClientListeners {
  readonly #options: ClientListenersOptions;
  /** The addresses that were bound first, in the order of the options. */
  readonly #addresses: Address[];
  /** The open listeners, by their index in the options. */
  readonly #open = new Map<number, StompListener>();
  #wanted: OpenListeners = 'none';
  #isAdjusting = false;
  #adjusted: Promise<void> = Promise.resolve();
  #closed = false;
  /** Why the last attempt to open a listener has failed; null: the attempt has succeeded. */
  #obstacle: string | null = null;

  constructor(options: ClientListenersOptions) {
    this.#options = options;
    this.#addresses = options.listeners.map(({ listen }) => listen);
  }

  /**
   * Binds each address, to find a port that is taken, and keeps the wanted listeners open.
   * @throws NetworkError (as rejection) if an address can't be bound.
   */
  async open(wanted: OpenListeners): Promise<void> {
    this.#wanted = wanted;
    for (const [index, address] of this.#addresses.entries()) {
      // A listener that is not wanted yet is checked without opening it, if possible. A client that connects while the
      // port is open for a moment would lose its connection, and some client libraries then crash.
      if (!this.#isWanted(index) && address.port !== 0 && (await this.#options.network.isFree?.(address))) continue;
      await this.#openOne(index);
      if (!this.#isWanted(index)) await this.#closeUnwanted();
    }
  }

  get addresses(): readonly Address[] {
    return this.#addresses;
  }

  get areAllOpen(): boolean {
    return this.#open.size === this.#addresses.length;
  }

  get obstacle(): string | null {
    return this.#obstacle;
  }

  /** Opens or closes the listeners, and resolves after the attempt. Existing connections stay open. */
  allow(wanted: OpenListeners): Promise<void> {
    this.#wanted = wanted;
    if (!this.#isAdjusting) this.#adjusted = this.#adjust();
    return this.#adjusted;
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#adjusted;
    await this.#closeUnwanted();
  }

  #isWanted(index: number): boolean {
    if (this.#closed || this.#wanted === 'none') return false;
    return this.#wanted === 'all' || this.#options.listeners[index]!.listen.port === 0;
  }

  async #adjust(): Promise<void> {
    const findWrong = (): number => this.#addresses.findIndex((_, i) => this.#isWanted(i) !== this.#open.has(i));
    this.#isAdjusting = true;
    try {
      for (let index = findWrong(); index !== -1; index = findWrong())
        await (this.#open.has(index) ? this.#closeUnwanted() : this.#openOne(index));
      this.#obstacle = null;
    } catch (error) {
      this.#obstacle = (error as Error).message;
      this.#options.clock.setTimer(retryMs, () => void this.allow(this.#wanted));
      this.#options.onBindFailed(error as Error);
    } finally {
      this.#isAdjusting = false;
    }
  }

  async #openOne(index: number): Promise<void> {
    const { clock, count, budget, excessWaitMs, listeners } = this.#options;
    const listener = listeners[index]!;
    const { transport } = listener;
    const network: Pick<Network, 'listen'> =
      transport === undefined
        ? this.#options.network
        : { listen: (where, onConnection) => transport.listen(where, onConnection, budget) };
    const accept = (connection: Connection, release: () => void): void => {
      this.#options.accept(connection, release, listener);
    };
    const address = this.#addresses[index]!;
    const opened = await StompListener.open({ network, clock, address, count, excessWaitMs, accept });
    this.#open.set(index, opened);
    this.#addresses[index] = opened.address;
  }

  /**
   * Closes the unwanted listeners together, so that a client that is turned away does not find the next one still open.
   */
  async #closeUnwanted(): Promise<void> {
    const unwanted = [...this.#open].filter(([index]) => !this.#isWanted(index));
    for (const [index] of unwanted) this.#open.delete(index);
    await Promise.all(unwanted.map(([, listener]) => listener.close()));
  }
}

/** Formats addresses for the log. */
export function formatAddresses(addresses: readonly Address[]): string {
  return addresses.map(formatAddress).join(', ');
}
