/** A follower whose disk has no room for its old records and those of the leader's snapshot together (ADR 0065). */
import { decodeText } from '@lockstep/kernel';
import type { LogPosition, NodeId } from '@lockstep/kernel';
import { isShortRun } from '@lockstep/testkit';
import type { SimDevice, SimRandom } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { Cluster } from '../cluster.ts';

const segmentBytes = 32 * 1024;
// The leader stays, even if the seed gives it a slow disk.
const settings = { segmentBytes, snapshotBytes: segmentBytes, tailBytesMax: 1024, slowDiskMs: 60_000 };
const recordBytes = 4000;
const count = 200;
const deleting = 'deleting the records that the snapshot';

/** The leader a, the follower b that was down while one backlog replaced another, and the third member c. */
class Replacement {
  readonly cluster: Cluster;
  readonly random: SimRandom;
  /** The texts of the live records. */
  readonly live = new Map<number, string>();

  private constructor(seed: string, hasWitness: boolean) {
    const changes = (name: string) => ({ witness: hasWitness && name === 'c' });
    this.cluster = new Cluster(seed, { settings, changes }).startAll();
    this.random = this.cluster.member('a').process.random.fork('test');
  }

  /** The disk of b. */
  get device(): SimDevice {
    return this.cluster.world.host('b').device;
  }

  static async prepare(seed: string, hasWitness = false): Promise<Replacement> {
    const run = new Replacement(seed, hasWitness);
    const { cluster, random, device, live } = run;
    await run.lead('a');
    await run.#fill('old');
    await cluster.pass(1000);
    cluster.kill('b');
    // With survivors in most files, deleting whole files is not enough.
    const survivingShare = random.pick([0, 0.05, 0.3]);
    for (const position of live.keys()) {
      if (random.chance(survivingShare)) continue;
      await cluster.commit(`drop ${position}`);
      live.delete(position);
    }
    await run.#fill('new');
    device.capacityBytes = device.usedBytes() + random.between(0.3, 0.5) * count * recordBytes;
    return run;
  }

  async #fill(name: string): Promise<void> {
    while (this.live.size < count) {
      const text = `keep ${name} ${this.live.size}`;
      const position = await this.cluster.commit(text, recordBytes);
      if (position === null) throw new Error(`not committed:\n${this.cluster.logText()}`);
      this.live.set(position, text);
    }
  }

  async lead(name: string): Promise<void> {
    const { cluster } = this;
    for (let attempt = 0; attempt < 10 && (await cluster.untilLed()) !== name; attempt++) {
      void cluster.member(cluster.leader!).log!.transferLeadership(name as NodeId);
      await cluster.pass(2000);
    }
    if (cluster.leader !== name) throw new Error(`${name} does not lead:\n${cluster.logText()}`);
  }

  hasLogged(text: string): boolean {
    return this.cluster.member('b').lines.some((line) => line.includes(text));
  }

  /** Runs until b has begun to delete, and its disk has done some more operations. */
  async untilDeleting(t: Test, operations: number): Promise<void> {
    t.ok(await this.cluster.until(() => this.hasLogged(deleting)), 'b makes room');
    let left = operations;
    this.device.onOperation = () => left--;
    await this.cluster.until(() => left <= 0, 2000);
  }

  async checkCaughtUp(t: Test, name: string): Promise<void> {
    const { cluster, live } = this;
    const last = Math.max(...live.keys());
    const isThere = await cluster.until(() => cluster.member(name).machine.live.has(last), 200_000);
    t.ok(isThere, `${name} catches up`, { log: isThere ? '' : cluster.logText() });
    t.equal(cluster.member(name).failure, null);
  }

  /** Reads all live records at a member that is cut off from the others. */
  async checkOwnCopies(t: Test, name: string): Promise<void> {
    const { cluster, live } = this;
    const { log, machine } = cluster.member(name);
    for (const other of cluster.names) if (other !== name) cluster.world.wires.cut(name, other);
    const positions = [...machine.live] as LogPosition[];
    const read = await cluster.world.simulation.run(() => log!.readPayloads(positions));
    const texts = read.map((found) => (typeof found === 'string' ? found : decodeText(found).trimEnd()));
    t.same(new Map(positions.map((position, i) => [position, texts[i]])), live, `${name} has all live records`);
    cluster.world.wires.healAll();
  }
}

const seeds = Array.from({ length: isShortRun ? 1 : 25 }, (_, i) => i + 1);

for (const seed of seeds) {
  t.test(`it catches up through crashes and changes of the leader, and then leads (seed ${seed})`, async (t) => {
    const run = await Replacement.prepare(`crashes ${seed}`);
    const { cluster, random } = run;
    cluster.start('b');
    await run.untilDeleting(t, random.below(random.pick([10, 60, 300])));
    for (let left = random.pick([1, 2, 3]); left > 0; left--) {
      const name = random.pick(['b', 'b', cluster.leader ?? 'b']);
      if (random.chance(0.5)) cluster.kill(name);
      else cluster.world.host(name).crash();
      cluster.start(name);
      await cluster.pass(random.pick([5, 50, 500, 2000]));
    }
    await run.checkCaughtUp(t, 'b');
    await run.checkOwnCopies(t, 'b');
    await run.lead('b');
    cluster.world.host('c').crash();
    cluster.world.host('c').replaceDisk();
    cluster.start('c');
    await run.checkCaughtUp(t, 'c');
    await run.checkOwnCopies(t, 'c');
  });

  t.test(`it keeps its vote, and is asked for records before it has caught up (seed ${seed})`, async (t) => {
    const run = await Replacement.prepare(`vote ${seed}`);
    const { cluster, random } = run;
    cluster.start('b');
    await run.untilDeleting(t, random.below(60));
    cluster.kill('a');
    t.equal(await cluster.untilLed(), 'c');
    cluster.world.host('a').replaceDisk();
    cluster.start('a');
    for (const name of ['a', 'b']) await run.checkCaughtUp(t, name);
    for (const name of ['a', 'b']) await run.checkOwnCopies(t, name);
  });

  t.test(`if the leader is lost for good, the witness's log makes it complete (seed ${seed})`, async (t) => {
    const run = await Replacement.prepare(`witness ${seed}`, true);
    const { cluster, random } = run;
    cluster.start('b');
    await run.untilDeleting(t, 5 + random.below(30));
    cluster.kill('a');
    cluster.world.host('b').crash();
    // The witness sends the whole log, which is more than the live records.
    run.device.capacityBytes = Infinity;
    cluster.start('b');
    await run.checkCaughtUp(t, 'b');
    t.ok(await cluster.until(() => cluster.leader === 'b'));
    await run.checkOwnCopies(t, 'b');
  });
}

t.test('a follower with room deletes nothing before it has installed the snapshot', async (t) => {
  const run = await Replacement.prepare('room');
  run.device.capacityBytes *= 3;
  run.cluster.start('b');
  await run.checkCaughtUp(t, 'b');
  t.notOk(run.hasLogged(deleting));
});

t.test('a quota, which the free space does not show, is noticed when a write fails', async (t) => {
  const run = await Replacement.prepare('quota');
  run.device.capacityBytes = Infinity;
  run.device.fail({ operation: 'write', path: '.store.tmp', code: 'EDQUOT', times: 1 });
  run.cluster.start('b');
  await run.checkCaughtUp(t, 'b');
  t.ok(run.hasLogged(deleting));
  await run.checkOwnCopies(t, 'b');
});
