import { createHash } from 'node:crypto';

import type { ImportedMessage } from '@lockstep/core';

import { bindingLine, endLine, headLine, messageLine } from './export-file.ts';
import type { ExportedBinding } from './export-file.ts';
import { streamLine } from './export-streams.ts';
import type { ExportedStream } from './export-streams.ts';

/**
 * Puts a message of an export into another queue. Like a move, this restarts its delivery count and makes a dead letter
 * an ordinary message.
 */
function redirectMessage(message: ImportedMessage, queue: string): ImportedMessage {
  const redirected = { ...message, queue, topic: null, count: 0, deadLetter: null };
  delete redirected.forLinks;
  return redirected;
}

/** Writes an export with the messages of another one. */
export class ExportRewriter {
  readonly #queue: string | null;
  readonly #hash = createHash('sha256');
  #messages = 0;

  /** `queue`: receives all messages; null: they stay in their queues. */
  constructor(queue: string | null) {
    this.#queue = queue;
  }

  /** Returns the first line. For the parameters, see `headLine`. */
  begin(isExtended: boolean = false, origin: string = ''): string {
    return this.#line(headLine('', undefined, isExtended, origin));
  }

  /**
   * Returns the line for a message or a binding. If all messages go to a single queue, bindings are left out, because
   * no topic sends to that queue.
   */
  rewrite(one: ImportedMessage | ExportedBinding | ExportedStream | null): string {
    if (one === null) return '';
    if ('kind' in one) return this.#queue === null ? this.#line(streamLine(one)) : '';
    if (!('body' in one)) return this.#queue === null ? this.#line(bindingLine(one)) : '';
    this.#messages++;
    return this.#line(messageLine(this.#queue === null ? one : redirectMessage(one, this.#queue)));
  }

  /** Like `rewrite`, for an item that stays as it is in `line`. */
  keep(line: string, one: ImportedMessage | ExportedBinding | ExportedStream): string {
    if ('body' in one) this.#messages++;
    return this.#line(line);
  }

  /** Returns the closing line. */
  end(): string {
    return `${endLine(this.#messages, this.#hash.digest('hex'))}\n`;
  }

  #line(text: string): string {
    const line = `${text}\n`;
    this.#hash.update(line);
    return line;
  }
}
