import { isTopic, retainedQueueName, topicOfRetained } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import { DestinationPattern, hasWildcard } from '../../model/destinations/destination-pattern.ts';
import type { StoredDelivery } from '../../model/effects.ts';
import type { StreamStart } from '../../model/requests.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { StreamRecords } from '../../state/streams/stream-records.ts';
import type { AliasStream } from './alias-stream.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { CopiedMessage, CopyOutcome, CopySource } from '../queues/local-copy-subscription.ts';
import { freeMessages } from './replay-pace.ts';
import type { Replay, ReplayPace } from './replay-pace.ts';
import type { LaggingReader } from './stream-lags.ts';
import { StreamMerge } from './stream-merge.ts';

/** A reader this far behind replays old messages, mostly from the disk. */
const replayDistance = 20_000;
/** In the units of `Steps`: a replay gets a fifth of the deliveries that a turn has for others. */
const replayCost = 80;

/**
 * The place of a reader in one stream and its alias, or in the streams of several topics, which it merges by position.
 * It reads the node's own state, and waits at the end.
 */
export class StreamCursor implements CopySource, Replay, LaggingReader {
  readonly #context: EdgeContext;
  /** One queue, or names and patterns of topics. */
  readonly sources: readonly string[];
  readonly alias: AliasStream | null;
  /** The sources and the alias. */
  readonly #places: readonly string[];
  readonly #patterns: readonly DestinationPattern[];
  readonly #merge: StreamMerge;
  /** The task that adds the streams to the merge again, after the merge has left out some to save memory. */
  #refilling: Steps | null = null;
  /** The position at which the search for the next message begins. */
  #from = 0;
  /** The client has got, or does not want, all messages below this position. */
  #offset = 0;
  /**
   * The range of positions in which the client misses messages. The first delivery at or after `#gapFrom` has
   * `gap:true`, and so has the first one at or after `#gapThrough`. For example, if 10 and 14 are gone and 12 and 15
   * remain, both 12 and 15 have the header. Infinity and -1: the client misses nothing.
   */
  #gapFrom = Infinity;
  #gapThrough = -1;
  /** The value of `SharedMarks.lapsed` that the range above already accounts for. */
  #lapsed = 0;
  /** The position of the message that `seek` has found; Infinity: it has found none. */
  #first = Infinity;
  #isCostDue = false;
  /** False while the cursor looks for its streams. */
  isReady = false;
  readonly #pace: ReplayPace | null;
  allowance: number = freeMessages;
  addedBefore: number | null = null;
  onAllowed: () => void = () => {};
  /** Called when the cursor must wait, because `AliasStream.isUndeclared` holds. */
  onAwaitsAlias: () => void = () => {};

  /** `pace` null: the cursor reads old messages at full speed. */
  constructor(
    context: EdgeContext,
    sources: readonly string[],
    pace: ReplayPace | null,
    alias: AliasStream | null = null,
  ) {
    this.#pace = pace;
    this.#context = context;
    this.#merge = new StreamMerge(context.mergeBudget);
    this.sources = sources;
    this.alias = alias;
    this.#places = alias === null ? sources : [...sources, alias.name];
    this.#patterns = sources.filter(isPattern).flatMap((source) => DestinationPattern.parse(source) ?? []);
  }

  /** The offset as the client sees it. All other offsets in this class are positions of the log. */
  get offset(): number {
    return this.#context.state.messages.streams.offsets.offsetOf(this.#offset);
  }

  /** True if the first message after `seek` follows a gap. */
  get isGap(): boolean {
    return this.#hasHoleBefore(this.#first) || (this.#gapThrough !== -1 && this.#gapFrom <= this.#first);
  }

  get position(): number {
    return this.#offset;
  }

