import { bareName, hasHostMark, isWellFormedName, prefixOf } from '@lockstep/kernel';

/**
 * A pattern of destinations: `/queue/orders.>`, `/topic/*.prices`, or `>` for all. `*` matches one level and `>` any
 * number of levels, including none (`orders.>` matches `orders`, as in ActiveMQ).
 */
export class DestinationPattern {
  /** The kind, such as `/queue/`; empty: all kinds of the default host. */
  readonly #kind: string;
  readonly #levels: readonly string[];
  /** Every destination that the pattern covers starts with this text. */
  readonly prefix: string;

  private constructor(kind: string, levels: readonly string[]) {
    this.#kind = kind;
    this.#levels = levels;
    const wildAt = levels.findIndex((level) => level === '*' || level === '>');
    this.prefix = kind + (wildAt === -1 ? levels : levels.slice(0, wildAt)).join('.');
  }

  get text(): string {
    return this.#kind + this.#levels.join('.');
  }

  /** Undefined: the text is not a valid pattern. */
  static parse(text: string): DestinationPattern | undefined {
    if (text === '>') return new DestinationPattern('', ['>']);
    const split = splitKind(text);
    if (split === null || split.levels.some((level) => level === '')) return undefined;
    return new DestinationPattern(split.kind, split.levels);
  }

  /**
   * True if this pattern matches every destination that the given name or pattern matches. Two different patterns with
   * the same meaning may give false.
   */
  covers(destination: string): boolean {
    if (!destination.startsWith(this.prefix)) return false;
    const other = splitKind(destination);
    if (other === null || !this.#isOf(other.kind)) return false;
    const ours = this.#levels;
    const theirs = other.levels;
    let [at, i] = [0, 0];
    // Where to continue when the last `>` has to match one more level.
    let [restAt, restI] = [-1, 0];
    while (i < theirs.length) {
      if (ours[at] === '>') {
        [restAt, restI] = [++at, i];
        if (at === ours.length) return true;
      } else if (at < ours.length && coversLevel(ours[at]!, theirs[i]!)) {
        at++;
        i++;
      } else if (restAt === -1) return false;
      else [at, i] = [restAt, ++restI];
    }
    while (ours[at] === '>') at++;
    return at === ours.length;
  }

  /** True if some destination may match both. */
  overlaps(destination: string): boolean {
    const other = splitKind(destination);
    if (other === null || !this.#isOf(other.kind)) return false;
    const ours = this.#levels;
    const theirs = other.levels;
    // `below[j]`: the rest of our levels overlaps with their levels from `j` on.
    let below: boolean[] = [];
    for (let i = ours.length; i >= 0; i--) {
      const row: boolean[] = [];
      for (let j = theirs.length; j >= 0; j--) {
        const [our, their] = [ours[i], theirs[j]];
        if (our === undefined && their === undefined) row[j] = true;
        else if (our === '>') row[j] = below[j] === true || row[j + 1] === true;
        else if (their === '>') row[j] = row[j + 1] === true || below[j] === true;
        else if (our === undefined || their === undefined) row[j] = false;
        else row[j] = (our === '*' || their === '*' || our === their) && below[j + 1] === true;
      }
      below = row;
    }
    return below[0] === true;
  }

  #isOf(kind: string): boolean {
    return this.#kind === '' ? !hasHostMark(kind) : this.#kind === kind;
  }
}

function splitKind(destination: string): { readonly kind: string; readonly levels: readonly string[] } | null {
  return isWellFormedName(destination) ? { kind: prefixOf(destination), levels: levelsIn(destination) } : null;
}

function coversLevel(ours: string, theirs: string): boolean {
  return ours === theirs || (ours === '*' && theirs !== '>');
}

/** Returns the pattern of the destinations that both match; null if there are none. Both have `>` only as the last level. */
export function intersectPatterns(one: string, other: string): string | null {
  const kind = prefixOf(one);
  if (kind !== prefixOf(other)) return null;
  const [ours, theirs] = [levelsIn(one), levelsIn(other)];
  const levels: string[] = [];
  for (let i = 0; i < Math.max(ours.length, theirs.length); i++) {
    const [our, their] = [ours[i], theirs[i]];
    if (our === '>' || their === '>') return kind + [...levels, ...(our === '>' ? theirs : ours).slice(i)].join('.');
    if (our === undefined || their === undefined || (our !== their && our !== '*' && their !== '*')) return null;
    levels.push(our === '*' ? their : our);
  }
  return kind + levels.join('.');
}

/** True if more levels follow a `>`. */
export function hasInnerMultiLevelWildcard(destination: string): boolean {
  return destination.includes('>') && levelsIn(destination).slice(0, -1).includes('>');
}

const wildcardLevel = /(?:^|\.)[*>](?:\.|$)/;

/** True if the name has wildcards. `a/*` is a plain name, because only dots separate levels. */
export function hasWildcard(destination: string): boolean {
  if (!destination.includes('*') && !destination.includes('>')) return false;
  return wildcardLevel.test(bareName(destination));
}

function levelsIn(destination: string): readonly string[] {
  return bareName(destination).split('.');
}
