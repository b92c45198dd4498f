import type { LogPosition } from '@lockstep/kernel';
import type { Refusal } from '../model/requests.ts';
import type { LinkDropCause } from '../model/topic-drops.ts';
import type { BoundCopy, LinkChanges } from '../state/links/replicated-link-state.ts';
import type { BoundSeries } from './bound-series.ts';
import type { ForwardedMessage } from './forwarded-message.ts';
import type { Founding } from './founding.ts';
import type { LinkCommand, TopicBinding } from './link-command.ts';
import type { TransferRefusal, SeriesProgress } from './received-series.ts';
import type { RemoteInterest } from './remote-interests.ts';
import type { LinkedBroker } from './series-id.ts';
import type { LinkEntry } from '../model/commands/links.ts';
import type { LinkExit, LinkRoute, LinkRoutes } from './link-routes.ts';

/** The combined demand of this broker's clients for a destination. */
export interface LocalDemand {
  /**
   * Number of messages that they can accept at a time; null: unlimited. 0: the queue is paused, or its last workers are
   * finishing their jobs. The credit that links have granted must not be used then, but the consumers keep their groups,
   * and their rank as exclusive ones.
   */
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
  /** The queue collects topics, so it does not want the copies that other brokers have collected. */
  readonly collects?: boolean;
  /** The highest priority of its exclusive consumers, and whether one holds messages. Absent: there are none. */
  readonly exclusive?: { readonly priority: number; readonly holdsMessages: boolean };
  /** The demand stands for the consumers of a node that has not attached to this master, which may have had a claim. */
  readonly waitsForNode?: boolean;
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
  /** This broker and all those behind the link fill the queue themselves, so it takes only messages from elsewhere. */
  readonly hasOwnCopies: boolean;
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
  /** True if the link towards the broker is in use or at its rate limit, and its messages are not refused. */
  isLineBusy(broker: string, host: string): boolean;
  /** True if the link towards the broker has room, and that broker's other topics are refused, but not this one. */
  passesRefused(topic: string, broker: string): boolean;
  /** True if the link can take a message of the queue. Otherwise `DispatchPort.handleNewCredit` follows when it can. */
  hasCredit(queue: string, link: string): boolean;
  /** Returns the link's credit for a message, or the time at which to ask again; null: the link does not take it. */
  choose(message: OfferedMessage, link: string): ChosenLinkCredit | number | null;
  /** True if a consumer behind the link selects the message, so that the link takes it as soon as it has credit. */
  isWantedBehind(message: OfferedMessage, link: string): boolean;
  /** Uses credit for a message that will be sent by the link. */
  reserve(taken: ChosenLinkCredit, destination: string, bytes: number): void;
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
  /** Messages that the queue's limits admit, including `arriving`; Infinity: any number; 0 while it is paused. */
  readonly queueSpace: number;
  /** Like `queueSpace`, for messages that no client here takes at once: see `ForwardLimits.countTransitSpace`. */
  readonly transitSpace: number;
  /** Messages in the queue that no client holds; 0 for a pattern. */
  readonly waiting: number;
}

/** A topic message that is not stored, on its way to other brokers. Its bytes do not change. */
export interface UnstoredMessage {
  readonly message: ForwardedMessage;
  /** The stored messages up to this log position come before it, and the others after it. */
  readonly after: number;
  /** `pending`: it must not leave yet. `void`: its producer's node has lost its lease, and sends it again if it returns. */
  readonly state: () => 'pending' | 'ready' | 'void';
}

/** A forward queue with messages. */
export interface ForwardQueue {
  readonly name: string;
  readonly broker: string;
  readonly host: string;
  readonly messages: number;
  readonly bytes: number;
  readonly firstPosition: LogPosition;
  readonly isPaused: boolean;
}

/** A message of a forward queue. */
export interface WaitingForward extends Omit<OfferedMessage, 'selects'> {
  readonly position: number;
  /** It has expired, or an entry that removes it is in flight. */
  readonly isLeaving: boolean;
}

