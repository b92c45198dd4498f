/**
 * The far side of a link. `LinkConnection` reads and writes the frames that two Lockstep brokers exchange, and `Bridge`
 * plays such a broker in front of another product. Both take and return the `LinkMessage`s of `core`, which decides
 * what a link sends. docs/internals/federation.md follows a message through both packages.
 */
export { Bridge } from './bridge/bridge.ts';
export type {
  BridgeAction,
  BridgeObstacle,
  BridgeOptions,
  ConnectionAction,
  ConnectionFault,
  DurableSubscription,
  LocalStore,
  RemoteDelivery,
  RemoteEvent,
  RemoteSubscription,
} from './bridge/bridge-types.ts';
export { BridgeMemory } from './bridge/bridge-memory.ts';
export { durableNamePrefix } from './bridge/durable-topics.ts';
export { bridgeWindowBytes } from './bridge/sent-messages.ts';
export type { DrainedQueue } from './bridge/bridge-memory.ts';
export { linkFrameLimits, LinkConnection } from './connection/link-connection.ts';
