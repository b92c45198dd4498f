import type { BrokerEffect } from '../../model/effects.ts';
import type { Refusal } from '../../model/requests.ts';
import type { TransactionPart } from '../../state/nodes/proposal-sequence-state.ts';
import type { EdgeParts } from '../edge-parts.ts';
import type { Proposal, ProposalSequence } from '../nodes/proposal-sequence.ts';
import type { QueueSubscription } from '../queues/queue-subscription.ts';
import { withPositions } from './edge-session.ts';
import type { EdgeSession } from './edge-session.ts';
import type { SessionSubscriptions } from './session-subscriptions.ts';
import type { KeyResult } from '../../model/message-key.ts';
import type { SessionRequests } from './session-requests.ts';

type Abandon = (session: EdgeSession, reason: string, effects: BrokerEffect[]) => void;

/**
 * Answers the sessions' requests once the log or the master has decided them. The node numbers its *proposals* for the
 * log, and separately its *publications*, the topic messages that it sends to the master. Outcomes arrive in the order
 * of these numbers, and one outcome can cover several of them.
 *
 * Invariant: every answer is true. If neither a RECEIPT nor a refusal would be, the session is abandoned: it ends
 * without an answer, as if its connection had broken.
 */
export class RequestOutcomes {
  readonly #parts: EdgeParts;
  readonly #sequence: ProposalSequence;
  readonly #requests: SessionRequests;
  readonly #subscriptions: SessionSubscriptions;
  readonly #abandon: Abandon;

  constructor(parts: EdgeParts, requests: SessionRequests, subscriptions: SessionSubscriptions, abandon: Abandon) {
    this.#parts = parts;
    this.#sequence = parts.sequence;
    this.#requests = requests;
    this.#subscriptions = subscriptions;
    this.#abandon = abandon;
  }

  /**
   * Completes the node's proposals up to the number `through`. `refusal` null: they took effect. `parts` are the results
   * of a transaction, and `key` is the result of a SEND with a key.
   */
  completeNumbers(
    through: number,
    refusal: Refusal | null,
    parts: readonly TransactionPart[],
    effects: BrokerEffect[],
    key?: KeyResult,
  ): void {
    for (let proposal = this.#sequence.take(through); proposal !== null; proposal = this.#sequence.take(through)) {
      if (proposal.type !== 'command') this.#completeSettlements(proposal, refusal === null, effects);
      if (proposal.type === 'settle') {
        for (const session of proposal.sessions) this.#requests.complete(session, refusal, null, effects);
      } else if (proposal.session !== null) {
        const sends = proposal.type === 'commit' && refusal === null ? withPositions(proposal.topicSends, parts) : null;
        this.#requests.complete(proposal.session, refusal, sends, effects, key);
      }
    }
  }

  /** A snapshot hides the outcome of the node's proposals up to the number `through`. Abandons their sessions. */
  abandonSkipped(through: number, effects: BrokerEffect[]): void {
    const asked: EdgeSession[] = [];
    for (let proposal = this.#sequence.take(through); proposal !== null; proposal = this.#sequence.take(through)) {
      if (proposal.type !== 'command') this.#completeSettlements(proposal, false, effects);
      if (proposal.type === 'settle') for (const session of proposal.sessions) asked.push(session);
      else if (proposal.session !== null) asked.push(proposal.session);
    }
    for (const session of asked) {
      session.continuity = 'gap';
      session.dropSteps();
      session.takeLogged();
      this.#abandon(session, 'this node has skipped the outcome of a request with a snapshot', effects);
    }
  }

  /** Completes the node's topic messages up to `number`; `refusal` applies to the last one. */
  completePublications(number: number, refusal: Refusal | null, effects: BrokerEffect[]): void {
    const { publications } = this.#sequence;
    for (let next = publications.take(number); next !== null; next = publications.take(number)) {
      const { session, token, isCommitted } = next.request;
      const isRefused = refusal !== null && next.number === number;
      // A refused topic message may belong to a request whose other messages take effect: those in the log, earlier
      // topic messages, or later ones. Neither a RECEIPT nor a refusal would then be true, so the session is abandoned.
      const isPartial = isCommitted || session.hasPublishedPart || (token === null && session.isIndependent);
      session.hasPublishedPart = token === null && !isCommitted && !isRefused;
      if (isRefused && (isPartial || !session.isIndependent)) session.continuity = 'gap';
      if (isRefused && isPartial)
        this.#abandon(session, `its transaction is committed without a topic message: ${refusal.message}`, effects);
      if (isRefused && token !== null) session.markRefused();
      session.reply(token, isRefused ? refusal : null, effects);
    }
  }

  /** The master has accepted or refused the consumer. */
  answer(consumer: QueueSubscription, refusal: Refusal | null, effects: BrokerEffect[]): void {
    const { session, token } = consumer;
    consumer.token = null;
    if (token === null) return;
    if (refusal !== null) this.#subscriptions.forgetRefused(consumer);
    session.reply(token, refusal, effects);
  }

  #completeSettlements(
    proposal: Exclude<Proposal, { type: 'command' }>,
    accepted: boolean,
    effects: BrokerEffect[],
  ): void {
    const { number, groups } = proposal;
    const isSettled =
      proposal.type === 'commit' && proposal.branch !== undefined
        ? !this.#parts.branches.complete(proposal.session, { order: proposal.branch, groups }, accepted)
        : accepted;
    this.#parts.consumers.completeSettlements(number, groups, isSettled, (ended) => this.answer(ended, null, effects));
  }
}
