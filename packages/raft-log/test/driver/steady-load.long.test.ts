import { decodeText, encodeText } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';

import type { CommittedCommand, LivePositionSource, SnapshotRestore, StateMachine } from '../../src/driver/types.ts';
import { Cluster } from './cluster.ts';

const segmentBytes = 32 * 1024;
const settings = { segmentBytes, snapshotBytes: segmentBytes, tailBytesMax: 4096, scrubPauseMs: 1e9 };

/** A queue of the last `depth` commands: each new one replaces the oldest. */
class FixedQueue implements StateMachine {
  readonly #depth: number;
  #positions: LogPosition[] = [];

  constructor(depth: number) {
    this.#depth = depth;
  }

  apply(commands: readonly CommittedCommand[], records: LivePositionSource): number {
    for (const { position } of commands) {
      records.retain(position);
      this.#positions.push(position);
      if (this.#positions.length > this.#depth) records.release(this.#positions.shift()!);
    }
    return commands.length;
  }

  snapshot(): Iterable<Uint8Array> {
    return [encodeText(JSON.stringify(this.#positions))];
  }

  restore(refersTo: (position: LogPosition) => void): SnapshotRestore {
    let positions: LogPosition[] = [];
    return {
      write: (chunk) => {
        positions = JSON.parse(decodeText(chunk));
        for (const position of positions) refersTo(position);
      },
      finish: () => void (this.#positions = positions),
    };
  }

  leadershipChanged(): void {}
}

/** Proposes every 0.5 ms by default, so that a slower disk always has something to write. */
async function load(cluster: Cluster, forMs: number, everyMs = 0.5, bytes = 200): Promise<void> {
  const { simulation } = cluster.world;
  for (const endMs = simulation.nowMs + forMs; simulation.nowMs < endMs;) {
    const leader = cluster.leader;
    if (leader !== null) cluster.member(leader).log!.propose([new Uint8Array(bytes)]);
    await cluster.pass(everyMs);
  }
}

function journalBytes(cluster: Cluster, name: string): number {
  const { files } = cluster.world.host(name).device;
  return files.filter(({ path }) => path.startsWith('journal/')).reduce((sum, { length }) => sum + length, 0);
}

for (const role of ['the leader', 'a follower'] as const) {
  t.test(
    `the journal of ${role} stays short under constant load, even if its disk is slower than the others`,
    async (t) => {
      const changes = (): { machine: StateMachine } => ({ machine: new FixedQueue(10) });
      const cluster = new Cluster(`steady load on ${role}`, { settings, changes }).startAll();
      const leader = await cluster.untilLed();
      const slow = role === 'the leader' ? leader : cluster.names.find((name) => name !== leader)!;
      for (const name of cluster.names) {
        cluster.world.host(name).device.syncMs = name === slow ? 9 : 1;
        for (const other of cluster.names)
          if (other !== name) cluster.world.wires.link(name, other).retransmissionChance = 0;
      }
      await load(cluster, 600);
      t.equal(cluster.leader, leader);
      for (const name of cluster.names) {
        const bytes = journalBytes(cluster, name);
        t.ok(bytes <= 4 * segmentBytes, `${name} takes ${bytes} bytes, ${4 * segmentBytes} are allowed`);
      }
    },
  );
}

t.test(
  'under constant load, the number of snapshots depends on the bytes written, not on the dropped messages',
  async (t) => {
    const depth = 1000;
    const changes = (): { machine: StateMachine } => ({ machine: new FixedQueue(depth) });
    const cluster = new Cluster('snapshots', { names: ['a'], settings, changes }).startAll();
    await cluster.untilLed();
    await load(cluster, depth / 2);
    let snapshots = 0;
    let written = 0;
    const { device } = cluster.world.host('a');
    device.onOperation = (operation, path) =>
      void (snapshots += operation === 'rename' && path.startsWith('snapshot/') ? 1 : 0);
    const { log } = cluster.member('a');
    const before = log!.status.appliedIndex;
    await load(cluster, 1200);
    written = (log!.status.appliedIndex - before) * 232;
    t.ok(snapshots >= 5 && snapshots <= written / segmentBytes + 1, `${snapshots} snapshots for ${written} bytes`);
  },
);

t.test('a leader does not retain its log for a follower whose disk is slower than the load', async (t) => {
  const changes = (): { machine: StateMachine } => ({ machine: new FixedQueue(10) });
  const narrow = { ...settings, inflightBytesMax: 4000, appendBytesMax: 4000 };
  const cluster = new Cluster('far behind', { settings: narrow, changes }).startAll();
  const leader = await cluster.untilLed();
  const slow = cluster.names.find((name) => name !== leader)!;
  cluster.world.host(slow).device.syncMs = 50;
  let most = 0;
  for (let second = 0; second < 15; second++) {
    await load(cluster, 1000, 5, 2000);
    most = Math.max(most, journalBytes(cluster, leader));
  }
  t.equal(cluster.leader, leader);
  t.ok(most <= 16 * segmentBytes, `${most} bytes`);
  const lag = cluster.member(leader).log!.status.appliedIndex - cluster.member(slow).log!.status.appliedIndex;
  t.ok(lag < 500, `${lag} of about 3000 entries behind, because the follower gets snapshots`);
});

t.test('a leader above its hard disk limit does not retain its log for a snapshot transfer', async (t) => {
  const changes = (): { machine: StateMachine } => ({ machine: new FixedQueue(100) });
  const hardLimitBytes = 40 * segmentBytes;
  const limited = { ...settings, softLimitBytes: hardLimitBytes, hardLimitBytes };
  const cluster = new Cluster('long transfer', { settings: limited, changes }).startAll();
  const leader = await cluster.untilLed();
  await load(cluster, 1000, 5, 2000);
  const empty = cluster.names.find((name) => name !== leader)!;
  cluster.world.host(empty).crash();
  cluster.world.host(empty).replaceDisk();
  const { lines, process } = cluster.start(empty);
  t.ok(await cluster.until(() => lines.some((line) => line.includes('receiving a snapshot'))));
  // The leader retains the log for a paused follower for about ten seconds.
  process.pause();
  let most = 0;
  for (let second = 0; second < 8; second++) {
    await load(cluster, 1000, 5, 2000);
    most = Math.max(most, journalBytes(cluster, leader));
  }
  t.ok(most > hardLimitBytes / 2 && most < 1.5 * hardLimitBytes, `${most} bytes, the limit is ${hardLimitBytes}`);
});

for (const [depth, isKept] of [
  [4, false],
  [100, true],
] as const) {
  t.test(
    `large records ${isKept ? 'stay in memory while they are live' : 'leave memory soon after their release'}`,
    async (t) => {
      const changes = (): { machine: StateMachine } => ({ machine: new FixedQueue(depth) });
      const cluster = new Cluster('large records', { changes }).startAll();
      const log = cluster.member(await cluster.untilLed()).log!;
      const positions: LogPosition[] = [];
      while (positions.length < 32) {
        positions.push(log.propose([new Uint8Array(256 * 1024).fill(1)]) as LogPosition);
        await cluster.pass(100);
      }
      await cluster.pass(1000);
      for (const name of cluster.names) {
        const inMemory = positions.map((position) => cluster.member(name).log!.payload(position) !== null);
        t.same(inMemory.slice(0, 8), Array(8).fill(isKept), `the oldest on ${name}`);
        t.same(inMemory.slice(-8), Array(8).fill(true), `the newest on ${name}`);
      }
    },
  );
}
