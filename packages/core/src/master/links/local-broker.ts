import type { LogPosition } from '@lockstep/kernel';

import { ownFounding } from '../../links/founding.ts';
import { nextIncarnation } from '../../links/series-id.ts';
import type { LinkedBroker } from '../../links/series-id.ts';
import type { LinkEntry } from '../../model/commands/links.ts';
import type { LinkChanges, ReplicatedLinkState } from '../../state/links/replicated-link-state.ts';
import type { MasterContext } from '../master-context.ts';
import { LocalCapacityTracker } from './demand/local-capacity-tracker.ts';
import { LocalDemandTracker } from './demand/local-demand-tracker.ts';
import { LinkProposer } from './link-proposer.ts';
import { QueueBinder } from './queues/queue-binder.ts';
import type { RemoteDemand } from './queues/remote-demand.ts';
import { MasterForwards } from './topics/master-forwards.ts';
import { countIfUnreachable } from './topics/unreachable-replies.ts';
import { UnstoredMessages } from './topics/unstored-messages.ts';
import type { UnstoredMessage } from './topics/unstored-messages.ts';
import { TransferAdmission } from './transfers/transfer-admission.ts';
import { TransferReader } from './transfers/transfer-reader.ts';
import { TransferWriter } from './transfers/transfer-writer.ts';

/** The incarnation of a broker that has none yet, or whose first one is unknown. */
const noIncarnation = 0;

/**
 * This broker as its links see it: its identity, and the parts that work on its dispatcher, its limits and its log. It
 * exists only on the master, from the time when the first link asks for it, so a broker without links has no cost.
 *
 * For example, a message waits in /queue/orders at Paris, and a worker subscribes to that queue at Lyon. The link
 * numbers its messages, and has reached 6.
 *
 *   at Lyon   `demand`, `capacity`    report the worker. The link announces it to Paris, and grants credit.
 *   at Paris  `binder`                lets the link compete like a consumer, and proposes to bind the message to it.
 *   at Paris  `state`                 shows the message as number 7, once that entry is committed.
 *   at Paris  `reader`                reads the message from the log, and the link sends it.
 *   at Lyon   `admission`, `writer`   check the limits, and propose the entry that stores the message.
 *   at Lyon   `state`                 shows number 7 as received. The link confirms it.
 *   at Paris  `propose`               logs the confirmation, which deletes the message there.
 *
 * *Credit* is the number of queue messages that the receiver allows the link to send. To *bind* a message is to log it
 * with the link's next number. A stored topic message takes `forwards` instead of `binder`, and needs no credit. One
 * that is not stored takes `unstored`, and gets neither a number nor a confirmation.
 *
 * Invariant: the links act only on what is committed. Proposing tells them only whether the log has accepted an entry,
 * and they see its effect in `state` in a later turn. If the entry is lost with the mastership, the next master
 * continues from `state`.
 */
export class LocalBroker {
  /** What the log has committed about links. The links change it only through `propose` and the parts below. */
  readonly state: ReplicatedLinkState;
  /** Proposes the entries about links. It builds on `#context.proposer`, which appends all entries of the master. */
  readonly proposer: LinkProposer;
  readonly demand: LocalDemandTracker;
  readonly capacity: LocalCapacityTracker;
  readonly binder: QueueBinder;
  readonly forwards: MasterForwards;
  readonly reader: TransferReader;
  readonly admission: TransferAdmission;
  readonly writer: TransferWriter;
  readonly unstored: UnstoredMessages;
  /**
   * The log position at which this object began: that of the mastership's first entry, or of the first entry after the
   * previous `LocalBroker` was closed. Other brokers use it to tell newer announcements of demand from older ones.
   */
  readonly startPosition: number;
  /** See `BrokerOptions.checksInvariants`. */
  readonly checksInvariants: boolean;
  /** The logical broker's time, in milliseconds since the epoch. */
  readonly now: () => number;
  /** True after `close`. The mastership goes on calling this object until the links ask for a new one. */
  isClosed = false;
  readonly #context: MasterContext;
  /** The incarnation for which `identify` has proposed a successor; null: it has proposed none. */
  #replacedIncarnation: number | null = null;
  /**
   * The broker's first incarnation, if this object has proposed it. `foundedAs` uses it until the log has its own note
   * of that number (`Founding`). A new cluster can write that note only after it has raised its feature level.
   */
  #firstIncarnation = noIncarnation;

  /** `now`: see `Timekeeping.steadyMs`. */
  constructor(context: MasterContext, startPosition: number, now: () => number) {
    const { state, topicDispatcher, options } = context;
    this.#context = context;
    this.startPosition = startPosition;
    this.checksInvariants = options.checksInvariants;
    this.now = now;

    // While it applies entries, the state notes here what the parts must react to.
    const changes: LinkChanges = {
      returnedForwards: [],
      failedBindings: [],
      refusedMessages: [],
      changedDemand: new Set(),
    };
    state.links.changes = changes;
    state.temporaryQueues.onDropped = (queue) => countIfUnreachable(context, queue);

    this.proposer = new LinkProposer(context);
    this.state = state.links;
    this.demand = new LocalDemandTracker(context);
    this.capacity = new LocalCapacityTracker(context, this.demand.patterns);
    this.binder = new QueueBinder(context, this.proposer, changes, this.demand.patterns);
    this.forwards = new MasterForwards(context, this.proposer, changes);
    this.reader = new TransferReader(context);
    this.admission = new TransferAdmission(context);
    this.unstored = new UnstoredMessages(context);
    this.writer = new TransferWriter(context, this.admission, this.capacity, this.unstored, now);
    topicDispatcher.outgoing = this.unstored;
  }

