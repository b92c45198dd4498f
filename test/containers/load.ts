import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { until } from '../harness/until.ts';
import type { Engine } from './engine.ts';

/** A producer in a container, whose confirmed messages stay in their queue until `drain`. */
export class Load {
  /** The bodies of the confirmed messages, in their order. */
  readonly confirmed: string[] = [];
  readonly #engine: Engine;
  readonly #commandFor: (mode: string) => string;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  #errors = '';

  /** `node`: a command that runs Node.js in a container of the image, with its standard input. */
  constructor(engine: Engine, node: string, uri: string, queue: string) {
    copyFileSync(join(import.meta.dirname, 'load-program.ts'), join(engine.folder, `${queue}.ts`));
    this.#engine = engine;
    this.#commandFor = (mode) =>
      `${node} --input-type=module-typescript --eval "$(cat ${queue}.ts)" ${mode} '${uri}' /queue/${queue}`;
    this.#child = engine.spawn(this.#commandFor('send'));
    this.#closed = once(this.#child, 'close');
    createInterface(this.#child.stdout).on('line', (line) => this.confirmed.push(line));
    this.#child.stderr.on('data', (chunk: Buffer) => (this.#errors += chunk.toString()));
  }

  /** Resolves when the broker has confirmed further messages. Rejects if the producer has ended. */
  async progress(): Promise<void> {
    const wanted = this.confirmed.length + 10;
    await until('further receipts', () => {
      if (this.#child.exitCode !== null) throw new Error(`the producer has ended: ${this.#errors}`);
      return this.confirmed.length >= wanted;
    });
  }

  /** Resolves when each message has its receipt. */
  async stop(): Promise<void> {
    this.#child.stdin.end();
    await this.#closed;
    if (this.#child.exitCode !== 0) throw new Error(`the producer has failed: ${this.#errors}`);
  }

  /** Empties the queue, and returns the bodies of its messages. */
  async drain(): Promise<readonly string[]> {
    return (await this.#engine.run(this.#commandFor('drain'))).split('\n').slice(0, -1);
  }
}
