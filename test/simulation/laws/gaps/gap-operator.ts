// oxlint-disable-next-line import/no-nodejs-modules -- an export ends with this checksum
import { createHash } from 'node:crypto';

import { findRepairObstacle, repairDisk } from '@lockstep/cli/offline';
import { silentLogger } from '@lockstep/kernel';
import { createRecoveryMachine, lossesOfCopy } from '@lockstep/node';
import { takeOver } from '@lockstep/raft-log/offline';
import type { SimDevice, SimProcess } from '@lockstep/testkit';

import { survey } from '../../networks/interventions.ts';
import { makeSteady } from '../../steady/steady-scenario.ts';
import { askAdminPort, urlOf } from '../admin-port.ts';
import type { Backstage } from '../backstage.ts';
import type { Scene } from '../law-check.ts';
import { firstSettings, operator } from '../run.ts';
import type { Entry, Settings } from '../run.ts';
import { queues } from './steps.ts';
import type { Timeline } from './timeline.ts';

/** Does to the broker what an operator can, through the admin API and with the code of the offline commands. */
export class GapOperator {
  /** The node that gets the requests. */
  node = 0;
  readonly host: string;
  readonly #scene: Scene;
  readonly #stage: Backstage;
  readonly #timeline: Timeline;
  #backup: { readonly lines: readonly string[]; readonly broker: number } | null = null;
  #copy: { readonly disk: SimDevice; readonly memory: Timeline['memory'] } | null = null;

  constructor(scene: Scene, stage: Backstage, timeline: Timeline) {
    this.#scene = scene;
    this.#stage = stage;
    this.#timeline = timeline;
    this.host = scene.run.settings.paris.virtualHosts?.length ? 'shop' : '/';
    timeline.setPolicies(scene.run.settings.paris.destinations ?? []);
  }

