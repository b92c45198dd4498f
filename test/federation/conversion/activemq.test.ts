/** Compares generated configurations of ActiveMQ with their conversions: see docs/internals/reliability-tests.md. */
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { spawnActiveMqBrokers, stopChild, untilConnects } from '../../compatibility/index.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { generateActiveMq } from './activemq-scenarios.ts';
import { compareBrokers, seedBatches } from './compare.ts';
import { passcodeOf } from './scenario.ts';

for (const seeds of seedBatches(isShortRun ? 1 : 8)) {
  await t.test(`ActiveMQ, from seed ${seeds[0]}`, async (t) => {
    const ports = await freePorts(seeds.length);
    const scenarios = seeds.map((seed, i) => generateActiveMq(seed, ports[i]!));
    const directory = t.testdir({});
    const brokers = scenarios.map(({ files }) => files['activemq.xml']);
    const child = await spawnActiveMqBrokers(directory, brokers.join('\n'));
    t.teardown(() => stopChild(child));
    for (const [i, scenario] of scenarios.entries()) {
      await untilConnects(child, ports[i]!, `host:localhost\nlogin:ann\npasscode:${passcodeOf('ann')}`, directory);
      await t.test(`seed ${scenario.seed}`, (t) => compareBrokers(t, scenario, ports[i]!));
    }
  });
}
