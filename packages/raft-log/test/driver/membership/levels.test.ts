import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { supportedLevels } from '../../../src/driver/levels.ts';
import type { MemberChangeResult } from '../../../src/driver/membership/operator-requests.ts';
import { PeerLevels } from '../../../src/driver/membership/membership-driver.ts';
import type { MemberStatus } from '../../../src/driver/replicated-log-options.ts';
import type { MembershipChange } from '../../../src/node/index.ts';
import { Cluster } from '../cluster.ts';
import { ManualClock } from '../storage/harness.ts';

const id = (name: string): NodeId => name as NodeId;
const at = (...names: string[]) => names.map((name) => ({ id: id(name), address: { host: name, port: 7000 } }));

async function change(cluster: Cluster, on: string, what: MembershipChange): Promise<MemberChangeResult | null> {
  let outcome: MemberChangeResult | null = null;
  const asked = cluster.member(on).log!.members.change(what);
  void asked.then((found) => (outcome = found));
  await cluster.until(() => outcome !== null, 20_000);
  return outcome;
}

const add = (name: string): MembershipChange => ({
  add: [{ id: id(name), role: 'voter', witness: false, address: `${name}:7000` }],
});

t.test(
  'an outdated node is not added, or its status names the obstacle if it connects only after its addition',
  async (t) => {
    const { min, max } = supportedLevels;
    const obstacle = `its program supports feature levels up to ${min}, and level ${max} is in use: it must be upgraded`;
    const cluster = new Cluster('add old', {
      names: ['a', 'b', 'c', 'd', 'e'],
      changes: () => ({ members: at('a', 'b', 'c') }),
    });
    for (const name of ['a', 'b', 'c']) cluster.start(name);
    const leader = await cluster.untilLed();
    const follower = ['a', 'b', 'c'].find((name) => name !== leader)!;
    t.ok(await cluster.until(() => cluster.member(leader).log?.status.level === max));
    cluster.start('d', { members: at('d', leader, follower), levelMax: min });
    await cluster.pass(3000);
    const reason = `node d: ${obstacle}`;
    for (const asked of [leader, follower])
      t.same(await change(cluster, asked, add('d')), { done: false, why: 'refused', reason });

    t.same(
      await change(cluster, leader, add('e')),
      { done: true },
      'the feature levels of this node are not known yet',
    );
    cluster.start('e', { members: at('e', leader), levelMax: min });
    const e = (): MemberStatus | undefined =>
      cluster.member(leader).log?.status.members.find((one) => one.id === id('e'));
    t.ok(await cluster.until(() => e()?.obstacle !== undefined), cluster.logText());
    t.match(e(), {
      part: 'joining',
      obstacle,
    });
    cluster.kill('e');
    cluster.start('e', { members: at('e', leader), levelMax: null });
    t.ok(await cluster.until(() => e()?.part === 'voter'), cluster.logText());
    t.equal(e()?.obstacle, undefined);
    cluster.kill('d');
    cluster.start('d', { members: at('d', leader), levelMax: null });
    await cluster.pass(3000);
    t.same(await change(cluster, leader, add('d')), { done: true }, 'an upgraded node can be added');
  },
);

t.test('the feature levels of unknown peers are remembered only for some peers and some time', (t) => {
  let now = 0;
  const clock = new ManualClock();
  clock.monotonicMs = () => now;
  const peerLevels = new PeerLevels(clock);
  for (let i = 0; i < 1000; i += 1) peerLevels.add(id(`node ${i}`), { min: 1, max: 1 });
  t.equal(peerLevels.of(id('node 0')), null);
  t.same(peerLevels.of(id('node 999')), { min: 1, max: 1 });
  now = 31_000;
  t.equal(peerLevels.of(id('node 999')), null);
  t.end();
});
