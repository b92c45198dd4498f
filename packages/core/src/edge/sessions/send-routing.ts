import { isScheduleCommandTopic, isTopic } from '@lockstep/kernel';

import { retainsMessages } from '../../model/destination-policy.ts';
import type { NewMessage } from '../../model/requests.ts';
import { isScheduleMessage } from '../../schedule/schedule.ts';
import { joinComposite, splitComposite } from '../../model/destinations/composite.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import type { EdgeContext } from '../edge-context.ts';

type RoutingContext = Pick<EdgeContext, 'state' | 'options'>;

export interface Sent {
  readonly destination: string;
  readonly message: NewMessage;
}

/** A message for the subscribers of a topic. */
export interface TopicPublication extends Sent {
  /**
   * Index of the same message among those for the log, which stores it for the queues bound to the topic; null: it is
   * not stored.
   */
  readonly part: number | null;
}

/** True if the log keeps the topic's message for a queue or for another broker. */
export function isStoredTopic({ state, options }: RoutingContext, topic: string, message: NewMessage): boolean {
  const isStored =
    state.declarations.matching(topic).size > 0 ||
    state.links.needsStored(topic, message.attributes?.persistence !== 'no') ||
    // The master makes the topic's stream when the message arrives.
    (options.retainedTopics().length > 0 && retainsMessages(options.policyOf(topic)));
  // A message for `scheduleCommandTopic` may be a command that deletes schedules, so the master must see it before it
  // is stored.
  return isStored && !isScheduleCommandTopic(topic);
}

/** Changes whenever `isStoredTopic` may have become true for a message. */
export function storedTopicsVersion({ declarations, links }: ReplicatedState): number {
  return declarations.setCount + links.interestSetCount;
}

/**
 * The index of the last message that the log stores for a topic; -1: there is none, or the broker has no links. Other
 * brokers get such a message from the log, so the earlier topic messages of the request must go into the log too.
 * Otherwise the stored message would overtake them.
 */
function findLastForwardable(sends: readonly Sent[], context: RoutingContext): number {
  if (!context.state.links.hasLinked) return -1;
  return sends.findLastIndex(({ destination, message }) =>
    splitComposite(destination).some((part) => isTopic(part) && isStoredTopic(context, part, message)),
  );
}

/** Splits messages into those for the log, in order, and those for topics. `logsAll`: the log gets each of these too. */
export function splitSends(
  sends: readonly Sent[],
  context: RoutingContext,
  logsAll: boolean = false,
): { readonly toLog: readonly Sent[]; readonly toTopics: readonly TopicPublication[] } {
  const toLog: Sent[] = [];
  const toTopics: TopicPublication[] = [];
  const lastForwardable = sends.length > 1 ? findLastForwardable(sends, context) : -1;
  for (const [i, { destination: sentTo, message }] of sends.entries()) {
    const parts = splitComposite(sentTo);
    const queues = parts.filter((part) => !isTopic(part));
    if (queues.length > 0) toLog.push({ destination: joinComposite(queues), message });
    for (const destination of parts) {
      if (!isTopic(destination)) continue;
      // A scheduled message is sent when it is due, so each topic gets its own schedule.
      if (isScheduleMessage(destination, message.attributes)) {
        toLog.push({ destination, message });
        continue;
      }
      const mustLog = logsAll || (i < lastForwardable && !isScheduleCommandTopic(destination));
      const stored = mustLog || isStoredTopic(context, destination, message);
      toTopics.push({ destination, message, part: stored ? toLog.length : null });
      if (stored) toLog.push({ destination, message });
    }
  }
  return { toLog, toTopics };
}

/**
 * Whether a SEND may get its RECEIPT before it is on disk. The message must be non-persistent, and have no duplicate
 * id, schedule or key: each of these is a promise that must survive a crash.
 */
export function needsNoDisk({ attributes }: NewMessage): boolean {
  return (
    attributes?.persistence === 'no' &&
    attributes.duplicateId === '' &&
    attributes.schedule === null &&
    attributes.key === undefined
  );
}
