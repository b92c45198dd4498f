/** Runs the manual's commands for Kubernetes in imitated pods. No cluster is involved. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';
import { parseDocument } from 'yaml';

import { isShortRun } from '@lockstep/testkit';

import { printed, printedBlock } from '../harness/manual.ts';
import { until } from '../harness/until.ts';
import { packChart, releasedImage } from './helm.ts';
import { ImitatedNamespace } from './imitated-namespace.ts';
import { runInShell } from './kubernetes-shell.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const backUp = printed('operate/kubernetes', 'kubectl lockstep backup >');
const createAuthority = printedBlock('start/production-cluster', 'openssl req');
const certify = printedBlock('operate/kubernetes', 'certificate lockstep');

/** Returns the beginning of a command of the program in a pod. */
function inPod(pod: string, user = 'ann'): string {
  return `kubectl exec ${pod} -- env LOCKSTEP_LOGIN=${user} LOCKSTEP_PASSCODE=PASSWORD lockstep`;
}

function undoPurge(hasTls: boolean): string {
  const commands = printedBlock('operate/kubernetes', 'kubectl run restore').replace('lockstep-nodes', 'shop-nodes');
  if (!hasTls) return commands;
  const copyAuthority = printed('operate/kubernetes', 'kubectl exec tee');
  const withTls = commands.replace(/^(kubectl exec .*) http:(\S+)/m, `${copyAuthority}\n$1 https:$2 --ca /tmp/ca.crt`);
  // Imitated pods share /tmp with the machine.
  return withTls.replaceAll('/tmp/', '/opt/');
}

async function followWithHelm(t: Test, hasTls: boolean): Promise<void> {
  const namespace = await ImitatedNamespace.create(t.testdir({}), 'shop', releasedImage);
  t.teardown(() => namespace.hosts.remove());
  const chart = packChart(namespace.hosts.shared);
  const run = (commands: string): Promise<string> =>
    runInShell(namespace, commands.replaceAll('lockstep-0', 'shop-0').replace('deploy/helm/lockstep', chart));
  const values = parseDocument(printedBlock('start/containers', '# shop.yaml'));
  // The released chart names its image.
  values.delete('image');
  values.setIn(['tls', 'enabled'], hasTls);
  values.setIn(['config', 'admin', 'operatorsOnly'], true);
  writeFileSync(join(namespace.hosts.shared, 'shop.yaml'), values.toString());
  if (hasTls) await run(`${createAuthority}${certify.replaceAll('lockstep', 'shop')}`);
  await run(
    printedBlock('start/containers', 'kubectl create secret generic shop').replace(':ops', ":ops' bob:PASSWORD'"),
  );

  const admin = hasTls ? printed('operate/kubernetes', '--admin --ca') : '';
  const service = hasTls ? "'failover:(ssl://shop:61613)' --ca /etc/lockstep-tls/ca.crt" : 'tcp://shop:61613';
  const orders = `${service} /queue/orders`;
  await run(`${inPod('shop-1')} send ${orders} saved`);
  await run(`${backUp} ${admin}`);
  await run(`${inPod('shop-1')} purge orders ${admin}`);
  t.match(await run(undoPurge(hasTls)), /^1 message /m, 'a purge is undone');

  await namespace.loseNodes();
  t.match(await run(printedBlock('operate/kubernetes', 'restore=true')), /node shop-0 [^]* is restored/);
  await namespace.ready();
  await t.rejects(run(`${inPod('shop-2', 'bob')} send ${orders} no`), /no write permission/, 'the settings apply');
  if (!isShortRun) await run(printed('operate/kubernetes', 'helm upgrade restore=false'));
  t.equal(await run(`${inPod('shop-2')} receive ${orders}`), 'saved\n');
  if (isShortRun || !hasTls) return;

  const [definition] = /^certificate\(\).*?^\}$/ms.exec(createAuthority)!;
  const renew = certify.replace(/^kubectl .*/m, printed('operate/kubernetes', 'kubectl replace'));
  await run(`cd certs\n${definition}\n${renew.replaceAll('lockstep', 'shop')}`);
  const serial = 'openssl x509 -noout -serial';
  const renewed = await run(`${serial} -in certs/shop/node.crt`);
  const served = `kubectl exec shop-1 -- sh -c 'openssl s_client -connect shop:61613 | ${serial}'`;
  await until('the renewed certificate', async () => (await run(served)) === renewed);
}

for (const hasTls of isShortRun ? [true] : [true, false])
  t.test(`the released chart is installed, backed up and restored ${hasTls ? 'with' : 'without'} TLS`, (t) =>
    followWithHelm(t, hasTls),
  );

if (!isShortRun)
  t.test('the plain manifests keep their messages through changes of users and secret', async (t) => {
    const namespace = await ImitatedNamespace.create(t.testdir({}), 'lockstep', 'lockstep');
    t.teardown(() => namespace.hosts.remove());
    const run = (commands: string): Promise<string> => runInShell(namespace, commands);
    await run(printedBlock('start/containers', 'kubectl apply'));
    t.match(await run(printed('start/containers', 'kubectl exec status')), 'master');
    await run(`${inPod('lockstep-1')} send tcp://lockstep:61613 /queue/orders kept`);
    await run(printedBlock('operate/kubernetes', 'kubectl rollout restart'));
    await run(printedBlock('operate/kubernetes', 'kubectl delete pod --selector'));
    await namespace.ready();
    t.equal(await run(`${inPod('lockstep-2', 'bob')} receive tcp://lockstep:61613 /queue/orders`), 'kept\n');
  });
