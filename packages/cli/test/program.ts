import { spawn } from 'node:child_process';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import type { Test } from 'tap';

export type Line = Readonly<Record<string, unknown>>;

export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export const REAL: string = fileURLToPath(new URL('../../broker/bin/lockstep.js', import.meta.url));
const FAKE = fileURLToPath(new URL('fake-program.ts', import.meta.url));

/** Removes the settings of this shell, which must not affect the program. */
function cleanEnvironment(more: Readonly<Record<string, string>>): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith('LOCKSTEP_'));
  return { ...Object.fromEntries(kept), ...more };
}

/** A running program and its output. */
export class Program {
  readonly child: ChildProcessWithoutNullStreams;
  readonly ended: Promise<Ended>;
  readonly #waiting = new Map<string, (line: Line) => void>();
  readonly #seen = new Map<string, Line>();

  constructor(args: readonly string[], environment: Readonly<Record<string, string>>, script: string = FAKE) {
    this.child = spawn(process.execPath, [script, ...args], { env: cleanEnvironment(environment) });
    let stdout = '';
    let stderr = '';
    this.child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
    let taken = 0;
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => {
      stdout += text;
      // A killed program can leave its last line incomplete.
      const lines = stdout.slice(taken).split('\n').slice(0, -1);
      taken = stdout.lastIndexOf('\n') + 1;
      for (const line of lines) if (line.startsWith('{"')) this.#take(JSON.parse(line) as Line);
    });
    this.ended = new Promise((resolve) => {
      this.child.on('close', (code) => resolve({ code, stdout, stderr }));
    });
  }

  /** Resolves to the first line of the log with that message. Rejects if the program ends without it. */
  line(message: string): Promise<Line> {
    const seen = this.#seen.get(message);
    if (seen !== undefined) return Promise.resolve(seen);
    return new Promise((resolve, reject) => {
      this.#waiting.set(message, resolve);
      void this.ended.then(({ code, stderr }) =>
        reject(new Error(`ended with ${code} before '${message}': ${stderr}`)),
      );
    });
  }

  /** Resolves to the line `ready` when the node is also the master. Needs the log level `info`. */
  async serving(): Promise<Line> {
    const ready = await this.line('ready');
    // A node that was elected during its start logs no change of its role.
    if (ready['role'] !== 'master') await this.line('role master');
    return ready;
  }

  #take(line: Line): void {
    const message = line['msg'] === 'role' ? `role ${String(line['role'])}` : String(line['msg']);
    if (!this.#seen.has(message)) this.#seen.set(message, line);
    this.#waiting.get(message)?.(line);
  }
}

/** Like `t.testdir`, but the directory is removed after the test's teardowns, which end the nodes that write to it. */
export function directoryForNodes(t: Test, content: Parameters<Test['testdir']>[0] = {}): string {
  // Tap runs the two in the order of their first use.
  t.teardown(() => {});
  return t.testdir(content);
}

/** Starts the real program. */
export function started(args: readonly string[]): Program {
  return new Program(args, {}, REAL);
}

/** Runs the real program to its end, for tests of the process itself. `lockstep` takes a tenth of the time. */
export function lockstepProgram(args: readonly string[]): Promise<Ended> {
  return started(args).ended;
}
