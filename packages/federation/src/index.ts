/**
 * Pure logic of the store-and-forward links between logical brokers: `NetworkDemand` knows which broker wants which
 * destination, `MessageRouter` chooses the link for a message, and `Link` transfers each message so that it is stored
 * exactly once. These classes take events and return plain data; their caller has the connections, the clock and the log.
 * `LinkConnection` implements the protocol between two links. docs/internals/federation.md describes what they need
 * from the log.
 */
export { Bridge } from './bridge/bridge.ts';
export type { BridgeOptions } from './bridge/bridge.ts';
export type {
  BridgeAction,
  BridgeObstacle,
  ConnectionAction,
  ConnectionFault,
  LocalStore,
  RemoteEvent,
  RemoteSubscription,
} from './bridge/bridge-types.ts';
export { BridgeMemory } from './bridge/bridge-memory.ts';
export { bridgeWindowBytes } from './bridge/sent-messages.ts';
export type { DrainedQueue } from './bridge/bridge-memory.ts';
export { linkFrameLimits, LinkConnection } from './connection/link-connection.ts';
export { NetworkDemand, isTopicDemand } from './demand/network-demand.ts';
export { LinkFilter, passAll } from '@lockstep/core';
export type { LinkFilterOptions } from '@lockstep/core';
export { isPresence, presenceDestination, presenceIn } from './demand/demand-route.ts';
export type { BrokerDemand, DemandRoute } from './demand/demand-route.ts';
export type { LinkAction, LinkHello, LinkMessage } from './link/messages.ts';
export { Link } from './link/link.ts';
export type { LinkDetails, LinkInput, LinkOptions, LinkPhase, LinkStore } from './link/link-types.ts';
export { faultTexts } from './link/link-fault.ts';
export type {
  BrokerLink,
  BrokerLinksOptions,
  FurtherLink,
  LinkRefusal,
  OversizedMessages,
  ConnectionPort,
  RemoteCapacity,
  LostDemand,
} from './master/broker-links.ts';
export { absentLinks, incomingLinkName, isIncomingLink } from './master/link-status.ts';
export { MasterLinks } from './master/master-links.ts';
export { InterestSynchronizer } from './routing/interest-synchronizer.ts';
export { MessageRouter } from './routing/message-router.ts';
export type { LinkCapacity } from './routing/message-router.ts';
export type { EndedSubscriptions } from './routing/replaced-brokers.ts';
