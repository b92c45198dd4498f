import type { MasterMessage, NodeMessage } from '@lockstep/core';
import type { Connection, NodeId, Timer } from '@lockstep/kernel';
import type { LeadershipState } from '@lockstep/raft-log';

import { Channel } from '../channel/channel.ts';
import { ChannelFrameWriter } from '../channel/channel-frame-writer.ts';
import { readMasterMessage, writeHello, writeNodeMessage } from '../channel/message-codec.ts';
import type { RunnerOptions } from '../runner/runner-options.ts';
import { LeaseWatch } from './lease-watch.ts';
import type { MasterWait } from '../explain/types.ts';

/**
 * Delay between attempts to reach a master that did not accept the channel because it is still being elected or has
 * just gone.
 */
const retryMs = 25;

export interface MasterConnectionHandlers {
  /** A connection to the master is open; the master is this node or another one. */
  onConnected(): void;
  /** The connection is lost. */
  onDisconnected(): void;
  /** Called once in each outage, after `masterWaitMs`. Clients should then connect to another node. */
  onOutageTimeout(): void;
  /** Receives a message from a master on another node. */
  onMessage(message: MasterMessage): void;
}

type MasterChannel = Channel<NodeMessage, MasterMessage>;

const codec = { write: writeNodeMessage, read: readMasterMessage };

/**
 * This node's connection to the current master. The connection is within the process if this node is the master.
 * Otherwise it is a channel that is dialled until it opens.
 */
export class MasterConnection {
  readonly #options: RunnerOptions;
  readonly #handlers: MasterConnectionHandlers;
  readonly #lease: LeaseWatch;
  #master: NodeId | null = null;
  #connection: MasterChannel | 'here' | null = null;
  /** Counts the attempts to connect, so that the results of earlier attempts can be ignored. */
  #attempt = 0;
  #retry: Timer | null = null;
  #closed = false;
  /** Monotonic time since which there is no connection. */
  #outageSinceMs = 0;
  #outageTimer: Timer | null = null;

  constructor(options: RunnerOptions, handlers: MasterConnectionHandlers) {
    this.#options = options;
    this.#handlers = handlers;
    this.#lease = new LeaseWatch(options.clock, options.leaseMs);
    this.#beginOutage();
  }

  /** How long there has been no connection; null while there is one. */
  get outage(): Omit<MasterWait, 'clients'> | null {
    if (this.isOpen) return null;
    const forMs = Math.round(this.#options.clock.monotonicMs() - this.#outageSinceMs);
    return { forMs, closedInMs: this.#outageTimer === null ? null : Math.max(0, this.#options.masterWaitMs - forMs) };
  }

  get isOpen(): boolean {
    return this.#connection !== null;
  }

  /** Whether this node is the master. */
  get isHere(): boolean {
    return this.#connection === 'here';
  }

  /** Returns true if a master may have given the messages of this node's clients to others. */
  mayHaveLostLease(): boolean {
    return this.#lease.mayHaveExpired() && this.#options.log().otherStateHolders.length > 0;
  }

  /** Reconnects, so that the master says which deliveries are still valid. */
  renewLease(): void {
    this.#options.logger.warn(
      'this node was suspended or has not heard from the master, so its lease may have expired: it holds back deliveries and attaches again',
    );
    this.reset();
  }

  leadershipChanged({ leading, leader }: Pick<LeadershipState, 'leading' | 'leader'>): void {
    const { node } = this.#options;
    const master = leading ? node : leader === node ? null : leader;
    if (master === this.#master || this.#closed) return;
    this.#disconnect();
    this.#master = master;
    if (master === node) this.#connect('here');
    else if (master !== null) void this.#dial(master);
  }

  /** Sends messages to a master on another node, with the next `flush`. */
  send(messages: readonly NodeMessage[]): void {
    const connection = this.#connection;
    if (connection instanceof Channel) for (const message of messages) connection.send(message);
  }

  flush(): void {
    if (this.#connection instanceof Channel) this.#connection.flush();
  }

  /** Reconnects, because a message of either side did not fit the earlier ones. */
  reset(): void {
    const master = this.#master;
    this.#disconnect();
    if (master === null || this.#closed) return;
    this.#master = master;
    this.#scheduleRetry(master);
  }

  close(): void {
    this.#closed = true;
    this.#disconnect();
    this.#outageTimer?.cancel();
  }

  #connect(connection: MasterChannel | 'here'): void {
    this.#connection = connection;
    this.#outageTimer?.cancel();
    this.#lease.start();
    this.#handlers.onConnected();
  }

  #beginOutage(): void {
    const { clock, masterWaitMs } = this.#options;
    this.#outageSinceMs = clock.monotonicMs();
    this.#outageTimer = clock.setTimer(masterWaitMs, () => {
      this.#outageTimer = null;
      this.#handlers.onOutageTimeout();
    });
  }

  #disconnect(): void {
    this.#attempt++;
    this.#retry?.cancel();
    this.#master = null;
    const connection = this.#connection;
    if (connection === null) return;
    this.#connection = null;
    this.#lease.stop();
    if (connection !== 'here') connection.close();
    this.#beginOutage();
    this.#handlers.onDisconnected();
  }

  async #dial(master: NodeId): Promise<void> {
    this.#attempt++;
    const attempt = this.#attempt;
    // The dial is rejected if that node does not lead or can't be reached.
    const dial = async (): Promise<Connection> => this.#options.log().dialChannel(master);
    const connection = await dial().catch(() => null);
    if (attempt !== this.#attempt) connection?.destroy();
    else if (connection === null) this.#scheduleRetry(master);
    else this.#open(connection, master);
  }

  #scheduleRetry(master: NodeId): void {
    const { node, clock } = this.#options;
    this.#retry = clock.setTimer(retryMs, () => {
      if (master === node) this.#connect('here');
      else void this.#dial(master);
    });
  }

  #open(connection: Connection, master: NodeId): void {
    const { node, run, clock, channelLimits: limits, logger } = this.#options;
    const hello = new ChannelFrameWriter();
    writeHello(hello, { node, run });
    const channel: MasterChannel = new Channel(
      { connection, clock },
      codec,
      limits,
      {
        onMessage: (message) => {
          this.#lease.noteMessage(message.type === 'attached');
          this.#handlers.onMessage(message);
          return true;
        },
        onClose: (reason) => {
          if (reason !== null) logger.warn(`closed the channel to node ${master}: ${reason}`, { master });
          if (this.#connection === channel) this.reset();
        },
      },
      hello,
    );
    this.#connect(channel);
  }
}
