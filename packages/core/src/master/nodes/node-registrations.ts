import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeRegistrations } from '../../model/commands/sequence-encoder.ts';
import type { AttachedNode } from './attached-node.ts';
import type { MasterPorts } from '../master-ports.ts';

/** Approximate bytes of queue names in one command. */
const namesBytesMax = 256 * 1024;

/** The prefix of the registration for an exclusive consumer. No queue's name begins with this text. */
const exclusivePrefix = 'exclusive ';

/** Returns the registration that says that a node has an exclusive consumer of the queue. */
export function exclusiveRegistrationOf(queue: string): string {
  return exclusivePrefix + queue;
}

export function queueOfRegistration(registration: string): string {
  return registration.startsWith(exclusivePrefix) ? registration.slice(exclusivePrefix.length) : registration;
}

/**
 * Keeps the registrations of the nodes in line with their consumers. A *registration* is a queue's name in a node's
 * proposal sequence. It tells all replicas that the node's clients may hold messages of that queue, because deliveries
 * themselves are not in the log. It is set before the first delivery to the node, and removed when the node's last
 * consumer of the queue has left. An exclusive consumer needs a second one, `exclusiveRegistrationOf` its queue.
 */
export class NodeRegistrations {
  readonly #ports: MasterPorts;
  /**
   * By node, the registrations to compare. Invariant: for every other one, the log with the changes in flight agrees
   * with `AttachedNode.neededRegistrations`. For example, if a consumer comes and leaves within one turn, its queue is
   * listed here, and the comparison finds nothing to propose.
   */
  readonly #toCheck = new Map<AttachedNode, Set<string>>();

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** All replicas know the node's registration, and no change of it is in flight. */
  isSet({ epoch, registrationsInFlight }: AttachedNode, registration: string): boolean {
    return (
      !registrationsInFlight.has(registration) &&
      this.#ports.state.openSequence(epoch)?.registrations.has(registration) === true
    );
  }

  /** Schedules a check after the node's first consumer with that registration has come, or its last one is gone. */
  scheduleCheck(attachedNode: AttachedNode, registration: string): void {
    this.#toCheck.getOrInsertComputed(attachedNode, () => new Set()).add(registration);
    this.#ports.scheduler.wake(this);
  }

  /** Handles an applied registration of the node. */
  handleApplied({ registrationsInFlight }: AttachedNode, registration: string): void {
    const inFlight = registrationsInFlight.get(registration);
    if (inFlight !== undefined && --inFlight.count === 0) registrationsInFlight.delete(registration);
  }

  /** Stops proposing registrations for the node. */
  forget(attachedNode: AttachedNode): void {
    this.#toCheck.delete(attachedNode);
  }

  get hasWork(): boolean {
    return this.#toCheck.size > 0;
  }

  /** Proposes the necessary changes. Those that the log does not accept are proposed in the next turn. */
  flush(): void {
    for (const [attachedNode, registrations] of this.#toCheck) {
      if (this.#propose(attachedNode, registrations, true) && this.#propose(attachedNode, registrations, false))
        this.#toCheck.delete(attachedNode);
    }
  }

  #propose(attachedNode: AttachedNode, registrations: ReadonlySet<string>, on: boolean): boolean {
    const stored = this.#ports.state.openSequence(attachedNode.epoch)?.registrations;
    if (stored === undefined) return true;
    const changed: string[] = [];
    for (const registration of registrations) {
      const isRegistered = attachedNode.registrationsInFlight.get(registration)?.on ?? stored.has(registration);
      if (isRegistered !== on && attachedNode.neededRegistrations.has(registration) === on) changed.push(registration);
    }
    const commands = this.#commands(attachedNode.epoch, on, changed);
    if (commands.length === 0) return true;
    if (this.#ports.proposer.propose(commands) === null) return false;
    for (const registration of changed) {
      const count = (attachedNode.registrationsInFlight.get(registration)?.count ?? 0) + 1;
      attachedNode.registrationsInFlight.set(registration, { count, on });
    }
    return true;
  }

  #commands(epoch: number, on: boolean, registrations: readonly string[]): Uint8Array[] {
    const commands: Uint8Array[] = [];
    let names: Uint8Array[] = [];
    let bytes = 0;
    for (const [index, registration] of registrations.entries()) {
      const name = this.#ports.names.bytesOf(registration);
      names.push(name);
      bytes += name.length;
      if (bytes < namesBytesMax && index + 1 < registrations.length) continue;
      const out = new ByteWriter(0);
      writeRegistrations(out, epoch, on, names);
      commands.push(out.view(0, out.length));
      names = [];
      bytes = 0;
    }
    return commands;
  }
}
