import type { NodeMessage } from '../../protocol/messages.ts';
import type { MasterContext } from '../master-context.ts';
import type { TopicReceiver } from '../topics/topic-receiver.ts';
import type { EdgeConnection } from './edge-connection.ts';
import type { NodeMessageHandler } from './node-message-handler.ts';
import type { ProposalAcceptance } from './sequence-proposals.ts';

/**
 * Passes the messages of each node to the `NodeMessageHandler`, in that node's order. If a message cannot be handled
 * yet, it waits in its `EdgeConnection` with all later ones of that node, and is tried again in each turn.
 */
export class NodeInbox {
  readonly #context: MasterContext;
  readonly #handler: NodeMessageHandler;
  readonly #receiver: TopicReceiver;
  /**
   * Invariant: these are the connections with waiting messages, in the order in which they are tried. For example, while
   * the log accepts only one proposal in each turn, two busy nodes take turns.
   */
  readonly #waiting = new Set<EdgeConnection>();

  constructor(context: MasterContext, handler: NodeMessageHandler, receiver: TopicReceiver) {
    this.#context = context;
    this.#handler = handler;
    this.#receiver = receiver;
  }

  /** False: this or an earlier message of the node was invalid. */
  receive(node: string, message: NodeMessage): boolean {
    const connection = this.#context.connections.of(node);
    if (connection.isBroken) return false;
    // An answer skips the line, because the node's waiting messages may be waiting for this very answer.
    const isAnswer = message.type === 'confirmed' || message.type === 'refusalsConfirmed';
    if (connection.waiting.size > 0 && !isAnswer) connection.queueMessage(message);
    else this.#processOrQueue(connection, message);
    return !connection.isBroken;
  }

  /**
   * If a run of topic messages begins at the index `from`, stores as many of them as possible together. Returns the
   * index of the next message for `receive`.
   */
  storeTopicRun(node: string, messages: readonly NodeMessage[], from: number): number {
    const isTopicAt = (at: number): boolean => at >= 0 && at < messages.length && messages[at]!.type === 'publish';
    // A run has at least two messages, and is tried only at its beginning. What is left of it takes the ordinary way.
    if (!isTopicAt(from) || !isTopicAt(from + 1) || isTopicAt(from - 1)) return from;
    const { attachedNode, waiting } = this.#context.connections.of(node);
    if (attachedNode === null || waiting.size > 0 || this.#context.copier.holdsBackMessages) return from;
    for (let at = from; ;) {
      const count = this.#receiver.storeTogether(attachedNode, messages, at);
      if (count === 0) return at;
      at += count;
    }
  }

  /** The node's channel is closed. Its waiting messages are dropped; it sends them again when it attaches. */
  handleDetached(connection: EdgeConnection): void {
    this.#handler.handleDetached(connection);
    connection.disconnect();
    this.#waiting.delete(connection);
  }

  get hasWork(): boolean {
    return this.#waiting.size > 0;
  }

  flush(): void {
    for (const connection of [...this.#waiting]) this.#processWaiting(connection);
  }

  /**
   * Processes the node's waiting messages. If one of them must wait again, the node goes behind the other waiting
   * nodes.
   */
  #processWaiting(connection: EdgeConnection): void {
    this.#waiting.delete(connection);
    for (let message = connection.waiting.peek(); message !== undefined; message = connection.waiting.peek()) {
      const result = this.#process(connection, message);
      if (result === 'later') return void this.#waiting.add(connection);
      connection.waiting.shift();
      if (result === 'invalid') return this.#disconnect(connection);
    }
  }

  #processOrQueue(connection: EdgeConnection, message: NodeMessage): void {
    const result = this.#process(connection, message);
    if (result === 'invalid') this.#disconnect(connection);
    else if (result === 'later') {
      connection.queueMessage(message);
      this.#waiting.add(connection);
      this.#context.scheduler.wake(this);
    }
  }

  #disconnect(connection: EdgeConnection): void {
    this.handleDetached(connection);
    connection.isBroken = true;
  }

  #process(connection: EdgeConnection, message: NodeMessage): ProposalAcceptance {
    // Nothing may enter the log before the entry with which this mastership starts.
    if (this.#context.starts.startPosition === null) return 'later';
    const { type } = message;
    // Earlier messages are still on their way into a stream, and new ones must not overtake them.
    if (this.#context.copier.holdsBackMessages && (type === 'propose' || type === 'commit' || type === 'publish'))
      return 'later';
    return this.#handler.handle(connection, message);
  }
}
