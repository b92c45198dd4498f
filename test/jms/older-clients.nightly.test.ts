/** The calls of `oracle.test.ts`, with the clients that speak OpenWire 10 and 11. */
import t from 'tap';

import { olderClientVersions, startJava } from './java.ts';
import { openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { findMismatches, jmsSequences, startOracle } from './oracle/comparison.ts';
import { findIntendedDifference } from './oracle/differences.ts';
import { JmsTrial } from './oracle/trial.ts';

t.setTimeout(0);
const oracle = await startOracle();
t.teardown(oracle.stop);
const cluster = await startJmsCluster({ nodes: 1 });
t.teardown(async () => cluster.stop());

for (const version of olderClientVersions) {
  t.test(`client ${version}`, async (t) => {
    const java = startJava(t, version);
    for (const [name, sequence] of Object.entries(jmsSequences)) {
      await t.test(name, async (t) => {
        const uris = [oracle.uri, openWireUriOf(cluster.nodes[0]!)];
        const [expected, actual] = await Promise.all(
          uris.map(async (uri) => JmsTrial.run(java, uri, `${version} ${name}`, sequence)),
        );
        const unintended = findMismatches(expected!, actual!).filter(
          (one) => findIntendedDifference(one) === undefined,
        );
        t.strictSame(unintended.slice(0, 5), []);
      });
    }
  });
}
