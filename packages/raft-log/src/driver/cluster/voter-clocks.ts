import { isCount } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { DriverContext } from '../context.ts';
import type { OperatorRequests } from '../membership/operator-requests.ts';
import type { PeerHello } from '../peers/peer-hello.ts';

const answerMs = 1000;

/** The wall clocks of the other voters, as far as they are known. */
interface OtherClocks {
  /** What each clock shows now, in milliseconds since the epoch. */
  readonly timesMs: readonly number[];
  /** How many other voters form a majority with this node. */
  readonly neededCount: number;
}

/**
 * Knows the wall clocks of the other voters, for the application. Each hello has one, so a new leader knows the clocks
 * of its voters without asking.
 */
export class VoterClocks {
  readonly #context: DriverContext;
  readonly #requests: Pick<OperatorRequests, 'ask'>;
  /** Each member's wall clock minus this node's monotonic clock. */
  readonly #offsetsMs = new Map<NodeId, number>();

  constructor(context: DriverContext, requests: Pick<OperatorRequests, 'ask'>) {
    this.#context = context;
    this.#requests = requests;
  }

  /** A voter that is not connected does not count, because its clock may have been corrected since. */
  get current(): OtherClocks {
    const nowMs = this.#context.clock.monotonicMs();
    const voters = this.#otherVoters;
    const known = voters.filter((id) => this.#offsetsMs.has(id) && this.#context.isReachable(id));
    return { timesMs: known.map((id) => nowMs + this.#offsetsMs.get(id)!), neededCount: Math.ceil(voters.length / 2) };
  }

  noteHello({ node, clockMs }: PeerHello): void {
    if (clockMs === undefined) this.#offsetsMs.delete(node);
    else this.#note(node, clockMs);
  }

  /** Asks the voters again, since a clock can be set at any time. Never rejects. */
  async refresh(): Promise<void> {
    const ask = async (id: NodeId): Promise<void> => {
      const answer = await this.#requests.ask(id, { type: 'clock' }, answerMs);
      if (isCount(answer)) this.#note(id, answer);
    };
    await Promise.all(this.#otherVoters.filter((id) => this.#context.isReachable(id)).map(ask));
  }

  get #otherVoters(): readonly NodeId[] {
    const { raft, options } = this.#context;
    return raft?.configuration.voters.filter((id) => id !== options.node) ?? [];
  }

  #note(member: NodeId, clockMs: number): void {
    this.#offsetsMs.set(member, clockMs - this.#context.clock.monotonicMs());
  }
}
