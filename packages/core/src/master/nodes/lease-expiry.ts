import { queuePositionsMax, writeLeaseExpiry } from '../../model/commands/sequence-encoder.ts';
import type { HeldBelow } from '../../model/commands/sequence-encoder.ts';
import type { ProposalSequenceView } from '../../state/nodes/proposal-sequence-state.ts';
import type { Attachments } from './attachments.ts';
import type { AwaitedNodes } from './awaited-nodes.ts';
import type { MasterPorts } from '../master-ports.ts';

/**
 * Expires the leases of nodes that were detached for too long: their messages go to other consumers.
 *
 * This class does not measure the time. The node's `NodeLeases` calls `request`, `flush` proposes the expiry, and
 * `handleApplied` ends it. A node that attaches before the proposal cancels the request. After the proposal, its
 * attachment waits (`isInFlight`), because the entry decides which messages its clients still hold.
 *
 * The entry also says which messages the node may have held. All replicas mark those as redelivered.
 */
export class LeaseExpiry {
  readonly #ports: MasterPorts;
  readonly #attachments: Attachments;
  readonly #awaited: AwaitedNodes;
  /** Nodes whose lease expiry is yet to be proposed, and whether their processes have ended. */
  readonly #requested = new Map<string, boolean>();
  /** Epochs of the sequences whose lease expiry is in flight. */
  readonly #inFlight = new Set<number>();
  /** Epochs of the sequences whose lease has expired, and whose nodes have not attached since. */
  readonly #expired = new Set<number>();

  constructor(ports: MasterPorts, attachments: Attachments, awaited: AwaitedNodes) {
    this.#awaited = awaited;
    this.#ports = ports;
    this.#attachments = attachments;
  }

  /** `gone`: the node's process has ended, so its clients' temporary queues end too. */
  request(node: string, gone: boolean): void {
    this.#requested.set(node, gone);
    this.#ports.scheduler.wake(this);
  }

  /** The node is attached again. */
  cancel(node: string): void {
    this.#requested.delete(node);
    this.#expired.delete(this.#epochOf(node));
  }

  hasExpired(node: string): boolean {
    return this.#expired.has(this.#epochOf(node));
  }

  #epochOf(node: string): number {
    return this.#ports.state.sequences.get(node)?.epoch ?? 0;
  }

  isInFlight(epoch: number): boolean {
    return this.#inFlight.has(epoch);
  }

  /** The expiry was applied. */
  handleApplied(epoch: number): void {
    if (this.#inFlight.delete(epoch)) this.#expired.add(epoch);
  }

  get hasWork(): boolean {
    return this.#requested.size > 0;
  }

  /** Proposes the requested expiries. */
  flush(): void {
    for (const [node, gone] of this.#requested) {
      const sequence = this.#ports.state.sequences.get(node);
      if (sequence !== undefined && !this.#inFlight.has(sequence.epoch)) {
        const { epoch } = sequence;
        const heldBelow = this.#findHeld(sequence);
        if (this.#ports.proposer.proposeOne((out) => writeLeaseExpiry(out, epoch, gone, heldBelow)) === null) return;
        this.#inFlight.add(epoch);
      }
      this.#requested.delete(node);
    }
  }

  /**
   * Returns for each registered queue the position below which the node may hold messages. For a node that has attached
   * to this master, that position follows from the messages of the node's consumers. For an awaited node, it follows
   * from the dispatch range that the previous master has left. The list has at most `queuePositionsMax` queues. In
   * further queues, all present messages within the dispatch range count as possibly held.
   */
  #findHeld({ epoch, registrations }: ProposalSequenceView): HeldBelow {
    const { state, names } = this.#ports;
    const awaited = this.#awaited;
    const isAwaited = awaited.find(epoch) !== undefined;
    const heldBelow = new Map<string, number>();
    for (const registration of registrations) {
      const queue = state.queues.get(registration);
      if (queue === undefined || queue.list.length === 0) continue;
      heldBelow.set(registration, isAwaited ? awaited.heldBelow(queue) : 0);
      if (heldBelow.size === queuePositionsMax) break;
    }
    const attachedNode = this.#attachments.findNode(epoch);
    for (const consumer of attachedNode?.consumers.values() ?? []) {
      const { name, list } = consumer.dispatch.queue;
      const known = heldBelow.get(name);
      if (known === undefined) continue;
      heldBelow.set(
        name,
        consumer.unacknowledged(list).reduce((below, position) => Math.max(below, position + 1), known),
      );
    }
    const inQueues = [...heldBelow].map(([name, position]) => ({ queue: names.bytesOf(name), position }));
    // `inOthers` is the position for all queues that are not listed. 0: the node holds nothing there.
    if (inQueues.length < queuePositionsMax) return { inQueues, inOthers: 0 };
    return { inQueues, inOthers: attachedNode === undefined ? awaited.ownFrom : state.applied + 1 };
  }
}
