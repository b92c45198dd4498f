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

/** Half of all scenarios have `plain subscribers`, half have `streams` and a quarter have `pulls`, besides the others. `virtual hosts` must be asked for. */
export type FeatureName = (typeof featureNames)[number] | 'plain subscribers' | 'streams' | 'pulls' | 'virtual hosts';
