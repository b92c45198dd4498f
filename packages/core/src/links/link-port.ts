import type { LogPosition } from '@lockstep/kernel';
import type { Refusal } from '../model/requests.ts';
import type { LinkDropCause } from '../model/topic-drops.ts';
import type { BoundCopy } from '../state/links/replicated-link-state.ts';
import type { BoundSeries } from './bound-series.ts';
import type { ForwardedMessage } from './forwarded-message.ts';
import type { LinkCommand } from './link-command.ts';
import type { TransferRefusal, SeriesProgress } from './received-series.ts';
import type { RemoteInterest } from './remote-interests.ts';
import type { LinkedBroker } from './series-id.ts';
import type { LinkEntry } from '../model/commands/links.ts';

/** The combined demand of this broker's clients for a destination. */
export interface LocalDemand {
  /** Number of messages that they can accept at a time; null: unlimited. */
  readonly credit: number | null;
  /** True if the demand continues while no client is connected. */
  readonly durable: boolean;
  /** Their selectors, of which any may match; null: some client accepts all messages. */
  readonly selectors: readonly string[] | null;
  /**
   * The queues that a pattern does not ask for: the paused ones, and the declared ones, which have no demand under their
   * names either. Absent: there are none.
   */
  readonly except?: readonly string[];
  /** The highest priority of its exclusive consumers, and whether one holds messages. Absent: there are none. */
  readonly exclusive?: { readonly priority: number; readonly holdsMessages: boolean };
}

/** A queue's message that a link may forward. */
export interface OfferedMessage {
  readonly destination: string;
  /** Brokers that have forwarded it, the first one first. */
  readonly path: readonly string[];
  /** When it reached this broker. */
  readonly arrivedMs: number;
  /** Size of its header block and body. */
  readonly bytes: number;
  readonly selects: (selector: string) => boolean;
}

/** The link chosen for a message, and the destination or pattern whose credit it uses there; null: it is not counted. */
export interface ChosenLinkCredit {
  readonly link: string;
  readonly creditKey: string | null;
}

/** All demand for a queue behind one link. The dispatcher treats it as one consumer. */
export interface RemoteConsumer {
  readonly link: string;
  /** The broker at the other end of the link, and those with the demand. */
  readonly peer: string;
  readonly brokers: readonly string[];
  /** Any of them may match; null: all messages are wanted. */
  readonly selectors: readonly string[] | null;
  /** Largest message that takes the link. */
  readonly bytesMax: number;
  /** Nearer demand is served first, and local clients before all. 0: it has the rank of local clients. */
  readonly distance: number;
  /** True if the queue's exclusive consumer is behind the link. */
  readonly exclusive: boolean;
}

/** A queue and a link. */
export type QueueOnLink = readonly [queue: string, link: string];

/**
 * The demand of other brokers for this broker's messages, as the links report it to the dispatcher. All calls return at
 * once.
 */
export interface RemoteDemandSource {
  consumersFor(queue: string): readonly RemoteConsumer[];
  /** True if the links of that virtual host lead to the broker. */
  isReachable(broker: string, host: string): boolean;
  /** True if the link can take a message of the queue. Otherwise `LinkPort.handleNewCredit` follows when it can. */
  hasCredit(queue: string, link: string): boolean;
  /** Returns the link's credit for a message, or the time at which to ask again; null: the link does not take it. */
  choose(message: OfferedMessage, link: string): ChosenLinkCredit | number | null;
  /** Uses credit for a message that will be sent by the link. */
  reserve(taken: ChosenLinkCredit, bytes: number): void;
  /** Returns the credit of a message that could not be sent. */
  returnCredit(taken: ChosenLinkCredit): void;
}

/** Capacity of local clients for a queue or a pattern, in messages. */
export interface LocalCapacity {
  /** Free capacity after all local messages have been delivered. */
  readonly freeCapacity: number;
  /** Total capacity of the clients' empty windows. */
  readonly totalCapacity: number;
  /** Messages received from links that are not in the log yet. They will use the capacity or be forwarded again. */
  readonly arriving: number;
  /** Messages that the queue's limits admit, including `arriving`; Infinity: any number. */
  readonly queueSpace: number;
  /** Messages in the queue that no client holds; 0 for a pattern. */
  readonly waiting: number;
}

/** A topic message for other brokers, as the links see it. */
export interface TopicForward extends Omit<OfferedMessage, 'selects'> {
  readonly position: number;
  readonly to: readonly string[];
  /** It has returned, because the next broker refuses this very message. */
  readonly isOversized?: boolean;
}

/** The topic messages for other brokers. They come in their order if both methods are called in turn. */
export interface TopicMessageSource {
  /** Returns the new or returned stored messages before the next non-stored one; at first, the state's are new. */
  takeForwards(): readonly TopicForward[];
  /** Returns the next non-stored message; null: none is due. */
  takeUnstored(): ForwardedMessage | null;
  /** Counts a non-stored message as missed by each broker that it is addressed to. */
  countDropped(message: Pick<ForwardedMessage, 'destination' | 'to'>, cause: LinkDropCause): void;
}

