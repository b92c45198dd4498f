import type { MasterMessage } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';

/**
 * The nodes with which the master has exchanged messages lately. Their clients may wait for a commit, so these nodes
 * learn of each commit at once. The other nodes hear of a commit with the next entries or heartbeat, which saves a
 * message per commit.
 */
export class ActiveNodes {
  readonly #changed: (nodes: ReadonlySet<NodeId>) => void;
  /** The nodes that have been active since the last but one call of `expire`. */
  #nodes: ReadonlySet<NodeId> = new Set();
  readonly #sinceExpiry = new Set<NodeId>();

  /** `changed` is called with the new nodes. */
  constructor(changed: (nodes: ReadonlySet<NodeId>) => void) {
    this.#changed = changed;
  }

  add(node: NodeId): void {
    this.#sinceExpiry.add(node);
    if (!this.#nodes.has(node)) this.#replace(new Set(this.#nodes).add(node));
  }

  /**
   * Notes messages that the master has sent to a node. The message `time` does not count, because it goes to all nodes
   * each second, whether they have clients or not.
   */
  noteSent(node: NodeId, messages: readonly Pick<MasterMessage, 'type'>[]): void {
    if (messages.some(({ type }) => type !== 'time')) this.add(node);
  }

  /** Called periodically: removes the nodes that have exchanged nothing since the previous call. */
  expire(): void {
    if (this.#sinceExpiry.size < this.#nodes.size) this.#replace(new Set(this.#sinceExpiry));
    this.#sinceExpiry.clear();
  }

  clear(): void {
    this.#sinceExpiry.clear();
    this.#replace(new Set());
  }

  #replace(nodes: ReadonlySet<NodeId>): void {
    this.#nodes = nodes;
    this.#changed(nodes);
  }
}