  unreadStreams(): readonly (Queue | undefined)[] | null {
    const names = this.#refilling === null ? this.#merge.unreadStreams : null;
    return names && Array.from(names, (name) => this.#context.state.queues.get(name));
  }

  /** Finds the streams and the first offset. `isGap`: the client's own offset may be that of another broker. */
  *seek(start: StreamStart, isGap: boolean): Steps {
    const { streams } = this.#context.state.messages;
    this.#from = this.#offset = streams.end + 1;
    [this.#gapFrom, this.#gapThrough, this.#lapsed] = [Infinity, -1, 0];
    if (isGap) this.#noteGap(0, 0);
    if (typeof start === 'object') {
      const queue = isTopic(this.sources[0]!) ? null : this.sources[0]!;
      this.#from = this.#offset = 'offset' in start ? start.offset : streams.offsetAt(queue, start.timestamp);
      return yield* this.resume();
    }
    let [first, last] = [this.#from, 0];
    let [holesFrom, holesThrough] = [Infinity, -1];
    const end = streams.end;
    for (const queue of start === 'next' ? [] : this.filledStreams()) {
      yield 2;
      if (queue === null || !queue.list.findFrom(0)) continue;
      const [oldest, removed] = [queue.list.position, streams.records.knownRemovedThrough(queue.name)];
      if (start === 'first') first = Math.min(first, oldest);
      else last = Math.max(last, queue.list.lastPosition);
      // The stream has removed messages behind its oldest one, and the state has had too many holes to keep their exact
      // positions.
      if (removed > oldest)
        [holesFrom, holesThrough] = [Math.min(holesFrom, oldest + 1), Math.max(holesThrough, removed)];
      this.#merge.add(queue.name, oldest);
    }
    // The search takes several turns, and may have found a message that arrived meanwhile. The start is therefore at
    // most `end + 1`, so that the reader skips no message that arrived after the search began.
    this.#from = this.#offset = this.#first = Math.min(last || first, end + 1);
    this.#noteRemoved(holesFrom, holesThrough);
    // With `isGap`, the client has been reading before. So it also misses the messages that other streams have removed
    // after the first message found.
    if (isGap) yield* this.#noteAllRemoved();
    this.isReady = true;
  }

  /** Continues at `offset`, in a state that may have removed any message. */
  *resume(): Steps {
    this.isReady = false;
    this.#refilling = null;
    yield* this.#noteAllRemoved();
    this.#first = Infinity;
    for (const queue of this.filledStreams()) {
      if (queue?.list.findFrom(this.#from) === true) {
        this.#merge.add(queue.name, queue.list.position);
        this.#first = Math.min(this.#first, queue.list.position);
      }
      yield 2;
    }
    this.isReady = true;
    this.handleAliasChanged();
  }

  /** Counts the messages of one of the cursor's streams that the client has not got. */
  countLagIn(queue: string): number {
    return this.#context.state.queues.get(queue)?.list.countFrom(this.#offset) ?? 0;
  }

  /** One of the cursor's streams has new messages. */
  handleGrown(queue: string): void {
    const list = this.#context.state.queues.get(queue)?.list;
    // While `seek` runs, `#from` is not final, so the search starts at 0.
    if (list?.findFrom(this.isReady ? this.#from : 0) === true) this.#merge.add(queue, list.position);
  }

  /**
   * The alias may have become a stream. If it has messages that the cursor skipped while the alias was an ordinary
   * queue, the client has a gap.
   */
  handleAliasChanged(): void {
    if (this.isReady && this.alias?.hasHiddenBefore(this.#from) === true) this.#noteGap(this.#from, this.#from);
  }

  /** Frees the cursor's memory. The cursor must not be used afterwards. */
  close(): void {
    this.#merge.clear();
  }

  /** One of the cursor's streams has removed messages. */
  handleShrunk(queue: string): void {
    this.#noteRemoved(this.#merge.positionOf(queue), this.#records.removedThrough(queue));
  }

  readonly #fromOf = (): number => this.#from;

  next(): CopiedMessage | number | 'wait' {
    if (!this.isReady) return 'wait';
    if (this.#isCostDue) {
      this.#isCostDue = false;
      return replayCost;
    }
    if (this.alias?.isUndeclared === true) {
      this.onAwaitsAlias();
      return 'wait';
    }
    const { state, options } = this.#context;
    const queue = this.#step();
    if (typeof queue === 'number') return queue;
    if (queue === null || queue.paused) return 'wait';
    const { position, size, priority, deadLetter, expiresAtMs } = queue.list;
    const isOld = position < state.applied - replayDistance;
    if (isOld && this.allowance <= 0 && this.#pace?.request(this) === false) return 'wait';
    if (isOld) this.allowance--;
    this.#from = position + 1;
    if (expiresAtMs !== 0 && expiresAtMs <= options.wallMs()) return 2;
    this.#isCostDue = isOld;
    const destination = queue.name;
    // A message that comes again, from a lost site or over a link, has a new offset, so only `isReturned` shows that it
    // is a repetition. A takeover by version 0.5 has also set `isReturned` on the messages that were stored before it,
    // so the flag counts only after the position of the oldest recorded takeover.
    const redelivered = position > (state.recoveries.successions[0]?.position ?? 0) && queue.list.found.isReturned;
    return { position, destination, deadLetter, size, priority, expiresAtMs, redelivered, deliveryCount: 1 };
  }

  /** Returns the stream whose list has found the next message, null at the end, or the cost of a step without a result. */
  #step(): Queue | number | null {
    const step = this.#refilling?.next();
    if (step?.done === false) return step.value;
    const queue = this.#merge.step(this.#context.state.queues, this.#fromOf);
    this.#refilling = queue === 'refill' ? this.#refill() : null;
    if (typeof queue === 'string') return 1;
    return queue !== null && queue.name === this.alias?.name ? this.#stepInAlias(queue) : queue;
  }

  #stepInAlias(alias: Queue): Queue | number {
    if (this.alias!.queue === null) {
      this.#merge.clear();
      this.#refilling = this.#refill();
      return 1;
    }
    // A message that is in both streams comes once, and the rules for the alias do not apply to it.
    const own = this.#context.state.queues.get(this.sources[0]!);
    return own?.list.find(alias.list.position) === true ? own : alias;
  }

  *#refill(): Steps {
    for (const queue of this.filledStreams()) {
      if (queue?.list.findFrom(this.#from) === true) this.#merge.add(queue.name, queue.list.position);
      yield 4;
    }
  }

  has({ destination, position, expiresAtMs }: CopiedMessage): boolean {
    if (expiresAtMs !== 0 && expiresAtMs <= this.#context.options.wallMs()) return false;
    if (this.#context.state.queues.get(destination)?.list.find(position) === true) return true;
    this.#noteGap(position, position);
    return false;
  }

  selects(delivery: StoredDelivery, record: Uint8Array): boolean {
    return delivery.destination !== this.alias?.name || this.alias.selects(delivery, record);
  }

  pass(delivery: StoredDelivery, outcome: CopyOutcome): void {
    const { position, expiresAtMs } = delivery;
    if (this.#hasHoleBefore(position)) this.#noteGap(position, position);
    this.#offset = position + 1;
    const hasExpired = expiresAtMs !== 0 && expiresAtMs <= this.#context.options.wallMs();
    if (outcome === 'unreadable' && !hasExpired) this.#noteGap(position, position);
    if (outcome !== 'delivered') return;
    delivery.offset = this.#context.state.messages.streams.offsets.offsetOf(position);
    delivery.isGap = this.#gapFrom <= position;
    if (!delivery.isGap) return;
    if (this.#gapThrough <= position) this.#gapThrough = -1;
    this.#gapFrom = this.#gapThrough === -1 ? Infinity : this.#gapThrough;
  }

  get #records(): StreamRecords {
    return this.#context.state.messages.streams.records;
  }

  #hasHoleBefore(position: number): boolean {
    const records = this.#records;
    if (records.shared.lapsed !== this.#lapsed && isTopic(this.sources[0]!))
      this.#noteRemoved(0, (this.#lapsed = records.shared.lapsed));
    return records.hasHoleBetween(this.#offset, position, this.#places);
  }

  *#noteAllRemoved(): Steps {
    this.#noteRemoved(0, this.alias?.removedThrough ?? 0);
    for (const source of this.sources) {
      const records = this.#records;
      this.#noteRemoved(
        0,
        isPattern(source) ? yield* records.removedThroughAny(source) : records.removedThrough(queueOf(source)),
      );
    }
  }

  /** Messages were removed between these positions. `through` 0: none was. */
  #noteRemoved(from: number, through: number): void {
    if (through > 0 && through >= this.#offset) this.#noteGap(Math.min(from, through), through);
  }

  #noteGap(from: number, through: number): void {
    this.#gapFrom = Math.min(this.#gapFrom, from);
    this.#gapThrough = Math.max(this.#gapThrough, through);
  }

  *filledStreams(): Generator<Queue | null, void> {
    const { queues, messages } = this.#context.state;
    for (const source of this.sources) if (!isPattern(source)) yield queues.get(queueOf(source)) ?? null;
    if (this.alias !== null) yield this.alias.queue;
    for (const [i, { text }] of this.#patterns.entries()) {
      for (const name of messages.directory.candidates(retainedQueueName(text))) {
        const topic = name === null ? null : topicOfRetained(name);
        // Each stream comes once, with the first source that has it.
        const isFound = topic !== null && this.#patterns.findIndex((one) => one.covers(topic)) === i;
        yield isFound && !this.sources.includes(topic) ? (queues.get(name!) ?? null) : null;
      }
    }
  }
}

function queueOf(source: string): string {
  return isTopic(source) ? retainedQueueName(source) : source;
}

/**
 * Only a topic can be a pattern here. The queue of a virtual topic may have wildcards in its name, but is one queue.
 */
function isPattern(source: string): boolean {
  return isTopic(source) && hasWildcard(source);
}
