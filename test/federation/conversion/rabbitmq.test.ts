/** Compares generated configurations of RabbitMQ with their conversions: see docs/internals/reliability-tests.md. */
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { startRabbitMq } from '../../compatibility/index.ts';
import { compareBrokers, seedBatches } from './compare.ts';
import { generateRabbitMq, mergeDefinitions, rabbitMqSettings } from './rabbitmq-scenarios.ts';

const version = process.env['CONVERSION_RABBITMQ'] === '3' ? 3 : 4;
const user = { login: 'test', passcode: 'test-secret' };
const own = {
  vhosts: [{ name: '/' }],
  users: [{ name: user.login, password: user.passcode, tags: [] }],
  permissions: [{ user: user.login, vhost: '/', configure: '', write: '', read: '' }],
};

// Four seeds have each kind of scenario once.
for (const seeds of seedBatches(isShortRun ? 1 : 12)) {
  await t.test(`RabbitMQ ${version}, from seed ${seeds[0]}`, async (t) => {
    const scenarios = seeds.map((seed) => generateRabbitMq(seed, `${version}.0.0`));
    const merged = mergeDefinitions([own, ...scenarios.map(({ definitions }) => definitions)]);
    const file = join(t.testdir({ 'definitions.json': JSON.stringify(merged) }), 'definitions.json');
    const old = await startRabbitMq(null, {
      version,
      user,
      settings: `${rabbitMqSettings}load_definitions = ${file}\n`,
    });
    t.teardown(old.stop);
    for (const scenario of scenarios)
      await t.test(`seed ${scenario.seed}`, (t) => compareBrokers(t, scenario, old.port));
  });
}
