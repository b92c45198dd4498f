import { silentLogger } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { LogMemberStatus } from '@lockstep/raft-log';
import { SimDevice, SimDisk, SimRandom, SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { MemberUsers, readMemberUsers } from '../../src/members/member-users.ts';
import { RequestNetwork } from '../requests/request-network.ts';

/** Node d, which has no users, and the answers of the other members. */
class Bench {
  readonly world = new SimWorld(1);
  /** `null`: the member's version does not know the question. No entry: the member does not answer. */
  readonly answers = new Map<string, boolean | null>();
  readonly members = ['a', 'b', 'd'].map((id) => ({ id, part: 'voter', alive: true }));
  changes = 0;
  hasMaster = true;
  hasUsers = false;
  knowsSettings = true;
  readonly network = new RequestNetwork();
  /** Takes the place of `answers`. */
  other: Bench | null = null;
  readonly users: MemberUsers;

  readonly disk = new SimDisk(new SimDevice(new SimRandom(1)));

  constructor(known: readonly NodeId[] | null = []) {
    for (const member of ['a', 'b']) {
      this.network.nodes.set(member, async (json) => {
        if (this.other !== null) return this.other.network.nodes.get('d')!(json, false);
        const answer = this.answers.get(member);
        return typeof answer === 'boolean' ? { hasUsers: answer } : answer;
      });
    }
    this.users = new MemberUsers({
      node: 'd' as NodeId,
      clock: this.world.host('d').start().clock,
      disk: this.disk,
      log: silentLogger,
      known,
      members: () => this.members as unknown as readonly LogMemberStatus[],
      requests: this.network.join('d'),
      hasUsers: () => this.hasUsers,
      knowsSettings: () => this.knowsSettings,
      hasMaster: () => this.hasMaster,
      changed: () => (this.changes += 1),
    });
  }
}

t.test('the answers count after a restart, and a damaged file closes the node until the members answer', async (t) => {
  const bench = new Bench();
  bench.answers.set('a', false).set('b', true);
  await bench.users.ask();
  const restarted = new Bench(await readMemberUsers(bench.disk.crashClone(0)));
  await restarted.users.ask();
  t.same(restarted.users.withUsers, ['b']);

  bench.disk.device.rot('member-users.json', 20);
  const damaged = new Bench(await readMemberUsers(bench.disk));
  t.same(damaged.users.withUsers, ['a', 'b']);
  damaged.answers.set('a', false).set('b', false);
  await damaged.users.ask();
  t.same([damaged.users.withUsers, await readMemberUsers(damaged.disk)], [[], []]);
});

t.test('the last answer of an unreachable member counts until the member is removed', async (t) => {
  const bench = new Bench();
  bench.answers.set('a', false).set('b', true);
  await bench.users.ask();
  t.same([bench.users.withUsers, bench.users.isKnown, bench.changes], [['b'], true, 1]);
  bench.answers.delete('b');
  await bench.users.ask();
  bench.members[1]!.alive = false;
  await bench.users.ask();
  t.same([bench.users.withUsers, bench.changes], [['b'], 1]);
  bench.members.splice(1, 1);
  await bench.users.ask();
  t.same([bench.users.withUsers, bench.changes], [[], 2]);
});

t.test('whether members have users is unknown until there is a master', async (t) => {
  const bench = new Bench();
  bench.hasMaster = false;
  await bench.users.ask();
  t.equal(bench.users.isKnown, false);
  bench.hasMaster = true;
  await bench.users.ask();
  t.equal(bench.users.isKnown, true);
});

t.test('members are asked periodically whether they have users', async (t) => {
  const bench = new Bench();
  bench.answers.set('a', false).set('b', false);
  bench.users.start();
  const { simulation } = bench.world;
  await simulation.runUntil(simulation.nowMs + 20_000);
  bench.answers.set('a', true);
  await simulation.runUntil(simulation.nowMs + 20_000);
  t.same(bench.users.withUsers, ['a']);
  bench.users.stop();
});

t.test('a new member does not claim that the broker has no users', async (t) => {
  const bench = new Bench();
  bench.other = new Bench();
  bench.other.knowsSettings = false;
  await bench.users.ask();
  t.equal(bench.users.withUsers, null);
  bench.other.knowsSettings = true;
  await bench.users.ask();
  t.same(bench.users.withUsers, []);
});

t.test('a node that loses its users must ask again', async (t) => {
  const bench = new Bench();
  await bench.users.ask();
  t.equal(bench.users.isKnown, true);
  bench.hasUsers = true;
  await bench.users.ask();
  t.equal(bench.users.isKnown, false);
});
