import { silentLogger } from '@lockstep/kernel';
import { patternBytes, SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { DiskLimits } from '../../../src/driver/disk-limits/disk-limits.ts';
import type { DiskLimitsOptions } from '../../../src/driver/disk-limits/disk-limits.ts';
import { ReservedDisk } from '../../../src/driver/disk-limits/reserved-disk.ts';

const block = 4096;
const none: DiskLimitsOptions = { softLimitBytes: null, hardLimitBytes: null };

/** A disk of 100 blocks, with a reserve of two. */
class Bench {
  readonly world = new SimWorld('limits');
  readonly process = this.world.host('a').start();
  readonly lines: string[] = [];
  /** The fields of each line. */
  readonly logFields: (object | undefined)[] = [];
  readonly reportedPressures: string[] = [];
  ownBytes = 0;
  failure: unknown = null;
  disk!: ReservedDisk;
  limits!: DiskLimits;

  async open(options: Partial<DiskLimitsOptions> = {}, capacityBlocks = 100, takenBlocks = 0): Promise<this> {
    const { clock, disk } = this.process;
    disk.device.capacityBytes = capacityBlocks * block;
    if (takenBlocks > 0) await this.world.simulation.run(() => this.#take(takenBlocks));
    const say = (text: string, logFields?: object): void => {
      this.lines.push(text);
      this.logFields.push(logFields);
    };
    const log = { ...silentLogger, info: say, warn: say, error: say };
    this.disk = await this.world.simulation.run(() => ReservedDisk.open(disk, log, 2 * block));
    this.limits = new DiskLimits(
      { ...none, ...options },
      {
        clock,
        log,
        disk: this.disk,
        ownBytes: () => this.ownBytes,
        snapshotBytes: () => 0,
        failed: (error) => (this.failure = error),
      },
    );
    this.limits.onChange(({ pressure }) => this.reportedPressures.push(pressure));
    this.limits.start();
    await this.runCallbacks();
    return this;
  }

  /** Lets three seconds pass. */
  async runCallbacks(): Promise<void> {
    await this.world.simulation.runUntil(this.world.simulation.nowMs + 3000);
  }

  /** Fills this number of blocks with files of other programs. */
  async fillWithOtherFiles(blocks: number): Promise<void> {
    await this.world.simulation.run(() => this.#take(blocks));
    await this.runCallbacks();
  }

  async #take(blocks: number): Promise<void> {
    const { disk } = this.process;
    await disk.remove('others');
    const file = await disk.open('others', 'create');
    await file.write([patternBytes(blocks * block)], 0);
    await file.close();
  }
}

t.test('the room of the node is what other programs leave below the hard limit', async (t) => {
  const bench = await new Bench().open();
  const inBlocks = (): number[] => Object.values(bench.limits.room).map((bytes: number) => Math.round(bytes / block));
  await bench.fillWithOtherFiles(38);
  t.same(inBlocks(), [50, 15, 61]);
  await bench.fillWithOtherFiles(94);
  t.same(inBlocks(), [0, 1, 5], 'a quarter of the free space is spare, and a follower may use the reserve');
  const limited = await new Bench().open({ hardLimitBytes: 10 * block });
  limited.ownBytes = 14 * block;
  await limited.runCallbacks();
  t.equal(limited.limits.room.spareBytes, block, 'up to one and a half times a configured limit');
});

t.test('a disk above its hard limit tells the excess, and reports when it also lacks room to drain', async (t) => {
  const bench = await new Bench().open({}, 1000);
  t.equal(bench.limits.excessBytes, 0);
  await bench.fillWithOtherFiles(930);
  t.equal(Math.round(bench.limits.excessBytes / block), 50, 'down to 98 % of the limit');
  let reports = 0;
  bench.limits.onShort = () => reports++;
  await bench.fillWithOtherFiles(997);
  t.equal(reports, 1);
});

t.test('the default limits are 80 % and 90 % of the file system, with a hysteresis', async (t) => {
  const bench = await new Bench().open();
  t.ok(bench.disk.isAllocated, 'the reserve of a small disk is allocated at the start');
  await bench.fillWithOtherFiles(77);
  t.same(bench.limits.state, { pressure: 'none', reason: null });
  await bench.fillWithOtherFiles(79);
  t.same(bench.limits.state, { pressure: 'soft', reason: 'the disk is more than 80 % full' });
  await bench.fillWithOtherFiles(89);
  t.same(bench.limits.state, { pressure: 'hard', reason: 'the disk is more than 90 % full' });
  await bench.fillWithOtherFiles(88);
  t.equal(bench.limits.state.pressure, 'hard', 'one block less does not end the pressure');
  await bench.fillWithOtherFiles(80);
  t.equal(bench.limits.state.pressure, 'soft');
  await bench.fillWithOtherFiles(10);
  t.same(bench.reportedPressures, ['soft', 'hard', 'soft', 'none']);
  t.match(bench.lines, [
    'allocated the disk space reserve',
    'the disk is more than 80 % full: producers are throttled',
    'the disk is more than 90 % full: SENDs are refused until disk space is available again; consumers are not affected',
    'the disk is more than 80 % full: producers are throttled',
    'disk space is available again: SENDs are accepted',
  ]);
});

t.test('a reserve that takes the disk above the hard limit lets no SEND in', async (t) => {
  const bench = await new Bench().open({}, 100, 89);
  t.ok(bench.disk.isAllocated);
  t.same(bench.reportedPressures, ['hard']);
});

t.test('configured limits count only the node’s own files', async (t) => {
  const bench = await new Bench().open({ softLimitBytes: 1000, hardLimitBytes: 2000 });
  await bench.fillWithOtherFiles(95);
  t.equal(bench.limits.state.pressure, 'none', 'files of other programs do not count');
  bench.ownBytes = 1001;
  await bench.runCallbacks();
  t.match(bench.limits.state, { pressure: 'soft', reason: 'the journal has passed journal.softLimitBytes (1000)' });
  bench.ownBytes = 2001;
  await bench.runCallbacks();
  t.match(bench.limits.state, { pressure: 'hard', reason: 'the journal has passed journal.hardLimitBytes (2000)' });
  bench.ownBytes = 1970;
  await bench.runCallbacks();
  t.equal(bench.limits.state.pressure, 'hard');
  bench.ownBytes = 900;
  await bench.runCallbacks();
  t.equal(bench.limits.state.pressure, 'none');
});

t.test('a full disk causes hard pressure at once, until the reserve is allocated again', async (t) => {
  const bench = await new Bench().open({ softLimitBytes: 1e9, hardLimitBytes: 1e9 });
  await bench.fillWithOtherFiles(97);
  const { simulation } = bench.world;
  const file = await simulation.run(() => bench.disk.open('f', 'create'));
  await simulation.run(() => file.write([patternBytes(2 * block)], 0));
  t.same(bench.limits.state, { pressure: 'hard', reason: 'the disk is full' });
  t.notOk(bench.disk.isAllocated);
  await bench.runCallbacks();
  t.equal(bench.limits.state.pressure, 'hard');
  await bench.fillWithOtherFiles(90);
  t.ok(bench.disk.isAllocated);
  t.equal(bench.limits.state.pressure, 'none');
  t.equal(bench.failure, null);
});

t.test('a disk with plenty of free space gets no reserve', async (t) => {
  const bench = await new Bench().open({}, 1000);
  t.notOk(bench.disk.isAllocated);
  t.equal(bench.limits.state.pressure, 'none');
});

t.test('a disk without space for the reserve counts as full, and the log says how much must be free', async (t) => {
  const bench = await new Bench().open({}, 3);
  t.same(bench.limits.state, { pressure: 'hard', reason: 'the disk is full' });
  t.same(bench.logFields, [{ freeBytes: 3 * block, neededBytes: 4 * block }]);
});

t.test('a failed query for free disk space is fatal', async (t) => {
  const bench = await new Bench().open();
  bench.process.disk.device.fail({ operation: 'space' });
  await bench.runCallbacks();
  t.match(bench.failure, { code: 'EIO' });
});
