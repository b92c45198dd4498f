import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { freePorts } from './free-ports.ts';
import { until } from './until.ts';

export interface Alert {
  readonly state: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** A real Prometheus on loopback. */
export interface Prometheus {
  /** The pending and firing alerts. */
  alerts(): Promise<readonly Alert[]>;
  /** Returns the number of series that the expression has now. */
  count(expression: string): Promise<number>;
  stop(): Promise<void>;
}

/** `config`: the contents of prometheus.yml. Paths in it are relative to `directory`. */
export async function startPrometheus(directory: string, config: object): Promise<Prometheus> {
  await writeFile(join(directory, 'prometheus.yml'), JSON.stringify(config));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const args = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
  const child = spawn('prometheus', args, { cwd: directory, stdio: 'ignore' });
  await once(child, 'spawn');
  await until('Prometheus', async () => {
    if (child.exitCode !== null) throw new Error('Prometheus has refused its configuration or its rules');
    return (await fetch(`http://${address}/-/ready`).catch(() => null))?.ok ?? false;
  });
  const ask = async <Data>(path: string): Promise<Data> =>
    ((await (await fetch(`http://${address}/api/v1/${path}`)).json()) as { readonly data: Data }).data;
  return {
    alerts: async () => (await ask<{ alerts: readonly Alert[] }>('alerts')).alerts,
    count: async (expression) =>
      (await ask<{ result: readonly unknown[] }>(`query?query=${encodeURIComponent(expression)}`)).result.length,
    stop: async () => {
      if (child.kill('SIGKILL')) await once(child, 'exit');
    },
  };
}
