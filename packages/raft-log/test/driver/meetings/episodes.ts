/** Each episode begins and ends with one healthy broker. The nodes that it has removed keep running into the next one. */
import type { NodeId } from '@lockstep/kernel';

import { Fleet, machines, rehearsalMachine } from './fleet.ts';

export const rareStates = [
  'a stale member meets a removed node',
  'a node learns of its removal later',
  'a restored node is closed',
  'a closed node is added',
  'two restored nodes serve',
  'a former majority serves',
  'a rehearsal serves',
  'a rehearsal is closed',
  'an unlisted member holds up a founding',
  'a listed member holds up a founding',
  'an empty member reaches nobody in its file',
  'a returning member restarts while it is alone in its log',
] as const;

function reach(fleet: Fleet, state: (typeof rareStates)[number]): void {
  fleet.seen.add(state);
}

/** Returns the rare states that the run has reached. Throws if a rule is violated. */
export async function runEpisodes(seed: number): Promise<ReadonlySet<string>> {
  const fleet = new Fleet(seed);
  if (seed % 4 === 1) await growFromOne(fleet);
  for (const name of fleet.members) fleet.start(name);
  await fleet.requireOneBroker();
  for (let count = 0; count < 2; count++) {
    const episode = fleet.random.pick([changeMembers, changeMembers, restoreSome, restoreSome, rehearse, foundAnew]);
    fleet.note(episode.name);
    await episode(fleet);
    await fleet.requireOneBroker();
  }
  await loseDisk(fleet, seed % 4 === 1 && fleet.members.includes('a') ? 'a' : fleet.random.pick(fleet.members));
  return fleet.seen;
}

/** The single node a stores commands, and then grows to three. */
export async function growFromOne(fleet: Fleet): Promise<void> {
  fleet.members = ['a'];
  fleet.start('a');
  await fleet.requireOneBroker();
  // These take several appends, so that a node that catches up stays in the first configuration for a while.
  for (let count = 0; count < 6; count++) await fleet.cluster.commit(`keep ${count}`, 1000);
  for (const name of ['b', 'c']) fleet.start(name, [name, 'a']);
  for (const name of ['b', 'c']) await fleet.retry(`${name} is added`, () => fleet.add(name));
  fleet.members = ['a', 'b', 'c'];
  await fleet.requireOneBroker();
}

/** A member loses its disk. Its file lists one other machine, which may be down, or no member. */
async function loseDisk(fleet: Fleet, name: string): Promise<void> {
  const { random, members } = fleet;
  const listed = random.pick(machines.filter((one) => one !== name));
  const isAway = !members.includes(listed) || members.length === 5;
  if (isAway) fleet.stop(listed);
  fleet.wipe(name);
  fleet.start(name, [name, listed]);
  const hasEntries = (): boolean => (fleet.status(name)?.raft?.persistedIndex ?? 0) > 2;
  fleet.require(`${name} gets entries`, await fleet.cluster.until(hasEntries));
  if (random.chance(0.5)) {
    if (fleet.status(name)!.members.length === 1)
      reach(fleet, 'a returning member restarts while it is alone in its log');
    fleet.stop(name);
    fleet.start(name, [name, listed]);
  }
  await fleet.until(`${name} votes again`, () => fleet.status(name)?.raft?.standing === 'voter');
  if (isAway) reach(fleet, 'an empty member reaches nobody in its file');
  for (const member of members) fleet.start(member);
  await fleet.requireOneBroker();
}

function outsiders(fleet: Fleet): readonly string[] {
  return machines.filter((name) => !fleet.members.includes(name));
}

async function addOutsider(fleet: Fleet): Promise<void> {
  const name = fleet.random.pick(outsiders(fleet));
  fleet.wipe(name);
  fleet.start(name, [name, ...fleet.members]);
  await fleet.pause();
  await fleet.retry(`${name} is added`, () => fleet.add(name));
  fleet.members = [...fleet.members, name];
}

/** Stops, cuts off and starts any nodes, and leaves all members running. */
async function shake(fleet: Fleet, names: readonly string[]): Promise<void> {
  for (let count = fleet.random.below(4); count >= 0; count--) {
    const name = fleet.random.pick([...names, ...fleet.leaders]);
    if (!fleet.isRunning(name)) fleet.start(name, machines);
    else if (fleet.random.chance(0.3)) fleet.isolate(name);
    else fleet.stop(name);
    await fleet.pause();
  }
  fleet.heal();
  for (const name of fleet.members) fleet.start(name);
}

