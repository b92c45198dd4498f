import { randomUUID } from 'node:crypto';
import type { BlockAnswer } from '@lockstep/api';

import { describeImportLimits } from './import-limits.ts';
import type { CommandPorts } from './offline/command-ports.ts';

/** As JSON, a block stays below the 1 MiB that nginx accepts by default, unless a message is larger. */
const proxiedBlockCharacters = 256 * 1024;
/** Timeout of a request. The master waits for a majority's disks, and other nodes may first have to find it. */
const answerMs = 120_000;
/**
 * The lowest speed of the network for which a block's timeout is long enough. It extends the timeout of a block with a
 * large message.
 */
const slowLineCharactersPerMs = 10;

/** Sends the lines of an export to a broker, as one import. All methods throw CommandError. */
export class BlockSender {
  /** After the end: the queues whose limits the import has met, of which the sender has warned. */
  limits: BlockAnswer['limits'];
  readonly #ports: Pick<CommandPorts, 'post' | 'warn'>;
  readonly #blockCharacters: number;
  readonly #id = randomUUID();
  #number = 0;
  #text = '';

  constructor(ports: Pick<CommandPorts, 'post' | 'warn'>, blockCharacters: number = proxiedBlockCharacters) {
    this.#blockCharacters = blockCharacters;
    this.#ports = ports;
  }

  /** The first block starts the import and is empty: see `ImportBlock`. */
  async begin(reconciliation?: string): Promise<void> {
    await this.#send(false, { reconciliation });
  }

  /** Returns null when the caller can continue at once. */
  add(lines: string): Promise<unknown> | null {
    this.#text += lines;
    return this.#text.length < this.#blockCharacters ? null : this.#send(false);
  }

  /** Makes the messages visible, and returns their number. */
  async end(lines: string): Promise<number> {
    this.#text += lines;
    return (await this.#send(true)).messages;
  }

  /** Like `end`, and replaces the settings of the broker just before. */
  async endWithSettings(lines: string, settings: object): Promise<BlockAnswer> {
    this.#text += lines;
    await this.#send(false);
    return this.#send(true, { settings });
  }

  async #send(last: boolean, more: object = {}): Promise<BlockAnswer> {
    const block = { id: this.#id, number: this.#number++, text: this.#text, last, ...more };
    const limitMs = answerMs + 1000 * Math.floor(this.#text.length / slowLineCharactersPerMs / 1000);
    this.#text = '';
    const answer = (await this.#ports.post('/api/v1/import', block, limitMs)) as BlockAnswer;
    this.limits = answer.limits;
    for (const warning of describeImportLimits(this.limits ?? [])) this.#ports.warn(warning);
    return answer;
  }
}
