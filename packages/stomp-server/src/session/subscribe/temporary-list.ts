import type { Effect } from '@lockstep/core';
import { quoteForError, temporaryListDestination } from '@lockstep/kernel';

import type { Frame } from '../../codec/index.ts';
import { FrameError, missingHeader } from '../frame-error.ts';
import type { SessionContext } from '../session-context.ts';

const noBody = new Uint8Array(0);

/**
 * The subscription that lists the user's named temporary destinations. Its MESSAGE frames are not messages of the
 * broker: they have no window, and need no ACK.
 */
export class TemporaryList {
  readonly #context: SessionContext;
  /** Null: the client has not subscribed. */
  #id: string | null = null;
  #hasListedBefore = false;

  constructor(context: SessionContext) {
    this.#context = context;
  }

  get id(): string | null {
    return this.#id;
  }

  subscribe(frame: Frame): FrameError | null {
    const { named, deliveries } = this.#context;
    const id = frame.header('id') ?? (frame.version === '1.0' ? temporaryListDestination : undefined);
    if (id === undefined) return missingHeader('SUBSCRIBE', 'id', frame.version);
    const refusal = named.refuseUse('SUBSCRIBE', temporaryListDestination);
    if (refusal !== null) return refusal;
    if (this.#id !== null)
      return new FrameError({
        code: 'invalid-frame',
        message: `SUBSCRIBE: a second subscription to ${temporaryListDestination}`,
      });
    if (deliveries.findById(id) !== undefined)
      return new FrameError({
        code: 'invalid-frame',
        message: `SUBSCRIBE: subscription id ${quoteForError(id)} is already in use`,
      });
    // The changes for an earlier list must have passed before the new one begins.
    const wait = this.#hasListedBefore ? this.#context.requireCatchUp() : null;
    if (wait !== null) return wait;
    this.#hasListedBefore = true;
    this.#id = id;
    return this.#submit(frame, named.login);
  }

  unsubscribe(frame: Frame): null {
    this.#id = null;
    return this.#submit(frame, null);
  }

  write({ chosen, exists }: Extract<Effect, { type: 'temporaryChanged' }>): void {
    if (this.#id === null) return;
    const { writer } = this.#context;
    writer.begin('MESSAGE');
    writer.header('message-id', 'temporary');
    writer.header('subscription', this.#id);
    writer.header('destination', temporaryListDestination);
    writer.header('lockstep-temporary', exists ? 'created' : 'deleted');
    writer.header('lockstep-temporary-destination', chosen);
    writer.end(noBody);
  }

  #submit(frame: Frame, login: string | null): null {
    const { id: session, broker, unanswered } = this.#context;
    const token = unanswered.add(frame.command, temporaryListDestination, frame.header('receipt'), 0);
    broker.submit({ type: 'listTemporaries', session, token, login });
    return null;
  }
}
