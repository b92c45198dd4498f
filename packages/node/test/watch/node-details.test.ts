import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { mergeMasters } from '../../src/watch/node-details.ts';

const [a, b] = ['a', 'b'] as [NodeId, NodeId];
const current = { endedMs: null, why: null };
const first = { node: a, term: 1, sinceMs: 100, endedMs: 200, why: 'it has been silent for too long' };
const second = { node: b, term: 2, sinceMs: 210, ...current };

t.test('the earliest report of a start and of an end counts', async (t) => {
  const late = [
    { ...second, sinceMs: 900 },
    { ...first, endedMs: 900, why: 'node b was elected' },
  ];
  t.same(mergeMasters([...late, second, first]), [second, first]);
  t.same(mergeMasters([second, first, ...late]), [second, first]);
});

t.test('a mastership whose end no node has reported ends with the next one', async (t) => {
  t.same(mergeMasters([{ ...first, ...current }, second]), [
    second,
    { ...first, endedMs: 210, why: 'node b was elected' },
  ]);
});
