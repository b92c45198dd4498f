import type { ForwardedMessage, RemoteBacklog } from '@lockstep/core';

import type { LinkDetails, LinkInput, LinkOptions } from '../link/link-host.ts';
import type { RefusedDestination } from '../link/refused-destinations.ts';
import type { LinkMessage } from '../link/messages.ts';
import type { ReplayDelay } from '../routing/message-router.ts';

/*
 * All links of a logical broker, as their host on the master's node uses them. The host only makes connections:
 *
 *   const port = broker.master?.links;        // core's side; null unless this node is a master that can write
 *   // Once per mastership, which `broker.mastershipNumber` identifies:
 *   const links = new MasterLinks(port, options, host);
 *   // For each configured link, also while running; and for each broker that connects, before `connected`:
 *   links.add({ name: 'north', connects: true, … });
 *   links.add({ name: 'remote-broker/south', connects: false, … });
 *   links.notify('north', { type: 'connected' });   // and `received`, `disconnected`, `pause`, `resume`
 *   // In each turn of the event loop, and when `links.nextTurnInMs` has passed:
 *   broker.flush(…); links.processTurn();
 *   links.close();                            // at the end of the mastership; the host closes the connections
 *
 * A link's name is unique in its broker and survives a fail-over, since messages are bound to it. A link that another
 * broker opens is called `<its broker id>/<its name for the link>` here, because many brokers may use the same name,
 * such as "hub".
 */

/**
 * The connections of the links, which the node provides. It is called during `notify` and `processTurn`, and must not
 * call back before it returns.
 */
export interface ConnectionHost {
  /** The host reports `connected` or `disconnected` in a later turn. */
  connect(link: string): void;
  /**
   * Sends on the link's connection, in the order of the calls. The message's bytes are views into a log record: they
   * stay valid while referenced, and must not be changed.
   */
  send(link: string, message: LinkMessage<ForwardedMessage>): void;
  /**
   * Sends an ERROR with the reason and ends the connection. The host reports nothing more about it, not even its end.
   */
  close(link: string, reason: string): void;
}

export interface BrokerLinksOptions {
  /** The greatest number of hops between a broker and a consumer that its messages may go to. */
  readonly networkTtl: number;
  readonly replayDelay: ReplayDelay;
  /**
   * How long a topic's messages are kept for a subscriber that can't be reached. Durable subscriptions have no such
   * limit.
   */
  readonly holdMs: number;
}

export interface BrokerLink extends Omit<LinkOptions, 'self'> {
  /**
   * Clients of this broker have priority, and the link gets what exceeds their capacity. Otherwise both are served
   * alike.
   */
  readonly preferLocal: boolean;
}

/** Another broker with demand for a queue, and how many messages it can take now over the shortest route. */
export interface RemoteCapacity {
  readonly link: string;
  readonly broker: string;
  readonly room: number;
  /** The link takes the queue's messages without demand. */
  readonly isStatic: boolean;
  /**
   * Milliseconds until the link sends messages of the queue again, because that broker has refused some; null: it has
   * not.
   */
  readonly refusedForMs: number | null;
}

/** A destination whose messages a linked broker refuses. */
export interface LinkRefusal extends RefusedDestination {
  readonly link: string;
  readonly broker: string;
}

/** Another broker that had demand for a queue. */
export interface LostDemand {
  /** The link over which its demand was announced. */
  readonly link: string;
  readonly broker: string;
  /** Brokers between that link and the broker. */
  readonly over: readonly string[];
}

export interface BrokerLinks {
  /** Adds a link, or replaces one that has new options. */
  add(link: BrokerLink): void;
  /**
   * Removes a link and closes its connection. Messages bound to it wait for a link of that name, or for `release`.
   * `reason`: what the remote broker is told.
   */
  remove(link: string, reason: string): void;
  /** Reports an event of the link's connection, or an operator's command. */
  notify(link: string, input: LinkInput<ForwardedMessage>): void;
  /** Does all work that is due. */
  processTurn(): void;
  /**
   * Milliseconds until `flush` of the broker and `processTurn` are due even if nothing happens; 0: at once; Infinity:
   * never.
   */
  readonly nextTurnInMs: number;
  readonly details: readonly LinkDetails[];
  /** Other brokers with demand for that queue. For operators; also below. */
  remoteDemand(queue: string): readonly RemoteCapacity[];
  /** Other brokers that had demand in this mastership, and have withdrawn it or can't be reached. */
  lostDemand(queue: string): readonly LostDemand[];
  /** Messages that wait here because a linked broker refuses them. For operators. */
  readonly refusals: readonly LinkRefusal[];
  /** What this broker keeps for others that can't be reached. For operators. */
  readonly awayBacklogs: readonly RemoteBacklog[];
  /**
   * Deletes what is kept for a broker that never returns, and ends its subscriptions. Returns false if the log accepts
   * no proposals now.
   */
  discardBacklog(broker: string): boolean;
  /**
   * Takes back the messages bound to the link, for a remote broker that never returns. They may be delivered twice.
   * Forgets the link if another broker opens it, until it connects again. Returns false if the log accepts no proposals
   * now.
   */
  release(link: string): boolean;
  close(): void;
}
