import type { FiguresSample, QueueSample } from '@lockstep/api';
import type { QueueCounters, QueueFeed, QueueStatus } from '@lockstep/core';
import { hostOf, runInTurns } from '@lockstep/kernel';
import type { Clock, Disk, Steps, Timer } from '@lockstep/kernel';

import type { NodeRequests } from '../requests/node-requests.ts';
import type { FiguresEvent } from '../watch/events.ts';
import { countBacklog, findGrowth, growthSpanMs } from './backlog-growth.ts';
import type { BacklogGrowth } from './backlog-growth.ts';
import { SampleStore } from './sample-store.ts';
import { decodeSample, delayedKeyOf, encodeRows, encodeSample, keyOf, noFigures, unconsumedKeyOf } from './sample.ts';
import type { QueueFigures, Sample } from './sample.ts';

/** What the recent samples say about a queue. */
export interface QueueTrend {
  /** Absent: its backlog does not grow. */
  readonly growth?: BacklogGrowth;
  /** How fast the number of its delayed messages rises, or falls. Absent: it does not change. */
  readonly delayedPerSecond?: number;
}

export interface BrokerHistoryPorts {
  readonly clock: Clock;
  readonly disk: Disk;
  /** How much of the disk's free space the journal can spare. Samples that need more stay in memory. */
  readonly spareDiskBytes: () => number;
  readonly requests: NodeRequests;
  readonly isMaster: () => boolean;
  readonly followQueues: () => QueueFeed;
  /** See `Replica.generationOf`. */
  readonly generationOf: (host: string) => number;
  /** The rates are those since the previous call. Must not reject. */
  readonly readFigures: () => Promise<FiguresEvent>;
}

/** A queue as the master saw it last. */
interface SeenQueue extends QueueCounters {
  /** See `#idOf`. */
  readonly id: string;
  readonly key: number;
}

const intervalMs = 10_000;
/**
 * A slave asks for a sample this long after the master takes it. If no master answers, the slave waits this long before
 * it asks again.
 */
const delayMs = 1000;
/** The rates of a queue cover this time. */
const rateSpanMs = 5000;
const bytesMax = 32 * 1024 * 1024;
/** Only this many queues have a history, so that a sample fits into one answer between nodes. */
const queuesMax = 150_000;
/** The cost of reading a queue, in the units of `Steps`. */
const queueCost = 10;
/** An answer ends with the sample that exceeds this size. */
const answerBytes = 256 * 1024;
/** The figures of the whole broker are stored like those of a queue. */
const brokerKey = 0;

/**
 * The past of the broker and its queues. Only the master knows the consumers, so it takes a sample every ten seconds,
 * and the other nodes copy the samples that they lack. The history therefore outlives any single node.
 */
export class BrokerHistory {
  readonly #ports: BrokerHistoryPorts;
  readonly #store: SampleStore;
  readonly #seen = new Map<string, SeenQueue>();
  #feed: QueueFeed | null = null;
  /** Null: this master has not read the queues yet. */
  #scannedAt: { readonly wallMs: number; readonly monotonicMs: number } | null = null;
  /** Whether the next sample must name all queues, because another master may have taken the previous sample. */
  #needsComplete = true;
  #timer: Timer | null = null;
  /** The latest work with files. */
  #fileWork: Promise<void> | null = null;
  #isStopped = false;

