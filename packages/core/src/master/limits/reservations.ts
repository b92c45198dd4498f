import { addAmount } from '../../model/destinations/queue-amounts.ts';
import type { QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import { Fifo } from '../../model/fifo.ts';
import { CostAccount } from '../../state/limits/cost-account.ts';
import type { NetCost } from './net-cost.ts';

/** As an index within a proposal: its last command, however many it has. */
export const lastCommand: number = Infinity;

/**
 * The room that admitted commands have taken, until they are applied. The room that they will free counts only once
 * they are applied, because a transaction can still fail.
 *
 * A reservation begins with `add`. The `Proposer` then calls `noteProposed` or `cancel` for its very next proposal, and
 * `noteApplied` ends the reservation. A caller that proposes nothing after all must call `cancel` itself.
 */
export class Reservations {
  readonly costs: CostAccount = new CostAccount();
  /** The messages in flight for each queue that keeps new messages out when it is full, and all moved ones. */
  readonly queues: QueueAmounts = new Map();
  /**
   * The messages in flight that `ForwardLimits` counts: for forward queues, and from links for queues that drop old
   * ones.
   */
  readonly passing: QueueAmounts = new Map();
  /** The empty queues that messages in flight will fill. Only the first message pays for the queue itself. */
  readonly opening: Set<string> = new Set();
  #unproposed: { readonly cost: NetCost; readonly index: number }[] = [];
  readonly #proposed = new Fifo<{ readonly cost: NetCost; readonly position: number }>();

  /**
   * `index`: the index, within the next proposal, of the command that has this cost, or `lastCommand`. The
   * room is reserved until that command is applied.
   */
  add(cost: NetCost, index: number): void {
    this.#unproposed.push({ cost, index });
    this.#count(cost, 1);
  }

  /** The log has accepted the next proposal at these positions. */
  noteProposed(first: number, last: number): void {
    if (this.#unproposed.length === 0) return;
    for (const { cost, index } of this.#unproposed)
      this.#proposed.push({ cost, position: Math.min(last, first + index) });
    this.#unproposed = [];
  }

  /** Releases the room of the commands that were to be in the next proposal. */
  cancel(): void {
    for (const { cost } of this.#unproposed.splice(0)) this.#count(cost, -1);
  }

  noteApplied(position: number): void {
    while (this.#proposed.size > 0 && this.#proposed.peek()!.position <= position)
      this.#count(this.#proposed.shift()!.cost, -1);
  }

  #count({ all, streams, forwards, declarations, hosts, queues, passing, opened }: NetCost, sign: 1 | -1): void {
    const { costs } = this;
    costs.all.addGrowth(all, sign);
    if (streams !== null) costs.streams.addGrowth(streams, sign);
    if (declarations !== null) costs.declarations.addGrowth(declarations, sign);
    if (forwards !== null) costs.forwards.addGrowth(forwards, sign);
    if (hosts !== null)
      for (const [host, cost] of hosts) {
        costs.ofHost(host).addGrowth(cost, sign);
        if (cost.forwards !== null) costs.forwardsOf(host).addGrowth(cost.forwards, sign);
      }
    if (opened !== null) for (const queue of opened) this.opening[sign === 1 ? 'add' : 'delete'](queue);
    if (queues !== null) addGrowth(this.queues, queues, sign);
    if (passing !== null) addGrowth(this.passing, passing, sign);
  }
}

function addGrowth(reserved: QueueAmounts, amounts: QueueAmounts, sign: 1 | -1): void {
  for (const [queue, { messages, bytes }] of amounts) {
    addAmount(reserved, queue, sign * Math.max(0, messages), sign * Math.max(0, bytes));
    const left = reserved.get(queue)!;
    if (left.messages + left.bytes === 0) reserved.delete(queue);
  }
}
