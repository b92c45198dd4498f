import type { LogPosition } from '@lockstep/kernel';
import type { Refusal } from '../model/requests.ts';
import type { LinkDropCause } from '../model/topic-drops.ts';
import type { BoundCopy, LinkChanges } from '../state/links/replicated-link-state.ts';
import type { BoundSeries } from './bound-series.ts';
import type { ForwardedMessage } from './forwarded-message.ts';
import type { Founding } from './founding.ts';
import type { LinkCommand, TopicBinding } from './link-command.ts';
import type { RefusedNumber, TransferRefusal, SeriesProgress, SharedRefusal } from './received-series.ts';
import type { InterestGroup } from './remote-interests.ts';
import type { LinkedBroker, SeriesId } from './series-id.ts';
import type { LinkEntry } from '../model/commands/links.ts';
import type { LinkExit, LinkList, NetworkLinks } from './network-links.ts';

/** The combined demand of this broker's clients for a destination. */
export interface LocalDemand {
  /**
   * The total capacity of the clients, in messages; null: unlimited. The field has this name on the wire, but grants
   * nothing: a link sends only for the credit of a `grant` message.
   *
   * It is 0 while the queue is paused, or while its only consumers are workers that are shutting down and finishing
   * their jobs. Other brokers must then send nothing, even if they have credit left. The consumers still keep their
   * groups, and their rank as exclusive consumers.
   */
  readonly credit: number | null;
  /** True if the demand continues while no client is connected. */
  readonly durable: boolean;
  /** The clients' selectors. A message is wanted if any of them matches; null: some client accepts all messages. */
  readonly selectors: readonly string[] | null;
  /**
   * Only for a pattern: the matching queues that it leaves out. These are the paused queues and the declared queues
   * (`LocalDemandPort.isDeclared`). Absent: there are none.
   */
  readonly except?: readonly string[];
  /**
   * The queue is bound to topics, and so gets its own copy of each of their messages. It does not want the copies that
   * the queue of the same name has collected at other brokers.
   */
  readonly collects?: boolean;
  /**
   * The highest priority of the queue's exclusive consumers, and whether one of them holds messages. Absent: the queue
   * has no exclusive consumer.
   */
  readonly exclusive?: { readonly priority: number; readonly holdsMessages: boolean };
  /**
   * A node has not attached to this master yet, and this demand stands in for its unknown consumers. One of them may
   * have been the queue's exclusive consumer.
   */
  readonly waitsForNode?: boolean;
}

/** A queue's message that the dispatcher offers to a link. */
export interface OfferedMessage {
  readonly destination: string;
  /** The brokers that have forwarded the message, in the order in which it has passed them. */
  readonly path: readonly string[];
  /** When the message reached this broker. */
  readonly arrivedMs: number;
  /** The size of the message's header block and body. */
  readonly bytes: number;
  /** Whether the message matches the selector. */
  readonly selects: (selector: string) => boolean;
}

/** A link that takes a message, and the credit that the message uses on that link. */
export interface ChosenLinkCredit {
  readonly link: string;
  /** The destination or pattern whose credit the message uses; null: it needs no credit. */
  readonly creditKey: string | null;
}

/** All demand for a queue behind one link. The dispatcher treats it as one consumer. */
export interface RemoteConsumer {
  readonly link: string;
  /** The broker at the other end of the link. */
  readonly peer: string;
  /** The brokers that have the demand: the peer, or brokers behind it. */
  readonly brokers: readonly string[];
  /** A message is wanted if any of these selectors matches; null: all messages are wanted. */
  readonly selectors: readonly string[] | null;
  /** The size of the largest message that may take the link. */
  readonly bytesMax: number;
  /**
   * The hops to the nearest demand. The dispatcher serves local clients first, and then the links by distance. 0: the
   * link has the same rank as local clients.
   */
  readonly distance: number;
  /** True if the queue's exclusive consumer is behind the link. */
  readonly exclusive: boolean;
  /**
   * The queue collects topics both here and at all `brokers` (`LocalDemand.collects`). The link therefore takes only
   * messages that have come from another broker, and none that were collected here.
   */
  readonly hasOwnCopies: boolean;
}

/** A queue and a link. */
export type QueueOnLink = readonly [queue: string, link: string];

/**
 * The questions that the master asks the links: which other brokers want a queue's messages, and whether a link can
 * take a message now. `RemoteDemandPort` in `federation` implements it. All calls return at once.
 */
