/** Imitates several Linux machines with namespaces, so that tests can follow the guides as they are written. */
import { execFile, spawn } from 'node:child_process';
import type { ChildProcess, ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const run = promisify(execFile);
const repository = fileURLToPath(new URL('../..', import.meta.url));

/** Enters the user namespace of the hosts, which needs no privileges outside. */
const asRoot = ['--user', '--preserve-credentials'];

/**
 * Gives a host an /etc, /opt, /usr/local/bin and /var/lib of its own; `/opt/lockstep` is the repository, without the data of a local cluster.
 * The built console is a copy, because `pnpm run cluster` builds it again while other tests may be using it.
 * Arguments: an empty folder, the repository, the host's address, the lines of /etc/hosts.
 */
const setUp = `
set -e
mount -t tmpfs tmpfs "$1"
mkdir "$1/etc" "$1/bin" "$1/programs"
cp -a /etc/. "$1/etc" 2>/dev/null || true
printf '%s\\n' "$4" > "$1/etc/hosts"
mount --bind "$1/etc" /etc
mount --bind /usr/local/bin "$1/programs"
for program in "$1/programs"/*; do if [ -e "$program" ]; then ln -s "$program" "$1/bin"; fi; done
mount --bind "$1/bin" /usr/local/bin
mount -t tmpfs tmpfs /opt
ln -s "$2" /opt/lockstep
mkdir -p "$2/.lockstep"
mount -t tmpfs tmpfs "$2/.lockstep"
if [ -d "$2/build/console" ]; then
  cp -a "$2/build/console" "$1/console"
  mount --bind "$1/console" "$2/build/console"
fi
mount -t tmpfs tmpfs /var/lib
ip link set lo up
ip address add "$3/24" dev wire
ip link set wire up
`;

/**
 * Linux hosts with their own network, made of namespaces. The ports, names and paths of a guide are free there, and nothing outside
 * changes. All processes of a host end with it.
 */
export class PrivateHosts {
  readonly #network: ChildProcess;
  /** `unshare` of each host, and the host's first process. */
  readonly #hosts = new Map<string, { readonly holder: ChildProcess; readonly init: number }>();

  /** A folder that the hosts share with the test. */
  readonly shared: string;

  private constructor(network: ChildProcess, shared: string) {
    this.#network = network;
    this.shared = shared;
  }

  /** Creates hosts that find each other by these names. `directory` is an empty folder. */
  static async make(names: readonly string[], directory: string): Promise<PrivateHosts> {
    const [own, shared] = [join(directory, 'own'), join(directory, 'shared')];
    for (const folder of [own, shared]) mkdirSync(folder);
    const hosts = new PrivateHosts(await keepNamespaces(['unshare', '--user', '--map-root-user', '--net']), shared);
    await hosts.#inNetwork('ip', 'link', 'add', 'switch', 'type', 'bridge');
    await hosts.#inNetwork('ip', 'link', 'set', 'switch', 'up');
    for (const name of names) await hosts.#add(name, names, own);
    return hosts;
  }

  /** Starts a program on a host. SIGKILL of the returned process also ends the program. */
  spawn(host: string, command: readonly string[]): ChildProcessByStdio<Writable, Readable, Readable> {
    const [program, args] = this.#on(host, ['setpriv', '--pdeathsig', 'KILL', ...command]);
    const variables = Object.entries(process.env).filter(([name]) => !/^(LOCKSTEP_|TAP|NODE_)/.test(name));
    // The hosts cannot reach a package registry.
    const env = { ...Object.fromEntries(variables), npm_config_offline: 'true' };
    return spawn(program, args, { env, stdio: ['pipe', 'pipe', 'pipe'] });
  }

  /** Ends the hosts with all their processes. */
  remove(): void {
    for (const { holder } of this.#hosts.values()) holder.kill('SIGKILL');
    this.#network.kill('SIGKILL');
  }

  async #add(name: string, names: readonly string[], own: string): Promise<void> {
    const kinds = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
    const holder = await keepNamespaces(['nsenter', `--target=${this.#network.pid}`, ...asRoot, 'unshare', ...kinds]);
    const init = Number(readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, 'utf8').trim());
    this.#hosts.set(name, { holder, init });
    const cable = `cable${this.#hosts.size}`;
    await this.#inNetwork('ip', 'link', 'add', cable, 'type', 'veth', 'peer', 'name', 'wire', 'netns', String(init));
    await this.#inNetwork('ip', 'link', 'set', cable, 'master', 'switch', 'up');
    const addresses = names.map((_, i) => `10.88.0.${i + 1}`);
    const known = ['127.0.0.1 localhost', ...names.map((one, i) => `${addresses[i]} ${one}`)].join('\n');
    const address = addresses[names.indexOf(name)]!;
    await run(...this.#on(name, ['sh', '-c', setUp, 'set-up', own, repository, address, known]));
  }

  async #inNetwork(...command: readonly string[]): Promise<void> {
    await run('nsenter', [`--target=${this.#network.pid}`, ...asRoot, '--net', ...command]);
  }

  #on(host: string, command: readonly string[]): [string, string[]] {
    const { init } = this.#hosts.get(host)!;
    return ['nsenter', [`--target=${init}`, ...asRoot, '--net', '--mount', '--pid', ...command]];
  }
}

/** Starts a process that only keeps the namespaces of `command` alive. It ends with this process, because its input then ends. */
async function keepNamespaces([program = '', ...args]: readonly string[]): Promise<ChildProcess> {
  const child = spawn(program, [...args, 'sh', '-c', 'echo; exec cat'], {
    env: { ...process.env, NODE_OPTIONS: '' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await once(child.stdout!, 'data');
  return child;
}
