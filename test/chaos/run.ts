import { until } from '../harness/index.ts';
import type { Clients } from './clients/clients.ts';
import { monotonicMs } from './timed-history.ts';
import type { History } from '../history/history.ts';

/** What the faults of a scenario use to hit traffic, and to wait for it. */
export class Run {
  readonly history: History;
  readonly clients: Clients;
  readonly #onFault: (what: string) => void;

  constructor(clients: Clients, onFault: (what: string) => void) {
    [this.history, this.clients, this.#onFault] = [clients.context.history, clients, onFault];
  }

  /** Resolves when `count` SENDs from now on have their receipts: of each of these producers, or of all together. */
  async progress(count: number, producers?: readonly string[]): Promise<void> {
    const { events } = this.history;
    const prefixes = producers?.map((name) => `${name}-`) ?? [''];
    const left = new Map(prefixes.map((prefix) => [prefix, count]));
    const sent = new Set<string>();
    let read = events.length;
    await until(`${count} more receipts for ${producers?.join(', ') ?? 'the producers'}`, () => {
      for (; read < events.length; read++) {
        const event = events[read]!;
        if (event.type === 'sent') sent.add(event.id);
        if (event.type !== 'confirmed' || !sent.has(event.id)) continue;
        for (const [prefix, receipts] of left) if (event.id.startsWith(prefix)) left.set(prefix, receipts - 1);
      }
      return [...left.values()].every((receipts) => receipts <= 0);
    });
  }

  /**
   * Injects a fault while messages are on their way. Each producer sends `messages` further messages: the first half
   * before the fault, which waits for a receipt, and the second half at the moment of the fault.
   */
  async fault(kind: string, what: string, strike: () => Promise<unknown> | void, messages: number = 10): Promise<void> {
    const receipt = this.progress(1);
    this.clients.send(Math.ceil(messages / 2));
    await receipt;
    this.clients.send(Math.floor(messages / 2));
    await this.record(kind, async () => {
      await strike();
      return what;
    });
  }

  /** Adds a fault to the history. `strike` resolves with its description. */
  async record(kind: string, strike: () => Promise<string>): Promise<void> {
    const sinceMs = monotonicMs();
    const what = await strike();
    this.history.add({ type: 'fault', kind, what, sinceMs });
    this.#onFault(what);
  }
}
