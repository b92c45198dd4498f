import { DestinationPattern } from '../../../model/destinations/destination-pattern.ts';
import type { MasterContext } from '../../master-context.ts';
import type { LocalDemand } from './local-demand.ts';

/** Messages that each subscriber of a pattern asks for at a time. */
const creditPerSubscriber = 100;
/** Queues and declarations that are examined for new patterns in one turn. */
const examinedPerTurn = 1000;

interface Subscribed {
  /** Undefined: the text is not a valid pattern, and matches nothing. */
  readonly pattern: DestinationPattern | undefined;
  /** The matching queues that may still hold messages from other brokers for the subscribers. */
  readonly queuesWithTransfers: Set<string>;
  /**
   * The matching queues that take no messages from other brokers. They are paused, or *declared*: the log states, for
   * example, that they are exclusive or bound to a topic.
   */
  readonly except: Set<string>;
  /** The names that may still have to be added to `except`; null: `except` is complete. */
  search: Iterator<string | null> | null;
}

/**
 * The demand and the capacity of this broker's subscribers to patterns of queues, such as `/queue/orders.>`. *Demand*
 * tells other brokers that these subscribers want messages, and *capacity* is how many they can take now. A parameter
 * `text` is such a pattern as a string.
 *
 * A pattern's demand lists the matching queues that other brokers must not send to (`except`). A new pattern needs a
 * search through all queues for that list, which can take many turns. Invariant: a pattern has no demand before its
 * list is complete.
 *
 * For example, a client subscribes to /queue/orders.> while /queue/orders.old is paused. The demand then has the credit
 * 100, and `except` has that queue. While 30 messages from links wait in matching queues, the free capacity is 70.
 */
export class PatternDemand {
  readonly #context: MasterContext;
  /**
   * By the pattern's text. `demandFor` adds an entry when it first finds subscribers, and removes it when it finds
   * none.
   */
  readonly #subscribed = new Map<string, Subscribed>();
  readonly #onChange: (pattern: string) => void;

  /** `onChange`: the demand for the pattern has changed, although its subscribers have not. */
  constructor(context: MasterContext, onChange: (pattern: string) => void) {
    this.#context = context;
    this.#onChange = onChange;
  }

