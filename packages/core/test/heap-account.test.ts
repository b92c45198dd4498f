import { fc } from '@lockstep/testkit';
import t from 'tap';

import { HeapAccount, heapShares, stateHeapShare } from '../src/model/heap-account.ts';
import type { HeapUsage, HeapUse } from '../src/model/heap-account.ts';

const heapBytes = 1e9;
const percent = heapBytes / 100;
/** V8 ends a process that spends most of its time on collections near the limit. */
const usableShare = 0.9;
const uses = Object.keys(heapShares) as HeapUse[];
const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

function accountOf(stateBytes: number, clients: readonly { readonly usage: HeapUsage }[]): HeapAccount {
  const account = new HeapAccount(stateHeapShare * heapBytes, () => stateBytes);
  for (const use of uses) account.measure(use, () => sum(clients.map(({ usage }) => usage[use] ?? 0)));
  return account;
}

t.test('the state and all reserves leave room for garbage', async (t) => {
  t.ok(stateHeapShare + sum(uses.map((use) => heapShares[use].reserved)) <= usableShare);
});

t.test('whatever clients have taken when the state grows, those that stay fit beside it', async (t) => {
  const bytes = fc.integer({ min: 0, max: 30 * percent });
  const usage = fc.dictionary(fc.constantFrom(...uses), bytes, { maxKeys: 3 }) as fc.Arbitrary<HeapUsage>;
  const state = fc.integer({ min: 0, max: stateHeapShare * heapBytes });
  fc.assert(
    fc.property(state, fc.array(fc.record({ usage }), { maxLength: 20 }), (stateBytes, clients) => {
      const account = accountOf(stateBytes, clients);
      const closed = account.chooseToClose(clients);
      const left = clients.filter((client) => !closed.includes(client)).flatMap((one) => Object.values(one.usage));
      return stateBytes + sum(left) <= usableShare * heapBytes && (account.freeBytes < 0 || closed.length === 0);
    }),
  );
  t.pass();
});

t.test('the client with the most goes first, and a use within its reserve costs nobody its place', async (t) => {
  const [worker, few, most] = [{ subscriptions: 4 * percent }, { deliveries: percent }, { frames: 3 * percent }];
  const clients = [worker, few, most].map((usage) => ({ usage }));
  t.same(accountOf(54 * percent - 1, clients).chooseToClose(clients), []);
  t.same(accountOf(70 * percent, clients).chooseToClose(clients), [{ usage: most }]);
});

t.test('a master keeps the state out of lasting uses, and leaves them room for workers', async (t) => {
  const clients = [{ usage: { connections: 20 * percent, subscriptions: 10 * percent, deliveries: 20 * percent } }];
  const full = accountOf(stateHeapShare * heapBytes - accountOf(0, clients).lentBytes, clients);
  t.equal(Math.round(full.lentBytes / percent), 26);
  t.ok(full.roomFor('connections') > 21 * percent && full.roomFor('subscriptions') > 12 * percent);
  t.ok(full.freeBytes < 0, 'the deliveries give way');
});
