// What the clients of OpenWire 10 do differently: Java's from 5.9 to 5.11, and that for .NET. The fields are the same.
import { ackTypes } from '../codec/layouts.ts';
import type { AnyStructure, Structure } from '../codec/layouts.ts';
import type { HeldDeliveries, HeldDelivery } from './held-deliveries.ts';
import type { JmsContext } from './jms-context.ts';

export const oldestWireVersion = 10;

/** The value of `RemoveInfo.lastDeliveredSequence` with which a client says that it does not know. */
export const unknownSequence = -2;

const noSession = -1;

interface Consumers {
  find(id: Structure<'ConsumerId'> | null): { readonly held: HeldDeliveries } | undefined;
}

/** Returns the commands that a client of a later version would have sent in place of this one. */
export function modernize(command: AnyStructure, consumers: Consumers, context: JmsContext): readonly AnyStructure[] {
  if (command.kind === 'RemoveInfo' && isUnknown(command))
    return [{ ...command, lastDeliveredSequence: unknownSequence }];
  if (command.kind !== 'MessageAck' || command.ackType !== ackTypes.standard) return [command];
  const expired = findSkipped(command, consumers, context).map(({ sequence }) => ({
    ...command,
    ...{ responseRequired: false, transactionId: null, ackType: ackTypes.expired, messageCount: 1 },
    lastMessageId: { ...command.lastMessageId!, brokerSequence: sequence },
  }));
  return [...expired, command];
}

/**
 * These clients write 0 both for "nothing" and for "unknown". A session and its consumers know what they have received.
 * A connection always writes 0, and so does the `ConnectionConsumer` of an application server, which has no session.
 */
function isUnknown({ objectId, lastDeliveredSequence }: Structure<'RemoveInfo'>): boolean {
  if (lastDeliveredSequence !== 0) return false;
  return objectId?.kind === 'ConnectionId' || (objectId?.kind === 'ConsumerId' && objectId.sessionId === noSession);
}

/**
 * The client 5.9 has no acknowledgement for a message that has expired in its buffer. It drops the message, and does not
 * count it in the range that it acknowledges next. Returns the expired deliveries that this range passes over.
 */
function findSkipped(
  { consumerId, firstMessageId, lastMessageId, messageCount }: Structure<'MessageAck'>,
  consumers: Consumers,
  { ids, clock }: JmsContext,
): readonly HeldDelivery[] {
  const held = consumers.find(consumerId)?.held;
  const lastSequence = lastMessageId && ids.sequenceOf(lastMessageId);
  if (held === undefined || lastSequence === null) return [];
  const firstSequence = messageCount <= 1 ? lastSequence : ((firstMessageId && ids.sequenceOf(firstMessageId)) ?? 0);
  const nowMs = clock.wallMs();
  const before: HeldDelivery[] = [];
  const within: HeldDelivery[] = [];
  let surplus = 1 - messageCount;
  for (let at = held.first; at !== null && at.sequence < lastSequence; at = at.next) {
    if (at.sequence >= firstSequence) surplus++;
    if (at.expiresAtMs === 0 || at.expiresAtMs > nowMs || at.isCommitting || at.sequence === firstSequence) continue;
    (at.sequence < firstSequence ? before : within).push(at);
  }
  // Others in the range may have expired after the application has received them.
  within.sort((one, other) => one.expiresAtMs - other.expiresAtMs);
  return [...before, ...within.slice(0, Math.max(surplus, 0))];
}
