/** Follows docs/start/from-activemq-jms.md, from a real ActiveMQ with a backlog to three nodes. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import type { ConnectionView, MessagesPage } from '@lockstep/node';
import { SimRandom } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { startActiveMq } from '../compatibility/index.ts';
import { freePorts } from '../harness/free-ports.ts';
import { Guide } from '../harness/guide.ts';
import { program, ProgramRun } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { Java } from './java.ts';
import type { JavaConsumer, JavaMessage, MessageDescription } from './jms-api.ts';
import { describeMessage, JmsClient, nextMessage, outcomeOfCall } from './jms-client.ts';
import type { JmsSession } from './jms-client.ts';
import { messageKinds, randomMessage, randomProperties } from './oracle/random-messages.ts';

const example = join(import.meta.dirname, 'activemq.xml');
const orders = 'queue://orders.new';
const sales = 'topic://sales.eu';
const parcels = 'topic://VirtualTopic.parcels';
const shippedParcels = 'queue://Consumer.shipping.VirtualTopic.parcels';
const nodeNames = ['a', 'b', 'c'];
/** The ports that each machine of the guide has. */
const printedPorts = [61_616, 61_619, 61_613, 8161];

/** The three machines of the guide, as directories with ports of their own. */
class Machines {
  readonly #directory: string;
  readonly #ports: readonly number[];

  constructor(directory: string, ports: readonly number[]) {
    this.#directory = directory;
    this.#ports = ports;
    cpSync(example, join(directory, 'activemq.xml'));
    mkdirSync(join(directory, 'bin'));
    symlinkSync(program, join(directory, 'bin/lockstep'));
  }

