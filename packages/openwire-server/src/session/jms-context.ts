import type { Clock } from '@lockstep/kernel';
import type { OwnedBranches, StompLimits } from '@lockstep/stomp-server';

import type { CommandHead, Structure } from '../codec/layouts.ts';
import type { JmsRefusal } from '../jms-refusal.ts';
import type { WireMessageIds } from '../messages/message-ids.ts';
import type { ClientCommands } from './client-commands.ts';
import type { Restoration } from './restoration.ts';
import type { StompRequests } from './stomp-requests.ts';

/** What the parts of one logged-in connection share. */
export interface JmsContext {
  readonly stomp: StompRequests;
  readonly client: ClientCommands;
  readonly restoration: Restoration;
  readonly ids: WireMessageIds;
  readonly limits: StompLimits;
  readonly clock: Pick<Clock, 'wallMs' | 'setTimer'>;
  /** The id that the client has given its connection. It is a part of the ids of its consumers and producers. */
  readonly connectionId: string;
  /** The client uses `failover:`. */
  readonly isFaultTolerant: boolean;
  /** The user is restricted (ADR 0049). */
  readonly isRestricted: boolean;
  /** The byte limit of the prefetch window that the STOMP session has given a subscription. */
  windowBytesOf(subscription: string): number;
  /** See `ServingConnection.ownChosenNameOf`. */
  ownChosenNameOf(fullName: string): string | null;
  /** The XA branches of the connection's user. */
  branches(): OwnedBranches;
  /** From now on, `isSameRM` is false for this connection and any other: see `OpenWireOptions.resourceId`. */
  useOwnResourceId(): void;
  /** Commands or frames have been written outside a call of the translator, as by a timer. */
  onWork(): void;
  /** Whether the node's budget for input has this many bytes left. */
  hasRoomFor(bytes: number): boolean;
  /** Answers and logs a refusal that does not come from the STOMP session, which logs its own. */
  refuse(command: CommandHead, refusal: JmsRefusal): void;
  /** Tells the client's ExceptionListener, and closes the connection. */
  end(refusal: JmsRefusal): void;
  /** Closes the connection at once, so that a client with `failover:` drops its deliveries and connects again. */
  interrupt(cause: JmsRefusal): void;
}

/** Identifies a consumer or a producer within its connection. */
export function keyOfId({ sessionId, value }: Structure<'ConsumerId'> | Structure<'ProducerId'>): string {
  return `${sessionId}:${value}`;
}
