/** The console behind a proxy with HTTPS and a path of its own, for users of a directory and with tokens. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import t from 'tap';

import { basic, GuardedNode, prepareFolder } from '../../logins/guarded-node.ts';
import { audience, Issuer } from '../../logins/issuer.ts';
import { account, entry, Slapd, suffix, user } from '../../logins/slapd.ts';
import { OpenConsole, startBrowser } from './open-console.ts';

t.setTimeout(0);

const [userBase, groupBase] = [`ou=people,${suffix}`, `ou=groups,${suffix}`];
const { folder, tls } = await prepareFolder(t);
const slapd = await Slapd.start(join(folder, 'slapd'), tls, [
  entry(userBase, { objectClass: 'organizationalUnit', ou: 'people' }),
  entry(groupBase, { objectClass: 'organizationalUnit', ou: 'groups' }),
  user('ann', userBase),
  entry(`cn=shop,${groupBase}`, { objectClass: 'groupOfNames', cn: 'shop', member: `uid=ann,${userBase}` }),
]);
const issuer = await Issuer.start(tls);
const broker = await GuardedNode.start(t, {
  permissions: [
    { match: '/queue/orders', read: ['shop', 'ops'], write: ['shop'], admin: ['ops'] },
    { match: '>', admin: ['ops'] },
  ],
  ldap: { servers: [slapd.url], ...account, userBase, groupBase, timeout: '10m' },
  oidc: { issuer: issuer.url, audience, ca: tls.ca, timeout: '10m' },
});

const prefix = '/broker';
const proxy = createServer({ cert: readFileSync(tls.cert), key: readFileSync(tls.key) }, (incoming, outgoing) => {
  const { method, headers, url = '' } = incoming;
  if (!url.startsWith(`${prefix}/`)) return void outgoing.writeHead(404).end();
  const forwarded = request(broker.adminUrl + url.slice(prefix.length), { method, headers, agent: false }, (answer) =>
    answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers)),
  );
  incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
  outgoing.on('close', () => forwarded.destroy());
});
await once(proxy.listen(0, '127.0.0.1'), 'listening');
const url = `https://127.0.0.1:${(proxy.address() as AddressInfo).port}${prefix}/`;
const browser = await startBrowser();
t.teardown(async () => {
  await browser.close();
  proxy.close();
  issuer.close();
  await slapd.kill();
});

async function logIn(name: string, passcode: string): Promise<OpenConsole> {
  const opened = await OpenConsole.atUrl(browser, url, { ignoreHTTPSErrors: true });
  await opened.logIn(name, passcode);
  return opened;
}

async function countOrders(): Promise<unknown> {
  const headers = { authorization: basic('rescue', 'rescue-secret') };
  return ((await (await fetch(`${broker.adminUrl}/api/v1/queues/orders`, { headers })).json()) as { depth: number })
    .depth;
}

t.test('a user of the directory has the rights of its groups', async (t) => {
  const opened = await logIn('ann', 'ann-secret');
  const { page } = opened;
  await opened.go('queues');
  await opened.press('Send a message…');
  await page.locator('dialog [name=queue]').fill('wages');
  await opened.press('Send');
  await page.getByText(/ann has no write permission/).waitFor();
  await page.locator('dialog [name=queue]').fill('orders');
  await opened.confirm('Send');
  await opened.go('queue/orders');
  await page.getByRole('button', { name: 'Send…' }).waitFor();
  t.equal(await page.getByRole('button', { name: 'Purge…' }).count(), 0);
  await opened.go('api?search=topic-drops');
  t.equal(await page.locator('.curl').textContent(), `curl -u 'ann' '${url}api/v1/topic-drops'`);
  await opened.close();
});

t.test('an action whose session has ended does nothing, and the login leads back to its page', async (t) => {
  const opened = await logIn('', await issuer.token('ops', ['ops']));
  const { page } = opened;
  await opened.go('queue/orders');
  await opened.press('Purge…');
  await page.getByText('1 message will be deleted').waitFor();
  // The session ends just before the request arrives, so no other request notices that first.
  const endSession = async (): Promise<unknown> => page.request.delete(`${url}api/v1/session`);
  await page.route(/messages\?through/, (route) => endSession().then(() => route.continue()), { times: 1 });
  await opened.press('Purge');
  await page.getByText('Your session has ended').waitFor();
  t.equal(await countOrders(), 1);
  await opened.logIn('', await issuer.token('ops', ['ops']));
  await opened.press('Purge…');
  t.equal((await opened.confirm('Purge')).told, '1 message purged from /queue/orders.');
  await opened.close();
});

t.test('the first change of the settings can be undone', async (t) => {
  const opened = await logIn('', await issuer.token('ops', ['ops']));
  await opened.go('policies');
  await opened.press('Add a policy…');
  await opened.page.locator('dialog [name=match]').fill('/queue/orders');
  await opened.press('Show the effect');
  await opened.confirm('Save');
  await opened.go('revisions');
  await opened.press('Restore… 0');
  await opened.page.getByLabel('I know that this can open the broker').check();
  t.match(await opened.confirm('Restore'), { warned: 'Removes policy /queue/orders', told: 'Revision 2 is in force.' });
  t.same(opened.browserErrors, []);
  await opened.close();
});