/** One member misses a removal, and perhaps an addition. The removed node may miss it too. */
async function changeMembers(fleet: Fleet): Promise<void> {
  const { random } = fleet;
  const missesRemoval = random.chance(0.4);
  while (fleet.members.length < (missesRemoval ? 5 : 4)) await addOutsider(fleet);
  await fleet.requireOneBroker();
  const [stale, removed] = fleet.shuffle(fleet.members) as [string, string];
  fleet.stop(stale);
  if (missesRemoval) fleet.stop(removed);
  if (fleet.members.length < machines.length && random.chance(0.5)) await addOutsider(fleet);
  const isGone = (leader: string): boolean => {
    const { members, raft } = fleet.status(leader)!;
    return raft!.configurationCommitted && members.every(({ id }) => id !== removed);
  };
  await fleet.retry(`${removed} is removed`, async () => {
    await fleet.remove(removed);
    return fleet.leaders.some(isGone);
  });
  await fleet.pass(random.below(8000));
  // Perhaps all members but the newest stop, so that the stale member finds only a node that it does not know.
  for (const name of random.pick([[], fleet.leaders, fleet.members.slice(0, -1)])) fleet.stop(name);
  for (const name of fleet.shuffle([stale, removed])) {
    fleet.start(name, machines);
    await fleet.pause();
  }
  await shake(fleet, [...fleet.members, removed]);
  fleet.start(removed, machines);
  await fleet.until(`${removed} knows of its removal`, () => fleet.status(removed)?.removed === true);
  const isCutOff = (): boolean =>
    fleet.status(removed)!.members.every(({ id, reachable }) => !reachable || !fleet.members.includes(id));
  await fleet.until(`no member keeps ${removed} as a peer`, isCutOff);
  reach(fleet, missesRemoval ? 'a node learns of its removal later' : 'a stale member meets a removed node');
  if (random.chance(0.3)) fleet.stop(removed);
  await shake(fleet, fleet.members);
}

/** All members stop. Some are restored, and the others return empty, or with their data against the manual. */
async function restoreSome(fleet: Fleet): Promise<void> {
  const { random, members } = fleet;
  for (const name of members) fleet.stop(name);
  const restored = fleet.shuffle(fleet.holders).slice(0, random.pick([1, 2, 5]));
  const others = members.filter((name) => !restored.includes(name));
  const clusterIds: string[] = [];
  for (const name of restored) clusterIds.push(await fleet.restore(name));
  const returnsEmpty = random.chance(0.5);
  if (returnsEmpty) for (const name of others) fleet.wipe(name);
  const isCut = !returnsEmpty && random.chance(0.5);
  if (isCut) fleet.isolate(restored[0]!);
  // If the nodes with their old data are a minority, they can elect no leader, and so may run from the beginning.
  const hasFormerMajority = !returnsEmpty && 2 * others.length > members.length;
  for (const name of fleet.shuffle(hasFormerMajority ? restored : members)) {
    fleet.start(name);
    await fleet.pause();
  }
  const isClosed = (name: string): boolean => typeof fleet.status(name)?.gate?.closedBy === 'string';
  const hasDecided = (name: string, at: number): boolean => isClosed(name) || fleet.served.has(clusterIds[at]!);
  await fleet.until('each restored node serves or is closed', () => restored.every(hasDecided));
  const serving = restored.filter((name) => !isClosed(name));
  const expected = isCut && restored.length > 1 ? 2 : 1;
  fleet.require('of restored nodes that reach each other, exactly one serves', serving.length === expected);
  fleet.heal();
  for (const name of others) fleet.start(name);
  if (hasFormerMajority || serving.length > 1) {
    await requireAlarmOnBothSides(fleet);
    reach(fleet, hasFormerMajority ? 'a former majority serves' : 'two restored nodes serve');
  }
  const closed = restored.filter(isClosed);
  if (closed.length > 0) {
    for (const name of restored) fleet.stop(name);
    for (const name of closed) fleet.start(name);
    await fleet.until('a closed node stays closed', () => closed.every(isClosed));
    reach(fleet, 'a restored node is closed');
  }
  await keepOne(fleet, random.pick(serving), closed, returnsEmpty ? [] : [...others, ...serving]);
}

function hasRival(fleet: Fleet, name: string): boolean {
  return (fleet.status(name)?.site?.rival ?? null) !== null;
}

function requireAlarmOnBothSides(fleet: Fleet): Promise<void> {
  const hasTwoAlarms = (): boolean => fleet.leaders.filter((name) => hasRival(fleet, name)).length === 2;
  return fleet.until('two brokers that serve both raise the alarm', hasTwoAlarms);
}

