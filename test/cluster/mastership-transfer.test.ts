import { readFileSync } from 'node:fs';

import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import type { LoadedCluster } from '../chaos/scenarios/fail-over.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep, ProgramRun } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { underModestLoad } from './modest-load.ts';

interface LogLine {
  readonly msg: string;
  readonly time: string;
}

function logOf(node: ProcessNode): readonly LogLine[] {
  // The last line may be incomplete.
  const lines = readFileSync(`${node.data}.log`, 'utf8').split('\n').slice(0, -1);
  return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as LogLine);
}

/** Returns the times at which these nodes were elected, according to their logs. */
function electionTimes(nodes: readonly ProcessNode[]): readonly string[] {
  const lines = nodes.flatMap((node) => logOf(node).filter(({ msg }) => msg.startsWith(`node ${node.id} leads (term`)));
  return lines.map(({ time }) => time);
}

async function stopMasters(t: Test, { cluster, progress, kill }: LoadedCluster): Promise<void> {
  for (let round = 0; round < (isShortRun ? 1 : 2); round++) {
    const master = await cluster.settled();
    const child = master.process!;
    const before = logOf(master).length;
    const others = cluster.nodes.filter((node) => node !== master);
    const earlier = new Set(electionTimes(others));
    await kill(master, 'SIGTERM');
    t.equal(child.exitCode, 0, 'the master exits with code 0');
    await until('the last line', () =>
      logOf(master)
        .slice(before)
        .some(({ msg }) => msg === 'stopped'),
    );
    const told = logOf(master).slice(before);
    const handed = told.findIndex(({ msg }) => msg === 'transferred mastership');
    t.ok(handed >= 0, 'the log reports the transfer');
    const stopped = told.findIndex(({ msg }) => msg === 'stopped');
    t.ok(stopped > handed, 'the master stops after the transfer');
    // Nodes write their logs asynchronously: the line may reach the file after the old master has ended.
    const elected = await until('another node to be elected', () => {
      const since = electionTimes(others).filter((time) => !earlier.has(time));
      return since.toSorted()[0] ?? null;
    });
    const stoppedAt = told[stopped]!.time;
    t.ok(elected <= stoppedAt, `another node was elected (${elected}) before this one stopped (${stoppedAt})`);
    await progress(200);
    cluster.revive(master);
  }
}

async function killMasterBesideCommands(t: Test, { cluster, progress, kill }: LoadedCluster): Promise<void> {
  const master = await cluster.settled();
  const following = new ProgramRun(['receive', cluster.failoverUri, '/queue/tour', '--follow']);
  t.teardown(() => following.child.kill('SIGKILL'));
  t.equal((await lockstep('send', cluster.failoverUri, '/queue/tour', 'before')).code, 0);
  await following.line(/^before$/);
  await kill(master);
  const sent = await lockstep('send', cluster.failoverUri, '/queue/tour', 'at once');
  t.same([sent.code, sent.stderr], [0, '']);
  await following.line(/^at once$/);
  following.child.kill('SIGTERM');
  t.equal((await following.ended).code, 0);
  const single = await lockstep('send', `tcp://127.0.0.1:${master.stompPort}`, '/queue/tour', 'x');
  t.equal(single.code, 3, 'a URI with a single address fails while its node is down');
  const refused = await lockstep('send', cluster.failoverUri, '/queue/*', 'x');
  t.equal(refused.code, 1, refused.stderr);
  await progress(100);
  // The run ends only when all alarms have ended, including `member-down`.
  cluster.revive(master);
}

t.test('no message is lost when the master ends', async (t) => {
  await underModestLoad(t, async (loaded) => {
    await t.test('a master transfers mastership on SIGTERM before it stops', async (t) => stopMasters(t, loaded));
    await t.test('`lockstep send` and `lockstep receive` continue after a fail-over with a failover: URI', async (t) =>
      killMasterBesideCommands(t, loaded),
    );
  });
});
