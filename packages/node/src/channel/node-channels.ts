import { storedFormats } from '@lockstep/core';
import type { MasterMessage, NodeMessage } from '@lockstep/core';
import type { Clock, Connection, Logger, NodeId } from '@lockstep/kernel';

import { Channel } from './channel.ts';
import type { ChannelLimits } from './channel.ts';
import { readNodeMessage, writeMasterMessage } from './message-codec.ts';
import type { ChannelHello } from './message-codec.ts';

export interface NodeChannelsPorts {
  readonly clock: Pick<Clock, 'atNextTurn'>;
  readonly logger: Logger;
  readonly limits: ChannelLimits;
  /**
   * Topic messages that arrive together come in one call, so that the master can store them together. Returns false if a
   * message does not fit the earlier ones; its channel is then closed.
   */
  onMessages(node: NodeId, messages: readonly NodeMessage[]): boolean;
  /** The node's channel has opened or closed. */
  onChange(node: NodeId, isOpen: boolean): void;
}

type NodeChannel = Channel<MasterMessage, NodeMessage | ChannelHello>;

const codec = { write: writeMasterMessage, read: readNodeMessage };

/** The master's ends of the channels that the other nodes have opened. Each node has one channel, the newest. */
export class NodeChannels {
  readonly #ports: NodeChannelsPorts;
  /** Channels whose node has sent its hello. */
  readonly #open = new Map<NodeId, NodeChannel>();
  readonly #unidentified = new Set<NodeChannel>();

  constructor(ports: NodeChannelsPorts) {
    this.#ports = ports;
  }

  get nodes(): ReadonlySet<NodeId> {
    return new Set(this.#open.keys());
  }

  /** `from` has been authenticated. */
  accept(connection: Connection, from: NodeId): void {
    const { clock, limits } = this.#ports;
    // The topic messages that have just arrived. If the channel closes first, the node sends them again.
    let run: NodeMessage[] = [];
    const passRun = (): boolean => {
      const messages = run;
      if (messages.length === 0) return true;
      run = [];
      return this.#open.get(from) === channel && this.#ports.onMessages(from, messages);
    };
    const channel: NodeChannel = new Channel({ connection, clock }, codec, limits, {
      onMessage: (message) => {
        if (message.type !== 'publish') return passRun() && this.#handleMessage(channel, from, message);
        run.push(message);
        return true;
      },
      onPause: passRun,
      onClose: (reason) => this.#handleClose(channel, from, reason),
    });
    this.#unidentified.add(channel);
  }

  /** Sends the messages with the next `flush`. Discards them if the node has no channel. */
  send(node: NodeId, messages: readonly MasterMessage[]): void {
    const channel = this.#open.get(node);
    if (channel !== undefined) for (const message of messages) channel.send(message);
  }

  flush(): void {
    for (const channel of this.#open.values()) channel.flush();
  }

  /** Closes the node's channel and notifies the ports. */
  drop(node: NodeId, reason: string): void {
    const channel = this.#open.get(node);
    channel?.close();
    if (channel !== undefined) this.#handleClose(channel, node, reason);
  }

  /** Closes all channels without notifying the ports. */
  closeAll(): void {
    for (const channel of [...this.#open.values(), ...this.#unidentified]) channel.close();
    this.#open.clear();
    this.#unidentified.clear();
  }

  #handleMessage(channel: NodeChannel, from: NodeId, message: NodeMessage | ChannelHello): boolean {
    if (message.type !== 'hello') {
      return (
        this.#open.get(from) === channel && this.#isSupported(from, message) && this.#ports.onMessages(from, [message])
      );
    }
    if (!this.#unidentified.delete(channel) || message.node !== from) return false;
    const previous = this.#open.get(from);
    if (previous !== undefined) {
      previous.close();
      this.#ports.onChange(from, false);
    }
    this.#open.set(from, channel);
    this.#ports.onChange(from, true);
    return true;
  }

  /**
   * Returns false for commands of a newer version. This node could not apply them, so it must not write them to the
   * log.
   */
  #isSupported(from: NodeId, message: NodeMessage): boolean {
    if (message.type !== 'propose' && message.type !== 'commit') return true;
    for (const command of message.commands) {
      const unknown = storedFormats.unknownInCommand(command);
      if (unknown === null) continue;
      const text = `node ${from} sent ${unknown}: this node needs a newer program, and has stored nothing`;
      this.#ports.logger.warn(text, { from });
      return false;
    }
    return true;
  }

  #handleClose(channel: NodeChannel, from: NodeId, reason: string | null): void {
    if (reason !== null) this.#ports.logger.warn(`closed the channel of node ${from}: ${reason}`, { from });
    this.#unidentified.delete(channel);
    if (this.#open.get(from) !== channel) return;
    this.#open.delete(from);
    this.#ports.onChange(from, false);
  }
}
