/**
 * The ports to the outside world, branded ids, the names of destinations, and `assert`. Imports nothing and knows
 * neither messages nor terms. All other packages access time, randomness, files and sockets through these interfaces,
 * so that whole clusters can run in one process on simulated ports.
 */
export * from './aligned-delay.ts';
export * from './assert.ts';
export * from './bounded-cache.ts';
export * from './byte-reader.ts';
export * from './recent-map.ts';
export * from './transit-map.ts';
export * from './clock.ts';
export * from './disk.ts';
export * from './headroom.ts';
export * from './ids.ts';
export * from './input-budget.ts';
export * from './input-scheduler.ts';
export * from './json-checks.ts';
export * from './logger.ts';
export * from './memory.ts';
export * from './names/broker-requests.ts';
export * from './names/destination-name.ts';
export * from './names/exchange-names.ts';
// Without `resolveAlias`: other packages read names with `readName`.
export {
  activeMqDeadLetterPrefix,
  declaredQueueAddress,
  decodeEscapes,
  escapeSubscriptionName,
  splitDurableName,
  fromActiveMqName,
  fromRabbitAddress,
  isDeclaredQueueAddress,
  isDeletedTemporaryError,
  isRabbitReplyTo,
  parseReplyQueueAddress,
  queueOfNamedSubscription,
  replyQueueAddress,
  resemblesDeadLetterQueue,
  routingKeyOf,
  toActiveMqName,
  toRabbitAddress,
} from './names/foreign-names.ts';
export * from './names/named-temporaries.ts';
export * from './names/qualified-names.ts';
export * from './names/reserved-names.ts';
export * from './names/user-level.ts';
export * from './names/virtual-hosts.ts';
export * from './names/written-names.ts';
export * from './network.ts';
export * from './network-reader.ts';
export * from './partition-point.ts';
export * from './quota.ts';
export * from './random.ts';
export * from './resumed-connection.ts';
export * from './shown-text.ts';
export * from './suggest-name.ts';
export * from './text.ts';
export * from './turn-budget.ts';
export * from './turn-list.ts';
export * from './varint.ts';
export * from './wake-timer.ts';
