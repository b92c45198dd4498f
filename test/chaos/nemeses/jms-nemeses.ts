import { setTimeout as pause } from 'node:timers/promises';

import { until } from '../../harness/index.ts';
import { failoverUriOf, openWireUriOf } from '../../jms/jms-cluster.ts';
import { Producer } from '../clients/producer.ts';
import { JmsApplication } from '../jms/jms-application.ts';
import { relay } from '../jms/jms-work.ts';
import type { LockstepSystem } from '../systems/cluster.ts';
import { pauseBetween, pickNode } from './nemesis.ts';
import type { Arena, Nemesis } from './nemesis.ts';

/** A long garbage collection. The client's own inactivity limit is 30 s. */
export const clientPauseMs = 20_000;

/**
 * Cuts a node off from the others for longer than its lease, but not from its clients. The usual applications keep up
 * with their producers and change their node every few seconds. So this fault has a slow worker of its own, which stays
 * at that node with a full buffer.
 */
async function cutOff(arena: Arena<LockstepSystem>): Promise<string> {
  const { system, random, run } = arena;
  const { cluster } = system;
  const { clients, history } = run;
  const { id } = await pickNode(arena);
  const name = `jms.cut${history.events.length}`;
  const queue = (part: string): { destination: string; channel: string } => ({
    destination: `/queue/${name}.${part}`,
    channel: `${name}.${part}`,
  });
  const [jobs, results] = [queue('jobs'), queue('results')];
  const ownFirst = cluster.fullNodes.toSorted((a, b) => Number(b.id === id) - Number(a.id === id));
  const access = { ...system.jms!, uri: failoverUriOf(ownFirst.map(openWireUriOf)) };
  clients.expect(jobs);
  clients.consume({ name: `${name}.reader`, ...results });
  const plan = { name: `${name}.worker`, work: relay(jobs, [results], 100), drops: null };
  const worker = clients.add(new JmsApplication(clients.context, access, plan));
  clients
    .add(new Producer(clients.context, { name: `${name}.producer`, ...jobs, isUnique: true, paceMs: 0, first: 0 }))
    .stop(40);
  // A node may end some time after an earlier fault. The other nodes would then have no majority.
  await until('the first commit', () => worker.stepsMs.length > 0 || system.nodes.some((node) => !node.isUp()));
  for (const other of system.nodes) {
    cluster.wires!.cut(id, other.id);
    cluster.wires!.cut(other.id, id);
  }
  await pauseBetween(random, 13_000, 17_000);
  cluster.wires!.healAll();
  return `${id} is cut off from the other nodes, and keeps its clients`;
}

/** The further faults of runs with JMS clients. */
export const jmsNemeses: Readonly<Record<string, Nemesis<LockstepSystem>>> = {
  'cut-off': cutOff,
  pause: async ({ system }) => {
    const { java } = system.jms!;
    java.signal('SIGSTOP');
    await pause(clientPauseMs);
    java.signal('SIGCONT');
    return 'SIGSTOP of the JMS clients';
  },
  hang: async (arena) => {
    const node = await pickNode(arena);
    node.signal('SIGSTOP');
    // JMS clients leave the node within 15 s. It then wakes up with commands that they have repeated elsewhere.
    await pauseBetween(arena.random, 16_000, 19_000);
    node.signal('SIGCONT');
    return `SIGSTOP of ${node.id} until its JMS clients have left`;
  },
  rolling: async ({ system }) => {
    for (const node of system.nodes) {
      await node.kill('SIGTERM');
      await node.start();
      await system.cluster.settled();
    }
    return 'restart of each node in turn';
  },
};
