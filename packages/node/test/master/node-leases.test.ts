import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { NodeLeases } from '../../src/master/node-leases.ts';

interface Watch {
  readonly leases: NodeLeases;
  readonly expired: string[];
  pass(ms: number): Promise<void>;
}

function watch(): Watch {
  const world = new SimWorld(1);
  const expired: string[] = [];
  const { clock } = world.host('a').start();
  const leases = new NodeLeases({
    clock,
    leaseMs: 1000,
    clientsMs: 10_000,
    onExpired: (node, gone) => expired.push(gone ? `${node} gone` : node),
  });
  return {
    leases,
    expired,
    pass: async (ms) => {
      await world.simulation.runUntil(world.simulation.nowMs + ms);
    },
  };
}

t.test('a lease expires once, after its full time', async (t) => {
  const { leases, expired, pass } = watch();
  leases.startLease('b');
  await pass(600);
  leases.startLease('b');
  await pass(390);
  t.same(expired, [], 'the second call does not extend the lease');
  await pass(20);
  t.same(expired, ['b']);
  await pass(5000);
  t.same(expired, ['b']);
});

t.test('the lease of a node that returns is cleared, and the next one runs for its full time', async (t) => {
  const { leases, expired, pass } = watch();
  leases.startLease('b');
  await pass(900);
  leases.clearLease('b');
  await pass(5000);
  t.same(expired, []);
  leases.startLease('b');
  await pass(900);
  t.same(expired, []);
  await pass(200);
  t.same(expired, ['b']);
});

t.test('the lease of a silent node ends at once when its process has ended', async (t) => {
  const { leases, expired, pass } = watch();
  leases.endLease('b');
  t.same(expired, []);
  leases.startLease('b');
  leases.startLease('c');
  leases.endLease('b');
  t.same(expired, ['b gone'], 'the lease ends at once');
  leases.clearAll();
  await pass(5000);
  t.same(expired, ['b gone'], 'no lease expires on a former master');
});

t.test('the remaining time of a lease is known while it runs', async (t) => {
  const { leases, pass } = watch();
  t.equal(leases.remainingMs('b'), null, 'the node is not silent');
  leases.startLease('b');
  t.equal(leases.remainingMs('b'), 1000);
  await pass(400);
  t.equal(leases.remainingMs('b'), 600);
  t.equal(leases.remainingMs('c'), null);
  await pass(700);
  t.equal(leases.remainingMs('b'), null, 'the lease has expired');
});

t.test('the clients of a silent node count as gone after a time limit or the end of its process', async (t) => {
  const { leases, expired, pass } = watch();
  leases.startLease('b');
  leases.startLease('c');
  await pass(2000);
  t.same(expired, ['b', 'c']);
  leases.endLease('c');
  t.same(expired, ['b', 'c', 'c gone']);
  await pass(7000);
  t.equal(expired.length, 3);
  await pass(2000);
  t.same(expired, ['b', 'c', 'c gone', 'b gone']);
  await pass(20_000);
  t.equal(expired.length, 4);
});
