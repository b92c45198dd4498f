import { stripHeaders } from '../codec/index.ts';
import { envelopeOfSend } from './message-frame.ts';
import { NOT_STORED, NOT_STORED_WITH_ATTRIBUTES, readSendHeaders } from './special-headers.ts';
import type { NewMessage } from '@lockstep/core';
import type { Frame } from '../codec/index.ts';
import type { FrameError } from './frame-error.ts';
import type { ReplySubscriptions } from './reply-subscriptions.ts';

/** Reads the message of a SEND, as views of the frame's bytes, or returns the reason to refuse it. */
export function readNewMessage(
  frame: Frame,
  replies: ReplySubscriptions,
  declare: (frame: Frame) => FrameError | null,
): NewMessage | FrameError {
  const attributes = readSendHeaders(frame, declare);
  if (attributes !== null && 'message' in attributes) return attributes;
  const notStored = attributes === null ? NOT_STORED : NOT_STORED_WITH_ATTRIBUTES;
  const headerBlock = stripHeaders(frame, notStored);
  return replies.resolveReplyTo(frame, { envelope: envelopeOfSend(frame), headerBlock, body: frame.body, attributes });
}
