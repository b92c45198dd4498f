import { crc32 } from 'node:zlib';
import { silentLogger } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';

import type { DriverContext } from '../../../src/driver/context.ts';
import type { Records, RecordsWant } from '../../../src/driver/peers/messages.ts';
import { RecordFetcher } from '../../../src/driver/records/record-fetcher.ts';
import type { DownloadResult } from '../../../src/driver/records/record-requests.ts';
import type { RepairOutcome } from '../../../src/driver/records/repairs.ts';
import { b, c, contextWith, FakeRecords, record, setOf, runCallbacks, StepClock, upTo } from './fakes.ts';

interface Sent {
  readonly to: NodeId;
  readonly want: RecordsWant;
}

/** The record fetcher of member a. By default, b and c are the others, and all three have the records 1 to 100. */
export class FetcherBench {
  readonly clock: StepClock = new StepClock();
  readonly own: FakeRecords;
  readonly others: Map<NodeId, FakeRecords> = new Map();
  readonly down: Set<NodeId> = new Set();
  readonly wants: Sent[] = [];
  readonly lines: string[] = [];
  readonly context: DriverContext;
  readonly fetcher: RecordFetcher;
  outcomes: readonly RepairOutcome[] | null = null;
  result: DownloadResult | null = null;
  error: unknown = null;

  constructor(members: readonly NodeId[] = [b, c], own: FakeRecords = FakeRecords.with(upTo(100), 100)) {
    for (const id of members) this.others.set(id, FakeRecords.with(upTo(100), 100));
    const say = (text: string): void => void this.lines.push(text);
    this.own = own;
    this.context = contextWith({
      clock: this.clock,
      log: { ...silentLogger, info: say, warn: say, error: say },
      storage: own,
      live: own.live,
      get appliedIndex() {
        return own.appliedIndex;
      },
      members: { stateHolders: members, witnesses: [], standby: [] },
      isReachable: (peer: NodeId) => !this.down.has(peer),
      send: (to: NodeId, want: RecordsWant) => this.wants.push({ to, want }),
    });
    this.fetcher = new RecordFetcher(this.context);
  }

  async damaged(positions: readonly number[], file = 'records/1.store'): Promise<void> {
    const damages = positions.map((position) => {
      this.own.stored.delete(position);
      return { position, file, offset: position * 50, detail: 'the checksum does not match' };
    });
    void this.fetcher.repair(damages).then((outcomes) => (this.outcomes = outcomes));
    await runCallbacks();
  }

  /** Begins to download the records of a snapshot from the leader b. */
  download(live: readonly number[], missing: readonly number[] = live): void {
    this.fetcher.download(setOf(missing), setOf(live), b).then(
      (result) => (this.result = result),
      (error: unknown) => (this.error = error),
    );
  }

  async answer({ to, want }: Sent): Promise<Records> {
    const { request, from, bytesMax } = want;
    const store = this.others.get(to)!;
    const last = Math.min(want.to - 1, store.appliedIndex);
    const base = { type: 'records', request, from, appliedIndex: store.appliedIndex } as const;
    if (last < from) return { ...base, next: from, lacking: [], bytes: new Uint8Array(0), checksum: 0 };
    const { next, bytes, missing } = await store.readLive(store.live, from, last, bytesMax);
    return { ...base, next, bytes, lacking: missing, checksum: crc32(bytes) };
  }

  /** Makes the next read of this record find it intact. */
  misread(position: number): void {
    this.own.misread.set(position, record(position));
  }

  /** Lets the other members answer until there are no more requests. `silent`: that one does not. */
  async serve(silent: NodeId | null = null): Promise<void> {
    for (let next = this.wants.shift(); next !== undefined; next = this.wants.shift()) {
      if (next.to !== silent) this.fetcher.receive(await this.answer(next), next.to);
      await runCallbacks();
    }
  }

  async pass(ms: number): Promise<void> {
    this.clock.pass(ms);
    this.fetcher.tick();
    await runCallbacks();
  }
}
