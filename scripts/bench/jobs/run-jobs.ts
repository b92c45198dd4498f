import { once } from 'node:events';

import { withBrokers } from '../../harness/brokers.ts';
import { untilCalm } from '../../harness/processes.ts';
import { takeTurns } from '../../harness/turns.ts';
import type { JobFigures, JobsResult } from '../results.ts';
import { forkLoad } from '../run-load.ts';
import { attempt } from '../run.ts';
import type { RunOptions } from '../run.ts';
import type { JobServer, JobSystem } from './job-systems.ts';
import type { JobRun } from './jobs-worker.ts';

/** Each run has a new client, whose code must be compiled. The first one also warms up the server. */
const warmUpSeconds = { first: 4, later: 2 };

/**
 * Runs the scenario `jobs` on systems that run at the same time and take turns. A system that fails gets no further
 * turns.
 */
export async function runJobsOn(systems: readonly JobSystem[], options: RunOptions): Promise<void> {
  await withBrokers(async (keep) => {
    const servers = new Map<JobSystem, JobServer>();
    for (const system of systems) {
      const server = await attempt(`${system.product}, start`, options, () => keep(system.start()));
      if (server !== null) servers.set(system, server);
    }
    const results = await takeTurns([...servers.keys()], {
      runs: options.runs,
      measure: async (system, run) => {
        await untilCalm([...servers.values()]);
        return attempt(`${system.product}, jobs`, options, () =>
          runOnce(system, servers.get(system)!, run, options.seconds),
        );
      },
    });
    for (const [system, runs] of results) if (runs.length > 0) options.onResult(toResult(system, runs));
  });
}

function toResult({ product, nodes, client }: JobSystem, runs: readonly JobFigures[]): JobsResult {
  const hasIds = client.kind === 'lockstep' ? client.hasIds : null;
  return { kind: 'jobs', system: product, nodes, hasIds, runs };
}

async function runOnce(
  { client }: JobSystem,
  { nodes }: JobServer,
  index: number,
  seconds: number,
): Promise<JobFigures> {
  // The runs begin at different nodes, so that no system has its clients only at the master or only at slaves.
  const ports = nodes.map((_, i) => nodes[(i + index) % nodes.length]!.stompPort);
  const pids = nodes.map(({ process: server }) => server!.pid!);
  const warmUp = index === 0 ? warmUpSeconds.first : warmUpSeconds.later;
  const run: JobRun = { client, ports, pids, name: `jobs${index}`, warmUpSeconds: warmUp, seconds };
  const child = forkLoad(new URL('jobs-worker.ts', import.meta.url));
  const answers: JobFigures[] = [];
  child.on('message', (figures: JobFigures) => answers.push(figures)).send(run);
  await once(child, 'close');
  if (answers[0] === undefined) throw new Error('the load process has failed');
  return answers[0];
}
