import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { History } from '../history/history.ts';

/** Milliseconds of the machine's monotonic clock, which all processes share. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000;
}

/** The history of real clients. */
export class TimedHistory extends History {
  constructor() {
    super({}, monotonicMs);
  }

  /** Writes `history.jsonl`, with one event on each line. */
  save(directory: string): void {
    writeFileSync(join(directory, 'history.jsonl'), this.events.map((event) => `${JSON.stringify(event)}\n`).join(''));
  }
}
