import { silentLogger } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { SimRandom } from '@lockstep/testkit';

import type { ReplicatedLogOptions, ReplicatedLogStatus } from '../../../src/driver/replicated-log-options.ts';
import { finishSetAside, OutdatedDataError } from '../../../src/driver/standby/set-aside.ts';
import type { ClosedLogPorts } from '../../../src/driver/standby/take-over.ts';
import type { MembershipChange } from '../../../src/node/index.ts';
import { admitConfiguredNodes, readIdentity, takeOver } from '../../../src/offline/index.ts';
import { Cluster, TestMachine } from '../cluster.ts';

export const machines: readonly string[] = ['a', 'b', 'c', 'd', 'e'];
/** The machine on which an operator tries out a restore beside production. No configuration has its address. */
export const rehearsalMachine = 'r';

const port = 7000;
const checkEveryMs = 300;
const patienceMs = 60_000;
const settings = {
  tickMs: 100,
  heartbeatMs: 300,
  electionMs: 1000,
  foundingWaitMs: 1000,
  segmentBytes: 16_384,
  appendBytesMax: 1024,
  inflightAppendsMax: 1,
};

/** The machines of one broker, what an operator can do with them, and the rules that hold at all times. */
export class Fleet {
  readonly cluster: Cluster;
  readonly random: SimRandom;
  readonly witness: string | null;
  /** The nodes that the operator knows to be members. */
  members: readonly string[] = ['a', 'b', 'c'];
  /** The confirmed commands that the broker must have. */
  confirmed: string[] = [];
  /** The clusters that have had a leader. */
  readonly served: Set<string> = new Set();
  /**
   * The machines whose nodes may exit because a leader tells them to set their outdated data aside ("yield"). Any
   * other exit fails the run.
   */
  readonly mayYield: Set<string> = new Set();
  /** The rare states that the run has reached. */
  readonly seen: Set<string> = new Set();
  readonly steps: string[] = [];
  /** The clusters whose logs each restored cluster continues. */
  readonly #formers = new Map<string | null, readonly string[]>();

  constructor(seed: number | string) {
    this.random = new SimRandom(`fleet ${seed}`);
    this.witness = this.random.chance(0.5) ? 'c' : null;
    this.cluster = new Cluster(seed, { names: [...machines, rehearsalMachine], settings });
  }

  /** The members that store messages. */
  get holders(): readonly string[] {
    return this.members.filter((name) => name !== this.witness);
  }

  /** The machines whose nodes lead, apart from `rehearsalMachine`. */
  get leaders(): readonly string[] {
    return machines.filter((name) => this.isRunning(name) && this.cluster.member(name).log?.leading === true);
  }

  isRunning(name: string): boolean {
    return this.cluster.members.get(name)?.process.state === 'running';
  }

  status(name: string): ReplicatedLogStatus | undefined {
    return this.isRunning(name) ? this.cluster.member(name).log?.status : undefined;
  }

  /** Does nothing if the node runs. `listed`: its `cluster.members`. */
  start(name: string, listed: readonly string[] = this.members, more: Partial<ReplicatedLogOptions> = {}): void {
    if (this.isRunning(name)) return;
    this.note(`start ${name} with ${listed.join()}`);
    const members = listed.map((host) => ({ id: host as NodeId, address: { host, port } }));
    const formerClusters = (): readonly string[] => this.#formers.get(this.status(name)?.clusterId ?? null) ?? [];
    this.cluster.start(name, { members, witness: name === this.witness, formerClusters, ...more });
  }

  /** Kills the process, or cuts the power. */
  stop(name: string): void {
    if (!this.isRunning(name)) return;
    this.note(`stop ${name}`);
    if (this.random.chance(0.3)) this.cluster.world.host(name).crash();
    else this.cluster.kill(name);
  }

  wipe(name: string): void {
    this.stop(name);
    this.note(`wipe ${name}`);
    this.cluster.world.host(name).replaceDisk();
  }

  isolate(name: string): void {
    this.note(`isolate ${name}`);
    for (const other of machines.filter((one) => one !== name)) {
      this.cluster.world.wires.cut(name, other);
      this.cluster.world.wires.cut(other, name);
    }
  }

  heal(): void {
    this.note('heal');
    this.cluster.world.wires.healAll();
  }

  /** Does what `lockstep restore DATA` does. Returns the new cluster id. */
  restore(name: string): Promise<string> {
    this.note(`restore ${name}`);
    const machine = Object.assign(new TestMachine(), {
      noteCommitted() {},
      loseEnd() {},
      skipTo() {},
      countMessages: () => 0,
    });
    return this.offline(name, async (ports) => {
      const former = (await readIdentity(ports.disk))!.clusterId;
      const clusterId = await takeOver({ ...ports, random: this.random }, machine);
      await admitConfiguredNodes(ports);
      this.#formers.set(clusterId, [...(this.#formers.get(former) ?? []), former]);
      return clusterId;
    });
  }

