/** The first number in a snapshot. Snapshots with another version are not read. */
export const stateSnapshotVersion = 7;

/**
 * A snapshot is a series of length-prefixed sections; a chunk may end anywhere in them. The first byte of a section is
 * its type. The order is: head, parts of the open transaction, each sequence with its parts, registrations, refused
 * sessions and owners of temporary queues, each queue with its name and messages, end. Numbers are encoded by
 * `ByteWriter`.
 */
export const sectionType = {
  head: 1,
  part: 2,
  queue: 3,
  messages: 4,
  end: 5,
  sequence: 6,
  sequencePart: 7,
  registrations: 8,
  refused: 9,
  /** The priority of the messages that follow; each queue starts with the default one. */
  priority: 10,
  duplicateIds: 11,
  /** Owners of temporary queues among the clients of the sequence's node. */
  owners: 12,
  /** Declarations of queues, ordered by position. */
  declarations: 20,
  /** The agreed state with other brokers: see `captureLinkState`. Absent for a broker without links. */
  links: 30,
  /** The `PendingCopies`. The section is present once they are enabled, even if it has no messages. */
  copies: 45,
  /** A piece of a revision of the broker's settings, and then the last piece of that revision. */
  settingsPiece: 70,
  settingsEnd: 71,
  /** Present once messages are counted, after the sequences: see `QueueAccounts`. */
  accounts: 80,
  /** Present once streams are enabled: see `StreamStore`. */
  streams: 85,
  /** See `ReplicatedState.hostRemovals`. */
  hostRemovals: 90,
  /** See `SettingsHistory.removingHosts`. */
  removingHosts: 95,
  /** A piece of the `RecoveryHistory` as JSON, and its last piece. */
  recoveriesPiece: 100,
  recoveriesEnd: 101,
  /** See `ScheduleNames`. */
  scheduleNames: 110,
  /** The keys of the messages before it. */
  keys: 120,
  /** See `MessageKeys.doubtfulBelow`; absent if it is 0. */
  doubtfulKeys: 121,
  /** See `DispatchRange.messages`; after the queues, and absent if it is 0. */
  dispatchRange: 140,
  /** The `IdHashing`; absent if there is none. */
  idHashing: 190,
  /** A virtual host, and some of its `HashedIds`, oldest first. */
  hashedIds: 191,
  /** See `captureBranches`; absent if no branch was ever prepared. */
  branches: 200,
} as const;

/**
 * Each message has one number with these flags in its lowest bits. The higher bits hold the rest of
 * `MessageChunk.counts`, multiplied by `countScale`: the counted deliveries, `nonPersistentFlag` and the lost
 * connections.
 */
export const messageFlag = {
  dead: 1,
  /**
   * Reason and original destination follow. Otherwise a dead letter has those of the previous one in the same section.
   */
  deadLetterFollows: 2,
  /** The message was delivered to a client that returned it. */
  returned: 4,
  /** The record is, or was, in other queues as well. */
  shared: 8,
  /** The sender has explicitly asked for persistence. */
  persistent: 16,
  /** Expiry time, earliest delivery time and group follow; 0: none. */
  traits: 32,
} as const;

export const countScale = 64;
