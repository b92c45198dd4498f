import type { ForwardedMessage } from '@lockstep/core';
import { LinkConnection } from '@lockstep/federation';
import type { LinkMessage } from '@lockstep/federation';
import type { Clock, Connection } from '@lockstep/kernel';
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

export interface LinkWirePorts {
  readonly clock: Clock;
  /** See `MasterLinksOptions.demandBytesMax`. Absent: no limit. */
  readonly demandBytesMax?: number;
}

/** Opens a link on a connection that has completed its handshake. `connects`: this side has connected. */
export function openLinkConnection(
  connection: Connection,
  connects: boolean,
  { clock, demandBytesMax }: LinkWirePorts,
  events: LinkTransportEvents,
  relayed?: (host: string) => void,
): LinkConnection {
  const wire: LinkConnection = new LinkConnection(
    connection,
    connects ? 'SEND' : 'MESSAGE',
    {
      message: (message) => events.message(wire, message),
      relayed,
      more: () => clock.atTurnEnd(() => wire.pull()),
      lost: (reason, refused) => events.lost(wire, reason, refused),
    },
    demandBytesMax,
  );
  wire.heartBeats = new HeartBeats({ sendMs: heartBeatMs, receiveMs: heartBeatMs }, clock, {
    sendHeartBeat: () => wire.sendHeartBeat(),
    onSilent: (silentMs) => wire.abort(`the remote broker has sent nothing for ${Math.round(silentMs)} ms`),
  });
  return wire;
}
