import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { generate } from 'selfsigned';
import t from 'tap';

import { AlarmWatch } from '../harness/alarm-watch.ts';
import { freePorts } from '../harness/free-ports.ts';
import { ProgramRun } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const dayMs = 86_400_000;
const directory = await mkdtemp(join(tmpdir(), 'lockstep-alarms-'));
const [far] = await freePorts(1);

async function writeCertificate(endsInDays: number): Promise<void> {
  const notAfterDate = new Date(Date.now() + endsInDays * dayMs);
  const notBeforeDate = new Date(Date.now() - 300 * dayMs);
  const host = await generate([{ name: 'commonName', value: 'host' }], { notBeforeDate, notAfterDate });
  await writeFile(join(directory, 'host.crt'), host.cert);
  await writeFile(join(directory, 'host.key'), host.private);
}

await writeCertificate(50);
await writeFile(
  join(directory, 'lockstep.yaml'),
  `
data: data
admin: 127.0.0.1:0
tls: { cert: host.crt, key: host.key }
listeners: [{ stomp: 127.0.0.1:0 }, { stomps: 127.0.0.1:0 }]
links: [{ name: lyon, uri: 'tcp://127.0.0.1:${far}' }]
journal: { segmentBytes: 1MiB, softLimitBytes: 6MiB }
limits: { indexBytes: 1MiB }
`,
);

interface Ready {
  readonly admin: string;
  readonly stomp: string;
}

async function start(args: readonly string[]): Promise<{ readonly run: ProgramRun; readonly ready: Ready }> {
  const run = new ProgramRun(['start', ...args]);
  t.teardown(async () => {
    run.child.kill('SIGKILL');
    await run.ended;
  });
  const ready = JSON.parse(await run.line(/"msg":"ready"/)) as Ready;
  await run.line(/"role":"master"/);
  return { run, ready };
}

t.teardown(() => rm(directory, { recursive: true, force: true }));
const { run: node, ready } = await start(['--config', join(directory, 'lockstep.yaml')]);
const portOf = (address: string): number => Number(address.split(':')[1]);
const places = { stompPort: portOf(ready.stomp), adminPort: portOf(ready.admin), log: () => node.lines.join('\n') };
const alarms = await AlarmWatch.at(places);
const client = await RawClient.connected(places.stompPort);
t.teardown(() => {
  alarms.close();
  client.drop();
});

async function callAdminApi(method: string, path: string): Promise<void> {
  const response = await fetch(`http://${ready.admin}/api/v1/${path}`, { method });
  if (!response.ok) throw new Error(await response.text());
}

t.test('an alarm reports that the process was blocked', async (t) => {
  // On a busy machine, the node's start can raise this alarm before the advisories have a subscriber.
  await alarms.absent('event-loop');
  node.child.kill('SIGSTOP');
  // oxlint-disable-next-line no-restricted-properties -- the alarm is about this time
  await t.rejects(fetch(`http://${ready.admin}/healthz`, { signal: AbortSignal.timeout(2500) }));
  node.child.kill('SIGCONT');
  t.match(await alarms.raised('event-loop'), { reason: /^this process was blocked for \d/ });
});

t.test('an alarm reports a link that is down, until the remote broker answers', async (t) => {
  t.match(await alarms.raised('link-down'), { about: 'lyon', reason: /^link lyon is down/ });
  const data = join(directory, 'far');
  await start(['--broker', 'lyon', '--data', data, '--stomp', `127.0.0.1:${far}`]);
  await alarms.resolved('link-down');
});

t.test('an alarm reports a certificate that expires soon, until it is replaced', async (t) => {
  await writeCertificate(5.5);
  node.child.kill('SIGHUP');
  t.match(await alarms.raised('certificate-ends'), { about: 'tls', reason: /expires on \d{4}-\d\d-\d\d, in 5 days$/ });
  await writeCertificate(50);
  node.child.kill('SIGHUP');
  await alarms.resolved('certificate-ends');
});

t.test('an alarm reports that the journal has reached its soft limit, until messages are removed', async (t) => {
  const told = { raised: /"level":"warn".*: producers are throttled/, resolved: /disk space is available again/ };
  for (let i = 0; i < 8; i++) await client.pour(`SEND\ndestination:/queue/large\n\n${'x'.repeat(1_000_000)}\0`);
  t.match(await alarms.raised('disk-filling', told), { about: null, reason: /^SENDs are slowed: / });
  await callAdminApi('DELETE', 'queues/large/messages');
  await alarms.resolved('disk-filling', told);
});

t.test('an alarm reports a full index of waiting messages, until they are consumed', async (t) => {
  // Queues use most of the index, and the messages of one of them the rest.
  const refused = await RawClient.connected(places.stompPort);
  for (let i = 0; i < 660; i++) refused.say(`SEND\ndestination:/queue/index.${i}\n\nx\0`);
  refused.say('SEND\ndestination:/queue/index.0\n\nx\0'.repeat(500));
  t.match(await alarms.raised('index-full'), { severity: 'critical', reason: /limits\.indexBytes/ });
  t.match((await refused.frame('ERROR')).headers['message'], /limits\.indexBytes/);
  refused.drop();
  client.say('SUBSCRIBE\nid:index\ndestination:/queue/index.>\n\n\0');
  await alarms.resolved('index-full');
});

t.test('alarms report growing queues without consumers, and dead letters', async (t) => {
  client.say('SUBSCRIBE\nid:1\ndestination:/queue/bad\nack:client-individual\n\n\0');
  for (let i = 0; i < 1000; i++) client.say('SEND\ndestination:/queue/lonely\n\nx\0');
  let sent = 0;
  let refused = 0;
  const sendMore = (): void => {
    client.say(`SEND\ndestination:/queue/lonely\n\nx\0SEND\ndestination:/queue/bad\n\n${sent++}\0`);
    const given = client.frames.filter(({ headers }) => headers['destination'] === '/queue/bad');
    for (const frame of given.slice(refused)) client.say(`NACK\nid:${frame.headers['ack']}\naction:dead-letter\n\n\0`);
    refused = given.length;
  };
  const isLogged = (code: string): boolean => places.log().includes(`"alarm":"${code}"`);
  await until('both alarms in the log', () => {
    sendMore();
    return isLogged('no-consumer') && isLogged('dead-letters');
  });
  t.match(await alarms.raised('no-consumer'), { about: '/queue/lonely', reason: /has no consumer/ });
  t.match(await alarms.raised('dead-letters'), { about: '/queue/ActiveMQ.DLQ' });
  client.say('SUBSCRIBE\nid:2\ndestination:/queue/lonely\nreceipt:settled\n\n\0');
  // All earlier NACKs have taken effect, so no dead letter arrives after the purge.
  await client.receipt('settled');
  await callAdminApi('DELETE', 'queues/ActiveMQ.DLQ/messages');
  await alarms.resolved('no-consumer');
  await alarms.resolved('dead-letters');
});

t.test('each alarm is logged once when it begins and once when it ends', async (t) => {
  // A busy machine may have raised this alarm again.
  await alarms.resolved('event-loop');
  for (const code of ['index-full', 'no-consumer', 'dead-letters', 'link-down', 'certificate-ends']) {
    const told = node.lines.filter((line) => line.includes(`"alarm":"${code}"`));
    t.same([told.length, told.filter((line) => line.includes('"msg":"resolved: ')).length], [2, 1], code);
  }
});
