import type { SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import type { SeedOptions } from '../run-seed.ts';
import { SimClient } from '../sim-client.ts';
import type { Fact } from './ledger.ts';
import { Operator } from './operator.ts';
import { SiteClients } from './site-clients.ts';
import { TwoSites } from './two-sites.ts';
import type { SiteNode, SitesOptions } from './two-sites.ts';

const floodQueue = '/queue/flood';
const floods = 'bursts at a master that is cut off';

/** The machines, the clients and the operator of one seed, and what its disasters have in common. */
export class StandbyRun {
  readonly sites: TwoSites;
  readonly clients: SiteClients;
  readonly operator: Operator;
  readonly random: SimRandom;
  /**
   * A thorough run has more faults, slow lines and a second disaster, and costs several times as much as another run.
   */
  readonly isThorough: boolean;
  readonly seen: Record<string, number> = {};
  /** Nodes of a lost site that can reach the other site, and so must not serve after their start. */
  returned: readonly SiteNode[] = [];
  /** For each node, the index through which its disk has the committed entries. */
  readonly #held = new Map<string, number>();

  constructor({ seed, log }: SeedOptions, shape: Omit<SitesOptions, 'seed' | 'log'>, isThorough: boolean) {
    this.sites = new TwoSites({ seed, log, ...shape });
    this.isThorough = isThorough;
    const { random } = this.sites.world.simulation;
    this.random = random.fork('standby');
    this.clients = new SiteClients(this.sites, random.fork('clients'), shape.acceptsLinks);
    this.operator = new Operator(this.sites, random.fork('operator'), (what) => this.count(what));
    this.sites.check = () => this.#check();
  }

  count(what: string): void {
    this.seen[what] = (this.seen[what] ?? 0) + 1;
  }

  /** Faults that are over before the next one begins. */
  async disturb(): Promise<void> {
    const { sites, random } = this;
    for (let faults = random.below(this.isThorough ? 3 : 1.25); faults > 0; faults--) {
      await sites.pass(random.between(100, 700));
      const victim = random.pick([...sites.all]);
      if (random.chance(0.3)) sites.cutLine();
      else sites.kill(victim, random.chance(0.5));
      await sites.pass(random.between(100, this.isThorough ? 2500 : 800));
      sites.world.wires.healAll();
      sites.start(victim);
    }
    await sites.pass(random.between(0, this.isThorough ? 1500 : 300));
  }

  /**
   * The last moments of the active site: it serves, but one of the site's nodes may be down or cut off from the others.
   */
  async decline(): Promise<void> {
    const { sites, random } = this;
    await this.clients.act();
    if (sites.active.length > 2 && random.chance(0.75)) {
      const master = sites.active.find(({ node }) => node === sites.master);
      const victim = master !== undefined && random.chance(0.5) ? master : random.pick([...sites.active]);
      if (random.chance(0.4)) sites.kill(victim, random.chance(0.5));
      else {
        if (victim === master && random.chance(0.7)) await this.#flood(master);
        for (const { id } of sites.all) if (id !== victim.id) sites.world.wires.cut(victim.id, id);
      }
    }
    await sites.pass(random.between(200, 1600));
  }

  /** Empties the queue of `#flood`, whose messages the ledger does not know. */
  drainFlood(): void {
    if (this.seen[floods] === undefined) return;
    new SimClient('flood', this.sites.world.host('clients').start(), this.sites.addresses, {
      connected: (client) => client.send('SUBSCRIBE', Object.entries({ id: '0', destination: floodQueue })),
      frame() {},
      disconnected() {},
    });
  }

  /** Sends a burst without receipts. If the master is cut off next, it has the longest log, but an outdated term. */
  async #flood({ id }: SiteNode): Promise<void> {
    const { sites } = this;
    let isOpen = false;
    const client = new SimClient('flood', sites.world.host('clients').start(), [{ host: id, port: 61613 }], {
      connected: () => void (isOpen = true),
      frame() {},
      disconnected: () => client.stop(),
    });
    for (let tries = 0; tries < 50 && !isOpen; tries++) await sites.pass(10);
    if (!isOpen) return client.stop();
    this.count(floods);
    for (let i = 0; i < 300; i++) client.send('SEND', [['destination', floodQueue]], 'x');
  }

  /**
   * Begins a new era: the clients have lost the active site. Returns a function that tells whether any of the given
   * disks has a fact. It judges by what the masters knew about their members.
   */
  endEra(): (fact: Fact, disks: readonly SiteNode[]) => boolean {
    const { active } = this.sites;
    this.#check();
    const held = new Map(this.#held);
    // A witness discards the beginning of its log.
    const firstOf = ({ witness, node }: SiteNode): number =>
      witness ? (node?.log.raft?.snapshotIndex ?? Infinity) : 0;
    const firsts = new Map(active.map((one) => [one, firstOf(one)]));
    this.clients.ledger.era++;
    return ({ low, high }, disks) =>
      2 * disks.length > active.length ||
      disks.some((one) => high <= (held.get(one.id) ?? 0) && low >= firsts.get(one)!);
  }

  /** Replaces some of the disks of these stopped nodes by empty ones. Returns the others. */
  loseDisks(nodes: readonly SiteNode[]): readonly SiteNode[] {
    const chance = this.random.pick([0, 0.45]);
    return nodes.filter(({ host }) => {
      if (!this.random.chance(chance)) return true;
      host.replaceDisk();
      this.count('disks lost');
      this.clients.ledger.knowsAllAcknowledgements = false;
      return false;
    });
  }

  #check(): void {
    const { ledger, commitIndex } = this.clients;
    if (ledger.violation !== null) throw ledger.violation;
    const serving = this.returned.find(({ node }) => node?.readiness().ready === true);
    if (serving !== undefined) throw new InvariantViolation('a replaced node serves nobody', serving.id);
    const { active, standby } = this.sites;
    const leader = active.find(({ node }) => node?.log.raft?.role === 'leader')?.node?.log.status;
    for (const { id, part, matchIndex } of leader?.members ?? []) {
      const matched = matchIndex ?? 0;
      this.#held.set(id, Math.max(this.#held.get(id) ?? 0, Math.min(matched, commitIndex, leader!.raft!.commitIndex)));
      const isAhead = part === 'standby' && matched > leader!.raft!.commitIndex;
      // Two cases are not violations: a standby member that was a voter may have got uncommitted entries in that role,
      // and a new leader learns late what is committed.
      if (isAhead && leader!.leading && leader!.raft!.configurationCommitted && standby.some((one) => one.id === id))
        throw new InvariantViolation('standby members get only committed entries', id);
    }
  }
}
