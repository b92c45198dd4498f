import type { NodeId } from '@lockstep/kernel';
import { SimRandom } from '@lockstep/testkit';
import { configurationOf, membersOf } from '../../src/node/index.ts';
import type { Configuration, RaftBatch, RaftMessage } from '../../src/node/index.ts';
import { Majorities } from '../../src/node/configuration.ts';
import { Invariants } from './invariants.ts';
import { drawChange } from './sim-changes.ts';
import { damagedDisk, emptyDisk, SimMember } from './sim-member.ts';
import { drawWorld } from './world.ts';
import type { World } from './world.ts';

interface Transfer {
  readonly from: SimMember;
  readonly to: NodeId;
  readonly term: number;
}

/**
 * Runs pure nodes from a seed, with lost, reordered and repeated messages, slow disks, crashes, and members that join
 * and leave.
 */
export class SimCluster {
  readonly random: SimRandom;
  /** A separate source for events that are rare otherwise. */
  readonly #rareRandom: SimRandom;
  readonly world: World;
  readonly invariants: Invariants;
  readonly #members = new Map<NodeId, SimMember>();
  /** With 1, an election timeout has enough rounds that followers take turns with their replies. */
  readonly #heartbeatTicks: number;
  #network: RaftMessage[] = [];
  #transfers: Transfer[] = [];
  /** The isolated members. */
  readonly #cutOff = new Set<NodeId>();
  #wipes = 0;
  #proposed = 0;
  #reads = 0;

  constructor(seed: number, size: number, world: Partial<World> = {}) {
    this.random = new SimRandom(`${seed}/${size}`);
    this.#rareRandom = new SimRandom(`ill/${seed}/${size}`);
    this.world = { ...drawWorld(this.random, size), ...world };
    this.#heartbeatTicks = 2 - (seed % 2);
    this.invariants = new Invariants(this.world.wiping);
    const { ids, founding } = this.world;
    for (const id of ids) this.#start(id, emptyDisk(founding.voters.includes(id) ? 'voter' : 'abstaining'));
  }

  get ids(): readonly NodeId[] {
    return this.world.ids;
  }

  get members(): readonly SimMember[] {
    return [...this.#members.values()];
  }

  run(steps: number): void {
    for (let step = 0; step < steps; step += 1) {
      if (this.random.below(1000) < this.world.storm) this.#disturbLeaders();
      else if (this.random.below(1000) < this.world.changes) this.#change();
      else this.#act();
      if (step % 100 === 99) this.invariants.checkLogs(this.members);
    }
  }

  /**
   * Ends the faults, and checks that the cluster makes progress and all members agree. Returns a description of the
   * problem, or null.
   */
  heal(): string | null {
    this.#cutOff.clear();
    for (const to of this.members) for (const peer of this.ids) if (peer !== to.id) this.#reportUp(to, peer);
    const before = this.invariants.lastCommitted;
    for (let round = 0; round < 200; round += 1) {
      for (const member of this.members) this.#tick(member, 1);
      for (let quiet = false, left = 1000; !quiet; left -= 1) {
        if (left === 0) return 'the members never stop sending messages';
        quiet = !this.#deliverAll();
      }
      const leader = this.members.find((member) => member.node.isServing);
      if (leader !== undefined && round % 10 === 0) this.#propose(leader);
      if (round > 20 && this.#haveAgreed(before)) return null;
    }
    return `the members do not agree: ${JSON.stringify(this.members.map((member) => member.node.status))}`;
  }

  #haveAgreed(before: number): boolean {
    const leader = this.members.find((member) => member.node.isServing);
    if (leader === undefined) return false;
    const { configuration, configurationCommitted } = leader.node.status;
    const { votersOutgoing, votersNext } = configuration.configuration;
    if (!configurationCommitted || votersOutgoing.length > 0 || votersNext.length > 0) return false;
    const { commitIndex } = leader.node;
    const isDone = ({ node, disk }: SimMember): boolean =>
      disk.hardState.standing === 'voter' && node.commitIndex === commitIndex && commitIndex > before;
    return membersOf(configuration.configuration).every((id) => isDone(this.#members.get(id)!));
  }

  #deliverAll(): boolean {
    const messages = this.#network;
    this.#network = [];
    for (const message of messages) this.#deliver(message);
    let busy = messages.length > 0 || this.#transfers.length > 0;
    while (this.#transfers.length > 0) this.#transfer(0, true);
    for (const member of this.members) {
      busy ||= member.unwritten.length > 0;
      while (member.unwritten.length > 0) this.#persist(member);
    }
    return busy;
  }

  #act(): void {
    const { random } = this;
    const member = this.#members.get(random.pick(this.ids))!;
    const dice = random.below(1000);
    if (dice < 560) this.#deliverSome();
    else if (dice < 760)
      for (let left = 1 + random.below(this.world.writesMax); left > 0; left -= 1) this.#persist(member);
    else if (dice < 850) this.#tick(member, random.chance(0.02) ? 30 : 1);
    else if (dice < 915)
      this.#propose(this.world.hasty ? member : (this.members.find((m) => m.node.isServing) ?? member));
    else if (dice < 935) this.#compact(member);
    else if (dice < 950) this.#transfer(random.below(Math.max(1, this.#transfers.length)), random.chance(0.8));
    else if (dice < 985) this.#read(member);
    else this.#disturb(member);
  }

  #disturb(member: SimMember): void {
    const { random } = this;
    const dice = random.below(36);
    if (dice < 6) this.#crash(member);
    else if (dice < 10) this.#wipe(member);
    else if (dice < 15) this.#cut(member.id);
    else if (dice < 23) this.#reportUp(member, random.pick(this.ids));
    else if (dice < 26) this.#reportDown(member, random.pick(this.ids));
    else if (dice < 28) this.#input(member, () => member.node.step({ type: 'transfer', to: null }));
    else this.#cutOff.clear();
  }

  /** Crashes or isolates a member that leads or believes that it does. Some members notice this, correctly or not. */
  #disturbLeaders(): void {
    const leaders = this.members.filter((member) => member.node.role === 'leader');
    const leader = this.random.pick(leaders.length > 0 ? leaders : this.members);
    const dice = this.random.below(4);
    if (dice === 0) this.#crash(leader);
    if (dice === 1) this.#cut(leader.id);
    if (dice === 2) this.#cutOff.clear();
    for (const member of this.members) if (this.random.chance(0.7)) this.#reportDown(member, leader.id);
    if (this.random.chance(0.5)) this.#crash(this.random.pick(this.members));
  }

