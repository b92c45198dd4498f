import { ApplyError, Broker, defaultBrokerOptions, inspectCommand, lostCommand } from '@lockstep/core';
import type { LiveMessage, LiveRecords } from '@lockstep/core';
import { isNamedTopic } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import {
  entryKind,
  entryPayload,
  readSnapshotChunks,
  recordHeaderBytes,
  RecordFinder,
  SurveyedRecordReader,
} from '@lockstep/raft-log/offline';
import type { Damage, OnProgress, ReadableDisk, Survey } from '@lockstep/raft-log/offline';

import type { FailedEntries } from './failed-entries.ts';

/** The replicated state restored from a data directory, and the data that could not be restored. */
export interface OfflineState {
  readonly broker: Broker;
  /** The snapshot is damaged, so `broker` lacks everything before the log. */
  readonly isSnapshotDamaged: boolean;
  /** Log entries after the snapshot whose records are lost. */
  readonly lost: readonly number[];
  /** Those of `lost` that are intact, but cannot be applied. */
  readonly failed: FailedEntries;
  /** Lost entries whose messages a later entry removes: they would be gone anyway. */
  readonly settled: ReadonlySet<number>;
  /** Live messages whose records are missing or damaged. */
  readonly bodiless: readonly LiveMessage[];
  /** New commands for imports that have lost messages, by log index, so that their other messages take effect. */
  readonly replacements: ReadonlyMap<number, Uint8Array>;
  /** Intact entries without effect, because other entries of their transactions are lost. */
  readonly abandoned: readonly AbandonedEntry[];
  /** Intact messages to topics that nobody receives, because the entries that created their subscriptions are lost. */
  readonly unsubscribed: readonly UnsubscribedMessage[];
  /** Positions of the messages that were live just before `fromEntry`; null: the snapshot is newer than that. */
  readonly earlier: ReadonlySet<number> | null;
}

export interface UnsubscribedMessage {
  readonly index: number;
  readonly topic: string;
}

export interface AbandonedEntry {
  readonly index: number;
  /** The queue of the message; null if the entry has none. */
  readonly queue: string | null;
  /** Whether it acknowledges messages. */
  readonly isSettling: boolean;
}

/** Loads the snapshot and applies the log after it, without lost entries. Read-only. */
export async function loadOfflineState(
  disk: ReadableDisk,
  survey: Survey,
  onProgress: OnProgress,
  fromEntry = 0,
): Promise<OfflineState> {
  const { snapshot, log } = survey;
  const reader = new SurveyedRecordReader(disk, survey);
  const failed = new Map<number, ApplyError>();
  let replayed: ReplayedLog;
  // A command that throws may have changed a part of the state, so the replay begins again without it.
  do {
    replayed = await replayLog(disk, survey, reader, { failed, fromEntry, onProgress });
    for (const failure of replayed.replay.failures) failed.set(failure.position, failure);
  } while (replayed.replay.failures.length > 0);
  const { broker, replay, replacements, earlier } = replayed;
  if (survey.damages.some((damage) => isLostEnd(damage, survey))) replay.loseEnd();
  const { lost, unsubscribed } = replay;
  const settled = new Set(lost.filter((index) => isSettled(broker, index as LogPosition)));
  const abandoned: AbandonedEntry[] = [];
  for (const index of replay.abandoned) {
    const row = log.row(index);
    const summary = row === null ? null : inspectCommand(entryPayload(await reader.read(row)));
    abandoned.push({ index, queue: summary?.queue ?? null, isSettling: summary?.isSettling ?? false });
  }
  await reader.close();
  const finder = new RecordFinder(disk, survey);
  const bodiless: LiveMessage[] = [];
  const { replica } = broker;
  for (const messages of [replica.messages(), replica.linkRecovery.topicMessages(), replica.branchMessages()])
    for (const live of messages) if (!(await hasMessage(finder, live.position))) bodiless.push(live);
  await finder.close();
  return {
    broker,
    isSnapshotDamaged: snapshot?.intact === false,
    lost,
    failed,
    settled,
    replacements,
    abandoned,
    unsubscribed,
    bodiless,
    earlier,
  };
}

interface ReplayOptions {
  /** Entries that have thrown in an earlier replay. They count as lost. */
  readonly failed: FailedEntries;
  readonly fromEntry: number;
  readonly onProgress: OnProgress;
}

