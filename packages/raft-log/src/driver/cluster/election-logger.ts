import type { Clock, Logger, NodeId } from '@lockstep/kernel';
import type { RaftMessage, VoteRequest } from '../../node/messages.ts';
import type { LeadershipState } from '../types.ts';

type ElectionView = Pick<LeadershipState, 'role' | 'term' | 'leader'>;

/** Logs each change of leader with its reason: one line per change, not per election attempt. */
export class ElectionLogger {
  readonly #log: Logger;
  readonly #node: NodeId;
  readonly #isStandby: () => boolean;
  readonly #voterCount: () => number;
  readonly #history: LeaderHistory;
  #logged: ElectionView = { role: 'follower', term: 0, leader: null };
  readonly #votes: Set<NodeId> = new Set();
  #votesTerm = 0;
  /** The leader has asked this node to stand for election (a leadership transfer). */
  #isAskedToStand = false;
  /** The latest vote request. */
  #candidate: VoteRequest | null = null;
  readonly #down: Set<NodeId> = new Set();
  readonly #seen: Set<NodeId> = new Set();

  constructor(
    log: Logger,
    node: NodeId,
    voterCount: () => number,
    history: LeaderHistory,
    isStandby: () => boolean = () => false,
  ) {
    this.#isStandby = isStandby;
    this.#log = log;
    this.#node = node;
    this.#voterCount = voterCount;
    this.#history = history;
  }

  observe(message: RaftMessage): void {
    if (message.type === 'timeoutNow') this.#isAskedToStand = true;
    if (message.type === 'voteRequest') this.#candidate = message;
    if (message.type !== 'voteReply' || !message.granted) return;
    if (message.term !== this.#votesTerm) {
      this.#votes.clear();
      this.#votesTerm = message.term;
    }
    this.#votes.add(message.from);
  }

  peerDown(peer: NodeId): void {
    this.#down.add(peer);
    if (peer === this.#logged.leader) return;
    const state = this.#seen.has(peer) ? 'is down' : 'has not started yet';
    this.#log.info(`node ${peer} ${state}: nothing listens at its address`);
  }

  peerUp(peer: NodeId): void {
    const wasSeen = this.#seen.has(peer);
    this.#seen.add(peer);
    if (this.#down.delete(peer)) this.#log.info(`node ${peer} is ${wasSeen ? 'back' : 'up'}`);
  }

  /** Called when this member's role, term or leader may have changed. */
  logChange(now: ElectionView): void {
    const previous = this.#logged;
    if (previous.role === now.role && previous.term === now.term && previous.leader === now.leader) return;
    this.#logged = { role: now.role, term: now.term, leader: now.leader };
    const ledBefore = previous.leader === this.#node;
    if (now.leader === this.#node && (!ledBefore || previous.term !== now.term)) {
      this.#history.noteStart(this.#node, now.term);
      const votes = this.#votesTerm === now.term ? this.#votes.size + 1 : 1;
      this.#log.info(`node ${this.#node} leads (term ${now.term}, ${votes} of ${this.#voterCount()} votes)`);
    } else if (now.leader !== null && now.leader !== previous.leader) {
      this.#history.noteStart(now.leader, now.term);
      const text = ledBefore ? 'no longer leads: it follows' : 'follows';
      this.#log.info(`node ${this.#node} ${text} node ${now.leader} (term ${now.term})`);
    } else if (now.leader === null && previous.leader !== null) {
      this.#logLostLeader(previous.leader, now.term > previous.term && now.role === 'follower' ? now.term : null);
    }
    this.#isAskedToStand = false;
  }

  #describeElection(term: number): string {
    if (this.#candidate?.term !== term) return 'another node stood for election';
    const { from, transfer } = this.#candidate;
    return transfer ? `it transferred leadership to node ${from}` : `node ${from} had lost contact with it`;
  }

  /** `calledTerm`: the term for which another member asked for votes; null: none did. */
  #logLostLeader(leader: NodeId, calledTerm: number | null): void {
    if (this.#isAskedToStand) {
      this.#history.noteEnd(`it transferred leadership to node ${this.#node}`);
      this.#log.info(`node ${leader} transfers leadership to node ${this.#node}`);
    } else if (calledTerm !== null) {
      this.#history.noteEnd(this.#describeElection(calledTerm));
      const text = leader === this.#node ? `node ${leader} no longer leads` : `node ${leader} is no longer followed`;
      this.#log.info(`${text}: another member stands for election (term ${calledTerm})`);
    } else if (leader === this.#node) {
      this.#history.noteEnd('it had not heard from a majority for too long');
      this.#log.warn(`node ${leader} no longer leads: it has not heard from a majority for too long`);
    } else {
      const why = this.#down.has(leader) ? 'its process has ended' : 'it has been silent for too long';
      this.#history.noteEnd(why);
      this.#log.warn(
        `lost contact with the master, node ${leader}: ${why}${this.#isStandby() ? '' : '; starting an election'}`,
      );
    }
  }
}

/** One member's leadership. Times are milliseconds since the epoch, by the clock of the reporting member. */
export interface LeaderTerm {
  readonly leader: NodeId;
  readonly term: number;
  readonly sinceMs: number;
  /** Null: it still leads. */
  readonly endedMs: number | null;
  /** Human-readable reason for the end; null: it still leads. */
  readonly why: string | null;
}

const keptMax = 20;

/** The leaders since this process started, as far as this member has observed them. */
export class LeaderHistory {
  readonly #clock: Pick<Clock, 'wallMs'>;
  #terms: readonly LeaderTerm[] = [];

  constructor(clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
  }

  /** Newest first. */
  get terms(): readonly LeaderTerm[] {
    return this.#terms;
  }

  noteStart(leader: NodeId, term: number): void {
    this.noteEnd(`node ${leader} was elected`);
    const now = { leader, term, sinceMs: this.#clock.wallMs(), endedMs: null, why: null };
    this.#terms = [now, ...this.#terms].slice(0, keptMax);
  }

  /** Does nothing when no member leads. */
  noteEnd(why: string): void {
    const [last, ...rest] = this.#terms;
    if (last?.endedMs === null) this.#terms = [{ ...last, endedMs: this.#clock.wallMs(), why }, ...rest];
  }
}
