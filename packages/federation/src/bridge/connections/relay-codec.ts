import type { ForwardedMessage } from '@lockstep/core';
import type { ClientConnection, HeaderList } from '@lockstep/client/connection';
import type { Frame } from '@lockstep/stomp-server/codec';

/** A message in the form in which the log stores it, without its destination and its way through the network. */
export type RelayedContent = Omit<ForwardedMessage, 'destination' | 'path' | 'origin' | 'to'>;

/** The headers of a SEND that the bridge chooses. The others come from the message. */
export interface SendHead {
  /** The address at the remote broker. */
  readonly destination: string;
  /** The receipt id to request; null: none. */
  readonly receipt: string | null;
  readonly persistent: boolean;
  /** Further headers. */
  readonly headers: HeaderList;
  /** The wall clock, from which the remaining lifetime follows. */
  readonly nowMs: number;
}

interface ReplyToOptions {
  /** Makes the headers those for RabbitMQ, and translates `reply-to`: to null if RabbitMQ accepts no such value. */
  readonly rabbitReplyTo: ((replyTo: string) => string | null) | null;
  /** The remote destination that stands for the message's temporary `reply-to`; null: there is none. */
  readonly replyAddress: string | null;
}

/**
 * Converts between the frames of another product and stored messages. These functions need the header rules of the
 * STOMP session, or modules of Node.js. This package can import neither, so the node passes them in. `stomp-server`
 * defines all but `crc32` under the same names, and has their full contracts.
 */
export interface RelayCodec {
  /**
   * Reads a MESSAGE. `rabbitReplyTo` marks the headers as RabbitMQ's. Both it and `activeMqReplyTo` translate
   * `reply-to` to a destination here. `mayReach`: whether to believe a dead letter's original destination.
   */
  readonly readRelayedMessage: (
    frame: Frame,
    nowMs: number,
    rabbitReplyTo: ((replyTo: string) => string) | null,
    mayReach: (destination: string) => boolean,
    activeMqReplyTo: ((replyTo: string) => string) | null,
  ) => RelayedContent;
  /** Writes a SEND with all headers of the message's original sender. */
  readonly sendRelayedMessage: (
    client: ClientConnection,
    message: RelayedContent,
    options: SendHead & ReplyToOptions,
  ) => void;
  /** Returns null if the message has no `reply-to`. */
  readonly replyToOf: (message: RelayedContent) => string | null;
  /** Whether the name is a temporary destination of a client of this broker. */
  readonly isLockstepTemporary: (name: string) => boolean;
  /** Returns a hash of an ActiveMQ's MESSAGE that is equal for each delivery. `headerBlock`: its stored headers. */
  readonly fetchedDuplicateKey: (frame: Frame, headerBlock: Uint8Array) => string;
  readonly crc32: (bytes: Uint8Array) => number;
}
