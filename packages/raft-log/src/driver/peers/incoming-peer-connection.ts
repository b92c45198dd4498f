import type { Connection, ConnectionHandlers, NodeId } from '@lockstep/kernel';
import type { Whereabouts } from './detour-file.ts';
import { FrameReader } from './frames.ts';
import type { PeerHello, MemberState } from './peer-hello.ts';
import { decodeMessage, isRecordsMessage } from './message-codec.ts';
import { isFromLeader, isMemberMessage } from './messages.ts';
import type { PeerMessage } from './messages.ts';
import type { PeerPorts } from './handshake-run.ts';
import { UnknownFormatError } from '../storage/newer-format-error.ts';

/** Size of a read that fills Node.js's buffer, so that more may follow in the same turn. */
const fullReadBytes = 64 * 1024;
/** After this many full reads in a row, the rest waits for the next turn: records take long to check. */
const fullReadsMax = 8;
/** A shorter read that completes no message may be a fragment of a heartbeat. */
const partBytesMin = 256;

export interface IncomingPeerEvents {
  message(message: PeerMessage): void;
  /** The peer has violated the protocol; the connection is closed. */
  violated(text: string): void;
  /** A part of a long message has arrived. */
  partArrived?(): void;
  closed(): void;
}

/** A connection on which this node receives messages from an authenticated peer. */
export class IncomingPeerConnection implements ConnectionHandlers {
  /** The process that has called, and from where. */
  readonly caller: Whereabouts;
  readonly #peer: NodeId;
  readonly #node: NodeId;
  readonly #connection: Connection;
  readonly #ports: PeerPorts;
  readonly #events: IncomingPeerEvents;
  readonly #reader: FrameReader;
  /** The peer's state according to its last announcement on this connection. */
  #state: MemberState;
  #clusterId: string | null;
  /** Both nodes are members of one cluster. Only an announcement can end this, since a member stays in its cluster. */
  #isSameCluster = false;
  #isOver = false;
  #fullReads = 0;
  /** Time since the last received byte, counted by ticks, milliseconds. */
  silentMs = 0;

  constructor(connection: Connection, hello: PeerHello, ports: PeerPorts, events: IncomingPeerEvents) {
    this.#connection = connection;
    this.caller = { host: connection.remote.host, run: hello.run };
    this.#peer = hello.node;
    this.#node = ports.local().node;
    this.#ports = ports;
    this.#events = events;
    this.#reader = new FrameReader(ports.frameBytesMax, isRecordsMessage);
    this.#state = hello.state;
    this.#clusterId = hello.clusterId;
  }

  data(chunk: Uint8Array): void {
    if (this.#isOver) return;
    this.silentMs = 0;
    this.#fullReads = chunk.length < fullReadBytes ? 0 : this.#fullReads + 1;
    if (this.#fullReads === fullReadsMax) this.#pauseForTurn();
    this.#reader.push(chunk);
    let frame = this.#reader.next();
    if (frame === null && chunk.length >= partBytesMin) this.#events.partArrived?.();
    for (; frame !== null; frame = this.#reader.next()) {
      if (frame === 'too-large') {
        this.#reportViolation('it announced a message above the size limit');
        return;
      }
      const message = this.#decode(frame);
      if (typeof message === 'string') {
        this.#reportViolation(message);
        return;
      }
      this.#handle(message);
      if (this.#isOver) return;
    }
  }

  #pauseForTurn(): void {
    this.#connection.pause();
    this.#ports.clock.atNextTurn(() => {
      this.#fullReads = 0;
      if (!this.#isOver) this.#connection.resume();
    });
  }

  /** Returns the message, or the reason why the frame is invalid. */
  #decode(frame: Uint8Array): PeerMessage | string {
    try {
      return decodeMessage(frame, this.#peer, this.#node, this.#ports.parseRecords) ?? 'it sent an invalid message';
    } catch (error) {
      if (!(error instanceof UnknownFormatError)) throw error;
      return `it sent ${error.found}: this node needs a newer program, and has stored nothing`;
    }
  }

  drain(): void {}

  end(): void {
    this.#connection.destroy();
  }

  close(): void {
    this.#isOver = true;
    this.#events.closed();
  }

  drop(): void {
    this.#isOver = true;
    this.#connection.destroy();
  }

  #handle(message: PeerMessage): void {
    if (message.type === 'announce') {
      this.#state = message.state;
      this.#clusterId = message.clusterId;
      this.#isSameCluster = false;
    }
    if (!this.#isSameCluster) {
      const local = this.#ports.local();
      // An empty node is in no cluster yet. A leader's append or heartbeat is passed on all the same, because that
      // message makes the node join (`ClusterBootstrap.followLeader`).
      if (local.state !== 'founded' && isFromLeader(message)) return this.#events.message(message);
      const areMembers = local.state === 'founded' && this.#state === 'founded';
      this.#isSameCluster = areMembers && local.clusterId === this.#clusterId;
      if (message.type === 'announce' && areMembers && !this.#isSameCluster) {
        this.#reportViolation('it belongs to another cluster');
        return;
      }
    }
    // Raft messages are valid only between members of one cluster, and are ignored until both nodes are members.
    if (this.#isSameCluster || message.type === 'alive' || isMemberMessage(message)) this.#events.message(message);
  }

  #reportViolation(text: string): void {
    this.drop();
    this.#events.violated(text);
  }
}