export interface RemoteDemandSource {
  /** Returns one entry for each link that wants messages of the queue. */
  consumersFor(queue: string): readonly RemoteConsumer[];
  /** True if the links of that virtual host lead to the broker. */
  isReachable(broker: string, host: string): boolean;
  /**
   * True if the link towards the broker has messages in transfer or can't send now, and no lane of the link is paused
   * by a refusal. A backlog for the broker then waits for the line, and not for room at the receiver.
   */
  isLineBusy(broker: string, host: string): boolean;
  /**
   * True if a message of this topic could leave for the broker at once, passing other topics that the next broker has
   * refused lately. False also if no topic for that broker was refused.
   */
  passesRefused(topic: string, broker: string): boolean;
  /**
   * True if the link can take a message of the queue. After false, the links call `DispatchPort.handleNewCapacity` as
   * soon as the link can take one.
   */
  hasCapacity(queue: string, link: string): boolean;
  /**
   * Asks whether the link takes the message now, without using any credit. Returns the credit that the message would
   * use if so, and null if not. A number means "not yet": it is the time at which to ask again.
   */
  choose(message: OfferedMessage, link: string): ChosenLinkCredit | number | null;
  /** True if a consumer behind the link selects the message, so that the link takes it as soon as it has credit. */
  isWantedBehind(message: OfferedMessage, link: string): boolean;
  /** Uses the credit that `choose` has returned, once the message is assigned to the link. */
  reserve(taken: ChosenLinkCredit, destination: string, bytes: number): void;
  /** Undoes `reserve` for a message that was not bound to the link after all. */
  returnCredit(taken: ChosenLinkCredit): void;
}

/**
 * How many messages of a queue or pattern this broker can take. *Capacity* is what consumers can take now, within their
 * prefetch windows. *Room* is what the limits allow the broker to store, whether or not a consumer takes it.
 */
export interface LocalCapacity {
  /** Free capacity after all local messages have been delivered. */
  readonly freeCapacity: number;
  /** Total capacity of the clients' empty windows. */
  readonly totalCapacity: number;
  /**
   * Messages from links whose entries are proposed and not applied yet. Each of them will use up some of
   * `freeCapacity`, or be forwarded to a further broker.
   */
  readonly arriving: number;
  /** Messages that the queue's limits admit, including `arriving`; Infinity: any number; 0 while it is paused. */
  readonly queueRoom: number;
  /** Like `queueRoom`, for messages that no client here takes at once: see `ForwardLimits.countTransitRoom`. */
  readonly transitRoom: number;
  /** Messages in the queue that no client holds; 0 for a pattern. */
  readonly waiting: number;
}

/** A topic message that does not go through the log, on its way to other brokers. Nobody changes its bytes. */
export interface UnstoredMessage {
  readonly message: ForwardedMessage;
  /** The message's place among the stored messages: it follows those up to this log position, and precedes the rest. */
  readonly after: number;
  /**
   * Whether the message may leave.
   *
   * - `pending`: not yet, because this broker is still distributing it, or applying the stored messages before it.
   * - `ready`: it may leave.
   * - `void`: never. Its producer's node has lost its lease, and publishes the message again if it returns.
   */
  readonly state: () => 'pending' | 'ready' | 'void';
}

/** A forward queue that is not empty. `broker` is the broker for which its messages wait. */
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
  /** The message has expired, or an entry that takes it from the queue is proposed. Links pass over it. */
  readonly isLeaving: boolean;
}

/**
 * The forward queues, in which stored topic messages and replies wait for other brokers (ADR 0044). The links read
 * these queues themselves, without the dispatcher. This part also has the known links of all brokers, because their
 * filters decide which messages are kept.
 *
 * `bind` and `drop` return false if the log does not accept their entry now. Nothing has changed then.
 */
