import type { NodeId } from '@lockstep/kernel';
import type { LogMemberStatus } from '@lockstep/raft-log';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { AlarmRegistry } from '../../src/alarms/alarm-registry.ts';
import { UserAlarms } from '../../src/alarms/user-alarms.ts';
import { RequestNetwork } from '../requests/request-network.ts';

const names = ['a', 'b', 'c'] as const;
type Name = (typeof names)[number];

/** Three nodes that compare their users. Node a is the master. */
class Bench {
  readonly world = new SimWorld(1);
  /** Null: no users; undefined: the member's version does not know the question. */
  readonly digests: Record<Name, string | null | undefined> = { a: 'old', b: 'old', c: 'old' };
  readonly secrets: Partial<Record<Name, Uint8Array>> = {};
  readonly members = names.map((id) => ({ id, part: 'voter', alive: true }));
  readonly network = new RequestNetwork();
  master: Name = 'a';
  readonly #clock = this.world.host('a').start().clock;
  readonly #nodes = names.map((name) => ({ name, alarms: this.#alarmsOf(name), registry: this.#registryOf(name) }));

  /** The alarms of all nodes after a time in which they check every two seconds. */
  async after(minutes: number): Promise<readonly string[]> {
    const { simulation } = this.world;
    for (let seconds = 0; seconds <= minutes * 60; seconds += 2) {
      for (const { alarms, registry } of this.#nodes) registry.update(alarms.check());
      await simulation.runUntil(simulation.nowMs + 2000);
    }
    return this.#nodes.flatMap(({ registry }) => registry.alarms.map(({ node, reason }) => `${node}: ${reason}`));
  }

  #alarmsOf(name: Name): UserAlarms {
    const digests = this.digests;
    const requests = this.network.join(name);
    const answer = this.network.nodes.get(name)!;
    this.network.nodes.set(name, async (json, asMaster) =>
      digests[name] === undefined ? null : answer(json, asMaster),
    );
    return new UserAlarms({
      node: name as string as NodeId,
      requests,
      members: () => this.members as unknown as readonly LogMemberStatus[],
      access: {
        get usersDigest() {
          return digests[name] ?? null;
        },
      },
      secret: this.secrets[name] ?? null,
      isMaster: () => this.master === name,
    });
  }

  #registryOf(name: Name): AlarmRegistry {
    const log = { debug() {}, info() {}, warn() {}, error() {} };
    return new AlarmRegistry({ node: name as string as NodeId, clock: this.#clock, log, publishAdvisory() {} });
  }
}

t.test('the master names the nodes whose users have differed from its own for minutes', async (t) => {
  const bench = new Bench();
  t.same(await bench.after(6), []);
  bench.digests.b = 'new';
  t.same(await bench.after(4), [], 'the operator may be on the way to the other nodes');
  t.match(await bench.after(2), [/^a: the users or permissions of node b differ from those of node a, /]);
  bench.digests.c = 'other';
  t.match(await bench.after(1), [/^a: .* of nodes b and c differ from those of node a, /]);
  bench.digests.b = bench.digests.c = 'old';
  t.same(await bench.after(1), []);
});

t.test('a change on one node after the other raises no alarm', async (t) => {
  const bench = new Bench();
  for (const name of names) {
    bench.digests[name] = 'new';
    t.same(await bench.after(2), []);
  }
  t.same(await bench.after(6), []);
});

t.test('members that cannot be compared raise no alarm', async (t) => {
  const bench = new Bench();
  bench.digests.b = undefined;
  t.same(await bench.after(6), [], 'an earlier version');
  bench.digests.b = null;
  t.same(await bench.after(6), [], 'a node without users, which reports that itself');
  bench.digests.b = 'new';
  bench.members[1]!.alive = false;
  t.same(await bench.after(6), [], 'a node that is down');
  bench.digests.a = null;
  t.same(await bench.after(6), [], 'a master without users');
});

t.test('the alarm moves to a new master', async (t) => {
  const bench = new Bench();
  bench.digests.b = 'new';
  await bench.after(6);
  bench.master = 'b';
  t.match(await bench.after(6), [/^b: .* of nodes a and c differ from those of node b, /]);
});

t.test('the digest of the configuration itself is not sent', async (t) => {
  const bench = new Bench();
  await bench.after(1);
  t.match(bench.network.replies[0], { usersDigest: /^[\w+/]{43}=$/ });
  t.notMatch(JSON.stringify(bench.network.replies), /old/);
});
