import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';

import { clientLogin, NumberedClient, RawClient, until } from '@lockstep/test/harness';
import type { ProcessCluster, RawFrame } from '@lockstep/test/harness';

import { measurement } from '../measurements.ts';
import { withCluster } from '../shared/clusters.ts';
import { print, wholeNumber } from '../shared/command-line.ts';
import type { Crowd } from '../shared/crowd-worker.ts';

const { threads, seconds, messages, clients, plain, runs } = measurement(
  'client-threads',
  'Two single nodes, without and with client threads, take turns: 100 msg/s with receipts and ACKs, messages as fast as possible with ack:auto, and then many clients that connect at once. Needs Linux.',
)
  .option('--threads <n>', 'clientThreads of the second node', wholeNumber, 2)
  .option('--runs <n>', 'runs of which the median counts', wholeNumber, 3)
  .option('--seconds <n>', 'length of a run of the steady load', wholeNumber, 3)
  .option('--messages <n>', 'messages of 1 KB in a run at full speed', wholeNumber, 20_000)
  .option('--clients <n>', 'clients that connect at once', wholeNumber, 1600)
  .option('--plain', 'TCP and WebSocket without TLS and users', false)
  .parse()
  .opts();

const sendEveryMs = 10;
/** Messages after which V8 has compiled their path, as on a node that has run for a minute. */
const warmUpMessages = 4000;
const connectFrame = `CONNECT\naccept-version:1.2\nlogin:${clientLogin.login}\npasscode:${clientLogin.passcode}\n\n\0`;

/** CPU time in microseconds, of the main thread and of all threads. */
function readCpu(pid: number): { readonly main: number; readonly all: number } {
  const of = (task: string): number =>
    Number(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'latin1').split(' ')[0]) / 1000;
  return { main: of(String(pid)), all: readdirSync(`/proc/${pid}/task`).reduce((sum, task) => sum + of(task), 0) };
}

function percentile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * share)]!;
}

/** Unlike `RawClient.frame`, this does not poll. */
async function next(client: RawClient, command: string, from: number): Promise<RawFrame> {
  for (;;) {
    const found = client.frames.slice(from).find((frame) => frame.command === command);
    if (found !== undefined) return found;
    await once(client.socket, 'data');
  }
}

/** Sends one message after the other, and acknowledges each. Returns the milliseconds until their receipts. */
async function exchange(client: RawClient, everyMs: number, isOver: (sent: number) => boolean): Promise<number[]> {
  const times: number[] = [];
  while (!isOver(times.length)) {
    const [startMs, from] = [performance.now(), client.frames.length];
    client.say(`SEND\ndestination:/queue/steady\nreceipt:r\n\n${'x'.repeat(256)}\0`);
    await next(client, 'RECEIPT', from);
    times.push(performance.now() - startMs);
    client.say(`ACK\nid:${(await next(client, 'MESSAGE', from)).headers['ack']}\n\n\0`);
    if (everyMs > 0) await sleep(Math.max(0, startMs + everyMs - performance.now()));
  }
  return times;
}

/** A node, its steady client, and the figures of its runs. */
class Subject {
  readonly figures = new Map<string, number[]>();
  readonly #cluster: ProcessCluster;
  readonly #client: RawClient;
  readonly #pid: number;

  private constructor(cluster: ProcessCluster, client: RawClient) {
    this.#cluster = cluster;
    this.#client = client;
    this.#pid = cluster.nodes[0]!.process!.pid!;
  }

  static async warmUp(cluster: ProcessCluster): Promise<Subject> {
    const client = await RawClient.open((await cluster.master()).stompPort, cluster.ca);
    // Otherwise each SEND would wait until TCP has acknowledged the ACK before it.
    client.socket.setNoDelay();
    client.say(`${connectFrame}SUBSCRIBE\nid:0\ndestination:/queue/steady\nack:client-individual\n\n\0`);
    await exchange(client, 0, (sent) => sent === warmUpMessages);
    return new Subject(cluster, client);
  }

