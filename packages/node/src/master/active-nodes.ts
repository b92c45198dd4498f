import type { MasterMessage } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';

/**
 * The nodes with which the master has exchanged messages lately. Their clients may wait for a commit, so they learn of
 * each one at once. The others hear of it with the next entries or heartbeat, which saves a message per commit.
 */
export class ActiveNodes {
  readonly #changed: (nodes: ReadonlySet<NodeId>) => void;
  /** Active since the last or the last but one call of `expire`. */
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

  /** The time goes to all nodes each second, so it does not show that a node has clients. */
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
