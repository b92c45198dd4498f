import type { TakeoverPlan } from '@lockstep/raft-log';

import { InvariantViolation } from '../invariants.ts';
import type { Fact } from './ledger.ts';
import { checkLacking } from './site-faults.ts';
import type { StandbyRun } from './standby-run.ts';
import { roleOf } from './two-sites.ts';
import type { SiteNode } from './two-sites.ts';
import type { Failback } from './failback.ts';

/** The entries that a takeover skips. */
const skipped = 1_000_000_000;

/** Ends one of these nodes at some moment of what follows, often between two operations of its disk. */
function killSoon(run: StandbyRun, machines: readonly SiteNode[]): () => void {
  const { sites } = run;
  const { simulation } = sites.world;
  const victim = run.random.pick([...machines]);
  let isArmed = run.random.chance(run.isThorough ? 0.6 : 0.1);
  let operations = run.random.below(60);
  const kill = (): void => {
    if (!isArmed) return;
    isArmed = false;
    run.count('nodes killed during a takeover');
    sites.kill(victim, run.random.chance(0.5));
    simulation.schedule(run.random.between(50, 2000), 'start', null, () => sites.start(victim));
  };
  victim.host.device.onOperation = () => {
    if (operations-- === 0) simulation.schedule(0, 'kill', null, kill);
  };
  return () => void (isArmed = false);
}

/** Repeats the command, as an operator does, until the site has a master. Returns the last plan that it printed. */
async function command(
  run: StandbyRun,
  planned: boolean,
  site: readonly SiteNode[],
  without: readonly SiteNode[] = [],
): Promise<TakeoverPlan | null> {
  const { sites } = run;
  const disarm = killSoon(run, planned ? sites.all : site);
  const request = { planned, confirmed: true, without: without.map(({ id }) => id) };
  let plan: TakeoverPlan | null = null;
  let [stalledTries, lastBacklog] = [0, 0];
  for (let tries = 0; !site.some((one) => roleOf(one) === 'master'); tries++) {
    const asked = run.random.pick([...site]);
    const { node } = asked;
    const isOver = (): boolean =>
      asked.node !== node || (site.some((one) => roleOf(one) === 'master') && run.random.chance(0.01));
    const result = node && (await sites.settle('the takeover', node.takeOver(request), isOver));
    // The line may be slower than the load.
    run.clients.isSending = tries < 1;
    // A planned switch needs the whole log at both sites, so it may take as long as the difference shrinks.
    const ends = sites.all.map((one) => one.node?.log.raft?.persistedIndex ?? 0);
    const backlog = Math.max(...ends) - Math.min(...ends);
    if (!planned || backlog === 0 || backlog >= lastBacklog) stalledTries++;
    lastBacklog = backlog;
    if (result?.done === true) plan = result;
    else if (stalledTries > 40) throw new InvariantViolation('liveness', `the takeover fails: ${result?.reason}`);
    else await sites.pass(500);
  }
  disarm();
  run.clients.isSending = true;
  return plan;
}

export async function switchPlanned(run: StandbyRun): Promise<void> {
  const { sites } = run;
  await command(run, true, sites.standby);
  sites.exchangeSites();
  await sites.until('the former voters to be standby members', () =>
    sites.standby.every((one) => roleOf(one) === 'standby'),
  );
  run.count('planned switches');
}

