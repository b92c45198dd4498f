import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { freePorts } from '../../harness/free-ports.ts';
import { until } from '../../harness/until.ts';

const run = promisify(execFile);
/** Debian has a folder for each version. */
const versions = '/usr/lib/postgresql';
const programNamed = (name: string): string => join(versions, readdirSync(versions).at(-1)!, 'bin', name);
/** PostgreSQL refuses to run as root, so `nobody` runs it then. */
const owner = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : null;

/** A PostgreSQL server that accepts prepared transactions, with the table `orders`. */
export class Database {
  readonly #port: number;
  readonly #directory: string;
  readonly #server: ChildProcess;

  private constructor(port: number, directory: string) {
    [this.#port, this.#directory] = [port, directory];
    const settings = ['max_prepared_transactions=100', 'fsync=off', 'unix_socket_directories='];
    const args = ['-D', directory, '-h', '127.0.0.1', '-p', String(port), ...settings.map((one) => `--${one}`)];
    this.#server = spawn(programNamed('postgres'), args, { ...owner, cwd: directory, stdio: 'ignore' });
  }

  static async start(): Promise<Database> {
    const directory = mkdtempSync(join(tmpdir(), 'lockstep-postgres-'));
    if (owner !== null) chownSync(directory, owner.uid, owner.gid);
    const args = ['--no-sync', '--auth=trust', '--username=postgres', directory];
    await run(programNamed('initdb'), args, { ...owner, cwd: directory });
    const database = new Database((await freePorts(1))[0]!, directory);
    await until('PostgreSQL to start', async () => database.query('select 1').catch(() => null));
    await database.query('create table orders (name text)');
    return database;
  }

  get url(): string {
    return `jdbc:postgresql://127.0.0.1:${this.#port}/postgres?user=postgres`;
  }

  /** Resolves with a line for each row. */
  async query(sql: string): Promise<readonly string[]> {
    const place = ['--host=127.0.0.1', `--port=${this.#port}`, '--username=postgres'];
    const { stdout } = await run(programNamed('psql'), [...place, '--no-psqlrc', '-At', '--command', sql]);
    return stdout.split('\n').slice(0, -1);
  }

  async stop(): Promise<void> {
    this.#server.kill('SIGQUIT');
    await once(this.#server, 'exit');
    rmSync(this.#directory, { recursive: true });
  }
}
