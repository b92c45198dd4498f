import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import type { IContainer, IEnvVar, IPodSpec } from 'kubernetes-models/v1';

import type { PrivateHosts } from '../harness/private-hosts.ts';
import { program } from '../harness/program-runs.ts';
import type { Ended } from '../harness/program-runs.ts';

/** The keys and values of ConfigMaps and Secrets, by `KIND/NAME`. */
export type Stores = Map<string, Readonly<Record<string, string>>>;

/** These mounts belong to the container's own namespace, and its volumes stay writable. */
const makeRootReadOnly = `
for path in / /tmp /etc /opt /var/lib; do if mountpoint -q $path; then mount -o remount,bind,ro $path; fi; done
[ ! -w /tmp ]`;

/** Runs the containers of a pod on a host, with the files and variables that the kubelet and the image would give them. */
export class ImitatedPod {
  readonly name: string;
  readonly #hosts: PrivateHosts;
  readonly #host: string;
  readonly #spec: IPodSpec;
  readonly #stores: Stores;
  #ended: Promise<Ended> | null = null;

  constructor(hosts: PrivateHosts, host: string, name: string, spec: IPodSpec, stores: Stores) {
    this.name = name;
    this.#hosts = hosts;
    this.#host = host;
    this.#spec = spec;
    this.#stores = stores;
    this.updateFiles();
  }

  /** Writes the present values of its ConfigMaps and Secrets. @throws Error if one is missing */
  updateFiles(): void {
    for (const { name, secret, configMap } of this.#spec.volumes ?? []) {
      const store = secret === undefined ? `ConfigMap/${configMap?.name}` : `Secret/${secret.secretName}`;
      const items = secret?.items ?? Object.keys(this.#stores.get(store) ?? {}).map((key) => ({ key, path: key }));
      for (const { key, path } of items) writeFileSync(join(this.#folderOf(name), path), this.#read(store, key));
    }
  }

  /** Resolves when its container has ended, or an init container has failed. */
  async run(): Promise<Ended> {
    for (const container of this.#spec.initContainers ?? []) {
      const ended = await this.#start(container);
      if (ended.code !== 0) return ended;
    }
    return this.#start(this.#spec.containers[0]!);
  }

  /** Like `kubectl exec`. */
  async exec(command: readonly string[], input = '', containerName?: string): Promise<Ended> {
    const { containers, initContainers = [] } = this.#spec;
    const container = [...containers, ...initContainers].find(({ name }) => name === (containerName ?? name));
    if (container === undefined) throw new Error(`${this.name} has no container ${containerName}`);
    return this.#spawn(this.#within(container, command), input);
  }

  async isReady(): Promise<boolean> {
    const { readinessProbe, ports } = this.#spec.containers[0]!;
    const { scheme = 'HTTP', port, path } = readinessProbe!.httpGet!;
    const { containerPort } = ports!.find(({ name }) => name === port)!;
    // The kubelet checks no certificate.
    const { code } = await this.#spawn(['curl', '-sf', '--insecure', `${scheme}://127.0.0.1:${containerPort}${path}`]);
    return code === 0;
  }

  async terminate(): Promise<void> {
    await this.#spawn(['sh', '-c', 'kill $(cat /opt/pid)']);
    await this.#ended;
  }

  deleteVolumes(): void {
    rmSync(join(this.#hosts.shared, this.name), { recursive: true });
  }

  #start(container: IContainer): Promise<Ended> {
    const command = container.command ?? ['lockstep', ...(container.args ?? ['start'])];
    this.#ended = this.#spawn(['sh', '-c', 'echo $$ > /opt/pid; exec "$@"', 'sh', ...this.#within(container, command)]);
    return this.#ended;
  }

  /** Returns a command that runs the given one in the container. */
  #within({ volumeMounts = [], env = [], securityContext }: IContainer, command: readonly string[]): readonly string[] {
    const mounts = volumeMounts.map(({ name, mountPath }) => {
      const mode = this.#spec.volumes?.some((volume) => volume.name === name) === true ? 'ro' : 'rw';
      return `mkdir -p ${mountPath}; mount --bind -o ${mode} ${this.#folderOf(name)} ${mountPath}`;
    });
    const script = [
      `mkdir -p /opt/bin; mount -t tmpfs tmpfs /opt/bin; ln -s ${program} /opt/bin/lockstep`,
      ...mounts,
      securityContext?.readOnlyRootFilesystem === true ? makeRootReadOnly : '',
      'exec "$@"',
    ];
    const ofImage = [`PATH=/opt/bin:${process.env['PATH']}`, 'LOCKSTEP_CONFIG=/etc/lockstep/lockstep.yaml'];
    const variables = [...ofImage, ...env.map((one) => `${one.name}=${this.#valueOf(one)}`)];
    return ['unshare', '--mount', 'sh', '-ec', script.join('\n'), 'sh', 'env', '-i', ...variables, ...command];
  }

  #valueOf({ value, valueFrom: { secretKeyRef: from, fieldRef } = {} }: IEnvVar): string | undefined {
    if (from !== undefined) return this.#read(`Secret/${from.name}`, from.key);
    return fieldRef?.fieldPath === 'metadata.name' ? this.name : value;
  }

  #read(store: string, key: string): string {
    const value = this.#stores.get(store)?.[key];
    if (value === undefined) throw new Error(`${store} has no key ${key}`);
    return value;
  }

  #folderOf(volume: string): string {
    const folder = join(this.#hosts.shared, this.name, volume);
    mkdirSync(folder, { recursive: true });
    return folder;
  }

  async #spawn(command: readonly string[], input = ''): Promise<Ended> {
    const child = this.#hosts.spawn(this.#host, command);
    // A command may end without reading its input.
    child.stdin.on('error', () => {}).end(input);
    const closed = new Promise<number | null>((resolve) => child.on('close', resolve));
    const [code, stdout, stderr] = await Promise.all([closed, text(child.stdout), text(child.stderr)]);
    return { code, stdout, stderr };
  }
}
