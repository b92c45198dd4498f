import { decodeText } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { SimDevice } from '@lockstep/testkit';
import t from 'tap';

import { Cluster } from '../cluster.ts';

const segmentBytes = 16 * 1024;
const settings = { segmentBytes, snapshotBytes: segmentBytes, tailBytesMax: 1024, scrubPauseMs: 2000 };
const blanks = 1000;

async function read(cluster: Cluster, name: string): Promise<string[]> {
  const { log, machine } = cluster.member(name);
  const positions = [...machine.live] as LogPosition[];
  let texts: string[] | null = null;
  void log!
    .readPayloads(positions)
    .then(
      (found) => (texts = found.map((one) => (typeof one === 'string' ? one : decodeText(one).trimEnd().slice(5)))),
    );
  await cluster.until(() => texts !== null);
  return texts ?? [];
}

function bytesIn(device: SimDevice, directory: string): number {
  return device.list(directory).reduce((sum, name) => sum + device.contentOf(`${directory}/${name}`).length, 0);
}

/** Commits messages, and drops all but each hundredth again. */
async function commitMessages(cluster: Cluster, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++) {
    const position = await cluster.commit(`keep ${i}`, blanks);
    if (position !== null && i % 100 !== 0) await cluster.commit(`drop ${position}`);
  }
}

t.test(
  'segments with a few live messages are compacted on all members, and the messages stay readable after a restart',
  async (t) => {
    const cluster = new Cluster('compaction', { settings }).startAll();
    await cluster.untilLed();
    await commitMessages(cluster, 0, 600);
    await cluster.pass(1000);
    for (const name of cluster.names) {
      const { device } = cluster.member(name).process.disk;
      const used = bytesIn(device, 'journal') + bytesIn(device, 'records');
      // The test's snapshot contains the whole history. The next one is due when the log has grown by its size.
      const bound = 3 * segmentBytes + bytesIn(device, 'snapshot');
      t.ok(used < bound && used < 600 * blanks, `${name} takes ${used} bytes, ${bound} are allowed`);
      t.same(await read(cluster, name), ['0', '100', '200', '300', '400', '500'], name);
      cluster.kill(name);
    }
    cluster.startAll();
    await cluster.untilLed();
    await cluster.until(() => cluster.names.every((name) => cluster.member(name).machine.live.size === 6));
    for (const name of cluster.names) {
      t.same(await read(cluster, name), ['0', '100', '200', '300', '400', '500'], `${name} after the restart`);
      t.equal(cluster.member(name).failure, null);
    }
  },
);

t.test('an idle broker frees the disk space of dropped messages, and then stops writing', async (t) => {
  const cluster = new Cluster('purge', { settings }).startAll();
  await cluster.untilLed();
  const positions: (number | null)[] = [];
  for (let i = 0; i < 200; i++) positions.push(await cluster.commit(`keep ${i}`, blanks));
  const used = (name: string): number => {
    const { device } = cluster.member(name).process.disk;
    return bytesIn(device, 'journal') + bytesIn(device, 'records');
  };
  for (const name of cluster.names) t.ok(used(name) > 200 * blanks, `${name} takes ${used(name)} bytes`);
  for (const position of positions.slice(1)) await cluster.commit(`drop ${position}`);
  await cluster.pass(1000);
  const writes = new Map<string, number>();
  for (const name of cluster.names) {
    t.ok(used(name) < 4 * segmentBytes, `${name} takes ${used(name)} bytes`);
    t.same(await read(cluster, name), ['0'], name);
    cluster.member(name).process.disk.device.onOperation = (operation) => {
      if (operation === 'write') writes.set(name, (writes.get(name) ?? 0) + 1);
    };
  }
  await cluster.pass(120_000);
  t.same([...writes], []);
});

t.test('the scrubber finds a damaged record, and the member fetches it from another one', async (t) => {
  const cluster = new Cluster('scrub', { settings }).startAll();
  await cluster.untilLed();
  await commitMessages(cluster, 0, 150);
  await cluster.pass(500);
  const member = cluster.member('b');
  const { device } = member.process.disk;
  const [store] = device.list('records').filter((name) => name.endsWith('.store') || name.endsWith('.log'));
  const path = `records/${store}`;
  const at = Buffer.from(device.contentOf(path)).indexOf('keep 0');
  t.ok(at > 0, `${path} holds the oldest message`);
  device.rot(path, at);
  t.ok(await cluster.until(() => member.lines.some((line) => line.includes('the scrubber found')), 60_000));
  t.ok(await cluster.until(() => !device.list('records').includes(store!), 60_000), 'the damaged file is removed');
  t.same(await read(cluster, 'b'), ['0', '100']);
  t.notOk(
    member.lines.some((line) => line.includes('ERROR')),
    member.lines.join('\n'),
  );
});