type ReplayedLog = Pick<OfflineState, 'broker' | 'replacements' | 'earlier'> & { readonly replay: Replay };

/** The state is void if the result's `replay` has failures. */
async function replayLog(
  disk: ReadableDisk,
  survey: Survey,
  reader: SurveyedRecordReader,
  { failed, fromEntry, onProgress }: ReplayOptions,
): Promise<ReplayedLog> {
  const { snapshot, log } = survey;
  const broker = new Broker(defaultBrokerOptions);
  if (snapshot?.intact === true) {
    const restore = broker.restore(() => {});
    await readSnapshotChunks(disk, snapshot, (chunk) => restore.write(chunk));
    restore.finish([]);
  }
  broker.replica.linkRecovery.broker = survey.identity?.broker ?? '';
  const lacksBeginning = log.firstIndex > 1 && snapshot?.intact !== true;
  if (lacksBeginning) broker.replica.loseBeginning(log.firstIndex as LogPosition);
  const rowOf = (index: number): number | null => (failed.has(index) ? null : log.row(index));
  const replacements = await repairImports(broker, survey, rowOf, reader, lacksBeginning);
  const replay = new Replay(broker, replacements, lacksBeginning);
  let earlier: ReadonlySet<number> | null = null;
  for (let index = log.firstIndex; index <= log.lastIndex; index++) {
    if (index === fromEntry) earlier = new Set(Array.from(broker.replica.messages(), ({ position }) => position));
    const row = rowOf(index);
    if (row === null) replay.lose(index);
    else {
      const entry = await reader.read(row);
      if (entry.kind === entryKind.command) replay.apply(index, entryPayload(entry));
    }
    if (index % 4096 === 0) onProgress(index - log.firstIndex, log.lastIndex - log.firstIndex + 1);
  }
  return { broker, replay, replacements, earlier };
}

/** The positions of those `bodiless` messages that XA branches were to send. They are in no queue. */
export function findLostOfBranches({ broker, bodiless }: OfflineState): ReadonlySet<number> {
  const prepared = new Set(broker.replica.branchMessages().map(({ position }) => position));
  return new Set(bodiless.map(({ position }) => position).filter((position) => prepared.has(position)));
}

/** Returns whether later entries have removed the message of a lost entry from all queues that may have had it. */
function isSettled({ replica }: Broker, lost: LogPosition): boolean {
  const queues = [...replica.removedLostFrom(lost)];
  // A message to a topic is in several queues, and the lost entry does not show in which. It is settled only if all
  // bound queues have removed it.
  const isOfTopic = queues.length > 0 && queues.every((queue) => replica.topicOf(queue) !== null);
  // The lost entry does not show either which linked brokers were to get the message.
  if (isOfTopic && replica.hasLinked) return false;
  return isOfTopic ? replica.boundQueues().every((queue) => queues.includes(queue)) : queues.length > 0;
}

/** Returns whether no intact record follows the damage. */
export function isAtEnd({ file, offset }: Damage, { records, paths }: Survey): boolean {
  const last = records.count - 1;
  if (last < 0) return true;
  const at = paths.indexOf(file);
  return at > records.file(last) || (at === records.file(last) && offset >= records.offset(last));
}

/** Returns whether entries after the last intact one are lost. */
function isLostEnd(damage: Damage, survey: Survey): boolean {
  const { kind, entries } = damage;
  if (kind !== 'record') return false;
  return entries === null ? isAtEnd(damage, survey) : entries.to > survey.log.lastIndex;
}

/**
 * Returns new commands for the imports that have lost messages. This takes a pass over the log before the replay, and
 * only if the log lacks entries or a repair has replaced some.
 */
async function repairImports(
  broker: Broker,
  { log, records }: Survey,
  rowOf: (index: number) => number | null,
  reader: SurveyedRecordReader,
  lacksBeginning: boolean,
): Promise<ReadonlyMap<number, Uint8Array>> {
  const imports = broker.replica.damagedImports();
  let isDamaged = lacksBeginning;
  for (let index = log.firstIndex; index <= log.lastIndex && !isDamaged; index++) {
    const row = rowOf(index);
    isDamaged = row === null || records.length(row) === recordHeaderBytes + lostCommand.length;
  }
  for (let index = log.firstIndex; index <= log.lastIndex && isDamaged; index++) {
    const row = rowOf(index);
    const entry = row === null ? null : await reader.read(row);
    if (entry === null) imports.addLost(index);
    else if (entry.kind === entryKind.command) imports.add(index, entryPayload(entry));
  }
  return imports.replacements;
}

