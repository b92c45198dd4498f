/**
 * Reads the TAP stream of a whole run: one block per test file. Prints a line for a file that passed and the whole block of
 * one that failed, and counts single assertions. Skipped tests and files without tests count as failures: a missing
 * prerequisite must not look like success.
 */

export interface Counts {
  readonly passed: number;
  readonly failed: number;
}

export interface FileTime {
  readonly file: string;
  readonly seconds: number;
}

const RESULT = /^(not ok|ok) \d+ - (.*?)(?: # (.*))?$/;
const PASSED_WITHIN = /^(?: {4})+ok \d+ - /;

/** Begins the line with the command that repeats a failed process. */
export const repeatPrefix = '# to repeat: ';

/** Begins each line that a failed process has written to its standard error. */
export const errorPrefix = '# standard error: ';

export class TapReport {
  readonly #print: (line: string) => void;
  #block: string[] = [];
  #passed = 0;
  #failed = 0;
  #filesFailed: string[] = [];
  readonly #times: FileTime[] = [];

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  /** One line of the stream, without its line feed, in order. */
  line(line: string): void {
    const file = RESULT.exec(line);
    if (file !== null) this.#fileEnded(line, file);
    else if (line.startsWith('# Subtest: ')) this.#block = [];
    else if (line.startsWith(repeatPrefix) || line.startsWith(errorPrefix)) this.#print(line);
    else if (line.startsWith(' ') || line === '') this.#block.push(line);
  }

  get filesFailed(): readonly string[] {
    return this.#filesFailed;
  }

  /** The files that took longest, longest first. */
  slowest(count: number): readonly FileTime[] {
    return this.#times.toSorted((a, b) => b.seconds - a.seconds).slice(0, count);
  }

  counts(): Counts {
    return { passed: this.#passed, failed: this.#failed };
  }

  #fileEnded(line: string, [, verdict, name = '', note = '']: RegExpExecArray): void {
    const { passed, failed } = countAssertions(this.#block);
    const ranNothing = passed + failed === 0;
    const bad = verdict !== 'ok' || failed > 0 || ranNothing;
    this.#passed += passed;
    this.#failed += bad ? Math.max(1, failed) : 0;
    const ms = /time=([\d.]+)ms/.exec(note)?.[1];
    if (ms !== undefined) this.#times.push({ file: name, seconds: Number(ms) / 1000 });
    if (bad) {
      this.#filesFailed.push(name);
      this.#print(`not ok ${name}${ranNothing ? ' (no assertion ran)' : ''}`);
      // A CI service shows only some lines of the output, so the passed checks must not push the failed one out.
      for (const detail of this.#block) if (!PASSED_WITHIN.test(detail)) this.#print(detail);
      this.#print(`    ${line}`);
    } else {
      this.#print(`ok ${name} ${passed} passed, ${note}`);
    }
    this.#block = [];
  }
}

/**
 * Counts the leaves: a result line that closes a subtest only sums up what was counted inside it. A subtest without an
 * assertion of its own (a property, which fails by throwing) is a leaf too.
 */
function countAssertions(block: readonly string[]): Counts {
  let passed = 0;
  let failed = 0;
  const open: { readonly indent: number; readonly passedBefore: number; readonly failedBefore: number }[] = [];
  let yamlIndent = -1;
  for (const line of block) {
    const text = line.trimStart();
    const indent = line.length - text.length;
    if (yamlIndent >= 0) {
      if (text === '...' && indent === yamlIndent) yamlIndent = -1;
      continue;
    }
    if (text === '---') yamlIndent = indent;
    else if (text.startsWith('# Subtest: ')) open.push({ indent, passedBefore: passed, failedBefore: failed });
    const result = RESULT.exec(text);
    if (result === null || text.endsWith('{')) continue;
    const good = result[1] === 'ok' && !/^(SKIP|TODO)/i.test(result[3] ?? '');
    const closed = open.at(-1)?.indent === indent ? open.pop() : undefined;
    // A subtest may fail although none of its assertions did: by an unmet plan, a time-out, a skip or an exception.
    if (good && (closed === undefined || passed === closed.passedBefore)) passed += 1;
    else if (!good && (closed === undefined || failed === closed.failedBefore)) failed += 1;
  }
  return { passed, failed };
}
