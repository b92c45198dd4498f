import { quoteForError } from './frame-error.ts';
import type { StompVersion } from '../codec/escaping.ts';
import type { FrameError } from './frame-error.ts';

const VERSIONS: readonly StompVersion[] = ['1.2', '1.1', '1.0'];

/**
 * STOMP 1.1 and 1.2, Protocol Negotiation: selects the highest common version. A CONNECT without the header is of 1.0.
 */
export function negotiateVersion(accepted: string | undefined): StompVersion | FrameError {
  if (accepted === undefined) return '1.0';
  const theirs = accepted.split(',').map((version) => version.trim());
  const version = VERSIONS.find((ours) => theirs.includes(ours));
  if (version !== undefined) return version;
  return {
    message: `CONNECT: no common version: the client accepts ${quoteForError(accepted)}`,
    hint: 'Supported protocol versions are 1.0, 1.1 and 1.2.',
    headers: [['version', '1.0,1.1,1.2']],
  };
}

/** The negotiated intervals in milliseconds; 0: none. */
export interface HeartBeat {
  /** The interval that CONNECTED promises to the client. */
  readonly sendMs: number;
  /** The interval that the client has promised. The connection is closed after twice that time without input. */
  readonly receiveMs: number;
}

export const NO_HEART_BEAT: HeartBeat = { sendMs: 0, receiveMs: 0 };

const HEART_BEAT_MS_MIN = 100;

/**
 * STOMP 1.2, Heart-beating. The broker adopts the client's intervals, with a minimum of 100 ms. 1.0 has no heart-beats.
 */
export function negotiateHeartBeat(requested: string | undefined, version: StompVersion): HeartBeat | FrameError {
  if (requested === undefined || version === '1.0') return NO_HEART_BEAT;
  const match = /^ *(\d{1,15}) *, *(\d{1,15}) *$/.exec(requested);
  if (match === null) {
    return {
      message: `CONNECT: bad heart-beat: ${quoteForError(requested)}`,
      hint: 'heart-beat is two numbers of milliseconds, 0 for none: 10000,10000.',
    };
  }
  const [clientSends, clientWants] = [Number(match[1]), Number(match[2])];
  return {
    sendMs: clientWants === 0 ? 0 : Math.max(clientWants, HEART_BEAT_MS_MIN),
    receiveMs: clientSends === 0 ? 0 : Math.max(clientSends, HEART_BEAT_MS_MIN),
  };
}
