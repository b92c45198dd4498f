import type { Address } from '@lockstep/kernel';
import type { SimProcess, SimRandom } from '@lockstep/testkit';

import type { History } from '../../history/history.ts';
import { SimClient } from '../sim-client.ts';
import type { ClientScript } from '../sim-client.ts';
import { SlowConsumer, SlowProducer } from './slow-clients.ts';
import { SoleConsumer } from './sole-consumer.ts';

/** How much more often a client connects to its preferred node than to any other node. */
const homeNodeWeight = 6;

/**
 * Clients that prefer one node, hold messages and keep transactions open, so that faults affect active clients on every
 * node.
 */
export class SessionWorkload {
  readonly #consumers: readonly SlowConsumer[];
  readonly #senders: readonly SlowProducer[];
  readonly #soleConsumers: readonly SoleConsumer[];

  constructor(clients: SimProcess, addresses: readonly Address[], history: History, random: SimRandom) {
    const start = <S extends ClientScript>(name: string, i: number, script: S): S => {
      const home = addresses[i % addresses.length]!;
      new SimClient(name, clients, [...addresses, ...Array.from({ length: homeNodeWeight - 1 }, () => home)], script);
      return script;
    };
    const shared = (
      name: string,
    ): { name: string; history: History; random: SimRandom; clock: SimProcess['clock'] } => ({
      name,
      history,
      random: random.fork(name),
      clock: clients.clock,
    });
    const count = Math.min(3, addresses.length);
    const first = random.below(addresses.length);
    this.#consumers = Array.from({ length: count }, (_, i) => {
      const name = `hc${i + 1}`;
      const prefetch = random.fork(`${name} prefetch`).pick([1, 4, 20]);
      return start(name, first + i, new SlowConsumer({ ...shared(name), prefetch }));
    });
    this.#senders = Array.from({ length: 2 }, (_, i) => {
      const name = `hs${i + 1}`;
      const batches = 10 + random.fork(`${name} batches`).below(60);
      return start(name, first + 1 + i, new SlowProducer({ ...shared(name), batches }));
    });
    this.#soleConsumers = Array.from({ length: 2 }, (_, i) => {
      const name = `lone${i + 1}`;
      return start(name, first + i, new SoleConsumer(name, random.fork(name), clients.clock, 100));
    });
  }

  close(): void {
    for (const sender of this.#senders) sender.close();
    for (const consumer of this.#soleConsumers) consumer.close();
    for (const consumer of this.#consumers) consumer.isDraining = true;
  }

  get done(): boolean {
    return this.#senders.every(({ done }) => done);
  }

  get errors(): readonly string[] {
    return [...this.#consumers, ...this.#senders, ...this.#soleConsumers].flatMap(({ errors }) => errors);
  }

  /** Messages that were delivered again after an ACK with a receipt. */
  get redeliveredAfterAck(): readonly string[] {
    return this.#soleConsumers.flatMap(({ redeliveredAfterAck }) => redeliveredAfterAck);
  }

  /** Number of ACKs from consumers with a queue of their own. */
  get soleConsumerAcks(): number {
    return this.#soleConsumers.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
  }

  get refused(): number {
    return this.#consumers.reduce((sum, { refused }) => sum + refused, 0);
  }
}
