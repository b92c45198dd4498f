/**
 * The feature level from which all members understand each feature (ADR 0011). A node uses a feature only while that
 * level is in use. No node serves below level 10 (ADR 0072), so what that level has needs no entry.
 */
export const featureLevels = {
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
  /** The state has the durable subscriptions that links have at other products. */
  keptSubscriptions: 11,
  /** The log tells the subscribers of topics that they may have missed messages of a linked broker. */
  linkGaps: 11,
  /** The state keeps which links own message groups and exclusive queues. */
  keptLinkOwners: 11,
  /** JMS clients can name a temporary destination as an ordinary queue or topic. */
  plainReplyAddresses: 11,
  /** The state has the prepared branches of two-phase commit. */
  preparedBranches: 11,
  /** The master's refusals have the codes `forbidden`, `in-use`, `not-found` and `unsupported`. */
  refusalCauses: 11,
  /** The master can remove the schedules that are due in a period. */
  removalPeriods: 11,
  /** One command for the master can name many schedules to remove. */
  removalLists: 11,
  /** The log can move the expiry of stored messages to an earlier time. */
  shortenedExpiries: 11,
  /** The log has the ids of the messages that links fetch from an ActiveMQ. */
  fetchedIds: 11,
  /** The claims to a durable subscription have their users' groups, and the owner's successors add claims. */
  durableClaims: 11,
} as const;

export type Feature = keyof typeof featureLevels;

/** Returns true if the feature level in use includes the feature. */
export function hasFeature(options: { readonly featureLevel: () => number }, feature: Feature): boolean {
  return options.featureLevel() >= featureLevels[feature];
}
