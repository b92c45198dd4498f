// What each header of ACK, NACK and UNSUBSCRIBE does in each kind of subscription. No kind refuses any of these
// headers, because an ERROR would close the connection, and return all of the client's unacknowledged messages.
import type { SubscriptionKind } from './destination-kinds.ts';
import { transactionHeaders } from './frame-headers.ts';
import { forConsumers, forSubscribers, forSubscriptions, noEffect, obeyed, rowsOf } from './header-use.ts';
import type { Acceptance, HeaderRow, HeaderUses } from './header-use.ts';
import { drainHeaders, nackHeaders } from './settle-headers.ts';
import { durableHeaders } from './subscribe-headers.ts';

type Uses<Table> = HeaderUses<Table, SubscriptionKind, Acceptance>;

const inQueues = {
  ...forSubscriptions(noEffect('A NACK only makes room in the prefetch window.')),
  ...forConsumers(obeyed),
};
const removal = { ...inQueues, ...forSubscribers(obeyed) };
const delay = { ...inQueues, ...forSubscribers(noEffect('A returned message comes again at once.')) };

const transactionUses: Uses<typeof transactionHeaders> = {
  transaction: { example: 't', treatments: forSubscriptions(obeyed) },
};

const nackUses: Uses<typeof nackHeaders> = {
  action: [
    { example: 'discard', treatments: removal },
    { example: 'dead-letter', treatments: removal },
    { example: 'release', treatments: removal },
    { example: 'keep', treatments: forSubscriptions(obeyed) },
    { example: 'postpone', others: { delay: '100' }, treatments: removal },
  ],
  delayMs: { example: '1000', treatments: delay },
  isRequeued: { example: 'false', treatments: removal },
  error: {
    example: 'failed',
    others: { action: 'dead-letter' },
    treatments: { ...inQueues, ...forSubscribers(noEffect('A subscriber of a topic has no dead letters.')) },
  },
};

const notDurable = forSubscriptions(noEffect('The subscription is not durable.'));
const deletion = { ...notDurable, durableSubscription: obeyed, namedSubscription: obeyed, namedStream: obeyed };

const unsubscribeUses: Uses<typeof durableHeaders> = {
  subscriptionName: { example: 'kept', treatments: { ...notDurable, durableSubscription: obeyed } },
  queueName: {
    example: 'shared',
    others: { durable: 'true' },
    treatments: { ...notDurable, namedSubscription: obeyed, namedStream: obeyed },
  },
  isDurable: { example: 'true', treatments: deletion },
  isPersistent: { example: 'true', treatments: deletion },
  isDeletedWhenUnused: { example: 'false', treatments: forSubscriptions(noEffect('`durable` decides alone.')) },
};

const drainUses: Uses<typeof drainHeaders> = {
  drains: { example: 'true', treatments: forSubscriptions(obeyed) },
  lastSeen: {
    example: 'none',
    treatments: { ...forSubscriptions(noEffect('Its messages do not return to a queue.')), ...forConsumers(obeyed) },
  },
};

export const ackRows: readonly HeaderRow<SubscriptionKind>[] = rowsOf(transactionHeaders, transactionUses);
export const nackRows: readonly HeaderRow<SubscriptionKind>[] = [...ackRows, ...rowsOf(nackHeaders, nackUses)];
export const unsubscribeRows: readonly HeaderRow<SubscriptionKind>[] = [
  ...rowsOf(durableHeaders, unsubscribeUses),
  ...rowsOf(drainHeaders, drainUses),
];
