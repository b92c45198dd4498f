/** A real Prometheus watches real nodes with the labels that the Operator gives the manual's release `shop`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { startPrometheus } from '../harness/prometheus.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { renderChart } from './helm.ts';
import { parseManifests, root } from './manifests.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const firingMsMax = 600_000;

function renderRules(release: string): string {
  const [rule] = parseManifests(renderChart(release, { serviceMonitor: { enabled: true } }, 'alert-rules.yaml'));
  return JSON.stringify((rule as unknown as { readonly spec: object }).spec);
}

const ruleFiles = {
  shipped: { 'shop.yml': readFileSync(join(root, 'deploy/prometheus/lockstep-alerts.yml'), 'utf8') },
  // The release `gone` has no pods.
  chart: { 'shop.yml': renderRules('shop'), 'gone.yml': renderRules('gone') },
};
const directory = t.testdir(ruleFiles);
const cluster = await ProcessCluster.start();
t.teardown(() => cluster.stop(!t.passing()));
const targets = cluster.nodes.map(({ adminPort }) => `127.0.0.1:${adminPort}`);
const servers = await Promise.all(
  Object.entries(ruleFiles).map(async ([name, files]) => {
    const prometheus = await startPrometheus(join(directory, name), {
      global: { scrape_interval: '5s', evaluation_interval: '2s' },
      rule_files: Object.keys(files),
      scrape_configs: [{ job_name: 'shop-nodes', static_configs: [{ targets, labels: { namespace: 'default' } }] }],
    });
    t.teardown(() => prometheus.stop());
    return { prometheus, always: name === 'chart' ? ['LockstepNodesMissing gone-nodes'] : [] };
  }),
);

/**
 * Ignores the alerts whose names end in `Slow` or `Busy`, and the alarm `event-loop`, because a busy machine can raise
 * them.
 */
async function haveAlerts(expected: readonly string[], state?: string): Promise<boolean> {
  for (const { prometheus, always } of servers) {
    const alerts = (await prometheus.alerts())
      .filter((alert) => alert.state === (state ?? alert.state) && alert.labels['code'] !== 'event-loop')
      .map(({ labels }) => `${labels['alertname']} ${labels['instance'] ?? labels['destination'] ?? labels['job']}`)
      .filter((alert) => !/(?:Slow|Busy) /.test(alert));
    if (alerts.sort().join() !== [...expected, ...always].sort().join()) return false;
  }
  return true;
}

async function untilSeries(expression: string, count: number): Promise<void> {
  for (const { prometheus } of servers)
    await until(expression, async () => (await prometheus.count(expression)) === count, firingMsMax);
}

t.test('a healthy broker has no alert', async (t) => {
  await untilSeries('lockstep:up == 1', 3);
  await t.resolves(until('no alerts', () => haveAlerts([])));
});

if (!isShortRun) {
  t.test('the alert for a stuck consumer outlasts a change of master', async (t) => {
    const master = await cluster.settled();
    const client = await RawClient.connected(master.stompPort);
    t.teardown(() => client.drop());
    client.say('SEND\ndestination:/queue/a\n\nx\0SUBSCRIBE\nid:0\ndestination:/queue/a\nack:client\n\n\0');
    const stuck = ['LockstepMessagesStuck /queue/a'];
    await until('the alert', () => haveAlerts(stuck, 'firing'), firingMsMax);
    await cluster.ask(master, '/api/v1/transfer', { method: 'POST', body: {} });
    await untilSeries('lockstep_destination_alarms', 0);
    await untilSeries('lockstep_destination_alarms', 1);
    t.ok(await haveAlerts(stuck, 'firing'), 'it has not begun again');
    client.say(`ACK\nid:${(await client.frame('MESSAGE')).headers['ack']}\n\n\0`);
    await until('its end', () => haveAlerts([]), firingMsMax);
  });
}

t.test('a dead node is one alert', async (t) => {
  const master = await cluster.settled();
  const dead = cluster.nodes.find((node) => node !== master)!;
  await cluster.kill(dead);
  await untilSeries('lockstep_alarms{code="member-down"}', 1);
  const alert = `LockstepNodeDown 127.0.0.1:${dead.adminPort}`;
  await t.resolves(until('its alert', () => haveAlerts([alert], isShortRun ? undefined : 'firing'), firingMsMax));
  await t.resolves(until('no other one', () => haveAlerts([alert])));
});
