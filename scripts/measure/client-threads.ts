import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { clientLogin, RawClient } from '@lockstep/test/harness';
import type { ProcessCluster, RawFrame } from '@lockstep/test/harness';

import { measurement } from '../measurements.ts';
import { withCluster } from '../shared/clusters.ts';
import { print, wholeNumber } from '../shared/command-line.ts';

const { threads, seconds, clients, plain } = measurement(
  'client-threads',
  'One node without and with client threads: 100 msg/s with receipts and ACKs, and then many clients that connect at once. Needs Linux.',
)
  .option('--threads <n>', 'clientThreads of the second run', wholeNumber, 2)
  .option('--seconds <n>', 'length of the steady load, after half as much warm-up', wholeNumber, 8)
  .option('--clients <n>', 'clients that connect at once', wholeNumber, 1600)
  .option('--plain', 'plain TCP instead of TLS with users', false)
  .parse()
  .opts();

const SEND_EVERY_MS = 10;

/** CPU time in microseconds, of the main thread and of all threads. */
function readCpu(pid: number): { readonly main: number; readonly all: number } {
  const of = (task: string): number =>
    Number(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'latin1').split(' ')[0]) / 1000;
  return { main: of(String(pid)), all: readdirSync(`/proc/${pid}/task`).reduce((sum, task) => sum + of(task), 0) };
}

/** Unlike `RawClient.frame`, this does not poll. */
async function next(client: RawClient, command: string, from: number): Promise<RawFrame> {
  for (;;) {
    const found = client.frames.slice(from).find((frame) => frame.command === command);
    if (found !== undefined) return found;
    if (client.ended) throw new Error(`the connection ended before ${command}: ${client.told()}`);
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        client.socket.off('data', wake).off('end', wake).off('close', wake);
        resolve();
      };
      client.socket.on('data', wake).on('end', wake).on('close', wake);
    });
  }
}

async function connect(cluster: ProcessCluster): Promise<RawClient> {
  const client = await RawClient.open(cluster.nodes[0]!.stompPort, cluster.ca);
  client.say(`CONNECT\naccept-version:1.2\nlogin:${clientLogin.login}\npasscode:${clientLogin.passcode}\n\n\0`);
  await next(client, 'CONNECTED', 0);
  return client;
}

/** Sends one message after the other, and acknowledges each. Returns the milliseconds until their receipts, sorted. */
async function exchange(client: RawClient, isOver: () => boolean): Promise<number[]> {
  const times: number[] = [];
  while (!isOver()) {
    const [startMs, from] = [performance.now(), client.frames.length];
    client.say(`SEND\ndestination:/queue/steady\nreceipt:r\n\n${'x'.repeat(256)}\0`);
    await next(client, 'RECEIPT', from);
    times.push(performance.now() - startMs);
    client.say(`ACK\nid:${(await next(client, 'MESSAGE', from)).headers['ack']}\n\n\0`);
    await sleep(Math.max(0, startMs + SEND_EVERY_MS - performance.now()));
  }
  return times.sort((a, b) => a - b);
}

function after(ms: number): () => boolean {
  const endMs = performance.now() + ms;
  return () => performance.now() >= endMs;
}

async function run(cluster: ProcessCluster): Promise<void> {
  await cluster.master();
  const pid = cluster.nodes[0]!.process!.pid!;
  const client = await connect(cluster);
  client.say('SUBSCRIBE\nid:0\ndestination:/queue/steady\nack:client-individual\n\n\0');
  await exchange(client, after(seconds * 500));
  const idle = readCpu(pid);
  const { length } = await exchange(client, after(seconds * 1000));
  const steady = readCpu(pid);
  const kibibytes = Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1]);
  const each = (micros: number): string => (micros / length).toFixed(0);
  print(
    `  ${length} messages: ${each(steady.main - idle.main)} µs each on the main thread, ${each(steady.all - idle.all)} µs on all`,
  );
  print(`  memory: ${(kibibytes / 1024).toFixed(0)} MiB`);
  let isConnected = false;
  const receipts = exchange(client, () => isConnected);
  const results = await Promise.allSettled(Array.from({ length: clients }, () => connect(cluster)));
  const crowd = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  isConnected = true;
  const times = await receipts;
  const mainMs = (readCpu(pid).main - steady.main) / 1000 / clients;
  print(
    `  ${clients} clients at once: ${mainMs.toFixed(2)} ms each on the main thread, with the other client's messages`,
  );
  print(
    `  receipts of the other client meanwhile: p99 ${times[Math.floor(times.length * 0.99)]!.toFixed(0)} ms (measured in the process that connects)`,
  );
  if (crowd.length < clients) print(`  ${clients - crowd.length} clients could not connect`);
  for (const one of [client, ...crowd]) one.drop();
}

for (const count of [0, threads]) {
  print(`clientThreads: ${count}`);
  await withCluster({ nodes: 1, secured: !plain, flags: ['--client-threads', String(count)] }, run);
}
