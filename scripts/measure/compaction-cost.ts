import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { NodeClock, NodeDisk, NodeNetwork, NodeRandom } from '@lockstep/platform';
import { silentLogger } from '@lockstep/kernel';
import type { LogPosition, NodeId } from '@lockstep/kernel';
import { ReplicatedLog } from '@lockstep/raft-log';
import type { CommittedCommand, LivePositionSource, SnapshotRestore, StateMachine } from '@lockstep/raft-log';
import * as hdr from 'hdr-histogram-js';

import { measurement } from '../measurements.ts';
import { print, wholeNumber } from '../shared/command-line.ts';
import { median } from '../shared/statistics.ts';

const segmentBytes = 4 * 1024 * 1024;
const compactionBytesPerSecond = 16 * 1024 * 1024;
/** All messages that are due are proposed together, at this interval. */
const intervalMs = 2;

interface Plan {
  readonly rate: number;
  readonly bytes: number;
  readonly live: number;
  readonly seconds: number;
}

/** Keeps up to `livingMax` messages, and releases a random one for each further message. */
class Lifetimes implements StateMachine {
  readonly #liveMax: number;
  readonly #live: LogPosition[] = [];
  readonly #applied: (position: number) => void;

  constructor(liveMax: number, applied: (position: number) => void) {
    this.#liveMax = liveMax;
    this.#applied = applied;
  }

  apply(commands: readonly CommittedCommand[], records: LivePositionSource): number {
    for (const { position } of commands) {
      records.retain(position);
      this.#live.push(position);
      if (this.#live.length > this.#liveMax) {
        const drawn = Math.floor(Math.random() * this.#live.length);
        records.release(this.#live[drawn]!);
        this.#live[drawn] = this.#live.at(-1)!;
        this.#live.pop();
      }
      this.#applied(position);
    }
    return commands.length;
  }

  *snapshot(): Iterable<Uint8Array> {
    const positions = Float64Array.from(this.#live);
    for (let at = 0; at < positions.length; at += 8192) yield new Uint8Array(positions.slice(at, at + 8192).buffer);
  }

  restore(): SnapshotRestore {
    throw new Error('each round has a log of its own');
  }

  leadershipChanged(): void {}
}

interface Round {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly steps: number;
}

async function round(directory: string, plan: Plan, compaction: boolean): Promise<Round> {
  mkdirSync(directory);
  const latencies = hdr.build({
    lowestDiscernibleValue: 1,
    highestTrackableValue: 60_000_000,
    numberOfSignificantValueDigits: 3,
  });
  const proposedAtMs = new Map<number, number>();
  let measuring = false;
  let steps = 0;
  const machine = new Lifetimes(plan.live, (position) => {
    const since = proposedAtMs.get(position);
    proposedAtMs.delete(position);
    if (measuring && since !== undefined) latencies.recordValue(Math.round((performance.now() - since) * 1000));
  });
  const node = 'a' as NodeId;
  const log = await ReplicatedLog.open({
    node,
    broker: 'compaction-cost',
    members: [{ id: node, address: { host: '127.0.0.1', port: 1 } }],
    listen: null,
    secret: null,
    about: '',
    clock: new NodeClock(),
    random: new NodeRandom(),
    disk: new NodeDisk(directory),
    network: new NodeNetwork(),
    log: { ...silentLogger, debug: (text) => void (steps += text === 'compacted' ? 1 : 0) },
    machine,
    settings: {
      segmentBytes,
      snapshotBytes: segmentBytes,
      tailBytesMax: segmentBytes,
      compactionBytesPerSecond: compaction ? compactionBytesPerSecond : 0,
    },
  });
  while (!log.leading) await pause(intervalMs);
  const body = new Uint8Array(plan.bytes).fill(120);
  // First the live messages, at full speed; then the given rate, whose first half is a warm-up.
  for (let sent = 0; sent < plan.live;) {
    if (proposedAtMs.size < 2000) sent += propose(log, body, 1000, proposedAtMs);
    await pause(intervalMs);
  }
  const startMs = performance.now();
  const unmeasuredMs = (plan.seconds * 1000) / 2;
  for (let sent = 0, now = startMs; now - startMs < plan.seconds * 1000 + unmeasuredMs; now = performance.now()) {
    measuring ||= now - startMs > unmeasuredMs;
    const due = Math.floor(((now - startMs) / 1000) * plan.rate) - sent;
    if (due > 0) sent += propose(log, body, due, proposedAtMs);
    await pause(intervalMs);
  }
  await log.close();
  rmSync(directory, { recursive: true });
  return {
    p50Ms: latencies.getValueAtPercentile(50) / 1000,
    p99Ms: latencies.getValueAtPercentile(99) / 1000,
    steps,
  };
}

/** Returns how many the log accepted. */
function propose(log: ReplicatedLog, body: Uint8Array, count: number, proposedAtMs: Map<number, number>): number {
  const first = log.propose(Array.from({ length: count }, () => body));
  if (typeof first !== 'number') return 0;
  const now = performance.now();
  for (let i = 0; i < count; i++) proposedAtMs.set(first + i, now);
  return count;
}

const options = measurement(
  'compaction-cost',
  "One node's log on the real disk takes messages at a steady rate with random lifetimes, so that every segment is soon half dead. Rounds with and without compaction take turns. A receipt waits from the proposal of a command until it is applied.",
)
  .option('--directory <path>', 'where the log is written', tmpdir())
  .option('--rate <n>', 'messages a second', wholeNumber, 8000)
  .option('--bytes <n>', 'size of a message', wholeNumber, 1024)
  .option('--live <n>', 'live messages', wholeNumber, 20_000)
  .option('--rounds <n>', 'rounds of each kind', wholeNumber, 3)
  .option('--seconds <n>', 'length of a round', wholeNumber, 8)
  .parse()
  .opts();
const directory = mkdtempSync(join(options.directory, 'lockstep-compaction-'));
const results = { without: [] as Round[], with: [] as Round[] };
for (let i = 0; i < options.rounds; i++) {
  for (const mode of ['without', 'with'] as const) {
    const result = await round(join(directory, `${mode}-${i}`), options, mode === 'with');
    results[mode].push(result);
    const { p50Ms, p99Ms, steps } = result;
    print(`${mode.padEnd(7)} compaction: p50 ${p50Ms.toFixed(2)} ms, p99 ${p99Ms.toFixed(2)} ms, ${steps} steps of it`);
  }
}
rmSync(directory, { recursive: true });
const [before, after] = [results.without, results.with].map((rounds) => median(rounds.map(({ p99Ms }) => p99Ms)));
print(
  `p99 of a receipt at ${options.rate} messages of ${options.bytes} bytes a second, ${options.live} live: ` +
    `${before!.toFixed(2)} ms without compaction, ${after!.toFixed(2)} ms with it, ${(after! / before!).toFixed(2)} times`,
);
