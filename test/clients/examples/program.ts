import { execFile, spawn } from 'node:child_process';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

import { until } from '../../harness/until.ts';
import type { Library, Role } from './libraries.ts';

/** A running example program, which has a queue and a process group for itself. */
export class Program {
  readonly name: string;
  readonly library: Library;
  readonly role: Role;
  readonly queue: string;
  readonly child: ChildProcessWithoutNullStreams;
  /** The bodies that the test has given it: in its input, or in its queue. */
  readonly given: string[] = [];
  /** The bodies that it has printed as processed or stored. */
  readonly done: string[] = [];
  readonly errors: string[] = [];
  onDone: () => void = () => {};

  constructor(library: Library, role: Role, queue: string, folder: string) {
    this.name = `the ${role} of ${library.name}`;
    this.library = library;
    this.role = role;
    this.queue = queue;
    const command = library.command(library.file(role));
    this.child = spawn('env', ['-u', 'NODE_OPTIONS', ...command], { cwd: folder, detached: true });
    this.child.stdin.on('error', ({ message }) => this.errors.push(message));
    createInterface({ input: this.child.stderr }).on('line', (line) => this.errors.push(line));
    createInterface({ input: this.child.stdout }).on('line', (line) => {
      this.done.push(line.replace(/^stored /, ''));
      this.onDone();
    });
  }

  /** Ends the program, and the processes that it has started. */
  kill(): void {
    try {
      process.kill(-this.child.pid!, 'SIGKILL');
    } catch {
      // All have ended.
    }
  }

  /** Like `until`, but rejects when the program ends, and adds its last errors. */
  async waitFor(what: string, ask: () => Promise<boolean> | boolean, boundMs?: number): Promise<void> {
    const askRunning = async (): Promise<boolean> => {
      const { exitCode } = this.child;
      if (await ask()) return true;
      if (exitCode !== null) throw new Error(`${this.name} has ended with ${exitCode}, and failed to ${what}`);
      return false;
    };
    await until(`${this.name} to ${what}`, askRunning, boundMs).catch((error: unknown) => {
      throw new Error([String(error), ...this.errors.slice(-10)].join('\n'));
    });
  }

  /** Resolves when it has printed all that it was given. */
  async catchesUp(boundMs?: number): Promise<void> {
    await this.waitFor('catch up', () => new Set(this.done).size >= this.given.length, boundMs);
  }
}

export interface Socket {
  readonly localPort: number;
  readonly remotePort: number;
}

/** Returns the group of a process; null if it has ended. */
function groupOf(pid: string): number | null {
  try {
    return Number(/\) \S+ \d+ (\d+)/.exec(readFileSync(`/proc/${pid}/stat`, 'utf8'))![1]);
  } catch {
    return null;
  }
}

/** Returns the sockets of each program that are connected or connecting to one of these ports. */
export async function socketsOf(
  programs: readonly Program[],
  ports: readonly number[],
): Promise<readonly (readonly Socket[])[]> {
  const { stdout } = await promisify(execFile)('ss', ['-Htnp', 'state', 'established', 'state', 'syn-sent']);
  const rows = [...stdout.matchAll(/:(\d+) +\S+:(\d+) +users:.*?pid=(\d+)/g)]
    .filter((row) => ports.includes(Number(row[2])))
    .map((row) => ({ socket: { localPort: Number(row[1]), remotePort: Number(row[2]) }, group: groupOf(row[3]!) }));
  return programs.map(({ child }) =>
    rows
      .filter(({ group }) => group === child.pid)
      .map(({ socket }) => socket)
      .toSorted((a, b) => a.localPort - b.localPort),
  );
}
