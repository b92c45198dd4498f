/**
 * Runs groups of test files, each group in a process of its own, and joins their output to one TAP stream with a subtest for
 * each file. `tap run` does the same with loaders for coverage and mocks in every process, which take a second of CPU time each.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { readdir, rm } from 'node:fs/promises';
import { cpus } from 'node:os';
import { join } from 'node:path';

import { cpuSecondsOfChildren } from '../shared/cpu-time.ts';
import { repeatPrefix } from './tap-report.ts';
import type { Group } from './test-files.ts';

export interface RunOptions {
  /** The working directory of all files, to which their paths are relative. */
  readonly root: string;
  /** Variables for all files, besides those of their suite. */
  readonly env: Readonly<Record<string, string>>;
}

export interface GroupResult {
  /** Its part of the TAP stream. */
  readonly lines: readonly string[];
  readonly ms: number;
  /** Includes the programs that it has started. */
  readonly cpuSeconds: number;
}

interface Ended {
  readonly output: string;
  /** Null when the process ended well. */
  readonly failure: string | null;
  readonly ms: number;
}

/** Relative to the root. */
const togetherProgram = 'scripts/build/testing/together.js';

/** tap ends a file at its time-out; a process whose event loop is blocked is killed this much later. */
const graceSeconds = 15;

/** The ports that a group may use on loopback (see test/harness/free-ports.ts): more than any file needs. */
const portsOfGroup = 200;
const firstPort = 10_000;
const portCount = 22_000;

/** Processes that run at the same time on busy cores, and while cores are idle because the tests wait. */
const jobs = 2;
const jobsMax = 6;
/** Another group starts if the cores were idle for this share of the time since the previous check. */
const idleShareMin = 0.15;
/** Long enough for a file to begin its work, so that the next check counts it. */
const idleCheckMs = 2000;

/**
 * Node.js 20 optimises functions so early that compiling takes up to a third of a test's CPU time. Later versions have no
 * such flag.
 */
const lateOptimisation = process.version.startsWith('v20.') ? ['--interrupt-budget=1000000'] : [];

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Returns the first waiting group that may start beside the running ones. */
export function nextGroup(waiting: readonly Group[], running: readonly Group[]): Group | undefined {
  return waiting.find(
    ({ suite, files }) =>
      running.filter((other) => other.suite === suite).length < (suite.jobsMax ?? jobsMax) &&
      // A file that belongs to two suites has one folder for its fixtures.
      !running.some((other) => other.files.some((file) => files.includes(file))),
  );
}

/** Starts the groups in their order, as far as `nextGroup` allows, and calls `report` at the end of each. */
export async function runFiles(
  groups: readonly Group[],
  { root, env }: RunOptions,
  report: (group: Group, result: GroupResult) => void,
): Promise<void> {
  const children = new Set<ChildProcess>();
  const stop = (signal: NodeJS.Signals): void => {
    for (const child of children) child.kill('SIGKILL');
    process.kill(process.pid, signal);
  };
  for (const signal of signals) process.once(signal, stop);
  const waiting = new Set(groups);
  const running = new Map<Group, Promise<void>>();
  let ports = Math.floor(Math.random() * portCount);
  let cpuCounted = (await cpuSecondsOfChildren()) ?? 0;
  const run = async (group: Group): Promise<void> => {
    ports = (ports + portsOfGroup) % portCount;
    const isAlone = group.files.length === 1;
    const own = { TEST_FIRST_PORT: String(firstPort + ports), TAP_SAVE_FIXTURE: isAlone ? '1' : '0' };
    const ended = await runGroup(group, { root, env: { ...env, ...group.suite.env, ...own } }, children);
    // The system adds the time of a process to this sum when the process ends.
    const cpu = (await cpuSecondsOfChildren()) ?? 0;
    const cpuSeconds = cpu - cpuCounted;
    cpuCounted = cpu;
    if (isAlone) await removeFixtures(root, group.files[0]!);
    report(group, { lines: [...asSubtests(group.files, ended, cpuSeconds)], ms: ended.ms, cpuSeconds });
  };
  const startNext = (): Promise<void> | null => {
    const group = nextGroup([...waiting], [...running.keys()]);
    if (group === undefined) return null;
    waiting.delete(group);
    const done = run(group).finally(() => running.delete(group));
    running.set(group, done);
    return done;
  };
  const work = async (): Promise<void> => {
    while (waiting.size > 0) await (startNext() ?? Promise.race(running.values()));
  };
  const idle = new IdleCores();
  const timer = setInterval(() => {
    if (idle.take() >= idleShareMin && running.size < jobsMax) void startNext();
  }, idleCheckMs);
  await Promise.all(Array.from({ length: jobs }, work));
  clearInterval(timer);
  await Promise.all(running.values());
  for (const signal of signals) process.off(signal, stop);
}

