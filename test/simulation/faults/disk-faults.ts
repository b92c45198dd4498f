import type { SimRandom, SimFile } from '@lockstep/testkit';

import type { SimNode } from '../sim-cluster.ts';
import { pickMember, shuffled } from './fault.ts';
import type { Faults, FaultContext } from './fault.ts';

function wipe({ cluster, budget }: FaultContext, member: SimNode): void {
  cluster.kill(member);
  cluster.wipe(member);
  budget.recordDamage(member);
}

/**
 * Two members commit while the third is isolated. Then one of the two loses its disk, the other is isolated, and the
 * third returns.
 */
function wipeBesideLaggard(stage: FaultContext, member: SimNode, behind: SimNode, ahead: SimNode): () => void {
  const { cluster, random, budget } = stage;
  const { simulation, wires } = cluster.world;
  let isOver = false;
  wires.isolate(behind.name);
  simulation.schedule(random.between(100, 400), 'fault', null, () => {
    if (isOver || !budget.allows(member)) return;
    wipe(stage, member);
    wires.healAll();
    wires.isolate(ahead.name);
    cluster.start(member);
  });
  return () => {
    isOver = true;
    wires.healAll();
    cluster.start(member);
  };
}

/** Selects a file in which bits change, usually a journal file. */
function drawFile(files: readonly SimFile[], random: SimRandom): SimFile | null {
  const nonEmpty = files.filter(({ length }) => length > 0);
  const journal = nonEmpty.filter(({ path }) => path.startsWith('journal/'));
  const drawn = random.chance(0.7) && journal.length > 0 ? journal : nonEmpty;
  return drawn.length === 0 ? null : random.pick(drawn);
}

function fileKind({ path }: SimFile, files: readonly SimFile[]): string {
  if (path.startsWith('snapshot/')) return 'a snapshot';
  if (path.startsWith('records/')) return 'a store file';
  if (!path.startsWith('journal/')) return 'another file';
  const newest = files.findLast((file) => file.path.startsWith('journal/') && file.path.endsWith('.log'));
  return path === newest?.path ? 'an open segment' : 'a sealed segment';
}

/**
 * Starts a fault of the member's disk, which may stop the member. Until the fault ends, nobody else restarts the
 * member.
 */
function startDiskFault(stage: FaultContext, member: SimNode, inject: () => void): () => void {
  member.diskFails = true;
  inject();
  return () => {
    const { device } = member.host;
    device.clearFaults();
    device.capacityBytes = Infinity;
    member.diskFails = false;
    stage.cluster.start(member);
  };
}

/** The member's next read of a file of a random kind fails, or returns wrong bytes. */
function startReadFault(stage: FaultContext, member: SimNode, misdirected: boolean): () => void {
  const path = stage.random.pick(['journal', 'journal', 'records', 'snapshot', 'hard-state']);
  member.hasReadFaults = true;
  stage.budget.recordDamage(member);
  const end = startDiskFault(stage, member, () => member.host.device.fail({ operation: 'read', path, misdirected }));
  const { device } = member.host;
  return () => {
    if (device.misdirectedReads > 0) stage.cluster.events.count('misdirected reads');
    device.misdirectedReads = 0;
    member.hasReadFaults = false;
    end();
  };
}

export const diskFaults: Faults = {
  wipe(stage) {
    const { cluster, random, budget } = stage;
    const [member, behind, ahead] = shuffled(cluster.nodes, random);
    if (member === undefined || !budget.allows(member)) return null;
    if (cluster.nodes.length === 3 && behind !== undefined && ahead !== undefined && random.chance(0.5))
      return wipeBesideLaggard(stage, member, behind, ahead);
    wipe(stage, member);
    return () => cluster.start(member);
  },
  /** Stored bits change. The member detects this at the next read, at the latest after a restart. */
  bitRot(stage) {
    const { cluster, random, budget } = stage;
    const member = random.pick(cluster.nodes);
    if (!budget.allows(member)) return null;
    budget.recordDamage(member);
    const { device } = member.host;
    for (let left = random.pick([1, 1, 3]); left > 0; left--) {
      const file = drawFile(device.files, random);
      if (file === null) continue;
      device.rot(file.path, random.below(file.length), 1 << random.below(8));
      cluster.events.count(`bits changed in ${fileKind(file, device.files)}`);
    }
    if (random.chance(0.5)) return () => {};
    cluster.kill(member);
    return () => cluster.start(member);
  },
  diskFault(stage) {
    const member = pickMember(stage);
    if (member === null) return null;
    const { random } = stage;
    const path = random.pick(['journal', 'journal', 'hard-state', 'snapshot']);
    const operation = random.pick(['sync', 'write', 'rename', 'syncDirectory'] as const);
    return startDiskFault(stage, member, () => member.host.device.fail({ operation, path }));
  },
  /** A failed read counts as damage. */
  unreadable(stage) {
    const member = pickMember(stage);
    if (member === null || !stage.budget.allows(member)) return null;
    return startReadFault(stage, member, false);
  },
  fullDisk(stage) {
    const member = pickMember(stage);
    if (member === null) return null;
    const { device } = member.host;
    const { cluster, random } = stage;
    const leads = cluster.leader === member;
    const roomBytes = random.pick([0, 4096, 40_960]);
    const end = startDiskFault(stage, member, () => (device.capacityBytes = device.usedBytes() + roomBytes));
    return () => {
      if (device.refusedWrites > 0 && leads) cluster.events.count('full disks of a master');
      end();
    };
  },
  /** A read succeeds, but returns the bytes of another place. */
  misdirectedRead(stage) {
    const member = pickMember(stage);
    if (member === null || !stage.budget.allows(member)) return null;
    return startReadFault(stage, member, true);
  },
  slowDisk({ cluster, random }) {
    const { host } = random.pick(cluster.nodes);
    host.device.delayFactor = random.pick([5, 30, 200]);
    return () => {
      host.device.delayFactor = 1;
    };
  },
  hangingDisk(stage) {
    const device = pickMember(stage)?.host.device ?? null;
    if (device === null) return null;
    device.isHanging = true;
    return () => {
      device.isHanging = false;
    };
  },
};

/** Damage in places that the common disk faults rarely affect, or that are rarely read. */
export const storedFaults: Faults = {
  /** Damages a snapshot or a record store file. */
  rotBelowLog(stage) {
    const { cluster, random, budget } = stage;
    const member = random.pick(cluster.nodes);
    const { device } = member.host;
    const nonEmpty = device.files.filter(({ length }) => length > 0);
    const records = nonEmpty.filter(({ path }) => path.startsWith('records/'));
    const below =
      records.length > 0 && random.chance(0.7) ? records : nonEmpty.filter(({ path }) => path.startsWith('snapshot/'));
    if (below.length === 0 || !budget.allows(member)) return null;
    budget.recordDamage(member);
    const file = random.pick(below);
    device.rot(file.path, random.below(file.length), 1 << random.below(8));
    cluster.events.count(`bits changed in ${fileKind(file, device.files)}`);
    if (random.chance(0.3)) return () => {};
    cluster.kill(member);
    return () => cluster.start(member);
  },
  /** A read fails during a start, which reads the whole log. */
  misreadAtStart(stage) {
    const { cluster, random, budget } = stage;
    const member = pickMember(stage);
    if (member === null || !budget.allows(member)) return null;
    cluster.kill(member);
    const end = startReadFault(stage, member, random.chance(0.7));
    cluster.start(member);
    return end;
  },
};