  #addressOf(node: string, printedPort: number): string {
    return `127.0.0.1:${this.#ports[nodeNames.indexOf(node) * printedPorts.length + printedPorts.indexOf(printedPort)]}`;
  }

  /** Replaces the addresses such as `a.example:61616`. */
  localize(text: string): string {
    return text.replace(/(\w)\.example:(\d+)/g, (_, node: string, port: string) => this.#addressOf(node, Number(port)));
  }

  /** Runs commands on the first machine. */
  async run(commands: string): Promise<string> {
    const env = {
      ...process.env,
      PATH: `${join(this.#directory, 'bin')}:${process.env['PATH']}`,
      NODE_OPTIONS: '',
      LOCKSTEP_ADMIN_URL: `http://${this.#addressOf('a', 8161)}`,
    };
    return (await promisify(execFile)('bash', ['-ec', commands], { cwd: this.#directory, env })).stdout;
  }

  /** Copies `shop` to the node's machine, and runs the command there. */
  start(t: Test, node: string, command: string): ProgramRun {
    const shop = join(this.#directory, node, 'shop');
    cpSync(join(this.#directory, 'shop'), shop, { recursive: true });
    const file = join(shop, 'lockstep.yaml');
    const toLocal = (_: string, port: string): string => this.#addressOf(node, Number(port));
    writeFileSync(file, readFileSync(file, 'utf8').replace(/(?:0\.0\.0\.0|127\.0\.0\.1):(\d+)/g, toLocal));
    const words = this.localize(command.replace('--node a', `--node ${node}`)).split(/[\s\\]+/);
    const run = new ProgramRun(words.slice(1, -1).map((word) => word.replace(/^shop(?=\/)/, shop)));
    t.teardown(() => run.child.kill('SIGKILL'));
    return run;
  }

  /** Null: the node does not answer with success. */
  async ask(path: string, node: string = 'a'): Promise<string | null> {
    const passcode = readFileSync(join(this.#directory, 'shop/admin.passcode'), 'utf8').trim();
    const headers = { authorization: `Basic ${btoa(`lockstep-admin:${passcode}`)}` };
    const answer = await fetch(`http://${this.#addressOf(node, 8161)}${path}`, { headers }).catch(() => null);
    return answer?.ok === true ? answer.text() : null;
  }
}

const java = new Java('6');
t.teardown(() => java.kill());
const random = new SimRandom(1);

async function sessionAt(uri: string, user: string): Promise<JmsSession> {
  const wishes = { login: [user, `${user}-secret`], clientId: user } as const;
  return (await JmsClient.connect(java, uri, wishes)).session();
}

/** What must stay the same on a message's way. */
function essenceOf({ kind, body, headers, properties }: MessageDescription): object {
  const { JMSMessageID, JMSCorrelationID, JMSType } = headers;
  // In properties and maps, the Java client writes these characters in another encoding than it reads them.
  const readable = (entries: unknown): unknown =>
    JSON.parse(JSON.stringify(entries), (_, value: unknown) =>
      typeof value === 'string' ? value.replaceAll(/[\0\p{Surrogate}\u{fffd}-\u{10ffff}]+/gu, '?') : value,
    );
  const shown = kind === 'MapMessage' ? readable(body) : body;
  // The broker sets this property.
  const own = { ...properties, JMSXUserID: null };
  return { kind, body: shown, properties: readable(own), JMSMessageID, JMSCorrelationID, JMSType };
}

/** Sends each kind of message to the queue and to both topics, and notes them in `sent`. */
async function produce(uri: string, sent: Record<string, object[]>): Promise<void> {
  const session = await sessionAt(uri, 'web');
  for (const destination of [orders, sales, parcels])
    for (const kind of messageKinds) {
      const message = await randomMessage(random, session.jms, kind);
      await session.send(destination, message, { properties: randomProperties(random) });
      // These two kinds can be read only when their writing has ended.
      if (kind === 'bytes' || kind === 'stream') await message.reset();
      sent[destination]!.push(essenceOf(await describeMessage(java, message)));
    }
  await session.client.close();
}

interface Service {
  /** Where the producer sends its messages. */
  readonly source: string;
  readonly session: JmsSession;
  readonly consumer: JavaConsumer;
}

async function startConsumers(uri: string, sources: readonly string[]): Promise<readonly Service[]> {
  const [billing, shipping] = [await sessionAt(uri, 'billing'), await sessionAt(uri, 'shipping')];
  const start = async (source: string): Promise<Service> => {
    if (source === parcels) return { source, session: shipping, consumer: await shipping.consumer(shippedParcels) };
    const consumer = await (source === sales ? billing.durable(sales, 'books') : billing.consumer(orders));
    return { source, session: billing, consumer };
  };
  const services: Service[] = [];
  for (const source of sources) services.push(await start(source));
  return services;
}

async function closeAll(services: readonly Service[]): Promise<void> {
  for (const { session } of services) await session.client.close();
}

/** Takes one message of each kind from the queue, the durable subscription and the queue of the virtual topic. */
async function consume(uri: string, received: Record<string, object[]>): Promise<void> {
  const services = await startConsumers(uri, [orders, sales, parcels]);
  for (const { source, consumer } of services)
    for (let left = messageKinds.length; left > 0; left--)
      received[source]!.push(essenceOf(await describeMessage(java, await nextMessage(consumer))));
  await closeAll(services);
}

/** Resolves with `JMSXUserID` of a request and of its reply. Each claims another name. The responder may write nowhere. */
async function askForPrice(uri: string): Promise<readonly (string | null)[]> {
  const [web, prices] = [await sessionAt(uri, 'web'), await sessionAt(uri, 'prices')];
  const properties = { JMSXUserID: 'billing' };
  const replyTo = await web.jms.createTemporaryQueue();
  await web.send('prices', 'tea', { properties, replyTo });
  const request = await nextMessage(await prices.consumer('prices'));
  const address = await request.getJMSReplyTo();
  // ActiveMQ announces a temporary queue to other clients a little later.
  await until('the reply', async () => (await outcomeOfCall(prices.send(address, '3', { properties }))) === 'ok');
  const messages: JavaMessage[] = [request, await nextMessage(await web.consumer(replyTo))];
  const senders = await Promise.all(messages.map((message) => message.getStringProperty('JMSXUserID')));
  for (const { client } of [web, prices]) await client.close();
  return senders;
}

t.test('every step of the guide for JMS works, and every message arrives unchanged and in order', async (t) => {
  const [openWirePort, ...ports] = await freePorts(1 + nodeNames.length * printedPorts.length);
  const [elements] = /<plugins>.*<\/plugins>/s.exec(readFileSync(example, 'utf8'))!;
  const own = { elements, login: 'web', passcode: 'web-secret' };
  const activeMq = await startActiveMq({ openWirePort: openWirePort!, own, attributes: 'populateJMSXUserID="true"' });
  t.teardown(() => activeMq.stop());
  const old = `tcp://127.0.0.1:${openWirePort}`;
  const sent = { [orders]: [], [sales]: [], [parcels]: [] };
  const received = { [orders]: [], [sales]: [], [parcels]: [] };
  await closeAll(await startConsumers(old, [sales, parcels]));
  await produce(old, sent);
  t.same(await askForPrice(old), ['web', 'prices']);

  const guide = new Guide('docs/start/from-activemq-jms.md');
  const machines = new Machines(t.testdir(), ports);
  await machines.run(guide.next('lockstep convert'));
  const start = guide.next('lockstep start');
  for (const node of nodeNames) machines.start(t, node, start);
  for (const node of nodeNames) await until(`node ${node}`, async () => (await machines.ask('/readyz', node)) !== null);
  await machines.run(`echo y | ${guide.next('lockstep settings apply')}`);
  const moved = machines.localize(guide.next('failover:')).trim();

  await closeAll(await startConsumers(moved, [sales, parcels]));
  const list = await machines.run(guide.next('lockstep queues'));
  for (const name of ['books', 'Consumer.shipping.VirtualTopic.parcels']) t.match(list, name);
  t.same(guide.rest, []);
  await produce(moved, sent);
  await consume(old, received);
  const admin = '--login lockstep-admin --passcode-file shop/admin.passcode';
  await machines.run(`lockstep permissions set '/queue/orders.>' read=billing,lockstep-admins ${admin}`);
  const waiting = JSON.parse((await machines.ask('/api/v1/queues/orders.new/messages'))!) as MessagesPage;
  await consume(moved, received);
  t.strictSame(received, sent);
  t.same(await askForPrice(moved), ['web', 'prices'], 'each side learns the login of the other');

  await t.test('operators see the JMS client, and the content of a map', async (t) => {
    const maps = waiting.messages.map(({ mapEntries }) => mapEntries !== undefined);
    t.same(
      maps,
      messageKinds.map((kind) => kind === 'map'),
    );
    const consumer = await sessionAt(moved, 'billing');
    const connections = await until('the other clients to leave', async () => {
      const all = JSON.parse((await machines.ask('/api/v1/connections'))!) as ConnectionView[];
      return all.length === 1 && all;
    });
    t.match(connections, [{ user: 'billing', clientId: 'billing', protocol: 'openwire', stompVersion: undefined }]);
    t.match(
      await machines.ask('/metrics', connections[0]!.node),
      /^lockstep_clients_connections\{.*"openwire".*\} 1$/m,
    );
    t.match(await machines.run(`lockstep connections ${admin}`), /billing .* openwire$/m);
    await consumer.client.close();
    const holder = await (
      await JmsClient.connect(java, moved, { login: ['billing', 'billing-secret'] })
    ).session('client');
    await produce(moved, sent);
    await nextMessage(await holder.consumer(orders));
    t.match(await machines.run(`lockstep explain /queue/orders.new ${admin}`), 'openwire, user billing');
  });
});
