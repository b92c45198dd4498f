import { ByteReader, compareNames, decodeText, encodeText, everyHost, hostOf, inHost } from '@lockstep/kernel';

import type { ByteRange } from '../../model/commands/attributes.ts';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import type { CostAccount } from '../limits/cost-account.ts';
import { duplicateIdBytesOf } from '../limits/costs.ts';
import { DisplacedIds } from './displaced-ids.ts';
import { eachId, hashOfId, hashOfName, IdHistory } from './id-history.ts';
import type { CapturedDuplicateIds, IdKey } from './id-history.ts';

/**
 * The size of `ReplicatedState.committedTopicIds`: more than the number of messages for which clients still await a
 * RECEIPT when their node fails.
 */
export const committedTopicIdsMax = 20_000;

/**
 * Replaces the position of a duplicate's original if the master does not find it in `committedTopicIds`. No transaction
 * can have this position.
 */
export const unknownOriginal = 1;

/** The duplicate id of a stored message. */
export interface StoredDuplicateId {
  readonly destination: string;
  readonly id: string;
  /** When the sender's node accepted the message, by that node's wall clock. */
  readonly timestampMs: number;
}

/** Limits for the detection of duplicates. They are stored in the log, so that all replicas use the same ones. */
export interface DuplicateLimits {
  /** Maximum number of whole ids over all destinations of a virtual host; 0: none are remembered. */
  readonly idsMax: number;
  /** An older id counts as unused. */
  readonly ageMs: number;
}

/** The ids of a virtual host that has reached `idsMax`, so that each new id displaces an older one. */
export interface FullIdHistory {
  readonly host: string;
  /** How far back its duplicates are detected. */
  readonly windowMs: number;
  /** The rate at which its ids have come. */
  readonly idsPerSecond: number;
}

/** Ids that come together have one timestamp, so a shorter time shows no rate. */
const rateSpanMsMin = 10;

/**
 * An id is aged only at this multiple of `ageMs`. The margin is for SENDs that are still on their way, whose
 * timestamps are earlier than the master's time.
 */
const agedFactor = 1.1;

/**
 * The ids of the messages that links fetch from other products count under a host that cannot exist, so that they
 * displace no producer's id. They are not kept as hashes, and so slow no producer either.
 */
const fetchedHost = everyHost;
const fetchedDestination = inHost(fetchedHost, '/link/fetched');
/** A hundred times the usual number of unacknowledged messages of a link's subscription. */
const fetchedIdsMax = 100_000;

const noBytes = new Uint8Array(0);
/** The master looks up the id of each topic message. `encodeText` would allocate a buffer each time. */
const idWriter = new ByteWriter(4096);
const idReader = new ByteReader();

/**
 * Duplicate ids of the last stored messages. Part of the replicated state. The limit applies to each virtual host, so
 * that none displaces the ids of another.
 */
export class DuplicateIds {
  readonly displaced: DisplacedIds;
  #limits: DuplicateLimits = { idsMax: 0, ageMs: 0 };
  readonly #byHost = new Map<string, IdHistory>();
  readonly #costs: CostAccount;
  readonly #onSecondHost: () => void;
  /** The id that the present call examines. The object is reused. */
  readonly #key: IdKey = { destination: '', bytes: noBytes, from: 0, length: 0, hash: 0 };
  /** What follows from the destination of `#key`. Consecutive ids mostly have the same one. */
  #host = hostOf('');
  #destinationHash = hashOfName('');

  /** `onRareChange`: called when `hasSeveralHosts` becomes true, and when `displaced` gets its first id. */
  constructor(costs: CostAccount, onRareChange: () => void = () => {}) {
    this.displaced = new DisplacedIds(costs, onRareChange);
    this.#costs = costs;
    this.#onSecondHost = onRareChange;
  }

  get limits(): DuplicateLimits {
    return this.#limits;
  }

  get hasSeveralHosts(): boolean {
    return this.#byHost.size > 1;
  }

