/**
 * One broker meets several disasters in a row. Each leaves sources on the operator's desk: backups, disks and files of
 * `members rejoin`. The operator restores them at any time and in any order, and every restore is checked.
 */
import { SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import type { SiteNode } from '../standby/two-sites.ts';
import { ChainClients, contentsOf } from './chain-clients.ts';
import type { Contents } from './chain-clients.ts';
import { RestoreDrill } from './restore-drill.ts';

interface Source {
  readonly path: string;
  /** The messages that a restore of it must bring. A witness and a file of `rejoin` promise none by themselves. */
  readonly contents: Contents;
  /** An empty node can be restored from it. */
  readonly hasState: boolean;
}

const nothing: Contents = new Map();

export class RestoreChain {
  /** What has happened so far, for the report of a failure. */
  readonly scenario: string[] = [];
  readonly #random: SimRandom;
  readonly #drill: RestoreDrill;
  readonly #clients: ChainClients;
  readonly #sources: Source[] = [];
  /** What each stopped node of the present cluster had when it stopped. */
  readonly #stopped = new Map<SiteNode, Contents>();
  /**
   * The messages that a restore has imported. An import stores a message in a new entry, so the restore of another
   * source may bring the message a second time. The check for doubled messages skips them.
   */
  readonly #copied = new Set<string>();
  /** Sources that the command has refused until the other sources of their cluster are restored. */
  readonly #postponed: Source[] = [];

  constructor(seed: number) {
    this.#random = new SimRandom(`chain ${seed}`);
    const snapshotBytes = this.#random.pick([2048, 8192, 1 << 20]);
    this.#drill = new RestoreDrill({ seed, sizes: [1, 0], logSizes: { snapshotBytes } });
    this.#clients = new ChainClients(this.#drill, this.#random.fork('clients'));
  }

  /** @throws InvariantViolation */
  async run(): Promise<void> {
    await this.#drill.sites.open();
    for (let left = this.#random.pick([2, 3, 3, 4]); left > 0; left--) {
      await this.#addMembers();
      for (let steps = 3 + this.#random.below(5); steps > 0; steps--) await this.#step();
      await this.#clients.send();
      await this.#meetDisaster();
    }
    const rest = this.#shuffled(this.#sources);
    while (rest.length > 0) await this.#restore(rest.splice(0, this.#random.pick([1, 1, 1, 2, 4])));
    for (const source of this.#postponed.splice(0)) await this.#restore([source]);
    this.#requirePresent(this.#clients.confirmed, await this.#contents());
    if ((await this.#restore(this.#sources)) > 0)
      throw new InvariantViolation('a second run adds nothing', 'all sources were restored before');
    if (this.#postponed.length > 0)
      throw new InvariantViolation('the advised commands work', 'a witness is refused after all other sources');
  }

  async #step(): Promise<void> {
    await this.#clients.act();
    const draw = this.#random.fraction();
    if (draw < 0.25) await this.#backUp();
    else if (draw < 0.5) await this.#letOneLag();
    else if (draw < 0.85 && this.#sources.length > 0)
      await this.#restore(this.#shuffled(this.#sources).slice(0, this.#random.pick([1, 1, 2, 4])));
  }

  async #addMembers(): Promise<void> {
    const { sites } = this.#drill;
    if (this.#random.chance(0.4)) {
      await this.#drill.addVoter();
      await this.#drill.addVoter({ witness: this.#random.chance(0.3) });
    }
    if (sites.active.length > 1 && this.#random.chance(0.6)) return;
    sites.standby = [this.#drill.newMachine()];
    await sites.addStandby();
  }

  async #backUp(): Promise<void> {
    const contents = await this.#contents();
    this.#addSource({ path: await this.#drill.backUp(), contents, hasState: true });
  }

  /** Cuts the standby member off, or stops a voter if the others remain a majority. */
  async #letOneLag(): Promise<void> {
    const { sites, master } = this.#drill;
    const slaves = sites.active.filter((one) => one !== master);
    if (slaves.length > 0 && this.#stopped.size === 0 && this.#random.chance(0.8)) {
      if (this.#random.chance(0.4)) return this.#deposeMaster();
      const slave = this.#random.pick(slaves);
      this.scenario.push(`${slave.id} stops`);
      return this.#stop(slave);
    }
    this.scenario.push('the line is cut');
    sites.cutLine();
  }

  /**
   * Leaves a disk whose last entries were never committed. The next master writes different entries at their positions.
   */
  async #deposeMaster(): Promise<void> {
    const { sites, master } = this.#drill;
    this.scenario.push(`the master ${master.id} is cut off, and stops`);
    await this.#clients.sendToIsolatedMaster();
    await this.#stop(master);
    await sites.until('the next master', () => sites.master !== null);
  }

  async #stop(machine: SiteNode): Promise<void> {
    const { sites } = this.#drill;
    this.#stopped.set(machine, machine.witness ? nothing : await contentsOf(sites, machine.node!));
    sites.kill(machine);
  }

  async #meetDisaster(): Promise<void> {
    const { sites, master } = this.#drill;
    const random = this.#random;
    const [standby] = sites.standby;
    const survivors = sites.active.filter(({ witness }) => !witness && sites.active.length > 1);
    const [successor] = random.chance(0.6) ? this.#shuffled([...sites.standby, ...survivors]) : [];
    this.#clients.leave();
    for (const machine of this.#shuffled(sites.all))
      if (machine.node !== null && (machine !== successor || machine !== standby)) await this.#stop(machine);
    // The master's disk always turns up, so that no confirmed message is lost for good.
    const found = sites.all.filter((one) => one !== successor && (one === master || random.chance(0.5)));
    for (const machine of found) {
      const path = await this.#drill.keepDisk(machine);
      this.#addSource({ path, contents: this.#stopped.get(machine)!, hasState: !machine.witness });
    }
    if (successor === undefined) await this.#restoreEmptyNode();
    else if (successor === standby) await this.#takeOver(master);
    else await this.#restoreInPlace(successor);
    sites.standby = [];
    sites.world.wires.healAll();
    this.#stopped.clear();
  }

  async #takeOver(oldMaster: SiteNode): Promise<void> {
    const { sites } = this.#drill;
    this.scenario.push(`${sites.standby[0]!.id} takes over`);
    await this.#drill.promoteStandby();
    if (this.#random.chance(0.5)) return;
    const path = await this.#drill.rejoin(oldMaster, sites.master!.status().takeover!.position + 1);
    this.#addSource({ path, contents: nothing, hasState: false });
  }

  async #restoreInPlace(survivor: SiteNode): Promise<void> {
    this.scenario.push(`${survivor.id} is restored in place`);
    await this.#drill.restoreInPlace(survivor);
    this.#requirePresent(this.#stopped.get(survivor)!.keys(), await this.#contents());
  }

  async #restoreEmptyNode(): Promise<void> {
    const source = this.#random.pick(this.#sources.filter(({ hasState }) => hasState));
    this.scenario.push(`an empty node is restored from ${source.path}`);
    await this.#drill.restoreEmptyNode(source.path);
    this.#requirePresent(source.contents.keys(), await this.#contents());
  }

  /** Restores the sources into the running broker with one command. Returns the number of messages that it has added. */
  async #restore(sources: readonly Source[]): Promise<number> {
    const paths = sources.map(({ path }) => path);
    const before = await this.#contents();
    this.scenario.push(`restore ${paths.join(' ')}`);
    const { text, error } = await this.#drill.restore(...paths);
    this.scenario.push(error ?? text);
    const others = sources.filter(({ hasState }) => hasState);
    if (error?.includes('or restore those first') === true && others.length < sources.length) {
      this.#postponed.push(...sources.filter(({ hasState }) => !hasState));
      return others.length === 0 ? 0 : this.#restore(others);
    }
    if (error !== null) throw new InvariantViolation('the advised commands work', error);
    const after = await this.#contents();
    for (const contents of [before, ...sources.map((one) => one.contents)])
      this.#requirePresent(contents.keys(), after);
    const added = [...after.keys()].filter((message) => after.get(message)! > (before.get(message) ?? 0));
    const doubled = added.filter((message) => after.get(message)! > 1 && !this.#copied.has(message));
    if (doubled.length > 0) throw new InvariantViolation('no message is doubled', doubled.join(', '));
    for (const message of added) this.#copied.add(message);
    return added.length;
  }

  #requirePresent(messages: Iterable<string>, contents: Contents): void {
    const missing = [...messages].filter((message) => !contents.has(message) && !this.#clients.consumed.has(message));
    if (missing.length > 0) throw new InvariantViolation('no confirmed message is left out', missing.join(', '));
  }

  #addSource(source: Source): void {
    this.scenario.push(`${source.path} has ${source.contents.size} messages`);
    this.#sources.push(source);
  }

  async #contents(): Promise<Contents> {
    const { sites } = this.#drill;
    await sites.until('a master', () => sites.master !== null);
    // The master puts the copies of a topic message into their queues some turns later.
    await sites.pass(100);
    return contentsOf(sites, sites.master!);
  }

  #shuffled<Item>(items: readonly Item[]): Item[] {
    const drawn = items.map((item) => ({ item, place: this.#random.fraction() }));
    return drawn.toSorted((one, other) => one.place - other.place).map(({ item }) => item);
  }
}
