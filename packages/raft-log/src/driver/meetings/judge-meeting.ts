import { encodeHistory, findDivergence } from '../history.ts';
import type { History } from '../history.ts';
import { configurationLevel, explainLevelRefusal } from '../levels.ts';
import type { HelloRefusal, LocalIdentity, PeerHello } from '../peers/peer-hello.ts';
import type { Rival } from '../replicated-log-options.ts';
import { keptPosition, sharedPosition } from '../standby/takeover-notice.ts';
import type { TakeoverNotice } from '../standby/takeover-notice.ts';
import { isOlderProgram, olderProgramText } from '../upgrade/old-levels.ts';
import type { HelloMeeting, Meeting, MeetingEffect, OwnSide, RefusalMeeting, MeetingVerdict } from './types.ts';

/** Decides what a meeting of two nodes means, and changes nothing. docs/internals/meetings.md has all cases. */
export function judgeMeeting(own: OwnSide, meeting: Meeting): MeetingVerdict {
  if (meeting.type === 'trial') {
    const later = hasCommittedOwnConfiguration(meeting.history, own) ? meeting.configuration : null;
    return { refusal: null, effects: [{ type: 'endTrial', later }] };
  }
  if (meeting.type === 'refusal') {
    const isBelieved = provesRemoval(own, meeting);
    return { refusal: null, effects: [{ type: 'noteRefusal', isBelieved, history: meeting.history }] };
  }
  const effects = meeting.type === 'inquiry' ? judgeInquiry(own, meeting.hello) : judgeHello(own, meeting);
  const refusal = findRefusal(own, meeting);
  const hasRival = effects.some((effect) => effect.type === 'noteRival' && effect.rival !== null);
  // If two rival brokers both serve, both must raise the alarm. The rival reads this node's hello only after this
  // node's proof, and may never dial this node itself. So this node sends the proof although it refuses the rival.
  const sendsProof = hasRival && serves(own.local) && serves(meeting.hello);
  return { refusal: refusal !== null && sendsProof ? { ...refusal, sendsProof } : refusal, effects };
}

function areOfOneCluster(one: LocalIdentity, other: LocalIdentity): boolean {
  return one.state === 'founded' && other.state === 'founded' && one.clusterId === other.clusterId;
}

function areOfTwoClusters(one: LocalIdentity, other: LocalIdentity): boolean {
  return one.state === 'founded' && other.state === 'founded' && one.clusterId !== other.clusterId;
}

/** Whether the node's cluster is known to have a leader. */
function serves({ condition }: LocalIdentity): boolean {
  return condition !== undefined && condition.role !== 'leaderless';
}

/** Whether the node is restored, and has never served since. */
function isGated({ condition }: LocalIdentity): boolean {
  return condition?.restore === 'waiting' || condition?.restore === 'closed';
}

/** Whether this node is restored and will add the other node, which is usually empty, as a member. */
function isAwaited({ awaited, local }: OwnSide, hello: PeerHello): boolean {
  return awaited.includes(hello.node) && !areOfTwoClusters(local, hello);
}

function findRefusal(own: OwnSide, meeting: HelloMeeting): HelloRefusal | null {
  const { hello, expected, isPeer } = meeting;
  const { local } = own;
  // A replaced node has no peers, whichever of the two sides knows of the takeover.
  const notices = [hello.takeover, local.takeover];
  const replaced = [hello, local].find(({ clusterId }) => notices.some((one) => keptPosition(one, clusterId) !== null));
  if (replaced !== undefined)
    return { code: 'cluster', text: `node ${replaced.node} belongs to a cluster that a takeover has replaced` };
  if (expected !== null && hello.node !== expected)
    return { code: 'node', text: `it is node ${hello.node}, but node ${expected} is expected at this address` };
  if (areOfTwoClusters(local, hello)) {
    const text = `it belongs to the cluster ${hello.clusterId!}, this node to ${local.clusterId!}: keep the data of both, and see \`lockstep alarms\`; \`lockstep restore\` brings back what only one of them has`;
    return { code: 'cluster', text };
  }
  if (!isPeer && !mayIntroduceMembers(own, meeting)) return refuseNonPeer(own, hello);
  if (isOlderProgram(hello, local)) return { code: 'version', text: olderProgramText };
  const levels = explainLevelRefusal(hello.levels, local.levels, local.level);
  return levels === null ? null : { code: 'version', text: levels };
}

