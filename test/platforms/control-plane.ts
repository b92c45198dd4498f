import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

import { helmProgram } from '../deploy/helm.ts';
import { Authority } from '../harness/certificates.ts';
import { until } from '../harness/until.ts';
import type { PrivateHost } from './private-host.ts';

/** `.ci/run` installs Kubernetes and etcd there. */
const programs = join(process.env['KUBERNETES_PREFIX'] ?? join(homedir(), '.cache/lockstep/kubernetes'), 'bin');
const token = 'token-of-the-test';
const kubeconfig = '--kubeconfig=kubeconfig.json';

/** A real API server with etcd and the controllers. It has no kubelet, so pods are admitted, but never run. */
export class ControlPlane {
  readonly #host: PrivateHost;
  /** Why a server has ended; null: all are running. */
  #failure: Error | null = null;

  private constructor(host: PrivateHost) {
    this.#host = host;
  }

  static async start(host: PrivateHost): Promise<ControlPlane> {
    const plane = new ControlPlane(host);
    const { cert, key, ca } = await (await Authority.create('Kubernetes')).certify(host.folder, 'api');
    writeCredentials(host.folder, ca);
    plane.#serve('etcd', '--data-dir=etcd');
    plane.#serve(
      'kube-apiserver',
      '--etcd-servers=http://127.0.0.1:2379',
      '--bind-address=127.0.0.1',
      // The address of the private host. A loopback address is refused.
      '--advertise-address=10.88.0.1',
      '--service-cluster-ip-range=10.89.0.0/16',
      `--tls-cert-file=${cert}`,
      `--tls-private-key-file=${key}`,
      '--token-auth-file=tokens.csv',
      '--service-account-issuer=https://127.0.0.1',
      '--service-account-key-file=accounts.key',
      '--service-account-signing-key-file=accounts.key',
    );
    await plane.#awaitSuccess('get', '--raw=/readyz');
    plane.#serve('kube-controller-manager', kubeconfig, '--leader-elect=false', '--secure-port=0');
    await plane.#awaitSuccess('get', 'serviceaccount', 'default');
    return plane;
  }

  kubectl(args: readonly string[], input?: object): Promise<string> {
    return this.#host.run([join(programs, 'kubectl'), kubeconfig, ...args], input && JSON.stringify(input));
  }

  /** `selector`: for the labels. */
  async list<T>(kinds: string, selector: string): Promise<readonly T[]> {
    const answer = await this.kubectl(['get', kinds, `--selector=${selector}`, '--output=json']);
    return (JSON.parse(answer) as { readonly items: readonly T[] }).items;
  }

  /** Runs Helm, and reports the success of each job's pod in place of a kubelet. Resolves to the number of these pods. */
  async helm(args: readonly string[], values?: object): Promise<number> {
    const command = [helmProgram, kubeconfig, ...args, ...(values === undefined ? [] : ['--values=-'])];
    let hasEnded = false;
    const running = this.#host.run(command, values && JSON.stringify(values)).finally(() => (hasEnded = true));
    let jobs = 0;
    const completing = until('the end of Helm', async () => {
      const pending = ['--selector=job-name', '--field-selector=status.phase=Pending'];
      for (const pod of (await this.kubectl(['get', 'pods', ...pending, '--output=name'])).match(/\S+/g) ?? []) {
        await this.kubectl(['patch', pod, '--subresource=status', '--patch={"status":{"phase":"Succeeded"}}']);
        jobs++;
      }
      return hasEnded;
    });
    await Promise.all([running, completing]);
    return jobs;
  }

  #serve(name: string, ...args: readonly string[]): void {
    this.#host.run([join(programs, name), ...args]).catch((error: unknown) => (this.#failure ??= error as Error));
  }

  async #awaitSuccess(...args: readonly string[]): Promise<void> {
    await until(`kubectl ${args.join(' ')}`, () => {
      if (this.#failure !== null) throw this.#failure;
      return this.kubectl(args).catch(() => null);
    });
  }
}

function writeCredentials(folder: string, ca: string): void {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(join(folder, 'accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
  writeFileSync(join(folder, 'tokens.csv'), `${token},test,test,system:masters\n`);
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'test', cluster: { server: 'https://127.0.0.1:6443', 'certificate-authority': ca } }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  };
  writeFileSync(join(folder, 'kubeconfig.json'), JSON.stringify(config), { mode: 0o600 });
}
