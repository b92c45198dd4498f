/** Compares generated configurations of ActiveMQ with their conversions: see docs/internals/reliability-tests.md. */
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { spawnActiveMqBrokers, stopChild, untilConnects } from '../../compatibility/index.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { startJava } from '../../jms/java.ts';
import { generateActiveMq } from './activemq-scenarios.ts';
import { compareBrokers, seedBatches } from './compare.ts';
import { passcodeOf } from './scenario.ts';

for (const seeds of seedBatches(isShortRun ? 2 : 8)) {
  await t.test(`ActiveMQ, from seed ${seeds[0]}`, async (t) => {
    const java = startJava(t, '6');
    const wanted = seeds.flatMap((seed) => [false, true].map((isForJms) => ({ seed, isForJms })));
    const kept = wanted.filter(({ seed, isForJms }) => isForJms || !isShortRun || seed === seeds[0]);
    const ports = await freePorts(kept.length);
    const sites = kept.map((one, i) => ({ ...one, port: ports[i]! }));
    const scenarios = sites.map(generateActiveMq);
    const directory = t.testdir({});
    const brokers = scenarios.map(({ files }) => files['activemq.xml']);
    const child = await spawnActiveMqBrokers(directory, brokers.join('\n'));
    t.teardown(() => stopChild(child));
    for (const [i, { seed, port, isForJms }] of sites.entries()) {
      await untilConnects(child, port, `host:localhost\nlogin:ann\npasscode:${passcodeOf('ann')}`, directory);
      await t.test(`seed ${seed} with ${isForJms ? 'JMS' : 'STOMP'}`, (t) =>
        compareBrokers(t, scenarios[i]!, port, isForJms ? java : undefined),
      );
    }
  });
}