/**
 * A node that has lost its disk knows only the members in its file, or later those of an old configuration in the log.
 * They may all be down or removed. So until the node has a leader, it accepts the announcement of any caller whose
 * cluster has a leader.
 *
 * Example: the file of d lists d and a, and a is down. The leader b calls the empty d, and announces the members a to e
 * with their addresses. They become the peers of d, and b's next heartbeat makes d a member again.
 */
function mayIntroduceMembers({ local, hasCaughtUp }: OwnSide, { type, hello }: HelloMeeting): boolean {
  const isCallOfMember = type === 'call' && hello.kind === 'raft' && hello.node !== local.node;
  const lacksMembers = local.state !== 'founded' || (!hasCaughtUp && !serves(local));
  return isCallOfMember && lacksMembers && serves(hello) && hello.level >= configurationLevel;
}

function refuseNonPeer(own: OwnSide, hello: PeerHello): HelloRefusal {
  const { local, members, history } = own;
  const { node } = hello;
  const refuse = (text: string): HelloRefusal => ({ code: 'node', text });
  if (node === local.node)
    return refuse(`it has this node's id, ${node}: two processes run as the same node, and one must be stopped`);
  if (local.state !== 'founded') return refuse(`${node} is not a member of the cluster`);
  if (isGated(local)) return refuse(`node ${local.node} was restored, and does not serve`);
  if (isAwaited(own, hello)) return refuse(`${node} is not a member yet: the restored broker adds it by itself`);
  if (!members.includes(local.node)) return refuse(`node ${local.node} is not a member of the cluster itself`);
  if (hello.state !== 'founded')
    return refuse(`${node} is not a member of the cluster: add it with \`lockstep members add ${node}=HOST:PORT\``);
  const isCommitted = own.hasCaughtUp && history.last.index >= own.configurationIndex;
  if (!isCommitted || members.includes(node)) return refuse(`node ${local.node} does not know node ${node}`);
  return {
    code: 'removed',
    text: `node ${node} is no longer a member of the cluster`,
    history: encodeHistory(history),
  };
}

/**
 * Whether a peer's refusal with the code `removed` proves that this node was removed. The refusal only says that the
 * peer's configuration, at the end of the peer's history, lacks this node. That proves a removal only if the peer's
 * configuration is later than this node's own. For example, a member that has been down since entry 10 also refuses a
 * node that was added at entry 30.
 */
function provesRemoval(own: OwnSide, { hello, history }: RefusalMeeting): boolean {
  if (!areOfOneCluster(own.local, hello) || history === null) return false;
  if (own.hasCaughtUp && hasCommittedOwnConfiguration(history, own)) return true;
  if (hello.condition?.role !== 'leader') return false;
  // The peer leads. If its term is this node's or a later one, its log has the entry that added this node, so a later
  // entry must have removed this node. If the histories contradict each other, their terms can't be compared, and the
  // side with the leader goes on (ADR 0025).
  return history.last.term >= own.term || findDivergence(own.history, history) !== null;
}

function hasCommittedOwnConfiguration(other: History, own: OwnSide): boolean {
  return other.last.index >= own.configurationIndex && findDivergence(own.history, other) === null;
}

function judgeHello(own: OwnSide, meeting: HelloMeeting): readonly MeetingEffect[] {
  const { hello } = meeting;
  const { local } = own;
  if (hello.replaces !== undefined) return judgeOrder(own, hello);
  if (isReplaced(local)) return [];
  const effects: MeetingEffect[] = [];
  if (hello.takeover?.clusterId === hello.clusterId) effects.push({ type: 'noteTakeover', takeover: hello.takeover });
  if (local.state !== 'founded') return [...effects, ...judgeAsEmptyNode(meeting)];
  if (isGated(local)) return effects;
  if (areOfOneCluster(local, hello)) effects.push({ type: 'beginTrial' });
  // An awaited node is added only when it dials this node. This node may be a copy that was restored as a rehearsal,
  // and an empty node that merely answers its call may be waiting for the real broker.
  if (meeting.type === 'call' && isAwaited(own, hello)) effects.push({ type: 'add', witness: hello.witness });
  return [...effects, ...judgeClusters(own, meeting)];
}

