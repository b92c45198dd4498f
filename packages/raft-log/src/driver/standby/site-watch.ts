import type { NodeId } from '@lockstep/kernel';

import type { RaftStatus } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import type { Rival, SiteStatus } from '../replicated-log-options.ts';
import type { Identity } from '../storage-types.ts';
import { findUnsaved, orderSetAside, OutdatedDataError } from './set-aside.ts';
import type { StandbyLag } from './standby-lag.ts';
import { keptPosition } from './takeover-notice.ts';
import type { AsideOrder, TakeoverNotice } from './takeover-notice.ts';

/** How long a starting voter waits for the hellos of the standby members. */
const askMs = 5000;
/** A rival that has not been heard for this long has been stopped. */
const rivalMs = 30_000;
/**
 * Replaces `rivalMs` if the rival is a member that this cluster's takeover has left behind. Such a member is greeted
 * every 400 ms, and usually stops serving at once.
 */
const unreplacedMs = 5000;
/**
 * The time after which a member may forget its agreement to follow a takeover (`#dropVoidAgreement`). The leader of a
 * takeover begins much sooner after the agreement, or not at all.
 */
const agreementMs = 20_000;
/** The least time between two greetings that tell a member to set its data aside. */
const tellMs = 1000;
const findUnsavedMs = 5000;

/**
 * A takeover makes the standby members a new cluster, which replaces the old one. The other nodes learn of that only from
 * the notice in a hello, perhaps much later. `judgeMeeting` decides what a notice means, and this class keeps the result.
 *
 * A node of the replaced cluster joins the new one if it has agreed to that takeover beforehand. Any other node never
 * serves again with its data. A voter that starts cannot know what has happened meanwhile, so it does not serve until
 * it has heard from each standby member, has found a leader that serves, or has waited for 5 s.
 *
 * Example: a, b and c vote, and d and e are standby members. The first site loses its power, and d takes over at entry
 * 4711. Node e has agreed, so it stores the new cluster id when it meets d (`join`). An hour later a starts, and waits for
 * d and e. The hello of d has the notice, so a stores it, stays closed, and passes it on to b and c (`beReplaced`).
 */
export class SiteWatch {
  /** Called when `status` has changed. A change of the lag alone does not count. */
  onChange: () => void = () => {};
  readonly #context: DriverContext;
  readonly #lag: StandbyLag;
  readonly #isServing: (leader: NodeId) => Promise<boolean>;
  /** The standby members for whose hellos this starting voter still waits. */
  #asking: readonly NodeId[] = [];
  #isAskingLeader = false;
  #askUntilMs = 0;
  /** The takeover that has replaced this node's cluster. The node stops serving before the notice is on disk. */
  #replacedBy: TakeoverNotice | null = null;
  /** See `noteTakeover`. */
  #heard: TakeoverNotice | null = null;
  #rival: Rival | null = null;
  #rivalUntilMs = 0;
  #agreedAtMs = 0;
  #isJoining = false;
  #reported = '';
  readonly #toldAtMs = new Map<NodeId, number>();
  #unsaved: readonly string[] = [];
  #findUnsavedAtMs = 0;

  /** `isServing` asks another member whether it serves as the leader, and never rejects. */
  constructor(context: DriverContext, lag: StandbyLag, isServing: (leader: NodeId) => Promise<boolean>) {
    this.#context = context;
    this.#lag = lag;
    this.#isServing = isServing;
  }

  /** Call it when the members are known, before any connection is open. */
  async begin(): Promise<void> {
    const { storage, members, clock, options } = this.#context;
    this.#unsaved = await findUnsaved(options.disk);
    const { takeover, clusterId = null } = storage.identity ?? {};
    if (keptPosition(takeover, clusterId) !== null) this.#replacedBy = takeover!;
    else if (!members.isStandby(true)) this.#asking = members.standby;
    this.#askUntilMs = clock.monotonicMs() + askMs;
    this.noteAgreement();
    this.#fence();
  }

  /** Call it when this node agrees to follow a takeover. */
  noteAgreement(): void {
    this.#agreedAtMs = this.#context.clock.monotonicMs();
  }

  /** For this node's hellos. */
  get notice(): TakeoverNotice | undefined {
    return this.#replacedBy ?? this.#context.storage.identity?.takeover;
  }

  get isReplaced(): boolean {
    return this.#replacedBy !== null;
  }

