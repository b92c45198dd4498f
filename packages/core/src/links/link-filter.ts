import { aliasTargetOf, allTopics, defaultHost, hostOf, inHost, isTemporary, plainName } from '@lockstep/kernel';
import { DestinationPattern, hasWildcard } from '../model/destinations/destination-pattern.ts';

/** The pattern that matches queues and topics alike. */
const allDestinations = '>';

export interface LinkFilterOptions {
  /**
   * Patterns of destinations that may use the link; empty: all. Temporary destinations need not be included, because
   * their names are not known in advance.
   */
  readonly include: readonly string[];
  /** Patterns of destinations that may not use the link, even if they are included. */
  readonly exclude: readonly string[];
}

/**
 * Decides which destinations may use a link, in either direction. For example, with `include` /topic/news.> and
 * `exclude` /topic/news.draft, /topic/news.sport passes, and neither /topic/news.draft nor /queue/jobs does.
 */
export class LinkFilter {
  /**
   * The link's virtual host. A *canonical* name includes its host, as in /queue@shop/jobs. The *plain* name is
   * /queue/jobs.
   */
  readonly host: string;
  /** The patterns as they were given, including invalid ones. */
  readonly options: LinkFilterOptions;
  readonly #include: readonly DestinationPattern[];
  readonly #exclude: readonly DestinationPattern[];

  /** The patterns are plain, and invalid ones are ignored. Only destinations of `host` pass. */
  constructor({ include, exclude }: LinkFilterOptions, host: string = defaultHost) {
    this.host = host;
    const parse = (texts: readonly string[]): readonly DestinationPattern[] =>
      texts.map((text) => DestinationPattern.parse(text)).filter((pattern) => pattern !== undefined);
    this.#include = parse(include);
    this.options = { include, exclude };
    this.#exclude = parse(exclude);
  }

  /**
   * Whether a name or pattern may use the link. A pattern passes if some of its destinations do, because each message
   * is checked again by its own destination.
   */
  passes(canonical: string): boolean {
    if (hostOf(canonical) !== this.host) return false;
    if (this.#include.length + this.#exclude.length === 0) return true;
    const destination = plainName(canonical);
    if (this.#excludes(destination)) return false;
    if (this.#include.length === 0 || isTemporary(destination)) return true;
    return this.#include.some((pattern) => pattern.overlaps(destination));
  }

  /**
   * Returns names and patterns within `destination` whose messages all pass. For example, with `include` /topic/a.x and
   * /topic/b.>, the result for /topic/a.> is [/topic/a.x].
   *
   * A pattern is left out if some of its destinations are excluded, or if it only partly overlaps with an included
   * pattern, because no name or pattern describes the rest. Call this method only on a filter of the default host,
   * where plain and canonical names are equal.
   */
  passingParts(destination: string): readonly string[] {
    if (!hasWildcard(destination)) return this.passes(destination) ? [destination] : [];
    const pattern = DestinationPattern.parse(destination);
    const isWhole = this.#include.length === 0 || this.#include.some((included) => included.covers(destination));
    const parts = isWhole
      ? [destination]
      : this.options.include.filter((included) => pattern?.covers(included) === true);
    return parts.filter((part) => !this.#exclude.some((excluded) => excluded.overlaps(part)));
  }

  /**
   * Compares this filter with its replacement. Returns the plain topics and patterns of topics that pass this filter,
   * and that `next` stops in whole or in part.
   */
  findStoppedTopics(next: LinkFilter): readonly string[] {
    const isStillIncluded = (text: string): boolean =>
      next.#include.length === 0 || next.#include.some((pattern) => pattern.covers(text));
    const included = this.#include.length === 0 ? [allTopics] : this.options.include;
    const stopped = [...included.filter((text) => !isStillIncluded(text)), ...next.options.exclude];
    const anyTopic = DestinationPattern.parse(allTopics)!;
    return stopped
      .map((text) => (text === allDestinations ? allTopics : text))
      .filter((text) => anyTopic.overlaps(text) && this.passes(inHost(this.host, text)));
  }

  /** A name of the form `A::A` is an alias of `A`, so a pattern that excludes `A` excludes the alias too. */
  #excludes(destination: string): boolean {
    const target = aliasTargetOf(destination);
    return this.#exclude.some((pattern) => pattern.covers(destination) || (target !== null && pattern.covers(target)));
  }
}

export const passAll: LinkFilter = new LinkFilter({ include: [], exclude: [] });
