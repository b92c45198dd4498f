import { setTimeout as pause } from 'node:timers/promises';

import { until } from '../../harness/index.ts';
import type { ProcessNode } from '../../harness/index.ts';
import type { ClientVersion } from '../../jms/java.ts';
import { openWireUriOf, startJmsCluster } from '../../jms/jms-cluster.ts';
import type { Clients } from '../clients/clients.ts';
import type { Act, Scenario } from '../conductor.ts';
import { withJms } from '../jms/jms-access.ts';
import type { JmsApplication } from '../jms/jms-application.ts';
import { addJmsClients } from '../jms/jms-workload.ts';
import { clientPauseMs } from '../nemeses/jms-nemeses.ts';
import type { Run } from '../run.ts';
import { clusterSystem } from '../systems/cluster.ts';
import type { LockstepSystem } from '../systems/cluster.ts';
import { monotonicMs } from '../timed-history.ts';

export const jmsEvents = [
  'kill-master',
  'kill-own-slave',
  'kill-own-master',
  'rolling',
  'stop-own-slave',
  'stop-own-master',
  'pause',
  'no-majority',
] as const;
export type JmsEvent = (typeof jmsEvents)[number];

export interface JmsFailOverOptions {
  readonly version: ClientVersion;
  /** The messages that other clients send in a second. */
  readonly othersPerSecond: number;
  /** Gets the longest time without a completed step, by application, and the rate that the others have reached. */
  readonly onPauses: (pausesMs: Readonly<Record<string, number>>, othersPerSecond: number) => void;
}

const paceMs = 50;
/** The steps of each application that prove normal operation. */
const enough = 20;
/** Longer than the defaults of `cluster.masterWait` and `limits.sendWait`. */
const noMajorityMs = 35_000;

/** Each message has a `duplicate-id`, and so competes with the repeated sends of JMS clients for the broker's memory. */
function addOthers(clients: Clients, perSecond: number): void {
  const [queue, burst] = [{ destination: '/queue/others', channel: 'others' }, 5];
  const producers = Math.ceil(perSecond / 250);
  for (let i = 0; i < producers; i++) {
    clients.consume({ name: `other-consumer${i}`, ...queue });
    clients.produce({
      name: `other${i}`,
      ...queue,
      isUnique: true,
      burst,
      paceMs: (1000 * burst * producers) / perSecond,
    });
  }
}

async function awaitSteps(applications: readonly JmsApplication[]): Promise<void> {
  const goals = applications.map(({ stepsMs }) => stepsMs.length + enough);
  await until('the JMS clients to go on', () => applications.every(({ stepsMs }, i) => stepsMs.length >= goals[i]!));
}

function longestPauseMs({ stepsMs }: JmsApplication, sinceMs: number): number {
  const times = [sinceMs, ...stepsMs.filter((atMs) => atMs > sinceMs)];
  return Math.max(...times.slice(1).map((atMs, i) => atMs - times[i]!));
}

/** Suspends the JVM, and records each connection that has not lasted. */
async function pauseClients(system: LockstepSystem, run: Run, applications: readonly JmsApplication[]): Promise<void> {
  const findPorts = async (): Promise<readonly (number | null)[]> =>
    Promise.all(applications.map(async (application) => application.localPort()));
  const before = await findPorts();
  await run.fault('pause', 'SIGSTOP of the JMS clients', () => system.jms!.java.signal('SIGSTOP'));
  await pause(clientPauseMs);
  system.jms!.java.signal('SIGCONT');
  await awaitSteps(applications);
  for (const [i, port] of (await findPorts()).entries())
    if (port !== before[i]) run.history.add({ type: 'cutOff', consumer: applications[i]!.name, reason: 'its pause' });
}

/** The master gives its clients up, but their sends and commits can still take effect when the slaves are back. */
async function suspendSlaves({ cluster }: LockstepSystem, run: Run, master: ProcessNode): Promise<void> {
  const signalSlaves = (signal: 'SIGSTOP' | 'SIGCONT'): void => {
    for (const node of cluster.nodes) if (node !== master) cluster.signal(node, signal);
  };
  await run.fault('no-majority', 'SIGSTOP of both slaves', () => signalSlaves('SIGSTOP'));
  await pause(noMajorityMs);
  signalSlaves('SIGCONT');
}

function othersPerSecondSince({ history }: Run, sinceMs: number): number {
  const receipts = history.events.filter(
    (one) => one.atMs > sinceMs && one.type === 'confirmed' && one.id.startsWith('other'),
  );
  return (1000 * receipts.length) / (monotonicMs() - sinceMs);
}

function actOf(system: LockstepSystem, event: JmsEvent, options: JmsFailOverOptions): Act {
  const { cluster } = system;
  let applications: readonly JmsApplication[] = [];
  let own: ProcessNode;
  const strike = async (run: Run): Promise<void> => {
    if (event === 'pause') return pauseClients(system, run, applications);
    if (event === 'no-majority') return suspendSlaves(system, run, own);
    const signal = event === 'rolling' ? 'SIGTERM' : event.startsWith('kill') ? 'SIGKILL' : 'SIGSTOP';
    const single = event === 'kill-master' ? await cluster.master() : own;
    for (const node of event === 'rolling' ? cluster.nodes : [single]) {
      await run.fault(event, `${signal} of ${node.id}`, async () =>
        signal === 'SIGSTOP' ? cluster.signal(node, signal) : cluster.kill(node, signal),
      );
      await awaitSteps(applications);
      if (signal === 'SIGSTOP') cluster.signal(node, 'SIGCONT');
      else cluster.revive(node);
      await cluster.connected();
    }
  };
  return {
    workload: async (clients) => {
      const master = await cluster.connected();
      own =
        event.endsWith('own-master') || event === 'no-majority'
          ? master
          : cluster.nodes.find((node) => node !== master)!;
      const uris = [own, ...cluster.nodes.filter((node) => node !== own)].map(openWireUriOf);
      // This option only lets the scenario choose the clients' node.
      const uri = `failover:(${uris.join(',')})?randomize=false`;
      applications = await addJmsClients(clients, { ...system.jms!, uri }, { paceMs, drops: null });
      addOthers(clients, options.othersPerSecond);
    },
    faults: async (run) => {
      await awaitSteps(applications);
      const sinceMs = monotonicMs();
      await strike(run);
      await awaitSteps(applications);
      const pausesMs = Object.fromEntries(applications.map((one) => [one.name, longestPauseMs(one, sinceMs)]));
      options.onPauses(pausesMs, othersPerSecondSince(run, sinceMs));
    },
  };
}

/** JMS applications of every kind are at one node of three, which have the default timeouts. Then the event happens once. */
export function jmsFailOver(event: JmsEvent, options: JmsFailOverOptions): Scenario<LockstepSystem> {
  return {
    name: `JMS, ${event}`,
    start: async () => withJms(clusterSystem(await startJmsCluster({ hasDefaultElection: true })), options.version),
    acts: (system) => [actOf(system, event, options)],
  };
}
