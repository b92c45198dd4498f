import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { AlarmWatch } from '../harness/alarm-watch.ts';
import { mayMount, ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { underModestLoad } from './modest-load.ts';

const mebibyte = 1024 * 1024;
/** The pattern needs its second part, because the log line about a full disk also contains the first part. */
const recovered = /disk space is available again: SENDs are accepted/;

/**
 * Fills the node's file system. The node is suspended meanwhile: a running node would release its reserve, and this
 * function would fill that space too.
 */
function fill(node: ProcessNode): void {
  node.process?.kill('SIGSTOP');
  const file = openSync(join(node.data, 'somebody-elses'), 'a');
  try {
    for (const bytes of [mebibyte, 65_536, 4096]) {
      const piece = Buffer.alloc(bytes, 1);
      try {
        while (writeSync(file, piece) === bytes);
      } catch {
        // Smaller pieces may still fit.
      }
    }
  } finally {
    closeSync(file);
    node.process?.kill('SIGCONT');
  }
}

function logOf(node: ProcessNode): string {
  return readFileSync(`${node.data}.log`, 'utf8');
}

t.test('a master that cannot write stops with a remedy, and a slave takes over without losing messages', async (t) => {
  await underModestLoad(t, async ({ cluster, progress, run }) => {
    const master = await cluster.settled();
    const child = master.process!;
    const ended = new Promise((resolve) => child.once('close', resolve));
    // A test runner's own handler would let SIGXFSZ end the process.
    t.notMatch(readFileSync(`/proc/${child.pid}/environ`, 'utf8'), 'NODE_OPTIONS');
    // From now on none of its files may grow: the next write fails, as on a full disk.
    await run.fault('full', `full disk of ${master.id}`, async () => {
      execFileSync('prlimit', ['--pid', String(child.pid), '--fsize=1']);
      await ended;
    });
    t.same({ code: child.exitCode, signal: child.signalCode }, { code: 1, signal: null });
    await until('the last line', () => logOf(master).includes('this node stops'));
    t.match(
      logOf(master),
      /"level":"fatal".*"advice":"free space for the data directory.*"msg":"this node stops: write journal\/\S+: EFBIG/,
    );
    const next = await cluster.master(master);
    t.not(next.id, master.id);
    await progress(300);
    cluster.revive(master);
    await progress(300);
    await cluster.settled();
  });
});

/** Sends messages until one is refused. Resolves with the number of receipts and the ERROR. */
async function sendUntilRefused(
  node: ProcessNode,
  from: number,
  destination = '/queue/kept',
  bytes = 1000,
): Promise<{ receipts: number; error: RawFrame }> {
  const client = await RawClient.connected(node.stompPort);
  for (let i = from; ; i++) {
    client.say(`SEND\ndestination:${destination}\nreceipt:${i}\n\n${String(i).padEnd(bytes, '.')}\0`);
    const isAnswered = (): boolean => client.count('RECEIPT') > i - from || client.count('ERROR') > 0;
    await until('an answer', isAnswered);
    if (client.count('ERROR') > 0) return { receipts: i - from, error: await client.frame('ERROR') };
  }
}

// The other tests need the permission to mount file systems.
if (mayMount()) {
  t.test(
    'a node with a full disk refuses SENDs, delivers stored messages, and recovers when space is free',
    async (t) => {
      // These limits are based on the journal alone, so SENDs are refused because a write has failed.
      const limits = 'softLimitBytes: 18MiB, hardLimitBytes: 20MiB';
      const config = `journal: { segmentBytes: 1MiB, cacheBytes: 1MiB, ${limits} }`;
      const cluster = await ProcessCluster.start({ config, dataBytes: 24 * mebibyte, nodes: 1 });
      t.teardown(async () => cluster.stop(!t.passing()));
      const master = await cluster.settled();
      const { process: child } = master;
      await until('the disk space reserve', () => logOf(master).includes('allocated the disk space reserve'));
      const alarms = await AlarmWatch.at({ ...master, log: () => logOf(master) });
      const told = {
        raised: /SENDs are refused until disk space is available again/,
        resolved: recovered,
      };
      fill(master);
      const { receipts, error } = await sendUntilRefused(master, 0);
      t.match(error.headers, { message: /^SEND \/queue\/kept: the disk is full/ });
      await cluster.logged(master, /"level":"warn".*the disk is full: released the disk space reserve/);
      await cluster.logged(
        master,
        /"level":"error".*the disk is full: SENDs are refused until disk space is available again/,
      );
      t.match(await alarms.raised('disk-full', told), {
        severity: 'critical',
        about: null,
        reason: /the disk is full/,
      });
      const consumer = await RawClient.connected(master.stompPort);
      consumer.say('SUBSCRIBE\nid:0\ndestination:/queue/kept\nack:client\n\n\0');
      await until('all accepted messages', () => consumer.count('MESSAGE') >= receipts);
      const got = consumer.frames.filter(({ command }) => command === 'MESSAGE');
      t.same(
        got.slice(0, receipts).map(({ body }) => Number.parseInt(body.toString(), 10)),
        Array.from({ length: receipts }, (_, i) => i),
      );
      consumer.say(`ACK\nid:${got.at(-1)?.headers['ack'] ?? ''}\nreceipt:acked\n\n\0`);
      t.ok(await consumer.receipt('acked'), 'the messages are settled');
      rmSync(join(master.data, 'somebody-elses'));
      await cluster.logged(master, recovered);
      const producer = await RawClient.connected(master.stompPort);
      producer.say('SEND\ndestination:/queue/kept\nreceipt:after\n\nafter\0');
      t.ok(await producer.receipt('after'));
      t.equal(master.process, child, 'the master has not stopped');
      await alarms.resolved('disk-full', told);
      alarms.close();
      consumer.drop();
      producer.drop();
    },
  );

  t.test('a disk of 100 MiB works with the default limits, and a stream leaves half of it to queues', async (t) => {
    const config = 'destinations: [{ match: /topic/events, retainFor: 7d }]';
    const cluster = await ProcessCluster.start({ config, dataBytes: 100 * mebibyte, nodes: 1 });
    t.teardown(async () => cluster.stop(!t.passing()));
    const node = await cluster.settled();
    await until('the disk space reserve', () => logOf(node).includes('allocated the disk space reserve'));
    const { receipts, error } = await sendUntilRefused(node, 0, '/topic/events', mebibyte);
    t.match(error.headers, { message: /streams take 50% of the disk/ });
    t.ok(receipts >= 30, `${receipts} MiB`);
    const producer = await RawClient.connected(node.stompPort);
    producer.say('SEND\ndestination:/queue/kept\nreceipt:after\n\nafter\0');
    t.ok(await producer.receipt('after'));
    producer.drop();
  });

  t.test('a master with a full disk hands over to a slave with space, and producers continue there', async (t) => {
    const config = 'journal: { segmentBytes: 1MiB, cacheBytes: 1MiB }';
    const cluster = await ProcessCluster.start({ config, dataBytes: 48 * mebibyte });
    t.teardown(async () => cluster.stop(!t.passing()));
    const full = await cluster.settled();
    await until('the disk space reserve', () => logOf(full).includes('allocated the disk space reserve'));
    fill(full);
    const next = await until('another master', async () => {
      const master = await cluster.settled();
      return master !== full && master;
    });
    await cluster.logged(
      full,
      new RegExp(`the disk is full: transferring mastership to node ${next.id}, whose disk has space`),
    );
    const producer = await RawClient.connected(full.stompPort);
    producer.say('SEND\ndestination:/queue/kept\nreceipt:after\n\nafter\0');
    t.ok(await producer.receipt('after'), 'also through the full node');
    producer.drop();
  });

  t.test(
    'a node killed with a full disk starts again, delivers stored messages, and accepts SENDs when space is free',
    async (t) => {
      const limits = 'softLimitBytes: 18MiB, hardLimitBytes: 20MiB';
      const config = `journal: { segmentBytes: 1MiB, cacheBytes: 1MiB, ${limits} }`;
      const cluster = await ProcessCluster.start({ config, dataBytes: 24 * mebibyte, nodes: 1 });
      t.teardown(async () => cluster.stop(!t.passing()));
      const [node] = cluster.nodes as [ProcessNode];
      await until('the disk space reserve', () => logOf(node).includes('allocated the disk space reserve'));
      const producer = await RawClient.connected(node.stompPort);
      for (let i = 0; i < 500; i++)
        producer.say(`SEND\ndestination:/queue/kept\nreceipt:${i}\n\n${String(i).padEnd(1000, '.')}\0`);
      t.ok(await producer.receipt('499'));
      // Failed starts of the released version on a full disk leave such empty lock files.
      for (const id of ['2f1c0c5e-0000-4000-8000-000000000001', '2f1c0c5e-0000-4000-8000-000000000002'])
        writeFileSync(join(node.data, `lock.${id}`), '');
      // The node is killed before the disk is filled, because a running node may release its reserve.
      await cluster.kill(node);
      fill(node);
      producer.drop();
      t.throws(
        () => writeFileSync(join(node.data, 'one-byte'), '1'),
        { code: 'ENOSPC' },
        'the file system is completely full',
      );
      rmSync(join(node.data, 'one-byte'));

      const before = readdirSync(node.data);
      renameSync(join(node.data, 'reserve'), join(node.data, 'not-the-reserve'));
      cluster.revive(node);
      await until('the node to stop', () => node.process === null && logOf(node).includes('cannot be used'));
      t.match(logOf(node), /cannot be used: its disk or quota is full: free some space/);
      renameSync(join(node.data, 'not-the-reserve'), join(node.data, 'reserve'));
      t.same(readdirSync(node.data), before, 'a failed start leaves no files behind');

      cluster.revive(node);
      await cluster.settled();
      t.same(
        readdirSync(node.data).filter((name) => name.startsWith('lock')),
        ['lock'],
      );
      const { receipts, error } = await sendUntilRefused(node, 500);
      t.match(error.headers, { message: /^SEND \/queue\/kept: the disk is full/ });
      const consumer = await RawClient.connected(node.stompPort);
      consumer.say('SUBSCRIBE\nid:0\ndestination:/queue/kept\nack:client\n\n\0');
      await until('all accepted messages', () => consumer.count('MESSAGE') >= 500 + receipts);
      const got = consumer.frames.filter(({ command }) => command === 'MESSAGE');
      t.same(
        got.map(({ body }) => Number.parseInt(body.toString(), 10)),
        Array.from({ length: 500 + receipts }, (_, i) => i),
      );
      consumer.say(`ACK\nid:${got.at(-1)?.headers['ack'] ?? ''}\nreceipt:acked\n\n\0`);
      t.ok(await consumer.receipt('acked'), 'the messages are settled');

      rmSync(join(node.data, 'somebody-elses'));
      await cluster.logged(node, recovered);
      const next = await RawClient.connected(node.stompPort);
      next.say('SEND\ndestination:/queue/kept\nreceipt:after\n\nafter\0');
      t.ok(await next.receipt('after'));
      consumer.drop();
      next.drop();
    },
  );
}
