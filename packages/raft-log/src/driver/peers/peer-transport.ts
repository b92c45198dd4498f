import { formatAddress, ResumedConnection } from '@lockstep/kernel';
import type { Address, Connection, Listener, NodeId } from '@lockstep/kernel';
import { decodeHistory } from '../history.ts';
import type { HelloMeeting, RefusalMeeting } from '../meetings/types.ts';
import type { PeerProblem } from '../replicated-log-options.ts';
import { ConnectionCheck } from './connection-check.ts';
import { DetourFinder } from './detour-finder.ts';
import type { DetourPorts } from './detour-finder.ts';
import { AcceptHandshake } from './handshake.ts';
import { nonceBytes } from './peer-hello.ts';
import type { ChannelKind, PeerHello, HelloRefusal } from './peer-hello.ts';
import { IncomingPeerConnection } from './incoming-peer-connection.ts';
import { authenticate } from './authenticate.ts';
import { RecurringProblemLogger } from './recurring-problem-logger.ts';
import { encodeMessage } from './message-codec.ts';
import type { Announce, MeaningfulMessage, PeerMessage } from './messages.ts';
import { isRefused, OutgoingPeerConnection } from './outgoing-peer-connection.ts';
import { discardConnection, HandshakeRun } from './handshake-run.ts';
import type { HandshakeResult } from './handshake-run.ts';
import { dialChannel } from './dial-channel.ts';
import { commitSampleMs } from './successor-check.ts';

export interface PeerTransportOptions extends DetourPorts {
  /** The initial addresses of the other members. */
  readonly peers: ReadonlyMap<NodeId, Address>;
  /** Null: no listener. */
  readonly listen: Address | null;
  /** The index of the last entry that this node knows to be committed. */
  readonly commitIndex: () => number;
  /** A peer with more buffered bytes than this gets no entries. */
  readonly bufferedBytesMax: number;
}

/** All methods are called from the event loop, never synchronously from a call of the transport. */
export interface PeerEvents {
  message(message: MeaningfulMessage, from: NodeId): void;
  /**
   * Messages reach the peer from now on; earlier ones may be lost. Called again when entries were dropped because the
   * buffer was full.
   */
  reachable(peer: NodeId): void;
  /** The peer is not connected, and its address refuses connections. Called at every attempt. */
  connectionRefused(peer: NodeId): void;
  /**
   * The peer's connection fell silent, and the peer opens no new one, although this node reaches it. The peer receives
   * nothing on that connection, so it cannot notice that a firewall has forgotten it. Called repeatedly.
   */
  uncalled?(peer: NodeId): void;
  /** A peer has been authenticated, on an incoming or outgoing connection. */
  authenticated(hello: PeerHello): void;
  /** A node has identified itself, whether it was accepted or refused. */
  identified(hello: PeerHello): void;
  /** Judges a meeting with a node of this broker, whatever its cluster. Null: this node accepts it. */
  meet(meeting: HelloMeeting | RefusalMeeting): HelloRefusal | null;
  /** `meet` has accepted a caller that is not a peer, and this is its first message. The connection is closed. */
  introduced?(announcement: Announce, from: NodeId): void;
  /** A process at the peer's address and this node do not accept each other. Called at every attempt. */
  rejected?(peer: NodeId, refusal: HelloRefusal): void;
  /** Two processes run as `node`, and one is refused, perhaps this one. `text` says which. Called at every attempt. */
  duplicate(node: NodeId, text: string): void;
  /** Whether this peer has been removed, so that it may keep its connections but not open new ones. */
  hasLeft(peer: NodeId): boolean;
  /** Returns why a peer that would be accepted does not fit its place in the cluster; null: it does. */
  misfit?(hello: PeerHello): string | null;
  /** Whether this node accepts channels. */
  acceptsChannels(): boolean;
  /** A node has opened a channel. The handler must start the connection, now or later. */
  channel(connection: Connection, from: NodeId, kind: ChannelKind): void;
}

