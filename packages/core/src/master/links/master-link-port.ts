import type { LogPosition } from '@lockstep/kernel';

import { ownFounding } from '../../links/founding.ts';
import type { LinkPort, RemoteDemandSource, UnstoredMessage } from '../../links/link-port.ts';
import { nextIncarnation } from '../../links/series-id.ts';
import type { LinkedBroker } from '../../links/series-id.ts';
import type { LinkEntry } from '../../model/commands/links.ts';
import type { LinkChanges } from '../../state/links/replicated-link-state.ts';
import type { MasterContext } from '../master-context.ts';
import { LocalDemandTracker } from './demand/local-demand-tracker.ts';
import { LinkProposer } from './link-proposer.ts';
import { MasterStatePort } from './master-state-port.ts';
import { MasterDispatchPort } from './queues/queue-binder.ts';
import { MasterForwardPort } from './topics/master-forwards.ts';
import { countIfUnreachable } from './topics/unreachable-replies.ts';
import { MasterOutgoingPort } from './transfers/transfer-reader.ts';
import { MasterIncomingPort } from './transfers/transfer-writer.ts';

/**
 * The master's port for links to other brokers. The port is created when the first link asks for it, so that a broker
 * without links has no cost. This class keeps the broker's identity, and attaches the port's parts to the mastership.
 *
 * The way of a queue's message from broker A to a consumer at broker B passes the parts in this order:
 *
 *   at B  `localDemand`  reports the consumer. B's link announces it to A, and grants credit.
 *   at A  `dispatch`     lets the link compete like a consumer, and proposes to bind the message to it.
 *   at A  `state`        shows the message with its number, once that entry is committed.
 *   at A  `outgoing`     reads the message from the log, and the link sends it.
 *   at B  `incoming`     checks the limits, and proposes the entry that stores the message.
 *   at B  `state`        shows the number as received. B's link confirms it, and A's link proposes to delete its copy.
 *
 * A stored topic message takes `forwards` instead of `dispatch`, and needs no credit.
 */
export class MasterLinkPort implements LinkPort {
  readonly state: MasterStatePort;
  readonly localDemand: LocalDemandTracker;
  readonly dispatch: MasterDispatchPort;
  readonly forwards: MasterForwardPort;
  readonly incoming: MasterIncomingPort;
  readonly outgoing: MasterOutgoingPort;
  /** The log position at which this port began. The stamps of its demand contain it. */
  readonly startPosition: number;
  readonly checksInvariants: boolean;
  readonly now: () => number;
  isClosed = false;
  readonly #context: MasterContext;
  readonly #proposer: LinkProposer;
  /** The incarnation for which `identify` has proposed a successor; null: it has proposed none. */
  #replacedIncarnation: number | null = null;
  /**
   * The broker's first incarnation, if this port has proposed it; else 0. It stands in for the `Founding` in the log,
   * which a new cluster can write only once its feature level has risen.
   */
  #firstIncarnation = 0;

  /** `now`: see `Timekeeping.steadyMs`. */
  constructor(context: MasterContext, startPosition: number, now: () => number) {
    const { state, topicDispatcher, options } = context;
    this.#context = context;
    this.startPosition = startPosition;
    this.checksInvariants = options.checksInvariants;
    this.now = now;

    // While it applies entries, the state notes here what the parts must react to.
    const changes: LinkChanges = { late: [], missed: [], refused: [], topics: new Set() };
    state.links.changes = changes;
    state.temporaryQueues.onDropped = (queue) => countIfUnreachable(context, queue);

    this.#proposer = new LinkProposer(context);
    this.state = new MasterStatePort(state);
    this.localDemand = new LocalDemandTracker(context);
    this.dispatch = new MasterDispatchPort(context, this.#proposer, changes, this.localDemand.patterns);
    this.forwards = new MasterForwardPort(context, this.#proposer, changes);
    this.outgoing = new MasterOutgoingPort(context);
    this.incoming = new MasterIncomingPort(context, this.localDemand.capacity, this.outgoing, now);
    topicDispatcher.outgoing = this.outgoing;
  }

  connect(remoteDemand: RemoteDemandSource, send: (unstored: UnstoredMessage) => void): void {
    this.outgoing.sendUnstored = send;
    this.dispatch.connect(remoteDemand);
  }

  close(): void {
    const { state, topicDispatcher } = this.#context;
    this.isClosed = true;
    if (this.forwards.converted !== null) this.forwards.converted.isClosed = true;
    this.localDemand.close();
    topicDispatcher.outgoing = null;
    state.links.changes = null;
    state.temporaryQueues.onDropped = null;
    this.dispatch.close();
  }

  /**
   * Returns this broker's name and incarnation, as the log has them. Null: the log lacks them, or has another name. The
   * method then proposes a new incarnation, once, and the links ask again in a later turn.
   */
  identify(broker: string): LinkedBroker | null {
    const { self, numberOffset } = this.#context.state.links;
    const hasIdentity = self.broker === broker && self.incarnation > 0;
    // If a repair of the log was interrupted, the broker needs a new incarnation even though it has an identity. That
    // entry finishes the repair (`LinkRecovery`).
    const isRepairUnfinished = numberOffset !== 0;
    if (hasIdentity && !isRepairUnfinished) return self;

    const isProposed = this.#replacedIncarnation === self.incarnation;
    if (isProposed) return null;
    const successor = { broker, incarnation: nextIncarnation(self.incarnation, this.now()) };
    const isAccepted = this.propose({ type: 'setIncarnation', after: self.incarnation, self: successor });
    if (!isAccepted) return null;
    this.#replacedIncarnation = self.incarnation;
    if (self.incarnation === 0) {
      this.#firstIncarnation = successor.incarnation;
      this.forwards.noteFounding({ name: ownFounding, incarnation: successor.incarnation, through: 0 });
    }
    return null;
  }

  /**
   * The incarnation with which this broker began with empty data (its *founding*); 0: that is unknown, or it has taken
   * over other data since.
   */
  get foundedAs(): number {
    const { links, messages } = this.#context.state;
    // The offsets jump when a broker takes over the data of another history: by an import, a restore or a repair.
    if (messages.streams.offsets.jumps.length > 0) return 0;
    return links.foundings.get(ownFounding)?.incarnation ?? this.#firstIncarnation;
  }

  renewIncarnation(known: number): boolean {
    return this.#proposer.proposeRenewal(nextIncarnation(known, this.now()));
  }

  propose(entry: LinkEntry): boolean {
    if (!this.#proposer.propose(entry)) return false;
    const addsInterest = entry.type === 'interests' && entry.changes.some(({ interest }) => interest !== null);
    if (addsInterest) this.incoming.unstored.noteInterest(this.#context.proposer.position);
    return true;
  }

  isSeriesChanging(link: string): boolean {
    return this.#proposer.isSeriesChanging(link);
  }

  countBinding(link: string): number {
    return this.#proposer.countBinding(link);
  }

  // The mastership calls the following methods. Links do not see them.

  handlePolicyChange(): void {
    this.localDemand.updateRetained();
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.outgoing.handleRecords(positions, records);
    this.forwards.converted?.records.read(positions, records);
  }

  beforeDispatch(): void {
    if (!this.isClosed) this.forwards.flush();
    this.dispatch.applyChanges();
  }

  afterDispatch(): void {
    if (this.checksInvariants) this.#context.state.links.checkInvariants(this.#context.state.applied);
    this.dispatch.bindDispatched();
  }
}
