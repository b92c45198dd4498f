/** Steps that the tests of `lockstep restore` share. */
import type { Test } from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessClusterOptions, ProcessNode } from '../harness/process-cluster.ts';
import type { Ended } from '../harness/program-runs.ts';

export async function prepare(t: Test, options: ProcessClusterOptions): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.prepare(options);
  t.teardown(() => cluster.stop(!t.passing()));
  return cluster;
}

export async function startSingle(
  t: Test,
  options: ProcessClusterOptions = {},
): Promise<readonly [ProcessCluster, ProcessNode]> {
  const cluster = await prepare(t, { nodes: 1, ...options });
  cluster.revive(cluster.nodes[0]!);
  return [cluster, await cluster.master()];
}

export function at({ adminPort }: ProcessNode, ...args: string[]): Promise<Ended> {
  return lockstep(...args, '--admin', `127.0.0.1:${adminPort}`);
}

export async function send({ stompPort }: ProcessNode, destination: string, ...args: string[]): Promise<void> {
  const { code, stderr } = await lockstep('send', `tcp://127.0.0.1:${stompPort}`, destination, ...args);
  if (code !== 0) throw new Error(stderr);
}

interface Listed {
  readonly id: string;
  readonly body: string;
}

export async function list({ adminPort }: ProcessNode, queue: string): Promise<readonly Listed[]> {
  const response = await fetch(`http://127.0.0.1:${adminPort}/api/v1/queues/${encodeURIComponent(queue)}/messages`);
  const { messages = [] } = (await response.json()) as { readonly messages?: readonly Listed[] };
  return messages.map(({ id, body }) => ({ id, body }));
}

export async function bodies(node: ProcessNode, queue: string): Promise<readonly string[]> {
  return (await list(node, queue)).map(({ body }) => body);
}
