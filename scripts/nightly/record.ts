/** What the nightly run has finished for a commit: a file with a line of JSON for the first seed, and one for each result. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface PieceResult {
  /** The name of the piece. */
  readonly piece: string;
  readonly passed: number;
  readonly failed: number;
  readonly cpuSeconds: number;
  /** Lines for the summary. */
  readonly report?: readonly string[];
  /** For a failure: the file with its output, relative to the root. */
  readonly log?: string;
}

/** Git ignores this folder. */
const recordsFolder = '.tap/nightly';
/** A failure of fuzzing leaves its input here, which must not keep the run from continuing. */
const newFuzzInput = '?? test/fuzz/corpus/';

/** Returns the commit that is checked out, or null if the working tree differs from it. */
function cleanCommitOf(root: string): string | null {
  const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' });
  const changes = git('--no-optional-locks', 'status', '--porcelain', '--untracked-files=all').split('\n');
  return changes.every((line) => line === '' || line.startsWith(newFuzzInput)) ? git('rev-parse', 'HEAD').trim() : null;
}

/** Leaves out a line that was cut off when the run was killed, or when the disk was full. */
function readLines(file: string): readonly unknown[] {
  if (!existsSync(file)) return [];
  return readFileSync(file, 'utf8')
    .split('\n')
    .flatMap((line): unknown[] => {
      try {
        return [JSON.parse(line)];
      } catch {
        return [];
      }
    });
}

export class NightlyRecord {
  /** Null if the working tree has changes. Such a run starts from nothing, and no later run continues it. */
  readonly commit: string | null;
  /** Relative to the root. */
  readonly folder: string;
  readonly firstSeed: number;
  readonly #root: string;
  readonly #file: string;
  readonly #results: PieceResult[];

  /** A new record gets `newSeed`. With `restarts`, the new record replaces the commit's existing record. */
  constructor(root: string, newSeed: number, restarts = false) {
    this.#root = root;
    this.commit = cleanCommitOf(root);
    this.folder = join(recordsFolder, this.commit ?? 'uncommitted');
    this.#file = join(root, this.folder, 'record.jsonl');
    const lines = restarts || this.commit === null ? [] : readLines(this.#file);
    const [head, ...results] = lines as readonly [{ readonly firstSeed: number }?, ...PieceResult[]];
    this.firstSeed = head?.firstSeed ?? newSeed;
    this.#results = results;
    if (head !== undefined) return;
    rmSync(join(root, this.folder), { recursive: true, force: true });
    mkdirSync(join(root, this.folder), { recursive: true });
    this.#append({ firstSeed: newSeed });
  }

  /** The results of a piece, the latest last. */
  resultsOf(piece: string): readonly PieceResult[] {
    return this.#results.filter((result) => result.piece === piece);
  }

  /**
   * Records a result, and keeps the output of a failure. Returns false and records nothing if the working tree is no
   * longer the record's commit, because the result may come from other code.
   */
  add(result: Omit<PieceResult, 'log'>, output: string): boolean {
    if (this.commit !== null && cleanCommitOf(this.#root) !== this.commit) return false;
    const log = join(this.folder, `failure-${this.#results.length + 1}.log`);
    if (result.failed > 0) writeFileSync(join(this.#root, log), output);
    this.#results.push(result.failed > 0 ? { ...result, log } : result);
    this.#append(this.#results.at(-1)!);
    return true;
  }

  #append(entry: object): void {
    // The line feed comes first, so that it ends a line that was cut off.
    appendFileSync(this.#file, `\n${JSON.stringify(entry)}`);
  }
}
