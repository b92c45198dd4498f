// The actions and destinations that are open to restricted users (ADR 0049). Whatever is not listed here is closed.
import {
  aliasTargetOf,
  isNamedDestination,
  isTemporary,
  isVirtualTopicQueue,
  matchesAdvisories,
  parseStatisticsName,
  temporaryOwnerOf,
} from '@lockstep/kernel';

import type { Action } from './access.ts';
import { isComposite } from '../model/destinations/composite.ts';

/** `readOwn`, `readSource` and `inherit` ask whether a reader may get a message, and `see` whether an ERROR may name a destination. */
const openActions: ReadonlySet<Action> = new Set(['read', 'write', 'readOwn', 'readSource', 'inherit', 'see']);

/** Whether the permissions may let a restricted user pass this check of a plan. See `Access.denies`. */
export function isOpenToRestricted(action: Action, destination: string | null, temporaryOwner: string | null): boolean {
  if (destination === null || !openActions.has(action) || isComposite(destination)) return false;
  // A restricted user may read only its own temporary destinations, and write only to those of others. No permission
  // would limit what the user stores in a temporary queue of its own.
  if (isTemporary(destination)) return (action === 'write') !== (temporaryOwnerOf(destination) === temporaryOwner);
  // `A::A` has the permissions and the consumers of `A`, but not its policy.
  if (action === 'write' && aliasTargetOf(destination) !== null) return false;
  const isOfBroker = matchesAdvisories(destination) || parseStatisticsName(destination) !== null;
  return isNamedDestination(destination) && !isOfBroker && !isVirtualTopicQueue(destination);
}
