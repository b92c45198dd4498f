/*
 * The checks of `RaftOptions.checksInvariants`. They take time, or a faulty peer or disk could fail them, so they run
 * only in tests. Each batch is checked at the moment when it is taken.
 */
import { assert } from '@lockstep/kernel';
import type { RaftBatch } from './batch.ts';
import type { LeaderState } from './leader-state.ts';
import type { Member } from './member.ts';
import type { AppendRequest, RaftMessage } from './messages.ts';
import type { Entry } from './types.ts';

export function checkMember(member: Member, leadership: LeaderState | null): void {
  const { id, log, role, leader, term, votedFor, durable, appliedIndex, commitIndex } = member;
  log.checkInvariants();
  assert(appliedIndex <= commitIndex && commitIndex <= log.lastIndex, 'applied ≤ commit ≤ last');
  assert(log.snapshotIndex <= commitIndex, 'snapshot ≤ commit');
  assert(log.lastTerm <= term && durable.term <= term, 'neither log nor disk has a later term than the member');
  assert(durable.term < term || (durable.votedFor ?? votedFor) === votedFor, 'a vote on disk holds for its term');
  assert(member.configuration === log.configurations.current, 'the newest configuration in the log is in use');
  const leads = role === 'leader';
  assert(leads === (leadership !== null) && leads === (leader === id), 'role, leader and leadership agree');
  assert(role !== 'candidate' || leader === null, 'a candidate follows no leader');
  leadership?.checkInvariants();
}

export function checkBatch(member: Member, batch: RaftBatch): void {
  const { log, commitIndex } = member;
  const { persist, install, release } = batch;
  assert(!member.hasUnwrittenHardState, 'a batch writes the term and the vote on which its messages rely');
  const entries = persist?.entries ?? [];
  assert(install === null || entries.length === 0, 'entries follow a snapshot in a later batch');
  checkEntries(member, entries, log.submittedIndex - entries.length);
  assert((release ?? 0) <= Math.min(commitIndex, log.persistedIndex), 'a witness drops only committed entries');
  for (const { index } of batch.readsConfirmed) assert((index ?? 0) <= commitIndex, 'a read index is committed');
  for (const message of batch.sendNow) {
    assert(!reliesOnDisk(message), 'votes and acknowledgements wait for the disk');
    checkMessage(member, message);
  }
  for (const message of batch.sendAfterPersist) checkMessage(member, message);
}

function reliesOnDisk(message: RaftMessage): boolean {
  if (message.type === 'voteReply') return message.granted;
  return message.type === 'voteRequest' || message.type === 'appendReply';
}

function checkMessage(member: Member, message: RaftMessage): void {
  const { id, term, votedFor, log } = member;
  assert(message.from === id && message.to !== id, 'a member sends in its own name, and only to others');
  // A pre-vote request and its reply name the term of a planned campaign, which no member has entered.
  if (message.type === 'preVoteRequest' || message.type === 'preVoteReply') return;
  assert(message.term <= term, 'a member sends only in terms that it has entered');
  // The member has queued this message, and then entered a later term in the same turn. Its present state says nothing
  // about the message.
  if (message.term < term) return;
  if (message.type === 'append') checkAppend(member, message);
  else if (message.type === 'voteRequest') assert(votedFor === id, 'a candidate has voted for itself');
  else if (message.type === 'voteReply') assert(!message.granted || votedFor === message.to, 'a granted vote is kept');
  else if (message.type === 'appendReply')
    assert(message.matchIndex <= log.submittedIndex, 'only entries that go to the disk are acknowledged');
}

function checkAppend(member: Member, { previousIndex, entries, commitIndex }: AppendRequest): void {
  assert(member.role === 'leader', 'only the leader sends entries');
  assert(commitIndex <= member.commitIndex, 'no follower is told more than is committed');
  const isSubmitted = entries.length === 0 || previousIndex + entries.length <= member.log.submittedIndex;
  assert(isSubmitted, 'a leader sends only entries that go to its own disk');
  checkEntries(member, entries, previousIndex);
}

function checkEntries({ log }: Member, entries: readonly Entry[], previousIndex: number): void {
  for (const [at, { index, term }] of entries.entries()) {
    assert(index === previousIndex + 1 + at, 'the entries of a write or an append are consecutive');
    assert(term === log.termAt(index), 'the entries of a write or an append are those of the log');
  }
}
