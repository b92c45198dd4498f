// Version 0.10.0 has one refusal code, `bad-destination`, for several causes, and closes its channel for a code that it
// does not know. So at feature level 10 a master sends that code, and the receiving node finds the cause in the text.
import { hasFeature } from '../model/features.ts';
import type { Refusal } from '../model/requests.ts';

/** The texts of a master's refusals. A destination's name cannot match, because `shortenName` leaves no blanks in it. */
const codesByText: readonly (readonly [RegExp, Refusal['code']])[] = [
  [/: only a user with /, 'forbidden'],
  [/: resource-locked: |subscription has a subscriber|become a stream: /, 'in-use'],
  [/ is no stream/, 'not-found'],
  [/ differs from the stream's /, 'unsupported'],
];

/** Returns the refusal as the master may send it at the feature level in use. */
export function withKnownCode(options: Parameters<typeof hasFeature>[0], refusal: Refusal | null): Refusal | null {
  if (refusal === null || hasFeature(options, 'refusalCauses')) return refusal;
  return codesByText.some(([, code]) => code === refusal.code) ? { ...refusal, code: 'bad-destination' } : refusal;
}

/** Reverses `withKnownCode`. */
export function withCodeOfText(refusal: Refusal | null): Refusal | null {
  if (refusal?.code !== 'bad-destination') return refusal;
  const found = codesByText.find(([words]) => words.test(refusal.message));
  return found === undefined ? refusal : { ...refusal, code: found[1] };
}
