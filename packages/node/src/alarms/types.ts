// The data of alarms. An alarm tells an operator about a problem that lasts, and passes through these forms:
//
//   AlarmCheck       looks for one kind of problem. All checks run periodically.
//   AlarmCondition   is a problem that a check finds now.
//   Alarm            is a condition that has lasted for its `afterMs`, until it is no longer found (`AlarmRegistry`).
//   AlarmChange      announces the start or the end of an alarm.
import type { AlarmView } from '@lockstep/api';

/** The kind of a problem. Codes are stable, and programs must accept unknown ones. The manual explains each of them. */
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
  | 'xa-in-doubt'
  | 'xa-revived'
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

/** What a queue holds. Its name is canonical, such as `/queue@shop/orders`. */
export type QueueSize = NonNullable<AlarmView['queues']>[number];

/**
 * A problem that a check finds now. `code` and `about` identify it from one run of the check to the next, while its texts
 * may change. For example, `queue-full` about `/queue/a` and `queue-full` about `/queue/b` are two alarms.
 */
export interface AlarmCondition extends Omit<Alarm, 'node' | 'sinceMs'> {
  /** The alarm is raised only after the problem has lasted this long; absent: at once. */
  readonly afterMs?: number;
  /** The problem has already been logged by the component that detected it. */
  readonly isLogged?: true;
}

/** A raised alarm: an item of `GET /api/v1/alarms`. Its `reason` ends with its `queues`. */
export interface Alarm extends AlarmView {
  readonly code: AlarmCode;
}

/**
 * The start or the end of an alarm, as subscribers of the advisory topic get it. It can come from a node of a later
 * version, with codes and severities that this version does not know.
 */
export interface AlarmChange extends Pick<Alarm, 'about' | 'reason' | 'remedy' | 'node'> {
  readonly event: 'started' | 'stopped';
  readonly code: string;
  readonly severity: string;
}

/** Returns the problems of one kind that exist now; none if all is well. */
export type AlarmCheck = () => readonly AlarmCondition[];
