// The data of alarms. An alarm tells an operator about a problem that lasts, and passes through these forms:
//
//   AlarmCheck       looks for one kind of problem. All checks run periodically.
//   AlarmCondition   is a problem that a check finds now.
//   Alarm            is a condition that has lasted for its `afterMs`, until it is no longer found (`AlarmRegistry`).
//   AlarmChange      announces the start or the end of an alarm.
import type { NodeId } from '@lockstep/kernel';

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

/** What a queue holds. */
export interface QueueSize {
  /** Canonical, such as `/queue@shop/orders`. */
  readonly name: string;
  readonly messages: number;
  readonly bytes: number;
}

/**
 * A problem that a check finds now. `code` and `about` identify it from one run of the check to the next, while its texts
 * may change. For example, `queue-full` about `/queue/a` and `queue-full` about `/queue/b` are two alarms.
 */
export interface AlarmCondition {
  readonly code: AlarmCode;
  /** `critical` means that clients are refused or must wait, or that messages are at risk. */
  readonly severity: 'warning' | 'critical';
  /** The member, queue, link or virtual host concerned; null: the node itself. */
  readonly about: string | null;
  /** The problem, as a sentence for operators. */
  readonly reason: string;
  /** What an operator can do about it. */
  readonly remedy: string;
  /** The id of the client connection that causes it. */
  readonly connection?: string;
  /** The largest queues of all virtual hosts, for an alarm about space. The `reason` of an `Alarm` ends with them. */
  readonly queues?: readonly QueueSize[];
  /** The alarm is raised only after the problem has lasted this long; absent: at once. */
  readonly afterMs?: number;
  /** The problem has already been logged by the component that detected it. */
  readonly isLogged?: true;
}

/** A raised alarm: an item of `GET /api/v1/alarms`. */
export interface Alarm extends Omit<AlarmCondition, 'afterMs' | 'isLogged'> {
  /** The node that raised the alarm. */
  readonly node: NodeId;
  /** Wall clock of that node, milliseconds since the epoch. */
  readonly sinceMs: number;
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
