import type { LogPosition } from '@lockstep/kernel';
import type { Message } from '../model/effects.ts';
import { copyMessage } from '../model/copy-bytes.ts';
import { readIsRepeated, readMessage } from '../model/read-message.ts';
import type { PublishedMessage } from './messages.ts';

/** Builds the message that all subscribers of a topic on this node share. The bytes are not copied. */
export function toTopicDelivery(
  epoch: number,
  number: number,
  { stored, destination, timestampMs, message }: Omit<PublishedMessage, 'number'>,
): Message {
  const { envelope, headerBlock, body, attributes } = message;
  const volatileId = stored === 0 ? `v${epoch}-${number}` : null;
  return {
    position: stored as LogPosition | 0,
    volatileId,
    destination,
    timestampMs,
    envelope,
    headerBlock,
    body,
    attributes,
    deadLetter: null,
  };
}

/**
 * Reads a topic message that no node has published: the run of a schedule, or one from a link or a branch. Null: the message
 * is itself stored as a schedule, so subscribers get nothing yet.
 */
export function readRunMessage(position: LogPosition, record: Uint8Array, destination: string): Message | null {
  const stored = readMessage(record, { position, destination, deadLetter: null });
  const { attributes, timestampMs, schedulePosition = 0 } = stored;
  if (attributes !== null && attributes.schedule !== null) return null;
  return {
    ...toTopicDelivery(0, 0, { stored: position, destination, timestampMs, message: copyMessage(stored) }),
    schedulePosition,
    isRepeated: readIsRepeated(stored),
  };
}
