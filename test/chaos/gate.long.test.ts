import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { nodeOptionsFor, ProcessCluster, SimRandom, until } from '../harness/index.ts';
import { brokenBuilds } from './broken-builds.ts';
import { judge } from '../history/verdict.ts';
import { missingPackages } from './clients/program-client.ts';
import { conduct } from './conductor.ts';
import type { Act } from './conductor.ts';
import { nemeses } from './nemeses/index.ts';
import { renderPage } from './report/page.ts';
import { randomFaults } from './scenarios/random-faults.ts';
import { clusterSystem } from './systems/cluster.ts';
import { startLockstep } from './systems/lockstep.ts';
import { testScenario } from './testing.ts';

const reports = join(import.meta.dirname, '../../.lockstep');

t.test('the client libraries of other languages are installed', (t) => {
  t.same(missingPackages(), []);
  t.end();
});

t.test('a secured broker under faults breaks no rule', async (t) => {
  const kinds = ['kill', 'stop', 'restart', 'partition', 'slow', 'power', 'transfer', 'disk', 'full', 'lookups'];
  const scenario = randomFaults('gate', async () => startLockstep({ secured: true }), {
    seconds: null,
    paceMs: isShortRun ? 200 : 100,
    random: new SimRandom('gate'),
    nemeses: Object.fromEntries(kinds.map((kind) => [kind, nemeses[kind]!])),
  });
  const summary = await testScenario(t, scenario);
  t.same(Object.keys(summary.faults).sort(), kinds.sort());
  for (const name of ['ack:auto consumers', 'counted queues']) t.ok(summary.counts[name]! > 0, name);
  mkdirSync(reports, { recursive: true });
  writeFileSync(join(reports, 'chaos-gate.html'), renderPage([summary]));
});

t.test('the checker detects a broker that does not recognise duplicate messages', async (t) => {
  const launch = { nodeOptions: nodeOptionsFor(brokenBuilds['forgets-duplicates'].edits) };
  const system = clusterSystem(await ProcessCluster.start({ nodes: 1, launch }));
  t.teardown(async () => system.stop(!t.passing()));
  const queue = { destination: '/queue/unique', channel: 'unique' };
  const act: Act = {
    workload: (clients) => {
      clients.consume({ name: 'c', ...queue });
      clients.produce({ name: 'p', ...queue, paceMs: 20, isUnique: true, renewMs: 200 });
    },
    faults: async ({ history }) => {
      await until('a duplicate', () => judge(history.events).doubled.length > 0);
    },
  };
  const { verdict } = await conduct(system, [act]);
  for (const rule of ['doubled', 'storedTwice', 'repeated'] as const) t.ok(verdict[rule]!.length > 0, rule);
});
