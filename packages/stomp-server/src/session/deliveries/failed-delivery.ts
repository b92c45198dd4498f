import { deadLetterErrorBytesMax } from '@lockstep/core';
import type { Settlement } from '@lockstep/core';
import { escapeControls } from '@lockstep/kernel';
import { FrameError } from '../frame-error.ts';
import type { Frame } from '../../codec/index.ts';
import type { SessionContext } from '../session-context.ts';
import type { UnacknowledgedMessage } from '../subscribe/subscription.ts';

/*
 * An ERROR ends the connection, so the client's unacknowledged messages return to their queues. One of these messages
 * may have caused the refused frame, for example with a `reply-to` to which the worker may not write. Its next delivery
 * would cause the same ERROR, for ever. So a permanent refusal counts as a failed delivery, and the message finally
 * becomes a dead letter.
 */

/** `oldest`: the cause is not known, so each subscription's oldest message counts, as after a lost connection. */
export type FailedDelivery = UnacknowledgedMessage | 'oldest' | null;

/** The delivery that has probably caused a refused frame or request. `destination`: where a SEND goes. */
export function findFailedDelivery(
  { deliveries }: SessionContext,
  command: string,
  destination: string | undefined,
  frame?: Frame,
): FailedDelivery {
  if (command === 'ACK' || command === 'NACK') {
    const named = frame && deliveries.find(frame);
    return typeof named === 'object' && !(named instanceof FrameError) ? named : null;
  }
  // Without `frame`, the broker has refused a COMMIT that was already submitted. The session has then forgotten the
  // messages that the transaction acknowledged, so it cannot tell whether there were any.
  if (command === 'COMMIT') return frame === undefined || deliveries.hasUnacknowledged ? 'oldest' : null;
  if (command !== 'SEND' || !deliveries.hasUnacknowledged) return null;
  const replyTo = destination?.trim();
  for (const held of deliveries.byAckId.values()) if (held.replyTo?.trim() === (replyTo ?? null)) return held;
  return 'oldest';
}

/**
 * Returns the field `error` of a settlement, which becomes `dead-letter-error`: the text as one line, truncated.
 * Returns no field if the text is empty.
 */
export function toSettlementError(text: string): Pick<Settlement, 'error'> {
  const line = escapeControls(text.replace(/\s+/g, ' ').trim().slice(0, deadLetterErrorBytesMax));
  if (line === '') return {};
  let bytes = 0;
  let length = 0;
  for (const character of line) {
    bytes += character === ':' || character === '\\' ? 2 : Buffer.byteLength(character);
    if (bytes > deadLetterErrorBytesMax) break;
    length += character.length;
  }
  // The copy does not keep the whole text alive.
  return { error: Buffer.from(line.slice(0, length)).toString() };
}
