import type { Clock, NodeId } from '@lockstep/kernel';
import type { DiskUsage, RaftStatus } from '@lockstep/raft-log';

import type { RequestOutcome } from '../requests/request-router.ts';

/** SENDs are refused when this share of the witness's space is left. The rest is for ACKs and changes of members. */
const keptShare = 0.4;
const keptBytesMax = 1024 ** 3;
/** A member that lacks committed entries is absent if it stores none for this long. */
const standstillMs = 1000;
/** The time between two checks while the log does not grow. */
const idleCheckMs = 2000;

export interface WitnessDisksPorts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly raft: () => {
    readonly lastIndex: number;
    readonly configuration: RaftStatus['configuration']['configuration'];
    readonly status: RaftStatus;
  } | null;
  /** See `DiskReport.measure`. An older witness declines. */
  readonly measure: (witness: NodeId) => Promise<RequestOutcome<DiskUsage | 'none'>>;
}

/** A witness that keeps the log for absent members. */
export interface FillingWitness {
  readonly id: NodeId;
  readonly absent: readonly NodeId[];
  readonly ownBytes: number;
  /** How much more the witness can store before it counts as full. */
  readonly leftBytes: number;
  /** Without this witness and the full ones, there would be no majority. */
  readonly isNeeded: boolean;
}

/**
 * On the master, watches the disks of the witnesses while a member is absent. A witness keeps every entry that this
 * member lacks, whether its message is consumed or not, and stops when its disk is full.
 *
 * Only the space that is really left counts, and not the witness's disk limits. A very small disk, or a large one that
 * is shared, can be beyond these limits all the time, and a mere restart of the slave must not refuse SENDs.
 */
export class WitnessDisks {
  /** The majority needs a witness that is full, so SENDs must be refused. */
  isFull = false;
  filling: readonly FillingWitness[] = [];
  readonly #ports: WitnessDisksPorts;
  /** The members that follow the log, with their last progress. */
  readonly #present = new Map<NodeId, { readonly matchIndex: number; readonly atMs: number }>();
  readonly #usages = new Map<NodeId, DiskUsage>();
  readonly #asked = new Set<NodeId>();
  #checked = { atMs: -Infinity, lastIndex: 0, commitIndex: Infinity };

  constructor(ports: WitnessDisksPorts) {
    this.#ports = ports;
  }

  /** Call it several times a second on the master. It sends nothing while all members are present. */
  check(): void {
    const raft = this.#ports.raft();
    if (raft === null || (raft.configuration.witnesses.length === 0 && this.#usages.size === 0)) return;
    const atMs = this.#ports.clock.monotonicMs();
    if (!this.isFull && raft.lastIndex === this.#checked.lastIndex && atMs - this.#checked.atMs < idleCheckMs) return;
    const { status } = raft;
    this.#updatePresence(status, atMs);
    this.#checked = { atMs, lastIndex: status.lastIndex, commitIndex: status.commitIndex };
    for (const witness of this.#evaluate(status)) void this.#ask(witness);
  }

  /** This node is not the master. */
  clear(): void {
    this.isFull = false;
    this.filling = [];
    this.#present.clear();
    this.#usages.clear();
    this.#checked = { atMs: -Infinity, lastIndex: 0, commitIndex: Infinity };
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

  /** Updates the results, and returns the witnesses that must be watched. */
  #evaluate({ id: self, role, configuration }: RaftStatus): readonly NodeId[] {
    const { voters, learners, witnesses, standby = [] } = configuration.configuration;
    const isPresent = (id: NodeId): boolean => id === self || this.#present.has(id);
    const members = [...voters, ...learners].filter((id) => !standby.includes(id));
    const absent = members.filter((id) => !witnesses.includes(id) && !isPresent(id));
    const watched = role === 'leader' && absent.length > 0 ? members.filter((id) => witnesses.includes(id)) : [];
    for (const id of this.#usages.keys()) if (!watched.includes(id)) this.#usages.delete(id);

    const lasting = voters.filter((id) => isPresent(id) && leftBytesOf(this.#usages.get(id)) > 0);
    this.filling = [...this.#usages].map(([id, usage]) => {
      const isNeeded = voters.includes(id) && 2 * lasting.filter((other) => other !== id).length <= voters.length;
      return { id, absent, ownBytes: usage.ownBytes, leftBytes: leftBytesOf(usage), isNeeded };
    });
    this.isFull = this.filling.some(({ leftBytes, isNeeded }) => isNeeded && leftBytes === 0);
    return watched;
  }

  /** Without an answer, the witness's last one stays in force. */
  async #ask(witness: NodeId): Promise<void> {
    if (this.#asked.has(witness)) return;
    this.#asked.add(witness);
    const { reply, failure } = await this.#ports.measure(witness);
    this.#asked.delete(witness);
    const raft = this.#ports.raft();
    if (failure === 'silent' || raft === null) return;
    if (reply === undefined || reply === 'none') this.#usages.delete(witness);
    else this.#usages.set(witness, reply);
    this.#evaluate(raft.status);
  }
}

function leftBytesOf(usage: DiskUsage | undefined): number {
  if (usage === undefined) return Infinity;
  const { ownBytes, freeBytes } = usage;
  return Math.max(0, Math.floor(freeBytes - Math.min(keptShare * (ownBytes + freeBytes), keptBytesMax)));
}
