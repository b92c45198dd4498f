/**
 * A shell in which `docker`, or `kubectl` and `helm`, reach a real engine.
 *
 * The engines are those of the environment: its Docker, and a cluster of kind. On a machine without them, `TEST_LAB`
 * names the script of a lab, which starts both in namespaces without a registry.
 */
import { spawn } from 'node:child_process';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import type { Test } from 'tap';

import { printed } from '../harness/manual.ts';
import { freshEnvironment, npm, root, runCommand, testedTarball } from '../package/run-command.ts';

const lab = process.env['TEST_LAB'] ?? '';
const dockerfile = 'deploy/container/Dockerfile';

export class Engine {
  /** The working directory of all commands. It has the folder `deploy`, and what the Dockerfile needs. */
  readonly folder: string = mkdtempSync(join(tmpdir(), 'lockstep-engine-'));
  /** No object of the tests has a name that a person at this machine may be using. */
  readonly name: string = `lockstep-test-${process.pid}`;
  /** Commands that run before each script. */
  #prelude = `cd ${this.folder}\nexport COMPOSE_PROJECT_NAME=${this.name}\n`;
  /** Scripts that run when the test ends, the last one first. */
  readonly #cleanUps: string[] = [];

  /** All that it starts ends with the test. */
  constructor(t: Test) {
    t.teardown(() => this.#stop());
    // The root of the lab is another user of this machine.
    chmodSync(this.folder, 0o777);
  }

  /** Also builds the image `lockstep`, as the guide does. */
  async startDocker(): Promise<void> {
    if (lab === '') await this.run(`git -C ${root} ls-files -z | tar -C ${root} --null -T - -cf - | tar -xf -`);
    else await this.#startLab();
    await this.run(printed('start/containers', 'docker build Dockerfile'));
  }

  /** Builds an image that differs from `lockstep` only in its package. */
  async buildImage(image: string, tarball: string): Promise<void> {
    const context = mkdtempSync(join(this.folder, 'image-'));
    chmodSync(context, 0o755);
    await runCommand([...npm, 'install', '--global', '--prefix=package', tarball], { cwd: context });
    const steps = [
      'FROM lockstep',
      'USER root',
      'RUN rm -r /opt/lockstep',
      'COPY package /opt/lockstep',
      'USER 1000:1000',
    ];
    writeFileSync(join(context, 'Dockerfile'), steps.join('\n'));
    await this.run(`docker build --tag ${image} ${context}`);
  }

  /** Gives Docker's images to Kubernetes. From now on, commands have an empty namespace, and perhaps no Docker. */
  async startKubernetes(images: readonly string[]): Promise<void> {
    await this.run(`docker save --output images.tar ${images.join(' ')}`);
    if (lab === '') {
      // This fails unless the current context is a cluster of kind, so no test touches a cluster that matters.
      await this.run(
        'context=$(kubectl config current-context); kind load image-archive images.tar --name "${context#kind-}"',
      );
    } else {
      await runCommand([lab, 'kubernetes'], { cwd: root });
      await this.run('ctr --address /run/cri/socket --namespace k8s.io images import images.tar');
    }
    await this.run('kubectl config view --raw --minify > kubeconfig; chmod 600 kubeconfig');
    this.#prelude += `export KUBECONFIG=${this.folder}/kubeconfig\n`;
    await this.run(
      `kubectl create namespace ${this.name}; kubectl config set-context --current --namespace ${this.name}`,
    );
    this.atEnd(`kubectl delete namespace ${this.name}`);
  }

  /** The script runs when the test ends, unless the whole engine ends with the test. */
  atEnd(script: string): void {
    this.#cleanUps.unshift(script);
  }

  /** The script ends at its first command that fails. */
  spawn(script: string): ChildProcessWithoutNullStreams {
    const shell = ['bash', '-eo', 'pipefail', '-c', this.#prelude + script];
    return spawn('env', ['-u', 'NODE_OPTIONS', ...(lab === '' ? [] : [lab, 'run']), ...shell], {
      env: freshEnvironment(),
    });
  }

  /** Resolves to the standard output; rejects with all output if the script fails. */
  async run(script: string, input = ''): Promise<string> {
    const child = this.spawn(script);
    // A script may end without reading its input.
    child.stdin.on('error', () => {}).end(input);
    const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
    if (child.exitCode !== 0) throw new Error(`${script}\nfailed:\n${output}${errors.slice(-4000)}`);
    return output;
  }

  /** The lab has no registry, so its Dockerfile has an installed package in place of the first stage. */
  async #startLab(): Promise<void> {
    await runCommand([lab, 'image', await testedTarball(this.folder)], { cwd: root });
    await runCommand([lab, 'docker'], { cwd: root });
    await this.run(`
      cp -r "$LAB"/context/* .
      mv Dockerfile ${dockerfile}
      rm deploy/container/Dockerfile.dockerignore
      mkdir -p ~/.docker/cli-plugins
      ln -s "$(command -v docker-compose)" ~/.docker/cli-plugins`);
  }

  async #stop(): Promise<void> {
    try {
      if (lab === '') for (const script of this.#cleanUps) await this.run(script);
      else await runCommand([lab, 'down'], { cwd: root });
    } finally {
      rmSync(this.folder, { recursive: true, force: true, maxRetries: 10 });
    }
  }
}
