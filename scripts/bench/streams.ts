import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';

import { cpuMsOf, megabytesOf } from '../harness/processes.ts';
import type { MeasuredNode } from '../harness/processes.ts';
import { quantile } from '../harness/statistics.ts';
import { FrameCounter, streamHeaders, window } from './frame-counter.ts';
import { nowMs } from './plan.ts';
import type { ReplayPlan } from './replay-worker.ts';
import type { MasterWork, StreamResult } from './results.ts';
import type { System } from './systems/system.ts';
import { inPhase } from './trace/start-trace.ts';
import { noteEvent } from './trace/trace-file.ts';

const body = 'x'.repeat(256);
const followers = 100;
/** The messages a second while readers follow, and of the queue beside a replay. */
const steadyRate = 500;
/** Times without and with a replay take turns, so that other work on the machine affects them alike. */
const roundsMin = 3;

interface Length {
  readonly seconds: number;
  /** The minimum number of timed receipts of the other queue, both without a replay and beside one. */
  readonly samples: number;
}

type Open = (node: MeasuredNode) => Promise<FrameCounter>;

function sendFrame(destination: string, headers: string): string {
  return `SEND\ndestination:${destination}\n${headers}persistent:true\nreceipt:r\n\n${body}\0`;
}

/** Writes until there are that many messages, or the time is over. Returns their number and the rate. */
async function write(producer: FrameCounter, frame: string, count: number, seconds: number): Promise<[number, number]> {
  const [before, startMs, batch] = [producer.frames, performance.now(), frame.repeat(100)];
  let sent = 0;
  for (; sent < count && performance.now() - startMs < seconds * 1000; sent += 100) {
    await producer.reach(before + sent + 100 - window, 'the receipts of a stream');
    producer.say(batch);
  }
  await producer.reach(before + sent, 'the receipts of a stream');
  return [sent, (sent * 1000) / (performance.now() - startMs)];
}

/** Sends one message at a time, at most at the steady rate. Returns the times of the receipts, milliseconds. */
async function sendSteadily(producer: FrameCounter, frame: string, until: Promise<unknown>): Promise<number[]> {
  const times: number[] = [];
  const over = new AbortController();
  until.finally(() => over.abort()).catch(() => {});
  do {
    const sentMs = nowMs();
    producer.say(frame);
    await producer.reach(producer.frames + 1, 'a single receipt');
    times.push(nowMs() - sentMs);
    noteEvent('receipt', sentMs, nowMs());
    const waitMs = 1000 / steadyRate - times.at(-1)!;
    if (waitMs > 0) await pause(waitMs);
  } while (!over.signal.aborted);
  return times;
}

/** Resolves when the replay has begun. */
async function startReplay(plan: ReplayPlan): Promise<{ readonly rate: Promise<number> }> {
  const worker = new Worker(new URL('./replay-worker.ts', import.meta.url), { workerData: plan });
  const posted: number[] = [];
  worker.on('message', (value: number) => posted.push(value));
  const rate = once(worker, 'exit').then(() => posted[1]!);
  await Promise.race([once(worker, 'message'), rate]);
  return { rate };
}

async function workOf(node: MeasuredNode): Promise<MasterWork> {
  const text = await readFile(`/proc/${node.process?.pid}/io`, 'latin1');
  const of = (field: string): number => Number(new RegExp(`${field}: (\\d+)`).exec(text)?.[1]);
  const micros = cpuMsOf(node) * 1000;
  return { micros, calls: of('syscr') + of('syscw'), bytes: of('rchar') + of('wchar') };
}

