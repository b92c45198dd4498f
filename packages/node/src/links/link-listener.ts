import { defaultHost, encodeText } from '@lockstep/kernel';
import type { Access, Broker } from '@lockstep/core';
import type { Connection, NodeId, ConnectionHandlers } from '@lockstep/kernel';
import type { ReplicatedLog } from '@lockstep/raft-log';
import type { IncomingLink } from '@lockstep/stomp-server';

import type { BrokerNodeOptions } from '../assembly/node-options.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import type { QueueWork } from '../admin/queue-work.ts';
import type { BrokerRunner } from '../runner/broker-runner.ts';
import type { AppliedSettings } from '../settings/applied-settings.ts';
import type { NodeLinks } from './node-links.ts';

const heartBeat = encodeText('\n');

/** The parts of a node that its links use. */
export interface LinkedNode {
  readonly options: BrokerNodeOptions;
  /** The log that the nodes share. It also opens connections to other nodes (`dialChannel`). */
  readonly log: ReplicatedLog;
  readonly broker: Broker;
  /** Sends requests to other nodes, and answers theirs. */
  readonly requests: NodeRequests;
  /** Runs the broker's work at the end of a turn of the event loop. */
  readonly runner: BrokerRunner;
  /** Writes an operator's command to the log, and waits until it is applied. */
  readonly work: Pick<QueueWork, 'proposeAndWait'>;
  readonly appliedSettings: Pick<AppliedSettings, 'current'>;
  /** The master as this node knows it; null: none. */
  readonly master: () => NodeId | null;
}

/**
 * Returns why a link that another broker has opened cannot go on with these permissions; null: it can. `revoked`: why
 * the user must be disconnected altogether.
 */
export function findLinkRefusal({ revoked, mayLink }: Access): string | null {
  return revoked ?? (mayLink ? null : 'its user may no longer act as a link');
}

/**
 * Accepts links that other brokers open. They may connect to any node; a slave relays their connections to the master.
 *
 * A broker is a cluster of nodes. Only one of them, the *master*, runs the links, and the others are *slaves*. An
 * `IncomingLink` has logged in. It has the name that the other broker gives it (`link`), its user's permissions and
 * virtual host (`access`), and a `connection` that delivers nothing until somebody calls `start`.
 */
export class LinkListener {
  readonly #node: LinkedNode;
  readonly #links: NodeLinks;
  /** The open connections, whether this node serves or relays them. */
  readonly #incoming = new Set<IncomingLink>();
  /** The master to which each relayed link leads. A link has no entry before its relay has begun. */
  readonly #relayedTo = new WeakMap<IncomingLink, NodeId>();

  constructor(node: LinkedNode, links: NodeLinks) {
    this.#node = node;
    this.#links = links;
    node.options.access?.onChange(() => this.#recheckAccess());
  }

  /** The links that are connected to this node. */
  get incoming(): readonly IncomingLink[] {
    return [...this.#incoming];
  }

  accept(incoming: IncomingLink): void {
    this.#incoming.add(incoming);
    incoming.onClosed = () => this.#incoming.delete(incoming);
    if (this.#node.broker.isMaster) this.#links.accept(incoming.connection, incoming.access.host);
    else void this.#relayToMaster(incoming);
  }

  /**
   * Ends the relays to a former master, so that the other brokers reconnect. Call it when the master may have changed.
   * A master that has gone silent closes no connection, so a relayed link would otherwise last until its heart-beats
   * time out.
   */
  followMaster(): void {
    const master = this.#node.master();
    // While no master is known, the relays stay: the same node may still be the master.
    if (master === null) return;
    for (const incoming of this.#incoming) {
      const relayedTo = this.#relayedTo.get(incoming);
      if (relayedTo !== undefined && relayedTo !== master) incoming.connection.destroy();
    }
  }

  /** Disconnects links whose users have lost the permission to act as a link. */
  #recheckAccess(): void {
    for (const incoming of this.#incoming) {
      const reason = findLinkRefusal(incoming.access);
      if (reason === null) continue;
      this.#incoming.delete(incoming);
      this.#node.options.log.info(`link ${incoming.link}: disconnected, because its user may no longer act as a link`, {
        link: incoming.link,
        reason,
      });
      incoming.connection.destroy();
    }
  }

  async #relayToMaster(incoming: IncomingLink): Promise<void> {
    const { link, connection, access } = incoming;
    const { host = defaultHost } = access;
    const { master, log, options } = this.#node;
    const masterId = master();
    try {
      if (masterId === null) throw new Error('no master is known');
      // On a `host-link` channel, the master expects a first frame that names the virtual host.
      const channel = await log.dialChannel(masterId, host === defaultHost ? 'link' : 'host-link');
      relayConnections(connection, channel, host);
      this.#relayedTo.set(incoming, masterId);
      // The master may have changed while the channel was opened.
      this.followMaster();
    } catch (error) {
      // The other broker will reconnect, perhaps to another node.
      options.log.info(`link ${link}: can't reach the master`, { link, reason: (error as Error).message });
      connection.start({ data() {}, drain() {}, end() {}, close() {} });
      connection.destroy();
    }
  }
}

/**
 * Relays bytes in both directions until either connection closes. A slave does so for brokers that connect to it,
 * because the links run on the master. `write` returns false if the receiving connection's buffer is full. The other
 * one then pauses until `drain`.
 */
function relayConnections(incoming: Connection, master: Connection, host: string): void {
  // Returns the handlers for the events of `source`.
  const relayTo = (target: Connection, source: Connection): ConnectionHandlers => ({
    data: (chunk) => {
      if (!target.write(chunk)) source.pause();
    },
    // The write buffer of `source` is empty again. The opposite direction has paused `target` because of that buffer.
    drain: () => target.resume(),
    end: () => target.end(),
    close: () => target.destroy(),
  });
  master.start(relayTo(incoming, master));
  // The master has not seen the CONNECT frame, so the first frame tells it the link's virtual host.
  if (host !== defaultHost) master.write(encodeText(`SEND\n\n${host}\0`));
  // `receiving` reports a part of a long WebSocket message. Nothing is relayed until the message is complete, so
  // heart-beats tell the master that the link is alive. They can't land inside a frame, because a link puts only whole
  // frames into its WebSocket messages.
  incoming.start({ ...relayTo(master, incoming), receiving: () => void master.write(heartBeat) });
}
