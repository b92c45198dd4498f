import { exportBlocks } from '@lockstep/node';
import type { ExportFileReader } from '@lockstep/node';
import { Broker, defaultBrokerOptions } from '@lockstep/core';
import type { LogPosition } from '@lockstep/kernel';
import { messageFilter } from '@lockstep/stomp-server';

const commandBytesMax = 100_000;
const dayMs = 86_400_000;

/** The parsed content of a line of an export. */
export type Imported = NonNullable<ReturnType<ExportFileReader['parseLine']>>;

/** A master without other members, whose log is in memory. */
export class BrokerBench {
  #nowMs = 1_700_000_000_000;
  readonly #log: Uint8Array[] = [];
  readonly #broker = new Broker({
    ...defaultBrokerOptions,
    wallMs: () => this.#nowMs,
    monotonicMs: () => this.#nowMs,
    filterOf: messageFilter,
    records: { payload: (position) => this.#log[position - 1] ?? null, read() {} },
  });

  constructor() {
    this.#broker.startMastership({
      propose: (commands) => {
        const first = this.#log.length + 1;
        for (const command of commands) this.#log.push(command.slice());
        return first as LogPosition;
      },
    });
    this.#apply();
  }

  get messages(): number {
    return this.#broker.status.messageTotals.messages;
  }

  /** Imports everything or nothing, as a running broker does. Returns whether it was accepted. */
  import(items: readonly Imported[]): boolean {
    const started = this.#broker.master!.queueAdmin!.beginImport(commandBytesMax)!;
    this.#apply();
    for (const item of items)
      if ('body' in item ? started.add(item) !== 'accepted' : started.declare(item) !== null) return false;
    this.#apply();
    if (typeof started.end() !== 'number') return false;
    this.#apply();
    return true;
  }

  /** Returns the dead letters in the queue to their original queues. */
  retry(queue: string): void {
    const admin = this.#broker.master!.queueAdmin!;
    const positions = admin.browse(queue, 0, Infinity).map(({ position }) => position);
    admin.move(queue, positions, null);
    this.#apply();
  }

  /** Advances the clock by a day: schedules run, and messages expire. */
  runForADay(): void {
    for (let step = 0; step < 6; step++) {
      this.#nowMs += step === 0 ? 1 : dayMs / 5;
      this.#broker.beginTurn();
      this.#broker.flush([], true);
      this.#apply();
    }
  }

  async export(): Promise<string> {
    const read = async (positions: readonly LogPosition[]): Promise<readonly Uint8Array[]> =>
      positions.map((position) => this.#log[position - 1]!);
    let text = '';
    for await (const block of exportBlocks({ replica: this.#broker.replica, id: 'paris', read })) text += block.text;
    return text;
  }

  #apply(): void {
    for (let next = this.#broker.replica.applied; next < this.#log.length; next++) {
      this.#broker.apply((next + 1) as LogPosition, this.#log[next]!, { retain() {}, release() {} }, []);
    }
  }
}
