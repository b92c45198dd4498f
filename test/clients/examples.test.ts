/** Runs the example programs of docs/clients with the local cluster that the pages start. */
import type { ChildProcessByStdio } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

import t from 'tap';
import type { Test } from 'tap';

import { PrivateHosts } from '../harness/private-hosts.ts';
import { Terminal } from '../harness/terminal.ts';
import { until } from '../harness/until.ts';
import { asWorker } from './example-workers.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const lockstep = '/opt/lockstep/packages/broker/bin/lockstep.js';
const examples = '/opt/lockstep/examples';
const javaScript = (library: string): readonly string[] => [process.execPath, `${examples}/javascript/${library}`];

/** Each command lacks the role and the extension of the file name. */
const libraries: readonly { readonly name: string; readonly command: readonly string[]; readonly end: string }[] = [
  { name: 'stomp.py', command: ['/usr/bin/python3', `${examples}/python/`], end: '.py' },
  { name: 'ruby', command: ['/usr/bin/ruby', `${examples}/ruby/`], end: '.rb' },
  { name: 'Net::Stomp', command: ['/usr/bin/perl', `${examples}/perl/`], end: '.pl' },
  { name: 'php-stomp', command: ['/usr/bin/php', `${examples}/php/`], end: '.php' },
  { name: 'stompit', command: javaScript('stompit-'), end: '.js' },
  { name: 'stompjs', command: javaScript('stompjs-'), end: '.js' },
  { name: 'rx-stomp', command: javaScript('rx-stomp-'), end: '.js' },
];

/** Statements that take 35 s, which is longer than any library or the broker waits for a heart-beat. */
const longJobs: Readonly<Record<string, string>> = {
  '.py': '; import time; time.sleep(35)',
  '.rb': '; sleep 35',
  '.pl': 'sleep 35;',
  '.php': 'sleep(35);',
  '.js': 'await new Promise((resolve) => setTimeout(resolve, 35_000));',
};

/** Number of messages without a receipt, if the library sends several at a time. */
const inFlight = 20;

/** A program and the lines that it prints. */
class Program {
  readonly lines: string[] = [];
  readonly errors: string[] = [];
  readonly child: ChildProcessByStdio<Writable, Readable, Readable>;
  readonly ended: Promise<number | null>;
  onLine: () => void = () => {};

  constructor(child: ChildProcessByStdio<Writable, Readable, Readable>) {
    this.child = child;
    createInterface({ input: child.stdout }).on('line', (line) => {
      this.lines.push(line);
      this.onLine();
    });
    createInterface({ input: child.stderr }).on('line', (line) => this.errors.push(line));
    this.ended = new Promise((resolve) => child.once('close', resolve));
  }

