import { AbandonedTakeoverError } from '@lockstep/raft-log';
import type { TakeoverPlan } from '@lockstep/raft-log';

import { InvariantViolation } from '../invariants.ts';
import type { StandbyRun } from './standby-run.ts';
import { roleOf } from './two-sites.ts';
import type { SiteNode, TwoSites } from './two-sites.ts';

export function alarmsOf({ node }: SiteNode): readonly string[] {
  return node?.services.alarms.local.map(({ code }) => code) ?? [];
}

/** Calls `act` after `count` operations of the node's disk. */
function afterOperations({ world }: TwoSites, { host }: SiteNode, count: number, act: () => void): () => void {
  const { device } = host;
  let left = count;
  device.onOperation = () => {
    if (left-- === 0) world.simulation.schedule(0, 'fault', null, act);
  };
  return () => void (device.onOperation = null);
}

/** Checks another rule at each step of `work`. */
async function whileChecking(sites: TwoSites, rule: () => void, work: () => Promise<void>): Promise<void> {
  const { check } = sites;
  sites.check = () => {
    check();
    rule();
  };
  await work();
  sites.check = check;
}

/** Compares the result of a takeover with the accounts of the new master. Call it when the new master serves. */
export function checkLacking({ sites, clients, seen }: StandbyRun, { lacking }: TakeoverPlan): void {
  const { broker, log } = sites.master!;
  // The accounts also have the losses of earlier takeovers.
  if (log.status.site!.takeover!.number > 1) return;
  const lost = [...broker.replica.state.accounts.all.values()].reduce((sum, { left }) => sum + left.lost, 0);
  // `lacking` and `lost` can differ: the accounts count a lost message once in each of its queues, and a lost schedule
  // in none.
  if (lacking === null || (lacking > lost && !clients.hasJobs) || (lacking === 0 && lost > 0))
    throw new InvariantViolation('a takeover says how many messages it lacks', `${lacking} instead of ${lost}`);
  if (lost > 0) seen['takeovers that lack records'] = 1;
}

/** The standby members fall behind, and the line breaks at some moment of their catching up. */
export async function interruptCatchingUp({ sites, random }: StandbyRun): Promise<void> {
  const member = random.pick([...sites.standby]);
  sites.kill(member);
  await sites.pass(random.between(1500, 3000));
  sites.start(member);
  await sites.until('the restart', () => member.node !== null);
  let isCut = false;
  const disarm = afterOperations(sites, member, random.below(70), () => {
    isCut = true;
    sites.cutLine();
  });
  await sites.until('the fault', () => isCut);
  disarm();
  if (random.chance(0.7)) return;
  sites.kill(member, random.chance(0.5));
  sites.start(member);
}

/** Some or all nodes of the replaced site start with empty disks and their usual configuration, before they are added. */
export async function returnWithoutDisks(run: StandbyRun, lost: readonly SiteNode[]): Promise<void> {
  const { sites, random } = run;
  const chance = random.pick([1, 1, 0.5]);
  await sites.until('a master', () => sites.master !== null);
  // Without `members rejoin`, a node that still has its disk stays in the replaced cluster until it is added.
  const allowed = [null, ...sites.master!.log.status.site!.formers!.map(({ clusterId }) => clusterId)];
  const rule = (): void => {
    const founder = lost.find(({ node }) => !allowed.includes(node?.logStatus().clusterId ?? null));
    if (founder !== undefined) throw new InvariantViolation('a replaced site founds no broker', founder.id);
  };
  await whileChecking(sites, rule, async () => {
    for (const one of lost) {
      if (random.chance(chance)) one.host.replaceDisk();
      await sites.pass(random.between(0, 300));
      sites.start(one);
    }
    await sites.pass(1600);
  });
  sites.standby = lost;
  await sites.addStandby();
}

/**
 * A standby member dies at some step of a takeover. The operator starts the first site again, and perhaps removes the
 * member that was to lead the takeover. The dead member starts at some later time. No client reaches the standby site.
 */
