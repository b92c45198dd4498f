import type { MessageFilter } from '../../model/message-filter.ts';
import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import { QueuePlaces } from './queue-places.ts';
import { QueueCursors, cursorDecision } from './queue-cursors.ts';
import type { CursorDecision, ExamineMessage } from './queue-cursors.ts';

/** Messages examined for one view in a round, before the next view's turn. */
const examinedMax = 256;

/**
 * The progress of all consumers with one selector through their queue. A message that the selector rejects is examined
 * again only if it is returned, or the view is restarted.
 */
export class SelectorView {
  readonly selector: string;
  /** Null: the consumers have no selector, and take all messages. */
  readonly filter: MessageFilter | null;
  cursors: QueueCursors;
  /** Positions of selected messages that wait for their group's owner, by group key. */
  readonly waiting: Map<number, QueuePlaces> = new Map();
  /** The number of consumers that share the view. It ends with the last one. */
  consumers = 0;
  /** True if no message is available for this view, until `SelectorViews.makeReady` reports one. */
  isDry = false;
  /**
   * The last round of the dispatch in which this view was searched. The next two fields belong to that round: whether
   * the view must wait for the next round, and how many messages it has examined.
   */
  round = 0;
  mustWait = false;
  examined = 0;
  /** The message at which the view's search last had to wait. */
  stoppedAtPriority = 0;
  stoppedAtPosition = 0;

  constructor(selector: string, filter: MessageFilter | null, list: QueueMessages) {
    this.selector = selector;
    this.filter = filter;
    this.cursors = new QueueCursors(list);
  }

  waitingOf(group: number): QueuePlaces {
    let positions = this.waiting.get(group);
    if (positions === undefined) {
      positions = new QueuePlaces();
      this.waiting.set(group, positions);
    }
    return positions;
  }
}

/**
 * The views of a queue: one for each selector of its consumers.
 *
 * The dispatch of a queue asks its consumers in *rounds*. In each round, a view examines at most `examinedMax`
 * messages, so that a selector that matches nothing does not hold up the others. A view that has reached the end of the
 * queue is *dry*, and costs nothing until a message becomes ready.
 */
export class SelectorViews {
  readonly #list: QueueMessages;
  readonly #filterOf: (selector: string) => MessageFilter;
  readonly #views: SelectorView[] = [];
  /** Invariant: the number of views with `isDry`. */
  #dry = 0;
  #round = 0;
  #isLimitReached = false;
  #hasNewMessages = false;

  constructor(list: QueueMessages, filterOf: (selector: string) => MessageFilter) {
    this.#list = list;
    this.#filterOf = filterOf;
  }

  get all(): readonly SelectorView[] {
    return this.#views;
  }

  /** No consumer can receive anything: no view has an available message. */
  get areDry(): boolean {
    return this.#dry === this.#views.length;
  }

  /** Returns the view for one more consumer with that selector; empty: no selector. */
  join(selector: string): SelectorView {
    let view = this.#views.find((view) => view.selector === selector);
    if (view === undefined) {
      view = new SelectorView(selector, selector === '' ? null : this.#filterOf(selector), this.#list);
      this.#views.push(view);
    }
    view.consumers++;
    return view;
  }

  leave(view: SelectorView): void {
    view.consumers--;
    if (view.consumers > 0) return;
    this.#views.splice(this.#views.indexOf(view), 1);
    if (view.isDry) this.#dry--;
  }

  /** The view examines all messages again. */
  restart(view: SelectorView): void {
    view.cursors = new QueueCursors(this.#list);
    view.waiting.clear();
    if (view.isDry) this.#dry--;
    view.isDry = false;
  }

  restartAll(): void {
    for (const view of this.#views) this.restart(view);
  }

  /** Starts a round through the consumers, in which waiting views may continue. */
  startRound(): void {
    this.#round++;
    this.#isLimitReached = false;
    this.#hasNewMessages = false;
  }

  /** In this round a view reached its limit of examined messages: another round is needed. */
  get isLimitReached(): boolean {
    return this.#isLimitReached;
  }

  /** In this round a view was told of more messages: consumers that found nothing must be asked again. */
  get hasNewMessages(): boolean {
    return this.#hasNewMessages;
  }

  /**
   * `take`: the list has found the next message for the view's consumers. `none`: no message is available. `wait`: not
   * known in this round.
   */
  find(view: SelectorView, examine: ExamineMessage): CursorDecision<'none' | 'take' | 'wait' | 'stop'> {
    if (view.isDry) return cursorDecision.none;
    this.#continueInRound(view);
    if (view.mustWait) return cursorDecision.wait;
    const found = view.cursors.find(examine);
    if (found === cursorDecision.none) {
      view.isDry = true;
      this.#dry++;
    } else if (found === cursorDecision.wait) view.mustWait = true;
    return found;
  }

  /**
   * Counts a message that the view examines. False: the limit of this round is reached. A search in another view can
   * cause this call too. It checks a group's message against the selector of the group's owner, even if that owner has
   * no capacity and so does not search in this round.
   */
  mayExamine(view: SelectorView): boolean {
    this.#continueInRound(view);
    if (view.examined++ < examinedMax) return true;
    this.#isLimitReached = true;
    return false;
  }

  #continueInRound(view: SelectorView): void {
    if (view.round === this.#round) return;
    view.round = this.#round;
    view.mustWait = false;
    view.examined = 0;
  }

  /** The message at that position was added, lost its holder or became due: all views examine it (again). */
  makeReady(priority: number, position: number): void {
    for (const view of this.#views) {
      view.cursors.makeReady(priority, position);
      view.isDry = false;
    }
    this.#dry = 0;
  }

  /** Like `makeReady`, for that view alone. */
  makeReadyFor(view: SelectorView, priority: number, position: number): void {
    view.cursors.makeReady(priority, position);
    this.#hasNewMessages = true;
    if (!view.isDry) return;
    view.isDry = false;
    this.#dry--;
  }
}
