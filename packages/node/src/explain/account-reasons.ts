import { countLeft, destroyingReasons, leaveReasons } from '@lockstep/core';
import type { LeaveReason, QueueAccount, QueueDetails } from '@lockstep/core';
import { isForwardQueue } from '@lockstep/kernel';

import type { Reason } from './types.ts';
import { formatQuantity } from './wording.ts';

/** Each text follows a number of messages, as in `480 displaced`. */
export const leaveTexts: Readonly<Record<LeaveReason, string>> = {
  acknowledged: 'acknowledged',
  autoAcknowledged: 'sent with ack:auto',
  forwarded: 'forwarded',
  deadLettered: 'dead-lettered',
  moved: 'moved',
  purged: 'purged',
  deleted: 'deleted',
  expired: 'expired',
  displaced: 'displaced',
  dropped: 'dropped',
  lost: 'lost',
  outdated: 'outdated',
};

const destructionCauses: Readonly<Partial<Record<LeaveReason, string>>> = {
  purged: 'by an operator, or cancelled by a client',
  deleted: 'when the queue was deleted or ended',
  expired: "before a consumer took them (check the SEND headers expires and ttl, timeToLive, and the senders' clocks)",
  displaced: 'by newer ones (check maxMessages, maxBytes and whenFull, or retain for a topic)',
  dropped: 'after a NACK, instead of becoming dead letters (check maxDeliveries, deadLetter and the header persistent)',
  lost: 'to damage that `lockstep repair` has removed',
};

const trimCauses: typeof destructionCauses = {
  expired: 'by retainFor, x-max-age or their own time to live',
  displaced: 'by newer ones (check retain, retainBytes and x-max-length-bytes)',
};

/** Example: `500 entered, 490 left (480 displaced, 10 acknowledged), 10 present`. */
export function formatAccount(account: QueueAccount): string {
  const { entered, left } = account;
  const reasons = leaveReasons.filter((reason) => left[reason] > 0).sort((one, other) => left[other] - left[one]);
  const parts = reasons.map((reason) => `${left[reason]} ${leaveTexts[reason]}`).join(', ');
  const gone = countLeft(account);
  return `${entered} entered, ${gone} left${gone === 0 ? '' : ` (${parts})`}, ${entered - gone} present`;
}

/** The queue has destroyed messages. */
export function destroyedReasons({ name, account, stream }: QueueDetails): readonly Reason[] {
  const messages = account ? countLeft(account, destroyingReasons) : 0;
  if (!account || messages === 0) return [];
  const reasons = destroyingReasons.filter((reason) => account.left[reason] > 0);
  const causeOf = (reason: LeaveReason): string | undefined =>
    reason === 'dropped' && isForwardQueue(name)
      ? 'by the filters of links (check include and exclude)'
      : ((stream && trimCauses[reason]) ?? destructionCauses[reason]);
  const causes = reasons.map((reason) => `${account.left[reason]} ${reason} ${causeOf(reason)}`);
  const text = `${formatQuantity(messages, 'message')} of ${name} ${messages === 1 ? 'was' : 'were'} destroyed so far: ${causes.join('; ')}`;
  const counts = Object.fromEntries(reasons.map((reason) => [reason, account.left[reason]]));
  return [{ code: 'destroyed', text, messages, counts }];
}

/**
 * Says where the messages of an empty queue are. `expired`: the number of expired messages that this master has
 * removed.
 */
export function formatWhereabouts({ account }: QueueDetails, expired: number): string {
  if (!account) {
    if (expired === 0) return 'all messages sent to it have been consumed or removed';
    return `${formatQuantity(expired, 'message')} expired before a consumer took ${expired === 1 ? 'it' : 'them'}, and the others have been consumed or removed. If that is unexpected, check the SEND headers expires and ttl, timeToLive in the configuration, and the senders' clocks`;
  }
  if (account.entered === 0) return 'no message has entered it';
  const parts = leaveReasons.filter((reason) => account.left[reason] > 0);
  const counts = parts.map((reason) => `${account.left[reason]} ${leaveTexts[reason]}`).join(', ');
  return `${formatQuantity(account.entered, 'message')} entered and left it (${counts})`;
}
