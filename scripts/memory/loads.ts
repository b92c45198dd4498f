/** The loads of `pnpm measure memory`. */
import { until } from '@lockstep/test/harness';

import { things } from '../growth/things.ts';
import type { Thing } from '../growth/things.ts';
import { frame, range } from '../harness/load-client.ts';
import type { Stage, StageClient } from './stage.ts';

export interface Outcome {
  readonly note: string;
  /** The node has closed or refused clients that it must serve if they are its only load. */
  readonly isFault?: boolean;
}

export interface Load {
  readonly settings?: object | undefined;
  run(stage: Stage): Promise<Outcome>;
}

export const send = (to: string, bytes: number, ...headers: readonly string[]): string =>
  `${['SEND', `destination:${to}`, `content-length:${bytes}`, ...headers].join('\n')}\n\n${'x'.repeat(bytes)}\0`;
export const subscribe = (to: string, ...headers: readonly string[]): string =>
  frame('SUBSCRIBE', 'id:0', `destination:${to}`, ...headers);
const sum = (numbers: readonly number[]): number => numbers.reduce((one, other) => one + other, 0);
export const received = (clients: readonly StageClient[]): number => sum(clients.map(({ messages }) => messages));

export const pause = (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));
const jobsPerResult = 100;

export function acknowledgeAll(client: StageClient): void {
  client.onMessage = (ack) => client.socket.say(frame('ACK', `id:${ack}`));
}

/** Waits until the clients have `count` messages together, or have got none for ten seconds. */
async function receive(clients: readonly StageClient[], count: number): Promise<void> {
  let last = { count: -1, atMs: 0 };
  const hasEnded = (): boolean => {
    if (received(clients) > last.count) last = { count: received(clients), atMs: performance.now() };
    return last.count >= count || performance.now() - last.atMs > 10_000;
  };
  await until('the messages', hasEnded, Infinity);
}

async function judge(clients: readonly StageClient[], wanted: number, messages: number): Promise<Outcome> {
  await receive(clients, messages);
  const refused = wanted - clients.length;
  const closed = clients.filter(({ isClosed }) => isClosed).length;
  const error = clients.find((client) => client.error !== null)?.error;
  const note = `${refused} of ${wanted} clients refused and ${closed} closed${error ? ` (${error})` : ''}, ${received(clients)} of ${messages} messages`;
  return { note, isFault: refused + closed > 0 || received(clients) < messages };
}

/**
 * Lets a worker send the result of its jobs over a second connection, and then acknowledge them. It begins when `start`
 * resolves. A result stands for many jobs, which saves the node's time.
 */
function workWithResults(worker: StageClient, results: StageClient, start: Promise<void>, onDone: () => void): void {
  const jobs: string[] = [];
  const work = async (): Promise<void> => {
    await start;
    while (jobs.length > 0) {
      const batch = jobs.slice(0, jobsPerResult);
      if (!(await results.request(send('/topic/results', 10)))) return;
      worker.socket.say(batch.map((ack) => frame('ACK', `id:${ack}`)).join(''));
      jobs.splice(0, batch.length).forEach(onDone);
    }
  };
  worker.onMessage = (ack) => {
    if (jobs.push(ack) === 1) void work();
  };
}

