/**
 * The feature level from which all members understand each feature (ADR 0011). A node uses a feature only while that
 * level is in use.
 */
export const featureLevels = {
  /** Nodes confirm topic messages or deliver them from the log. */
  confirmedTopics: 3,
  /** A queue can hold a second message of one SEND, as a copy of its record. */
  copies: 3,
  /** Messages keep their delivery history over links. */
  linkHistory: 3,
  /** Links forward to exclusive consumers. */
  exclusiveLinks: 3,

  /** The log holds the broker's settings. */
  settings: 4,
  /** The state has declarations of collectors and of expiring queues. */
  collectorsAndExpiry: 4,
  /** A non-persistent queue message is confirmed when the master accepts it. */
  earlyReceipts: 4,
  /** An attaching node names the sessions whose requests in flight the master must refuse. */
  gapReports: 4,
  /** A node withdraws the messages that were settled while it attached. */
  withdrawals: 4,
  /** A duplicate of a topic message names its original, so that nodes deliver only one of them. */
  topicOriginals: 4,

  /** Queues count the messages that enter and leave them, and settlements name the reason. */
  accounts: 5,
  /** Queues can be streams, and the state knows the times and the removed positions of all streams. */
  streams: 5,
  /** An attaching node names the SENDs that have their RECEIPT, and the master stores them beyond its limits. */
  receiptedSends: 5,
  /** A dead letter from a link keeps the broker, the queue and the topic of its subscription. */
  deadLetterHomes: 5,
  /** `{user}` in the `match` of a permission stands for the client's name. */
  userDestinations: 5,
  /** A permission can have `watch`. */
  watchers: 5,
  /** A user's password can be a hash of Artemis. */
  artemisHashes: 5,
  /** `oidc` can have `keysFile`, and an `issuer` that is not a URL with HTTPS. */
  issuerKeys: 5,
  /** A configuration of the log can have standby members; `raft-log` knows this level as `standbyLevel`. */
  standbyMembers: 5,
  /** The settings have `exchanges`, and links can include them. */
  exchanges: 5,
  /** The settings have `virtualHosts`, and names have their host in their kind. */
  virtualHosts: 5,
  /** Policies have the keys and values that select the behaviour of other brokers. */
  foreignPolicies: 5,
  /** A collector has the time to live of its queue. */
  collectorLifetimes: 5,
  /**
   * Subscribers of Artemis' `A::Q` with `MULTICAST` consume `/queue/A::Q`, so that a SEND to that name can go there.
   */
  qualifiedNames: 5,

  /** Messages that return from a link to a repaired or restored broker are marked as redelivered. */
  doubtfulTransfers: 6,
  /** The state knows the origin of its offsets, restored backups, and which topics have lost their retention. */
  streamRecords: 6,
  /** The state has the virtual hosts whose contents are still to be deleted. */
  removingHosts: 6,
  /** The owner of temporary queues is registered with its virtual host. */
  hostedOwners: 6,
  /**
   * The state knows what it has of the logs of lost clusters, and an import can end without reaching linked brokers.
   */
  reconciliations: 6,
  /** The master checks the limits of virtual hosts for all messages, and refuses them with the code `host-full`. */
  hostAdmission: 6,
  /**
   * Policies have `ackTimeout` and `alarmAfter`, and nodes hide the queues in an alarm from users who may not see them.
   */
  stallAlarms: 6,
  /** A session can ask that its requests still take effect after an earlier one was refused. */
  independentRequests: 6,
  /** A settlement can have the consumer's error, which a dead letter keeps. */
  deadLetterErrors: 6,
  /** A node tells the master of a leaving consumer that only waits for its messages in transit. */
  drainingConsumers: 6,

  /** Every node can make a backup with the saved state. */
  savedStates: 7,
  /** The end of an import can leave out the messages that would displace newer ones. */
  importOmissions: 7,
  /** A node names the selectors of its subscribers to a pattern of queues. */
  patternSelectors: 7,
  /** A durable interest of another broker has the brokers on the way to it. */
  interestPaths: 7,
  /** Nodes and master tell each other of stalled consumers, of late acknowledgements and of draining workers. */
  workers: 7,
  /** A master that has just started gives the offsets of streams a new origin. */
  historyOrigins: 7,
  /** The queues for linked brokers have expiry, accounts and limits, and the log has the filters of the links. */
  forwardQueues: 7,
  /** A node tells the master that it is short of memory. */
  memoryPressure: 7,
  /** The settings have `restricted`. */
  restrictedUsers: 7,
  /** A schedule can have a name and a time zone. */
  namedSchedules: 7,

  /** A node tells the master which consumers share a connection, and which are those of a `lockstep-worker`. */
  consumerClients: 8,
  /** Policies have `strictGroupOrder`. */
  strictGroups: 8,
  /** Policies have `rateLimit` and `maxUnacknowledged`. */
  deliveryLimits: 8,
  /** A message of a forward queue needs no object on the heap. */
  compactForwards: 8,
  /** The state knows when this broker and others were set up with empty data. */
  foundings: 8,
  /** The preview of a change warns of the losses that a link's filter causes at other brokers. */
  filterPreviews: 8,
  /** A message of a queue can have a key. */
  keys: 8,
  /** A message can return with a delay, and without a counted delivery. */
  postponements: 8,

  /**
   * Masters deliver only within the dispatch ranges of the queues, and the end of a lease marks only what a node may
   * hold.
   */
  dispatchRanges: 9,
  /** The master has the replicas forget aged duplicate ids. */
  agedIds: 9,
  /** The duplicate id of a SEND that removes a key is remembered even if no message has the key. */
  removalIds: 9,

  /** A consumer can pull single messages, keep messages outside its window, and return those that it has not seen. */
  pulls: 10,
  /** The state has declarations of named temporary destinations. */
  namedTemporaries: 10,
  /** A selector can compare with the types of JMS. */
  typedSelectors: 10,
  /** A settlement can have the outcome `rollback`. */
  rollbacks: 10,

  /** The settings have `populateJMSXUserID`. */
  populatedUserIds: 11,
  /** Policies have `deadLetterNonPersistent` and `deadLetterOnLoss`. */
  deadLetterConditions: 11,
  /** The state has the links that operators have paused. */
  pausedLinks: 11,
  /** An import can mark a message as redelivered without a counted delivery. */
  importedMarks: 11,
  /** The state keeps the hashes of duplicate ids that newer ones have displaced. */
  hashedIds: 11,
  /** The log tells the subscribers of topics that they may have missed messages of a linked broker. */
  linkGaps: 11,
  /** JMS clients can name a temporary destination as an ordinary queue or topic. */
  plainReplyAddresses: 11,
  /** The master can remove the schedules that are due in a period. */
  removalPeriods: 11,
} as const;

export type Feature = keyof typeof featureLevels;

/** Returns true if the feature level in use includes the feature. */
export function hasFeature(options: { readonly featureLevel: () => number }, feature: Feature): boolean {
  return options.featureLevel() >= featureLevels[feature];
}
