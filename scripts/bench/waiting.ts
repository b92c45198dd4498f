/** Measures what waits in a broker: a backlog of messages, and idle connections. */
import { setTimeout as pause } from 'node:timers/promises';

import { idlePercents, megabytesOf } from '../harness/processes.ts';
import { sum } from '../harness/statistics.ts';
import { makeQueue } from './make-queue.ts';
import { nowMs } from './plan.ts';
import { drainAll, fill } from './queue-load.ts';
import type { BacklogResult, IdleResult } from './results.ts';
import { Load } from './run-load.ts';
import type { System } from './systems/system.ts';

/** Fills a queue with messages of 256 bytes, and then consumes them. */
export async function measureBacklog(system: System, messages: number): Promise<BacklogResult> {
  const load = { destination: '/queue/bench-backlog', bodyBytes: 256 };
  const before = megabytesOf(system);
  const fillPerSecond = await fill(system, load, messages);
  const filled = megabytesOf(system);
  const drainPerSecond = await drainAll(system, load, messages);
  const most = megabytesOf(system, 'peakBytes');
  const memoryMB = { before, filled, most };
  return {
    kind: 'backlog',
    system: system.name,
    nodes: system.nodes.length,
    messages,
    fillPerSecond,
    drainPerSecond,
    memoryMB,
  };
}

/**
 * Idle connections with a subscription each. The first quarter of them is not measured, since the process still releases memory of its
 * start.
 */
export async function measureIdle(system: System, connections: number, seconds: number): Promise<IdleResult> {
  const target = `destination:/queue/bench-idle\n${system.dialect.queue}`;
  await makeQueue(system, system.dialect, target);
  const early = Math.ceil(connections / 4);
  const loads = [await connected(system, early, target)];
  await pause(seconds * 1000);
  const before = sum(megabytesOf(system));
  loads.push(await connected(system, connections - early, target));
  // Work for the new connections ends before the measurement begins.
  await pause(seconds * 500);
  const cpuPercent = Math.round(sum(await idlePercents(system.nodes, seconds)) * 10) / 10;
  const megabytes = sum(megabytesOf(system)) - before;
  const end = nowMs();
  for (const load of loads) load.go({ measureFromMs: end, measureToMs: end, drainToMs: end });
  for (const load of loads) await load.results;
  const kilobytesEach = Math.round((megabytes * 10_000) / (connections - early)) / 10;
  return { kind: 'idle', system: system.name, nodes: system.nodes.length, connections, kilobytesEach, cpuPercent };
}

async function connected(system: System, connections: number, target: string): Promise<Load> {
  const ports = system.nodes.map(({ stompPort }) => stompPort);
  const nothing = { bodyBytes: 0, window: 0, batch: 0, rate: 0, backlogMax: 0, messages: 0, subscribesLate: false };
  const { connect, ca } = system.dialect;
  const plan = { ports, connections, connect, ca, targets: [target], acknowledges: false, ...nothing };
  const load = new Load([{ ...plan, role: 'consumers' }]);
  await load.ready;
  return load;
}
