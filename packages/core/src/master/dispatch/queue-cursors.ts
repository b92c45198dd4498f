import { defaultPriority, priorityMax } from '../../model/attributes.ts';
import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import { noHolder } from './message-holder.ts';
import { Heap } from '../../model/heap.ts';

/**
 * Decision about a message that a cursor has found. `take`: the consumer gets the message. `pass`: the cursor skips the
 * message, and the deciding code calls `makeReady` when the message must be examined again. `wait`: not known yet, and
 * no later message may overtake this one. `stop`: the search ends here, for example because an earlier message is
 * reserved for the consumer. `none`: no other message was found.
 */
export const cursorDecision = { none: 0, take: 1, pass: 2, wait: 3, stop: 4 } as const;
/** One of the decisions with these names. */
export type CursorDecision<Name extends keyof typeof cursorDecision> = (typeof cursorDecision)[Name];

/** Beyond this many returned messages, the cursor goes back to the first of them, which bounds the heap's memory. */
const returnedMax = 65_536;

/**
 * Decides about the free message that the list has just found. When the function returns `take`, the list must still
 * point to that message.
 */
export type ExamineMessage = (list: QueueMessages) => CursorDecision<'take' | 'pass' | 'wait' | 'stop'>;

/**
 * Finds the next message of a queue to deliver: highest priority first, then the lowest position that has no holder and
 * is accepted.
 */
export class QueueCursors {
  readonly #list: QueueMessages;
  /** For the default priority. */
  readonly #defaultCursor = new Cursor();
  /** By priority, the default one included; null: no other priority was used so far. */
  #byPriority: Cursor[] | null = null;

  constructor(list: QueueMessages) {
    this.#list = list;
  }

  /** `take`: the list has found the message, and the cursor has moved past it. */
  find(examine: ExamineMessage): CursorDecision<'none' | 'take' | 'wait' | 'stop'> {
    const list = this.#list;
    if (!list.hasPriorities) return this.#defaultCursor.find(list, defaultPriority, examine);
    for (let priority = priorityMax; priority >= 0; priority--) {
      if (!list.has(priority)) continue;
      const found = this.#cursor(priority).find(list, priority, examine);
      if (found !== cursorDecision.none) return found;
    }
    return cursorDecision.none;
  }

  /** The message at that position was added, lost its holder or became due. */
  makeReady(priority: number, position: number): void {
    this.#cursor(priority).ready(position);
  }

  #cursor(priority: number): Cursor {
    if (priority === defaultPriority) return this.#defaultCursor;
    this.#byPriority ??= Array.from({ length: priorityMax + 1 }, () => new Cursor());
    return this.#byPriority[priority]!;
  }
}

/**
 * The cursor of one priority. Messages below `next` have a holder, are being settled, were skipped, or are in
 * `returned`.
 */
class Cursor {
  #next = 0;
  readonly #returned = new Heap();

  ready(position: number): void {
    // The cursor has not passed this position yet, and will come to it anyway.
    if (position >= this.#next) return;
    this.#returned.push(position);
    if (this.#returned.size <= returnedMax) return;
    this.#next = this.#returned.firstKey;
    this.#returned.clear();
  }

  find(
    list: QueueMessages,
    priority: number,
    examine: ExamineMessage,
  ): CursorDecision<'none' | 'take' | 'wait' | 'stop'> {
    if (this.#returned.size > 0) {
      const found = this.#findReturned(list, examine);
      if (found !== cursorDecision.none) return found;
    }
    while (list.findFromOf(priority, this.#next)) {
      const { position } = list;
      this.#next = position + 1;
      if (list.holder !== noHolder) continue;
      const found = examine(list);
      const isUndecided = found === cursorDecision.wait || found === cursorDecision.stop;
      // The next search must examine this message again. `examine` may have moved `#next` further back already.
      if (isUndecided && position < this.#next) this.#next = position;
      if (found !== cursorDecision.pass) return found;
    }
    return cursorDecision.none;
  }

  #findReturned(list: QueueMessages, examine: ExamineMessage): CursorDecision<'none' | 'take' | 'wait' | 'stop'> {
    const returned = this.#returned;
    while (returned.size > 0) {
      const position = returned.firstKey;
      returned.pop();
      if (!list.find(position) || list.holder !== noHolder) continue;
      const found = examine(list);
      if (found === cursorDecision.wait || found === cursorDecision.stop) this.ready(position);
      if (found !== cursorDecision.pass) return found;
    }
    return cursorDecision.none;
  }
}
