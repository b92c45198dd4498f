import type { MessageOrEvicted } from './evicted-message.ts';

/** From this length on, if most delivered messages in the list are settled, the others move to `#stragglers`. */
const sparseLengthMin = 1024;

export interface Delivery {
  message: MessageOrEvicted;
  readonly count: number;
}

/** Unacknowledged messages of a topic subscription, by delivery tag. Tags increase by one. */
export class DeliveredMessages {
  /** Starts with the message of `#firstTag`; null: settled. */
  readonly #messages: (MessageOrEvicted | null)[] = [];
  #firstTag: number;
  /** The messages in `#messages` that are not settled. */
  #listed = 0;
  /**
   * Unsettled messages below `#firstTag`, by tag. In `#messages`, a message that is never settled would keep the slots
   * of all later messages alive.
   */
  #stragglers: Map<number, MessageOrEvicted> | null = null;
  /** Delivery counts of redelivered messages, by tag. */
  readonly #counts = new Map<number, number>();

  constructor(firstTag: number) {
    this.#firstTag = firstTag;
  }

  get nextTag(): number {
    return this.#firstTag + this.#messages.length;
  }

  /** `count`: deliveries of the message, including this one. Returns its tag. */
  add(message: MessageOrEvicted, count: number): number {
    const tag = this.nextTag;
    if (this.#messages.length >= sparseLengthMin && this.#messages.length > 4 * this.#listed) this.#moveStragglers();
    this.#messages.push(message);
    this.#listed++;
    if (count > 1) this.#counts.set(tag, count);
    return tag;
  }

  /** Null: the tag is unknown or already settled. */
  find(tag: number): MessageOrEvicted | null {
    return (tag < this.#firstTag ? this.#stragglers?.get(tag) : this.#messages[tag - this.#firstTag]) ?? null;
  }

  /** Like `find`, but removes the message. */
  take(tag: number): Delivery | null {
    const messages = this.#messages;
    const message = (tag < this.#firstTag ? this.#stragglers?.get(tag) : messages[tag - this.#firstTag]) ?? null;
    if (message === null) return null;
    const count = this.#counts.get(tag) ?? 1;
    if (count > 1) this.#counts.delete(tag);
    if (tag < this.#firstTag) this.#stragglers!.delete(tag);
    else {
      messages[tag - this.#firstTag] = null;
      this.#listed--;
      if (messages[0] === null) this.#dropSettledPrefix();
    }
    return { message, count };
  }

  list(): MessageOrEvicted[] {
    return [...(this.#stragglers?.values() ?? []), ...this.#messages.filter((message) => message !== null)];
  }

  replaceAll(replace: (message: MessageOrEvicted) => MessageOrEvicted): void {
    for (const [tag, message] of this.#stragglers ?? []) this.#stragglers!.set(tag, replace(message));
    for (const [i, message] of this.#messages.entries()) if (message !== null) this.#messages[i] = replace(message);
  }

  #moveStragglers(): void {
    for (const [i, message] of this.#messages.entries())
      if (message !== null) (this.#stragglers ??= new Map()).set(this.#firstTag + i, message);
    this.#firstTag += this.#messages.length;
    this.#messages.length = 0;
    this.#listed = 0;
  }

  #dropSettledPrefix(): void {
    const messages = this.#messages;
    let settled = 1;
    while (messages[settled] === null) settled++;
    if (settled < 64 && settled < messages.length) return;
    // Unlike `splice`, `pop` keeps the array's memory for the next message.
    if (messages.length === 1) messages.pop();
    else messages.splice(0, settled);
    this.#firstTag += settled;
  }
}
