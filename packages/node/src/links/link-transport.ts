import type { ForwardedMessage } from '@lockstep/core';
import { LinkConnection } from '@lockstep/federation';
import type { LinkMessage } from '@lockstep/federation';
import type { Clock, Connection, TurnQueue } from '@lockstep/kernel';
import { HeartBeats } from '@lockstep/stomp-server';

/** The connection of a link, to another Lockstep broker or to a *bridge*, which acts as one for another product. */
export interface LinkTransport {
  /** The message goes out with the next `flush`. */
  send(message: LinkMessage<ForwardedMessage>): void;
  flush(): void;
  /** The bytes that wait for the network. Absent for a bridge, which limits its waiting messages by itself. */
  readonly unsentBytes?: number;
  /** Closes the connection and tells the remote broker why, if it can receive that. No events follow. */
  close(reason: string): void;
}

export interface LinkTransportEvents {
  message(source: LinkTransport, message: LinkMessage<ForwardedMessage>): void;
  /**
   * The last call, made once. `refused`: the number of this broker's message that the other broker could not read, and
   * that has therefore ended the connection; null: none.
   */
  lost(source: LinkTransport, reason: string, refused: number | null): void;
}

/**
 * An established connection to a remote broker. The caller must call one of the two methods in the turn in which it
 * receives the object.
 */
export interface EstablishedTransport {
  open(events: LinkTransportEvents): LinkTransport;
  /** Closes the connection without using it. */
  discard(): void;
}

/**
 * Heart-beat interval of every link, in both directions. A side that is silent for twice as long counts as lost. The
 * interval is fixed and not negotiated, since a slave may relay the connection.
 */
export const heartBeatMs = 5000;

/**
 * A *demand step* is a piece of work that can change thousands of records of which broker wants which destination.
 * There are two kinds: reading a large frame, which usually announces such records, and handling the loss of a
 * connection. This many steps run in one turn of the event loop, for all links of a node together.
 *
 * With more steps, the master would write the changes to its log faster than it applies them. The receipts of its
 * clients would wait behind those entries.
 */
export const demandStepsPerTurn = 1;

/**
 * A link reads up to this many large frames in a row, and then goes to the back of the queue of demand steps.
 *
 * When many brokers connect to a new master, the first broker is then served as soon as its own frames are read. If the
 * links alternated after each frame, no broker would be served until nearly all frames were read.
 */
const largeFramesInRow = 20;

export interface LinkWirePorts {
  readonly clock: Clock;
  /**
   * The queue of the demand steps. All links of a node share it, because the node can get such work from all its
   * neighbours at once (ADR 0063). `runLater` adds a step at the back, and `runNext` at the front. A step calls `spend`
   * when it runs, and `isSpent` is true if the present turn allows no further step.
   */
  readonly demandTurns: TurnQueue;
  /**
   * The most memory that a parsed message of the protocol may take. A larger one ends the connection. Absent: no limit.
   */
  readonly demandBytesMax?: number;
}

/**
 * Opens a link on a connection that has completed its handshake. `connects`: this side has connected.
 *
 * `LinkConnection` reads and writes the frames, and has no clock. This function gives it heart-beats, and decides when
 * it may continue to read (`pull`): at the end of the turn, or in a demand step if the next frame is large.
 *
 * Pass the callback `onRelayedHost` if another node of this broker relays the connection, and names the link's virtual
 * host in the first frame. The callback gets that name.
 */
export function openLinkConnection(
  connection: Connection,
  connects: boolean,
  { clock, demandTurns, demandBytesMax }: LinkWirePorts,
  events: LinkTransportEvents,
  onRelayedHost?: (host: string) => void,
): LinkConnection {
  // Counts the large frames of this connection, for `largeFramesInRow`.
  let largeFrames = 0;
  // `spend` uses up the step of this turn, so that the large frames of other links wait for a later turn.
  const pullLarge = (): void => {
    demandTurns.spend();
    wire.pull();
  };
  // The connection has stopped reading with frames left, and waits for `pull`.
  const more = (isLarge: boolean): void => {
    if (!isLarge) clock.atTurnEnd(() => wire.pull());
    else if (largeFrames++ % largeFramesInRow === 0) demandTurns.runLater(pullLarge);
    else demandTurns.runNext(pullLarge);
  };
  // A loss goes to the front of the queue, because the link keeps taking messages from their queues for this connection
  // until it learns of the loss.
  const lost = (reason: string, refused: number | null): void => {
    const report = (): void => {
      demandTurns.spend();
      events.lost(wire, reason, refused);
    };
    if (demandTurns.isSpent) demandTurns.runNext(report);
    else report();
  };
  const wire: LinkConnection = new LinkConnection(
    connection,
    connects ? 'SEND' : 'MESSAGE',
    {
      message: (message) => events.message(wire, message),
      onRelayedHost,
      more,
      lost,
    },
    demandBytesMax,
  );
  wire.heartBeats = new HeartBeats({ sendMs: heartBeatMs, receiveMs: heartBeatMs }, clock, {
    sendHeartBeat: () => wire.sendHeartBeat(),
    onSilent: (silentMs) => wire.abort(`the remote broker has sent nothing for ${Math.round(silentMs)} ms`),
  });
  return wire;
}
