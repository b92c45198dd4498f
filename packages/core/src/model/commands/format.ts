/**
 * The first byte of every command. A replica stops at any other version, because it can't know the command's effect.
 */
export const commandVersion = 2;

/** The second byte. These numbers are stored in logs: never reuse one. */
export const commandType = {
  startMastership: 1,
  enqueue: 2,
  settle: 3,
  transactionPart: 4,
  transactionEnd: 5,
  importEnd: 6,
  openSequence: 7,
  sequenced: 8,
  refuse: 9,
  register: 10,
  expireLease: 11,
  lost: 12,
  move: 13,
  pause: 14,
  forget: 15,
  temporary: 16,
  bind: 20,
  unbind: 21,
  published: 22,
  fire: 25,
  postpone: 26,
  /** Entries about links to other brokers. */
  link: 30,
  /** A message received from another broker. */
  takeOver: 31,
  /** Like `published`, and each node delivers the message to its subscribers. */
  publishedToAll: 40,
  /** A topic message that each node delivers to its subscribers. It changes no state. */
  relayed: 41,
  /** See `PendingCopies`. */
  enableCopies: 45,
  copy: 46,
  /** Like `takeOver`, with the message's delivery history at the end of the head. */
  takeOverWithHistory: 50,
  /** A revision of the broker's settings. */
  settings: 70,
  /** From this entry on, replicas count messages: see `QueueAccounts`. */
  beginAccounts: 80,
  /** A message whose entry a repair has replaced counts as entered and lost. */
  countLost: 81,
  /** A change of a stream: see `streamChange`. */
  streams: 85,
  /** A change of the records of streams: see `recordChange`. */
  streamRecords: 86,
  /** A revision of the settings, and the virtual hosts that it removes. */
  settingsRemovingHosts: 95,
  /** Nothing is left of a removed virtual host. */
  hostRemoved: 96,
  /** Like `importEnd`, but the messages stay at this broker. It can end a reconciliation. */
  localImportEnd: 100,
  /** Moves the dispatch ranges of queues. The first such entry enables the ranges. */
  rangeStarts: 140,
  /** A time, and for each virtual host a number of its ids: see `DuplicateIds.forgetAged`. */
  forgetIds: 160,
  /** An operator pauses or resumes a link. */
  pauseLink: 170,
  /** The `IdHashing`; without fields, displaced duplicate ids are not kept. */
  idHashing: 190,
  /** A time and an age: see `HashedIds.forgetOld`. */
  forgetHashedIds: 191,
  /** A virtual host and a time: see `TransferWriter.reportGap`. It changes no state. */
  linkGap: 192,
  /** Like `transactionEnd`, after a manager's order for a branch. Only in a sequence. */
  branchEnd: 200,
  /** An operator's decision about a branch. */
  decideBranch: 201,
  /** A message of a committed branch: its position, that of the message's record, and an `enqueue`. */
  branchSend: 202,
  /** A `KeptSubscription`. */
  keepSubscription: 210,
  /** A queue, and for some of its messages the position and an earlier expiry time. */
  shortenExpiries: 230,
} as const;

/** True for the types that store or refuse a message from another broker. */
export function isTakeOver(type: number | undefined): boolean {
  return type === commandType.takeOver || type === commandType.takeOverWithHistory;
}

/** Types that a `sequenced` command may contain. */
export type SequencedType = (typeof commandType)[
  | 'enqueue'
  | 'settle'
  | 'transactionPart'
  | 'transactionEnd'
  | 'branchEnd'
  | 'temporary'];

/**
 * Outcomes of a settlement. These numbers are stored in logs. `requeue`: the message stays, and a delivery is counted.
 * `delay`: the same, and the next delivery waits for the time in the command. `dead-letter`: a delivery is counted, and
 * the message moves to the queue in the command, with the reason given there. `expire`: like `dead-letter`, without
 * counting a delivery. `return`: the client is gone or has unsubscribed; no delivery is counted, but the next one is
 * marked as a redelivery.
 *
 * `remove`: like `discard`, with the index of a `LeaveReason`. `lose`: the delivery that the
 * next group counts has ended with a lost connection.
 *
 * `postpone`: like `return`, and the next delivery waits for the time in the command.
 */
export const outcomeCode = {
  ack: 0,
  requeue: 1,
  'dead-letter': 2,
  discard: 3,
  return: 4,
  delay: 5,
  expire: 6,
  remove: 7,
  lose: 8,
  postpone: 9,
} as const;
export type SettlementOutcome = keyof typeof outcomeCode;
export type OutcomeCode = (typeof outcomeCode)[SettlementOutcome];

/** Number of outcomes. Their codes are 0 to `outcomeCount` − 1. */
export const outcomeCount = 10;

/** The bits of the byte that follows the count of an `ImportedHistory`. */
export const importedFlag = { deadLetter: 1, redelivered: 2 } as const;
