/** The calls of `oracle.test.ts`, with the clients that speak OpenWire 10 and 11. */
import t from 'tap';

import { olderClientVersions, startJava } from './java.ts';
import { openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { findMismatches, jmsSequences, startOracle } from './oracle/comparison.ts';
import { findIntendedDifference } from './oracle/differences.ts';
import { JmsTrial } from './oracle/trial.ts';
import type { Mismatch } from './oracle/comparison.ts';

/**
 * A connection of OpenWire 10 does not say which deliveries it has seen. ActiveMQ then marks none of a queue, and
 * Lockstep all. Lockstep must mark each message that ActiveMQ marks.
 */
function isSaferMark({ field, actual }: Mismatch): boolean {
  if (field === 'headers.JMSRedelivered') return actual === 'true';
  return ['headers.RedeliveryCounter', 'properties.JMSXDeliveryCount', 'properties.redeliveryDelay'].includes(field);
}

/**
 * With the client 5.9, ActiveMQ gives no result to compare: it makes no dead letter of a message that expires in the
 * client's buffer, and which individually unacknowledged messages it redelivers differs from run to run.
 */
const unusableWith59: ReadonlySet<string> = new Set(["expiry in a consumer's buffer", 'individual acknowledgement']);

t.setTimeout(0);
const oracle = await startOracle();
t.teardown(oracle.stop);
const cluster = await startJmsCluster({ nodes: 1 });
t.teardown(async () => cluster.stop());

for (const version of olderClientVersions) {
  t.test(`client ${version}`, async (t) => {
    const java = startJava(t, version);
    for (const [name, sequence] of Object.entries(jmsSequences)) {
      if (version === '5.9' && unusableWith59.has(name)) continue;
      await t.test(name, async (t) => {
        const uris = [oracle.uri, openWireUriOf(cluster.nodes[0]!)];
        const [expected, actual] = await Promise.all(
          uris.map(async (uri) => JmsTrial.run(java, uri, `${version} ${name}`, sequence)),
        );
        const unintended = findMismatches(expected!, actual!).filter(
          (one) => findIntendedDifference(one) === undefined && (version === '5.13' || !isSaferMark(one)),
        );
        t.strictSame(unintended.slice(0, 5), []);
      });
    }
  });
}