  /** The number of whole ids in all virtual hosts. */
  get length(): number {
    let length = 0;
    for (const ids of this.#byHost.values()) length += ids.length;
    return length;
  }

  /** Sets the limits. Excess ids are removed when the next one is added. */
  limit(limits: DuplicateLimits): void {
    this.#limits = limits;
  }

  /** How far back duplicates are detected in all virtual hosts, in milliseconds. */
  windowMs(nowMs: number): number {
    const { idsMax, ageMs } = this.#limits;
    if (idsMax === 0) return 0;
    return this.listFull(nowMs).reduce((shortestMs, { windowMs }) => Math.min(shortestMs, windowMs), ageMs);
  }

  /** Lists the virtual hosts that forget ids before these have reached `ageMs`. */
  listFull(nowMs: number): readonly FullIdHistory[] {
    const { idsMax, ageMs } = this.#limits;
    const full: FullIdHistory[] = [];
    for (const [host, ids] of this.#byHost) {
      if (idsMax === 0 || ids.length < idsMax || host === fetchedHost) continue;
      const windowMs = Math.max(this.displaced.keptMsFor(ageMs), nowMs - ids.oldestTimestampMs);
      const spanMs = Math.max(rateSpanMsMin, ids.timestampAt(ids.length - 1) - ids.oldestTimestampMs);
      if (windowMs < ageMs) full.push({ host, windowMs, idsPerSecond: (ids.length * 1000) / spanMs });
    }
    return full;
  }

  /** The average memory of a whole id; NaN: there is none. */
  get bytesPerId(): number {
    return (this.#costs.duplicateIdBytes - this.displaced.bytes) / this.length;
  }

  /** Remembers the id of a new message; false: the message is a duplicate. */
  admit({ destination, id, timestampMs }: StoredDuplicateId): boolean {
    const bytes = encodeText(id);
    return this.admitBytes(destination, bytes, { from: 0, length: bytes.length }, timestampMs);
  }

  /** Like `admit`, for a message that a link has fetched from another product. `id` is unique among all links. */
  admitFetched(id: string, arrivedMs: number): boolean {
    return this.admit({ destination: fetchedDestination, id, timestampMs: arrivedMs });
  }

  /** Like `admit`, for an id in UTF-8. The bytes are not kept. */
  admitBytes(destination: string, bytes: Uint8Array, id: ByteRange, timestampMs: number): boolean {
    const { idsMax } = this.#limits;
    if (idsMax === 0) return true;
    this.#setKey(destination, bytes, id);
    const ids = this.#openHistory();
    const isNew = !this.#isRecent(this.#lastUseOfKey(ids, timestampMs), timestampMs);
    if (isNew) this.#add(ids, timestampMs);
    this.#key.bytes = noBytes;
    if (isNew && this.#host === fetchedHost) this.#keepAtMost(ids, Math.min(idsMax, fetchedIdsMax));
    while (isNew && ids.length > idsMax) {
      this.displaced.keepOldest(this.#host, ids, timestampMs, this.#limits.ageMs);
      this.#keepAtMost(ids, ids.length - 1);
    }
    return isNew;
  }

  /** True if `admit` would return false. */
  isDuplicate(known: StoredDuplicateId): boolean {
    return this.#isRecent(this.#lastUseOf(known), known.timestampMs);
  }

  /**
   * Returns the time at which a different SEND, one with another timestamp, has recently used the id; null: none has.
   */
  findResent(known: StoredDuplicateId): number | null {
    const usedMs = this.#lastUseOf(known);
    return this.#isRecent(usedMs, known.timestampMs) && usedMs !== known.timestampMs ? usedMs : null;
  }

  /** Lists the whole ids in no particular order, each with its latest use. */
  all(): Iterable<StoredDuplicateId> {
    const latest = new Map<string, StoredDuplicateId>();
    for (const ofHost of this.capture()) {
      for (const stored of eachId(ofHost)) {
        const known = { ...stored, id: decodeText(stored.id) };
        latest.set(duplicateKey(known), known);
      }
    }
    return latest.values();
  }

  /** Forgets all ids of a virtual host. */
  forgetHost(host: string): void {
    const ids = this.#byHost.get(host);
    if (ids !== undefined) this.#keepAtMost(ids, 0);
    this.#byHost.delete(host);
    this.displaced.forgetHost(host);
  }

  /**
   * Returns for each virtual host how many of its oldest ids are aged at that time. It is an estimate if their
   * times are out of order, as after an import.
   */
  countAged(atMs: number): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const [host, ids] of this.#byHost) {
      if (ids.length === 0 || !this.#isAged(ids.oldestTimestampMs, atMs)) continue;
      let aged = 1;
      let end = ids.length;
      while (aged < end) {
        const middle = Math.floor((aged + end) / 2);
        if (this.#isAged(ids.timestampAt(middle), atMs)) aged = middle + 1;
        else end = middle;
      }
      counts.set(host, aged);
    }
    return counts;
  }

  /** Forgets up to `count` of the oldest ids of a virtual host. It stops at one that is not aged at that time. */
  forgetAged(host: string, count: number, atMs: number): void {
    const ids = this.#byHost.get(host);
    if (ids === undefined) return;
    const keptMin = Math.max(0, ids.length - count);
    while (ids.length > keptMin && this.#isAged(ids.oldestTimestampMs, atMs)) this.#keepAtMost(ids, ids.length - 1);
    if (ids.length === 0) this.#byHost.delete(host);
    else ids.shrink();
  }

  /** Appends an id from a snapshot, in the snapshot's order. */
  append(destination: string, id: Uint8Array, timestampMs: number): void {
    this.#setKey(destination, id, { from: 0, length: id.length });
    this.#add(this.#openHistory(), timestampMs);
    this.#key.bytes = noBytes;
  }

  /** Returns the ids of each virtual host, in the order of the hosts' names. */
  capture(): readonly CapturedDuplicateIds[] {
    return [...this.#byHost].sort(([one], [other]) => compareNames(one, other)).map(([, ids]) => ids.capture());
  }

  /** The clocks of nodes may differ in either direction. False for NaN. */
  #isRecent(usedMs: number, timestampMs: number): boolean {
    return Math.abs(timestampMs - usedMs) <= this.#limits.ageMs;
  }

  #isAged(usedMs: number, atMs: number): boolean {
    return Math.abs(atMs - usedMs) > agedFactor * this.#limits.ageMs;
  }

  /** NaN: the id is unknown. */
  #lastUseOf({ destination, id, timestampMs }: StoredDuplicateId): number {
    idWriter.clear();
    idWriter.text(id);
    idReader.start(idWriter.view(0, idWriter.length));
    const length = idReader.number();
    this.#setKey(destination, idReader.bytes, { from: idReader.at, length });
    return this.#lastUseOfKey(this.#byHost.get(this.#host), timestampMs);
  }

  #lastUseOfKey(ids: IdHistory | undefined, timestampMs: number): number {
    const usedMs = ids === undefined ? NaN : ids.timestampOf(this.#key);
    return Number.isNaN(usedMs) ? this.displaced.timestampOf(this.#host, this.#key, timestampMs) : usedMs;
  }

  #setKey(destination: string, bytes: Uint8Array, { from, length }: ByteRange): void {
    const key = this.#key;
    if (destination !== key.destination) {
      key.destination = destination;
      this.#host = hostOf(destination);
      this.#destinationHash = hashOfName(destination);
    }
    key.bytes = bytes;
    key.from = from;
    key.length = length;
    key.hash = hashOfId(this.#destinationHash, bytes, from, length);
  }

  #openHistory(): IdHistory {
    let ids = this.#byHost.get(this.#host);
    if (ids !== undefined) return ids;
    this.#byHost.set(this.#host, (ids = new IdHistory()));
    if (this.#byHost.size === 2) this.#onSecondHost();
    return ids;
  }

  #add(ids: IdHistory, timestampMs: number): void {
    ids.add(this.#key, timestampMs);
    this.#costs.duplicateIdBytes += duplicateIdBytesOf(this.#key.length);
  }

  #keepAtMost(ids: IdHistory, count: number): void {
    while (ids.length > count) this.#costs.duplicateIdBytes -= duplicateIdBytesOf(ids.forgetOldest());
  }
}

/** Destination names contain no line feed, so the key is unique. */
export function duplicateKey({ destination, id }: Pick<StoredDuplicateId, 'destination' | 'id'>): string {
  return `${destination}\n${id}`;
}
