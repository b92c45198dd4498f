import type { ChildProcess } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { spawnActiveMq } from '../../compatibility/servers/activemq-process.ts';
import { killChild, stopChild, untilConnects } from '../../compatibility/servers/foreign.ts';
import { spawnPortMapper, spawnRabbitMq } from '../../compatibility/servers/rabbitmq-process.ts';
import { freePorts, until } from '../../harness/index.ts';

import { NodeLog } from './node-log.ts';
import type { Dialect, System, SystemNode } from './system.ts';

/** The parts of a `System` that these other brokers do not have, or do not report. */
export const untold: Pick<System, 'linked' | 'leftovers' | 'alarms' | 'counts' | 'master' | 'expiredLeases'> = {
  linked: null,
  leftovers: null,
  alarms: async () => [],
  counts: null,
  master: null,
  expiredLeases: () => [],
};

/**
 * Rules that neither broker promises to keep, or that are not tested. Order is promised to the only consumer of a queue:
 * https://www.rabbitmq.com/docs/3.13/semantics#ordering
 * https://activemq.apache.org/how-do-i-preserve-order-of-messages
 * An ERROR does not say whether the client is to blame. No client sends messages that expire, or uses `ack:auto`,
 * and nothing reads the brokers' counts or positions in their logs.
 */
export const exemptRules = [
  'reordered',
  'refused',
  'expired',
  'autoLost',
  'miscounted',
  'storedTwice',
  'disconnected',
] as const;

/** The processes of a broker's nodes, by number. */
export class NodeProcesses {
  readonly #children = new Map<number, ChildProcess>();
  readonly #directory: string;
  readonly #spawn: (i: number) => Promise<ChildProcess>;

  /** Each node has a directory of its own in `directory`, by its number. */
  constructor(directory: string, spawn: (i: number) => Promise<ChildProcess>) {
    this.#directory = directory;
    this.#spawn = spawn;
  }

