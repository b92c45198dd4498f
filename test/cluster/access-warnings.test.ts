/** What the preview of a change says about restricted users and the links of tenants. */
import { connect } from '@lockstep/client';
import t from 'tap';

import { ask, hostSettings, startWithHosts } from './virtual-host-support.ts';

t.setTimeout(0);

const cluster = await startWithHosts(1);
t.teardown(() => cluster.stop(!t.passing()));
const node = await cluster.settled();

async function warningsOf(more: object, dryRun = true): Promise<string> {
  const document = { ...hostSettings, ...more };
  const { status, text } = await ask(node, 'root', 'POST', '/api/v1/settings', { document, dryRun });
  if (status !== 200) throw new Error(text);
  return (JSON.parse(text) as { readonly warnings: readonly string[] }).warnings.join('\n');
}

t.test('a permission for everybody opens the default host to the links of tenants', async (t) => {
  const readBy = (group: string) => ({
    permissions: [{ match: '/topic/news', read: [group] }, ...hostSettings.permissions],
  });
  t.match(await warningsOf(readBy('*')), /^the links of ann and bob get all queues and topics of the default host/);
  t.equal(await warningsOf(readBy('default')), '');
});

t.test('`restricted` applies to nobody, or to more users than it names', async (t) => {
  t.equal(await warningsOf({ restricted: { groups: ['default'] } }), '');
  t.match(await warningsOf({ restricted: { groups: [] } }), 'applies to nobody');
  t.match(await warningsOf({ restricted: { groups: ['shop'], except: ['*'] } }), 'applies to nobody');
  t.match(await warningsOf({ restricted: { groups: ['defualt'] } }), /group defualt.*did you mean default\?/);
  t.match(await warningsOf({ restricted: { groups: ['*'], except: ['ops', 'lab'] } }), 'applies to ann and dee, with');
});

t.test('`restricted` strands a durable subscription, and later frees its owner', async (t) => {
  const client = await connect(cluster.uriOf(node), {
    login: 'dee',
    passcode: 'guest',
    host: '/',
    headers: { 'client-id': 'pad' },
  });
  await client.subscribe('/topic/news', { headers: { 'activemq.subscriptionName': 'news' } });
  await client.close();
  const restricted = { groups: ['default'] };
  const oidc = { issuer: 'https://127.0.0.1:1', audience: 'lockstep' };
  t.equal(await warningsOf({ restricted: { groups: ['lab'] } }), '');
  t.match(
    await warningsOf({ restricted, oidc, users: hostSettings.users.slice(0, 3) }),
    "strands /dsub/pad.news of dee, if the owner's token",
  );
  t.match(await warningsOf({ restricted }, false), 'strands /dsub/pad.news of dee: ');
  t.equal(await warningsOf({ restricted: { ...restricted, maxConnections: 5 } }), '');
  t.equal(await warningsOf({ restricted: { groups: ['lab'] } }), '`restricted` no longer applies to the group default');
});
