import type { Clock, Timer } from '@lockstep/kernel';

import { transactionOperations } from '../codec/layouts.ts';
import type { AnyStructure } from '../codec/layouts.ts';
import type { JmsRefusal } from '../jms-refusal.ts';
import type { OnAnswer } from './stomp-requests.ts';

const retryMs = 250;

export interface RestorationOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  /** How long a refusal that can pass is retried. */
  readonly patienceMs: number;
  /** A retry has written frames. */
  readonly onRetried: () => void;
  /** The client lacks something that it believes to have, so it must connect again. */
  readonly onFailed: (refusal: JmsRefusal) => void;
}

/**
 * After a fail-over, a client replays its state: temporary destinations, sessions, producers, consumers, and open
 * transactions, in this order. It does not wait for the answers, and its application learns of no refusal. So a refusal
 * that can pass is retried here: for example, the old connection still has the durable subscription until the lease of
 * its node has expired. Any other refusal ends the connection.
 *
 * No command ends the replay. It is over at the latest when a command arrives that is never a part of it.
 */
export class Restoration {
  readonly isReconnect: boolean;
  /** The number of sessions that the client has replayed. Only this class sets it. */
  sessions = 0;
  readonly #options: RestorationOptions;
  readonly #timers = new Set<Timer>();
  #isReplaying: boolean;

  constructor(isReconnect: boolean, options: RestorationOptions) {
    this.isReconnect = isReconnect;
    this.#isReplaying = isReconnect;
    this.#options = options;
  }

  /** Whether the current command may be a replayed one. */
  get isReplaying(): boolean {
    return this.#isReplaying;
  }

  /** The client has shown that it waits for answers again. */
  end(): void {
    this.#isReplaying = false;
  }

  /** Must be called before each command is handled. */
  observe(command: AnyStructure): void {
    if (!this.#isReplaying) return;
    if (command.kind === 'SessionInfo') this.sessions++;
    this.#isReplaying = mayBeReplayed(command);
  }

  /**
   * Carries out the current command by calling `attempt`, and calls `onAnswer` with the last result. An `attempt` may
   * return without an answer, if the client no longer needs it.
   */
  carryOut(attempt: (onAnswer: OnAnswer) => void, onAnswer: OnAnswer): void {
    if (!this.#isReplaying) return attempt(onAnswer);
    const { clock, patienceMs, onRetried, onFailed } = this.#options;
    const untilMs = clock.monotonicMs() + patienceMs;
    const handleAnswer: OnAnswer = (refusal) => {
      if (refusal === null) return onAnswer(null);
      if (!canPass(refusal) || clock.monotonicMs() >= untilMs) {
        onAnswer(refusal);
        return onFailed(refusal);
      }
      const timer = clock.setTimer(retryMs, () => {
        this.#timers.delete(timer);
        attempt(handleAnswer);
        onRetried();
      });
      this.#timers.add(timer);
    };
    attempt(handleAnswer);
  }

  /** Runs `work` as a part of the replay, although the current command is none. */
  asReplayed(work: () => void): void {
    const wasReplaying = this.#isReplaying;
    this.#isReplaying = true;
    work();
    this.#isReplaying = wasReplaying;
  }

  cancel(): void {
    for (const timer of this.#timers) timer.cancel();
  }
}

/** `not-found`: the claim of a consumer's temporary destination may be waiting for its own retry. */
function canPass({ isTemporary, code }: JmsRefusal): boolean {
  return isTemporary || code === 'in-use' || code === 'not-found';
}

const stateKinds: ReadonlySet<AnyStructure['kind']> = new Set([
  'DestinationInfo',
  'SessionInfo',
  'ProducerInfo',
  'ConsumerInfo',
]);

function mayBeReplayed(command: AnyStructure): boolean {
  if (command.kind === 'TransactionInfo') {
    const { operation, transactionId } = command;
    if (transactionId?.kind !== 'XaTransactionId') return operation === transactionOperations.begin;
    return operation !== transactionOperations.commit && operation !== transactionOperations.forget;
  }
  if (command.kind === 'Message') return command.transactionId !== null;
  // A transaction's producer is replayed and removed again if the application has closed it.
  if (command.kind === 'RemoveInfo') return command.objectId?.kind === 'ProducerId';
  return stateKinds.has(command.kind);
}
