import { readFileSync } from 'node:fs';

import t from 'tap';

import { connect } from '@lockstep/client';

import { Network } from '../federation/network.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { clientLogin } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';

const logOf = ({ data }: ProcessNode): string => readFileSync(`${data}.log`, 'utf8');

/** Resolves with the reason and remedy of the node's alarm. */
async function alarm(cluster: ProcessCluster, node: ProcessNode, code: string, about: string | null): Promise<string> {
  return until(`the alarm ${code} of ${node.id}`, async () => {
    const answer = await cluster.ask(node, '/api/v1/alarms').catch(() => null);
    const alarms = (answer?.ok === true ? await answer.json() : []) as readonly Record<string, string | null>[];
    const found = alarms.find((one) => one['node'] === node.id && one['code'] === code && one['about'] === about);
    return found === undefined ? null : `${found['reason']}: ${found['remedy']}`;
  });
}

t.test('members find each other although lookups are slow or fail', async (t) => {
  const cluster = await ProcessCluster.prepare({ secured: true });
  t.teardown(async () => cluster.stop(!t.passing()));
  const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  const secured = cluster.secured!;

  secured.setLookups({ '*': { delayMs: 1200 } });
  for (const node of cluster.nodes) cluster.revive(node);
  await t.resolves(cluster.settled(), 'lookups that take longer than a connection may do not prevent the founding');

  secured.setLookups({ [cluster.hostOf(c.id)]: { delayMs: 600_000 } });
  await cluster.kill(c);
  await cluster.kill(b);
  cluster.revive(b);
  await t.resolves(cluster.settled(), 'the slow name of a dead member does not hold up the others');
  t.match(
    await alarm(cluster, b, 'name-lookup', cluster.hostOf(c.id)),
    /lookup of the host name c\.\S+ has had no answer/,
  );

  secured.setLookups({ '*': { fails: true } });
  await cluster.kill(b);
  cluster.revive(b);
  t.match(await alarm(cluster, a, 'name-lookup', cluster.hostOf(b.id)), /last address \(127\.0\.0\.1\) stays in use/);
  const reason = await alarm(cluster, b, 'no-majority', null);
  t.match(reason, /lookup of the host name a\.\S+ fails with EAI_AGAIN/);
  t.notMatch(reason, /recover/);
  await until('the lookup in the log', () => /lookup of the host name a\.\S+ fails/.test(logOf(b)));

  secured.setLookups({ [cluster.hostOf(b.id)]: { fails: true } });
  await cluster.settled();
  const client = await connect(cluster.uriOf(b), { ...clientLogin, tls: { ca: secured.ca } });
  await t.resolves(client.send('/queue/a', 'x'));
  await client.close();
});

t.test('a link keeps the last address of a name, and names a lookup that gives none', async (t) => {
  const network = await Network.start([
    { name: 'far', secured: true },
    { name: 'near', secured: true, links: ['far'] },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const [near, far] = [network.broker('near'), network.broker('far')];
  near.secured!.setLookups({ '*': { fails: true } });
  await far.kill(far.nodes[0]!);
  await until('the link to be down', async () => (await network.links('near'))[0]?.state !== 'open');
  far.revive(far.nodes[0]!);
  await t.resolves(network.linked('near'));

  await near.kill(near.nodes[0]!);
  near.revive(near.nodes[0]!);
  const { reason } = await until(
    'an error of the link',
    async () => (await network.links('near'))[0]?.lastError ?? null,
  );
  t.match(reason, /the lookup of the host name a\.lockstep\.test fails with EAI_AGAIN/);
});

t.test('a node that cannot look up the name at which it listens says so', async (t) => {
  const cluster = await ProcessCluster.prepare({ secured: true });
  t.teardown(async () => cluster.stop());
  const node = cluster.nodes[0]!;
  cluster.secured!.setLookups({ '*': { fails: true } });
  cluster.revive(node, ['--peer-listen', `${cluster.hostOf(node.id)}:${node.peerPort}`]);
  await until('the node to end', () => node.process === null && logOf(node).includes('lockstep: '));
  t.match(logOf(node), /--peer-listen a\.\S+: the lookup of the host name fails: .*0\.0\.0\.0/);
});
