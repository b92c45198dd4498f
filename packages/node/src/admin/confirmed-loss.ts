import type { QueueContents } from '@lockstep/core';

import { formatQuantity } from '../explain/wording.ts';
import type { ConfirmedLoss, QueueAdminRefusal, QueueAdminRequest } from './types.ts';

/**
 * Returns the refusal of a purge or a deletion that would destroy more than was confirmed; null: it may go ahead.
 * `contents`: those of the queue, up to the confirmed position.
 *
 * A purge can leave newer messages, and a deletion cannot. A purge grows if consumers return the messages that they
 * held during its preview.
 */
export function refuseGreaterLoss(
  { type, queue }: QueueAdminRequest,
  confirmed: ConfirmedLoss,
  { ready, held, newer }: QueueContents,
): QueueAdminRefusal | null {
  const refuse = (cause: string): QueueAdminRefusal => {
    const reason = `nothing was deleted, because ${cause}: check the queue and confirm again`;
    return { done: false, why: 'outdated', reason, messages: 0 };
  };
  if (type === 'delete' && newer > 0)
    return refuse(`${queue} has received ${formatQuantity(newer, 'message')} since the preview`);
  const lost = type === 'delete' ? ready + held : ready;
  if (lost <= confirmed.messages) return null;
  return refuse(`${queue} would lose ${formatQuantity(lost, 'message')}, and not ${confirmed.messages}`);
}
