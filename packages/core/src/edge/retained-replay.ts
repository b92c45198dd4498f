import { compareNames, sortInSteps } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import { DestinationPattern } from '../model/destinations/destination-pattern.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import { isRetainedQueue } from '../model/destinations/topic-route.ts';
import type { Message, MessageReference } from '../model/effects.ts';
import type { CopiedMessage, CopySource } from './local-copy-subscription.ts';
import type { QueueLookup } from './queue-subscriptions.ts';

/**
 * Replays the retained messages of a topic to a subscriber that asked for them (`retroactive`). New messages wait until
 * the replay has ended. A message that is both retained and new is delivered once.
 */
export class RetainedReplay implements CopySource {
  readonly #retained: CopySource;
  /** Positions of replayed and new messages. New ones are added only during the replay. */
  readonly #seen = new Set<number>();
  #hasEnded = false;

  constructor(retained: CopySource) {
    this.#retained = retained;
  }

  next(): CopiedMessage | number | null {
    const message = this.#retained.next();
    if (message === null) this.#hasEnded = true;
    if (message === null || typeof message === 'number') return message;
    if (this.#seen.has(message.position)) return 1;
    this.#seen.add(message.position);
    return message;
  }

  has(message: MessageReference): boolean {
    return this.#retained.has(message);
  }

  /** True if a new message of the topic has to be delivered; false: the replay delivers it. */
  admits({ position }: Message): boolean {
    if (position === 0) return true;
    if (this.#seen.has(position)) return false;
    if (!this.#hasEnded) this.#seen.add(position);
    return true;
  }
}

/** Returns the queues that retain messages of these topics. `topics`: a name, a pattern or a composite. */
export function* findRetainedQueues(topics: string, { bindings }: QueueLookup): Steps<readonly string[]> {
  const patterns = splitComposite(topics).flatMap((topic) => DestinationPattern.parse(topic) ?? []);
  const queues: string[] = [];
  for (const { queue, topic } of bindings.all()) {
    if (isRetainedQueue(queue) && patterns.some((pattern) => pattern.covers(topic))) queues.push(queue);
    yield patterns.length;
  }
  return yield* sortInSteps(queues, compareNames);
}
