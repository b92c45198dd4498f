import { diskSpeed } from './disk-speed.ts';
import { measure } from './measure.ts';
import type { Figures } from './measure.ts';
import type { Result } from './results.ts';
import type { Scenario } from './scenario.ts';
import { curves, flows } from './scenarios.ts';
import { startRelay } from './systems/relay.ts';
import { measureStreams } from './streams.ts';
import type { System, SystemPlan } from './systems/system.ts';
import { measureBacklog, measureIdle } from './waiting.ts';

/** So long warm-ups last at most, which are the compiler's, and the points of curves, of which there are many. */
const shortSeconds = 2;
const relayed = 'one-to-one-volatile';
/** Bodies from this size on are written beside the disk by itself. */
const largeBytes = 65_536;

export interface RunOptions {
  readonly runs: number;
  readonly seconds: number;
  readonly messages: number;
  readonly streamMessages: number;
  readonly connections: number;
  readonly wants: (name: string) => boolean;
  readonly onResult: (result: Result) => void;
}

/** One that fails is told of, and costs the others nothing. The exit code will be 1. */
async function attempt<T>(what: string, measuring: () => Promise<T>): Promise<readonly T[]> {
  try {
    return [await measuring()];
  } catch (error) {
    process.stderr.write(`${what}: ${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
    return [];
  }
}

/** All that is wanted, on systems that run at the same time and take turns. */
export async function runOn(plans: readonly SystemPlan[], options: RunOptions): Promise<void> {
  const systems: System[] = [];
  try {
    for (const { start } of plans) systems.push(await start());
    await waitingOn(systems, options);
    await flowsOn(systems, options);
    await streamsOn(systems, options);
    if (plans.length === 1 && plans[0]!.nodes === 1) await curvesOn(systems[0]!, options);
  } finally {
    for (const system of systems) await system.stop();
  }
}

/** Before anything else: what memory tells is true of processes that have done nothing yet. */
async function waitingOn(systems: readonly System[], options: RunOptions): Promise<void> {
  const { wants, onResult, connections, messages, seconds } = options;
  for (const system of wants('idle') ? systems : []) {
    const measuring = async (): Promise<Result> => measureIdle(system, connections, seconds);
    (await attempt(`${system.name}, idle`, measuring)).forEach(onResult);
  }
  for (const system of wants('backlog') ? systems : []) {
    const measuring = async (): Promise<Result> => measureBacklog(system, messages);
    (await attempt(`${system.name}, backlog`, measuring)).forEach(onResult);
  }
}

/** ActiveMQ has no streams, and this load speaks no TLS. */
async function streamsOn(systems: readonly System[], options: RunOptions): Promise<void> {
  const { wants, onResult, streamMessages, seconds } = options;
  for (const system of wants('streams') ? systems : []) {
    if (system.name === 'ActiveMQ' || system.dialect.ca !== undefined) continue;
    const measuring = async (): Promise<Result> => measureStreams(system, streamMessages, seconds);
    (await attempt(`${system.name}, streams`, measuring)).forEach(onResult);
  }
}

async function flowsOn(systems: readonly System[], options: RunOptions): Promise<void> {
  const wanted = flows.filter(({ name }) => options.wants(name));
  const relay = wanted.some(({ name }) => name === relayed) ? await startRelay() : null;
  try {
    for (const scenario of wanted) {
      await inTurns(scenario.name === relayed ? [...systems, relay!] : systems, scenario, options);
    }
  } finally {
    await relay?.stop();
  }
}

/** Every run goes through all of them, so that what else the machine does hits them alike. */
async function inTurns(systems: readonly System[], scenario: Scenario, options: RunOptions): Promise<void> {
  const figures = systems.map((): Figures[] => []);
  const disk: number[] = [];
  const run = async (system: System, name: string, warmUp: number, seconds: number): Promise<readonly Figures[]> =>
    attempt(`${system.name}, ${scenario.name}`, async () => {
      const slave = scenario.atSlave === true ? await system.slave?.() : undefined;
      const at = slave === undefined ? system.nodes : [slave];
      return measure(system, scenario, name, warmUp, seconds, { producers: at, consumers: at });
    });
  for (const system of systems) await run(system, 'warm-up', 0, Math.min(shortSeconds, options.seconds));
  for (let i = 0; i < options.runs; i++) {
    for (const [at, system] of systems.entries()) {
      figures[at]!.push(...(await run(system, String(i), 1, options.seconds)));
    }
    if (scenario.bodyBytes >= largeBytes) disk.push(await diskSpeed(1));
  }
  const { name, bodyBytes } = scenario;
  for (const [i, { name: system, nodes }] of systems.entries()) {
    const runs = figures[i]!;
    if (runs.length === 0) continue;
    options.onResult({ kind: 'flow', system, nodes: nodes.length, scenario: name, bodyBytes, runs });
  }
  if (disk.length > 0) options.onResult({ kind: 'disk', scenario: name, megabytesPerSecond: disk });
}

/** One run of each point, after one that warms up: neighbours tell whether it was the machine. */
async function curvesOn(system: System, { wants, seconds, onResult }: RunOptions): Promise<void> {
  for (const { axis, points } of curves.filter((curve) => wants(curve.name))) {
    const run = async (scenario: Scenario, name: string, warmUp: number): Promise<readonly Figures[]> =>
      attempt(scenario.name, async () => measure(system, scenario, name, warmUp, Math.min(seconds, shortSeconds)));
    await run(points[0]!.scenario, 'warm-up', 0);
    for (const { at, scenario } of points) {
      const runs = await run(scenario, '0', 1);
      if (runs.length === 0) continue;
      const { name, bodyBytes } = scenario;
      const [kind, nodes] = ['curve' as const, system.nodes.length];
      onResult({ kind, system: system.name, nodes, scenario: name, bodyBytes, runs, axis, at });
    }
  }
}
