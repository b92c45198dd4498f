import type { TakeoverPlan } from '@lockstep/raft-log';
import type { SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { violationOf } from '../run-seed.ts';
import type { SeedOptions, SeedReport } from '../run-seed.ts';
import { SiteClients } from './site-clients.ts';
import { roleOf, TwoSites } from './two-sites.ts';
import type { SiteNode } from './two-sites.ts';

/** The entries that a takeover skips. */
const skipped = 1_000_000_000;

/** Faults, takeovers and returns at two sites, as one seed selects them. */
class StandbyRun {
  readonly sites: TwoSites;
  readonly clients: SiteClients;
  readonly seen: Record<string, number> = {};
  readonly #random: SimRandom;
  /** Nodes of a lost site that can reach the other one, and so must not serve after their start. */
  #returned: readonly SiteNode[] = [];

  constructor({ seed, log }: SeedOptions) {
    const sizes = [
      [3, 3],
      [3, 1],
      [1, 1],
      [3, 2],
      [1, 3],
    ] as const;
    const latencyMs = [1, 50, 100][seed % 3]!;
    this.sites = new TwoSites({
      seed,
      sizes: sizes[seed % sizes.length]!,
      hasWitnesses: seed % 4 === 0,
      latencyMs,
      log,
    });
    this.#random = this.sites.world.simulation.random.fork('standby');
    this.clients = new SiteClients(this.sites, this.#random.pick([30, 100]));
    this.sites.check = () => this.#check();
  }

  async run(): Promise<void> {
    const { sites, clients } = this;
    await sites.open();
    for (let round = 0; round < 2; round++) {
      await this.#disturb();
      await (this.#random.chance(0.3) ? this.#switchPlanned() : this.#loseSite());
    }
    const { receipts } = clients;
    await sites.until('receipts at the end', () => clients.receipts > receipts + 5);
    clients.isSending = false;
    await sites.until('all receipts', () => clients.isAnswered);
    clients.consume();
    await sites.until('empty queues', () => sites.master?.queues().every(({ depth }) => depth === 0) === true);
    if (clients.missing.length > 0)
      throw new InvariantViolation('no confirmed message is lost', clients.missing.join('; '));
    const holders = sites.all.filter(({ witness }) => !witness);
    // On the slowest line, the standby members are minutes behind.
    const positions = (): number => new Set(holders.map(({ node }) => node?.applied)).size;
    await sites.until('equal positions', () => positions() === 1, 600_000);
    await sites.until('equal states', () => new Set(holders.map(({ node }) => node?.digest().digest)).size === 1);
  }

  #check(): void {
    if (this.clients.violation !== null) throw this.clients.violation;
    const serving = this.#returned.find(({ node }) => node?.readiness().ready === true);
    if (serving !== undefined) throw new InvariantViolation('a replaced node serves nobody', serving.id);
    const { active, standby } = this.sites;
    const leader = active.find(({ node }) => node?.log.raft?.role === 'leader')?.node?.log.status;
    this.clients.noteCommits();
    for (const { id, part, matchIndex } of leader?.members ?? []) {
      const isAhead = part === 'standby' && (matchIndex ?? 0) > leader!.raft!.commitIndex;
      // A former voter may have got entries as one, and a new leader learns late what is committed.
      if (isAhead && leader!.leading && leader!.raft!.configurationCommitted && standby.some((one) => one.id === id))
        throw new InvariantViolation('standby members get only committed entries', id);
    }
  }

  #count(what: string): void {
    this.seen[what] = (this.seen[what] ?? 0) + 1;
  }

  async #disturb(): Promise<void> {
    const { sites } = this;
    const random = this.#random;
    for (let faults = random.below(3); faults > 0; faults--) {
      await sites.pass(random.between(100, 700));
      const victim = random.pick([...sites.all]);
      if (random.chance(0.3)) sites.cutLine();
      else sites.kill(victim, random.chance(0.5));
      await sites.pass(random.between(100, 2500));
      sites.world.wires.healAll();
      sites.start(victim);
    }
    await sites.pass(random.between(0, 1500));
  }

  /** Ends one of these nodes at some moment of what follows, often between two operations of its disk. */
  #killSoon(machines: readonly SiteNode[]): () => void {
    const { sites } = this;
    const { simulation } = sites.world;
    const victim = this.#random.pick([...machines]);
    let isArmed = this.#random.chance(0.6);
    let operations = this.#random.below(60);
    const kill = (): void => {
      if (!isArmed) return;
      isArmed = false;
      this.#count('nodes killed during a takeover');
      sites.kill(victim, this.#random.chance(0.5));
      simulation.schedule(this.#random.between(50, 2000), 'start', null, () => sites.start(victim));
    };
    victim.host.device.onOperation = () => void (operations-- === 0 && simulation.schedule(0, 'kill', null, kill));
    return () => void (isArmed = false);
  }

  /** Repeats the command, as an operator does, until the site has a master. Returns the last plan that it printed. */
  async #command(
    planned: boolean,
    site: readonly SiteNode[],
    without: readonly SiteNode[] = [],
  ): Promise<TakeoverPlan | null> {
    const { sites } = this;
    const disarm = this.#killSoon(planned ? sites.all : site);
    const request = { planned, confirmed: true, without: without.map(({ id }) => id) };
    let plan: TakeoverPlan | null = null;
    for (let tries = 0; !site.some((one) => roleOf(one) === 'master'); tries++) {
      const asked = this.#random.pick([...site]);
      const { node } = asked;
      const isOver = (): boolean =>
        asked.node !== node || (site.some((one) => roleOf(one) === 'master') && this.#random.chance(0.01));
      const result = node && (await sites.settle('the takeover', node.takeOver(request), isOver));
      // The line may be slower than the load.
      this.clients.isSending = tries < 1;
      if (result?.done === true) plan = result;
      else if (tries > 40) throw new InvariantViolation('liveness', `the takeover fails: ${result?.reason}`);
      else await sites.pass(500);
    }
    disarm();
    this.clients.isSending = true;
    return plan;
  }

  async #switchPlanned(): Promise<void> {
    const { sites } = this;
    await this.#command(true, sites.standby);
    sites.exchangeSites();
    await sites.until('the former voters to be standby members', () =>
      sites.standby.every((one) => roleOf(one) === 'standby'),
    );
    this.#count('planned switches');
  }

  async #loseSite(): Promise<void> {
    const { sites, clients } = this;
    const { wires } = sites.world;
    const isCutOff = this.#random.chance(0.3);
    if (this.#random.chance(0.4)) {
      sites.cutLine();
      await sites.pass(this.#random.between(100, 1500));
    }
    clients.noteCommits();
    const lost = sites.active;
    const isPowerFailure = this.#random.chance(0.5);
    if (isCutOff) sites.cutLine();
    for (const one of lost) {
      if (isCutOff) wires.cut(one.id, 'clients');
      else sites.kill(one, isPowerFailure);
    }
    // A witness with only one other member stays a standby member.
    const absent =
      sites.standby.length > 1 && !sites.standby.some(({ witness }) => witness) && this.#random.chance(0.25)
        ? [sites.standby[1]!]
        : [];
    for (const one of absent) sites.kill(one);
    const site = sites.standby.filter((one) => !absent.includes(one));
    [sites.active, sites.standby] = [site, [...lost, ...absent]];
    const plan = await this.#command(false, site, absent);
    const { position } = sites.master!.status().takeover!;
    if (plan !== null && plan.position !== position)
      throw new InvariantViolation('the position is reported', `${plan.position}`);
    clients.forgive({ position, reachedMs: plan?.reachedMs ?? null }, position + skipped - 1);
    this.#count(isCutOff ? 'takeovers from a site that is cut off' : 'takeovers from a stopped site');
    await this.#returnSite(isCutOff, absent);
  }

  async #returnSite(isCutOff: boolean, absent: readonly SiteNode[]): Promise<void> {
    const { sites } = this;
    const { wires } = sites.world;
    const lost = sites.standby;
    await sites.until(
      'all voters',
      () =>
        sites.active.every(
          (one) => one.node?.logStatus().site?.takeover !== undefined && one.node.log.raft!.commitIndex > skipped,
        ) && sites.master?.log.raft?.configuration.votersNext.length === 0,
    );
    for (const { id } of lost) for (const other of sites.active) wires.heal(id, other.id);
    for (const { id } of lost) for (const other of absent) wires.heal(id, other.id);
    // A RECEIPT that has waited in the cut line would arrive after the takeover.
    for (const { id } of lost) wires.breakConnections(id, 'clients');
    if (!isCutOff) this.#returned = lost;
    for (const one of lost) sites.start(one);
    await sites.until('the lost site to be replaced', () => lost.every((one) => roleOf(one) === 'replaced'));
    this.#returned = lost;
    await sites.pass(300);
    // It remembers that without the other site.
    const restarted = this.#random.pick([...lost]);
    sites.kill(restarted, true);
    wires.isolate(restarted.id);
    sites.start(restarted);
    await sites.until('the restart', () => restarted.node !== null);
    if (roleOf(restarted) !== 'replaced') throw new InvariantViolation('a node stays replaced', restarted.id);
    wires.healAll();
    for (const one of lost) sites.rejoin(one);
    this.#returned = [];
    await sites.addStandby(lost);
    // The absent member is at the active site.
    for (const { id } of absent) await this.#promote(id);
    [sites.active, sites.standby] = [
      [...sites.active, ...absent].toSorted((one, other) => (one.id < other.id ? -1 : 1)),
      lost.filter((one) => !absent.includes(one)),
    ];
  }

  async #promote(id: SiteNode['id']): Promise<void> {
    const { sites } = this;
    const isVoter = (): boolean =>
      sites.all.every(
        ({ node }) =>
          node?.log.raft?.configuration.voters.includes(id) === true &&
          node.log.raft.configuration.votersOutgoing.length === 0,
      );
    await sites.until('a master', () => sites.master !== null);
    await sites.settle('the promotion', sites.master!.changeMembers({ type: 'promote', id }));
    await sites.until('the vote of the promoted member', isVoter);
    this.#count('takeovers without a member');
  }
}

/** Runs a logical broker with a standby site, which takes over twice. */
export async function runStandbySeed(options: SeedOptions): Promise<SeedReport> {
  const run = new StandbyRun(options);
  const violation = await run.run().then(() => null, violationOf);
  const { sites, clients } = run;
  const { traceHash: trace, nowMs, eventCount: events } = sites.world.simulation;
  const { receipts, deliveries, repeats, mayBeLost } = clients;
  const seen = { ...run.seen, 'repeated deliveries': repeats, 'confirmed messages after the position': mayBeLost };
  return {
    seed: options.seed,
    nodes: sites.all.length,
    violation,
    trace,
    simulatedMs: Math.round(nowMs),
    events,
    receipts,
    deliveries,
    faults: {},
    seen,
  };
}
