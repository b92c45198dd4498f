/** The requests of monitoring tools get the same values from Lockstep and from a real ActiveMQ with the same messages. */
import { join } from 'node:path';

import t from 'tap';

import { startActiveMq } from '../compatibility/servers/activemq.ts';
import { freePorts } from '../harness/free-ports.ts';
import { until } from '../harness/until.ts';
import { Java, libraryFolder } from './java.ts';
import { JmsClient, nextMessage } from './jms-client.ts';
import { openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';

interface Answer {
  readonly status: number;
  readonly request?: unknown;
  readonly value?: unknown;
  readonly error_type?: string;
  readonly timestamp?: number;
}

type Beans = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

t.setTimeout(0);
const [openWirePort, jolokiaPort] = (await freePorts(2)) as [number, number];
const agent = `${join(libraryFolder('jolokia-agent'), 'jolokia-jvm.jar')}=host=127.0.0.1,port=${jolokiaPort},discoveryEnabled=false`;
t.teardown((await startActiveMq({ openWirePort, agent })).stop);
const cluster = await startJmsCluster({ nodes: 3, flags: ['--broker', 'peer'] });
t.teardown(async () => cluster.stop());
const master = await cluster.settled();
const slave = cluster.nodes.find((node) => node !== master)!;
const java = new Java('5.19', { libraries: [join(libraryFolder('jolokia-client'), '*')] });
t.teardown(async () => java.kill());

const urlOf = ({ adminPort }: ProcessNode): string => `http://127.0.0.1:${adminPort}/api/jolokia`;
const urls = [`http://127.0.0.1:${jolokiaPort}/jolokia`, urlOf(slave)] as const;
const broker = 'org.apache.activemq:type=Broker,brokerName=peer';
const queue = (name: string): string => `${broker},destinationType=Queue,destinationName=${name}`;
const counts = ['Enqueue', 'Dequeue', 'Dispatch', 'Expired', 'InFlight', 'Consumer'].map((name) => `${name}Count`);

for (const uri of [`tcp://127.0.0.1:${openWirePort}`, openWireUriOf(slave)]) {
  const client = await JmsClient.connect(java, uri, { clientId: 'shop', options: { watchTopicAdvisories: false } });
  const session = await client.session('individual');
  for (const name of ['orders', 'orders', 'orders', 'drained', 'a:b', 'eu/orders']) await session.send(name, 'text');
  await session.send('orders', 'text');
  await (await nextMessage(await session.consumer('orders'))).acknowledge();
  const consumer = await session.consumer('drained');
  await (await nextMessage(consumer)).acknowledge();
  await consumer.close();
  await session.send('reminders', 'due');
  await session.send('reminders', 'later', { properties: { AMQ_SCHEDULED_DELAY: 3_600_000 } });
  await session.consumer('topic://news');
  await (await session.durable('topic://news', 'archive')).close();
  await session.send('topic://news', 'text');
}

async function get(url: string, path: string): Promise<Answer> {
  return (await fetch(`${url}/${path}`)).json() as Promise<Answer>;
}

/** A body of bytes gets no content type, like that of Metricbeat. */
async function post(url: string, path: string, requests: readonly object[]): Promise<readonly Answer[]> {
  const response = await fetch(`${url}/${path}`, { method: 'POST', body: Buffer.from(JSON.stringify(requests)) });
  return response.json() as Promise<readonly Answer[]>;
}

function withoutTexts({ status, request, value, error_type: error, timestamp }: Answer): object {
  return { status, request, value, error, hasTime: Number.isInteger(timestamp) };
}

/** Resolves with what ActiveMQ and Lockstep give. */
async function askBoth<T>(ask: (url: string) => Promise<T>): Promise<readonly [activeMq: T, lockstep: T]> {
  return Promise.all([ask(urls[0]), ask(urls[1])]);
}

await askBoth(async (url) =>
  until('the acknowledgements', async () => {
    const [orders, drained] = await post(
      url,
      '',
      ['orders', 'drained'].map((name) => ({ type: 'read', mbean: queue(name) })),
    );
    const { DequeueCount: left, InFlightCount: held } = orders!.value as Beans[string];
    return left === 1 && held === 3 && (drained!.value as Beans[string])['QueueSize'] === 0;
  }),
);

t.test("KEDA's request, and other single reads", async (t) => {
  const names = ['orders', 'drained', 'reminders', 'a_b', 'eu!/orders', 'unused', 'un_used'];
  const paths = [
    ...names.map((name) => `${queue(name)}/QueueSize`),
    `${queue('orders')}/${counts.join(',')}`,
    `${queue('a_b')}/Name`,
    `${queue('orders')}/Colour`,
    `${queue('ord*')}/QueueSize`,
    `${queue('none*')}/QueueSize`,
    `${queue('ord*')}/Colour`,
    `${broker}/BrokerName,TotalConsumerCount,Slave`,
    `${broker.replace('peer', 'other')}/BrokerName`,
    'org.apache.activemq/QueueSize',
  ];
  for (const path of paths) {
    const [expected, actual] = await askBoth(async (url) => withoutTexts(await get(url, `read/${path}`)));
    t.strictSame(actual, expected, path);
  }
});

t.test("Metricbeat's and Telegraf's bulks", async (t) => {
  const destinations = 'org.apache.activemq:brokerName=*,destinationName=*,destinationType=Queue,type=Broker';
  const attribute = ['Name', 'QueueSize', ...counts.filter((name) => name !== 'EnqueueCount'), 'MemoryPercentUsage'];
  const requests = [
    { type: 'read', mbean: destinations, attribute },
    {
      type: 'read',
      mbean: destinations.replace('Name=*,destinationType=Queue', 'Name=n*,destinationType=Topic'),
      attribute: ['ConsumerCount', 'QueueSize'],
    },
    {
      type: 'read',
      mbean: 'org.apache.activemq:brokerName=*,type=Broker',
      attribute: ['BrokerName', 'TotalConsumerCount', 'TempPercentUsage'],
    },
    { type: 'READ', mbean: queue('orders'), attribute: ['EnqueueCount'], config: { canonicalNaming: true } },
    { type: 'read', mbean: queue('orders'), attribute: 'QueueSize,EnqueueCount' },
    { type: 'read', mbean: destinations, attribute: 'Name,QueueSize' },
    { type: 'read', mbean: 'java.lang:type=Unknown', attribute: 'Uptime' },
  ];
  for (const path of ['?ignoreErrors=true&canonicalNaming=false', 'read']) {
    const [expected, actual] = await askBoth(async (url) => (await post(url, path, requests)).map(withoutTexts));
    t.strictSame(actual, expected, path);
  }
});

t.test('a star in the path of a GET stands for all attributes', async (t) => {
  const [expected, actual] = await askBoth(async (url) => {
    const all = (await get(url, `read/${queue('orders')}/*`)).value as Beans[string];
    return [all['Name'], all['QueueSize']];
  });
  t.strictSame(actual, expected);
  t.equal(actual[0], 'orders');
});

t.test('the checks for Nagios follow the names in the answers', async (t) => {
  const [expected, actual] = await askBoth(async (url) => {
    const read = async (name: string): Promise<Beans[string]> =>
      (await get(url, `read/${encodeURIComponent(name.replaceAll('/', '!/'))}`)).value as Beans[string];
    const follow = async (list: unknown, keys: readonly string[]): Promise<readonly string[]> => {
      const beans = await Promise.all(
        (list as { objectName: string }[]).map(async ({ objectName }) => read(objectName)),
      );
      return beans.map((bean) => keys.map((key) => bean[key]).join(' ')).toSorted();
    };
    const all = await read(broker);
    const topic = await read(`${broker},destinationType=Topic,destinationName=news`);
    return {
      queues: await follow(all['Queues'], ['Name', 'QueueSize']),
      subscribers: await follow(topic['Subscriptions'], ['ClientId', 'DestinationName', 'Active']),
      absent: await follow(all['InactiveDurableTopicSubscribers'], ['SubscriptionName', 'PendingQueueSize']),
      types: ['Uptime', 'BrokerVersion', 'TotalConnectionsCount', 'StorePercentUsage'].map((key) => typeof all[key]),
    };
  });
  t.strictSame(actual, expected);
  t.equal(actual.queues.length, 5);
  // A busy machine raises alarms.
  t.match(await get(urls[1], `read/${broker},service=Health`), { value: { CurrentStatus: /^Good$|^Getting Worried/ } });
});

t.test("Jolokia's own client", async (t) => {
  type Response = { asJSONObject(): Promise<{ toJSONString(): Promise<string> }> };
  type Client = { execute(request: object, method: object): Promise<Response> };
  const construct = async <T extends object>(name: string, ...args: readonly unknown[]): Promise<T> =>
    java.classNamed<{ 'new'(...args: readonly unknown[]): Promise<T> }>(`org.jolokia.client.${name}`).new(...args);
  const methods = java.classNamed<{ valueOf(name: string): Promise<object> }>('org.jolokia.client.request.HttpMethod');
  const uris = java.classNamed<{ create(text: string): Promise<object> }>('java.net.URI');
  const text = await java
    .classNamed<{ compile(text: string): Promise<{ split(text: string): Promise<object> }> }>('java.util.regex.Pattern')
    .compile(',');
  const requests = [
    await construct('request.JolokiaReadRequest', queue('eu/orders'), await text.split('QueueSize')),
    await construct('request.JolokiaReadRequest', queue('*'), await text.split('Name,DequeueCount')),
    await construct('request.JolokiaSearchRequest', 'org.apache.activemq:destinationType=Queue,destinationName=a*,*'),
  ];
  const [expected, actual] = await askBoth(async (url) => {
    const client = await construct<Client>('JolokiaClient', await uris.create(`${url}/`));
    const execute = async (request: object, method: string): Promise<Answer> => {
      const response = await client.execute(request, await methods.valueOf(method));
      return JSON.parse(await (await response.asJSONObject()).toJSONString()) as Answer;
    };
    const answers: unknown[] = [];
    for (const method of ['GET', 'POST']) {
      for (const request of requests) answers.push(withoutTexts(await execute(request, method)));
      const { value } = await execute(await construct('request.JolokiaVersionRequest'), method);
      answers.push((value as { protocol: string }).protocol);
    }
    return answers;
  });
  t.strictSame(actual, expected);
});

t.test('a drained queue gives 0 at every node, also after a fail-over and a restart', async (t) => {
  const sizesAt = async (node: ProcessNode): Promise<unknown> => {
    const local = queue('drained').replace('peer', 'localhost');
    const [single, pattern] = await post(
      urlOf(node),
      '',
      [local, queue('dr*')].map((mbean) => ({ type: 'read', mbean, attribute: 'QueueSize' })),
    );
    return [single!.value, Object.values(pattern!.value as Beans)];
  };
  const drained = [0, [{ QueueSize: 0 }]];
  for (const node of cluster.nodes) t.strictSame(await sizesAt(node), drained, node.id);
  await cluster.kill(master);
  t.strictSame(await sizesAt(slave), drained, 'while there is no master');
  await cluster.master(master);
  cluster.revive(master);
  await cluster.settled();
  for (const node of cluster.nodes) t.strictSame(await sizesAt(node), drained, node.id);
});
