import { slavesLimit, witnessLimit } from '@lockstep/core';
import type { Clock, NodeId } from '@lockstep/kernel';
import { drainReleaseFactor } from '@lockstep/raft-log';
import type { DiskMeasurement, RaftStatus } from '@lockstep/raft-log';

import type { RequestOutcome } from '../requests/request-router.ts';

/** SENDs are refused when this share of the witness's space is left. The rest is for ACKs and changes of members. */
const keptShare = 0.4;
const keptBytesMax = 1024 ** 3;
/** A member that lacks committed entries is absent if it stores none for this long. */
const standstillMs = 1000;
/** A new master has heard from nobody. For this long, it assumes that the members follow unless they have died. */
const firstAnswersMs = 250;
/** The time between two checks while the log does not grow. */
const idleCheckMs = 2000;
/**
 * A slave is asked again after `ms`, or when the log has grown by this share of the slave's room. While the slave has
 * room and the log does not grow, it is asked after `idleMs`.
 */
const askAgain = { ms: 1000, idleMs: 10_000, share: 1 / 8 } as const;
/** How long a refusal is reported if smaller messages would still fit. */
const refusalReportMs = 60_000;

export interface VoterDisksPorts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly raft: () => {
    readonly lastIndex: number;
    readonly configuration: RaftStatus['configuration']['configuration'];
    readonly status: RaftStatus;
  } | null;
  readonly isDead: (member: NodeId) => boolean;
  /** The size of all commands that this process has applied. */
  readonly appliedBytes: () => number;
  /** See `DiskReport.measure`. */
  readonly measure: (member: NodeId) => Promise<RequestOutcome<DiskMeasurement | 'none'>>;
}

/** A witness that keeps the log for absent members. */
export interface FillingWitness {
  readonly id: NodeId;
  readonly absent: readonly NodeId[];
  readonly ownBytes: number;
  /** How much more the witness can store before it counts as full. */
  readonly leftBytes: number;
  /** Without this witness and the full voters, there would be no majority. */
  readonly isNeeded: boolean;
}

/** The slaves because of which SENDs are refused. */
export interface FullSlaves {
  readonly full: readonly NodeId[];
  /** Voters that do not follow the log, and might have room. */
  readonly absent: readonly NodeId[];
}

/** A member's last answer. Its amounts are infinite if the member does not know the size of its disk. */
interface Report {
  readonly atMs: number;
  /** The end of the master's log, and `VoterDisksPorts.appliedBytes`, when the answer arrived. */
  readonly lastIndex: number;
  readonly appliedBytes: number;
  readonly ownBytes: number;
  /** How much more the member can store before it counts as full. */
  readonly leftBytes: number;
  /** How much it can store if workers need that to make room. At least `leftBytes`. */
  readonly utmostBytes: number;
}

/**
 * On the master, watches the disks of the other voters, so that SENDs are accepted only while a majority has room. That
 * majority can then also store the ACKs that drain the broker. The master counts itself, because its own limits refuse
 * SENDs anyway.
 *
 * - A slave keeps the space that it needs to follow a drain.
 * - A witness is watched only while a member is absent. It then keeps every entry that this member lacks, whether its
 *   message is consumed or not.
 *
 * Only the space that is really left counts, and not the members' disk limits. A very small disk, or a large one that
 * is shared, can be beyond these limits all the time.
 *
 * A fast master can fill a small disk between two answers, so a slave's room shrinks by what the master has applied
 * since. For example, b and c report 10 and 50 MB of room. The majority is the master and c, so 50 MB of SENDs pass
 * until the next answer, and b stops.
 */
export class VoterDisks {
  /** The majority needs a witness that is full, so the log must not grow. */
  isWitnessFull = false;
  filling: readonly FillingWitness[] = [];
  /** How much workers may write in a second while the slaves are full. See `DiskRoom.spareBytes`. */
  spareBytes: number = Infinity;
  readonly #ports: VoterDisksPorts;
  /** The members that follow the log, with their last progress. */
  readonly #present = new Map<NodeId, { readonly matchIndex: number; readonly atMs: number }>();
  readonly #reports = new Map<NodeId, Report>();
  readonly #asked = new Set<NodeId>();
  #checked = { atMs: -Infinity, lastIndex: 0, commitIndex: Infinity };
  /** The time of this master's first check. */
  #beganAtMs: number | null = null;
  #slaves: readonly NodeId[] = [];
  #absentVoters: readonly NodeId[] = [];
  /** The value of `appliedBytes` at which the slaves of the last majority with room are full. */
  #fullAtBytes = Infinity;
  #refused = { bytes: 0, atMs: -Infinity };

