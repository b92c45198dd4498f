import { isWellFormedName } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { RecoveryLosses } from '@lockstep/node';

import type { AssessedDamage } from './assess-damage.ts';
import type { OfflineData } from './offline-data.ts';

/** True if nothing shows how many entries followed the last intact one. */
export function lacksEnd(damages: readonly AssessedDamage[]): boolean {
  return damages.some(({ severity, kind, entries }) => severity === 'lost' && kind === 'record' && entries === null);
}

/**
 * Determines what the log has lost, and whether the waiting messages must be marked as redelivered.
 *
 * The log has no entry for a delivery. It has only the *registration* that a node consumes from a queue, the end of
 * that registration, and settlements. One registration covers all later messages of its queue. So if a lost entry is
 * not known to be a message, any waiting message may have been delivered.
 */
export function findLosses(
  data: OfflineData,
): Required<Pick<RecoveryLosses, 'isEndLost' | 'messages' | 'mayHideDeliveries'>> {
  const { survey, state, damages } = data;
  const { lastIndex } = survey.log;
  const isEndLost = lacksEnd(damages) || lastIndex < (survey.snapshot?.index ?? 0);
  const messages = findLostMessages(data);
  // `state.lost` lists only the damaged entries before the last intact one, so later ones need a check of their own.
  const isLastUnknown = damages.some(
    ({ kind, entries }) => kind === 'record' && entries !== null && entries.to > lastIndex && !messages.has(entries.to),
  );
  const isEntryLost = state.lost.length > 0 || [...messages].some((position) => position > lastIndex);
  const mayHideDeliveries =
    isEndLost ||
    isLastUnknown ||
    state.lost.some((index) => !messages.has(index)) ||
    state.abandoned.some(({ isSettling }) => isSettling) ||
    // If a message is to enter a queue that already holds the same record, as after a move, it waits until the master
    // has logged a copy of that record (`PendingCopies`). If the lost entry was such a copy, the master writes the copy
    // again, although a consumer may already have received the lost one.
    (messages.size > 0 && state.broker.replica.pendingCopies > 0) ||
    // Likewise, the lost entry may have sent a message of an XA branch, and so committed that branch.
    (isEntryLost && state.broker.replica.branchMessages().length > 0);
  return { isEndLost, messages, mayHideDeliveries };
}

/**
 * Returns the positions of the damaged entries that are known to be messages: a later entry settles them, or their
 * bytes can still be read as a message.
 */
function findLostMessages({ state, damages }: OfflineData): ReadonlySet<number> {
  const { replica } = state.broker;
  const positions = new Set(state.lost.filter((index) => replica.removedLostFrom(index as LogPosition).size > 0));
  // One flipped bit can make a registration or a settlement look like a message, but cannot give it a well-formed
  // destination.
  for (const { id, queue } of damages.flatMap(({ messages }) => messages))
    if (queue !== null && isWellFormedName(queue)) positions.add(Number(id));
  return positions;
}
