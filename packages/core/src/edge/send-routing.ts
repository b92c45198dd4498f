import { isTopic, jobCommandTopic } from '@lockstep/kernel';
import type { NewMessage } from '../model/requests.ts';
import { isJob } from '../schedule/job.ts';
import { joinComposite, splitComposite } from '../model/destinations/composite.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';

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
export function isStoredTopic({ declarations, links }: ReplicatedState, topic: string, message: NewMessage): boolean {
  const isStored =
    declarations.matching(topic).size > 0 || (message.attributes?.persistence !== 'no' && links.hasRemoteDemand(topic));
  // The master must see such a message first, because it may be a command.
  return isStored && topic !== jobCommandTopic;
}

/** Changes whenever `isStoredTopic` may have become true for a message. Never 0. */
export function storedTopicsVersion({ declarations, links }: ReplicatedState): number {
  return 1 + declarations.setCount + links.interestSetCount;
}

/** Splits messages into those for the log, in order, and those for topics. */
export function splitSends(
  sends: readonly Sent[],
  state: ReplicatedState,
): { readonly toLog: readonly Sent[]; readonly toTopics: readonly TopicPublication[] } {
  const toLog: Sent[] = [];
  const toTopics: TopicPublication[] = [];
  for (const { destination: sentTo, message } of sends) {
    const parts = splitComposite(sentTo);
    const queues = parts.filter((part) => !isTopic(part));
    if (queues.length > 0) toLog.push({ destination: joinComposite(queues), message });
    for (const destination of parts) {
      if (!isTopic(destination)) continue;
      // A scheduled message is sent when it is due, so each topic gets its own job.
      if (isJob(destination, message.attributes)) {
        toLog.push({ destination, message });
        continue;
      }
      const stored = isStoredTopic(state, destination, message);
      toTopics.push({ destination, message, part: stored ? toLog.length : null });
      if (stored) toLog.push({ destination, message });
    }
  }
  return { toLog, toTopics };
}