  /** Returns the answer; null: the request has failed. */
  async ask(route: string, name: string, body?: Entry, id: string = ''): Promise<string | null> {
    const isOfQueue = route.includes('/queues/');
    const query = { ...(isOfQueue && { host: this.host }), ...(/DELETE.*name$/.test(route) && { force: 'true' }) };
    const parameters = { name: name.replace('/topic/', '/retained/'), id };
    const request = { user: operator, route, parameters, query, ...(body && { body }) };
    const member = this.#stage.broker('paris').member(this.node);
    const { status, answer } = await askAdminPort(this.#stage.world.simulation, member, request);
    const shown = body?.['document'] === undefined ? (body?.['to'] ?? '') : (body['document'] as Settings).destinations;
    this.#stage.trace(`${route.split(' ')[0]} ${urlOf(request)} ${JSON.stringify(shown)}: ${status}`);
    this.#stage.count(`streams: ${route} ${status}`);
    return status === 200 ? answer : null;
  }

  async setPolicies(destinations: readonly Entry[], hasHost: boolean = true): Promise<void> {
    // The master has finished what the messages so far have caused.
    await this.#stage.pass(100);
    const { virtualHosts, ...others } = firstSettings(this.#scene.run, 'paris');
    const document = { ...others, ...(hasHost && virtualHosts && { virtualHosts }), destinations };
    for (let tries = 0; (await this.ask('POST /api/v1/settings', '', { document, force: true })) === null; tries++) {
      if (tries === 5) throw new Error(`the settings are refused: ${JSON.stringify(document)}`);
      await this.#stage.pass(500);
    }
    this.#timeline.setPolicies(destinations);
  }

  async backUp(): Promise<void> {
    const answer = await this.ask('GET /api/v1/backup', '');
    if (answer !== null) this.#backup = { lines: answer.trim().split('\n'), broker: this.#timeline.broker };
  }

  /** The messages get new bodies, so that a reader's copy can be told from the original. */
  async import(): Promise<void> {
    const timeline = this.#timeline;
    if (this.#backup === null) return;
    const before = timeline.messages.length;
    const copies: (readonly [copy: number, original: number])[] = [];
    const lines = this.#backup.lines.slice(0, -1).map((line) => {
      const fields = JSON.parse(line) as Entry;
      if (fields['body'] === undefined) return `${line}\n`;
      const original = Number(fields['body']);
      const copy = timeline.add(timeline.messages[original]!.destination, timeline.messages[original]!.colour);
      // Dead letters and moved messages are in other queues.
      const queue = String(fields['queue']);
      if (queues.includes(queue) || queue.startsWith('/retained/')) copies.push([copy, original]);
      return `${JSON.stringify({ ...fields, body: String(copy) })}\n`;
    });
    const sha256 = createHash('sha256').update(lines.join('')).digest('hex');
    const text = lines.join('') + JSON.stringify({ ...JSON.parse(this.#backup.lines.at(-1)!), sha256 });
    const id = `import in step ${this.#scene.step}`;
    await this.ask('POST /api/v1/import', '', { id, number: 0, text: '' });
    const answer = await this.ask('POST /api/v1/import', '', { id, number: 1, text, last: true });
    if (answer === null) return;
    timeline.memory.isRestored ||= this.#backup.broker !== timeline.broker;
    // The first messages for a stream are left out if they would displace newer ones, and the answer does not count them.
    const leftOut = timeline.messages.length - before - (JSON.parse(answer) as { messages: number }).messages;
    const counts = new Map<string, number>();
    for (const [copy, original] of copies) {
      const { destination, isOrdered, isOwed } = timeline.messages[original]!;
      counts.set(destination, (counts.get(destination) ?? 0) + 1);
      if (isOrdered) timeline.confirm(copy, { expires: !isOwed || counts.get(destination)! <= leftOut });
    }
  }

  async replace(): Promise<void> {
    this.#copy = null;
    this.#timeline.replaceBroker();
    await this.#whileStopped('set the broker up anew', async () => {}, null);
  }

  copy(): void {
    const { device } = this.#stage.broker('paris').member(0).process.host;
    this.#stage.trace('copy the data directory');
    this.#copy = { disk: device.crashClone(1), memory: structuredClone(this.#timeline.memory) };
  }

  async recover(): Promise<void> {
    if (this.#copy === null || this.#scene.run.nodes > 1) return;
    const run = ({ disk, clock, random }: SimProcess): Promise<unknown> =>
      takeOver({ disk, clock, random, log: silentLogger }, createRecoveryMachine(clock, lossesOfCopy));
    this.#timeline.memory = structuredClone(this.#copy.memory);
    await this.#whileStopped('recover from the copy', run, this.#copy.disk.crashClone(1));
  }

  /** `place`: the damaged record, as a fraction of the log. */
  async repair(place: number): Promise<void> {
    if (this.#scene.run.nodes > 1) return;
    this.#timeline.memory.streams.clear();
    this.#timeline.memory.collecting.clear();
    await this.#whileStopped('damage a record, and repair', async (process) => {
      const { records, paths } = (await survey(process)).survey;
      const row = Math.floor(place * records.count);
      if (records.count === 0) return;
      this.#stage.trace(`  entry ${records.index(row)}`);
      const flip = (): void =>
        process.host.device.rot(paths[records.file(row)]!, records.offset(row) + records.length(row) - 1);
      flip();
      const data = await survey(process);
      // At the end of the log, damage looks like a write that was never confirmed.
      const isRepairable = findRepairObstacle(data) === null && data.damages.some(({ kind }) => kind !== 'torn');
      if (isRepairable) await repairDisk(process.disk, data, async () => {}, process);
      else flip();
    });
  }

  /** Runs a command on the first machine, and then starts all nodes. `disk`: they get this one; null: empty ones. */
  async #whileStopped(
    title: string,
    command: (process: SimProcess) => Promise<unknown>,
    disk?: SimDevice | null,
  ): Promise<void> {
    const stage = this.#stage;
    const broker = stage.broker('paris');
    const hosts = broker.members.map(({ process }) => process.host);
    stage.trace(title);
    stage.count(`streams: ${title}`);
    for (const host of hosts) {
      host.kill();
      if (disk !== undefined) host.replaceDisk(disk ?? undefined);
    }
    makeSteady(
      stage.world,
      hosts.map(({ name }) => name),
    );
    const [process] = hosts.map((host) => host.start());
    await stage.world.simulation.run(() => command(process!));
    for (const index of hosts.keys()) broker.restart(index, 'kill');
    await stage.untilReady();
    await this.setPolicies(this.#timeline.policies);
  }
}
