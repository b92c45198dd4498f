import { hasWildcard, intersectPatterns } from '@lockstep/core';

import { covers, isPattern, withIntersections } from '../patterns.ts';

/** Marks that stand for `^`, `$`, `.*`, `.+` and `[^.]+` in an expanded expression. No name has these characters. */
const [START, END, ANY, SOME, LEVEL] = ['\u0001', '\u0002', '\u0003', '\u0004', '\u0005'] as const;
/** The mark for any one character. It is used only when an expression is expanded for globs. */
const ONE = '\u0006';
const MARKS: readonly string[] = [START, END, ANY, SOME, LEVEL];
const alternativesMax = 500;
const expressionLengthMax = 8192;

const TOKEN = /\[\^\\?\.\][+*]|\.[*+]|\(\?(?:[:=!]|<[=!]|P?<\w+>)|\[(?:\\.|[^\]])*\]|\{[\d,]+\}|\\?./gs;

const PRINTABLE = Array.from({ length: 94 }, (_, i) => String.fromCharCode(33 + i));

/**
 * Returns the characters of `[a-c]` or `\d`; null if the class is negated, or uses a notation that this function does
 * not read.
 */
function charactersOf(token: string): readonly string[] | null {
  const inner = token === '\\d' ? '0-9' : /^\[((?:[\w.:/@=+~-]|\\[d._-])+)\]$/.exec(token)?.[1];
  const expression = inner === undefined ? null : compile(`[${inner}]`);
  return expression === null ? null : PRINTABLE.filter((character) => expression.test(character));
}

/** Expands a regular expression to a list of texts with marks. It leaves out what it cannot expand. */
class Expansion {
  isExact = true;
  readonly texts: readonly string[];
  readonly #tokens: string[];
  readonly #isForGlobs: boolean;

  constructor(expression: string, isForGlobs: boolean = false) {
    this.#isForGlobs = isForGlobs;
    this.#tokens = [...expression.matchAll(TOKEN)].map(([token]) => token).reverse();
    this.texts = this.#alternatives();
  }

  #alternatives(): readonly string[] {
    const all: string[] = [];
    let texts: readonly string[] = [''];
    for (let token = this.#tokens.pop(); token !== undefined && token !== ')'; token = this.#tokens.pop()) {
      if (token === '|') {
        all.push(...texts);
        texts = [''];
        continue;
      }
      const endings = this.#repeated(this.#atom(token));
      const fits = texts.length * endings.length <= alternativesMax;
      texts = fits ? texts.flatMap((text) => endings.map((ending) => text + ending)) : this.#only([]);
    }
    return [...all, ...texts];
  }

  #atom(token: string): readonly string[] {
    if (token === '(' || token.startsWith('(?')) {
      const inner = this.#alternatives();
      return /[=!]$/.test(token) ? this.#only([]) : inner;
    }
    if (/^\[\^\\?\.\][+*]$/.test(token)) return [LEVEL];
    const mark = { '^': START, $: END, '.*': ANY, '.+': SOME, '[.]': '.' }[token];
    if (mark !== undefined) return [mark];
    if (token === '.') return this.#isForGlobs ? [ONE] : this.#only(['.']);
    if (/^\[|^\\[a-z\d]/i.test(token)) return charactersOf(token) ?? this.#only([]);
    return [token.replace(/^\\/, '')];
  }

  #repeated(texts: readonly string[]): readonly string[] {
    const quantifier = this.#tokens.at(-1) ?? '';
    if (!/^(?:[?*+]|\{[\d,]+\})$/.test(quantifier)) return texts;
    this.#tokens.pop();
    if (quantifier === '?') return texts.length === 1 && texts[0] === SOME ? texts : ['', ...texts];
    const [, least, most = least] = /^\{(\d{1,2})(?:,(\d{1,2}))?\}$/.exec(quantifier) ?? [];
    if (least !== undefined && texts.length ** Number(most) <= alternativesMax) {
      const powers: (readonly string[])[] = [['']];
      while (powers.length <= Number(most))
        powers.push(powers.at(-1)!.flatMap((text) => texts.map((one) => text + one)));
      return powers.slice(Number(least)).flat();
    }
    // A large class such as `\d` is left out, because an entry for each of its characters would help nobody.
    const once = texts.length > 3 ? [] : texts;
    return this.#only(quantifier === '*' ? ['', ...once] : quantifier === '+' ? once : []);
  }

  #only<T>(part: T): T {
    this.isExact = false;
    return part;
  }
}