  constructor(ports: VoterDisksPorts) {
    this.#ports = ports;
  }

  /** See `BrokerOptions.sendsRefused`. */
  refusalOf(pendingBytes: number): string | null {
    if (this.isWitnessFull) return witnessLimit;
    if (this.#ports.appliedBytes() + pendingBytes < this.#fullAtBytes) return null;
    this.#refused = { bytes: pendingBytes, atMs: this.#ports.clock.monotonicMs() };
    return slavesLimit;
  }

  /** Null: a majority has room, also for the SEND that was refused last. */
  get fullSlaves(): FullSlaves | null {
    const { clock, appliedBytes } = this.#ports;
    const isRecent = clock.monotonicMs() - this.#refused.atMs < refusalReportMs;
    const wantedBytes = appliedBytes() + (isRecent ? this.#refused.bytes : 0);
    if (wantedBytes < this.#fullAtBytes) return null;
    const full = this.#slaves.filter((id) => fullAtBytesOf(this.#reports.get(id)) <= wantedBytes);
    return { full, absent: this.#absentVoters.filter((id) => !full.includes(id)) };
  }

  /** Call it when this node becomes the master, and then several times a second. */
  check(): void {
    const raft = this.#ports.raft();
    if (raft === null) return;
    const { voters, learners } = raft.configuration;
    if (voters.length + learners.length === 1 && this.#reports.size === 0) return;
    const atMs = this.#ports.clock.monotonicMs();
    this.#beganAtMs ??= atMs;
    const isRefusing = this.isWitnessFull || this.#ports.appliedBytes() >= this.#fullAtBytes;
    const isNew = this.#checked.atMs - this.#beganAtMs < firstAnswersMs;
    const isIdle = raft.lastIndex === this.#checked.lastIndex && atMs - this.#checked.atMs < idleCheckMs;
    if (isIdle && !isRefusing && !isNew) return;
    const { status } = raft;
    this.#updatePresence(status, atMs);
    this.#checked = { atMs, lastIndex: status.lastIndex, commitIndex: status.commitIndex };
    const witnesses = this.#evaluate(status);
    for (const id of [...witnesses, ...this.#slaves.filter((slave) => this.#isDue(slave, atMs))]) void this.#ask(id);
  }

  /** This node is not the master. */
  clear(): void {
    this.isWitnessFull = false;
    this.filling = [];
    this.spareBytes = this.#fullAtBytes = Infinity;
    this.#present.clear();
    this.#reports.clear();
    this.#checked = { atMs: -Infinity, lastIndex: 0, commitIndex: Infinity };
    this.#beganAtMs = null;
  }

  /** A member that returns is absent until it has caught up, because it helps to commit nothing until then. */
  #updatePresence({ peers, commitIndex }: RaftStatus, atMs: number): void {
    const dueIndex = Math.min(this.#checked.commitIndex, commitIndex);
    for (const { id, alive, standing, matchIndex } of peers) {
      const before = this.#present.get(id);
      const keepsUp = matchIndex >= dueIndex || (before !== undefined && matchIndex > before.matchIndex);
      if (!alive || standing !== 'voter') this.#present.delete(id);
      else if (keepsUp) this.#present.set(id, { matchIndex, atMs });
      else if (before !== undefined && atMs - before.atMs >= standstillMs) this.#present.delete(id);
    }
  }

  #isAssumedPresent(id: NodeId): boolean {
    return this.#checked.atMs - this.#beganAtMs! < firstAnswersMs && !this.#ports.isDead(id);
  }

  /** Updates the results, and returns the witnesses that must be watched. */
  #evaluate({ id: self, role, configuration, peers }: RaftStatus): readonly NodeId[] {
    if (role !== 'leader') {
      this.clear();
      return [];
    }
    const { voters, learners, witnesses, standby = [] } = configuration.configuration;
    const isPresent = (id: NodeId): boolean => id === self || this.#present.has(id) || this.#isAssumedPresent(id);
    const members = [...voters, ...learners].filter((id) => !standby.includes(id));
    const absent = members.filter((id) => !witnesses.includes(id) && !isPresent(id));
    const watched = absent.length > 0 ? members.filter((id) => witnesses.includes(id)) : [];
    this.#absentVoters = voters.filter((id) => !isPresent(id));
    this.#slaves = peers
      .filter(({ id, alive }) => voters.includes(id) && !witnesses.includes(id) && (alive || isPresent(id)))
      .map(({ id }) => id);
    for (const id of this.#reports.keys())
      if (!watched.includes(id) && !this.#slaves.includes(id)) this.#reports.delete(id);

    const isFull = (id: NodeId): boolean => this.#reports.get(id)?.leftBytes === 0;
    const lasting = voters.filter((id) => isPresent(id) && !isFull(id));
    this.filling = watched.flatMap((id) => {
      const { ownBytes = 0, leftBytes = Infinity } = this.#reports.get(id) ?? {};
      const isNeeded = voters.includes(id) && 2 * lasting.filter((other) => other !== id).length <= voters.length;
      return leftBytes === Infinity ? [] : [{ id, absent, ownBytes, leftBytes, isNeeded }];
    });
    this.isWitnessFull = this.filling.some(({ leftBytes, isNeeded }) => isNeeded && leftBytes === 0);

    // A full slave counts even while it does not follow. Otherwise each of its pauses would let SENDs in.
    const counted = [...lasting, ...this.#slaves.filter(isFull)];
    const reports = counted.map((id) => (witnesses.includes(id) ? undefined : this.#reports.get(id)));
    const utmost = reports.map((report) => report?.utmostBytes ?? Infinity);
    this.#fullAtBytes = reachedByMajority(reports.map(fullAtBytesOf), voters.length);
    this.spareBytes = reachedByMajority(utmost, voters.length) / 4;
    return watched;
  }

  #isDue(slave: NodeId, atMs: number): boolean {
    const report = this.#reports.get(slave);
    if (report === undefined) return true;
    if (this.#ports.appliedBytes() - report.appliedBytes >= askAgain.share * report.leftBytes) return true;
    return atMs - report.atMs >= (this.#checked.lastIndex === report.lastIndex ? askAgain.idleMs : askAgain.ms);
  }

  /** Without an answer, the member's last one stays in force. */
  async #ask(member: NodeId): Promise<void> {
    if (this.#asked.has(member)) return;
    const { clock, measure, appliedBytes } = this.#ports;
    this.#asked.add(member);
    const { reply = 'none', failure } = await measure(member);
    this.#asked.delete(member);
    const raft = this.#ports.raft();
    if (failure === 'silent' || raft === null || this.#beganAtMs === null) return;
    const room =
      reply === 'none'
        ? { ownBytes: 0, leftBytes: Infinity, utmostBytes: Infinity }
        : raft.configuration.witnesses.includes(member)
          ? roomOfWitness(reply)
          : roomOfSlave(reply, this.#reports.get(member)?.leftBytes === 0);
    this.#reports.set(member, {
      ...room,
      atMs: clock.monotonicMs(),
      lastIndex: raft.lastIndex,
      appliedBytes: appliedBytes(),
    });
    this.#evaluate(raft.status);
  }
}

type Room = Pick<Report, 'ownBytes' | 'leftBytes' | 'utmostBytes'>;

function roomOfWitness({ ownBytes, freeBytes }: DiskMeasurement): Room {
  const leftBytes = Math.max(0, Math.floor(freeBytes - Math.min(keptShare * (ownBytes + freeBytes), keptBytesMax)));
  return { ownBytes, leftBytes, utmostBytes: leftBytes };
}

function roomOfSlave({ ownBytes, freeBytes, drainBytes }: DiskMeasurement, wasFull: boolean): Room {
  const isFull = freeBytes <= drainBytes * (wasFull ? drainReleaseFactor : 1);
  const utmostBytes = Math.max(0, freeBytes - drainBytes / 2);
  return { ownBytes, leftBytes: isFull ? 0 : freeBytes - drainBytes, utmostBytes };
}

function fullAtBytesOf(report: Report | undefined): number {
  return report === undefined ? Infinity : report.appliedBytes + report.leftBytes;
}

/**
 * The highest amount that a majority of `voterCount` voters reaches. Infinity if there are too few amounts: nothing is
 * committed then, and SENDs wait instead of being refused.
 */
function reachedByMajority(amounts: readonly number[], voterCount: number): number {
  return amounts.toSorted((a, b) => (a === b ? 0 : b - a))[Math.floor(voterCount / 2)] ?? Infinity;
}
