import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';

import { cpuOfNodes, memory } from './processes.ts';
import type { MeasuredNode } from './processes.ts';
import type { StreamResult } from './results.ts';
import type { System } from './systems/system.ts';

const stream = 'x-queue-type:stream\ndurable:true\nauto-delete:false\n';
const body = 'x'.repeat(256);
/** Open receipts of a producer, and unacknowledged messages of a reader. */
const window = 1000;
const followers = 100;
/** The messages a second while readers follow, and of the queue beside a replay. */
const steadyRate = 500;

/** A connection that only counts frames, so that one process can be the load. */
class Counter {
  readonly #socket: Socket;
  /** Frames after CONNECTED. No body has a NUL. */
  frames = -1;
  onFrames: (chunk: Buffer) => void = () => {};
  #failure: Error | null = null;
  #wake: () => void = () => {};

  private constructor(port: number) {
    this.#socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.#socket.on('data', (chunk: Buffer) => {
      for (let at = chunk.indexOf(0); at !== -1; at = chunk.indexOf(0, at + 1)) this.frames++;
      if (chunk.length < 2000 && chunk.includes('ERROR\n')) this.#failure = new Error(chunk.toString());
      this.onFrames(chunk);
      this.#wake();
    });
    this.#socket.on('error', () => {});
    this.#socket.on('close', () => {
      this.#failure ??= new Error('the broker has closed the connection');
      this.#wake();
    });
  }

  static async open({ dialect }: System, { stompPort }: MeasuredNode): Promise<Counter> {
    const counter = new Counter(stompPort);
    await once(counter.#socket, 'connect');
    counter.say(`CONNECT\naccept-version:1.2\n${dialect.connect}\n\0`);
    await counter.reach(0);
    return counter;
  }

  say(frames: string): void {
    this.#socket.write(frames);
  }

  async reach(frames: number): Promise<void> {
    while (this.frames < frames && this.#failure === null) await new Promise<void>((resolve) => (this.#wake = resolve));
    if (this.#failure !== null) throw this.#failure;
  }

  close(): void {
    this.#socket.destroy();
  }
}

function sendFrame(destination: string, headers: string): string {
  return `SEND\ndestination:${destination}\n${headers}persistent:true\nreceipt:r\n\n${body}\0`;
}

/** Writes until there are that many messages, or the time is over. Returns their number and the rate. */
async function write(producer: Counter, frame: string, count: number, seconds: number): Promise<[number, number]> {
  const [before, startMs, batch] = [producer.frames, performance.now(), frame.repeat(100)];
  let sent = 0;
  for (; sent < count && performance.now() - startMs < seconds * 1000; sent += 100) {
    await producer.reach(before + sent + 100 - window);
    producer.say(batch);
  }
  await producer.reach(before + sent);
  return [sent, (sent * 1000) / (performance.now() - startMs)];
}

async function read(system: System, node: MeasuredNode, destination: string, start: string): Promise<Counter> {
  const reader = await Counter.open(system, node);
  let acknowledged = 0;
  reader.onFrames = (chunk) => {
    const at =
      reader.frames - acknowledged < window / 4 ? -1 : chunk.lastIndexOf('\nack:', Math.max(0, chunk.lastIndexOf(0)));
    const end = at === -1 ? -1 : chunk.indexOf('\n', at + 1);
    if (end === -1 || end > chunk.lastIndexOf(0)) return;
    reader.say(`ACK\nid:${chunk.toString('latin1', at + 5, end)}\n\n\0`);
    acknowledged = reader.frames;
  };
  const terms = `ack:client\nprefetch-count:${window}\nx-stream-offset:${start}\nreceipt:r`;
  reader.say(`SUBSCRIBE\nid:0\ndestination:${destination}\n${stream}${terms}\n\n\0`);
  await reader.reach(1);
  return reader;
}

/** Sends one message at a time at the steady rate, and returns the 99th percentile of the receipts, milliseconds. */
async function sendSteadily(producer: Counter, frame: string, isOver: (sent: number) => boolean): Promise<number> {
  const [times, startMs] = [[] as number[], performance.now()];
  do {
    const sentMs = performance.now();
    producer.say(frame);
    await producer.reach(producer.frames + 1);
    times.push(performance.now() - sentMs);
    const waitMs = startMs + (times.length * 1000) / steadyRate - performance.now();
    if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
  } while (!isOver(times.length));
  return times.sort((one, other) => one - other)[Math.floor(times.length * 0.99)]!;
}

/** Returns the CPU time of the master for a message, in microseconds, without readers and with readers at the slaves. */
async function measureFollowers(system: System, master: MeasuredNode, count: number): Promise<[number, number]> {
  const [destination, slaves] = ['/queue/bench-followed', system.nodes.filter((node) => node !== master)];
  const producer = await Counter.open(system, master);
  const cost = async (): Promise<number> => {
    const at = system.nodes.indexOf(master);
    const before = (await cpuOfNodes(system))[at]!;
    await sendSteadily(producer, sendFrame(destination, stream), (sent) => sent >= count);
    return (((await cpuOfNodes(system))[at]! - before) * 1e6) / count;
  };
  await cost();
  const alone = await cost();
  const readers: Counter[] = [];
  for (let i = 0; i < followers; i++) readers.push(await read(system, slaves[i % slaves.length]!, destination, 'next'));
  const followed = await cost();
  for (const reader of readers) await reader.reach(count + 1);
  for (const one of [producer, ...readers]) one.close();
  return [alone, followed];
}

/** Fills a stream with up to `messages`, for at most ten times `seconds`, and replays it. */
export async function measureStreams(system: System, messages: number, seconds: number): Promise<StreamResult> {
  const master = (await system.master?.()) ?? system.nodes[0]!;
  const { name, nodes, dialect } = system;
  const destination = '/queue/bench-stream';
  const producer = await Counter.open(system, master);
  const largest = async (): Promise<number> => Math.max(...(await memory(system)).now);
  // The first part fills the caches, which do not grow with the stream.
  const [early] = await write(producer, sendFrame(destination, stream), messages / 5, seconds * 2);
  const beforeMB = await largest();
  const [late, writePerSecond] = await write(producer, sendFrame(destination, stream), messages - early, seconds * 8);
  const bytesEach = (((await largest()) - beforeMB) * 1e6) / late;
  const kept = early + late;

  const beside = sendFrame('/queue/bench-beside', dialect.queue);
  await sendSteadily(producer, beside, (sent) => sent >= steadyRate);
  const quietMs = await sendSteadily(producer, beside, (sent) => sent >= steadyRate * seconds);
  const startMs = performance.now();
  const reader = await read(system, master, destination, 'first');
  const isOver = (): boolean => reader.frames > kept || performance.now() - startMs > seconds * 10_000;
  const replayMs = await sendSteadily(producer, beside, isOver);
  const readPerSecond = ((reader.frames - 1) * 1000) / (performance.now() - startMs);
  for (const one of [producer, reader]) one.close();
  const masterMicros = nodes.length > 1 ? await measureFollowers(system, master, steadyRate * seconds) : null;
  const figures = {
    writePerSecond,
    readPerSecond,
    bytesEach,
    receiptP99Ms: [quietMs, replayMs] as const,
    masterMicros,
  };
  return { kind: 'stream', system: name, nodes: nodes.length, messages: kept, ...figures };
}