function isReplaced({ takeover, clusterId }: LocalIdentity): boolean {
  return keptPosition(takeover, clusterId) !== null;
}

/**
 * Judges a hello with `replaces`. Its sender leads a cluster that has replaced this node's cluster, lists this node as
 * a member, and tells this node to *yield*: to set its data aside and join the sender's cluster.
 */
function judgeOrder({ local, identity }: OwnSide, { node, replaces, clusterId }: PeerHello): readonly MeetingEffect[] {
  const { clusterId: formerClusterId, address } = replaces!;
  if (formerClusterId !== local.clusterId) return [];
  // A member that has agreed to a takeover may be able to keep its data. It waits for the takeover's notice, which
  // decides that.
  if (identity.joins !== undefined && !isReplaced(local)) return [];
  return [{ type: 'yield', order: { formerClusterId, addresses: { [node]: address }, successorId: clusterId! } }];
}

function judgeAsEmptyNode({ type, hello, isPeer }: HelloMeeting): readonly MeetingEffect[] {
  const { kind, state, clusterId, takeover, condition } = hello;
  if (state !== 'founded') return [{ type: 'releaseFounding' }];
  // The other node's cluster stems from a takeover, and this is not an ordinary connection between peers. It is
  // typically a greeting, which goes to the members that the takeover has left behind (`Greeter`). So the takeover has
  // replaced this empty node's site.
  if (takeover?.clusterId === clusterId && !(isPeer && kind === 'raft')) {
    const { leader, formers } = takeover;
    const addresses = leader === undefined ? {} : { [leader.id]: leader.address };
    return [{ type: 'awaitAddition', rejoin: { formerClusterId: formers.at(-1)!.clusterId, addresses } }];
  }
  if (kind !== 'raft' || (type === 'answer' && isPeer)) return [];
  // The other node has data, so this empty node must not found a cluster. That ban usually ends when the other node
  // falls silent, because it has then stopped. But a node with a leader may merely be cut off, and a standby member is
  // silent while it takes over, so the ban outlasts their silence.
  return [{ type: 'holdFounding', endsWithSilence: condition?.role === 'leaderless' && !condition.isStandby }];
}

/**
 * Decides whether the cluster of one of the two nodes has replaced that of the other, or whether they are rivals. The
 * other node may also be empty, or of this cluster.
 */
function judgeClusters(own: OwnSide, { type, hello }: HelloMeeting): readonly MeetingEffect[] {
  const kept = keptPosition(hello.takeover, own.local.clusterId);
  if (kept !== null && !isFromRemovedMember(own, hello, kept)) return [judgeTakeover(own, hello.takeover!, kept)];
  if (type === 'answer' && mustYield(own, hello)) return [{ type: 'tellToYield', clusterId: hello.clusterId! }];
  const rival: Rival | null =
    kept === null ? findRival(own, hello) : { by: hello.node, cause: 'removed', position: kept };
  // A caller of another cluster may be a copy that was restored as a rehearsal, under the id of a standby member. Its
  // hello does not prove that the real member has made no takeover.
  if (type === 'call' && areOfTwoClusters(own.local, hello)) return [{ type: 'noteRival', rival }];
  return [{ type: 'noteRival', rival }, { type: 'noteNoTakeover' }];
}

function judgeTakeover(
  { identity: { joins }, lastIndex }: OwnSide,
  takeover: TakeoverNotice,
  kept: number,
): MeetingEffect {
  // This node follows a takeover that it has agreed to, unless it has since received entries that the takeover lacks.
  // It may hold their only copies, which `members rejoin` saves.
  const mayFollow = joins?.clusterId === takeover.clusterId && lastIndex <= Math.max(kept, joins.position);
  return mayFollow ? { type: 'followTakeover', takeover } : { type: 'beReplaced', takeover, position: kept };
}

