/** The same JMS calls go to a real ActiveMQ and to Lockstep, and the application must see the same. */
import { readFileSync } from 'node:fs';

import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { clientVersions, startJava } from './java.ts';
import { openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { findMismatches, jmsSequences, startOracle } from './oracle/comparison.ts';
import { findIntendedDifference, intendedDifferences } from './oracle/differences.ts';
import { listOf } from './oracle/random-messages.ts';
import { JmsTrial } from './oracle/trial.ts';
import { xaSequences } from './oracle/xa-sequences.ts';
import type { Java } from './java.ts';
import type { Test } from 'tap';

/** `JMS_SEED=7` runs only that seed. */
const chosenSeed = process.env['JMS_SEED'];
const seeds = chosenSeed === undefined ? listOf(isShortRun ? 1 : 5, (i) => String(i + 1)) : [chosenSeed];

t.setTimeout(0);
const oracle = await startOracle();
t.teardown(oracle.stop);
const single = await startJmsCluster({ nodes: 1 });
t.teardown(async () => single.stop());
const cluster = await startJmsCluster({ nodes: 3 });
t.teardown(async () => cluster.stop());
const master = await cluster.settled();

const places = {
  'one node': openWireUriOf(single.nodes[0]!),
  'a slave': openWireUriOf(cluster.nodes.find((node) => node !== master)!),
};
type PlaceName = keyof typeof places;

async function compare(t: Test, java: Java, seed: string, at: readonly PlaceName[], hasXa: boolean): Promise<void> {
  for (const [name, sequence] of Object.entries({ ...jmsSequences, ...(hasXa ? xaSequences : {}) })) {
    await t.test(`${name}, seed ${seed}`, async (t) => {
      const run = async (uri: string): ReturnType<typeof JmsTrial.run> =>
        JmsTrial.run(java, uri, `${seed} ${name}`, sequence);
      const [expected, ...runs] = await Promise.all([oracle.uri, ...at.map((place) => places[place])].map(run));
      for (const [i, place] of at.entries()) {
        const mismatches = findMismatches(expected!, runs[i]!);
        const unintended = mismatches.filter((mismatch) => findIntendedDifference(mismatch) === undefined);
        t.strictSame(unintended.slice(0, 5), [], place);
      }
    });
  }
}

for (const version of clientVersions) {
  // The older clients share most of their code with the newest one.
  const isThorough = !isShortRun || version === '6';
  const at: readonly PlaceName[] = isThorough ? ['one node', 'a slave'] : ['one node'];
  if (isShortRun && version === '5.19') continue;
  t.test(`client ${version}`, async (t) => {
    const java = startJava(t, version);
    for (const seed of seeds) await compare(t, java, `${seed}/${version}`, at, isThorough);
  });
}

t.test('each intended difference exists', async (t) => {
  const java = startJava(t, '5.19');
  for (const { topic, example, activeMq, lockstep } of intendedDifferences) {
    const runs = [oracle.uri, places['one node']].map(async (uri) => JmsTrial.run(java, uri, topic, example));
    const seen = (await Promise.all(runs)).map(([first]) => first!.seen);
    t.strictSame(seen, [activeMq, lockstep], topic);
  }
});

t.test('the manual lists the intended differences', async (t) => {
  const page = readFileSync(new URL('../../docs/reference/jms-differences.md', import.meta.url), 'utf8');
  const [, , ...topics] = [...page.matchAll(/^\| (.+?) \|/gm)].map(([, topic]) => topic);
  t.strictSame(
    topics,
    intendedDifferences.map(({ topic }) => topic),
  );
});
