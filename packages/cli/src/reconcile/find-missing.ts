import { isInRanges, openParts, partEpochOf, readMessage, toLacking, toRanges } from '@lockstep/core';
import type { Ancestor, LiveMessage, LogExtent, Ranges, RemoteInterest, Succession } from '@lockstep/core';
import { isNamedTopic, isRetainedQueue, isTemporary } from '@lockstep/kernel';
import { messageHeaders } from '@lockstep/stomp-server';

import type { BrokerView } from './broker-view.ts';
import { continuesTermOf, entryIdAt, includes, isOverruled, KnownLog, sharedEnd } from './compare-logs.ts';
import type { EntryId, Lineage, LogReach, SharedEnd } from './compare-logs.ts';
import { lineageOfLog } from './kinship.ts';
import { MissedRuns } from './missed-runs.ts';
import type { OldLog } from './old-log.ts';
import type { LogSummary } from './saved-log.ts';

/** A message of an old log that the broker has never had. */
export interface MissingMessage {
  readonly log: OldLog;
  /** If the message was on its way to linked brokers, its destination is a topic. */
  readonly live: LiveMessage;
  /**
   * The queue in which the message will wait. For a message to linked brokers, it is the topic, unless `--only` names
   * one link.
   */
  readonly queue: string;
  readonly timestampMs: number;
  /**
   * The SEND from which the message stems; null if that SEND had no duplicate id. `isOfSchedule` is true if the imported
   * message does not show the id and time of the SEND: the run of a schedule lacks the id, and a repeating schedule is
   * imported with the time of its next run.
   */
  readonly send: { readonly id: string; readonly timestampMs: number; readonly isOfSchedule: boolean } | null;
  /**
   * The message belongs to a transaction that may or may not have been committed before the takeover, so the broker may
   * have had it. See `#findDoubt`.
   */
  readonly isDoubtful: boolean;
}

/** The result of comparing one old log with the broker. */
export interface LogDifference {
  readonly log: OldLog;
  /** The last entry that the broker shares with `log`. */
  readonly shared: number;
  readonly messages: readonly MissingMessage[];
  /** The number of missing messages whose records are in none of the sources. */
  readonly unreadable: number;
  /** The positions of the log's prepared XA branches that the broker lacks. No import can bring them. */
  readonly branches: readonly number[];
  /** Whether the broker has had the declaration that the log makes at this position. */
  readonly hasHad: (position: number) => boolean;
  /**
   * Whether the broker's own log has the entry at this position. Even up to `shared` it may have another one, if the
   * broker was restored from a master that was cut off.
   */
  readonly isOwn: (position: number) => boolean;
  /** An operator has asked for these messages, although the broker may have had them. */
  readonly isRequested?: boolean;
}

/** The last entry that a restore has kept of an old cluster, and the positions that the restore has made valid. */
interface OverruledEnd extends Ancestor {
  readonly uncommitted: Ranges;
}

/**
 * Finds the messages that the broker has never had. The caller passes the old logs one by one, the one with the latest
 * end first. This class remembers each log, so that the logs that follow do not bring the same message again.
 */
export class MissingMessages {
  /** The compared logs. The import stores them in the broker's state, together with the missing messages. */
  readonly added: LogExtent[] = [];
  readonly #broker: BrokerView;
  readonly #known: LogExtent[];

  constructor(broker: BrokerView) {
    this.#broker = broker;
    this.#known = broker.basis.reconciliations.flatMap(({ logs }) => logs);
  }

