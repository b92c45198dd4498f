import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** Variables of the script that runs the tests, which would change what package managers and Node.js do. */
const ofTestRun =
  /^(?:npm_(?:lifecycle|package|command|execpath|node_execpath|config_user_agent)|INIT_CWD|LOCKSTEP_|TAP|NODE_OPTIONS)/;

export interface RunOptions {
  readonly user?: string;
  readonly directory?: string;
  readonly environment?: Readonly<Record<string, string>>;
}

/** A process that only keeps its namespaces alive. They exist as soon as it has printed something. */
async function startHolder(command: readonly string[], prepare = ''): Promise<ChildProcess> {
  const [program = '', ...args] = command;
  const script = `${prepare} echo; exec sleep infinity`;
  const child = spawn(program, [...args, 'sh', '-c', script], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child.stdout!, 'data');
  return child;
}

/**
 * The root file system of a container: the machine's own root takes the place of the base image, and an overlay takes
 * all writes. It exists only in a mount namespace, which needs root.
 */
export class ImageRoot {
  readonly #directory: string;
  readonly #holder: ChildProcess;
  #network: ChildProcess | null = null;

  private constructor(directory: string, holder: ChildProcess) {
    this.#directory = directory;
    this.#holder = holder;
  }

  static async create(): Promise<ImageRoot> {
    const directory = await mkdtemp(join(tmpdir(), 'lockstep-image-'));
    const image = new ImageRoot(directory, await startHolder(['unshare', '--mount']));
    await image.#outside(`
      mount -t tmpfs tmpfs ${directory}
      cd ${directory}
      mkdir upper work root
      mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
      for path in /proc /dev; do mount --rbind $path root$path; done
      for file in /etc/resolv.conf /etc/hosts; do mount --bind $file root$file; done
      mount -t tmpfs tmpfs root/tmp`);
    return image;
  }

  /** Copies the files that a fresh clone would have. */
  async copyContext(clone: string, to: string): Promise<void> {
    await this.#outside(`
      mkdir -p root${to}
      git -C ${clone} ls-files -z --cached --others --exclude-standard --deduplicate |
        tar -C ${clone} --null --ignore-failed-read -T - -c | tar --no-same-owner -C root${to} -x`);
  }

  async copyFile(file: string, to: string): Promise<void> {
    await this.#outside(`mkdir -p $(dirname root${to}) && cp ${file} root${to}`);
  }

  async copyFrom(other: ImageRoot, from: string, to: string): Promise<void> {
    const packed = spawn(...other.#inside(['tar', '-C', from, '-c', '.'], {}), {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const command = ['sh', '-c', `mkdir -p ${to} && tar -C ${to} -x`];
    const unpacked = spawn(...this.#inside(command, {}), { stdio: [packed.stdout!, 'inherit', 'inherit'] });
    const [code] = (await once(unpacked, 'exit')) as [number | null];
    if (code !== 0) throw new Error(`cannot copy ${from}`);
  }

  /** Runs a command to its end, as RUN does. */
  async run(command: readonly string[], options: RunOptions): Promise<void> {
    const [program, args] = this.#inside(command, options);
    const inherited = Object.entries(process.env).filter(([name]) => !ofTestRun.test(name));
    await run(program, args, { env: Object.fromEntries(inherited), maxBuffer: 64 * 1024 * 1024 });
  }

  /** Makes the root read-only except for the volume, and gives new processes their own network. */
  async seal(volume: string): Promise<void> {
    await this.#outside(`
      mkdir volume
      chown --reference=root${volume} volume
      umount root/tmp
      mount -o remount,ro root
      mount --bind volume root${volume}`);
    const enter = ['nsenter', `--target=${this.#holder.pid}`, '--mount', 'unshare', '--net'];
    this.#network = await startHolder(enter, 'ip link set lo up;');
  }

  /** Starts a process that has no variables but these. */
  spawn(command: readonly string[], options: RunOptions): ChildProcess {
    const variables = Object.entries(options.environment ?? {}).map(([name, value]) => `${name}=${value}`);
    const [program, args] = this.#inside(['env', '-i', ...variables, ...command], { ...options, environment: {} });
    return spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  }

  /** Call this when all processes have ended. */
  async remove(): Promise<void> {
    for (const holder of [this.#network, this.#holder]) {
      if (holder === null) continue;
      holder.kill('SIGKILL');
      await once(holder, 'exit');
    }
    await rm(this.#directory, { recursive: true });
  }

  async #outside(script: string): Promise<void> {
    const enter = [`--target=${this.#holder.pid}`, '--mount', 'sh', '-ec'];
    await run('nsenter', [...enter, `cd ${this.#directory}\n${script}`]);
  }

  #inside(
    command: readonly string[],
    { user = '0:0', directory = '/', environment = {} }: RunOptions,
  ): [string, string[]] {
    const { pid } = this.#network ?? this.#holder;
    const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
    // tap adds a loader to NODE_OPTIONS when a process starts, and `env` removes it again.
    const enter = [`--target=${pid}`, '--mount', ...(this.#network === null ? [] : ['--net'])];
    const root = ['chroot', `--userspec=${user}`, '--groups=', `${this.#directory}/root`];
    return [
      'nsenter',
      [...enter, ...root, 'env', '--unset=NODE_OPTIONS', `--chdir=${directory}`, ...variables, ...command],
    ];
  }
}
