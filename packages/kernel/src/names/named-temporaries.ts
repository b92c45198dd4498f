// A named temporary destination has two names (ADR 0067). Its *chosen name*, such as `/named-temp-queue/ID:a:1`, can be
// guessed, and means something only to the user who has claimed it. Its *full name* is the canonical one, and has the
// form of every temporary destination, with a secret: `/remote-temp-queue/0SECRET.ID_3aa_3a1-RANDOM-0.BROKER`.
import {
  bareName,
  destinationName,
  isOfKind,
  isTemporary,
  isTemporaryQueue,
  temporaryName,
  temporarySecretDigits,
} from './destination-name.ts';
import { escapeNamePart, unescapeNamePart } from './virtual-hosts.ts';
import type { Random } from '../random.ts';

/** A subscription to this destination lists the named temporary destinations of its user. */
export const temporaryListDestination = '/session/temporary-destinations';

/** The number of every other temporary destination is at least 1. */
const bareFullName = new RegExp(String.raw`^0\d{${temporarySecretDigits}}\.([\w-]+)-[0-9a-f]{16}-0\.`);

/** Returns the chosen name of a temporary destination, as clients write it. */
export function namedTemporaryName(kind: 'queue' | 'topic', name: string): string {
  return destinationName(kind === 'queue' ? 'named-temp-queue' : 'named-temp-topic', name);
}

export function isChosenName(name: string): boolean {
  return isOfKind('named-temp-queue', name) || isOfKind('named-temp-topic', name);
}

/** Returns that many random digits. */
export function drawDigits(random: Pick<Random, 'below'>, count: number, radix: number = 10): string {
  return Array.from({ length: count }, () => random.below(radix).toString(radix)).join('');
}

/** Returns a new full name. It ends like the id of a session, because `homeBrokerOf` of all versions looks for that. */
export function drawFullName(chosen: string, broker: string, random: Pick<Random, 'below'>): string {
  const owner = `${escapeNamePart(bareName(chosen))}-${drawDigits(random, 16, 16)}-0.${broker}`;
  const kind = isOfKind('named-temp-queue', chosen) ? 'queue' : 'topic';
  return temporaryName(kind, 0, owner, drawDigits(random, temporarySecretDigits));
}

/** Returns the chosen name in a full name, without a virtual host; null: the destination has none. */
export function chosenNameOf(destination: string): string | null {
  const escaped = isTemporary(destination) ? bareFullName.exec(bareName(destination))?.[1] : undefined;
  if (escaped === undefined) return null;
  return namedTemporaryName(isTemporaryQueue(destination) ? 'queue' : 'topic', unescapeNamePart(escaped));
}
