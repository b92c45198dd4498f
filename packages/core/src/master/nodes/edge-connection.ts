import { Fifo } from '../../model/fifo.ts';
import { copyBytes, copyMessage } from '../../model/copy-bytes.ts';
import type { MasterMessage, NodeMessage } from '../../protocol/messages.ts';
import type { AttachedNode } from './attached-node.ts';

/** A node's connection to the mastership: received messages that have to wait, and messages to the node. */
export class EdgeConnection {
  readonly node: string;
  /** The state of the epoch with which the node last attached, until its lease expires. */
  lastAttachedNode: AttachedNode | null = null;
  /** The node sent an invalid message: nothing more is accepted until its channel has been closed. */
  isBroken = false;
  /** The last topic message that the node has confirmed or gets from the log: see `TopicDistribution`. */
  confirmed = 0;
  /** Messages that can't be processed yet, in order. */
  readonly waiting: Fifo<NodeMessage> = new Fifo();
  #messages: MasterMessage[] = [];
  /** The number of subscriptions of the node's clients, by topic or queue pattern. */
  readonly topics: Map<string, number> = new Map();
  /** See `TopicInterest.selectors`. */
  readonly patternSelectors: Map<string, readonly string[]> = new Map();
  /**
   * The topics to which the node's clients were subscribed when the node detached. Other brokers keep sending the
   * messages of these topics until the node's lease expires.
   */
  readonly formerTopics: Set<string> = new Set();

  constructor(node: string) {
    this.node = node;
  }

  get attachedNode(): AttachedNode | null {
    return this.lastAttachedNode?.isAttached === true ? this.lastAttachedNode : null;
  }

  /** Queues the message with a copy of its bytes. */
  queueMessage(message: NodeMessage): void {
    this.waiting.push(withOwnBytes(message));
  }

  send(message: MasterMessage): void {
    this.#messages.push(message);
  }

  /** Returns the messages to the node since the last call. */
  takeMessages(applied: number): MasterMessage[] {
    const messages = this.#messages;
    this.attachedNode?.collectMessages(applied, messages);
    if (messages.length > 0) this.#messages = [];
    return messages;
  }

  /** Handles a lost channel: messages in either direction are discarded. */
  disconnect(): void {
    this.lastAttachedNode?.detach();
    this.isBroken = false;
    this.#messages = [];
    while (this.waiting.shift() !== undefined);
    this.topics.clear();
    this.patternSelectors.clear();
  }
}

/** The connections of all nodes that have sent a message, by node. */
export class EdgeConnections extends Map<string, EdgeConnection> {
  /** Returns the node's connection, and creates it if necessary. */
  of(node: string): EdgeConnection {
    let connection = this.get(node);
    if (connection === undefined) this.set(node, (connection = new EdgeConnection(node)));
    return connection;
  }

  isAttached(node: string): boolean {
    return (this.get(node)?.attachedNode ?? null) !== null;
  }

  /** Returns the number of nodes that get the message. */
  sendToAttached(message: MasterMessage, except: string | null = null): number {
    const receivers = [...this.values()].filter(({ node, attachedNode }) => attachedNode !== null && node !== except);
    for (const connection of receivers) connection.send(message);
    return receivers.length;
  }
}

function withOwnBytes(message: NodeMessage): NodeMessage {
  if (message.type === 'publish') return { ...message, message: copyMessage(message.message) };
  if (message.type !== 'propose' && message.type !== 'commit') return message;
  return { ...message, commands: message.commands.map(copyBytes) };
}
