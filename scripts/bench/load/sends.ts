import type { WorkerPlan } from '../plan.ts';

/** From this size on, all messages share the memory of their bodies. */
const sharedFromBytes = 16_384;

/**
 * Encodes SENDs. A body begins with the time at which the message was sent, or was due, in microseconds. The id of its
 * receipt is the same time. Messages that are sent at the same time are otherwise identical, so encoding them costs the
 * load process next to nothing.
 */
export class Sends {
  readonly #plan: WorkerPlan;
  readonly #filler: Buffer;
  #next = 0;

  constructor(plan: WorkerPlan) {
    this.#plan = plan;
    this.#filler = Buffer.alloc(plan.bodyBytes + 2, 'x');
    this.#filler.write('\0\n', plan.bodyBytes, 'latin1');
  }

  /** Encodes `count` messages or transactions. */
  make(count: number, stampMs: number): readonly Uint8Array[] {
    const stamp = String(Math.round(stampMs * 1000));
    const { targets, batch } = this.#plan;
    if (batch > 0) return this.#repeated(count, this.#transaction(stamp));
    if (targets.length === 1) return this.#repeated(count, this.#send(stamp));
    return Array.from({ length: count }, () => this.#send(stamp)).flat();
  }

  #repeated(count: number, parts: readonly Buffer[]): readonly Uint8Array[] {
    if (this.#plan.bodyBytes >= sharedFromBytes) return Array.from({ length: count }, () => parts).flat();
    const one = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
    return [Buffer.alloc(one.length * count, one)];
  }

  #transaction(stamp: string): readonly Buffer[] {
    const sends = Array.from({ length: this.#plan.batch }, () => this.#send(stamp, 'transaction:t\n')).flat();
    const end = `COMMIT\ntransaction:t\nreceipt:${stamp}\n\n\0`;
    return [Buffer.from('BEGIN\ntransaction:t\n\n\0', 'latin1'), ...sends, Buffer.from(end, 'latin1')];
  }

  #send(stamp: string, more: string = this.#plan.window === 0 ? '' : `receipt:${stamp}\n`): readonly Buffer[] {
    const { targets, bodyBytes } = this.#plan;
    const target = targets[this.#next]!;
    this.#next = (this.#next + 1) % targets.length;
    const head = Buffer.from(`SEND\n${target}${more}content-length:${bodyBytes}\n\n${stamp} `, 'latin1');
    const rest = this.#filler.subarray(stamp.length + 1);
    return bodyBytes >= sharedFromBytes ? [head, rest] : [Buffer.concat([head, rest])];
  }
}
