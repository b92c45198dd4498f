import { memoryBytesOf } from '../state/limits/costs.ts';
import type { Publication } from '../protocol/messages.ts';
import type { EdgeConnection } from '../master/nodes/edge-connection.ts';

/**
 * How long messages are kept for a node, milliseconds. A node that attaches later has usually closed its client
 * connections.
 */
const keptMs = 30_000;

export interface EarlyPublicationsOptions {
  readonly monotonicMs: () => number;
  readonly topicBacklogBytesMax: number;
}

/**
 * Keeps topic messages that a master forwards while nodes are not attached: after its start, and when the connection
 * to a node is lost. These nodes have subscribers that were connected all the time; they receive these messages in
 * order when they attach. A node ignores messages that it has received before. Only used below feature level 3, where
 * the log can't supply topic messages.
 */
export class EarlyPublications {
  readonly #options: EarlyPublicationsOptions;
  /** Nodes that have yet to attach, each with the time until which messages are kept for it. */
  readonly #absent = new Map<string, number>();
  #messages: Publication[] = [];
  #bytes = 0;

  /** `nodes`: all nodes that may have clients. */
  constructor(nodes: Iterable<string>, options: EarlyPublicationsOptions) {
    this.#options = options;
    for (const node of nodes) this.expect(node);
  }

  /** Keeps messages for the node until it attaches. */
  expect(node: string): void {
    if (!this.#absent.has(node)) this.#absent.set(node, this.#options.monotonicMs() + keptMs);
  }

  /** A node that has yet to attach may have subscribers. */
  get isKeeping(): boolean {
    if (this.#absent.size === 0) return false;
    const nowMs = this.#options.monotonicMs();
    for (const [node, untilMs] of this.#absent) if (nowMs >= untilMs) this.#absent.delete(node);
    if (this.#absent.size === 0) this.#discard();
    return this.#absent.size > 0;
  }

  /**
   * The message's bytes must not change afterwards. If the messages exceed the memory limit, all of them are discarded.
   */
  keep(publication: Publication): void {
    this.#messages.push(publication);
    this.#bytes += memoryBytesOf(publication.message);
    if (this.#bytes > this.#options.topicBacklogBytesMax) this.#discard();
  }

  /**
   * Sends the kept messages to a node that has attached with its subscriptions. `wants`: whether these subscriptions
   * cover the destination.
   */
  sendKept(connection: EdgeConnection, wants: (destination: string) => boolean): void {
    if (!this.#absent.delete(connection.node)) return;
    for (const publication of this.#messages) if (wants(publication.destination)) connection.send(publication);
    if (this.#absent.size === 0) this.#discard();
  }

  #discard(): void {
    this.#absent.clear();
    this.#messages = [];
    this.#bytes = 0;
  }
}
