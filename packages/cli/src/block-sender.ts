import { randomUUID } from 'node:crypto';

import type { CommandPorts } from './offline/command-ports.ts';

/** As JSON, a block stays below the 1 MiB that nginx accepts by default, unless a message is larger. */
const blockCharacters = 256 * 1024;
/** Timeout of a request. The master waits for a majority's disks, and other nodes may first have to find it. */
const answerMs = 120_000;
/** A block with a large message gets time for a line this slow. */
const slowLineCharactersPerMs = 10;

/** Sends the lines of an export to a running broker, as one import. All methods throw CommandError. */
export class BlockSender {
  readonly #ports: CommandPorts;
  readonly #id = randomUUID();
  #number = 0;
  #text = '';

  constructor(ports: CommandPorts) {
    this.#ports = ports;
  }

  /** The first block starts the import and is empty: see `ImportBlock`. */
  async begin(reconciliation?: string): Promise<void> {
    await this.#send(false, reconciliation);
  }

  /** Returns null when the caller can continue at once. */
  add(lines: string): Promise<unknown> | null {
    this.#text += lines;
    return this.#text.length < blockCharacters ? null : this.#send(false);
  }

  /** Makes the messages visible, and returns their number. */
  end(lines: string): Promise<number> {
    this.#text += lines;
    return this.#send(true);
  }

  async #send(last: boolean, reconciliation?: string): Promise<number> {
    const block = { id: this.#id, number: this.#number++, text: this.#text, last, reconciliation };
    const limitMs = answerMs + 1000 * Math.floor(this.#text.length / slowLineCharactersPerMs / 1000);
    this.#text = '';
    return ((await this.#ports.post('/api/v1/import', block, limitMs)) as { messages: number }).messages;
  }
}
