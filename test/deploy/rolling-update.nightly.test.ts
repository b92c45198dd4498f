/** Imitates the rolling update of a StatefulSet on processes, with the settings of `deploy/kubernetes`. */
import { execFile } from 'node:child_process';
// oxlint-disable-next-line import/no-nodejs-modules -- the kubelet’s timers are the subject
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

import type { IProbe } from 'kubernetes-models/v1';
import t from 'tap';

import { underModestLoad } from '../cluster/modest-load.ts';
import { ControlClients } from '../harness/control-clients.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { readPodSettings } from './manifests.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const run = promisify(execFile);
const { config, gracePeriodSeconds, liveness, preStop, readiness, statefulSet } = readPodSettings();

async function probe(node: ProcessNode, { httpGet, timeoutSeconds = 1 }: IProbe): Promise<boolean> {
  try {
    const url = `http://127.0.0.1:${node.adminPort}${httpGet?.path ?? ''}`;
    // oxlint-disable-next-line no-restricted-properties -- the kubelet’s timers are the subject
    return (await fetch(url, { signal: AbortSignal.timeout(timeoutSeconds * 1000) })).ok;
  } catch {
    return false;
  }
}

/** Stops the node as the kubelet stops a pod, with `stop` for its SIGTERM. Returns its exit code; null if it had to be killed. */
async function terminate(node: ProcessNode, stop: () => Promise<unknown>): Promise<number | null> {
  const child = node.process!;
  // oxlint-disable-next-line no-restricted-globals -- the kubelet’s timers are the subject
  const kill = setTimeout(() => child.kill('SIGKILL'), gracePeriodSeconds * 1000);
  await run(preStop[0]!, preStop.slice(1));
  await stop();
  clearTimeout(kill);
  return child.exitCode;
}

/** Probes a new node until it is ready. Returns false if the kubelet would have restarted it before. */
async function becomeReady(node: ProcessNode): Promise<boolean> {
  let failures = 0;
  let livenessAt = performance.now();
  while (!(await probe(node, readiness))) {
    if (performance.now() >= livenessAt) {
      livenessAt += (liveness.periodSeconds ?? 10) * 1000;
      failures = (await probe(node, liveness)) ? 0 : failures + 1;
      if (failures >= (liveness.failureThreshold ?? 3)) return false;
    }
    await pause((readiness.periodSeconds ?? 10) * 1000);
  }
  return true;
}

t.test('a rolling update loses no receipted message, and clients of the other nodes notice nothing', async (t) => {
  t.equal(statefulSet.spec?.updateStrategy?.type, 'RollingUpdate');
  await underModestLoad(
    t,
    async ({ cluster, kill }) => {
      // The highest ordinal comes first, and the next pod waits until this one is ready.
      for (const node of cluster.nodes.toReversed()) {
        const [one, other] = cluster.nodes.filter((staying) => staying !== node) as [ProcessNode, ProcessNode];
        const controlClients = await ControlClients.start(one.stompPort, other.stompPort, `/queue/beside-${node.id}`);
        // The control clients send at full speed while the signal arrives.
        const stop = async (): Promise<unknown> => Promise.all([controlClients.progress(500), kill(node, 'SIGTERM')]);
        t.equal(await terminate(node, stop), 0, `${node.id} stopped in its grace period`);
        cluster.revive(node);
        t.ok(await becomeReady(node), `${node.id} was ready before its liveness probe failed`);
        (await RawClient.connected(node.stompPort)).drop();
        await controlClients.progress(100);
        await controlClients.stop();
        t.same(controlClients.problems, []);
      }
    },
    { config, nodes: statefulSet.spec?.replicas ?? 1 },
  );
});
