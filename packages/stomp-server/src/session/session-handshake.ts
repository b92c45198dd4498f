import type { Admission, Refusal } from '@lockstep/core';
import { assert, defaultHost } from '@lockstep/kernel';

import type { Frame } from '../codec/index.ts';
import { readConnect, refuseLink, writeConnected } from './connect.ts';
import type { ConnectRequest } from './connect.ts';
import { FrameError } from './frame-error.ts';
import type { SessionContext, SessionOptions } from './session-context.ts';
import type { SessionLife } from './session-life.ts';
import { findSessionRefusal } from './subscribe/subscribe-plan.ts';

/**
 * Leads a session from CONNECT to CONNECTED: `connect`, then `completeLogin`, and then `completeClaim` if the client has
 * a client-id. Each step can end the session instead.
 */
export class SessionHandshake {
  /** The generation of the permissions with which the session was last checked: first here, then by `Session`. */
  checkedGeneration = 0;
  readonly #context: SessionContext;
  readonly #options: SessionOptions;
  readonly #life: SessionLife;
  /** The CONNECT, until the client is accepted. */
  #connecting: ConnectRequest | null = null;

  constructor(context: SessionContext, options: SessionOptions, life: SessionLife) {
    this.#context = context;
    this.#options = options;
    this.#life = life;
  }

  /** Whether CONNECT has arrived, and the client is not accepted. Its only possible request is then its claim. */
  get isPending(): boolean {
    return this.#connecting !== null;
  }

  /** Reads the first frame, and starts the check of its login. */
  connect(frame: Frame): FrameError | null {
    const request = readConnect(frame);
    if (request instanceof FrameError) return request;
    this.#life.beginAdmitting();
    this.#connecting = request;
    this.#context.events.checkLogin(request.claim);
    return null;
  }

  /** Receives the result of `SessionEvents.checkLogin`. The client is accepted now, or when it has its client-id. */
  completeLogin(admission: Admission, address: string): void {
    if (!this.#life.isAdmitting) return;
    const request = this.#connecting;
    assert(request !== null, 'a session keeps its CONNECT until the client is accepted');
    if (admission.outcome === 'overloaded') return this.#life.drop('turned-away');
    if (admission.outcome === 'refused')
      return this.#life.finish(new FrameError({ code: 'login-refused', ...admission }), request.receipt);
    const context = this.#context;
    context.access = admission.access;
    context.broker.host = admission.access.host ?? defaultHost;
    if (request.link !== null) return this.#acceptLink(request, request.link);
    const refusal = context.restrict(this.#options.restrictedUsers, address);
    if (refusal !== null) return this.#life.finish(refusal, request.receipt);
    this.#life.isAttached = true;
    context.events.onAttached?.();
    if (request.continuesAfterRefusals) {
      context.completions = new Map();
      context.broker.submit({ type: 'beginIndependent', session: context.id });
    }
    if (request.clientId === null || context.restricted) return this.#accept({ ...request, clientId: null });
    const token = context.unanswered.add('CONNECT', '', request.receipt, 0);
    const { user, owner } = admission.access;
    const who = { ...(user === null ? {} : { login: user }), ...(owner === '' ? { isGuest: true } : {}) };
    context.broker.submit({ type: 'claim', session: context.id, token, clientId: request.clientId, ...who });
  }

  /** Receives the broker's reply to the claim of the client-id. Call it only while `isPending`. */
  completeClaim(refusal: Refusal | null): void {
    const request = this.#connecting!;
    if (refusal === null) this.#accept(request);
    else if (refusal.code === 'client-id-in-use')
      this.#life.finish(
        new FrameError({ code: 'client-id-in-use', message: `CONNECT: ${refusal.message}` }),
        request.receipt,
      );
    else this.#life.drop('turned-away');
  }

  #accept(request: ConnectRequest): void {
    assert(this.#life.isAdmitting, 'a client is accepted once, and before its session ends');
    const context = this.#context;
    // The permissions may have changed while the session waited for its client-id, and `recheckAccess` skips such a
    // session.
    const refusal = findSessionRefusal(context, context.access);
    if (refusal !== null) return this.#life.finish(refusal, request.receipt);
    this.#life.open();
    this.checkedGeneration = context.access.generation;
    this.#connecting = null;
    context.clientId = request.clientId;
    const limits = context.continuesAfterRefusals ? context.limits : null;
    const mayUseKeys = context.restricted === null;
    writeConnected(context.writer, request, context.id, this.#options.self, limits, mayUseKeys);
    context.events.onConnected?.(request.heartBeat);
  }

  /** Writes CONNECTED and ends the session. */
  #acceptLink(request: ConnectRequest, link: string): void {
    const { id, access, events, writer } = this.#context;
    const refusal = refuseLink(request, access, events.onLink !== undefined);
    if (refusal !== null) return this.#life.finish(refusal, request.receipt);
    writeConnected(writer, request, id, this.#options.self);
    this.#life.leaveToLink();
    events.onLink?.(link);
  }
}
