import type { BrokerEffect } from '../../model/effects.ts';
import { predecessorRefused } from '../../model/refusals.ts';
import type { Request } from '../../model/requests.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';
import type { ProposalSequence } from '../nodes/proposal-sequence.ts';
import type { PendingSettlements } from '../queues/queue-subscription.ts';
import { searchDelayed } from '../../schedule/delayed-messages.ts';

type CancelRequest = Extract<Request, { type: 'cancelDelayed' }>;

/** A command is proposed once it has this many messages. */
const positionsMax = 3000;

interface Cancellation {
  readonly session: EdgeSession;
  readonly request: CancelRequest;
  readonly epoch: number;
  /** The number, in the node's sequence, of the command that must be applied before the next step. */
  number: number;
  /**
   * The search for delayed messages. Each step yields a group to cancel, or null if it has found none. The field is
   * null until the empty command is applied.
   */
  search: Iterator<PendingSettlements | null, void> | null;
  /**
   * The number of the session's last topic message before the request. The reply waits until that message is complete.
   */
  published: number;
}

/**
 * Cancels the messages that were sent with a delay and are not due yet. The client's node searches for them, because
 * only this node knows the client's permissions. The node first sends an empty command through the log. When that
 * command is applied, the state has every message that was confirmed before the request, and no message that the
 * session sends after the request.
 */
export class DelayCancellations {
  readonly #context: EdgeContext;
  readonly #sequence: ProposalSequence;
  #running: Cancellation[] = [];

  constructor(context: EdgeContext, sequence: ProposalSequence) {
    this.#context = context;
    this.#sequence = sequence;
  }

  start(session: EdgeSession, request: CancelRequest): void {
    const { epoch } = this.#sequence;
    const number = epoch === 0 ? 0 : this.#sequence.settle([], [], false);
    this.#running.push({ session, request, epoch, number, search: null, published: 0 });
    this.#context.turns.add(this);
  }

  /** The log has just completed that number of the node's sequence. */
  handleCompleted(number: number): void {
    for (const cancellation of this.#running) {
      if (cancellation.search !== null || cancellation.number > number) continue;
      cancellation.search = this.#search(cancellation.request, this.#context.state.applied);
      cancellation.published = cancellation.session.lastPublished;
    }
  }

  get hasWork(): boolean {
    return this.#running.length > 0;
  }

  flush(effects: BrokerEffect[]): void {
    const { state, options } = this.#context;
    const completed = state.sequences.get(options.node)?.number ?? 0;
    // If this node has caught up by a snapshot, it has not applied the empty command, so nothing has called
    // `handleCompleted`.
    this.handleCompleted(completed);
    this.#running = this.#running.filter((cancellation) => !this.#advance(cancellation, completed, effects));
  }

  /** Returns true once the request is answered or void. */
  #advance(cancellation: Cancellation, completed: number, effects: BrokerEffect[]): boolean {
    const { session, request, epoch, number, search, published } = cancellation;
    if (session.acceptance === 'refused') {
      session.reply(request.token, predecessorRefused(), effects);
      return true;
    }
    // The sessions of a void sequence are abandoned.
    if (epoch !== this.#sequence.epoch) return true;
    if (search === null || number > completed || session.acceptance === 'refusalWaits') return false;
    const { turnBudget } = this.#context;
    const groups: PendingSettlements[] = [];
    let isOver = false;
    for (let positions = 0; !isOver && positions < positionsMax && !turnBudget.isSpent;) {
      turnBudget.spend();
      const { done, value: group } = search.next();
      if (done === true) isOver = true;
      else if (group !== null) positions += groups[groups.push(group) - 1]!.positions.length;
    }
    if (groups.length > 0) cancellation.number = this.#sequence.settle(groups, [], false);
    const { lastNumber, size } = this.#sequence.publications;
    if (!isOver || groups.length > 0 || lastNumber - size < published) return false;
    session.reply(request.token, null, effects);
    return true;
  }

  *#search({ mayWrite, only }: CancelRequest, through: number): Generator<PendingSettlements | null, void> {
    const context = this.#context;
    const ports = { state: () => context.state, nowMs: () => context.options.wallMs() };
    for (const found of searchDelayed({ ...ports, ...only, through, accepts: mayWrite }))
      yield found && { consumer: 0, ...found, outcome: 'cancel', counts: [], state: 'proposed' };
  }
}
