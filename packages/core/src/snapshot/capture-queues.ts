import { defaultPriority, priorityMax } from '../model/attributes.ts';
import type { MessageChunk } from '../state/message-chunk.ts';
import type { MessageStore } from '../state/message-store.ts';
import type { QueueMessages } from '../state/queue-messages.ts';
import type { Queue } from '../state/queue.ts';

export interface CapturedList {
  readonly priority: number;
  /** These chunks do not change any more. */
  readonly chunks: readonly MessageChunk[];
}

export interface CapturedQueue {
  readonly name: string;
  readonly hash: number;
  readonly suspectBelow: number;
  readonly paused: boolean;
  /** In the order in which they are written. */
  readonly lists: readonly CapturedList[];
}

type QueueFlags = Pick<Queue, 'suspectBelow' | 'paused'>;

const usualFlags: QueueFlags = { suspectBelow: 0, paused: false };
const noMessages: readonly CapturedList[] = [{ priority: defaultPriority, chunks: [] }];
/** Approximate number of queues per bin. */
const queuesPerBin = 32;

/**
 * The queues as they were at its construction. It captures them in steps, because there may be too many for one turn. A
 * queue that changes before its step is saved first.
 */
export class QueueCapture {
  readonly #store: MessageStore;
  /** The queues that are not in a bin yet. */
  readonly #waiting: Queue[];
  readonly #flags = new Map<Queue, QueueFlags>();
  /** Null: there were no messages. */
  readonly #saved = new Map<QueueMessages, readonly CapturedList[] | null>();
  /** All hashes of a bin are below those of the next one. */
  readonly #bins: CapturedQueue[][];
  #isDone = false;

  constructor(store: MessageStore) {
    this.#store = store;
    this.#waiting = [...store.queues.values()];
    this.#waiting.forEach((queue) => {
      const { suspectBelow, paused } = queue;
      if (suspectBelow !== 0 || paused) this.#flags.set(queue, { suspectBelow, paused });
    });
    this.#bins = Array.from({ length: Math.ceil(this.#waiting.length / queuesPerBin) }, () => []);
    store.beginSnapshotEpoch(this);
  }

  save(messages: QueueMessages): void {
    this.#saved.set(messages, messages.length === 0 ? null : listsOf(messages));
  }

  /** Captures up to that many further queues. */
  advance(count: number): void {
    if (this.#isDone) return;
    for (const queue of this.#waiting.splice(Math.max(0, this.#waiting.length - count))) {
      const { name, hash, list } = queue;
      const { suspectBelow, paused } = this.#flags.get(queue) ?? usualFlags;
      const saved = this.#saved.get(list);
      const lists = saved === undefined && list.length > 0 ? listsOf(list) : saved;
      if (!lists && !paused) continue;
      const bin = this.#bins[Math.floor((hash / 2 ** 32) * this.#bins.length)]!;
      bin.push({ name, hash, suspectBelow, paused, lists: lists ?? noMessages });
    }
    if (this.#waiting.length > 0) return;
    this.#isDone = true;
    this.#saved.clear();
    this.#store.endCapture();
  }

  finish(): void {
    this.advance(Infinity);
  }

  /** The queues that had messages or were paused: by hash, which avoids sorting all names at once, and then by name. */
  *sorted(): Generator<CapturedQueue, void> {
    this.finish();
    for (const bin of this.#bins) yield* bin.sort((a, b) => a.hash - b.hash || (a.name < b.name ? -1 : 1));
  }
}

/** The default priority comes first, so that it need not be written. */
function listsOf(messages: QueueMessages): CapturedList[] {
  const lists = [{ priority: defaultPriority, chunks: messages.list(defaultPriority)?.capture() ?? [] }];
  if (!messages.hasPriorities) return lists;
  for (let priority = 0; priority <= priorityMax; priority++) {
    const list = priority === defaultPriority ? null : messages.list(priority);
    if (list !== null) lists.push({ priority, chunks: list.capture() });
  }
  return lists;
}
