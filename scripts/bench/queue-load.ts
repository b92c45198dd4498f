import { makeQueue } from './make-queue.ts';
import { nowMs } from './plan.ts';
import type { WorkerPlan } from './plan.ts';
import { Load } from './run-load.ts';
import type { System } from './systems/system.ts';

export interface QueueLoad {
  readonly destination: string;
  readonly bodyBytes: number;
}

const farMs = 24 * 3_600_000;

function planOf(system: System, { bodyBytes }: QueueLoad): Omit<WorkerPlan, 'role' | 'targets'> {
  const { connect, ca } = system.dialect;
  const ports = system.nodes.map(({ stompPort }) => stompPort);
  const flow = { window: 500, batch: 0, rate: 0, backlogMax: 0, messages: 0 };
  return { ...flow, ports, bodyBytes, connections: 4, connect, ca, acknowledges: true, subscribesLate: true };
}

/** Sends `messages` to the queue, each with a receipt. Returns messages a second. */
export async function fill(system: System, load: QueueLoad, messages: number): Promise<number> {
  const { dialect } = system;
  const queue = `destination:${load.destination}\n${dialect.queue}`;
  await makeQueue(system, dialect, queue);
  const targets = [`${queue}persistent:true\n`];
  return measureRate({ ...planOf(system, load), role: 'producers', messages, targets });
}

/** Consumes `messages` of the queue. Returns messages a second. */
export async function drainAll(system: System, load: QueueLoad, messages: number): Promise<number> {
  const { queue, prefetch } = system.dialect;
  const targets = [`destination:${load.destination}\n${queue}${prefetch}`];
  return measureRate({ ...planOf(system, load), role: 'consumers', messages, targets });
}

async function measureRate(plan: WorkerPlan): Promise<number> {
  const clients = new Load([plan]);
  await clients.ready;
  const fromMs = nowMs();
  clients.go({ measureFromMs: fromMs, measureToMs: fromMs + farMs, drainToMs: fromMs + farMs });
  await clients.results;
  return Math.round((plan.messages * 1000) / (nowMs() - fromMs));
}
