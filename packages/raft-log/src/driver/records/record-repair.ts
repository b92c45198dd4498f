import { isOutOfSpace } from '@lockstep/kernel';
import type { Clock, Logger, NodeId } from '@lockstep/kernel';
import type { Entry } from '../../node/types.ts';
import type { Records, RecordsWant } from '../peers/messages.ts';
import type { RepairOutcome } from './payload-reader.ts';
import type { RecordDamage } from '../storage-types.ts';
import { parseAnswerRecords } from './cut-records.ts';
import { UnavailableRecords } from './unavailable-records.ts';
import { RepairTask } from './repair-task.ts';
import type { RecordAccess } from './record-access.ts';
import { RepairLogger } from './repair-logger.ts';

export interface RecordRepairPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly store: Pick<RecordAccess, 'appliedIndex' | 'isLive' | 'reread' | 'addRecords'>;
  /** The other members that may hold records, in the order in which to ask them. */
  readonly members: () => readonly NodeId[];
  readonly isReachable: (peer: NodeId) => boolean;
  readonly send: (to: NodeId, message: RecordsWant) => void;
  readonly failed: (error: unknown) => void;
}

interface PendingRequest {
  readonly peer: NodeId;
  readonly from: number;
  readonly to: number;
  readonly positions: readonly number[];
  readonly askedAtMs: number;
}

const answerBytes = 512 * 1024;
/** Time without an answer after which another member is asked. */
const requestTimeoutMs = 2000;
/** Time after which an attempt ends even if some members are unreachable, because a consumer waits for the message. */
const giveUpMs = 15_000;
/** Requests in flight over all members. */
const requestsMax = 4;

/**
 * Replaces damaged records with intact copies. It first reads each record again, because a failed read need not mean
 * damage, then requests it from the other members and adds their copy to the record store, which prefers it from then
 * on. Committed records are the same on all members, so any intact copy will do; no vote and no acknowledgement depends
 * on it. Records that no member can provide are retried automatically while they are live (`UnavailableRecords`).
 */
export class RecordRepair {
  readonly #ports: RecordRepairPorts;
  readonly #logger: RepairLogger;
  readonly #tasks: Map<number, RepairTask> = new Map();
  readonly #unavailable: UnavailableRecords;
  readonly #requests: Map<number, PendingRequest> = new Map();
  /** Request ids are even; those of `RecordFetch` are odd. */
  #lastRequest = 0;
  #firstMember = 0;
  #stopped = false;

  constructor(ports: RecordRepairPorts) {
    this.#ports = ports;
    this.#logger = new RepairLogger(ports.log);
    this.#unavailable = new UnavailableRecords(ports.clock);
  }

  /** Number of records that wait for an intact copy. */
  get pendingCount(): number {
    return this.#tasks.size + this.#unavailable.size;
  }

  /**
   * Returns one outcome for each damage, in this order. For a record that was recently found unavailable, it is the
   * outcome of the next retry. Never rejects, and never resolves after `stop`.
   */
  repair(damages: readonly RecordDamage[]): Promise<readonly RepairOutcome[]> {
    const newTasks: RepairTask[] = [];
    const outcomes = damages.map((damage) => {
      const { position } = damage;
      let task = this.#tasks.get(position) ?? this.#unavailable.get(position);
      if (task === undefined) {
        task = new RepairTask(damage);
        newTasks.push(task);
        this.#tasks.set(position, task);
      }
      return task.waitForOutcome();
    });
    this.#begin(newTasks);
    return Promise.all(outcomes);
  }

