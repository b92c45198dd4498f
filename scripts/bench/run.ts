import { setTimeout as pause } from 'node:timers/promises';

import { diskSpeed } from './disk-speed.ts';
import { measure } from './measure.ts';
import type { Figures } from './measure.ts';
import { cpuSeconds } from './processes.ts';
import type { Measured } from './processes.ts';
import type { Result } from './results.ts';
import { stopLoads } from './run-load.ts';
import { secondsForSamples } from './scenario.ts';
import type { Scenario } from './scenario.ts';
import { browsers, curves, flows } from './scenarios.ts';
import { startRelay } from './systems/relay.ts';
import { measureStreams } from './streams.ts';
import type { System, SystemPlan } from './systems/system.ts';
import { inPhase } from './trace/start-trace.ts';
import { measureBacklog, measureIdle } from './waiting.ts';

/** A point of a curve is measured for at most this long, because there are many points. */
const shortSeconds = 2;
/** The first run of a scenario also warms up the compiler. */
const firstWarmUpSeconds = 3;
/** Systems that use less than `cores` count as idle. */
const calm = { cores: 0.25, checkMs: 200, waitMsMax: 30_000 };
const relayed = 'one-to-one-volatile';
/** For bodies from this size on, the speed of the disk alone is measured too, for comparison. */
const largeBytes = 65_536;

export interface RunOptions {
  readonly runs: number;
  readonly seconds: number;
  /** The runs of a scenario with a fixed rate are made longer, until they have this many samples together. */
  readonly samples: number;
  readonly messages: number;
  readonly streamMessages: number;
  readonly connections: number;
  /** Maximum duration of one start or run. */
  readonly limitSeconds: number;
  readonly wants: (name: string) => boolean;
  readonly onResult: (result: Result) => void;
}

/**
 * Runs one start or measurement. If it fails or takes too long, the failure is printed, and the other measurements go
 * on. The exit code is then 1.
 */
export async function attempt<T>(
  what: string,
  { limitSeconds }: RunOptions,
  measuring: () => Promise<T>,
): Promise<T[]> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no result within ${limitSeconds} s (--limit)`)), limitSeconds * 1000);
  });
  try {
    return [await Promise.race([inPhase(what, measuring), late])];
  } catch (error) {
    process.stderr.write(`${what}: ${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
    stopLoads();
    return [];
  } finally {
    clearTimeout(timer);
  }
}

/** Starts the systems at the same time, and stops them after the work. A system that does not start is left out. */
async function withSystems(
  plans: readonly SystemPlan[],
  options: RunOptions,
  work: (systems: readonly System[]) => Promise<void>,
): Promise<void> {
  const starts = plans.map(async ({ name, start }) => attempt(`${name}, start`, options, start));
  const systems = (await Promise.all(starts)).flat();
  try {
    if (systems.length > 0) await work(systems);
  } finally {
    await Promise.all(systems.map(async (system) => system.stop()));
  }
}

/** Runs all wanted scenarios, except those of browsers, on systems that run at the same time and take turns. */
export async function runOn(plans: readonly SystemPlan[], options: RunOptions): Promise<void> {
  await withSystems(plans, options, async (systems) => {
    await waitingOn(systems, options);
    await flowsOn(systems, options);
    await streamsOn(systems, options);
    if (plans.length === 1 && plans[0]!.nodes === 1) await curvesOn(systems[0]!, options);
  });
}

/**
 * Runs the scenarios of browsers. Their clients take long to connect, so each has only one run, which lasts as long as
 * all runs of another scenario together.
 */
export async function runBrowsersOn(plans: readonly SystemPlan[], options: RunOptions): Promise<void> {
  await withSystems(plans, options, async (systems) => {
    for (const scenario of browsers.filter(({ name }) => options.wants(name))) {
      for (const system of systems) {
        const { port, tlsPort, ca } = system.webSockets!;
        const nodes = [{ process: system.nodes[0]!.process, stompPort: scenario.usesTls ? tlsPort : port }];
        const dialect = { ...system.dialect, isWebSocket: true, ca: scenario.usesTls ? ca : undefined };
        const seconds = Math.max(options.runs * options.seconds, secondsForSamples(scenario, options.samples));
        await untilCalm(systems);
        const runs = await attempt(`${system.name}, ${scenario.name}`, options, async () =>
          measure({ nodes, dialect }, scenario, '0', firstWarmUpSeconds, seconds),
        );
        report(system, scenario, runs, options);
      }
    }
  });
}

