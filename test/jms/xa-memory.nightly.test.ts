/** The bodies of prepared branches wait on the disk. */
import t from 'tap';

import { startJava } from './java.ts';
import { JmsClient } from './jms-client.ts';
import { depthAt, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { XaSession } from './xa-session.ts';

t.setTimeout(0);

await t.test('a node of 512 MiB holds 600 MB in prepared branches', async (t) => {
  const cluster = await startJmsCluster({ nodes: 1, config: JSON.stringify({ limits: { processBytes: '512MiB' } }) });
  t.teardown(async () => cluster.stop(!t.passing()));
  const client = await JmsClient.connect(startJava(t, '6'), openWireUriOf(await cluster.connected()), { isXa: true });
  const xa = await XaSession.open(client);
  const message = await xa.session.jms.createTextMessage('x'.repeat(1_000_000));
  const branches = Array.from({ length: 20 }, (_, i) => `large ${i}`);

  for (const branch of branches) {
    await xa.within(branch, async (session) => {
      for (let i = 0; i < 30; i++) await session.send('large', message);
    });
    t.equal(await xa.prepare(branch), 'XA_OK', `${branch} has 30 MB`);
  }
  for (const branch of branches) t.equal(await xa.commit(branch), 'XA_OK');
  t.strictSame([await depthAt(cluster, 'large'), client.heard], [600, []]);
});
