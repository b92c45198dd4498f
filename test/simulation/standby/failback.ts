import { importIntoRunning, reconcile, rejoinDisk, restoreIntoBroker } from '@lockstep/cli/offline';
import { decodeText } from '@lockstep/kernel';
import type { SimHost } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { dataDirectory } from './operator.ts';
import type { Command, Output } from './operator.ts';
import type { StandbyRun } from './standby-run.ts';
import type { SiteNode } from './two-sites.ts';

/** The failures after which the manual or the command itself advises a repetition. */
const passingFailure = /cannot connect|the node has stopped|no master has answered|can be repeated/;
const triesMax = 20;

function countIn(text: string, claim: RegExp): number | null {
  const found = [...text.matchAll(new RegExp(`^([\\d,]+) messages? ${claim.source}`, 'gm'))].at(-1)?.[1];
  return found === undefined ? null : Number(found.replaceAll(',', ''));
}

/** Counts the retained messages in a command's output. The accounts of the queues do not include those. */
function countRetained(text: string): number {
  return [...text.matchAll(/^ {2}\S+, retained.*: (\d+) messages?$/gm)].reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  );
}

function requireTrue(claim: string, printed: number | null, truth: number): void {
  if (printed !== truth)
    throw new InvariantViolation('what a command prints is true', `${claim}: ${printed}, not ${truth}`);
}

/**
 * The operator brings the nodes of a lost site back, and does what the commands print. Most know only `restore`, and leave
 * it to the nodes to set their data aside. The others use `members rejoin`, `reconcile` and `import`.
 */
export class Failback {
  readonly #run: StandbyRun;
  /** The files on the operator's desk, and the folders that the nodes have set aside, oldest first. */
  readonly #files: string[] = [];
  readonly #folders: (readonly [SimHost, path: string])[] = [];
  /** How many of `#files` have been restored. */
  #done = 0;
  readonly #knowsOnlyRestore: boolean;

