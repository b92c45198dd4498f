import { LinkProxy } from '../harness/link-proxy.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessClusterOptions, ProcessNode } from '../harness/process-cluster.ts';

/** Real nodes, each with a listener for OpenWire. */
export async function startJmsCluster(options: ProcessClusterOptions): Promise<ProcessCluster> {
  return ProcessCluster.start({ ...options, hasOpenWire: true });
}

export function openWireUriOf({ id, openWireUri }: ProcessNode): string {
  if (openWireUri === null) throw new Error(`node ${id} does not listen for OpenWire`);
  return openWireUri;
}

/** A line to the node's listener for OpenWire, which the test can cut. */
export async function openLineTo(node: ProcessNode): Promise<{ readonly line: LinkProxy; readonly uri: string }> {
  const line = await LinkProxy.open([Number(new URL(openWireUriOf(node)).port)]);
  return { line, uri: `tcp://127.0.0.1:${line.ports[0]}` };
}

/** The number of messages in a queue, including those that consumers hold. */
export async function depthAt(cluster: ProcessCluster, queue: string): Promise<number> {
  const answer = await cluster.ask(await cluster.master(), '/api/v1/queues');
  const queues = (await answer.json()) as readonly { name: string; depth: number }[];
  return queues.find(({ name }) => name === `/queue/${queue}`)?.depth ?? 0;
}

/** The client tries the nodes in this order. */
export function failoverUriOf(uris: readonly string[]): string {
  return `failover:(${uris.join(',')})?randomize=false&maxReconnectDelay=500`;
}