export interface ForwardPort {
  /** Whether `drop` and `purge` work. False until the entry `beginForwardQueues` is applied. */
  readonly mayRemove: boolean;
  /** The position of the last applied entry. No queue has a message beyond it. */
  readonly applied: number;
  /** Lists the forward queues that have messages. */
  queues(): readonly ForwardQueue[];
  /** Returns the queue's first message at or after the log position `from`; null: there is none. */
  next(queue: string, from: number): WaitingForward | null;
  /**
   * Returns the messages that have come back into a forward queue since the last call, for example after a refusal. A
   * link may already have read past their positions.
   */
  takeLate(): LinkChanges['late'];
  /** True if filters stop the message on every way to the broker. See `ReplicatedLinkState.isExcluded`. */
  isExcluded(message: WaitingForward, broker: string): boolean;
  /** The links of all brokers with their filters, including the changes from `noteLinkList` that the log lacks yet. */
  readonly routes: NetworkLinks;
  /** Updates an entry of `routes`. If that changes anything, the change is proposed as soon as the log accepts it. */
  noteLinkList(route: LinkList): void;
  /** This broker's own links in that virtual host; null: `routes` lacks one of this broker's links. */
  exitsIn(host: string): readonly LinkExit[] | null;
  /**
   * Proposes to take the messages from their forward queues, and to give them the next numbers of the link's series.
   */
  bind(link: string, messages: readonly TopicBinding[]): boolean;
  /** True until the last `bind` for that link is applied. */
  isBinding(link: string): boolean;
  /** Proposes to delete the messages at these positions. The queue's account counts them under `reason`. */
  drop(queue: string, positions: readonly number[], reason: 'dropped' | 'purged'): boolean;
  /**
   * Deletes the queue's messages up to the log position `through`, over as many turns as necessary. Without `through`,
   * it deletes all messages that are in the queue now, or whose entries are already proposed.
   */
  purge(queue: string, through?: number): void;
  /** True if the queue has messages, including those that are only proposed so far, and those bound to a link. */
  holdsMessages(queue: string): boolean;
  /**
   * The forward queues whose broker has returned without its data, by name. Their older messages are kept back for the
   * broker's former cluster (`ReplacedBrokers`). The map includes the changes from `keep` that the log lacks yet.
   */
  readonly kept: ReadonlyMap<string, Founding>;
  /**
   * Keeps the queue's present messages back from the broker's new cluster, whose first incarnation is `incarnation`.
   * With 0, the queue stops keeping messages back.
   */
  keep(queue: string, incarnation: number): void;
}

/** What this broker keeps for another one: messages of topics, and replies to temporary destinations. */
export interface RemoteBacklog {
  readonly broker: string;
  /** The number of topics and patterns whose messages are kept however long the broker is away. */
  readonly durableSubscriptions: number;
  /** The messages in the broker's forward queues. Those that are bound to a link do not count. */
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
  /** Returns the series in which the link sends; null: it has none. */
  bound(link: string): BoundSeries<BoundCopy> | null;
  /**
   * Returns the number in the link's series up to which its topic messages were rerouted: the link was down, so they
   * returned to their forward queues to take another link, and stayed bound as well. 0: none were.
   */
  reroutedUpTo(link: string): number;
  /** Links that have a series. */
  boundLinks(): Iterable<string>;
  /**
   * Returns how far this broker has stored another broker's series; undefined: that broker has never begun one. The
   * argument is a result of `receivedSeriesKey`, which names the sender and its link.
   */
  received(key: string): SeriesProgress | undefined;
  /** Like `received`, for all senders and links. */
  receivedSeries(): Iterable<SeriesProgress>;
  /** The topics that each other broker wants. An interest is such demand in the log, where it outlasts the link. */
  interests(): readonly InterestGroup[];
  /** The latest topics whose last durable subscription at this broker was deleted. A new master announces their end. */
  endedTopics(): Iterable<string>;
}

/**
 * What this broker's own clients want, and how much they can take. The links announce the demand to other brokers, and
 * turn the capacity into credit.
 */
export interface LocalDemandPort {
  /** True if every node has reported its clients' demand to this master, or its lease has expired. */
  readonly isComplete: boolean;
  /** True if the links may open: the demand is complete, or all nodes that have not reported are silent (ADR 0058). */
  readonly isUsable: boolean;
  /** Returns destinations whose demand may have changed since the last call; the first call returns all with demand. */
  takeChanged(): readonly string[];
  /** Returns the queues whose capacity may have grown since the last call. */
  takeChangedCapacity(): Iterable<string>;
  /** Null: no client of this broker wants the destination. */
  demandFor(destination: string): LocalDemand | null;
  /** Returns how many messages of a queue or pattern this broker can take from links now. */
  capacityFor(destination: string): LocalCapacity;
  /** True if the queue is declared at this broker, for example as bound to a topic, as exclusive, or as a stream. */
  isDeclared(queue: string): boolean;
}

