import { SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { violationOf } from '../run-seed.ts';
import type { SeedOptions, SeedReport } from '../run-seed.ts';
import { TeamBuilder } from './team-builder.ts';
import { TeamRun } from './team-run.ts';
import { describeTeam, nameRoute, routesOf } from './team.ts';
import type { Route, Team } from './team.ts';
import { periodMs, troubleKinds } from './faults.ts';
import type { Trouble, TroubleKind } from './faults.ts';

const periods = 2;
/** After the trouble, the neighbours' messages must arrive within this time. It allows for the longest back-off of a job. */
const catchUpMs = 90_000;

/** The messages that each route has handled in one period, in the order of `routesOf`. */
type Paces = readonly number[];

async function measurePeriod(run: TeamRun, routes: readonly Route[]): Promise<Paces> {
  const before = routes.map((route) => run.countDone(route));
  await run.pass(periodMs);
  return routes.map((route, i) => run.countDone(route) - before[i]!);
}

/** Compares the runs of one team. */
class Comparison {
  /** How often each exception has excused a route. */
  readonly excused: Record<string, number> = {};
  readonly #routes: readonly Route[];
  readonly #trouble: Trouble;

  constructor(team: Team, trouble: Trouble) {
    this.#routes = routesOf(team);
    this.#trouble = trouble;
  }

  /** The calm run is uniform, so one period stands for all. */
  async playCalm(run: TeamRun): Promise<Paces> {
    await run.start();
    const paces = await measurePeriod(run, this.#routes);
    for (const [i, route] of this.#routes.entries()) {
      // A comparison with a route that does not work would show nothing.
      if (paces[i]! < Math.floor(periodMs / route.flow.intervalMs) - 1)
        throw new InvariantViolation('a calm team keeps up', `${nameRoute(route)} handled ${paces[i]} messages`);
    }
    return paces;
  }

  async playTroubled(run: TeamRun, calm: Paces): Promise<void> {
    await run.start();
    const endTrouble = this.#trouble.begin(run);
    for (let period = 1; period <= periods; period++)
      await this.#checkPaces(run, period, calm, await measurePeriod(run, this.#routes));
    run.stopSending();
    endTrouble();
    await this.#checkArrivals(run);
  }

  async #checkPaces(run: TeamRun, period: number, calm: Paces, troubled: Paces): Promise<void> {
    const trouble = this.#trouble;
    // Each neighbour must keep half of its calm pace. If it competes with the troubled route, that amount shrinks by
    // the same factor as the troubled route's own pace.
    const share = Math.min(1, troubled[0]! / calm[0]!);
    for (const [i, route] of this.#routes.entries()) {
      const due = Math.floor((calm[i]! * (trouble.competes?.(route) === true ? share : 1)) / 2);
      if (trouble.isOwn(route) || troubled[i]! >= due) continue;
      const finding = `${nameRoute(route)} handled ${troubled[i]} messages in period ${period}, ${calm[i]} when calm, and ${due} were due`;
      await this.#excuse(run, route, finding);
    }
  }

  async #excuse(run: TeamRun, route: Route, finding: string): Promise<void> {
    const exception = this.#trouble.exceptions?.find(({ appliesTo }) => appliesTo(route));
    const { broker = route.flow.sender.broker, subject = route.flow.destination } = exception ?? {};
    const { reasons } = await run.explain(broker, subject);
    const answer = `explain ${subject} at ${broker}: ${reasons.map(({ code, text }) => `[${code}] ${text}`).join(' ')}`;
    if (exception === undefined) throw new InvariantViolation('a neighbour keeps its pace', `${finding}; ${answer}`);
    if (!reasons.some(({ code, isNormal }) => exception.reasons.includes(code) && isNormal !== true))
      throw new InvariantViolation(
        'explain gives the reason of an exception',
        `${finding}, because ${exception.name}; ${answer}`,
      );
    this.excused[exception.name] = (this.excused[exception.name] ?? 0) + 1;
  }

  /**
   * Checks that the neighbours' messages arrive. A message that has become a dead letter, or was dropped, fails here.
   */
  async #checkArrivals(run: TeamRun): Promise<void> {
    const trouble = this.#trouble;
    const neighbours = this.#routes.filter((route) => !trouble.isOwn(route) && trouble.mayLose?.(route) !== true);
    const findIncomplete = (): Route | undefined => neighbours.find((route) => run.findMissing(route).length > 0);
    for (let waitedMs = 0; waitedMs < catchUpMs && findIncomplete() !== undefined; waitedMs += 500) await run.pass(500);
    const route = findIncomplete();
    if (route === undefined) return;
    const detail = `${nameRoute(route)} lacks the messages ${run.findMissing(route).join(', ')}`;
    throw new InvariantViolation("a neighbour's confirmed messages arrive after the trouble", detail);
  }
}

function drawTeam(seed: number): { readonly kind: TroubleKind; readonly trouble: Trouble; readonly team: Team } {
  const kind = troubleKinds[seed % troubleKinds.length]!;
  const builder = new TeamBuilder(new SimRandom(`team ${seed}`), kind.needs ?? null);
  const trouble = kind.draw(builder);
  return { kind, trouble, team: builder.finish() };
}

/** Whether the seed's team has linked brokers. It runs nothing. */
export function hasLinks(seed: number): boolean {
  return drawTeam(seed).team.brokers.length > 1;
}

/** Draws a team with one trouble, runs it calm and troubled, and checks that the trouble does not slow its neighbours. */
export async function runPair({ seed, log }: SeedOptions): Promise<SeedReport> {
  const { kind, trouble, team } = drawTeam(seed);
  const comparison = new Comparison(team, trouble);
  const calm = new TeamRun(team, { seed });
  const troubled = new TeamRun(team, { seed, ...(log !== undefined && { log }) });
  let violation: SeedReport['violation'] = null;
  try {
    await comparison.playTroubled(troubled, await comparison.playCalm(calm));
  } catch (error) {
    const { invariant, detail } = violationOf(error)!;
    const lines = [
      detail.replace(`${invariant}: `, ''),
      `trouble: ${kind.name} ${JSON.stringify(trouble.details ?? {})}`,
      ...describeTeam(team),
    ];
    violation = { invariant, detail: lines.join('\n  ') };
  }
  const [first, second] = [calm.world.simulation, troubled.world.simulation];
  return {
    seed,
    nodes: team.hubNodes + team.brokers.length - 1,
    violation,
    trace: second.traceHash,
    simulatedMs: Math.round(first.nowMs + second.nowMs),
    events: first.eventCount + second.eventCount,
    receipts: troubled.receipts,
    deliveries: routesOf(team).reduce((sum, route) => sum + troubled.countDone(route), 0),
    faults: { [kind.name]: 1 },
    seen: comparison.excused,
  };
}