  /**
   * Returns the log's cluster and its ancestors, which tell where the log parts from the broker's. If the log does not
   * show that, `fromEntry` decides: it is the first entry that the broker lacks. Returns null if neither tells.
   */
  lineageOf(log: OldLog, fromEntry: number | null): Lineage | null {
    const { head } = log;
    const { lineage } = this.#broker;
    const own = this.#completeLineage(lineageOfLog(log));
    const shared = sharedEnd(own, lineage)?.position;
    if (shared !== undefined && shared !== Infinity) return own;
    if (head.broker !== this.#broker.basis.broker) return null;
    const from = shared === undefined && this.#isFoundedAnew(head, fromEntry) ? 1 : fromEntry;
    if (from === null) return null;
    // The broker may have been started with an old copy of its data. The old log then has the broker's cluster id, but
    // different entries from `from` on. It gets a cluster id of its own, so that the two logs stay distinct.
    const clusterId = shared === undefined ? own.clusterId : `${own.clusterId} from ${from}`;
    return { clusterId, ancestors: [{ clusterId: lineage.clusterId, position: from - 1, term: 0 }] };
  }

  /**
   * Adds the ancestors that the log of a witness lacks. If a restore has made a cluster from another one, only the
   * replicated state records that, and a witness has no state. The ancestors then come from an already compared log of
   * the witness's cluster, or of a successor of that cluster.
   */
  #completeLineage(own: Lineage): Lineage {
    if (sharedEnd(own, this.#broker.lineage) !== null) return own;
    const { clusterId } = own;
    for (const known of this.#known) {
      const depth = [...known.ancestors, known].findIndex((cluster) => cluster.clusterId === clusterId);
      if (depth > 0) return { clusterId, ancestors: known.ancestors.slice(0, depth) };
    }
    return own;
  }

  /**
   * A first site that has lost its disks can found a new cluster, whose log shares no entry with the broker. Returns
   * whether the log is known to be of such a cluster. There are two signs: the broker has told the log's node to set
   * its data aside, or the operator has passed the first entry after the takeover as `fromEntry`.
   */
  #isFoundedAnew({ successorId }: LogSummary, fromEntry: number | null): boolean {
    const { basis, lineage } = this.#broker;
    if ([lineage, ...lineage.ancestors].some(({ clusterId }) => clusterId === successorId)) return true;
    return basis.formers.some(({ position }) => position + 1 === fromEntry);
  }

  /** Call `log.loadBase` first. Returns null if the logs that were compared before include all of this one. */
  async compare(log: OldLog, lineage: Lineage): Promise<LogDifference | null> {
    const reach = { ...lineage, ...log.reach, holes: [], lacking: [], isInherited: false };
    if (this.#known.some((known) => includes(known, reach))) return null;
    const shared = sharedEnd(lineage, this.#broker.lineage)!;
    const open: Set<number>[] = [];
    let interests: readonly RemoteInterest[] | null = null;
    await log.replay(this.#broker, shared.position, () => {
      open.push(new Set(openParts(log.replica.state)));
      interests = log.replica.state.links.interests.all();
    });
    const ownLacking = this.#broker.basis.successions.map(lackingOf);
    const openRanges = open.map((parts) => toRanges(parts));
    const ownOverruled = this.#findOverruled(log, shared)
      .filter((end) => !continuesTermOf(end, this.#broker.lineage))
      .map(({ uncommitted }) => uncommitted);
    const own = new KnownLog(shared, null, [...ownLacking, ...openRanges, ...ownOverruled]);
    const isExact = open.length > 0 || this.#recordsOpenParts(log, shared);
    const { imported, inherited } = this.#sortReconciliations(log, shared.position);
    const others = this.#known.flatMap((extent) => {
      const end = sharedEnd(extent, lineage);
      if (end === null) return [];
      const overruled = this.#findOverruled(log, end).map(({ uncommitted }) => uncommitted);
      return [new KnownLog(end, extent, [extent.lacking, ...overruled])];
    });
    const hasHad = (position: number): boolean =>
      [own, ...others].some((known) => known.has(entryIdAt(log.head, position)));
    const isOwn = (position: number): boolean => own.has(entryIdAt(log.head, position));
    const runs = new MissedRuns(this.#broker, log, lineage, own, shared.position, interests);
    const had = { own, others, runs, imported, isExact };
    const { messages, unreadable, positions } = await this.#select(log, had, shared);
    const { state } = log.replica;
    // The messages of prepared branches are not imported, so a later log that has their commit must still bring them.
    const prepared = log.replica.branchMessages().map(({ position }) => position);
    const lacking = toLacking(state, [...unreadable, ...log.abandoned, ...prepared], positions);
    const branches = log.replica
      .pendingBranches()
      .map(({ position }) => position)
      .filter((position) => !isOwn(position));
    const extent = {
      ...reach,
      holes: log.holes,
      lacking: joinRanges(lacking, ...state.recoveries.successions.map(lackingOf)),
    };
    // `inherited` are older logs whose messages the source's cluster has imported. If the source has lost entries or
    // records, those logs may have the only copies, so they must not count as compared.
    const isComplete = unreadable.length + log.holes.length + log.abandoned.length === 0;
    if (isComplete) for (const older of inherited) this.#add(older);
    this.#add(extent);
    return { log, shared: shared.position, messages, unreadable: unreadable.length, branches, hasHad, isOwn };
  }

  #add(extent: LogExtent): void {
    if (this.#known.some((known) => includes(known, extent))) return;
    this.#known.push(extent);
    this.added.push(extent);
  }

  /**
   * The source's cluster may stem from a restore that has made uncommitted entries valid (see `isOverruled`). Returns
   * those restores, if a log that shares only the entries up to `shared` with the source may lack their messages.
   */
  #findOverruled({ replica }: OldLog, shared: SharedEnd): readonly OverruledEnd[] {
    return replica.state.recoveries.successions.flatMap(({ uncommitted, ...end }) =>
      uncommitted !== undefined && shared.position <= end.position && this.#isOverruled(end)
        ? [{ ...end, uncommitted }]
        : [],
    );
  }

  #isOverruled(end: Ancestor): boolean {
    const { lineage, basis } = this.#broker;
    const ends = basis.history?.starts.map(({ previousTerm, index }) => [previousTerm, index - 1] as const) ?? [];
    const own: LogReach = { ...lineage, decidedTerm: basis.history?.last.term ?? 0, ends };
    return isOverruled(end, [own, ...this.#known]);
  }

  /**
   * Whether the takeover at the shared entry has recorded its open transactions, as takeovers do from feature level 6
   * on.
   */
  #recordsOpenParts({ replica }: OldLog, shared: SharedEnd): boolean {
    const all = [...this.#broker.basis.successions, ...replica.state.recoveries.successions];
    return all.some(({ position }) => position === shared.position);
  }

  /**
   * The source is the log that is being compared. Its cluster may itself have imported messages from older logs, in
   * reconciliations of its own. This method sorts those reconciliations into two groups:
   * - The broker has taken the same older logs, and so has their messages. `imported` has the positions of these
   *   messages in the source.
   * - The broker has not taken them, and gets their messages from the source. `inherited` has these older logs, which
   *   the broker need not compare afterwards.
   *
   * An inherited log counts as known only after the source's messages are selected, because the two logs begin with the
   * same entries. For example, site A has the entries 1 to 20. D takes over at entry 13, and imports 14 to 20. Then D
   * is lost, and the broker starts from a backup of entry 10. The entries 11 to 13 are in A's log, but the broker must
   * get them from D's disk.
   */
  #sortReconciliations({ replica }: OldLog, shared: number): { imported: Ranges; inherited: readonly LogExtent[] } {
    const imported: [number, number][] = [];
    const inherited: LogExtent[] = [];
    for (const { from, position, logs } of replica.state.recoveries.reconciliations) {
      if (position <= shared) continue;
      // A reconciliation without logs comes from `restore --only`, which compares none. It never counts as taken.
      const isTaken = logs.length > 0 && logs.every((log) => this.#hasTaken(log));
      if (isTaken) imported.push([from, position]);
      else inherited.push(...logs);
    }
    return { imported, inherited };
  }

  /** Whether the broker has compared all of this log, or has all of it at the beginning of its own log. */
  #hasTaken(log: LogExtent): boolean {
    // The source's cluster has imported all of `log`, including entries that were never committed. If the broker knows
    // a log with different entries at those positions, it may have skipped their messages (see `isOverruled`).
    const [lastTerm, position] = log.ends.at(-1) ?? [Infinity, 0];
    const last = { clusterId: log.clusterId, position, term: lastTerm };
    if (log.isCommitted !== true && this.#isOverruled(last))
      return continuesTermOf(last, this.#broker.lineage) && this.#beginsWith(log);
    return this.#known.some((known) => !known.isInherited && includes(known, log)) || this.#beginsWith(log);
  }

  #beginsWith(log: LogExtent): boolean {
    const { lineage, basis } = this.#broker;
    const end = sharedEnd(log, lineage);
    if (end === null || end.position === Infinity) return false;
    if (basis.successions.some((one) => reachesIntoEmptyEnd(log, one))) return false;
    const lacking = joinRanges(...basis.successions.map((one) => one.lacking));
    const ends = log.ends.flatMap(([term]) => (term <= end.term ? [[term, end.position] as const] : []));
    return includes({ ...log, ends, holes: [], lacking }, log);
  }

  async #select(
    log: OldLog,
    {
      own,
      others,
      runs,
      imported,
      isExact,
    }: { own: KnownLog; others: readonly KnownLog[]; runs: MissedRuns; imported: Ranges; isExact: boolean },
    shared: SharedEnd,
  ): Promise<{ messages: readonly MissingMessage[]; unreadable: readonly number[]; positions: readonly number[] }> {
    const { replica } = log;
    const { declarations } = replica.state;
    const [messages, unreadable, positions]: [MissingMessage[], number[], number[]] = [[], [], []];
    const forLinks = [...replica.linkRecovery.topicMessages()].filter(({ destination }) => isNamedTopic(destination));
    for (const all of [replica.messages(), forLinks]) {
      for (const live of all) {
        const { position, destination } = live;
        positions.push(position);
        // Temporary and exclusive queues have ended with their owners' connections to the lost site.
        if (isTemporary(destination) || declarations.exclusiveOf(destination) !== undefined) continue;
        // A log that lacks the entry that made a subscription has put no message into the queue of that subscription.
        const bound = declarations.bindingOf(destination)?.position ?? 0;
        // If the subscription's entry is compacted, only a range is known for its term. The lowest term is assumed, so
        // that the terms of the subscription's messages decide whether the broker has had them.
        const binding = entryIdAt(log.head, bound);
        const isBoundHere = own.has({ ...binding, termMax: binding.termMin });
        const mayBeOwn = isBoundHere || bound > shared.position || isRetainedQueue(destination);
        if (mayBeOwn && isExact && own.has(entryIdAt(log.head, position))) continue;
        const entry = await log.read(position);
        const lineage = await log.lineageOf(position, entry);
        const record = entry?.command ?? null;
        const doubt = isExact ? false : this.#findDoubt(log, lineage, record, shared.position);
        const run = record === null ? null : await runs.find(live, record, lineage);
        const schedulePosition = run?.schedulePosition ?? 0;
        // If `schedulePosition` is set, the broker has the schedule at that position, but its own run has missed this queue. Having
        // the schedule then does not count as having the message.
        const origins = lineage.filter((one) => one.position !== schedulePosition);
        const has = (known: KnownLog): boolean =>
          known.hasMessage(origins) && (schedulePosition === 0 || !known.isHole(schedulePosition));
        if (mayBeOwn && doubt === false && has(own)) continue;
        // A topic message is kept for a linked broker only if an earlier entry has stored that broker's interest. Any
        // earlier entry can be that one, so a log with a hole before the message may not have kept the message.
        const isBoundIn = (known: KnownLog): boolean =>
          all === forLinks
            ? !known.hasHoleBefore(position)
            : isBoundHere || isRetainedQueue(destination) || !known.isHole(bound);
        const holders = others.filter(has);
        if (holders.some((known) => isBoundIn(known) && !known.isOvertakenBy(holders[0]!, origins))) continue;
        if (await isImportedAt(log, lineage, imported)) continue;
        if (record === null) unreadable.push(position);
        else {
          const { timestampMs } = readMessage(record, live);
          const send = await readSend(log, live, record, lineage);
          const found = run?.live ?? live;
          messages.push({
            log,
            live: found,
            queue: found.destination,
            timestampMs,
            send,
            isDoubtful: doubt === 'maybe',
          });
        }
      }
    }
    return { messages: await this.#withoutWaiting(messages, shared.position), unreadable, positions };
  }

  /**
   * A takeover below feature level 6 has not recorded which transactions were open. The messages of those transactions
   * have positions before the shared entry, but the broker has never delivered them, because it lacks the COMMIT.
   * Returns whether this message is of such a transaction.
   *
   * The broker's state lists an open transaction until the node of its client serves again, and drops an open import at
   * once. So for a transaction whose node has served since, and for an import, nothing shows whether it was open at the
   * takeover. The answer is then `maybe`.
   */
  #findDoubt(
    { head }: OldLog,
    lineage: readonly EntryId[],
    record: Uint8Array | null,
    shared: number,
  ): boolean | 'maybe' {
    const { sequences } = this.#broker.basis;
    const first = lineage.find(({ position }) => position <= shared);
    if (first === undefined) return false;
    if (sequences.some(({ parts }) => parts.includes(first.position))) return true;
    const epoch = record !== null && first === lineage[0] ? partEpochOf(record) : null;
    if (epoch === null || sequences.some((sequence) => sequence.epoch === epoch)) return false;
    const hasServed = sequences.some((one) => one.epoch > shared && head.voters.flat().includes(one.node));
    return epoch === 0 || hasServed ? 'maybe' : false;
  }

  async #withoutWaiting(messages: readonly MissingMessage[], shared: number): Promise<readonly MissingMessage[]> {
    const doubtful = messages.filter(({ isDoubtful }) => isDoubtful);
    const questions = doubtful.map(({ live }) => ({ queue: live.destination, position: live.position }));
    const answers = await this.#broker.ask(shared, 'messages', questions);
    const waiting = new Set(doubtful.filter((_, i) => answers[i]));
    return messages.filter((message) => !waiting.has(message));
  }
}

async function readSend(
  log: OldLog,
  live: LiveMessage,
  own: Uint8Array,
  lineage: readonly EntryId[],
): Promise<MissingMessage['send']> {
  for (const [i, { position }] of lineage.entries()) {
    const record = i === 0 ? own : ((await log.read(position))?.command ?? null);
    const { attributes = null, timestampMs = 0 } = record === null ? {} : readMessage(record, live);
    if (attributes === null || attributes.duplicateId === '') continue;
    const { duplicateId: id, schedule } = attributes;
    const repeats = schedule !== null && (schedule.repeat > 0 || schedule.cron !== '');
    return { id, timestampMs, isOfSchedule: i > 0 || repeats };
  }
  return lineage.length === 1 ? null : readSendOfRun(log, live, own);
}

/**
 * Finds the SEND behind a run if compaction has removed the record of the schedule. The run has the schedule's headers,
 * including `duplicate-id`, and the state remembers the time of the SEND with that id.
 */
function readSendOfRun({ replica }: OldLog, live: LiveMessage, record: Uint8Array): MissingMessage['send'] {
  const run = readMessage(record, live);
  const [, id] = messageHeaders(run, false, 1).find(([name]) => name === 'duplicate-id') ?? [];
  if (id === undefined || (run.schedulePosition ?? 0) === 0) return null;
  const use = { destination: run.topic ?? run.destination, id, timestampMs: run.timestampMs };
  return { id, timestampMs: replica.state.duplicateIds.findResent(use) ?? run.timestampMs, isOfSchedule: true };
}

/**
 * Whether the message stems from one of these imports. Its position alone does not tell, because clients go on sending
 * during an import.
 */
async function isImportedAt(log: OldLog, lineage: readonly EntryId[], imports: Ranges): Promise<boolean> {
  const { position } = lineage.at(-1)!;
  const record = isInRanges(imports, position) ? ((await log.read(position))?.command ?? null) : null;
  return record !== null && partEpochOf(record) === 0;
}

/** Returns the positions at which another log of the former cluster may have messages that its successor lacks. */
function lackingOf({ lacking, emptyEnd = [] }: Succession): Ranges {
  return joinRanges(lacking, emptyEnd);
}

/** Whether the log has entries of an earlier term at the positions of `Succession.emptyEnd`. */
function reachesIntoEmptyEnd({ ends }: LogExtent, { term, emptyEnd = [] }: Succession): boolean {
  return emptyEnd.some(([first]) => ends.some(([endTerm, last]) => endTerm < term && last >= first));
}

function joinRanges(...all: readonly Ranges[]): Ranges {
  const joined: [number, number][] = [];
  for (const [first, last] of all.flat().toSorted(([one], [other]) => one - other)) {
    const before = joined.at(-1);
    if (before !== undefined && first <= before[1] + 1) before[1] = Math.max(before[1], last);
    else joined.push([first, last]);
  }
  return joined;
}
