import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';

import { clientLogin, NumberedClient, RawClient, until } from '@lockstep/test/harness';
import type { ProcessCluster, RawFrame } from '@lockstep/test/harness';

import type { Crowd } from '../bench/crowd-worker.ts';
import { startCluster, withBrokers } from '../harness/brokers.ts';
import { cpuDuring, megabytesOf, microsPerMessage } from '../harness/processes.ts';
import { medianOf, quantile, sum } from '../harness/statistics.ts';
import { formatTable } from '../harness/table.ts';
import { takeTurns } from '../harness/turns.ts';
import { measurement } from '../measurements.ts';
import { print, wholeNumber } from '../shared/command-line.ts';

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

/** The figures of one run, by their names in the table. */
type Figures = Readonly<Record<string, number>>;

/** A node and its steady client. */
class Subject {
  readonly #cluster: ProcessCluster;
  readonly #client: RawClient;

  private constructor(cluster: ProcessCluster, client: RawClient) {
    this.#cluster = cluster;
    this.#client = client;
  }

  static async warmUp(cluster: ProcessCluster): Promise<Subject> {
    const client = await RawClient.open((await cluster.master()).stompPort, cluster.ca);
    // Otherwise each SEND would wait until TCP has acknowledged the ACK before it.
    client.socket.setNoDelay();
    client.say(`${connectFrame}SUBSCRIBE\nid:0\ndestination:/queue/steady\nack:client-individual\n\n\0`);
    await exchange(client, 0, (sent) => sent === warmUpMessages);
    return new Subject(cluster, client);
  }

  async runSteadyLoad(): Promise<Figures> {
    const count = (seconds * 1000) / sendEveryMs;
    const { main, all } = await this.#measure(count, () =>
      exchange(this.#client, sendEveryMs, (sent) => sent === count),
    );
    return {
      '100 msg/s: CPU of all threads, µs/msg': all,
      '100 msg/s: CPU of the main thread, µs/msg': main,
      '100 msg/s: resident memory, MB': sum(megabytesOf(this.#cluster)),
    };
  }

  /** A producer and a consumer on the same kind of listener. */
  async runFullSpeed(over: 'stream' | 'web-socket'): Promise<Figures> {
    const open = (): Promise<NumberedClient> => NumberedClient.open(this.#cluster, this.#cluster.nodes[0]!, over);
    const producer = await open();
    const consumer = await open();
    await consumer.ask('SUBSCRIBE\nid:0\ndestination:/queue/fast');
    const { main, all, perSecond } = await this.#measure(messages, async () => {
      await producer.produce('/queue/fast', messages, 1000);
      await until('the messages', () => consumer.numbers.length >= messages);
    });
    for (const client of [producer, consumer]) await client.ask('DISCONNECT');
    const kind = over === 'stream' ? (plain ? 'stomp' : 'stomps') : plain ? 'ws' : 'wss';
    return {
      [`${kind} at full speed: CPU of the main thread, µs/msg`]: main,
      [`${kind} at full speed: CPU of all threads, µs/msg`]: all,
      [`${kind} at full speed: msg/s`]: perSecond,
    };
  }

  async runCrowd(): Promise<Figures> {
    const { nodes, ca } = this.#cluster;
    const workerData: Crowd = { port: nodes[0]!.stompPort, ca, clients, connectFrame };
    const crowd = new Worker(new URL('../bench/crowd-worker.ts', import.meta.url), { workerData });
    const exchangeUntilConnected = async (): Promise<readonly number[]> => {
      let isConnected = false;
      const receipts = exchange(this.#client, sendEveryMs, () => isConnected);
      await once(crowd, 'message');
      isConnected = true;
      return receipts;
    };
    const { result: times, cpuMs } = await cpuDuring(nodes, exchangeUntilConnected, 'main');
    await crowd.terminate();
    await exchange(this.#client, sendEveryMs, (sent) => sent === 100);
    return {
      [`${clients} clients at once: CPU of the main thread, µs/client`]: microsPerMessage(cpuMs, clients),
      [`${clients} clients at once: receipts p99 of another client, ms`]: quantile(times, 0.99),
    };
  }

  /** Returns the rate, and the microseconds for each message of the main thread and of all threads. */
  async #measure(count: number, work: () => Promise<unknown>): Promise<Record<'main' | 'all' | 'perSecond', number>> {
    const { nodes } = this.#cluster;
    const all = await cpuDuring(nodes, () => cpuDuring(nodes, work, 'main'), 'threads');
    const main = all.result;
    return {
      main: microsPerMessage(main.cpuMs, count),
      all: microsPerMessage(all.cpuMs, count),
      perSecond: count / main.seconds,
    };
  }
}

const loads = [(subject: Subject) => subject.runSteadyLoad()];
if (messages > 0)
  loads.push(
    (subject) => subject.runFullSpeed('stream'),
    (subject) => subject.runFullSpeed('web-socket'),
  );
if (clients > 0) loads.push((subject) => subject.runCrowd());

await withBrokers(async (keep) => {
  const subjects: Subject[] = [];
  for (const count of [0, threads]) {
    const cluster = await keep(startCluster({ nodes: 1, secured: !plain, flags: ['--client-threads', String(count)] }));
    subjects.push(await Subject.warmUp(cluster));
  }
  const rows: (readonly string[])[] = [];
  for (const measure of loads) {
    const columns = [...(await takeTurns(subjects, { runs, measure })).values()];
    for (const name of Object.keys(columns[0]![0] ?? {}))
      rows.push([name, ...columns.map((all) => medianOf(all, (figures) => figures[name]!).toFixed(0))]);
  }
  print(formatTable(['clientThreads', '0', String(threads)], rows));
});
