import type { ChildProcessByStdio } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';

import type { PrivateHosts } from './private-hosts.ts';
import { until } from './until.ts';

/** This limit only turns a hang into a failure. On a busy machine, a build takes minutes. */
const patienceMs = 600_000;

/** Keeps the prompt and the input out of the output, and records failed commands. */
const settings = `stty -echo -onlcr cols 200; PS1= PS2=; set -E; trap 'printf "failed: %s\\n" "$BASH_COMMAND"; failed=1' ERR`;

/** A shell in a terminal, in which programs can ask for passwords and read single keys. */
export class Terminal {
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  readonly #script: string;
  #output = '';
  #read = 0;

  private constructor(child: ChildProcessByStdio<Writable, Readable, Readable>, script: string) {
    this.#child = child;
    this.#script = script;
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => (this.#output += text));
    }
  }

  /** `directory`: the shell's working directory. `name`: a unique name for the terminal. */
  static async open(hosts: PrivateHosts, host: string, directory: string, name: string): Promise<Terminal> {
    const shell = 'exec script -qfc "bash --noprofile --norc --noediting" /dev/null';
    const child = hosts.spawn(host, ['sh', '-c', `cd "$1" && ${shell}`, 'sh', directory]);
    const terminal = new Terminal(child, join(hosts.shared, `${name}.sh`));
    terminal.type(`${settings}\n`);
    await terminal.run('true');
    return terminal;
  }

  /** Runs commands to their end. Resolves with their output; rejects if one of them fails. */
  async run(commands: string): Promise<string> {
    this.start(`failed=0\n${commands}\nprintf '\\001%s\\001' "$failed"`);
    // oxlint-disable-next-line no-control-regex
    const [output, failed] = await this.#until(/\u0001([01])\u0001/);
    if (failed === '1') throw new Error(`a command failed:\n${commands}\n${output}`);
    return output;
  }

  /** Starts commands, and does not wait for the last one to end. */
  start(commands: string): void {
    writeFileSync(this.#script, `${commands}\n`);
    this.type(`. ${this.#script}\n`);
  }

  /** From now on, presses the keys whenever the last line of the output matches the prompt. */
  answer(prompt: RegExp, keys: string): void {
    let line = '';
    this.#child.stdout.on('data', (text: string) => {
      line = `${line}${text}`.split('\n').at(-1)!;
      if (!prompt.test(line)) return;
      line = '';
      this.type(keys);
    });
  }

  /** Presses keys. */
  type(keys: string): void {
    this.#child.stdin.write(keys);
  }

  /** Resolves with the output since the last call, up to and including the pattern. */
  async shows(pattern: RegExp): Promise<string> {
    return (await this.#until(pattern)).join('');
  }

  /** The output before the match, and the match or its first group. */
  async #until(pattern: RegExp): Promise<readonly [string, string]> {
    const found = await until(
      `${pattern} in:\n${this.#output}`,
      () => pattern.exec(this.#output.slice(this.#read)),
      patienceMs,
    ).catch((error: unknown) => {
      throw new Error(`${String(error)}\nit shows:\n${this.#output.slice(this.#read)}`);
    });
    const before = this.#output.slice(this.#read, this.#read + found.index);
    this.#read += found.index + found[0].length;
    return [before, found[1] ?? found[0]];
  }
}
