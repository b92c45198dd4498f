import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const deploy = fileURLToPath(new URL('../../deploy/', import.meta.url));

/** Returns the output of promtool. @throws Error if it reports a problem. */
function promtool(args: readonly string[], input = ''): string {
  return execFileSync('promtool', args, { cwd: join(deploy, 'prometheus'), input, encoding: 'utf8' });
}

async function metricsOf({ adminPort }: ProcessNode): Promise<string> {
  const answer = await fetch(`http://127.0.0.1:${adminPort}/metrics`);
  return answer.text();
}

/** Returns the value of the series, or 0 if there is none. */
function valueOf(metrics: string, series: string): number {
  const line = metrics.split('\n').find((one) => one.startsWith(`${series} `));
  return line === undefined ? 0 : Number(line.slice(series.length));
}

t.test('the alert rules are valid, and pass their unit tests', async (t) => {
  t.match(promtool(['check', 'rules', 'lockstep-alerts.yml']), /SUCCESS: \d+ rules found/);
  t.match(promtool(['test', 'rules', 'lockstep-alerts.test.yml']), 'SUCCESS');
});

t.test("the rules with RabbitMQ's and ActiveMQ's metric names give the master's values", async (t) => {
  t.match(promtool(['test', 'rules', 'old-names.test.yml']), 'SUCCESS');
});

t.test('Prometheus accepts the configuration in deploy/README.md', async (t) => {
  const [, example = ''] = readFileSync(join(deploy, 'README.md'), 'utf8').split(/```(?:yaml)?\n/);
  const rules = readFileSync(join(deploy, 'prometheus/lockstep-alerts.yml'), 'utf8');
  const files = { 'prometheus.yml': example, 'lockstep-alerts.yml': rules, 'ca.crt': '', passcode: 'x' };
  t.match(promtool(['check', 'config', join(t.testdir(files), 'prometheus.yml')]), 'SUCCESS');
});

t.test('Prometheus accepts every query of the dashboard', async (t) => {
  const { panels } = JSON.parse(readFileSync(join(deploy, 'grafana/lockstep.json'), 'utf8')) as {
    readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
  };
  const queries = panels.flatMap(({ targets }) => targets).map(({ expr }) => expr);
  t.notMatch(queries.join('\n'), /\[\d/, 'a fixed window may hold fewer than two samples');
  const rules = queries.map((expr, i) => ({ record: `asked:${i}`, expr: expr.replaceAll('$__rate_interval', '4m') }));
  const file = join(t.testdir(), 'asked.yml');
  await writeFile(file, JSON.stringify({ groups: [{ name: 'asked', rules }] }));
  t.match(promtool(['check', 'rules', file]), `SUCCESS: ${rules.length} rules found`);
});

t.test('nodes measure the times for receipts, end-to-end delivery, replication and fsync', async (t) => {
  const cluster = await ProcessCluster.start();
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.settled();
  const slave = cluster.nodes.find((node) => node !== master)!;
  const client = await RawClient.connected(slave.stompPort);
  t.teardown(() => client.drop());
  client.say('SUBSCRIBE\nid:0\ndestination:/queue/measured\n\n\0');
  for (let i = 0; i < 50; i++) client.say(`SEND\ndestination:/queue/measured\nreceipt:${i}\n\n${i}\0`);
  await until('all messages and receipts', () => client.count('MESSAGE') === 50 && client.count('RECEIPT') === 50);
  const ofSlave = await metricsOf(slave);
  t.equal(valueOf(ofSlave, 'lockstep_receipt_seconds_count'), 50);
  t.equal(valueOf(ofSlave, 'lockstep_end_to_end_seconds_count'), 50);
  t.ok(valueOf(ofSlave, 'lockstep_receipt_seconds_sum') > 0);
  // The receipts need only one of the slaves, and a timer takes the samples of the event loop.
  const ofMaster = await until('the replication times of both slaves, and a delay of the event loop', async () => {
    const metrics = await metricsOf(master);
    if (valueOf(metrics, 'lockstep_event_loop_delay_seconds_count') === 0) return null;
    return metrics.match(/^lockstep_replication_seconds_count\{.*\} [1-9]/gm)?.length === 2 && metrics;
  });
  for (const { id } of cluster.nodes) {
    const count = valueOf(ofMaster, `lockstep_replication_seconds_count{member="${id}"}`);
    t.equal(count > 0, id !== master.id, `${id} has replication times unless it is the master`);
  }
  t.ok(valueOf(ofMaster, 'lockstep_fsync_seconds_count') > 0, 'fsync');
  // Some metrics that prom-client adds break the naming rules.
  const own = ofMaster.split('\n').filter((line) => line.includes('lockstep_'));
  t.equal(promtool(['check', 'metrics'], `${own.join('\n')}\n`), '', 'promtool reports no problem');
});
