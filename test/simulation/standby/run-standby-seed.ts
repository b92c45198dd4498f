import { SimRandom } from '@lockstep/testkit';

import { violationOf } from '../run-seed.ts';
import type { SeedOptions, SeedReport } from '../run-seed.ts';
import { recoverOneNode, restoreBackup } from './last-resorts.ts';
import { damageLastDisk, restoreFileCopy } from './disk-faults.ts';
import { giveUpTakeover, interruptCatchingUp, returnWithoutDisks } from './site-faults.ts';
import { StandbyRun } from './standby-run.ts';
import { loseSite, switchPlanned } from './takeovers.ts';
import type { SitesOptions } from './two-sites.ts';
import { Failback } from './failback.ts';

/** What happens to the broker in a run, and what its operator does about it. */
interface Scenario {
  /** Its share of the seeds. */
  readonly weight: number;
  /** The numbers of machines at the two sites, of which a seed selects one pair. */
  readonly sizes: readonly SitesOptions['sizes'][];
  readonly isThorough?: boolean;
  /** Half of its seeds have a linked broker. */
  readonly mayLink?: boolean;
  /** The scenario sends its own messages, and the ordinary clients begin after the scenario. */
  readonly hasOwnClients?: boolean;
  /** The sizes of the log's files and appends, of which a seed selects one set. */
  readonly logSizes?: readonly NonNullable<SitesOptions['logSizes']>[];
  /** Begins when the clients run, and ends with a site that serves. */
  readonly play: (run: StandbyRun) => Promise<void>;
}

const smallLog = { segmentBytes: 4096, snapshotBytes: 4096 };
const largeLog = { segmentBytes: 1 << 20, snapshotBytes: 1 << 20 };

const scenarios: Readonly<Record<string, Scenario>> = {
  recover: { mayLink: true, weight: 6, sizes: [[3, 0]], play: recoverOneNode },
  restore: { weight: 4, sizes: [[1, 0]], play: restoreBackup },
  'a takeover that is given up': {
    weight: 4,
    sizes: [
      [1, 1],
      [1, 2],
      [1, 2],
      [3, 1],
    ],
    play: giveUpTakeover,
  },
  'a takeover while a standby member catches up': {
    weight: 4,
    sizes: [[1, 1]],
    logSizes: [smallLog],
    play: (run) => interruptCatchingUp(run).then(() => changeSites(run, 1, true)),
  },
  'a site returns without disks': {
    weight: 2,
    sizes: [
      [1, 1],
      [1, 1],
      [3, 1],
    ],
    play: async (run) => {
      const lost = run.sites.active;
      await changeSites(run, 1);
      await returnWithoutDisks(run, lost);
    },
  },
  'the last disk is damaged': {
    weight: 8,
    sizes: [
      [1, 0],
      [1, 1],
    ],
    hasOwnClients: true,
    logSizes: [smallLog, largeLog],
    play: damageLastDisk,
  },
  'a running node is copied': {
    weight: 3,
    sizes: [[1, 0]],
    hasOwnClients: true,
    logSizes: [smallLog, largeLog, largeLog],
    play: restoreFileCopy,
  },
  takeover: {
    mayLink: true,
    weight: 24,
    sizes: [
      [3, 1],
      [3, 1],
      [3, 1],
      [1, 1],
    ],
    play: (run) => changeSites(run, 1),
  },
  'two takeovers': {
    mayLink: true,
    weight: 5,
    sizes: [
      [1, 1],
      [1, 1],
      [3, 1],
    ],
    play: (run) => changeSites(run, 2),
  },
  'two changes of site under faults': {
    mayLink: true,
    weight: 1,
    sizes: [
      [3, 3],
      [3, 1],
      [1, 1],
      [3, 2],
      [1, 3],
    ],
    isThorough: true,
    play: (run) => changeSites(run, 2),
  },
};

async function changeSites(run: StandbyRun, rounds: number, isAtOnce = false): Promise<void> {
  const { sites, random, isThorough } = run;
  const failback = new Failback(run);
  // A witness alone cannot take over.
  for (let round = 1; round <= rounds && sites.standby.some(({ witness }) => !witness); round++) {
    if (!isAtOnce) await run.disturb();
    // A planned switch makes all standby members voters, of which the witnesses must be fewer than half.
    const maySwitch = 2 * sites.standby.filter(({ witness }) => witness).length < sites.standby.length;
    if (isThorough && random.chance(0.3) && maySwitch) await switchPlanned(run);
    else await loseSite(run, failback, round === rounds && !isThorough);
    // Otherwise the files wait until the next disaster is over.
    if (round < rounds && random.chance(0.6)) await failback.bringBack();
  }
  await failback.bringBack();
}

async function play(run: StandbyRun, scenario: Scenario): Promise<void> {
  const { sites, clients } = run;
  await sites.open();
  if (scenario.hasOwnClients !== true) await clients.start();
  await scenario.play(run);
  if (scenario.hasOwnClients === true) await clients.start();
  clients.isSending = true;
  const { counts } = clients.ledger;
  const { receipts } = counts;
  // Most runs end without further messages. A topic then has no newer value, and must have the value that was brought
  // back.
  if (run.random.chance(0.3)) await sites.until('receipts at the end', () => counts.receipts > receipts + 5);
  run.drainFlood();
  await clients.finish();
  sites.check();
  const holders = sites.all.filter(({ witness }) => !witness);
  // On the slowest line, the standby members are minutes behind.
  const positions = (): number => new Set(holders.map(({ node }) => node?.applied)).size;
  await sites.until('equal positions', () => positions() === 1, 600_000);
  await sites.until('equal states', () => new Set(holders.map(({ node }) => node?.digest().digest)).size === 1);
}

/** Runs a logical broker through a disaster and back, and checks the law of recovery. `name` selects the scenario. */
export async function runStandbySeed(options: SeedOptions, name?: string): Promise<SeedReport> {
  const random = new SimRandom(`story ${options.seed}`);
  const drawn = random.pick(Object.entries(scenarios).flatMap(([key, { weight }]) => Array<string>(weight).fill(key)));
  const scenario = scenarios[name ?? drawn]!;
  const { isThorough = false } = scenario;
  const shape = {
    sizes: random.pick(scenario.sizes),
    hasWitnesses: random.chance(0.45),
    latencyMs: random.pick(isThorough ? [1, 50, 100] : [1, 20]),
    acceptsLinks: scenario.mayLink === true && random.chance(0.5),
    ...(!isThorough && { logSizes: { inflightAppendsMax: 64, scrubPauseMs: 600_000 } }),
  };
  if (scenario.logSizes !== undefined) Object.assign(shape.logSizes!, random.pick(scenario.logSizes));
  const run = new StandbyRun(options, shape, isThorough);
  run.count(`scenario: ${name ?? drawn}`);
  if (shape.acceptsLinks) run.count('linked brokers');
  const violation = await play(run, scenario).then(() => null, violationOf);
  const { traceHash: trace, nowMs, eventCount: events } = run.sites.world.simulation;
  const { receipts, deliveries, repeats, saved, lost } = run.clients.ledger.counts;
  const undone = { 'receipts that only old disks had': saved, 'receipts that no disk had': lost };
  return {
    seed: options.seed,
    nodes: shape.sizes[0] + shape.sizes[1],
    violation,
    trace,
    simulatedMs: Math.round(nowMs),
    events,
    receipts,
    deliveries,
    faults: {},
    seen: { ...run.seen, 'repeated deliveries': repeats, ...undone },
  };
}
