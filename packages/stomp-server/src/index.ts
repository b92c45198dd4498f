/**
 * The STOMP wire protocol: codec, session and connections. It does not know how queues work: a
 * session turns frames into core's requests, and core's effects into frames.
 *
 * Guarantees: whatever a client sends, the worst outcome is one ERROR frame and the close of that connection; a
 * RECEIPT is written only after the broker has confirmed the frame; and memory is bounded, both per client
 * and for the unfinished frames and transactions of all clients together.
 */
export { GroupedTimers } from './connection/grouped-timers.ts';
export { HeartBeats } from './connection/heart-beats.ts';
export { defaultFlowOptions } from './connection/stomp-connection-options.ts';
export type { FlowOptions, IncomingLink, StompConnectionOptions } from './connection/stomp-connection-options.ts';
export { SessionIds, ConnectionCount, StompListener } from './connection/stomp-listener.ts';
export { StompConnection } from './connection/stomp-connection.ts';
export type { StompListenerOptions } from './connection/stomp-listener.ts';
export type { SendKind, SubscriptionKind } from './headers/destination-kinds.ts';
export { headerMatrices } from './headers/header-matrix.ts';
export type { HeaderRow } from './headers/header-use.ts';
export { clientFrames, headerReference, protocolHeaderNames } from './headers/reference.ts';
export { FrameReservation } from './frame-reservation.ts';
export type { MasterQuestions } from './session/parked-frame.ts';
export type { BrokerIdentity } from './session/connect.ts';
export { advisoryMessage } from './session/monitoring/advisory-message.ts';
export { isSubscribableName } from './session/names/destination.ts';
export { messageHeaders } from './session/deliveries/message-frame.ts';
export { storedTimeToLiveOf } from './session/send/attributes.ts';
export { schedulesDeletedBy } from './session/schedules/schedule-command.ts';
export { isSentToDeclaredQueue } from './codec/envelope.ts';
export { messageFilter, MessageProperties } from './session/deliveries/message-properties.ts';
export { defaultStompLimits } from './session/limits.ts';
export type { StompLimits } from './session/limits.ts';
export { RestrictedUsers } from './restricted/restricted-users.ts';
export { branchHeaders, branchSubscription } from './session/transactions/branch-handler.ts';
export type { BranchParts, BranchStep, OwnedBranches } from './session/transactions/branch-handler.ts';
export type { SessionHandlers } from './connection/stomp-connection-options.ts';