/** Everyday situations that take much memory. */
export const situations: Readonly<Record<string, Load>> = {
  'stalled-browsers': {
    async run(stage) {
      for (const { socket } of await stage.subscribe(150, subscribe('/topic/prices'), true)) socket.pause();
      const reader = await stage.subscribe(1, subscribe('/topic/prices'), true);
      await stage.produce(1500, 50, () => send('/topic/prices', 10_000));
      return judge(reader, 1, 1500);
    },
  },
  'stalled-topics': {
    async run(stage) {
      for (let i = 0; i < 40; i++) (await stage.subscribe(1, subscribe(`/topic/own.${i}`)))[0]?.socket.pause();
      const reader = await stage.subscribe(1, subscribe('/topic/own.0'));
      await stage.produce(10_000, 40, (i) => send(`/topic/own.${i % 40}`, 100_000));
      return judge(reader, 1, 250);
    },
  },
  'slow-subscribers': {
    async run(stage) {
      const readers = await stage.subscribe(40, subscribe('/topic/batch', 'ack:client', 'prefetch-count:400'));
      const lastAcks = new Map<StageClient, string>();
      for (const reader of readers) reader.onMessage = (ack) => void lastAcks.set(reader, ack);
      const acknowledge = (reader: StageClient): void => reader.socket.say(frame('ACK', `id:${lastAcks.get(reader)}`));
      const producing = stage.produce(8000, 100, () => send('/topic/batch', 20_000));
      // Each reader has another pace, so they spread over the burst, and share few messages.
      for (let round = 1; readers.some(({ messages, isClosed }) => messages < 8000 && !isClosed); round++) {
        await pause(10);
        for (const [i, reader] of readers.entries()) {
          if (round % (i + 1) !== 0 || !lastAcks.has(reader)) continue;
          acknowledge(reader);
          lastAcks.delete(reader);
        }
      }
      return judge(readers, 40, 40 * (await producing));
    },
  },
  'large-messages': {
    async run(stage) {
      const workers = await stage.subscribe(8, subscribe('/queue/large', 'ack:client-individual'));
      workers.forEach(acknowledgeAll);
      await Promise.all(range(0, 8, () => stage.produce(100, 4, () => send('/queue/large', 1_000_000))));
      return judge(workers, 8, 800);
    },
  },
  backlog: {
    async run(stage) {
      const count = await stage.produce(40_000, 500, () => send('/queue/backlog', 10_000));
      stage.stored += count;
      return { note: `${count} messages of 10 KB`, isFault: count < 40_000 };
    },
  },
  'many-readers': {
    async run(stage) {
      const readers = await stage.subscribe(1500, subscribe('/topic/read'));
      await stage.subscribe(1, subscribe('/topic/other'));
      await stage.produce(5000, 100, (i) => send(i % 2 === 0 ? '/topic/read' : '/topic/other', 20));
      return judge(readers, 1500, 1500 * 2500);
    },
  },
  delayed: {
    async run(stage) {
      const worker = await stage.subscribe(1, subscribe('/queue/delayed'));
      const later = (i: number): string => send('/queue/delayed', 1, `AMQ_SCHEDULED_DELAY:${86_400_000 + i}`);
      const count = await stage.produce(1_000_000, 5000, later);
      await stage.produce(1, 1, () => send('/queue/delayed', 1));
      const { isFault } = await judge(worker, 1, 1);
      return { note: `${count} delayed messages`, isFault: isFault === true || count < 1_000_000 };
    },
  },
  workers: {
    async run(stage) {
      const count = await stage.produce(400_000, 5000, () => send('/queue/jobs', 50));
      const workers = await stage.subscribe(400, subscribe('/queue/jobs', 'ack:client'));
      stage.stored += count;
      // A small node stops the windows before they are full.
      await receive(workers, count);
      return judge(workers, 400, received(workers));
    },
  },
  burst: {
    async run(stage) {
      const readers = await stage.subscribe(500, subscribe('/topic/burst'));
      await stage.produce(6000, 6000, () => send('/topic/burst', 50));
      return judge(readers, 500, 500 * 6000);
    },
  },
  'busy-workers': {
    async run(stage) {
      const count = await stage.produce(260_000, 5000, () => send('/queue/busy', 50));
      const clients = await Promise.all(range(0, 480, () => stage.connect()));
      const connected = clients.filter((client) => client !== null);
      if (connected.length < 480) return { note: `${connected.length} of 480 clients connected`, isFault: true };
      const workers = connected.slice(0, 240);
      let done = 0;
      const subscribing = workers.map((worker) => worker.request(subscribe('/queue/busy', 'ack:client-individual')));
      // The windows fill, as far as the node lets them.
      const start = Promise.all(subscribing).then(() => receive(workers, 240_000));
      for (const [i, worker] of workers.entries()) workWithResults(worker, connected[240 + i]!, start, () => done++);
      await until('the jobs', () => done >= count || connected.some(({ isClosed }) => isClosed));
      return judge(connected, 480, 260_000);
    },
  },
  'hung-subscriber': {
    async run(stage) {
      const hung = await stage.subscribe(1, subscribe('/topic/rare', 'ack:client'));
      await stage.subscribe(1, subscribe('/topic/busy', "selector:kind = 'none'"));
      // Each of its messages is followed by enough others to fill a slab of `copyBytes`.
      const frameOf = (i: number): string => (i % 9 === 0 ? send('/topic/rare', 100) : send('/topic/busy', 1000));
      const count = await stage.produce(9 * 15_000, 900, frameOf);
      const { note, isFault } = await judge(hung, 1, 1);
      return { note: `${count} sent, ${note}`, isFault: isFault === true || count < 9 * 15_000 };
    },
  },
  'slow-jobs': {
    async run(stage) {
      const count = await stage.produce(160, 4, () => send('/queue/slow', 2_000_000));
      const connecting = range(0, 40, async () => {
        const worker = await stage.connect();
        if (worker === null) return [];
        worker.onMessage = (ack) => {
          worker.socket.pause();
          void pause(4000).then(() => {
            worker.socket.say(frame('ACK', `id:${ack}`));
            return worker.socket.resume();
          });
        };
        worker.socket.say(subscribe('/queue/slow', 'ack:client-individual', 'prefetch-count:4'));
        // The worker begins busy, and reads nothing. Once a socket has been read, its buffer grows, and could hold all
        // the worker's messages.
        worker.socket.pause();
        await pause(15_000);
        worker.socket.resume();
        return [worker];
      });
      return judge((await Promise.all(connecting)).flat(), 40, count);
    },
  },
  'large-senders': {
    async run(stage) {
      const text = send('/queue/uploads', 5 * 2 ** 20);
      const count = sum(await Promise.all(range(0, 20, () => stage.produce(1, 1, () => text))));
      stage.stored += count;
      return { note: `${count} of 20 messages of 5 MiB`, isFault: count < 20 };
    },
  },
  'large-jobs': {
    async run(stage) {
      const workers = await stage.subscribe(250, subscribe('/queue/files', 'ack:client-individual'));
      workers.forEach(acknowledgeAll);
      await stage.produce(250, 4, () => send('/queue/files', 1_000_000));
      return judge(workers, 250, 250);
    },
  },
  'stalled-sockets': {
    async run(stage) {
      for (const { socket } of await stage.subscribe(600, subscribe('/topic/ticks'))) socket.pause();
      const count = await stage.produce(400, 20, () => send('/topic/ticks', 10_000));
      return { note: `${count} messages of 10 KB`, isFault: count < 400 };
    },
  },
};

