import type { NodeId } from '@lockstep/kernel';
import type { Configuration, ConfigurationAt } from './configuration.ts';
import type { RaftMessage } from './messages.ts';
import type { DurableWrite, Entry } from './types.ts';

/**
 * All that the Raft node hands to its driver, like `Ready` in etcd/raft. The driver handles the batches in the order of
 * their ids, and the fields of each in the order below. docs/internals/raft-driver.md explains the duties.
 */
export interface RaftBatch {
  readonly id: number;
  /**
   * 1. Connect to exactly these members. Set whenever an entry, a truncation or a snapshot has changed the configuration
   * in use. Connections to removed members close only after the last messages have had some seconds to arrive.
   */
  readonly configuration: Configuration | null;
  /** 2. Send these messages, which do not depend on this member's disk. */
  readonly sendNow: readonly RaftMessage[];
  /**
   * 3. Replace the state machine and the journal by the snapshot just received, and write `persist.hardState` with it.
   * This must be complete before anything of a later batch is written.
   */
  readonly install: Installation | null;
  /** 4. Write this. The driver need not wait for the write before it goes on, or takes the next batch. */
  readonly persist: DurableWrite | null;
  /**
   * 5. Once `install` and `persist` of this and all earlier batches are on disk, send these votes, vote requests and
   * append replies, and then give the input `persisted`. A batch without a write needs that input too.
   */
  readonly sendAfterPersist: readonly RaftMessage[];
  /** 6. Read these entries from the journal, and answer each request with the input `entriesRead`. */
  readonly reads: readonly ReadRequest[];
  /**
   * 7. Send the newest snapshot to these followers, which need entries that the log no longer has, and report the end
   * with the input `snapshotSent`. A follower has at most one transfer, and a witness none.
   */
  readonly sendSnapshots: readonly NodeId[];
  /** 8. Answer these `readIndex` requests, each once its index is applied. */
  readonly readsConfirmed: readonly ReadConfirmed[];
  /** 9. Apply the entries up to this index, which never falls, and call `RaftNode.applied`. */
  readonly commitIndex: number;
  /**
   * 10. On a witness: entries up to this index may be dropped. When enough have accumulated, write a durable shape at an
   * index up to this one (index, `termAt`, `configurationAt`), drop the journal before it, and give the input
   * `snapshotTaken`. null: unchanged.
   */
  readonly release: number | null;
}

export interface ReadRequest {
  readonly peer: NodeId;
  /**
   * Reads entries `from` to `to`, both included. The driver may return fewer, but at least one. A few times
   * `appendBytesMax` is a good size, because the result stays in memory until it is sent. At most one request per peer
   * is outstanding.
   */
  readonly from: number;
  readonly to: number;
}

/** On a witness there is no received file: index, term and configuration are all there is to write. */
export interface Installation {
  readonly index: number;
  readonly term: number;
  /** Must be stored in the snapshot; `configurationAt(index)` returns it from now on. */
  readonly configuration: ConfigurationAt;
}

export interface ReadConfirmed {
  readonly context: number;
  /**
   * Once the state machine has applied everything up to this index, it holds everything that was acknowledged before
   * the request (thesis §6.4). null: the request was refused, because this member does not lead or no majority has
   * confirmed it within an election timeout. Repeat it, or ask another member.
   */
  readonly index: number | null;
}

