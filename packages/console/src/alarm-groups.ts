import type { Alarm } from '@lockstep/admin/types';

/** The same alarm of one or more nodes. */
export interface AlarmGroup extends Alarm {
  readonly nodes: readonly string[];
}

/**
 * Joins equal alarms, and sorts them: critical ones first, then the newest of each code before the others, so that
 * many of one kind don't hide another kind.
 */
export function groupAlarms(alarms: readonly Alarm[]): readonly AlarmGroup[] {
  const groups = new Map<string, AlarmGroup>();
  for (const alarm of alarms.toSorted((a, b) => a.sinceMs - b.sinceMs)) {
    const key = JSON.stringify([alarm.code, alarm.about, alarm.reason]);
    const first = groups.get(key) ?? { ...alarm, nodes: [] };
    groups.set(key, { ...first, nodes: [...first.nodes, alarm.node].sort() });
  }
  const counts = new Map<string, number>();
  return [...groups.values()]
    .reverse()
    .map((group) => {
      const place = counts.get(group.code) ?? 0;
      counts.set(group.code, place + 1);
      return { group, place, isCritical: group.severity === 'critical' };
    })
    .sort((a, b) => Number(b.isCritical) - Number(a.isCritical) || a.place - b.place)
    .map(({ group }) => group);
}
