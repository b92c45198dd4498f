import type { Reason, ReasonCode } from '../explain/types.ts';
import type { AlarmCode } from './types.ts';

/** Why a reason raises no alarm by itself. A backlog that grows has an alarm with any reason (`StalledQueues`). */
type Harmless =
  | 'nothing blocks the messages'
  | 'the sender or the policy has asked for it'
  | 'it tells what has happened'
  | 'it ends when the clients that cause it read, or are closed with an alarm'
  | 'the queue that it names has its own reasons';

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
  left: 'it tells what has happened',
  destroyed: 'it tells what has happened',
  missed: 'it tells what has happened',
  'lost-connections': 'it tells what has happened',
  'output-full': 'it ends when the clients that cause it read, or are closed with an alarm',
  stored: 'the queue that it names has its own reasons',
};

/** A reason with the alarm that it raises. */
export interface AlarmingReason {
  readonly alarm: AlarmCode;
  readonly reason: Reason;
}

/** Tells a jam from work in progress. */
export interface ProgressMeasure {
  /** It falls when there is progress. A count of finished work is therefore negated. */
  readonly level: number;
  /** The alarm needs a higher level than at the start. */
  readonly mustRise?: true;
  /** The backlog has grown for minutes, so a falling level is no progress. */
  readonly isGrowing?: boolean;
}

interface Wait {
  readonly sinceMs: number;
  readonly firstLevel: number;
  readonly lastLevel: number;
  readonly goesOn: boolean;
  readonly hasLasted: boolean;
}

/** Follows the reasons of one queue, subscriber or node over time. */
export class LastingReasons {
  #waits: ReadonlyMap<AlarmCode, Wait> = new Map();

  /** True if no reason is on its way to an alarm. */
  get isEmpty(): boolean {
    return this.#waits.size === 0;
  }

  /** True if there was no progress for that alarm between the last two updates. */
  isStill(alarm: AlarmCode): boolean {
    return this.#waits.get(alarm)?.goesOn === true;
  }

  /**
   * Takes the alarms of the present reasons (`alarmsOf`), and returns the first one of each alarm that has had a reason, and no progress, for
   * `waitMs`. `measure` returns null for alarms that the caller does not raise.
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
      // A small dip does not end an alarm, which would then come and go.
      const goesOn =
        before !== undefined && (isGrowing || level >= (before.hasLasted ? before.firstLevel : before.lastLevel));
      const sinceMs = goesOn ? before.sinceMs : nowMs;
      // When the growth has ended, the first progress ends the alarm.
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
