import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeConsumerMark } from '../../model/commands/sequence-encoder.ts';
import type { AttachedNode } from './attached-node.ts';
import type { MasterPorts } from '../master-ports.ts';

/** Approximate bytes of queue names in one command. */
const namesBytesMax = 256 * 1024;

/**
 * Keeps the marks of the nodes in line with their consumers. A mark tells all replicas that a node may hold messages of
 * a queue. It is set before the first delivery, and removed after the last consumer.
 */
export class ConsumerMarks {
  readonly #ports: MasterPorts;
  /** Queues by node whose marks may differ from what their consumers need. */
  readonly #toCheck = new Map<AttachedNode, Set<string>>();

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** All replicas know that the node may hold messages of the queue, and no change of this is in flight. */
  isSet({ epoch, marksInFlight }: AttachedNode, queue: string): boolean {
    return !marksInFlight.has(queue) && this.#ports.state.openSequence(epoch)?.marks.has(queue) === true;
  }

  /** Schedules a check after the node's first consumer of the queue has come, or its last one is gone. */
  scheduleCheck(attachedNode: AttachedNode, queue: string): void {
    const queues = this.#toCheck.get(attachedNode);
    if (queues === undefined) this.#toCheck.set(attachedNode, new Set([queue]));
    else queues.add(queue);
    this.#ports.turns.add(this);
  }

  /** Handles an applied mark of the node. */
  handleApplied({ marksInFlight }: AttachedNode, queue: string): void {
    const inFlight = marksInFlight.get(queue);
    if (inFlight !== undefined && --inFlight.count === 0) marksInFlight.delete(queue);
  }

  /** Stops proposing marks for the node. */
  forget(attachedNode: AttachedNode): void {
    this.#toCheck.delete(attachedNode);
  }

  get hasWork(): boolean {
    return this.#toCheck.size > 0;
  }

  /** Proposes the necessary changes. Those that the log does not accept are proposed in the next turn. */
  flush(): void {
    for (const [attachedNode, queues] of this.#toCheck) {
      if (this.#propose(attachedNode, queues, true) && this.#propose(attachedNode, queues, false))
        this.#toCheck.delete(attachedNode);
    }
  }

  #propose(attachedNode: AttachedNode, queues: ReadonlySet<string>, on: boolean): boolean {
    const marks = this.#ports.state.openSequence(attachedNode.epoch)?.marks;
    if (marks === undefined) return true;
    const changedQueues: string[] = [];
    for (const queue of queues) {
      const isMarked = attachedNode.marksInFlight.get(queue)?.on ?? marks.has(queue);
      if (isMarked !== on && attachedNode.queues.has(queue) === on) changedQueues.push(queue);
    }
    const commands = this.#commands(attachedNode.epoch, on, changedQueues);
    if (commands.length === 0) return true;
    if (this.#ports.proposer.propose(commands) === null) return false;
    for (const queue of changedQueues) {
      const count = (attachedNode.marksInFlight.get(queue)?.count ?? 0) + 1;
      attachedNode.marksInFlight.set(queue, { count, on });
    }
    return true;
  }

  #commands(epoch: number, on: boolean, queues: readonly string[]): Uint8Array[] {
    const commands: Uint8Array[] = [];
    let names: Uint8Array[] = [];
    let bytes = 0;
    for (const [index, queue] of queues.entries()) {
      const name = this.#ports.names.bytesOf(queue);
      names.push(name);
      bytes += name.length;
      if (bytes < namesBytesMax && index + 1 < queues.length) continue;
      const out = new ByteWriter(0);
      writeConsumerMark(out, epoch, on, names);
      commands.push(out.view(0, out.length));
      names = [];
      bytes = 0;
    }
    return commands;
  }
}
