import { surveyFiles } from '@lockstep/cli/offline';
import type { CommandPorts } from '@lockstep/cli/offline';
import type { ComparisonQuery } from '@lockstep/core';
import { encodeText } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import type { BrokerNode } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';
import { SimDisk } from '@lockstep/testkit';
import type { SimHost, SimProcess, SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import type { TwoSites } from './two-sites.ts';

/** The path of each simulated disk. */
export const dataDirectory = '/data';

/** What a command has printed. `error`: the text with which it has failed. */
export interface Output {
  readonly text: string;
  readonly error: string | null;
}

export type Command = (ports: CommandPorts, process: SimProcess) => Promise<unknown>;

type Body = Parameters<BrokerNode['services']['imports']['take']>[0] & { readonly query?: ComparisonQuery };
type Outcome = { readonly done?: boolean; readonly reason?: string };

/** The services behind the routes of the admin port. */
const routes: Readonly<Record<string, (node: BrokerNode, body: Body) => Promise<Outcome>>> = {
  '/api/v1/import': ({ services }, body) => services.imports.take(body),
  '/api/v1/import/comparison': ({ services }, { query }) => services.comparisons.compare(query ?? null),
};

function inFolder(disk: Disk, directory: string): Disk {
  const at = (path: string): string => `.${directory.slice(dataDirectory.length)}/${path}`;
  return {
    list: (path) => disk.list(at(path)),
    makeDirectory: (path) => disk.makeDirectory(at(path)),
    open: (path, mode) => disk.open(at(path), mode),
    rename: (from, to) => disk.rename(at(from), at(to)),
    remove: (path) => disk.remove(at(path)),
    syncDirectory: (path) => disk.syncDirectory(at(path)),
    space: () => disk.space(),
  };
}

/** Runs the code of the real commands on simulated machines, and kills some of them. */
export class Operator {
  /** The operator's own machine. */
  readonly desk: SimHost;
  /** The chance of a command to be killed, or to lose the node that it asks. */
  killChance: number;
  readonly #sites: TwoSites;
  readonly #random: SimRandom;
  readonly #count: (what: string) => void;

  constructor(sites: TwoSites, random: SimRandom, count: (what: string) => void) {
    this.desk = sites.world.host('desk');
    this.killChance = random.pick([0, 0.5]);
    this.#sites = sites;
    this.#random = random;
    this.#count = count;
  }

  /** Repeats a command until it is not killed. The output includes that of the killed ones. */
  async run(host: SimHost, command: Command): Promise<Output> {
    for (let text = ''; ;) {
      const { isKilled, ...output } = await this.attempt(host, command);
      text += output.text;
      if (!isKilled) return { ...output, text };
    }
  }

  /** Like `run`, for a command that must succeed. */
  async require(what: string, host: SimHost, command: Command): Promise<string> {
    const { text, error } = await this.run(host, command);
    if (error !== null) throw new InvariantViolation('the advised commands work', `${what}: ${error}`);
    return text;
  }

  async attempt(host: SimHost, command: Command): Promise<Output & { readonly isKilled: boolean }> {
    const sites = this.#sites;
    const random = this.#random;
    const process = host.start();
    let text = '';
    let isKilled = false;
    let steps = random.chance(this.killChance) ? random.below(random.pick([30, 150])) : Infinity;
    const kill = (): void => {
      if (isKilled || process.state === 'dead') return;
      isKilled = true;
      this.#count('commands killed');
      if (host === this.desk || random.chance(0.5)) host.kill(process);
      else host.crash({ silent: false });
    };
    const step = (cost: number): void => {
      if ((steps -= cost) < 0) sites.world.simulation.schedule(random.below(cost), 'kill', null, kill);
    };
    host.device.onOperation = () => step(1);
    const post = async (path: string, body: object): Promise<unknown> => {
      step(15);
      const asked = sites.active.find(({ witness, node }) => !witness && node !== null);
      const node = asked?.node ?? null;
      if (node === null) throw new CommandError(exitCodes.unreachable, 'cannot connect');
      if (random.chance(this.killChance / 12)) this.#restartMaster();
      const outcome = await new Promise<Outcome>((resolve, reject) => {
        let isAnswered = false;
        const watch = (): void => {
          if (asked!.node !== node) reject(new CommandError(exitCodes.unreachable, 'the node has stopped'));
          else if (!isAnswered) process.clock.setTimer(50, watch);
        };
        watch();
        const answer = routes[path]!(node, JSON.parse(JSON.stringify(body)) as Body);
        answer.finally(() => (isAnswered = true)).then(resolve, reject);
      });
      // A killed process gets no answer.
      await new Promise<void>((resolve) => void process.clock.setTimer(0, resolve));
      if (outcome.done === false) throw new CommandError(exitCodes.failed, outcome.reason!);
      return JSON.parse(JSON.stringify(outcome));
    };
    const print = (line: string): void => {
      text += `${line}\n`;
      sites.log(host.name, line);
    };
    const ended = command({ ...machineOf(process), print, warn: print, post }, process).then(
      () => ({ failure: null }),
      (failure: unknown) => ({ failure }),
    );
    const { failure = null } = (await sites.settle('a command', ended, () => isKilled)) ?? {};
    host.device.onOperation = null;
    if (process.state !== 'dead') host.kill(process);
    if (failure !== null && !(failure instanceof CommandError)) throw failure as Error;
    if (failure !== null || isKilled) sites.log(host.name, failure?.message ?? 'the command is killed');
    return { text, error: failure?.message ?? null, isKilled };
  }

  #restartMaster(): void {
    const sites = this.#sites;
    const master = sites.active.find(({ node }) => node !== null && node === sites.master);
    if (master === undefined) return;
    sites.world.simulation.schedule(this.#random.between(0, 20), 'kill', null, () => {
      this.#count('masters killed during a command');
      sites.kill(master, this.#random.chance(0.5));
      sites.start(master);
    });
  }

  /** Copies the data directory of a stopped node to the desk, and returns its path. */
  async keepDirectory(name: string, { device }: SimHost): Promise<string> {
    const disk = new SimDisk(this.desk.device);
    await disk.makeDirectory(name);
    const copy = async (folder: string): Promise<void> => {
      for (const entry of device.list(folder)) {
        const path = folder === '.' ? entry : `${folder}/${entry}`;
        if (entry.startsWith('replaced-') || entry === 'reserve') continue;
        if (!device.files.some((file) => file.path === path)) {
          await disk.makeDirectory(`${name}/${path}`);
          await copy(path);
          continue;
        }
        const file = await disk.open(`${name}/${path}`, 'create');
        await file.write([device.contentOf(path)], 0);
        await file.close();
      }
    };
    await this.#sites.settle('a copy', copy('.'));
    return `${dataDirectory}/${name}`;
  }

  /** Puts a file on the desk, and returns its path. */
  async keep(name: string, content: Uint8Array | string): Promise<string> {
    const process = this.desk.start();
    const write = async (): Promise<void> => {
      const file = await process.disk.open(name, 'create');
      await file.write([typeof content === 'string' ? encodeText(content) : content], 0);
    };
    await this.#sites.settle('a copy', write());
    this.desk.kill(process);
    return `${dataDirectory}/${name}`;
  }
}

function machineOf({ disk, host }: SimProcess): Pick<CommandPorts, 'diskOf' | 'isDirectory' | 'survey' | 'read'> {
  const diskOf = (directory: string): Disk => (directory === dataDirectory ? disk : inFolder(disk, directory));
  return {
    diskOf,
    isDirectory: (path) => !path.endsWith('.jsonl'),
    survey: (directory) => surveyFiles(diskOf(directory), true),
    read: (file) => {
      const content = host.device.contentOf(file.slice(dataDirectory.length + 1));
      async function* chunks(): AsyncGenerator<Uint8Array, void> {
        yield content;
      }
      return { bytes: content.length, chunks: chunks() };
    },
  };
}
