/** `lockstep users test` at a node with configured users, Debian's slapd and a real issuer. */
import { join } from 'node:path';
import type { LoginTest } from '@lockstep/api';

import t from 'tap';

import { lockstep } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { basic, GuardedNode, permissions, prepareFolder } from './guarded-node.ts';
import { audience, Issuer } from './issuer.ts';
import { account, entry, Slapd, suffix } from './slapd.ts';

t.setTimeout(0);

const ann = `uid=ann.lee,${suffix}`;
const { folder, tls } = await prepareFolder(t);
const slapd = await Slapd.start(join(folder, 'slapd'), tls, [
  entry(ann, { objectClass: 'inetOrgPerson', uid: 'ann.lee', cn: 'Ann', sn: 'Lee', userPassword: 'ann-secret' }),
  entry(`cn=Shop,${suffix}`, { objectClass: 'groupOfNames', cn: 'Shop', member: ann }),
]);
t.teardown(() => slapd.kill());
const issuer = await Issuer.start(tls);
t.teardown(() => issuer.close());
const broker = await GuardedNode.start(t, {
  ldap: { servers: [slapd.url], ...account, userBase: suffix, groupBase: suffix, timeout: '10m' },
  oidc: { issuer: issuer.url, audience, ca: tls.ca, timeout: '10m' },
  permissions: [{ match: '/topic/user.{user}', read: ['*'] }, ...permissions],
});
const admin = ['--admin', broker.adminUrl.replace('//', '//rescue:rescue-secret@')];

function post(body: object, authorization = basic('rescue', 'rescue-secret')): Promise<Response> {
  const headers = { authorization, 'content-type': 'application/json' };
  return fetch(`${broker.adminUrl}/api/v1/users/test`, { method: 'POST', headers, body: JSON.stringify(body) });
}

/** Returns the last step, which must have failed. */
async function findFailure(name: string, passcode: string): Promise<string> {
  const { accepted, steps } = (await (await post({ name, passcode })).json()) as LoginTest;
  const { step, detail, failed } = steps.at(-1)!;
  return accepted || !failed ? 'none' : `${step}: ${detail}`;
}

t.test("the command shows the steps of a directory's user, the permissions, and a group in another case", async (t) => {
  const { code, stdout } = await lockstep('users', 'test', 'ann.lee', '--password', 'ann-secret', ...admin);
  t.equal(code, 0);
  for (const line of [
    /^source +ok +the directory/m,
    new RegExp(`^server +ok .*${slapd.url}`, 'm'),
    new RegExp(`^entry +ok .*${ann}`, 'm'),
    /^groups +ok .*Shop/m,
    /^\/topic\/user.ann_2elee +read/m,
    /^\/queue\/orders +nothing/m,
    /^warning: .* shop, which differs in case from the user's group Shop/m,
    /^the login of ann.lee is accepted; {user} stands for ann_2elee/m,
  ]) {
    t.match(stdout, line);
  }
});

t.test('a token needs no name, and a refusal has the exit code 1, also with --json', async (t) => {
  const token = await issuer.token('shop', ['shop']);
  const accepted = JSON.parse(
    (await lockstep('users', 'test', '--password', token, '--json', ...admin)).stdout,
  ) as LoginTest;
  t.match(accepted, {
    accepted: true,
    user: 'shop',
    groups: ['shop'],
    permissions: { length: 3, 1: { may: ['read', 'write'] } },
  });
  t.same(
    accepted.steps.map(({ step }) => step),
    ['source', 'keys', 'token', 'name', 'groups'],
  );
  const refused = await lockstep('users', 'test', 'rescue', '--password', 'wrong-secret', '--json', ...admin);
  t.match([refused.code, JSON.parse(refused.stdout)], [1, { accepted: false, reason: 'the password is wrong' }]);
});

t.test('the step that fails is named', async (t) => {
  t.equal(await findFailure('rescue', 'rescue-secret'), 'none');
  t.match(await findFailure('ann.lee', 'wrong-secret'), /^password: /);
  t.match(await findFailure('nobody', 'wrong-secret'), /^entry: /);
  t.match(await findFailure('', 'wrong-secret'), 'source: the login has no name; the passcode is not a JWT');
  t.match(await findFailure('', await issuer.sign({ aud: 'account' })), /^token: .*another audience.*aud: account/);
  t.match(await findFailure('', await issuer.sign({ sub: undefined })), /^name: .*its claims are iss, aud, exp/);
  t.match(await findFailure('', await issuer.token('Rescue', [])), 'Rescue is the name of a configured user');
});

t.test('the test needs admin, and is audited without the secret', async (t) => {
  const token = await issuer.token('shop', ['shop']);
  t.equal((await post({ name: token, passcode: token })).status, 400);
  t.equal((await post({ name: 'rescue', passcode: 'wrong-secret' }, `Bearer ${token}`)).status, 403);
  await post({ name: 'last', passcode: 'wrong-secret' });
  await until('the audit line', () => broker.log.includes('"subject":"last"'));
  t.match(broker.log, /"action":"test-login","user":"rescue",[^\n]*"subject":"ann.lee","result":"done"/);
  t.match(broker.log, /"action":"test-login",[^\n]*"subject":"shop"/);
  t.notMatch(broker.log, /eyJ|(ann|wrong|rescue)-secret/);
});

t.test('the session shows its groups, and connections show them to administrators and to their user', async (t) => {
  const many = Array.from({ length: 103 }, (_, i) => `team${i}`);
  const token = await issuer.token('shop', many);
  const clients = [
    await broker.open('ann.lee', 'ann-secret'),
    await broker.open(null, token),
    await broker.open('rescue', 'rescue-secret'),
  ];
  for (const client of clients) await client.frame('CONNECTED');
  const groupsIn = (rows: unknown): object =>
    Object.fromEntries(
      (rows as Record<string, unknown>[]).map(({ user, groups, moreGroups }) => [user, [groups, moreGroups]]),
    );
  t.same(groupsIn(JSON.parse((await lockstep('connections', '--json', ...admin)).stdout)), {
    'ann.lee': [['Shop'], undefined],
    shop: [many.slice(0, 100), 3],
    rescue: [['ops'], undefined],
  });
  const ask = async (path: string): Promise<unknown> =>
    (
      await fetch(`${broker.adminUrl}/api/v1/${path}`, { headers: { authorization: basic('ann.lee', 'ann-secret') } })
    ).json();
  const own = { 'ann.lee': [['Shop'], undefined] };
  t.same(groupsIn(await ask('connections')), own);
  t.same(groupsIn(((await ask('connections?limit=9')) as { items: unknown }).items), own);
  t.match(await ask('session'), { user: 'ann.lee', groups: ['Shop'] });
  for (const client of clients) client.drop();
});
