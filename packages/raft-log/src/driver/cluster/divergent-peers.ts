import type { Logger, NodeId } from '@lockstep/kernel';
import { DivergenceError, Majorities } from '../../node/index.ts';
import type { Configuration } from '../../node/index.ts';
import { decodeStarts, encodeStarts, findDivergence } from '../history.ts';
import type { Divergence, History } from '../history.ts';

export interface DivergentPeersPorts {
  readonly log: Logger;
  /** This member's history, which grows. */
  readonly history: History;
  /** The configuration in use; null: there is none yet. */
  readonly configuration: () => Configuration | null;
  /** See `RaftNode.isServing`. */
  readonly isServing: () => boolean;
  readonly failed: (error: DivergenceError) => void;
}

/**
 * Compares this member's history with those that the others announce. Members whose histories contradict each other
 * ignore each other's messages, so that neither replaces the other's entries. A member stops when the others go on
 * without it, or when too few are left for a majority.
 */
export class DivergentPeers {
  readonly #ports: DivergentPeersPorts;
  readonly #announced = new Map<NodeId, History>();
  readonly #divergent = new Map<NodeId, Divergence>();

  constructor(ports: DivergentPeersPorts) {
    this.#ports = ports;
  }

  has(peer: NodeId): boolean {
    return this.#divergent.has(peer);
  }

  /** For `Announce.history`. */
  get announcement(): readonly number[] {
    const { last, starts } = this.#ports.history;
    return [this.#ports.isServing() ? 1 : 0, last.index, last.term, ...encodeStarts(starts)];
  }

  /** `announcement` is empty if the peer's program sends none. */
  receive(peer: NodeId, announcement: readonly number[]): void {
    const [isServing = 0, index = 0, term = 0, ...starts] = announcement;
    this.#announced.set(peer, { last: { index, term }, starts: decodeStarts(starts) });
    this.#compare(peer);
    this.#stopIfExcluded(isServing === 1 && this.has(peer));
  }

  /** Call it when a term begins in this member's history. */
  compareAll(): void {
    for (const peer of this.#announced.keys()) this.#compare(peer);
    this.#stopIfExcluded(false);
  }

  #compare(peer: NodeId): void {
    const divergence = findDivergence(this.#ports.history, this.#announced.get(peer)!);
    if (divergence === null) {
      this.#divergent.delete(peer);
      return;
    }
    if (!this.has(peer)) this.#ports.log.error(`node ${peer} is ignored: ${divergentPeerText}`);
    this.#divergent.set(peer, divergence);
  }

  #stopIfExcluded(isMasterDivergent: boolean): void {
    const configuration = this.#ports.configuration();
    if (this.#divergent.size === 0 || configuration === null) return;
    if (!isMasterDivergent && new Majorities(configuration).agree((id) => !this.has(id))) return;
    const known = [...this.#divergent.values()].map(({ fromIndex }) => fromIndex).filter((index) => index !== null);
    this.#ports.failed(new DivergenceError([...this.#divergent.keys()], known.length > 0 ? Math.min(...known) : null));
  }
}

export const divergentPeerText =
  "its committed entries contradict this node's, because a member was started with old data; the node that is outside the majority stops, and its log says how to save its messages";
