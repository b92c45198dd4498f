import type { Imbalance } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';

import type { AlarmCondition } from './types.ts';

const checkIntervalMs = 10_000;
/** The steps of one check, which take about a millisecond. A queue takes two steps. */
const stepsPerCheck = 2000;
/** A round ends early when it has found this many queues that do not balance. */
const alarmsMax = 20;

/**
 * Detects queues whose messages do not add up. Every node checks its own replica, every ten seconds. If there are many
 * queues, a round through all of them takes several checks.
 */
export class AccountAlarms {
  readonly #clock: Clock;
  readonly #checkAccounts: () => Iterable<Imbalance | null>;
  #round: Iterator<Imbalance | null> | null = null;
  /** The findings of the last whole round, and of the current one. */
  #findings: readonly AlarmCondition[] = [];
  #found: AlarmCondition[] = [];
  #dueMs = -Infinity;

  constructor(clock: Clock, checkAccounts: () => Iterable<Imbalance | null>) {
    this.#clock = clock;
    this.#checkAccounts = checkAccounts;
  }

  /** Continues the round when that is due, and returns the alarms. */
  check(): readonly AlarmCondition[] {
    if (this.#clock.monotonicMs() >= this.#dueMs) {
      this.#dueMs = this.#clock.monotonicMs() + checkIntervalMs;
      this.#continueRound();
    }
    return this.#findings.length > 0 ? this.#findings : this.#found;
  }

  #continueRound(): void {
    const round = (this.#round ??= this.#checkAccounts()[Symbol.iterator]());
    for (let i = 0; i < stepsPerCheck; i++) {
      const step = round.next();
      if (step.done !== true && (step.value === null || this.#found.push(imbalanceAlarm(step.value)) < alarmsMax))
        continue;
      [this.#round, this.#findings, this.#found] = [null, this.#found, []];
      return;
    }
  }
}

function imbalanceAlarm({ queue, entered, left, present }: Imbalance): AlarmCondition {
  return {
    code: 'counts-differ',
    severity: 'critical',
    about: queue,
    reason: `the messages of ${queue} do not add up: ${entered} have entered, ${left} have left, and ${present} are present`,
    remedy: 'this is a bug in Lockstep: make a backup, and report it with the output of `lockstep collect`',
  };
}
