import type { Clock, Connection, Logger, LogFields } from '@lockstep/kernel';
import type { Access, AccessControl } from '../access.ts';
import type { BlockedProducers } from '../blocked-producers.ts';
import type { SessionOptions } from '../session/session-context.ts';
import type { FlowOptions } from './flow-options.ts';
import type { InputScheduler } from './input-scheduler.ts';

/**
 * Another logical broker that has been accepted as a link. CONNECTED has been sent; the connection delivers what
 * follows.
 */
export interface IncomingLink {
  /** The name that the connecting broker gives the link. */
  readonly link: string;
  /** The peer's permissions for the lifetime of the connection. */
  readonly access: Access;
  /** Owned by the receiver of the link, which starts it. */
  readonly connection: Connection;
  /** Set by the receiver of the link. Called once, when the connection has closed. */
  onClosed: () => void;
}

export interface StompConnectionOptions extends SessionOptions {
  readonly flow: FlowOptions;
  /** Shared by all connections of the node. */
  readonly producers: BlockedProducers;
  /** Shared by all connections of the node. Absent: this connection has its own. */
  readonly turns?: InputScheduler;
  readonly clock: Clock;
  /** For heart-beats, shared by all connections of the node (`GroupedTimers`). Absent: `clock`. */
  readonly heartBeatTimers?: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly log: Logger;
  /** Absent: all clients are accepted, with all permissions. */
  readonly access?: AccessControl;
  /** Absent: links are refused. */
  readonly onLink?: (guest: IncomingLink) => void;
  /** Called once, when the connection has closed. */
  readonly onClosed: () => void;
}

/** Writes a log entry with the identity of the client. */
export type ClientLog = (level: 'debug' | 'info' | 'warn', message: string, fields: LogFields) => void;
