import type { Address, Clock, Connection, Logger, Network } from '@lockstep/kernel';
import { formatAddress } from '@lockstep/kernel';
import { StompListener } from '@lockstep/stomp-server';
import type { ConnectionCount, InputBudget } from '@lockstep/stomp-server';

import type { ListenerOptions } from './node-options.ts';

/** Delay before an address that could not be bound is tried again. */
const retryMs = 1000;

export interface ClientListenersOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly log: Logger;
  readonly listeners: readonly ListenerOptions[];
  readonly count: ConnectionCount;
  readonly budget: InputBudget;
  readonly excessWaitMs: number;
  /** See `StompListenerOptions.accept`. `by` is the listener that accepted the connection. */
  readonly accept: (connection: Connection, release: () => void, by: ListenerOptions) => void;
}

/** The listeners for this node's clients. They are closed while the node does not serve clients. */
export class ClientListeners {
  readonly #options: ClientListenersOptions;
  /** The addresses that were bound first, in the order of the options. */
  #addresses: readonly Address[];
  #open: StompListener[] = [];
  #isWanted = true;
  #adjustment: Promise<void> | null = null;
  #closed = false;

  constructor(options: ClientListenersOptions) {
    this.#options = options;
    this.#addresses = options.listeners.map(({ listen }) => listen);
  }

  /** @throws NetworkError (as rejection) if an address can't be bound. */
  async open(): Promise<void> {
    await this.#openAll();
    this.#addresses = this.#open.map(({ address }) => address);
  }

  get addresses(): readonly Address[] {
    return this.#addresses;
  }

  /** Opens or closes the listeners. Existing connections stay open. */
  allow(isWanted: boolean): void {
    this.#isWanted = isWanted;
    this.#startAdjusting();
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#adjustment;
    await this.#closeAll();
  }

  #startAdjusting(): void {
    this.#adjustment ??= this.#adjust().finally(() => (this.#adjustment = null));
  }

  async #adjust(): Promise<void> {
    if (this.#options.listeners.length === 0) return;
    while (!this.#closed && this.#isWanted !== this.#open.length > 0) {
      if (!this.#isWanted) {
        await this.#closeAll();
        continue;
      }
      try {
        await this.#openAll();
      } catch (error) {
        const { clock, log } = this.#options;
        log.error(`clients can't connect to this node: ${(error as Error).message}`);
        clock.setTimer(retryMs, () => this.#startAdjusting());
        return;
      }
    }
  }

  async #openAll(): Promise<void> {
    const { network, clock, count, budget, excessWaitMs, listeners } = this.#options;
    try {
      for (const [index, listener] of listeners.entries()) {
        const { transport } = listener;
        const address = this.#addresses[index] ?? listener.listen;
        const listenerNetwork: Pick<Network, 'listen'> =
          transport === undefined
            ? network
            : { listen: (where, onConnection) => transport.listen(where, onConnection, budget) };
        const accept = (connection: Connection, release: () => void): void => {
          this.#options.accept(connection, release, listener);
        };
        this.#open.push(
          await StompListener.open({ network: listenerNetwork, clock, address, count, excessWaitMs, accept }),
        );
      }
    } catch (error) {
      await this.#closeAll();
      throw error;
    }
  }

  async #closeAll(): Promise<void> {
    for (const listener of this.#open.splice(0)) await listener.close();
  }
}

/** Formats addresses for the log. */
export function formatAddresses(addresses: readonly Address[]): string {
  return addresses.map(formatAddress).join(', ');
}
