/*
 * What a `Link` is given: its options, the state that it reads, and its inputs.
 *
 * The receiving broker *announces* its *demand*, the destinations that it wants. The sender *binds* a message to the
 * link: it logs it with the next number of the link's *series*, and keeps it until the receiver confirms that number. A
 * *lane* is the messages of one destination, which wait together after a refusal. A broker's *incarnation* is a number
 * that rises when it loses data.
 */
import type { LinkedBroker, LinkFilter } from '@lockstep/core';

import type { DemandAnnouncement } from '../demand/demand-route.ts';
import type { ReceivingStore } from './incoming-messages.ts';
import type { ReceiverCapacity } from './link-credit.ts';
import type { LinkMessage } from './messages.ts';
import type { SendingStore } from './outgoing-messages.ts';
import type { ReconnectDelay } from './reconnect-timer.ts';

export interface LinkOptions {
  /** This broker's id and incarnation. */
  readonly self: LinkedBroker;
  /** The name that the connecting side gives the link. */
  readonly name: string;
  /** This side connects. The other side has a `Link` for each connection that has sent a hello. */
  readonly connects: boolean;
  /** This side transfers messages to the other one. */
  readonly sends: boolean;
  /** This side accepts messages, and announces its demand. */
  readonly takes: boolean;
  /** Limits the destinations that may use the link, and names its *virtual host*, a separate space of names. */
  readonly filter: LinkFilter;
  /** The link's window in messages: how many may be bound to it before the remote broker confirms them. */
  readonly inFlightMax: number;
  /** Message bytes per second; Infinity: no limit. */
  readonly bytesPerSecondMax: number;
  /** Queues and patterns whose messages take this link without demand there, if no reachable consumer has capacity. */
  readonly statics: readonly string[];
  /** Largest message that takes this link, in bytes of header block and body. */
  readonly messageBytesMax: number;
  /** Whether the remote end takes a message of that destination and size now. Absent: it always does. */
  readonly admits?: (destination: string, bytes: number) => boolean;
  /** Bytes of stored messages that may be in flight however slow the line is. Absent: see `SendWindow`. */
  readonly windowBytesMin?: number;
  /** The first (`ms`) and the longest (`msMax`) wait before the link connects again. */
  readonly reconnect: ReconnectDelay;
  /** How long the link sends nothing of a lane after the remote broker has refused it: at first, and at most. */
  readonly refusalPause: ReconnectDelay;
  /**
   * The time between two announcements, or two parts of one. A new announcement goes sooner if messages wait for it.
   */
  readonly announceEveryMs: number;
  /**
   * Most *routes* in one announcement, because both masters handle it in one turn of the event loop. A route is the
   * demand of one broker for one destination.
   */
  readonly announcedRoutesMax: number;
  /** After the link has been down for this long, its topic messages also take another route, if there is one. */
  readonly rerouteAfterMs: number;
  /** For tests: each step checks the link's state, and its actions against the committed state. */
  readonly checksInvariants?: boolean;
}

/** The committed state and the dispatcher's knowledge that a link reads. */
export interface LinkStore<M> extends SendingStore, ReceivingStore<M> {
  /**
   * Yields how many messages this broker can accept for each destination with local or remote demand. `all`: for all of
   * them; otherwise at least for those whose capacity has changed since the last call.
   */
  receiverCapacities(all: boolean): Iterable<ReceiverCapacity>;
  /** Counts the messages whose binding to the link is proposed, and not applied yet. */
  countBinding(): number;
  /**
   * Whether topic messages are bound to the link that have not been rerouted yet, and another link could take one of
   * them now.
   */
  canReroute(): boolean;
  /** Whether the broker has the memory for this announcement of the remote broker. */
  hasMemoryFor(announcement: DemandAnnouncement): boolean;
  /** Returns the remote broker as the link's series records it: its id, its incarnation and its virtual host. */
  receiverOf(hello: LinkedBroker): LinkedBroker;
  /** Whether another link of the virtual host is connected to a broker with the same id and a different incarnation. */
  isTwin(peer: LinkedBroker): boolean;
}

/** `waiting`: for the next connection. `greeting`: for the other side's hello. `paused`: for an operator. */
export type LinkPhase = 'paused' | 'waiting' | 'connecting' | 'greeting' | 'open';

/**
 * State of a link, for operators. It covers only the present *mastership*, the period in which this node is the
 * broker's master, so `handedOver` and `taken` start at 0 after a change of master.
 */
export interface LinkDetails {
  readonly name: string;
  readonly state: LinkPhase;
  /**
   * The connected broker, or else the one that messages are bound to, or the last one that was connected; null: none
   * has connected in this mastership.
   */
  readonly peer: string | null;
  /** null: the link is up. */
  readonly downSinceMs: number | null;
  /** Why the link was last down; null: it has not failed in this mastership. */
  readonly lastError: { readonly reason: string; readonly atMs: number } | null;
  /** Messages that the remote broker has not confirmed. */
  readonly bound: number;
  /** `handedOver`: messages that the remote broker has stored; `taken`: those that this broker has stored. */
  readonly handedOver: number;
  readonly taken: number;
}

export type LinkInput<M> =
  | { readonly type: 'connected' }
  /**
   * `refused`: the number of the transfer that the remote broker's ERROR named before it closed the connection; null:
   * none.
   */
  | { readonly type: 'disconnected'; readonly reason: string; readonly refused: number | null }
  | { readonly type: 'received'; readonly message: LinkMessage<M> }
  /**
   * An entry was committed, demand or capacity has changed, or `nextMs` is due. Once per turn of the event loop is
   * enough.
   */
  | { readonly type: 'tick' }
  /** Messages wait for an announcement, so it is due before `announceEveryMs` has passed. */
  | { readonly type: 'announce' }
  /** `reason`: what the remote broker is told. */
  | { readonly type: 'pause'; readonly reason?: string }
  | { readonly type: 'resume' };
