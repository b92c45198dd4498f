import { judgeMeeting } from '../../../src/driver/meetings/judge-meeting.ts';
import type { Meeting, OwnSide } from '../../../src/driver/meetings/types.ts';
import type { HelloRefusal, LocalIdentity } from '../../../src/driver/peers/peer-hello.ts';

/** A member with an empty log and no past. */
export function plainSide(local: LocalIdentity): OwnSide {
  return {
    local,
    identity: {},
    configurationIndex: 0,
    members: [local.node],
    history: { last: { index: 0, term: 0 }, starts: [] },
    lastIndex: 0,
    term: 0,
    hasCaughtUp: true,
    formerClusters: [],
    awaited: [],
  };
}

/** `PeerEvents.meet` for a transport without a log. */
export function meetWithoutLog(local: LocalIdentity, meeting: Meeting): HelloRefusal | null {
  return judgeMeeting(plainSide(local), meeting).refusal;
}
