import { spawn, spawnSync } from 'node:child_process';
import type { ChildProcessByStdio } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';

import type { HistoryEvent } from '../../history/history.ts';
import type { ClientContext } from './connection.ts';

const sources = new URL('./', import.meta.url);

/** Client libraries of other languages, by channel. `check` succeeds if Debian's package is installed. */
const programs = {
  python: {
    interpreter: '/usr/bin/python3',
    source: 'stomp_py.py',
    check: ['-c', 'import stomp'],
    from: 'python3-stomp',
  },
  ruby: { interpreter: '/usr/bin/ruby', source: 'stomp_gem.rb', check: ['-rstomp', '-e', ''], from: 'ruby-stomp' },
} as const;
export type ProgramName = keyof typeof programs;

let missing: readonly ProgramName[] | null = null;

/** Programs whose library is not installed here. */
function findMissing(): readonly ProgramName[] {
  missing ??= (Object.keys(programs) as ProgramName[]).filter((name) => {
    const { interpreter, check } = programs[name];
    return spawnSync(interpreter, check).status !== 0;
  });
  return missing;
}

/** Debian's packages that are missing. */
export const missingPackages = (): readonly string[] => findMissing().map((name) => programs[name].from);

export const installedPrograms = (): readonly ProgramName[] =>
  (Object.keys(programs) as ProgramName[]).filter((name) => !findMissing().includes(name));

function toJson(lines: string): string {
  const entries = lines
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]);
  return JSON.stringify(Object.fromEntries(entries));
}

/** A producer and a consumer in another language, which add to the history what they see. `channel` is also the producer's name. */
export class ProgramClient {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #open = new Set<string>();
  readonly #name: ProgramName;
  #hasDelivered = false;

  constructor(
    { history, dialect, places, stays = false }: ClientContext,
    {
      name,
      channel,
      destination,
      paceMs,
    }: { readonly name: ProgramName; readonly channel: string; readonly destination: string; readonly paceMs: number },
  ) {
    const { interpreter, source } = programs[name];
    this.#name = name;
    const headers = [toJson(dialect.connect), toJson(dialect.queue)];
    const found = places.map(({ node, port }) => `${node}:${port}`);
    this.#child = spawn(
      interpreter,
      [fileURLToPath(new URL(source, sources)), channel, destination, String(paceMs), ...headers, ...found],
      {
        stdio: ['pipe', 'pipe', 'inherit'],
        env: { ...process.env, CHAOS_CA: dialect.tls?.caFile ?? '' },
      },
    );
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      const { atMs, ...event } = JSON.parse(line) as HistoryEvent;
      history.add(event, atMs);
      if (event.type === 'sent') this.#open.add(event.id);
      else if (event.type === 'confirmed') this.#open.delete(event.id);
      else if (event.type === 'delivered') this.#hasDelivered = true;
      else if (event.type === 'disconnected' && stays)
        history.add({ type: 'cutOff', consumer: event.consumer, reason: 'the connection ended' }, atMs);
    });
    // The program may have been told to leave.
    this.#child.stdin.on('error', () => undefined);
  }

  get isReady(): boolean {
    if (this.#child.exitCode !== null)
      throw new Error(`the client in ${this.#name} ended with ${this.#child.exitCode}`);
    return this.#hasDelivered;
  }

  /** Sends nothing new. */
  stop(): void {
    this.#child.stdin.write('stop\n');
  }

  /** Everything that was sent has its receipt. */
  get isDone(): boolean {
    return this.#open.size === 0;
  }

  leave(): void {
    this.#child.kill('SIGKILL');
  }
}