/**
 * Converts one text of an `Expansion` to the levels of a pattern, which matches no name that the text does not match.
 * `isExact`: the pattern also matches every name that the text matches.
 */
function toLevels(text: string): { readonly levels: string | null; readonly isExact: boolean } {
  const whole = `${text.startsWith(START) ? '' : ANY}${text}${text.endsWith(END) ? '' : ANY}`;
  const bare = whole
    .replace(new RegExp(`^${START}+|${END}+$`, 'g'), '')
    .replace(new RegExp(`${ANY}*([${ANY}${SOME}])${ANY}*`, 'g'), '$1');
  if (bare === '') return { levels: null, isExact: true };
  if (bare === ANY || bare === SOME) return { levels: '>', isExact: true };
  let isExact = true;
  const levels = bare.split('.').map((level, i, all) => {
    const isLast = i === all.length - 1;
    if (level === LEVEL) return '*';
    if (isLast && (level === ANY || level === SOME)) return '*.>';
    if (MARKS.some((mark) => level.includes(mark))) isExact = false;
    if (level === ANY || level === SOME) return '*';
    const isOpen = isLast && (level.endsWith(ANY) || level.endsWith(SOME));
    const name = (isOpen ? level.slice(0, -1) : level).replaceAll(ANY, '');
    if (name === '*' || name === '>') return '';
    return `${name === LEVEL ? '*' : name}${!isOpen ? '' : level.endsWith(ANY) ? '.>' : '.*.>'}`;
  });
  return { levels: levels.join('.'), isExact };
}

/** Returns null if JavaScript would read the expression differently than RabbitMQ, or not at all. */
function compile(expression: string): RegExp | null {
  if (expression.length > expressionLengthMax || expression.includes('[:') || expression.split('(').length > 200)
    return null;
  const source = expression.replace(/^\(\?i\)/, '').replace(/\\(.)/gs, (whole, character: string) => {
    return /[a-z0-9]/i.test(character) ? whole : `\\u{${character.codePointAt(0)!.toString(16)}}`;
  });
  try {
    return new RegExp(source, expression.startsWith('(?i)') ? 'iu' : 'u');
  } catch {
    return null;
  }
}

function toPatterns(
  expression: string,
  prefix: string,
): { readonly patterns: readonly string[]; readonly isExact: boolean } {
  const expansion = new Expansion(expression.replace(/^\(\?i\)/, ''));
  const found = expansion.texts.map(toLevels);
  const patterns = found.flatMap(({ levels }) => (levels === null ? [] : [prefix + levels]));
  const isExact = expansion.isExact && found.every((one) => one.isExact) && patterns.every(isPattern);
  const valid = patterns.filter(isPattern);
  // If the patterns overlap in too many ways, `toFirstMatch` would end the whole conversion. So the patterns with
  // wildcards are dropped, and the report asks the operator to add the missing entries.
  if (withIntersections([...valid, `${prefix}>`]) === null)
    return { patterns: valid.filter((pattern) => !hasWildcard(pattern)), isExact: false };
  return { patterns: valid, isExact: isExact && !expression.startsWith('(?i)') };
}

/** Returns globs that match the same names as the expression; null: there are none. */
function toGlobs(expression: string, prefix: string): readonly string[] | null {
  const { texts, isExact } = new Expansion(expression, true);
  if (!isExact || texts.some((text) => /[*?>]/.test(text))) return null;
  const globs = texts.map((text) => {
    const whole = `${text.startsWith(START) ? '' : ANY}${text}${text.endsWith(END) ? '' : ANY}`;
    const bare = whole.replace(new RegExp(`^${START}+|${END}+$`, 'g'), '');
    return (
      prefix +
      bare
        .replaceAll(ONE, '?')
        .replaceAll(SOME, '?*')
        .replace(new RegExp(`${ANY}+`, 'g'), '*')
        .replace(/\*+/g, '*')
    );
  });
  // A mark without an equivalent in globs, such as `LEVEL`, stays in the text. `isPattern` refuses that text, because
  // marks are control characters.
  return globs.every(isPattern) ? [...new Set(globs)] : null;
}

