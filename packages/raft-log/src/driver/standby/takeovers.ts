import { arrayOf, isCount, isNodeId, isObject, isText, orAbsent, withFields } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';

import { isJoint } from '../../node/index.ts';
import { makeClusterId } from '../cluster/cluster-id.ts';
import type { DriverContext } from '../context.ts';
import { isWitness } from '../membership/founding-configuration.ts';
import type { MembershipDriver } from '../membership/membership-driver.ts';
import type { OperatorRequests } from '../membership/operator-requests.ts';
import type { HelloRefusal } from '../peers/peer-hello.ts';
import { findMissingRecords } from '../records/record-requests.ts';
import { fetchLaterEntries, isEntriesQuestion, readLaterEntries } from './later-entries.ts';
import type { SiteWatch } from './site-watch.ts';
import type { CommitMark } from './standby-files.ts';
import type { StandbyLag } from './standby-lag.ts';
import { findMissing, replay } from './take-over.ts';
import type { TakeoverOrder } from './take-over.ts';
import {
  chooseDonor,
  chooseLeader,
  findAhead,
  isStandbyReport,
  otherSiteOf,
  saveTheRest,
  siteOf,
} from './takeover-plan.ts';
import type { StandbyReport, TakeoverFailure, TakeoverPlan, TakeoverRequest, TakeoverResult } from './takeover-plan.ts';

export interface TakeoverParts {
  readonly requests: OperatorRequests;
  readonly membership: MembershipDriver;
  readonly watch: SiteWatch;
  readonly lag: StandbyLag;
  /** Closes the log, takes over, and opens it again. */
  readonly lead: (order: TakeoverOrder) => void;
  /** The context of the log, which `lead` replaces with a new one; null: the log is closed or has failed. */
  readonly current: () => DriverContext | null;
}

const pingMs = 1500;
/** After its start, a node needs this long to connect to all members that run. */
const connectMs = 3000;
/** A member whose handshake has failed within this time runs: this node dials it again every 2 s. */
const rejectedMs = 4000;
const answerMs = 8000;
const checkEveryMs = 50;
/** How long the operator's request waits for the new leader. The takeover goes on after that. */
const outcomeMs = 120_000;

const isMark = withFields<CommitMark>({ index: isCount, atMs: isCount });
const isOrder = withFields<Omit<TakeoverOrder, 'entries'>>({
  clusterId: isText,
  term: isCount,
  followers: arrayOf(isNodeId),
  donor: orAbsent(isNodeId),
});

/**
 * Carries out an operator's takeover at a standby member. It asks all standby members for their reports, chooses one of
 * them as the leader, has the other members store that they will follow, and then tells the chosen member to lead.
 * Nothing has changed until that member has stored its new identity. From then on the takeover completes by itself,
 * whichever process dies.
 *
 * Example: the operator asks e. The reports show that d has 4711 entries and e 4700, and that the first site answers
 * neither. Node e stores the id of d's next cluster, and tells d to lead. Node d closes its log, runs `takeOver`, and opens
 * the log again. Node e joins when it meets d, and then answers the operator.
 */
export class Takeovers {
  readonly #context: DriverContext;
  readonly #parts: TakeoverParts;
  readonly #startedMs: number;
  /** Members that run, although no connection to them is accepted. */
  readonly #rejectedAtMs = new Map<NodeId, number>();
  /**
   * The id of the cluster that a takeover by this process makes. It is chosen once, so if two operators ask at the same
   * time, both order the same takeover.
   */
  #nextClusterId: string | null = null;

  constructor(context: DriverContext, parts: TakeoverParts) {
    this.#context = context;
    this.#parts = parts;
    this.#startedMs = context.clock.monotonicMs();
    parts.requests.onStandbyRequest = (request) => this.#serve(request);
  }

  /** See `PeerEvents.rejected`. */
  rejected(peer: NodeId, { code }: HelloRefusal): void {
    if (['secret', 'certificate', 'version', 'removed'].includes(code))
      this.#rejectedAtMs.set(peer, this.#context.clock.monotonicMs());
  }

