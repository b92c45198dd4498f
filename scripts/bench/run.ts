import { withBrokers } from '../harness/brokers.ts';
import { untilCalm } from '../harness/processes.ts';
import { takeTurns } from '../harness/turns.ts';
import { diskSpeed } from './disk-speed.ts';
import { measure } from './measure.ts';
import type { Figures } from './measure.ts';
import type { Result } from './results.ts';
import { stopLoads } from './run-load.ts';
import { secondsForSamples } from './scenario.ts';
import type { Scenario } from './scenario.ts';
import { browsers, curves, flows } from './scenarios.ts';
import { measureStreams } from './streams.ts';
import { startRelay } from './systems/relay.ts';
import type { System, SystemPlan } from './systems/system.ts';
import { inPhase } from './trace/start-trace.ts';
import { measureBacklog, measureIdle } from './waiting.ts';

/** A point of a curve is measured for at most this long, because there are many points. */
const shortSeconds = 2;
/** The first run of a scenario also warms up the compiler. */
const firstWarmUpSeconds = 3;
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
 * on. The result is then null, and the exit code is 1.
 */
export async function attempt<T>(
  what: string,
  { limitSeconds }: RunOptions,
  measuring: () => Promise<T>,
): Promise<T | null> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no result within ${limitSeconds} s (--limit)`)), limitSeconds * 1000);
  });
  try {
    return await Promise.race([inPhase(what, measuring), late]);
  } catch (error) {
    process.stderr.write(`${what}: ${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
    stopLoads();
    return null;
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
  await withBrokers(async (keep) => {
    const starts = plans.map(async ({ name, start }) => attempt(`${name}, start`, options, () => keep(start())));
    const systems = (await Promise.all(starts)).filter((system) => system !== null);
    if (systems.length > 0) await work(systems);
  });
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
        const run = await attempt(`${system.name}, ${scenario.name}`, options, async () =>
          measure({ nodes, dialect }, scenario, '0', firstWarmUpSeconds, seconds),
        );
        if (run !== null) report(system, scenario, [run], options);
      }
    }
  });
}

function report(system: System, { name, bodyBytes }: Scenario, runs: readonly Figures[], options: RunOptions): void {
  if (runs.length === 0) return;
  options.onResult({ kind: 'flow', system: system.name, nodes: system.nodes.length, scenario: name, bodyBytes, runs });
}

async function measureOnce(what: string, options: RunOptions, measuring: () => Promise<Result>): Promise<void> {
  const result = await attempt(what, options, measuring);
  if (result !== null) options.onResult(result);
}

/**
 * Measures idle connections and backlogs. Call it first: the figures for memory are valid only for processes that have
 * done nothing yet.
 */
async function waitingOn(systems: readonly System[], options: RunOptions): Promise<void> {
  const { wants, connections, messages, seconds } = options;
  for (const system of wants('idle') ? systems : []) {
    await measureOnce(`${system.name}, idle`, options, () => measureIdle(system, connections, seconds));
  }
  for (const system of wants('backlog') ? systems : []) {
    await measureOnce(`${system.name}, backlog`, options, () => measureBacklog(system, messages));
  }
}

/** ActiveMQ has no streams, and this load speaks no TLS. */
async function streamsOn(systems: readonly System[], options: RunOptions): Promise<void> {
  const { wants, streamMessages, seconds, samples } = options;
  for (const system of wants('streams') ? systems : []) {
    if (system.name === 'ActiveMQ' || system.dialect.ca !== undefined) continue;
    await measureOnce(`${system.name}, streams`, options, () =>
      measureStreams(system, streamMessages, { seconds, samples }),
    );
  }
}

async function flowsOn(systems: readonly System[], options: RunOptions): Promise<void> {
  const wanted = flows.filter(({ name }) => options.wants(name));
  await withBrokers(async (keep) => {
    const relay = wanted.some(({ name }) => name === relayed) ? await keep(startRelay()) : null;
    for (const scenario of wanted)
      await flowOn(scenario.name === relayed ? [...systems, relay!] : systems, scenario, options);
  });
}

async function flowOn(systems: readonly System[], scenario: Scenario, options: RunOptions): Promise<void> {
  const disk: number[] = [];
  const seconds = Math.max(options.seconds, secondsForSamples(scenario, options.samples) / options.runs);
  const results = await takeTurns(systems, {
    runs: options.runs,
    measure: async (system, run) => {
      await untilCalm(systems);
      return attempt(`${system.name}, ${scenario.name}`, options, async () => {
        const slave = scenario.atSlave === true ? await system.slave?.() : undefined;
        const at = slave === undefined ? system.nodes : [slave];
        const warmUp = run === 0 ? firstWarmUpSeconds : 1;
        return measure(system, scenario, String(run), warmUp, seconds, { producers: at, consumers: at });
      });
    },
    afterRound: async () => {
      if (scenario.bodyBytes >= largeBytes) disk.push(await diskSpeed(1));
    },
  });
  for (const [system, runs] of results) report(system, scenario, runs, options);
  if (disk.length > 0) options.onResult({ kind: 'disk', scenario: scenario.name, megabytesPerSecond: disk });
}

/**
 * Measures each point of the curves once, after a warm-up. The neighbouring points show whether the machine has caused
 * an outlier.
 */
async function curvesOn(system: System, options: RunOptions): Promise<void> {
  const { wants, seconds, onResult } = options;
  for (const { axis, points } of curves.filter((curve) => wants(curve.name))) {
    const run = async (scenario: Scenario, name: string, warmUp: number): Promise<Figures | null> =>
      attempt(scenario.name, options, async () =>
        measure(system, scenario, name, warmUp, Math.min(seconds, shortSeconds)),
      );
    await run(points[0]!.scenario, 'warm-up', 0);
    for (const { at, scenario } of points) {
      const figures = await run(scenario, '0', 1);
      if (figures === null) continue;
      const { name, bodyBytes } = scenario;
      const [kind, nodes] = ['curve' as const, system.nodes.length];
      onResult({ kind, system: system.name, nodes, scenario: name, bodyBytes, runs: [figures], axis, at });
    }
  }
}
