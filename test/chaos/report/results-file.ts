import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';

import type { RunSummary } from './summary.ts';

/** A file with one line of JSON for each run, so that a series can be stopped and continued. */
export class ResultsFile {
  readonly #path: string | null;
  readonly runs: RunSummary[];

  /** Null: nothing is written. Throws if the file cannot be written. */
  constructor(path: string | null) {
    this.#path = path;
    if (path !== null) appendFileSync(path, '');
    const text = path === null ? '' : readFileSync(path, 'utf8');
    // The last line is incomplete if the disk was full.
    const whole = text.slice(0, text.lastIndexOf('\n') + 1);
    if (path !== null && whole !== text) writeFileSync(path, whole);
    this.runs = whole
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as RunSummary);
  }

  has(system: string, seed: number): boolean {
    return this.runs.some((run) => run.system === system && run.seed === seed);
  }

  add(run: RunSummary): void {
    this.runs.push(run);
    if (this.#path !== null) appendFileSync(this.#path, `${JSON.stringify(run)}\n`);
  }
}