  async runSteadyLoad(): Promise<void> {
    const [before, count] = [readCpu(this.#pid), (seconds * 1000) / sendEveryMs];
    await exchange(this.#client, sendEveryMs, (sent) => sent === count);
    const { main, all } = readCpu(this.#pid);
    this.#add('100 msg/s: CPU of all threads, µs/msg', (all - before.all) / count);
    this.#add('100 msg/s: CPU of the main thread, µs/msg', (main - before.main) / count);
    const status = readFileSync(`/proc/${this.#pid}/status`, 'latin1');
    this.#add('100 msg/s: resident memory, MB', Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1000);
  }

  /** A producer and a consumer on the same kind of listener. */
  async runFullSpeed(over: 'stream' | 'web-socket'): Promise<void> {
    const open = (): Promise<NumberedClient> => NumberedClient.open(this.#cluster, this.#cluster.nodes[0]!, over);
    const [producer, consumer] = [await open(), await open()];
    await consumer.ask('SUBSCRIBE\nid:0\ndestination:/queue/fast');
    const [before, startMs] = [readCpu(this.#pid), performance.now()];
    await producer.produce('/queue/fast', messages, 1000);
    await until('the messages', () => consumer.numbers.length >= messages);
    const [{ main, all }, tookMs] = [readCpu(this.#pid), performance.now() - startMs];
    const kind = over === 'stream' ? (plain ? 'stomp' : 'stomps') : plain ? 'ws' : 'wss';
    this.#add(`${kind} at full speed: CPU of the main thread, µs/msg`, (main - before.main) / messages);
    this.#add(`${kind} at full speed: CPU of all threads, µs/msg`, (all - before.all) / messages);
    this.#add(`${kind} at full speed: msg/s`, (messages * 1000) / tookMs);
    for (const client of [producer, consumer]) await client.ask('DISCONNECT');
  }

  async runCrowd(): Promise<void> {
    const { nodes, ca } = this.#cluster;
    const workerData: Crowd = { port: nodes[0]!.stompPort, ca, clients, connectFrame };
    const crowd = new Worker(new URL('../shared/crowd-worker.js', import.meta.url), { workerData });
    const before = readCpu(this.#pid);
    let isConnected = false;
    const receipts = exchange(this.#client, sendEveryMs, () => isConnected);
    await once(crowd, 'message');
    isConnected = true;
    const times = await receipts;
    const mainMicros = readCpu(this.#pid).main - before.main;
    this.#add(`${clients} clients at once: CPU of the main thread, µs/client`, mainMicros / clients);
    this.#add(`${clients} clients at once: receipts p99 of another client, ms`, percentile(times, 0.99));
    await crowd.terminate();
    await exchange(this.#client, sendEveryMs, (sent) => sent === 100);
  }

  #add(name: string, value: number): void {
    this.figures.set(name, [...(this.figures.get(name) ?? []), value]);
  }
}

const withNode = (count: number, use: (subject: Subject) => Promise<void>): Promise<void> =>
  withCluster({ nodes: 1, secured: !plain, flags: ['--client-threads', String(count)] }, async (cluster) =>
    use(await Subject.warmUp(cluster)),
  );

await withNode(0, (without) =>
  withNode(threads, async (threaded) => {
    const both = [without, threaded];
    for (let run = 0; run < runs; run++) for (const subject of both) await subject.runSteadyLoad();
    for (const over of ['stream', 'web-socket'] as const)
      for (let run = 0; run < runs && messages > 0; run++) for (const subject of both) await subject.runFullSpeed(over);
    for (let run = 0; run < runs && clients > 0; run++) for (const subject of both) await subject.runCrowd();
    print(`${'clientThreads'.padEnd(62)}${'0'.padStart(6)}${String(threads).padStart(6)}`);
    for (const name of without.figures.keys()) {
      const medians = both.map(({ figures }) => percentile(figures.get(name)!, 0.5).toFixed(0).padStart(6));
      print(`${name.padEnd(62)}${medians.join('')}`);
    }
  }),
);