/** The queues of the messages that wait for other brokers. A method that returns false has changed nothing. */
export interface ForwardPort {
  /** False: members may run a version that knows no forward queues, so `drop` and `purge` must wait. */
  readonly mayRemove: boolean;
  /** No queue has a message beyond this log position. */
  readonly applied: number;
  queues(): readonly ForwardQueue[];
  /** Returns the first message at or after that position. */
  next(queue: string, from: number): WaitingForward | null;
  /** See `LinkChanges.late`. Each is returned once. */
  takeLate(): LinkChanges['late'];
  /** See `ReplicatedLinkState.isExcluded`. */
  isExcluded(message: WaitingForward, broker: string): boolean;
  /** Those of the replicated state, and those that were noted since. */
  readonly routes: LinkRoutes;
  /** Puts the route into the log if it is new, as soon as that is possible. */
  noteRoute(route: LinkRoute): void;
  /** This broker's links in that virtual host; null: some are unknown. */
  exitsIn(host: string): readonly LinkExit[] | null;
  bind(link: string, messages: readonly TopicBinding[]): boolean;
  /** True until the last `bind` for that link is applied. */
  isBinding(link: string): boolean;
  drop(queue: string, positions: readonly number[], reason: 'dropped' | 'purged'): boolean;
  /**
   * Deletes the messages up to that log position, over as many turns as necessary. Default: all that are in the queue or
   * in flight to it.
   */
  purge(queue: string, through?: number): void;
  /** True if messages are in the queue, in flight to it, or in transfer from it. */
  holdsMessages(queue: string): boolean;
  /** The queues that keep messages for a former cluster of their broker, with the changes that the log lacks yet. */
  readonly kept: ReadonlyMap<string, Founding>;
  /** Keeps the queue's present messages from the cluster that was founded as that incarnation; 0: no longer. */
  keep(queue: string, incarnation: number): void;
}

/** What this broker keeps for another one: messages of topics, and replies to temporary destinations. */
export interface RemoteBacklog {
  readonly broker: string;
  /** Topics and patterns whose messages are kept however long the broker is away. */
  readonly durableSubscriptions: number;
  /** Messages that are bound to no link. */
  readonly messages: number;
  readonly bytes: number;
  /** An unrelated cluster is connected in the broker's place, and does not get these messages. */
  readonly isReplaced?: boolean;
}

/**
 * What the log has committed about links. Proposals in flight are not part of it. A link numbers the messages that it
 * sends: these numbers are its series, and a message with a number is bound to it.
 */
export interface LinkStatePort {
  /** True if the state keeps the series and numbers of other brokers by virtual host, as it does from feature level 6. */
  readonly separatesHosts: boolean;
  /** Returns the series in which the link sends; null: it has none. */
  bound(link: string): BoundSeries<BoundCopy> | null;
  /** Returns the number up to which messages bound to the link were also sent by other links. */
  reroutedUpTo(link: string): number;
  /** Links that have a series. */
  boundLinks(): Iterable<string>;
  /** Returns how far this broker has stored another broker's series. `lane`: see `seriesLane`. */
  received(lane: string): SeriesProgress | undefined;
  receivedSeries(): Iterable<SeriesProgress>;
  /** The topics that other brokers want. An interest is such demand in the log, where it outlasts the link. */
  interests(): Iterable<RemoteInterest>;
  /** Topics that had durable subscriptions before. */
  endedTopics(): Iterable<string>;
}

/** What this broker's own clients want, and how much they can take. Links announce the first, and grant the second. */
export interface LocalDemandPort {
  /** True if every node has reported its clients' demand or was given up. */
  readonly isComplete: boolean;
  /** True if the demand is complete, or lacks only that of silent nodes. */
  readonly isUsable: boolean;
  /** Returns destinations whose demand may have changed since the last call; the first call returns all with demand. */
  takeChanged(): readonly string[];
  /** Returns the queues whose capacity may have grown since the last call. */
  takeChangedCapacity(): Iterable<string>;
  /** Null: no client of this broker wants the destination. */
  demandFor(destination: string): LocalDemand | null;
  capacityFor(destination: string): LocalCapacity;
  /** True if the queue collects topics here, or is declared in another way. */
  isDeclared(queue: string): boolean;
}

/** The messages of a topic or queue that are too large to reach a broker. */
export interface OversizedMessages {
  readonly destination: string;
  readonly broker: string;
  readonly messages: number;
  /** The size of the largest one, with its headers. */
  readonly bytesMax: number;
}

/** Tells the dispatcher when to ask the `RemoteDemandSource` again. */
export interface DispatchPort {
  /** The demand of other brokers has changed for these destinations or patterns. */
  handleDemandChange(destinations: Iterable<string>): void;
  /** The link has connected, and the demand behind it is complete. */
  handleLinkUp(link: string): void;
  /** These links may have new credit for these queues. True: the dispatcher has work for the next turn. */
  handleNewCredit(resumed: readonly QueueOnLink[]): boolean;
  /** Lists the messages that stay in their queues because neighbours refuse them. */
  listOversized(): readonly OversizedMessages[];
}