/** All that the driver hands to the Raft node, except proposals. */
export type RaftInput =
  /**
   * Time has passed since the last tick input: `ticks` is greater than 1 after a stall. `unread`: the number of ticks
   * since the process last read from its peers; default 0. Messages may have arrived during these ticks, so the ticks
   * do not count as a peer's silence.
   */
  | { readonly type: 'tick'; readonly ticks: number; readonly unread?: number }
  | { readonly type: 'receive'; readonly message: RaftMessage }
  /**
   * `persist` and `install` of that batch and all earlier ones are on disk. Required once for every batch, in order.
   */
  | { readonly type: 'persisted'; readonly batch: number }
  /**
   * The reply to each of `RaftBatch.reads`; `from` as in the request. Empty if the journal no longer has the entries,
   * which makes a snapshot necessary.
   */
  | { readonly type: 'entriesRead'; readonly peer: NodeId; readonly from: number; readonly entries: readonly Entry[] }
  /**
   * The peer's process is dead: its connection was reset, and a new one was refused. This input follows all messages
   * received from the peer.
   */
  | { readonly type: 'peerDown'; readonly peer: NodeId }
  /**
   * The peer can be reached (again). Messages in flight may be lost, so the leader probes. Required once per
   * connection. After it, the driver must not pass on messages from an older connection, which may belong to another
   * incarnation (see `FollowerState`).
   */
  | { readonly type: 'peerUp'; readonly peer: NodeId }
  /**
   * These followers learn about each commit at once, instead of with the next entries or heartbeat. Valid for any
   * leader, until another such input.
   */
  | { readonly type: 'notifyCommits'; readonly peers: ReadonlySet<NodeId> }
  /**
   * Transfers leadership to that member; null: to the best one. Learners, witnesses and members that are being removed
   * are never chosen. The leader refuses proposals in the meantime. The attempt ends after an election timeout, or when
   * the successor dies and was named here or has no replacement. If it times out after the successor was told to
   * campaign, the leader steps down and campaigns itself. No effect if this member does not lead, or no such voter is
   * alive; `role` shows the result.
   */
  | { readonly type: 'transfer'; readonly to: NodeId | null }
  /**
   * A durable snapshot (on a witness: a shape) covers everything up to `index`, so the journal may drop it. The
   * snapshot contains `configurationAt(index)`, which the driver must read before this input.
   */
  | { readonly type: 'snapshotTaken'; readonly index: number }
  /** Proposals with `canWait` become due. */
  | { readonly type: 'expedite' }
  /**
   * Asks whether this member leads now. The reply is in `RaftBatch.readsConfirmed`, once. `context`: chosen by the
   * driver, and repeated in the reply.
   */
  | { readonly type: 'readIndex'; readonly context: number }
  /**
   * A transfer requested by `RaftBatch.sendSnapshots` has ended, with any result. `index`: the snapshot's. Required
   * even after a change of leader.
   */
  | { readonly type: 'snapshotSent'; readonly peer: NodeId; readonly index: number; readonly delivered: boolean }
  /**
   * A complete snapshot from a leader has arrived and passed its checks. The next batch has `install`, unless the
   * snapshot is outdated or the log already holds everything; then the received file can be deleted.
   */
  | {
      readonly type: 'snapshotReceived';
      readonly from: NodeId;
      readonly term: number;
      readonly index: number;
      readonly snapshotTerm: number;
      /** The configuration in the snapshot's file; null: it has none, as in files of level 1. */
      readonly configuration: ConfigurationAt | null;
    };

/** The messages and requests of a batch. */
class Collected {
  readonly sendNow: RaftMessage[] = [];
  readonly sendAfterPersist: RaftMessage[] = [];
  readonly reads: ReadRequest[] = [];
  readonly sendSnapshots: NodeId[] = [];
  readonly readsConfirmed: ReadConfirmed[] = [];
}

const nothing = new Collected();

/** Collects the messages and requests of the next batch while inputs are processed. */
export class BatchBuilder {
  #collected: Collected | null = null;

  get isEmpty(): boolean {
    return this.#collected === null;
  }

  get #next(): Collected {
    return (this.#collected ??= new Collected());
  }

  /** For messages that do not depend on this member's disk. */
  sendNow(message: RaftMessage): void {
    this.#next.sendNow.push(message);
  }

  /** For messages that are valid only once this member's term, vote or entries are on disk. */
  sendAfterPersist(message: RaftMessage): void {
    this.#next.sendAfterPersist.push(message);
  }

  read(request: ReadRequest): void {
    this.#next.reads.push(request);
  }

  sendSnapshot(peer: NodeId): void {
    this.#next.sendSnapshots.push(peer);
  }

  /** `index` null: the read is refused. */
  confirmRead(context: number, index: number | null): void {
    this.#next.readsConfirmed.push({ context, index });
  }

  /** Returns everything collected, and starts a new batch. */
  take(): Pick<RaftBatch, keyof Collected> {
    const collected = this.#collected ?? nothing;
    this.#collected = null;
    return collected;
  }
}
