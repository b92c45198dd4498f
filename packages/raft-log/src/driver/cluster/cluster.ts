import type { Connection, NodeId } from '@lockstep/kernel';
import { entryKind, membersOf } from '../../node/index.ts';
import type { Configuration, Entry, RaftMessage, RaftStatus, Standing } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import { decodeHistory } from '../history.ts';
import { Greeter } from '../meetings/greeter.ts';
import { Meetings } from '../meetings/meetings.ts';
import { RestoreGate } from '../meetings/restore-gate.ts';
import { decodeConfiguration } from '../membership/configuration-codec.ts';
import { recoveredConfiguration } from '../membership/founding-configuration.ts';
import { MembershipDriver } from '../membership/membership-driver.ts';
import { OperatorRequests } from '../membership/operator-requests.ts';
import { RestoredMembers } from '../membership/restored-members.ts';
import { DetourFile } from '../peers/detour-file.ts';
import { isFromLeader, isMemberMessage, isRequestMessage } from '../peers/messages.ts';
import type { Announce, MeaningfulMessage, RecordsMessage, SnapshotMessage } from '../peers/messages.ts';
import type { ChannelKind, LocalIdentity, NodeCondition } from '../peers/peer-hello.ts';
import { PeerTransport } from '../peers/peer-transport.ts';
import type { PeerEvents } from '../peers/peer-transport.ts';
import { SiteWatch } from '../standby/site-watch.ts';
import { readStandbyFile } from '../standby/standby-files.ts';
import { StandbyLag } from '../standby/standby-lag.ts';
import { Takeovers } from '../standby/takeovers.ts';
import type { TakeoverParts } from '../standby/takeovers.ts';
import { parseRecordsOrNull, recordHeaderBytes, UnknownFormatError } from '../storage/index.ts';
import type { MachineFormats } from '../types.ts';
import { logConfiguredDifferences } from '../membership/configured-differences.ts';
import { ClusterBootstrap } from './cluster-bootstrap.ts';
import { makeClusterId } from './cluster-id.ts';
import { confirmLog } from './confirm-log.ts';
import { DivergentPeers } from './divergent-peers.ts';
import { ElectionLogger, LeaderHistory } from './election-logger.ts';
import { LeadershipTransferWait } from './leadership-transfer-wait.ts';
import { PendingReads } from './pending-reads.ts';
import { VoterClocks } from './voter-clocks.ts';

export type ChannelHandler = (connection: Connection, from: NodeId, kind: ChannelKind) => void;
/** The messages that only a member handles. */
export type LoopMessage = RaftMessage | SnapshotMessage | RecordsMessage;

/** The part of `RaftLoop` that the cluster calls. The loop imports the cluster, and not the other way round. */
interface Loop {
  receive(message: LoopMessage, from: NodeId): void;
  onReconnect(peer: NodeId): void;
}

/** Allowance for the envelope around one record. */
const envelopeBytesMax = 4096;
/**
 * The timeout of a lag mark or a question that concerns standby members. It is short, because both are repeated anyway.
 */
const askMs = 1000;

/**
 * Owns everything that concerns the other members: the connections to them, how this node becomes a member, and
 * changes of membership and leadership.
 */
export class Cluster {
  readonly bootstrap: ClusterBootstrap;
  readonly membership: MembershipDriver;
  readonly requests: OperatorRequests;
  readonly reads: PendingReads;
  readonly site: SiteWatch;
  readonly gate: RestoreGate;
  readonly takeovers: Takeovers;
  readonly leaders: LeaderHistory;
  readonly voterClocks: VoterClocks;
  readonly electionLogger: ElectionLogger;
  /** Identifies this process. */
  readonly run: string;
  /** Members whose processes have ended: their connection broke, and their address refuses new ones. */
  readonly dead: Set<NodeId> = new Set();
  /** Each is called once for each member that dies. */
  readonly deathListeners: ((member: NodeId) => void)[] = [];
  /** See `ReplicatedLog.onChannel`. */
  onChannel: ChannelHandler | null = null;
  readonly #context: DriverContext;
  readonly #divergent: DivergentPeers;
  readonly #standbyLag: StandbyLag;
  readonly #detours: DetourFile;
  readonly #greeter: Greeter;
  readonly #meetings: Meetings;
  readonly restoredMembers: RestoredMembers;
  readonly #transferWait: LeadershipTransferWait;
  #loop: Loop | null = null;

