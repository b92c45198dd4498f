import { deflateSync } from 'node:zlib';

import t from 'tap';

import { encodePrimitiveMap } from '../src/codec/primitive-map.ts';
import type { Primitive } from '../src/codec/primitive-map.ts';
import { readMapEntries } from '../src/index.ts';

const map = { 'jms-body': 'map' };
const compressed = { ...map, 'jms-compressed': 'true' };
const body = encodePrimitiveMap(
  new Map<string, Primitive>([
    ['item', { type: 'string', value: 'x'.repeat(500) }],
    ['price', { type: 'double', value: 5 }],
  ]),
);
const entries = [
  { name: 'item', type: 'string', value: 'x'.repeat(500) },
  { name: 'price', type: 'double', value: '5.0' },
];

t.test('a map is shown with its types, also if it is compressed or empty', async (t) => {
  t.same(readMapEntries(map, body, 1000), entries);
  t.same(readMapEntries(compressed, deflateSync(body), 1000), entries);
  t.same(readMapEntries(map, new Uint8Array(0), 0), []);
});

t.test('a body that is too long, malformed or no map has no entries', async (t) => {
  t.equal(readMapEntries(map, body, 100), null);
  t.equal(readMapEntries(compressed, deflateSync(body), 100), null, 'the inflated size counts');
  t.equal(readMapEntries(compressed, body, 1000), null);
  t.equal(readMapEntries(map, body.subarray(0, 20), 1000), null);
  t.equal(readMapEntries({ 'jms-body': 'object' }, body, 1000), null);
});
