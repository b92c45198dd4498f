/**
 * The ports to the outside world, branded ids, the names of destinations, and `assert`. Imports nothing and knows
 * neither messages nor terms. All other packages access time, randomness, files and sockets through these interfaces,
 * so that whole clusters can run in one process on simulated ports.
 */
export { alignedDelay } from './aligned-delay.ts';
export { assert, AssertionError } from './assert.ts';
export type { Clock, Timer } from './clock.ts';
export { DiskError, isOutOfSpace } from './disk.ts';
export type { Disk, DiskFile, DiskSpace } from './disk.ts';
export { extendFront, headroomBodyBytesMin, headroomOf, isKeepable, withHeadroom } from './headroom.ts';
export { ResumedConnection } from './resumed-connection.ts';
export type { Brand, BrokerId, LogPosition, NodeId, SessionId } from './ids.ts';
export {
  arrayOf,
  either,
  exactly,
  isCount,
  isFlag,
  isNodeId,
  isNumber,
  isObject,
  isText,
  orAbsent,
  orNull,
  withFields,
  withSomeFields,
} from './json-checks.ts';
export type { JsonCheck } from './json-checks.ts';
export { silentLogger } from './logger.ts';
export type { Logger, LogFields } from './logger.ts';
export {
  bareName,
  bareNameBytesMax,
  destinationName,
  durableQueueName,
  endsWithConsumers,
  forwardQueueName,
  hasBareName,
  hasPrefix,
  homeBrokerOf,
  isDurableQueue,
  isNamedDestination,
  isNamedQueue,
  isNamedTopic,
  isOfKind,
  isOwnTemporary,
  isForwardQueue,
  isRetainedQueue,
  isSharedSubscription,
  isTemporary,
  isTemporaryQueue,
  isTemporaryTopic,
  isTopic,
  isTopicBacklog,
  isWellFormedName,
  kindOf,
  prefixOf,
  queueNamed,
  replaceTemporaryNames,
  retainedQueueName,
  temporaryName,
  temporaryOwnerOf,
  temporarySecretDigits,
  withoutTemporarySecrets,
  topicNamed,
  topicOfRetained,
  withDefaultKind,
} from './names/destination-name.ts';
export type { DestinationKind } from './names/destination-name.ts';
export {
  activeMqDeadLetterPrefix,
  declaredQueueAddress,
  escapeSubscriptionName,
  fromActiveMqName,
  fromRabbitAddress,
  isDeclaredQueueAddress,
  isRabbitReplyTo,
  parseReplyQueueAddress,
  queueOfNamedSubscription,
  replyQueueAddress,
  resemblesDeadLetterQueue,
  routingKeyOf,
  toActiveMqName,
  toRabbitAddress,
} from './names/foreign-names.ts';
export { optionsOf, readName, splitNames, withoutOptions } from './names/written-names.ts';
export {
  addressOfTopic,
  builtInExchanges,
  coversExchange,
  escapeWildcards,
  exchangeAddress,
  ExchangeNames,
  exchangesByHost,
  exchangeTypes,
  isExchangePattern,
  mentionsExchange,
  parseExchangeAddress,
  patternOfKey,
  rootOfEntry,
  topicExchange,
  topicOfKey,
  topicWithParents,
  toPatternLevels,
} from './names/exchange-names.ts';
export type { Exchange, ExchangeEntry } from './names/exchange-names.ts';
export {
  advisoryTopicName,
  allConsumerAdvisories,
  allQueues,
  allTopics,
  allVirtualTopics,
  consumerPrefix,
  durableQueueOf,
  individualDeadLetterPrefix,
  individualDeadLetterQueue,
  isAdvisoryTopic,
  isConsumerQueue,
  isDefaultDeadLetterQueue,
  isJobCommandTopic,
  isJobQueue,
  isReadableLength,
  isVirtualTopicQueue,
  isWholeHostName,
  jobCommandTopic,
  jobQueue,
  matchesAdvisories,
  readableNameBytesMax,
  reservedTopicPrefixes,
  sharedDeadLetterQueue,
  temporaryDestinationDemand,
  topicOfConsumerAdvisory,
  virtualTopicOf,
  virtualTopicPrefix,
  virtualTopicQueueName,
  wholeHostName,
} from './names/reserved-names.ts';
export {
  appliesToHost,
  ByHost,
  defaultHost,
  everyHost,
  hasHostMark,
  hostMarkOf,
  hostOf,
  hostOption,
  inHost,
  inHostOf,
  isHostName,
  plainName,
  withPlainNames,
} from './names/virtual-hosts.ts';
export { artemisManagementQueue, parseStatisticsName, statisticsEndMarker } from './names/broker-requests.ts';
export type { StatisticsName } from './names/broker-requests.ts';
export {
  addressOf,
  aliasTargetOf,
  mayBeQualified,
  qualifiedTopicOf,
  routeHeader,
  selfQualifiedName,
  splitQualifiedName,
  unqualifiedQueueOf,
} from './names/qualified-names.ts';
export { formatAddress, isLoopback, messageFragmentsMax, NetworkError } from './network.ts';
export type {
  Address,
  Connection,
  ConnectionHandlers,
  Listener,
  ListenTls,
  MutualTls,
  Network,
  NetworkErrorCode,
} from './network.ts';
export { Quota } from './quota.ts';
export type { SharedQuota } from './quota.ts';
export type { Random } from './random.ts';
export { runInTurns, sortInSteps, stepCostPerTurn, TurnBudget, TurnQueue } from './turn-budget.ts';
export type { Steps } from './turn-budget.ts';
export { memoryShareOf, memorySteps } from './memory.ts';
export type { MemoryAmount, MemoryGauge, MemoryReading } from './memory.ts';
export { BoundedCache, limitCaches } from './bounded-cache.ts';
export { TransitMap } from './transit-map.ts';
export { TurnList } from './turn-list.ts';
export type { TurnTask } from './turn-list.ts';
export {
  escapeControls,
  escapeControlsInJson,
  escapeControlsInLines,
  quoteForShell,
  withoutCredentials,
} from './shown-text.ts';
export { compareNames, decodeText, decodeTextStrictly, encodeText } from './text.ts';
export { suggestName } from './suggest-name.ts';
export { matchVarint, readVarint, skipVarint, varintBytesMax, writeVarint } from './varint.ts';
