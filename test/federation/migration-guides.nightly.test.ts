/** Follows docs/start/from-activemq.md, from-rabbitmq.md and moving.md with real brokers that have messages and running clients. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
// oxlint-disable-next-line import/no-nodejs-modules -- paces the load
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

import type { LinkView } from '@lockstep/node';
import t from 'tap';
import type { Test } from 'tap';

import { startActiveMq, startRabbitMq } from '../compatibility/index.ts';
import type { RestartableServer } from '../compatibility/index.ts';
import { freePorts } from '../harness/free-ports.ts';
import { Guide } from '../harness/guide.ts';
import { program, ProgramRun } from '../harness/program-runs.ts';
import type { RawClient } from '../harness/raw-client.ts';
import { until as untilWithin } from '../harness/until.ts';
import { Collector, remoteClient } from './bridged-broker.ts';

const run = promisify(execFile);
/** Allows for a busy machine, on which a node needs minutes to start. */
const until = async (what: string, ask: () => Promise<boolean> | boolean): Promise<boolean> =>
  untilWithin(what, ask, 600_000);
const examples = join(import.meta.dirname, '../../examples/moving');
const mover = { login: 'mover', passcode: 'mover-secret' };
const [orders, audit, sales] = ['/queue/orders.new', '/queue/orders.audit', '/topic/sales.eu'];

/** Runs the commands of a guide with the addresses of the test's brokers. */
class GuideRunner {
  readonly #directory: string;
  readonly #old: RestartableServer;
  readonly #ports: readonly number[];
  /** The guide's `export` commands so far. They apply to all later commands, as in a single shell. */
  #exports = '';

  constructor(directory: string, old: RestartableServer, ports: readonly number[]) {
    this.#directory = directory;
    this.#old = old;
    this.#ports = ports;
    cpSync(examples, directory, { recursive: true });
    mkdirSync(join(directory, 'bin'));
    symlinkSync(program, join(directory, 'bin/lockstep'));
  }

