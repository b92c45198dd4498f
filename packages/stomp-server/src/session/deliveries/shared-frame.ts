import { FrameWriter, joinKept } from '../../codec/index.ts';
import { shownDuplicateId } from '../send/duplicate-id.ts';
import { versionOf } from '../../codec/envelope.ts';
import { writeMessageFrame } from './message-frame.ts';
import type { Effect } from '@lockstep/core';
import type { StompVersion } from '../../codec/index.ts';

type Delivery = Extract<Effect, { type: 'deliver' }>;

/** A longer body is shared without being copied into a frame. */
const bodyBytesMax = 8 * 1024;

/** The arguments of the last call of `writeSharedFrame`. `frame` is null until a second call has the same arguments. */
let last: {
  readonly delivery: Delivery;
  readonly subscriptionId: string;
  readonly ackId: string | null;
  readonly destination: string;
  readonly version: StompVersion;
  frame: Uint8Array | null;
} | null = null;

/**
 * Like `writeMessageFrame`, for a topic message. The subscribers get the message one after the other, and a client
 * library gives all its clients the same subscription id. So most subscribers need exactly the same bytes as the
 * previous one.
 */
export function writeSharedFrame(
  writer: FrameWriter,
  delivery: Delivery,
  messageId: string,
  subscriptionId: string,
  ackId: string | null,
  destination: string,
): void {
  const { version } = writer;
  const isRepeated =
    last !== null &&
    isSameDelivery(last.delivery, delivery) &&
    last.subscriptionId === subscriptionId &&
    last.ackId === ackId &&
    last.destination === destination &&
    last.version === version;
  if (!isRepeated) {
    last = isShareable(delivery) ? { delivery, subscriptionId, ackId, destination, version, frame: null } : null;
    return writeMessageFrame(writer, delivery, messageId, subscriptionId, ackId, destination);
  }
  if (last!.frame === null) {
    const own = new FrameWriter({ frameEnd: 'nul' });
    own.version = version;
    writeMessageFrame(own, delivery, messageId, subscriptionId, ackId, destination);
    last!.frame = joinKept(own.take());
  }
  writer.encodedFrame(last!.frame);
}

/** With a `duplicate-id`, each subscriber gets its own `lockstep-copy-of`. */
function isShareable({ message }: Delivery): boolean {
  return message.body.length <= bodyBytesMax && shownDuplicateId(message, versionOf(message.envelope)) === '';
}

function isSameDelivery(one: Delivery, other: Delivery): boolean {
  return (
    one.message === other.message &&
    one.redelivered === other.redelivered &&
    one.deliveryCount === other.deliveryCount &&
    one.isLast === other.isLast &&
    one.isGap === other.isGap
  );
}
