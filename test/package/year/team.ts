import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';

import { parse } from 'yaml';

import type { MembersAnswer } from '@lockstep/node';

import { printed, printedBlock } from '../../harness/manual.ts';
import { PrivateHosts } from '../../harness/private-hosts.ts';
import { Terminal } from '../../harness/terminal.ts';
import { until } from '../../harness/until.ts';
import { findNpm, root } from '../run-command.ts';

type Settings = Record<string, unknown>;

interface Entry {
  readonly name?: string;
  readonly match?: string;
}

export const firstSite: readonly string[] = ['a', 'b', 'c'];
export const secondSite: readonly string[] = ['d', 'e', 'f'];
export const allNodes: readonly string[] = [...firstSite, ...secondSite];
/** Operators and applications work in the office. `lyon` runs brokers of one node. */
const machines = [...allNodes, 'office', 'lyon'];

/** The password of every user. */
export const password = 'correct-horse';
export const caFile = '/etc/lockstep/ca.crt';

/** These alarms report the past, and end only after minutes. */
const lingeringAlarms = new Set(['event-loop', 'name-lookup', 'clock-jump', 'dead-letters']);

export function hostOf(machine: string): string {
  return allNodes.includes(machine) ? `broker-${machine}.example` : `${machine}.example`;
}

export function uriOf(nodes: readonly string[]): string {
  return `failover:(${nodes.map((id) => `ssl://${hostOf(id)}:61612`).join(',')})?maxReconnectDelay=1000`;
}

export function adminOf(id: string): string {
  return `https://${hostOf(id)}:8161`;
}

/** Added entries come first, and replace those with the same name or pattern. The entry for all destinations stays last. */
function mergeEntries(added: readonly Entry[], present: readonly Entry[]): readonly Entry[] {
  const kept = present.filter(({ name, match }) => !added.some((one) => one.name === name && one.match === match));
  return [...added, ...kept].toSorted((one, other) => Number(one.match === '>') - Number(other.match === '>'));
}

/** The machines of a team, each with a shell in the folder that they share. */
export class Team {
  readonly hosts: PrivateHosts;
  /** The package of this version. */
  readonly tarball: string;
  /** The hash of `password`, once the guide has printed it. */
  hash = '';
  /** The voter that is a witness at present. */
  witness: string | null = null;
  /** The folder of an npm of a known version, which takes the place of the machine's. */
  readonly #npmFolder: string;
  readonly #shells = new Map<string, Terminal>();
  #terminals = 0;

  private constructor(hosts: PrivateHosts, tarball: string, npmFolder: string) {
    this.hosts = hosts;
    this.tarball = tarball;
    this.#npmFolder = npmFolder;
  }

  static async create(directory: string, tarball: string): Promise<Team> {
    const npmFolder = dirname(await findNpm(directory));
    return new Team(await PrivateHosts.make(machines.map(hostOf), directory), tarball, npmFolder);
  }

  /** Opens a further terminal, for a command that keeps running. Its user types the password, and agrees to each question. */
  async open(machine: string): Promise<Terminal> {
    const terminal = await Terminal.open(this.hosts, hostOf(machine), this.hosts.shared, `shell-${this.#terminals++}`);
    terminal.answer(/(?:password|password or token|again): $/, `${password}\r`);
    terminal.answer(/\[y\/n\] \S*$/i, 'y\r');
    // Each host has its own /opt, but shares /usr with the machine.
    await terminal.run(`export npm_config_prefix=/opt/npm npm_config_cache=/opt/cache npm_config_progress=false
      export PATH=/opt/npm/bin:${this.#npmFolder}:$PATH
      export npm_config_audit=false npm_config_update_notifier=false
      unset NODE_OPTIONS
      export SERVICE_LOG=${this.#logOf(machine)}
      journalctl() { cat $SERVICE_LOG; }`);
    if (machine === 'office') {
      await terminal.run(printed('start/production-cluster', 'export LOCKSTEP_ADMIN_URL'));
      await terminal.run(this.fillIn(printed('start/production-cluster', 'export LOCKSTEP_LOGIN=root')));
    }
    return terminal;
  }

  /** Follows "Install on a server", unless the machine has Lockstep. */
  async install(machine: string, tarball: string = this.tarball): Promise<void> {
    if (this.#shells.has(machine)) return;
    this.#shells.set(machine, await this.open(machine));
    const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly version: string };
    copyFileSync(tarball, join(this.hosts.shared, `lockstep-${version}.tgz`));
    await this.on(
      machine,
      `install -D ${root}/test/package/year/systemctl.sh /opt/npm/bin/systemctl
      mkdir -p /etc/systemd/system
      for folder in /mnt /srv; do mount -t tmpfs tmpfs $folder; done`,
    );
    await this.on(machine, printedBlock('start/install', 'npm install --global'));
    // A host has only one user id, so `lockstep` becomes another name for it.
    const alias = `echo 'lockstep:x:0:0::/:' >> /etc/passwd; echo 'lockstep:x:0:' >> /etc/group`;
    await this.on(machine, printedBlock('start/install', 'useradd --system').replace(/^useradd .*/, alias));
  }

  /** Replaces what every reader replaces: passwords, and the machines of the examples. Schemes and loopback addresses stay. */
  fillIn(text: string): string {
    return text
      .replaceAll('PASSCODE=…', `PASSCODE=${password}`)
      .replaceAll('scrypt$…', () => this.hash)
      .replaceAll(/\b(?:hub-)?(?<!broker-)([a-f])\.example(?:\.com)?/g, (_, id: string) => hostOf(id))
      .replaceAll(/\b10\.[01]\.0\.([1-6])\b/g, (_, number: string) => hostOf(allNodes[Number(number) - 1]!));
  }

