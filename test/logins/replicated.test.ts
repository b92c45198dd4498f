/** The sections `ldap` and `oidc` in the replicated settings of three nodes, with TLS on all ports. */
import { join } from 'node:path';

import t from 'tap';

import { connect } from '@lockstep/client';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';
import { prepareFolder } from './guarded-node.ts';
import { audience, Issuer } from './issuer.ts';
import { account, entry, Slapd, suffix } from './slapd.ts';

t.setTimeout(0);

t.test('a directory and an issuer in the settings apply at every node, also after a fail-over', async (t) => {
  const { folder, tls } = await prepareFolder(t);
  const slapd = await Slapd.start(join(folder, 'slapd'), tls, [
    entry(`uid=ann,${suffix}`, { objectClass: 'inetOrgPerson', uid: 'ann', cn: 'a', sn: 'a', userPassword: 'secret' }),
    entry(`cn=apps,${suffix}`, { objectClass: 'groupOfNames', cn: 'apps', member: `uid=ann,${suffix}` }),
  ]);
  const issuer = await Issuer.start(tls);
  t.teardown(() => (issuer.close(), slapd.kill()));
  const launch = { variables: { LOCKSTEP_SECRETS_DIRECTORY: account.passcode } };
  const cluster = await ProcessCluster.start({ secured: true, launch });
  t.teardown(() => cluster.stop());
  const master = await cluster.settled();

  const common = { ca: tls.ca, timeout: '10m' };
  const ldap = { ...common, servers: [slapd.secureUrl], ...account, userBase: suffix, groupBase: suffix };
  const oidc = { ...common, issuer: issuer.url, audience };
  const apply = (document: object): Promise<Response> =>
    cluster.ask(master, '/api/v1/settings', { method: 'POST', body: { document } });
  t.match(await (await apply({ ldap })).text(), 'hold no secrets');
  const document = { ldap: { ...ldap, passcode: { secret: 'directory' } }, oidc };
  await until('all nodes to have the settings', async () => {
    const response = await apply(document);
    if (response.status === 400) throw new Error(await response.text());
    return response.ok && ((await response.json()) as { pending: string[] }).pending.length === 0;
  });

  const logins = [{ login: 'ann', passcode: 'secret' }, { passcode: await issuer.token('shop', ['apps']) }];
  const sendAt = async (urls: readonly string[]): Promise<void> => {
    for (const url of urls) {
      for (const login of logins) {
        await using client = await connect(`failover:(${url})`, { ...login, tls: { ca: cluster.ca! } });
        await t.resolves(client.send('/queue/orders', ''), `${login.login ?? 'a token'} at ${url}`);
      }
    }
  };
  const urlsOf = ({ stompPort, wsPort }: ProcessNode): string[] => [
    `ssl://127.0.0.1:${stompPort}`,
    `wss://127.0.0.1:${wsPort}`,
  ];
  await cluster.kill(master);
  await cluster.master(master);
  cluster.revive(master);
  await cluster.settled();
  await sendAt(cluster.nodes.flatMap(urlsOf));
});
