import type { Reason, ReasonCode } from '../explain/types.ts';
import type { AlarmCode } from './types.ts';

/** Why a reason raises no alarm by itself. A backlog that grows has an alarm with any reason (`StalledQueues`). */
type Harmless =
  | 'nothing blocks the messages'
  | 'the sender or the policy has asked for it'
  | 'it tells what has happened'
  | 'it ends when the clients that cause it read, or are closed with an alarm'
  | 'the queue that it names has its own reasons'
  | 'the branch that it names has its own alarm';

const ofConsumers = ['consumer-stuck', 'consumers-slow'] as const;

/**
 * The alarms that each reason of `explain` raises when it lasts. A new reason does not compile without a line here, and
 * `test/simulation/alarms` fails until an incident raises its alarm.
 */
export const reasonAlarms: Readonly<Record<ReasonCode, readonly AlarmCode[] | Harmless>> = {
  'no-master': ['no-majority'],
  'master-silent': ['no-majority'],
  'node-waits': ['no-majority'],
  'node-behind': ['clients-wait'],
  'producers-held': ['clients-wait'],

  'queue-waits': ['queue-blocked'],
  'node-away': ['queue-blocked'],
  'consumer-joining': ['queue-blocked'],
  settling: ['queue-blocked'],
  unreadable: ['queue-blocked'],
  paused: ['queue-paused'],
  'no-consumer': ['no-consumer'],
  'not-selected': ['no-consumer'],
  'windows-full': ofConsumers,
  'all-held': ofConsumers,
  'group-held': ofConsumers,
  'runs-alone': ofConsumers,
  exclusive: ofConsumers,
  held: ['consumer-stuck'],
  outpaced: ['consumers-slow'],
  'delivery-limit': ['consumers-slow'],
  'group-order': ['consumers-slow'],
  'slow-socket': ['consumer-stuck', 'subscriber-slow'],
  'subscriber-behind': ['subscriber-slow'],
  'reader-behind': ['subscriber-slow'],
  'dead-letter': ['dead-letters'],
  'dead-letters': ['dead-letters'],
  died: ['dead-letters'],

  'far-consumers': ['link-stuck'],
  bound: ['link-stuck'],
  'far-consumers-lost': ['no-consumer'],
  'link-refused': ['link-refused'],
  'link-down': ['link-down'],

  'queue-full': ['queue-full'],
  'store-full': ['store-full'],
  'index-full': ['index-full'],
  'heap-full': ['heap-full'],
  'streams-full': ['streams-full'],
  'forwards-full': ['forwards-full'],
  'host-full': ['host-full'],
  'disk-full': ['disk-full'],
  'disk-filling': ['disk-filling'],

  moving: 'nothing blocks the messages',
  empty: 'nothing blocks the messages',
  stream: 'nothing blocks the messages',
  'no-subscriber': 'nothing blocks the messages',
  'unknown-destination': 'nothing blocks the messages',
  'unknown-message': 'nothing blocks the messages',
  'not-stored': 'nothing blocks the messages',
  delayed: 'the sender or the policy has asked for it',
  scheduled: 'the sender or the policy has asked for it',
  collects: 'the sender or the policy has asked for it',
  failing: 'it tells what has happened',
  left: 'it tells what has happened',
  destroyed: 'it tells what has happened',
  missed: 'it tells what has happened',
  'lost-connections': 'it tells what has happened',
  'output-full': 'it ends when the clients that cause it read, or are closed with an alarm',
  prepared: 'the branch that it names has its own alarm',
  stored: 'the queue that it names has its own reasons',
};

/** A reason with the alarm that it raises. */
export interface AlarmingReason {
  readonly alarm: AlarmCode;
  readonly reason: Reason;
}

/** A number by which `LastingReasons` tells whether the work behind a reason advances, such as the size of a backlog. */
export interface ProgressMeasure {
  /** A lower level means progress. A count of finished work is therefore negated. */
  readonly level: number;
  /** A level that merely stays the same raises no alarm: it must be higher than when the wait began. */
  readonly mustRise?: true;
  /** The backlog has grown for minutes, so a falling level is not progress. */
  readonly isGrowing?: boolean;
}

/** The time for which one alarm has had a reason and no progress. */
interface Wait {
  readonly sinceMs: number;
  readonly firstLevel: number;
  readonly lastLevel: number;
  /** The last update found no progress. False: the wait began with that update. */
  readonly goesOn: boolean;
  /** The alarm is raised. */
  readonly hasLasted: boolean;
}

/**
 * Decides when the reasons of one queue, subscriber or node have lasted long enough for an alarm. Most reasons also apply
 * for moments in a healthy broker, so a reason counts only while there is no progress, and progress restarts the wait.
 *
 * For example, the level is a backlog, and `waitMs` is 30 s:
 *
 * ```text
 *   time   level
 *    0 s   1,200   the wait begins
 *   10 s   1,100   progress: the wait begins again
 *   20 s   1,150
 *   30 s   1,200
 *   40 s   1,300   30 s without progress: the alarm begins
 *   50 s   1,250   the alarm stays, because the level is not below that of the wait's beginning
 *   60 s   1,050   the alarm ends
 * ```
 */
export class LastingReasons {
  #waits: ReadonlyMap<AlarmCode, Wait> = new Map();

  /** True if the last update had no reason that can raise an alarm. */
  get isEmpty(): boolean {
    return this.#waits.size === 0;
  }

  /** True if there was no progress for that alarm between the last two updates. */
  isStill(alarm: AlarmCode): boolean {
    return this.#waits.get(alarm)?.goesOn === true;
  }

  /**
   * Takes the present reasons with their alarms (`alarmsOf`). Returns the alarms that have had a reason, and no progress,
   * for `waitMs`, each with its first reason. `measure` returns null for alarms that the caller does not raise.
   */
  update(
    present: readonly AlarmingReason[],
    measure: (found: AlarmingReason) => ProgressMeasure | null,
    nowMs: number,
    waitMs: number,
  ): readonly AlarmingReason[] {
    const waits = new Map<AlarmCode, Wait>();
    const lasting: AlarmingReason[] = [];
    for (const found of present) {
      const backlog = waits.has(found.alarm) ? null : measure(found);
      if (backlog === null) continue;
      const { level, mustRise = false, isGrowing = false } = backlog;
      const before = this.#waits.get(found.alarm);
      // A raised alarm compares with the first level, so that a small dip does not make it come and go.
      const goesOn =
        before !== undefined && (isGrowing || level >= (before.hasLasted ? before.firstLevel : before.lastLevel));
      const sinceMs = goesOn ? before.sinceMs : nowMs;
      // While the backlog grows, `firstLevel` follows the level. Once the growth has ended, any fall below the last
      // level therefore ends the alarm.
      const firstLevel = goesOn && !isGrowing ? before.firstLevel : level;
      const hasLasted = goesOn && nowMs - sinceMs >= waitMs && (isGrowing || !mustRise || level > firstLevel);
      waits.set(found.alarm, { sinceMs, firstLevel, lastLevel: level, goesOn, hasLasted });
      if (hasLasted) lasting.push(found);
    }
    this.#waits = waits;
    return lasting;
  }
}

/** Pairs each reason with the alarms that it raises when it lasts. */
export function alarmsOf(reasons: readonly Reason[]): readonly AlarmingReason[] {
  return reasons.flatMap((reason) => {
    const alarms = reasonAlarms[reason.code];
    return typeof alarms === 'string' || reason['isNormal'] === true ? [] : alarms.map((alarm) => ({ alarm, reason }));
  });
}