  /**
   * True while the search for some pattern's `except` is unfinished. That pattern has no demand until further calls of
   * `advance` have finished the search.
   */
  get isSearching(): boolean {
    for (const { search } of this.#subscribed.values()) if (search !== null) return true;
    return false;
  }

  /** Continues the oldest unfinished search by one slice. Call it once in each turn. */
  advance(): void {
    for (const [text, subscribed] of this.#subscribed) {
      if (subscribed.search === null) continue;
      if (this.#continueSearch(subscribed)) this.#onChange(text);
      return;
    }
  }

  /** The queue was declared, paused or resumed, or has lost a declaration. */
  noteQueueChange(queue: string): void {
    for (const [text, subscribed] of this.#subscribed) if (this.#examine(subscribed, queue)) this.#onChange(text);
  }

  /** A message from another broker has been proposed for the queue. */
  noteArrival(queue: string): void {
    for (const { pattern, queuesWithTransfers } of this.#subscribed.values())
      if (pattern?.covers(queue) === true) queuesWithTransfers.add(queue);
  }

  /**
   * Null: the pattern has no subscribers, or its search is not finished. The first call for a pattern begins that
   * search.
   */
  demandFor(text: string): LocalDemand | null {
    const credit = this.totalCapacityOf(text);
    if (credit === 0) {
      this.#subscribed.delete(text);
      return null;
    }
    const { except, search } = this.#subscribed.get(text) ?? this.#add(text);
    if (search !== null) return null;
    const demand = { credit, durable: false, selectors: this.#selectorsOf(text) };
    return except.size === 0 ? demand : { ...demand, except: [...except] };
  }

  /**
   * The credit of all subscribers of the pattern, at all nodes. `connections` has one element for each node, whose
   * `topics` also counts the subscribers of queue patterns.
   */
  totalCapacityOf(text: string): number {
    let subscribers = 0;
    for (const { topics } of this.#context.connections.values()) subscribers += topics.get(text) ?? 0;
    return subscribers * creditPerSubscriber;
  }

  /**
   * Returns the subscribers' credit, less the messages that they have yet to settle in the queues to which other
   * brokers have sent. `isArriving`: whether messages for the queue are in flight in the log.
   */
  freeCapacityOf(text: string, isArriving: (queue: string) => boolean): number {
    const queuesWithTransfers = this.#subscribed.get(text)?.queuesWithTransfers;
    let free = this.totalCapacityOf(text);
    for (const queue of queuesWithTransfers ?? []) {
      const messages = this.#countDeliverable(queue);
      if (messages === 0 && !isArriving(queue)) queuesWithTransfers!.delete(queue);
      free -= messages;
      if (free <= 0) return 0;
    }
    return free;
  }

  /**
   * Counts the queue's messages that consumers hold or will get. That is normally the whole queue. But only the held
   * messages count if the queue is paused, or if a client is idle and has therefore passed over the waiting messages.
   */
  #countDeliverable(name: string): number {
    const { state, dispatcher } = this.#context;
    const queue = state.queues.get(name);
    if (queue === undefined) return 0;
    // A client is idle if it could receive a message now. One on *standby* cannot, because another consumer is the
    // queue's exclusive one.
    const hasIdleClient = [...dispatcher.consumersOf(name)].some(
      (consumer) =>
        consumer.isClient &&
        consumer.getsDeliveries &&
        consumer.window.hasCapacity &&
        !consumer.dispatch.exclusive.isStandby(consumer),
    );
    // `isDispatching`: the dispatcher has not finished its search, so the idle client may still get a message.
    const isPassedOver = queue.paused || (hasIdleClient && !dispatcher.isDispatching(name));
    return isPassedOver ? dispatcher.countConsumers(name).inFlight : queue.list.length;
  }

  /** Null: some subscriber has no selector. */
  #selectorsOf(text: string): readonly string[] | null {
    const selectors = new Set<string>();
    for (const { topics, patternSelectors } of this.#context.connections.values()) {
      if (!topics.has(text)) continue;
      const ofNode = patternSelectors.get(text);
      if (ofNode === undefined) return null;
      for (const selector of ofNode) selectors.add(selector);
    }
    return [...selectors].toSorted();
  }

  #add(text: string): Subscribed {
    const pattern = DestinationPattern.parse(text);
    const subscribed: Subscribed = {
      pattern,
      queuesWithTransfers: new Set(),
      except: new Set(),
      search: this.#candidates(text),
    };
    // Searches run one at a time, so that many new patterns do not make one turn long.
    const mayStart = !this.isSearching;
    this.#subscribed.set(text, subscribed);
    if (mayStart) this.#continueSearch(subscribed);
    return subscribed;
  }

  /** Yields the names that may match. Null is a step of the search that has found none. */
  *#candidates(text: string): Iterator<string | null> {
    const { declarations, messages } = this.#context.state;
    yield* messages.directory.candidates(text);
    // A declared queue is not in the directory while it is empty, so the declarations are searched too.
    for (const { queue } of declarations.all()) yield queue;
  }

  /** Examines the next slice of names. Returns true if the search has ended. */
  #continueSearch(subscribed: Subscribed): boolean {
    for (let examined = 0; subscribed.search !== null && examined < examinedPerTurn; examined++) {
      const next = subscribed.search.next();
      if (next.done === true) subscribed.search = null;
      else if (next.value !== null) this.#examine(subscribed, next.value);
    }
    return subscribed.search === null;
  }

  /** Adds the queue to `except`, or removes it, according to its present state. True: `except` has changed. */
  #examine({ pattern, except }: Subscribed, queue: string): boolean {
    const { declarations, queues } = this.#context.state;
    const isDeclared = declarations.keeps(queue);
    const isClosed = isDeclared || queues.get(queue)?.paused === true;
    if (!isClosed) return except.delete(queue);
    if (except.has(queue) || pattern?.covers(queue) !== true) return false;
    except.add(queue);
    return true;
  }
}