/** Waits until the systems have worked off the last run's SENDs and removed its clients, which can take them seconds. */
export async function untilCalm(systems: readonly Measured[]): Promise<void> {
  const all = { nodes: systems.flatMap(({ nodes }) => nodes) };
  for (let waitedMs = 0; waitedMs < calm.waitMsMax; waitedMs += calm.checkMs) {
    const before = await cpuSeconds(all);
    await pause(calm.checkMs);
    if (((await cpuSeconds(all)) - before) * 1000 < calm.cores * calm.checkMs) return;
  }
}

function report(system: System, { name, bodyBytes }: Scenario, runs: readonly Figures[], options: RunOptions): void {
  if (runs.length === 0) return;
  options.onResult({ kind: 'flow', system: system.name, nodes: system.nodes.length, scenario: name, bodyBytes, runs });
}

/**
 * Measures idle connections and backlogs. Call it first: the figures for memory are valid only for processes that have
 * done nothing yet.
 */
async function waitingOn(systems: readonly System[], options: RunOptions): Promise<void> {
  const { wants, onResult, connections, messages, seconds } = options;
  for (const system of wants('idle') ? systems : []) {
    const measuring = async (): Promise<Result> => measureIdle(system, connections, seconds);
    (await attempt(`${system.name}, idle`, options, measuring)).forEach(onResult);
  }
  for (const system of wants('backlog') ? systems : []) {
    const measuring = async (): Promise<Result> => measureBacklog(system, messages);
    (await attempt(`${system.name}, backlog`, options, measuring)).forEach(onResult);
  }
}

/** ActiveMQ has no streams, and this load speaks no TLS. */
async function streamsOn(systems: readonly System[], options: RunOptions): Promise<void> {
  const { wants, onResult, streamMessages, seconds, samples } = options;
  for (const system of wants('streams') ? systems : []) {
    if (system.name === 'ActiveMQ' || system.dialect.ca !== undefined) continue;
    const measuring = async (): Promise<Result> => measureStreams(system, streamMessages, { seconds, samples });
    (await attempt(`${system.name}, streams`, options, measuring)).forEach(onResult);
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

/**
 * The systems take turns in every run, so that other work on the machine affects them alike. A system that fails gets
 * no further turns.
 */
async function inTurns(systems: readonly System[], scenario: Scenario, options: RunOptions): Promise<void> {
  const figures = new Map(systems.map((system) => [system, [] as Figures[]]));
  const disk: number[] = [];
  const seconds = Math.max(options.seconds, secondsForSamples(scenario, options.samples) / options.runs);
  for (let i = 0; i < options.runs; i++) {
    for (const [system, runs] of figures) {
      await untilCalm(systems);
      const run = await attempt(`${system.name}, ${scenario.name}`, options, async () => {
        const slave = scenario.atSlave === true ? await system.slave?.() : undefined;
        const at = slave === undefined ? system.nodes : [slave];
        const warmUp = i === 0 ? firstWarmUpSeconds : 1;
        return measure(system, scenario, String(i), warmUp, seconds, { producers: at, consumers: at });
      });
      runs.push(...run);
      if (run.length > 0 && i < options.runs - 1) continue;
      figures.delete(system);
      report(system, scenario, runs, options);
    }
    if (scenario.bodyBytes >= largeBytes) disk.push(await diskSpeed(1));
  }
  if (disk.length > 0) options.onResult({ kind: 'disk', scenario: scenario.name, megabytesPerSecond: disk });
}

/**
 * Measures each point of the curves once, after a warm-up. The neighbouring points show whether the machine has caused
 * an outlier.
 */
async function curvesOn(system: System, options: RunOptions): Promise<void> {
  const { wants, seconds, onResult } = options;
  for (const { axis, points } of curves.filter((curve) => wants(curve.name))) {
    const run = async (scenario: Scenario, name: string, warmUp: number): Promise<readonly Figures[]> =>
      attempt(scenario.name, options, async () =>
        measure(system, scenario, name, warmUp, Math.min(seconds, shortSeconds)),
      );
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
