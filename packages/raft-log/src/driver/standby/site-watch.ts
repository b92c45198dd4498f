import type { NodeId } from '@lockstep/kernel';

import type { RaftStatus } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import type { Rival, SiteStatus } from '../replicated-log-options.ts';
import type { Identity } from '../storage-types.ts';
import { findUnsaved, orderSetAside, OutdatedDataError } from './set-aside.ts';
import type { StandbyLag } from './standby-lag.ts';
import { keptPosition } from './takeover-notice.ts';
import type { AsideOrder, TakeoverNotice } from './takeover-notice.ts';

const askMs = 5000;
/** A rival that has not been heard for this long has been stopped. */
const rivalMs = 30_000;
/** A member that was left behind is greeted more often than this, and learns of the takeover from the first greeting. */
const unreplacedMs = 5000;
/** A member that gets the order to take over closes its connections well within this time after the agreements. */
const agreementMs = 20_000;
/** The least time between two greetings that tell a member to set its data aside. */
const tellMs = 1000;
const findUnsavedMs = 5000;

/**
 * Holds what this node has learned of other clusters (`judgeMeeting`). A member of a replaced cluster joins the new one
 * if it has agreed to that, and otherwise never serves again.
 */
export class SiteWatch {
  /** Called when `status` has changed in more than a lag. */
  onChange: () => void = () => {};
  readonly #context: DriverContext;
  readonly #lag: StandbyLag;
  readonly #isServing: (leader: NodeId) => Promise<boolean>;
  #asking: readonly NodeId[] = [];
  #isAskingLeader = false;
  #askUntilMs = 0;
  /** In force before it is on disk. */
  #replacedBy: TakeoverNotice | null = null;
  /** A takeover that a peer has reported for its own cluster, which this node is in or about to join. */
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

  /** Another node's cluster stems from this takeover. This node stores it if that cluster is or becomes its own. */
  noteTakeover(takeover: TakeoverNotice): void {
    this.#heard = takeover;
  }

  /** That node has not replaced this node's cluster. */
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

  /** Operators learn it only then, because they stop the node next, and `members rejoin` reads the notice. */
  get #isReplacedOnDisk(): boolean {
    return this.isReplaced && this.#context.storage.identity?.takeover === this.#replacedBy;
  }

  /** See `SiteStatus.awaited`. */
  get #awaited(): readonly NodeId[] {
    const context = this.#context;
    if (context.storage.identity?.joins === undefined || this.isReplaced) return [];
    return context.members.standby.filter((id) => !context.isReachable(id));
  }

  /** A connected member is in this cluster, so it has not begun the takeover, and a removed one replaces nobody. */
  #dropVoidAgreement(nowMs: number): void {
    if (this.#context.storage.identity?.joins === undefined || this.isReplaced || this.#isJoining) return;
    if (nowMs - this.#agreedAtMs < agreementMs || this.#awaited.length > 0) return;
    this.noteAgreement();
    void this.#store(({ joins: _void, ...identity }) => identity);
  }

  /** Only a leader is sure that the node has been added, and is no member of an outdated configuration. */
  tellToGiveWay(node: NodeId, clusterId: string): void {
    const { clock, members, options, transport, leading } = this.#context;
    const address = members.addressOf(node);
    if (!leading || address === null || clock.monotonicMs() - (this.#toldAtMs.get(node) ?? -Infinity) < tellMs) return;
    this.#toldAtMs.set(node, clock.monotonicMs());
    void transport!.greet(address, {
      clusterId,
      address: members.configuration?.addresses[options.node] ?? '',
    });
  }

  /** The node's state belongs to its data, so it takes a new process to begin without them. */
  async giveWay(node: NodeId, order: Partial<AsideOrder>): Promise<void> {
    const context = this.#context;
    await orderSetAside(context, order).catch(context.fail);
    context.fail(new OutdatedDataError(node));
  }

  /** Null: that node is no rival. */
  noteRival(node: NodeId, rival: Rival | null): void {
    if (rival === null && this.#rival?.by !== node) return;
    this.#rival = rival;
    this.#rivalUntilMs = this.#context.clock.monotonicMs() + (rival?.cause === 'unreplaced' ? unreplacedMs : rivalMs);
  }

  #isStandby(raft: RaftStatus | null): boolean {
    return this.#context.members.isStandby(raft?.standing === 'voter');
  }

  /**
   * Waiting protects nobody while the site serves anyway. It would stop the broker if this node became the leader, as in
   * a rolling restart.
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
    // Not within the handshake. The new hellos tell the other members of this site.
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

  /** Connections were accepted for the cluster as it was. */
  #reconnect(): void {
    const { transport, members } = this.#context;
    transport?.setPeers(new Map());
    transport?.setPeers(members.peers);
  }
}
