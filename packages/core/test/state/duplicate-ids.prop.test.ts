import { decodeText, hostOf } from '@lockstep/kernel';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import { CostAccount } from '../../src/state/limits/cost-account.ts';
import { DuplicateIds } from '../../src/state/messages/duplicate-ids.ts';
import type { StoredDuplicateId } from '../../src/state/messages/duplicate-ids.ts';
import { eachId, hashOfId, hashOfName } from '../../src/state/messages/id-history.ts';

const ageMs = 900;
const destinations = ['/queue/a', '/queue/b', '/queue@shop/a'];

t.test('the ids are those of a plain list, across chunks, growth and forgetting', async () => {
  const property = fc.property(
    fc.integer({ min: 1, max: 700 }),
    fc.integer({ min: 1, max: 2 ** 20 }),
    (idsMax, seed) => {
      const costs = new CostAccount();
      const ids = new DuplicateIds(costs);
      ids.limit({ idsMax, ageMs });
      const lists = new Map<string, StoredDuplicateId[]>(destinations.map((name) => [hostOf(name), []]));
      const listed = (captured: ReturnType<DuplicateIds['capture']>): string =>
        JSON.stringify(
          captured.flatMap((ofHost) => [...eachId(ofHost)].map((one) => ({ ...one, id: decodeText(one.id) }))),
        );
      let [random, early, expectedEarly] = [seed, ids.capture(), '[]'];
      for (let timestampMs = 0; timestampMs < 2000; timestampMs++) {
        random = (random * 48_271) % (2 ** 31 - 1);
        const number = (random >> 4) % idsMax;
        const sent = { destination: destinations[random % 3]!, id: `${'ä'.repeat(number % 9)}${number}`, timestampMs };
        const list = lists.get(hostOf(sent.destination))!;
        const used = list.findLast(({ destination, id }) => id === sent.id && destination === sent.destination);
        const isDuplicate = used !== undefined && timestampMs - used.timestampMs <= ageMs;
        if (ids.isDuplicate(sent) !== isDuplicate || ids.admit(sent) === isDuplicate) return false;
        if (!isDuplicate && list.push(sent) > idsMax) list.shift();
        if (timestampMs === 800) [early, expectedEarly] = [ids.capture(), JSON.stringify([...lists.values()].flat())];
      }
      if (listed(early) !== expectedEarly || listed(ids.capture()) !== JSON.stringify([...lists.values()].flat()))
        return false;
      for (const host of lists.keys()) ids.forgetHost(host);
      return costs.duplicateIdBytes === 0;
    },
  );
  await fc.assert(property, { numRuns: 12 });
});

t.test('forgetting outdated ids keeps the others known, also in a smaller table', async (t) => {
  const costs = new CostAccount();
  const ids = new DuplicateIds(costs);
  ids.limit({ idsMax: 5000, ageMs });
  const sent = (i: number): StoredDuplicateId => ({ destination: '/queue@shop/a', id: `${i}`, timestampMs: i });
  for (let i = 0; i < 5000; i++) ids.admit(sent(i));
  t.same([...ids.countAged(5800)], [['shop', 4810]]);
  ids.forgetAged('shop', Infinity, 5800);
  const known = Array.from({ length: 5000 }, (_, i) => i).filter((i) => ids.isDuplicate(sent(i)));
  t.same([known.length, known[0], ids.admit(sent(5000)), ids.admit(sent(5000))], [190, 4810, true, false]);
  ids.forgetAged('shop', Infinity, 10_000);
  t.same([ids.capture(), costs.duplicateIdBytes], [[], 0]);
});

t.test('two ids with the same hash are different ids', async (t) => {
  const [destination, byHash] = ['/queue/a', new Map<number, number>()];
  const bytes = new Uint8Array(8);
  const idOf = (number: number): Uint8Array => {
    for (let i = 0, rest = number; i < 8; i++, rest >>= 4) bytes[i] = 0x41 + (rest & 15);
    return bytes;
  };
  const ofName = hashOfName(destination);
  let number = 0;
  for (let hash = 0; !byHash.has((hash = hashOfId(ofName, idOf(number), 0, 8))); number++) byHash.set(hash, number);
  const other = byHash.get(hashOfId(ofName, idOf(number), 0, 8))!;
  const ids = new DuplicateIds(new CostAccount());
  ids.limit({ idsMax: 10, ageMs });
  const admit = (one: number): boolean => ids.admit({ destination, id: decodeText(idOf(one)), timestampMs: 0 });
  t.same([admit(other), admit(number), admit(other), admit(number)], [true, true, false, false]);
});

t.test('the window reaches back to the oldest id of the busiest host that has forgotten some', async (t) => {
  const ids = new DuplicateIds(new CostAccount());
  t.equal(ids.windowMs(0), 0);
  ids.limit({ idsMax: 300, ageMs });
  ids.admit({ destination: '/queue/a', id: 'only', timestampMs: 500 });
  t.equal(ids.windowMs(600), ageMs);
  for (let timestampMs = 0; timestampMs < 600; timestampMs++)
    ids.admit({ destination: '/queue@shop/a', id: `${timestampMs}`, timestampMs });
  t.same([ids.windowMs(600), ids.windowMs(60_000)], [300, ageMs]);
});
