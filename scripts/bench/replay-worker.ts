import { parentPort, workerData } from 'node:worker_threads';

import { FrameCounter } from './frame-counter.ts';
import type { Address } from './frame-counter.ts';

/** A reader in a thread of its own, so that its work does not delay the receipts that are timed. */
export interface ReplayPlan extends Address {
  readonly destination: string;
  /**
   * The reader stops after that many messages or seconds, and posts its rate. Its first post says that it has begun.
   */
  readonly messages: number;
  readonly seconds: number;
}

const plan = workerData as ReplayPlan;
const reader = await FrameCounter.open(plan);
const startMs = performance.now();
await reader.read(plan.destination, 'first');
parentPort!.postMessage(0, []);
while (reader.frames <= plan.messages && performance.now() - startMs < plan.seconds * 1000)
  await reader.reach(reader.frames + 1, 'the messages of a replay');
parentPort!.postMessage(((reader.frames - 1) * 1000) / (performance.now() - startMs), []);
reader.close();
