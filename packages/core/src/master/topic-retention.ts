import { retainedQueueName } from '@lockstep/kernel';
import type { DeclarationChanges } from './declaration-changes.ts';
import type { MasterSettlements } from './master-settlements.ts';
import type { MasterPorts } from './master-ports.ts';

const removedAtOnceMax = 4000;

/**
 * Keeps the last messages of topics whose policy demands it (`retain`). Each such topic has a bound queue from which
 * the oldest messages are removed.
 */
export class TopicRetention {
  readonly #ports: MasterPorts;
  readonly #changes: DeclarationChanges;
  readonly #settlements: MasterSettlements;
  /** Topics whose queue may have grown since the last turn. */
  readonly #grown = new Set<string>();

  constructor(ports: MasterPorts, changes: DeclarationChanges, settlements: MasterSettlements) {
    this.#ports = ports;
    this.#changes = changes;
    this.#settlements = settlements;
  }

  /** Notes that a message of the topic was added to its queues. */
  noteGrowth(topic: string): void {
    if (this.#ports.options.policyOf(topic).retained === 0) return;
    this.#grown.add(topic);
    this.#ports.turns.add(this);
  }

  /** Applies the current policy when a message for the topic arrives. */
  applyPolicy(topic: string): void {
    const { retained } = this.#ports.options.policyOf(topic);
    const declarations = this.#ports.state.declarations;
    if (retained === 0 && declarations.size === 0) return;
    const queue = retainedQueueName(topic);
    const bound = declarations.get(queue);
    if (retained > 0 === (bound !== undefined) || this.#changes.isInFlight(queue)) return;
    if (bound === undefined) this.#changes.declare({ kind: 'binding', queue, topic, selector: '', notFrom: '' });
    else this.#changes.remove(bound);
  }

  get hasWork(): boolean {
    return this.#grown.size > 0;
  }

  /** Removes the oldest messages of queues that are too long. */
  flush(): void {
    for (const topic of this.#grown) if (this.#trim(topic)) this.#grown.delete(topic);
  }

  /** False: more messages may have to be removed soon. */
  #trim(topic: string): boolean {
    const queue = retainedQueueName(topic);
    const list = this.#ports.state.queues.get(queue)?.list;
    if (list === undefined) return true;
    const excess = list.length - this.#ports.options.policyOf(topic).retained;
    const oldest: number[] = [];
    const count = Math.min(excess, removedAtOnceMax);
    for (let from = 0; oldest.length < count && list.findFrom(from); from = list.position + 1)
      oldest.push(list.position);
    if (oldest.length === 0) return true;
    return this.#settlements.propose(queue, oldest, 'displaced') !== null && oldest.length === excess;
  }
}
