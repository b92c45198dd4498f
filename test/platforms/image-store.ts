import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { runCommand } from '../package/run-command.ts';

/** The release of Debian on which `node:26-slim` is built. */
const debianRelease = 'bookworm';
/** Where the base image has the certificates that this machine trusts besides those of Node.js. */
const certificatesFile = '/usr/local/share/registry-certificates.pem';

/** Buildah with a folder of its own for images and containers. It needs root, but no daemon, and pulls no image. */
export class ImageStore {
  /** The command line of Buildah, up to its subcommand. */
  readonly #command: readonly string[];
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
    this.#command = ['buildah', `--root=${folder}/images`, `--runroot=${folder}/state`, '--storage-driver=vfs'];
  }

  /**
   * Makes a stand-in for the image `node:MAJOR-slim`: a minimal Debian with Node.js and npm in /usr/local, and the user
   * `node`. Debian comes from the machine's mirror, and the programs from its npm registry.
   */
  async addNodeImage(major: string): Promise<void> {
    const system = join(this.#folder, 'system');
    await this.#run(
      'debootstrap',
      '--variant=minbase',
      '--include=libatomic1',
      debianRelease,
      system,
      await this.#findMirror(),
    );
    await this.#run('chroot', system, 'apt-get', 'clean');
    await this.#run('chroot', system, '/usr/sbin/useradd', '--uid=1000', '--user-group', '--create-home', 'node');
    cpSync(process.execPath, join(system, 'usr/local/bin/node'));
    await this.#run('npm', 'install', '--global', `--prefix=${system}/usr/local`, '--no-audit', '--no-fund', 'npm@12');

    // The build must reach the registry in the same way as this machine does.
    const registry = await this.#run('npm', 'config', 'get', 'registry');
    writeFileSync(join(system, 'root/.npmrc'), `registry=${registry}\n`);
    const variables = ['PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'];
    const certificates = process.env['NODE_EXTRA_CA_CERTS'];
    if (certificates !== undefined) {
      cpSync(certificates, join(system, certificatesFile), { dereference: true });
      variables.push(`NODE_EXTRA_CA_CERTS=${certificatesFile}`);
    }

    const container = await this.#buildah('from', 'scratch');
    await this.#buildah('copy', container, system, '/');
    await this.#buildah('config', ...variables.map((variable) => `--env=${variable}`), container);
    await this.#buildah('commit', '--format=docker', '--rm', container, `docker.io/library/node:${major}-slim`);
  }

  /** Builds the image `name` from a Dockerfile, whose path is relative to the folder `context`. */
  async build(name: string, dockerfile: string, context: string): Promise<void> {
    // Only Docker's format keeps the health check.
    const options = ['--isolation=chroot', '--pull-never', '--format=docker'];
    await this.#buildah('build', ...options, `--tag=${name}`, `--file=${join(context, dockerfile)}`, context);
  }

  /** Runs a command in a new container, and returns its output. */
  async run(image: string, command: readonly string[]): Promise<string> {
    const container = await this.#buildah('from', '--pull-never', image);
    return this.#buildah('run', '--isolation=chroot', container, '--', ...command);
  }

  /** Returns the address from which apt gets Debian's packages. */
  async #findMirror(): Promise<string> {
    const filters = ['Label: Debian', 'Identifier: Packages'];
    const [mirror = ''] = (await this.#run('apt-get', 'indextargets', '--format=$(REPO_URI)', ...filters)).split('\n');
    if (mirror === '') throw new Error('apt knows no mirror of Debian: run `apt-get update` on a Debian system');
    return mirror;
  }

  #buildah(...args: readonly string[]): Promise<string> {
    return this.#run(...this.#command, ...args);
  }

  async #run(...command: readonly string[]): Promise<string> {
    return (await runCommand(command, { cwd: this.#folder })).trim();
  }
}
