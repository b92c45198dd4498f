/**
 * With default settings, each way to subscribe gets a whole burst that it is too slow for, beside a fast subscriber and
 * frozen ones. In full length, the ways stay slow for more than a minute. A short run takes a sample.
 */
import { spawn } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { connect } from '@lockstep/client';
import type { StompClient } from '@lockstep/client';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { NumberedClient } from '../harness/numbered-client.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';
import { javaOptionsFor } from './java.ts';
import { openWireUriOf, startJmsCluster } from './jms-cluster.ts';

interface Burst {
  readonly name: string;
  readonly count: number;
  readonly bytes: number;
  /** The time that a slow subscriber takes for each message. */
  readonly pauseMs: number;
  readonly isSample: boolean;
}

const slowMs = isShortRun ? 1000 : 70_000;
/** Each burst exceeds what a window, a backlog and the buffer of a client hold together. */
const bursts: readonly Burst[] = [
  { name: 'small', count: 60_000, bytes: 1000, pauseMs: 50, isSample: false },
  { name: 'large', count: 1200, bytes: 50_000, pauseMs: 500, isSample: true },
];
/** A second topic gets one message for so many of the first. */
const secondEvery = 10;

interface Scene extends Burst {
  readonly t: Test;
  readonly node: ProcessNode;
  readonly topic: string;
  /** Shared by all its ways, and by a loop that stands still. */
  readonly client: StompClient;
}

/** By the name of each way: `ok` once it has got all messages in order, or what went wrong. */
type Outcomes = Record<string, Promise<string>>;

// oxlint-disable-next-line no-restricted-globals -- The pause imitates the work of a subscriber.
const pause = (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));

/** Returns a function that takes the time for one message, or none once the subscriber has been slow for long. */
function createWork({ pauseMs }: Burst): () => Promise<void> {
  let endMs: number | null = null;
  return async () => {
    endMs ??= performance.now() + slowMs;
    const ms = Math.min(pauseMs, endMs - performance.now());
    if (ms > 0) await pause(ms);
  };
}

function judge(numbers: readonly number[], count: number, errors: readonly string[] = []): string {
  const inOrder = numbers.filter((n, i) => n === i).length;
  return inOrder === count && numbers.length === count ? 'ok' : `${inOrder} of ${count} in order ${errors.join()}`;
}

async function subscribeWithStomp(scene: Scene, over: 'stream' | 'web-socket', ack: string): Promise<NumberedClient> {
  const client = await NumberedClient.open(cluster, scene.node, over);
  scene.t.teardown(() => void client.socket.destroy());
  await client.ask(`SUBSCRIBE\nid:1\ndestination:/topic/${scene.topic}\nack:${ack}`);
  return client;
}

async function awaitBurst(client: NumberedClient, { count }: Burst): Promise<string> {
  await until('the burst', () => client.numbers.length >= count || client.isClosed, Infinity);
  return judge(client.numbers, count, client.errors);
}

/** With `ack:auto`, it reads only when it has done its work. Otherwise it acknowledges each message after the work. */
function slowDown(client: NumberedClient, burst: Burst, ack: string): void {
  const work = createWork(burst);
  const ids: string[] = [];
  const workOff = async (): Promise<void> => {
    if (ack === 'auto') client.pause();
    for (const id of ids) {
      await work();
      if (ack !== 'auto') client.say(`ACK\nid:${id}\n\n\0`);
    }
    ids.length = 0;
    client.resume();
  };
  client.onMessage = (frame) => {
    if (ids.push(/\nack:(.*)/.exec(frame)?.[1] ?? '') === 1) void workOff();
  };
}

async function startStomp(scene: Scene): Promise<Outcomes> {
  const outcomes: Outcomes = {};
  for (const over of ['stream', 'web-socket'] as const) {
    for (const ack of isShortRun ? [over === 'stream' ? 'client' : 'auto'] : ['auto', 'client', 'client-individual']) {
      const client = await subscribeWithStomp(scene, over, ack);
      slowDown(client, scene, ack);
      outcomes[`STOMP, ${over}, ack:${ack}`] = awaitBurst(client, scene);
    }
  }
  return outcomes;
}

