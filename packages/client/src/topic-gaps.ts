import type { HeaderList } from './connection/client-connection.ts';

/** The headers that name a durable subscription at ActiveMQ, Artemis and Lockstep. */
const durableNames: ReadonlySet<string> = new Set([
  'activemq.subscriptionName',
  'activemq.subcriptionName',
  'durable-subscription-name',
  'durable-subscriber-name',
  'subscriptionName',
]);

/** Whether the `destination` of a MESSAGE is a topic or an exchange. */
export function isTopicAddress(destination: string): boolean {
  // oxlint-disable-next-line lockstep/no-destination-literals -- the client has no `kernel`
  return /^\/(?:(?:remote-)?(?:temp-)?topic|exchange)\//.test(destination);
}

/** Whether the broker keeps a topic's messages for a SUBSCRIBE with these headers while its client is away. */
export function isDurable(headers: HeaderList): boolean {
  return headers.some(([name, value]) => durableNames.has(name) || (name === 'auto-delete' && value === 'false'));
}

/** Whether a SUBSCRIBE's destinations include the queue of a durable subscription, whose messages name their topics. */
export function namesDurableQueue(destination: string): boolean {
  // oxlint-disable-next-line lockstep/no-destination-literals -- the client has no `kernel`
  return /(?:^|,)\s*\/dsub\//.test(destination);
}
