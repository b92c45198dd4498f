import t from 'tap';

import { LiveSet } from '../../../src/driver/live-set.ts';
import { findMissingRecords } from '../../../src/driver/records/record-requests.ts';
import { contextWith } from './fakes.ts';

t.test('the search for missing records makes one query per missing record and per range of held records', async (t) => {
  const live = new LiveSet();
  for (let position = 1; position <= 5000; position++) if (position % 7 !== 0) live.retain(position);
  const held = [
    { from: 1, through: 1000 },
    { from: 1003, through: 4000 },
    { from: 4500, through: 9000 },
  ];
  let queries = 0;
  const heldThrough = (position: number): number => {
    queries++;
    return held.find(({ from, through }) => position >= from && position <= through)?.through ?? position - 1;
  };
  const missing = await findMissingRecords(contextWith({ storage: { reader: { heldThrough } } }), live);
  const expected = Array.from({ length: 5000 }, (_, i) => i + 1).filter(
    (position) => live.has(position) && !held.some(({ from, through }) => position >= from && position <= through),
  );
  const found: number[] = [];
  for (let at = missing.next(1); at !== null; at = missing.next(at + 1)) found.push(at);
  t.same(found, expected);
  t.equal(queries, expected.length + held.length);
});
