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
 * Determines what the log has lost. Deliveries are not logged: only marks, the entries that end them, and settlements
 * show them. A lost mark also covers later messages, so any lost entry but a message puts all messages in doubt.
 */
export function findLosses(data: OfflineData): Required<Omit<RecoveryLosses, 'broker' | 'records' | 'mayBeCopy'>> {
  const { survey, state, damages } = data;
  const { lastIndex } = survey.log;
  const isEndLost = lacksEnd(damages) || lastIndex < (survey.snapshot?.index ?? 0);
  const messages = findLostMessages(data);
  // `state.lost` ends at the last intact entry.
  const isLastUnknown = damages.some(
    ({ kind, entries }) => kind === 'record' && entries !== null && entries.to > lastIndex && !messages.has(entries.to),
  );
  const mayHideDeliveries =
    isEndLost ||
    isLastUnknown ||
    state.lost.some((index) => !messages.has(index)) ||
    state.abandoned.some(({ isSettling }) => isSettling) ||
    // The lost message may be the copy, which is then made again.
    (messages.size > 0 && state.broker.replica.pendingCopies > 0);
  return { isEndLost, messages, mayHideDeliveries };
}

/** The damaged entries that a later entry settles, or that can still be read as messages. */
function findLostMessages({ state, damages }: OfflineData): ReadonlySet<number> {
  const { replica } = state.broker;
  const positions = new Set(state.lost.filter((index) => replica.removedLostFrom(index as LogPosition).size > 0));
  // One flipped bit gives a mark or a settlement the type of a message, but not its destination.
  for (const { id, queue } of damages.flatMap(({ messages }) => messages))
    if (queue !== null && isWellFormedName(queue)) positions.add(Number(id));
  return positions;
}