t.test('the scrubber finds a damaged entry in the journal, and the member repairs it while running', async (t) => {
  const cluster = new Cluster('scrub the log', { settings: { ...settings, cacheBytes: 1 } }).startAll();
  await cluster.untilLed();
  for (let i = 0; i < 40; i++) await cluster.commit(`keep ${i}`, blanks);
  const member = cluster.member('b');
  const { device } = member.process.disk;
  const [segment] = device.list('journal').toSorted();
  const bytes = Buffer.from(device.contentOf(`journal/${segment}`));
  const at = bytes.indexOf('keep ');
  const text = bytes
    .subarray(at, at + 8)
    .toString()
    .trimEnd();
  device.rot(`journal/${segment}`, at);
  t.ok(
    await cluster.until(() => member.lines.some((line) => line.includes(`scrubber found journal/${segment}`)), 60_000),
  );
  t.ok(
    await cluster.until(() => member.lines.some((line) => line.includes('is repaired')), 60_000),
    'the entry is repaired before it is read',
  );
  t.ok((await read(cluster, 'b')).includes(text.slice(5)), `${text} can be read`);
  t.equal(member.failure, null);
});

t.test('the scrubber finds a damaged snapshot file, and the member replaces it', async (t) => {
  const cluster = new Cluster('scrub the snapshot', { settings }).startAll();
  await cluster.untilLed();
  await commitMessages(cluster, 0, 150);
  await cluster.pass(500);
  const member = cluster.member('b');
  const { device } = member.process.disk;
  const snapshot = (): string => `snapshot/${device.list('snapshot').find((name) => name.endsWith('.snap'))!}`;
  for (let round = 1; round <= 2; round++) {
    const path = snapshot();
    const { length } = device.contentOf(path);
    device.rot(path, Math.floor(length / 2));
    const countReports = (): number =>
      member.lines.filter((line) => line.includes(`the scrubber found ${path} damaged`)).length;
    const before = countReports();
    t.ok(await cluster.until(() => countReports() > before, 60_000), member.lines.join('\n'));
    // Nothing was committed since the first round, so the second replacement has the same name.
    t.ok(await cluster.until(() => device.rottenBytes === 0, 10_000), snapshot());
    if (round === 2) t.equal(snapshot(), path);
    const all = countReports();
    await cluster.pass(5000);
    t.equal(countReports(), all, 'the new snapshot is intact');
  }
  cluster.kill('b');
  const again = cluster.start('b');
  t.ok(await cluster.until(() => again.log !== null && again.machine.live.size === 2));
  t.equal(again.log?.status.raft?.standing, 'voter');
  t.notOk(
    again.lines.some((line) => line.includes('damaged')),
    again.lines.join('\n'),
  );
});

for (const how of ['unreadable', 'rotten'] as const) {
  t.test(
    `a leader whose snapshot file is ${how} during a transfer takes another snapshot and keeps running`,
    async (t) => {
      const cluster = new Cluster(`${how} snapshot`, { settings: { ...settings, scrubPauseMs: 1e9 } }).startAll();
      const leader = await cluster.untilLed();
      const behind = cluster.names.find((name) => name !== leader)!;
      await commitMessages(cluster, 0, 50);
      cluster.kill(behind);
      await commitMessages(cluster, 50, 250);
      const { device } = cluster.member(leader).process.disk;
      const path = `snapshot/${device.list('snapshot').find((name) => name.endsWith('.snap'))!}`;
      if (how === 'unreadable') device.fail({ operation: 'read', path });
      else device.rot(path, 5000);
      cluster.start(behind);
      t.ok(await cluster.until(() => cluster.member(behind).machine.live.size === 3, 60_000), cluster.logText());
      t.equal(cluster.member(leader).failure, null);
      t.equal(device.rottenBytes, 0);
      t.match(cluster.member(behind).lines.join('\n'), /the snapshot from node . is damaged; requesting it again/);
      if (how === 'unreadable') return;
      t.match(
        cluster.member(leader).lines.join('\n'),
        /snap is damaged at byte \d+: .*; taking another snapshot to replace it/,
      );
    },
  );
}
