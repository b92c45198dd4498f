import { hostOf } from '@lockstep/kernel';

import { readRouteTopic } from '../../model/destinations/topic-route.ts';
import type { CostAccount } from '../limits/cost-account.ts';
import { scheduleNameBytesOf } from '../limits/costs.ts';

/** What the state knows of the schedule that has a name (ADR 0050). Times are the broker's. */
export interface NamedSchedule {
  /** See `scheduleKeyOf`. */
  readonly key: string;
  readonly position: number;
  /** See `ScheduleName.digest`. */
  readonly digest: string;
  /** The schedule runs only at the due times after this time. */
  readonly sinceMs: number;
  /** When the last run of this name was due, also under an earlier definition; 0: there was none. */
  readonly ranMs: number;
}

/**
 * Returns the key of a named schedule: its destination and its name, joined by a NUL, which no header can contain. If a
 * transaction has sent the schedule to a topic, `destination` may also list the queues that receive the message
 * (`encodeTopicRoute`). The key leaves that list out.
 */
export function scheduleKeyOf(destination: string, name: string): string {
  return `${readRouteTopic(destination)}\0${name}`;
}

/**
 * The names of the schedules. An entry ends when its schedule leaves the queue of schedules. Part of the replicated
 * state.
 */
export class ScheduleNames {
  readonly #costs: CostAccount;
  readonly #byKey = new Map<string, NamedSchedule>();
  readonly #byPosition = new Map<number, NamedSchedule>();

  constructor(costs: CostAccount) {
    this.#costs = costs;
  }

  /** In the order in which they were added. */
  all(): Iterable<NamedSchedule> {
    return this.#byKey.values();
  }

  get(key: string): NamedSchedule | undefined {
    return this.#byKey.get(key);
  }

  at(position: number): NamedSchedule | undefined {
    return this.#byPosition.get(position);
  }

  /** Adds a schedule whose name is free, or updates its times. */
  set(schedule: NamedSchedule): void {
    if (!this.#byKey.has(schedule.key)) this.#count(schedule, 1);
    this.#byKey.set(schedule.key, schedule);
    this.#byPosition.set(schedule.position, schedule);
  }

  deleteAt(position: number): void {
    const schedule = this.#byPosition.get(position);
    if (schedule === undefined) return;
    this.#byKey.delete(schedule.key);
    this.#byPosition.delete(position);
    this.#count(schedule, -1);
  }

  #count({ key }: NamedSchedule, sign: 1 | -1): void {
    for (const cost of [this.#costs.all, this.#costs.ofHost(hostOf(key))])
      cost.heapBytes += sign * scheduleNameBytesOf(key);
  }
}