  get server(): RestartableServer {
    return { ...this.#old, port: this.#ports[0]! };
  }

  read(name: string): string {
    return readFileSync(join(this.#directory, 'shop', name), 'utf8');
  }

  writeSettings(yaml: string, name = 'broker.yaml'): void {
    writeFileSync(join(this.#directory, 'shop', name), yaml);
  }

  async run(commands: string): Promise<string> {
    const text = commands
      .replaceAll('127.0.0.1:61613', `127.0.0.1:${this.#ports[0]}`)
      .replace(/\w+\.example:61613/, `127.0.0.1:${this.#old.port}`);
    const env = {
      ...process.env,
      PATH: `${join(this.#directory, 'bin')}:${process.env['PATH']}`,
      NODE_OPTIONS: '',
      LOCKSTEP_ADMIN_URL: `http://127.0.0.1:${this.#ports[1]}`,
    };
    const { stdout } = await run('bash', ['-ec', `${this.#exports}\n${text}`], { cwd: this.#directory, env });
    this.#exports = /^export .*/m.exec(commands)?.[0] ?? this.#exports;
    return stdout;
  }

  /** Runs the `lockstep start` command of the guide on free ports. */
  async start(t: Test, command: string): Promise<void> {
    t.equal(command.trim(), 'lockstep start --config shop/lockstep.yaml');
    const [stomp, admin] = this.#ports;
    const config = ['--config', join(this.#directory, 'shop/lockstep.yaml')];
    const node = new ProgramRun(['start', ...config, '--stomp', `127.0.0.1:${stomp}`, '--admin', `127.0.0.1:${admin}`]);
    t.teardown(() => node.child.kill('SIGKILL'));
    await until('the node to be ready', async () => (await this.#ask('/readyz')) !== null);
  }

  async depth(queue: string): Promise<number | null> {
    const queues = (await this.#ask('/api/v1/queues')) as readonly { name: string; depth: number }[] | null;
    return queues === null ? null : (queues.find(({ name }) => name === queue)?.depth ?? 0);
  }

  async links(): Promise<readonly LinkView[] | null> {
    return (await this.#ask('/api/v1/links')) as readonly LinkView[] | null;
  }

  async #ask(path: string): Promise<unknown> {
    const headers = { authorization: `Basic ${btoa(`lockstep-admin:${this.read('admin.passcode').trim()}`)}` };
    try {
      const answer = await fetch(`http://127.0.0.1:${this.#ports[1]}${path}`, { headers });
      return answer.ok ? await answer.json() : null;
    } catch {
      return null;
    }
  }
}

/** Connects as a user of the guides' examples, whose password follows from the login. */
function clientOf(server: RestartableServer, login: string): Promise<RawClient> {
  return remoteClient({ ...server, login, passcode: `${login}-secret` });
}

/** Sends numbered messages to the queue and the topic until it is stopped, and then resolves with their bodies. */
async function produce(
  client: RawClient,
  prefix: string,
  isStopped: (count: number) => boolean,
  paceMs = 0,
): Promise<string[]> {
  const bodies: string[] = [];
  while (!isStopped(bodies.length)) {
    const body = `${prefix} ${bodies.length}`;
    const receipts = [orders, sales].map((destination) => {
      client.say(`SEND\ndestination:${destination}\npersistent:true\nreceipt:${destination} ${body}\n\n${body}\0`);
      return client.receipt(`${destination} ${body}`);
    });
    await Promise.all(receipts);
    bodies.push(body);
    if (paceMs > 0) await pause(paceMs);
  }
  client.drop();
  return bodies;
}

/** Returns what each user may do. Each attempt has a name of its own, so that it needs the right to create it. */
async function tryAccess(server: RestartableServer): Promise<Record<string, string>> {
  const names = ['/queue/orders.X', '/queue/orders.X.eu', '/queue/X', '/queue/X.audit', '/topic/X'];
  const attempts = ['mover', 'web', 'billing'].flatMap((user) =>
    ['SEND', 'SUBSCRIBE'].flatMap((command) =>
      names.map(async (name) => {
        const client = await clientOf(server, user);
        client.say(`${command}\nid:1\ndestination:${name.replace('X', `${user}-${command}`)}\nreceipt:r\n\n\0`);
        const answer = await client.frameWhere('an answer', (frame) => /^(?:RECEIPT|ERROR)$/.test(frame.command));
        client.drop();
        return [`${user} ${command} ${name}`, answer.command] as const;
      }),
    ),
  );
  return Object.fromEntries(await Promise.all(attempts));
}

async function testGuide(
  t: Test,
  conversion: Guide,
  old: RestartableServer,
  includeNews: string,
): Promise<RestartableServer> {
  t.teardown(old.stop);
  const accessThere = await tryAccess(old);
  const early = await produce(await clientOf(old, 'web'), 'backlog', (count) => count === 30);
  let hasMoved = false;
  const staying = produce(await clientOf(old, 'web'), 'there', (count) => hasMoved && count > 0, 200);

  const runner = new GuideRunner(t.testdir({}), old, await freePorts(2));
  await runner.run(conversion.next('lockstep convert'));
  const guide = new Guide('docs/start/moving.md');
  t.notMatch(runner.read('report.md'), /-secret/, 'the report has no passwords');
  const settings = runner.read('broker.yaml').replace('    duplex: true\n', `$&${includeNews}`);
  runner.writeSettings(settings);
  const [check = '', start = ''] = guide.next('lockstep start').split('\n');
  await runner.run(check);
  await runner.start(t, start);
  await t.rejects(clientOf(runner.server, 'stranger'), 'the node is closed before it has the settings');

  await runner.run(guide.next('lockstep settings apply'));
  await until('the backlog', async () => ((await runner.depth(orders)) ?? 0) >= early.length);
  t.match(await runner.run(guide.next('lockstep links')), / messages so far, the last one/);
  t.equal(await runner.run(guide.next('lockstep receive')), `${early[0]}\n`, 'the first message comes first');
  const consumerClient = await clientOf(runner.server, 'billing');
  const consumer = await Collector.of(consumerClient, orders);
  const auditor = await Collector.of(await clientOf(runner.server, 'billing'), audit);
  const moved = await produce(await clientOf(runner.server, 'web'), 'here', (count) => count === 10);
  await runner.run(guide.next('lockstep send'));
  hasMoved = true;
  const late = await staying;
  const all = [...early, ...late, ...moved];
  await until('all messages', () => consumer.messages.length >= all.length && auditor.messages.length >= all.length);

  const [subscriber, publisher] = [
    await Collector.of(await remoteClient(runner.server), '/topic/news'),
    await remoteClient(old),
  ];
  await until('a topic message from the old broker', () => {
    publisher.say('SEND\ndestination:/topic/news\n\nnews\0');
    return subscriber.bodies.includes('news');
  });
  const [show, apply] = [guide.next('lockstep settings show'), guide.next('lockstep settings apply')];
  const replaceLinks = async (links: string): Promise<void> => {
    await runner.run(show);
    runner.writeSettings(runner.read('current.yaml').replace(/^links:\n(?: .*\n)*/m, '') + links, 'current.yaml');
    await runner.run(`echo y | ${apply}`);
  };
  await replaceLinks('');
  await until('the link to be gone', async () => (await runner.links())?.length === 0);
  const fetched = (bodies: readonly string[]): readonly string[] =>
    bodies.filter((body) => /^(?:backlog|there) /.test(body));
  t.same(consumer.bodies.toSorted(), [...all.slice(1), 'hello'].sort(), 'the consumer gets each message once');
  t.same(fetched(consumer.bodies), [...early.slice(1), ...late], "the old broker's messages keep their order");
  t.same(auditor.bodies.toSorted(), all.toSorted(), 'the bound queue gets each message of its topic once');
  t.same(await tryAccess(runner.server), accessThere, 'each user may do what the old broker allows');
  t.same(new Set(Object.values(accessThere)), new Set(['RECEIPT', 'ERROR']));

  consumerClient.say('DISCONNECT\nreceipt:left\n\n\0');
  await consumerClient.receipt('left');
  const returning = await produce(await clientOf(runner.server, 'web'), 'back', (count) => count === 10);
  const links = settings.slice(settings.indexOf('links:'));
  await replaceLinks(links.replace('drain:', 'static:').replace('    duplex: true\n', ''));
  await until('all messages to leave', async () => (await runner.depth(orders)) === 0);
  const there = await Collector.of(await clientOf(old, 'billing'), orders);
  await until('all messages at the old broker', () => there.messages.length >= returning.length);
  t.same(there.bodies, returning, 'the messages return to the old broker in order');
  t.same([...conversion.rest, ...guide.rest], [], 'every command was run');
  return runner.server;
}

t.test('every step of the guide from ActiveMQ works', async (t) => {
  const guide = new Guide('docs/start/from-activemq.md');
  const [elements] = /<destinationInterceptors>.*<\/plugins>/s.exec(guide.next('<broker'))!;
  await testGuide(t, guide, await startActiveMq({ advisories: true, own: { elements, ...mover } }), '');
});

t.test('every step of the guide from RabbitMQ works', async (t) => {
  const guide = new Guide('docs/start/from-rabbitmq.md');
  for (const quoted of ['"users"', 'load_definitions']) guide.next(quoted);
  const settings = `load_definitions = ${join(examples, 'definitions.json')}\n`;
  const old = await startRabbitMq(null, { settings, user: mover });
  const stager = await remoteClient({ ...old, host: 'staging' });
  stager.say(`SEND\ndestination:${orders}\npersistent:true\nreceipt:sent\n\nstaged\0`);
  await stager.receipt('sent');
  const moved = await testGuide(t, guide, old, '    include: [/topic/news]\n');
  const staging = await Collector.of(await remoteClient({ ...moved, host: 'staging' }), orders);
  await until('the message of the second virtual host', () => staging.messages.length > 0);
  t.same(staging.bodies, ['staged']);
});