  #deliverSome(): void {
    for (let left = 1 + this.random.below(this.world.arrivalsMax); left > 0 && this.#network.length > 0; left -= 1)
      this.#deliverOne();
  }

  #deliverOne(): void {
    const near = this.random.chance(0.7) ? 0 : this.random.below(this.#network.length);
    const message = this.#network[near]!;
    if (!this.random.chance(this.world.duplication)) this.#network.splice(near, 1);
    const lost = this.#cutOff.has(message.from) || this.#cutOff.has(message.to) || this.random.chance(this.world.loss);
    if (!lost) this.#deliver(message);
  }

  #deliver(message: RaftMessage): void {
    const member = this.#members.get(message.to)!;
    this.invariants.elections.heard(member, message.from);
    this.#input(member, () => member.node.step({ type: 'receive', message }));
  }

  #propose(member: SimMember): void {
    const count = 1 + this.random.below(3);
    const payloads: Uint8Array[] = [];
    for (let at = 0; at < count; at += 1) payloads.push(this.#payload());
    const canWait = this.random.chance(0.3);
    this.#input(member, () => void member.node.propose(payloads, canWait));
  }

  /** Starts a read, usually on a member that leads or has just led. */
  #read(some: SimMember): void {
    const leaders = this.members.filter((m) => m.node.status.peers.length > 0);
    const member = leaders.length > 0 && this.random.chance(0.8) ? this.random.pick(leaders) : some;
    this.#reads += 1;
    this.invariants.readStarted(this.#reads);
    this.#input(member, () => member.node.step({ type: 'readIndex', context: this.#reads }));
  }

  #tick(member: SimMember, ticks: number): void {
    for (let at = 0; at < ticks; at += 1) this.invariants.membership.ticked(member);
    if (member.node.isWaiting) this.#input(member, () => member.node.step({ type: 'expedite' }));
    this.#input(member, () => member.node.step({ type: 'tick', ticks }));
    this.invariants.elections.ticked(member);
  }

  #change(): void {
    const leaders = this.members.filter((m) => m.node.status.peers.length > 0);
    const member = this.random.pick(leaders.length > 0 ? leaders : this.members);
    const change = drawChange(this.random, member.node.configuration, this.world);
    this.#input(member, () => void member.node.changeMembership(change));
  }

  #payload(): Uint8Array {
    this.#proposed += 1;
    const bytes = new Uint8Array(2 + this.random.below(6));
    bytes[0] = this.#proposed >> 8;
    bytes[1] = this.#proposed & 0xff;
    return bytes;
  }

  /** Writes the oldest batch and reports it. */
  #persist(member: SimMember): void {
    const batch = member.unwritten.shift();
    if (batch === undefined) return;
    member.write(batch);
    this.#network.push(...batch.sendAfterPersist);
    this.#input(member, () => member.node.step({ type: 'persisted', batch: batch.id }));
  }

  #compact(member: SimMember): void {
    if (this.world.witnesses.includes(member.id)) return;
    const index = member.node.commitIndex;
    const term = member.diskTermAt(index);
    if (index <= member.disk.snapshotIndex || member.node.status.persistedIndex < index || term === null) return;
    if (member.unwritten.length > 0) return;
    const keep = this.random.below(4);
    this.#input(member, () => member.snapshotTaken(index, term, keep));
  }

  /** The witness writes the shape at some time, and drops the entries before it. */
  #release(witness: SimMember, index: number): void {
    const at = this.random.chance(0.3) ? 0 : index;
    const term = witness.diskTermAt(at);
    if (at <= witness.disk.snapshotIndex || term === null || witness.unwritten.some((b) => b.install !== null)) return;
    this.invariants.membership.checkRelease(witness, at, this.members);
    witness.snapshotTaken(at, term, 0);
  }

  #transfer(at: number, delivered: boolean): void {
    const transfer = this.#transfers[at];
    if (transfer === undefined) return;
    this.#transfers.splice(at, 1);
    const { from, term } = transfer;
    const to = this.#members.get(transfer.to)!;
    const { snapshotIndex: index, snapshotTerm, configuration } = from.disk;
    const arrives = delivered && !this.#cutOff.has(from.id) && !this.#cutOff.has(to.id);
    if (arrives)
      this.#input(to, () =>
        to.node.step({ type: 'snapshotReceived', from: from.id, term, index, snapshotTerm, configuration }),
      );
    if (this.#members.get(from.id) === from)
      this.#input(from, () => from.node.step({ type: 'snapshotSent', peer: to.id, index, delivered: arrives }));
  }

  /** Some of the writes that were not reported may still be on disk. */
  #crash(member: SimMember): void {
    const written = this.random.below(member.unwritten.length + 1);
    for (const batch of member.unwritten.slice(0, written)) member.write(batch);
    this.#restart(member, member.disk);
  }

  #wipe(member: SimMember): void {
    if (!this.world.wiping || this.#wipes > 20 || !this.#canLoseDisk(member.id)) return;
    this.#wipes += 1;
    // A new process has new connections, so messages from the old ones no longer arrive.
    this.#network = this.#network.filter((message) => message.from !== member.id && message.to !== member.id);
    for (let at = this.#transfers.length - 1; at >= 0; at -= 1)
      if (this.#transfers[at]!.to === member.id) this.#transfer(at, false);
    const disk = this.random.chance(0.5)
      ? emptyDisk('abstaining')
      : damagedDisk(member.disk, 'abstaining', this.random);
    this.#restart(member, disk);
  }

  /** Checks that all configurations in use keep a majority that may vote. Otherwise, the cluster could not continue. */
  #canLoseDisk(id: NodeId): boolean {
    const abstains = (one: NodeId): boolean =>
      one === id || this.#members.get(one)!.disk.hardState.standing === 'abstaining';
    return this.members.every(({ node, disk }) => {
      const configurations = [...disk.entries.flatMap((e) => e.configuration ?? []), node.configuration];
      return configurations.every((one) => new Majorities(one).agree((voter) => !abstains(voter)));
    });
  }

  #restart(member: SimMember, disk: SimMember['disk']): void {
    const aware = this.random.chance(0.5);
    if (aware) for (const other of this.members) if (other !== member) this.#reportDown(other, member.id);
    this.#start(member.id, disk);
    for (const other of this.members) if (other.id !== member.id) this.#reportUp(other, member.id);
  }

  #start(id: NodeId, disk: SimMember['disk']): void {
    const random = this.random.fork(`${id}/${this.random.below(1e9)}`);
    const member = new SimMember(id, this.#foundingOf(id), disk, random, {
      witness: this.world.witnesses.includes(id),
      heartbeatTicks: this.#heartbeatTicks,
    });
    this.#members.set(id, member);
    this.invariants.restarted(member);
  }

  /** Members that are added later know no other member. */
  #foundingOf(id: NodeId): Configuration {
    const { founding } = this.world;
    return founding.voters.includes(id) ? founding : configurationOf([]);
  }

  #cut(id: NodeId): void {
    if (this.#cutOff.size < Math.floor(this.world.founding.voters.length / 2)) this.#cutOff.add(id);
  }

  #reportUp(member: SimMember, peer: NodeId): void {
    if (peer !== member.id) this.#input(member, () => member.node.step({ type: 'peerUp', peer }));
  }

  /** Reports a peer as dead, correctly or not. */
  #reportDown(member: SimMember, peer: NodeId): void {
    if (peer !== member.id) this.#input(member, () => member.node.step({ type: 'peerDown', peer }));
  }

  #input(member: SimMember, action: () => void): void {
    action();
    for (let batch = member.take(); batch !== null; batch = member.take()) this.#executeBatch(member, batch);
  }

  #executeBatch(member: SimMember, batch: RaftBatch): void {
    this.#network.push(...batch.sendNow);
    // Limits the number of repeated messages.
    if (this.#network.length > 300) this.#network.splice(0, 100);
    const { term } = member.node.status;
    for (const to of batch.sendSnapshots) this.#transfers.push({ from: member, to, term });
    this.invariants.check(member, batch, this.members);
    member.node.applied(batch.commitIndex);
    if (batch.release !== null) this.#release(member, batch.release);
    // In some cases, the member that was told to campaign seems to be dead.
    for (const message of batch.sendNow) {
      if (message.type !== 'timeoutNow' || !this.#rareRandom.chance(0.3)) continue;
      member.node.step({ type: 'peerDown', peer: message.to });
    }
    for (const { peer, from, to } of batch.reads) {
      const entries = member.readQueued(from, to);
      member.node.step({ type: 'entriesRead', peer, from, entries });
    }
  }
}
