import { advisoryTopicName, bareName } from '@lockstep/kernel';

import { destinationOperations } from '../codec/layouts.ts';
import { jmsDestination } from '../messages/jms-destinations.ts';
import type { Draft } from '../codec/layouts.ts';
import type { JmsDestination } from '../messages/jms-destinations.ts';
import type { JmsContext } from './jms-context.ts';

const topicOf = (kind: string): JmsDestination => jmsDestination('topic', bareName(advisoryTopicName(kind)));

/** The topics on which ActiveMQ announces each kind of destination. */
export const destinationAdvisoryTopics: Readonly<Record<JmsDestination['variant'], JmsDestination>> = {
  queue: topicOf('Queue'),
  topic: topicOf('Topic'),
  tempQueue: topicOf('TempQueue'),
  tempTopic: topicOf('TempTopic'),
};

/** Tells a consumer that a destination exists or has ended. The advisory is not a delivery, and needs no acknowledgement. */
export function sendDestinationAdvisory(
  { client, ids }: JmsContext,
  consumerId: Draft<'ConsumerId'>,
  destination: JmsDestination,
  exists: boolean,
): void {
  const topic = destinationAdvisoryTopics[destination.variant];
  const operation = exists ? destinationOperations.add : destinationOperations.remove;
  const message: Draft<'Message'> = {
    kind: 'Message',
    variant: 'plain',
    type: 'Advisory',
    destination: topic,
    messageId: ids.nextAdvisoryId(),
    dataStructure: { kind: 'DestinationInfo', destination, operation },
  };
  client.send({ kind: 'MessageDispatch', consumerId, destination: topic, message });
}
