import type { ProcessCluster } from '../../harness/index.ts';

interface Alarm {
  readonly code: string;
  readonly node: string;
  readonly reason: string;
}

/**
 * These alarms report a past event, and outlast their causes: by ten minutes, or until the next start. `event-loop`
 * lasts a minute, and other work on the machine renews it.
 */
const reports = new Set(['dead-letters', 'clock-jump', 'entries-lost', 'event-loop']);

/** Describes the alarms of the running nodes that must end with their causes. */
export async function findAlarms(cluster: ProcessCluster): Promise<readonly string[]> {
  const running = cluster.nodes.filter((node) => node.process !== null);
  const answers = running.map(async (node) => {
    const answer = await cluster.ask(node, '/api/v1/alarms').catch(() => null);
    if (answer?.ok !== true) return [`${node.id} does not list its alarms`];
    const alarms = (await answer.json()) as readonly Alarm[];
    return alarms.filter(({ code }) => !reports.has(code)).map((one) => `${one.code} at ${one.node}: ${one.reason}`);
  });
  return [...new Set((await Promise.all(answers)).flat())];
}