/** The messages of a topic or queue that are too large to reach a broker. */
export interface OversizedMessages {
  readonly destination: string;
  readonly broker: string;
  readonly messages: number;
  /** The size of the largest of these messages, with its headers. */
  readonly bytesMax: number;
}

/** Tells the dispatcher when to ask the `RemoteDemandSource` again. */
export interface DispatchPort {
  /** The demand of other brokers has changed for these destinations or patterns. */
  handleDemandChange(destinations: Iterable<string>): void;
  /**
   * The link has connected, and all demand behind it is known. Queues that have waited for it resume (`AwaitedLinks`).
   */
  handleLinkUp(link: string): void;
  /** Each link may have new capacity for its queue. Returns true if the dispatcher has work for the next turn. */
  handleNewCapacity(resumed: readonly QueueOnLink[]): boolean;
  /** Lists the messages that stay in their queues because a neighbour keeps refusing them for their size. */
  listOversized(): readonly OversizedMessages[];
}

/** A message of another broker's series, together with the result of `IncomingPort.refusalOf` for it. */
export type ReceivedTransfer = Extract<LinkCommand, { type: 'takeOver' }>;

/**
 * A queue that has missed topic messages from links because it was full. `broker` is the neighbour that sent the last
 * of these messages.
 */
export interface LinkOverflow {
  readonly queue: string;
  readonly broker: string;
  readonly messages: number;
}

/** Takes the messages that arrive over links. */
export interface IncomingPort {
  /** The queues that have missed a message within the last ten minutes. */
  readonly overflows: readonly LinkOverflow[];
  /**
   * Returns why this broker's limits would refuse a message of that destination and size now; null: they admit it. The
   * check leaves out the room that a topic message needs in the forward queues of further brokers.
   */
  findLimit(message: { destination: string; size: number }): Refusal | null;
  /**
   * The first check of a received message. Returns the reason for refusing it, or null. After null, `receiveMessage`
   * may still refuse the message, for example because a forward queue is full or the message's lane is closed.
   */
  refusalOf(message: ForwardedMessage): TransferRefusal | null;
  /** Proposes the entry that stores or refuses the message. False: nothing has happened, so try again later. */
  receiveMessage(transfer: ReceivedTransfer): boolean;
  /** Returns the shared lanes that these refusals have closed, for the answer to the sender. */
  sharedRefusals(series: SeriesId, refused: readonly RefusedNumber[]): readonly SharedRefusal[];
  /**
   * The present subscribers of topics in that virtual host may have missed messages of another broker. Each gets
   * `gap:true` with its first message that was sent at `fromMs` or later. False: the log accepts nothing now.
   */
  reportGap(host: string, fromMs: number): boolean;
  /** Delivers a non-stored message to a topic's subscribers. */
  deliverUnstored(message: ForwardedMessage): void;
  /**
   * Relays a non-stored message to further brokers: notes its place among the stored messages, and gives it to the
   * `send` function of `LinkPort.connect`.
   */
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
   * Returns a bound message with its headers and body, ready to be sent. Null: its record is not in memory, so call
   * `read` and ask again in a later turn. Undefined: the record can't be read from the log.
   */
  toForwarded(copy: BoundCopy): ForwardedMessage | null | undefined;
  /** Starts to read the records of these messages from the log. The broker runs another turn when they have arrived. */
  read(copies: readonly BoundCopy[]): void;
  /** Counts a non-stored message as missed by each broker that it is addressed to. */
  countDropped(message: Pick<ForwardedMessage, 'destination' | 'to'>, cause: LinkDropCause): void;
}

