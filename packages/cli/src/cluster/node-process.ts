import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { createInterface } from 'node:readline';

/**
 * Environment variable that makes a node stop when its standard input ends: its parent process holds the other end, and
 * has then ended.
 */
export const endsWithStdin = 'LOCKSTEP_ENDS_WITH_STDIN';

export interface NodeProcessOptions {
  /** The program with the arguments that precede those of the node. */
  readonly command: readonly [string, ...string[]];
  readonly args: readonly string[];
  readonly logFile: string;
  readonly onLine: (line: string) => void;
  readonly onExit: (how: string) => void;
}

/** Windows can only end a process at once. */
export function hasSignals(): boolean {
  return process.platform !== 'win32';
}

/** Returns the environment of a node, without variables that could override its flags. */
function nodeEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('LOCKSTEP_'));
  return { ...Object.fromEntries(inherited), [endsWithStdin]: '1' };
}

/**
 * The process of a node. It ends with this process, even if this process is killed with SIGKILL, or the node is paused.
 */
export class NodeProcess {
  readonly #child: ChildProcess;
  /** Resolves when the process has ended, and its last output is in the log file. */
  readonly #exited: Promise<unknown>;
  #guard: ChildProcess | null = null;
  #isRunning = true;

  constructor({ command, args, logFile, onLine, onExit }: NodeProcessOptions) {
    const [program, ...before] = command;
    // Detached, so that Ctrl-C in the terminal only reaches the runner, which then stops the nodes.
    this.#child = spawn(program, [...before, ...args], {
      stdio: ['pipe', 'pipe', 'pipe'],
      detached: true,
      windowsHide: true,
      env: nodeEnvironment(),
    });
    const log = createWriteStream(logFile, { flags: 'a', mode: 0o600 });
    log.on('error', () => {});
    const logClosed = new Promise<void>((resolve) => log.once('close', resolve));
    this.#exited = Promise.all([once(this.#child, 'close'), logClosed]);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      if (stream === null) continue;
      createInterface({ input: stream }).on('line', (line) => {
        log.write(`${line}\n`);
        onLine(line);
      });
    }
    this.#child.stdin?.on('error', () => {});
    this.#child.on('error', (error) => onLine(error.message));
    this.#child.on('close', (code, signal) => {
      this.#isRunning = false;
      this.#dismissGuard();
      log.end();
      onExit(signal === null ? `ended with exit code ${code}` : `was ended by ${signal}`);
    });
  }

  /** Kills the process with SIGKILL. */
  async kill(): Promise<void> {
    if (this.#isRunning) this.#child.kill('SIGKILL');
    await this.#exited;
  }

  /** Stops the process with SIGSTOP. Its connections stay open, but it no longer responds. */
  pause(): void {
    if (!this.#isRunning) return;
    this.#child.kill('SIGSTOP');
    // A stopped process cannot detect the end of its standard input. This guard process can, and resumes it.
    const script = 'read -r _; kill -CONT "$1" 2>/dev/null';
    this.#guard = spawn('sh', ['-c', script, 'sh', String(this.#child.pid)], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    this.#guard.stdin?.on('error', () => {});
    this.#guard.on('error', () => {});
  }

  resume(): void {
    this.#dismissGuard();
    if (this.#isRunning && hasSignals()) this.#child.kill('SIGCONT');
  }

  /** Stops the process cleanly, or with SIGKILL after `timeoutMs`. */
  async stop(timeoutMs: number): Promise<void> {
    if (!this.#isRunning) return;
    if (hasSignals()) this.#child.kill('SIGTERM');
    else this.#child.stdin?.end();
    this.resume();
    const killTimer = setTimeout(() => this.#child.kill('SIGKILL'), timeoutMs);
    await this.#exited;
    clearTimeout(killTimer);
  }

  #dismissGuard(): void {
    this.#guard?.kill('SIGKILL');
    this.#guard = null;
  }
}