/** A numbered message from another broker, with the link's decision whether to refuse it. */
export type ReceivedTransfer = Extract<LinkCommand, { type: 'takeOver' }>;

/** A full queue that has missed topic messages from links. `broker`: the neighbour that has sent the last one. */
export interface LinkOverflow {
  readonly queue: string;
  readonly broker: string;
  readonly messages: number;
}

/** Takes the messages that arrive over links. */
export interface IncomingPort {
  /** Those of the last ten minutes. */
  readonly overflows: readonly LinkOverflow[];
  /** Returns the limit that a message for this broker alone would exceed now; null: none. */
  findLimit(message: { destination: string; size: number }): Refusal | null;
  /** Returns the reason for refusing a received message; null: it is accepted, unless `receiveMessage` refuses it. */
  refusalOf(message: ForwardedMessage): TransferRefusal | null;
  /** Proposes the entry that stores or refuses the message. False: nothing has happened, so try again later. */
  receiveMessage(transfer: ReceivedTransfer): boolean;
  /** Delivers a non-stored message to a topic's subscribers. */
  deliverUnstored(message: ForwardedMessage): void;
  /** Passes a non-stored message for other brokers to the `send` of `LinkPort.connect`. */
  relayUnstored(message: ForwardedMessage): void;
  /**
   * Stores a queue message that came outside a series, as brokers up to version 0.2.0 send non-persistent ones. It is
   * dropped if the store is full. False: the log accepts nothing at the moment.
   */
  enqueueUnnumbered(message: ForwardedMessage): boolean;
}

/** Provides the messages that leave over links. */
export interface OutgoingPort {
  /**
   * Returns a bound message in the form for the link; null: its record must first be read with `read`. Undefined: the
   * record can't be read.
   */
  toForwarded(copy: BoundCopy): ForwardedMessage | null | undefined;
  /** Reads the records of all these messages together. Another turn follows. */
  read(copies: readonly BoundCopy[]): void;
  /** Counts a non-stored message as missed by each broker that it is addressed to. */
  countDropped(message: Pick<ForwardedMessage, 'destination' | 'to'>, cause: LinkDropCause): void;
}

/**
 * A mastership as links see it: the broker's identity, access to the log, and one part for each job.
 * `RemoteDemandSource` is the other direction. Proposals may be lost with the mastership, and take effect by the rules
 * of docs/internals/federation.md.
 */
export interface LinkPort {
  readonly state: LinkStatePort;
  readonly localDemand: LocalDemandPort;
  readonly dispatch: DispatchPort;
  readonly forwards: ForwardPort;
  readonly incoming: IncomingPort;
  readonly outgoing: OutgoingPort;

  /** Log position of the entry with which the mastership began, or which followed the end of its previous port. */
  readonly startPosition: number;
  /** See `BrokerOptions.checksInvariants`. */
  readonly checksInvariants: boolean;
  /** The logical broker's time, in milliseconds since the epoch. */
  now(): number;

  /**
   * The incarnation with which this broker began on empty data. Demand of an earlier one is that of a former cluster. 0:
   * it is unknown, or the broker continues another one's data. Read it once, after `identify`: an import that begins later
   * has not brought all its subscriptions yet.
   */
  readonly foundedAs: number;

  /**
   * Returns this broker's identity for others; null: it was proposed and is not in the log yet. `broker`: its id. The
   * incarnation changes when the broker loses data, so that others do not take its new numbers for old ones.
   */
  identify(broker: string): LinkedBroker | null;
  /** Proposes an incarnation above `known`, which the next port has. False: the log accepts nothing now. */
  renewIncarnation(known: number): boolean;
  /** False: the log accepts nothing now. */
  propose(entry: LinkEntry): boolean;
  /** Whether an entry that opens the link's series, or binds messages to it, is proposed and not applied yet. */
  isSeriesChanging(link: string): boolean;
  /** Counts the messages of such entries. */
  countBinding(link: string): number;

  /** Connects the dispatcher to the links. `send` gets each non-stored topic message for other brokers, in order. */
  connect(remoteDemand: RemoteDemandSource, send: (unstored: UnstoredMessage) => void): void;
  /** Disconnects the links from the dispatcher. */
  close(): void;
}
