import type { ForwardedMessage, LinkMessage } from '@lockstep/core';
import { LinkConnection } from '@lockstep/federation';
import type { Clock, Connection, TurnQueue } from '@lockstep/kernel';
import { HeartBeats } from '@lockstep/stomp-server';

/** The connection of a link, to another Lockstep broker or to a bridge that acts as one. */
export interface LinkTransport {
  /** The message goes out with the next `flush`. */
  send(message: LinkMessage<ForwardedMessage>): void;
  flush(): void;
  /** The bytes that wait for the network. Absent: the transport refuses messages by itself when too many wait. */
  readonly unsentBytes?: number;
  /** Closes the connection and tells the remote broker why, if it can receive that. No events follow. */
  close(reason: string): void;
}

export interface LinkTransportEvents {
  message(end: LinkTransport, message: LinkMessage<ForwardedMessage>): void;
  /** The last call, made once. `refused`: the number of the transfer that has ended the connection; null: none. */
  lost(end: LinkTransport, reason: string, refused: number | null): void;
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
 * The steps of `LinkWirePorts.demandTurns` in one turn of the event loop. With more, the master would write interests
 * to its log faster than it applies them, and the receipts of its clients would wait behind them.
 */
export const demandStepsPerTurn = 1;

/**
 * A link waits behind the other links for its first large frame, and then goes first until it has had this many. When
 * all branches connect to a new master, each is therefore served as soon as its own subscriptions are known. If the
 * links took turns, all of them would be served only at the end.
 */
const largeFramesInRow = 20;

export interface LinkWirePorts {
  readonly clock: Clock;
  /**
   * The work that can change thousands of routes: a large announcement, or the loss of a connection. All links of a
   * node share this queue, because a hub can get such work from all its branches at once (ADR 0063).
   */
  readonly demandTurns: TurnQueue;
  /** See `MasterLinksOptions.demandBytesMax`. Absent: no limit. */
  readonly demandBytesMax?: number;
}

/**
 * Opens a link on a connection that has completed its handshake. `connects`: this side has connected.
 *
 * `LinkConnection` reads and writes the frames, and has no clock. This function gives it heart-beats, and decides when
 * it may continue to read (`pull`): at the end of the turn, or in a step of `demandTurns` if the next frame is large.
 */
export function openLinkConnection(
  connection: Connection,
  connects: boolean,
  { clock, demandTurns, demandBytesMax }: LinkWirePorts,
  events: LinkTransportEvents,
  relayed?: (host: string) => void,
): LinkConnection {
  let largeFrames = 0;
  // `spend` uses up the step of this turn, so that the large frames of other links wait for a later turn.
  const pullLarge = (): void => {
    demandTurns.spend();
    wire.pull();
  };
  const more = (isLarge: boolean): void => {
    if (!isLarge) clock.atTurnEnd(() => wire.pull());
    else if (largeFrames++ % largeFramesInRow === 0) demandTurns.runLater(pullLarge);
    else demandTurns.runNext(pullLarge);
  };
  // A loss goes before all announcements, because the link binds messages to its connection until it learns of the
  // loss.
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
      relayed,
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