/** What this broker keeps for another one: messages of topics, and replies to temporary destinations. */
export interface RemoteBacklog {
  readonly broker: string;
  /** Topics and patterns whose messages are kept however long the broker is away. */
  readonly durableSubscriptions: number;
  /** Messages that are bound to no link. */
  readonly messages: number;
  readonly bytes: number;
}

/** Work that takes several turns. */
export interface BacklogRemoval {
  /** Returns true when it is complete; otherwise call it again in a later turn. */
  advance(): boolean;
}

/** The messages of some virtual hosts, or those at some positions of the log. */
export interface BacklogPart {
  readonly hasHost?: (host: string) => boolean;
  readonly positions?: readonly number[];
}

export interface BacklogPort {
  /** The backlogs of other brokers, in the virtual hosts for which `counts` is true. */
  list(counts: (broker: string, host: string) => boolean): readonly RemoteBacklog[];
  /** Log position of the broker's first message; null: it has none. */
  firstPosition(broker: string): LogPosition | null;
  /** Deletes the broker's backlog, or a part of it. Unless its interests have ended, it continues to grow. */
  remove(broker: string, part?: BacklogPart): BacklogRemoval;
}

/**
 * A mastership as links see it: committed state, demand of local clients, and access to the log. `RemoteDemandSource`
 * is the other direction. Proposals may be lost with the mastership, and take effect by the rules of
 * docs/internals/federation.md.
 */
export interface LinkPort {
  /** Log position of the entry with which the mastership began, or which followed the end of its previous port. */
  readonly startPosition: number;
  readonly backlogs: BacklogPort;
  /** See `BrokerOptions.checksInvariants`. */
  readonly checksInvariants: boolean;
  /** The logical broker's time, in milliseconds since the epoch. */
  now(): number;
  /** Returns this broker's identity for others; null: it was proposed and is not in the log yet. `broker`: its id. */
  identify(broker: string): LinkedBroker | null;
  /** Proposes an incarnation above `known`, which the next port has. False: the log accepts nothing now. */
  renewIncarnation(known: number): boolean;
  /** True if every node has reported its clients' demand or was given up. */
  readonly isComplete: boolean;
  /** True if the state keeps the series and numbers of other brokers by virtual host, as it does from feature level 6. */
  readonly separatesHosts: boolean;

  bound(link: string): BoundSeries<BoundCopy> | null;
  /** Returns the number up to which messages bound to the link were also sent by other links. */
  reroutedUpTo(link: string): number;
  /** Links with bound messages. */
  boundLinks(): Iterable<string>;
  /** `lane`: see `seriesLane`. */
  received(lane: string): SeriesProgress | undefined;
  receivedSeries(): Iterable<SeriesProgress>;
  interests(): Iterable<RemoteInterest>;
  /** Topics that had durable subscriptions before. */
  endedTopics(): Iterable<string>;

  /** Returns destinations whose demand may have changed since the last call; the first call returns all with demand. */
  takeChangedDemand(): readonly string[];
  /** Returns the queues whose capacity may have grown since the last call. */
  takeChangedCapacity(): Iterable<string>;
  demandFor(destination: string): LocalDemand | null;
  capacityFor(destination: string): LocalCapacity;

  /** Connects the dispatcher to the links. */
  connect(far: RemoteDemandSource): void;
  /** The demand of other brokers has changed for these destinations or patterns. */
  handleDemandChange(destinations: Iterable<string>): void;
  /** The link has connected, and the demand behind it is complete. */
  handleLinkUp(link: string): void;
  /** These links may have new credit for these queues. True: the dispatcher has work for the next turn. */
  handleNewCredit(resumed: readonly QueueOnLink[]): boolean;

  readonly topicMessages: TopicMessageSource;
  /** This method and the next return false if the log accepts nothing at the moment. */
  propose(entry: LinkEntry): boolean;
  receiveMessage(command: Extract<LinkCommand, { type: 'takeOver' }>): boolean;
  /** Returns the reason for refusing a received message; null: it is accepted. */
  refusalOf(message: ForwardedMessage): TransferRefusal | null;
  /** Returns the limit that a received message would exceed now; null: none. */
  readonly limits: { refusalOfReceived(message: { destination: string; size: number }): Refusal | null };
  /**
   * Returns a bound message in the form for the link; null: its record must first be read with `read`. Undefined: the
   * record can't be read.
   */
  toForwarded(copy: BoundCopy): ForwardedMessage | null | undefined;
  /** Reads the records of all these messages together. Another turn follows. */
  read(copies: readonly BoundCopy[]): void;
  /** Adds a received non-stored message for other brokers to `topicMessages`. */
  relayUnstored(message: ForwardedMessage): void;
  /** Delivers a received non-stored message to a topic's subscribers. */
  deliverUnstored(message: ForwardedMessage): void;
  /**
   * Stores a queue message that came outside a series, as brokers up to version 0.2.0 send non-persistent ones. It is
   * dropped if the store is full. False: the log accepts nothing at the moment.
   */
  enqueueUnnumbered(message: ForwardedMessage): boolean;
  /** Disconnects the links from the dispatcher. */
  close(): void;
}
