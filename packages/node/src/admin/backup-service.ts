import type { NodeId, Timer, Clock, LogPosition } from '@lockstep/kernel';

import type { ExportBlock } from '../export/export-blocks.ts';
import type { AskingNode } from '../ask-nodes.ts';
import { Replica } from '@lockstep/core';
import type { PayloadRead } from '@lockstep/raft-log';
import { exportBlocks } from '../export/export-blocks.ts';

/** A backup of all messages of the broker that is being made. */
export interface Backup {
  /** The node that makes the copy. */
  readonly from: NodeId;
  /** Rejects if the backup fails. The blocks received until then are not a complete export. */
  readonly blocks: AsyncIterable<ExportBlock>;
}

export interface BackupServicePorts extends AskingNode, BackupCopyPorts {
  readonly isMaster: () => boolean;
}

/** Asks the leader for the index up to which it has applied the log. */
interface StandingQuestion {
  readonly backup: 'standing';
}

/** Asks the node that makes the copy for a page. The same page may be requested again. */
interface PageQuestion {
  readonly backup: { readonly id: string; readonly applied: number; readonly page: number };
}

/** `block` is null after the last page. */
interface PageAnswer {
  readonly block: ExportBlock | null;
  /** Why the copy can't continue. */
  readonly failed?: string;
}

interface BackupInProgress {
  readonly blocks: AsyncGenerator<ExportBlock, void>;
  page: number;
  answer: Promise<PageAnswer>;
  timer: Timer;
}

/** A copy is discarded if no page is requested for this time. The requester also waits this long for an answer. */
const silenceMs = 60_000;

/** Makes backups of the running broker, on whichever node is asked. A slave does the work if there is one. */
export class BackupService {
  readonly #ports: BackupServicePorts;
  readonly #backupsInProgress = new Map<string, BackupInProgress>();
  #backups = 0;

  constructor(ports: BackupServicePorts) {
    this.#ports = ports;
    ports.questions.onQuestion(async (question, asLeader) => {
      if (typeof question !== 'object' || question === null || !('backup' in question)) return null;
      const { backup } = question as StandingQuestion | PageQuestion;
      if (backup !== 'standing') return this.#nextPage(backup);
      return asLeader ? ports.replica.applied : null;
    });
  }

  /** Cancels the timers. */
  close(): void {
    for (const { timer } of this.#backupsInProgress.values()) timer.cancel();
  }

  /** Returns null if there is no master, because then nobody knows what has been acknowledged. */
  async begin(): Promise<Backup | null> {
    const { node, questions } = this.#ports;
    const standing = await questions.askLeader({ backup: 'standing' } satisfies StandingQuestion);
    if (standing === null) return null;
    const applied = standing.answer as number;
    const slave = this.#ports.isMaster() ? this.#bestSlave() : null;
    if (slave === null) return { from: node, blocks: backupCopy(this.#ports, applied) };
    return { from: slave, blocks: this.#copyFrom(slave, applied) };
  }

  #bestSlave(): NodeId | null {
    const { node, members } = this.#ports;
    const slaves = members().filter(({ id, part, alive }) => id !== node && part === 'voter' && alive);
    const [best] = slaves.toSorted((a, b) => (a.lag ?? Infinity) - (b.lag ?? Infinity));
    return best?.id ?? null;
  }

  async *#copyFrom(slave: NodeId, applied: number): AsyncGenerator<ExportBlock, void> {
    const { node, clock } = this.#ports;
    const id = `${node}-${clock.wallMs()}-${this.#backups++}`;
    for (let page = 0; ; page++) {
      const { block, failed } = await this.#requestPage(slave, { backup: { id, applied, page } });
      if (failed !== undefined) throw new Error(failed);
      if (block === null) return;
      yield block;
    }
  }

  async #requestPage(slave: NodeId, question: PageQuestion): Promise<PageAnswer> {
    const { clock, questions } = this.#ports;
    const fromMs = clock.monotonicMs();
    do {
      const answer = (await questions.ask(slave, question)) as PageAnswer | null;
      if (answer !== null) return answer;
      // A request to an unreachable member fails at once.
      await new Promise<void>((resolve) => void clock.setTimer(100, resolve));
    } while (clock.monotonicMs() - fromMs < silenceMs);
    throw new Error(`node ${slave}, which makes the copy, no longer answers`);
  }

  /** Returns a page of a copy that this node makes. */
  #nextPage({ id, applied, page }: PageQuestion['backup']): Promise<PageAnswer> {
    const { clock } = this.#ports;
    let backup = this.#backupsInProgress.get(id);
    if (backup === undefined) {
      if (page !== 0) return Promise.resolve({ block: null, failed: 'the node that makes the copy was restarted' });
      const blocks = backupCopy(this.#ports, applied);
      backup = { blocks, page, answer: readNext(blocks), timer: clock.setTimer(silenceMs, () => this.#drop(id)) };
      this.#backupsInProgress.set(id, backup);
    }
    backup.timer.cancel();
    backup.timer = clock.setTimer(silenceMs, () => this.#drop(id));
    if (page > backup.page) {
      backup.page = page;
      backup.answer = readNext(backup.blocks);
    }
    return backup.answer;
  }

  #drop(id: string): void {
    void this.#backupsInProgress.get(id)?.blocks.return();
    this.#backupsInProgress.delete(id);
  }
}

async function readNext(blocks: AsyncGenerator<ExportBlock, void>): Promise<PageAnswer> {
  try {
    const { value, done } = await blocks.next();
    return { block: done === true ? null : value };
  } catch (error) {
    return { block: null, failed: (error as Error).message };
  }
}

export interface BackupCopyPorts {
  readonly clock: Clock;
  readonly replica: Pick<Replica, 'snapshot' | 'applied'>;
  /** Id of the logical broker. */
  readonly id: string;
  readonly records: { readPayloads(positions: readonly LogPosition[]): Promise<readonly PayloadRead[]> };
}

const pollMs = 20;
/** How long a node that is behind may take to apply everything that has been acknowledged. */
const catchUpTimeoutMs = 30_000;

/**
 * Exports all messages that this node's log holds once it has applied all entries up to `applied`. Messages that are
 * settled meanwhile may be missing. Needs the memory of a second index of all messages. @throws Error if a message
 * can't be read or the node is too far behind.
 */
export async function* backupCopy(
  { clock, replica, id, records }: BackupCopyPorts,
  applied: number,
): AsyncGenerator<ExportBlock, void> {
  const pause = (ms: number): Promise<void> => new Promise((resolve) => void clock.setTimer(ms, resolve));
  const untilMs = clock.monotonicMs() + catchUpTimeoutMs;
  while (replica.applied < applied) {
    if (clock.monotonicMs() > untilMs)
      throw new Error('the node that should make the copy is too far behind the master');
    await pause(pollMs);
  }
  const copy = new Replica();
  const restore = copy.restore(() => {});
  for (const chunk of replica.snapshot()) {
    restore.write(chunk);
    // Lets the broker process messages in between.
    await pause(0);
  }
  restore.finish();
  const read = async (positions: readonly LogPosition[]): Promise<(Uint8Array | null)[]> => {
    // Records in memory are returned within the same turn.
    await pause(0);
    const found = await records.readPayloads(positions);
    return found.map((record, i) => {
      if (record === 'lost') throw new Error(`message ${positions[i]} is damaged on all members and can't be read`);
      return record === 'gone' ? null : record;
    });
  };
  yield* exportBlocks({ replica: copy, id, read });
}
