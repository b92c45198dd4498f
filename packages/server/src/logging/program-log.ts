import { pino } from 'pino';
import type { DestinationStream } from 'pino';
import { withoutTemporarySecrets } from '@lockstep/kernel';
import type { Clock, Logger, LogFields } from '@lockstep/kernel';

import { RepeatFolder } from './repeat-folder.ts';

export interface ProgramLogOptions {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly broker: string;
  readonly node: string;
  readonly clock: Clock;
  /** Receives complete lines. */
  readonly output: DestinationStream;
}

/**
 * The log of a node. Every line has `level`, `time` (ISO 8601, UTC), `broker`, `node`, the fields of the call, and
 * `msg`. The secret part of a temporary destination's name is removed from every line, because a reader of the log
 * could use it to forge replies.
 */
export interface ProgramLog extends Logger {
  /** Writes the line at any log level, such as the line by which scripts detect that the node is ready. */
  always(message: string, fields: LogFields): void;
  /** Sets the minimum level of further lines. */
  setLevel(level: ProgramLogOptions['level']): void;
  /** Logs the reason for which the process is about to end. */
  fatal(message: string, fields: LogFields): void;
  /** Writes the repeated lines that are still folded. */
  finish(): void;
}

export function programLog({ level, broker, node, clock, output }: ProgramLogOptions): ProgramLog {
  const logger = pino(
    {
      level,
      base: { broker, node },
      timestamp: pino.stdTimeFunctions.isoTime,
      hooks: { streamWrite: withoutTemporarySecrets },
      formatters: { level: (label) => ({ level: label }) },
    },
    output,
  );
  const unfiltered = logger.child({}, { level: 'info' });
  const unfoldedLog: Logger = {
    debug: (message, fields) => logger.debug(fields ?? {}, message),
    info: (message, fields) => logger.info(fields ?? {}, message),
    warn: (message, fields) => logger.warn(fields ?? {}, message),
    error: (message, fields) => logger.error(fields ?? {}, message),
  };
  const folder = new RepeatFolder(unfoldedLog, clock);
  return {
    debug: (message, fields) => folder.debug(message, fields),
    info: (message, fields) => folder.info(message, fields),
    warn: (message, fields) => folder.warn(message, fields),
    error: (message, fields) => folder.error(message, fields),
    finish: () => folder.finish(),
    always: (message, fields) => unfiltered.info(fields, message),
    setLevel(to) {
      logger.level = to;
    },
    fatal: (message, fields) => logger.fatal(fields, message),
  };
}

const linesMax = 2000;

/** Forwards log lines, and keeps the last ones in a ring buffer. */
export class RecentLogLines implements DestinationStream {
  readonly #output: DestinationStream;
  readonly #lines: string[] = [];
  /** Position of the next line. */
  #nextIndex = 0;

  constructor(output: DestinationStream) {
    this.#output = output;
  }

  write(line: string): void {
    this.#lines[this.#nextIndex] = line;
    this.#nextIndex = (this.#nextIndex + 1) % linesMax;
    this.#output.write(line);
  }

  /** The kept lines, the oldest first. */
  get text(): string {
    return [...this.#lines.slice(this.#nextIndex), ...this.#lines.slice(0, this.#nextIndex)].join('');
  }
}
