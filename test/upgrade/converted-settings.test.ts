/** The settings that a conversion writes for JMS clients need feature level 11, which a member of 0.10.0 holds back. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster, ReceiptClient } from '../harness/index.ts';
import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

t.test('a mixed cluster refuses them clearly, and the upgraded one has them', async (t) => {
  const old = { build: await buildReleased('0.10.0') };
  const cluster = await ProcessCluster.start({ launch: (id) => (id === 'a' ? old : {}), age: null });
  t.teardown(() => cluster.stop(!t.passing()));
  await cluster.settled();
  const [first, second] = cluster.nodes;
  const file = join(cluster.directory, 'broker.yaml');
  const destinations = [{ match: '/queue/>', deadLetterNonPersistent: true, deadLetterOnLoss: false }];
  writeFileSync(file, JSON.stringify({ populateJMSXUserID: true, destinations }));
  const apply = () => lockstep('settings', 'apply', file, '--yes', '--admin', `http://127.0.0.1:${second!.adminPort}`);
  const refusal = (await apply()).stderr;
  for (const key of ['populateJMSXUserID', 'deadLetterNonPersistent', 'deadLetterOnLoss'])
    t.match(refusal, `\`${key}\` needs feature level 11`);

  await cluster.kill(first!, 'SIGTERM');
  first!.launch = {};
  cluster.revive(first!);
  await until('feature level 11', async () => ((await cluster.status(second!))?.featureLevel?.inUse ?? 0) >= 11);
  t.match((await apply()).stdout, '+ populateJMSXUserID: true');
  const client = await ReceiptClient.accepted(second!.stompPort, { login: 'ann', passcode: 'any' });
  await client.subscribe('/queue/a');
  await client.send('/queue/a', 'm', { JMSXUserID: 'root' });
  t.equal((await client.message('m')).headers['JMSXUserID'], 'ann');
});
