import { defaultPriority, priorityMax } from '../model/attributes.ts';
import { MessageChunk } from '../state/messages/message-chunk.ts';
import type { MessageStore } from '../state/messages/message-store.ts';
import type { QueueMessages } from '../state/queues/queue-messages.ts';
import type { Queue } from '../state/queues/queue.ts';

export interface CapturedList {
  readonly priority: number;
  /** These chunks do not change any more. */
  readonly chunks: readonly MessageChunk[];
}

export interface CapturedQueue {
  readonly name: string;
  readonly hash: number;
  readonly suspectBelow: number;
  readonly rangeStart: number;
  readonly paused: boolean;
  /** In the order in which they are written. */
  readonly lists: readonly CapturedList[];
}

/**
 * The messages of a queue; null: it has none. Most queues have a single chunk, and the capture then refers to that
 * chunk directly, without wrapping it in lists. With new objects for each of 200,000 queues, each minor garbage
 * collection would take 50 ms.
 */
type Content = MessageChunk | readonly CapturedList[] | null;

type QueueFlags = Pick<Queue, 'suspectBelow' | 'rangeStart' | 'paused'>;

const usualFlags: QueueFlags = { suspectBelow: 0, rangeStart: 0, paused: false };
const noMessages: readonly CapturedList[] = [{ priority: defaultPriority, chunks: [] }];
/** Approximate number of queues per bin. */
const queuesPerBin = 32;

/**
 * Captures all queues for a snapshot, as they were when this object was constructed. `advance` captures them in steps,
 * because there may be too many for one turn. If a queue is about to change before `advance` has reached it, the queue
 * calls `save`, which keeps its unchanged messages.
 */
export class QueueCapture {
  readonly #store: MessageStore;
  readonly #queues: readonly Queue[];
  /** The messages of the queues that `advance` has reached so far, by their index in `#queues`. */
  readonly #contents: Content[] = [];
  readonly #flags = new Map<Queue, QueueFlags>();
  readonly #saved = new Map<QueueMessages, Content>();
  /**
   * Indexes into `#queues`, grouped by the hash of the queue's name so that `sorted` can sort one small bin at a time.
   * All hashes of a bin are below those of the next bin.
   */
  readonly #bins: number[][];
  #isDone = false;

  constructor(store: MessageStore) {
    this.#store = store;
    this.#queues = [...store.queues.values()];
    this.#queues.forEach((queue) => {
      const { suspectBelow, rangeStart, paused } = queue;
      if (suspectBelow !== 0 || rangeStart !== 0 || paused)
        this.#flags.set(queue, { suspectBelow, rangeStart, paused });
    });
    this.#bins = Array.from({ length: Math.ceil(this.#queues.length / queuesPerBin) }, () => []);
    store.beginSnapshotEpoch(this);
  }

  save(messages: QueueMessages): void {
    this.#saved.set(messages, contentOf(messages));
  }

  /** Captures up to that many further queues. */
  advance(count: number): void {
    if (this.#isDone) return;
    const contents = this.#contents;
    for (const end = Math.min(this.#queues.length, contents.length + count); contents.length < end;) {
      const queue = this.#queues[contents.length]!;
      const saved = this.#saved.get(queue.list);
      const content = saved === undefined ? contentOf(queue.list) : saved;
      if (content !== null || this.#flags.get(queue)?.paused === true)
        this.#bins[Math.floor((queue.hash / 2 ** 32) * this.#bins.length)]!.push(contents.length);
      contents.push(content);
    }
    if (contents.length < this.#queues.length) return;
    this.#isDone = true;
    this.#saved.clear();
    this.#store.endCapture();
  }

  finish(): void {
    this.advance(Infinity);
  }

  /** Yields the queues that had messages or were paused, ordered by hash and then by name. */
  *sorted(): Generator<CapturedQueue, void> {
    this.finish();
    for (const bin of this.#bins)
      yield* bin.map((index) => this.#captured(index)).sort((a, b) => a.hash - b.hash || (a.name < b.name ? -1 : 1));
  }

  #captured(index: number): CapturedQueue {
    const [queue, content = null] = [this.#queues[index]!, this.#contents[index]];
    const { suspectBelow, rangeStart, paused } = this.#flags.get(queue) ?? usualFlags;
    const lists = content instanceof MessageChunk ? [{ priority: defaultPriority, chunks: [content] }] : content;
    return { name: queue.name, hash: queue.hash, suspectBelow, rangeStart, paused, lists: lists ?? noMessages };
  }
}

function contentOf(messages: QueueMessages): Content {
  if (messages.length === 0) return null;
  const lists = listsOf(messages);
  return lists.length === 1 && lists[0]!.chunks.length === 1 ? lists[0]!.chunks[0]! : lists;
}

/** The list of the default priority comes first, because a snapshot names only the priorities of the further lists. */
function listsOf(messages: QueueMessages): CapturedList[] {
  const lists = [{ priority: defaultPriority, chunks: messages.list(defaultPriority)?.capture() ?? [] }];
  if (!messages.hasPriorities) return lists;
  for (let priority = 0; priority <= priorityMax; priority++) {
    const list = priority === defaultPriority ? null : messages.list(priority);
    if (list !== null) lists.push({ priority, chunks: list.capture() });
  }
  return lists;
}
