import type { NodeId } from '@lockstep/kernel';

import type { ClusterBootstrap } from '../cluster/cluster-bootstrap.ts';
import type { DriverContext } from '../context.ts';
import type { MembershipDriver } from '../membership/membership-driver.ts';
import type { RestoredMembers } from '../membership/restored-members.ts';
import type { LocalIdentity } from '../peers/peer-hello.ts';
import type { SiteWatch } from '../standby/site-watch.ts';
import { judgeMeeting } from './judge-meeting.ts';
import type { RestoreGate } from './restore-gate.ts';
import type { Meeting, MeetingEffect, OwnSide, MeetingVerdict } from './types.ts';

interface MeetingParts {
  readonly bootstrap: ClusterBootstrap;
  readonly membership: MembershipDriver;
  readonly restoredMembers: RestoredMembers;
  readonly site: SiteWatch;
  readonly gate: RestoreGate;
  readonly localIdentity: LocalIdentity;
}

/** Describes this node to `judgeMeeting`, and carries out its verdicts. */
export class Meetings {
  readonly #context: DriverContext;
  readonly #parts: MeetingParts;

  constructor(context: DriverContext, parts: MeetingParts) {
    this.#context = context;
    this.#parts = parts;
  }

  meet(node: NodeId, meeting: Meeting): MeetingVerdict {
    const verdict = judgeMeeting(this.#describeOwnSide(), meeting);
    // While this node stores the id of the cluster that a takeover has made, it acts on no verdict. It connects to all
    // peers again afterwards, and judges those meetings anew (`SiteWatch.join`).
    if (this.#context.isStopped || this.#parts.site.isJoining) return verdict;
    for (const effect of verdict.effects) this.#carryOut(node, effect);
    return verdict;
  }

  #describeOwnSide(): OwnSide {
    const { storage, members, history, options, raft } = this.#context;
    const { localIdentity, restoredMembers } = this.#parts;
    const status = raft?.status;
    const { term, standing } = status ?? storage.recovered.hardState;
    const inUse = status?.configuration ?? storage.recovered.configurations.at(-1);
    return {
      local: localIdentity,
      identity: storage.identity ?? {},
      configurationIndex: inUse?.index ?? 0,
      members: members.members.map(({ id }) => id),
      history,
      lastIndex: storage.lastIndex,
      term,
      hasCaughtUp: standing === 'voter',
      formerClusters: options.formerClusters?.() ?? [],
      awaited: restoredMembers.awaited,
    };
  }

  #carryOut(node: NodeId, effect: MeetingEffect): void {
    const { members } = this.#context;
    const { bootstrap, membership, restoredMembers, site, gate } = this.#parts;
    switch (effect.type) {
      case 'holdFounding':
        return bootstrap.holds.hold(node, effect.endsWithSilence);
      case 'releaseFounding':
        return bootstrap.holds.release(node);
      case 'awaitAddition':
        return bootstrap.awaitAddition(effect.rejoin);
      case 'add':
        return restoredMembers.add(node, effect.witness);
      case 'beginTrial':
        return members.beginTrial(node);
      case 'endTrial':
        return members.endTrial(node, effect.later);
      case 'noteRefusal':
        return membership.noteRefusal(node, effect);
      case 'noteTakeover':
        return site.noteTakeover(effect.takeover);
      case 'noteNoTakeover':
        return site.noteNoTakeover(node);
      case 'followTakeover':
        return void site.join(effect.takeover);
      case 'beReplaced':
        return void site.beReplaced(effect.takeover, node, effect.position);
      case 'tellToYield':
        return site.tellToYield(node, effect.clusterId);
      case 'yield':
        return void site.yieldTo(node, effect.order);
      case 'noteRival':
        return site.noteRival(node, effect.rival);
      case 'stayClosed':
        return gate.stayClosed(node);
      case 'askAgain':
        return gate.askAgain();
    }
  }
}
