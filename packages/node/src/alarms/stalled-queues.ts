import type { ConsumerDetails, OldestMessage, QueueCounters, QueueDetails } from '@lockstep/core';
import { isForwardQueue } from '@lockstep/kernel';
import type { Clock, Steps } from '@lockstep/kernel';

import { formatGrowth, takeoverMs } from '../explain/consumer-text.ts';
import type { QueueWithTrend } from '../explain/explain-input.ts';
import type { Explainer } from '../explain/explainer.ts';
import type { NodeClientsView, Reason } from '../explain/types.ts';
import { formatCommand, formatDuration } from '../explain/wording.ts';
import { countBacklog } from '../history/backlog-growth.ts';
import { backlogMin, faultAlarmMs, formatLongerWait } from './alarm-policy.ts';
import type { AlarmPolicies } from './alarm-policy.ts';
import { keepLargest } from './keep-largest.ts';
import { alarmsOf, LastingReasons } from './reason-alarms.ts';
import type { AlarmingReason, ProgressMeasure } from './reason-alarms.ts';
import type { AlarmCode, AlarmCondition } from './types.ts';

/** The longest `Times.waitMs`. */
const lastingMsMax = 30_000;
/**
 * In the units of `Steps`: the work that one check may spend on each `Rotation`, the cost of reading a queue's age, and
 * the cost of finding its reasons.
 */
const checkCost = 20_000;
const ageCost = 5;
const reasonsCost = 100;
/** The nodes are asked for the clients of this many queues in one check. */
const namedMax = 20;
/** A busy queue has these reasons at any moment, each time for other messages or consumers. */
const passingCodes: ReadonlySet<Reason['code']> = new Set(['settling', 'consumer-joining']);

/** A queue has one alarm: the first in this list that applies, because each problem can cause those below it. */
const causeOrder: readonly AlarmCode[] = [
  'queue-paused',
  'queue-blocked',
  'consumer-stuck',
  'queue-full',
  'link-stuck',
  'no-consumer',
  'consumers-slow',
];

export interface StalledQueuesPorts extends AlarmPolicies {
  readonly clock: Clock;
  readonly explainer: Pick<Explainer, 'examineQueue' | 'viewClients'>;
  readonly oldestOf: (queue: string) => OldestMessage | null;
  readonly oldestDueOf: (queue: string) => OldestMessage | null;
  readonly isForDeadLetters: (queue: string) => boolean;
}

/** A queue with old messages and a reason for that. */
interface Suspect {
  readonly name: string;
  readonly reasons: LastingReasons;
  depth: number;
  /** The messages that consumers and links had taken when the queue was examined last; null: it has not been examined. */
  taken: number | null;
  /**
   * The group in which `keepLargest` ranks the queue: the alarm that its reasons can raise, and whether it has made
   * progress. Deep queues that make progress therefore cannot displace a short queue that is stuck.
   */
  kind: string;
  findings: readonly AlarmCondition[];
  /** What the nodes have said about its stuck consumer; null: the nodes have not been asked. */
  clients: readonly NodeClientsView[] | null;
}

/** Names that take turns. */
class Rotation {
  readonly names = new Set<string>();
  #rest: Iterator<string> = this.names.values();

  /** Yields each name at most once, beginning where the last call stopped. */
  *next(): Generator<string, void> {
    for (let left = this.names.size; left > 0; left--) {
      let step = this.#rest.next();
      if (step.done === true) step = (this.#rest = this.names.values()).next();
      if (step.done !== true) yield step.value;
    }
  }
}

/**
 * Raises the alarms for queues whose messages do not move. It runs on the master, every ten seconds.
 *
 * Asking `explain` about every queue would take too long. A check therefore reads only the age of the oldest message, for
 * a fixed number of queues in turn; empty queues cost nothing. A queue whose oldest message is old becomes a *suspect*.
 * Every check asks `explain` about the suspects, and a reason that lasts without progress raises its alarm.
 *
 * For example, the only consumer of `/queue/orders` hangs, and the queue has no `alarmAfter`:
 *
 * ```text
 *    0 s   a message arrives, and the consumer gets it
 *   30 s   the message is 30 s old, so the queue becomes a suspect; its reason is `all-held`
 *   60 s   the consumer has settled nothing for another 30 s: the alarm `consumer-stuck` begins
 * ```
 */
export class StalledQueues {
  readonly #ports: StalledQueuesPorts;
  /**
   * Queues with consumers or a large backlog take turns apart from the other queues. Otherwise the durable subscriptions
   * of very many absent clients would delay their alarms.
   */
  readonly #inUse = new Rotation();
  readonly #unused = new Rotation();
  #suspects: ReadonlyMap<string, Suspect> = new Map();

