import { spawn } from 'node:child_process';
import type { ChildProcess, ChildProcessByStdio } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';

export const program: string = fileURLToPath(new URL('../../packages/broker/bin/lockstep.js', import.meta.url));

export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** How `lockstep` is started. */
export interface Launch {
  /** `lockstep.js` of another build. Default: this checkout. */
  readonly build?: string;
  /** A command that runs Node in its own process, such as valgrind. */
  readonly wrapper?: readonly string[];
  /** Options for Node itself. */
  readonly nodeOptions?: readonly string[];
  /** Additional environment variables. */
  readonly variables?: Readonly<Record<string, string>>;
}

/** Makes a node stop when its standard input ends, which happens whenever the test's process ends. */
const endsWithParent = 'LOCKSTEP_ENDS_WITH_STDIN=yes';

/** Runs all nodes with this value of `clientThreads`, which on two cores is 0 by default. */
const clientThreads = process.env['TEST_CLIENT_THREADS'];

/**
 * Starts `lockstep ARGS` with pipes for its output. A node does not outlive the test. tap adds a loader to NODE_OPTIONS inside `spawn`, which handles signals that Node
 * ignores otherwise (SIGXFSZ); `env` removes it again.
 */
export function spawnProgram(
  args: readonly string[],
  { build = program, wrapper = [], nodeOptions = [], variables = {} }: Launch = {},
): ChildProcessByStdio<Writable | null, Readable, Readable> {
  const isNode = args[0] === 'start';
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('LOCKSTEP_')));
  // The program must trust only the certificates of its test. Reading the machine's certificates would also take a
  // fifth of the program's start.
  delete env['NODE_EXTRA_CA_CERTS'];
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  if (isNode) assignments.push(endsWithParent);
  if (isNode && clientThreads !== undefined) assignments.unshift(`LOCKSTEP_CLIENT_THREADS=${clientThreads}`);
  const command = ['-u', 'NODE_OPTIONS', ...assignments, ...wrapper, process.execPath, ...nodeOptions, build, ...args];
  return isNode
    ? spawn('env', command, { env, stdio: ['pipe', 'pipe', 'pipe'] })
    : spawn('env', command, { env, stdio: ['ignore', 'pipe', 'pipe'] });
}

/** A process that runs `lockstep ARGS`, and the lines that it prints. */
export class ProgramRun {
  readonly child: ChildProcess;
  readonly ended: Promise<Ended>;
  readonly lines: string[] = [];
  readonly #waiting = new Set<() => void>();

  constructor(args: readonly string[]) {
    const child = spawnProgram(args);
    this.child = child;
    let stderr = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
    createInterface({ input: child.stdout }).on('line', (line) => {
      this.lines.push(line);
      for (const check of [...this.#waiting]) check();
    });
    this.ended = new Promise((resolve) => {
      child.on('close', (code) => resolve({ code, stdout: this.lines.map((line) => `${line}\n`).join(''), stderr }));
    });
  }

  /** Resolves with the first line that matches; rejects when the program ends without one. */
  line(pattern: RegExp): Promise<string> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        const found = this.lines.find((line) => pattern.test(line));
        if (found === undefined) return;
        this.#waiting.delete(check);
        resolve(found);
      };
      this.#waiting.add(check);
      check();
      void this.ended.then(({ code, stdout, stderr }) =>
        reject(new Error(`ended with ${code} before ${pattern}: ${stdout}${stderr}`)),
      );
    });
  }
}

/** Runs the program to its end. */
export async function lockstep(...args: readonly string[]): Promise<Ended> {
  return new ProgramRun(args).ended;
}
