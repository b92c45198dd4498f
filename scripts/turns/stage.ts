import type { ProcessCluster, ProcessNode } from '@lockstep/test/harness';

import type { LoadClient } from '../growth/load-client.ts';

export interface Stage {
  readonly cluster: ProcessCluster;
  readonly master: ProcessNode;
  readonly slaves: readonly ProcessNode[];
  /** Scales an amount as the user wants. */
  readonly amount: (full: number) => number;
}

export interface TurnScenario {
  readonly name: string;
  readonly what: string;
  /** Keys of the nodes' configuration in addition to those of all scenarios. */
  readonly config?: object;
  /** `name:passcode` for the admin API, if it requires one. */
  readonly login?: string;
  /** Prepares the cluster, and returns the part that is measured. That part may return further figures. */
  readonly prepare: (stage: Stage) => Promise<() => Promise<string | void>>;
}

/** The password is `secret`. */
export const password = 'scrypt$ln=14,r=8,p=1$w6CvLjFto9t3dCfBG9VN2g$vUMgY3fRC/DCyfqrl0D4dVvnyUS98GJf8MTMiwFS0PE';
export const patienceMs = 600_000;
export const persistent = 'persistent:true';

export async function ask({ adminPort }: ProcessNode, method: string, path: string, body?: object): Promise<string> {
  const json =
    body === undefined ? {} : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
  const answer = await fetch(`http://127.0.0.1:${adminPort}/api/v1/${path}`, { method, ...json });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text}`);
  return text;
}

export async function depth(node: ProcessNode, queue: string): Promise<number> {
  const name = encodeURIComponent(queue);
  const answer = await fetch(`http://127.0.0.1:${node.adminPort}/api/v1/queues/${name}`);
  return answer.ok ? ((await answer.json()) as { depth: number }).depth : 0;
}

export const drop = (clients: readonly LoadClient[]): void => {
  for (const client of clients) client.drop();
};
