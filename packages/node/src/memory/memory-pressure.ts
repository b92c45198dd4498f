import type { Broker, BrokerEffect } from '@lockstep/core';
import { memoryShareOf, memorySteps, runInTurns } from '@lockstep/kernel';
import type { Clock, Logger, MemoryAmount, MemoryGauge, MemoryReading, SessionId, Timer } from '@lockstep/kernel';

import type { SessionOutbox } from '../runner/session-outbox.ts';
import { clientPrices, sumBytes, weighClients } from './memory-users.ts';
import type { MemoryUser } from './memory-users.ts';
import type { OutputPool } from './output-pool.ts';
import { ProducerWait, waitMsMax } from './producer-wait.ts';

export interface MemoryOptions {
  /** What the node's live objects and buffers may take. */
  readonly limit: MemoryAmount;
  /** Absent if the node shares its process with other code. The node then estimates its memory (`#count`). */
  readonly gauge?: MemoryGauge | undefined;
  /** The number of nodes that serve clients. */
  readonly countNodes: () => number;
  /** Whether the stored state is near its limits. Producers then wait until consumers have made room. */
  readonly isStateFull: () => boolean;
  /** Empties the caches of the journal. */
  readonly releaseCaches: () => void;
}

export interface MemoryPressureParts extends MemoryOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly broker: Broker;
  readonly outboxes: ReadonlyMap<SessionId, SessionOutbox>;
  readonly pool: OutputPool;
  /** Requests a turn, which passes on these effects. */
  readonly wake: (effects: readonly BrokerEffect[]) => void;
}

/** The interval of the checks under pressure, and of the counts without a gauge. */
const checkMs = 250;
/** Clients that take less than this share of the memory together are not the cause of the pressure. */
const harmlessShare = 1 / 16;
/**
 * At the step `closing`, clients are closed until at least this share of all clients' memory is freed. The next
 * measurement shows whether that was enough.
 */
const closedShare = 1 / 8;
/**
 * If connections and subscriptions take this share of the memory, they count as a main cause of the pressure, and new
 * ones are refused from the first of `memorySteps` on.
 */
const crowdedShare = 1 / 4;
/**
 * With up to this many queues, the node keeps no memory free for a subscription to a pattern (`#unmatchedQueues`),
 * because that subscription would take less memory than the gauge can notice.
 */
const fewQueues = 100;
/**
 * The memory that a subscription to a pattern takes for a moment, besides its consumer, to deliver the first message of
 * a queue. Together they take about 4.7 KiB.
 */
const firstDeliveryBytes = 2048;

const waitReason = 'this node is short of memory';
const closeReason =
  'this node is out of memory, and this connection takes the most: lower prefetch-count, end subscriptions, or use another node';

/** Reads the node's gauge, and slows the node's own clients down in the steps of `memorySteps` (ADR 0046). */
export class MemoryPressure {
  /** How full the memory is: 1 at its limit. */
  share = 0;
  /** Whether only workers get new subscriptions. */
  refusesConsumers = false;
  /** How often a check has found the node at the step `slowing`, or refusing subscriptions. */
  shortChecks = 0;
  readonly #parts: MemoryPressureParts;
  readonly #gauge: MemoryGauge;
  readonly #producerWait: ProducerWait;
  readonly #unseen = { heapBytes: 0, totalBytes: 0 };
  #transportBytes = 0;
  /**
   * The number of queues for which the node keeps memory free, so that a subscription to a pattern can add a consumer
   * to each of them.
   */
  #unmatchedQueues = 0;
  #reading: MemoryReading | null = null;
  #countedAtMs = -Infinity;
  #slowingSinceMs = 0;
  /** The number of the reading on which clients were last closed. */
  #relievedAt = -1;
  /** The number of the reading on which topic messages were last compacted. */
  #compactedAt = -1;
  #isCompacting = false;
  #timer: Timer | null = null;
  #isClosed = false;

  constructor(parts: MemoryPressureParts) {
    this.#parts = parts;
    this.#gauge = parts.gauge ?? { read: () => this.#count() };
    this.#producerWait = new ProducerWait(parts.clock, parts.isStateFull);
  }

  /** Why producers must wait; null: they need not. */
  get waitReason(): string | null {
    return this.#producerWait.isOn ? waitReason : null;
  }

