import { readFileSync } from 'node:fs';

import t from 'tap';

import { Authority } from '../harness/certificates.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { underModestLoad } from './modest-load.ts';

/** A busy machine delays turns, syncs and heart-beats. Nothing else excuses a warning. */
const delays = [
  /"alarm":"(event-loop|member-down|no-majority)"/,
  /silent for too long|not heard from a majority|was suspended or has not heard from the master/,
  /the node does not respond|disk take|producers blocked/,
];

function warnings(node: ProcessNode): readonly string[] {
  const lines = readFileSync(`${node.data}.log`, 'utf8').split('\n');
  return lines.filter((line) => /"level":"(warn|error)"/.test(line) && !delays.some((delay) => delay.test(line)));
}

t.test('members with mutual TLS refuse nodes with other certificates, and log it once', async (t) => {
  const ours = await Authority.create('ours');
  const theirs = await Authority.create('theirs');
  const flagsOf = async (id: string, directory: string): Promise<readonly string[]> => [
    '--config',
    await ours.configure(directory, id),
  ];
  await underModestLoad(
    t,
    async ({ cluster, progress, kill }) => {
      const first = await cluster.connected();
      for (const node of cluster.nodes) t.same(warnings(node), []);
      await kill(first);
      await progress(200);

      const master = await cluster.settled();
      const foreignConfigurations: [readonly string[], RegExp][] = [
        [
          ['--config', await theirs.configure(cluster.directory, `${first.id}-theirs`, first.id)],
          /authority that this node does not trust/,
        ],
        [['--config', '/dev/null'], /does not use TLS|wrong version/i],
      ];
      for (const [flags, pattern] of foreignConfigurations) {
        const earlier = warnings(first).length;
        cluster.revive(first, flags);
        await until(`${master.id} to refuse ${first.id}: ${pattern}`, () => pattern.test(warnings(master).join('\n')));
        await until(`${first.id} to log why it has no connection`, () =>
          warnings(first)
            .slice(earlier)
            .some((line) => /refuse|closed the connection|TLS/.test(line)),
        );
        await progress(300);
        // Both other nodes may refuse each foreign node.
        const refusals = warnings(master).filter((line) => line.includes('refused'));
        t.ok(refusals.length <= 4, refusals.join('\n'));
        await kill(first);
      }
      const other = cluster.nodes.find((node) => node !== first && node !== master)!;
      const asOther = await lockstep(
        'start',
        '--data',
        first.data,
        '--node',
        first.id,
        '--broker',
        'test',
        '--stomp',
        '127.0.0.1:0',
        '--config',
        await ours.configure(cluster.directory, `${first.id}-other`, other.id),
      );
      t.equal(asOther.code, 2);
      t.match(asOther.stderr, new RegExp(`is for CN:${other.id}, .*: must be for node ${first.id}`));

      cluster.revive(first);
      await cluster.settled();
      await progress(200);
    },
    { flagsOf },
  );
});
