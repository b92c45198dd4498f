import { InvariantViolation } from '../invariants.ts';
import type { SimCluster, SimNode } from '../sim-cluster.ts';
import { pickMember, others, shuffled } from './fault.ts';
import type { Faults } from './fault.ts';

export const networkFaults: Faults = {
  isolate(stage) {
    const member = pickMember(stage);
    if (member === null) return null;
    const { wires } = stage.cluster.world;
    wires.isolate(member.name);
    const checkIsolated = watchIsolatedMember(stage.cluster, member);
    return () => {
      checkIsolated();
      wires.healAll();
    };
  },
  /** The member can send but not receive, or the reverse. */
  isolateOneWay(stage) {
    const member = pickMember(stage);
    if (member === null) return null;
    const { wires } = stage.cluster.world;
    const isReceivingCut = stage.random.chance(0.5);
    for (const { name } of others(stage.cluster, member)) {
      if (isReceivingCut) wires.cutOneWay(name, member.name);
      else wires.cutOneWay(member.name, name);
    }
    return () => wires.healAll();
  },
  cutFromOne({ cluster, random }) {
    if (cluster.nodes.length === 1) return null;
    const member = random.pick(cluster.nodes);
    const other = random.pick(others(cluster, member));
    const { wires } = cluster.world;
    if (random.chance(0.5)) wires.cutOneWay(member.name, other.name);
    else wires.cut(member.name, other.name);
    return () => wires.heal(member.name, other.name);
  },
  /** Two groups that cannot reach each other. Clients reach both. */
  partition({ cluster, random }) {
    const nodes = shuffled(cluster.nodes, random);
    if (nodes.length === 1) return null;
    const { wires } = cluster.world;
    const size = 1 + random.below(nodes.length - 1);
    for (const one of nodes.slice(0, size)) for (const other of nodes.slice(size)) wires.cut(one.name, other.name);
    return () => wires.healAll();
  },
  /** Two groups that cannot reach each other, and one member that reaches both. */
  bridge({ cluster, random }) {
    const [, ...nodes] = shuffled(cluster.nodes, random);
    if (nodes.length < 2) return null;
    const { wires } = cluster.world;
    const size = 1 + random.below(nodes.length - 1);
    for (const one of nodes.slice(0, size)) for (const other of nodes.slice(size)) wires.cut(one.name, other.name);
    return () => wires.healAll();
  },
  breakConnections({ cluster, random }) {
    const member = random.pick(cluster.nodes);
    const other = random.pick([...others(cluster, member).map(({ name }) => name), 'clients']);
    cluster.world.wires.breakConnections(member.name, other);
    return () => {};
  },
  slowLinks({ cluster, random }) {
    const member = random.pick(cluster.nodes);
    const links = others(cluster, member).flatMap((other) => [
      cluster.world.wires.link(member.name, other.name),
      cluster.world.wires.link(other.name, member.name),
    ]);
    for (const link of links) link.latencyMaxMs = random.pick([5, 50, 300]);
    return () => {
      for (const link of links) link.latencyMaxMs = 0.6;
    };
  },
  /** Many packets are lost and arrive late after retransmission. Many connections break. */
  badLinks({ cluster, random }) {
    const member = random.pick(cluster.nodes);
    const links = others(cluster, member).flatMap((other) => [
      cluster.world.wires.link(member.name, other.name),
      cluster.world.wires.link(other.name, member.name),
    ]);
    const breakChance = random.pick([0, 0.002, 0.02]);
    for (const link of links) {
      link.retransmissionChance = 0.2;
      link.retransmissionMaxMs = 250;
      link.breakChance = breakChance;
    }
    return () => {
      for (const link of links) {
        link.retransmissionChance = 0.005;
        link.retransmissionMaxMs = 40;
        link.breakChance = 0;
      }
    };
  },
};

/** Faults of single messages between members, independent of the transport. */
export const protocolFaults: Faults = {
  strayMessages(stage) {
    const member = pickMember(stage);
    if (member === null) return null;
    const { cluster, random } = stage;
    const chances = { repeated: random.pick([0, 0.05, 0.3]), delayed: random.pick([0.02, 0.2]) };
    return cluster.reordering.begin(member, chances, random.fork(`strays ${cluster.world.simulation.nowMs}`));
  },
};

/** Faults that wait for a certain moment. */
export const timedFaults: Faults = {
  /** The leader transfers its role, and is cut off before it hears of the election. */
  unheardTransfer({ cluster }) {
    const { leader, world } = cluster;
    const log = leader?.node?.log;
    if (leader === undefined || log === undefined || log.raft === null) return null;
    const { term } = log.raft;
    let checksLeft = 1000;
    const cutAtElection = (): void => {
      if (checksLeft-- <= 0) return;
      if (cluster.nodes.some(({ node }) => (node?.log.raft?.term ?? 0) > term)) world.wires.isolate(leader.name);
      else world.simulation.schedule(0.1, 'fault', null, cutAtElection);
    };
    void log.transferLeadership();
    cutAtElection();
    return () => {
      checksLeft = 0;
      world.wires.healAll();
    };
  },
};

/** Messages that were sent before the cut have been processed after this time. */
const drainMs = 150;
/** Five election timeouts. A leader without a majority has stepped down by then. */
const stepDownMs = 2500;

/**
 * Checks a member that was just isolated. It must not start a new term, since no member has granted it a pre-vote
 * (thesis §9.6), and it must step down as leader (thesis §6.2). Returns a function that checks this; call it before the
 * isolation ends.
 */
function watchIsolatedMember(cluster: SimCluster, member: SimNode): () => void {
  const { simulation, wires } = cluster.world;
  const { process } = member;
  const { heals } = wires;
  const { pauses } = cluster;
  const began = simulation.nowMs;
  let term: number | null = null;
  const raft = (): NonNullable<SimNode['node']>['log']['raft'] => {
    const disturbed = member.process !== process || wires.heals !== heals || cluster.pauses !== pauses;
    return disturbed || process?.state !== 'running' ? null : (member.node?.log.raft ?? null);
  };
  simulation.schedule(drainMs, 'watch', null, () => (term = raft()?.term ?? null));
  return () => {
    const now = raft();
    if (now === null || term === null || now.configuration.voters.length === 1) return;
    if (now.term !== term)
      cluster.failure ??= new InvariantViolation(
        'no new term without a pre-vote',
        `${member.name} was isolated in term ${term}, and is now in term ${now.term}`,
      );
    if (now.role === 'leader' && simulation.nowMs - began > stepDownMs)
      cluster.failure ??= new InvariantViolation(
        'no leader without a majority',
        `${member.name} has been isolated for ${Math.round(simulation.nowMs - began)} ms, and still leads`,
      );
  };
}
