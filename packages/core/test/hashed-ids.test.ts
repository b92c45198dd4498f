// Duplicate ids that newer ones displace within their first minute.
import { encodeText } from '@lockstep/kernel';
import t from 'tap';

import type { BrokerOptions } from '../src/index.ts';
import { HashedIds } from '../src/state/messages/hashed-ids.ts';
import { IdHasher } from '../src/state/messages/id-hasher.ts';
import { depthOf, restart } from './support/stream-readers.ts';
import { Bench, send } from './support/test-bench.ts';

const queue = '/queue/q';

function start(options: Partial<BrokerOptions> = {}): Bench {
  return new Bench({ duplicateIdsMax: 10, hashedIdBytesMax: 1 << 20, ...options });
}

function sendIds(bench: Bench, from: number, to: number, destination = queue): void {
  const ids = Array.from({ length: to - from }, (_, i) => `id-${from + i}`);
  bench.do(...ids.map((duplicateId) => send('p', destination, 'x', { duplicateId })));
}

function countHashes({ broker }: Bench): number {
  return broker.replica.state.duplicateIds.displaced.byHost.get('/')?.length ?? 0;
}

function hashOf(hasher: IdHasher, destination: string, id: string): Int32Array {
  const bytes = encodeText(`..${id}..`);
  return hasher.hash(destination, bytes, 2, bytes.length - 4);
}

t.test('a SEND that is repeated within a minute is stored once, also after a snapshot', async (t) => {
  const bench = start();
  sendIds(bench, 0, 1000);
  bench.pass(30_000);
  restart(bench);
  sendIds(bench, 1000, 1100);
  bench.pass(30_000);
  sendIds(bench, 0, 1100);
  sendIds(bench, 0, 100, '/queue/other');
  t.same([depthOf(bench, queue), depthOf(bench, '/queue/other')], [1100, 100]);

  bench.pass(5000);
  t.equal(countHashes(bench), 190, 'the hashes of the first SENDs are gone');
  bench.pass(60_000);
  const entries = bench.log.commands.length;
  bench.pass(60_000);
  t.same([countHashes(bench), bench.log.commands.length], [0, entries], 'an idle broker writes nothing more');
  t.ok(bench.broker.replica.state.costs.duplicateIdBytes < 10 * 100);
});

t.test('a quiet broker keeps no hashes', async (t) => {
  const bench = start();
  for (let i = 0; i < 30; i++) {
    sendIds(bench, i, i + 1);
    t.equal(countHashes(bench), 0);
    bench.pass(10_000);
  }
});

t.test('a set number of ids leaves the hashes off', async (t) => {
  const bench = start({ hashedIdBytesMax: 0 });
  for (let i = 0; i < 2; i++) sendIds(bench, 0, 20);
  t.equal(depthOf(bench, queue), 40);
});

t.test('the time of an outage does not count', async (t) => {
  const bench = start();
  sendIds(bench, 0, 100);
  bench.now += 30 * 24 * 3_600_000;
  restart(bench);
  sendIds(bench, 100, 200);
  bench.pass(50_000);
  sendIds(bench, 0, 100);
  t.equal(depthOf(bench, queue), 200);
  bench.pass(20_000);
  t.equal(countHashes(bench), 0);
});

t.test('producers wait, so that the hashes fit into their memory, and other hosts go on', async (t) => {
  const countMax = 1260;
  const bench = start({ hashedIdBytesMax: 32 * countMax, checksInvariants: false });
  const { edge } = bench.broker;
  const mustWait = (name: string): boolean => edge.hasQueueLimits && edge.sendStatusOf(name)?.isFull === true;
  let [sent, most, pause, longestPause] = [0, 0, 0, 0];
  const sendUntilSlowed = (): void => {
    while (!mustWait(queue) && sent < 10 * countMax) sendIds(bench, sent, (sent += 10));
  };
  for (let second = 0; second < 189; second++) {
    const before = sent;
    sendUntilSlowed();
    pause = sent === before ? pause + 1 : 0;
    [most, longestPause] = [Math.max(most, countHashes(bench)), Math.max(longestPause, pause)];
    bench.pass(1000);
  }
  t.ok(most <= countMax + 10, `at most ${most} hashes`);
  t.ok(sent >= 2.9 * countMax, `${sent} ids in three windows`);
  t.ok(longestPause < 20, `a pause of ${longestPause} s`);
  sendUntilSlowed();
  t.same([mustWait('/queue@shop/q'), edge.listSlowedHosts()], [false, [{ host: '/', idsPerSecond: 20 }]]);
  bench.pass(70_000);
  t.same([mustWait(queue), edge.listSlowedHosts()], [false, []]);
});

t.test('the table finds exactly its ids while it grows and shrinks', async (t) => {
  const [hasher, ids] = [new IdHasher('secret'), new HashedIds()];
  const startMs = 2 ** 41 - 50_000;
  const add = (from: number, to: number): void => {
    for (let i = from; i < to; i++) ids.add(hashOf(hasher, queue, `${i}`), startMs + i);
  };
  const countWrong = (from: number, to: number): number => {
    let wrong = 0;
    for (let i = 0; i < 330_000; i += 7) {
      const expected = i >= from && i < to ? startMs + i : NaN;
      if (!Object.is(ids.timestampOf(hashOf(hasher, queue, `${i}`), startMs), expected)) wrong++;
    }
    return wrong;
  };
  add(0, 300_000);
  ids.forgetOld(startMs + 300_000, 290_000);
  t.equal(countWrong(10_000, 300_000), 0);
  ids.forgetOld(startMs + 300_000, 1000);
  add(300_000, 310_000);
  t.equal(countWrong(299_000, 310_000), 0);
});

t.test('the hash depends on key, destination and id, and never changes', async (t) => {
  const hasher = new IdHasher('secret');
  const ids = ['', 'a', 'a\0', 'b', ...Array.from({ length: 40 }, (_, i) => `${'x'.repeat(i)}y`)];
  const hashes = ['/queue/a', '/queue/aa', '/queue/'].flatMap((name) =>
    ids.map((id) => hashOf(hasher, name, id).join()),
  );
  hashes.push(hashOf(new IdHasher('other'), '/queue/a', 'a').join());
  t.equal(new Set(hashes.flatMap((hash) => hash.split(','))).size, 4 * hashes.length);
  t.equal(
    hashOf(hasher, '/queue/orders', 'ID:host-41235-1700000000000-1:1:1:1:4711').join(),
    '-1142641131,-1986399899,2000957392,651978326',
  );
});
