import { assert } from '@lockstep/kernel';

import type { Member } from './member.ts';
import type { FollowerProgress } from './follower-progress.ts';
import type { AppendReply } from './messages.ts';
import type { Entry } from './types.ts';

/**
 * Election timeouts after which an append to a standby member counts as lost. On a slow line appends wait in buffers
 * for seconds, and repeating them would leave no room for new ones.
 */
const standbyTimeouts = 60;

/**
 * Sends the log to one follower (Raft §5.3; pipelining and back-off: thesis §10.2, §5.3). Appends are built when a
 * batch is taken, not when a command is proposed, so all entries of a turn share an append.
 *
 * Appends and heartbeats carry the commit index, so it takes no message of its own. The exception is a follower that
 * must learn about commits at once (`notifyCommits`). If no append is due to it in the batch that commits an entry, it
 * gets a notice: a heartbeat that needs no reply.
 */
export class Replication {
  readonly #member: Member;
  /** The commit index up to which standby members are sent entries, and the tick at which it last rose. */
  #standbyIndex = 0;
  #standbyIndexAt = -1;

  constructor(member: Member) {
    this.#member = member;
  }

  /** Sends all entries that the follower's window allows. */
  advance(peer: FollowerProgress): void {
    if (this.#member.dead.has(peer.id) || peer.state === 'snapshot') return;
    if (peer.state === 'probe') {
      if (peer.probe.sentAt === null) this.#probe(peer);
      return;
    }
    const { inflightAppendsMax, inflightBytesMax, turnEntriesMax, turnBytesMax } = this.#member.options;
    while (
      peer.state === 'replicate' &&
      peer.nextIndex <= this.#lastDueTo(peer) &&
      peer.isWindowOpen(inflightAppendsMax, inflightBytesMax)
    ) {
      if (peer.turn.entries >= turnEntriesMax || peer.turn.bytes >= turnBytesMax) {
        peer.turn.isHeldBack = true;
        return;
      }
      const entries = this.#entriesFor(peer);
      if (entries === null) return;
      this.#append(peer, entries);
    }
  }

  /** Handles the reply to an append of this term. Returns whether the follower has more on disk than was known. */
  onReply(peer: FollowerProgress, reply: AppendReply): boolean {
    const { log } = this.#member;
    if (reply.reject !== null) {
      this.#onReject(peer, reply.reject);
      return false;
    }
    if (reply.matchIndex > log.lastIndex) return false;
    const isProgress = peer.noteAcknowledged(reply.matchIndex);
    const answersProbe = peer.state === 'probe' && reply.matchIndex >= peer.nextIndex - 1;
    const snapshotArrived = peer.state === 'snapshot' && isProgress && log.canSendFrom(peer.matchIndex + 1);
    if (answersProbe || snapshotArrived) peer.becomeReplicate();
    return isProgress;
  }

  /**
   * Repeats lost messages to a follower that responds. This is only a safety net, because a broken connection is
   * visible (`peerUp`).
   */
  resume(peer: FollowerProgress): void {
    const { now, options } = this.#member;
    if (peer.state === 'probe' && peer.probe.sentAt !== null && now - peer.probe.sentAt >= options.heartbeatTicks) {
      peer.probe.sentAt = null;
      peer.probe.omitsEntries = true;
    }
    const oldest = peer.oldestFlightAt;
    const lostTicks = options.electionTicks * (peer.isStandby ? standbyTimeouts : 1);
    if (peer.state === 'replicate' && oldest !== null && now - oldest > lostTicks)
      peer.becomeProbe(peer.matchIndex + 1);
    if (
      peer.state === 'snapshot' &&
      peer.snapshot.shapeSentAt !== null &&
      now - peer.snapshot.shapeSentAt > options.electionTicks
    )
      peer.becomeProbe(peer.matchIndex + 1);
  }

  /**
   * Handles entries that were read from the journal for this follower. They are dropped if a truncation has replaced
   * them during the read. Comparing the term of the last entry is enough to detect that (log matching).
   */
  onRead(peer: FollowerProgress, from: number, entries: readonly Entry[]): void {
    if (peer.journalRead.pendingFrom !== from) return;
    peer.journalRead.pendingFrom = null;
    const { log, now } = this.#member;
    const last = entries.at(-1);
    if (last === undefined) {
      if (from <= log.snapshotIndex) log.dropBelow(log.snapshotIndex + 1);
      peer.becomeProbe(peer.nextIndex);
      // The read has found no entries. Above the snapshot the journal has no gaps, so the entries will be readable
      // soon. The next probe waits for a heartbeat's reply (`resume`), instead of causing another read at once.
      if (from > log.snapshotIndex) peer.probe.sentAt = now;
      return;
    }
    if (entries[0]!.index === from && log.termAt(last.index) === last.term) peer.journalRead.entries = entries;
  }

  onSnapshotSent(peer: FollowerProgress, index: number, delivered: boolean): void {
    peer.snapshot.isSending = false;
    if (peer.state !== 'snapshot') return;
    if (delivered) {
      peer.becomeProbe(Math.max(index, peer.matchIndex) + 1);
    } else {
      peer.becomeProbe(peer.matchIndex + 1);
      // Wait until the follower responds before sending another snapshot.
      peer.probe.sentAt = this.#member.now;
    }
  }

  /**
   * The last entry that this follower may be sent now. A standby member gets only committed entries, so each standby
   * member's log is a prefix of the same log. New entries become due to it once per tick, because an append for each
   * commit would take the leader's time from its clients.
   */
  #lastDueTo(peer: FollowerProgress): number {
    const { log, now, commitIndex } = this.#member;
    if (!peer.isStandby) return log.dueIndex;
    if (now > this.#standbyIndexAt && commitIndex > this.#standbyIndex) {
      this.#standbyIndex = commitIndex;
      this.#standbyIndexAt = now;
    }
    return this.#standbyIndex;
  }

