import type { MasterWait } from '@lockstep/api';
import type { MasterMessage, NodeMessage } from '@lockstep/core';
import type { Connection, NodeId, Timer } from '@lockstep/kernel';
import type { LeadershipState } from '@lockstep/raft-log';

import { Channel } from '../channel/channel.ts';
import { ChannelFrameWriter } from '../channel/channel-frame-writer.ts';
import { readMasterMessage, writeHello, writeNodeMessage } from '../channel/message-codec.ts';
import type { RunnerOptions } from '../runner/runner-options.ts';
import { ChannelSilence } from './channel-silence.ts';
import { LeaseWatch } from './lease-watch.ts';

/**
 * Delay between attempts to reach a master that did not accept the channel because it is still being elected or has
 * just gone.
 */
const retryMs = 25;
/** The time that a node gets to open a new channel, before it reports the loss or gives up its clients. */
const reopenMs = 2000;

export interface MasterConnectionHandlers {
  /** A connection to the master is open; the master is this node or another one. */
  onConnected(): void;
  /** The connection is lost. */
  onDisconnected(): void;
  /** Called once in each outage, after `masterWaitMs`. Clients should then connect to another node. */
  onOutageTimeout(): void;
  /** Called periodically while a connection is open. */
  onCheck(): void;
  /** Receives a message from a master on another node. */
  onMessage(message: MasterMessage): void;
}

type MasterChannel = Channel<NodeMessage, MasterMessage>;

const codec = { write: writeNodeMessage, read: readMasterMessage };

/**
 * This node's connection to the current master. The connection is within the process if this node is the master.
 * Otherwise it is a channel that is dialled until it opens.
 *
 * A channel that falls silent is replaced. If no new one works, the master still has the old one, and still hears this
 * node through the log. The node then reports the loss, so that its lease begins.
 */
export class MasterConnection {
  /** The master that the log knows, if the channel to it has died or cannot be opened; otherwise null. */
  unreachedMaster: NodeId | null = null;
  readonly #options: RunnerOptions;
  readonly #handlers: MasterConnectionHandlers;
  readonly #lease: LeaseWatch;
  readonly #silence = new ChannelSilence();
  #master: NodeId | null = null;
  #connection: MasterChannel | 'here' | null = null;
  /** Counts the attempts to connect, so that the results of earlier attempts can be ignored. */
  #attempt = 0;
  #retry: Timer | null = null;
  #closed = false;
  /** Monotonic time since which there is no working connection; null: there is one. */
  #outageSinceMs: number | null = null;
  /** Monotonic time from which a failed attempt to connect is reported to the master. */
  #reportAtMs = 0;
  #outageTimer: Timer | null = null;

  constructor(options: RunnerOptions, handlers: MasterConnectionHandlers) {
    this.#options = options;
    this.#handlers = handlers;
    this.#lease = new LeaseWatch(options.clock, options.leaseMs, (intervalMs) => this.#check(intervalMs));
    this.#beginOutage();
  }

  /** How long there has been no working connection; null while there is one. */
  get outage(): Omit<MasterWait, 'clients'> | null {
    if (this.#outageSinceMs === null) return null;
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
    this.unreachedMaster = null;
    this.#silence.deadChannels = 0;
    this.#reportAtMs = this.#options.clock.monotonicMs() + reopenMs;
    if (master === node) this.#connect('here');
    else if (master !== null) void this.#dial(master);
  }

  /** Sends messages to a master on another node, with the next `flush`. */
  send(messages: readonly NodeMessage[]): void {
    const connection = this.#connection;
    if (!(connection instanceof Channel)) return;
    for (const message of messages) {
      if (message.type === 'attach') this.#silence.expectsMessages = true;
      else if (message.type === 'open') this.#silence.expectsMessages = false;
      connection.send(message);
    }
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
    this.#silence.restart();
    // After a dead channel, only a message from the master proves that the new one works.
    if (this.#silence.deadChannels === 0) this.#endOutage();
    this.#lease.start();
    this.#handlers.onConnected();
  }

  #check(intervalMs: number): void {
    this.#handlers.onCheck();
    const { log, logger, masterWaitMs } = this.#options;
    const channel = this.#connection;
    // If the log does not hear the master either, the channel is not to blame, and an election decides.
    if (!(channel instanceof Channel) || log().raft?.isInContact !== true) return;
    if (!this.#silence.check(channel.receivedBytes, intervalMs)) return;
    const { silentMs } = this.#silence;
    const master = this.#master!;
    logger.warn(`the channel to node ${master} is silent, although that node runs: opening a new one`, { silentMs });
    this.unreachedMaster = master;
    this.#beginOutage(Math.max(0, Math.min(silentMs, masterWaitMs - reopenMs)));
    this.#reportIfDue(master);
    this.reset();
  }

  #reportIfDue(master: NodeId): void {
    const { clock, reportLostChannel } = this.#options;
    if (clock.monotonicMs() < this.#reportAtMs) return;
    this.#reportAtMs = clock.monotonicMs() + reopenMs;
    this.unreachedMaster = master;
    reportLostChannel(master);
  }

  #endOutage(): void {
    this.#outageSinceMs = this.unreachedMaster = null;
    this.#silence.deadChannels = 0;
    this.#outageTimer?.cancel();
  }

  /** Has no effect during an outage. `pastMs`: how long ago the outage began. */
  #beginOutage(pastMs = 0): void {
    if (this.#outageSinceMs !== null) return;
    const { clock, masterWaitMs } = this.#options;
    this.#outageSinceMs = clock.monotonicMs() - pastMs;
    this.#reportAtMs = clock.monotonicMs() + reopenMs;
    this.#outageTimer = clock.setTimer(masterWaitMs - pastMs, () => {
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
    else if (connection !== null) this.#open(connection, master);
    else {
      this.#reportIfDue(master);
      this.#scheduleRetry(master);
    }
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
          if (this.#outageSinceMs !== null) this.#endOutage();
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
