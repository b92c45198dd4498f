import { setTimeout as pause } from 'node:timers/promises';

import { TimedHistory, isClean, JobTrials, judge, lockstepDialect, monotonicMs } from '@lockstep/test/chaos';
import type { ClientContext, Verdict } from '@lockstep/test/chaos';
import { until } from '@lockstep/test/harness';

import type { Brokers } from './brokers.ts';
import { NameChurn } from './name-churn.ts';
import type { ChurnPlan } from './name-churn.ts';
import { NodeProbe } from './node-sample.ts';
import type { NodeSample } from './node-sample.ts';
import { permanentQueue, PermanentClients } from './permanent-clients.ts';
import { RoundClients } from './round-clients.ts';

/** The two permanent clients, and the link. */
const permanentConnections = 3;
/** Between two runs of the trials of handles and keys. */
const jobPauseMs = 500;

export interface Round {
  readonly round: number;
  /** Since the start of the run, at the end of the round. */
  readonly hours: number;
  readonly seconds: number;
  readonly messages: number;
  /** How often the trials of handles and keys were played. */
  readonly jobTrials: number;
  /** Whether the master changed, and the link was interrupted. */
  readonly isDisturbed: boolean;
  /** The master at the end of the round. */
  readonly master: string;
  /** The nodes by name. Empty if the round was not measured. */
  readonly nodes: Readonly<Record<string, NodeSample>>;
  /** The rules that the broker violated. */
  readonly broken: readonly string[];
}

export interface EndurancePlan {
  /** The number of messages that always wait in a queue. */
  readonly permanentMessages: number;
  readonly messagesPerRound: number;
  /** The names that are used once before the first round, and in each round. */
  readonly firstChurn: ChurnPlan;
  readonly churnPerRound: ChurnPlan;
  /** From one burst of a producer to the next. */
  readonly paceMs: number;
  /** Does mastership move in that round, and is the link interrupted? */
  readonly isDisturbed: (round: number) => boolean;
  /** Are the nodes measured after that round? Counting their objects takes seconds. Default: after each. */
  readonly isMeasured?: (round: number) => boolean;
  /** Asked after each round. */
  readonly isOver: (round: Round) => boolean;
}

/**
 * Puts the brokers under load in rounds. At the end of each round, the queues are drained, the clients of the round have disconnected, and
 * their events are checked. The nodes are then measured in the same state as before. Returns the rules that were violated for the
 * permanent clients.
 */
export async function endure(brokers: Brokers, plan: EndurancePlan): Promise<readonly string[]> {
  const churn = new NameChurn(brokers);
  // The first churn comes before the permanent clients connect. It adds the first user, and the broker then closes the
  // connections that it has accepted without users.
  await churn.play(plan.firstChurn);
  await fillJobStates(brokers);
  const context = { places: brokers.places('near'), dialect: lockstepDialect };
  const permanentClients = new PermanentClients(context, plan.permanentMessages);
  const startedMs = monotonicMs();
  try {
    await until('the permanent clients', () => permanentClients.isReady);
    permanentClients.refill();
    await until('the permanent clients', () => permanentClients.isReady);
    const probes = brokers.nodes.map((node) => new NodeProbe(brokers, node));
    const probesOf = (round: number): readonly NodeProbe[] => (plan.isMeasured?.(round) === false ? [] : probes);
    await Promise.all(probesOf(0).map(async (probe) => probe.sample()));
    for (let round = 0, isOver = false; !isOver; round++) {
      await Promise.all(probesOf(round).map(async (probe) => probe.begin()));
      const beganMs = monotonicMs();
      const isDisturbed = plan.isDisturbed(round);
      await churn.play(plan.churnPerRound);
      const { messages, jobTrials, broken } = await playRound(brokers, plan, round, isDisturbed);
      const seconds = (monotonicMs() - beganMs) / 1000;
      permanentClients.refill();
      await until('the permanent clients', () => permanentClients.isReady);
      await brokers.left(permanentConnections);
      const master = await brokers.master();
      const nodes = Object.fromEntries(
        await Promise.all(probesOf(round).map(async (probe) => [probe.name, await probe.sample()] as const)),
      );
      const hours = (monotonicMs() - startedMs) / 3_600_000;
      isOver = plan.isOver({ round, hours, seconds, messages, jobTrials, isDisturbed, master, nodes, broken });
    }
    permanentClients.consumeQuickly();
    await brokers.drained('');
    return textOf(permanentClients.judge());
  } finally {
    permanentClients.leave();
  }
}

async function fillJobStates(brokers: Brokers): Promise<void> {
  const trials = await JobTrials.start(brokers.places('near'), 0);
  try {
    await trials.fillStates();
  } finally {
    await trials.close();
  }
}

/** Plays the trials of handles and keys until `isOver`. Resolves with the failures of each time. */
async function playJobs(brokers: Brokers, round: number, isOver: () => boolean): Promise<(readonly string[])[]> {
  const trials = await JobTrials.start(brokers.places('near'), round + 1);
  const failures: (readonly string[])[] = [];
  do {
    failures.push(await trials.play());
    await pause(jobPauseMs);
  } while (!isOver());
  await trials.close();
  return failures;
}

async function playRound(
  brokers: Brokers,
  { messagesPerRound, paceMs }: EndurancePlan,
  round: number,
  isDisturbed: boolean,
): Promise<Pick<Round, 'messages' | 'jobTrials' | 'broken'>> {
  const history = new TimedHistory();
  const near: ClientContext = { history, places: brokers.places('near'), dialect: lockstepDialect };
  const far: ClientContext = { ...near, places: brokers.places('far') };
  const clients = new RoundClients(near, far, round, paceMs);
  let isOver = false;
  const jobs = playJobs(brokers, round, () => isOver);
  try {
    await until('the clients of the round', () => clients.isReady);
    clients.publish(far);
    await until('half of the messages', () => clients.sentMessages >= messagesPerRound / 2);
    if (isDisturbed) {
      await brokers.transferMastership();
      await brokers.interruptLink();
    }
    await until('all messages', () => clients.sentMessages >= messagesPerRound);
    clients.stop();
    isOver = true;
    await Promise.all([jobs, until('all receipts', () => clients.isConfirmed)]);
    await brokers.drained(permanentQueue);
  } finally {
    isOver = true;
    clients.leave();
  }
  const failures = await jobs;
  const broken = [...textOf(judge(history.events)), ...failures.flat()];
  return { messages: clients.sentMessages, jobTrials: failures.length, broken };
}

function textOf(verdict: Verdict): readonly string[] {
  if (isClean(verdict)) return [];
  return Object.entries(verdict).flatMap(([rule, found]) =>
    (found as readonly string[]).map((what) => `${rule}: ${what}`),
  );
}
