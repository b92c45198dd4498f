import { setTimeout as delay } from 'node:timers/promises';

import type { LoginFlags } from '@lockstep/config';
import type { AckMode } from '@lockstep/core';
import { hasBareName, isNamedDestination, isNamedQueue } from '@lockstep/kernel';
import { CommandError, exitCodes, parseWholeNumber, printText } from '@lockstep/platform/program';

import { Load, LoadFigures } from './bench-load.ts';
import type { LoadPlan } from './bench-load.ts';
import { LivePicture, resultText } from './bench-output.ts';
import type { LoadResult } from './bench-output.ts';
import { connectClient } from './client.ts';

export interface BenchFlags extends LoginFlags {
  readonly producers: string;
  readonly consumers: string;
  readonly size: string;
  readonly rate: string;
  readonly duration: string;
  readonly warmUp: string;
  readonly window: string;
  readonly destination: string;
  readonly destinations: string;
  readonly receipts: boolean;
  readonly persistent: boolean;
  readonly ack: string;
  readonly json?: boolean;
}

/** After the run, the benchmark stops when no message has arrived for this time. */
const idleMs = 2000;
const pollMs = 20;

/** Sends and receives messages for a while, and prints throughput and latency. @throws CommandError */
export async function bench(uri: string, flags: BenchFlags): Promise<void> {
  const plan = parsePlan(flags);
  const durationMs = 1000 * parseWholeNumber('--duration', flags.duration, 1);
  const warmUpMs = 1000 * parseWholeNumber('--warm-up', flags.warmUp, 0);
  let closed: unknown = null;
  let isInterrupted = false;
  // The first signal ends the measurement early and prints the results so far. The remaining messages are still
  // received.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => (isInterrupted = true));
  const onClosed = (error: unknown): void => void (closed ??= error);
  const load = new Load(plan, () => connectClient({ uri, login: flags, patient: false, onClosed }));
  const picture = new LivePicture(load, flags.json !== true);
  await load.start();
  const runFor = async (ms: number): Promise<void> => {
    const fromMs = performance.now();
    const isOver = (): boolean => isInterrupted || load.refusal !== null || closed !== null;
    while (performance.now() - fromMs < ms && !isOver()) await delay(pollMs);
  };
  await runFor(warmUpMs);
  const figures = new LoadFigures();
  picture.begin(figures);
  const fromMs = performance.now();
  await runFor(durationMs);
  load.figures = [];
  const seconds = (performance.now() - fromMs) / 1000;
  picture.end();
  load.stopSending();
  if (closed === null) await waitForRemaining(load, plan);
  const result: LoadResult = { plan, seconds, figures: figures, sent: load.sent, received: load.received };
  await load.end();
  if (load.refusal !== null) {
    throw new CommandError(exitCodes.failed, `the broker refused a message: ${load.refusal.message}`, load.refusal);
  }
  printText(resultText(result, flags.json === true));
}

/** Waits until all sent messages have arrived, or until no more arrive. */
async function waitForRemaining(load: Load, { consumers, destinations }: LoadPlan): Promise<void> {
  const [first] = destinations;
  // Only for a queue does the number of received messages show that all have arrived. On a topic, each consumer
  // receives its own copy, so the wait ends when no more messages arrive.
  const isComplete = (): boolean => load.pendingCount === 0 && isNamedQueue(first!) && load.received >= load.sent;
  let before = load.received + load.pendingCount;
  let changedMs = performance.now();
  while (consumers > 0 && !isComplete() && performance.now() - changedMs < idleMs) {
    await delay(pollMs);
    const now = load.received + load.pendingCount;
    if (now !== before) changedMs = performance.now();
    before = now;
  }
}

function parsePlan(flags: BenchFlags): LoadPlan {
  const { destination, receipts, persistent } = flags;
  const ack = flags.ack as AckMode;
  if (!['auto', 'client', 'client-individual'].includes(ack)) {
    throw new CommandError(exitCodes.usage, `--ack: '${ack}': must be auto, client or client-individual`);
  }
  if (!isNamedDestination(destination) || !hasBareName(destination)) {
    throw new CommandError(exitCodes.usage, `--destination: '${destination}': must be /queue/NAME or /topic/NAME`);
  }
  const count = parseWholeNumber('--destinations', flags.destinations, 1);
  const destinations = count === 1 ? [destination] : Array.from({ length: count }, (_, i) => `${destination}.${i + 1}`);
  return {
    destinations,
    receipts,
    persistent,
    ack,
    producers: parseWholeNumber('--producers', flags.producers, 0),
    consumers: parseWholeNumber('--consumers', flags.consumers, 0),
    bodyBytes: parseWholeNumber('--size', flags.size, 0),
    rate: parseWholeNumber('--rate', flags.rate, 0),
    window: parseWholeNumber('--window', flags.window, 1),
  };
}
