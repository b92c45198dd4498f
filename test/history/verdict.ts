import type { HistoryEvent } from './history.ts';
import { findAutoLost } from './auto-rules.ts';
import { findMiscounted } from './count-rules.ts';
import {
  findDeadLetters,
  findDoubled,
  findExpired,
  findIdleFaults,
  findLost,
  findPhantoms,
  findRefused,
  findRepeated,
  findStoredTwice,
  findStuck,
  findUnmarked,
} from './delivery-rules.ts';
import { findSharedGroups } from './group-rules.ts';
import { recordsOf } from './records.ts';
import { findReordered } from './order-rules.ts';
import { findIdleWorkers } from './silence-rules.ts';
import { findMissed } from './topic-rules.ts';
import { findHalfTransactions } from './transaction-rules.ts';

/** The violations of each rule, in words. All lists are empty if the broker has kept its promises. */
export interface Verdict {
  readonly lost: readonly string[];
  /** Losses of consumers with `ack:auto` beyond their bounds. */
  readonly autoLost: readonly string[];
  /** Topic messages that a subscription lacks. */
  readonly missed: readonly string[];
  readonly stuck: readonly string[];
  /** Dead letters that no consumer had rejected. */
  readonly deadLetters: readonly string[];
  readonly phantoms: readonly string[];
  readonly doubled: readonly string[];
  readonly storedTwice: readonly string[];
  readonly repeated: readonly string[];
  readonly unmarkedRepeats: readonly string[];
  readonly reordered: readonly string[];
  readonly halfTransactions: readonly string[];
  readonly sharedGroups: readonly string[];
  readonly expired: readonly string[];
  /** Counts of queues that differ between nodes, do not balance, or contradict the clients. */
  readonly miscounted: readonly string[];
  /** ERRORs that no client provoked. */
  readonly refused: readonly string[];
  /** Connections that had to stay open, and have ended. */
  readonly disconnected: readonly string[];
  /** Nodes that ended by themselves, and a broker that did not come back. */
  readonly unavailable: readonly string[];
  /** Silent nodes for which the workers at the other nodes have waited without need. */
  readonly idleWorkers: readonly string[];
  /** Faults that hit no traffic. The scenario is to blame for these. */
  readonly idleFaults: readonly string[];
}

export function judge(history: readonly HistoryEvent[]): Verdict {
  const records = recordsOf(history);
  return {
    lost: findLost(records),
    autoLost: findAutoLost(records),
    missed: [...findMissed(records), ...history.flatMap((event) => (event.type === 'misread' ? [event.line] : []))],
    stuck: findStuck(records),
    deadLetters: findDeadLetters(records),
    phantoms: findPhantoms(records),
    doubled: findDoubled(records),
    storedTwice: findStoredTwice(records),
    repeated: findRepeated(records),
    unmarkedRepeats: findUnmarked(records),
    reordered: findReordered(records),
    halfTransactions: findHalfTransactions(records),
    sharedGroups: findSharedGroups(records),
    expired: findExpired(records),
    miscounted: findMiscounted(records),
    refused: findRefused(records),
    disconnected: history.flatMap((event) => (event.type === 'cutOff' ? [`${event.consumer}: ${event.reason}`] : [])),
    unavailable: history.flatMap((event) => (event.type === 'unavailable' ? [event.reason] : [])),
    idleWorkers: findIdleWorkers(history),
    idleFaults: findIdleFaults(records),
  };
}

/** The verdict on a broker that does not promise to keep the exempt rules. */
export function omitRules(verdict: Verdict, exempt: ReadonlySet<keyof Verdict>): Partial<Verdict> {
  const rules = Object.entries(verdict) as [keyof Verdict, readonly string[]][];
  return Object.fromEntries(rules.filter(([rule]) => !exempt.has(rule)));
}

export function isClean(verdict: Partial<Verdict>): boolean {
  return Object.values(verdict).every((list: readonly string[]) => list.length === 0);
}
