import type { IStatefulSet } from 'kubernetes-models/apps/v1';
import type { IJob } from 'kubernetes-models/batch/v1';
import type { IConfigMap, IPodSpec, ISecret } from 'kubernetes-models/v1';

import { withLongElection } from '../harness/patient-settings.ts';
import { PrivateHosts } from '../harness/private-hosts.ts';
import { until } from '../harness/until.ts';
import { ImitatedPod } from './imitated-pod.ts';
import type { Stores } from './imitated-pod.ts';
import type { Manifest } from './manifests.ts';

/** The service leads to the first node. */
function hostsOf(release: string): readonly string[] {
  return [0, 1, 2].map((i) => `${release}-${i}.${release}-nodes${i === 0 ? ` ${release}` : ''}`);
}

/** Does what the controllers of Kubernetes do with the objects of one broker that has three nodes. */
export class ImitatedNamespace {
  readonly hosts: PrivateHosts;
  readonly release: string;
  readonly stores: Stores = new Map();
  /** The only image that the registry has. */
  readonly image: string;
  readonly #pods = new Map<number, ImitatedPod>();
  readonly #idlePods = new Map<string, ImitatedPod>();
  #template: IPodSpec | null = null;
  #crash: string | null = null;

  private constructor(hosts: PrivateHosts, release: string, image: string) {
    this.hosts = hosts;
    this.release = release;
    this.image = image;
  }

  static async create(directory: string, release: string, image: string): Promise<ImitatedNamespace> {
    return new ImitatedNamespace(await PrivateHosts.make([...hostsOf(release), 'job'], directory), release, image);
  }

  pod(name: string): ImitatedPod {
    const pod = this.#idlePods.get(name) ?? [...this.#pods.values()].find((one) => one.name === name);
    if (pod === undefined) throw new Error(`there is no pod ${name}`);
    return pod;
  }

  /** Adds a pod that only waits for `kubectl exec`. */
  addIdlePod(name: string, image: string): void {
    this.#idlePods.set(name, this.#createPod('job', name, { containers: [{ name, image }] }));
  }

  deleteIdlePod(name: string): void {
    if (!this.#idlePods.delete(name)) throw new Error(`there is no pod ${name}`);
  }

  store(name: string, values: Readonly<Record<string, string>>): void {
    this.stores.set(name, values);
    for (const pod of this.#pods.values()) pod.updateFiles();
  }

  /** Creates or replaces the pods, and runs a job to its end. */
  async apply(manifests: readonly Manifest[]): Promise<void> {
    const find = <T>(kind: string): T | undefined => manifests.find((manifest) => manifest.kind === kind) as T;
    const { metadata, data } = find<IConfigMap>('ConfigMap')!;
    this.store(`ConfigMap/${metadata!.name}`, { 'lockstep.yaml': withLongElection(data!['lockstep.yaml']!) });
    const secret = find<ISecret>('Secret');
    if (secret !== undefined) this.store(`Secret/${secret.metadata!.name}`, secret.stringData!);
    this.#template = find<IStatefulSet>('StatefulSet')!.spec!.template.spec!;
    await (this.#pods.size === 0 ? this.replaceAll() : this.replaceInTurn());
    const job = find<IJob>('Job');
    if (job !== undefined) await this.#runJob(job);
  }

  async replaceInTurn(): Promise<void> {
    for (const ordinal of [2, 1, 0]) {
      await this.#stop(ordinal);
      this.#start(ordinal);
      await this.ready();
    }
  }

  async replaceAll(): Promise<void> {
    await this.#stopAll();
    for (const ordinal of [0, 1, 2]) this.#start(ordinal);
  }

  /** Stops all pods, and deletes their volumes. Only the secrets stay. */
  async loseNodes(): Promise<void> {
    const pods = [...this.#pods.values()];
    await this.#stopAll();
    for (const pod of pods) pod.deleteVolumes();
  }

  async ready(): Promise<void> {
    for (const pod of this.#pods.values())
      await until(`${pod.name} to be ready`, () => {
        if (this.#crash !== null) throw new Error(this.#crash);
        return pod.isReady();
      });
  }

  async #runJob({ spec }: IJob): Promise<void> {
    await this.ready();
    const pod = this.#createPod('job', 'job', spec!.template.spec!);
    for (let failures = 0; ; failures++) {
      const { code, stderr } = await pod.run();
      if (code === 0) return;
      if (failures === spec!.backoffLimit) throw new Error(`the job has failed: ${stderr}`);
    }
  }

  #createPod(host: string, name: string, spec: IPodSpec): ImitatedPod {
    for (const container of [...spec.containers, ...(spec.initContainers ?? [])])
      if (container.image !== this.image)
        throw new Error(`container ${container.name} has the image ${container.image}`);
    return new ImitatedPod(this.hosts, host, name, spec, this.stores);
  }

  #start(ordinal: number): void {
    const pod = this.#createPod(hostsOf(this.release)[ordinal]!, `${this.release}-${ordinal}`, this.#template!);
    this.#pods.set(ordinal, pod);
    void pod.run().then(({ stdout, stderr }) => {
      if (this.#pods.get(ordinal) === pod) this.#crash = `${pod.name} has ended: ${stdout}${stderr}`;
    });
  }

  async #stop(ordinal: number): Promise<void> {
    const pod = this.#pods.get(ordinal)!;
    this.#pods.delete(ordinal);
    await pod.terminate();
  }

  async #stopAll(): Promise<void> {
    await Promise.all([...this.#pods.keys()].map((ordinal) => this.#stop(ordinal)));
  }
}
