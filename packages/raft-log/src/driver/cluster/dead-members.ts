import type { NodeId } from '@lockstep/kernel';
import type { RaftInput } from '../../node/index.ts';
import type { ElectionLogger } from '../loop/election-logger.ts';

export interface DeadMembersPorts {
  readonly electionLogger: ElectionLogger;
  readonly input: (input: Extract<RaftInput, { readonly type: 'peerUp' | 'peerDown' }>) => void;
}

/** Tracks members whose processes have ended: their connection broke, and their address refuses new ones. */
export class DeadMembers {
  readonly #ports: DeadMembersPorts;
  readonly #dead = new Set<NodeId>();
  readonly #listeners: ((member: NodeId) => void)[] = [];

  constructor(ports: DeadMembersPorts) {
    this.#ports = ports;
  }

  has(member: NodeId): boolean {
    return this.#dead.has(member);
  }

  get all(): Iterable<NodeId> {
    return this.#dead;
  }

  /** The listener is called once for each member that dies. */
  onDeath(listener: (member: NodeId) => void): void {
    this.#listeners.push(listener);
  }

  /** Called for each sign of life of a member. */
  markAlive(member: NodeId): void {
    this.#ports.electionLogger.peerUp(member);
    if (this.#dead.delete(member)) this.#ports.input({ type: 'peerUp', peer: member });
  }

  /** Called at every connection attempt that the member's address refuses. */
  markDead(member: NodeId): void {
    if (this.#dead.has(member)) return;
    this.#dead.add(member);
    this.#ports.electionLogger.peerDown(member);
    this.#ports.input({ type: 'peerDown', peer: member });
    for (const listener of this.#listeners) listener(member);
  }
}
