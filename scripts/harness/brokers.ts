/** Starts and stops the brokers of a measurement. */
import type { ChildProcess } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { killChild } from '@lockstep/test/compatibility';
import { lockstep, ProcessCluster } from '@lockstep/test/harness';
import type { ProcessClusterOptions } from '@lockstep/test/harness';

/** For nodes that share one busy machine: the disk may fill up, and a node that gets no CPU time for a while is not replaced. */
const patient = 'journal: { hardLimitBytes: 64GiB }\ncluster: { electionMs: 10s }\n';

export interface Stoppable {
  /** Stops the broker and removes its data. */
  readonly stop: () => Promise<void>;
}

/** Waits until a broker has started, and keeps it running until the end of `withBrokers`. */
export type KeepBroker = <Broker extends Stoppable>(starting: Promise<Broker>) => Promise<Broker>;

/** Runs a measurement, and then stops the brokers that it has passed to `keep`, whatever happens. */
export async function withBrokers<T>(use: (keep: KeepBroker) => Promise<T>): Promise<T> {
  const running: Stoppable[] = [];
  try {
    return await use(async (starting) => {
      const broker = await starting;
      running.push(broker);
      return broker;
    });
  } finally {
    await Promise.all(running.map(async (broker) => broker.stop()));
  }
}

export interface MeasuredClusterOptions extends ProcessClusterOptions {
  /** Adds limits and an election timeout that a measurement on one machine does not reach. */
  readonly isPatient?: boolean;
}

/** Starts a cluster of real processes, with the election timeout of the product and not that of the tests. */
export function startCluster({
  isPatient = false,
  config = '',
  ...options
}: MeasuredClusterOptions): Promise<ProcessCluster> {
  const text = `${isPatient ? patient : ''}${config}`;
  return ProcessCluster.start({ hasDefaultElection: true, ...options, ...(text === '' ? {} : { config: text }) });
}

export function withCluster<T>(
  options: MeasuredClusterOptions,
  use: (cluster: ProcessCluster) => Promise<T>,
): Promise<T> {
  return withBrokers(async (keep) => use(await keep(startCluster(options))));
}

/**
 * Starts another product in a temporary directory. `start` adds each of its processes to `children`, so that they also
 * end if a later step fails.
 */
export async function startPeer<Peer extends object>(
  product: string,
  start: (directory: string, children: ChildProcess[]) => Promise<Peer>,
): Promise<Peer & Stoppable> {
  const directory = await mkdtemp(join(tmpdir(), `bench-${product}-`));
  const children: ChildProcess[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(children.map(killChild));
    await rm(directory, { recursive: true, force: true });
  };
  try {
    return { ...(await start(directory, children)), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Runs `lockstep ARGS`. @throws Error if it fails */
export async function runCommand(...args: readonly string[]): Promise<void> {
  const { code, stderr } = await lockstep(...args);
  if (code !== 0) throw new Error(`lockstep ${args[0]} has failed: ${stderr}`);
}