/** A link that has been idle for this long sends a keepalive. */
const aliveMs = 1000;
/**
 * A peer that has been silent for this long is dialled again: after a long network failure, TCP itself may wait for
 * minutes.
 */
const silentMs = 3000;
/** The time that a reachable peer gets to replace its silent connection, before it is asked to. */
const uncalledMsMax = 2000;
/** Number of recent processes to remember per node. */
const runsMax = 8;
/** Limit of connections whose other side is not authenticated yet. */
const unauthenticatedMax = 1024;
/**
 * The start of the text with which all versions refuse a second process of a node. This refusal has no code of its own.
 */
const duplicateRefusal = 'another process already runs as node';

type AcceptedHandshake = Extract<HandshakeResult, { type: 'accepted' }>;

interface Peer {
  readonly id: NodeId;
  outgoing: OutgoingPeerConnection;
  /** Belongs to `outgoing`, and is replaced with it. */
  detours: DetourFinder;
  incoming: IncomingPeerConnection | null;
  readonly check: ConnectionCheck;
  /**
   * The processes that have connected as this node, newest last. If process 1 connects again after process 2 has
   * replaced it, process 1 was never stopped, and both run as this node.
   */
  runs: readonly string[];
  /** The older one of two processes that run as this node at the same time; null while only one is known. */
  original: string | null;
  /** Entries were dropped because the buffer was full. */
  hasDroppedEntries: boolean;
  idleMs: number;
  /**
   * For how long this node has reached the peer since the peer's connection fell silent; null: that has not happened.
   */
  uncalledMs: number | null;
}

/** Carries messages between the members of one logical broker, and opens channels to the leader. */
export class PeerTransport {
  /** Counts the arrivals of parts of snapshots and of long messages, which take a long time on a slow line. */
  transferSteps = 0;
  readonly #options: PeerTransportOptions;
  readonly #events: PeerEvents;
  readonly #peers: Map<NodeId, Peer> = new Map();
  readonly #problems: RecurringProblemLogger;
  readonly #unauthenticated: Map<Connection, HandshakeRun> = new Map();
  /** The connections of accepted callers that are not peers, until their first message. */
  readonly #introducing: Set<IncomingPeerConnection> = new Set();
  #listener: Listener | null = null;
  #untilSampleMs = commitSampleMs;
  #hasUnflushed = false;
  #closed = false;

  private constructor(options: PeerTransportOptions, events: PeerEvents) {
    this.#options = options;
    this.#events = events;
    this.#problems = new RecurringProblemLogger(options.log);
    for (const [id, address] of options.peers) this.#addPeer(id, address);
  }

