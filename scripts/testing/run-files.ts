/**
 * Runs groups of test files, each group in a process of its own, and joins their output to one TAP stream with a subtest for
 * each file. `tap run` does the same with loaders for coverage and mocks in every process, which take a second of CPU time each.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { cpuSecondsOfChildren } from '../shared/cpu-time.ts';
import { PortRanges } from './port-ranges.ts';
import { errorPrefix, repeatPrefix } from './tap-report.ts';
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
  /** Its standard error, if that is not part of `output`. tap writes there what a file throws after its last check. */
  readonly errors?: string;
  /** Null when the process ended well. */
  readonly failure: string | null;
  readonly ms: number;
}

interface Measured extends Ended {
  readonly cpuSeconds: number;
}

/** Relative to the root. */
const togetherProgram = 'scripts/testing/together.ts';

/** Relative to the root. Without this cache, each process would strip the types from every module again. */
const compileCache = '.tap/compile-cache';

/** tap ends a file at its time-out; a process whose event loop is blocked is killed this much later. */
const graceSeconds = 15;

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Runs groups of test files and other programs, and ends them when this process is stopped. */
export class ProcessRunner {
  readonly #options: RunOptions;
  readonly #children = new Set<ChildProcess>();
  readonly #ports = new PortRanges();
  #cpuCounted: number;

  private constructor(options: RunOptions, cpuCounted: number) {
    this.#options = options;
    this.#cpuCounted = cpuCounted;
    for (const signal of signals) process.once(signal, this.#stop);
  }

  static async open(options: RunOptions): Promise<ProcessRunner> {
    return new ProcessRunner(options, cpuSecondsOfChildren() ?? 0);
  }

  /** A group of one file runs as the plain program that people start. */
  async runGroup({ suite, files }: Group): Promise<GroupResult> {
    const { root } = this.#options;
    const isAlone = files.length === 1;
    const seconds = suite.fileSecondsMax * files.length;
    const usesRegistry = suite.needs?.some((need) => need !== 'console') === true;
    const env = {
      // Only package managers need the machine's certificates, and reading them delays each start of Node.js.
      ...(usesRegistry ? {} : { NODE_EXTRA_CA_CERTS: undefined }),
      ...suite.env,
      TAP_SAVE_FIXTURE: '1',
      TAP_TIMEOUT: String(seconds),
      TAP_FAIL_SKIP: '1',
    };
    const args = isAlone ? files : [join(root, togetherProgram), ...files];
    const ended = await this.#ports.use(async (port) =>
      this.#run(args, { ...env, TEST_FIRST_PORT: String(port) }, seconds + graceSeconds, 'apart'),
    );
    const failure = ended.failure ?? (hasFulfilledPlan(ended.output) ? null : 'ended before its tests did');
    await removeFixtures(root, isAlone ? files : files.map((file) => `${togetherProgram} ${file}`));
    const { ms, cpuSeconds, errors = '' } = ended;
    if (failure === null) process.stderr.write(errors);
    return { lines: [...asSubtests(files, { ...ended, failure }, cpuSeconds)], ms, cpuSeconds };
  }

  /** Runs Node.js with these arguments. The output includes that of standard error. */
  async runProgram(args: readonly string[], secondsMax: number): Promise<Measured> {
    return this.#run(args, {}, secondsMax, 'joined');
  }

  close(): void {
    for (const signal of signals) process.off(signal, this.#stop);
  }

  readonly #stop = (signal: NodeJS.Signals): void => {
    for (const child of this.#children) child.kill('SIGKILL');
    process.kill(process.pid, signal);
  };

  async #run(
    args: readonly string[],
    env: NodeJS.ProcessEnv,
    secondsMax: number,
    standardError: 'apart' | 'joined',
  ): Promise<Measured> {
    const started = performance.now();
    const { root } = this.#options;
    const child = spawn(process.execPath, args, {
      cwd: root,
      env: { NODE_COMPILE_CACHE: join(root, compileCache), ...process.env, ...this.#options.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: secondsMax * 1000,
      killSignal: 'SIGKILL',
    });
    this.#children.add(child);
    let [output, errors] = ['', ''];
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      if (standardError === 'joined') output += text;
      else errors += text;
    });
    const [code, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
    this.#children.delete(child);
    const failure = code === 0 ? null : signal === null ? `exit code ${code}` : `ended by ${signal}`;
    // The system adds the CPU time of a child process to this sum when the child ends.
    const cpu = cpuSecondsOfChildren() ?? 0;
    const cpuSeconds = cpu - this.#cpuCounted;
    this.#cpuCounted = cpu;
    return { output, errors, failure, ms: performance.now() - started, cpuSeconds };
  }
}

/**
 * Removes the folders that these tests have made with `t.testdir`. tap would do so before the teardown has ended the
 * programs that write there, and would skip the teardown if the removal failed.
 */
async function removeFixtures(root: string, tests: readonly string[]): Promise<void> {
  const folder = join(root, '.tap/fixtures');
  const prefixes = tests.map((test) => test.replaceAll(/[^\w.-]+/g, '-'));
  for (const name of await readdir(folder).catch(() => []))
    if (prefixes.some((prefix) => name.startsWith(prefix)))
      await rm(join(folder, name), { recursive: true, force: true }).catch(() => {});
}

/** Exit code 0 does not suffice: a test may end its process early. */
function hasFulfilledPlan(output: string): boolean {
  const planned = /^1\.\.(\d+)/m.exec(output)?.[1];
  return planned !== undefined && Number(planned) === (output.match(/^(not )?ok \d/gm) ?? []).length;
}

/** The lines of a group's output, with a result for each of its files. */
export function* asSubtests(
  group: readonly string[],
  { output, errors = '', failure, ms }: Ended,
  cpuSeconds = 0,
): Generator<string> {
  const [first = ''] = group;
  const errorLines = errors.split('\n').flatMap((text) => (text === '' ? [] : `${errorPrefix}${text}`));
  if (group.length === 1) {
    yield `# Subtest: ${first}`;
    for (const text of output.split('\n')) yield `    ${text}`;
    if (failure !== null) yield `    # ${failure}`;
    yield `${failure === null ? 'ok' : 'not ok'} 1 - ${first} # time=${Math.round(ms)}ms cpu=${cpuSeconds.toFixed(1)}s`;
    if (failure !== null) yield* errorLines;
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
  yield* errorLines;
  yield `${repeatPrefix}node ${togetherProgram} ${group.join(' ')}`;
}
