import type { DispatchRange } from '../../state/queues/dispatch-range.ts';
import type { ProposalSequenceView } from '../../state/nodes/proposal-sequence-state.ts';
import type { Queue } from '../../state/queues/queue.ts';
import { exclusiveRegistrationOf } from './node-registrations.ts';
import type { MasterPorts } from '../master-ports.ts';

/**
 * `registrations` is the state's own set, and needs no copy. It does not change until the node has attached, because a
 * lease expiry replaces the set instead of emptying it.
 */
type AwaitedNode = Pick<ProposalSequenceView, 'node' | 'registrations'>;

/**
 * The nodes that have yet to attach to a new master, and what waits for them (ADR 0058). Such a node may hold messages
 * unknown to this mastership, have clients with temporary queues, or have subscribers whose topics other brokers must
 * keep sending.
 *
 * A node's *registrations* in the replicated state name the queues whose messages its clients may hold
 * (`NodeRegistrations`). Such a queue delivers nothing until the node has attached or its lease has expired. The
 * exception is an *early delivery*: that of a message beyond the queue's former *dispatch range*, which no earlier
 * master can have delivered (`DispatchRanges`).
 *
 * For example, workers at the nodes a and b share a queue of 10,000 messages, and a falls silent. Node b attaches and
 * reports its worker. The first 4,096 messages wait for the lease of a, and b's worker gets the others meanwhile.
 */
export class AwaitedNodes {
  /** True once all awaited nodes were silent at the same time. Queues then deliver what these nodes cannot hold. */
  areSilent = false;
  /**
   * The first position after all that earlier masters have committed. None of them has delivered a message from there
   * on.
   */
  readonly ownFrom: number;
  /**
   * True if this node has started again, and does not sync every write. A power failure of all nodes may then have
   * undone acknowledgements, so that the dispatch ranges end before delivered messages.
   */
  readonly mayLackAcknowledgements: boolean;
  /**
   * The awaited nodes by epoch. Invariant: they are taken from the state when the mastership begins, and only leave.
   */
  readonly #byEpoch = new Map<number, AwaitedNode>();
  readonly #range: DispatchRange;
  /**
   * The queues that wait and have a *reattached consumer*: one without a selector, from before the change of master, at
   * a node that has attached. Without one, an early delivery could overtake the messages of the queue's only consumer.
   */
  readonly #withReattachedConsumers = new Set<string>();
  /** By queue, the end of its dispatch range before this master has moved that range. */
  readonly #formerEnds = new Map<string, number>();

  constructor({ state, options }: MasterPorts) {
    const servingNodes = options.servingNodes();
    this.ownFrom = state.applied + 1;
    this.mayLackAcknowledgements = !options.syncsEveryWrite && state.sequences.get(options.node)?.run !== options.run;
    this.#range = state.messages.dispatchRange;
    const withParts = state.branches.parts.listEpochs();
    for (const { node, epoch, registrations, owners } of state.sequences.values()) {
      const mayHaveDemand = state.links.hasLinked && servingNodes.includes(node);
      // `owners` are the node's clients that have temporary queues.
      if (registrations.size + owners.size > 0 || withParts.has(epoch) || mayHaveDemand)
        this.#byEpoch.set(epoch, { node, registrations });
    }
  }

  get isEmpty(): boolean {
    return this.#byEpoch.size === 0;
  }

  get names(): readonly string[] {
    return [...this.#byEpoch.values()].map(({ node }) => node);
  }

  /** The registrations of all awaited nodes, some of them more than once. */
  *registrations(): Iterable<string> {
    for (const { registrations } of this.#byEpoch.values()) yield* registrations;
  }

  /** Only these queues can make early deliveries. */
  get queuesWithReattachedConsumers(): Iterable<string> {
    return this.#withReattachedConsumers;
  }

  find(epoch: number): AwaitedNode | undefined {
    return this.#byEpoch.get(epoch);
  }

  /** Returns the awaited nodes for which the queue has to wait. */
  findFor(queue: string): readonly string[] {
    return [...this.#byEpoch.values()].filter(({ registrations }) => registrations.has(queue)).map(({ node }) => node);
  }

  /**
   * True if an awaited node has this registration. With a queue's name: true if such a node may hold messages of that
   * queue.
   */
  hasRegistration(registration: string): boolean {
    if (this.#byEpoch.size === 0) return false;
    for (const { registrations } of this.#byEpoch.values()) if (registrations.has(registration)) return true;
    return false;
  }

  /**
   * The attaching node of that epoch reports a consumer of the queue. That consumer counts as reattached if the queue
   * also waits for another node. A consumer with a selector does not count: it may be the only consumer of the messages
   * that it selects, and must then get them in order.
   */
  noteReported(epoch: number, queue: string, selector: string): void {
    if (selector !== '') return;
    if (this.#byEpoch.get(epoch)?.registrations.has(queue) !== true || this.findFor(queue).length < 2) return;
    this.#withReattachedConsumers.add(queue);
  }

  /** True if the queue waits for a node, and has no reattached consumer. */
  lacksReattachedConsumer(queue: string): boolean {
    return this.hasRegistration(queue) && !this.#withReattachedConsumers.has(queue);
  }

  /**
   * For a queue that waits for a node: true if the registrations let the queue deliver the messages from `heldBelow`
   * on.
   */
  allowsEarlyDeliveries(queue: string): boolean {
    // Before the ranges were enabled, a master may have set no registrations for exclusive consumers.
    if (!this.areSilent || !this.#range.isEnabled) return false;
    return this.#withReattachedConsumers.has(queue) && !this.hasRegistration(exclusiveRegistrationOf(queue));
  }

  /**
   * Returns the position below which the awaited nodes may hold messages of the queue: the end of the dispatch range
   * that the earlier masters have left.
   *
   * Early deliveries move that range on, although the awaited nodes get nothing more. So the first call for a queue
   * stores its answer, and later calls repeat it. That first call must precede the queue's first early delivery.
   */
  heldBelow(queue: Queue): number {
    const known = this.#formerEnds.get(queue.name);
    if (known !== undefined) return known;
    const end = Math.min(this.ownFrom, this.mayLackAcknowledgements ? Infinity : this.#range.endOf(queue));
    this.#formerEnds.set(queue.name, end);
    return end;
  }

  /** The node of that epoch has attached, or its lease has expired. */
  delete(epoch: number): void {
    this.#byEpoch.delete(epoch);
    if (this.#byEpoch.size > 0) return;
    this.#withReattachedConsumers.clear();
    this.#formerEnds.clear();
  }
}