  async prints(line: string): Promise<void> {
    await until(`the line ${line}`, () => this.lines.includes(line)).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${[...this.lines.slice(-5), ...this.errors.slice(-20)].join('\n')}`);
    });
  }
}

/** The local cluster in one terminal, and a shell in another. */
class LocalCluster {
  readonly hosts: PrivateHosts;
  readonly #cluster: Terminal;
  readonly #shell: Terminal;

  private constructor(hosts: PrivateHosts, cluster: Terminal, shell: Terminal) {
    this.hosts = hosts;
    this.#cluster = cluster;
    this.#shell = shell;
  }

  static async start(t: Test): Promise<LocalCluster> {
    const hosts = await PrivateHosts.make(['host'], t.testdir({}));
    t.teardown(() => hosts.remove());
    const cluster = await Terminal.open(hosts, 'host', '/var/lib', 'cluster');
    cluster.start(`${lockstep} cluster`);
    await cluster.shows(/^ready failover:.*$/m);
    return new LocalCluster(hosts, cluster, await Terminal.open(hosts, 'host', '/var/lib', 'shell'));
  }

  /** Makes node a the master: the programs connect to it first. */
  async lead(): Promise<void> {
    await until('node a to be the master', async () => {
      await this.#ask(8161, 'POST', '/api/v1/transfer', { to: 'a' });
      return (await this.#ask(8161, 'GET', '/api/v1/status')).includes('"master":"a"');
    });
  }

  /**
   * Kills node a. The local cluster's key for that kills the master, which may have changed or stepped down on a busy
   * machine.
   */
  async kill(): Promise<void> {
    for (;;) {
      await this.lead();
      this.#cluster.type('k');
      const killed = await this.#cluster.shows(/[abc] was killed|there is no master to kill/);
      if (killed.endsWith('a was killed')) return;
      if (killed.endsWith('was killed')) await this.revive();
    }
  }

  /** Stops node a cleanly, as a deployment does. */
  async stop(): Promise<void> {
    const pid = /pid=(\d+)/.exec(await this.#shell.run("ss -Hltnp 'sport = :61613'"))![1]!;
    await this.#shell.run(`kill ${pid}`);
    await this.#cluster.shows(/a ended with exit code/);
  }

  /** Restarts the node that is down, and waits until all nodes accept clients. */
  async revive(): Promise<void> {
    this.#cluster.type('r');
    await this.#cluster.shows(/[abc] was restarted/);
    for (const port of [8161, 8162, 8163]) {
      await until(`the node with the admin port ${port} to be ready`, async () =>
        (await this.#ask(port, 'GET', '/readyz')).startsWith('HTTP/1.1 200'),
      );
    }
  }

  async send(body: string, queue = 'orders'): Promise<void> {
    await until('a node to accept the message', async () =>
      (await this.#ask(8162, 'POST', `/api/v1/queues/${queue}/messages`, { body })).startsWith('HTTP/1.1 20'),
    );
  }

  /** Returns a folder with a copy of the examples, which finds their libraries. */
  async copyExamples(): Promise<string> {
    const copy = join(this.hosts.shared, 'examples');
    const modules = 'javascript/node_modules';
    await this.#shell.run(
      `cp -r ${examples} ${copy}; rm -r ${copy}/${modules}; ln -s ${examples}/${modules} ${copy}/${modules}`,
    );
    return copy;
  }

  /** Resolves when every message has been acknowledged. */
  async drained(): Promise<void> {
    await until('all messages to be acknowledged', () => this.isDrained('orders'));
  }

  async isDrained(queue: string): Promise<boolean> {
    return (await this.#ask(8162, 'GET', '/api/v1/queues')).includes(`"name":"/queue/${queue}","depth":0,`);
  }

  /** The messages of a queue, as JSON. Only a master can list them, and a busy machine causes elections. */
  async messages(queue: string): Promise<string> {
    return until(`a master to list ${queue}`, async () => {
      const answer = await this.#ask(8162, 'GET', `/api/v1/queues/${queue}/messages`);
      return !answer.startsWith('HTTP/1.1 503') && answer;
    });
  }

  /** Sends an HTTP request from the shell, because only programs on the host reach its ports. */
  async #ask(port: number, method: string, path: string, body?: object): Promise<string> {
    const text = body === undefined ? '' : JSON.stringify(body);
    const type = body === undefined ? '' : 'Content-Type: application/json\\r\\n';
    const head = `${method} ${path} HTTP/1.1\\r\\nHost: localhost\\r\\nConnection: close\\r\\n${type}Content-Length: ${text.length}`;
    return this.#shell.run(
      `if exec 3<>/dev/tcp/127.0.0.1/${port}; then printf '${head}\\r\\n\\r\\n%s' '${text}' >&3; cat <&3; exec 3>&-; fi 2>/dev/null`,
    );
  }
}

type Start = (role: string) => Program;

/** Sends messages before, during and after SIGKILL of the master. Resolves with their bodies. */
async function testProducer(t: Test, cluster: LocalCluster, start: Start): Promise<readonly string[]> {
  await cluster.lead();
  const producer = start('producer');
  const bodies: string[] = [];
  const send = (): void => {
    bodies.push(`order ${bodies.length + 1}`);
    producer.child.stdin.write(`${bodies.at(-1)}\n`);
  };
  const sendSome = (): void => {
    for (let i = 0; i < inFlight; i++) send();
  };
  producer.onLine = send;
  sendSome();
  await producer.prints('stored order 1');
  await cluster.kill();
  producer.onLine = () => {};
  sendSome();
  producer.child.stdin.end();
  t.equal(await producer.ended, 0, 'the producer exits with code 0');
  t.same(
    producer.lines,
    bodies.map((body) => `stored ${body}`),
    `each of ${bodies.length} messages is confirmed`,
  );
  await cluster.revive();
  return bodies;
}

async function testConsumer(t: Test, cluster: LocalCluster, start: Start, bodies: readonly string[]): Promise<void> {
  await cluster.lead();
  const consumer = start('consumer');
  await consumer.prints(bodies.at(-1)!);
  await cluster.drained();
  t.same(consumer.lines, bodies, 'each message was stored once, in order');
  await cluster.kill();
  await cluster.send('sent later');
  await consumer.prints('sent later');
  await cluster.drained();
  consumer.child.kill('SIGKILL');
  await consumer.ended;
  await cluster.revive();
}

t.test('the examples of all libraries survive SIGKILL of the master', async (t) => {
  const cluster = await LocalCluster.start(t);
  for (const { name, command, end } of libraries) {
    await t.test(`${name} sends every message once, and continues to consume`, async (t) => {
      const start = (role: string): Program => {
        const file = `${command.at(-1)}${role}${end}`;
        return new Program(cluster.hosts.spawn('host', [...command.slice(0, -1), file]));
      };
      const bodies = await testProducer(t, cluster, start);
      await testConsumer(t, cluster, start, bodies);
    });
  }
});

t.test('the consumers of all libraries run a long job once', async (t) => {
  const cluster = await LocalCluster.start(t);
  const copy = await cluster.copyExamples();
  const trials = [];
  for (const [i, { name, command, end }] of libraries.entries()) {
    const queue = `long-${i}`;
    const file = `${command.at(-1)!.replace(examples, copy)}consumer${end}`;
    const source = readFileSync(file, 'utf8')
      .replace('/queue/orders', `/queue/${queue}`)
      .replace(/\((?:message|readError, body)\) =>/, 'async $&')
      .replace(/(?:#|\/\/) process the message.*/, longJobs[end]!);
    t.match(source, longJobs[end]!);
    writeFileSync(file, source);
    await cluster.send('long', queue);
    const consumer = new Program(cluster.hosts.spawn('host', [...command.slice(0, -1), file]));
    trials.push({ name, queue, consumer });
  }
  for (const { name, queue, consumer } of trials) {
    await consumer.prints('long');
    await until(`${name} to end or repeat its job`, async () => consumer.lines.length > 1 || cluster.isDrained(queue));
    t.same(consumer.lines, ['long'], name);
  }
});

t.test('as workers with transactions, they survive restarts and timeouts with one result for each job', async (t) => {
  const cluster = await LocalCluster.start(t);
  const copy = await cluster.copyExamples();
  for (const trouble of ['kill', 'stop', 'timeout'] as const) {
    const gate = `${copy}/${trouble}`;
    const trials = [];
    for (const [i, { name, command, end }] of libraries.entries()) {
      const queue = `${trouble}-${i}`;
      const start = command.at(-1)!.replace(examples, copy);
      const source = readFileSync(`${start}consumer${end}`, 'utf8');
      const file = `${start}${trouble}${end}`;
      writeFileSync(file, asWorker(name, source, { queue, gate, ackTimeoutMs: trouble === 'timeout' ? 2000 : 0 }));
      await cluster.send('first', queue);
      trials.push({ name, queue, worker: new Program(cluster.hosts.spawn('host', [...command.slice(0, -1), file])) });
    }
    for (const { queue, worker } of trials) {
      await worker.prints('first');
      if (trouble === 'timeout')
        await until(`a timeout in ${queue}`, async () =>
          (await cluster.messages(queue)).includes('"redelivered":"true"'),
        );
    }
    if (trouble !== 'timeout') {
      await cluster[trouble]();
      await cluster.revive();
    }
    writeFileSync(gate, '');
    for (const { queue } of trials) await cluster.send('second', queue);
    for (const { name, queue, worker } of trials) {
      const hasEnded = (): boolean => worker.child.exitCode !== null;
      await until(`${name} to finish its jobs`, async () => hasEnded() || cluster.isDrained(queue));
      t.notOk(hasEnded(), `${name} survives a ${trouble}`, { errors: worker.errors });
      t.same([...new Set(worker.lines)].sort(), ['first', 'second'], 'it runs only jobs');
      const results = (await cluster.messages(`${queue}-results`)).match(/(?<="body":")\w*/g) ?? [];
      t.same([...results].sort(), ['first', 'second'], 'each has one result');
      worker.child.kill('SIGKILL');
    }
  }
});