/**
 * The names that one of RabbitMQ's regular expressions matches, as destinations that begin with a prefix. Patterns have
 * only whole levels as wildcards, so they can be narrower than the expression. They are never wider.
 */
export class NameSet {
  /** The patterns that the set includes or excludes. A list of entries for this set needs an entry for each of them. */
  readonly patterns: readonly string[];
  /** Whether the patterns describe all names of the set. */
  readonly isExact: boolean;
  /** All names of the set, for policies with `glob`; null: globs cannot describe them. */
  readonly globs: readonly string[] | null;
  /** The destinations that the set has only because of `asBindingKeys`. */
  readonly roots: readonly string[];
  readonly #source: string;
  readonly #prefix: string;
  readonly #expression: RegExp | null;
  readonly #included: readonly string[] = [];
  readonly #excluded: readonly string[] = [];

  constructor(expression: string, prefix: string, roots: readonly string[] = []) {
    this.roots = roots;
    this.#source = expression;
    this.#prefix = prefix;
    this.#expression = compile(expression);
    this.isExact = false;
    this.globs = this.#expression === null || expression.startsWith('(?i)') ? null : toGlobs(expression, prefix);
    if (this.#expression !== null) {
      // `^(?!amq\.).*`: all names except some.
      const [, except, rest] = /^\^\(\?!((?:\\.|[^()\\]|\([^()]*\))*)\)(\.[*+]\$?)?$/.exec(expression) ?? [];
      const included = toPatterns(except === undefined ? expression : `^${rest ?? ''}`, prefix);
      const excluded = except === undefined ? { patterns: [], isExact: true } : toPatterns(`^(?:${except})`, prefix);
      if (excluded.isExact)
        [this.#included, this.#excluded, this.isExact] = [included.patterns, excluded.patterns, included.isExact];
    }
    this.#included = [...this.#included, ...roots.map((root) => `${root}.>`)];
    this.patterns = [...this.#included, ...this.#excluded];
  }

  get isAll(): boolean {
    return this.#hasAll(`${this.#prefix}>`);
  }

  /**
   * Returns the set as it applies to the routing keys of subscriptions. If the expression allows the key `a.#`, the
   * result also has `a`, because `a.#` matches `a`.
   */
  asBindingKeys(): NameSet {
    const roots = this.#included.filter((one) => one.endsWith('.*.>')).map((one) => one.slice(0, -'.*.>'.length));
    const added = roots.filter((root) => this.has(`${root.slice(this.#prefix.length)}.#`) && !this.covers(root));
    return new NameSet(
      this.#source,
      this.#prefix,
      added.filter((root) => root.length > this.#prefix.length),
    );
  }

  /**
   * Returns the routing keys with wildcards that give a subscriber more than the set has. The expression matches the
   * text of such a key, but not all keys that its wildcards stand for.
   */
  findWiderKeys(): readonly string[] {
    const starts = this.patterns.flatMap((pattern) => {
      const levels = pattern.slice(this.#prefix.length).split('.');
      return levels.map((_, i) => levels.slice(0, i));
    });
    const keys = [[], ...starts].flatMap((start) => ['#', '*'].map((last) => [...start, last].join('.')));
    return [...new Set(keys)].filter((key) => this.has(key) && !this.#hasAll(this.#prefix + key.replace(/#$/, '>')));
  }

  #hasAll(pattern: string): boolean {
    return this.covers(pattern) && this.#excluded.every((one) => intersectPatterns(one, pattern) === null);
  }

  has(name: string): boolean {
    return this.#expression?.test(name) === true;
  }

  /**
   * Whether the set has the destination. For a pattern with wildcards, narrower exceptions are ignored, because they
   * get entries of their own: a set of all names except `a.>` covers `>`.
   */
  covers(pattern: string): boolean {
    if (!hasWildcard(pattern))
      return this.has(pattern.slice(this.#prefix.length)) || this.roots.some((root) => covers(root, pattern));
    const isIn = (patterns: readonly string[]): boolean => patterns.some((one) => covers(one, pattern));
    return isIn(this.#included) && !isIn(this.#excluded);
  }
}
