import type { NewMessage } from '../model/requests.ts';
import { isJob } from '../schedule/job.ts';
import { joinComposite, splitComposite } from '../model/destinations/composite.ts';
import { isTopic } from '../model/destinations/topic-route.ts';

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

/** Splits messages into those for the log, in order, and those for topics. */
export function splitSends(
  sends: readonly Sent[],
  isStored: (topic: string, isKept: boolean) => boolean,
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
      const stored = isStored(destination, message.attributes?.persistence !== 'no');
      toTopics.push({ destination, message, part: stored ? toLog.length : null });
      if (stored) toLog.push({ destination, message });
    }
  }
  return { toLog, toTopics };
}