  #onReject(peer: FollowerProgress, reject: NonNullable<AppendReply['reject']>): void {
    const isStale =
      peer.state === 'probe'
        ? reject.previousIndex !== peer.nextIndex - 1
        : peer.state === 'snapshot' || reject.previousIndex <= peer.matchIndex;
    if (isStale) return;
    // The follower has lost entries that it had acknowledged, for example in a power failure with `fsync: never`. Start
    // from the beginning instead of probing forever.
    if (reject.previousIndex <= peer.matchIndex) peer.matchIndex = 0;
    // Both sides skip: the follower has skipped its entries of later terms, and the leader skips its own.
    const agreed = this.#member.log.lastNotAfter(reject.hintIndex, reject.hintTerm);
    peer.becomeProbe(Math.max(peer.matchIndex, Math.min(agreed, reject.previousIndex - 1)) + 1);
  }

  #probe(peer: FollowerProgress): void {
    const { log, now, options } = this.#member;
    if (!log.canSendFrom(peer.nextIndex)) {
      this.#sendSnapshot(peer);
      return;
    }
    const countMax = Math.min(options.turnEntriesMax, this.#lastDueTo(peer) - peer.nextIndex + 1);
    const isEmpty = peer.probe.omitsEntries || countMax <= 0;
    const entries = isEmpty ? null : log.tail.sliceWithin(peer.nextIndex, options.appendBytesMax, countMax);
    peer.probe.sentAt = now;
    this.#send(peer, entries ?? []);
  }

  #append(peer: FollowerProgress, entries: readonly Entry[]): void {
    let bytes = 0;
    for (const entry of entries) bytes += entry.record.length;
    this.#send(peer, entries);
    peer.noteSent(entries.at(-1)!.index, bytes, this.#member.now);
    peer.turn.entries += entries.length;
    peer.turn.bytes += bytes;
  }

  #send(peer: FollowerProgress, entries: readonly Entry[]): void {
    const { id: from, term, log, outbox, commitIndex } = this.#member;
    const previousIndex = peer.nextIndex - 1;
    const previousTerm = log.termAt(previousIndex);
    assert(previousTerm !== null, 'an append follows an entry whose term is known');
    peer.commitSent = commitIndex;
    outbox.sendNow({ type: 'append', from, to: peer.id, term, previousIndex, previousTerm, entries, commitIndex });
  }

  /** The entries of the next append. null: they must be read first, or only a snapshot has them. */
  #entriesFor(peer: FollowerProgress): readonly Entry[] | null {
    const { log, options, outbox } = this.#member;
    const from = peer.nextIndex;
    if (!log.canSendFrom(from)) {
      this.#sendSnapshot(peer);
      return null;
    }
    // An entry that waits for a later batch is not sent to followers before this member writes it to its own disk.
    const countMax = Math.min(options.turnEntriesMax - peer.turn.entries, this.#lastDueTo(peer) - from + 1);
    const inMemory = log.tail.sliceWithin(from, options.appendBytesMax, countMax);
    if (inMemory !== null) {
      peer.journalRead.entries = [];
      return inMemory;
    }
    if (peer.journalRead.entries[0]?.index === from) return takeWithin(peer, options.appendBytesMax, countMax);
    peer.journalRead.entries = [];
    if (peer.journalRead.pendingFrom === null) {
      peer.journalRead.pendingFrom = from;
      outbox.read({ peer: peer.id, from, to: log.tail.firstIndex - 1 });
    }
    return null;
  }

  /** Sends snapshots only to followers that respond, one at a time. */
  #sendSnapshot(peer: FollowerProgress): void {
    const { log, now, options, outbox } = this.#member;
    const isAlive = peer.contact.heardAt !== null && now - peer.contact.heardAt < options.electionTicks;
    if (log.snapshotIndex === 0 || peer.snapshot.isSending || !isAlive) return;
    const toWitness = this.#member.isWitness(peer.id);
    // This member is a witness that leads, so it has no snapshot of the state for this follower. Its log may still be
    // enough for a different follower (`Peers.allNeedState`).
    if (!toWitness && this.#member.isWitnessItself) {
      peer.snapshot.needsState = true;
      return;
    }
    peer.becomeSnapshot();
    if (toWitness) {
      this.#sendShape(peer);
    } else {
      peer.snapshot.isSending = true;
      outbox.sendSnapshot(peer.id);
    }
  }

  /**
   * Sends the shape of a snapshot, which is all that a witness needs. The witness then counts as having held the
   * covered entries. That is safe: they are committed, this member has them, and the members that
   * committed them still hold them or know that they are committed.
   */
  #sendShape(peer: FollowerProgress): void {
    const { id: from, term, log, now, outbox, commitIndex } = this.#member;
    peer.snapshot.shapeSentAt = now;
    const oldest = log.configurations.oldestCommitted(commitIndex);
    if (oldest === null) return;
    // A shape needs a configuration. The snapshot may be older than every configuration that this member knows, and the
    // shape is then taken at the oldest known one.
    const index = Math.max(log.snapshotIndex, oldest.index);
    const configuration = log.configurations.at(index);
    outbox.sendNow({ type: 'shape', from, to: peer.id, term, index, shapeTerm: log.termAt(index)!, configuration });
  }
}

/** Takes as many loaded entries as fit into `bytesMax` and `countMax`, but at least one. */
function takeWithin(peer: FollowerProgress, bytesMax: number, countMax: number): readonly Entry[] {
  const loaded = peer.journalRead.entries;
  let end = 1;
  let bytes = loaded[0]!.record.length;
  while (end < loaded.length && end < countMax && bytes + loaded[end]!.record.length <= bytesMax) {
    bytes += loaded[end]!.record.length;
    end += 1;
  }
  peer.journalRead.entries = loaded.slice(end);
  return loaded.slice(0, end);
}
