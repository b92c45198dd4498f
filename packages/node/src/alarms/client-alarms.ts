import { splitComposite } from '@lockstep/core';
import type { SubscriberDetails } from '@lockstep/core';
import { runInTurns } from '@lockstep/kernel';
import type { Clock, NodeId, Steps } from '@lockstep/kernel';

import type { Explainer } from '../explain/explainer.ts';
import { findGrowth, growthSpanMs } from '../history/backlog-growth.ts';
import type { DepthSample } from '../history/backlog-growth.ts';
import { backlogMin, faultAlarmMs, formatLongerWait } from './alarm-policy.ts';
import type { AlarmPolicies } from './alarm-policy.ts';
import { keepLargest } from './keep-largest.ts';
import type { Ranked } from './keep-largest.ts';
import { alarmsOf, LastingReasons } from './reason-alarms.ts';
import type { AlarmCheck, AlarmCondition } from './types.ts';

const checkIntervalMs = 10_000;
/** In the units of `Steps`: the work of one check, the cost of a subscriber that holds messages, and that of each sample. */
const checkCost = 20_000;
const subscriberCost = 10;
const sampleCost = 0.2;
/** How long the clients of a node may wait without progress. */
const nodeWaitMs = 30_000;

export interface SubscriberAlarmsPorts extends AlarmPolicies {
  readonly clock: Clock;
  readonly explainer: Pick<Explainer, 'examineSubscriber'>;
  /** See `Edge.eachBusySubscriber`. */
  readonly subscribers: () => Iterable<SubscriberDetails | number>;
}

interface LaggingSubscriber {
  readonly reasons: LastingReasons;
  /** The subscriber's backlog at each check since it reached `backlogMin`. `BrokerHistory` has samples only of queues. */
  readonly samples: readonly DepthSample[];
}

/**
 * Detects subscribers of topics and readers of streams that stay behind. Each node checks its own. If there are many, a
 * round through all of them takes several checks.
 */
export class SubscriberAlarms {
  readonly #ports: SubscriberAlarmsPorts;
  #round: Steps | null = null;
  /** The subscribers that were behind in the last round. */
  #behind: ReadonlyMap<string, LaggingSubscriber> = new Map();
  #findings: readonly AlarmCondition[] = [];
  #checkedAtMs = -Infinity;
  #isChecking = false;

  constructor(ports: SubscriberAlarmsPorts) {
    this.#ports = ports;
  }

  /** Returns the result of the latest round, and continues the next one when that is due. */
  check(): readonly AlarmCondition[] {
    const { clock } = this.#ports;
    if (!this.#isChecking && clock.monotonicMs() - this.#checkedAtMs >= checkIntervalMs) {
      this.#checkedAtMs = clock.monotonicMs();
      this.#isChecking = true;
      void runInTurns(clock, this.#continueRound());
    }
    return this.#findings;
  }

  *#continueRound(): Steps {
    this.#round ??= this.#examineAll();
    for (let spent = 0; spent < checkCost && this.#round !== null;) {
      const step: IteratorResult<number, void> = this.#round.next();
      if (step.done === true) this.#round = null;
      else {
        spent += step.value;
        yield step.value;
      }
    }
    this.#isChecking = false;
  }

  *#examineAll(): Steps {
    const { clock, explainer, subscribers, alarmAfterMs } = this.#ports;
    const behind = new Map<string, LaggingSubscriber>();
    const worst = new Map<string, Ranked & { readonly finding: AlarmCondition }>();
    for (const subscriber of subscribers()) {
      yield typeof subscriber === 'number' ? subscriber : subscriberCost;
      if (typeof subscriber === 'number') continue;
      const { session, subscription, waitingMessages: depth, progress } = subscriber;
      const name = splitComposite(subscriber.destination)[0]!;
      const key = `${session} ${subscription}`;
      const before = this.#behind.get(key);
      const reasons = before?.reasons ?? new LastingReasons();
      const nowMs = clock.monotonicMs();
      const earlier = before?.samples.filter(({ atMs }) => nowMs - atMs < growthSpanMs) ?? [];
      const samples = depth < backlogMin ? [] : [...earlier, { atMs: nowMs, depth }];
      const isGrowing = samples.length > 0 && findGrowth(samples, nowMs) !== null;
      // A subscriber that is far behind must catch up. Any other subscriber makes progress by getting a message.
      const backlog = { level: depth >= backlogMin ? depth : -progress, isGrowing };
      const [lasting] = reasons.update(
        alarmsOf(explainer.examineSubscriber(subscriber)),
        ({ alarm }) => (alarm === 'subscriber-slow' ? backlog : null),
        nowMs,
        alarmAfterMs(name) ?? faultAlarmMs,
      );
      if (!reasons.isEmpty) behind.set(key, { reasons, samples });
      if (samples.length > 0) yield samples.length * sampleCost;
      if (lasting === undefined || depth <= (worst.get(name)?.depth ?? -1)) continue;
      const finding: AlarmCondition = {
        code: lasting.alarm,
        severity: 'warning',
        about: name,
        reason: `${name}: ${lasting.reason.text}`,
        remedy: `restart that client or make it faster${formatLongerWait(this.#ports, name)}`,
        connection: session,
      };
      worst.set(name, { name, depth, finding });
    }
    this.#behind = behind;
    this.#findings = keepLargest([...worst.values()]).map(({ finding }) => finding);
  }
}

/** The alarm of a node that has made no progress for `cluster.masterWait`. */
export function stallAlarm(node: NodeId, isWitness: boolean): AlarmCondition {
  return {
    code: isWitness ? 'member-behind' : 'clients-wait',
    severity: 'warning',
    about: node,
    reason: `node ${node} makes no progress with the log, and ${isWitness ? 'helps to confirm no message' : 'accepts no clients'}`,
    remedy: 'check the disks of the members, the connections between that node and the master, and its log',
  };
}

/** Raises an alarm if this node keeps its clients waiting although it has a master. */
export function createWaitingClientsCheck(
  node: NodeId,
  clock: Clock,
  explainer: Pick<Explainer, 'examineNode'>,
  positions: () => { readonly committed: number; readonly applied: number },
): AlarmCheck {
  const reasons = new LastingReasons();
  return () => {
    const { committed, applied } = positions();
    const lasting = reasons.update(
      alarmsOf(explainer.examineNode(committed)),
      // A node under full load holds back its producers most of the time, so applied entries count as progress.
      ({ alarm, reason }) => (alarm === 'clients-wait' ? { level: Number(reason['behind'] ?? -applied) } : null),
      clock.monotonicMs(),
      nodeWaitMs,
    );
    const remedy = 'check the disks of the members, and the log of that node';
    return lasting.map(({ alarm, reason }) => ({
      code: alarm,
      severity: 'warning',
      about: node,
      reason: reason.text,
      remedy,
    }));
  };
}
