import type { Message } from '../../model/effects.ts';
import type { MessageFilter } from '../../model/message-filter.ts';

/** A selector that topic subscriptions share. It is evaluated once per message. */
export class TopicFilter {
  readonly selector: string;
  readonly #filter: MessageFilter;
  /** Round and result of the last evaluation. */
  #round = 0;
  #matches = false;
  users = 0;

  constructor(selector: string, filter: MessageFilter) {
    this.selector = selector;
    this.#filter = filter;
  }

  /** `round` is different for each message. */
  matches(message: Message, round: number): boolean {
    if (round !== this.#round) {
      this.#round = round;
      this.#matches = this.#filter.matches(message, false, 1);
    }
    return this.#matches;
  }
}

/** The selectors of the current topic subscriptions. */
export class TopicFilters {
  readonly #filterOf: (selector: string) => MessageFilter;
  readonly #bySelector = new Map<string, TopicFilter>();

  constructor(filterOf: (selector: string) => MessageFilter) {
    this.#filterOf = filterOf;
  }

  /** An empty selector returns null, which matches all messages. */
  acquire(selector: string): TopicFilter | null {
    if (selector === '') return null;
    const filter = this.#bySelector.getOrInsertComputed(
      selector,
      () => new TopicFilter(selector, this.#filterOf(selector)),
    );
    filter.users++;
    return filter;
  }

  release(filter: TopicFilter | null): void {
    if (filter !== null && --filter.users === 0) this.#bySelector.delete(filter.selector);
  }

  clear(): void {
    this.#bySelector.clear();
  }
}
