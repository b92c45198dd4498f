/**
 * What handles and dead letters keep of an error. A dead letter has one text for it: the message alone if there is
 * nothing more to say, and otherwise the JSON of a `StoredError`.
 */
import { encodeUtf8 } from '@lockstep/stomp-server/codec';

import { storedErrorBytesMax } from '../broker-abilities.ts';
import { StompClientError } from '../connection/client-error.ts';
import { describeError, messageOfError } from '../outgoing-message.ts';
import type { AnyJobStatus, StoredError } from '../api/jobs.ts';
import type { WorkOptions } from '../api/workers.ts';

export type ErrorDetail = NonNullable<WorkOptions['storedError']>;

const causesMax = 3;
/** The limit for each text in the state of a job. */
const recordedCharactersMax = 4000;
/** JSON allows these characters, but the broker would replace them with escapes that JSON does not know. */
const CONTROLS = /[\u007F-\u009F\u061C\u200E\u200F\u2028-\u202E\u2066-\u2069]/g;

/** @throws StompClientError `misuse` */
export function checkErrorDetail(detail: ErrorDetail = 'message'): ErrorDetail {
  if (['message', 'details', 'stack'].includes(detail)) return detail;
  throw new StompClientError('misuse', "work: storedError must be 'message', 'details' or 'stack'");
}

export function toRecordedError(error: unknown, detail: ErrorDetail): NonNullable<AnyJobStatus['error']> {
  if (detail !== 'message') return toStoredError(error, detail === 'stack', recordedCharactersMax);
  const described = describeError(error);
  return { ...described, message: described.message.slice(0, recordedCharactersMax) };
}

/** Returns the text for a NACK. The longest texts of the error are shortened until its JSON fits into a dead letter. */
export function toErrorText(error: unknown, detail: ErrorDetail): string {
  if (detail === 'message') return messageOfError(error);
  for (let charactersMax = storedErrorBytesMax; ; charactersMax = Math.floor(charactersMax * 0.9)) {
    const stored = toStoredError(error, detail === 'stack', charactersMax);
    if (stored.name === 'Error' && Object.keys(stored).length === 2) return stored.message;
    const text = JSON.stringify(stored).replace(
      CONTROLS,
      (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
    );
    if (encodeUtf8(text.replace(/[:\\]/g, '$&$&')).length <= storedErrorBytesMax) return text;
  }
}

/** Reads the text of a dead letter, which any consumer can have written. */
export function parseErrorText(text: string): StoredError {
  try {
    const stored = JSON.parse(text) as Partial<StoredError>;
    if (typeof stored.name === 'string' && typeof stored.message === 'string') return stored as StoredError;
  } catch {
    // The text is a plain message.
  }
  return { name: 'Error', message: text };
}

function toStoredError(error: unknown, hasStack: boolean, charactersMax: number, causesLeft = causesMax): StoredError {
  const { name, cause, stack } = Object(error) as Readonly<Record<string, unknown>>;
  const { message, code } = describeError(error);
  const shorten = (text: string): string => text.slice(0, charactersMax);
  const hasCause = cause !== undefined && causesLeft > 0;
  return {
    name: shorten(typeof name === 'string' ? name : 'Error'),
    message: shorten(message),
    ...(code !== undefined && { code: typeof code === 'string' ? shorten(code) : code }),
    ...(hasCause && { cause: toStoredError(cause, false, charactersMax, causesLeft - 1) }),
    ...(hasStack && typeof stack === 'string' && { stack: shorten(callsOf(stack)) }),
  };
}

/** V8 begins a stack with the name and the message, which are stored already. */
function callsOf(stack: string): string {
  return stack.slice(Math.max(0, stack.search(/^ +at /m))).replace(/^ +/gm, '');
}
