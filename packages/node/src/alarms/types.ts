import { defaultHost, hasPrefix, hostOf, plainName, withoutTemporarySecrets } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';

import { formatByteCount, formatList, formatQuantity } from '../explain/wording.ts';

/** Codes are stable. Programs must accept unknown ones. */
export type AlarmCode =
  | 'no-majority'
  | 'removed'
  | 'member-down'
  | 'member-behind'
  | 'member-twice'
  | 'members-disconnected'
  | 'members-unlisted'
  | 'standby-behind'
  | 'replaced'
  | 'two-takeovers'
  | 'takeover-unfinished'
  | 'entries-lost'
  | 'name-lookup'
  | 'disk-filling'
  | 'disk-full'
  | 'store-full'
  | 'index-filling'
  | 'index-full'
  | 'heap-full'
  | 'memory-low'
  | 'streams-full'
  | 'forwards-full'
  | 'connections-full'
  | 'host-full'
  | 'host-connections-full'
  | 'half-sent-full'
  | 'open-files'
  | 'admin-full'
  | 'link-down'
  | 'broker-away'
  | 'subscriptions-ended'
  | 'link-overflow'
  | 'link-refused'
  | 'link-cannot-fetch'
  | 'link-stuck'
  | 'no-consumer'
  | 'consumer-stuck'
  | 'consumers-slow'
  | 'subscriber-slow'
  | 'queue-paused'
  | 'queue-full'
  | 'queue-blocked'
  | 'clients-wait'
  | 'dead-letters'
  | 'counts-differ'
  | 'duplicate-window'
  | 'clock-jump'
  | 'clock-differs'
  | 'event-loop'
  | 'client-thread'
  | 'certificate-ends'
  | 'certificate-untrusted'
  | 'reload-refused'
  | 'settings-incomplete'
  | 'settings-overridden'
  | 'directory-down'
  | 'issuer-down'
  | 'users-missing'
  | 'users-differ';

/** A queue by its canonical name. */
export interface QueueSize {
  readonly name: string;
  readonly messages: number;
  readonly bytes: number;
}

/** A problem found by one check. */
export interface AlarmCondition {
  readonly code: AlarmCode;
  /** `critical` means that clients are refused or must wait, or that messages are at risk. */
  readonly severity: 'warning' | 'critical';
  /** The member, queue, link or virtual host concerned; null: the node itself. */
  readonly about: string | null;
  /** The problem and the remedy, for operators. */
  readonly reason: string;
  readonly remedy: string;
  /** The id of the client connection that causes it. */
  readonly connection?: string;
  /** The largest queues of all virtual hosts, for an alarm about space. The `reason` of an `Alarm` ends with them. */
  readonly queues?: readonly QueueSize[];
  /** The alarm is raised only after the problem has lasted this long. */
  readonly afterMs?: number;
  /** The problem has already been logged by the component that detected it. */
  readonly isLogged?: true;
}

/** An item of `GET /api/v1/alarms`. */
export interface Alarm extends Omit<AlarmCondition, 'afterMs' | 'isLogged'> {
  /** The node that raised the alarm. */
  readonly node: NodeId;
  /** Wall clock of that node, milliseconds since the epoch. */
  readonly sinceMs: number;
}

/** The details of the advisory for an alarm. A node of a later version may have other codes and severities. */
export interface AlarmChange extends Pick<Alarm, 'about' | 'reason' | 'remedy' | 'node'> {
  readonly event: 'started' | 'stopped';
  readonly code: string;
  readonly severity: string;
}

/** Checks for one kind of problem. */
export type AlarmCheck = () => readonly AlarmCondition[];

/** Returns the virtual host that an alarm concerns; null: it concerns the broker. */
export function hostOfAlarm({ code, about }: Pick<AlarmCondition, 'code' | 'about'>): string | null {
  if (code === 'host-full' || code === 'host-connections-full' || code === 'duplicate-window') return about;
  return about !== null && hasPrefix(about) ? hostOf(about) : null;
}

/** The sentence about `queues`, to be appended to a reason. */
export function formatLargestQueues({ queues = [] }: Pick<AlarmCondition, 'queues'>): string {
  const named = queues.map(({ name, messages, bytes }) => {
    const host = hostOf(name) === defaultHost ? '' : ` of virtual host ${hostOf(name)}`;
    return `${plainName(withoutTemporarySecrets(name))}${host} (${formatQuantity(messages, 'message')}, ${formatByteCount(bytes)})`;
  });
  return named.length === 0
    ? ''
    : `. The largest ${named.length === 1 ? 'queue is' : 'queues are'} ${formatList(named)}`;
}

/**
 * Returns the alarm for a user who may not see all queues: without the largest queues and, for `memory-low`, without
 * the largest clients, whose logins may belong to other virtual hosts.
 */
export function withoutLargestQueues({ queues, ...alarm }: Alarm): Alarm {
  if (alarm.code === 'memory-low') return { ...alarm, reason: alarm.reason.replace(/; the largest users [^]*/, '') };
  return queues === undefined ? alarm : { ...alarm, reason: alarm.reason.replace(/\. The largest queue[^]*/, '') };
}
