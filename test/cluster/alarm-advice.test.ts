import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import type { Alarm } from '@lockstep/node';
import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { program } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

t.test('the command in the alarm of a durable subscription ends it, and changes nothing else', async (t) => {
  const cluster = await ProcessCluster.start({ nodes: 1 });
  t.teardown(() => cluster.stop(!t.passing()));
  const node = await cluster.settled();
  const env = { ...process.env, LOCKSTEP_ADMIN_URL: `127.0.0.1:${node.adminPort}` };
  const type = async (command: string): Promise<string> => {
    const script = `lockstep() { env -u NODE_OPTIONS "$0" '${program}' "$@"; }; ${command}`;
    return (await promisify(execFile)('sh', ['-c', script, process.execPath], { env })).stdout;
  };
  const findAlarm = async (): Promise<Alarm | undefined> => {
    const alarms = (await (await cluster.ask(node, '/api/v1/alarms')).json()) as readonly Alarm[];
    return alarms.find(({ about }) => about === '/dsub/tablet.prices');
  };
  await type("lockstep policies set '/topic/>' retain=5 retainFor=90m maxDeliveries=2 alarmAfter=1s");
  const client = await RawClient.open(node.stompPort);
  t.teardown(() => client.drop());
  const topic = "destination:/topic/ann's $HOME";
  client.say('CONNECT\naccept-version:1.2\nclient-id:tablet\n\n\0');
  client.say(`SUBSCRIBE\nid:0\n${topic}\nactivemq.subscriptionName:prices\n\n\0UNSUBSCRIBE\nid:0\nreceipt:left\n\n\0`);
  await client.receipt('left');
  client.say(`SEND\n${topic}\n\nx\0`);

  const { remedy } = await until('the alarm', async () => (await findAlarm()) ?? null);
  const [explain, change] = [...remedy.matchAll(/`(lockstep [^`]*)`/g)].map(([, command]) => command!);
  t.match(await type(explain!), 'has no consumer');
  const effect = await type(change!);
  t.same(effect.match(/^ {4}\w+: .*/gm), ['    alarmAfter: 1s → 1h'], effect);
  await t.resolves(until('the end of the alarm', async () => (await findAlarm()) === undefined));
});
