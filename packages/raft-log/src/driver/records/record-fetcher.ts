import { isOutOfSpace } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { DriverContext } from '../context.ts';
import { releaseLargeBuffer, trimLargeBuffers } from '../large-memory.ts';
import { LiveSet } from '../live-set.ts';
import type { LivePositions } from '../live-set.ts';
import type { Records } from '../peers/messages.ts';
import type { RecordDamage } from '../storage-types.ts';
import { arrangeInFiles, findMissingRecords, orderSources, planRequest, selectRecords } from './record-requests.ts';
import type { Download, DownloadResult, FetchedRun, RecordRequest } from './record-requests.ts';
import { missingRecord, Repairs } from './repairs.ts';
import type { RepairOutcome } from './repairs.ts';

/** Records that have arrived and are not on disk yet. */
interface Answer {
  readonly request: RecordRequest;
  readonly peer: NodeId;
  readonly runs: readonly FetchedRun[];
  readonly memory: Uint8Array;
}

/**
 * The size of an answer, and the number of requests in flight. Together they are enough to keep disk and network busy,
 * and too little to delay heartbeats.
 */
const answerBytes = 512 * 1024;
const inFlightMax = 8;
/** Positions in one request: before the size of the records is known, and at most. */
const countDefault = 1024;
const countMax = 16_384;
/** Bytes per file of the record store, which share one fsync. Up to twice as much may be in memory. */
const fileBytes = 16 * 1024 * 1024;
/** Silence of a member after which the next one is asked. */
const answerMs = 2000;
/**
 * The download of a snapshot's records stops waiting for members that have not answered for this long. It always waits
 * for the leader.
 */
const skipMs = 3000;
/** An attempt ends after this time even if members are unreachable, because a consumer may wait for the message. */
const giveUpMs = 15_000;
/**
 * The pause before another attempt doubles between these limits. Otherwise two members that lack the same record would
 * flood each other with requests: a request for a missing record makes the asked member fetch that record too.
 */
const delayMinMs = 250;
const delayMaxMs = 8000;

/**
 * Fetches live records from other members and adds them to the record store: those that are damaged or missing here,
 * and those of a received snapshot. Committed records are the same on all members, so any intact copy will do.
 *
 * Each missing position belongs to one request, which is waiting, in flight or postponed, unless its record is being
 * read again or written. An answer splits the request into records to write and new requests for the rest.
 */
export class RecordFetcher {
  readonly #context: DriverContext;
  readonly #missing = new LiveSet();
  readonly #repairs: Repairs;
  #download: Download | null = null;
  #waiting: RecordRequest[] = [];
  /** In the order of sending, in which a member also answers. */
  #inFlight: { readonly request: RecordRequest; readonly peer: NodeId; silentSinceMs: number }[] = [];
  #postponed: { readonly positions: readonly number[]; readonly delayMs: number; readonly untilMs: number }[] = [];
  /** Members whose latest request had no usable answer. They are asked last, in this order. */
  readonly #unhelpful = new Set<NodeId>();
  #unwritten: Answer[] = [];
  #unwrittenBytes = 0;
  #isWriting = false;
  #lastId = 0;
  /** Number of records that fill an answer, judged by the latest one. */
  #count = countDefault;

  constructor(context: DriverContext) {
    this.#context = context;
    this.#repairs = new Repairs(context.log);
  }

  get missingCount(): number {
    return this.#missing.size;
  }

