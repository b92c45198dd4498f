import { SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { violationOf } from '../run-seed.ts';
import type { SeedOptions, SeedReport } from '../run-seed.ts';
import { TeamBuilder } from './team-builder.ts';
import { TeamRun } from './team-run.ts';
import { describeTeam, nameRoute, routesOf } from './team.ts';
import type { Route, Team } from './team.ts';
import { periodMs, faultKinds } from './faults.ts';
import type { Fault, FaultKind } from './faults.ts';

const periods = 2;
/**
 * After the fault, the neighbours' messages must arrive within this time. It allows for the longest back-off of a job.
 */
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
  readonly #fault: Fault;

  constructor(team: Team, fault: Fault) {
    this.#routes = routesOf(team);
    this.#fault = fault;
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

  async playFaulty(run: TeamRun, calm: Paces): Promise<void> {
    await run.start();
    const endFault = this.#fault.begin(run);
    for (let period = 1; period <= periods; period++) {
      const repliedBefore = this.#routes.map((route) => run.countReplied(route));
      const faulty = await measurePeriod(run, this.#routes);
      const replied = this.#routes.map((route, i) => run.countReplied(route) - repliedBefore[i]!);
      await this.#checkPaces(run, period, calm, faulty, replied);
    }
    run.stopSending();
    endFault();
    await this.#checkArrivals(run);
  }

  async #checkPaces(run: TeamRun, period: number, calm: Paces, faulty: Paces, replied: Paces): Promise<void> {
    const fault = this.#fault;
    // Each neighbour must keep half of its calm pace. If it competes with the faulty route, that amount shrinks by
    // the same factor as the faulty route's own pace.
    const share = Math.min(1, faulty[0]! / calm[0]!);
    for (const [i, route] of this.#routes.entries()) {
      const due = Math.floor((calm[i]! * (fault.competes?.(route) === true ? share : 1)) / 2);
      if (fault.isOwn(route) || faulty[i]! >= due) continue;
      const keepsReplying = replied[i]! >= due;
      if (keepsReplying && this.#repliesWaitInOrder(run, route)) continue;
      const finding = `${nameRoute(route)} handled ${faulty[i]} messages in period ${period}, ${calm[i]} when calm, and ${due} were due`;
      await this.#excuse(run, route, keepsReplying, finding);
    }
  }

  /**
   * Whether the route's replies share a forward queue with the first route, and none has lost its place there.
   *
   * The arrivals of such replies say little about one period. A line that carries a quarter of the queue's messages
   * delivers in 15 s what has entered the queue in 4 s. If the requests have paused for these 4 s, no reply arrives,
   * although the replies get their full share. The pace of the workers counts instead.
   */
  #repliesWaitInOrder(run: TeamRun, route: Route): boolean {
    const first = this.#routes[0]!;
    const sharesQueue =
      route.flow.wantsReplies &&
      first.flow.destination.startsWith('/topic/') &&
      route.receiver.programs.every(({ broker }) => broker === first.flow.sender.broker) &&
      first.receiver.programs.every(({ broker }) => broker === route.flow.sender.broker);
    return sharesQueue && this.#fault.competes?.(route) === true && !run.hasOvertakenReply(route);
  }

  async #excuse(run: TeamRun, route: Route, keepsReplying: boolean, finding: string): Promise<void> {
    const exception = this.#fault.exceptions?.find(({ appliesTo }) => appliesTo(route, keepsReplying));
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
    const fault = this.#fault;
    const neighbours = this.#routes.filter((route) => !fault.isOwn(route) && fault.mayLose?.(route) !== true);
    const findIncomplete = (): Route | undefined => neighbours.find((route) => run.findMissing(route).length > 0);
    for (let waitedMs = 0; waitedMs < catchUpMs && findIncomplete() !== undefined; waitedMs += 500) await run.pass(500);
    const route = findIncomplete();
    if (route === undefined) return;
    const detail = `${nameRoute(route)} lacks the messages ${run.findMissing(route).join(', ')}`;
    throw new InvariantViolation("a neighbour's confirmed messages arrive after the fault", detail);
  }
}

function drawTeam(seed: number): { readonly kind: FaultKind; readonly fault: Fault; readonly team: Team } {
  const kind = faultKinds[seed % faultKinds.length]!;
  const builder = new TeamBuilder(new SimRandom(`team ${seed}`), kind.needs ?? null);
  const fault = kind.draw(builder);
  return { kind, fault, team: builder.finish() };
}

/** Whether the seed's team has linked brokers. It runs nothing. */
export function hasLinks(seed: number): boolean {
  return drawTeam(seed).team.brokers.length > 1;
}

/** Draws a team with one fault, runs it calm and faulty, and checks that the fault does not slow its neighbours. */
export async function runPair({ seed, log }: SeedOptions): Promise<SeedReport> {
  const { kind, fault, team } = drawTeam(seed);
  const comparison = new Comparison(team, fault);
  const calm = new TeamRun(team, { seed });
  const faulty = new TeamRun(team, { seed, ...(log !== undefined && { log }) });
  let violation: SeedReport['violation'] = null;
  try {
    await comparison.playFaulty(faulty, await comparison.playCalm(calm));
  } catch (error) {
    const { invariant, detail } = violationOf(error)!;
    const lines = [
      detail.replace(`${invariant}: `, ''),
      `fault: ${kind.name} ${JSON.stringify(fault.details ?? {})}`,
      ...describeTeam(team),
    ];
    violation = { invariant, detail: lines.join('\n  ') };
  }
  const [first, second] = [calm.world.simulation, faulty.world.simulation];
  return {
    seed,
    nodes: team.hubNodes + team.brokers.length - 1,
    violation,
    trace: second.traceHash,
    simulatedMs: Math.round(first.nowMs + second.nowMs),
    events: first.eventCount + second.eventCount,
    receipts: faulty.receipts,
    deliveries: routesOf(team).reduce((sum, route) => sum + faulty.countDone(route), 0),
    faults: { [kind.name]: 1 },
    seen: comparison.excused,
  };
}
