import { isAdvisoryTopic, topicNamed } from '@lockstep/kernel';

import { JmsRefusal, unsupportedJmsFeature } from '../jms-refusal.ts';
import { isJmsTopic, splitJmsDestination, toStompDestination } from '../messages/jms-destinations.ts';
import { destinationAdvisoryTopics } from './destination-advisory.ts';
import type { Structure } from '../codec/layouts.ts';
import type { JmsDestination, TemporaryTranslation } from '../messages/jms-destinations.ts';
import type { StompHeaders } from '../stomp-headers.ts';

/** What a JMS consumer asks for, in the terms of STOMP. */
export interface SubscribeTranslation {
  readonly destination: string;
  /** The further headers of its SUBSCRIBE, except those for the prefetch. */
  readonly headers: StompHeaders;
  /** It gets copies, which no queue takes back: it is a browser, or subscribes to topics and is not durable. */
  readonly getsCopies: boolean;
}

const temporaryAdvisories = [destinationAdvisoryTopics.tempQueue.name, destinationAdvisoryTopics.tempTopic.name];

/** Whether this is the consumer by which each client learns which temporary destinations exist. */
export function watchesTemporaries({ destination, consumerId }: Structure<'ConsumerInfo'>): boolean {
  // The client's library gives its own consumers this session.
  if (destination?.variant !== 'topic' || consumerId?.sessionId !== -1) return false;
  return splitJmsDestination(destination).every(({ name }) => temporaryAdvisories.includes(name));
}

function isAdvisory({ variant, name }: JmsDestination): boolean {
  return variant === 'topic' && isAdvisoryTopic(topicNamed(name));
}

/** ActiveMQ ignores an option that does not fit the destination, while STOMP may refuse it. So those are left out. */
export function translateConsumerInfo(
  info: Structure<'ConsumerInfo'>,
  temporary: TemporaryTranslation,
): SubscribeTranslation | JmsRefusal {
  if (info.destination === null) return new JmsRefusal('invalid-destination', 'The consumer has no destination.');
  if (info.isNetworkSubscription) return unsupportedJmsFeature('network');
  const parts = splitJmsDestination(info.destination);
  if (parts.some(isAdvisory)) return unsupportedJmsFeature('advisories');
  const { selector, subscriptionName, isBrowser } = info;
  const isTopic = parts.every(isJmsTopic);
  const isSubscriber = isTopic && subscriptionName === null;
  const headers: StompHeaders = [['ack', 'client-individual']];
  if (selector !== null) headers.push(['selector', selector], ['lockstep-typed-selector', 'true']);
  if (isBrowser) headers.push(['browser', 'true']);
  if (isTopic && subscriptionName !== null) headers.push(['activemq.subscriptionName', subscriptionName]);
  if (isTopic && info.noLocal) headers.push(['activemq.noLocal', 'true']);
  // STOMP has no pulls of retained messages.
  if (isSubscriber && info.isRetroactive && info.prefetch > 0) headers.push(['activemq.retroactive', 'true']);
  if (isSubscriber && info.pendingMessagesMax > 0)
    headers.push(['activemq.maximumPendingMessageLimit', String(info.pendingMessagesMax)]);
  if (!isTopic && info.isExclusive) headers.push(['activemq.exclusive', 'true']);
  if (!isTopic && info.priority !== 0) headers.push(['activemq.priority', String(info.priority)]);
  return { destination: toStompDestination(parts, temporary), headers, getsCopies: isBrowser || isSubscriber };
}
