import type { NodeId } from '@lockstep/kernel';
import type { RaftBatch } from '../../src/node/index.ts';
import { Majorities } from '../../src/node/configuration.ts';
import type { SimMember } from './sim-member.ts';
import { Violation } from './violation.ts';

/** A leader notices the loss of its majority within two election timeouts. This limit is twice as long. */
const unheardMax = 4;

/** The period of a leader, in its own ticks. */
interface Leadership {
  readonly term: number;
  now: number;
  readonly heardAt: Map<NodeId, number>;
}

/** Checks which members start elections, and how long a leader may lead. */
export class ElectionInvariants {
  /** The newest term for which each member has requested a pre-vote. */
  readonly #asked = new Map<NodeId, number>();
  readonly #leaderships = new Map<NodeId, Leadership>();

  restarted({ id }: SimMember): void {
    this.#asked.delete(id);
    this.#leaderships.delete(id);
  }

  /** Thesis §9.6: a member requests votes in a term only after a pre-vote for it. */
  check({ id, node }: SimMember, { sendNow, sendAfterPersist }: RaftBatch): void {
    for (const message of [...sendNow, ...sendAfterPersist]) {
      if (message.type === 'preVoteRequest') this.#asked.set(id, message.term);
      if (message.type !== 'voteRequest' || message.transfer) continue;
      if (this.#asked.get(id) !== message.term)
        throw new Violation(
          'a member requests votes only after a pre-vote',
          `${id} requests votes in term ${message.term}`,
        );
    }
    if (node.role !== 'leader') this.#leaderships.delete(id);
    else if (this.#leaderships.get(id)?.term !== node.term)
      this.#leaderships.set(id, { term: node.term, now: 0, heardAt: new Map() });
  }

  heard({ id }: SimMember, from: NodeId): void {
    const leadership = this.#leaderships.get(id);
    leadership?.heardAt.set(from, leadership.now);
  }

  /** Thesis §6.2: a leader that hears no majority steps down. Called after the tick; a pause counts as one tick. */
  ticked({ id, node, electionTicks }: SimMember): void {
    const leadership = this.#leaderships.get(id);
    if (leadership === undefined || node.role !== 'leader' || node.term !== leadership.term) return;
    leadership.now += 1;
    const since = leadership.now - unheardMax * electionTicks;
    const hears = (peer: NodeId): boolean => peer === id || (leadership.heardAt.get(peer) ?? 0) >= since;
    if (!new Majorities(node.configuration).agree(hears))
      throw new Violation('a leader without a majority steps down', `${id} still leads term ${node.term}`);
  }
}
