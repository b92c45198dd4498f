import { Script } from 'node:vm';

const matchMsMax = 100;
const script = new Script('names.map((name) => pattern.test(name))');

/**
 * Tests names against a user's regular expression. Returns null when that takes too long: some expressions need
 * exponential time, and only `node:vm` can interrupt them.
 */
export function matchNames(pattern: RegExp, names: readonly string[]): readonly boolean[] | null {
  try {
    return script.runInNewContext({ pattern, names }, { timeout: matchMsMax }) as boolean[];
  } catch {
    return null;
  }
}
