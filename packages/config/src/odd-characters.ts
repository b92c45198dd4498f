import type { ConfigProblem } from './config-error.ts';
import type { WrittenScalar } from './written-scalars.ts';

/** Characters that look like a blank, or are invisible. YAML treats them as letters. */
const BLANKS: ReadonlyMap<string, string> = new Map([
  ['\u00A0', 'a no-break space'],
  ['\u2007', 'a figure space'],
  ['\u202F', 'a narrow no-break space'],
  ['\u3000', 'an ideographic space'],
  ['\u200B', 'a zero-width space'],
]);
const ODD = /[\u00A0\u2007\u202F\u3000\u200B]/;

/** Quoted text and comments, where these characters are harmless. */
const HARMLESS = /"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|(?<=^|\s)#.*$/gm;

/** Finds the first such character outside quotes and comments. */
export function oddBlank(text: string, placeOf: (offset: number) => string): ConfigProblem | null {
  const found = ODD.exec(text.replace(HARMLESS, (part) => '.'.repeat(part.length)));
  if (found === null) return null;
  const code = found[0].codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0');
  const allowed = `${BLANKS.get(found[0])} (U+${code}) is here, probably copied from a word processor or web page: replace it with a normal space`;
  return { where: placeOf(found.index), key: '', given: null, allowed };
}

/** Replaces invalid UTF-8 when a file is decoded. */
const REPLACEMENT = '\uFFFD';

/** Returns keys and values with invalid UTF-8, as in a file with another encoding. */
export function wronglyEncoded(scalars: readonly WrittenScalar[]): readonly WrittenScalar[] {
  return scalars.filter(({ text }) => text.includes(REPLACEMENT));
}
