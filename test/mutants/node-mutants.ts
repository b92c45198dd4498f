import type { NodeWorld } from '@lockstep/raft-log/trials';

import type { ClusterMutation } from '../simulation/sim-cluster.ts';
import type { Mutant, SourceEdit } from './mutant.ts';

function edit(module: string, from: string, to: string): SourceEdit {
  return { file: `raft-log/src/node/${module}.ts`, from, to };
}

/** A bug that is tested with pure Raft nodes. The trials are imported when one runs, after the edits apply. */
function amongNodes(name: string, world: Partial<NodeWorld>, ...edits: SourceEdit[]): Mutant {
  const run = async (seed: number) => (await import('@lockstep/raft-log/trials')).tryNodes(seed, 3, world);
  return { name, edits, trial: { of: 'pure Raft nodes', run } };
}

const steady: Partial<NodeWorld> = { changes: 0 };
const changing: Partial<NodeWorld> = { changes: 15 };
const changingOnly: Partial<NodeWorld> = { changes: 15, wiping: false };
const wiping: Partial<NodeWorld> = { wiping: true };
const stormy: Partial<NodeWorld> = { changes: 0, storm: 40 };
const hasty: Partial<NodeWorld> = { changes: 0, storm: 25, hasty: true, arrivalsMax: 8, loss: 0, wiping: false };

/** Raft's figure 8 has no effect if an old entry and a new one are sent together, so each append has one entry. */
const figureEight = (): ClusterMutation => ({
  faults: ['figureEight'],
  options: (plain) => ({ ...plain, logSettings: { ...plain.logSettings, appendBytesMax: 1, inflightAppendsMax: 1 } }),
});

const countsEarlierTerms = edit('leader-state', ' || log.termAt(index) !== term)', ')');
const trustsCommitIndex = [
  edit('follower-state', 'Math.min(append.commitIndex, previousIndex + entries.length)', 'append.commitIndex'),
  edit('follower-state', 'Math.min(heartbeat.commitIndex, this.#validatedIndex)', 'heartbeat.commitIndex'),
];
const repliesBeforeDisk = edit('batch', '#next.sendAfterPersist.push(', '#next.sendNow.push(');
const answersReadsAtOnce = edit('leader-state', '(round) => this.#peers.isRoundConfirmed(round)', '() => true');

/** Changes the hard state that a node finds at its start. */
function recovers(fields: string): SourceEdit {
  const recovered = `{ ...options.recovered, hardState: { ...options.recovered.hardState, ${fields} } }`;
  return edit('member', 'const { recovered } = options;', `const recovered = ${recovered};`);
}

/** Bugs that break one of Raft's rules. */
export const nodeMutants: readonly Mutant[] = [
  { name: 'entries of an earlier term are committed by counting', mutation: figureEight, edits: [countsEarlierTerms] },
  { name: 'the commit index exceeds the validated entries', edits: trustsCommitIndex },
  {
    name: 'a SEND gets its RECEIPT before its entry is committed',
    edits: [
      edit(
        'raft-node',
        'commitIndex: member.commitIndex,',
        "commitIndex: this.role === 'leader' ? log.lastIndex : member.commitIndex,",
      ),
    ],
  },
  { name: 'votes and acknowledgements are sent before they are on disk', edits: [repliesBeforeDisk] },
  {
    name: 'entries are accepted from a leader of an earlier term',
    edits: [
      edit(
        'role-transitions',
        'member.dead.delete(message.from);',
        "member.dead.delete(message.from); if (message.type === 'append' && message.term < member.term) message = { ...message, term: member.term };",
      ),
    ],
  },
  {
    name: 'a master dispatches messages without a majority',
    mutation: () => ({ faults: ['unheardTransfer'] }),
    edits: [edit('raft-node', ' && leadership.hasQuorumForRecentRound', " && this.role === 'leader'")],
  },
  {
    name: 'a resumed node answers a read without a majority',
    mutation: () => ({ faults: ['pause'] }),
    edits: [answersReadsAtOnce],
  },
  amongNodes('a leader commits an entry of an earlier term by counting', stormy, countsEarlierTerms),
  amongNodes('a follower commits entries that it has not validated', {}, ...trustsCommitIndex),
  amongNodes('a member replies before its write is on disk', {}, repliesBeforeDisk),
  amongNodes(
    'a member forgets its vote in a restart',
    { ...stormy, writesMax: 3, arrivalsMax: 1 },
    recovers('votedFor: null'),
  ),
  amongNodes(
    'a write counts as persisted after its entries were replaced',
    hasty,
    edit('raft-log', 'write.last = Math.min(write.last, index - 1);', ';'),
  ),
  amongNodes(
    'a candidate starts a new term without a pre-vote',
    steady,
    edit('elections', "this.#beginPhase('preVote');", 'return this.#campaignForVotes();'),
  ),
  amongNodes(
    'a leader without a majority does not step down',
    steady,
    edit('leader-state', 'if (this.#peers.hasQuorumWithinElectionTimeout)', 'if (true)'),
  ),
  amongNodes(
    'a member votes for a candidate that lacks entries',
    {},
    edit('raft-log', 'return lastTerm > this.lastTerm ||', 'return true ||'),
  ),
  amongNodes(
    'entries are accepted without a check of the previous entry',
    stormy,
    edit(
      'follower-state',
      'onAppend(append: AppendRequest): void {',
      'onAppend(append) { append = { ...append, previousTerm: this.#member.log.termAt(append.previousIndex) ?? append.previousTerm };',
    ),
  ),
  amongNodes(
    'leadership is transferred to a member that lacks entries',
    { wiping: false },
    edit('leadership-transfer', ' || transfer.to.matchIndex < log.lastIndex', ''),
  ),
  amongNodes('a read is answered without a majority', steady, answersReadsAtOnce),
  amongNodes('a member with an empty journal votes', wiping, recovers("standing: 'voter'")),
  amongNodes(
    'a member votes again before it has recovered its lost entries',
    wiping,
    edit('leader-heartbeats', 'round, admitIndex,', 'round, admitIndex: commitIndex,'),
  ),
  amongNodes(
    'the old configuration is used until the new one is committed',
    changing,
    edit(
      'member',
      '#use(inUse: ConfigurationAt): void {',
      '#use(inUse) { inUse = this.log.configurations.at(this.commitIndex);',
    ),
    edit('member', 'this.commitIndex = index;', '{ this.commitIndex = index; this.#use(null); }'),
  ),
  amongNodes(
    'one majority decides in a joint configuration',
    changing,
    edit('configuration', '[voters, votersOutgoing] : [voters]', '[voters] : [voters]'),
  ),
  amongNodes(
    'two membership changes run at the same time',
    changing,
    edit('joint-consensus', 'if (!isIdle || !ownTermCommitted)', 'if (false)'),
  ),
  amongNodes(
    'a learner is promoted before it has caught up',
    changingOnly,
    edit('follower-progress', '(receivedAll || this.caughtUp) && took < electionTicks', 'true'),
  ),
  amongNodes(
    'a witness drops an entry that a member lacks',
    changingOnly,
    edit('leader-heartbeats', 'Math.min(this.#peers.heldByAllWithState, commitIndex)', 'commitIndex'),
  ),
];
