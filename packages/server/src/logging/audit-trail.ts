import type { AdvisoryEvent } from '@lockstep/core';
import type { Clock, LogFields } from '@lockstep/kernel';
import type { AuditEvent } from '@lockstep/security';

import { RepeatFolder } from './repeat-folder.ts';

export interface AuditTrailPorts {
  readonly node: string;
  readonly clock: Clock;
  readonly write: (fields: LogFields) => void;
  readonly publish: (event: AdvisoryEvent) => void;
}

/** Actions that programs can perform very often. */
const frequentActions: ReadonlySet<string> = new Set(['send', 'login', 'logout']);
/** Maximum length of a text from a request. */
const textLengthMax = 255;

/**
 * Records administrative actions, each with a log line and an advisory. Refusals and frequent actions are folded like
 * repeated log lines.
 */
export class AuditTrail {
  readonly #ports: AuditTrailPorts;
  readonly #folder: RepeatFolder;

  constructor(ports: AuditTrailPorts) {
    this.#ports = ports;
    const write = (_message: string, fields: LogFields = {}): void => this.#write(fields);
    this.#folder = new RepeatFolder({ debug: write, info: write, warn: write, error: write }, ports.clock);
  }

  record(event: AuditEvent): void {
    const fields = Object.fromEntries(
      Object.entries(event).flatMap(([name, value]: [string, LogFields[string]]) =>
        value === undefined ? [] : [[name, typeof value === 'string' ? shorten(value) : value]],
      ),
    );
    const { action, result } = event;
    if (result === 'done' && !frequentActions.has(action)) this.#write(fields);
    else this.#folder.info(`${action} ${result}`, fields);
  }

  /** Writes the events that are still folded. */
  finish(): void {
    this.#folder.finish();
  }

  #write(fields: LogFields): void {
    const { node, write, publish } = this.#ports;
    write(fields);
    const details = { ...(fields as AdvisoryEvent['details']), node };
    publish({ kind: 'Audit', destination: null, details });
  }
}

function shorten(text: string): string {
  return text.length > textLengthMax ? `${text.slice(0, textLengthMax)}…` : text;
}
