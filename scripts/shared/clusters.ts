import { ProcessCluster } from '@lockstep/test/harness';
import type { ProcessClusterOptions } from '@lockstep/test/harness';

/** For nodes that share one busy machine: the disk may fill up, and a node that gets no CPU time for a while is not replaced. */
const patient = 'journal: { hardLimitBytes: 64GiB }\ncluster: { electionMs: 10s }\n';

export interface MeasuredClusterOptions extends ProcessClusterOptions {
  /** Adds limits and an election timeout that a measurement on one machine does not reach. */
  readonly isPatient?: boolean;
}

/** Starts a cluster of real processes for `use`, and stops it afterwards, whatever happens. */
export async function withCluster<T>(
  { isPatient = false, config = '', ...options }: MeasuredClusterOptions,
  use: (cluster: ProcessCluster) => Promise<T>,
): Promise<T> {
  const text = `${isPatient ? patient : ''}${config}`;
  const cluster = await ProcessCluster.start({
    hasDefaultElection: true,
    ...options,
    ...(text === '' ? {} : { config: text }),
  });
  try {
    return await use(cluster);
  } finally {
    await cluster.stop();
  }
}
