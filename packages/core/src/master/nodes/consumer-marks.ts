import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeConsumerMark } from '../../model/commands/sequence-encoder.ts';
import type { AttachedNode } from './attached-node.ts';
import type { MasterPorts } from '../master-ports.ts';

/** Approximate bytes of queue names in one command. */
const namesBytesMax = 256 * 1024;

/** The prefix of the mark for an exclusive consumer. No queue's name begins with this text. */
const exclusivePrefix = 'exclusive ';

/** Returns the mark that says that a node has an exclusive consumer of the queue. */
export function exclusiveMarkOf(queue: string): string {
  return exclusivePrefix + queue;
}

export function queueOfMark(mark: string): string {
  return mark.startsWith(exclusivePrefix) ? mark.slice(exclusivePrefix.length) : mark;
}

/**
 * Keeps the marks of the nodes in line with their consumers. A mark tells all replicas that a node may hold messages of
 * a queue, and consists of the name of that queue. The mark is set before the first delivery to the node, and removed
 * when the node's last consumer of the queue has left. An exclusive consumer needs a second mark, `exclusiveMarkOf` its
 * queue.
 */
export class ConsumerMarks {
  readonly #ports: MasterPorts;
  /** By node, the marks whose state in the log may differ from what the node's consumers need. */
  readonly #toCheck = new Map<AttachedNode, Set<string>>();

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** All replicas know the node's mark, and no change of it is in flight. */
  isSet({ epoch, marksInFlight }: AttachedNode, mark: string): boolean {
    return !marksInFlight.has(mark) && this.#ports.state.openSequence(epoch)?.marks.has(mark) === true;
  }

  /** Schedules a check after the node's first consumer with that mark has come, or its last one is gone. */
  scheduleCheck(attachedNode: AttachedNode, mark: string): void {
    const marks = this.#toCheck.get(attachedNode);
    if (marks === undefined) this.#toCheck.set(attachedNode, new Set([mark]));
    else marks.add(mark);
    this.#ports.turns.add(this);
  }

  /** Handles an applied mark of the node. */
  handleApplied({ marksInFlight }: AttachedNode, mark: string): void {
    const inFlight = marksInFlight.get(mark);
    if (inFlight !== undefined && --inFlight.count === 0) marksInFlight.delete(mark);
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
    for (const [attachedNode, marks] of this.#toCheck) {
      if (this.#propose(attachedNode, marks, true) && this.#propose(attachedNode, marks, false))
        this.#toCheck.delete(attachedNode);
    }
  }

  #propose(attachedNode: AttachedNode, marks: ReadonlySet<string>, on: boolean): boolean {
    const stored = this.#ports.state.openSequence(attachedNode.epoch)?.marks;
    if (stored === undefined) return true;
    const changed: string[] = [];
    for (const mark of marks) {
      const isMarked = attachedNode.marksInFlight.get(mark)?.on ?? stored.has(mark);
      if (isMarked !== on && attachedNode.neededMarks.has(mark) === on) changed.push(mark);
    }
    const commands = this.#commands(attachedNode.epoch, on, changed);
    if (commands.length === 0) return true;
    if (this.#ports.proposer.propose(commands) === null) return false;
    for (const mark of changed) {
      const count = (attachedNode.marksInFlight.get(mark)?.count ?? 0) + 1;
      attachedNode.marksInFlight.set(mark, { count, on });
    }
    return true;
  }

  #commands(epoch: number, on: boolean, marks: readonly string[]): Uint8Array[] {
    const commands: Uint8Array[] = [];
    let names: Uint8Array[] = [];
    let bytes = 0;
    for (const [index, mark] of marks.entries()) {
      const name = this.#ports.names.bytesOf(mark);
      names.push(name);
      bytes += name.length;
      if (bytes < namesBytesMax && index + 1 < marks.length) continue;
      const out = new ByteWriter(0);
      writeConsumerMark(out, epoch, on, names);
      commands.push(out.view(0, out.length));
      names = [];
      bytes = 0;
    }
    return commands;
  }
}