/**
 * All that the links can see and do in their broker. The links live in the package `federation`, and have no other
 * access to the broker's state or log. A port lasts for one mastership at most. `MasterLinkPort` implements it.
 *
 * ## Who calls whom
 *
 * The links (`MasterLinks`) call this port and its six parts. The master calls back only through the two arguments of
 * `connect`. The calls come in this order:
 *
 * 1. Opening. The links repeat `identify` until it returns the broker's identity and `localDemand.isUsable` is true.
 *    Then they call `connect`.
 * 2. In each turn, the broker runs first. It applies the committed entries, and its dispatcher offers the messages of
 *    queues to the links, through `RemoteDemandSource`.
 * 3. The links run next. They read from `state`, `localDemand` and `forwards` what has changed, and send what is due.
 *    Frames from other brokers arrive between the turns, and lead to calls of `incoming`, `dispatch` and `propose`.
 * 4. The links call `close` when the mastership ends, or when they must start again. New links get a new port.
 *
 * The links change the replicated state only by proposing entries. Proposing tells them only whether the log has
 * accepted the entry. They see its effect in `state` in a later turn. The entry may also be lost with the mastership,
 * and the next master then continues from what is committed. docs/internals/federation.md lists the entries and their
 * conditions.
 *
 * ## A message's way through the port
 *
 * A message waits in /queue/orders at Paris, and a worker subscribes to that queue at Lyon. Paris has a link to Lyon,
 * whose series has reached number 6. Each broker has its own port.
 *
 * 1. Lyon: `localDemand.takeChanged` names the queue. The link announces the result of `demandFor` to Paris, and grants
 *    credit by `capacityFor`.
 * 2. Paris: the link reports both with `dispatch.handleDemandChange` and `dispatch.handleNewCapacity`.
 * 3. Paris: the dispatcher finds the link with `consumersFor`, and treats it as a consumer of the queue. It calls
 *    `hasCapacity`, `choose` and `reserve` for the message, and the master proposes to bind the message to the link.
 * 4. Paris: that entry is committed. The message has left its queue, and `state.bound` shows it as number 7.
 * 5. Paris: the link gets the headers and the body from `outgoing.read` and `outgoing.toForwarded`, and sends them.
 * 6. Lyon: the link checks the message with `incoming.refusalOf`, and calls `incoming.receiveMessage`, which proposes
 *    the entry that stores it.
 * 7. Lyon: that entry is committed, so the worker can get the message. `state.received` shows number 7, and the link
 *    confirms that number to Paris.
 * 8. Paris: the link calls `propose` with a `settleSeries` entry, which deletes the message there.
 *
 * A stored topic message needs neither credit nor the dispatcher. It waits in the forward queue /forward/lyon, where
 * the link finds it with `forwards.next` and binds it with `forwards.bind`. Steps 4 to 8 are the same.
 *
 * A topic message that is not stored gets no number and no confirmation. Paris's master hands it to the `send` function
 * of `connect`, and Lyon's link hands it to `incoming.deliverUnstored`.
 */
export interface LinkPort {
  readonly state: LinkStatePort;
  readonly localDemand: LocalDemandPort;
  readonly dispatch: DispatchPort;
  readonly forwards: ForwardPort;
  readonly incoming: IncomingPort;
  readonly outgoing: OutgoingPort;

  /**
   * The log position at which this port began: that of the mastership's first entry, or of the first entry after the
   * previous port was closed. Other brokers use it to tell this port's announcements from older ones.
   */
  readonly startPosition: number;
  /** See `BrokerOptions.checksInvariants`. */
  readonly checksInvariants: boolean;
  /** The logical broker's time, in milliseconds since the epoch. */
  now(): number;

  /**
   * The incarnation with which this broker began on empty data. Other brokers conclude from it that demand with an
   * earlier incarnation came from a former cluster with the same id. It is 0 if that incarnation is unknown, or if the
   * broker continues other data after an import, a restore or a repair.
   *
   * Read it only once, after `identify` has succeeded. The value falls to 0 as soon as an import begins. Links that
   * read it again would act on that change before the import has brought all its subscriptions.
   */
  readonly foundedAs: number;

  /**
   * Returns the identity under which other brokers know this one: its id, which the caller passes as `broker`, and its
   * incarnation. If the log lacks that identity, the call proposes it and returns null; call again in a later turn. The
   * incarnation changes when the broker loses data, so that others do not mistake its new numbers for old ones.
   */
  identify(broker: string): LinkedBroker | null;
  /**
   * Proposes an incarnation above `known`, which a neighbour has reported for this broker. The links must then close
   * this port, and open the next one under the new incarnation. False: the log accepts nothing now.
   */
  renewIncarnation(known: number): boolean;
  /** Proposes an entry about links. False: the log accepts nothing now, and nothing has happened. */
  propose(entry: LinkEntry): boolean;
  /** Whether an entry that opens the link's series, or binds messages to it, is proposed and not applied yet. */
  isSeriesChanging(link: string): boolean;
  /** Counts the messages whose binding to the link is proposed and not applied yet. */
  countBinding(link: string): number;

  /** Connects the dispatcher to the links. `send` gets each non-stored topic message for other brokers, in order. */
  connect(remoteDemand: RemoteDemandSource, send: (unstored: UnstoredMessage) => void): void;
  /** Disconnects the links from the dispatcher. */
  close(): void;
}