  /** Runs commands on a machine, and returns their output. Rejects if one of them fails. */
  async on(machine: string, commands: string): Promise<string> {
    const shown = await this.#shells.get(machine)!.run(this.fillIn(commands));
    // A progress bar overwrites itself.
    const output = stripVTControlCharacters(shown).replaceAll(/^.*\r(?!\n)/gm, '');
    if (process.env['TEST_TRANSCRIPT'] === '1') console.error(`${machine}$ ${commands}\n${output}`);
    return output;
  }

  /** Runs commands in the office, with the variables of the production guide. */
  async run(commands: string): Promise<string> {
    return this.on('office', commands);
  }

  /** Repeats a command until its output matches, as an operator does who waits for something. */
  async watch(command: string, pattern: RegExp, machine = 'office'): Promise<void> {
    let output = '';
    await until(`${pattern} from ${command}`, async () => {
      output = await this.on(machine, `${command} || true`);
      return pattern.test(output);
    }).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${output}`);
    });
  }

  /** Saves a file in the shared folder. */
  save(name: string, text: string): void {
    writeFileSync(join(this.hosts.shared, name), this.fillIn(text));
  }

  read(name: string): string {
    return readFileSync(join(this.hosts.shared, name), 'utf8');
  }

  async service(verb: 'start' | 'stop' | 'crash', nodes: readonly string[]): Promise<void> {
    await Promise.all(nodes.map((id) => this.on(id, `systemctl ${verb} lockstep@${id}`)));
  }

  async send(destination: string, bodies: readonly string[], user = 'root'): Promise<void> {
    await this.run(`lockstep send '${uriOf(firstSite)}' ${destination} ${bodies.join(' ')} --login ${user}`);
  }

  async receive(destination: string, count: number, user = 'root'): Promise<readonly string[]> {
    const output = await this.run(
      `lockstep receive '${uriOf(firstSite)}' ${destination} --count ${count} --login ${user}`,
    );
    return output.trim().split('\n');
  }

  /** Waits until a node's admin API gives such an answer. It uses curl, which starts much faster than the program. */
  async answers<T>(id: string, path: string, isAwaited: (answer: T) => boolean): Promise<T> {
    const request = `curl -sf --cacert ${caFile} --user root:${password} ${adminOf(id)}${path} || true`;
    let text = '';
    await until(`another answer of ${id} to ${path}`, async () => {
      text = await this.#shells.get('office')!.run(request);
      return text !== '' && isAwaited(JSON.parse(text) as T);
    }).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${text}`);
    });
    return JSON.parse(text) as T;
  }

  async hasDepth(queue: string, count: number): Promise<void> {
    await this.answers<{ depth: number }>('b', `/api/v1/queues/${queue}`, ({ depth }) => depth === count);
  }

  /** Waits until exactly these nodes are members and have caught up, and the voters serve clients. */
  async settled(voters: readonly string[] = firstSite, standbys: readonly string[] = []): Promise<void> {
    const partOf = (id: string): string => (id === this.witness ? 'witness' : 'voter');
    const wanted = [...voters.map((id) => `${id} ${partOf(id)}`), ...standbys.map((id) => `${id} standby`)].toSorted();
    await this.answers<MembersAnswer>(voters[0]!, '/api/v1/members', ({ confirmed, members }) => {
      const parts = members.map(({ id, part }) => `${id} ${part}`).toSorted();
      const areCurrent = members.every(({ alive, lagEntries }) => alive && lagEntries !== null && lagEntries < 10);
      return confirmed && areCurrent && parts.join() === wanted.join();
    });
    for (const id of voters) if (id !== this.witness) await this.answers(id, '/readyz', () => true);
  }

  async alarmsEnded(): Promise<void> {
    await this.answers<readonly { code: string }[]>('a', '/api/v1/alarms', (alarms) =>
      alarms.every(({ code }) => lingeringAlarms.has(code)),
    );
  }

  /** Returns the broker's settings with a page's example in them. */
  async settingsWith(example: string): Promise<string> {
    const settings = parse(await this.run(printed('operate/settings', 'lockstep settings show'))) as Settings;
    for (const [key, value] of Object.entries(parse(example) as Settings))
      settings[key] = Array.isArray(value) ? mergeEntries(value as Entry[], (settings[key] ?? []) as Entry[]) : value;
    return JSON.stringify(settings);
  }

  async addSettings(example: string): Promise<void> {
    this.save('edited.yaml', await this.settingsWith(example));
    await this.run('lockstep settings apply edited.yaml');
  }

  /** Runs steps that change the settings, and then goes back to the present revision. */
  async tryingSettings(steps: () => Promise<void>): Promise<void> {
    const { revision } = await this.answers<{ revision: number }>('b', '/api/v1/settings', () => true);
    await steps();
    const goBack = printed('operate/settings', 'lockstep settings apply --revision').replace(/\bN\b/, `${revision}`);
    // The steps may have restricted some users.
    await this.run(`${goBack} --allow-open`);
  }

  endsOfLogs(): string {
    const logs = machines.map((machine) => this.#logOf(machine)).filter((file) => existsSync(file));
    return logs.flatMap((file) => readFileSync(file, 'utf8').split('\n').slice(-15)).join('\n');
  }

  #logOf(machine: string): string {
    return join(this.hosts.shared, `${machine}.log`);
  }
}
