/** Three nodes whose disks a backlog fills, and an operator who follows the alarms. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { mayMount, ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessClusterOptions, ProcessNode } from '../harness/process-cluster.ts';
import { frameBytes, ReceiptClient } from '../harness/receipt-client.ts';
import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const mebibyte = 1024 * 1024;
const diskMebibytes = 128;
const bodyBytes = 32 * 1024;
const destination = '/queue/backlog';
const refusal = 'the disk is full on a slave that the majority needs';

function resize({ data }: ProcessNode, mebibytes: number): void {
  execFileSync('mount', ['-o', `remount,size=${mebibytes}m`, data]);
}

/** A cluster with one queue, and the numbers of the confirmed messages in it. */
class Backlog {
  readonly cluster: ProcessCluster;
  readonly confirmed: number[] = [];
  #next = 0;

  private constructor(cluster: ProcessCluster) {
    this.cluster = cluster;
  }

  static async start(t: Test, options: ProcessClusterOptions = {}): Promise<Backlog> {
    const cluster = await ProcessCluster.start({ ...options, dataBytes: diskMebibytes * mebibyte, age: null });
    t.teardown(() => cluster.stop(!t.passing()));
    await cluster.connected();
    for (const node of cluster.nodes) await cluster.logged(node, /allocated the disk space reserve/);
    return new Backlog(cluster);
  }

  /** Sends up to `count` messages, 64 at a time. Resolves with the refusal, or with null if there was none. */
  async send(node: ProcessNode, count = Infinity): Promise<string | null> {
    const client = await ReceiptClient.accepted(node.stompPort);
    let refused: string | null = null;
    for (let left = count; left > 0 && refused === null; left -= 64) {
      const numbers = Array.from({ length: Math.min(left, 64) }, () => this.#next++);
      const answers = numbers.map((number) => client.send(destination, String(number).padEnd(bodyBytes)));
      // The ERROR ends the connection, and answers all later SENDs too.
      const results = await Promise.all(answers);
      this.confirmed.push(...numbers.filter((_, i) => results[i] === 'RECEIPT'));
      refused = results.find((result) => result !== 'RECEIPT') ?? null;
    }
    client.raw.drop();
    return refused;
  }

  /** Acknowledges each confirmed message by itself, and checks that they arrive in order. */
  async drain(t: Test, node: ProcessNode): Promise<void> {
    const expected = this.confirmed.splice(0);
    const client = await ReceiptClient.accepted(node.stompPort);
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

/** With `afterKill`, the slave is killed while it makes room, and this function prepares its next start. */
async function replaceBacklog(
  t: Test,
  options: ProcessClusterOptions,
  afterKill?: (slave: ProcessNode) => void,
): Promise<void> {
  const backlog = await Backlog.start(t, options);
  const { cluster } = backlog;
  const [a, , c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  await backlog.makeMaster(a);
  const count = Math.floor((0.6 * diskMebibytes * mebibyte) / bodyBytes);
  const fill = (): Promise<unknown> =>
    until('the backlog', async () => (await backlog.send(a, count - backlog.confirmed.length)) === null);
  const caughtUp = async (): Promise<void> => {
    const { commitIndex } = (await cluster.status(a))!;
    await until('node c to catch up', async () => ((await cluster.status(c))?.commitIndex ?? 0) >= commitIndex);
  };
  await fill();
  await caughtUp();
  await cluster.kill(c);
  await backlog.drain(t, a);
  await fill();
  cluster.revive(c);
  if (afterKill !== undefined) {
    await cluster.logged(c, /deleting the records that the snapshot of entry \d+ no longer lists/);
    await cluster.kill(c);
    afterKill(c);
    cluster.revive(c);
  }
  await caughtUp();
  await backlog.makeMaster(c);
  await backlog.drain(t, c);
  t.notMatch(cluster.log(c), 'not enough disk space');
}

if (mayMount()) {
  t.test('only the first of three full disks is enlarged', (t) => enlargeFirstDisk(t, {}));

  t.test('a slave catches up with a backlog that has replaced its own', (t) => replaceBacklog(t, {}));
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

  t.test('the slave is killed while it deletes the old backlog', (t) => replaceBacklog(t, {}, () => {}));

  t.test('slaves of version 0.9.0 are kept from ending, too', async (t) => {
    const build = await buildReleased('0.9.0');
    await enlargeFirstDisk(t, { launch: (id) => (id === 'a' ? {} : { build }) });
  });

  t.test('a slave catches up with a master of version 0.9.0', async (t) => {
    const build = await buildReleased('0.9.0');
    await replaceBacklog(t, { launch: (id) => (id === 'c' ? {} : { build }) });
  });

  t.test('a slave that has begun to delete the old backlog goes back to version 0.9.0', async (t) => {
    const build = await buildReleased('0.9.0');
    await replaceBacklog(t, { launch: (id) => (id === 'c' ? {} : { build }) }, (slave) => {
      slave.launch = { build };
      // That version needs room for what is left of the old backlog, too.
      resize(slave, 2 * diskMebibytes);
    });
  });
}
