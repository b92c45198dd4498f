import type { ForwardedMessage } from '@lockstep/core';
import type { Random } from '@lockstep/kernel';

import type { RefusedLane } from './protocol/held-lanes.ts';
import type { LinkOptions } from './protocol/link-types.ts';
import type { LinkMessage } from './protocol/messages.ts';
import type { ReplayDelay } from './routing/message-router.ts';

/*
 * The types between `MasterLinks`, which runs all links of a broker, and its caller: the connections that the caller
 * provides, the options, and the reports for operators. A *link* carries messages to and from one other broker. A
 * *logical broker* is a cluster of nodes, and a *mastership* is the time in which one of them is its master.
 *
 * The caller runs on the master's node, and only makes connections:
 *
 *   const local = broker.master?.links;        // null unless this node is a master that can write
 *   // Until it succeeds, once per mastership:
 *   const links = MasterLinks.open(local, options, host);
 *   // For each configured link, also while running; and for each broker that connects, before `connected`:
 *   links.add({ name: 'north', connects: true, … });
 *   links.add({ name: 'remote-broker/south', connects: false, … });
 *   links.notify('north', { type: 'connected' });   // and `received`, `disconnected`, `pause`, `resume`
 *   // In each turn of the event loop, and when `links.nextTurnInMs` has passed:
 *   broker.flush(…); links.processTurn();
 *   // At the end of the mastership, or to open new links with a new `LocalBroker`; the caller closes the connections:
 *   links.close();
 *
 * A link's name is unique in its broker and survives a fail-over, since the log records under it the messages that wait
 * for the remote broker's confirmation. A link that another broker opens is called
 * `<its broker id>/<its name for the link>` here, because many brokers may use the same name, such as "hub".
 */

/**
 * The connections of the links, which the node provides. It is called during `notify` and `processTurn`, and must not
 * call back before it returns.
 */
export interface ConnectionPort {
  /** The caller reports `connected` or `disconnected` in a later turn. */
  connect(link: string): void;
  /**
   * Sends on the link's connection, in the order of the calls. The message's bytes are views into a log record: they
   * stay valid while referenced, and must not be changed.
   */
  send(link: string, message: LinkMessage<ForwardedMessage>): void;
  /** The bytes that were given to `send`, and are still in this process. */
  countUnsentBytes(link: string): number;
  /**
   * Sends an ERROR with the reason and ends the connection. The caller reports nothing more about it, not even its end.
   */
  close(link: string, reason: string): void;
}

export interface BrokerLinksOptions {
  /** The greatest number of hops between a broker and a consumer that its messages may go to. */
  readonly networkTtl: number;
  /** How long a message waits here before it returns to a broker that it has passed. */
  readonly replayDelay: ReplayDelay;
  /**
   * How long a topic's messages are kept for a subscriber that can't be reached. Durable subscriptions have no such
   * limit.
   */
  readonly holdMs: number;
}

export interface MasterLinksOptions extends BrokerLinksOptions {
  /** This logical broker's id. */
  readonly broker: string;
  readonly random: Random;
  /** Maximum memory for the *demand* of other brokers: their announcements of the destinations that they want. */
  readonly demandBytesMax: number;
  /**
   * Limits how often the links of one virtual host raise this broker's *incarnation*, the number by which other brokers
   * tell its present data from data that it has lost. `renew` proposes that. `pace` calls it unless the host has to
   * wait, and returns true only if it has called `renew` and `renew` has returned true.
   */
  readonly renewals: { pace(host: string, renew: () => boolean): boolean };
  /**
   * Returns a copy of the header block with a mark that keeps the message from the subscribers of `Q`.
   *
   * A queue can have a *qualified name* `A::Q`, as in Artemis, where the prefix `A` is called its *address*. The
   * subscribers of plain `Q` normally get the messages of `A::Q` too, so such a message could get around a link's
   * filter that stops `Q`. The link therefore calls this for each message that it receives for `A::Q` if its filter
   * stops `Q`. The marked message waits for a subscriber of `A::Q`.
   */
  readonly markWithheld: (headerBlock: Uint8Array) => Uint8Array;
}

/** The options of one link, for `MasterLinks.add`. */
export interface BrokerLink extends Omit<LinkOptions, 'self' | 'checksInvariants'> {
  /**
   * Clients of this broker have priority, and the link gets what exceeds their capacity. Otherwise both are served
   * alike.
   */
  readonly preferLocal: boolean;
  /** Only for a link to another product: whether it may subscribe to topics there. */
  readonly fetchesTopics?: boolean;
}

/**
 * Another broker with demand for a queue, and how many messages it can take now over the shortest *route*, the path by
 * which that demand has arrived.
 */
export interface RemoteCapacity {
  readonly link: string;
  readonly broker: string;
  /** The link's capacity for the queue, in messages. `explain` shows it to users under this name. */
  readonly room: number;
  /** The queue is paused at that broker. */
  readonly isPaused?: boolean;
  /** Its consumers take only the messages that match one of these. Absent or null: they take all. */
  readonly selectors?: readonly string[] | null;
  /** The link's settings name the queue, so the link takes its messages without demand. */
  readonly isStatic: boolean;
  /** The largest message that takes the link. Absent: there is no limit. */
  readonly messageBytesMax?: number;
  /**
   * Milliseconds until the link sends messages of the queue again, because that broker has refused some; null: it has
   * not.
   */
  readonly refusedForMs: number | null;
}

/** A *lane*, the messages of one destination on a link, that waits because the linked broker refuses them. */
export interface LinkRefusal extends RefusedLane {
  readonly link: string;
  readonly broker: string;
}

/** A link between two other brokers, in either direction. `from` is at most as many hops from this broker as `to`. */
export interface FurtherLink {
  readonly from: string;
  readonly to: string;
}

/** Another broker that had demand for a queue. */
export interface LostDemand {
  /** The link over which its demand was announced. */
  readonly link: string;
  readonly broker: string;
  /** Brokers between that link and the broker. */
  readonly over: readonly string[];
}
