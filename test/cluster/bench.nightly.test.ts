import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

const script = fileURLToPath(new URL('../../scripts/measure.ts', import.meta.url));

interface Flow {
  readonly kind: string;
  readonly system: string;
  readonly scenario: string;
  readonly runs: readonly {
    readonly messagesPerSecond: number;
    readonly receiptMs: { readonly p50: number };
    readonly endToEndMs: { readonly p50: number };
  }[];
}

async function bench(...args: readonly string[]): Promise<readonly Flow[]> {
  const env = { ...process.env, NODE_OPTIONS: '' };
  const { stdout } = await promisify(execFile)(process.execPath, [script, 'bench', '--json', ...args], { env });
  return (JSON.parse(stdout) as { results: readonly Flow[] }).results;
}

t.test('`pnpm measure bench` measures each system of a scenario', async (t) => {
  // Only what arrives in this time counts, so it must outlast a stall of a busy machine.
  const short = ['--seconds', '4', '--runs', '1', '--nodes', '1'];
  const results = await bench(...short, '--only', isShortRun ? 'work-queue' : 'one-to-one-volatile,work-queue');
  const volatile = ['flow: Lockstep, one node, one-to-one-volatile', 'flow: bare relay, one-to-one-volatile'];
  t.same(
    results.map(({ kind, system, scenario }) => `${kind}: ${system}, ${scenario}`),
    [...(isShortRun ? [] : volatile), 'flow: Lockstep, one node, work-queue'],
  );
  for (const { system, scenario, runs } of results) {
    const [run] = runs;
    t.ok(run!.messagesPerSecond > 0, `${system}, ${scenario}: the throughput is measured`);
    t.ok(run!.endToEndMs.p50 > 0, `${system}, ${scenario}: the end-to-end time is measured`);
    t.equal(
      run!.receiptMs.p50 > 0,
      scenario === 'work-queue',
      `${system}, ${scenario}: the time for receipts is measured if the scenario requests them`,
    );
  }
});

t.test('an unknown scenario is refused with a list of all scenarios', async (t) => {
  await t.rejects(bench('--only', 'throughput'), {
    code: 2,
    stderr: /no scenario is called throughput; there are .*work-queue/u,
  });
});
