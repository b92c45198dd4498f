/** Before a session refuses a frame for something that its node does not know, it asks the master. */
import { aliasTargetOf } from '@lockstep/kernel';
import { FrameError } from './frame-error.ts';

import type { Frame } from '../codec/index.ts';
import type { MasterQuestions, SessionContext } from './session-context.ts';

interface LookupParts {
  readonly context: SessionContext;
  readonly master: MasterQuestions;
  /** Tries the frame again. */
  readonly handle: (frame: Frame) => FrameError | null;
  /** Gets the refusal that remains after the retry, or null. It is called before `SessionEvents.onWaitEnded`. */
  readonly onDone: (frame: Frame, refusal: FrameError | null) => void;
}

export function mayPassWithMaster(refusal: FrameError): boolean {
  return refusal.unknownQueue !== undefined || refusal.unknownPosition !== undefined;
}

export async function retryWithMaster(frame: Frame, first: FrameError, parts: LookupParts): Promise<void> {
  const { unknownPosition } = first;
  const refusal = await (unknownPosition === undefined
    ? retryWithQueues(frame, first, parts)
    : retryWithPosition(frame, unknownPosition, parts));
  parts.onDone(frame, refusal);
  parts.context.events.onWaitEnded?.();
}

/**
 * Asks about each queue of a frame that this node does not know and the client may not create. An empty queue is not in
 * the log, so only the master knows all of them.
 */
async function retryWithQueues(frame: Frame, first: FrameError, parts: LookupParts): Promise<FrameError | null> {
  const { context, master, handle } = parts;
  const found: string[] = [];
  let refusal: FrameError | null = first;
  while (refusal?.unknownQueue !== undefined && !found.includes(refusal.unknownQueue)) {
    const queue: string = refusal.unknownQueue;
    const names = [queue, aliasTargetOf(queue)].filter((name) => name !== null);
    const answers = await Promise.all(names.map((name) => master.hasQueue(context.broker.toCanonical(name))));
    if (answers.includes(null))
      return new FrameError({
        code: 'unavailable',
        message: `${refusal.message}, and no master says whether the queue exists`,
        isTemporary: true,
      });
    if (!answers.includes(true)) break;
    found.push(queue);
    context.queuesAtMaster = found;
    refusal = handle(frame);
    context.queuesAtMaster = [];
  }
  return refusal;
}

/**
 * A client that has reconnected may settle a message that it got from a node which is ahead of this one. The session
 * asks the master whether the log has reached that message's position. If no master answers, the session assumes that
 * it has, which is safe because such an ACK or NACK has no effect.
 */
async function retryWithPosition(frame: Frame, position: number, parts: LookupParts): Promise<FrameError | null> {
  const { context, master, handle } = parts;
  context.deliveries.positionAtMaster = (await master.appliedPosition()) ?? position;
  return handle(frame);
}
