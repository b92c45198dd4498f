import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { readConfig } from '@lockstep/config';
import type { LinkTrust } from '@lockstep/platform';
import { makeAuthority, makeCertificate } from '@lockstep/platform/testing';
import t from 'tap';

import { CertificateWatch } from '../../src/instance/certificate-watch.ts';
import { readCertificates } from '../../src/instance/certificates.ts';
import { Reloader } from '../../src/instance/reload.ts';
import type { ReloadOptions } from '../../src/instance/reload.ts';

const config = `
node: a
tls: { cert: tls.crt, key: tls.key }
cluster: { tls: { cert: peer.crt, key: peer.key, ca: peer.ca } }
links:
  - { name: lyon, uri: 'ssl://127.0.0.1:1', tls: { ca: lyon.ca } }
  - { name: rome, uri: 'ssl://127.0.0.1:2', tls: { ca: rome.ca } }
`;

t.test('changed certificates are used when they are whole, each section by itself', async (t) => {
  const [former, next] = [await makeAuthority('former'), await makeAuthority('next')];
  const [old, fresh] = [await makeCertificate(former, { name: 'a' }), await makeCertificate(next, { name: 'a' })];
  const directory = t.testdir({ 'lockstep.yaml': config });
  const write = (files: Readonly<Record<string, string | Uint8Array>>): void => {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  };
  write({ 'tls.crt': old.cert, 'tls.key': old.key, 'peer.crt': old.cert, 'peer.key': old.key });
  write({ 'peer.ca': former.cert, 'lyon.ca': former.cert, 'rome.ca': former.cert });
  const settings = await readConfig(join(directory, 'lockstep.yaml'), {}, {}, false);
  const { files, links } = readCertificates(settings);
  const reloader = new Reloader(files, links);
  const used: string[] = [];
  const use = (what: string) => (pem: { cert: Buffer }) => used.push(`${what} ${pem.cert.equals(fresh.cert)}`);
  const renew = (trust: LinkTrust): void => {
    for (const [name, { ca }] of trust) used.push(`${name} ${Buffer.from(ca!).toString() === next.cert}`);
  };
  reloader.begin({
    settings,
    clientTransports: { renewTls: ({ tls }: { tls: { cert: Buffer } }) => use('clients')(tls) },
    https: { replaceCertificate: use('admin') },
    peers: { renewTls: use('peers') },
    links: { renew },
    log: { info() {} },
  } as unknown as ReloadOptions);

  let [fire, onTimer, aheadMs] = [(): void => {}, (): void => {}, 0];
  const setTimer = (_ms: number, callback: () => void): { cancel(): void } => {
    fire = callback;
    onTimer();
    return { cancel() {} };
  };
  const watch = new CertificateWatch({ setTimer, wallMs: () => Date.now() + aheadMs }, reloader);
  watch.start();
  /** Returns what has been put in force after that many readings. */
  const read = async (times = 2): Promise<readonly string[]> => {
    for (let i = 0; i < times; i++) await new Promise<void>((resolve) => ((onTimer = resolve), fire()));
    return used.splice(0);
  };

  write({ 'lockstep.yaml': 'half: [written', 'tls.crt': fresh.cert, 'peer.crt': fresh.cert, 'peer.key': fresh.key });
  write({ 'lyon.ca': next.cert, 'rome.ca': next.cert.slice(0, 200) });
  t.same(await read(1), [], 'a file may still be growing');
  t.same(await read(1), ['lyon true', 'rome false']);
  t.match(watch.alarms, [
    { code: 'reload-refused', about: 'tls', reason: /is not the private key of/ },
    { about: 'cluster.tls', reason: /no authority in `cluster.tls.ca`/ },
    { about: 'links.1.tls', reason: /is damaged/ },
  ]);

  write({ 'tls.key': fresh.key, 'peer.ca': next.cert });
  write({ 'rome.ca': former.cert });
  aheadMs = -1000 * 86_400_000;
  t.same(await read(), []);
  t.match(watch.alarms, [{ reason: /is not valid before/ }, { reason: /is not valid before/ }]);
  aheadMs = 0;
  t.same(await read(), ['clients true', 'admin true', 'peers true']);
  t.same(watch.alarms, []);
  t.same(await read(), [], 'files are put in force once');

  const isRefused = async (changes: Parameters<typeof write>[0], reason: RegExp): Promise<void> => {
    write(changes);
    t.same(await read(), []);
    t.match(watch.alarms, { length: 1, 0: { code: 'reload-refused', reason } });
    write({ 'tls.crt': fresh.cert, 'tls.key': fresh.key });
    write({ 'peer.crt': fresh.cert, 'peer.key': fresh.key, 'peer.ca': next.cert });
  };
  const server = await makeCertificate(next, { name: 'a', usage: 'serverAuth' });
  const client = await makeCertificate(next, { name: 'a', usage: 'clientAuth' });
  const rootless = await makeCertificate(await makeAuthority('between', next), { name: 'a' });
  await isRefused({ 'peer.crt': server.cert, 'peer.key': server.key }, /lacks the extended key usage clientAuth/);
  await isRefused({ 'peer.crt': client.cert, 'peer.key': client.key }, /lacks the extended key usage serverAuth/);
  await isRefused({ 'tls.crt': client.cert, 'tls.key': client.key }, /lacks the extended key usage serverAuth/);
  await isRefused(
    { 'peer.crt': rootless.cert, 'peer.key': rootless.key, 'peer.ca': rootless.ca },
    /has no root: it has 'CN=between', but lacks 'CN=next'/,
  );
  await isRefused({ 'peer.key': old.key }, /is not the private key of/);
  rmSync(join(directory, 'peer.ca'));
  await isRefused({}, /peer\.ca/);
  write({ 'tls.crt': server.cert, 'tls.key': server.key });
  t.same(await read(), ['clients false', 'admin false'], 'a listener is only a server');
  t.same(watch.alarms, []);

  reloader.renewCertificates = () => Promise.reject(new TypeError('a field is missing'));
  await isRefused({ 'tls.crt': old.cert }, /keeps the earlier ones: a field is missing/);
});