  constructor(ports: StalledQueuesPorts) {
    this.#ports = ports;
  }

  get findings(): readonly AlarmCondition[] {
    return [...this.#suspects.values()].flatMap(({ findings }) => findings);
  }

  /** Notes that a queue has changed. `queue` is undefined if it is gone. */
  observe(name: string, queue: QueueCounters | undefined): void {
    const waits = queue !== undefined && queue.depth > 0 && (!queue.isStream || queue.isPaused === true);
    const own = !waits ? null : queue.consumers > 0 || countBacklog(queue) >= backlogMin ? this.#inUse : this.#unused;
    for (const rotation of [this.#inUse, this.#unused]) {
      if (rotation === own) rotation.names.add(name);
      else rotation.names.delete(name);
    }
  }

  *check(): Steps {
    const nowMs = this.#ports.clock.monotonicMs();
    const suspects = new Map(this.#suspects);
    for (const suspect of suspects.values()) yield this.#examine(suspect, nowMs);
    for (const rotation of [this.#inUse, this.#unused]) {
      let spent = 0;
      for (const name of rotation.next()) {
        let cost = ageCost;
        if (!suspects.has(name) && this.#timesOf(name) !== null) {
          const reasons = new LastingReasons();
          const suspect = { name, reasons, depth: 0, taken: null, kind: '', findings: [], clients: null };
          suspects.set(name, suspect);
          cost += this.#examine(suspect, nowMs);
        }
        yield cost;
        if ((spent += cost) >= checkCost) break;
      }
    }
    const waiting = [...suspects.values()].filter(({ reasons }) => !reasons.isEmpty);
    const isNew = ({ name }: Suspect): boolean => !this.#suspects.has(name) && this.#inUse.names.has(name);
    // A new suspect that is in use always stays, because only the next check shows whether its consumers make progress.
    // `checkCost` limits the number of new suspects.
    const largest = new Set(keepLargest(waiting.filter((one) => !isNew(one))));
    const kept = waiting.filter((one) => isNew(one) || largest.has(one));
    this.#suspects = new Map(kept.map((suspect) => [suspect.name, suspect]));
  }

  /** Adds a stuck consumer, or the producers that wait for a full queue, to an alarm. Only their nodes know them. */
  async nameClients(): Promise<void> {
    const { clock, explainer } = this.#ports;
    const suspects = [...this.#suspects.values()];
    const unnamed = suspects.filter((one) => one.clients === null && hasStuckConsumer(one));
    // Producers come and go, so the nodes are asked for them in every check.
    const full = suspects.filter(({ findings }) => findings.some(({ code }) => code === 'queue-full'));
    for (const suspect of [...unnamed, ...full].slice(0, namedMax)) {
      const views = (suspect.clients = await explainer.viewClients(suspect.name));
      this.#examine(suspect, clock.monotonicMs());
      const session = suspect.findings.find(({ connection }) => connection !== undefined)?.connection;
      const ofCulprit = views.map((view) => {
        return { ...view, subscriptions: view.subscriptions.filter((one) => one.session === session) };
      });
      suspect.clients = session === undefined || !hasStuckConsumer(suspect) ? null : ofCulprit;
      await new Promise<void>((resolve) => clock.atNextTurn(resolve));
    }
  }

  /** Null: the queue's oldest message is too young for an alarm, or its policy allows none. */
  #timesOf(name: string): Times | null {
    const limitMs = isForwardQueue(name) ? null : this.#ports.alarmAfterMs(name);
    const afterMs = limitMs ?? faultAlarmMs;
    const ageMs = this.#ports.oldestOf(name)?.ageMs ?? null;
    const waitMs = ageMs === null ? afterMs : Math.min(afterMs / 2, lastingMsMax);
    return afterMs === Infinity || (ageMs ?? 0) < afterMs - waitMs
      ? null
      : { oldestDue: this.#ports.oldestDueOf(name), waitMs, ageMinMs: afterMs - waitMs, hasLimit: limitMs !== null };
  }

  /** Updates the reasons and the alarm of the suspect. Returns the cost of that work. */
  #examine(suspect: Suspect, nowMs: number): number {
    const { explainer, isForDeadLetters } = this.#ports;
    const { name } = suspect;
    const times = this.#timesOf(name);
    if (times === null || !(this.#inUse.names.has(name) || this.#unused.names.has(name))) {
      suspect.reasons.update([], () => null, nowMs, 0);
      suspect.findings = [];
      return ageCost;
    }
    const { queue, reasons, nowMs: wallMs } = explainer.examineQueue(name, suspect.clients ?? []);
    const kinds: AlarmCode[] = [];
    const measure = (found: AlarmingReason): ProgressMeasure | null => {
      // A dead letter queue is expected to have no consumer: its messages wait for an operator, and have an alarm of
      // their own.
      if (found.alarm === 'no-consumer' && isForDeadLetters(name)) return null;
      const progress = measureProgress(found, queue, times, wallMs);
      if (progress !== null) kinds.push(found.alarm);
      return progress;
    };
    const taken = countTaken(queue);
    const hasMoved = taken !== (suspect.taken ?? taken);
    const blocking = hasMoved ? reasons.filter(({ code }) => !passingCodes.has(code)) : reasons;
    suspect.taken = taken;
    const present = [...alarmsOf(blocking), ...alarmOfGrowth(queue, reasons)];
    const lasting = suspect.reasons.update(present, measure, nowMs, times.waitMs);
    const [cause] = lasting.toSorted((a, b) => causeOrder.indexOf(a.alarm) - causeOrder.indexOf(b.alarm));
    suspect.depth = countBacklog(queue);
    suspect.kind = kinds[0] === undefined ? '' : `${kinds[0]} ${suspect.reasons.isStill(kinds[0])}`;
    suspect.findings = cause === undefined ? [] : [queueAlarm(queue, cause, times, this.#ports)];
    if (!hasStuckConsumer(suspect)) suspect.clients = null;
    // The count of the delayed messages takes longer in a long queue.
    return reasonsCost + Math.min(queue.depth, 10_000) / 10 + 10 * (queue.dispatch?.consumers.length ?? 0);
  }
}

/**
 * The time until a queue's alarm has two parts. With `alarmAfter: 5m`, the oldest message must be 4.5 minutes old
 * (`ageMinMs`), and a reason must then last for 30 s (`waitMs`).
 */
interface Times {
  readonly oldestDue: OldestMessage | null;
  readonly ageMinMs: number;
  readonly waitMs: number;
  /** The policy sets `alarmAfter`, so any message that waits too long raises an alarm. */
  readonly hasLimit: boolean;
}

function hasStuckConsumer({ findings }: Suspect): boolean {
  return findings.some(({ code }) => code === 'consumer-stuck');
}

function countTaken({ account }: QueueDetails): number {
  const { acknowledged = 0, autoAcknowledged = 0, forwarded = 0 } = account?.left ?? {};
  return acknowledged + autoAcknowledged + forwarded;
}

/**
 * A large backlog that grows in front of consumers raises an alarm whatever its reasons are, also if they are harmless or
 * normal. The first reason only gives the advice. Without a consumer here, `QueueAlarms` or the link raises the alarm.
 */
function alarmOfGrowth(queue: QueueWithTrend, [first]: readonly Reason[]): readonly AlarmingReason[] {
  const { growth, dispatch } = queue;
  const hasConsumers = dispatch !== null && dispatch.consumers.length > 0;
  if (growth === undefined || first === undefined || !hasConsumers || countBacklog(queue) < backlogMin) return [];
  return [{ alarm: 'consumers-slow', reason: { ...first, text: `${first.text}. ${formatGrowth(growth)}` } }];
}

/** Says for each alarm about a queue what counts as progress. Null: the alarm does not apply. */
function measureProgress(
  { alarm, reason }: AlarmingReason,
  queue: QueueWithTrend,
  times: Times,
  wallMs: number,
): ProgressMeasure | null {
  const { consumers = [], sinceMs = 0 } = queue.dispatch ?? {};
  const isGrowing = queue.growth !== undefined;
  // A forward queue has an alarm here only while it grows. `link-alarms.ts` reports why its messages wait otherwise.
  if (isForwardQueue(queue.name) && (alarm !== 'link-stuck' || !isGrowing || queue.paused)) return null;
  if (alarm === 'consumer-stuck') {
    const holders = consumers.filter((one) => wallMs - stuckSinceMs(one, times, sinceMs) >= times.ageMinMs);
    const oldest = holders.reduce((lowest, { oldestDelivery = 0 }) => Math.min(lowest, oldestDelivery), Infinity);
    return holders.length === 0 ? null : { level: -oldest };
  }
  const hasWaited = (times.oldestDue?.ageMs ?? Infinity) >= times.ageMinMs;
  if (alarm === 'queue-blocked') return hasWaited ? { level: -(times.oldestDue?.position ?? 0) } : null;
  if (alarm === 'queue-full') return { level: 0 };
  if (!causeOrder.includes(alarm)) return null;
  // The other alarms say only that messages wait. Delayed messages are meant to wait, and can be much older than the rest.
  const backlog = countBacklog(queue);
  if (backlog === 0 || !hasWaited) return null;
  const growth = { level: backlog, mustRise: true, isGrowing } as const;
  // A strict group waits on purpose during a redelivery delay, which can be longer than `alarmAfter`.
  if (!times.hasLimit || reason.code === 'group-order') {
    // `QueueAlarms` reports a growing queue without any consumer.
    return backlog < backlogMin || (alarm === 'no-consumer' && consumers.length === 0) ? null : growth;
  }
  if (alarm === 'consumers-slow') return growth;
  // Some programs connect or pull for each message, so a queue without consumers makes progress while messages are taken.
  if (alarm === 'no-consumer') return { level: consumers.every(({ pulls }) => pulls) ? -countTaken(queue) : 0 };
  if (alarm === 'link-stuck') return queue.account ? { level: -countTaken(queue), isGrowing } : null;
  return { level: 0 };
}

/**
 * Returns since when the consumer counts as stuck. With `alarmAfter`, that is the delivery of the oldest message that
 * it holds. Without `alarmAfter`, any settlement restarts the time. `masterSinceMs`: the start of the mastership.
 */
function stuckSinceMs(
  { longestSinceMs, settledAtMs = 0 }: ConsumerDetails,
  times: Times,
  masterSinceMs: number,
): number {
  if (longestSinceMs === null) return Infinity;
  if (!times.hasLimit) return Math.max(longestSinceMs, settledAtMs);
  // A delivery time close to the start of the mastership means that an earlier master delivered the message, at an
  // unknown time. The consumer counts as stuck already, so that a fail-over does not restart the wait of a long
  // `alarmAfter`.
  return longestSinceMs < masterSinceMs + takeoverMs ? -Infinity : longestSinceMs;
}

function queueAlarm(
  queue: QueueDetails,
  { alarm, reason }: AlarmingReason,
  times: Times,
  policies: AlarmPolicies,
): AlarmCondition {
  const { name } = queue;
  const oldestAgeMs = times.oldestDue?.ageMs ?? queue.oldestAgeMs;
  const age = oldestAgeMs === undefined ? '' : ` has messages from ${formatDuration(oldestAgeMs)} ago`;
  const connection = alarm === 'consumer-stuck' || alarm === 'queue-full' ? sessionOf(reason) : null;
  const first =
    alarm === 'consumer-stuck'
      ? 'restart that client or close its connection, and set `ackTimeout` in the policy'
      : `see ${formatCommand('explain', name)}`;
  return {
    code: alarm,
    // A critical alarm fails the health checks of the whole node.
    severity: 'warning',
    about: name,
    reason: `${name}${age}: ${reason.text}`,
    remedy: first + formatLongerWait(policies, name, oldestAgeMs),
    ...(connection !== null && { connection }),
  };
}

/** The session of the first consumer that the reason names. */
function sessionOf(reason: Reason): string | null {
  const [first] = (reason['consumers'] ?? [reason['consumer'] ?? reason]) as readonly { readonly session?: unknown }[];
  return typeof first?.session === 'string' ? first.session : null;
}
