/** A node gets the keys of an issuer through a proxy, from another address than the issuer's, or from a file. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';

import { exportJWK, exportSPKI, generateKeyPair, importPKCS8 } from 'jose';
import t from 'tap';

import { until } from '../harness/until.ts';
import { GuardedNode, prepareFolder } from './guarded-node.ts';
import { audience, Issuer } from './issuer.ts';

t.setTimeout(0);

const [hidden, direct] = ['hidden.lockstep.test', 'direct.lockstep.test'];
const { folder, tls } = await prepareFolder(t, hidden, direct);
const issuer = await Issuer.start(tls, hidden);
t.teardown(() => issuer.close());
const { port } = new URL(issuer.url);

/** The proxy leads every tunnel to the issuer. */
const tunnels: string[] = [];
let proxyLogin = 'node:p@ss';
const proxy = createServer().on('connect', ({ url = '', headers }, client) => {
  client.on('error', () => {});
  if (headers['proxy-authorization'] !== `Basic ${btoa(proxyLogin)}`) return void client.end('HTTP/1.1 407 No\r\n\r\n');
  tunnels.push(url);
  client.write('HTTP/1.1 200 OK\r\n\r\n');
  pipeline(client, connect(Number(port), '127.0.0.1'), client, () => {});
});
await once(proxy.listen(0, '127.0.0.1'), 'listening');
t.teardown(() => void proxy.close());

const lookups = join(folder, 'lookups.json');
writeFileSync(lookups, JSON.stringify({ [hidden]: { fails: true } }));
const launch = {
  nodeOptions: ['--import', new URL('../harness/imitated-lookups.ts', import.meta.url).href],
  variables: {
    IMITATED_LOOKUPS: lookups,
    https_proxy: `http://node:p%40ss@127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    no_proxy: direct,
  },
};
const oidc = { issuer: issuer.url, audience, ca: tls.ca, timeout: '10m', cache: '1h' };
const broker = await GuardedNode.start(t, { oidc }, launch);

async function waitForAlarm(reason: RegExp): Promise<string> {
  return until(`the alarm ${reason}`, async () => {
    return (await broker.alarms('issuer-down')).find((alarm) => reason.test(alarm.reason))?.reason ?? null;
  });
}

t.test('an issuer whose name only the proxy knows is reached through it, unless no_proxy names it', async (t) => {
  const token = await issuer.sign({});
  t.equal(await broker.tryLogin(null, token), 'CONNECTED');
  t.same(new Set(tunnels), new Set([`${hidden}:${port}`]));
  await broker.configure({ oidc: { ...oidc, keysUrl: `https://${direct}:${port}/jwks` } });
  t.equal(await broker.tryLogin(null, token), 'CONNECTED');
  t.notMatch(tunnels.join(), direct);
});

t.test('the certificate is verified through the proxy, and its refusal is named without its password', async (t) => {
  const token = await issuer.sign({});
  await broker.configure({ oidc: { ...oidc, keysUrl: 'https://other.lockstep.test/jwks' } });
  t.match(await broker.tryLogin(null, token), 'try again later');
  await waitForAlarm(/does not match certificate/);
  proxyLogin = 'node:other';
  t.match(await broker.tryLogin(null, token), 'try again later');
  t.match(await waitForAlarm(/status 407/), /the proxy 127.0.0.1:\d+ does not connect to other.lockstep.test:443/);
  t.notMatch(broker.log, /p(@|%40)ss/);
});

t.test("AD FS's issuer with http:// is accepted if the keys come over HTTPS", async (t) => {
  const iss = 'http://adfs.lockstep.test/adfs/services/trust';
  await broker.configure({ oidc: { ...oidc, issuer: iss, keysUrl: `https://127.0.0.1:${port}/jwks` } });
  t.equal(await broker.tryLogin(null, await issuer.sign({ iss })), 'CONNECTED');
  t.match(await broker.tryLogin(null, await issuer.sign({})), 'it is from another issuer');
});

t.test('keys come from a file with a JWKS or PEM, which can be replaced', async (t) => {
  issuer.close();
  const keysFile = join(folder, 'keys');
  writeFileSync(keysFile, JSON.stringify({ keys: [{ ...(await exportJWK(issuer.publicKey)), kid: 'key-1' }] }));
  await broker.configure({ oidc: { issuer: 'shop-login', audience, keysFile, timeout: '10m' } });
  const claims = { iss: 'shop-login' };
  const old = await issuer.sign(claims);
  t.equal(await broker.tryLogin(null, old), 'CONNECTED');

  const [other, next] = [await generateKeyPair('RS256'), await generateKeyPair('RS256')];
  const blocks = [await exportSPKI(other.publicKey), await exportSPKI(next.publicKey), readFileSync(tls.cert, 'utf8')];
  writeFileSync(keysFile, blocks.join('\n'));
  t.equal(await broker.tryLogin(null, await issuer.sign(claims, next.privateKey)), 'CONNECTED');
  const certified = await importPKCS8(readFileSync(tls.key, 'utf8'), 'ES256');
  t.equal(await broker.tryLogin(null, await issuer.sign(claims, certified, 'ES256')), 'CONNECTED');
  t.match(await broker.tryLogin(null, old), 'no key of the issuer has signed it');

  writeFileSync(keysFile, readFileSync(tls.key));
  t.match(await broker.tryLogin(null, old), 'try again later');
  t.match(await waitForAlarm(/must contain public keys/), keysFile);
});
