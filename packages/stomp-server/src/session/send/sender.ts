// The headers `user-id` and `JMSXUserID`, with which the broker vouches for the sender of a message.
import { withDuplicateId } from '@lockstep/core';

import { escapeText, unescapeText } from '../../codec/index.ts';
import { FrameError } from '../frame-error.ts';
import { privateDuplicateKey } from './duplicate-id.ts';

import type { NewMessage } from '@lockstep/core';
import { describeUser, quoteForError } from '@lockstep/kernel';

import type { Frame } from '../../codec/index.ts';

const jmsUserId = 'JMSXUserID';
/** The selector of a JMS consumer takes the header `jms.NAME` for the property NAME. */
const jmsUserIdNames: readonly string[] = [jmsUserId, `jms.${jmsUserId}`];

/**
 * Adds `user-id` to the message of a restricted user, and keeps this user's duplicate ids apart from those of all other
 * users.
 */
export function withSender(message: NewMessage, frame: Frame, user: string | null): NewMessage {
  const { headerBlock, attributes } = message;
  const isNamed = user === null || frame.header('user-id') !== undefined;
  const line = isNamed ? null : Buffer.from(`user-id:${escapeText(user, frame.version, false)}\n`);
  return {
    ...message,
    headerBlock: line === null ? headerBlock : Buffer.concat([line, headerBlock]),
    attributes: attributes?.duplicateId
      ? withDuplicateId(attributes, privateDuplicateKey(attributes.duplicateId, user, message.body))
      : attributes,
  };
}

/**
 * Renames the `user-id` of a received message that is sent on, because the broker cannot vouch for the copy. Null: the
 * frame is not such a copy, or has other lines that a receiver could take for that header.
 */
export function withOriginalSender(block: Uint8Array, frame: Frame, sender: string): Uint8Array | null {
  let count = 0;
  if (!frame.header('message-id') || frame.findOtherValue('user-id', () => ++count === 1) !== undefined) return null;
  const line = `\nuser-id:${escapeText(sender, frame.version, false)}\n`;
  const start = Buffer.concat([Buffer.from('\n'), block]).indexOf(line);
  return start === -1
    ? null
    : Buffer.concat([block.subarray(0, start), Buffer.from('original-'), block.subarray(start)]);
}

/**
 * Puts the sender's login into `JMSXUserID`. It removes every line that a receiver could take for that header (see
 * `Frame.findOtherValue`), and does not refuse them, because a consumer may send a received message on.
 */
export function withJmsUserId(block: Uint8Array, frame: Frame, user: string | null): Uint8Array {
  const isClaimed = jmsUserIdNames.some((name) => frame.findOtherValue(name, () => false) !== undefined);
  const rest = isClaimed ? withoutJmsUserId(block, frame) : block;
  if (user === null) return rest;
  return Buffer.concat([Buffer.from(`${jmsUserId}:${escapeText(user, frame.version, false)}\n`), rest]);
}

function withoutJmsUserId(block: Uint8Array, { rule }: Frame): Uint8Array {
  const isOther = (line: string): boolean => {
    const name = Buffer.from(line.slice(0, line.indexOf(':')), 'latin1').toString();
    return !jmsUserIdNames.includes(escapeText(unescapeText(name, rule), '1.0', true).trim());
  };
  // Latin-1 keeps every octet, also of invalid UTF-8.
  const lines = Buffer.from(block).toString('latin1').split('\n');
  return Buffer.from(lines.filter(isOther).join('\n'), 'latin1');
}

export function forgedSender(sender: string, user: string | null): FrameError {
  return new FrameError({
    code: 'forbidden',
    message: `SEND: user-id ${quoteForError(sender)}, but the sender is ${describeUser(user)}`,
    hint: 'user-id identifies the sender, so it must be the login of CONNECT. Leave it out, or use another header.',
  });
}
