import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readFile, rename, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from 'node:tls';

import t from 'tap';

import type { Alarm, MembersAnswer } from '@lockstep/node';

import { Authority } from '../harness/certificates.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';

/** Replaces the files of a node as the kubelet does: they are links through `..data`, which it exchanges. */
async function mountSecret(directory: string, id: string, version: string, by: Authority, ca: string): Promise<void> {
  const [secret, folder] = [join(directory, `${id}-secret`), join(directory, `${id}-secret`, version)];
  await mkdir(folder, { recursive: true });
  await by.certify(folder, id, id);
  await writeFile(join(folder, `${id}.ca`), ca);
  await symlink(version, join(secret, '..new'));
  await rename(join(secret, '..new'), join(secret, '..data'));
  for (const name of [`${id}.crt`, `${id}.key`, `${id}.ca`]) {
    await symlink(join(secret, '..data', name), join(directory, `${name}.new`));
    await rename(join(directory, `${name}.new`), join(directory, name));
  }
}

t.test('nodes use renewed certificates on all ports without a signal, and keep their connections', async (t) => {
  const cluster = await ProcessCluster.start({ secured: true });
  t.teardown(async () => cluster.stop(!t.passing()));
  t.comment(`logs in ${cluster.directory} if this fails`);
  const master = await cluster.connected();
  await cluster.logged(master, /all members support feature level/);
  const { directory, nodes, secured } = cluster;
  const linesOf = (node: ProcessNode): readonly string[] => cluster.log(node).split('\n').slice(0, -1);
  // This reload changes nothing. It only makes sure that the lines about the start are in the log, because they precede
  // the lines of the reload.
  for (const node of nodes) await cluster.reload(node);
  const before = nodes.map((node) => linesOf(node).length);

  const next = await Authority.create('next');
  next.omitsSubjects = true;
  const both = `${secured!.ca}\n${next.cert}`;
  for (const { id } of nodes) await writeFile(join(directory, `${id}.ca`), both);
  for (const node of nodes) await cluster.logged(node, /renewed certificates/);
  for (const { id } of nodes) await mountSecret(directory, id, 'second', next, both);
  for (const node of nodes) await cluster.logged(node, /(?:renewed certificates[^]*){3}/);
  for (const { id } of nodes) await mountSecret(directory, id, 'third', next, next.cert);
  for (const [i, node] of nodes.entries()) {
    await cluster.logged(node, /(?:renewed certificates[^]*){5}/);
    const { serialNumber } = new X509Certificate(await readFile(join(directory, `${node.id}.crt`)));
    for (const port of [node.stompPort, node.wsPort, node.adminPort]) {
      const socket = connect({ host: '127.0.0.1', port, ca: next.cert });
      await once(socket, 'secureConnect');
      t.equal(socket.getPeerX509Certificate()?.serialNumber, serialNumber);
      socket.destroy();
    }
    const since = linesOf(node).slice(before[i]);
    t.same(
      since.filter((line) => !/"alarm"|"msg":"audit"|renewed certificates/.test(line)),
      [],
      'nothing else happens',
    );
  }

  const other = nodes.find((node) => node !== master)!;
  next.certifiesOnlyServers = true;
  for (const node of nodes.filter((one) => one !== other)) {
    await mountSecret(directory, node.id, 'fourth', next, next.cert);
    cluster.signal(node, 'SIGHUP');
    await cluster.logged(node, /lacks the extended key usage clientAuth.*was not reloaded/);
  }
  await cluster.kill(other);
  const { length } = cluster.log(other);
  cluster.revive(other);
  await cluster.logged(other, new RegExp(`^[^]{${length}}[^]*"role":"slave"`));
  t.notMatch(cluster.log(other), 'authority', 'a node that trusts only the new authority joins the others');
});

t.test('members report a certificate from another authority while their connections are still open', async (t) => {
  const cluster = await ProcessCluster.start({ secured: 'nodes' });
  t.teardown(async () => cluster.stop(!t.passing()));
  t.comment(`logs in ${cluster.directory} if this fails`);
  const master = await cluster.connected();
  const [renewed, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  const next = await Authority.create('next');
  await mountSecret(cluster.directory, renewed.id, 'second', next, next.cert);
  const read = async <Answer>(path: string): Promise<Answer> => (await cluster.ask(other, path)).json() as Answer;
  const alarm = await until('the alarm of the other slave', async () => {
    const alarms = await read<readonly Alarm[]>('/api/v1/alarms');
    const isDistrust = ({ node, about, reason }: Alarm): boolean =>
      node === other.id && about === renewed.id && /does not trust/.test(reason);
    return alarms.find(isDistrust) ?? null;
  });
  t.match(alarm, { code: 'members-disconnected', remedy: /cluster\.tls\.ca/ });
  await until('the list of members to show it', async () => {
    const { members } = await read<MembersAnswer>('/api/v1/members');
    return members.some(({ id, obstacle }) => id === other.id && obstacle?.includes(`node ${renewed.id}`) === true);
  });

  for (const { id } of cluster.nodes)
    await writeFile(join(cluster.directory, `${id}.ca`), `${cluster.secured!.ca}\n${next.cert}`);
  await until('the end of the alarms', async () => {
    const alarms = await read<readonly Alarm[]>('/api/v1/alarms');
    return alarms.every(({ code }) => code !== 'members-disconnected');
  });
});