/** Whether this cluster has gone on after the takeover's position, and has removed the member that has taken over. */
function isFromRemovedMember(own: OwnSide, { node, kind, takeover }: PeerHello, kept: number): boolean {
  // Versions before 0.5 do not name the member that has taken over in the notice. But only that member sends greetings,
  // and a greeting is not of the kind `raft`.
  const leader = takeover!.leader?.id ?? (kind === 'raft' ? null : node);
  if (leader === null || takeover!.formers.at(-1)!.clusterId !== own.local.clusterId) return false;
  return own.configurationIndex > kept && !own.members.includes(leader);
}

/**
 * Whether the other node is a member of this cluster, but still has the data of a cluster that a takeover has replaced,
 * or of a restore that never served.
 *
 * A restore replaces no cluster, even one that has no leader now. This node may be a rehearsal, and the other one a
 * member of the real broker that is cut off or in an election.
 */
function mustYield(own: OwnSide, hello: PeerHello): boolean {
  const { local, identity } = own;
  if (!own.members.includes(hello.node) || !areOfTwoClusters(local, hello)) return false;
  if (hello.condition?.restore === 'closed') return local.condition?.restore === 'open';
  if (keptPosition(identity.takeover, hello.clusterId) !== null) return true;
  // This node's takeover has left the other node behind, but the notice does not name that node's cluster. That happens
  // if the first site had lost its disks before the takeover, and its empty nodes had founded a new cluster.
  return hello.takeover === undefined && isLeftBehind(own, hello);
}

function isLeftBehind({ identity: { leftBehind } }: OwnSide, { node }: PeerHello): boolean {
  return leftBehind !== undefined && node in leftBehind.addresses;
}

/** Returns the second broker that the hello reveals; null: none. The hello must report no takeover of this node's cluster. */
function findRival(own: OwnSide, hello: PeerHello): Rival | null {
  const { node: by, kind, clusterId, takeover } = hello;
  const ownTakeover = own.identity.takeover;
  if (isGated(hello)) return null;
  const shared = takeover && ownTakeover ? sharedPosition(takeover, ownTakeover) : null;
  if (shared !== null) return { by, cause: 'takeover', position: shared };
  if (!areOfTwoClusters(own.local, hello) || isReplaced(hello)) return null;
  const kept = keptPosition(ownTakeover, clusterId);
  if (kept !== null) return isLeftBehind(own, hello) ? { by, cause: 'unreplaced', position: kept } : null;
  const isGreeting = kind !== 'raft' && takeover?.clusterId === clusterId;
  const isRival = serves(hello) || own.members.includes(by) || isLeftBehind(own, hello) || isGreeting;
  return isRival ? { by, cause: 'founded', position: 0 } : null;
}

/**
 * Judges the answer to an inquiry. This node is restored, and has dialled the address of a configured member to learn
 * whether a second broker runs there.
 */
function judgeInquiry({ local, formerClusters }: OwnSide, hello: PeerHello): readonly MeetingEffect[] {
  if (!areOfTwoClusters(local, hello) || isReplaced(hello)) return [];
  if (!isGated(local)) {
    const mayServe = hello.condition === undefined || serves(hello);
    return mayServe ? [{ type: 'noteRival', rival: { by: hello.node, cause: 'founded', position: 0 } }] : [];
  }
  const restore = hello.condition?.restore;
  // If two restored nodes both wait, the one with the lower id wins. The winner still waits for the other's decision.
  // Example: b found no process at the address of a a moment ago. Then b is about to serve, although a has the lower
  // id.
  if (restore === 'waiting') return [{ type: hello.node > local.node ? 'askAgain' : 'stayClosed' }];
  // `open` marks a restored cluster that may serve, so this node stays closed. That holds even if the other node has no
  // leader, because it may be in an election. The exception is a leaderless node of the lost cluster, which this node's
  // state continues: that node is `open` only because the lost cluster stems from an earlier restore.
  const isLost = formerClusters.includes(hello.clusterId!) && !serves(hello);
  return restore === 'open' && !isLost ? [{ type: 'stayClosed' }] : [];
}
