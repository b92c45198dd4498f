import { readRouteTopic, selectRoutedQueues } from '../../../model/destinations/topic-route.ts';
import type { PricedMessage } from '../../limits/net-cost.ts';
import { keepsNewMessagesOut } from '../../limits/queue-limits.ts';
import type { MasterContext } from '../../master-context.ts';

/**
 * When this broker refuses a message from a link, it also refuses the later ones of that topic, so that none overtakes
 * it. These form a *lane*. A queue that collects several topics needs one order across them, so its topics form a
 * *shared lane*, which is named by the list of these topics and patterns.
 *
 * Returns the shared lanes that the refusal of a topic's message closes: one for each full queue that would get the
 * message. For example, a full queue collects /topic/order.>, and /topic/order.paid is refused. The result is
 * [/topic/order.>], so /topic/order.shipped waits too.
 *
 * A queue that is not full counts only if no queue is full. The refusal then has another cause, such as a second broker
 * to which the message is addressed, and closes the lanes of all the message's queues with `reject-publish`. Otherwise
 * the other topics of such a queue would overtake the refused message.
 */
export function findSharedLanes(
  { state: { declarations }, options, limits }: MasterContext,
  { destination: route, size }: PricedMessage,
): readonly string[] {
  if (!options.hasQueueLimits()) return [];
  const topic = readRouteTopic(route);
  // `route` is the topic as the log entry encodes it, with the queues that get the message. A full queue refuses it
  // only if its policy keeps new messages out and has `rejectsTopics` (`reject-publish`). The other queues miss it, or
  // drop older messages.
  const limited = selectRoutedQueues(route, declarations.queuesOf(topic)).filter((queue) => {
    const policy = options.policyOf(queue);
    return keepsNewMessagesOut(policy) && policy.rejectsTopics;
  });
  // If the message exceeds a queue's whole limit, no consumer can make room for it. A shared lane would stay closed for
  // good, so only the message's own topic waits.
  if (limited.some((queue) => size > options.policyOf(queue).maxBytes)) return [topic];
  const added = { messages: 1, bytes: size };
  // A link cannot be blocked like a producer, so a full queue with `whenFull: wait` refuses its messages too.
  const includesWaiting = true;
  const full = limited.filter((queue) => limits.queues.refusalOf(new Map([[queue, added]]), includesWaiting) !== null);
  const queues = full.length > 0 ? full : limited;
  // `topicOf` returns the list of the topics and patterns that a queue collects.
  return [...new Set(queues.map((queue) => declarations.topicOf(queue) ?? topic))];
}
