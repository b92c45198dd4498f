import { decodeText } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { LiveSet } from '../../../src/driver/live-set.ts';
import type { Records } from '../../../src/driver/peers/messages.ts';
import { RecordServer } from '../../../src/driver/records/record-server.ts';
import type { Storage } from '../../../src/driver/storage/storage.ts';
import { Cluster } from '../cluster.ts';
import { entry, newDisk, open, written } from '../storage/harness.ts';
import { a, contextWith, indexesOf, StepClock, upTo } from './fakes.ts';

const options = { segmentBytes: 1000, retainBytes: 0 };

/** The answer of a witness that has applied everything. */
function askWitness(storage: Storage, from: number, to: number, bytesMax: number): Promise<Records> {
  return new Promise((resolve) => {
    const send = (_to: NodeId, answer: Records): void => resolve(answer);
    const settings = { recordBytesPerSecond: 1e9 };
    const context = contextWith({ clock: new StepClock(), settings, storage, appliedIndex: 1e9, send });
    new RecordServer(context, true, () => {}).receive({ type: 'recordsWant', request: 1, from, to, bytesMax }, a);
  });
}

t.test('a witness returns the records in its log, and reports earlier ones as missing', async (t) => {
  const disk = newDisk();
  const storage = await open(disk, options);
  for (const index of upTo(60)) await written(storage, { entries: [entry(index, 1)] });
  const { bytes, next, lacking } = await askWitness(storage, 1, 61, 1e6);
  t.same([indexesOf(bytes), next, lacking], [upTo(60), 61, []]);
  const part = await askWitness(storage, 20, 61, 200);
  t.ok(part.next > 20 && part.next < 61);
  t.same(indexesOf(part.bytes), upTo(part.next - 20, 20));

  await storage.saveSnapshot(30, 1, [], new LiveSet());
  const { firstIndex } = (await open(disk.crashClone(0), options)).recovered;
  t.ok(firstIndex > 20, 'the witness has dropped some entries');
  const rest = await askWitness(storage, 1, 61, 1e6);
  t.same(rest.lacking, upTo(firstIndex - 1));
  t.same(indexesOf(rest.bytes), upTo(61 - firstIndex, firstIndex));
});

t.test('a witness answers a request for a very long range in parts', async (t) => {
  const storage = await open(newDisk(), options);
  const { next, lacking } = await askWitness(storage, 1, 1e9, 1e6);
  t.same([next, lacking.length], [4097, 4096]);
});

t.test('a witness still returns a record after a single wrong read', async (t) => {
  const disk = newDisk();
  const storage = await open(disk, options);
  for (const index of upTo(60)) await written(storage, { entries: [entry(index, 1)] });
  disk.device.fail({ operation: 'read', path: 'journal/', misdirected: true });
  const damages = await storage.reader.checkLog(() => Promise.resolve());
  t.ok(damages.length > 0);
  t.same((await askWitness(storage, 1, 61, 1e6)).lacking, []);
});

t.test('a damaged record is fetched from the witness if no other member has it', async (t) => {
  const cluster = new Cluster('witness repair 1', {
    settings: { snapshotBytes: 1 << 20, segmentBytes: 4096, tailBytesMax: 0, cacheBytes: 0 },
    changes: (name) => ({ witness: name === 'c' }),
  });
  cluster.startAll();
  const leader = await cluster.untilLed();
  const other = cluster.names.find((name) => name !== leader && name !== 'c')!;
  t.ok(await cluster.commit('early'));
  cluster.kill(other);
  const positions: number[] = [];
  for (const n of upTo(20)) positions.push((await cluster.commit(`keep ${n}`, 400)) ?? 0);
  const { device } = cluster.world.host(leader);
  const marked = Buffer.from('keep 3 ');
  for (const { path } of device.files.filter((file) => file.path.startsWith('journal/'))) {
    const at = Buffer.from(device.contentOf(path)).indexOf(marked);
    if (at !== -1) device.rot(path, at + 50);
  }
  const { log, lines } = cluster.member(leader);
  const [read] = await cluster.world.simulation.run(() => log!.readPayloads([positions[2]! as never]));
  t.equal(typeof read === 'string' ? read : decodeText(read!).trimEnd(), 'keep 3', cluster.logText());
  t.match(lines.at(-1), /is repaired: 1 of its records was fetched from node c$/);
  t.equal(cluster.member('c').log?.status.members.find(({ id }) => id === ('c' as NodeId))?.part, 'witness');
});
