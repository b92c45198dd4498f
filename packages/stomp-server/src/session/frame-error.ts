import { escapeControls } from '@lockstep/kernel';

/** Why a client's frame is refused: the content of its ERROR frame, which ends the session. */
export interface FrameError {
  /** One line that names the frame, the error and its location. Truncated to 200 bytes on the wire. */
  readonly message: string;
  /** Plain text for the body: how to correct the error. */
  readonly hint?: string;
  readonly headers?: readonly (readonly [name: string, value: string])[];
}

const QUOTED_LENGTH_MAX = 60;

/** Sanitises the client's text for a message: one line, truncated. */
export function quoteForError(text: string): string {
  const clean = escapeControls(text);
  return clean.length > QUOTED_LENGTH_MAX ? `${clean.slice(0, QUOTED_LENGTH_MAX)}...` : clean;
}

export function describeUser(user: string | null): string {
  return user === null ? 'a client without a login' : `user ${quoteForError(user)}`;
}

export function missingHeader(command: string, name: string, version: string): FrameError {
  return { message: `${command}: missing header ${name}`, hint: `STOMP ${version} requires it.` };
}

/**
 * A feature that this version does not support. The frame is refused, since ignoring the feature would change the
 * frame's meaning.
 */
export function unsupportedFeature(command: string, what: string, hint?: string): FrameError {
  const message = `${command}: ${what} is not supported in this version`;
  return hint === undefined ? { message } : { message, hint };
}
