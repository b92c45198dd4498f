/** Follows the guides for Kubernetes in a real cluster, under load. Each part begins with the broker that the last one has left. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { NodeStatus } from '@lockstep/node';
import { supportedLevels } from '@lockstep/raft-log';
import t from 'tap';
import type { Test } from 'tap';

import { Engine } from '../containers/engine.ts';
import { Load } from '../containers/load.ts';
import { packChart, packReleasedChart, releasedImage } from '../deploy/helm.ts';
import { printed, printedBlock } from '../harness/manual.ts';
import { newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { packReleased } from '../package/run-command.ts';
import { heldCluster } from '../upgrade/killed-clusters.ts';
import { JmsLoad } from './jms-load.ts';
import { buildJmsImage, jmsImage, startJmsPod } from './jms-pod.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const oldImage = `registry.example/owner/name:${newestRelease}`;
/** The release before the newest one. It founds a broker below the floor. */
const founder = heldCluster.heldSince!;
const founderImage = `registry.example/owner/name:${founder}`;
const guideImage = 'registry.example/lockstep:1';

const engine = new Engine(t);
const run = (script: string): Promise<string> => engine.run(script);
/** Writes the name of the release in place of `lockstep`, as the guide asks. */
const forShop = (script: string): string =>
  script.replaceAll(/lockstep(?=-\d|-nodes|-tls\b(?!\/))|(?<=[=/:]|secret )lockstep\b(?!-)/g, 'shop');
const lockstepIn = (pod: string, user = 'ann'): string =>
  `kubectl exec ${pod} -- env LOCKSTEP_LOGIN=${user} LOCKSTEP_PASSCODE=PASSWORD lockstep`;
const tlsFlags = printed('operate/kubernetes', '--admin --ca');
const createAuthority = printedBlock('start/production-cluster', 'openssl req');
const certify = printedBlock('operate/kubernetes', 'certificate lockstep').replaceAll('lockstep', 'shop');
const grow = printedBlock('operate/kubernetes', 'replicas=5');
const shrink = printedBlock('operate/kubernetes', 'replicas=3');

t.before(async () => {
  await engine.startDocker();
  await engine.buildImage(oldImage, await packReleased(newestRelease));
  await engine.buildImage(founderImage, await packReleased(founder));
  await engine.run(`docker tag lockstep ${releasedImage}; docker tag lockstep ${guideImage}`);
  await buildJmsImage(engine);
  await engine.startKubernetes([founderImage, oldImage, releasedImage, guideImage, jmsImage]);
  // Five pods with the default request would not fit on two cores.
  const values = `${printedBlock('start/containers', '# shop.yaml')}resources: { requests: { cpu: 100m } }\n`;
  writeFileSync(join(engine.folder, 'shop.yaml'), values);
  await run(`${createAuthority}${certify}`);
  await run(`
    until kubectl get serviceaccount default; do sleep 1; done
    kubectl run client --image ${guideImage} --command -- sleep 86400
    kubectl wait pod client --for condition=Ready --timeout 5m
    kubectl exec --stdin client -- tee /tmp/ca.crt < certs/ca.crt`);
});

/** The client tries both protocols, so that it outlasts the switch to TLS. */
function startLoad(queue: string, uri = 'failover:(tcp://shop:61613,ssl://shop:61613)'): Load {
  return new Load(engine, 'kubectl exec --stdin client -- env NODE_EXTRA_CA_CERTS=/tmp/ca.crt node', uri, queue);
}

async function underLoad(t: Test, work: (load: Load) => Promise<void>, uri?: string): Promise<void> {
  const load = startLoad('load', uri);
  await load.progress();
  await work(load);
  await load.progress();
  await load.stop();
  t.strictSame(await load.drain(), load.confirmed, `the queue has each of ${load.confirmed.length} messages once`);
}

interface Member {
  readonly id: string;
  readonly alive: boolean;
  readonly version?: string;
  readonly role: string;
}

/** Waits until all members can vote, and returns them. */
function healthyMembers(): Promise<readonly Member[]> {
  return until('healthy members', async () => {
    const { members } = JSON.parse(await run(`${lockstepIn('shop-0')} members --json`)) as {
      readonly members: readonly Member[];
    };
    return members.every(({ alive, role }) => alive && role !== 'learner') && members;
  });
}

async function memberIds(): Promise<string> {
  return (await healthyMembers()).map(({ id }) => id).join(' ');
}

/** Sends SIGKILL to a node, and waits until the kubelet has started it again. Process 1 ignores the signal from its own container. */
async function kill(pod: string): Promise<void> {
  const script = `kill -9 $(grep -lzx LOCKSTEP_NODE=${pod} /proc/[0-9]*/environ | cut -d/ -f3)`;
  await run(`
    kubectl run killer --image ${guideImage} --restart Never --overrides '{"spec":{"hostPID":true}}' --command -- sh -c '${script}'
    kubectl wait pod ${pod} --for 'jsonpath={.status.containerStatuses[0].restartCount}=1' --timeout 5m
    kubectl delete pod killer`);
}

