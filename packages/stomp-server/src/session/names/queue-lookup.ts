import { aliasTargetOf } from '@lockstep/kernel';
import { FrameError } from '../frame-error.ts';

import type { Frame } from '../../codec/index.ts';
import type { SessionContext, SessionOptions } from '../session-context.ts';

interface LookupParts {
  readonly context: SessionContext;
  readonly masterHasQueue: NonNullable<SessionOptions['masterHasQueue']>;
  /** Tries the frame again. */
  readonly handle: (frame: Frame) => FrameError | null;
  /** Gets the fault that remains, before `SessionEvents.onWaitEnded`. */
  readonly onDone: (frame: Frame, fault: FrameError | null) => void;
}

/**
 * Asks the master about each queue of a frame that this node does not know and the client may not create. An empty queue
 * is not in the log, so only the master knows all of them.
 */
export async function retryWithMaster(frame: Frame, first: FrameError, parts: LookupParts): Promise<void> {
  const { context, masterHasQueue, handle, onDone } = parts;
  const found: string[] = [];
  let fault: FrameError | null = first;
  while (fault?.unknownQueue !== undefined && !found.includes(fault.unknownQueue)) {
    const queue: string = fault.unknownQueue;
    const names = [queue, aliasTargetOf(queue)].filter((name) => name !== null);
    const answers = await Promise.all(names.map((name) => masterHasQueue(context.broker.toCanonical(name))));
    if (answers.includes(null))
      fault = new FrameError({
        message: `${fault.message}, and no master says whether the queue exists`,
        isTemporary: true,
      });
    if (!answers.includes(true) || answers.includes(null)) break;
    found.push(queue);
    context.queuesAtMaster = found;
    fault = handle(frame);
    context.queuesAtMaster = [];
  }
  onDone(frame, fault);
  context.events.onWaitEnded?.();
}
