
import { makeQueue } from './make-queue.ts';
import { nowMs } from './plan.ts';
import type { WorkerPlan } from './plan.ts';
import { cpuSeconds } from './processes.ts';
import type { Measured } from './processes.ts';
import { Load } from './run-load.ts';
import { lockstepDialect } from './scenario.ts';
import type { Dialect } from './scenario.ts';

export interface QueueLoad {
  readonly destination: string;
  readonly bodyBytes: number;
}

type Target = Measured & { readonly dialect?: Dialect };

const farMs = 24 * 3_600_000;

function planOf(cluster: Target, { bodyBytes }: QueueLoad): Omit<WorkerPlan, 'role' | 'targets'> {
  const { connect, ca } = cluster.dialect ?? lockstepDialect;
  const ports = cluster.nodes.map(({ stompPort }) => stompPort);
  const flow = { window: 500, batch: 0, rate: 0, backlogMax: 0, messages: 0 };
  return { ...flow, ports, bodyBytes, connections: 4, connect, ca, acknowledges: true, subscribesLate: true };
}

/** Sends `messages` to the queue, each with a receipt. Returns messages a second. */
export async function fill(cluster: Target, load: QueueLoad, messages: number): Promise<number> {
  const dialect = cluster.dialect ?? lockstepDialect;
  const queue = `destination:${load.destination}\n${dialect.queue}`;
  await makeQueue(cluster, dialect, queue);
  const targets = [`${queue}persistent:true\n`];
  const producers = new Load([{ ...planOf(cluster, load), role: 'producers', messages, targets }]);
  await producers.ready;
  const fromMs = nowMs();
  producers.go({ measureFromMs: fromMs, measureToMs: fromMs + farMs, drainToMs: fromMs + farMs });
  await producers.results;
  return Math.round((messages * 1000) / (nowMs() - fromMs));
}

interface Drained {
  readonly messagesPerSecond: number;
  /** CPU time of all nodes for each consumed message, microseconds. */
  readonly cpuMicrosPerMessage: number;
}

function consumers(cluster: Target, load: QueueLoad, messages: number): Load {
  const { queue, prefetch } = cluster.dialect ?? { ...lockstepDialect, prefetch: 'prefetch-count:1000\n' };
  const targets = [`destination:${load.destination}\n${queue}${prefetch}`];
  return new Load([{ ...planOf(cluster, load), role: 'consumers', messages, targets }]);
}

/** Consumes `messages` of the queue. */
export async function drainAll(cluster: Target, load: QueueLoad, messages: number): Promise<Drained> {
  const taking = consumers(cluster, load, messages);
  await taking.ready;
  const [fromMs, cpuBefore] = [nowMs(), await cpuSeconds(cluster)];
  taking.go({ measureFromMs: fromMs, measureToMs: fromMs + farMs, drainToMs: fromMs + farMs });
  await taking.results;
  const messagesPerSecond = Math.round((messages * 1000) / (nowMs() - fromMs));
  return { messagesPerSecond, cpuMicrosPerMessage: microsOf((await cpuSeconds(cluster)) - cpuBefore, messages) };
}

function microsOf(cpu: number, messages: number): number {
  return Math.round((cpu * 1e7) / Math.max(1, messages)) / 10;
}
