import { Fifo, planUnqualified } from '@lockstep/core';
import type { NewMessage, Plan } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';

import type { ErrorCode, Frame } from '../../codec/index.ts';
import type { HostBroker } from '../names/host-broker.ts';
import type { PendingBrokerRequests } from '../pending-broker-request.ts';

/** Why a request has failed that the session carries out itself, such as the renewal of a token. */
export interface SessionRequestFailure {
  readonly code: ErrorCode;
  readonly reason: string;
}

/** A request has succeeded, and its RECEIPT has these headers. */
export interface SessionRequestAnswer {
  readonly headers: Readonly<Record<string, string | number>>;
}

/** Null: the request has succeeded, and has a plain RECEIPT. */
export type SessionRequestOutcome = SessionRequestFailure | SessionRequestAnswer | null;

/** The parts of a `SessionContext` that the requests use. */
interface RequestContext {
  readonly id: SessionId;
  readonly broker: Pick<HostBroker, 'submit'>;
  readonly unanswered: PendingBrokerRequests;
  readonly events: { onCompleted?(request: number, outcome: SessionRequestOutcome): void };
  expedite(): void;
}

/** Carries out a request. It never rejects. */
type Task = () => Promise<SessionRequestOutcome>;

/** The checks for the destination to which a request's replies go. */
export function planReplies(replyTo: string): Plan {
  return [{ action: 'write', destination: replyTo, role: 'reply-to' }, ...planUnqualified('write', replyTo)];
}

/**
 * The requests of a session that the node's services carry out, such as those for statistics. They run one at a time.
 * Each waits for the session's earlier requests, so that it sees their effects.
 */
export class ServiceRequests {
  readonly #context: RequestContext;
  readonly #waiting = new Fifo<{ readonly token: number; readonly task: Task }>();
  /** The last message that the running task has sent, and the function that lets the task go on. */
  #sending: { readonly token: number; readonly resume: () => void } | null = null;
  /** The token of the last request of `addBeforeSends`; 0: there was none. */
  #beforeSends = 0;
  #isStopped = false;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  /** The session is over, and a task must end. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether the session's next messages must wait for a request of `addBeforeSends`. */
  get holdsSends(): boolean {
    return this.#context.unanswered.isUnanswered(this.#beforeSends);
  }

  /** The frame's RECEIPT or ERROR follows when the task is done. `bytes`: what the task keeps of the frame. */
  add(frame: Frame, destination: string, bytes: number, task: Task): null {
    this.#enqueue(frame, destination, bytes, task);
    return null;
  }

  /** Like `add`, for a task that must not find the messages that the client sends after this frame. */
  addBeforeSends(frame: Frame, destination: string, task: Task): null {
    this.#beforeSends = this.#enqueue(frame, destination, 0, task);
    return null;
  }

  #enqueue(frame: Frame, destination: string, bytes: number, task: Task): number {
    const context = this.#context;
    context.expedite();
    const token = context.unanswered.add(frame.command, destination, frame.header('receipt'), bytes);
    this.#waiting.push({ token, task });
    this.proceed();
    return token;
  }

  /** Must be called whenever a request of the session has been answered. */
  proceed(): void {
    const { unanswered, events } = this.#context;
    if (this.#sending !== null && !unanswered.isUnanswered(this.#sending.token)) this.#resume();
    const next = this.#waiting.peek();
    if (next === undefined || this.#isStopped || !unanswered.isOldest(next.token)) return;
    this.#waiting.shift();
    void next.task().then((outcome) => (this.#isStopped ? undefined : events.onCompleted?.(next.token, outcome)));
  }

  sendReplies(destination: string, messages: readonly NewMessage[]): Promise<void> {
    return this.send(destination, messages, 'SEND: reply-to');
  }

  /**
   * Sends messages of the session. Resolves when the broker has answered the last one. `command` begins the text of a
   * refusal.
   */
  send(destination: string, messages: readonly NewMessage[], command: string): Promise<void> {
    const { id: session, broker, unanswered } = this.#context;
    if (this.#isStopped || messages.length === 0) return Promise.resolve();
    let token = 0;
    for (const message of messages) {
      token = unanswered.add(command, destination, undefined, message.body.length);
      broker.submit({ type: 'send', session, token, destination, message });
    }
    return new Promise((resume) => (this.#sending = { token, resume }));
  }

  /** The session is over, and must submit nothing more. */
  stop(): void {
    this.#isStopped = true;
    this.#resume();
  }

  #resume(): void {
    this.#sending?.resume();
    this.#sending = null;
  }
}
