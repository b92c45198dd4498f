/** Runs the packed application of `examples/spring` with a browser, and with TLS to the broker. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { Authority } from '../../harness/certificates.ts';
import { ProcessCluster } from '../../harness/process-cluster.ts';
import { clientLogin } from '../../harness/secured-setup.ts';
import { until } from '../../harness/until.ts';
import { Chromium } from '../chromium.ts';
import { shownBy, startApplication, submit } from './application.ts';

async function startRelay(
  t: Test,
  cluster: ProcessCluster,
  host: string,
  ca: string,
): Promise<{ url: string; log: readonly string[] }> {
  const log: string[] = [];
  const properties = {
    'lockstep.nodes': cluster.nodes.map(({ stompPort }) => `${host}:${stompPort}`).join(),
    'lockstep.login': clientLogin.login,
    'lockstep.passcode': clientLogin.passcode,
    'lockstep.ca': ca,
  };
  const application = await startApplication(cluster.directory, properties, (line) => log.push(line));
  t.teardown(() => {
    application.process.kill('SIGKILL');
    if (!t.passing()) console.error(log.join('\n'));
  });
  return { url: application.url, log };
}

async function startCluster(t: Test): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start({ nodes: 1, secured: true });
  t.teardown(async () => cluster.stop(!t.passing()));
  return cluster;
}

// The suite's runner limits the time of this file.
t.setTimeout(0);

t.test('orders pass from page to page, also when the node is killed', { timeout: 0 }, async (t) => {
  // The nightly run has the fail-over to other nodes, in the contract.
  const cluster = await startCluster(t);
  const { url } = await startRelay(t, cluster, '127.0.0.1', cluster.secured!.caFile);
  const chromium = await Chromium.start();
  t.teardown(async () => chromium.stop());
  const producer = await chromium.open(`${url}/producer.html`);
  const orders = Array.from({ length: 60 }, (_, i) => `order ${i}`);
  const reports = async (count: number): Promise<unknown> =>
    until(`${count} stored orders`, async () => (await shownBy(producer)).length >= count);
  for (const order of orders.slice(0, 30)) await submit(producer, order);
  await reports(1);
  await cluster.kill(cluster.nodes[0]!);
  for (const order of orders.slice(30)) await submit(producer, order);
  cluster.revive(cluster.nodes[0]!);
  await reports(orders.length);
  t.same(
    await shownBy(producer),
    orders.map((order) => `stored ${order}`),
  );
  const consumer = await chromium.open(`${url}/consumer.html`);
  await until('the orders to be processed', async () => (await shownBy(consumer)).length >= orders.length);
  t.same(await shownBy(consumer), orders, 'each order comes once, and in order');
});

if (!isShortRun) {
  t.test('the relay checks the authority and the host name', { timeout: 0 }, async (t) => {
    const cluster = await startCluster(t);
    const foreign = join(cluster.directory, 'foreign.crt');
    writeFileSync(foreign, (await Authority.create('foreign')).cert);
    for (const [host, ca, reason] of [
      ['127.0.0.1', foreign, /PKIX path/],
      ['localhost', cluster.secured!.caFile, /No subject alternative DNS name matching localhost/],
    ] as const) {
      const { log } = await startRelay(t, cluster, host, ca);
      const outcome = /SSLHandshakeException|session connected/;
      t.match(await until('the handshake', () => log.find((line) => outcome.test(line)) ?? null), reason);
    }
  });
}
