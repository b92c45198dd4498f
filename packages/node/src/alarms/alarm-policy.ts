/** Without `alarmAfter` in the policy, a problem raises its alarm after this time. */
export const faultAlarmMs = 60_000;
/** Without `alarmAfter` in the policy, a smaller backlog than this may wait for any time. */
export const backlogMin = 1000;

const hourMs = 3_600_000;
const advisedTimesMs = [hourMs, 24 * hourMs, 30 * 24 * hourMs];

/** The policy `alarmAfter` of destinations. A durable subscription has the policy of its topic. */
export interface AlarmPolicies {
  /** See `DestinationPolicy.alarmAfter`. */
  readonly alarmAfterMs: (destination: string) => number | null;
  /** Tells an operator how to set `alarmAfter` to `alarmAfterMs`; null: no policy can name the destination. */
  readonly adviseAlarmAfter: (destination: string, alarmAfterMs: number) => string | null;
}

/**
 * Returns the end of a remedy, which says how to allow a longer wait. It advises an hour, a day or 30 days: the first
 * that is more than twice the wait so far and twice the present `alarmAfter`. Beyond that, it advises 0, which means no alarm.
 */
export function formatLongerWait(policies: AlarmPolicies, destination: string, waitedMs: number = 0): string {
  const leastMs = 2 * Math.max(waitedMs, policies.alarmAfterMs(destination) ?? 0);
  const advice = policies.adviseAlarmAfter(destination, advisedTimesMs.find((ms) => ms > leastMs) ?? 0);
  return advice === null ? '' : `; if the messages may wait this long, ${advice}`;
}