async function startJms({ t, node, topic, count, pauseMs }: Scene): Promise<Outcomes> {
  const topics = [`${topic}=${count}`, `${topic}.second=${count / secondEvery}`];
  const ways = ['auto', 'optimized', 'dupsOk', 'client', 'transacted']
    .flatMap((mode) => [1, 2].map((length) => [mode, ...topics.slice(0, length)]))
    .filter(([mode, ...own]) => !isShortRun || mode === (own.length === 1 ? 'dupsOk' : 'transacted'));
  const args = [openWireUriOf(node), `${pauseMs}`, `${slowMs}`, ...ways.map((way) => way.join(' '))];
  const options = [...javaOptionsFor('6'), '-Xmx2g', join(import.meta.dirname, 'SlowSubscribers.java')];
  const program = spawn('java', [...options, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(() => void program.kill());
  const lines = createInterface({ input: program.stdout })[Symbol.asyncIterator]();
  await lines.next();
  const names = ways.flatMap(([mode, ...own]) => own.map((_, i) => `JMS, ${mode}, topic ${i + 1} of ${own.length}`));
  return Object.fromEntries(names.map((name) => [name, lines.next().then(({ value }) => String(value))]));
}

/** Subscribes, and resolves with a function that runs the loop. */
async function prepareLoop(
  { client, topic, count }: Scene,
  ack: 'auto' | 'client' | 'client-individual',
): Promise<(work: () => Promise<void>) => Promise<string>> {
  const subscription = await client.subscribe(`/topic/${topic}`, { ack });
  return async (work) => {
    const numbers: number[] = [];
    for await (const message of subscription) {
      if (message.gap) break;
      await work();
      if (ack !== 'auto') void message.ack();
      if (numbers.push(Number(message.headers.get('n'))) === count) break;
    }
    return judge(numbers, count);
  };
}

async function startOwnClient(scene: Scene): Promise<Outcomes> {
  const { client, topic, count } = scene;
  const outcomes: Outcomes = {};
  for (const ack of isShortRun ? (['auto'] as const) : (['auto', 'client', 'client-individual'] as const))
    outcomes[`subscribe, ${ack}`] = (await prepareLoop(scene, ack))(createWork(scene));
  const [work, { promise, resolve }] = [createWork(scene), Promise.withResolvers<string>()];
  const numbers: number[] = [];
  await client.work(`/topic/${topic}`, async (job) => {
    await work();
    const n = Number(job.headers.get('n'));
    if (n !== numbers.length || numbers.push(n) === count) resolve(judge(numbers, count));
  });
  return { ...outcomes, work: promise };
}

async function produce({ t, topic, count, bytes }: Scene): Promise<void> {
  const producer = await NumberedClient.open(cluster, master, 'stream');
  t.teardown(() => void producer.socket.destroy());
  const body = 'x'.repeat(bytes);
  for (let n = 0; n < count; n++) {
    producer.say(`SEND\ndestination:/topic/${topic}\nn:${n}\n\n${body}\0`);
    if (n % secondEvery === 0)
      producer.say(`SEND\ndestination:/topic/${topic}.second\nn:${n / secondEvery}\n\n${body}\0`);
  }
  await producer.ask('SEND\ndestination:/topic/end');
}

t.setTimeout(0);
const config = JSON.stringify({ limits: { processBytes: '512MiB' } });
const cluster = await startJmsCluster({ nodes: isShortRun ? 1 : 3, config });
t.teardown(async () => cluster.stop(!t.passing()));
const master = await cluster.settled();

for (const burst of bursts.filter(({ isSample }) => isSample || !isShortRun)) {
  t.test(`each way to subscribe gets a burst of ${burst.name} messages`, async (t) => {
    const node = cluster.nodes.find((one) => one !== master && burst.name === 'large') ?? master;
    // A client that connects again would wait for ever for the messages that it has missed.
    const { promise: lost, resolve } = Promise.withResolvers<string>();
    const onDisconnected = (): void => resolve("Lockstep's client was disconnected");
    const client = await connect(`tcp://127.0.0.1:${node.stompPort}`, { onDisconnected });
    t.teardown(async () => client.close());
    const scene = { ...burst, t, node, client, topic: burst.name };
    const [fast, frozen] = [
      await subscribeWithStomp(scene, 'stream', 'auto'),
      await subscribeWithStomp(scene, 'stream', 'auto'),
    ];
    frozen.pause();
    const runStandingLoop = await prepareLoop(scene, 'auto');
    const outcomes = { ...(await startJms(scene)), ...(await startStomp(scene)), ...(await startOwnClient(scene)) };
    await produce(scene);
    t.equal(await awaitBurst(fast, burst), 'ok', 'the fast one');
    for (const [name, outcome] of Object.entries(outcomes)) t.equal(await Promise.race([outcome, lost]), 'ok', name);
    const spool = join(node.data, 'spool');
    t.ok(existsSync(spool) && readdirSync(spool).length > 0, 'the messages of the frozen ones are on the disk');
    frozen.resume();
    t.equal(await awaitBurst(frozen, burst), 'ok', 'the frozen one');
    t.equal(await Promise.race([runStandingLoop(async () => {}), lost]), 'ok', 'the loop that stood still');
    await until('an empty spool', () => readdirSync(spool).length === 0);
  });
}
