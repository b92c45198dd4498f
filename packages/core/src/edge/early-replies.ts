import type { TurnList } from '@lockstep/kernel';
import type { BrokerEffect } from '../model/effects.ts';
import { Fifo } from '../model/fifo.ts';
import { reply } from './edge-session.ts';
import type { EdgeSession } from './edge-session.ts';
import type { NodeOutbox } from './node-outbox.ts';
import type { NewMessage } from '../model/requests.ts';

interface EarlySend {
  /** Its number in the node's stream, and among the session's durable requests. */
  readonly number: number;
  readonly issued: number;
  /** The session's last earlier request that is answered only when it is applied. */
  readonly after: number;
  readonly token: number;
}

/** A session's early sends that are not applied yet, in order. The first `answered` of them have their replies. */
interface SessionSends {
  readonly sends: Fifo<EarlySend>;
  answered: number;
}

/**
 * Answers non-persistent SENDs to queues once the master has accepted them for its log, so that their producers do not
 * wait for disks (ADR 0026). Replies keep their order: one behind a persistent message waits until that is applied.
 */
export class EarlyReplies {
  /** A SEND of this turn waits for its reply. */
  hasWork = false;
  readonly #outbox: NodeOutbox;
  readonly #turns: TurnList<BrokerEffect[]>;
  readonly #bySession = new Map<EdgeSession, SessionSends>();
  /** Sessions with a SEND that the master has not accepted yet. */
  readonly #waiting = new Set<EdgeSession>();
  /** The present master has accepted the stream's numbers up to this one. */
  #accepted = 0;

  constructor(outbox: NodeOutbox, turns: TurnList<BrokerEffect[]>) {
    this.#outbox = outbox;
    this.#turns = turns;
  }

  /** The session's latest request is a non-persistent SEND with that number. `canWait`: it has no receipt. */
  add(session: EdgeSession, token: number, number: number, canWait: boolean): void {
    if (session.hasWaitingSteps) return;
    const { issued } = session;
    if (session.lastNonPersistent !== issued - 1) session.lastAwaited = issued - 1;
    session.lastNonPersistent = issued;
    if (canWait) return;
    let known = this.#bySession.get(session);
    if (known === undefined) this.#bySession.set(session, (known = { sends: new Fifo(), answered: 0 }));
    known.sends.push({ number, issued, after: session.lastAwaited, token });
    this.#waiting.add(session);
    if (!this.hasWork) this.#turns.add(this);
    this.hasWork = true;
  }

  flush(): void {
    if (this.hasWork) this.#outbox.send({ type: 'askAccepted' });
    this.hasWork = false;
  }

  handleAccepted(number: number, effects: BrokerEffect[]): void {
    this.#accepted = number;
    for (const session of this.#waiting) this.answerDue(session, effects);
  }

  /** The next master may refuse what the last one has accepted. */
  handleDetached(): void {
    this.#accepted = 0;
  }

  /** Another request of the session is applied. True: it has its reply already. */
  complete(session: EdgeSession): boolean {
    const known = this.#bySession.size === 0 ? undefined : this.#bySession.get(session);
    if (known?.sends.peek()!.issued !== session.applied) return false;
    known.sends.shift();
    if (known.sends.size === 0) this.remove(session);
    if (known.answered === 0) return false;
    known.answered--;
    return true;
  }

  answerDue(session: EdgeSession, effects: BrokerEffect[]): void {
    const known = this.#bySession.size === 0 ? undefined : this.#bySession.get(session);
    if (known === undefined || session.isRefused) return;
    for (let next = known.sends.at(known.answered); next !== undefined; next = known.sends.at(++known.answered)) {
      if (next.number > this.#accepted || next.after > session.applied) return;
      effects.push(reply(session, next.token, null));
    }
    this.#waiting.delete(session);
  }

  remove(session: EdgeSession): void {
    this.#bySession.delete(session);
    this.#waiting.delete(session);
  }
}

/** A duplicate id and a schedule promise something beyond the message, which the disks must keep. */
export function needsNoDisk({ attributes }: NewMessage): boolean {
  return attributes?.persistence === 'no' && attributes.duplicateId === '' && attributes.schedule === null;
}
