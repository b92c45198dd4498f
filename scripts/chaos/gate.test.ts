import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { SimRandom } from '@lockstep/test/harness';
import t from 'tap';
import type { Test } from 'tap';

import { brokenBuilds } from './broken-builds.ts';
import type { BrokenBuild } from './broken-builds.ts';
import { missingPackages } from './clients/program-client.ts';
import { conduct } from './conductor.ts';
import { nemeses } from './nemeses/index.ts';
import { renderPage } from './report/page.ts';
import { summarize } from './report/summary.ts';
import type { RunSummary } from './report/summary.ts';
import { startLockstep } from './systems/lockstep.ts';

const reports = join(import.meta.dirname, '../../../.lockstep');

interface GateRun {
  readonly name: string;
  readonly seconds: number;
  readonly faults: readonly string[];
  readonly build?: BrokenBuild;
  readonly secured?: boolean;
}

async function run(t: Test, { name, seconds, faults, build, secured = false }: GateRun): Promise<RunSummary> {
  const system = await startLockstep({ edits: build?.edits ?? [], secured });
  t.teardown(async () => system.stop(!t.passing()));
  t.comment(`logs and history in ${system.directory} if this fails`);
  const { history, verdict } = await conduct(system, {
    seconds,
    paceMs: 50,
    random: new SimRandom(name),
    nemeses: Object.fromEntries(faults.map((kind) => [kind, nemeses[kind]!])),
    onFault: (what) => t.comment(what),
  });
  history.save(system.directory);
  const summary = summarize(name, 1, history.events, verdict);
  t.ok(summary.counts['deliveries']! > 0, `${summary.counts['deliveries']} deliveries`);
  t.ok(summary.counts['ack:auto consumers']! > 0, `${summary.counts['ack:auto consumers']} consumers with ack:auto`);
  mkdirSync(reports, { recursive: true });
  const report = join(reports, `chaos-${name}.html`);
  writeFileSync(report, renderPage([summary]));
  t.comment(`report: ${report}`);
  return summary;
}

t.test('the client libraries of other languages are installed', (t) => {
  t.same(missingPackages(), []);
  t.end();
});

t.test('a secured broker under faults breaks no delivery rule', async (t) => {
  const faults = [
    'kill',
    'stop',
    'restart',
    'partition',
    'slow',
    'all',
    'power',
    'transfer',
    'disk',
    'full',
    'lookups',
  ];
  const { broken, examples, counts } = await run(t, { name: 'gate', seconds: 55, faults, secured: true });
  t.ok(counts['counted queues']! > 0, `the counts of ${counts['counted queues']} queues`);
  for (const [rule, count] of Object.entries(broken)) t.equal(count, 0, `${rule}: ${examples[rule]?.[0] ?? 'none'}`);
});

t.test('the checker detects a broker that does not recognise duplicate messages', async (t) => {
  const build = brokenBuilds['forgets-duplicates'];
  const { broken, examples } = await run(t, { name: 'forgets-duplicates', seconds: 10, faults: build.nemeses, build });
  t.ok(broken[build.breaks]! > 0);
  // The other run has only TLS and WSS.
  t.equal(broken['autoLost'], 0, `autoLost over TCP and WebSocket: ${examples['autoLost']?.[0] ?? 'none'}`);
});