/** Returns the master's work for a message, without readers and with readers at the slaves. */
async function measureFollowers(
  { nodes }: System,
  master: MeasuredNode,
  open: Open,
  seconds: number,
): Promise<[MasterWork, MasterWork]> {
  const [destination, slaves] = ['/queue/bench-followed', nodes.filter((node) => node !== master)];
  const producer = await open(master);
  const measure = async (): Promise<MasterWork> => {
    const before = await workOf(master);
    const { length } = await sendSteadily(producer, sendFrame(destination, streamHeaders), pause(seconds * 1000));
    const after = await workOf(master);
    const each = (key: keyof MasterWork): number => (after[key] - before[key]) / length;
    return { micros: each('micros'), calls: each('calls'), bytes: each('bytes') };
  };
  await measure();
  const alone = await measure();
  const readers: FrameCounter[] = [];
  for (let i = 0; i < followers; i++) readers.push(await open(slaves[i % slaves.length]!));
  for (const reader of readers) await reader.read(destination, 'next');
  const earlier = producer.frames;
  const followed = await measure();
  for (const reader of readers) await reader.reach(1 + producer.frames - earlier, 'the messages of a follower');
  return [alone, followed];
}

/** Times the receipts of another queue without a replay and beside one. */
async function measureBeside(
  producer: FrameCounter,
  frame: string,
  plan: ReplayPlan,
  { name, samples }: { readonly name: string; readonly samples: number },
): Promise<Pick<StreamResult, 'receiptP99Ms' | 'besidePerSecond'>> {
  const [quiet, beside]: [number[][], number[][]] = [[], []];
  let rates = 0;
  await sendSteadily(producer, frame, pause(1000));
  while (beside.length < roundsMin || Math.min(quiet.flat().length, beside.flat().length) < samples) {
    quiet.push(
      await inPhase(`${name}, beside a stream`, () => sendSteadily(producer, frame, pause(plan.seconds * 1000))),
    );
    const { rate } = await startReplay(plan);
    beside.push(await inPhase(`${name}, beside a replay`, () => sendSteadily(producer, frame, rate)));
    rates += await rate;
  }
  return {
    receiptP99Ms: [quantile(quiet.flat(), 0.99), quantile(beside.flat(), 0.99)],
    besidePerSecond: rates / beside.length,
  };
}

async function measureWith(
  system: System,
  open: Open,
  messages: number,
  { seconds, samples }: Length,
): Promise<StreamResult> {
  const master = (await system.master?.()) ?? system.nodes[0]!;
  const { name, nodes, dialect } = system;
  const destination = '/queue/bench-stream';
  const frame = sendFrame(destination, streamHeaders);
  const producer = await open(master);
  const largest = (): number => Math.max(...megabytesOf(system));
  // The first part fills the caches, which do not grow with the stream.
  const [early] = await write(producer, frame, messages / 5, seconds * 2);
  const beforeMB = largest();
  const [late, writePerSecond] = await write(producer, frame, messages - early, seconds * 8);
  const bytesEach = ((largest() - beforeMB) * 1e6) / late;
  const plan = { port: master.stompPort, login: dialect.connect, destination, messages: early + late, seconds };
  const readPerSecond = await (await startReplay({ ...plan, seconds: seconds * 3 })).rate;
  const beside = await measureBeside(producer, sendFrame('/queue/bench-beside', dialect.queue), plan, {
    name,
    samples,
  });
  const masterWork = nodes.length > 1 ? await measureFollowers(system, master, open, seconds / 2) : null;
  const figures = { messages: plan.messages, writePerSecond, readPerSecond, bytesEach, masterWork };
  return { kind: 'stream', system: name, nodes: nodes.length, ...figures, ...beside };
}

/** Fills a stream with up to `messages`, for at most ten times `seconds`, and reads it for about as long. */
export async function measureStreams(system: System, messages: number, length: Length): Promise<StreamResult> {
  const opened: FrameCounter[] = [];
  const open: Open = async ({ stompPort: port }) => {
    opened.push(await FrameCounter.open({ port, login: system.dialect.connect }));
    return opened.at(-1)!;
  };
  try {
    return await measureWith(system, open, messages, length);
  } finally {
    for (const counter of opened) counter.close();
  }
}
