import type { HoldingBranch, QueueDetails } from '@lockstep/core';

import type { ExplainInput } from './explain-input.ts';
import type { Reason } from './types.ts';
import { formatDuration, formatList, formatQuantity } from './wording.ts';

/** A manager decides a branch within this time, unless something has failed. */
const usualMs = 10_000;
const branchesMax = 10;
const idsMax = 5;

const advice = 'Its transaction manager must commit it or roll it back: see `lockstep xa`';

/** Names the oldest XA branches that have acknowledged messages of the queue, and counts those that are to come. */
export function preparedReasons({ branches = [], preparedSends = 0 }: QueueDetails, input: ExplainInput): Reason[] {
  const reasons = branches.slice(0, branchesMax).map((branch) => holdingReason(branch, input));
  if (preparedSends === 0) return reasons;
  const text = `prepared XA branches will add ${formatQuantity(preparedSends, 'message')} if they are committed: see \`lockstep xa\``;
  return [...reasons, { code: 'prepared', text, sends: preparedSends, isNormal: true }];
}

export function holdingReason({ id, preparedMs, positions }: HoldingBranch, { nowMs }: ExplainInput): Reason {
  const forMs = Math.max(0, nowMs - preparedMs);
  const ids = positions.slice(0, idsMax).map(String);
  const named = formatList(positions.length > idsMax ? [...ids, `${positions.length - idsMax} more`] : ids);
  const text = `XA branch ${id} has acknowledged ${positions.length === 1 ? 'message' : 'messages'} ${named}, and has been prepared for ${formatDuration(forMs)}. ${advice}`;
  const details = { branch: String(id), messages: positions.length, ids, forMs };
  return { code: 'prepared', text, ...details, ...(forMs < usualMs && { isNormal: true }) };
}
