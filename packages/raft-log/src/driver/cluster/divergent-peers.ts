import type { NodeId } from '@lockstep/kernel';
import { DivergenceError, Majorities } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import { decodeHistory, earliestIndexOf, encodeHistory, findDivergence } from '../history.ts';
import type { Divergence, History } from '../history.ts';

/**
 * Compares this member's history with those that the others announce. Members whose histories contradict each other
 * ignore each other's messages, so that neither replaces the other's entries. This member stops if a contradicting
 * member serves as the leader, or if the members that do not contradict it are too few for a majority.
 */
export class DivergentPeers {
  readonly #context: DriverContext;
  readonly #announced = new Map<NodeId, History>();
  readonly #divergent = new Map<NodeId, Divergence>();

  constructor(context: DriverContext) {
    this.#context = context;
  }

  has(peer: NodeId): boolean {
    return this.#divergent.has(peer);
  }

  /** For `Announce.history`. */
  get announcement(): readonly number[] {
    const history = encodeHistory(this.#context.history);
    this.#context.elapse();
    return [this.#context.raft?.isServing === true ? 1 : 0, ...history];
  }

  /** `announcement` is empty if the peer's program sends none. */
  receive(peer: NodeId, announcement: readonly number[]): void {
    const [isServing = 0, ...history] = announcement;
    this.#announced.set(peer, decodeHistory(history));
    this.#compare(peer);
    this.#stopIfExcluded(isServing === 1 && this.has(peer));
  }

  /** For a node of another cluster, whose history says nothing about this one. */
  forget(peer: NodeId): void {
    this.#announced.delete(peer);
    this.#divergent.delete(peer);
  }

  /** Call it when a term begins in this member's history. */
  compareAll(): void {
    for (const peer of this.#announced.keys()) this.#compare(peer);
    this.#stopIfExcluded(false);
  }

  #compare(peer: NodeId): void {
    const divergence = findDivergence(this.#context.history, this.#announced.get(peer)!);
    if (divergence === null) {
      this.#divergent.delete(peer);
      return;
    }
    if (!this.has(peer)) this.#context.log.error(`node ${peer} is ignored: ${divergentPeerText}`);
    this.#divergent.set(peer, divergence);
  }

  #stopIfExcluded(isMasterDivergent: boolean): void {
    const configuration = this.#context.members.configuration;
    if (this.#divergent.size === 0 || configuration === null) return;
    if (!isMasterDivergent && new Majorities(configuration).agree((id) => !this.has(id))) return;
    this.#context.fail(
      new DivergenceError(
        [...this.#divergent.keys()],
        earliestIndexOf([...this.#divergent.values()]),
        isMasterDivergent,
      ),
    );
  }
}

export const divergentPeerText =
  "its committed entries contradict this node's, because a member was started with old data; the node that is outside the majority stops, and `lockstep restore` brings its messages back";
