import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { cpuMsOf, memoryOf } from '../harness/processes.ts';
import { sum } from '../harness/statistics.ts';
import { readMetrics } from './brokers.ts';
import type { Brokers, NamedNode } from './brokers.ts';
import type { MemoryInUse } from './memory-worker.ts';
import { quantileBetween } from './metrics.ts';
import type { Metrics } from './metrics.ts';

/** What a node used in a round, and at its end. */
export interface NodeSample extends MemoryInUse {
  /** The most resident memory of the process in the round. */
  readonly residentBytes: number;
  readonly diskBytes: number;
  readonly descriptors: number;
  readonly cpuSeconds: number;
  /** How long the event loop was ready to run and had no core. */
  readonly waitedSeconds: number;
  /** The 99th percentiles of the round. */
  readonly eventLoopMs: number;
  readonly receiptMs: number;
}

/** Reads what each node's process uses, from one round to the next. */
export class NodeProbe {
  readonly #brokers: Brokers;
  readonly #named: NamedNode;
  #metrics: Metrics = new Map();
  #cpuSeconds = 0;
  #waitedSeconds = 0;

  constructor(brokers: Brokers, named: NamedNode) {
    [this.#brokers, this.#named] = [brokers, named];
  }

  get name(): string {
    return this.#named.name;
  }

  /**
   * Begins a round. Call it after `sample` of all nodes, because counting a node's objects blocks it for seconds, which
   * must not count as its latency or CPU time.
   */
  async begin(): Promise<void> {
    const { node } = this.#named;
    const pid = node.process!.pid!;
    this.#metrics = await readMetrics(node);
    this.#cpuSeconds = cpuMsOf(node) / 1000;
    this.#waitedSeconds = await waitedSecondsOf(pid);
    // Resets the kernel's record of the peak memory.
    await writeFile(`/proc/${pid}/clear_refs`, '5');
  }

  /** Ends a round. */
  async sample(): Promise<NodeSample> {
    const { node } = this.#named;
    const pid = node.process!.pid!;
    const residentBytes = memoryOf(node).peakBytes;
    const cpuSeconds = cpuMsOf(node) / 1000;
    const waitedSeconds = await waitedSecondsOf(pid);
    const metrics = await readMetrics(node);
    const p99 = (histogram: string): number => quantileBetween(histogram, 0.99, this.#metrics, metrics);
    return {
      ...(await this.#brokers.memoryInUse(this.#named)),
      residentBytes,
      diskBytes: await bytesIn(node.data),
      descriptors: (await readdir(`/proc/${pid}/fd`)).length,
      cpuSeconds: cpuSeconds - this.#cpuSeconds,
      waitedSeconds: waitedSeconds - this.#waitedSeconds,
      eventLoopMs: p99('lockstep_event_loop_delay_seconds'),
      receiptMs: p99('lockstep_receipt_seconds'),
    };
  }
}

/** Returns how long the main thread, which runs the event loop, has waited for a core. */
async function waitedSecondsOf(pid: number): Promise<number> {
  const [, waitedNs] = (await readFile(`/proc/${pid}/schedstat`, 'latin1')).split(' ');
  return Number(waitedNs) / 1e9;
}

/** What the files in a directory occupy. */
async function bytesIn(directory: string): Promise<number> {
  const entries = await readdir(directory, { recursive: true });
  const sizes = entries.map(async (name) =>
    // Compaction may have deleted it since.
    stat(join(directory, name)).then(
      (file) => (file.isFile() ? file.blocks * 512 : 0),
      () => 0,
    ),
  );
  return sum(await Promise.all(sizes));
}