/** A node that waits for a stale name logs that it has no master. On a busy machine, it can do so in spite of a detour. */
async function checkStart(t: Test, pod: string): Promise<void> {
  const log = await run(`kubectl logs ${pod}`);
  const ip = await run(`kubectl get pod ${pod} --output 'jsonpath={.status.podIP}'`);
  const others = await run('kubectl logs --selector app.kubernetes.io/name=shop --tail=-1');
  const hasDetour = others.includes(`has connected to it at ${ip}:`) || log.includes('has connected to it at');
  t.ok(hasDetour || !log.includes('no-majority'), `${pod} has not waited for a name`);
  t.notMatch(log, 'members add');
  const timeOf = (text: string): number =>
    Date.parse(/"time":"(.+?)"/.exec(log.split('\n').find((line) => line.includes(text))!)![1]!);
  t.comment(`${pod} had a master ${timeOf('"msg":"role"') - timeOf('"msg":"starting"')} ms after its start`);
}

function untilLevel(level: number): Promise<unknown> {
  return until(`feature level ${level}`, async () => {
    const { featureLevel } = JSON.parse(await run(`${lockstepIn('shop-0')} status --json`)) as NodeStatus;
    return featureLevel?.inUse === level;
  });
}

t.test(`a release of ${newestRelease} is freed from its hold, upgraded, rolled back, and upgraded again`, async (t) => {
  const [earlier, today] = [await packReleasedChart(engine.folder, newestRelease), packChart(engine.folder)];
  const install = printedBlock('start/containers', 'helm install shop');
  await run(install.replace('deploy/helm/lockstep', `${await packReleasedChart(engine.folder, founder)} --set image=`));
  await run(`helm upgrade shop ${earlier} --reuse-values --set holdFeatureLevel=true --wait --timeout 10m`);
  await untilLevel(supportedLevels.min - 1);
  const versions = async (): Promise<unknown> => new Set((await healthyMembers()).map(({ version }) => version));
  await underLoad(t, async (load) => {
    await run(`helm upgrade shop ${today} --reuse-values`);
    await run("until kubectl logs shop-2 | grep 'this node holds feature level'; do sleep 1; done");
    await load.progress();
    await run(printedBlock('operate/kubernetes', 'helm rollback shop').replace('OLD_CHART', earlier));
    await untilLevel(supportedLevels.min);

    await run(`helm upgrade shop ${today} --reuse-values --set holdFeatureLevel=true --wait --timeout 10m`);
    t.strictSame(await versions(), new Set([releasedImage.split(':')[1]]));
    await run('helm rollback shop --wait --timeout 10m');
    t.strictSame(await versions(), new Set([newestRelease]));
    await run(`helm upgrade shop ${today} --reuse-values --wait --timeout 10m`);
  });
  await run(
    'helm uninstall shop --wait; kubectl delete pvc --selector app.kubernetes.io/name=shop; kubectl delete secret shop',
  );
});

t.test('pods are replaced without waiting for their names', async (t) => {
  await run(printedBlock('start/containers', 'helm install shop').replace(':ops', ":ops' bob:PASSWORD'"));
  await underLoad(t, async (load) => {
    await run('kubectl rollout restart statefulset/shop; kubectl rollout status statefulset/shop');
    for (const pod of ['shop-0', 'shop-1', 'shop-2']) await checkStart(t, pod);

    await kill('shop-0');
    await load.progress();
    await run('kubectl wait pod shop-0 --for condition=Ready --timeout 5m');

    // A node without a volume knows the others only by their names.
    await until(
      'the names of all pods',
      async () =>
        !(await run('for i in 0 1 2; do kubectl exec shop-$i -- ls /var/lib/lockstep; done')).includes('detours.json'),
    );
    await run(forShop(printedBlock('operate/kubernetes', 'kubectl delete pvc data-lockstep-1')));
    await checkStart(t, 'shop-1');
    t.match(await run('kubectl logs shop-1'), 'empty disk');
    await healthyMembers();
  });
});

t.test('the broker grows and shrinks, also with old volumes and with a rollback', async (t) => {
  const [three, five] = ['shop-0 shop-1 shop-2', 'shop-0 shop-1 shop-2 shop-3 shop-4'];
  await underLoad(t, async () => {
    await run(grow);
    t.equal(await memberIds(), five);

    const [remove, lower] = shrink.split('\n') as [string, string];
    await run(`${remove}\nhelm rollback shop 1 --wait`);
    t.equal(await memberIds(), three);
    await run(grow.replace(/^helm upgrade .*/m, 'helm rollback shop 2'));
    t.equal(await memberIds(), five, 'the volumes of the removed members are no obstacle');

    await run(lower);
    const risk = 'only 3 of 5 voters are left, so one more failure or restart stops the broker';
    await until('the alarm', async () => (await run(`${lockstepIn('shop-0')} alarms || true`)).includes(risk));
    await run(shrink);
    t.equal(await memberIds(), three);
  });
});

