import {
  arrayOf,
  either,
  exactly,
  isCount,
  isFlag,
  isNodeId,
  isObject,
  isText,
  orAbsent,
  orNull,
  sleep,
  withFields,
  withSomeFields,
} from '@lockstep/kernel';
import type { Address, NodeId } from '@lockstep/kernel';
import type { MembershipChange } from '../../node/index.ts';
import type { PendingReads } from '../cluster/pending-reads.ts';
import type { DriverContext } from '../context.ts';
import type { MemberStatus } from '../replicated-log-options.ts';
import { ApplicationQuestions } from './application-questions.ts';
import type { MemberQuestions } from './application-questions.ts';
import { followsLog } from './membership-driver.ts';
import type { MembershipDriver } from './membership-driver.ts';
import { PeerRequests } from './peer-requests.ts';
import type { RequestMessage } from '../peers/messages.ts';

/** The result of a request to the leader. `reason` is for operators. */
export type MemberChangeResult =
  | { readonly done: true }
  /**
   * `no-leader`: there is no leader, or it does not reply. `refused`: the request is invalid, and nothing has changed.
   * `busy`: another change is in progress. `unknown`: leadership was lost meanwhile, and the change may or may not take
   * effect.
   */
  | { readonly done: false; readonly why: 'no-leader' | 'refused' | 'busy' | 'unknown'; readonly reason: string };

/** The members from the point of view of one of them. */
export interface MembersView {
  /** The member that reports this view. */
  readonly by: NodeId;
  /** That member leads, and a majority has confirmed it since the request. */
  readonly confirmed: boolean;
  readonly members: readonly MemberStatus[];
}

/** A change that is in the leader's log but not committed yet. */
interface Pending {
  readonly index: number;
  readonly term: number;
  readonly resolve: (outcome: MemberChangeResult) => void;
}

type ChangeRequest = { readonly type: 'change'; readonly change: MembershipChange };
type TransferRequest = { readonly type: 'transfer'; readonly to: NodeId | null };

const answerMs = 10_000;
const readMs = 2000;
const pingMs = 1000;
const retryMs = 50;
const busyMs = 5000;

type Failure = Extract<MemberChangeResult, { done: false }>;

const noLeader: Failure = {
  done: false,
  why: 'no-leader',
  reason: 'no master is known: electing one needs a majority of the members, with their data',
};
const outcomeUnknown: Failure = {
  done: false,
  why: 'unknown',
  reason: 'the master changed meanwhile, so the outcome is unknown: check the list of members',
};

const isChange = withFields<MembershipChange>({
  add: orAbsent(
    arrayOf(
      withFields<NonNullable<MembershipChange['add']>[number]>({
        id: isNodeId,
        role: either(exactly('voter'), either(exactly('learner'), exactly('standby'))),
        witness: isFlag,
        address: isText,
      }),
    ),
  ),
  remove: orAbsent(arrayOf(isNodeId)),
  promote: orAbsent(arrayOf(isNodeId)),
  demote: orAbsent(arrayOf(isNodeId)),
  addresses: orAbsent((json): json is Record<string, string> => isObject(json) && Object.values(json).every(isText)),
  // A forwarded change must not set the feature level: only the leader knows which level all members support.
  level: (json) => json === undefined,
});
const isChangeResult = either(
  withFields<{ done: true }>({ done: exactly(true) }),
  withSomeFields<Failure>({ done: exactly(false), reason: isText }),
);
const isAddress = withFields<Address>({ host: isText, port: isCount });
const isView = withFields<MembersView>({
  by: isNodeId,
  confirmed: isFlag,
  members: arrayOf(withSomeFields<MemberStatus>({ id: isNodeId, address: orNull(isAddress) })),
});

/** The public part of `OperatorRequests`. No promise rejects. */
export type MemberControl = Pick<OperatorRequests, 'change' | 'transfer' | 'view'> & {
  readonly questions: MemberQuestions;
};

/**
 * Changes membership and leadership, and provides linearizable views of the members. Works on any member: requests are
 * forwarded to the leader.
 */
export class OperatorRequests {
  readonly questions: ApplicationQuestions;
  /** Serves the requests about standby members. */
  onStandbyRequest: (request: unknown) => Promise<unknown> = async () => null;
  /** Serves `askForSnapshot`. `lastIndex`: the end of that member's log. */
  onSnapshotWanted: (peer: NodeId, lastIndex: number) => void = () => {};
  readonly #context: DriverContext;
  readonly #membership: MembershipDriver;
  readonly #reads: PendingReads;
  readonly #transfer: (to: NodeId | null) => Promise<boolean>;
  readonly #requests: PeerRequests;
  #pending: Pending[] = [];

