/**
 * Store-and-forward between logical brokers. `MasterLinks` runs all links of a broker on the `LocalBroker` of `core`,
 * and decides which `LinkMessage`s they send. `LinkConnection` reads and writes these as frames for another Lockstep
 * broker, and `Bridge` makes another product look like such a broker. docs/internals/federation.md follows a message.
 */
export { emptyBacklog } from './backlogs.ts';
export type { RemoteBacklog } from './backlogs.ts';
export type {
  BrokerLink,
  BrokerLinksOptions,
  ConnectionPort,
  FurtherLink,
  LinkRefusal,
  LostDemand,
  RemoteCapacity,
} from './broker-links.ts';
export { LinkConnection, linkFrameLimits } from './connection/link-connection.ts';
export { isPresence, presenceDestination, presenceIn } from './demand/demand-route.ts';
export type { DemandRoute } from './demand/demand-route.ts';
export { absentLinks, incomingLinkName, isIncomingLink } from './link-status.ts';
export { MasterLinks } from './master-links.ts';
export { faultTexts } from './protocol/link-fault.ts';
export type { LinkDetails, LinkInput, LinkPhase } from './protocol/link-types.ts';
export type { LinkHello, LinkMessage } from './protocol/messages.ts';
export { forwardQueueIn } from './routing/replaced-brokers.ts';
export type { EndedSubscriptions } from './routing/replaced-brokers.ts';

export { bridgeFilterOf } from './bridge/bridge-settings.ts';
export type { LocalStore } from './bridge/bridge-types.ts';
export { Bridges } from './bridge/bridges.ts';
export { deleteSubscription } from './bridge/fetch/delete-subscription.ts';
export { SubscriptionKeeper } from './bridge/fetch/subscription-keeper.ts';
export { describeObstacle } from './bridge/link-obstacle.ts';
export type { LinkObstacle } from './bridge/link-obstacle.ts';
export { bridgeWindowBytes } from './bridge/send/sent-messages.ts';
