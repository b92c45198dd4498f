import type { SettingsRevision } from '@lockstep/core';
import { silentLogger } from '@lockstep/kernel';
import { NodeDisk } from '@lockstep/platform';
import t from 'tap';
import type { Test } from 'tap';

import { FileOverrides } from '../../src/settings/file-overrides.ts';

const shop = { name: 'shop', password: 'hash', groups: ['apps', 'news'], link: false };
const rescue = { ...shop, name: 'rescue' };

function fileWith(users: readonly (typeof shop)[], ...keys: string[]) {
  return { security: { users, permissions: null, hosts: null }, localKeys: ['users', ...keys] };
}

/** A node whose file has both users and policies. */
class Bench {
  local = fileWith([rescue, shop], 'destinations');
  revisions: SettingsRevision[] = [];
  readonly #disk: NodeDisk;
  #overrides: FileOverrides | null = null;

  constructor(t: Test) {
    this.#disk = new NodeDisk(t.testdir());
  }

  add(document: object): void {
    const revision = (this.revisions.at(-1)?.revision ?? 0) + 1;
    this.revisions.push({ revision, atMs: 0, author: '', changes: '', document: JSON.stringify(document) });
  }

  restart(): void {
    this.#overrides = null;
  }

  /** Resolves with the entries that the alarm names. */
  async check(): Promise<string | null> {
    if (this.#overrides === null) {
      const ports = { disk: this.#disk, log: silentLogger, local: () => this.local, revisions: () => this.revisions };
      this.#overrides = new FileOverrides(ports);
      await this.#overrides.load();
    }
    const [alarm] = this.#overrides.findAlarms();
    await this.#overrides.close();
    return alarm?.reason.replace(/.* removed /, '') ?? null;
  }
}

t.test('local entries raise no alarm if the broker never had them, or has the same', async (t) => {
  const bench = new Bench(t);
  bench.add({ hosts: ['a'] });
  t.equal(await bench.check(), null);
  bench.add({ users: [{ name: 'shop', password: 'hash', groups: ['news', 'apps'] }], destinations: [] });
  t.equal(await bench.check(), null);
  for (const change of [{ password: 'other' }, { groups: ['apps'] }, { link: true }]) {
    bench.add({ users: [{ ...shop, ...change }], destinations: [] });
    t.equal(await bench.check(), 'the user shop', JSON.stringify(change));
  }
});

t.test('the alarm finds a change that the node has missed, and outlasts the history and a restart', async (t) => {
  const bench = new Bench(t);
  bench.add({ users: [shop], destinations: [] });
  bench.add({});
  t.equal(await bench.check(), 'the user shop and `destinations`');
  bench.add({ hosts: ['a'] });
  bench.revisions = bench.revisions.slice(-1);
  bench.restart();
  t.equal(await bench.check(), 'the user shop and `destinations`');
});

t.test('an entry that is deleted from the file and added again is a local one', async (t) => {
  const bench = new Bench(t);
  bench.add({ users: [shop], destinations: [] });
  bench.add({});
  await bench.check();
  bench.local = fileWith([rescue], 'destinations');
  t.equal(await bench.check(), '`destinations`');
  bench.local = fileWith([rescue, shop]);
  bench.restart();
  t.equal(await bench.check(), null);
});
