import { mkdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { buildReleased, Network, nodeOptionsFor, failOverSettings, yearOld } from '../../harness/index.ts';
import type { Launch, ProcessCluster, ProcessNode, ReleasedVersion, SourceEdit } from '../../harness/index.ts';

import type { ClientVersion } from '../../jms/java.ts';
import { fullQueuePrefix } from '../clients/auto-rounds.ts';
import { withJms } from '../jms/jms-access.ts';
import { clusterSystem } from './cluster.ts';
import type { LockstepSystem } from './cluster.ts';
import { findAlarms } from './lockstep-alarms.ts';
import { openCounts } from './lockstep-counts.ts';

/** What is not consumed stays in its queue. */
const policy = { maxDeliveries: 0, expired: 'discard' };

const settings = {
  ...failOverSettings,
  // So small that a short run compacts its journal and takes snapshots.
  journal: { segmentBytes: '1MiB' },
  destinations: [
    { match: `${fullQueuePrefix}>`, ...policy, maxMessages: 1 },
    { match: '>', ...policy },
  ],
};

/**
 * Whether the node is empty, apart from the messages of the run's streams and the `survivors` with which it has begun.
 */
async function hasNone(cluster: ProcessCluster, node: ProcessNode, survivors: number): Promise<boolean> {
  return cluster.ask(node, '/metrics', { waitMs: 5000 }).then(
    async (answer) => {
      const metrics = await answer.text();
      const inStreams = metrics.matchAll(/^lockstep_queue_messages\{queue="[^"]*-stream"\} (\d+)$/gm);
      const kept = [...inStreams].reduce((sum, [, messages]) => sum + Number(messages), survivors);
      return metrics.includes(`\nlockstep_messages ${kept}\n`);
    },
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
  /** The three nodes begin as a broker that is a year old. Not with `released`. */
  readonly isOld?: boolean;
  /** The third node is a witness. Not with `isOld`. */
  readonly hasWitness?: boolean;
  /** The three nodes also have JMS clients of this version. Not with `released`. */
  readonly jms?: ClientVersion | undefined;
}

/** Debian's libfaketime; the system's loader replaces `$LIB`. */
const fakeClock = '/usr/$LIB/faketime/libfaketime.so.1';
const diskWorker = new URL('../nemeses/disk-worker.ts', import.meta.url).href;

/** Three nodes, and one of another broker behind a link. */
export async function startLockstep(options: LockstepOptions = {}): Promise<LockstepSystem> {
  const { edits = [], hasFakeClocks = false, secured = false, released, jms } = options;
  const age = options.isOld === true ? yearOld : null;
  const witness = options.hasWitness === true ? 'c' : undefined;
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
  const hasOpenWire = jms !== undefined;
  const network = await Network.start([
    { name: 'far', settings, secured, age: null },
    { name: 'near', nodes: 3, witness, wired: true, links: ['far'], settings, secured, launch, age, hasOpenWire },
  ]);
  const cluster = network.broker('near');
  const far = network.broker('far');
  const near = clusterSystem(cluster);
  const features = new Set(near.dialect.has);
  // The JMS clients need the dead letter queue for themselves.
  if (jms !== undefined) features.delete('dead-letters');
  const system: LockstepSystem = {
    ...near,
    linked: clusterSystem(far).places,
    dialect: { ...near.dialect, has: features },
    settled: async () => {
      await near.settled();
      await network.linked('near');
    },
    // A message in flight over the link is stored at one end or both.
    leftovers: async () => {
      for (const broker of [cluster, far]) {
        const survivors = broker === cluster ? (age?.survivors ?? 0) : 0;
        for (const node of broker.fullNodes) {
          if (!(await hasNone(broker, node, survivors)))
            return [`node ${node.id} in ${broker.directory} does not have exactly the messages that must stay`];
        }
      }
      return [];
    },
    alarms: async () => (await Promise.all([cluster, far].map(findAlarms))).flat(),
    counts: openCounts(network),
    directories: [cluster.directory, far.directory],
    stop: async (keep) => {
      await network.stop(keep);
      await rm(faults, { recursive: true, force: true });
    },
  };
  return jms === undefined ? system : withJms(system, jms);
}