  /** Resolves when the listener is open and dialling has begun. Rejects with NetworkError. */
  static async open(options: PeerTransportOptions, events: PeerEvents): Promise<PeerTransport> {
    const transport = new PeerTransport(options, events);
    if (options.listen !== null) {
      transport.#listener = await transport.#listen(options.listen);
    }
    for (const peer of transport.#peers.values()) peer.outgoing.dial();
    return transport;
  }

  /** Address of the listener; null without one. */
  get address(): Address | null {
    return this.#listener?.address ?? null;
  }

  /**
   * Replaces the set of other members and their addresses. New and moved members are dialled; connections to removed
   * ones are closed.
   */
  setPeers(peers: ReadonlyMap<NodeId, Address>): void {
    if (this.#closed) return;
    for (const [id, peer] of this.#peers) {
      if (peers.has(id)) continue;
      this.#peers.delete(id);
      peer.outgoing.close();
      peer.incoming?.drop();
      this.#options.detours.forget(id);
      this.#problems.resolve(id);
    }
    for (const [id, address] of peers) {
      const peer = this.#peers.get(id);
      if (peer === undefined) {
        this.#addPeer(id, address).outgoing.dial();
      } else if (formatAddress(peer.outgoing.address) !== formatAddress(address)) {
        peer.outgoing.close();
        this.#options.detours.forget(id);
        peer.outgoing = this.#makeOutgoing(id, address);
        peer.detours = new DetourFinder(id, peer.outgoing, this.#options);
        peer.outgoing.dial();
      }
    }
  }

  /** Ends the connections with a peer, so that the two meet again. */
  disconnect(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    const { incoming } = peer;
    peer.incoming = null;
    incoming?.drop();
    peer.outgoing.reconnect();
  }

  /** Milliseconds since the last byte from that peer; null: it has no connection to this node. */
  silenceOf(peer: NodeId): number | null {
    return this.#peers.get(peer)?.incoming?.silentMs ?? null;
  }

  isUp(peer: NodeId): boolean {
    return this.#peers.get(peer)?.outgoing.isUp === true;
  }

  /** Null: the node is not a peer, or nothing is known to be wrong with the connections in either direction. */
  findProblem(id: NodeId): PeerProblem | null {
    const peer = this.#peers.get(id);
    if (peer === undefined) return null;
    return peer.check.findProblem(peer.outgoing.isUp, peer.incoming !== null) ?? peer.detours.problem;
  }

  /**
   * Sends a message with the next `flush`. Dropped when the peer is not connected; entries are also dropped when its
   * buffer is full.
   */
  send(to: NodeId, message: PeerMessage): void {
    const peer = this.#peers.get(to);
    if (peer === undefined || !peer.outgoing.isUp) return;
    const hasEntries = message.type === 'append' && message.entries.length > 0;
    if (hasEntries && peer.outgoing.bufferedBytes > this.#options.bufferedBytesMax) {
      peer.hasDroppedEntries = true;
      return;
    }
    peer.idleMs = 0;
    this.#hasUnflushed = true;
    peer.outgoing.send(encodeMessage(message), message.type === 'records' ? message.taken : undefined);
  }

  flush(): void {
    if (!this.#hasUnflushed) return;
    this.#hasUnflushed = false;
    for (const peer of this.#peers.values()) peer.outgoing.flush();
  }

  /**
   * Counts `ms` of elapsed time. After a stall of this process, the caller passes less than the real time: data that
   * has arrived meanwhile is still unread, and the peers would seem silent.
   */
  tick(ms: number): void {
    this.#untilSampleMs -= ms;
    if (this.#untilSampleMs <= 0) this.#sampleCommitIndex();
    for (const peer of this.#peers.values()) {
      peer.idleMs += ms;
      if (peer.idleMs >= aliveMs) {
        this.send(peer.id, { type: 'alive' });
        peer.outgoing.flush();
      }
      const { outgoing, incoming } = peer;
      const { isUp } = outgoing;
      if (isUp) peer.check.tick(ms, outgoing.detour ?? outgoing.address);
      if (!isUp || outgoing.detour !== null) peer.detours.tick(ms, incoming?.caller ?? null);
      if (incoming === null) {
        this.#awaitCall(peer, ms);
        continue;
      }
      incoming.silentMs += ms;
      if (incoming.silentMs < silentMs) continue;
      peer.uncalledMs = 0;
      this.disconnect(peer.id);
    }
  }

  #sampleCommitIndex(): void {
    this.#untilSampleMs = commitSampleMs;
    const commitIndex = this.#options.commitIndex();
    for (const { outgoing, detours } of this.#peers.values()) if (outgoing.isUp) detours.noteCommitted(commitIndex);
  }

  #awaitCall(peer: Peer, ms: number): void {
    if (peer.uncalledMs === null || !peer.outgoing.isUp) return;
    peer.uncalledMs += ms;
    if (peer.uncalledMs < uncalledMsMax) return;
    peer.uncalledMs = 0;
    this.#events.uncalled?.(peer.id);
  }

  /** Replaces this node's connection to a peer that does not hear it. */
  redial(id: NodeId): void {
    const outgoing = this.#peers.get(id)?.outgoing;
    // The peer's request may have been sent before a new connection reached it.
    if (outgoing !== undefined && outgoing.upMs >= silentMs) outgoing.reconnect();
  }

  /**
   * Opens a connection to that member whose bytes the caller owns. Rejects when it does not lead or cannot be reached.
   */
  dialChannel(to: NodeId, kind: ChannelKind = 'sessions'): Promise<Connection> {
    const address = this.#peers.get(to)?.outgoing.currentAddress;
    if (address === undefined) return Promise.reject(new Error(`no member ${to} to open a channel to`));
    return dialChannel(this.#options, address, kind, (hello, connection) => this.#validate(hello, connection, to));
  }

  /**
   * Exchanges hellos with a node that is not a peer, so that both learn of takeovers. See `PeerHello.replaces`. Never
   * rejects.
   */
  async greet(address: Address, replaces?: PeerHello['replaces']): Promise<void> {
    const validate = (hello: PeerHello, connection: Connection): HelloRefusal | null => {
      const refusal = this.#validate(hello, connection, hello.node);
      // The other side judges this node's hello only after this node's proof. So this node goes on with the handshake,
      // although the other side is of another cluster or is not a peer.
      return refusal?.code === 'cluster' || refusal?.code === 'node'
        ? null
        : (refusal ?? { code: 'not-ready', text: 'it is a peer' });
    };
    const local = { ...this.#options.local(), ...(replaces !== undefined && { replaces }) };
    await dialChannel({ ...this.#options, local: () => local }, address, 'sessions', validate).then(
      discardConnection,
      () => {},
    );
  }

  /**
   * Dials a node that is not a peer, and reads its hello. The other node does not read this node's hello, unless the
   * verdict has `sendsProof`. Even then the hello reports no takeover, because this node may be a copy that was
   * restored as a rehearsal. `absent`: no process listens there. Never rejects.
   */
  async inquire(address: Address): Promise<'answered' | 'absent' | 'silent'> {
    const local = { ...this.#options.local() };
    delete local.takeover;
    let hasAnswered = false;
    const validate = (hello: PeerHello, connection: Connection): HelloRefusal => {
      hasAnswered = true;
      const meeting = { type: 'inquiry', hello, expected: null, isPeer: false } as const;
      // A node that is not a peer is always refused.
      return authenticate(hello, connection, this.#options) ?? this.#events.meet(meeting)!;
    };
    const dialling = dialChannel({ ...this.#options, local: () => local }, address, 'sessions', validate);
    const isAbsent = await dialling.then(() => false, isRefused);
    if (isAbsent) return 'absent';
    return hasAnswered ? 'answered' : 'silent';
  }

  /** The listener closes first, so that peers that reconnect learn immediately that this process has ended. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#listener?.close();
    for (const run of this.#unauthenticated.values()) run.abandon();
    this.#unauthenticated.clear();
    for (const incoming of this.#introducing) incoming.drop();
    for (const peer of this.#peers.values()) {
      peer.outgoing.close();
      peer.incoming?.drop();
    }
  }

  #listen(address: Address): Promise<Listener> {
    const { network, tls } = this.#options;
    const accept = (connection: Connection): void => this.#accept(connection);
    if (tls === null) return network.listen(address, accept);
    const onUntrusted = (remote: Address, error: Error): void => this.#logRefused(remote, 'tls', error.message);
    return network.listen(address, accept, { ...tls, onUntrusted });
  }

  #addPeer(id: NodeId, address: Address): Peer {
    const outgoing = this.#makeOutgoing(id, address);
    const initialState = { incoming: null, runs: [], original: null, hasDroppedEntries: false, idleMs: 0 };
    const detours = new DetourFinder(id, outgoing, this.#options);
    const check = new ConnectionCheck(this.#options);
    const peer: Peer = { id, outgoing, detours, check, uncalledMs: null, ...initialState };
    this.#peers.set(id, peer);
    return peer;
  }

  #makeOutgoing(id: NodeId, address: Address): OutgoingPeerConnection {
    return new OutgoingPeerConnection(this.#options, address, {
      validate: (hello, connection) => this.#validate(hello, connection, id),
      connected: (hello) => {
        this.#problems.resolve(`${id} rejected`);
        const peer = this.#peers.get(id);
        if (peer !== undefined) {
          peer.check.forgetRefusals();
          peer.detours.connected(hello);
          dropEarlierProcess(peer, hello);
        }
        this.#events.authenticated(hello);
        this.#events.reachable(id);
      },
      connectionRefused: () => {
        const peer = this.#peers.get(id);
        peer?.check.forgetRefusals();
        if (peer?.detours.mayBeStale(peer.incoming?.caller ?? null) === true) return;
        this.#events.connectionRefused(id);
      },
      rejected: (refusal, byPeer, answer) => {
        if (refusal.code === 'removed' && answer !== null) {
          const history = refusal.history === undefined ? null : decodeHistory(refusal.history);
          this.#events.meet({ type: 'refusal', hello: answer, history });
        }
        this.#handleRejection(id, address, refusal, byPeer);
      },
      untrusted: (text) => this.#handleRejection(id, address, { code: 'certificate', text }, false),
      drained: () => {
        const peer = this.#peers.get(id);
        if (peer?.hasDroppedEntries !== true) return;
        peer.hasDroppedEntries = false;
        this.#events.reachable(id);
      },
    });
  }

  #handleRejection(id: NodeId, address: Address, refusal: HelloRefusal, byPeer: boolean): void {
    this.#peers.get(id)?.check.noteRefusal(refusal, byPeer);
    this.#events.rejected?.(id, refusal);
    if (byPeer && refusal.text.startsWith(duplicateRefusal)) {
      this.#events.duplicate(this.#options.local().node, 'this is the second one, and the other members refuse it');
    }
    const text = byPeer
      ? `node ${id} at ${formatAddress(address)} refuses this node: ${refusal.text}`
      : `node ${id} at ${formatAddress(address)} is refused: ${refusal.text}`;
    // Each reason is logged separately, so that operators see the next problem after they have fixed one.
    this.#problems.warn(`${id} rejected ${refusal.code}`, text);
  }

  #accept(connection: Connection): void {
    if (this.#closed || this.#unauthenticated.size >= unauthenticatedMax) {
      discardConnection(connection);
      return;
    }
    const { local, secret, random, clock } = this.#options;
    const handshake = new AcceptHandshake(local(), secret, random.bytes(nonceBytes), (hello) =>
      this.#validate(hello, connection, null),
    );
    const run = new HandshakeRun(connection, handshake, clock, (result) => {
      this.#unauthenticated.delete(connection);
      this.#accepted(connection, result);
    });
    this.#unauthenticated.set(connection, run);
  }

  /** `expected`: the node that this node dialled; null for incoming connections. */
  #validate(hello: PeerHello, connection: Connection, expected: NodeId | null): HelloRefusal | null {
    const unproven = authenticate(hello, connection, this.#options);
    if (unproven !== null) return unproven;
    const isPeer = this.#peers.has(hello.node) && !this.#events.hasLeft(hello.node);
    const refusal = this.#events.meet({ type: expected === null ? 'call' : 'answer', hello, expected, isPeer });
    const mayBeAdded = refusal === null || refusal.code === 'version' || refusal.code === 'node';
    if (mayBeAdded && hello.kind === 'raft') this.#events.identified(hello);
    const misfit = refusal === null ? (this.#events.misfit?.(hello) ?? null) : null;
    if (misfit !== null) return { code: 'node', text: misfit };
    if (refusal !== null || expected !== null) return refusal;
    if (hello.kind !== 'raft')
      return this.#events.acceptsChannels() ? null : { code: 'not-leading', text: 'it does not lead' };
    this.#peers.get(hello.node)?.detours.noteCall(hello);
    return this.#detectDuplicate(hello, connection.remote);
  }

  /**
   * Detects two processes that run as one node. Usually a new process of a node means that the earlier process has
   * ended. If the earlier process connects again, both are running, and the newer one is refused.
   */
  #detectDuplicate({ node, run }: PeerHello, remote: Address): HelloRefusal | null {
    const peer = this.#peers.get(node);
    if (peer === undefined || run === '') return null;
    if (peer.incoming === null) peer.original = null;
    else if (peer.original === null && peer.runs.at(-1) !== run && peer.runs.includes(run)) peer.original = run;
    if (peer.original === null || peer.original === run) return null;
    this.#events.duplicate(node, `the second one connects from ${remote.host}, and is refused`);
    return { code: 'node', text: `${duplicateRefusal} ${node}: one of the two must be stopped` };
  }

  #accepted(connection: Connection, result: HandshakeResult): void {
    if (result.type === 'lost') return;
    if (result.type === 'refused') {
      if (result.refusal.code === 'not-leading') return;
      this.#logRefused(connection.remote, result.refusal.code, result.refusal.text);
      return;
    }
    const { kind, node } = result.hello;
    if (kind !== 'raft') {
      const channel = new ResumedConnection(connection, this.#options.clock);
      result.take(channel.transportHandlers);
      this.#events.channel(channel, node, kind);
      return;
    }
    const peer = this.#peers.get(node);
    if (peer === undefined) this.#hearIntroduction(connection, result);
    else this.#attach(peer, connection, result);
  }

  /**
   * Reads the first message of a caller that is not a peer, which is an announcement, and closes the connection. If the
   * announcement makes the caller a peer, the caller's next connection stays open.
   */
  #hearIntroduction(connection: Connection, { hello, take }: AcceptedHandshake): void {
    const timer = this.#options.clock.setTimer(silentMs, () => incoming.drop());
    const incoming: IncomingPeerConnection = new IncomingPeerConnection(connection, hello, this.#options, {
      message: (message) => {
        incoming.drop();
        if (message.type === 'announce') this.#events.introduced?.(message, hello.node);
      },
      violated: (text) => this.#logRefused(connection.remote, 'malformed', text),
      closed: () => {
        timer.cancel();
        this.#introducing.delete(incoming);
      },
    });
    this.#introducing.add(incoming);
    take(incoming);
  }

  #logRefused({ host }: Address, code: string, text: string): void {
    // Each reason is logged once per host, because several members may share an address. Malformed data has many forms,
    // and is logged once for all.
    const about = code === 'malformed' ? `${host} ${code}` : `${host} ${code} ${text}`;
    this.#problems.warn(about, `refused a peer connection from ${host}: ${text}`);
  }

  #attach(peer: Peer, connection: Connection, result: AcceptedHandshake): void {
    const { hello } = result;
    if (hello.run !== '' && peer.runs.at(-1) !== hello.run) {
      peer.runs = [...peer.runs.filter((run) => run !== hello.run), hello.run].slice(-runsMax);
    }
    const incoming: IncomingPeerConnection = new IncomingPeerConnection(connection, hello, this.#options, {
      message: (message) => {
        if (message.type === 'snapshotPiece' || message.type === 'records') this.transferSteps++;
        if (message.type !== 'alive') this.#events.message(message, peer.id);
      },
      partArrived: () => this.transferSteps++,
      violated: (text) => {
        this.#problems.warn(`${peer.id} violated`, `closed the connection from node ${peer.id}: ${text}`);
      },
      closed: () => {
        if (peer.incoming !== incoming) return;
        peer.incoming = null;
        if (!this.#closed) peer.outgoing.probe();
      },
    });
    peer.incoming?.drop();
    peer.incoming = incoming;
    peer.uncalledMs = null;
    this.#events.authenticated(hello);
    // The peer is running, so its listener is probably open: dial without waiting for the next attempt.
    peer.outgoing.dial();
    // If the earlier process has vanished with its machine, nothing else closes the connection to it.
    if (peer.outgoing.isUp && peer.outgoing.run !== hello.run) void peer.outgoing.verifyProcess();
    result.take(incoming);
  }
}

/**
 * Drops the incoming connection of the process that ran before the one that has sent this hello. Its last messages may
 * arrive late, and must not follow the event `reachable` (see the input `peerUp` of the Raft node).
 */
function dropEarlierProcess(peer: Peer, { run }: PeerHello): void {
  const { incoming, runs } = peer;
  // If the process of this hello has connected before, the incoming connection belongs to the same process or to a
  // newer one, and stays.
  if (incoming === null || run === '' || runs.includes(run)) return;
  peer.incoming = null;
  incoming.drop();
}