  /** Null: there is nothing to report. */
  status(raft: RaftStatus | null): SiteStatus | null {
    const { notice } = this;
    const isReplaced = this.#isReplacedOnDisk;
    const isStandby = !isReplaced && this.#isStandby(raft);
    const awaited = this.#awaited;
    const unsaved = this.#unsaved;
    const isQuiet = this.#asking.length + awaited.length + unsaved.length === 0 && this.#rival === null;
    if (!isStandby && notice === undefined && isQuiet) return null;
    const kept = keptPosition(notice, this.#context.storage.identity?.clusterId ?? null);
    return {
      standby: isStandby ? { lagMs: this.#lag.ownMs, hasCaughtUp: this.#lag.hasCaughtUp } : null,
      asking: this.#asking,
      takeover:
        notice === undefined ? null : { number: notice.number, position: kept ?? notice.formers.at(-1)!.position },
      formers: notice?.formers ?? [],
      isReplaced,
      rival: this.#rival,
      awaited,
      unsaved,
    };
  }

  /** Whether this node is storing the id of the cluster that a takeover has made. */
  get isJoining(): boolean {
    return this.#isJoining;
  }

  /**
   * Another node reports the takeover that has made its cluster. This node may lack that notice, because it was added
   * after the takeover or has lost its disk. It stores the notice once it belongs to that cluster, and from then on its
   * own hellos tell the replaced nodes of the takeover.
   */
  noteTakeover(takeover: TakeoverNotice): void {
    this.#heard = takeover;
  }

  /** The hello of `node` reports no takeover of this cluster, so this node need not wait for it any longer. */
  noteNoTakeover(node: NodeId): void {
    if (this.#asking.includes(node)) this.#stopAsking(this.#asking.filter((id) => id !== node));
  }

  tick(raft: RaftStatus | null): void {
    const { clock, storage, log } = this.#context;
    const nowMs = clock.monotonicMs();
    if (this.#asking.length > 0 && nowMs >= this.#askUntilMs) {
      log.warn(
        `no answer from the standby members ${this.#asking.join(', ')}: this node assumes that they have not taken over`,
      );
      this.#stopAsking([]);
    }
    if (this.#asking.length > 0 && raft?.role === 'follower' && raft.leader !== null) void this.#askLeader(raft.leader);
    if (this.#rival !== null && nowMs > this.#rivalUntilMs) this.#rival = null;
    const takeover = this.#heard;
    if (takeover !== null && takeover.clusterId === storage.identity?.clusterId) {
      this.#heard = null;
      if (storage.identity.takeover === undefined) void this.#store((identity) => ({ ...identity, takeover }));
    }
    if (raft !== null) this.#lag.tick(raft, this.#isStandby(raft));
    this.#dropVoidAgreement(nowMs);
    if (this.#unsaved.length > 0 && nowMs >= this.#findUnsavedAtMs) {
      this.#findUnsavedAtMs = nowMs + findUnsavedMs;
      void findUnsaved(this.#context.options.disk).then(
        (folders) => (this.#unsaved = folders),
        () => {},
      );
    }
    this.report(raft);
  }

  /** Calls `onChange` if there is a change. */
  report(raft: RaftStatus | null): void {
    const state = `${this.#isStandby(raft)} ${this.#lag.hasCaughtUp} ${this.#isReplacedOnDisk}`;
    if (state === this.#reported) return;
    this.#reported = state;
    this.onChange();
  }

  /**
   * The status says "replaced" only when the notice is on disk. An operator who sees that stops the node, and
   * `members rejoin` then needs the notice.
   */
  get #isReplacedOnDisk(): boolean {
    return this.isReplaced && this.#context.storage.identity?.takeover === this.#replacedBy;
  }

  /** See `SiteStatus.awaited`. */
  get #awaited(): readonly NodeId[] {
    const context = this.#context;
    if (context.storage.identity?.joins === undefined || this.isReplaced) return [];
    return context.members.standby.filter((id) => !context.isReachable(id));
  }

  /**
   * Forgets this node's agreement to follow a takeover that never came. That is safe when no standby member can have
   * begun the takeover, which holds if each of them is connected or has been removed. A connected member is still in
   * this cluster. A takeover by a removed member does not matter, because the cluster ignores it
   * (`isFromRemovedMember`).
   */
  #dropVoidAgreement(nowMs: number): void {
    if (this.#context.storage.identity?.joins === undefined || this.isReplaced || this.#isJoining) return;
    if (nowMs - this.#agreedAtMs < agreementMs || this.#awaited.length > 0) return;
    this.noteAgreement();
    void this.#store(({ joins: _void, ...identity }) => identity);
  }

  /**
   * Tells a member that still has the data of the cluster `clusterId` to set that data aside. Only the leader does so: a
   * follower's configuration may be outdated, and list a node that is not a member any more.
   */
  tellToYield(node: NodeId, clusterId: string): void {
    const { clock, members, options, transport, leading } = this.#context;
    const address = members.addressOf(node);
    if (!leading || address === null || clock.monotonicMs() - (this.#toldAtMs.get(node) ?? -Infinity) < tellMs) return;
    this.#toldAtMs.set(node, clock.monotonicMs());
    void transport!.greet(address, {
      clusterId,
      address: members.configuration?.addresses[options.node] ?? '',
    });
  }

  /**
   * The leader `node` has told this node to set its data aside. The state in memory stems from that data, so the process
   * stores the order and ends. Its next start moves the data.
   */
  async yieldTo(node: NodeId, order: Partial<AsideOrder>): Promise<void> {
    const context = this.#context;
    await orderSetAside(context, order).catch(context.fail);
    context.fail(new OutdatedDataError(node));
  }

  /** Null: that node is not a rival. */
  noteRival(node: NodeId, rival: Rival | null): void {
    if (rival === null && this.#rival?.by !== node) return;
    this.#rival = rival;
    this.#rivalUntilMs = this.#context.clock.monotonicMs() + (rival?.cause === 'unreplaced' ? unreplacedMs : rivalMs);
  }

  #isStandby(raft: RaftStatus | null): boolean {
    return this.#context.members.isStandby(raft?.standing === 'voter');
  }

  /**
   * Ends this starting voter's wait for the standby members if the leader serves. The wait keeps clients away from a
   * site that may have been replaced, which is pointless while the leader serves them anyway. And the wait would do
   * harm: if this node became the leader meanwhile, as in a rolling restart, the whole broker would stop serving.
   */
  async #askLeader(leader: NodeId): Promise<void> {
    if (this.#isAskingLeader) return;
    this.#isAskingLeader = true;
    const isServing = await this.#isServing(leader);
    this.#isAskingLeader = false;
    if (isServing && !this.#context.isStopped) this.#stopAsking([]);
  }

  #stopAsking(remaining: readonly NodeId[]): void {
    this.#asking = remaining;
    this.#fence();
  }

  #fence(): void {
    this.#context.isSiteFenced = this.isReplaced || this.#asking.length > 0;
    if (this.#context.raft !== null) this.#context.requestTurn();
  }

  async beReplaced(takeover: TakeoverNotice, by: NodeId, position: number): Promise<void> {
    const { log, clock, raft } = this.#context;
    log.error(
      `node ${by} reports that the standby site has taken over with the entries up to ${position}: this node no longer serves`,
    );
    this.#replacedBy = takeover;
    this.#stopAsking([]);
    // This node connects to its peers again, so that its hellos carry the notice to the other members of its site. That
    // waits until the end of the turn, because the caller is in the middle of a handshake.
    clock.atTurnEnd(() => this.#reconnect());
    await this.#store((identity) => ({ ...identity, takeover }));
    if (!this.#context.isStopped) this.report(raft?.status ?? null);
  }

  async join(takeover: TakeoverNotice): Promise<void> {
    const { clusterId } = takeover;
    this.#isJoining = true;
    await this.#store(({ joins: _joined, ...identity }) => ({ ...identity, clusterId, takeover }));
    if (this.#context.isStopped) return;
    this.#isJoining = false;
    this.#context.log.info(`the standby site has taken over: this node is a member of cluster ${clusterId}`);
    this.#reconnect();
  }

  /** Never rejects: a failure stops the log. */
  #store(change: (identity: Identity) => Identity): Promise<void> {
    return this.#context.storage.changeIdentity(change).catch(this.#context.fail);
  }

  /** Makes this node meet all peers again, because its cluster or its notice has changed. */
  #reconnect(): void {
    const { transport, members } = this.#context;
    transport?.setPeers(new Map());
    transport?.setPeers(members.peers);
  }
}