  /** `transfer`: see `ReplicatedLog.transferLeadership`. */
  constructor(
    context: DriverContext,
    membership: MembershipDriver,
    reads: PendingReads,
    transfer: (to: NodeId | null) => Promise<boolean>,
  ) {
    this.#context = context;
    this.#membership = membership;
    this.#reads = reads;
    this.#transfer = transfer;
    this.#requests = new PeerRequests(context, (request) => this.#serve(request));
    this.questions = new ApplicationQuestions(context, this.#requests, reads);
  }

  /**
   * Resolves when the change's first step is committed; see `MembershipChange` for the steps that follow automatically.
   */
  change(change: MembershipChange): Promise<MemberChangeResult> {
    // A node that can't take part may have connected to only some of the members. So both the member that gets the
    // request and the leader check for obstacles.
    const refused = this.#refuseIfHindered(change);
    if (refused !== null) return Promise.resolve(refused);
    return this.#retryWithoutLeader(() =>
      this.#leads ? this.#changeHere(change) : this.#forwardToLeader({ type: 'change', change }),
    );
  }

  /** Transfers leadership to that member, or to the most up-to-date one. */
  transfer(to: NodeId | null): Promise<MemberChangeResult> {
    return this.#retryWithoutLeader(() =>
      this.#leads ? this.#transferHere(to) : this.#forwardToLeader({ type: 'transfer', to }),
    );
  }

  /** Retries while there is no leader: nothing has changed yet, and an election soon ends. */
  async #retryWithoutLeader(attempt: () => Promise<MemberChangeResult>): Promise<MemberChangeResult> {
    const { clock } = this.#context;
    const startedMs = clock.monotonicMs();
    for (;;) {
      const outcome = await attempt();
      const again = !outcome.done && outcome.why === 'no-leader' && clock.monotonicMs() - startedMs < busyMs;
      if (!again) return outcome;
      await sleep(clock, retryMs);
    }
  }

  /** Returns the leader's view of the members if it can be reached, otherwise this member's. */
  async view(): Promise<MembersView> {
    if (this.#leads) return this.#viewHere();
    const leader = this.#context.raft?.leader ?? null;
    const answer = leader === null ? null : await this.#requests.ask(leader, { type: 'members' }, readMs);
    if (isView(answer)) return answer;
    return { by: this.#context.options.node, confirmed: false, members: this.#membership.statuses };
  }

  /** See `PeerRequests.ask`. */
  ask(to: NodeId, question: unknown, timeoutMs: number): Promise<unknown> {
    return this.#requests.ask(to, question, timeoutMs);
  }

  /** See `PeerEvents.uncalled`. */
  askToRedial(peer: NodeId): void {
    void this.#requests.ask(peer, { type: 'redial', to: this.#context.options.node }, pingMs);
  }

  /** See `FollowerRoom`. */
  askForSnapshot(leader: NodeId): void {
    const { options, storage } = this.#context;
    void this.#requests.ask(leader, { type: 'snapshot', to: options.node, lastIndex: storage.lastIndex }, pingMs);
  }

  receive(message: RequestMessage, from: NodeId): void {
    this.#requests.receive(message, from);
  }

  /** Resolves the pending changes that have been committed. */
  tick(): void {
    const raft = this.#context.raft;
    if (this.#pending.length === 0 || raft === null) return;
    const waiting: Pending[] = [];
    for (const pending of this.#pending) {
      const isLeading = raft.role === 'leader' && raft.term === pending.term;
      // A leader that removes itself can commit all steps of the change and resign between two ticks. The change has
      // then succeeded, although this member no longer leads.
      const isInLog = isLeading || raft.termAt(pending.index) === pending.term;
      if (isInLog && raft.commitIndex >= pending.index) pending.resolve({ done: true });
      else if (!isLeading) pending.resolve(outcomeUnknown);
      else waiting.push(pending);
    }
    this.#pending = waiting;
  }

  /**
   * `isReopening`: the log closes for a takeover, and the process goes on. Requests to other members then end as if
   * they had timed out, instead of never being answered.
   */
  stop(isReopening = false): void {
    if (isReopening) this.#requests.expire();
    this.#requests.stop();
    for (const { resolve } of this.#pending) resolve(outcomeUnknown);
    this.#pending = [];
  }

  get #leads(): boolean {
    return this.#context.raft?.role === 'leader';
  }

  async #forwardToLeader(request: ChangeRequest | TransferRequest): Promise<MemberChangeResult> {
    const leader = this.#context.raft?.leader ?? null;
    if (leader === null || leader === this.#context.options.node) return noLeader;
    const answer = await this.#requests.ask(leader, request, answerMs);
    if (isChangeResult(answer)) return answer;
    const problem = answer === undefined ? `did not reply within ${answerMs} ms` : 'sent a malformed reply';
    const reason = `node ${leader} ${problem}, so the outcome is unknown: check the list of members`;
    return { ...outcomeUnknown, reason };
  }

  /**
   * Handles another member's request; never rejects. It is not forwarded again: a member that does not lead says so.
   */
  async #serve(request: unknown): Promise<unknown> {
    const { type, question, leader, to = null, change, lastIndex } = isObject(request) ? request : {};
    if (type === 'ping') return true;
    if (type === 'clock') return this.#context.wholeWallMs;
    if (type === 'redial' && isNodeId(to)) {
      this.#context.transport!.redial(to);
      return true;
    }
    if (type === 'standby') return this.onStandbyRequest(question);
    if (type === 'members') return this.#viewHere();
    if (type === 'own') return this.questions.serve({ type, question, leader: leader === true });
    if (!this.#leads) return noLeader;
    if (type === 'snapshot' && isNodeId(to) && isCount(lastIndex)) {
      this.#membership.notePause(to);
      this.onSnapshotWanted(to, lastIndex);
      return true;
    }
    if (type === 'transfer' && (to === null || isNodeId(to))) return this.#transferHere(to);
    if (type === 'change' && isChange(change)) return this.#changeHere(change);
    return refusal('this node does not know this request');
  }

  async #changeHere(change: MembershipChange): Promise<MemberChangeResult> {
    const { clock, raft } = this.#context;
    if (this.#context.isBelowFloor) return noLeader;
    const refused = this.#refuseIfHindered(change) ?? this.#refuseIfPausedAreNeeded(change);
    if (refused !== null) return refused;
    const startedMs = clock.monotonicMs();
    for (;;) {
      const answer = this.#context.changeMembership(change);
      if (typeof answer === 'number') {
        const { term } = raft!;
        return new Promise((resolve) => this.#pending.push({ index: answer, term, resolve }));
      }
      if (answer.reason === 'invalid') return refusal(answer.detail);
      if (answer.reason === 'not-leader') return noLeader;
      if (clock.monotonicMs() - startedMs >= busyMs) return busy(answer.reason);
      await sleep(clock, retryMs);
    }
  }

  /** Refuses to add a node that can't take part: the change would wait for it and block all others. */
  #refuseIfHindered({ add = [] }: MembershipChange): MemberChangeResult | null {
    for (const { id, witness } of add) {
      const obstacle = this.#membership.obstacle(id, witness);
      if (obstacle !== null) return refusal(`node ${id}: ${obstacle}`);
    }
    return null;
  }

  /** Raft counts a paused member as able to decide, because it answers. But the change could never be committed. */
  #refuseIfPausedAreNeeded({
    add = [],
    promote = [],
    remove = [],
    demote = [],
  }: MembershipChange): MemberChangeResult | null {
    const leaving = [...remove, ...demote];
    const staying = this.#membership.statuses.filter(
      ({ id, part }) => (part === 'voter' || part === 'witness') && !leaving.includes(id),
    );
    const paused = staying.find(({ isBehind }) => isBehind === true);
    const joining = promote.length + add.filter(({ role }) => role === 'voter').length;
    const hasMajority = 2 * (staying.filter(followsLog).length + joining) > staying.length + joining;
    if (paused === undefined || leaving.length === 0 || hasMajority) return null;
    return refusal(
      `the majority would need node ${paused.id}, whose disk is full: make room there, or remove it first`,
    );
  }

  async #transferHere(to: NodeId | null): Promise<MemberChangeResult> {
    const { node } = this.#context.options;
    if (to === node) return { done: true };
    const candidates = this.#membership.statuses.filter(
      (one) => one.id !== node && one.part === 'voter' && followsLog(one),
    );
    if (to !== null && !candidates.some(({ id }) => id === to)) {
      const known = this.#membership.statuses.some(({ id }) => id === to);
      return refusal(
        known ? `node ${to} can't be master now: it has no vote, or it is down or paused` : `${to} is not a member`,
      );
    }
    if (candidates.length === 0) return refusal('there is no other member that could be master now');
    if (await this.#transfer(to)) return { done: true };
    return busy('the other member did not become master in time');
  }

  async #viewHere(): Promise<MembersView> {
    const { node } = this.#context.options;
    const [confirmed, silent] = await Promise.all([this.#reads.confirm(), this.#findSilentMembers()]);
    return {
      by: node,
      confirmed,
      members: this.#membership.statuses.map((one) => (silent.has(one.id) ? { ...one, alive: false } : one)),
    };
  }

  /** Pings the members that seem alive, because one may have died since its last heartbeat. Even a refusal counts as an answer. */
  async #findSilentMembers(): Promise<ReadonlySet<NodeId>> {
    const { node } = this.#context.options;
    const asked = this.#membership.statuses.filter(({ id, alive }) => id !== node && alive);
    const answers = await Promise.all(asked.map(({ id }) => this.#requests.ask(id, { type: 'ping' }, pingMs)));
    return new Set(asked.filter((_, i) => answers[i] === undefined).map(({ id }) => id));
  }
}

function refusal(reason: string): MemberChangeResult {
  return { done: false, why: 'refused', reason };
}

const busyTexts: Readonly<Record<string, string>> = {
  'change-under-way': 'another membership change is in progress',
  'no-quorum': 'the master has not heard from a majority recently',
  'no-quorum-after-change':
    'after this change, no majority of the voters would be running: first start or remove the nodes that `lockstep members` shows as down',
  'not-caught-up':
    'a standby member has not caught up, or the line between the sites is too slow: see `lockstep members`',
  transferring: 'mastership is being transferred',
};

function busy(reason: string): MemberChangeResult {
  return { done: false, why: 'busy', reason: busyTexts[reason] ?? reason };
}
