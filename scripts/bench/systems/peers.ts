import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import {
  rabbitMqEnvironment,
  rabbitMqProgram,
  spawnActiveMq,
  spawnPortMapper,
  spawnRabbitMq,
  stopChild,
  untilConnects,
} from '@lockstep/test/compatibility';
import { freePorts } from '@lockstep/test/harness';

import type { System, SystemPlan } from './system.ts';

const version = 4 as const;
const guest = 'login:guest\npasscode:guest\n';
const lasting = 'durable:true\nauto-delete:false\n';

/** Says how to install the peers; null if they are installed. RabbitMQ 4 uses the port mapper of Debian's package. */
export function explainMissingPeers(): string | null {
  const files = { activemq: '/usr/share/activemq/bin/activemq.jar', 'rabbitmq-server': '/usr/lib/rabbitmq/bin' };
  const missing = Object.entries(files).flatMap(([name, file]) => (existsSync(file) ? [] : [name]));
  if (missing.length > 0)
    return `run \`apt-get install --no-install-recommends ${missing.join(' ')}\` (RUNLEVEL=1 keeps them from starting)`;
  try {
    rabbitMqProgram('rabbitmq-server', version);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** One node with classic queues, or several with quorum queues, whose receipts guarantee the same as Lockstep's. */
export function rabbitMq(nodes: number): SystemPlan {
  const name = nodes === 1 ? 'RabbitMQ 4.2, classic' : `RabbitMQ 4.2, quorum of ${nodes}`;
  return { name, nodes, start: async () => startRabbitMq(name, nodes) };
}

async function startRabbitMq(name: string, count: number): Promise<System> {
  const directory = await mkdtemp(join(tmpdir(), 'bench-rabbitmq-'));
  const [mapper = 0, ...ports] = await freePorts(1 + count * 2);
  const names = Array.from({ length: count }, (_, i) => `bench${i}-${mapper}@localhost`);
  const members = names.map((node, i) => `cluster_formation.classic_config.nodes.${i + 1} = ${node}\n`).join('');
  const cluster = `cluster_formation.peer_discovery_backend = classic_config\n${members}`;
  const plans = names.map((node, i) => ({
    node,
    directory: join(directory, String(i)),
    home: directory,
    mapper,
    version,
    port: ports[i * 2]!,
    distribution: ports[i * 2 + 1]!,
    // With a list of members, the first node would search for them for almost two minutes.
    settings: i === 0 ? '' : cluster,
  }));
  const portMapper = await spawnPortMapper(mapper, directory);
  const running: Awaited<ReturnType<typeof spawnRabbitMq>>[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(running.map(stopChild));
    await stopChild(portMapper);
    await rm(directory, { recursive: true, force: true });
  };
  try {
    // The first node must found the cluster and create the shared secret.
    for (const plan of plans) {
      const broker = await spawnRabbitMq(plan);
      running.push(broker);
      await untilConnects(broker, plan.port, `host:/\n${guest}`, plan.directory);
    }
    const env = { ...process.env, ...rabbitMqEnvironment(plans[0]!) };
    await promisify(execFile)(rabbitMqProgram('rabbitmqctl', version), ['-t', '60', 'await_online_nodes', `${count}`], {
      env,
    });
  } catch (error) {
    await stop();
    throw error;
  }
  const nodes = plans.map(({ port }, i) => ({ stompPort: port, process: running[i]! }));
  const queue = count === 1 ? lasting : `x-queue-type:quorum\n${lasting}`;
  const connect = `host:/\n${guest}`;
  return { name, nodes, stop, dialect: { connect, queue, prefetch: 'prefetch-count:100\n', makesQueuesFirst: true } };
}

/** With its default store, which syncs before it confirms, and its default heap. */
export const activeMq: SystemPlan = { name: 'ActiveMQ', nodes: 1, start: startActiveMq };

async function startActiveMq(): Promise<System> {
  const directory = await mkdtemp(join(tmpdir(), 'bench-activemq-'));
  const [port = 0] = await freePorts(1);
  const elements = `<systemUsage><systemUsage>
      <memoryUsage><memoryUsage percentOfJvmHeap="70"/></memoryUsage>
      <storeUsage><storeUsage limit="20 gb"/></storeUsage>
      <tempUsage><tempUsage limit="10 gb"/></tempUsage>
    </systemUsage></systemUsage>
    <transportConnectors>
      <transportConnector name="stomp" uri="stomp+nio://127.0.0.1:${port}?maximumConnections=20000"/>
    </transportConnectors>`;
  const attributes = 'advisorySupport="false"';
  const child = await spawnActiveMq({ name: 'bench', directory, attributes, elements, heapMebibytes: 1024 });
  const stop = async (): Promise<void> => {
    await stopChild(child);
    await rm(directory, { recursive: true, force: true });
  };
  try {
    await untilConnects(child, port, 'host:localhost', directory);
  } catch (error) {
    await stop();
    throw error;
  }
  const dialect = { connect: 'host:localhost\n', queue: '', prefetch: 'activemq.prefetchSize:100\n' };
  return { name: 'ActiveMQ', nodes: [{ stompPort: port, process: child }], stop, dialect };
}
