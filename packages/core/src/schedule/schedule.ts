import { inHostOf, isTopic, scheduleQueue } from '@lockstep/kernel';
import type { MessageAttributes, MessageSchedule } from '../model/attributes.ts';
import { defaultPriority } from '../model/attributes.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import { noTraits } from '../state/messages/message-traits.ts';
import type { MessageStore } from '../state/messages/message-store.ts';
import { scheduleKeyOf } from '../state/messages/schedule-names.ts';
import type { NamedSchedule } from '../state/messages/schedule-names.ts';
import { followsClock } from './turns.ts';

/**
 * True if the message is a schedule: it is not delivered itself, but a copy is sent whenever it is due. A message that
 * is only delayed, and goes to queues alone, is not a schedule and waits in its queues.
 */
export function isScheduleMessage(destination: string, attributes: MessageAttributes | null): boolean {
  if (attributes === null || attributes.schedule === null) return false;
  const { schedule } = attributes;
  return schedule.repeat > 0 || followsClock(schedule) || splitComposite(destination).some(isTopic);
}

/** True if a named schedule has no times, and so only removes the existing schedule of that name. */
export function isScheduleRemoval({ cron, periodMs }: MessageSchedule): boolean {
  return cron === '' && periodMs === 0;
}

/** Returns the schedule that a message with those attributes would replace or remove. */
export function findNamesake(
  messages: MessageStore,
  destination: string,
  attributes: MessageAttributes | null,
): NamedSchedule | undefined {
  const named = attributes?.schedule?.named;
  return named && messages.scheduleNames.get(scheduleKeyOf(destination, named.name));
}

/**
 * Adds a schedule that was sent at that time. A schedule that `followsClock` is due at once, so that the master can
 * calculate the time of its first run. False: the new schedule is not kept, because it only removes the existing
 * schedule of its name, or equals that schedule.
 */
export function addSchedule(
  messages: MessageStore,
  destination: string,
  position: number,
  size: number,
  timestampMs: number,
  attributes: MessageAttributes,
): boolean {
  const schedule = attributes.schedule!;
  let notBeforeMs = followsClock(schedule) ? 0 : timestampMs + schedule.delayMs;
  if (schedule.named !== undefined) {
    const { name, digest } = schedule.named;
    const old = findNamesake(messages, destination, attributes);
    let sinceMs = timestampMs;
    if (old !== undefined) {
      if (old.digest === digest && !isScheduleRemoval(schedule)) return false;
      const queue = messages.directory.findScheduleQueue(old.position)!;
      // A run of the old schedule that is in flight will have no effect, so the new schedule takes over what is due.
      const dueMs = queue.list.notBeforeMs;
      if (dueMs === 0) sinceMs = Math.min(old.sinceMs, timestampMs);
      else if (dueMs <= timestampMs) notBeforeMs = dueMs;
      messages.dropFound(queue, null);
    }
    if (isScheduleRemoval(schedule)) return false;
    messages.scheduleNames.set({
      key: scheduleKeyOf(destination, name),
      position,
      digest,
      sinceMs,
      ranMs: old?.ranMs ?? 0,
    });
  }
  const traits = notBeforeMs === 0 ? null : { ...noTraits, notBeforeMs };
  messages.add(messages.queue(inHostOf(destination, scheduleQueue)), defaultPriority, position, size, 0, traits);
  return true;
}

/** Sets the next due time of a schedule; 0: the schedule ends. False: the schedule does not exist any more. */
export function advanceSchedule(messages: MessageStore, position: number, nextMs: number, hasRun: boolean): boolean {
  const queue = messages.directory.findScheduleQueue(position);
  if (queue === undefined) return false;
  const named = messages.scheduleNames.at(position);
  if (named !== undefined) {
    const ranMs = hasRun ? queue.list.notBeforeMs : named.ranMs;
    // The next run precedes the last one only after the broker's time was set back.
    messages.scheduleNames.set({ ...named, ranMs: ranMs < nextMs ? ranMs : 0 });
  }
  if (nextMs === 0) messages.dropFound(queue, null);
  else {
    queue.list.setNotBefore(nextMs);
    queue.listener?.onRequeued();
  }
  return true;
}
