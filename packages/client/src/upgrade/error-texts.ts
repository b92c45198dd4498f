// Lockstep 0.9.0 and earlier send neither `error-code` nor `max-subscriptions` in an ERROR. This is the only place where
// the client reads the text of an ERROR.
import type { ErrorCode } from '@lockstep/stomp-server/codec';

/** The first match counts. The list has the causes on which the client acts, and the commonest others. */
const codesByText: readonly (readonly [RegExp, ErrorCode])[] = [
  [/^No heart-beat for /, 'timed-out'],
  [/^The token of .* has expired/, 'login-expired'],
  [/: no answer within \d+ ms: /, 'outcome-unknown'],
  [/: an earlier message of this connection /, 'unavailable'],
  [/asks for a login/, 'login-required'],
  [/^CONNECT: no user /, 'login-refused'],
  [/^CONNECT: client-id .* is in use/, 'client-id-in-use'],
  [/ has reached its limit of \d|: more than \d+ subscriptions/, 'limit-reached'],
  [/ has no \w+ permission/, 'forbidden'],
  [/: the queue is full: /, 'queue-full'],
  [/^[A-Z].*; try again later$/, 'broker-full'],
  [/try again later$/, 'unavailable'],
  [/ is no stream/, 'not-found'],
  [/^SEND: lockstep-key:/, 'unsupported'],
];

/** Returns the value of `error-code` that a later version sends with this text; undefined: it is not known. */
export function errorCodeInText(message: string): ErrorCode | undefined {
  return codesByText.find(([words]) => words.test(message))?.[1];
}

/** Returns the value of `max-subscriptions` that a later version sends with this text. */
export function maxSubscriptionsInText(message: string): string | undefined {
  return /(?:more than|its limit of) (\d+) subscriptions/.exec(message)?.[1];
}
