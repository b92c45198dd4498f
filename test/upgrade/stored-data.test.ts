import { appendFileSync, cpSync, readdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { program } from '../harness/program-runs.ts';
import { buildReleased, oldestAndNewest, testedReleases } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { smallFiles } from './killed-clusters.ts';
import { check, churn, fill } from './stored-data.ts';

function filesOf(node: ProcessNode, part: 'journal' | 'records' | 'snapshot'): readonly string[] {
  return readdirSync(join(node.data, part))
    .filter((name) => !name.endsWith('.tmp'))
    .toSorted()
    .map((name) => join(node.data, part, name));
}

/** Starts a node of the released version, and stores data of every kind. */
async function filledNode(
  t: Test,
  released: string,
  config: string,
): Promise<{ cluster: ProcessCluster; node: ProcessNode }> {
  const cluster = await ProcessCluster.start({ nodes: 1, config, launch: { build: released } });
  t.teardown(async () => cluster.stop(!t.passing()));
  t.comment(`logs in ${cluster.directory} if this fails`);
  const node = cluster.nodes[0]!;
  await fill(node);
  return { cluster, node };
}

async function start(cluster: ProcessCluster, node: ProcessNode, build: string): Promise<void> {
  node.launch = { build };
  cluster.revive(node);
  await cluster.settled();
}

async function openJournal(t: Test, released: string): Promise<void> {
  const { cluster, node } = await filledNode(t, released, '{}');
  await cluster.kill(node);
  t.same(filesOf(node, 'records'), []);
  // The second start finds the new feature level in use.
  for (let starts = 0; starts < 2; starts++) {
    await start(cluster, node, program);
    await check(t, node);
    await cluster.kill(node);
  }
}

/** Damage by a crash or by an administrator, which the released version repairs at its start. */
const damages: Readonly<Record<string, (node: ProcessNode) => void>> = {
  'a torn write at the end of the journal': (node) => {
    const last = filesOf(node, 'journal').at(-1)!;
    truncateSync(last, statSync(last).size - 1);
    // A crash can't tear a write that this file calls confirmed.
    rmSync(join(node.data, 'committed'), { force: true });
  },
  'empty space at the end of the journal': (node) => {
    appendFileSync(filesOf(node, 'journal').at(-1)!, Buffer.alloc(4096));
  },
  'unfinished temporary files': (node) => {
    for (const part of ['journal', 'records', 'snapshot'])
      writeFileSync(join(node.data, part, 'unfinished.tmp'), 'unfinished');
  },
  'a damaged table of the record store': (node) => {
    writeFileSync(
      filesOf(node, 'records').find((name) => name.endsWith('.idx'))!,
      'damaged',
    );
  },
};

async function openRecords(t: Test, released: string, withDamage: boolean): Promise<void> {
  const { cluster, node } = await filledNode(t, released, smallFiles);
  await churn(node);
  const hasTable = (): boolean => filesOf(node, 'records').some((name) => name.endsWith('.idx'));
  await until('a snapshot and records', () => filesOf(node, 'snapshot').length > 0 && hasTable());
  await cluster.kill(node);
  const whole = `${node.data}-whole`;
  cpSync(node.data, whole, { recursive: true });
  await start(cluster, node, program);
  await check(t, node);
  await cluster.kill(node);
  for (const [what, damage] of withDamage ? Object.entries(damages) : []) {
    await t.test(`the current version repairs ${what}`, async (t) => {
      t.teardown(async () => cluster.kill(node));
      // The released version only confirms that this damage is one that it repairs.
      for (const build of isShortRun ? [program] : [released, program]) {
        rmSync(node.data, { recursive: true });
        cpSync(whole, node.data, { recursive: true });
        damage(node);
        await start(cluster, node, build);
        if (build === program) await check(t, node);
        await cluster.kill(node);
      }
    });
  }
}

for (const version of testedReleases) {
  const released = await buildReleased(version);
  t.test(`the current version opens the journal of a killed node of ${version}`, async (t) => openJournal(t, released));
  t.test(`the current version opens the snapshot and records of ${version}`, async (t) =>
    openRecords(t, released, oldestAndNewest.includes(version)),
  );
}
