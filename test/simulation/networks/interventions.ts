import { examineSurvey, findRepairObstacle, lossText, repairDisk } from '@lockstep/cli/offline';
import type { OfflineData } from '@lockstep/cli/offline';
import { silentLogger } from '@lockstep/kernel';
import { createRecoveryMachine } from '@lockstep/node';
import { surveyData, takeOver } from '@lockstep/raft-log/offline';
import type { Survey } from '@lockstep/raft-log/offline';
import type { SimDevice, SimProcess, SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import type { NetworkFault, NetworkStage } from './network-fault.ts';
import type { Intervention } from './network-scenario.ts';
import type { SimBroker } from './sim-broker.ts';
import { addedSince, movedSince, StoredMessages } from './stored-messages.ts';

/** What operators do to a network, with the code of the commands. The brokers' present data is their first backup. */
export function interventions({ brokers }: NetworkStage): Readonly<Record<Intervention, NetworkFault>> {
  const backups = new Map(brokers.map((broker) => [broker, backUp(broker)]));
  return {
    release,
    repair,
    restore: (stage) => {
      for (const broker of brokers)
        if (!broker.isOffline && stage.random.chance(0.3)) backups.set(broker, backUp(broker));
      const broker = takeOffline(stage);
      if (broker === null) return null;
      const host = stop(broker, stage.random);
      const excused = excuseRestore(stage, broker.id, backups.get(broker)!, host.device);
      host.replaceDisk(backups.get(broker)!.crashClone(1));
      runCommand(broker, (process) => Promise.all([excused, recover(process)]));
      return () => {};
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
  // A link without a series may have been released already. A second release would declare that it never returns.
  if (series === undefined) return null;
  watch.release(series.id, series.settled);
  return master.services.nodeLinks.release(name) ? () => {} : null;
}

/** Every second time, the broker's last transfers do not arrive, and the damaged entry is about a link. */
function repair(stage: NetworkStage): (() => void) | null {
  const { world, brokers, random } = stage;
  const broker = takeOffline(stage);
  if (broker === null) return null;
  const isInTransfer = random.chance(0.5);
  const { name } = broker.cluster.nodes[0]!;
  const others = isInTransfer ? brokers.filter((one) => one !== broker).flatMap(({ cluster }) => cluster.nodes) : [];
  for (const other of others) world.wires.cut(name, other.name);
  world.simulation.schedule(isInTransfer ? random.between(50, 300) : 0, 'repair', null, () => {
    stop(broker, random);
    for (const other of others) {
      world.wires.breakConnections(name, other.name);
      world.wires.heal(name, other.name);
    }
    runCommand(broker, (process) => damageAndRepair(stage, broker.id, process, isInTransfer));
  });
  return () => {};
}

/** Selects a broker that has one node. It gets no other faults until `runCommand` has started it again. */
function takeOffline({ brokers, random }: NetworkStage): SimBroker | null {
  const candidates = brokers.filter(
    ({ cluster, faults, master, isOffline }) =>
      cluster.nodes.length === 1 && faults === 0 && master !== null && !isOffline,
  );
  return candidates.length === 0 ? null : Object.assign(random.pick(candidates), { isOffline: true });
}

function stop({ cluster }: SimBroker, random: SimRandom): SimProcess['host'] {
  const node = cluster.nodes[0]!;
  if (random.chance(0.5)) cluster.kill(node);
  else cluster.crash(node, false);
  return node.host;
}

/** Runs a command on the machine of a stopped broker, and then starts the broker. */
function runCommand(broker: SimBroker, command: (process: SimProcess) => Promise<unknown>): void {
  const { cluster } = broker;
  const { host } = cluster.nodes[0]!;
  const process = host.start();
  command(process).then(
    () => {
      host.kill(process);
      broker.isOffline = false;
      broker.startRewritten();
    },
    (error: Error) => (cluster.failure ??= error),
  );
}

/** `lockstep recover` on a copy of the data directory. */
async function recover({ disk, clock, random }: SimProcess): Promise<void> {
  await takeOver({ disk, clock, random, log: silentLogger }, createRecoveryMachine(clock));
}

/** Excuses the messages of which a broker forgets something when it returns to a backup. */
async function excuseRestore(
  stage: NetworkStage,
  broker: string,
  backup: SimDevice,
  present: SimDevice,
): Promise<void> {
  const { history, watch, onRestore } = stage;
  onRestore();
  // The broker forgets that it has received these messages, and their senders do not know it yet, so they come again.
  history.excuse('copied', [...history.unconfirmedAt(broker), ...watch.unsettledAt(broker)]);
  const old = await (await StoredMessages.read(backup)).holdingsAt();
  const now = await (await StoredMessages.read(present)).holdingsAt();
  history.excuse('destroyed', addedSince(old, now));
  history.excuse('returned', new Set(old.places.values()));
  for (const [queue, { left }] of now.replica.state.accounts.all) {
    const forgotten = left.acknowledged - (old.replica.state.accounts.all.get(queue)?.left.acknowledged ?? 0);
    history.forgottenAcks.set(queue, (history.forgottenAcks.get(queue) ?? 0) + forgotten);
  }
}

export async function survey({ disk, host }: SimProcess): Promise<OfflineData> {
  const found = await surveyData(disk, () => {});
  return examineSurvey(host.name, { disk, survey: found }, true);
}

/** Selects the row of a record: one of the preferred entries, or mostly a recent one, which messages in transfer depend on. */
function drawRow({ log, records }: Survey, preferred: readonly number[], random: SimRandom): number {
  if (preferred.length > 0) return log.row(random.pick(preferred))!;
  const recent = log.row(Math.max(log.firstIndex, log.lastIndex - random.below(random.pick([10, 40]))));
  return recent !== null && random.chance(0.8) ? recent : random.below(records.count);
}

/**
 * Examines the entry that is about to be damaged. The returned function excuses the messages that depend on that entry,
 * and returns those that may be lost. Both follow from the intact log alone, so a mistake of the repair cannot excuse
 * itself.
 */
async function examineEntry(stage: NetworkStage, stored: StoredMessages, position: number): Promise<() => Set<string>> {
  const { history, onLostSubscription } = stage;
  const [own, around] = [await stored.idAt(position), await stored.around(position)];
  return () => {
    const destroyed = new Set([...(own === null ? [] : [own]), ...(around === null ? [] : addedSince(...around))]);
    history.excuse('destroyed', destroyed);
    if (around === null) return destroyed;
    const [before, after] = around;
    history.excuse('returned', movedSince(before, after));
    for (const queue of after.replica.boundQueues())
      if (!before.replica.boundQueues().includes(queue)) onLostSubscription(queue);
    if (after.replica.state.accounts.isEnabled && !before.replica.state.accounts.isEnabled)
      history.hasLostCounts = true;
    return destroyed;
  };
}

/** Flips a bit, and runs `lockstep repair --yes`. */
async function damageAndRepair(
  stage: NetworkStage,
  broker: string,
  process: SimProcess,
  isInTransfer: boolean,
): Promise<void> {
  const { random, history, events, log } = stage;
  const { device, name } = process.host;
  const stored = await StoredMessages.read(device);
  const { records, paths } = stored.survey;
  if (records.count === 0) return;
  const row = drawRow(stored.survey, isInTransfer ? (await stored.linkEntries()).slice(-30) : [], random);
  const excuse = await examineEntry(stage, stored, records.index(row));
  device.rot(paths[records.file(row)]!, records.offset(row) + random.below(records.length(row)), 1 << random.below(8));
  const data = await survey(process);
  const damages = data.damages.filter(({ kind }) => kind !== 'torn');
  const obstacle = findRepairObstacle(data);
  if (obstacle !== null) throw new InvariantViolation('a damaged record can be repaired', obstacle);
  const report = lossText(data, damages);
  log?.(name, `repair of entry ${records.index(row)}: ${JSON.stringify(data.damages)}: ${report}`);
  if (damages.length === 0) return;
  if (data.state.broker.replica.linkRecovery.isUnfinished) events.count('repairs that affect links');
  // The report excuses nothing. `checkRepairReports` compares it with the losses.
  const counts = Array.from(report.matchAll(/(\d+) (?:more )?message/g), ([, count]) => Number(count));
  const reportedMax = /at least|an unknown number/.test(report)
    ? Infinity
    : counts.reduce((sum, count) => sum + count, 0);
  events.count(`repairs that report ${reportedMax === 0 ? 'no' : 'a'} loss`);
  // The log also ends with a torn write. After other damage, the repair can't tell that this write was never confirmed,
  // so it counts the write's transactions as lost.
  if (stored.survey.damages.some(({ kind }) => kind === 'torn')) history.torn.push(...history.unconfirmedAt(broker));
  history.repairs.push({ destroyed: excuse(), reportedMax });
  await repairDisk(process.disk, data, async () => {}, process);
  const [left] = (await survey(process)).damages.filter(({ kind }) => kind !== 'torn');
  if (left !== undefined) throw new InvariantViolation('a damaged record can be repaired', left.detail);
}