export async function giveUpTakeover(run: StandbyRun): Promise<void> {
  const { sites, random, clients } = run;
  const { active, standby } = sites;
  sites.isExpected = (error) => error instanceof AbandonedTakeoverError;
  for (const { id } of standby) sites.world.wires.cut(id, 'clients');
  await sites.pass(random.between(100, 400));
  clients.isSending = false;
  for (const one of active) sites.kill(one);
  const { leader, victim, mayHaveEffect } = await interruptTakeover(run);
  // If a member's takeover has taken effect, the operator can keep the first site only by removing that member.
  const isRemoved = mayHaveEffect || random.chance(0.5);
  if (mayHaveEffect) sites.cutLine();
  const rule = (): void => {
    const replaced = active.find((one) => roleOf(one) === 'replaced');
    if (replaced !== undefined) throw new InvariantViolation('a site that goes on is not replaced', replaced.id);
  };
  await whileChecking(sites, rule, async () => {
    for (const one of active) sites.start(one);
    await sites.until('the first site to serve', () => sites.master !== null);
    const agreed = standby.filter((one) => (one.node?.logStatus().site?.awaited.length ?? 0) > 0);
    if (!mayHaveEffect && agreed.length > 0 && random.chance(0.3))
      await sites.until('their alarms', () => agreed.every((one) => alarmsOf(one).includes('takeover-unfinished')));
    if (isRemoved) await remove(sites, leader);
    const isFirstSiteDown = isRemoved && random.chance(0.4);
    if (isFirstSiteDown) for (const one of active) sites.kill(one);
    sites.start(victim);
    await sites.until('the start or its refusal', () => victim.node !== null || sites.exits.has(victim));
    if (sites.exits.has(victim)) run.count('takeovers that a start has abandoned');
    else if (!mayHaveEffect && !isFirstSiteDown && victim.node!.status().takeover !== undefined)
      throw new InvariantViolation('no takeover is finished beside a serving site', victim.id);
    for (const one of active) sites.start(one);
    for (const { id } of active) for (const other of standby) sites.world.wires.heal(id, other.id);
    await sites.pass(1000);
    if (leader.node?.status().takeover === undefined) return;
    await sites.until('the alarm about two brokers', () =>
      active.some((one) => alarmsOf(one).includes('two-takeovers')),
    );
    run.count('takeovers by a removed member');
  });
  for (const one of standby) sites.kill(one);
  sites.standby = [];
}

/** `mayHaveEffect`: the leader runs, has led, or has told another member. */
async function interruptTakeover({ sites, random }: StandbyRun): Promise<{
  readonly leader: SiteNode;
  readonly victim: SiteNode;
  readonly mayHaveEffect: boolean;
}> {
  const { standby } = sites;
  const asked = random.pick([...standby]);
  const request = { planned: false, confirmed: false, without: [] };
  let preview = await sites.settle('the preview', asked.node!.takeOver(request));
  while (!preview?.done) {
    await sites.pass(300);
    preview = await sites.settle('the preview', asked.node!.takeOver(request));
  }
  const leaderId = preview.leader;
  const leader = standby.find(({ id }) => id === leaderId)!;
  const victim = random.chance(0.8) ? leader : random.pick([...standby]);
  let hasLed = false;
  const kill = (): void => {
    hasLed ||= (leader.node?.log.raft?.lastIndex ?? 0) > 1e9;
    sites.kill(victim, random.chance(0.5));
  };
  const disarm = afterOperations(sites, victim, random.below(260), kill);
  await sites.settle('the takeover', asked.node!.takeOver({ ...request, confirmed: true }), () => victim.node === null);
  disarm();
  kill();
  // Cancels a kill that is still scheduled.
  await sites.pass(30);
  return { leader, victim, mayHaveEffect: hasLed || victim !== leader };
}

async function remove(sites: TwoSites, { id }: SiteNode): Promise<void> {
  while (sites.active.some(({ node }) => node?.log.isMember(id) !== false)) {
    await sites.until('a master', () => sites.master !== null);
    await sites.settle('the removal', sites.master!.changeMembers({ type: 'remove', id }));
    await sites.pass(200);
  }
}
