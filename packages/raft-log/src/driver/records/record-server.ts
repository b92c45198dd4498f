import { crc32 } from 'node:zlib';
import type { NodeId } from '@lockstep/kernel';
import { StoppedError, Throttle } from '../compaction/throttle.ts';
import type { DriverContext } from '../context.ts';
import { releaseLargeBuffer } from '../large-memory.ts';
import type { LivePositions } from '../live-set.ts';
import type { Records, RecordsWant } from '../peers/messages.ts';
import type { LiveRead } from '../storage-types.ts';
import { parseRecords } from '../storage/index.ts';

interface QueuedRequest {
  readonly peer: NodeId;
  readonly want: RecordsWant;
}

/** Upper limit on one answer, whatever the request says. */
const answerBytesMax = 1024 * 1024;
/** Queued requests per member. Further ones are dropped, and the member repeats them. */
const queuedMax = 64;
/** Upper limit on the missing positions in one answer, so that they fit into an envelope. */
const missingMax = 4096;

const everyPosition: LivePositions = {
  size: Number.POSITIVE_INFINITY,
  has: () => true,
  countBetween: (first, last) => Math.max(0, last - first + 1),
  next: (position) => position,
};

/**
 * Answers other members' requests for records, which come from a snapshot transfer or a repair. It makes one read of
 * bounded size at a time, so that appends can use the disk and the event loop in between. Members take turns.
 */
export class RecordServer {
  readonly #context: DriverContext;
  readonly #isWitness: boolean;
  readonly #onMissing: (positions: readonly number[]) => void;
  readonly #throttle: Throttle;
  /**
   * Until the entry at this index has been applied, answers are empty. This node's snapshot came without the records
   * that entries up to this index release, and it must not report those records as lacking.
   */
  completeAt = 0;
  readonly #queues: Map<NodeId, RecordsWant[]> = new Map();
  #reading = false;
  #stopped = false;

  /** `onMissing` is called when live records are unreadable here. */
  constructor(context: DriverContext, isWitness: boolean, onMissing: (positions: readonly number[]) => void) {
    this.#context = context;
    this.#isWitness = isWitness;
    this.#onMissing = onMissing;
    this.#throttle = new Throttle(context.clock);
  }

  receive(want: RecordsWant, peer: NodeId): void {
    if (this.#stopped || want.to <= want.from || want.from < 1) return;
    const queue = this.#queues.get(peer) ?? [];
    if (queue.length >= queuedMax) return;
    queue.push(want);
    this.#queues.set(peer, queue);
    if (!this.#reading) void this.#serve();
  }

  /** Drops the requests of a member that has reconnected, which repeats those that it still needs. */
  dropRequests(peer: NodeId): void {
    this.#queues.delete(peer);
  }

  stop(): void {
    this.#stopped = true;
    this.#queues.clear();
    this.#throttle.stop();
  }

  async #serve(): Promise<void> {
    this.#reading = true;
    try {
      for (let request = this.#takeNext(); request !== null; request = this.#takeNext()) {
        const answer = await this.#answer(request.want);
        if (this.#stopped) return;
        this.#context.send(request.peer, { ...answer, taken: () => releaseLargeBuffer(answer.bytes) });
        const pause = this.#throttle.paceIfDue(answer.bytes.length, this.#context.settings.recordBytesPerSecond);
        if (pause !== null) await pause;
      }
    } catch (error) {
      if (!(error instanceof StoppedError)) this.#context.fail(error);
    }
    this.#reading = false;
  }

  /** Returns the next request of the member that has waited longest. */
  #takeNext(): QueuedRequest | null {
    for (const [peer, queue] of this.#queues) {
      this.#queues.delete(peer);
      const want = queue.shift();
      if (want === undefined) continue;
      if (queue.length > 0) this.#queues.set(peer, queue);
      return { peer, want };
    }
    return null;
  }

  async #answer({ request, from, to, bytesMax }: RecordsWant): Promise<Records> {
    const context = this.#context;
    const last = context.appliedIndex < this.completeAt ? 0 : Math.min(to - 1, context.appliedIndex);
    const answer = (next: number, lacking: readonly number[], bytes: Uint8Array): Records => {
      // Records that stopped being live during the read may be missing too, so report the index after the read.
      const { appliedIndex } = context;
      return { type: 'records', request, from, next, appliedIndex, lacking, bytes, checksum: crc32(bytes) };
    };
    if (last < from) return answer(from, [], new Uint8Array(0));
    const limit = Math.min(bytesMax, answerBytesMax);
    const { next, bytes, missing } = await (this.#isWitness
      ? this.#readLog(from, last, limit)
      : this.#readLive(from, last, limit));
    if (missing.length <= missingMax) return answer(next, missing, bytes);
    const cut = missing[missingMax]!;
    return answer(cut, missing.slice(0, missingMax), recordsBelow(bytes, cut));
  }

  async #readLive(from: number, last: number, bytesMax: number): Promise<LiveRead> {
    const context = this.#context;
    const read = await context.storage.readLive(context.live, from, last, bytesMax);
    // A record that is no longer live may have been removed meanwhile, so it does not count as missing.
    const missing = read.missing.filter((position) => context.live.has(position));
    if (missing.length > 0) this.#onMissing(missing);
    return { ...read, missing };
  }

  /**
   * Without a state, a witness cannot tell whether a record is live, so it reports every record that it lacks as
   * missing. A witness's copy is needed when only one member with a state has the record, and that member's copy is
   * damaged.
   */
  async #readLog(from: number, last: number, bytesMax: number): Promise<LiveRead> {
    const { storage } = this.#context;
    const read = (): Promise<LiveRead> =>
      storage.readLive(everyPosition, from, Math.min(last, from + missingMax - 1), bytesMax);
    const first = await read();
    // A witness runs no repair, so clear the damage mark of records that a second read finds intact.
    let intact = 0;
    for (const position of first.missing) if (await storage.reader.reread(position)) intact += 1;
    return intact > 0 ? read() : first;
  }
}

/** Returns the records below `position`, given ascending records. */
function recordsBelow(bytes: Uint8Array, position: number): Uint8Array {
  let end = 0;
  for (const { index, record } of parseRecords(bytes)) {
    if (index >= position) break;
    end += record.length;
  }
  return bytes.subarray(0, end);
}