  /** The memory at the last reading, plus the memory that no gauge sees. */
  get usedBytes(): number {
    return (this.#reading?.totalBytes ?? 0) + this.#unseen.totalBytes;
  }

  /** The part of `usedBytes` that the node keeps for its clients, as far as it can tell. */
  get clientBytes(): number {
    return sumBytes(weighClients(this.#parts.broker, this.#parts.outboxes.values())) + this.#unseen.totalBytes;
  }

  /** See `MemoryGauge.findHighSocketBytes`. */
  findHighSocketBytes(): number {
    return this.#gauge.findHighSocketBytes?.() ?? 0;
  }

  /** See `OutputPool.closings`. */
  get poolClosings(): number {
    return this.#parts.pool.closings;
  }

  /** Adds (negative: subtracts) memory of a connection that no gauge sees, such as that of OpenSSL. */
  addTransportBytes(bytes: number): void {
    this.#transportBytes += bytes;
  }

  /** Reads the gauge, and returns `share`. The steps that concern many clients follow in a timer. */
  update(): number {
    const { broker, limit, countNodes, clock, gauge } = this.#parts;
    const unseen = this.#unseen;
    // A slave keeps memory free for the case that it becomes the master. It must then hold the master's state for its
    // own consumers, and it assumes as many consumers at each other node.
    const consumers = broker.isMaster ? 0 : broker.edge.namedConsumers;
    unseen.heapBytes = consumers === 0 ? 0 : consumers * countNodes() * clientPrices.subscription;
    // A worker may subscribe to a pattern in order to drain all queues, and no step refuses that. Other clients must
    // therefore leave room for one consumer of each queue. Without a gauge, `#count` includes that room.
    const queues = gauge === undefined ? 0 : broker.replica.state.costs.matchableQueues;
    this.#unmatchedQueues = queues > fewQueues ? Math.max(0, queues - broker.edge.matchedConsumers) : 0;
    unseen.heapBytes += this.#unmatchedQueues * clientPrices.subscription;
    unseen.totalBytes = unseen.heapBytes + this.#transportBytes;
    const before = this.#reading;
    const reading = (this.#reading = this.#gauge.read(unseen));
    const wasSlowing = this.share >= memorySteps.slowing;
    this.share = memoryShareOf(reading, unseen, limit);
    const isSlowing = this.share >= memorySteps.slowing;
    if (isSlowing || wasSlowing) this.#producerWait.update(this.share);
    if (isSlowing && !wasSlowing) this.#slowingSinceMs = clock.monotonicMs();
    const needsCheck = this.share >= memorySteps.limitingHosts || reading.isResidentHigh || this.#parts.pool.isTight;
    const isNews = reading.number !== before?.number && needsCheck;
    // The memory that no gauge sees can raise the share beyond a step, although there is no new reading.
    const isUnwatched = this.#timer === null && this.share >= memorySteps.limitingHosts;
    if ((isNews || isUnwatched || isSlowing !== wasSlowing) && !this.#isClosed) {
      this.#timer?.cancel();
      this.#timer = clock.setTimer(0, () => this.#check());
    }
    return this.share;
  }

  /** Reads the gauge, and returns whether only a few further connections are accepted. */
  refusesConnections(): boolean {
    const share = this.update();
    return share >= memorySteps.refusing || (share >= memorySteps.limitingHosts && this.refusesConsumers);
  }

  /** The node's clients, those that take the most first. Among equal ones, the newest is first. */
  listUsers(): readonly MemoryUser[] {
    return weighClients(this.#parts.broker, this.#parts.outboxes.values())
      .reverse()
      .sort((one, other) => other.bytes - one.bytes);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #check(): void {
    const { broker, clock, pool, releaseCaches, wake } = this.#parts;
    const share = this.update();
    const isSlowing = share >= memorySteps.slowing;
    this.#timer?.cancel();
    this.#timer = share >= memorySteps.limitingHosts ? clock.setTimer(checkMs, () => this.#check()) : null;
    const freezesWindows = share >= memorySteps.limitingHosts && this.#hasManyUnsettled();
    const refusesConsumers = share >= memorySteps.refusing || (share >= memorySteps.limitingHosts && this.#isCrowded());
    this.refusesConsumers = refusesConsumers;
    broker.edge.setPressure({ freezesWindows, refusesConsumers });
    pool.isTight = isSlowing || this.#reading!.isResidentHigh;
    if (pool.isTight) releaseCaches();
    if (isSlowing || refusesConsumers) this.shortChecks++;
    if (share >= memorySteps.limitingHosts) {
      broker.edge.evictTopics();
      this.#compactTopics();
    }
    wake(isSlowing ? this.#relieve() : []);
  }

  #compactTopics(): void {
    const { broker, clock, gauge } = this.#parts;
    // Only a gauge can see the memory that this frees.
    if (gauge === undefined || this.#isCompacting || this.#compactedAt === this.#reading!.number) return;
    this.#compactedAt = this.#reading!.number;
    this.#isCompacting = true;
    void runInTurns(clock, broker.edge.compactTopics()).then(() => (this.#isCompacting = false));
  }

  /**
   * Whether unsettled messages take a notable share of the memory. A few messages are not a reason to freeze the
   * prefetch windows, which can stop a worker that acknowledges in batches.
   */
  #hasManyUnsettled(): boolean {
    let unsettled = 0;
    for (const outbox of this.#parts.outboxes.values()) unsettled += outbox.unsettled;
    return unsettled * clientPrices.unsettled > harmlessShare * this.#limitBytes;
  }

  get #limitBytes(): number {
    return Math.min(this.#parts.limit.heapBytes, this.#parts.limit.totalBytes);
  }

  /**
   * Whether connections and subscriptions themselves take much of the memory. Making producers wait does not free that
   * memory, so the node first refuses further connections and subscriptions.
   */
  #isCrowded(): boolean {
    const { outboxes } = this.#parts;
    let bytes = this.#transportBytes + outboxes.size * clientPrices.connection;
    for (const { endpoint } of outboxes.values()) bytes += endpoint.subscriptionCount * clientPrices.subscription;
    return bytes >= crowdedShare * this.#limitBytes;
  }

  /**
   * Frees memory by force, at most once for each reading: relieves the backlogs of topic subscribers, and at the step
   * `closing` closes the largest clients. Making producers wait would neither free the messages of subscribers that do
   * not read, nor stop the producers at other nodes.
   */
  #relieve(): readonly BrokerEffect[] {
    const { broker, clock, logger } = this.#parts;
    const effects: BrokerEffect[] = [];
    if (this.#reading!.number === this.#relievedAt) return effects;
    this.#relievedAt = this.#reading!.number;
    const keptBytes = harmlessShare * this.#limitBytes;
    // A worker may soon subscribe to a pattern in order to drain all queues, so the memory for its first deliveries is
    // counted in advance. Otherwise that subscription could bring the node to the step `closing`, and the worker, as
    // the largest client, would be closed.
    const share = this.share + (this.#unmatchedQueues * firstDeliveryBytes) / this.#limitBytes;
    const users = share >= memorySteps.closing ? this.listUsers() : [];
    const bytes = sumBytes(users);
    const isDueToTopics = users.reduce((sum, one) => sum + one.topicBytes, 0) > bytes / 2;
    const hasLasted = clock.monotonicMs() - this.#slowingSinceMs >= waitMsMax;
    broker.edge.relieveTopics(isDueToTopics ? 'all' : hasLasted ? 'lagging' : 'stalled', keptBytes, effects);
    // No step refuses workers, so between two readings they can take more memory than `closedShare` frees. The node
    // therefore frees the larger of two amounts: `closedShare`, and the memory above the step `refusing`.
    const excessBytes = Math.min((share - memorySteps.refusing) * this.#limitBytes, bytes - keptBytes);
    let left = isDueToTopics || bytes <= keptBytes ? 0 : Math.max(closedShare * bytes, excessBytes);
    for (const { outbox, bytes: own } of users) {
      if (left <= 0) break;
      left -= own;
      const { session, endpoint } = outbox;
      logger.warn('out of memory: connection closed', { session, client: endpoint.client, bytes: Math.round(own) });
      broker.edge.closeForMemory(session, closeReason, effects);
      // Otherwise the ERROR would wait behind the output that the client has not read.
      if (outbox.heldBytes > own / 2) endpoint.dropUnread();
    }
    return effects;
  }

  /**
   * Estimates a reading for a node without a gauge. Bodies are outside the heap, but the objects of a small message
   * take more than its bytes.
   */
  #count(): MemoryReading {
    const { broker, clock, outboxes, pool } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (this.#reading !== null && nowMs - this.#countedAtMs < checkMs) return this.#reading;
    this.#countedAtMs = nowMs;
    const { costs } = broker.replica.state;
    const clientBytes = sumBytes(weighClients(broker, outboxes.values()));
    const heapBytes = costs.all.heapBytes + Math.max(0, clientBytes - pool.bytes);
    const number = (this.#reading?.number ?? 0) + 1;
    return { heapBytes, totalBytes: costs.memoryBytes + clientBytes, number, isResidentHigh: false };
  }
}
