import type { RaftNode } from '@lockstep/raft-log';
import type { SimProcess, SimRandom, SimWorld } from '@lockstep/testkit';

import type { EventCounter } from './event-counter.ts';

/** The parts of `SimNode` and `SimCluster` that the reordering uses. */
interface Member {
  readonly name: string;
  readonly process: SimProcess | null;
}
interface Cluster {
  readonly nodes: readonly Member[];
  readonly events: EventCounter;
  readonly world: SimWorld;
}

/** Chances for each received message. */
export interface ReorderingChances {
  /** The message arrives a second time, later. */
  readonly repeated: number;
  /** The message is delayed, and later ones overtake it. */
  readonly delayed: number;
}

const latestMs = 80;

/**
 * Repeats and delays messages between members. TCP prevents both, but the protocol must tolerate them (Raft §5: RPCs
 * are idempotent and may arrive in any order), because other transports may not. A repeated or delayed message never
 * arrives after its sender's process has ended, like data in a connection.
 */
export class MessageReordering {
  readonly #cluster: Cluster;
  readonly #affected = new Map<Member, { readonly chances: ReorderingChances; readonly random: SimRandom }>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Affects all messages to the member from now on. Returns the function that ends this. */
  begin(member: Member, chances: ReorderingChances, random: SimRandom): () => void {
    this.#affected.set(member, { chances, random });
    return () => void this.#affected.delete(member);
  }

  /** Lets a node receive repeated and delayed messages, and returns it. */
  watch(member: Member, raft: RaftNode): RaftNode {
    const step = raft.step.bind(raft);
    raft.step = (input) => {
      const affected = input.type === 'receive' ? this.#affected.get(member) : undefined;
      if (input.type !== 'receive' || affected === undefined) {
        step(input);
        return;
      }
      const { chances, random } = affected;
      const delayed = random.chance(chances.delayed);
      if (!delayed) step(input);
      if (!delayed && !random.chance(chances.repeated)) return;
      this.#cluster.events.count(delayed ? 'Raft messages out of order' : 'Raft messages received twice');
      this.#schedule(member, input.message.from, random.between(0.1, latestMs), () => step(input));
    };
    return raft;
  }

  #schedule(member: Member, from: string, delayMs: number, act: () => void): void {
    const { process } = member;
    const sender = this.#cluster.nodes.find(({ name }) => name === from);
    const sent = sender?.process;
    this.#cluster.world.simulation.schedule(delayMs, 'stray', null, () => {
      if (member.process === process && process?.state === 'running' && sender?.process === sent) act();
    });
  }
}
