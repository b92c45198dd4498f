import type { MessageSchedule } from '../model/attributes.ts';
import { Cron } from './cron.ts';
import { TimeZone } from './time-zone.ts';

/** `MessageSchedule.repeat` of an endless series. */
export const repeatForever: number = Number.MAX_SAFE_INTEGER;

/**
 * If an endless series has missed runs, as during an outage, it catches up on the runs of this many milliseconds. All
 * earlier missed runs are combined into one.
 */
const arrearsMaxMs = 60_000;

/** Returns the next due time of a schedule after the one at `dueMs`; 0: none. */
export function nextRun(schedule: MessageSchedule, sentMs: number, dueMs: number, nowMs: number): number {
  const { delayMs, periodMs, repeat, cron: text, named } = schedule;
  if (named !== undefined) return firstRun(schedule, Math.max(dueMs, nowMs - arrearsMaxMs));
  const cron = text === '' ? null : Cron.parse(text);
  // With a crontab, a new series of repetitions begins at each matching time, and ends at the next matching time.
  const beganMs = cron === null ? sentMs : (cron.upTo(dueMs - delayMs) ?? sentMs);
  const nextBeginMs = cron?.after(beganMs) ?? null;
  const done = periodMs === 0 ? repeat : Math.round((dueMs - beganMs - delayMs) / periodMs);
  const againMs = done < repeat ? skipMissedRuns(dueMs + periodMs, periodMs, repeat, nowMs) : Infinity;
  const beginMs = nextBeginMs === null ? Infinity : nextBeginMs + delayMs;
  const nextMs = Math.min(againMs, beginMs);
  if (nextMs === Infinity) return 0;
  if (cron === null || nextMs > nowMs - arrearsMaxMs) return nextMs;
  return firstRun(schedule, nowMs - arrearsMaxMs);
}

/** True if the clock decides when the schedule runs, and not the time of its SEND. */
export function followsClock({ cron, named }: MessageSchedule): boolean {
  return cron !== '' || named !== undefined;
}

/**
 * Returns the first due time after `afterMs` of a schedule that `followsClock`; 0: none. This node must know its zone.
 */
export function firstRun({ cron: text, delayMs, periodMs, named }: MessageSchedule, afterMs: number): number {
  if (text === '') return (Math.floor(afterMs / periodMs) + 1) * periodMs;
  const cron = Cron.parse(text)!;
  const beginMs = named?.zone ? TimeZone.named(named.zone)!.after(cron, afterMs) : cron.after(afterMs);
  return beginMs === null ? 0 : beginMs + delayMs;
}

function skipMissedRuns(nextMs: number, periodMs: number, repeat: number, nowMs: number): number {
  const lateMs = nowMs - arrearsMaxMs - nextMs;
  return repeat < repeatForever || lateMs <= 0 ? nextMs : nextMs + Math.ceil(lateMs / periodMs) * periodMs;
}
