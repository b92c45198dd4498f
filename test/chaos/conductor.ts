/** Plays a scenario: starts the clients, injects the faults, waits for the last messages and checks the history. */
import { setTimeout as pause } from 'node:timers/promises';

import { patience, until, WaitTimeoutError } from '../harness/index.ts';
import { findMissed } from '../history/topic-rules.ts';
import { hasPending, recordsOf } from '../history/records.ts';
import { judge, omitRules } from '../history/verdict.ts';
import type { Verdict } from '../history/verdict.ts';
import { Clients } from './clients/clients.ts';
import type { History } from '../history/history.ts';
import { monotonicMs, TimedHistory } from './timed-history.ts';
import { Run } from './run.ts';
import type { System } from './systems/system.ts';

const watchEveryMs = 500;
/** The wait for missing messages ends after this long without a delivery. Only a run that fails waits that long. */
const givenUpMs = 60_000 * patience;
/** If a broker does not report whether it is empty, the clients wait this long for duplicates. */
const duplicatesMs = 2000 * patience;

/** A workload, and the faults that it meets. */
export interface Act {
  /** Adds the clients. The conductor then waits for their subscriptions. */
  readonly workload: (clients: Clients) => Promise<void> | void;
  readonly faults: (run: Run) => Promise<void>;
  /** Adds consumers that search for the messages that have not arrived. */
  readonly sweep?: (clients: Clients) => void;
}

/** A system, and the acts that it goes through, one after the other. */
export interface Scenario<S extends System = System> {
  readonly name: string;
  start(): Promise<S>;
  acts(system: S): readonly Act[];
}

export interface RunResult {
  readonly history: TimedHistory;
  /** Without the system's exempt rules. */
  readonly verdict: Partial<Verdict>;
}

/** Plays the acts on a running system, and checks the events of their clients against the rules. */
export async function conduct(
  system: System,
  acts: readonly Act[],
  onFault: (what: string) => void = () => {},
): Promise<RunResult> {
  const history = new TimedHistory();
  const stopWatching = watchNodes(system, history);
  try {
    for (const act of acts) {
      const clients = new Clients({ history, places: system.places, dialect: system.dialect });
      await play(system, act, new Run(clients, onFault)).finally(() => clients.leave());
    }
    // Messages that are left over keep their alarms raised, and are already reported as a violation.
    if (!history.events.some(({ type }) => type === 'leftOver')) await awaitEndOfAlarms(system);
  } catch (error) {
    if (!(error instanceof WaitTimeoutError)) throw error;
    history.add({ type: 'unavailable', reason: error.message });
  } finally {
    await stopWatching();
  }
  return { history, verdict: omitRules(judge(history.events), system.exemptRules) };
}

async function play(system: System, { workload, faults, sweep }: Act, run: Run): Promise<void> {
  const { clients, history } = run;
  await workload(clients);
  await clients.ready();
  await faults(run);
  await system.settled();
  clients.stop();
  // The last message of each producer arrives after its others, and after their duplicates.
  await until('the receipts of all SENDs', () => clients.isConfirmed);
  clients.stop(1);
  await until('the receipts of the last SENDs', () => clients.isConfirmed);
  let end = await drain(system, run);
  if (!end.isComplete && sweep !== undefined) {
    sweep(clients);
    end = await drain(system, run);
  }
  for (const what of end.leftovers) history.add({ type: 'leftOver', what });
  if (end.leftovers.length === 0) await system.counts?.record(clients.queues, history);
}

/** Resolves when all messages have arrived and the broker is empty, or when nothing arrives any more. */
async function drain(
  system: System,
  { clients, history }: Run,
): Promise<{ readonly isComplete: boolean; readonly leftovers: readonly string[] }> {
  const sinceMs = monotonicMs();
  const destinations = clients.queues.map(({ destination }) => destination);
  return until('the last messages', async () => {
    const leftovers = (await system.leftovers?.(destinations)) ?? [];
    const last = history.events.findLast(({ type }) => type === 'delivered');
    const silentMs = monotonicMs() - Math.max(sinceMs, last?.atMs ?? 0);
    const isEmpty = system.leftovers === null ? silentMs > duplicatesMs : leftovers.length === 0;
    const isComplete = isEmpty && hasAllMessages(history);
    return (isComplete || silentMs > givenUpMs) && { isComplete, leftovers };
  });
}

/** @throws WaitTimeoutError */
async function awaitEndOfAlarms(system: System): Promise<void> {
  try {
    await until('the end of the alarms', async () => (await system.alarms()).length === 0);
  } catch (error) {
    if (error instanceof WaitTimeoutError) error.message += `: ${(await system.alarms()).join('; ')}`;
    throw error;
  }
}

function hasAllMessages({ events }: History): boolean {
  const records = recordsOf(events);
  return !hasPending(records) && findMissed(records).length === 0;
}

/** Records changes of the master, and expired leases. Returns a function that ends the recording. */
function watchNodes(system: System, history: History): () => Promise<void> {
  const stopping = new AbortController();
  const { signal } = stopping;
  let last: string | null | undefined;
  const over = (async () => {
    while (!signal.aborted) {
      const node = (await system.master?.()) ?? null;
      if (node !== last) history.add({ type: 'master', node });
      last = node;
      for (const away of system.expiredLeases()) history.add({ type: 'leaseExpired', node: away });
      await pause(watchEveryMs, undefined, { signal }).catch(() => undefined);
    }
  })();
  return async () => {
    stopping.abort();
    await over;
  };
}
