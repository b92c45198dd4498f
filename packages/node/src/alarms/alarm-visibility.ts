// Who may see an alarm, and which parts of it. A user of one virtual host must learn nothing about the others.
import { defaultHost, hasPrefix, hostOf, plainName, withoutTemporarySecrets } from '@lockstep/kernel';

import { formatByteCount, formatList, formatQuantity } from '../explain/wording.ts';
import type { Alarm, AlarmCondition } from './types.ts';

/** Returns the virtual host that an alarm concerns; null: it concerns the broker. */
export function hostOfAlarm({ code, about }: Pick<AlarmCondition, 'code' | 'about'>): string | null {
  const isAboutHost = code === 'host-full' || code === 'host-connections-full' || code === 'duplicate-window';
  if (isAboutHost) return about;
  const isAboutDestination = about !== null && hasPrefix(about);
  return isAboutDestination ? hostOf(about) : null;
}

/**
 * The sentence about `queues` that ends the reason of an alarm, such as ". The largest queue is /queue/a (…)".
 * `withoutLargestQueues` finds it by its first words.
 */
export function formatLargestQueues({ queues = [] }: Pick<AlarmCondition, 'queues'>): string {
  if (queues.length === 0) return '';
  const named = queues.map(({ name, messages, bytes }) => {
    const host = hostOf(name) === defaultHost ? '' : ` of virtual host ${hostOf(name)}`;
    return `${plainName(withoutTemporarySecrets(name))}${host} (${formatQuantity(messages, 'message')}, ${formatByteCount(bytes)})`;
  });
  return `. The largest ${named.length === 1 ? 'queue is' : 'queues are'} ${formatList(named)}`;
}

/**
 * Returns the alarm for a user who may not see all queues: without the largest queues and, for `memory-low`, without
 * the largest clients, whose logins may belong to other virtual hosts. It cuts the finished text, because the alarm may
 * come from another node.
 */
export function withoutLargestQueues({ queues, ...alarm }: Alarm): Alarm {
  if (alarm.code === 'memory-low') return { ...alarm, reason: alarm.reason.replace(/; the largest users [^]*/, '') };
  return queues === undefined ? alarm : { ...alarm, reason: alarm.reason.replace(/\. The largest queue[^]*/, '') };
}
