import t from 'tap';
import { EndedSubscriptionIds } from '../../src/session/deliveries/delivered-ids.ts';

t.test('EndedSubscriptionIds is exact for a few ids, and never denies an ended one', async (t) => {
  const ids = new EndedSubscriptionIds();
  t.notOk(ids.has('a'));
  for (let round = 0; round < 10_000; round++) ids.add('a');
  t.ok(ids.has('a'));
  t.notOk(ids.has('b'), 'a repeated id takes no more space');
  for (let i = 0; i < 1000; i++) ids.add(`s-${i}`);
  t.ok(ids.has('s-999'));
  t.notOk(ids.has('s-1000'));
  for (let i = 0; i < 10_000; i++) ids.add(`t-${i}`);
  for (const id of ['a', 's-0', 't-0', 't-9999']) t.ok(ids.has(id), id);
});

t.test('EndedSubscriptionIds recognizes an id of a million characters', async (t) => {
  const ids = new EndedSubscriptionIds();
  ids.add('a'.repeat(1_000_000));
  t.ok(ids.has('a'.repeat(1_000_000)));
});