/** A thing whose memory levels off is never refused. Its load ends at this multiple of the thing's usual number. */
const timesUsualMax = 1000;
/** The load of a thing that the node creates slowly ends after this time. */
const growingMsMax = 240_000;

/** Each of these leaves a message that a worker can take. */
const queuedThings = [things['message'], things['queue'], things['expiring-queue']];

async function growUntilRefused(thing: Thing, stage: Stage): Promise<Outcome> {
  const { usual, frames, beside, permanent, connect, perConnection = 500, lasts } = thing;
  if (frames === undefined) return { note: `${10 * usual} in the settings` };
  if (permanent !== undefined) await (await stage.connect(['client-id:permanent']))?.request(permanent);
  const endMs = performance.now() + growingMsMax;
  const batch = beside === undefined ? perConnection : Math.min(perConnection, usual);
  const countMax = usual * (lasts === 'gone' || thing.limitedBy === 'duplicates.ids' ? 100 : timesUsualMax);
  const create = async (from: number): Promise<string | null> => {
    const client = await stage.connect(connect?.(from) ?? []);
    const text = range(from, from + batch, (i) => (beside?.(i) ?? '') + frames(i)).join('');
    if ((await client?.request(text)) !== true) return client?.error?.replace(/\S*\/\S*: /, '') ?? 'closed';
    if (queuedThings.includes(thing)) stage.stored += batch;
    if (lasts !== 'connected') client!.socket.drop();
    return null;
  };
  const clients = Math.ceil(50 / batch);
  let count = 0;
  for (; count < countMax && performance.now() < endMs; count += clients * batch) {
    const refusals = await Promise.all(range(0, clients, (i) => create(count + i * batch)));
    const refusal = refusals.find((one) => one !== null);
    if (refusal !== undefined) return { note: `refused at ${count}: ${refusal}` };
  }
  return { note: `not refused at ${count}` };
}

/** The things of `pnpm measure growth`, each until the node refuses it. */
export const growths: Readonly<Record<string, Load>> = Object.fromEntries(
  Object.entries(things).map(([name, thing]) => [
    name,
    { settings: thing.settings?.(10 * thing.usual), run: (stage: Stage) => growUntilRefused(thing, stage) },
  ]),
);

/** Lets a worker take all messages of all queues. Returns their number. */
export async function drain(stage: Stage, stored: number): Promise<number> {
  const worker = await stage.subscribe(1, subscribe('/queue/>'));
  if (worker.length === 0) return -1;
  await receive(worker, stored);
  return received(worker);
}