  receive(answer: Records, from: NodeId): void {
    const request = this.#requests.get(answer.request);
    if (this.#stopped || request === undefined || request.peer !== from || request.from !== answer.from) return;
    this.#requests.delete(answer.request);
    const entries = parseAnswerRecords(answer);
    if (entries === null || answer.next <= request.from) {
      // The answer was damaged in transit, or the member has not applied the entry yet. Ask another member now and this
      // one at a later tick.
      this.#firstMember += 1;
      this.#release(request.positions);
      return;
    }
    void this.#handleAnswer(request, answer, entries);
  }

  /** Called when a member reconnects: requests to it are lost. It may have records that were unavailable before. */
  onReconnect(peer: NodeId): void {
    for (const [id, request] of this.#requests) if (request.peer === peer) this.#cancel(id, request);
    this.#unavailable.retryNow();
    this.#proceed();
  }

  tick(): void {
    if (this.#stopped || this.pendingCount === 0) return;
    const now = this.#ports.clock.monotonicMs();
    for (const [id, request] of this.#requests) {
      if (now - request.askedAtMs >= requestTimeoutMs) {
        this.#firstMember += 1;
        this.#cancel(id, request);
      }
    }
    const due = this.#unavailable.takeDue(this.#ports.members());
    for (const task of due) this.#tasks.set(task.position, task);
    this.#begin(due);
    this.#proceed();
  }

  stop(): void {
    this.#stopped = true;
    this.#requests.clear();
  }

  #begin(tasks: readonly RepairTask[]): void {
    if (tasks.length === 0 || this.#stopped) return;
    const now = this.#ports.clock.monotonicMs();
    for (const task of tasks) {
      task.start(now);
      this.#logger.started(task.damage, task.hasFailedBefore);
    }
    void this.#reread(tasks);
  }

  /**
   * Reads the records again before it asks other members: a single failed or wrong read does not mean that the stored
   * data is damaged.
   */
  async #reread(tasks: readonly RepairTask[]): Promise<void> {
    try {
      for (const task of tasks) {
        const { position, damage } = task;
        const intact = await this.#ports.store.reread(position);
        if (this.#stopped) return;
        task.wasReread = true;
        if (intact) this.#conclude(task, 'repaired');
        else if (this.#tasks.get(position) === task) this.#logger.confirmedDamaged(damage);
      }
    } catch (error) {
      this.#fail(error);
      return;
    }
    this.#proceed();
  }

  /** Requests the records for which no request is in flight. Each record is requested from one member at a time. */
  #proceed(): void {
    if (this.#stopped || this.#tasks.size === 0) return;
    const { members, isReachable, clock, send } = this.#ports;
    const allMembers = members();
    for (const task of this.#tasks.values()) this.#finishIfDone(task, allMembers);
    const reachableMembers = allMembers.filter(isReachable);
    for (let step = 0; step < reachableMembers.length; step += 1) {
      const peer = reachableMembers[(this.#firstMember + step) % reachableMembers.length]!;
      const positions: number[] = [];
      for (const task of this.#tasks.values()) if (task.canRequestFrom(peer)) positions.push(task.position);
      for (const group of groupPositions(positions)) {
        if (this.#requests.size >= requestsMax) return;
        this.#lastRequest += 2;
        const [from, to] = [group[0]!, group.at(-1)! + 1];
        for (const position of group) this.#tasks.get(position)!.isRequested = true;
        this.#requests.set(this.#lastRequest, { peer, from, to, positions: group, askedAtMs: clock.monotonicMs() });
        send(peer, { type: 'recordsWant', request: this.#lastRequest, from, to, bytesMax: answerBytes });
      }
    }
  }

  async #handleAnswer(
    request: PendingRequest,
    { next, lacking, appliedIndex }: Records,
    entries: readonly Entry[],
  ): Promise<void> {
    const { peer, positions } = request;
    const copies = new Map(entries.map((entry) => [entry.index, entry]));
    const examined = positions.filter((position) => position < next);
    const available = examined.filter((position) => copies.has(position));
    try {
      if (available.length > 0) await this.#ports.store.addRecords(available.map((position) => copies.get(position)!));
    } catch (error) {
      if (isOutOfSpace(error)) this.#handleFullDisk(positions, available);
      else this.#fail(error);
      return;
    }
    if (this.#stopped) return;
    for (const position of examined) {
      const task = this.#tasks.get(position);
      if (task === undefined) continue;
      if (copies.has(position)) this.#conclude(task, 'repaired', peer);
      else {
        task.membersWithoutCopy.add(peer);
        if (!lacking.includes(position)) task.deadAtIndex = Math.max(task.deadAtIndex ?? 0, appliedIndex);
      }
    }
    this.#release(positions);
    this.#proceed();
  }

  /** A full disk is not fatal here: other members have the records, and there may be space later. */
  #handleFullDisk(positions: readonly number[], available: readonly number[]): void {
    for (const position of available) {
      const task = this.#tasks.get(position);
      if (task !== undefined) this.#markUnavailable(task, 'there is not enough disk space for an intact copy');
    }
    this.#release(positions);
    this.#proceed();
  }

  /** Ends the task if no further request can help. */
  #finishIfDone(task: RepairTask, members: readonly NodeId[]): void {
    const { store, isReachable, clock } = this.#ports;
    if (!store.isLive(task.position)) {
      this.#conclude(task, 'gone');
      return;
    }
    if (!task.wasReread) return;
    if (task.deadAtIndex !== null) {
      if (task.deadAtIndex > store.appliedIndex) return;
      // The entry has been applied and the record is still live, so ask the other members.
      task.deadAtIndex = null;
    }
    if (members.every((peer) => task.membersWithoutCopy.has(peer))) {
      this.#markUnavailable(
        task,
        members.length === 0 ? 'there is no other member to fetch it from' : 'no member has an intact copy',
      );
    } else if (clock.monotonicMs() - task.startedAtMs >= giveUpMs && !task.isRequested) {
      const silent = members.filter((peer) => !task.membersWithoutCopy.has(peer));
      const problem = silent.some(isReachable) ? 'no answer from' : 'no connection to';
      this.#markUnavailable(
        task,
        `it cannot be fetched now: ${problem} ${silent.map((id) => `node ${id}`).join(' and ')}`,
      );
    }
  }

  #markUnavailable(task: RepairTask, reason: string): void {
    this.#tasks.delete(task.position);
    this.#logger.unavailable(task.damage, task.addFailureReason(reason) ? reason : null);
    this.#unavailable.add(task, this.#ports.members());
    task.finish('lost');
  }

  #conclude(task: RepairTask, outcome: 'repaired' | 'gone', from: NodeId | null = null): void {
    const { position, damage } = task;
    if (this.#tasks.get(position) !== task) return;
    this.#tasks.delete(position);
    if (outcome === 'gone') this.#logger.noLongerNeeded(damage);
    else if (from === null) this.#logger.intact(damage);
    else this.#logger.fetched(damage, from);
    task.finish(outcome);
  }

  #cancel(id: number, { positions }: PendingRequest): void {
    this.#requests.delete(id);
    this.#release(positions);
  }

  #release(positions: readonly number[]): void {
    for (const position of positions) {
      const task = this.#tasks.get(position);
      if (task !== undefined) task.isRequested = false;
    }
  }

  #fail(error: unknown): void {
    this.stop();
    this.#ports.failed(error);
  }
}

/** Positions with a gap of at most `gapMax` are requested together; the records in between are sent too. */
const gapMax = 16;
const spanMax = 1024;

/** Groups neighbouring positions, in ascending order. */
function groupPositions(positions: readonly number[]): readonly (readonly number[])[] {
  const groups: number[][] = [];
  for (const position of [...positions].sort((one, other) => one - other)) {
    const group = groups.at(-1);
    const isNear = group !== undefined && position - group.at(-1)! <= gapMax && position - group[0]! < spanMax;
    if (isNear) group.push(position);
    else groups.push([position]);
  }
  return groups;
}
