/** The features that a scenario can select (`features`). */
export const featureNames = [
  'durable subscriptions',
  'virtual topics',
  'composite SENDs',
  'groups',
  'selectors',
  'expiry',
  'schedules',
  'ack-timeout',
  'request and reply',
  'non-persistent messages',
  'retroactive subscribers',
  'full queues',
] as const;

/** A scenario that selects one of these features also has its counterpart for JMS. */
export const jmsCounterparts = { selectors: 'typed selectors', 'request and reply': 'named replies' } as const;

/**
 * Besides the others, half of all scenarios have `plain subscribers`, half have `streams`, a quarter have `pulls`, and
 * a fifth have `branches`. `virtual hosts` must be asked for.
 */
export type FeatureName =
  | (typeof featureNames)[number]
  | (typeof jmsCounterparts)[keyof typeof jmsCounterparts]
  | 'plain subscribers'
  | 'streams'
  | 'pulls'
  | 'branches'
  | 'virtual hosts';
