import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { patientSettings } from '../harness/patient-settings.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { Network } from './network.ts';
import { features, policy } from './ways/features.ts';
import { Way } from './ways/way.ts';
import type { Ends } from './ways/way.ts';

/** Results that differ from those at a single node, with the words of docs/operate/export.md that announce it. */
const differences: Readonly<Record<string, { readonly result: string; readonly documented: string }>> = {
  'groups through backup and import': {
    result: '1 1 2 3 4; other',
    documented: 'Messages that a consumer may have had',
  },
  'exclusive consumers through backup and import': {
    result: '1 1 2 3; 4',
    documented: 'Messages that a consumer may have had',
  },
  'duplicate ids through backup and import': { result: 'first second end', documented: 'duplicate ids' },
  'replies through backup and import': { result: 'after', documented: 'temporary destinations' },
};

const settings = { ...patientSettings, destinations: [policy] };
const network = await Network.start([
  { name: 'cluster', nodes: 3, settings },
  { name: 'hub', links: ['cluster'], settings },
  { name: 'branch', links: ['hub'], settings },
  { name: 'single', settings },
  { name: 'restored', settings },
]);
t.teardown(async () => network.stop(!t.passing()));
const cluster = network.broker('cluster');
const master = await cluster.settled();
const [slave, otherSlave] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
const [hub, branch, single, restored] = ['hub', 'branch', 'single', 'restored'].map(
  (name) => network.broker(name).nodes[0]!,
) as [ProcessNode, ProcessNode, ProcessNode, ProcessNode];

/** Runs all features on all these ways at once. `disturb` is called when all of them have reached their interruption. */
async function check(
  t: Test,
  table: Readonly<Record<string, Ends>>,
  disturb: (ways: readonly Way[]) => Promise<void> = async () => {},
): Promise<void> {
  const waiting: (() => void)[] = [];
  const interrupt = async (): Promise<void> => {
    if (waiting.length + 1 < cases.length) return new Promise((resolve) => void waiting.push(resolve));
    await disturb(cases.map(({ way }) => way));
    for (const resume of waiting) resume();
  };
  const cases = Object.entries(table).flatMap(([wayName, ends]) =>
    features.map((feature) => {
      const title = `${feature.name} ${wayName}`;
      return { title, feature, way: new Way(title.replaceAll(/\W/g, '-'), ends, interrupt) };
    }),
  );
  t.teardown(() => {
    for (const { way } of cases) way.close();
  });
  await Promise.all(
    cases.map(async ({ title, feature, way }) =>
      t.equal(await feature.run(way), (differences[title] ?? feature).result, title),
    ),
  );
}

t.test('every feature works alike at every node and over links', async (t) => {
  await check(t, {
    'at a single node': { near: single, far: single },
    'at the master': { near: master, far: master },
    'at slaves': { near: slave, far: otherSlave },
    'over one link': { near: branch, far: hub },
    'over two links': { near: slave, far: branch },
  });
});

t.test('every feature works alike through a fail-over', async (t) => {
  const ways = {
    'through a fail-over': { near: slave, far: otherSlave },
    'through a fail-over before a link': { near: slave, far: hub },
    'through a fail-over behind two links': { near: branch, far: slave },
  };
  await check(t, ways, async () => {
    await cluster.kill(master);
    await cluster.master(master);
  });
});

t.test('every feature works alike after a restore, except as documented', async (t) => {
  await check(t, { 'through backup and import': { near: single, far: single } }, async (ways) => {
    const file = join(t.testdir(), 'backup.jsonl');
    t.match(await lockstep('backup', file, '--admin', `127.0.0.1:${single.adminPort}`), { code: 0 });
    t.match(await lockstep('import', file, '--admin', `127.0.0.1:${restored.adminPort}`), { code: 0 });
    await Promise.all(ways.map(async (way) => way.moveTo(restored)));
  });
  const page = readFileSync(new URL('../../docs/operate/export.md', import.meta.url), 'utf8');
  for (const [title, { documented }] of Object.entries(differences))
    t.ok(page.includes(documented), `documented: ${title}`);
});
