import { inHostOf, isTopic, jobQueue } from '@lockstep/kernel';
import type { MessageAttributes } from '../model/attributes.ts';
import { defaultPriority } from '../model/attributes.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import { noTraits } from '../state/messages/message-traits.ts';
import type { MessageStore } from '../state/messages/message-store.ts';

/**
 * True if the message is a job: it is not delivered itself, but sent again whenever it is due. A message that is only
 * delayed, and goes to queues alone, is no job and waits in its queues.
 */
export function isJob(destination: string, attributes: MessageAttributes | null): boolean {
  if (attributes === null || attributes.schedule === null) return false;
  const { repeat, cron } = attributes.schedule;
  return repeat > 0 || cron !== '' || splitComposite(destination).some(isTopic);
}

/**
 * Adds a job that was sent at that time. A job with a crontab is due at once, so that the master can calculate its
 * first time.
 */
export function addJob(
  messages: MessageStore,
  destination: string,
  position: number,
  size: number,
  timestampMs: number,
  { schedule }: MessageAttributes,
): void {
  const isLater = schedule !== null && schedule.cron === '';
  const traits = isLater ? { ...noTraits, notBeforeMs: timestampMs + schedule.delayMs } : null;
  messages.add(messages.queue(inHostOf(destination, jobQueue)), defaultPriority, position, size, 0, traits);
}

/** Sets the next due time of a job after a run; 0: the job ends. False: the job does not exist any more. */
export function advanceJob(messages: MessageStore, position: number, nextMs: number): boolean {
  const queue = messages.directory.findJob(position);
  if (queue === undefined) return false;
  if (nextMs === 0) messages.dropFound(queue, null);
  else {
    queue.list.setNotBefore(nextMs);
    queue.listener?.onRequeued();
  }
  return true;
}