/**
 * Removes the folders of a file's `t.testdir`. tap would do so before the teardown has ended the programs that write there,
 * and would skip the teardown if that failed.
 */
async function removeFixtures(root: string, file: string): Promise<void> {
  const folder = join(root, '.tap/fixtures');
  const prefix = file.replaceAll(/[^\w.-]+/g, '-');
  for (const name of await readdir(folder).catch(() => []))
    if (name.startsWith(prefix)) await rm(join(folder, name), { recursive: true, force: true }).catch(() => {});
}

/** A group of one file runs as the plain program that people start. */
function runGroup({ suite, files }: Group, options: RunOptions, running: Set<ChildProcess>): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const started = performance.now();
    const seconds = suite.fileSecondsMax * files.length;
    const program = files.length === 1 ? files : [join(options.root, togetherProgram), ...files];
    const child = spawn(process.execPath, ['--enable-source-maps', ...lateOptimisation, ...program], {
      cwd: options.root,
      env: { ...process.env, ...options.env, TAP_TIMEOUT: String(seconds), TAP_FAIL_SKIP: '1' },
      stdio: ['ignore', 'pipe', 'inherit'],
      timeout: (seconds + graceSeconds) * 1000,
      killSignal: 'SIGKILL',
    });
    running.add(child);
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.on('error', reject);
    child.on('close', (code, signal) => {
      running.delete(child);
      const how = signal === null ? `exit code ${code}` : `ended by ${signal}`;
      const failure = code !== 0 ? how : hasFulfilledPlan(output) ? null : 'ended before its tests did';
      resolve({ output, failure, ms: performance.now() - started });
    });
  });
}

/** Exit code 0 does not suffice: a test may end its process early. */
function hasFulfilledPlan(output: string): boolean {
  const planned = /^1\.\.(\d+)/m.exec(output)?.[1];
  return planned !== undefined && Number(planned) === (output.match(/^(not )?ok \d/gm) ?? []).length;
}

/** The lines of a group's output, with a result for each of its files. */
export function* asSubtests(
  group: readonly string[],
  { output, failure, ms }: Ended,
  cpuSeconds = 0,
): Generator<string> {
  const [first = ''] = group;
  if (group.length === 1) {
    yield `# Subtest: ${first}`;
    for (const text of output.split('\n')) yield `    ${text}`;
    if (failure !== null) yield `    # ${failure}`;
    yield `${failure === null ? 'ok' : 'not ok'} 1 - ${first} # time=${Math.round(ms)}ms cpu=${cpuSeconds.toFixed(1)}s`;
    return;
  }
  yield* output.split('\n');
  if (failure === null) return;
  const results = new Map(
    Array.from(output.matchAll(/^(ok|not ok) \d+ - (\S+)/gm), ([, verdict, file]) => [file, verdict] as const),
  );
  const unfinished = group.filter((file) => !results.has(file));
  for (const file of unfinished) {
    if (!output.includes(`# Subtest: ${file}\n`)) yield `# Subtest: ${file}`;
    yield* [`    # has not ended: ${failure}`, `not ok 1 - ${file}`];
  }
  // All files passed, yet the process failed, for example because something kept it from ending.
  const isUnexplained = unfinished.length === 0 && ![...results.values()].includes('not ok');
  if (isUnexplained) yield* [`# Subtest: ${first}`, `    # ${failure}`, `not ok 1 - ${first} and the files after it`];
  yield `${repeatPrefix}node ${togetherProgram} ${group.join(' ')}`;
}

/** Tells how idle this machine's cores were. */
class IdleCores {
  #before = totals();

  /** The idle share of all cores since the previous call, from 0 to 1. */
  take(): number {
    const before = this.#before;
    this.#before = totals();
    const passed = this.#before.all - before.all;
    return passed === 0 ? 0 : (this.#before.idle - before.idle) / passed;
  }
}

/** CPU time of all cores since the machine started, in milliseconds. */
function totals(): { readonly idle: number; readonly all: number } {
  let [idle, all] = [0, 0];
  for (const { times } of cpus()) {
    idle += times.idle;
    all += times.user + times.nice + times.sys + times.irq + times.idle;
  }
  return { idle, all };
}
