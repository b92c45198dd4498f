import type { QueueDetails } from '@lockstep/core';

import type { Reason } from './types.ts';
import { formatDuration, formatQuantity } from './wording.ts';

export function formatFailures({ failed, deliveries, spanMs }: NonNullable<QueueDetails['recentFailures']>): string {
  return `${failed} of ${formatQuantity(deliveries, 'delivery', 'deliveries')} failed in the last ${formatDuration(spanMs)}`;
}

/** Without this reason, jobs in their back-off would look like healthy reminders. */
export function failingReason({ recentFailures }: QueueDetails): readonly Reason[] {
  if (recentFailures?.isFailing !== true) return [];
  const { failed, deliveries, spanMs, lastAgoMs } = recentFailures;
  const text = `${formatFailures(recentFailures)}, most recently ${formatDuration(lastAgoMs)} ago: consumers sent NACK, timed out or lost their connection. Look for the error in their logs`;
  return [{ code: 'failing', text, failed, deliveries, spanMs, lastAgoMs }];
}