  constructor(ports: BrokerHistoryPorts) {
    this.#ports = ports;
    this.#store = new SampleStore(ports.disk, bytesMax);
    ports.requests.samplesAfter.serve((afterMs) => this.#encodeSamplesAfter(afterMs));
  }

  start(): void {
    this.#fileWork = this.#store.load();
    void this.#fileWork.then(() => this.#update());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** After `stop`: resolves when no file is in use. */
  async closed(): Promise<void> {
    await this.#fileWork;
  }

  /** Oldest first. */
  ofBroker(spanMs: number): readonly FiguresSample[] {
    return this.#store.historyOf(brokerKey, this.#ports.clock.wallMs() - spanMs).map((sample) => ({
      atMs: sample.atMs,
      spanMs: sample.spanMs,
      messages: sample.depth,
      receivedPerSecond: sample.inPerSecond,
      deliveredPerSecond: sample.outPerSecond,
    }));
  }

  /** Oldest first; empty if no sample knows the queue. */
  ofQueue(name: string, spanMs: number): readonly QueueSample[] {
    const [key, sinceMs] = [keyOf(this.#idOf(name)), this.#ports.clock.wallMs() - spanMs];
    const unconsumed = new Map(this.#store.historyOf(unconsumedKeyOf(key), sinceMs).map((one) => [one.atMs, one]));
    return this.#store.historyOf(key, sinceMs).map((sample) => {
      const { inPerSecond: moved, outPerSecond: destroyed } = unconsumed.get(sample.atMs) ?? noFigures;
      // The three rates are rounded to 0.001, so a difference of that size does not mean that messages were consumed.
      const rest = Math.round((sample.outPerSecond - moved - destroyed) * 1000);
      const consumedPerSecond = moved > 0 && destroyed > 0 && rest <= 1 ? 0 : Math.max(0, rest) / 1000;
      return { ...sample, consumedPerSecond, destroyedPerSecond: destroyed };
    });
  }

  /** Compares the present state of a queue with its samples. */
  trendOf(queue: Pick<QueueStatus, 'name' | 'depth' | 'delayed'>): QueueTrend {
    const nowMs = this.#ports.clock.wallMs();
    const key = keyOf(this.#idOf(queue.name));
    const ofDelayed = this.#store.historyOf(delayedKeyOf(key), nowMs - growthSpanMs);
    const delayedAt = new Map(ofDelayed.map(({ atMs, depth }) => [atMs, depth]));
    const samples = this.#store
      .historyOf(key, nowMs - growthSpanMs)
      .map(({ atMs, depth }) => ({ atMs, depth, delayed: delayedAt.get(atMs) ?? 0 }));
    const backlogs = [...samples, { ...queue, atMs: nowMs }].map((one) => ({
      atMs: one.atMs,
      depth: countBacklog(one),
    }));
    const growth = findGrowth(backlogs, nowMs);
    const before = samples.findLast(({ atMs }) => atMs <= nowMs - rateSpanMs);
    const delayedPerSecond =
      before === undefined ? 0 : (1000 * ((queue.delayed ?? 0) - before.delayed)) / (nowMs - before.atMs);
    return { ...(growth !== null && { growth }), ...(delayedPerSecond !== 0 && { delayedPerSecond }) };
  }

  /**
   * Returns the name under which the queue's samples are kept. If a virtual host is removed and added again, its queues
   * begin new histories. The id cannot be another queue's name, because no name contains a line feed.
   */
  #idOf(name: string): string {
    const generation = this.#ports.generationOf(hostOf(name));
    return generation === 0 ? name : `${name}\n${generation}`;
  }

  async #update(): Promise<void> {
    const { clock, isMaster, spareDiskBytes } = this.#ports;
    const pauseMs = await (isMaster() ? this.#takeSample() : this.#copySamples());
    if (this.#isStopped) return;
    await (this.#fileWork = this.#store.save(spareDiskBytes()));
    if (!this.#isStopped) this.#timer = clock.setTimer(pauseMs, () => void this.#update());
  }

  /** Returns the time until the next sample. A new master's first call only reads the counters, because a rate needs two readings. */
  async #takeSample(): Promise<number> {
    const { clock, readFigures, isMaster } = this.#ports;
    if (this.#feed?.isOpen() !== true) this.#forgetQueues();
    const feed = (this.#feed ??= this.#ports.followQueues());
    const before = this.#scannedAt;
    const now = { wallMs: Math.round(clock.wallMs()), monotonicMs: clock.monotonicMs() };
    const spanMs = Math.max(1, Math.round(now.monotonicMs - (before?.monotonicMs ?? 0)));
    const [figures, rows] = await Promise.all([readFigures(), runInTurns(clock, this.#scanQueues(feed, spanMs))]);
    this.#scannedAt = isMaster() && !this.#isStopped ? now : null;
    if (this.#scannedAt === null) return delayMs;
    if (before !== null) {
      const { messages: depth, receivedPerSecond: inPerSecond, deliveredPerSecond: outPerSecond } = figures;
      rows.set(brokerKey, { depth, consumers: 0, inPerSecond, outPerSecond });
      const head = { fromMs: now.wallMs - spanMs, toMs: now.wallMs, isComplete: this.#needsComplete };
      await runInTurns(clock, this.#store.add({ ...head, rows: await runInTurns(clock, encodeRows(rows)) }));
    }
    this.#needsComplete = before === null;
    return this.#untilNextMs(0);
  }

  /** Returns the queues that have changed during the last `spanMs`. */
  *#scanQueues(feed: QueueFeed, spanMs: number): Steps<Map<number, QueueFigures>> {
    const rows = new Map<number, QueueFigures>();
    for (const [name, counters] of feed.read()) {
      yield queueCost;
      if (this.#isStopped) return rows;
      const [id, seen] = [this.#idOf(name), this.#seen.get(name)];
      if (seen !== undefined && (counters === undefined || seen.id !== id)) {
        this.#seen.delete(name);
        if (seen.depth + seen.consumers > 0) rows.set(seen.key, noFigures);
        if (seen.delayed !== undefined) rows.set(delayedKeyOf(seen.key), noFigures);
      }
      if (counters === undefined || (!this.#seen.has(name) && this.#seen.size >= queuesMax)) continue;
      const key = seen?.id === id ? seen.key : keyOf(id);
      addRows(rows, key, counters, this.#seen.get(name), spanMs);
      this.#seen.set(name, { id, key, ...counters });
    }
    for (const { key, depth, delayed, consumers } of this.#needsComplete ? this.#seen.values() : []) {
      if (depth + consumers > 0 && !rows.has(key)) rows.set(key, { ...noFigures, depth, consumers });
      if (delayed !== undefined) rows.set(delayedKeyOf(key), { ...noFigures, depth: delayed });
      yield 2;
    }
    return rows;
  }

  #forgetQueues(): void {
    this.#feed = this.#scannedAt = null;
    this.#seen.clear();
  }

  /** Returns the time until the next request. */
  async #copySamples(): Promise<number> {
    this.#forgetQueues();
    const { reply, failure } = await this.#ports.requests.samplesAfter.ask(this.#store.samples.at(-1)?.toMs ?? 0);
    if (failure !== undefined || this.#ports.isMaster()) return delayMs;
    const samples = reply.flatMap((text) => decodeSample(Buffer.from(text, 'base64')) ?? []);
    for (const sample of samples) await runInTurns(this.#ports.clock, this.#store.add(sample));
    const bytes = samples.reduce((sum, { rows }) => sum + rows.byteLength, 0);
    return bytes > answerBytes ? 0 : this.#untilNextMs(delayMs);
  }

  #encodeSamplesAfter(afterMs: number): readonly string[] {
    const { samples } = this.#store;
    // A time in the future stems from a master whose clock was ahead. The asking node then gets all samples again.
    const sinceMs = afterMs > this.#ports.clock.wallMs() + intervalMs ? 0 : afterMs;
    const answer: Sample[] = [];
    let bytes = 0;
    for (const sample of samples) {
      if (sample.toMs <= sinceMs || bytes > answerBytes) continue;
      answer.push(sample);
      bytes += sample.rows.byteLength;
    }
    return answer.map((sample) => encodeSample(sample).toString('base64'));
  }

  /** All nodes keep to the same rhythm, so that a copy is never much older than its original. */
  #untilNextMs(offsetMs: number): number {
    const leftMs = intervalMs - ((this.#ports.clock.wallMs() - offsetMs) % intervalMs);
    // If the timer has fired just before the end of an interval, that end is skipped, so that it gets no second sample.
    return leftMs < delayMs / 2 ? leftMs + intervalMs : leftMs;
  }
}

/** Adds the rows of a queue whose figures differ from those that were `seen` before. */
function addRows(
  rows: Map<number, QueueFigures>,
  key: number,
  now: QueueCounters,
  seen: QueueCounters | undefined,
  spanMs: number,
): void {
  const perSecond = (counter: 'added' | 'removed' | 'moved' | 'destroyed'): number => {
    const [count, before] = [now[counter], seen?.[counter] ?? 0];
    // A counter begins at 0 again if its queue was removed.
    return ((count < before ? count : count - before) * 1000) / spanMs;
  };
  const { depth, consumers } = now;
  const [inPerSecond, outPerSecond] = [perSecond('added'), perSecond('removed')];
  if (inPerSecond + outPerSecond > 0 || depth !== (seen?.depth ?? 0) || consumers !== (seen?.consumers ?? 0))
    rows.set(key, { depth, consumers, inPerSecond, outPerSecond });
  if (now.delayed !== seen?.delayed) rows.set(delayedKeyOf(key), { ...noFigures, depth: now.delayed ?? 0 });
  const unconsumed = { inPerSecond: perSecond('moved'), outPerSecond: perSecond('destroyed') };
  if (unconsumed.inPerSecond + unconsumed.outPerSecond > 0)
    rows.set(unconsumedKeyOf(key), { ...noFigures, ...unconsumed });
}