  /** Never rejects. */
  async run(request: TakeoverRequest): Promise<TakeoverResult> {
    const site = this.#site;
    if (site.length === 0) return refusal(this.#whyNoStandby);
    const former = otherSiteOf(this.#context.members.configuration!, site);
    const reports = await this.#collectReports(site);
    const leader = chooseLeader(request, site, reports);
    if (typeof leader === 'string') return refusal(leader);
    const members = reports.map(({ id }) => id).toSorted();
    const { id: leaderId, position, reachedMs } = leader;
    const kept = { leader: leaderId, position, reachedMs, members, former, ahead: [] };
    // In a planned switch, the first site still runs and sends whatever the standby members lack, so no message is
    // lost.
    if (request.planned) return this.#exchange(request, { ...kept, lacking: 0 }, reports);
    const donor = chooseDonor(leader, reports);
    const upTo = (last: number): Pick<TakeoverPlan, 'position' | 'ahead'> => ({
      position: last,
      ahead: findAhead({ ...leader, position: last }, reports).map(({ id }) => id),
    });
    const plan = { ...kept, ...upTo(donor?.position ?? position), lacking: await this.#askLacking(leaderId) };
    if (!request.confirmed) return { done: true, ...plan };
    const term = Math.max(...reports.map((report) => report.term)) + 1;
    const followers = members.filter((id) => id !== leader.id);
    const order = { clusterId: leader.nextClusterId, term, followers, donor: donor?.id };
    const result = await this.#force(plan, order, leader.lastTerm);
    if (!result.done) return result;
    // The takeover reads the whole log, and may find damage that the running node had not noticed.
    return { ...result, ...upTo(result.position), lacking: (await this.#askLacking(leaderId)) ?? plan.lacking };
  }

  async #askLacking(leader: NodeId): Promise<number | null> {
    const answer = await this.#ask(leader, { lacking: true });
    return isCount(answer) ? answer : null;
  }

  /**
   * See `TakeoverPlan.lacking`. It also checks the snapshot, and waits for a new snapshot if the file is damaged: the
   * takeover must read a snapshot, and only the running node can still write one from its state.
   */
  async #countLacking(): Promise<number | null> {
    const context = this.#parts.current();
    if (context === null) return null;
    const { storage, clock, options } = context;
    if (context !== this.#context || this.#site.length === 0) return storage.identity?.lacking ?? 0;
    await storage.snapshots.check(async () => {}).catch(context.fail);
    for (
      const untilMs = clock.monotonicMs() + answerMs / 2;
      storage.snapshots.isDamaged && clock.monotonicMs() < untilMs;
    )
      await this.#pause();
    if ((await findMissingRecords(context, context.live)).size === 0) return 0;
    // Records are missing, but the applied state may be out of date: a member that has restarted without a leader has
    // applied only its snapshot. Later entries may remove the affected messages, so the count replays the whole log.
    const machine = options.recoveryMachine!();
    const live = await replay(storage, machine).catch(() => null);
    return live && machine.countMessages(findMissing(storage, live));
  }

  get #site(): readonly NodeId[] {
    const { members, options, raft, isStopped } = this.#context;
    const { watch, membership } = this.#parts;
    if (raft === null || isStopped || watch.isReplaced || membership.removed) return [];
    return siteOf(members.configuration ?? raft.configuration, options.node);
  }

  /** See `StandbyReport.isVoter`. */
  get #isVoter(): boolean {
    const { members, options, raft, isStopped } = this.#context;
    if (isStopped || this.#parts.watch.isReplaced || this.#parts.membership.removed) return false;
    return raft?.status.standing === 'voter' && members.configuration?.voters.includes(options.node) === true;
  }

  get #whyNoStandby(): string {
    const { members, options, raft, isStopped } = this.#context;
    const node = `node ${options.node}`;
    if (isStopped) return `${node} is taking over already, or is stopping: see \`lockstep status\``;
    if (this.#parts.watch.isReplaced) return `another takeover has replaced ${node}: see \`lockstep alarms\``;
    if (this.#parts.membership.removed) return `${node} was removed from the broker`;
    if (this.#isVoter && members.isStandby(false))
      return `${node} has missed the switch that has made it a standby member: name the admin port of another one with \`--admin\``;
    // A node whose disk was damaged may have lost the entries that make it a standby member. Its configuration then
    // does not list it as one, but it abstains and knows no leader.
    const isCatchingUp = raft?.status.standing === 'abstaining' && raft.leader === null;
    if (members.isStandby(false) || isCatchingUp)
      return `${node} has no complete state, because it has not caught up since its disk was empty or damaged: ask another standby member, or ${saveTheRest([options.node])}`;
    const hint =
      members.standby.length === 0
        ? 'the broker has none'
        : `name the admin port of ${members.standby.join(' or ')} with \`--admin\``;
    return `${node} is not a standby member: ${hint}`;
  }

  async #collectReports(site: readonly NodeId[]): Promise<readonly StandbyReport[]> {
    const context = this.#context;
    const { node } = context.options;
    const members = context.members.members.map(({ id }) => id);
    await this.#waitForConnections(members);
    const asked = site.filter((id) => id === node || context.isReachable(id));
    const answers = await Promise.all(asked.map((id) => this.#ask(id, { report: true })));
    return answers.filter(isStandbyReport);
  }

  async #waitForConnections(members: readonly NodeId[]): Promise<void> {
    const context = this.#context;
    const isConnected = (id: NodeId): boolean => id === context.options.node || context.isReachable(id);
    while (!members.every(isConnected) && context.clock.monotonicMs() - this.#startedMs < connectMs)
      await this.#pause();
  }

  async #report(): Promise<StandbyReport | null> {
    const context = this.#context;
    const { raft, options, storage } = context;
    if (raft === null) return null;
    const answering = await this.#findAnswering();
    const hasNoState = isWitness(options, storage);
    const { standing, term, lastIndex } = raft.status;
    const isCatchingUp = standing === 'abstaining' && !this.#parts.watch.isReplaced;
    this.#nextClusterId ??= makeClusterId(options.random);
    return {
      id: options.node,
      site: this.#site.length === 0 && isCatchingUp ? [options.node] : this.#site,
      answering,
      isComplete: standing === 'voter' && !hasNoState && options.recoveryMachine !== undefined,
      isWitness: hasNoState,
      term,
      lastTerm: raft.termAt(lastIndex) ?? 0,
      position: lastIndex,
      reachedMs: this.#parts.lag.reached?.atMs ?? null,
      nextClusterId: this.#nextClusterId,
      firstIndex: raft.snapshotIndex + 1,
      isVoter: this.#isVoter,
    };
  }

  async #findAnswering(): Promise<readonly NodeId[]> {
    const context = this.#context;
    const { members, clock } = context;
    if (this.#site.length === 0) return [];
    const others = otherSiteOf(members.configuration!, this.#site);
    await this.#waitForConnections(others);
    const askedAtMs = clock.monotonicMs();
    const answers = await Promise.all(
      others.map(
        async (id) => context.isReachable(id) && (await this.#parts.requests.ask(id, { type: 'ping' }, pingMs)),
      ),
    );
    // On a slow line, the answer to a ping may wait behind log entries and time out. So a member also counts as
    // answering if any bytes have just arrived from it.
    const isHeard = (id: NodeId): boolean => (context.transport!.silenceOf(id) ?? Infinity) < pingMs / 3;
    const isRejected = (id: NodeId): boolean => askedAtMs - (this.#rejectedAtMs.get(id) ?? -Infinity) < rejectedMs;
    return others.filter(
      (id, at) => answers[at] === true || (answers[at] === undefined && isHeard(id)) || isRejected(id),
    );
  }

  async #exchange(
    request: TakeoverRequest,
    plan: TakeoverPlan,
    reports: readonly StandbyReport[],
  ): Promise<TakeoverResult> {
    const configuration = this.#context.members.configuration!;
    if (isJoint(configuration) || configuration.votersNext.length > 0)
      return { done: false, why: 'busy', reason: 'another membership change is in progress' };
    if (2 * reports.filter((report) => report.isWitness).length >= reports.length)
      return refusal('at least half of the voters would be witnesses');
    if (!request.confirmed) return { done: true, ...plan };
    const change = { promote: plan.members, demote: configuration.voters, remove: request.without };
    const result = await this.#parts.requests.change(change);
    if (!result.done) return result;
    return this.#awaitLeader(plan, ({ raft }) => (plan.members.includes(raft!.leader!) ? raft!.commitIndex : null));
  }

  async #force(plan: TakeoverPlan, order: TakeoverOrder, lastTerm: number): Promise<TakeoverResult> {
    const { clusterId, followers } = order;
    const agreed = await Promise.all(followers.map((id) => this.#ask(id, { follow: clusterId, lastTerm })));
    const failed = followers.find((_, at) => agreed[at] !== true);
    // A missing agreement is not a failure if this node's log has closed: another operator may have begun the same
    // takeover meanwhile.
    if (failed !== undefined && !this.#context.isStopped)
      return refusal(`node ${failed} no longer answers, and nothing has changed: try again`);
    const outcome = this.#awaitLeader(plan, ({ storage: { identity }, raft }) =>
      identity?.clusterId === clusterId && plan.members.includes(raft!.leader!)
        ? identity.takeover!.formers.at(-1)!.position
        : null,
    );
    // The chosen leader closes its connections when it begins the takeover, so its positive answer may never arrive.
    // Only a refusal is sure to arrive.
    const answer = await Promise.race([this.#ask(plan.leader, { lead: order }), outcome]);
    return isText(answer) ? refusal(answer) : outcome;
  }

  /** `positionOf` returns the position for the result as soon as the site has a leader, and null before. */
  async #awaitLeader(
    plan: TakeoverPlan,
    positionOf: (context: DriverContext) => number | null,
  ): Promise<TakeoverResult> {
    const { clock } = this.#context;
    for (const untilMs = clock.monotonicMs() + outcomeMs; clock.monotonicMs() < untilMs; await this.#pause()) {
      const context = this.#parts.current();
      if (context === null) break;
      const { raft } = context;
      if (raft === null || context.isStopped || (raft.role === 'leader' && !context.leading)) continue;
      const position = positionOf(context);
      if (position !== null) return { done: true, ...plan, leader: raft.leader!, position };
    }
    const reason = `the site has no master yet: see the log of node ${plan.leader}, and start it if it has stopped; repeat the command if \`lockstep status\` then still calls it a standby member`;
    return { done: false, why: 'unknown', reason };
  }

  #ask(member: NodeId, question: object): Promise<unknown> {
    if (member === this.#context.options.node) return this.#serve(question);
    return this.#parts.requests.ask(member, { type: 'standby', question }, answerMs);
  }

  async #serve(request: unknown): Promise<unknown> {
    const { mark, serves, report, lacking, follow, lastTerm, entries, lead } = isObject(request) ? request : {};
    if (isMark(mark)) this.#parts.lag.receive(mark);
    else if (serves === true) return this.#context.leading;
    else if (report === true) return this.#report();
    else if (lacking === true) return this.#countLacking();
    else if (isText(follow)) return this.#follow(follow, isCount(lastTerm) ? lastTerm : 0);
    else if (isEntriesQuestion(entries)) return readLaterEntries(this.#context, entries);
    else if (isOrder(lead)) return this.#lead(lead);
    return null;
  }

  /** `lastTerm`: that of the leader's last entry. */
  async #follow(clusterId: string, lastTerm: number): Promise<boolean> {
    const { storage, raft, isStopped } = this.#context;
    if (raft === null || isStopped || this.#parts.watch.isReplaced) return false;
    const isOutdated = (raft.termAt(raft.lastIndex) ?? 0) < lastTerm;
    const joins = { clusterId, position: isOutdated ? storage.lastIndex : 0 };
    this.#parts.watch.noteAgreement();
    return storage
      .changeIdentity((identity) => ({ ...identity, joins }))
      .then(
        () => true,
        () => false,
      );
  }

  /** Returns true, or why this member refuses. */
  async #lead({ clusterId, term, followers, donor }: TakeoverOrder): Promise<true | string> {
    const { node } = this.#context.options;
    if (clusterId !== this.#nextClusterId) return `node ${node} has restarted, and nothing has changed: try again`;
    const entries =
      donor === undefined
        ? []
        : await fetchLaterEntries(this.#context, (asked) => this.#ask(donor, { entries: asked }));
    // The log has closed meanwhile, because a second request has brought the same order.
    if (this.#context.isStopped) return true;
    if (this.#site.length === 0) return this.#whyNoStandby;
    this.#parts.lead({ clusterId, term, followers, entries });
    return true;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => void this.#context.clock.setTimer(checkEveryMs, resolve));
  }
}

function refusal(reason: string): TakeoverFailure {
  return { done: false, why: 'refused', reason };
}
