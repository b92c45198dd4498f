import { closeSync, constants, openSync, writeSync } from 'node:fs';

import type { NodeSettings } from '@lockstep/config';
import type { AdvisoryEvent } from '@lockstep/core';
import type { Clock, LogFields } from '@lockstep/kernel';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import { AuditTrail } from '../logging/audit-trail.ts';
import { programLog, RecentLogLines } from '../logging/program-log.ts';
import type { ProgramLog } from '../logging/program-log.ts';
import type { LogOutput } from './log-output.ts';

export interface OpenLogs {
  readonly log: ProgramLog;
  readonly lastLines: RecentLogLines;
  readonly audit: AuditTrail;
  readonly auditFile: AuditFile;
  /** Writes all lines that are held back or buffered, just before the process exits. */
  readonly flush: () => void;
}

/**
 * Opens the node's log and its audit trail. The audit trail is part of the log and can also have a separate file.
 * @throws CommandError
 */
export function openLogs(
  { broker, node, log: { level, auditFile: path } }: Pick<NodeSettings, 'broker' | 'node' | 'log'>,
  clock: Clock,
  { stream, flush }: LogOutput,
  publish: (event: AdvisoryEvent) => void,
): OpenLogs {
  const lastLines = new RecentLogLines(stream);
  const log = programLog({ level, broker, node, clock, output: lastLines });
  const auditFile = new AuditFile((message, fields) => log.error(message, fields));
  auditFile.open(path);
  const auditLog = programLog({ level: 'info', broker, node, clock, output: auditFile });
  const audit = new AuditTrail({
    node,
    clock,
    publish,
    write(fields) {
      log.always('audit', fields);
      auditLog.always('audit', fields);
    },
  });
  return {
    log,
    lastLines,
    audit,
    auditFile,
    flush() {
      audit.finish();
      auditFile.flush();
      log.finish();
      flush();
    },
  };
}

/** The group can read the file, so that log collectors can. */
const fileMode = 0o640;
/** A pipe whose reader has stalled must not stall the node. */
const openFlags = constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NONBLOCK;
/** Lines that wait until the file takes them; further ones are dropped. */
const waitingLinesMax = 10_000;

/**
 * The separate file of the audit trail, if one is configured. `logrotate` may move the file: `reopen` creates a new
 * one. Lines are rare, so each is written at once. If a write fails, the line is kept, and tried again with the next
 * line or by `flush`.
 */
export class AuditFile {
  readonly #logError: (message: string, fields: LogFields) => void;
  #file: { readonly path: string; readonly fd: number } | null = null;
  /** The first line may have been written in part. */
  #waiting: Buffer[] = [];
  #droppedLines = 0;

  constructor(logError: (message: string, fields: LogFields) => void) {
    this.#logError = logError;
  }

  /**
   * Sends further lines to `path`; null discards them. If the file is not writable, nothing changes.
   * @throws CommandError when the file is not writable
   */
  open(path: string | null): void {
    if (path === (this.#file?.path ?? null)) return;
    try {
      this.#switchTo(path);
    } catch (error) {
      throw new CommandError(exitCodes.usage, `log.auditFile: ${(error as Error).message}`, error);
    }
  }

  reopen(): void {
    const path = this.#file?.path ?? null;
    try {
      this.#switchTo(path);
    } catch (error) {
      this.#logError('cannot write the audit file', { path, reason: (error as Error).message });
    }
  }

  write(line: string): void {
    if (this.#file === null) return;
    if (this.#waiting.length < waitingLinesMax) this.#waiting.push(Buffer.from(line));
    else this.#droppedLines++;
    const reason = this.#writeWaiting();
    if (reason !== null) this.#logError('cannot write the audit file', { path: this.#file.path, reason });
  }

  /** Makes a last attempt to write the waiting lines, and logs how many are missing from the file. */
  flush(): void {
    const reason = this.#writeWaiting();
    const lines = this.#waiting.length + this.#droppedLines;
    this.#waiting = [];
    this.#droppedLines = 0;
    if (lines === 0) return;
    const message = 'the audit file lacks lines that could not be written: this log has them, with "msg":"audit"';
    this.#logError(message, { path: this.#file?.path ?? null, lines, reason });
  }

  #switchTo(path: string | null): void {
    const next = path === null ? null : { path, fd: openSync(path, openFlags, fileMode) };
    if (next === null) this.flush();
    if (this.#file !== null) closeSync(this.#file.fd);
    this.#file = next;
    this.#writeWaiting();
  }

  /** Returns the reason of a failure, or null. */
  #writeWaiting(): string | null {
    try {
      for (let line = this.#waiting[0]; line !== undefined && this.#file !== null; line = this.#waiting[0]) {
        const written = writeSync(this.#file.fd, line);
        if (written === 0) return 'nothing was written';
        if (written === line.length) this.#waiting.shift();
        else this.#waiting[0] = line.subarray(written);
      }
      return null;
    } catch (error) {
      return (error as Error).message;
    }
  }
}
