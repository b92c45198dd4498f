/** Selects schedules and delayed messages by their next due time. Both ends belong to it. */
export interface DuePeriod {
  readonly startMs: number;
  readonly endMs: number;
}

export function isWithin({ startMs, endMs }: DuePeriod, dueMs: number): boolean {
  return startMs <= dueMs && dueMs <= endMs;
}

/** Schedules of a virtual host: those at these positions, those that are due in a period, or all. */
export type ScheduleSelection = readonly number[] | DuePeriod | 'all';

/** Narrows a search for delayed messages. */
export interface DelaySelection {
  /** Only those that become due then. */
  readonly period?: DuePeriod | null;
  /** Only this one. */
  readonly message?: { readonly queue: string; readonly position: number };
}