t.test('a running broker switches to TLS, and renews its certificate', async (t) => {
  await underLoad(t, async () => {
    await run(printedBlock('operate/kubernetes', 'tls.enabled=true'));
    t.match(await run(`${lockstepIn('shop-0')} status ${tlsFlags}`), 'master');
    await run('helm upgrade shop deploy/helm/lockstep --reuse-values --set advertise.ws=shop.example --wait');

    const [definition] = /^certificate\(\).*?^\}$/ms.exec(createAuthority)!;
    const renew = certify.replace(
      /^kubectl .*/m,
      printed('operate/kubernetes', 'kubectl replace').replaceAll('lockstep', 'shop'),
    );
    await run(`cd certs\n${definition}\n${renew}`);
    const renewed = (await run('openssl x509 -noout -serial -in certs/shop/node.crt')).replace('serial=', '');
    const program =
      "const s = tls.connect(61613, 'shop', () => console.log(s.getPeerCertificate().serialNumber) + s.destroy())";
    const served = `kubectl exec client -- env NODE_EXTRA_CA_CERTS=/tmp/ca.crt node --eval "${program}"`;
    await until('the renewed certificate', async () => (await run(served)) === renewed);
  });
});

t.test('JMS clients with TLS outlast a kill of each pod, and a replacement of all', async (t) => {
  await run('helm upgrade shop deploy/helm/lockstep --reuse-values --set openwire.enabled=true --wait');
  const [uri] = /failover:\(\S+:61616\)/.exec(await run('helm get notes shop'))!;
  const load = await JmsLoad.start(await startJmsPod(engine, join(engine.folder, 'certs/ca.crt')), uri);
  await load.progress();
  for (const pod of ['shop-0', 'shop-1', 'shop-2']) {
    await kill(pod);
    await load.progress();
    await run(`kubectl wait pod ${pod} --for condition=Ready --timeout 5m`);
  }
  await run('kubectl rollout restart statefulset/shop; kubectl rollout status statefulset/shop');
  await load.progress();
  t.strictSame(await load.drain(), load.confirmed, `each of ${load.confirmed.length} messages is moved once`);
  await run('kubectl delete pod jms --now');
});

t.test('a backup undoes a purge, and is restored into new volumes', async (t) => {
  const load = startLoad('orders');
  await load.progress();
  const saved = [...load.confirmed];
  await run(`${forShop(printed('operate/kubernetes', 'kubectl lockstep backup >'))} ${tlsFlags}`);
  await load.stop();

  await run(`${lockstepIn('shop-1')} purge orders ${tlsFlags}`);
  const copyAuthority = printed('operate/kubernetes', 'kubectl exec tee');
  const undo = forShop(printedBlock('operate/kubernetes', 'kubectl run restore'));
  await run(undo.replace(/^(kubectl exec .*) http:(\S+)/m, `${copyAuthority}\n$1 https:$2 --ca /tmp/ca.crt`));
  const restored = await load.drain();
  t.strictSame(restored.slice(0, saved.length), saved, 'the purge is undone');

  await run('helm uninstall shop --wait; kubectl delete pvc --selector app.kubernetes.io/name=shop');
  t.match(await run(printedBlock('operate/kubernetes', 'restore=true')), /node shop-0 [^]* is restored/);
  t.strictSame(await load.drain(), restored);
  t.equal(await memberIds(), 'shop-0 shop-1 shop-2');
  const send = `${lockstepIn('shop-2', 'bob')} send tcp://shop:61613 /queue/orders no`;
  await t.rejects(run(send), /no write permission/, 'the settings apply');
  await run('helm uninstall shop --wait');
});

t.test('the plain manifests keep their messages through changes of the users and the secret', async (t) => {
  await run(`sed -i 's#image: lockstep#image: ${guideImage}#' deploy/kubernetes/lockstep.yaml`);
  await run(printedBlock('start/containers', 'kubectl apply'));
  t.match(await run(printed('start/containers', 'kubectl exec status')), 'master');
  const change = async (): Promise<void> => {
    await run(
      `${printedBlock('operate/kubernetes', 'kubectl rollout restart')}kubectl rollout status statefulset/lockstep`,
    );
    await run(
      `${printedBlock('operate/kubernetes', 'kubectl patch secret lockstep --patch "')}kubectl rollout status statefulset/lockstep`,
    );
    t.match(await run(`${lockstepIn('lockstep-2', 'bob')} status`), 'master');
  };
  await underLoad(t, change, 'failover:(tcp://lockstep:61613)');
});
