import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import {
  rabbitMqEnvironment,
  rabbitMqProgram,
  spawnActiveMq,
  spawnPortMapper,
  spawnRabbitMq,
  untilConnects,
} from '@lockstep/test/compatibility';
import { Authority, freePorts, RawClient, until } from '@lockstep/test/harness';

import { startPeer } from '../../harness/brokers.ts';
import type { MeasuredNode } from '../../harness/processes.ts';
import type { System, SystemPlan, WebSockets } from './system.ts';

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

type QueueType = 'classic' | 'quorum';

/** The receipts of a quorum queue guarantee the same as Lockstep's. A classic queue does not always sync before them. */
export function rabbitMq(nodes: number, type: QueueType): SystemPlan {
  const name = `RabbitMQ 4.2, ${type === 'classic' ? type : `quorum of ${nodes}`}`;
  return { name, nodes, start: async () => startRabbitMq(name, nodes, type) };
}

const webStompName = 'RabbitMQ 4.2, Web STOMP';

/** Debian's ActiveMQ has no connector for WebSocket, so this is the only peer for browsers. */
export const rabbitMqForBrowsers: SystemPlan = {
  name: webStompName,
  nodes: 1,
  start: async () => startRabbitMq(webStompName, 1, 'classic', { hasWebStomp: true }),
};

/** Writes a certificate, and returns the configuration of the listeners. */
async function prepareWebStomp(directory: string): Promise<WebSockets & { readonly settings: string }> {
  const authority = await Authority.create('authority');
  const { cert, key, ca } = await authority.certify(directory, 'bench');
  const [port = 0, tlsPort = 0] = await freePorts(2);
  const settings = `web_stomp.tcp.ip = 127.0.0.1
web_stomp.tcp.port = ${port}
web_stomp.ssl.ip = 127.0.0.1
web_stomp.ssl.port = ${tlsPort}
web_stomp.ssl.certfile = ${cert}
web_stomp.ssl.keyfile = ${key}
web_stomp.ssl.cacertfile = ${ca}
`;
  return { port, tlsPort, ca: authority.cert, settings };
}

interface RabbitMqExtras {
  readonly hasWebStomp?: boolean;
  /** For a single node. It then also has the plugin for shovels. */
  readonly amqpPort?: number;
}

/** `control` runs `rabbitmqctl`. */
type RabbitMqSystem = System & { readonly control: (...args: readonly string[]) => Promise<unknown> };

export async function startRabbitMq(
  name: string,
  count: number,
  type: QueueType,
  { hasWebStomp = false, amqpPort }: RabbitMqExtras = {},
): Promise<RabbitMqSystem> {
  return startPeer('rabbitmq', async (directory, children) => {
    const webSockets = hasWebStomp ? await prepareWebStomp(directory) : undefined;
    const [mapper = 0, ...ports] = await freePorts(1 + count * 2);
    const names = Array.from({ length: count }, (_, i) => `bench${i}-${mapper}@localhost`);
    // The first node is told of no others, because it would wait for them.
    const joining = (node: string): string => `cluster_formation.peer_discovery_backend = classic_config
cluster_formation.classic_config.nodes.1 = ${names[0]}
cluster_formation.classic_config.nodes.2 = ${node}
`;
    const plans = names.map((node, i) => ({
      node,
      directory: join(directory, String(i)),
      home: directory,
      mapper,
      version,
      port: ports[i * 2]!,
      distribution: ports[i * 2 + 1]!,
      settings: i === 0 ? (webSockets?.settings ?? '') : joining(node),
      plugins: hasWebStomp ? ['rabbitmq_web_stomp'] : [],
      ...(amqpPort !== undefined && { amqpPort, plugins: ['rabbitmq_shovel'] }),
    }));
    const env = { ...process.env, ...rabbitMqEnvironment(plans[0]!) };
    const control = (...args: readonly string[]): Promise<unknown> =>
      promisify(execFile)(rabbitMqProgram('rabbitmqctl', version), args, { env });
    children.push(await spawnPortMapper(mapper, directory));
    const nodes: MeasuredNode[] = [];
    // The first node must found the cluster and create the shared secret.
    for (const plan of plans) {
      const broker = await spawnRabbitMq(plan);
      children.push(broker);
      nodes.push({ stompPort: plan.port, process: broker });
      await untilConnects(broker, plan.port, `host:/\n${guest}`, plan.directory);
    }
    if (count > 1) await control('-t', '60', 'await_online_nodes', `${count}`);
    if (webSockets !== undefined) await untilListens(webSockets.tlsPort);
    const queue = type === 'classic' ? lasting : `x-queue-type:quorum\n${lasting}`;
    const connect = `host:/\n${guest}`;
    // RabbitMQ reads `persistent:false` as `durable:false`, and refuses the SEND to a durable queue.
    const dialect = { connect, queue, volatile: '', prefetch: 'prefetch-count:100\n', makesQueuesFirst: true };
    return { name, nodes, dialect, webSockets, control };
  });
}

/** Plugins start one after the other. */
async function untilListens(port: number): Promise<void> {
  const tryPort = async (): Promise<boolean> => {
    (await RawClient.open(port)).drop();
    return true;
  };
  await until('Web STOMP', async () => tryPort().catch(() => false));
}

/** ActiveMQ with its default heap, and with its default store, which syncs before it confirms. */
export const activeMq: SystemPlan = { name: 'ActiveMQ', nodes: 1, start: startActiveMq };

/** The place of a broker in a network: its port for OpenWire, and that of the broker to which it connects. */
interface ActiveMqLink {
  readonly port: number;
  readonly to?: number;
}

export async function startActiveMq(link?: ActiveMqLink): Promise<System> {
  const [port = 0] = await freePorts(1);
  const connector = `<networkConnector uri="static:(tcp://127.0.0.1:${link?.to})" duplex="true"/>`;
  const elements = `${link?.to === undefined ? '' : `<networkConnectors>${connector}</networkConnectors>`}
    <systemUsage><systemUsage>
      <memoryUsage><memoryUsage percentOfJvmHeap="70"/></memoryUsage>
      <storeUsage><storeUsage limit="20 gb"/></storeUsage>
      <tempUsage><tempUsage limit="10 gb"/></tempUsage>
    </systemUsage></systemUsage>
    <transportConnectors>
      <transportConnector name="stomp" uri="stomp+nio://127.0.0.1:${port}?maximumConnections=20000"/>
      ${link === undefined ? '' : `<transportConnector name="openwire" uri="tcp://127.0.0.1:${link.port}"/>`}
    </transportConnectors>`;
  // A network learns of consumers from advisories.
  const attributes = `advisorySupport="${link !== undefined}"`;
  const dialect = { connect: 'host:localhost\n', queue: '', prefetch: 'activemq.prefetchSize:100\n' };
  return startPeer('activemq', async (directory, children) => {
    const child = await spawnActiveMq({ name: `bench-${port}`, directory, attributes, elements, heapMebibytes: 1024 });
    children.push(child);
    await untilConnects(child, port, 'host:localhost', directory);
    return { name: 'ActiveMQ', nodes: [{ stompPort: port, process: child }], dialect };
  });
}