/** Follows the remedy of the alarm `two-takeovers`. */
async function keepOne(
  fleet: Fleet,
  kept: string,
  closed: readonly string[],
  withData: readonly string[],
): Promise<void> {
  const added = closed.filter(() => fleet.random.chance(0.5));
  const emptied = [...closed, ...withData].filter((name) => name !== kept && !added.includes(name));
  for (const name of emptied) fleet.wipe(name);
  for (const name of fleet.shuffle([kept, ...emptied])) {
    fleet.start(name);
    await fleet.pause();
  }
  for (const name of added) {
    fleet.mayYield.add(name);
    await fleet.retry(`${name} is added`, () => fleet.add(name));
    await fleet.restartAfterYielding(name);
    reach(fleet, 'a closed node is added');
  }
}

/** A copy of a member is restored elsewhere, with the same configuration. Both sides restart, and a disk is lost. */
async function rehearse(fleet: Fleet): Promise<void> {
  const { random, cluster } = fleet;
  const node = random.pick(fleet.holders) as NodeId;
  const { clusterId } = fleet.status(node)!;
  cluster.world.host(rehearsalMachine).replaceDisk(cluster.world.host(node).device.crashClone(1));
  await fleet.restore(rehearsalMachine);
  if (random.chance(0.5)) for (const name of fleet.members) fleet.stop(name);
  fleet.start(rehearsalMachine, fleet.members, { node });
  await fleet.pause();
  fleet.wipe(random.pick(fleet.members));
  for (const name of fleet.shuffle(fleet.members)) {
    fleet.start(name);
    await fleet.pause();
  }
  fleet.stop(rehearsalMachine);
  fleet.start(rehearsalMachine, fleet.members, { node });
  await shake(fleet, fleet.members);
  const isClosed = (): boolean => typeof fleet.status(rehearsalMachine)?.gate?.closedBy === 'string';
  const haveAlarms = (): boolean => hasRival(fleet, rehearsalMachine) && machines.some((one) => hasRival(fleet, one));
  await fleet.until('the rehearsal is closed, or both sides raise the alarm', () => isClosed() || haveAlarms());
  reach(fleet, isClosed() ? 'a rehearsal is closed' : 'a rehearsal serves');
  await fleet.requireOneBroker();
  fleet.require('production keeps its cluster', fleet.status(node)!.clusterId === clusterId);
  fleet.require('a rehearsal adds no node of production', fleet.status(rehearsalMachine)!.members.length === 1);
  if (!isClosed())
    await addAtRehearsal(
      fleet,
      fleet.holders.find((name) => name !== node)!,
    );
  fleet.stop(rehearsalMachine);
}

/** An operator adds a member of production at the copy. That member keeps its data, even while it has no leader. */
async function addAtRehearsal(fleet: Fleet, name: string): Promise<void> {
  await fleet.retry(`${name} is added at the rehearsal`, () => fleet.add(name, rehearsalMachine));
  await fleet.pass(3000);
  fleet.isolate(name);
  await fleet.pass(5000);
  fleet.heal();
  await fleet.requireOneBroker();
}

/** All members but one start with empty disks. */
async function foundAnew(fleet: Fleet): Promise<void> {
  const old = fleet.random.pick(fleet.members);
  const { clusterId } = fleet.status(old)!;
  const empty = fleet.members.filter((name) => name !== old);
  const canFoundAlone = empty.length > 2 || !empty.includes(fleet.witness ?? '');
  const isListed = !canFoundAlone || fleet.random.chance(0.5);
  for (const name of [...empty, ...outsiders(fleet)]) fleet.wipe(name);
  await fleet.until(`${old} has no leader`, () => fleet.status(old)!.raft!.leader === null);
  // After this time, the old member has given up its connections to the machines that have lost their power.
  await fleet.pass(5000);
  if (!isListed) fleet.members = empty;
  for (const name of empty) fleet.start(name);
  await fleet.pass(fleet.random.pick([3000, 13_000]));
  const isHeld = (name: string): boolean => fleet.status(name)!.holder === old;
  fleet.require('empty nodes wait, and name the member with data', empty.every(isHeld));
  reach(fleet, isListed ? 'a listed member holds up a founding' : 'an unlisted member holds up a founding');
  fleet.wipe(old);
  if (isListed) fleet.start(old);
  fleet.confirmed = [];
  await fleet.requireOneBroker();
  fleet.require('a new broker has a new cluster id', fleet.status(empty[0]!)!.clusterId !== clusterId);
  if (fleet.members.length < 3) await addOutsider(fleet);
}