  /** Lets the dispatcher offer messages to the links. `send` gets each non-stored topic message for other brokers. */
  connect(remoteDemand: RemoteDemand, send: (unstored: UnstoredMessage) => void): void {
    this.unstored.send = send;
    this.binder.connect(remoteDemand);
  }

  close(): void {
    const { state, topicDispatcher } = this.#context;
    this.isClosed = true;
    // `oldMessageExpiry` expires the topic messages that older versions have queued for other brokers. This stops its
    // timer.
    if (this.forwards.oldMessageExpiry !== null) this.forwards.oldMessageExpiry.isClosed = true;
    this.capacity.close();
    this.demand.close();
    topicDispatcher.outgoing = null;
    state.links.changes = null;
    state.temporaryQueues.onDropped = null;
    this.binder.close();
  }

  /**
   * Returns the identity under which other brokers know this one: its id, which the caller passes as `broker`, and its
   * *incarnation*. That number rises when the broker loses data, so that others do not mistake its new messages for old
   * ones. If the log lacks the identity, the call proposes it and returns null; call again in a later turn.
   */
  identify(broker: string): LinkedBroker | null {
    const { self, numberOffset } = this.#context.state.links;
    const hasIdentity = self.broker === broker && self.incarnation > noIncarnation;
    // `numberOffset` is set only during a repair of the log (`LinkRecovery`), which ends with a new incarnation. If the
    // repair was interrupted, the broker needs that incarnation even though it has an identity.
    const isRepairUnfinished = numberOffset !== 0;
    if (hasIdentity && !isRepairUnfinished) return self;

    const isProposed = this.#replacedIncarnation === self.incarnation;
    if (isProposed) return null;
    const successor = { broker, incarnation: nextIncarnation(self.incarnation, this.now()) };
    const isAccepted = this.propose({ type: 'setIncarnation', after: self.incarnation, self: successor });
    if (!isAccepted) return null;
    this.#replacedIncarnation = self.incarnation;
    if (self.incarnation === noIncarnation) {
      this.#firstIncarnation = successor.incarnation;
      // This broker had no incarnation, so this is its first. `through` matters only in a note about another broker.
      this.forwards.noteFounding({ name: ownFounding, incarnation: successor.incarnation, through: 0 });
    }
    return null;
  }

  /**
   * The incarnation with which this broker began on empty data. Other brokers conclude from it that demand with an
   * earlier incarnation came from a former cluster with the same id. It is 0 if that incarnation is unknown, or if the
   * broker continues other data after an import, a restore or a repair.
   *
   * Read it only once, after `identify` has succeeded. The value falls to 0 as soon as an import begins, but the links
   * must not announce that before the import has brought all its subscriptions.
   */
  get foundedAs(): number {
    const { links, messages } = this.#context.state;
    // The offsets of streams jump when the broker takes over other data, so the jumps serve as a record of
    // imports, restores and repairs.
    const continuesOtherData = messages.streams.offsets.jumps.length > 0;
    if (continuesOtherData) return noIncarnation;
    return links.foundings.get(ownFounding)?.incarnation ?? this.#firstIncarnation;
  }

  /**
   * Proposes an incarnation above `known`, which a neighbour has reported for this broker. The links must then `close`
   * this object, and start again under the new incarnation. False: the log accepts nothing now.
   */
  renewIncarnation(known: number): boolean {
    return this.proposer.proposeRenewal(nextIncarnation(known, this.now()));
  }

  /** Proposes an entry about links. False: the log accepts nothing now, and nothing has happened. */
  propose(entry: LinkEntry): boolean {
    if (!this.proposer.propose(entry)) return false;
    // An *interest* is the log's note that another broker wants a topic. Non-stored messages that arrive from now on
    // must be delivered after that entry, because a client here may reply to them on that topic.
    const addsInterest = entry.type === 'interests' && entry.changes.some(({ interest }) => interest !== null);
    if (addsInterest) this.unstored.noteInterest(this.#context.proposer.position);
    return true;
  }

  // The mastership calls the following methods.

  /**
   * The *policies*, the configured rules of destinations, have changed. A policy can *retain* a topic's messages for
   * later subscribers, and this broker then wants that topic even without a subscriber.
   */
  handlePolicyChange(): void {
    this.demand.updateRetained();
  }

  /**
   * Brings the *records* (stored messages) that any part of the master has requested from the log, one for each
   * position. Null: that record can't be read.
   */
  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.reader.handleRecords(positions, records);
    this.forwards.oldMessageExpiry?.records.read(positions, records);
  }

  /**
   * Runs in each turn in which the master may dispatch, before the dispatcher gives messages to consumers. It proposes
   * what has waited for the log, and updates the consumers that stand for links. After `close` it does nothing:
   * `binder` makes that check itself.
   */
  beforeDispatch(): void {
    if (!this.isClosed) this.forwards.flush();
    this.binder.applyChanges();
  }

  /** Follows each `beforeDispatch` in the same turn. Proposes to bind what the dispatcher has given to links. */
  afterDispatch(): void {
    if (this.checksInvariants) this.#context.state.links.checkInvariants(this.#context.state.applied);
    this.binder.bindDispatched();
  }
}