/** The active site is stopped or cut off, and the other one takes over. `isLast`: the lost nodes need not return. */
export async function loseSite(run: StandbyRun, failback: Failback, isLast: boolean): Promise<void> {
  const { sites, clients, random } = run;
  const { wires } = sites.world;
  const isCutOff = random.chance(run.isThorough ? 0.3 : 0.1);
  if (random.chance(0.8)) sites.cutLine();
  await run.decline();
  const isOnDisk = run.endEra();
  const lost = sites.active;
  const isPowerFailure = random.chance(0.5);
  if (isCutOff) sites.cutLine();
  for (const one of lost) {
    if (!isCutOff) sites.kill(one, isPowerFailure);
    else for (const other of ['clients', 'far']) wires.cut(one.id, other);
  }
  // No member may be absent at a site with a witness, because a witness with only one other member stays a standby
  // member.
  const mayBeAbsent = sites.standby.length > 1 && !sites.standby.some(({ witness }) => witness);
  const absent = mayBeAbsent && random.chance(0.25) ? [sites.standby[1]!] : [];
  for (const one of absent) sites.kill(one);
  const site = sites.standby.filter((one) => !absent.includes(one));
  [sites.active, sites.standby] = [site, [...lost, ...absent]];
  const plan = await command(run, false, site, absent);
  if (plan !== null) checkLacking(run, plan);
  const { position } = sites.master!.status().takeover!;
  if (plan !== null && plan.position !== position)
    throw new InvariantViolation('the position is reported', `${plan.position}`);
  run.count(isCutOff ? 'takeovers from a site that is cut off' : 'takeovers from a stopped site');

  // A RECEIPT that has waited in the cut line would arrive after the takeover.
  for (const { id } of lost) wires.breakConnections(id, 'clients');
  const disks = isCutOff ? lost : run.loseDisks(lost);
  const lacksRecords =
    plan?.lacking !== 0 && sites.master!.broker.replica.state.recoveries.successions.at(-1)!.lacking.length > 0;
  const isReached = ({ high, atMs, wasUndone }: Fact): boolean =>
    high <= position || (!wasUndone && atMs < (plan?.reachedMs ?? 0));
  clients.ledger.survive({
    isKept: (fact) => isReached(fact) && !lacksRecords,
    isSaved: (fact) => isOnDisk(fact, disks),
    mayConfirmLost: lacksRecords,
  });
  await clients.act();

  const returning = [...disks, ...absent];
  const isHeard = isCutOff || random.chance(run.isThorough ? 0.8 : 0.15);
  if (isHeard || !isLast) await untilAllVote(run);
  if (isHeard) await hearOfTakeover(run, returning, isCutOff);
  wires.healAll();
  for (const one of returning) {
    sites.kill(one);
    await failback.save(one, isHeard ? null : position + 1);
  }
  run.returned = [];
  if (isLast) {
    sites.standby = [];
    return;
  }
  // A node without its disk must not start before it is a member, because it could found another broker.
  sites.standby = returning;
  await sites.addStandby();
  // The absent member is at the active site.
  for (const { id } of absent) await promote(run, id);
  sites.active = [...sites.active, ...absent].toSorted((one, other) => (one.id < other.id ? -1 : 1));
  sites.standby = disks;
}

async function untilAllVote({ sites }: StandbyRun): Promise<void> {
  const hasJoined = ({ node }: SiteNode): boolean =>
    node?.logStatus().site?.takeover !== undefined && node.log.raft!.commitIndex > skipped;
  await sites.until(
    'all voters',
    () => sites.active.every(hasJoined) && sites.master?.log.raft?.configuration.votersNext.length === 0,
  );
}

async function hearOfTakeover(run: StandbyRun, lost: readonly SiteNode[], isCutOff: boolean): Promise<void> {
  const { sites } = run;
  const { wires } = sites.world;
  if (lost.length === 0) return;
  for (const { id } of lost) for (const other of sites.all) wires.heal(id, other.id);
  if (!isCutOff) run.returned = lost;
  for (const one of lost) sites.start(one);
  await sites.until('the lost site to be replaced', () => lost.every((one) => roleOf(one) === 'replaced'));
  run.returned = lost;
  await sites.pass(300);
  // A node must remember that it was replaced, also after a restart without contact to the other site.
  const restarted = run.random.pick([...lost]);
  sites.kill(restarted, true);
  wires.isolate(restarted.id);
  sites.start(restarted);
  await sites.until('the restart', () => restarted.node !== null);
  if (roleOf(restarted) !== 'replaced') throw new InvariantViolation('a node stays replaced', restarted.id);
}

async function promote(run: StandbyRun, id: SiteNode['id']): Promise<void> {
  const { sites } = run;
  const isVoter = (): boolean =>
    sites.all.every(
      ({ node }) =>
        node?.log.raft?.configuration.voters.includes(id) === true &&
        node.log.raft.configuration.votersOutgoing.length === 0,
    );
  await sites.until('a master', () => sites.master !== null);
  await sites.settle('the promotion', sites.master!.changeMembers({ type: 'promote', id }));
  await sites.until('the vote of the promoted member', isVoter);
  run.count('takeovers without a member');
}
