import { clientLogin } from '../../harness/index.ts';
import type { ProcessCluster } from '../../harness/index.ts';
import { findAlarms } from './lockstep-alarms.ts';
import { findExpiredLeases, NodeLog } from './node-log.ts';
import type { Dialect, Feature, Place, System, SystemNode } from './system.ts';

/** ERRORs that tell a client to come back later, as docs/clients/errors.md has them. */
const expected = /client-id .* in use|subscription .* in use|disk is full|no master|try again|connect again/i;

export const lockstepDialect: Dialect = {
  connect: 'host:chaos\n',
  queue: '',
  prefetch: (count) => `prefetch-count:${count}\n`,
  has: new Set<Feature>([
    'duplicate-id',
    'groups',
    'durable',
    'ttl',
    'transactions',
    'topics',
    'auto',
    'dead-letters',
    'streams',
    'positions',
  ]),
  isExpectedError: (message) => expected.test(message) || message.includes('may have missed messages'),
};

export interface LockstepSystem extends System {
  readonly cluster: ProcessCluster;
}

function dialectOf({ secured }: ProcessCluster): Dialect {
  if (secured?.coversClients !== true) return lockstepDialect;
  const connect = `${lockstepDialect.connect}login:${clientLogin.login}\npasscode:${clientLogin.passcode}\n`;
  return { ...lockstepDialect, connect, tls: secured };
}

function placesOf({ fullNodes }: ProcessCluster): readonly Place[] {
  return fullNodes.map((node) => ({
    node: node.id,
    port: node.stompPort,
    webSocketPort: node.wsPort,
    watchProcess: () => {
      const child = node.process;
      return () => child === null || child.signalCode !== null || (child.exitCode ?? 0) !== 0;
    },
  }));
}

function nodesOf(cluster: ProcessCluster): readonly SystemNode[] {
  return cluster.nodes.map((node) => ({
    id: node.id,
    isUp: () => node.process !== null,
    kill: async (signal) => cluster.kill(node, signal),
    start: async () => cluster.revive(node),
    signal: (signal) => cluster.signal(node, signal),
    lastWords: () => new NodeLog(`${node.data}.log`).tail(),
  }));
}

/** What the running nodes report of these queues, and of the durable subscriptions of these topics. */
async function findLeftovers(cluster: ProcessCluster, destinations: readonly string[]): Promise<readonly string[]> {
  const answers = await Promise.all(
    cluster.fullNodes
      .filter((node) => node.process !== null)
      .map(async (node) => {
        const answer = await cluster.ask(node, '/api/v1/queues').catch(() => null);
        if (answer?.ok !== true) return [`${node.id} does not list its queues`];
        const queues = (await answer.json()) as readonly { name: string; topic?: string; depth: number }[];
        return queues
          .filter(({ name, topic, depth }) => depth > 0 && destinations.includes(topic ?? name))
          .map(({ name, depth }) => `${depth} in ${name} at ${node.id}`);
      }),
  );
  return answers.flat();
}

/** A running cluster as the system of a scenario. Its clients know the present nodes. */
export function clusterSystem(cluster: ProcessCluster): LockstepSystem {
  const logs = cluster.nodes.map(({ data }) => new NodeLog(`${data}.log`));
  return {
    cluster,
    places: placesOf(cluster),
    linked: null,
    dialect: dialectOf(cluster),
    exemptRules: new Set(),
    nodes: nodesOf(cluster),
    master: async () => {
      const nodes = [...cluster.nodes];
      const statuses = await Promise.all(nodes.map(async (node) => cluster.status(node, 1000)));
      return nodes.find((_, i) => statuses[i]?.role === 'master')?.id ?? null;
    },
    expiredLeases: () => logs.flatMap((log) => findExpiredLeases(log.more())),
    settled: async () => {
      cluster.wires?.healAll();
      await cluster.settled();
    },
    leftovers: async (destinations) => findLeftovers(cluster, destinations),
    alarms: async () => findAlarms(cluster),
    counts: null,
    directories: [cluster.directory],
    stop: async (keep) => cluster.stop(keep),
  };
}
