import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { spawnActiveMq } from '../../compatibility/servers/activemq-process.ts';
import { untilConnects } from '../../compatibility/servers/foreign.ts';
import { freePorts } from '../../harness/index.ts';
import { activeMqDialect, exemptRules, NodeProcesses, untold } from './peers.ts';
import type { System } from './system.ts';

/** The links of three brokers. For each broker, the earlier brokers to which it connects. */
export const shapes: Readonly<Record<'chain' | 'ring', readonly (readonly number[])[]>> = {
  chain: [[], [0], [1]],
  ring: [[], [0], [0, 1]],
};
export type Shape = keyof typeof shapes;

/** ActiveMQ's documented settings for consumers that move: messages may return to their previous broker. */
const replay = `<destinationPolicy><policyMap><policyEntries><policyEntry queue="&gt;" enableAudit="false">
      <networkBridgeFilterFactory><conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true"/></networkBridgeFilterFactory>
    </policyEntry></policyEntries></policyMap></destinationPolicy>`;

/** Attributes of the network connectors. In a chain, messages pass more brokers than the default of one, and even more if they return. */
function reach(shape: Shape, tuned: boolean): string {
  if (shape === 'ring') return '';
  return tuned ? 'consumerTTL="3" messageTTL="100" decreaseNetworkConsumerPriority="true"' : 'networkTTL="3"';
}

/** Starts Debian's ActiveMQ with `duplex` network connectors, and otherwise with default or `tuned` settings. */
export async function linkActiveMq(shape: Shape, tuned: boolean): Promise<System> {
  const directory = await mkdtemp(join(tmpdir(), 'network-activemq-'));
  const ports = await freePorts(6);
  const running = new NodeProcesses(directory, async (i) => {
    const connectors = shapes[shape][i]!.map(
      (to) =>
        `<networkConnector name="to-${to}" uri="static:(tcp://127.0.0.1:${ports[to]})" duplex="true" ${reach(shape, tuned)}/>`,
    );
    const elements = `${tuned ? replay : ''}
    <networkConnectors>${connectors.join('')}</networkConnectors>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://127.0.0.1:${ports[i]}"/>
      <transportConnector name="stomp" uri="stomp://127.0.0.1:${ports[i + 3]}"/>
    </transportConnectors>`;
    return spawnActiveMq({ name: `broker-${i}`, directory: join(directory, String(i)), elements });
  });
  const settled = async (): Promise<void> => {
    for (const [i, child] of running.all)
      await untilConnects(child, ports[i + 3]!, activeMqDialect.connect, join(directory, String(i)));
  };
  const stop = async (keep: boolean): Promise<void> => {
    await running.kill();
    if (!keep) await rm(directory, { recursive: true, force: true });
  };
  const names = ['a', 'b', 'c'];
  try {
    for (const i of names.keys()) {
      await running.start(i);
      await settled();
    }
  } catch (error) {
    await stop(true);
    throw error;
  }
  return {
    ...untold,
    directories: [directory],
    dialect: activeMqDialect,
    exemptRules: new Set([...exemptRules, 'unmarkedRepeats'] as const),
    nodes: running.nodes(names),
    places: names.map((node, i) => ({ node, port: ports[i + 3]! })),
    settled,
    stop,
  };
}
