import { isTopic, retainedQueueName, topicOfRetained } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import { DestinationPattern, hasWildcard } from '../model/destinations/destination-pattern.ts';
import type { StoredDelivery } from '../model/effects.ts';
import type { StreamStart } from '../model/requests.ts';
import { QueueMerge } from '../state/queue-merge.ts';
import type { Queue } from '../state/queue.ts';
import type { EdgeContext } from './edge-context.ts';
import type { CopiedMessage, CopyOutcome, CopySource } from './local-copy-subscription.ts';

/** A reader this far behind replays old messages, mostly from the disk. */
const replayDistance = 20_000;
/** In the units of `Steps`: a replay gets a fifth of the deliveries that a turn has for others. */
const replayCost = 80;

/**
 * The place of a reader in one stream, or in the streams of several topics, which it merges by position. It reads the
 * node's own state, and waits at the end.
 */
export class StreamCursor implements CopySource {
  readonly #context: EdgeContext;
  /** One queue, or names and patterns of topics. */
  readonly sources: readonly string[];
  readonly #patterns: readonly DestinationPattern[];
  readonly #merge = new QueueMerge();
  /** The position at which the search for the next message begins. */
  #from = 0;
  /** The client has got, or does not want, all messages below this position. */
  #offset = 0;
  #isGap = false;
  #isCostDue = false;
  /** False while it looks for its streams. */
  isReady = false;

  constructor(context: EdgeContext, sources: readonly string[]) {
    this.#context = context;
    this.sources = sources;
    this.#patterns = sources.filter(isPattern).flatMap((source) => DestinationPattern.parse(source) ?? []);
  }

  get offset(): number {
    return this.#offset;
  }

  /** True if the next message follows a gap. */
  get isGap(): boolean {
    return this.#isGap;
  }

  /** Counts the stored messages that the client has not got. */
  get lag(): number {
    const { queues } = this.#context.state;
    let messages = 0;
    for (const name of this.#merge.queues) messages += queues.get(name)?.list.countFrom(this.#offset) ?? 0;
    return messages;
  }

  /** Finds the streams and the first offset. `isGap`: the client's own offset is unknown here. */
  *seek(start: StreamStart, isGap: boolean): Steps {
    const { streams } = this.#context.state.messages;
    this.#from = this.#offset = streams.end + 1;
    this.#isGap = false;
    if (typeof start === 'object') {
      const queue = isTopic(this.sources[0]!) ? null : this.sources[0]!;
      this.#from = this.#offset = 'offset' in start ? start.offset : streams.offsetAt(queue, start.timestamp);
      return yield* this.resume();
    }
    let [first, last] = [this.#from, 0];
    const end = streams.end;
    for (const queue of start === 'next' ? [] : this.#filledStreams()) {
      yield 2;
      if (queue === null || !queue.list.findFrom(0)) continue;
      if (start === 'first') first = Math.min(first, queue.list.position);
      else last = Math.max(last, queue.list.lastPosition);
      this.#merge.add(queue.name, 0);
    }
    // A message that has arrived during the search is new, and must not hide the ones before it.
    this.#from = this.#offset = Math.min(last || first, end + 1);
    this.#isGap ||= isGap;
    this.isReady = true;
  }

  /** Continues at `offset`, in a state that may have removed any message. */
  *resume(): Steps {
    const { streams } = this.#context.state.messages;
    this.isReady = false;
    let removed = streams.lostThrough;
    for (const source of this.sources)
      removed = Math.max(
        removed,
        isPattern(source) ? streams.forgottenThrough : streams.removedThrough(queueOf(source)),
      );
    for (const marks of this.#patterns.length > 0 ? [streams.removed, streams.ended] : []) {
      for (const [queue, position] of marks) {
        if (position > removed && this.#matches(queue)) removed = position;
        yield 2;
      }
    }
    // An entry may have moved from the second list to this one during the search.
    if (this.#patterns.length > 0) removed = Math.max(removed, streams.forgottenThrough);
    this.#isGap ||= removed > 0 && removed >= this.#offset;
    for (const queue of this.#filledStreams()) {
      if (queue?.list.findFrom(this.#from) === true) this.#merge.add(queue.name, queue.list.position);
      yield 2;
    }
    this.isReady = true;
  }

  /** One of its streams has new messages. */
  handleGrown(queue: string): void {
    this.#merge.add(queue, 0);
  }

  /** One of its streams has removed messages. */
  handleShrunk(queue: string): void {
    this.#isGap ||= this.#context.state.messages.streams.removedThrough(queue) >= this.#offset;
  }

  readonly #fromOf = (): number => this.#from;

  next(): CopiedMessage | number | 'wait' {
    if (!this.isReady) return 'wait';
    if (this.#isCostDue) {
      this.#isCostDue = false;
      return replayCost;
    }
    const { state, options } = this.#context;
    const queue = this.#merge.step(state.queues, this.#fromOf);
    if (queue === 'again') return 1;
    if (queue === null || queue.paused) return 'wait';
    const { position, size, priority, deadLetter, expiresAtMs } = queue.list;
    this.#from = position + 1;
    if (expiresAtMs !== 0 && expiresAtMs <= options.wallMs()) return 2;
    this.#isCostDue = position < state.applied - replayDistance;
    const destination = queue.name;
    return { position, destination, deadLetter, size, priority, expiresAtMs, redelivered: false, deliveryCount: 1 };
  }

  has({ destination, position, expiresAtMs }: CopiedMessage): boolean {
    if (expiresAtMs !== 0 && expiresAtMs <= this.#context.options.wallMs()) return false;
    if (this.#context.state.queues.get(destination)?.list.find(position) === true) return true;
    this.#isGap = true;
    return false;
  }

  pass(delivery: StoredDelivery, outcome: CopyOutcome): void {
    this.#offset = delivery.position + 1;
    const hasExpired = delivery.expiresAtMs !== 0 && delivery.expiresAtMs <= this.#context.options.wallMs();
    if (outcome === 'unreadable' && !hasExpired) this.#isGap = true;
    if (outcome !== 'delivered') return;
    delivery.isGap = this.#isGap;
    this.#isGap = false;
  }

  #matches(queue: string): boolean {
    const topic = topicOfRetained(queue);
    return topic !== null && this.#patterns.some((pattern) => pattern.covers(topic));
  }

  /** Yields null for each stream that it has examined in vain. */
  *#filledStreams(): Generator<Queue | null, void> {
    const { queues, messages } = this.#context.state;
    for (const source of this.sources) if (!isPattern(source)) yield queues.get(queueOf(source)) ?? null;
    if (this.#patterns.length === 0) return;
    for (const queue of messages.streams.filled) yield this.#matches(queue.name) ? queue : null;
  }
}

function queueOf(source: string): string {
  return isTopic(source) ? retainedQueueName(source) : source;
}

/** The queue of a virtual topic may have wildcards in its name. */
function isPattern(source: string): boolean {
  return isTopic(source) && hasWildcard(source);
}
