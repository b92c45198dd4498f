import type { SessionId } from '@lockstep/kernel';

import type { Frame } from '../codec/index.ts';
import { FrameError } from './frame-error.ts';
import type { SessionBroker } from './names/host-broker.ts';

/** The client never sees it. */
const notCaughtUp = new FrameError({
  code: 'unavailable',
  message: 'this node has not caught up with the master',
  needsCatchUp: true,
});

/**
 * Lets a frame wait until this node has applied the declarations that any client has a receipt for. The handler returns
 * the result of `require` like a refusal, before it changes anything. The session then reads no further frames, and
 * handles that frame again when the node has caught up.
 */
export class CatchUp {
  /** The frame that waits; null: none. Only this class sets it. */
  waiting: Frame | null = null;
  #hasCaughtUp = false;

  /** Null: the node has caught up since the present frame arrived. */
  require(): FrameError | null {
    return this.#hasCaughtUp ? null : notCaughtUp;
  }

  begin(frame: Frame, session: SessionId, broker: SessionBroker): void {
    this.waiting = frame.copy();
    broker.submit({ type: 'catchUp', session });
  }

  /** Called for the effect `caughtUp`. Returns the frame to handle again. */
  takeFrame(): Frame | null {
    const frame = this.waiting;
    this.waiting = null;
    this.#hasCaughtUp = frame !== null;
    return frame;
  }

  /** That frame has been accepted or refused. */
  endFrame(): void {
    this.#hasCaughtUp = false;
  }
}
