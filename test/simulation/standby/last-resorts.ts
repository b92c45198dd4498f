/** Scenarios in which no standby site helps: the operator recovers a single node, or restores a backup. */
import { importIntoRunning, recoverDisk } from '@lockstep/cli/offline';

import { InvariantViolation } from '../invariants.ts';
import { dataDirectory } from './operator.ts';
import type { StandbyRun } from './standby-run.ts';
import { Failback } from './failback.ts';

/** A majority seems lost, so one node is recovered. The disks of the others may turn up later. */
export async function recoverOneNode(run: StandbyRun): Promise<void> {
  const { sites, clients, operator, random } = run;
  await run.disturb();
  await run.decline();
  const isOnDisk = run.endEra();
  const survivor = random.pick(sites.active.filter(({ witness }) => !witness));
  const lost = sites.active.filter((one) => one !== survivor);
  for (const one of sites.active) sites.kill(one, random.chance(0.5));
  for (const { id } of sites.active) sites.world.wires.breakConnections(id, 'clients');
  sites.world.wires.healAll();
  sites.active = [survivor];
  const text = await operator.require('recover', survivor.host, ({ print }, { disk, clock, random: ids, network }) =>
    recoverDisk(dataDirectory, { yes: true }, { disk, clock, random: ids, network, print, keep: async () => {} }),
  );
  const lastIndex = Number(/its log ends at entry (\d+)/.exec(text)![1]);
  sites.start(survivor);
  await sites.until('the recovered node to serve', () => sites.master !== null);
  const disks = run.loseDisks(lost);
  clients.ledger.survive({ isKept: (fact) => isOnDisk(fact, [survivor]), isSaved: (fact) => isOnDisk(fact, disks) });
  await clients.act();
  await sites.pass(random.between(0, 400));
  const failback = new Failback(run);
  for (const one of disks) await failback.save(one, lastIndex + 1);
  await failback.bringBack();
}

/** All disks are lost some time after a backup, and a new broker imports it. */
export async function restoreBackup(run: StandbyRun): Promise<void> {
  const { sites, clients, random } = run;
  await sites.pass(random.between(200, 1000));
  await clients.act();
  const backedUp = clients.commitIndex;
  const backup = await sites.settle('the backup', backUp(run));
  await run.decline();
  run.endEra();
  clients.ledger.isRestored = true;
  sites.world.wires.healAll();
  for (const one of sites.active) {
    sites.kill(one);
    one.host.replaceDisk();
    sites.world.wires.breakConnections(one.id, 'clients');
    sites.world.wires.cut(one.id, 'clients');
  }
  for (const one of sites.active) sites.start(one);
  await sites.until('a new broker', () => (sites.master?.log.level ?? 0) >= 6);
  clients.ledger.survive({ isKept: ({ high }) => high <= backedUp, isSaved: () => false });
  await importOnce(run, await run.operator.keep('backup.jsonl', backup!));
  sites.world.wires.healAll();
}

async function backUp({ sites }: StandbyRun): Promise<string> {
  let text = '';
  for await (const block of (await sites.master!.services.backups.begin())!.blocks) text += block.text;
  return text;
}

/** The manual: look at the queues before repeating an import whose outcome is not known. */
async function importOnce({ sites, operator }: StandbyRun, file: string): Promise<void> {
  for (let tries = 0; tries < 50; tries++) {
    const { error, isKilled } = await operator.attempt(operator.desk, (ports) => importIntoRunning(file, {}, ports));
    if (error === null && !isKilled) return;
    // Waiting for a killed import costs a minute.
    operator.killChance = 0;
    await sites.pass(error?.includes('a minute after') === true ? 60_000 : 500);
    await sites.until('a master', () => sites.master !== null);
    if ([...sites.master!.broker.replica.messages()].length === 0) continue;
    if (error?.includes('nothing was imported') !== true) return;
    throw new InvariantViolation('what a command prints is true', error);
  }
  throw new InvariantViolation('the advised commands work', 'the import fails again and again');
}