  constructor(run: StandbyRun) {
    this.#run = run;
    this.#knowsOnlyRestore = run.random.chance(0.75);
    if (this.#knowsOnlyRestore) run.count('operators who know only restore');
  }

  /**
   * Puts the data of a stopped node on the operator's desk. `fromEntry` is null if the node has heard of the takeover.
   */
  async save({ host }: SiteNode, fromEntry: number | null): Promise<void> {
    if (!this.#knowsOnlyRestore) return this.#rejoin(host, fromEntry);
    this.#files.push(await this.#run.operator.keepDirectory(`data-${this.#files.length}`, host));
  }

  async #rejoin(host: SimHost, fromEntry: number | null): Promise<void> {
    const { operator } = this.#run;
    const flags = fromEntry === null ? {} : { fromEntry: `${fromEntry}` };
    const name = `saved-${this.#files.length}.jsonl`;
    const before = host.device.list('.');
    const run = (partial: boolean): Promise<Output> =>
      operator.run(host, (ports, { disk }) =>
        rejoinDisk(dataDirectory, `${dataDirectory}/${name}`, { ...flags, partial }, ports, (change) => change(disk)),
      );
    const first = await run(false);
    // A node may lack records of a snapshot that it has just installed.
    const { text, error } = first.error?.includes('`--partial` exports the others') === true ? await run(true) : first;
    if (!`${text} ${error}`.includes('`lockstep restore FILE... --admin URL`'))
      throw new InvariantViolation('the advised commands work', `rejoin: ${error}`);
    const content = host.device.contentOf(name);
    const written = countIn(text, /written/);
    if (written !== null) requireTrue('written', written, decodeText(content).split('"body":').length - 1);
    this.#files.push(await operator.keep(name, content));
    const folder = host.device.list('.').find((one) => one.startsWith('replaced-') && !before.includes(one));
    this.#folders.push([host, `${dataDirectory}/${folder}`]);
  }

  /** Imports what the files have, in one of the ways that the manual allows. */
  async bringBack(): Promise<void> {
    const { clients, sites, random } = this.#run;
    const { ledger } = clients;
    const fresh = this.#files.slice(this.#done);
    this.#done = this.#files.length;
    if (fresh.length === 0) return;
    const low = clients.commitIndex;
    // Only without load can the printed numbers be compared with those of the queues.
    const isQuiet = !clients.hasJobs && !clients.hasLink && random.chance(0.5);
    clients.isSending = !isQuiet;
    if (isQuiet) await sites.until('all receipts', () => clients.isAnswered);
    if (!this.#knowsOnlyRestore && random.chance(0.3)) {
      // The disks turn up one after the other, and the operator knows only `import`.
      ledger.knowsAllAcknowledgements = false;
      const order = fresh.map((file) => [random.fraction(), file] as const).toSorted(([one], [other]) => one - other);
      for (const [, file] of order) await this.#import((ports) => importIntoRunning(file, {}, ports), isQuiet);
    }
    const files = this.#files;
    const bring = this.#knowsOnlyRestore ? restoreIntoBroker : reconcile;
    const preview = await this.#repeat((ports) => bring(files, {}, ports));
    const { text, isFirst } = await this.#import((ports) => bring(files, { yes: true }, ports), isQuiet);
    if (isQuiet && isFirst) requireTrue('the preview', countIn(preview.text, /would be/), countIn(text, /imported/)!);
    if (text.includes('`lockstep restore DATA --admin URL`')) await this.#reconcileFolders(isQuiet);
    if (random.chance(0.3)) {
      const again = await this.#repeat((ports) => bring(files, { yes: true }, ports));
      requireTrue('a second run', countIn(again.text, /imported/), 0);
    }
    await sites.until('a master', () => sites.master !== null);
    ledger.bringBack(low, clients.commitIndex);
    clients.isSending = true;
  }

  async #reconcileFolders(isQuiet: boolean): Promise<void> {
    const { clients, operator } = this.#run;
    clients.ledger.knowsAllAcknowledgements = false;
    this.#run.count('folders reconciled');
    // The node of the machine may run, and must not die with the command.
    const { killChance } = operator;
    operator.killChance = 0;
    for (const [host, folder] of this.#folders.toReversed()) {
      if (!host.device.list('.').includes(folder.slice(dataDirectory.length + 1))) continue;
      await this.#import((ports) => reconcile([folder], { yes: true }, ports), isQuiet, host);
    }
    operator.killChance = killChance;
  }

  /** Runs a command that imports, and compares the number that it prints with the accounts of the queues. */
  async #import(command: Command, isQuiet: boolean, host?: SimHost): Promise<{ text: string; isFirst: boolean }> {
    const before = await this.#countEntered();
    const result = await this.#repeat(command, host);
    if (isQuiet && result.isFirst)
      requireTrue(
        'imported',
        countIn(result.text, /imported/)! - countRetained(result.text),
        (await this.#countEntered()) - before,
      );
    return result;
  }

  /** The messages that have entered queues, other than from another queue. */
  async #countEntered(): Promise<number> {
    const { sites } = this.#run;
    await sites.until('a master', () => sites.master !== null);
    const { entered, left } = sites.master!.broker.replica.state.accounts.total;
    return entered - left.deadLettered - left.moved;
  }

  async #repeat(command: Command, host = this.#run.operator.desk): Promise<{ text: string; isFirst: boolean }> {
    const { operator, sites, clients } = this.#run;
    for (let tries = 0; ; tries++) {
      const { text, error, isKilled } = await operator.attempt(host, command);
      if (error === null && !isKilled) return { text, isFirst: tries === 0 };
      if (error === null) continue;
      const needsConsumer = error.includes('let its consumer subscribe');
      if (!(needsConsumer || passingFailure.test(error)) || tries > triesMax)
        throw new InvariantViolation('the advised commands work', error);
      if (needsConsumer) await clients.returnToSubscriptions();
      await sites.pass(100);
      await sites.until('a master', () => sites.master !== null);
    }
  }
}
