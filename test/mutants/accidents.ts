/** Tells the detection of a deliberate bug from a run that has failed for another reason. */
import type { Complaint } from '@lockstep/raft-log/trials';

import type { Mutant } from './mutant.ts';

/** The bugs in single parts that an assertion of the product stops before a check sees them, each with that assertion. */
const expectedAssertions: Readonly<Record<string, string>> = {
  'an acknowledgement of the previous consumer settles a message that another one holds':
    "a window does not count its consumer's messages",
  'a follower commits entries that it has not validated': 'only entries of the log are committed',
  'a member replies before its write is on disk': 'votes and acknowledgements wait for the disk',
  'a write counts as persisted after its entries were replaced':
    'only entries that were given to the disk are persisted',
  'the old configuration is used until the new one is committed': 'the newest configuration in the log is in use',
  'two membership changes run at the same time': 'the previous configuration is committed before the next is added',
  'the log does not restart after an installed snapshot': 'the log has no holes',
  'compaction drops a live record': 'no live record is deleted',
};

/** Says why the violation does not show that the bug is detected; null if it does. */
export function describeAccident({ name, trial }: Mutant, { invariant, detail }: Complaint): string | null {
  if (['ReferenceError', 'SyntaxError', 'TypeError'].includes(invariant))
    return `the edited code does not run; correct the edits of the mutant: ${detail}`;
  if (trial !== undefined && /^AssertionError\b/m.test(detail) && invariant !== expectedAssertions[name])
    return `an unexpected assertion failed; if it states the rule that the bug breaks, add it to accidents.ts: ${detail}`;
  return null;
}