/**
 * Whether the record of a live message exists. An interrupted repair may have replaced the record by `lostCommand`
 * without removing the message from the state yet. Such a record counts as missing.
 */
async function hasMessage(finder: RecordFinder, position: LogPosition): Promise<boolean> {
  const bytes = finder.bytesOf(position);
  if (bytes === 0 || bytes > recordHeaderBytes + lostCommand.length) return bytes > 0;
  const entry = await finder.read(position);
  return entry !== null && !isLostCommand(entryPayload(entry));
}

function isLostCommand(command: Uint8Array): boolean {
  return command.length === lostCommand.length && command.every((byte, i) => byte === lostCommand[i]);
}

class Replay {
  readonly #broker: Broker;
  readonly lost: number[] = [];
  readonly abandoned: number[] = [];
  readonly unsubscribed: UnsubscribedMessage[] = [];
  /** The first command that has thrown, and the later ones that meet the same bug. */
  readonly failures: ApplyError[] = [];
  /** Topics of messages that are parts of a transaction, by position. */
  readonly #topicParts = new Map<number, string>();
  /** Positions that the current command has retained and released. The record files do not change. */
  readonly #retained = new Set<number>();
  readonly #released = new Set<number>();
  readonly #records: LiveRecords = {
    retain: (position) => void this.#retained.add(position),
    release: (position) => void this.#released.add(position),
  };
  readonly #replacements: ReadonlyMap<number, Uint8Array>;
  readonly #lacksBeginning: boolean;

  constructor(broker: Broker, replacements: ReadonlyMap<number, Uint8Array>, lacksBeginning: boolean) {
    this.#broker = broker;
    this.#replacements = replacements;
    this.#lacksBeginning = lacksBeginning;
  }

  /**
   * Records a lost entry, and abandons all open transactions. The entry may have belonged to any of them, and a
   * transaction that lacks an entry has no effect.
   */
  lose(index: number): void {
    this.lost.push(index);
    // The entry was a message of an import, whose other messages take effect without it.
    if (this.#replacements.has(index)) return;
    this.abandoned.push(...this.#broker.replica.abandonParts(index as LogPosition));
  }

  /** The end of the log is lost, so the open transactions are abandoned. */
  loseEnd(): void {
    const { replica } = this.#broker;
    this.abandoned.push(...replica.abandonParts((replica.applied + 1) as LogPosition));
  }

  apply(index: number, original: Uint8Array): void {
    const command = this.#replacements.get(index) ?? original;
    const hasLostEntries = this.lost.length > 0 || this.#lacksBeginning;
    if (this.#broker.replica.lacksParts(command, hasLostEntries)) {
      this.abandoned.push(...this.#broker.replica.abandonParts(index as LogPosition), index);
      return;
    }
    this.#retained.clear();
    this.#released.clear();
    try {
      this.#broker.apply(index as LogPosition, command, this.#records, []);
    } catch (error) {
      if (!(error instanceof ApplyError)) throw error;
      return this.#noteFailure(error);
    }
    if (hasLostEntries) this.#findUnsubscribed(index, command);
  }

  /**
   * The replay goes on after an entry has failed, so that a thousand failing entries do not take a thousand replays. A
   * failure at another place in the code may be a mere consequence of the first failure. It counts only if the next
   * replay meets it again.
   */
  #noteFailure(error: ApplyError): void {
    const [first = error] = this.failures;
    if (error.origin === first.origin) this.failures.push(error);
    this.lose(error.position);
  }

  /**
   * The master logs a topic message only if a subscription stores it. If none does in this replay, the entry that made
   * the subscription is lost.
   */
  #findUnsubscribed(index: number, command: Uint8Array): void {
    const summary = inspectCommand(command);
    const destination = summary?.queue ?? '';
    const topic = isNamedTopic(destination) ? destination : null;
    if (topic !== null && summary?.kind === 'part') this.#topicParts.set(index, topic);
    if (topic !== null && summary?.kind === 'message' && !this.#retained.has(index))
      this.unsubscribed.push({ index, topic });
    if (summary?.kind !== 'end') return;
    for (const [part, partTopic] of this.#topicParts)
      if (this.#released.has(part)) this.unsubscribed.push({ index: part, topic: partTopic });
    this.#topicParts.clear();
  }
}