  /** Waits until the node exits to set its data aside, and starts it again. */
  async restartAfterYielding(name: string): Promise<void> {
    await this.until(`${name} yields`, () => this.cluster.member(name).failure !== null);
    await this.offline(name, ({ disk, log }) => finishSetAside(disk, log));
    this.mayYield.delete(name);
    this.start(name);
  }

  /** Stops the node, and works on its disk. */
  async offline<Result>(name: string, work: (ports: ClosedLogPorts) => Promise<Result>): Promise<Result> {
    this.stop(name);
    const host = this.cluster.world.host(name);
    const { disk, clock } = host.start();
    const result = await this.cluster.world.simulation.run(() => work({ disk, clock, log: silentLogger }));
    host.kill();
    return result;
  }

  /** Returns whether the change is known to be made. */
  async change(change: MembershipChange, leader: string | undefined = this.leaders[0]): Promise<boolean> {
    if (leader === undefined) return false;
    let isDone: boolean | undefined;
    const { members } = this.cluster.member(leader).log!;
    void members.change(change).then(({ done }) => (isDone = done));
    await this.until('the change has a result', () => isDone !== undefined);
    this.note(`${JSON.stringify(change)} at ${leader}: ${isDone}`);
    return isDone!;
  }

  add(name: string, leader?: string): Promise<boolean> {
    const witness = name === this.witness;
    return this.change({ add: [{ id: name as NodeId, role: 'voter', witness, address: `${name}:${port}` }] }, leader);
  }

  remove(name: string): Promise<boolean> {
    this.members = this.members.filter((one) => one !== name);
    return this.change({ remove: [name as NodeId] });
  }

  /**
   * The law of progress: the members are one broker, which confirms a command and has all commands that were confirmed
   * before.
   */
  async requireOneBroker(): Promise<void> {
    const isSettled = (name: string): boolean => {
      const raft = this.status(name)?.raft;
      if (raft?.standing !== 'voter' || raft.leader !== this.leaders[0] || !raft.configurationCommitted) return false;
      const { voters, votersOutgoing, level } = raft.configuration.configuration;
      return level > 1 && votersOutgoing.length === 0 && voters.toSorted().join() === this.members.toSorted().join();
    };
    const text = `command ${this.steps.length}`;
    await this.retry('the broker confirms a command', async () => {
      await this.until('the members have one leader', () => this.leaders.length === 1 && this.members.every(isSettled));
      return (await this.cluster.commit(text)) !== null;
    });
    this.confirmed.push(text);
    const hasAll = (name: string): boolean => this.confirmed.every((one) => this.cluster.texts(name).includes(one));
    await this.until('the members have all confirmed commands', () => this.holders.every(hasAll));
    // Let the writes finish, so that the confirmed commands are on all disks if the next step destroys machines.
    await this.pass(100);
  }

  async retry(goal: string, attempt: () => Promise<boolean>): Promise<void> {
    for (let attempts = 1; !(await attempt()); attempts++) {
      this.require(goal, attempts < 40);
      await this.pass(500);
    }
  }

  async until(goal: string, isReached: () => boolean): Promise<void> {
    for (let waitedMs = 0; !isReached(); waitedMs += checkEveryMs) {
      this.require(goal, waitedMs < patienceMs);
      await this.pass(checkEveryMs);
    }
    this.#check();
  }

  async pass(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= checkEveryMs) {
      await this.cluster.pass(Math.min(leftMs, checkEveryMs));
      this.#check();
    }
  }

  /** Lets a random time pass, from as short as a handshake to as long as an election. */
  pause(): Promise<void> {
    return this.pass(this.random.below(this.random.pick([5, 50, 1000, 4000])));
  }

  shuffle(names: readonly string[]): readonly string[] {
    const left = [...names];
    return names.map(() => left.splice(this.random.below(left.length), 1)[0]!);
  }

  note(step: string): void {
    this.steps.push(`${this.cluster.world.simulation.nowMs.toFixed(0)} ${step}`);
  }

  require(rule: string, holds: boolean): void {
    if (!holds) throw new Error(`violated: ${rule}\n${this.steps.join('\n')}\n${this.cluster.logText()}`);
  }

  #check(): void {
    for (const name of this.cluster.names.filter((one) => this.isRunning(one))) {
      const { failure } = this.cluster.member(name);
      const yields = failure instanceof OutdatedDataError && this.mayYield.has(name);
      if (failure !== null)
        this.require(
          `a node exits only to set outdated data aside after 'members add' (${name}: ${failure.stack})`,
          yields,
        );
      const { clusterId = null, leading, removed, gate, site } = this.status(name) ?? {};
      if (clusterId === null) continue;
      if (leading === true) this.served.add(clusterId);
      if (removed === true)
        this.require(`no current member believes that it was removed (${name})`, !this.members.includes(name));
      // `gate` is set while a restored node serves nobody, because another restored node may serve instead.
      if (gate !== undefined)
        this.require(
          'a restored node never stops serving once its cluster has had a leader',
          !this.served.has(clusterId),
        );
      this.require('a restore, unlike a takeover, marks no node as replaced', site?.isReplaced !== true);
    }
  }
}