  /** `startLoop` is called once, when this node is a member; see `ClusterBootstrap` for its argument. */
  constructor(
    context: DriverContext,
    startLoop: (standing: Standing | null) => Loop,
    reopening: Pick<TakeoverParts, 'lead' | 'current'>,
  ) {
    const { options, settings, clock, log, members } = context;
    this.#context = context;
    this.#divergent = new DivergentPeers(context);
    this.#detours = new DetourFile(options.disk, clock, log);
    this.#transferWait = new LeadershipTransferWait(options.node, clock, settings.electionMs);
    this.bootstrap = new ClusterBootstrap(context, this.#divergent, (standing) => {
      if (!context.isStopped) this.#connectLoop(startLoop(standing));
    });
    this.run = makeClusterId(options.random);
    this.leaders = new LeaderHistory(clock);
    this.electionLogger = new ElectionLogger(
      log,
      options.node,
      () => members.voterCount,
      this.leaders,
      () => members.isStandby(true),
    );
    this.reads = new PendingReads(context);
    const ask = (to: NodeId, question: object): Promise<unknown> =>
      this.requests.ask(to, { type: 'standby', question }, askMs);
    const lag = new StandbyLag(context, (to, mark) => void ask(to, { mark }));
    this.#standbyLag = lag;
    this.site = new SiteWatch(context, lag, async (to) => (await ask(to, { serves: true })) === true);
    this.membership = new MembershipDriver(context, (member) => lag.of(member));
    this.requests = new OperatorRequests(context, this.membership, this.reads, (to) => this.transferLeadership(to));
    this.voterClocks = new VoterClocks(context, this.requests);
    this.restoredMembers = new RestoredMembers(context, this.requests);
    const { requests, membership, site: watch } = this;
    this.takeovers = new Takeovers(context, { ...reopening, requests, membership, watch, lag });
    this.gate = new RestoreGate(context);
    this.#greeter = new Greeter(context, this);
    this.#meetings = new Meetings(context, this);
  }

  /** Resolves when the listener is open and dialling has begun. Rejects with NetworkError. */
  async open(): Promise<void> {
    const { options, settings, storage, members } = this.#context;
    const { listen, secret, tls = null, clock, random, network, log, machine } = options;
    const { identity, recovered } = storage;
    if (identity !== null) members.use(recoveredConfiguration(recovered, identity, options.members));
    await this.#readStandbyFiles();
    await this.#detours.load();
    await this.site.begin();
    await this.gate.begin();
    this.#context.transport = await PeerTransport.open(
      {
        listen,
        secret,
        tls,
        clock,
        random,
        network,
        log,
        local: () => this.localIdentity,
        peers: members.peers,
        detours: this.#detours,
        commitIndex: () => this.#context.raft?.commitIndex ?? 0,
        confirmLog: () => confirmLog(this.#context, this.requests),
        parseRecords: recordParser(machine.formats),
        frameBytesMax: settings.payloadBytesMax + settings.appendBytesMax + envelopeBytesMax,
        bufferedBytesMax: settings.peerBufferedBytesMax,
      },
      this.#peerEvents(),
    );
    if (members.configuration !== null && this.restoredMembers.awaited.length === 0)
      logConfiguredDifferences(members, this.#context.log);
    this.gate.start();
    this.#greeter.start();
  }

  /** See `ReplicatedLog.transferLeadership`. */
  transferLeadership(to: NodeId | null): Promise<boolean> {
    const { raft, members } = this.#context;
    if (raft?.role !== 'leader' || members.peers.size <= members.standby.length) return Promise.resolve(false);
    return this.#transferWait.start(() => this.#context.input({ type: 'transfer', to }));
  }

  /** Called when another configuration takes effect. */
  useConfiguration(configuration: Configuration): void {
    this.#context.members.use(configuration);
    // A joining node learns the other members' addresses from any member.
    this.bootstrap.announce();
    this.site.report(this.#context.raft?.status ?? null);
  }

  /** Called when a term begins in this member's history, before it sends further entries of that term. */
  announceHistory(): void {
    this.#divergent.compareAll();
    this.bootstrap.announce();
  }

  /** Called periodically, after the loop's `tick`. */
  tick(status: RaftStatus | null): void {
    const { raft, members } = this.#context;
    if (raft === null) this.bootstrap.tick();
    else if (this.#transferWait.isPending) {
      // The new leader accepts proposals once it has committed an entry of its term. This node sees that in its own
      // log.
      const serves = raft.leader !== null && raft.termAt(raft.commitIndex) === raft.term;
      // When a whole cluster is stopped, its leader does not wait for members that have already ended.
      const isAlone = [...members.peers.keys()].every((id) => this.dead.has(id) || members.standby.includes(id));
      this.#transferWait.check(raft.leader, serves, isAlone);
    }
    this.requests.tick();
    this.membership.tick(status);
    this.restoredMembers.tick(status?.configurationCommitted === true);
    this.site.tick(status);
  }

  /** Ends all requests, and closes the listener and all connections. */
  async close(isReopening = false): Promise<void> {
    this.reads.stop();
    this.gate.stop();
    this.#greeter.stop();
    this.#transferWait.abort();
    this.requests.stop(isReopening);
    await this.#context.transport?.close();
    await this.#standbyLag.close();
    await this.#detours.close();
  }

  async #readStandbyFiles(): Promise<void> {
    const { options, members } = this.#context;
    if (members.configuration !== null) {
      if (members.configuration.standby !== undefined) await this.#standbyLag.load();
      return;
    }
    this.bootstrap.rejoin = await readStandbyFile(options.disk, 'rejoin');
    if (this.bootstrap.rejoin !== null) members.rejoin(this.bootstrap.rejoin);
  }

  #connectLoop(loop: Loop): void {
    const context = this.#context;
    this.#loop = loop;
    for (const peer of context.members.peers.keys()) if (context.isReachable(peer)) loop.onReconnect(peer);
    for (const peer of this.dead) context.input({ type: 'peerDown', peer });
  }

  /** For this node's hellos. */
  get localIdentity(): LocalIdentity {
    const { options, levels, members, raft } = this.#context;
    const { broker, node, about, witness = false } = options;
    const { clusterId, state, incarnation } = this.bootstrap;
    const { notice } = this.site;
    const local = {
      broker,
      node,
      about,
      witness,
      clusterId,
      state,
      incarnation,
      levels,
      level: members.level,
      ...(options.holdsLevel === true && ({ holdsLevel: true } as const)),
      run: this.run,
      ...(raft !== null && { logEnd: raft.persistedIndex, clockMs: this.#context.wholeWallMs }),
      condition: { role: this.#role, restore: this.gate.phase, isStandby: members.isStandby(true) },
    };
    return notice === undefined ? local : { ...local, takeover: notice };
  }

  get #role(): NodeCondition['role'] {
    const { leading, raft, isFenced } = this.#context;
    if (leading) return 'leader';
    return !isFenced && raft?.role === 'follower' && raft.leader !== null ? 'follower' : 'leaderless';
  }

  #peerEvents(): PeerEvents {
    const context = this.#context;
    const { membership, bootstrap } = this;
    return {
      message: (message, from) => this.#receive(message, from),
      reachable: (peer) => {
        this.#markAlive(peer);
        membership.reachable(peer);
        // The announcement goes first: a member ignores Raft messages from a node that it does not know to be founded.
        bootstrap.handleReachable(peer);
        this.#loop?.onReconnect(peer);
      },
      uncalled: (peer) => this.requests.askToRedial(peer),
      connectionRefused: (peer) => {
        context.members.connectionRefused(peer);
        if (context.settings.refusedMeansDead) this.#markDead(peer);
      },
      authenticated: (hello) => {
        this.#markAlive(hello.node);
        this.voterClocks.noteHello(hello);
        membership.authenticated(hello);
        bootstrap.handleHello(hello);
      },
      identified: (hello) => membership.identified(hello),
      meet: (meeting) => this.#meetings.meet(meeting.hello.node, meeting).refusal,
      introduced: (announcement, from) => this.#receiveIntroduction(announcement, from),
      rejected: (peer, refusal) => this.takeovers.rejected(peer, refusal),
      duplicate: (node, text) => membership.handleDuplicate(node, text),
      misfit: (hello) => membership.misfit(hello),
      hasLeft: (node) => context.members.hasLeft(node),
      acceptsChannels: () => context.leading && this.onChannel !== null,
      channel: (connection, from, kind) => this.onChannel?.(connection, from, kind),
    };
  }

  #receive(message: MeaningfulMessage, from: NodeId): void {
    if (this.site.isReplaced) return;
    // Each connection begins with an announcement.
    if (message.type === 'announce') return this.#receiveAnnouncement(message, from);
    if (this.#context.members.isOnTrial(from)) return;
    if (this.dead.size > 0) this.#markAlive(from);
    if (this.#divergent.has(from)) return;
    if (isMemberMessage(message)) this.bootstrap.receive(message, from);
    else if (isRequestMessage(message)) this.requests.receive(message, from);
    else if (this.#loop !== null) this.#loop.receive(message, from);
    else if (isFromLeader(message)) this.bootstrap.followLeader(from);
  }

  /**
   * Handles the announcement of a caller that is not a peer (`mayIntroduceMembers`). If the announced configuration
   * contains this node, its members become this node's peers.
   */
  #receiveIntroduction(message: Announce, from: NodeId): void {
    const { members, options } = this.#context;
    const configuration = message.configuration === null ? null : decodeConfiguration(message.configuration);
    if (configuration === null || !membersOf(configuration).includes(options.node)) return;
    members.noteAnnouncement(configuration, from, decodeHistory(message.history.slice(1)).last.index);
  }

  #receiveAnnouncement(message: Announce, from: NodeId): void {
    const { members, raft } = this.#context;
    const configuration = message.configuration === null ? null : decodeConfiguration(message.configuration);
    const history = decodeHistory(message.history.slice(1));
    if (members.isOnTrial(from)) this.#meetings.meet(from, { type: 'trial', configuration, history });
    if (!members.peers.has(from)) return;
    if (this.dead.size > 0) this.#markAlive(from);
    this.#divergent.receive(from, message.history);
    if (this.#divergent.has(from)) return;
    if (configuration !== null) {
      members.noteAnnouncement(configuration, from, message.history.length === 0 ? undefined : history.last.index);
      this.bootstrap.noteLevel(from, configuration.level);
      this.site.report(raft?.status ?? null);
    }
    this.bootstrap.receive(message, from);
  }

  #markAlive(peer: NodeId): void {
    this.electionLogger.peerUp(peer);
    if (this.dead.delete(peer)) this.#context.input({ type: 'peerUp', peer });
  }

  #markDead(peer: NodeId): void {
    if (this.dead.has(peer)) return;
    this.dead.add(peer);
    this.electionLogger.peerDown(peer);
    this.#context.input({ type: 'peerDown', peer });
    for (const listener of this.deathListeners) listener(peer);
  }
}

/**
 * Like `parseRecordsOrNull`, and checks that the state machine can read each command: a command that it could not apply
 * must not be stored.
 */
function recordParser(machine: MachineFormats | undefined): (bytes: Uint8Array) => readonly Entry[] | null {
  if (machine === undefined) return parseRecordsOrNull;
  return (bytes) => {
    const entries = parseRecordsOrNull(bytes);
    for (const { kind, record } of entries ?? []) {
      const unknown = kind === entryKind.command ? machine.unknownInCommand(record, recordHeaderBytes) : null;
      if (unknown !== null) throw new UnknownFormatError(unknown);
    }
    return entries;
  };
}
