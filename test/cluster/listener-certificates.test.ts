import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { connect } from 'node:tls';

import t from 'tap';

import type { Alarm } from '@lockstep/node';
import { makeAuthority, makeCertificate } from '@lockstep/platform/testing';

import { Authority } from '../harness/certificates.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';

async function servedAt(port: number): Promise<string | undefined> {
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const serial = socket.getPeerX509Certificate()?.serialNumber;
  socket.destroy();
  return serial;
}

async function serialIn({ cert }: { readonly cert: string }): Promise<string> {
  return new X509Certificate(await readFile(cert)).serialNumber;
}

for (const clientThreads of [0, 2]) {
  t.test(`a listener has a certificate of its own, with ${clientThreads} client threads`, async (t) => {
    const cluster = await ProcessCluster.prepare({ nodes: 1 });
    t.teardown(async () => cluster.stop(!t.passing()));
    const node = cluster.nodes[0]!;
    const [ours, theirs] = [await Authority.create('private'), await Authority.create('public')];
    const shared = await ours.certify(cluster.directory, 'services');
    const own = await theirs.certify(cluster.directory, 'browsers');
    const stomps = { stomps: `127.0.0.1:${node.stompPort}` };
    const wss = { wss: `127.0.0.1:${node.wsPort}` };
    const configure = (listeners: readonly object[]): Promise<void> =>
      cluster.configure(JSON.stringify({ clientThreads, tls: shared, listeners, admin: node.adminPort }));
    await configure([stomps, { ...wss, tls: own }]);
    cluster.revive(node, [], true);
    await cluster.master();

    /** A client thread gets new certificates a moment after the node has logged them. */
    const serves = async (forServices: typeof own, forBrowsers: typeof own, when: string): Promise<void> => {
      const expected = [await serialIn(forServices), await serialIn(forBrowsers)].join();
      const read = async (): Promise<string> => [await servedAt(node.stompPort), await servedAt(node.wsPort)].join();
      await t.resolves(
        until(when, async () => (await read()) === expected),
        when,
      );
    };
    await serves(shared, own, 'at the start');
    await theirs.certify(cluster.directory, 'browsers');
    await serves(shared, own, 'after a renewal of its own');
    await ours.certify(cluster.directory, 'services');
    await serves(shared, own, 'after a renewal of the shared one');

    const moved = await theirs.certify(cluster.directory, 'moved');
    await configure([{ ...wss, tls: moved }, stomps]);
    await cluster.reload(node);
    await serves(shared, moved, 'after a reload with other paths, in another order');

    const expired = await makeCertificate(await makeAuthority('public'), { name: 'browsers', expired: true });
    await writeFile(own.cert, expired.cert);
    await writeFile(own.key, expired.key);
    await configure([stomps, { ...wss, tls: { cert: own.cert, key: own.key } }]);
    await cluster.reload(node);
    const alarm = await until('the alarm', async () => {
      const alarms = (await (await cluster.ask(node, '/api/v1/alarms')).json()) as readonly Alarm[];
      return alarms.find(({ about, reason }) => about === 'listeners.1.tls' && /expired/.test(reason)) ?? null;
    });
    t.match(alarm, { code: 'certificate-ends', severity: 'critical' });

    await configure([stomps, wss]);
    await cluster.reload(node);
    await serves(shared, shared, 'after a reload without its own');
  });
}
