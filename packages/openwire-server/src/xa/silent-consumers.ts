import type { Timer } from '@lockstep/kernel';

import { JmsRefusal } from '../jms-refusal.ts';
import type { JmsConsumer } from '../session/jms-consumer.ts';
import type { JmsConsumers } from '../session/jms-consumers.ts';
import type { JmsContext } from '../session/jms-context.ts';

/** The first branch that has failed because of a consumer. */
interface FirstFailure {
  readonly xid: string;
  /** The branches that had not ended then: see `OpenBranch`. */
  readonly running: readonly { readonly endId: number | null }[];
}

/** A manager that has ended a branch finishes it within this time, unless it has given the branch up. */
const graceMs = 1000;

const silent = new JmsRefusal(
  'rolled-back',
  'After a fail-over, an XA branch has failed and was not rolled back. Its consumer then acknowledges nothing, so it is closed. Create it again.',
);

/**
 * Guards against a fault of ActiveMQ's client. After a fail-over, a consumer can make `end` throw. If the manager then
 * does not roll that branch back, the consumer never acknowledges again, although its later branches commit. Each of
 * their messages would be processed twice.
 *
 * So while a branch has ended and is not finished, a consumer that was restored is suspect until it acknowledges. A
 * branch without acknowledgements that could have its messages must fail. If that lasts, the consumer is closed, because
 * nothing else repairs it.
 */
export class SilentConsumers {
  readonly #context: JmsContext;
  readonly #consumers: JmsConsumers;
  readonly #hasEndedBranch: () => boolean;
  readonly #acknowledging = new WeakSet<JmsConsumer>();
  readonly #closed = new WeakSet<JmsConsumer>();
  readonly #firstFailures = new WeakMap<JmsConsumer, FirstFailure>();
  #timer: Timer | null = null;

  /** `hasEndedBranch`: whether an open branch has ended without acknowledgements. */
  constructor(context: JmsContext, consumers: JmsConsumers, hasEndedBranch: () => boolean) {
    this.#context = context;
    this.#consumers = consumers;
    this.#hasEndedBranch = hasEndedBranch;
  }

  noteAck(consumer: JmsConsumer): void {
    this.#acknowledging.add(consumer);
  }

  /** Returns why a branch without acknowledgements must fail. `sessionId`: that of its sends; null: it has none. */
  findObstacle(sessionId: number | null): JmsRefusal | null {
    if (this.#listSuspects(sessionId).length === 0) return null;
    this.#timer ??= this.#context.clock.setTimer(graceMs, () => {
      this.#timer = null;
      for (const consumer of this.#listSuspects(sessionId)) this.#close(consumer);
      this.#context.onWork();
    });
    return silent;
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  /**
   * Whether a consumer may have made `end` throw, in a branch whose sends are of that session. A consumer that has just
   * been rolled back acknowledges next. If nobody uses it any more, all branches would fail, so it is closed at a further
   * failure. A branch without sends may be of another session, so then the running branches must have ended first:
   * one of them may be working on the consumer's message.
   */
  hasUnproven(xid: string, sessionId: number | null, listRunning: () => FirstFailure['running']): boolean {
    const unproven = this.#listUnproven(sessionId);
    for (const consumer of unproven) {
      const first = this.#firstFailures.getOrInsertComputed(consumer, () => ({ xid, running: listRunning() }));
      const isUnused = sessionId !== null || first.running.every(({ endId }) => endId !== null);
      if (first.xid !== xid && isUnused) this.#close(consumer);
    }
    return unproven.length > 0;
  }

  #listUnproven(sessionId: number | null): readonly JmsConsumer[] {
    if (!this.#context.restoration.isReconnect) return [];
    return this.#consumers.list().filter((consumer) => {
      const isUnproven = consumer.mayRollBackItself && !this.#acknowledging.has(consumer);
      return (
        isUnproven && consumer.held.first !== null && (sessionId ?? consumer.id.sessionId) === consumer.id.sessionId
      );
    });
  }

  #listSuspects(sessionId: number | null): readonly JmsConsumer[] {
    const suspects = this.#listUnproven(sessionId);
    return suspects.length > 0 && this.#hasEndedBranch() ? suspects : [];
  }

  #close(consumer: JmsConsumer): void {
    if (this.#closed.has(consumer)) return;
    this.#closed.add(consumer);
    this.#context.client.send({ kind: 'ConsumerControl', consumerId: consumer.id, close: true });
    this.#context.refuse({ commandId: 0, responseRequired: false }, silent);
  }
}
