import { mkdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { buildReleased, clientLogin, Network, nodeOptionsFor, patientSettings } from '@lockstep/test/harness';
import type { Launch, ProcessCluster, ProcessNode, ReleasedVersion, SourceEdit } from '@lockstep/test/harness';

import { fullQueuePrefix } from '../clients/auto-rounds.ts';
import { openCounts } from './lockstep-counts.ts';
import { findExpiredLeases, NodeLog } from './node-log.ts';
import type { Dialect, Feature, Place, System, SystemNode } from './system.ts';

/** ERRORs that tell a client to come back later, as docs/clients/errors.md has them. */
const expected = /client-id .* in use|subscription .* in use|disk is full|no master|try again|connect again/i;

export const lockstepDialect: Dialect = {
  connect: 'host:chaos\n',
  queue: '',
  prefetch: (count) => `prefetch-count:${count}\n`,
  has: new Set<Feature>(['duplicate-id', 'groups', 'durable', 'ttl', 'transactions', 'topics', 'auto', 'dead-letters']),
  isExpectedError: (message) => expected.test(message) || message.includes('may have missed messages'),
};

/** What is not consumed stays in its queue. */
const policy = { maxDeliveries: 0, expired: 'discard' };

const settings = {
  ...patientSettings,
  // So small that a short run compacts its journal and takes snapshots.
  journal: { segmentBytes: '1MiB' },
  destinations: [
    { match: `${fullQueuePrefix}>`, ...policy, maxMessages: 1 },
    { match: '>', ...policy },
  ],
};

export interface LockstepSystem extends System {
  readonly cluster: ProcessCluster;
}

function dialectOf({ secured }: ProcessCluster): Dialect {
  if (secured === null) return lockstepDialect;
  const connect = `${lockstepDialect.connect}login:${clientLogin.login}\npasscode:${clientLogin.passcode}\n`;
  return { ...lockstepDialect, connect, tls: secured };
}

function placesOf({ nodes }: ProcessCluster): readonly Place[] {
  return nodes.map((node) => ({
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

/** Does a node hold no messages? */
async function hasNone(cluster: ProcessCluster, node: ProcessNode): Promise<boolean> {
  return cluster.ask(node, '/metrics', { waitMs: 5000 }).then(
    async (answer) => /^lockstep_messages 0$/m.test(await answer.text()),
    () => false,
  );
}

export interface LockstepOptions {
  /** Put into the build as it is loaded. */
  readonly edits?: readonly SourceEdit[];
  /** Each node's clock can be set. */
  readonly hasFakeClocks?: boolean;
  /** Both brokers have host names, TLS, users and permissions. */
  readonly secured?: boolean;
  /** The version with which the three nodes begin. */
  readonly released?: ReleasedVersion;
}

/** Debian's libfaketime; the system's loader replaces `$LIB`. */
const fakeClock = '/usr/$LIB/faketime/libfaketime.so.1';
const diskWorker = new URL('../nemeses/disk-worker.js', import.meta.url).href;

/** Three nodes, and one of another broker behind a link. */
export async function startLockstep(options: LockstepOptions = {}): Promise<LockstepSystem> {
  const { edits = [], hasFakeClocks = false, secured = false, released } = options;
  const build = released === undefined ? null : await buildReleased(released);
  const faults = await mkdtemp(join(tmpdir(), 'chaos-faults-'));
  const launch = (id: string): Launch => {
    const directory = join(faults, id);
    mkdirSync(directory, { recursive: true });
    const clock = join(directory, 'clock');
    writeFileSync(clock, '+0\n');
    const variables = {
      LD_PRELOAD: fakeClock,
      FAKETIME_TIMESTAMP_FILE: clock,
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
    };
    // Clients meet nodes with and without client threads in one run.
    const threads = id === 'b' && build === null ? { LOCKSTEP_CLIENT_THREADS: '2' } : {};
    return {
      ...(build === null || !['a', 'b', 'c'].includes(id) ? {} : { build }),
      nodeOptions: ['--import', diskWorker, ...(edits.length > 0 ? nodeOptionsFor(edits) : [])],
      variables: { CHAOS_DISK: directory, ...threads, ...(hasFakeClocks ? variables : {}) },
    };
  };
  const network = await Network.start([
    { name: 'far', settings, secured },
    { name: 'near', nodes: 3, wired: true, links: ['far'], settings, secured, launch },
  ]);
  const cluster = network.broker('near');
  const far = network.broker('far');
  // Versions before 0.3.0 promise nothing to plain topic subscribers.
  const hasTopics = released !== '0.1.0' && released !== '0.2.0';
  const features = new Set([...lockstepDialect.has].filter((one) => hasTopics || one !== 'topics'));
  const logs = cluster.nodes.map(({ data }) => new NodeLog(`${data}.log`));
  return {
    name: 'Lockstep',
    cluster,
    places: placesOf(cluster),
    linked: placesOf(far),
    dialect: { ...dialectOf(cluster), has: features },
    // Versions before 0.4.0 lose more with `ack:auto`.
    exemptRules: new Set(released === undefined ? [] : (['autoLost'] as const)),
    nodes: nodesOf(cluster),
    master: async () => {
      const statuses = await Promise.all(cluster.nodes.map(async (node) => cluster.status(node, 1000)));
      return cluster.nodes.find((_, i) => statuses[i]?.role === 'master')?.id ?? null;
    },
    expiredLeases: () => logs.flatMap((log) => findExpiredLeases(log.more())),
    settled: async () => {
      cluster.wires!.healAll();
      await cluster.settled();
      await network.linked('near');
    },
    // A message in flight over the link is stored at one end or both.
    isEmpty: async () => {
      for (const broker of [cluster, far])
        for (const node of broker.nodes) if (!(await hasNone(broker, node))) return false;
      return true;
    },
    counts: await openCounts(network, released !== undefined),
    directory: cluster.directory,
    linkedDirectory: far.directory,
    stop: async (keep) => {
      await network.stop(keep);
      await rm(faults, { recursive: true, force: true });
    },
  };
}
