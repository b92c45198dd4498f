import type { Steps } from '@lockstep/kernel';
import type { ProposalSequenceView } from '../../state/nodes/proposal-sequence-state.ts';
import type { NodeMessage } from '../../protocol/messages.ts';
import type { MasterPorts } from '../master-ports.ts';
import { AttachedNode } from './attached-node.ts';
import type { AwaitedNodes } from './awaited-nodes.ts';
import { consumerPace } from './follow-ups.ts';
import type { FollowUps } from './follow-ups.ts';
import type { ConsumerReport, NodeConsumers } from './node-consumers.ts';
import { queueOfRegistration } from './node-registrations.ts';
import type { NodeRegistrations } from './node-registrations.ts';
import type { WaitingQueues } from './waiting-queues.ts';

type Attach = Extract<NodeMessage, { type: 'attach' }>;

export interface AttachResult {
  readonly attachedNode: AttachedNode;
  /** The node's lease has expired while it was away, so its consumers have lost the messages that it has reported. */
  readonly leaseExpired: boolean;
}

export interface AttachmentsPorts extends MasterPorts {
  readonly awaited: AwaitedNodes;
  readonly consumers: NodeConsumers;
  readonly followUps: FollowUps;
  readonly registrations: NodeRegistrations;
  readonly waitingQueues: WaitingQueues;
}

/**
 * Keeps the nodes that have attached to this master, until their leases expire.
 *
 * A node *attaches* whenever it has found a master: it reports its consumers, with the messages that they hold. The
 * master then takes three steps, each of which can span many turns:
 *
 * 1. It restores the consumers (`NodeConsumers.restoreAll`), and answers the node.
 * 2. It starts them (`NodeConsumers.startAll`).
 * 3. It wakes the queues that have waited for the node (`WaitingQueues`). This comes last, so that no consumer is
 *    passed over.
 */
export class Attachments {
  readonly #ports: AttachmentsPorts;
  /**
   * By epoch, which identifies one process of a node. A node stays here while it is detached, so that its consumers
   * keep their messages. For example, if node b loses its channel for a second, it finds its `AttachedNode` again. If
   * its process restarts, the old epoch ends like an expired lease, and the new one gets an entry of its own.
   */
  readonly #attachedNodes = new Map<number, AttachedNode>();

  constructor(ports: AttachmentsPorts) {
    this.#ports = ports;
  }

  findNode(epoch: number): AttachedNode | undefined {
    return this.#attachedNodes.get(epoch);
  }

  /**
   * Handles a node's `attach` message. Null: the node has many consumers, and the call must be repeated with the same
   * message in a later turn. `isReady`: see `ConsumerReport`.
   */
  attach(sequence: ProposalSequenceView, message: Attach, isReady: ConsumerReport['isReady']): AttachResult | null {
    const { options, timers, followUps } = this.#ports;
    // The node's consumers are still being started or removed after an earlier attachment, which must end first.
    if (followUps.has(sequence.node)) return null;
    const attachedNode =
      this.#attachedNodes.get(sequence.epoch) ?? new AttachedNode(sequence, options.deliveriesMax, timers);
    this.#attachedNodes.set(sequence.epoch, attachedNode);
    // Both are log positions: of the last expiry of the node's lease, and of its last attachment.
    const leaseExpired = sequence.leaseExpiredAt > message.attachedAt;
    if (!this.#restore(attachedNode, { consumers: message.consumers, isReady, leaseExpired })) return null;
    attachedNode.isAttached = true;
    followUps.add(sequence.node, this.#start(attachedNode, sequence));
    return { attachedNode, leaseExpired };
  }

  /** Handles the applied changes of the registrations of the node with this epoch. */
  handleRegistered(epoch: number, changed: readonly string[]): void {
    const { registrations, waitingQueues, consumers } = this.#ports;
    const attachedNode = this.#attachedNodes.get(epoch);
    if (attachedNode === undefined) return;
    for (const registration of changed) {
      registrations.handleApplied(attachedNode, registration);
      waitingQueues.handleRegistered(queueOfRegistration(registration));
      consumers.handleRegistered(attachedNode, registration);
    }
  }

  /**
   * Handles the lease expiry of the node with this epoch. The messages that its consumers held become ready again.
   * Removes and returns the master's state for the node.
   */
  handleLeaseExpiry(epoch: number): AttachedNode | undefined {
    const { registrations, awaited, followUps } = this.#ports;
    const attachedNode = this.#attachedNodes.get(epoch);
    if (attachedNode !== undefined) {
      this.#attachedNodes.delete(epoch);
      registrations.forget(attachedNode);
      attachedNode.restoring?.task.cancel();
      attachedNode.detach();
    }
    const node = attachedNode?.node ?? awaited.find(epoch)?.node;
    if (node !== undefined) followUps.add(node, this.#remove(attachedNode, epoch));
    return attachedNode;
  }

  /** Begins to restore the consumers, unless that is in progress for the same report. True: they are restored. */
  #restore(attachedNode: AttachedNode, report: ConsumerReport): boolean {
    const { scheduler, consumers } = this.#ports;
    if (attachedNode.restoring?.consumers !== report.consumers) {
      attachedNode.restoring?.task.cancel();
      const task = scheduler.run(consumers.restoreAll(attachedNode, report), consumerPace);
      attachedNode.restoring = { consumers: report.consumers, task };
    }
    if (!attachedNode.restoring.task.isDone) return false;
    attachedNode.restoring = null;
    return true;
  }

  *#start(attachedNode: AttachedNode, { epoch, registrations }: ProposalSequenceView): Steps {
    const isStillAttached = yield* this.#ports.consumers.startAll(attachedNode, registrations);
    if (isStillAttached) yield* this.#stopAwaiting(epoch);
  }

  *#remove(attachedNode: AttachedNode | undefined, epoch: number): Steps {
    if (attachedNode !== undefined) yield* this.#ports.consumers.removeAll(attachedNode);
    yield* this.#stopAwaiting(epoch);
  }

  *#stopAwaiting(epoch: number): Steps {
    const { waitingQueues, consumers } = this.#ports;
    const wasAwaited = yield* waitingQueues.stopAwaiting(epoch);
    if (wasAwaited) yield* consumers.startPostponed();
  }
}
