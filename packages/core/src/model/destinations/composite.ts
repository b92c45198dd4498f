import { hasBareName, isNamedTopic } from '@lockstep/kernel';

/** Separates the names of a composite destination; no name contains it. */
const separator = ',';

/** True if the name consists of several destinations. Each of them receives the same message. */
export function isComposite(destination: string): boolean {
  return destination.includes(separator);
}

/** Returns the destinations of a composite, in order; the destination itself if it is not a composite. */
export function splitComposite(destination: string): readonly string[] {
  return destination.includes(separator) ? destination.split(separator) : [destination];
}

/** Joins at least one destination into a composite without duplicates. */
export function joinComposite(destinations: Iterable<string>): string {
  return [...new Set(destinations)].join(separator);
}

/** True for `/topic/NAME`, which may have wildcards, and not for a composite. */
export function isOneTopic(name: string): boolean {
  return isNamedTopic(name) && hasBareName(name) && !isComposite(name);
}
