/** Three nodes whose disks a backlog fills, and an operator who follows the alarms. */
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { mayMount, ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessClusterOptions, ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { frameBytes, ReceiptClient } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const mebibyte = 1024 * 1024;
const diskMebibytes = 128;
const bodyBytes = 32 * 1024;
const destination = '/queue/backlog';
const [operator, former] = ['root:secret', 'former:secret'];
const refusal = 'the disk is full on a slave that the majority needs';

const withOperator: ProcessClusterOptions = {
  launch: { variables: { LOCKSTEP_USERS: `${operator}:lockstep-admins` } },
  login: operator,
  config: '',
};

function resize({ data }: ProcessNode, mebibytes: number): void {
  execFileSync('mount', ['-o', `remount,size=${mebibytes}m`, data]);
}

/** A cluster with one queue, and the numbers of the confirmed messages in it. */
class Backlog {
  readonly cluster: ProcessCluster;
  readonly confirmed: number[] = [];
  readonly #login: Readonly<Record<string, string>>;
  #next = 0;

  private constructor(cluster: ProcessCluster, user: string | undefined) {
    this.cluster = cluster;
    const [login, passcode] = user?.split(':') ?? [];
    this.#login = login === undefined ? {} : { login, passcode: passcode! };
  }

  static async start(t: Test, options: ProcessClusterOptions = {}): Promise<Backlog> {
    const cluster = await ProcessCluster.start({ dataBytes: diskMebibytes * mebibyte, ...options, age: null });
    t.teardown(() => cluster.stop(!t.passing()));
    await cluster.connected();
    for (const node of cluster.nodes) await cluster.logged(node, /allocated the disk space reserve/);
    return new Backlog(cluster, options.login);
  }

  /**
   * Sends up to `count` messages, 64 at a time. Resolves with the refusal, or with null if there was none. `isLog`
   * selects the messages that go to `/queue/logs` instead.
   */
  async send(node: ProcessNode, count = Infinity, isLog = (_number: number) => false): Promise<string | null> {
    const client = await ReceiptClient.accepted(node.stompPort, this.#login);
    let refused: string | null = null;
    for (let left = count; left > 0 && refused === null; left -= 64) {
      const numbers = Array.from({ length: Math.min(left, 64) }, () => this.#next++);
      const answers = numbers.map((number) =>
        client.send(isLog(number) ? '/queue/logs' : destination, String(number).padEnd(bodyBytes)),
      );
      // The ERROR ends the connection, and answers all later SENDs too.
      const results = await Promise.all(answers);
      this.confirmed.push(...numbers.filter((number, i) => results[i] === 'RECEIPT' && !isLog(number)));
      refused = results.find((result) => result !== 'RECEIPT') ?? null;
    }
    client.raw.drop();
    return refused;
  }

  /** Acknowledges each confirmed message by itself, and checks that they arrive in order. */
  async drain(t: Test, node: ProcessNode): Promise<void> {
    const expected = this.confirmed.splice(0);
    const client = await ReceiptClient.accepted(node.stompPort, this.#login);
    await client.subscribe(destination, { ack: 'client-individual', 'prefetch-count': 100 });
    const got: number[] = [];
    while (got.length < expected.length) {
      await client.raw.frameWhere('a message', ({ command }) => command === 'MESSAGE');
      for (const { command, headers, body } of client.raw.frames.splice(0)) {
        if (command !== 'MESSAGE') continue;
        got.push(Number(body.toString()));
        client.raw.say(frameBytes('ACK', { id: headers['ack']! }));
      }
    }
    await client.leave();
    t.equal(got.join(), expected.join(), `${expected.length} messages`);
  }

  async makeMaster(node: ProcessNode): Promise<void> {
    await until(`node ${node.id} to be the master`, async () => {
      await this.cluster.ask(node, '/api/v1/transfer', { method: 'POST', body: { to: node.id } });
      return (await this.cluster.settled()) === node;
    });
  }

  async untilCaughtUp(slave: ProcessNode, master: ProcessNode): Promise<void> {
    const { cluster } = this;
    const { commitIndex } = (await cluster.status(master))!;
    await until('the slave to catch up', async () => ((await cluster.status(slave))?.commitIndex ?? 0) >= commitIndex);
  }

  /** The producers keep trying, until the master's alarm names these disks. Then a consumer takes everything. */
  async checkRefusalAndDrain(t: Test, master: ProcessNode, disks: string): Promise<void> {
    const { cluster } = this;
    const processes = cluster.nodes.map(({ process }) => process);
    const alarm = await until('the alarm', async () => {
      const refused = await this.send(master);
      const alarms = await cluster.alarms(master);
      return refused?.includes(refusal) === true && (alarms.find(({ remedy }) => remedy.includes(disks)) ?? null);
    });
    t.match(alarm, { code: 'disk-full', severity: 'critical', reason: /^SENDs are refused/ });
    for (const node of cluster.nodes) t.match(await this.send(node), refusal, `a producer at node ${node.id}`);
    await this.drain(t, master);
    await until('a RECEIPT', async () => (await this.send(master, 1)) === null);
    await until('the alarm to end', async () => (await cluster.alarms(master)).every(({ about }) => about === null));
    t.ok(
      cluster.nodes.every(({ process }, i) => process === processes[i]),
      'no node has ended',
    );
  }
}

async function enlargeFirstDisk(t: Test, options: ProcessClusterOptions): Promise<void> {
  const backlog = await Backlog.start(t, options);
  const { cluster } = backlog;
  const a = cluster.nodes[0]!;
  await backlog.makeMaster(a);
  t.match(await backlog.send(a), /the disk is/);
  resize(a, 512);
  await backlog.checkRefusalAndDrain(t, a, 'enlarge the disks of nodes b and c');
}

/** `isKilled`: the slave is killed while it makes room. */
async function replaceBacklog(t: Test, isKilled: boolean): Promise<void> {
  const backlog = await Backlog.start(t);
  const { cluster } = backlog;
  const [a, , c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  await backlog.makeMaster(a);
  const count = Math.floor((0.6 * diskMebibytes * mebibyte) / bodyBytes);
  const fill = (): Promise<unknown> =>
    until('the backlog', async () => (await backlog.send(a, count - backlog.confirmed.length)) === null);
  const caughtUp = (): Promise<void> => backlog.untilCaughtUp(c, a);
  await fill();
  await caughtUp();
  await cluster.kill(c);
  await backlog.drain(t, a);
  await fill();
  cluster.revive(c);
  if (isKilled) {
    await cluster.logged(c, /deleting the records that the snapshot of entry \d+ no longer lists/);
    await cluster.kill(c);
    cluster.revive(c);
  }
  await caughtUp();
  await backlog.makeMaster(c);
  await backlog.drain(t, c);
  t.notMatch(cluster.log(c), 'not enough disk space');
}

function runAt({ adminPort }: ProcessNode, command: string, user = operator): ReturnType<typeof lockstep> {
  return lockstep(...command.split(' '), '--admin', `http://${user}@127.0.0.1:${adminPort}`);
}

async function untilPaused(master: ProcessNode): Promise<void> {
  await until('the master to know of the pause', async () =>
    /^c .* PAUSED/m.test((await runAt(master, 'members')).stdout),
  );
}

/** The slave c has paused. It cannot learn that `former` was removed, so its admin port must not rely on its users. */
async function checkPausedIsBehind(t: Test, cluster: ProcessCluster): Promise<void> {
  const [a, , c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  const refused = { stderr: /has paused because its disk is full/ };
  for (const command of ['queues', 'settings', 'purge backlog', 'users add eve --password secret'])
    t.match(await runAt(c, command, former), refused, command);
  t.match((await runAt(c, 'alarms')).stdout, 'disk-full');
  await untilPaused(a);
  t.match(await runAt(a, 'members remove b'), { stderr: /would need node c, whose disk is full/ });
}

/** The master and the slave b have four times the disk of the slave c, which restarts while it is full. */
async function overfillSmallDisk(t: Test, mebibytes: number, restarts: number): Promise<void> {
  const backlog = await Backlog.start(t, { dataBytes: 4 * mebibytes * mebibyte, ...withOperator });
  const { cluster } = backlog;
  const [a, , c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  await backlog.makeMaster(a);
  t.match(await runAt(a, 'users add former --group lockstep-admins --password secret'), { code: 0 });
  await until('node c to know the user', async () => (await runAt(c, 'queues', former)).code === 0);
  await cluster.kill(c, 'SIGTERM');
  rmSync(join(c.data, 'reserve'));
  resize(c, mebibytes);
  cluster.revive(c);
  await cluster.connected();
  t.equal(await backlog.send(a, (1.25 * mebibytes * mebibyte) / bodyBytes), null);
  for (let left = restarts; left >= 0; left--) {
    const alarms = await until('node c to pause', async () => {
      const own = (await cluster.alarms(a)).filter(({ node, severity }) => node === 'c' && severity === 'critical');
      return own.some(({ reason }) => reason.includes('stores no further messages')) && own;
    });
    t.match(alarms, { length: 1, 0: { code: 'disk-full', remedy: /returns by itself/ } });
    await until('node c to name its disk as the reason why it is not ready', async () =>
      (await (await cluster.ask(c, '/readyz')).text()).includes('the disk of this node is full'),
    );
    if (left === restarts) t.match(await runAt(a, 'users remove former --yes'), { code: 0 });
    await checkPausedIsBehind(t, cluster);
    if (left === 0) break;
    await cluster.kill(c);
    cluster.revive(c);
  }
  const { process: child } = c;
  await backlog.drain(t, a);
  await cluster.settled();
  await until('a RECEIPT at node c', async () => (await backlog.send(c, 10).catch(() => 'closed')) === null);
  t.match(await runAt(c, 'queues', former), { stderr: /login|password/ }, 'node c has learned of the removal');
  await backlog.makeMaster(c);
  await backlog.drain(t, c);
  t.equal(c.process, child, 'node c has returned without a start');
  if (isShortRun) return;
  await backlog.makeMaster(a);
  t.equal(await backlog.send(a, (1.25 * mebibytes * mebibyte) / bodyBytes), null);
  await untilPaused(a);
  t.match(await runAt(a, 'members remove c'), { code: 0 }, 'the paused member can be removed');
  t.equal(await backlog.send(a, 1), null);
}

if (mayMount()) {
  t.test('a purge of every fourth message lets SENDs pass again', async (t) => {
    const backlog = await Backlog.start(t, { nodes: 1, dataBytes: (isShortRun ? 64 : 256) * mebibyte });
    const { cluster } = backlog;
    const node = await cluster.master();
    t.match(await backlog.send(node, Infinity, (number) => number % 4 === 0), /full|limit/);
    t.match(await lockstep('purge', 'logs', '--admin', `127.0.0.1:${node.adminPort}`), { code: 0 });
    await until('a RECEIPT', async () => (await backlog.send(node, 16)) === null);
    await until('the alarm to end', async () => (await cluster.alarms(node)).every(({ code }) => code !== 'disk-full'));
    await backlog.drain(t, node);
  });

  t.test('a slave with a small disk pauses, and returns when the messages have gone', (t) =>
    isShortRun ? overfillSmallDisk(t, 32, 1) : overfillSmallDisk(t, 128, 4),
  );

  t.test('only the first of three full disks is enlarged', (t) => enlargeFirstDisk(t, {}));

  t.test('a slave catches up with a backlog that has replaced its own', (t) => replaceBacklog(t, false));
} else {
  t.test('three nodes store and deliver a backlog', async (t) => {
    const backlog = await Backlog.start(t);
    const master = await backlog.cluster.master();
    t.equal(await backlog.send(master, 100), null);
    await backlog.drain(t, master);
  });
}

if (mayMount() && !isShortRun) {
  t.test('other programs take a fifth of two disks', async (t) => {
    const backlog = await Backlog.start(t);
    const [a, ...slaves] = backlog.cluster.nodes as [ProcessNode, ...ProcessNode[]];
    await backlog.makeMaster(a);
    for (const { data } of slaves)
      writeFileSync(join(data, 'somebody-elses'), Buffer.alloc(Math.floor((diskMebibytes * mebibyte) / 5), 1));
    await backlog.checkRefusalAndDrain(t, a, 'enlarge the disks of nodes b and c');
  });

  t.test('the slave is killed while it deletes the old backlog', (t) => replaceBacklog(t, true));
}
