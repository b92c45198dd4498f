import { assessDamage, findObstacle, loadOfflineState, lossText, repairDisk } from '@lockstep/cli/offline';
import type { OfflineData } from '@lockstep/cli/offline';
import { silentLogger } from '@lockstep/kernel';
import { createRecoveryMachine } from '@lockstep/node';
import { surveyData, takeOver } from '@lockstep/raft-log/offline';
import type { SimDevice, SimProcess, SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import type { NetworkFault, NetworkStage } from './network-fault.ts';
import type { Intervention } from './network-scenario.ts';
import type { SimBroker } from './sim-broker.ts';

/** What operators do to a network, with the code of the commands. The brokers' present data is their first backup. */
export function interventions({ brokers }: NetworkStage): Readonly<Record<Intervention, NetworkFault>> {
  const backups = new Map(brokers.map((broker) => [broker, backUp(broker)]));
  return {
    release,
    repair: (stage) => workOffline(stage, (process) => damageAndRepair(stage, process)),
    restore: (stage) => {
      for (const broker of brokers)
        if (!broker.isOffline && stage.random.chance(0.3)) backups.set(broker, backUp(broker));
      return workOffline(
        stage,
        (process) => recover(stage, process),
        (broker) => backups.get(broker)!.crashClone(1),
      );
    },
  };
}

function backUp({ cluster }: SimBroker): SimDevice {
  const copy = cluster.nodes[0]!.host.device.crashClone(1);
  return Object.assign(copy, { delayFactor: 1, capacityBytes: Infinity });
}

/** `lockstep links release` for a link that is down. */
function release({ brokers, random, watch }: NetworkStage): (() => void) | null {
  const { master } = random.pick(brokers);
  const down = master?.services.links.details.filter(({ state }) => state !== 'open') ?? [];
  if (master === null || down.length === 0) return null;
  const { name } = down.find(({ bound }) => bound > 0) ?? random.pick(down);
  const series = master.broker.replica.state.links.bound.get(name)?.series;
  if (series !== undefined) watch.release(series.id, series.settled);
  return master.services.nodeLinks.release(name) ? () => {} : null;
}

/** Stops a broker that has one node, runs a command on its machine, and starts it again. */
function workOffline(
  { brokers, random }: NetworkStage,
  command: (process: SimProcess) => Promise<void>,
  diskOf?: (broker: SimBroker) => SimDevice,
): (() => void) | null {
  const candidates = brokers.filter(
    ({ cluster, faults, master }) => cluster.nodes.length === 1 && faults === 0 && master !== null,
  );
  if (candidates.length === 0) return null;
  const broker = random.pick(candidates);
  const { cluster } = broker;
  const node = cluster.nodes[0]!;
  if (random.chance(0.5)) cluster.kill(node);
  else cluster.crash(node, false);
  broker.isOffline = true;
  if (diskOf !== undefined) node.host.replaceDisk(diskOf(broker));
  const process = node.host.start();
  command(process).then(
    () => {
      node.host.kill(process);
      broker.isOffline = false;
      broker.startRewritten();
    },
    (error: Error) => (cluster.failure ??= error),
  );
  return () => {};
}

/** `lockstep recover` on a copy of the data directory. */
async function recover({ ledger, onRestore }: NetworkStage, { disk, clock, random }: SimProcess): Promise<void> {
  await takeOver({ disk, clock, random, log: silentLogger }, createRecoveryMachine(clock));
  ledger.restored();
  onRestore();
}

export async function survey({ disk, host }: SimProcess): Promise<OfflineData> {
  const found = await surveyData(disk, () => {});
  const state = await loadOfflineState(disk, found, () => {});
  return { directory: host.name, disk, survey: found, state, damages: await assessDamage(disk, found, state) };
}

/** Selects a byte of a record, mostly of a recent entry, which messages in transfer depend on. */
function drawByte({ survey: { log, records, paths } }: OfflineData, random: SimRandom): [path: string, offset: number] {
  const recent = log.row(Math.max(log.firstIndex, log.lastIndex - random.below(random.pick([10, 40]))));
  const row = recent !== null && random.chance(0.8) ? recent : random.below(records.count);
  return [paths[records.file(row)]!, records.offset(row) + random.below(records.length(row))];
}

/** Flips a bit, and runs `lockstep repair --yes`. The ledger learns how many messages the report admits. */
async function damageAndRepair(stage: NetworkStage, process: SimProcess): Promise<void> {
  const { random, ledger, events, log } = stage;
  const intact = await survey(process);
  if (intact.survey.records.count === 0) return;
  process.host.device.rot(...drawByte(intact, random), 1 << random.below(8));
  const data = await survey(process);
  const damages = data.damages.filter(({ kind }) => kind !== 'torn');
  const obstacle = findObstacle(data);
  if (obstacle !== null) throw new InvariantViolation('a damaged record can be repaired', obstacle);
  const report = lossText(data, damages);
  log?.(process.host.name, `repair: ${JSON.stringify(data.damages)}: ${report}`);
  if (damages.length === 0) return;
  if (data.state.broker.replica.linkRecovery.isUnfinished) events.count('repairs that affect links');
  const kept = data.state.broker.replica.boundQueues();
  for (const queue of intact.state.broker.replica.boundQueues())
    if (!kept.includes(queue)) stage.onLostSubscription(queue);
  await repairDisk(process.disk, data, async () => {}, process);
  const [left] = (await survey(process)).damages.filter(({ kind }) => kind !== 'torn');
  if (left !== undefined) throw new InvariantViolation('a damaged record can be repaired', left.detail);
  const counts = Array.from(report.matchAll(/(\d+) (?:more )?message/g), ([, count]) => Number(count));
  const lostMax = report.includes('at least') ? Infinity : counts.reduce((sum, count) => sum + count, 0);
  events.count(`repairs that report ${lostMax === 0 ? 'no' : 'a'} loss`);
  ledger.repaired(lostMax);
}
