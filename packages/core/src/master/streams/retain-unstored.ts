import { isNamedTopic, retainedQueueName } from '@lockstep/kernel';

import { enqueueCommand } from '../../model/commands/encoder.ts';
import { retainsMessages } from '../../model/destination-policy.ts';
import { encodeNotedRoute } from '../../model/destinations/topic-route.ts';
import type { NewMessage } from '../../model/requests.ts';
import { retainedBinding } from '../../model/stream-rules.ts';
import type { MasterContext } from '../master-context.ts';

/**
 * A link can bring a topic message that is only for the present subscribers, and that the log does not store. If the
 * topic retains its messages, this stores the message nevertheless. Returns true if it has stored the message.
 */
export function retainUnstored(
  { options, streams, limits, proposer, changes, state }: MasterContext,
  topic: string,
  timestampMs: number,
  message: NewMessage,
): boolean {
  if (!isNamedTopic(topic) || !retainsMessages(options.policyOf(topic))) return false;
  // `prepareTopic` may ask the caller to wait. Its result is ignored, because a message that the log does not store
  // cannot wait.
  streams.prepareTopic(topic);
  const queue = retainedQueueName(topic);
  const size = message.headerBlock.length + message.body.length;
  const hasRoom = limits.refusalOfReceived({ destination: queue, size }) === null && streams.logMissed();
  const proposed = changes.proposedFor(queue);
  // The stream is declared if it does not exist, and also if its removal as an empty stream is in flight.
  if (hasRoom && (proposed === 'removal' || (proposed === null && state.declarations.get(queue) === undefined)))
    changes.declare(retainedBinding(topic));
  // This follows the declaration, because a reservation belongs to the next proposal. A refused proposal releases it.
  if (hasRoom) limits.reserve({ destination: queue, size });
  // The command names the topic's stream. If it named the topic itself, the message would go to other brokers again.
  const isStored =
    hasRoom && proposer.propose([enqueueCommand(encodeNotedRoute(queue, topic), timestampMs, message)]) !== null;
  if (!isStored) options.onTopicDrop(topic, 'queue-full', queue);
  return isStored;
}
