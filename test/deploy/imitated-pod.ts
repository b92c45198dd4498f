import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import type { IEnvVar, IPodSpec } from 'kubernetes-models/v1';

import type { PrivateHosts } from '../harness/private-hosts.ts';
import { program } from '../harness/program-runs.ts';

/** The keys and values of ConfigMaps and Secrets, by `KIND/NAME`. */
export type Stores = Readonly<Record<string, Readonly<Record<string, string>>>>;

export interface Ended {
  readonly code: number | null;
  readonly output: string;
}

/** Runs the container of a pod on a host, with the files and variables that the kubelet and the image would give it. */
export class ImitatedPod {
  readonly #hosts: PrivateHosts;
  readonly #host: string;

  constructor(hosts: PrivateHosts, host: string) {
    this.#hosts = hosts;
    this.#host = host;
  }

  /** Resolves when the container has ended. @throws Error if the pod names something that is not in `stores` */
  async run(name: string, { containers: [container], volumes = [] }: IPodSpec, stores: Stores): Promise<Ended> {
    const read = (store: string, key: string): string => {
      const value = stores[store]?.[key];
      if (value === undefined) throw new Error(`${store} has no key ${key}`);
      return value;
    };
    const mounts = (container?.volumeMounts ?? []).map(({ name: volume, mountPath }) => {
      const folder = join(this.#hosts.shared, name, volume);
      mkdirSync(folder, { recursive: true });
      const { secret, configMap } = volumes.find((one) => one.name === volume) ?? {};
      const store = secret === undefined ? `ConfigMap/${configMap?.name}` : `Secret/${secret.secretName}`;
      const items = secret?.items ?? Object.keys(stores[store] ?? {}).map((key) => ({ key, path: key }));
      for (const { key, path } of items) writeFileSync(join(folder, path), read(store, key));
      return `mkdir -p ${mountPath} && mount --bind ${folder} ${mountPath}`;
    });
    const valueOf = ({ value, valueFrom: { secretKeyRef: from, fieldRef } = {} }: IEnvVar): string | undefined => {
      if (from !== undefined) return read(`Secret/${from.name}`, from.key);
      return fieldRef?.fieldPath === 'metadata.name' ? name : value;
    };
    const variables = (container?.env ?? []).map((one) => `${one.name}=${valueOf(one)}`);
    const mounted = ['sh', '-c', `${mounts.join(' && ')} && exec "$@"`, 'sh'];
    const ofImage = ['env', 'LOCKSTEP_CONFIG=/etc/lockstep/lockstep.yaml'];
    return this.#spawn([
      ...mounted,
      ...ofImage,
      ...variables,
      ...(container?.command ?? [process.execPath, program, ...(container?.args ?? ['start'])]),
    ]);
  }

  /** Like `kubectl exec POD -- lockstep ARGS`. */
  async exec(login: string, passcode: string, ...args: readonly string[]): Promise<Ended> {
    const variables = [`LOCKSTEP_LOGIN=${login}`, `LOCKSTEP_PASSCODE=${passcode}`];
    return this.#spawn(['env', ...variables, process.execPath, program, ...args]);
  }

  async #spawn(command: readonly string[]): Promise<Ended> {
    const child = this.#hosts.spawn(this.#host, ['env', '-u', 'NODE_OPTIONS', ...command]);
    const closed = new Promise<number | null>((resolve) => child.on('close', resolve));
    const [code, ...outputs] = await Promise.all([closed, text(child.stdout), text(child.stderr)]);
    return { code, output: outputs.join('') };
  }
}