  /**
   * Returns one outcome for each damage, in this order. A lost record is requested again while it is live, and a later
   * call gets the outcome of the next attempt. Never rejects, and never resolves once the log has stopped.
   */
  repair(damages: readonly RecordDamage[]): Promise<readonly RepairOutcome[]> {
    const outcomes = damages.map((damage) => this.#repairs.wait(damage));
    const added: number[] = [];
    for (const { position } of damages) {
      if (!this.#missing.has(position)) added.push(position);
      this.#missing.retain(position);
    }
    void this.#beginAttempt(
      added.sort((one, other) => one - other),
      0,
    );
    return Promise.all(outcomes);
  }

  /**
   * Fetches the live records that this node lacks at its start. There are two causes: damage has destroyed even the
   * list of records in a file, or a snapshot was transferred without the records that later entries release.
   */
  async recover(): Promise<void> {
    const missing = await findMissingRecords(this.#context, this.#context.live);
    for (let at = missing.next(1); at !== null;) {
      const damages: RecordDamage[] = [];
      for (; at !== null && damages.length < countDefault; at = missing.next(at + 1)) damages.push(missingRecord(at));
      await this.repair(damages);
    }
  }

  /**
   * Fetches the records of a snapshot that this node lacks, for one snapshot at a time. `live` has all records that the
   * snapshot refers to, and `missing` those to fetch; this call empties `missing`. Resolves when all available records
   * are on disk. A record counts as unavailable only after `leader` has said that it has no copy. Rejects when the disk
   * is full.
   */
  download(
    missing: LiveSet,
    live: LivePositions,
    leader: NodeId,
    makeRoom?: Download['makeRoom'],
  ): Promise<DownloadResult> {
    return new Promise((resolve, reject) => {
      const result = { completeAt: 0, lacking: [], records: 0, bytes: 0 };
      this.#download = { open: missing, live, leader, makeRoom, cursor: 1, result, resolve, reject };
      this.#proceed();
    });
  }

  /**
   * Ends the download, whose promise never resolves. The fetched records stay on disk, so the next download needs only
   * the rest.
   */
  abandonDownload(): void {
    this.#download = null;
    trimLargeBuffers();
    this.#dropUnneededRequests();
  }

  receive(answer: Records, peer: NodeId): void {
    const sentAt = this.#inFlight.findIndex(({ request }) => request.id === answer.request);
    const request = this.#inFlight[sentAt]?.request ?? this.#waiting.find(({ id }) => id === answer.request);
    if (this.#context.isStopped || request?.asked.has(peer) !== true) return;
    const runs = selectRecords(answer, request);
    if (runs === null) {
      // The answer is damaged, or the member has not applied the entries yet. The next tick asks again.
      this.#recall((sent) => sent.request === request && sent.peer === peer, true);
      return;
    }
    const nowMs = this.#context.clock.monotonicMs();
    for (const later of this.#inFlight.slice(sentAt + 1)) if (later.peer === peer) later.silentSinceMs = nowMs;
    this.#inFlight = this.#inFlight.filter((sent) => sent.request !== request);
    this.#waiting = this.#waiting.filter((other) => other !== request);
    this.#unhelpful.delete(peer);
    this.#split(request, peer, answer, runs);
    this.#proceed();
  }

  /**
   * Called when a member has connected again. The requests that were in flight to it are lost, and it may have records
   * that were unavailable before.
   */
  onReconnect(peer: NodeId): void {
    this.#recall((sent) => sent.peer === peer, false);
    for (const request of this.#waiting) request.asked.delete(peer);
    this.#postponed = this.#postponed.map(({ positions }) => ({ positions, delayMs: 0, untilMs: -Infinity }));
    this.#proceed();
  }

  tick(): void {
    if (this.#missing.size === 0 && this.#download === null) return;
    const nowMs = this.#context.clock.monotonicMs();
    this.#recall(({ silentSinceMs }) => nowMs - silentSinceMs >= answerMs, true);
    if (this.#repairs.size > 0) this.#dropUnneededRequests();
    const due = this.#postponed.filter(({ untilMs }) => untilMs <= nowMs);
    if (due.length > 0) this.#postponed = this.#postponed.filter(({ untilMs }) => untilMs > nowMs);
    for (const { positions, delayMs } of due) void this.#beginAttempt(positions, delayMs);
    this.#proceed();
  }

  /** Reads damaged records again before it asks for them: one failed read does not prove that the data is damaged. */
  async #beginAttempt(positions: readonly number[], delayMs: number): Promise<void> {
    const context = this.#context;
    const wanted: number[] = [];
    try {
      for (const position of positions) this.#repairs.beginAttempt(position);
      for (const position of positions) {
        const isIntact = this.#repairs.has(position) && (await context.storage.reader.reread(position));
        if (context.isStopped) return;
        if (isIntact) this.#found(position, null);
        else {
          this.#repairs.confirmDamage(position);
          wanted.push(position);
        }
      }
    } catch (error) {
      context.fail(error);
      return;
    }
    for (let start = 0; start < wanted.length;) {
      let at = start;
      const planned = planRequest(wanted[start]!, () => wanted[++at] ?? null, context.live, this.#count);
      this.#addRequest(planned, [], delayMs);
      start += planned.length;
    }
    this.#proceed();
  }

  #addRequest(wanted: readonly number[], withoutCopy: readonly NodeId[], delayMs: number, deadAtIndex = 0): void {
    const positions = this.#dropUnneeded(wanted);
    if (positions.length === 0) return;
    const range = { id: ++this.#lastId, from: positions[0]!, to: positions.at(-1)! + 1, positions };
    const createdAtMs = this.#context.clock.monotonicMs();
    this.#waiting.push({ ...range, withoutCopy, asked: new Set(), createdAtMs, delayMs, deadAtIndex });
  }

  /**
   * The request loop. Waiting requests are sent before the download makes new ones, so that a repair never waits for
   * the whole download.
   */
  #proceed(): void {
    if (this.#context.isStopped) return;
    const sources = orderSources(this.#context, this.#download?.leader ?? null, this.#unhelpful);
    for (let isPlanned = true; isPlanned; isPlanned = this.#hasRoom && this.#planDownload(sources))
      this.#waiting = this.#waiting.filter((request) => !this.#dispatch(request, sources));
    if (!this.#isWriting) void this.#write();
    const download = this.#download;
    if (download === null || download.open.size > 0) return;
    this.#download = null;
    trimLargeBuffers();
    download.result.lacking.sort((one, other) => one - other);
    download.resolve(download.result);
  }

  get #hasRoom(): boolean {
    return this.#inFlight.length < inFlightMax && this.#unwrittenBytes < 2 * fileBytes;
  }

  /** Makes the download's next request. Returns false if there is none. */
  #planDownload(sources: readonly NodeId[]): boolean {
    const download = this.#download;
    if (download === null || !sources.some((peer) => this.#context.isReachable(peer))) return false;
    const next = (position: number): number | null => {
      let at = download.open.next(position + 1);
      while (at !== null && this.#missing.has(at)) at = download.open.next(at + 1);
      return at;
    };
    const first = next(download.cursor - 1);
    if (first === null) return false;
    const positions = planRequest(first, next, download.live, this.#count);
    download.cursor = positions.at(-1)! + 1;
    for (const position of positions) this.#missing.retain(position);
    this.#addRequest(positions, [], 0);
    return true;
  }

  /** Sends a waiting request, or ends it if no member can help. Returns false if it goes on waiting. */
  #dispatch(request: RecordRequest, sources: readonly NodeId[]): boolean {
    const context = this.#context;
    const { id, from, to, withoutCopy, asked } = request;
    const nowMs = context.clock.monotonicMs();
    const ageMs = nowMs - request.createdAtMs;
    const left = sources.filter((peer) => !withoutCopy.includes(peer));
    const reachable = left.filter((peer) => context.isReachable(peer));
    const isExhausted = reachable.every((peer) => asked.has(peer) && ageMs >= skipMs);
    this.#excludeFromDownload(request, isExhausted);
    if (request.positions.length === 0) return true;
    // A member has said that the records are dead once entry `deadAtIndex` is applied, so the request waits for that
    // entry. If this node's state still refers to the records then, the other members are asked.
    if (request.deadAtIndex > context.appliedIndex) return false;
    if (left.length === 0) {
      const reason =
        sources.length === 0 ? 'there is no other member to fetch it from' : 'no member has an intact copy';
      this.#postpone(request.positions, request.delayMs, reason);
    } else if (ageMs >= giveUpMs && isExhausted) {
      const problem = reachable.length > 0 ? 'no answer from' : 'no connection to';
      const names = left.map((peer) => `node ${peer}`).join(' and ');
      this.#postpone(request.positions, request.delayMs, `it cannot be fetched now: ${problem} ${names}`);
    } else {
      const peer = reachable.find((one) => !asked.has(one)) ?? reachable[0];
      if (peer === undefined || !this.#hasRoom) return false;
      asked.add(peer);
      this.#inFlight.push({ request, peer, silentSinceMs: nowMs });
      context.send(peer, { type: 'recordsWant', request: id, from, to, bytesMax: answerBytes });
    }
    return true;
  }

  /**
   * Lets the download finish without the request's records, if a later entry releases them or no member can send them
   * now.
   */
  #excludeFromDownload(request: RecordRequest, isExhausted: boolean): void {
    const download = this.#download;
    const { deadAtIndex, withoutCopy } = request;
    if (download === null) return;
    const isDead = deadAtIndex > this.#context.appliedIndex;
    if (!isDead && !(isExhausted && withoutCopy.includes(download.leader))) return;
    const { open, result } = download;
    for (const position of request.positions) {
      if (!open.release(position)) continue;
      if (isDead) result.completeAt = Math.max(result.completeAt, deadAtIndex);
      else result.lacking.push(position);
    }
    request.positions = this.#dropUnneeded(request.positions);
  }

  #split(request: RecordRequest, peer: NodeId, answer: Records, runs: readonly FetchedRun[]): void {
    const { positions, withoutCopy, delayMs } = request;
    const [rest, lacking, dead]: [number[], number[], number[]] = [[], [], []];
    const [found, unreadable] = [runs.flatMap((run) => run.positions), new Set(answer.lacking)];
    let at = 0;
    for (const position of positions) {
      if (found[at] === position) at++;
      else (position >= answer.next ? rest : unreadable.has(position) ? lacking : dead).push(position);
    }
    this.#addRequest(rest, withoutCopy, delayMs);
    this.#addRequest(lacking, [...withoutCopy, peer], delayMs);
    this.#addRequest(dead, [...withoutCopy, peer], delayMs, answer.appliedIndex);
    if (found.length === 0) return;
    this.#count = Math.max(1, Math.min(countMax, Math.floor((answerBytes * found.length) / answer.bytes.length)));
    this.#unwritten.push({ request, peer, runs, memory: answer.bytes });
    this.#unwrittenBytes += answer.bytes.length;
  }

  /** Writes full files while the next records arrive. A smaller one is written when a reader waits, and at the end. */
  async #write(): Promise<void> {
    const isAwaited = ({ runs }: Answer): boolean =>
      runs.some((run) => run.positions.some((at) => this.#repairs.has(at)));
    const isDue =
      this.#unwrittenBytes >= fileBytes ||
      this.#inFlight.length === 0 ||
      (this.#repairs.size > 0 && this.#unwritten.some(isAwaited));
    if (this.#unwritten.length === 0 || !isDue) return;
    const answers = this.#unwritten.splice(0);
    const writtenBytes = this.#unwrittenBytes;
    this.#unwrittenBytes = 0;
    this.#isWriting = true;
    try {
      if (this.#download?.makeRoom !== undefined) await this.#download.makeRoom(writtenBytes);
      if (this.#context.isStopped) return;
      for (const file of arrangeInFiles(answers.flatMap(({ runs }) => runs)))
        await this.#context.storage.addRecordBatches(file);
      if (this.#context.isStopped) return;
      for (const { peer, runs, memory } of answers) {
        for (const { positions, bytes } of runs) {
          for (const position of positions) this.#found(position, peer);
          if (this.#download === null) continue;
          this.#download.result.records += positions.length;
          this.#download.result.bytes += bytes.length;
        }
        releaseLargeBuffer(memory);
      }
    } catch (error) {
      if (!isOutOfSpace(error)) this.#context.fail(error);
      // A full disk is not fatal here: other members have the records, and there may be space later.
      else this.#handleFullDisk(answers, error);
    }
    this.#isWriting = false;
    this.#proceed();
  }

  #handleFullDisk(answers: readonly Answer[], error: unknown): void {
    this.#download?.reject(error);
    this.abandonDownload();
    for (const { request, runs } of answers) {
      const positions = runs.flatMap((run) => run.positions);
      this.#postpone(positions, request.delayMs, 'there is not enough disk space for an intact copy');
    }
  }

  /** An intact copy is on disk. `from`: the member that sent it; null: it was there. */
  #found(position: number, from: NodeId | null): void {
    this.#missing.release(position);
    this.#download?.open.release(position);
    if (from === null) this.#repairs.conclude(position, 'intact');
    else this.#repairs.conclude(position, 'fetched', from);
  }

  #postpone(wanted: readonly number[], lastDelayMs: number, reason: string): void {
    const positions = this.#dropUnneeded(wanted);
    for (const position of positions) this.#repairs.failAttempt(position, reason);
    const delayMs = Math.min(delayMaxMs, Math.max(delayMinMs, 2 * lastDelayMs));
    if (positions.length > 0)
      this.#postponed.push({ positions, delayMs, untilMs: this.#context.clock.monotonicMs() + delayMs });
  }

  /** Makes requests in flight wait again. */
  #recall(
    matches: (sent: { request: RecordRequest; peer: NodeId; silentSinceMs: number }) => boolean,
    isUnhelpful: boolean,
  ): void {
    for (const { request, peer } of this.#inFlight.filter(matches)) {
      this.#waiting.push(request);
      if (!isUnhelpful) continue;
      this.#unhelpful.delete(peer);
      this.#unhelpful.add(peer);
    }
    this.#inFlight = this.#inFlight.filter((sent) => !matches(sent));
  }

  /** Returns the positions that a repair or the download still needs. The others are no longer missing. */
  #dropUnneeded(positions: readonly number[]): readonly number[] {
    return positions.filter((position) => {
      if (this.#repairs.has(position) && !this.#context.live.has(position)) this.#repairs.conclude(position, 'gone');
      const isNeeded = this.#repairs.has(position) || this.#download?.open.has(position) === true;
      if (!isNeeded) this.#missing.release(position);
      return isNeeded;
    });
  }

  #dropUnneededRequests(): void {
    const isNeeded = (request: RecordRequest): boolean => {
      request.positions = this.#dropUnneeded(request.positions);
      return request.positions.length > 0;
    };
    this.#waiting = this.#waiting.filter(isNeeded);
    this.#inFlight = this.#inFlight.filter(({ request }) => isNeeded(request));
  }
}
