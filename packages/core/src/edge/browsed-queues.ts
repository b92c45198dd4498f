import { compareNames, isRetainedQueue, sortInSteps } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import { DestinationPattern } from '../model/destinations/destination-pattern.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import type { Message, MessageReference } from '../model/effects.ts';
import { priorityMax } from '../model/attributes.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { EdgeContext } from './edge-context.ts';
import type { CopiedMessage, CopySource } from './local-copy-subscription.ts';

/**
 * Browses several queues, one after the other, each in delivery order. Messages that arrive after the start are left
 * out, and so are expired messages and those whose delivery time has not come.
 */
export class BrowsedQueues implements CopySource {
  readonly #context: EdgeContext;
  readonly #isAllowed: (queue: string) => boolean;
  /** The messages, and between them the costs of steps that found none. */
  readonly #messages: Generator<CopiedMessage | number, void>;

  /** `namesOf` finds the queues to browse; it is called once, at the start. `newestMax`: how many messages of a queue. */
  constructor(
    context: EdgeContext,
    namesOf: (state: ReplicatedState) => Steps<Iterable<string>>,
    isAllowed: (queue: string) => boolean = () => true,
    newestMax: (queue: string) => number = () => Infinity,
  ) {
    this.#context = context;
    this.#isAllowed = isAllowed;
    this.#messages = this.#browse(namesOf, newestMax);
  }

  next(): CopiedMessage | number | null {
    const step = this.#messages.next();
    return step.done === true ? null : step.value;
  }

  has({ destination, position }: MessageReference): boolean {
    return this.#context.state.queues.get(destination)?.list.find(position) === true;
  }

  *#browse(
    namesOf: (state: ReplicatedState) => Steps<Iterable<string>>,
    newestMax: (queue: string) => number,
  ): Generator<CopiedMessage | number, void> {
    const lastPosition = this.#context.state.applied;
    for (const name of yield* namesOf(this.#context.state)) {
      yield priorityMax;
      if (!this.#isAllowed(name)) continue;
      const list = this.#context.state.queues.get(name)?.list;
      let first = 0;
      for (let excess = (list?.length ?? 0) - newestMax(name); excess > 0 && list!.findFrom(first); excess--)
        first = list!.position + 1;
      for (let priority = priorityMax; priority >= 0; priority--)
        yield* this.#messagesOf(name, priority, first, lastPosition);
    }
  }

  *#messagesOf(
    destination: string,
    priority: number,
    first: number,
    lastPosition: number,
  ): Generator<CopiedMessage | number, void> {
    for (let from = first; ;) {
      const queue = this.#context.state.queues.get(destination);
      if (queue?.list.findFromOf(priority, from) !== true || queue.list.position > lastPosition) return;
      const { position, size, count, deadLetter, expiresAtMs, notBeforeMs } = queue.list;
      from = position + 1;
      const now = this.#context.options.wallMs();
      const isLeftOut = notBeforeMs > now || (expiresAtMs !== 0 && expiresAtMs <= now);
      const delivery = { position, destination, deadLetter, size, priority, expiresAtMs };
      yield isLeftOut ? 2 : { ...delivery, redelivered: queue.foundWasDelivered, deliveryCount: count + 1 };
    }
  }
}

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
export function* findRetainedQueues(topics: string, { declarations }: ReplicatedState): Steps<readonly string[]> {
  const patterns = splitComposite(topics).flatMap((topic) => DestinationPattern.parse(topic) ?? []);
  const queues: string[] = [];
  for (const one of declarations.all()) {
    const isRetaining = one.kind === 'binding' && isRetainedQueue(one.queue);
    if (isRetaining && patterns.some((pattern) => pattern.covers(one.topic))) queues.push(one.queue);
    yield patterns.length;
  }
  return yield* sortInSteps(queues, compareNames);
}
