import { compileLike } from '../selector/like-pattern.ts';
import { DestinationPattern } from './destination-pattern.ts';

/**
 * Parses the `match` of a policy; undefined: it is invalid. A glob knows no levels: `*` matches any characters, and `?`
 * matches one.
 */
export function parsePolicyPattern(match: string, isGlob: boolean): Pick<DestinationPattern, 'covers'> | undefined {
  const pattern = DestinationPattern.parse(match);
  if (!isGlob || pattern === undefined) return pattern;
  const like = match.replace(/[%_!]/g, '!$&').replaceAll('*', '%').replaceAll('?', '_');
  return { covers: compileLike(like, '!') };
}
