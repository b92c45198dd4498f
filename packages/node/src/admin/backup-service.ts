import { sleep } from '@lockstep/kernel';
import type { NodeId, Timer, Clock, LogPosition } from '@lockstep/kernel';

import type { ExportBlock } from '../export/export-blocks.ts';
import type { AskingNode } from '../requests/node-requests.ts';
import { Replica } from '@lockstep/core';
import { followsLog, LiveSet } from '@lockstep/raft-log';
import type { ReplicatedLog } from '@lockstep/raft-log';
import { exportBlocks } from '../export/export-blocks.ts';
import { StateWriter } from '../export/saved-state.ts';
import type { BackupContent, BackupPage, BackupPageRequest } from './types.ts';

/** A backup of all messages of the broker that is being made. */
export interface Backup {
  /** The node that makes the copy. */
  readonly from: NodeId;
  /** Rejects if the backup fails. The blocks received until then are not a complete export. */
  readonly blocks: AsyncIterable<ExportBlock>;
}

export interface BackupServicePorts extends AskingNode {
  readonly clock: Clock;
  readonly replica: Pick<Replica, 'snapshot' | 'applied'>;
  /** Id of the logical broker. */
  readonly id: string;
  /** Version of this program. */
  readonly version: string;
  readonly records: Pick<ReplicatedLog, 'readPayloads' | 'pinRecords' | 'appliedHistory' | 'status' | 'level'>;
  readonly isMaster: () => boolean;
  /** A witness has no messages, so another node makes the copy. */
  readonly isWitness: boolean;
}

interface BackupInProgress {
  readonly blocks: AsyncGenerator<ExportBlock, void>;
  page: number;
  answer: Promise<BackupPage>;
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
    ports.requests.appliedPosition.serve(() => ports.replica.applied);
    ports.requests.backupPage.serve((request) => this.#nextPage(request));
  }

  /** Cancels the timers. */
  close(): void {
    for (const { timer } of this.#backupsInProgress.values()) timer.cancel();
  }

  /**
   * Returns null if there is no master. A backup must include every message whose producer has a RECEIPT, and only the
   * master knows how far the log has come.
   */
  async begin(content: BackupContent = {}): Promise<Backup | null> {
    const { node, requests, isMaster, isWitness } = this.#ports;
    const { reply: applied, failure } = await requests.appliedPosition.ask();
    if (failure !== undefined) return null;
    const other = isMaster() || isWitness ? this.#bestOtherVoter() : null;
    if (other !== null) return { from: other, blocks: this.#copyFrom(other, applied, content) };
    return isWitness ? null : { from: node, blocks: backupCopy(this.#ports, applied, content) };
  }

  #bestOtherVoter(): NodeId | null {
    const { node, members } = this.#ports;
    const voters = members().filter((one) => one.id !== node && one.part === 'voter' && followsLog(one));
    const [best] = voters.toSorted((a, b) => (a.lag ?? Infinity) - (b.lag ?? Infinity));
    return best?.id ?? null;
  }

  async *#copyFrom(slave: NodeId, applied: number, content: BackupContent): AsyncGenerator<ExportBlock, void> {
    const { node, clock } = this.#ports;
    const id = `${node}-${clock.wallMs()}-${this.#backups++}`;
    for (let page = 0; ; page++) {
      const { block, failed } = await this.#requestPage(slave, { ...content, id, applied, page });
      if (failed !== undefined) throw new Error(failed);
      if (block === null) return;
      yield block;
    }
  }

  async #requestPage(slave: NodeId, request: BackupPageRequest): Promise<BackupPage> {
    const { clock, requests } = this.#ports;
    const fromMs = clock.monotonicMs();
    do {
      const { reply, failure } = await requests.backupPage.ask(slave, request);
      if (failure === undefined) return reply;
      if (failure === 'malformed') throw new Error(`node ${slave}, which makes the copy, has sent a malformed page`);
      // A request to an unreachable member fails at once.
      await sleep(clock, 100);
    } while (clock.monotonicMs() - fromMs < silenceMs);
    throw new Error(`node ${slave}, which makes the copy, no longer answers`);
  }

  /** Returns a page of a copy that this node makes. */
  #nextPage({ id, applied, page, ...content }: BackupPageRequest): Promise<BackupPage> {
    const { clock } = this.#ports;
    let backup = this.#backupsInProgress.get(id);
    if (backup === undefined) {
      if (page !== 0) return Promise.resolve({ block: null, failed: 'the node that makes the copy was restarted' });
      const blocks = backupCopy(this.#ports, applied, content);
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

async function readNext(blocks: AsyncGenerator<ExportBlock, void>): Promise<BackupPage> {
  try {
    const { value, done } = await blocks.next();
    return { block: done === true ? null : value };
  } catch (error) {
    return { block: null, failed: (error as Error).message };
  }
}

const pollMs = 20;
/** How long a node that is behind may take to apply everything that has been acknowledged. */
const catchUpTimeoutMs = 30_000;
const goneText =
  'was deleted from the node that makes the copy, because its disk is at its limit or it has fallen behind the master: repeat the backup';

/**
 * Exports all messages that this node's log holds once it has applied all entries up to `applied`. Needs the memory of
 * a second index of all messages. @throws Error if a message can't be read or the node is too far behind.
 */
async function* backupCopy(
  { clock, replica, id, version, records }: BackupServicePorts,
  applied: number,
  { state: hasState = false, queue }: BackupContent,
): AsyncGenerator<ExportBlock, void> {
  const untilMs = clock.monotonicMs() + catchUpTimeoutMs;
  while (replica.applied < applied || records.appliedHistory === null) {
    if (clock.monotonicMs() > untilMs)
      throw new Error('the node that should make the copy is too far behind the master');
    await sleep(clock, pollMs);
  }
  const read = async (positions: readonly LogPosition[]): Promise<Uint8Array[]> => {
    // Lets the broker process messages in between. `readPayloads` alone does not, if the records are in memory.
    await sleep(clock, 0);
    const found = await records.readPayloads(positions);
    return found.map((record, i) => {
      if (record === 'lost') throw new Error(`message ${positions[i]} is damaged on all members and can't be read`);
      if (record === 'gone') throw new Error(`message ${positions[i]} ${goneText}`);
      return record;
    });
  };
  // The records must stay readable until the backup ends. Meanwhile the broker goes on, and the log can release even
  // the record of a message that still waits: the run of a schedule, or a copy of the message, replaces that record.
  const unpin = records.pinRecords();
  try {
    const [copy, live] = [new Replica(), new LiveSet()];
    const { clusterId, raft } = records.status;
    const { voters, standby } = raft!.configuration.configuration;
    const summary = {
      broker: id,
      clusterId: clusterId!,
      history: records.appliedHistory,
      voters,
      standby,
      atMs: Math.floor(clock.wallMs()),
    };
    const savesState = hasState && queue === undefined;
    const writer = { program: version, level: records.level };
    const restore = copy.restore((position) => live.retain(position));
    for (const chunk of replica.snapshot()) {
      restore.write(chunk);
      // Lets the broker process messages in between.
      await sleep(clock, 0);
    }
    restore.finish();
    yield* exportBlocks({
      replica: copy,
      id,
      read,
      queue,
      state: savesState ? new StateWriter(summary, writer, live) : undefined,
    });
  } finally {
    unpin();
  }
}
