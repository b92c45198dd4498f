import type { EdgeContext } from '../edge-context.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';
import type { ProposalSequence } from '../nodes/proposal-sequence.ts';
import { isLimited } from '../limits/queue-capacity.ts';
import type { PendingSettlements, QueueSubscription, LedgerAction } from './queue-subscription.ts';

/**
 * Maximum positions per settle command. The command is applied in one turn and stays far below 1 MiB, however scattered
 * the positions are.
 */
const positionsMax = 4000;

/** The settlements of one turn, which leave their ledgers and become one proposal. */
export class SettlementBatch {
  readonly #context: EdgeContext;
  readonly #sequence: ProposalSequence;
  #groups: PendingSettlements[] = [];
  /** The session of each request that the proposal answers. */
  #sessions: EdgeSession[] = [];
  /** True if a client waits for the outcome of at least one of them. */
  #hasWaitingClient = false;

  constructor(context: EdgeContext, sequence: ProposalSequence) {
    this.#context = context;
    this.#sequence = sequence;
  }

  get requests(): number {
    return this.#sessions.length;
  }

  get hasWork(): boolean {
    return this.#groups.length > 0;
  }

  /** Settles those of the messages that are in the consumer's ledger. True: some of them go through the log. */
  add(consumer: QueueSubscription, requested: LedgerAction, positions: readonly number[]): boolean {
    const action = this.#countingOnce(consumer, requested, positions);
    let group: PendingSettlements | null = null;
    for (const position of positions) {
      const count = consumer.ledger.get(position);
      if (count === undefined) continue;
      consumer.ledger.delete(position);
      if (group === null || group.positions.length === positionsMax) group = this.#openGroup(consumer, action);
      group.positions.push(position);
      group.counts.push(count);
    }
    if (consumer.takeRepeated(positions) || group === null) this.#reportLate(consumer);
    return group !== null;
  }

  /** See `Settlement.isRevoked`. Nothing goes through the log, where it could meet a later delivery. */
  forgetRevoked(consumer: QueueSubscription, positions: readonly number[]): void {
    consumer.forgetReturned(positions);
    this.#reportLate(consumer);
  }

  /**
   * The client has settled a delivery that it had already lost, for example by a timeout. Tells the master, which would
   * otherwise take the client for stalled: the client must work through the lost deliveries before it reaches those
   * that it still holds.
   */
  #reportLate({ key, isOpen, acknowledges, attributes }: QueueSubscription): void {
    // Another subscription of the connection may have a timeout.
    const mayBeTimed = acknowledges || (attributes?.ackTimeoutMs ?? 0) > 0;
    if (isOpen && mayBeTimed) this.#context.outbox.send({ type: 'settledLate', consumer: key });
  }

  /** Like `add`, for a transaction, which proposes the group itself. Null: nothing goes through the log. */
  takeForTransaction(
    consumer: QueueSubscription,
    requested: LedgerAction,
    positions: readonly number[],
  ): PendingSettlements | null {
    const action = this.#countingOnce(consumer, requested, positions);
    let group: PendingSettlements | null = null;
    for (const position of positions) {
      const count = consumer.ledger.get(position);
      if (count === undefined) continue;
      consumer.ledger.delete(position);
      group ??= consumer.addGroup(action, 'in-transaction');
      group.positions.push(position);
      group.counts.push(count);
    }
    if (consumer.takeRepeated(positions)) this.#reportLate(consumer);
    return group;
  }

  /** Adds a request that is answered when the settlements so far are applied. */
  addRequest(session: EdgeSession, token: number, canWait: boolean): void {
    session.addLogged(token);
    session.hasBatchedSettlements = true;
    if (!canWait) this.#hasWaitingClient = true;
    this.#sessions.push(session);
  }

  /**
   * A client has begun to wait for the batch, so it must not wait for the next disk write, whatever its requests said.
   */
  expedite(): void {
    this.#hasWaitingClient = true;
  }

  /**
   * Proposes the settlements. It runs at the end of the turn, and before the next durable request of a session with
   * settlements in the batch, which keeps their order.
   */
  flush(): void {
    const groups = this.#groups;
    if (groups.length === 0) return;
    // Settlements in a queue with a limit do not wait for the next disk write, because senders may be waiting for room.
    const makesRoom =
      this.#context.options.hasQueueLimits() && groups.some(({ destination }) => isLimited(this.#context, destination));
    const canWait = this.#sessions.length > 0 && !this.#hasWaitingClient && !makesRoom;
    let first = 0;
    let positions = 0;
    for (const [index, group] of groups.entries()) {
      group.state = 'proposed';
      positions += group.positions.length;
      if (positions <= positionsMax) continue;
      this.#sequence.settle(groups.slice(first, index), [], canWait);
      first = index;
      positions = group.positions.length;
    }
    this.#sequence.settle(first === 0 ? groups : groups.slice(first), this.#sessions, canWait);
    for (const session of this.#sessions) session.hasBatchedSettlements = false;
    this.clear();
  }

  clear(): void {
    this.#groups = [];
    this.#sessions = [];
    this.#hasWaitingClient = false;
  }

  /** A NACK counts no failure for deliveries that an acknowledgement timeout has ended already. */
  #countingOnce(consumer: QueueSubscription, action: LedgerAction, positions: readonly number[]): LedgerAction {
    const counts = action.outcome === 'requeue' || action.outcome === 'rollback';
    if (!counts || !consumer.attributes?.ackTimeoutMs) return action;
    const list = this.#context.state.queues.get(consumer.destination)?.list;
    return positions.some((one) => consumer.holds(list, one)) ? action : { outcome: 'return' };
  }

  #openGroup(consumer: QueueSubscription, action: LedgerAction): PendingSettlements {
    const { outcome, delayMs, error } = action;
    const { outstanding } = consumer;
    for (let at = outstanding.length - 1; at >= 0 && outstanding[at]!.state === 'open'; at--) {
      const group = outstanding[at]!;
      const isSame = group.outcome === outcome && group.delayMs === delayMs && group.error === error;
      if (isSame && group.positions.length < positionsMax) return group;
    }
    const group = consumer.addGroup(action, 'open');
    if (this.#groups.push(group) === 1) this.#context.turns.add(this);
    return group;
  }
}