  get all(): readonly (readonly [number, ChildProcess])[] {
    return [...this.#children];
  }

  async start(i: number): Promise<void> {
    const child = await this.#spawn(i);
    this.#children.set(i, child);
    child.once('exit', () => {
      if (this.#children.get(i) === child) this.#children.delete(i);
    });
  }

  async kill(): Promise<void> {
    await Promise.all([...this.#children.values()].map(killChild));
  }

  nodes(ids: readonly string[]): readonly SystemNode[] {
    return ids.map((id, i) => ({
      id,
      isUp: () => this.#children.has(i),
      start: async () => this.start(i),
      kill: async (signal) => {
        const child = this.#children.get(i);
        if (child !== undefined) await (signal === 'SIGKILL' ? killChild : stopChild)(child);
      },
      signal: (signal) => void this.#children.get(i)!.kill(signal),
      lastWords: () => new NodeLog(join(this.#directory, String(i), 'output')).tail(),
    }));
  }
}

const guest = 'login:guest\npasscode:guest\n';

const rabbitMqDialect: Dialect = {
  connect: `host:/\n${guest}`,
  queue: 'x-queue-type:quorum\ndurable:true\nauto-delete:false\n',
  prefetch: (count) => `prefetch-count:${count}\n`,
  // Its transactions are batches, which a fault can split: https://www.rabbitmq.com/docs/3.13/semantics#tx
  has: new Set(),
  // It reports lost queue leaders and its own shutdown as ERRORs.
  isExpectedError: () => true,
};

/** The time that a node may take to start, on a machine that has other work to do. */
const startMs = 600_000;

/** Three nodes with quorum queues, the only ones whose receipts are worth as much as Lockstep's. */
export async function startRabbitMq(): Promise<System> {
  const directory = await mkdtemp(join(tmpdir(), 'chaos-rabbitmq-'));
  const [mapper = 0, ...ports] = await freePorts(7);
  const names = [0, 1, 2].map((i) => `chaos${i}-${mapper}@localhost`);
  // The first node is told only of itself, because it would wait for the other nodes that it knows.
  const settingsOf = (nodeName: string): string =>
    [names[0]!, nodeName]
      .map((node, i) => `cluster_formation.classic_config.nodes.${i + 1} = ${node}\n`)
      .join('cluster_formation.peer_discovery_backend = classic_config\n');
  const plans = names.map((node, i) => ({
    node,
    directory: join(directory, String(i)),
    home: directory,
    mapper,
    settings: settingsOf(node),
    port: ports[i * 2]!,
    distribution: ports[i * 2 + 1]!,
  }));
  const portMapper = await spawnPortMapper(mapper, directory);
  const running = new NodeProcesses(directory, async (i) => spawnRabbitMq(plans[i]!));
  const connect = async ([i, child]: readonly [number, ChildProcess]): Promise<void> =>
    untilConnects(child, plans[i]!.port, rabbitMqDialect.connect, plans[i]!.directory, startMs);
  const settled = async (): Promise<void> => {
    await Promise.all(running.all.map(connect));
  };
  const stop = async (keep: boolean): Promise<void> => {
    await running.kill();
    await killChild(portMapper);
    if (!keep) await rm(directory, { recursive: true, force: true });
  };
  try {
    // The first node founds the cluster, and creates the secret that the nodes share.
    await running.start(0);
    await settled();
    await Promise.all([1, 2].map(async (i) => running.start(i)));
    await settled();
  } catch (error) {
    await stop(true);
    throw error;
  }
  return {
    ...untold,
    directories: [directory],
    dialect: rabbitMqDialect,
    settled,
    // The receipt of an ACK says that the broker has read it. A fault can still bring the message back, marked as
    // redelivered: https://www.rabbitmq.com/docs/3.13/semantics#tx RabbitMQ has no atomic transactions and no message
    // groups.
    exemptRules: new Set([
      ...exemptRules,
      'missed',
      'doubled',
      'repeated',
      'halfTransactions',
      'sharedGroups',
    ] as const),
    nodes: running.nodes(names),
    places: plans.map(({ node, port }) => ({ node, port })),
    stop,
  };
}

export const activeMqDialect: Dialect = {
  connect: 'host:localhost\n',
  queue: '',
  prefetch: (count) => `activemq.prefetchSize:${count}\n`,
  has: new Set(['groups', 'durable', 'transactions']),
  isExpectedError: () => true,
};

/** Starts two brokers that share one store. The broker that holds the store's lock serves. */
export async function startActiveMq(): Promise<System> {
  const directory = await mkdtemp(join(tmpdir(), 'chaos-activemq-'));
  const store = join(directory, 'store');
  const ports = await freePorts(2);
  const running = new NodeProcesses(directory, async (i) => {
    const elements = `<transportConnectors>
      <transportConnector name="stomp" uri="stomp+nio://127.0.0.1:${ports[i]}"/>
    </transportConnectors>`;
    return spawnActiveMq({
      name: 'chaos',
      directory: join(directory, String(i)),
      attributes: 'advisorySupport="false"',
      elements,
      store,
    });
  });
  const serves = async (): Promise<boolean> => {
    const attempts = running.all.map(async ([i, child]) =>
      untilConnects(child, ports[i]!, activeMqDialect.connect, directory, 2000),
    );
    return Promise.any(attempts).then(
      () => true,
      () => false,
    );
  };
  const settled = async (): Promise<void> => {
    await until('an ActiveMQ that serves', serves, 120_000);
  };
  const stop = async (keep: boolean): Promise<void> => {
    await running.kill();
    if (!keep) await rm(directory, { recursive: true, force: true });
  };
  try {
    for (const i of [0, 1]) await running.start(i);
    await settled();
  } catch (error) {
    await stop(true);
    throw error;
  }
  return {
    ...untold,
    directories: [directory],
    dialect: activeMqDialect,
    settled,
    // `redelivered` survives a restart only on queues, and only if a policy asks for it (`persistJMSRedelivered`):
    // https://activemq.apache.org/per-destination-policies
    exemptRules: new Set([...exemptRules, 'unmarkedRepeats'] as const),
    nodes: running.nodes(['0', '1']),
    places: ports.map((port, i) => ({ node: String(i), port })),
    stop,
  };
}
