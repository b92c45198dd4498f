import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { appendFile, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

/** The passcode of the one user is `test`. */
const users = `
users:
  - name: test
    password: scrypt$ln=14,r=8,p=1$+q7CHF3O1aXOB0BvibS0pw$0lrEurnHA2TCY7AvU+FLK0S36uJKIHWWFR29/kZE034
`;

/** Each line of the file `in` becomes a message; with `ack(yes)` syslog-ng waits for the receipt of each. */
function configuration(directory: string, port: number, password: string): string {
  const login = `username("test") password("${password}")`;
  return `@version: 3.35
options { time-reopen(1); };
source lines { file("${directory}/in" follow-freq(0.1) flags(no-parse)); };
destination broker {
  stomp(host("127.0.0.1") port(${port}) ${login} destination("/queue/log") ack(yes) persistent(yes)
    retries(1000) body("$MSG") value-pairs(pair("program" "octopus")));
};
log { source(lines); destination(broker); flags(flow-control); };
`;
}

/** syslog-ng in the foreground, with all its files in one directory. */
class SyslogNg {
  output = '';
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
    child.stderr!.on('data', (chunk: Buffer) => (this.output += chunk.toString()));
  }

  static async start(directory: string, port: number, password: string): Promise<SyslogNg> {
    const file = join(directory, 'syslog-ng.conf');
    await writeFile(file, configuration(directory, port, password));
    const files = ['-f', file, '-R', join(directory, 'persist'), '-c', join(directory, 'control')];
    const args = ['-u', 'NODE_OPTIONS', '/usr/sbin/syslog-ng', '-F', '-e', '-d', '--no-caps', ...files];
    return new SyslogNg(
      spawn('env', [...args, '--pidfile', join(directory, 'pid')], { stdio: ['ignore', 'ignore', 'pipe'] }),
    );
  }

  async stop(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const gone = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGTERM');
    await gone;
  }
}

/** Starts a listener of stomp.py, and returns a function that returns its output. */
function startListener(t: Test, port: number): () => string {
  const program = new URL('programs/reconnecting_listener.py', import.meta.url).pathname;
  const child = spawn('/usr/bin/python3', [program, String(port)], { stdio: ['ignore', 'pipe', 'ignore'] });
  t.teardown(() => void child.kill('SIGKILL'));
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  return () => output;
}

t.test('syslog-ng and stomp.py outlast a node that starts before its master, and no message is lost', async (t) => {
  const cluster = await ProcessCluster.start({ config: users, login: 'test:test' });
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-syslog-ng-'));
  t.teardown(async () => cluster.stop(!t.passing()));
  t.teardown(async () => rm(directory, { recursive: true, force: true }));
  const master = await cluster.settled();
  const [other] = cluster.nodes.filter((node) => node !== master);
  const consumer = await RawClient.accepted(
    other!.stompPort,
    'CONNECT\naccept-version:1.2\nhost:h\nlogin:test\npasscode:test\n\n\0',
  );
  t.teardown(() => consumer.drop());
  consumer.say('SUBSCRIBE\nid:1\ndestination:/queue/log\n\n\0');
  const line = async (text: string): Promise<void> => appendFile(join(directory, 'in'), `${text}\n`);
  const message = async (body: string): Promise<Readonly<Record<string, string>>> =>
    (await consumer.frameWhere(body, (frame) => frame.command === 'MESSAGE' && frame.body.toString() === body)).headers;

  await line('one 🐙');
  const wrongLogin = await SyslogNg.start(directory, master.stompPort, 'wrong');
  t.teardown(async () => wrongLogin.stop());
  await until('syslog-ng to report the refused login', () => wrongLogin.output.includes('did not accept CONNECT'));
  await wrongLogin.stop();
  t.equal(consumer.count('MESSAGE'), 0, 'no message arrives with a wrong passcode');

  const syslog = await SyslogNg.start(directory, master.stompPort, 'test');
  t.teardown(async () => syslog.stop());
  const headers = await message('one 🐙');
  t.equal(headers['program'], 'octopus', 'a name-value pair becomes a header');
  t.equal(headers['persistent'], 'true');
  await line('two');
  await message('two');

  const listener = startListener(t, master.stompPort);
  await until('stomp.py to subscribe', () => listener() === 'subscribed\n');

  // After SIGKILL, the system can accept the listener's next connection before it has closed the port.
  await cluster.kill(master, 'SIGTERM');
  const { length } = syslog.output;
  await line('three');
  await until('syslog-ng to miss its node', () => syslog.output.includes('Stomp connection failed', length));
  // syslog-ng 3.38 and the listener die if a node accepts their connection, and closes it during CONNECT.
  for (const node of cluster.nodes) if (node !== master) cluster.signal(node, 'SIGSTOP');
  cluster.revive(master);
  await until('the node to start', () => cluster.status(master));
  const refusals = (): number => syslog.output.split('Stomp connection failed').length;
  const before = refusals();
  await until('syslog-ng to be refused for longer than a CONNECT would wait', () => refusals() >= before + 3);
  for (const node of cluster.nodes) if (node !== master) cluster.signal(node, 'SIGCONT');
  await message('three');
  await until('stomp.py to subscribe again', () => listener() === 'subscribed\n'.repeat(2));
  await line('four');
  await message('four');
  const bodies = consumer.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => body.toString());
  t.same([...new Set(bodies)], ['one 🐙', 'two', 'three', 'four'], 'all messages arrive in order');
});
