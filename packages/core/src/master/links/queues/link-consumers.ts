import { BoundedCache, hostOf } from '@lockstep/kernel';

import { noConsumerAttributes } from '../../../model/consumer-attributes.ts';
import type { ConsumerAttributes } from '../../../model/consumer-attributes.ts';
import type { Message } from '../../../model/effects.ts';
import type { MessageFilter } from '../../../model/message-filter.ts';
import { PrefetchWindow } from '../../../model/prefetch-window.ts';
import { readOriginInQueue } from '../../../model/read-message.ts';
import type { ConsumerKey } from '../../../protocol/messages.ts';
import type { Queue } from '../../../state/queues/queue.ts';
import type { Timers } from '../../../time/timers.ts';
import type { ConsumerNode } from '../../dispatch/consumer.ts';
import { linkSelectorPrefix } from '../../dispatch/dispatcher.ts';
import type { Dispatcher } from '../../dispatch/dispatcher.ts';
import type { DispatchConsumer } from '../../dispatch/queue-dispatch.ts';
import { linkPatienceMs } from './awaited-links.ts';
import type { RefusedMessages } from './refused-messages.ts';
import type {
  ChosenLinkCredit,
  LinkChoice,
  OfferedMessage,
  QueueOnLink,
  RemoteConsumer,
  RemoteDemand,
} from './remote-demand.ts';

/** Below every client's priority. A link's priority is this less its distance, so local consumers come first. */
const lowestPriority = -1_000_000_000;
/** Higher than every client's priority: the links have already compared the exclusive consumers of all brokers. */
const exclusivePriority = Number.MAX_SAFE_INTEGER;
/** Delay before messages that no link accepted are offered again, milliseconds. */
const retryMs = 1000;
/** Memory for a compiled selector, for each character of its text. */
const filterBytesPerCharacter = 64;

/** A queue message that was assigned to a link. */
export interface AssignedMessage extends ChosenLinkCredit {
  readonly consumer: DispatchConsumer;
  readonly queue: string;
  readonly position: number;
}

export interface LinkConsumersPorts {
  readonly dispatcher: Dispatcher;
  readonly queues: ReadonlyMap<string, Queue>;
  /** The queue belongs to one connection of this broker: its messages stay on this broker. */
  readonly isOwnedByConnection: (queue: string) => boolean;
  readonly filterOf: (selector: string) => MessageFilter;
  /** The messages that pause, because a neighbour has refused them for their size. */
  readonly refused: RefusedMessages;
  readonly timers: Timers;
}

/** The prefetch window of a link's consumer. It counts nothing itself, and asks the link for its capacity. */
class LinkPrefetchWindow extends PrefetchWindow {
  readonly #hasLinkCapacity: () => boolean;

  constructor(hasLinkCapacity: () => boolean) {
    super(Infinity, Infinity);
    this.#hasLinkCapacity = hasLinkCapacity;
  }

  override get hasCapacity(): boolean {
    return this.#hasLinkCapacity();
  }

  override admits(): boolean {
    return this.#hasLinkCapacity();
  }
}

/** The consumer that stands for the demand for a queue behind a link. */
interface LinkConsumer {
  readonly consumer: DispatchConsumer;
  /**
   * The demand as of the last update. `peer` is the broker at the other end of the link, and `brokers` are those that
   * have the demand. With `selectors` null, they want all messages.
   */
  remote: RemoteConsumer;
  /** The credit for the message that `#matches` has just accepted. */
  chosen: ChosenLinkCredit | null;
  /** When a broker behind the link became unreachable; null: the consumer waits for no broker. */
  unreachableSinceMs: number | null;
  /** `linkPatienceMs` has passed since `unreachableSinceMs`. */
  hasWaitExpired: boolean;
  /** The link has declined a message, and a timer will soon offer all of the queue's messages to the link again. */
  isRetrying: boolean;
  /**
   * The first message since the last retry that is wanted behind the link, but found no credit. That happens when the
   * link has credit left only for demand with other selectors.
   */
  passedOver: OfferedMessage | null;
}

/**
 * Represents the *demand* of linked brokers, their wish for a queue's messages, in the dispatcher. Each queue has one
 * consumer for each link with demand. So the dispatcher treats a link like any consumer: it can be the queue's
 * exclusive consumer, or *own* a message group, whose messages must all go to one consumer.
 *
 * For example, /queue/jobs has a worker here and one at Lyon. The local worker ranks first. While its prefetch window
 * is full, the link's consumer gets the messages, as far as Lyon has granted *credit*: a number of messages that it
 * accepts. Each message takes these steps:
 *
 * 1. The dispatcher asks the link's consumer whether it takes the message, as if it evaluated a selector (`#matches`).
 * 2. After a yes, `deliver` follows at once, and uses the credit that `#matches` has chosen.
 * 3. `QueueBinder` collects the message (`takeAssigned`), and logs that it moves from its queue to the link.
 *
 * The dispatcher takes a selector's no as final, and does not offer that message again. But a link's no can be
 * temporary. Invariant: after a temporary no, a timer has the message offered again (`#retryLater`, `examineAt`). After
 * a change of the demand, all messages are offered again at once (`#update`).
 */
export class LinkConsumers implements ConsumerNode {
  /** Empty, because these consumers are not local clients. */
  readonly node = '';
  readonly isAttached = true;
  readonly #remoteDemand: RemoteDemand;
  readonly #ports: LinkConsumersPorts;
  /** By queue, then link. */
  readonly #byQueue = new Map<string, Map<string, LinkConsumer>>();
  /** The same consumers, by `Consumer.key`. */
  readonly #byKey = new Map<ConsumerKey, LinkConsumer>();
  #lastKey = 0;
  /** The messages that `deliver` has given to links, until `takeAssigned` collects them. */
  #assigned: AssignedMessage[] = [];
  /** The compiled selectors of the consumers behind the links, by their text. */
  readonly #filters = new BoundedCache<MessageFilter>();

  constructor(remoteDemand: RemoteDemand, ports: LinkConsumersPorts) {
    this.#remoteDemand = remoteDemand;
    this.#ports = ports;
  }

  /** Updates the consumers of a queue after its demand changed or the queue was created. */
  updateDemand(queue: string): void {
    const wanted = this.#ports.queues.has(queue) ? this.#remoteDemand.consumersFor(queue) : [];
    const added = new Map(wanted.map((remote) => [remote.link, remote]));
    for (const [link, known] of this.#byQueue.get(queue) ?? []) {
      const remote = added.get(link);
      added.delete(link);
      if (this.#mustWaitForBroker(known, remote)) this.#waitForBroker(known);
      else if (remote === undefined) this.#remove(known);
      else this.#update(known, remote);
    }
    for (const remote of added.values()) this.#add(queue, remote);
  }

  /**
   * Gives the link back the groups that it had under the previous master, if the queue still has demand behind that
   * link.
   */
  restoreGroups(queue: string, link: string, groups: readonly number[]): void {
    this.updateDemand(queue);
    const consumer = this.#byQueue.get(queue)?.get(link)?.consumer;
    for (const group of groups) consumer?.dispatch.picker.restoreGroup(consumer, group);
  }

  /** Restarts the consumers whose links have capacity again. Returns whether any has messages to take. */
  resume(resumed: readonly QueueOnLink[]): boolean {
    let hasWork = false;
    for (const [queue, link] of resumed) {
      const consumer = this.#byQueue.get(queue)?.get(link)?.consumer;
      consumer?.dispatch.line.start(consumer);
      // `isAwake`: the queue is in the dispatcher's list of queues with work.
      hasWork ||= consumer?.dispatch.isAwake === true;
    }
    return hasWork;
  }

  /** Returns the messages assigned to links since the last call, in order. */
  takeAssigned(): readonly AssignedMessage[] {
    const assigned = this.#assigned;
    if (assigned.length > 0) this.#assigned = [];
    return assigned;
  }

  /** Restores messages that the log did not accept: the next `takeAssigned` returns them again. */
  restoreAssigned(assigned: readonly AssignedMessage[]): void {
    this.#assigned = [...assigned, ...this.#assigned];
  }

  close(): void {
    for (const known of this.#byKey.values()) this.#remove(known);
  }

  /**
   * Returns the filter for the consumers of a link. The dispatcher uses it only for a queue in which the link has a
   * consumer, so both lookups succeed.
   */
  filterOf(link: string): MessageFilter {
    return {
      matches: (message, redelivered, deliveryCount) => {
        const selects = (text: string): boolean =>
          this.#compileSelector(text).matches(message, redelivered, deliveryCount);
        return this.#matches(this.#byQueue.get(message.destination)!.get(link)!, message, selects);
      },
    };
  }

  /**
   * Called by the dispatcher directly after `#matches` has accepted the message, so `chosen` is that message's credit.
   */
  deliver(key: ConsumerKey, position: number, size: number): void {
    const { consumer, chosen } = this.#byKey.get(key)!;
    const queue = consumer.dispatch.queue.name;
    this.#remoteDemand.reserve(chosen!, queue, size);
    const { link, creditKey } = chosen!;
    this.#assigned.push({ consumer, queue, position, link, creditKey });
  }

  #compileSelector(selector: string): MessageFilter {
    let filter = this.#filters.get(selector);
    if (filter === undefined) {
      filter = this.#ports.filterOf(selector);
      this.#filters.set(selector, filter, selector.length * filterBytesPerCharacter);
    }
    return filter;
  }

  #add(queue: string, remote: RemoteConsumer): void {
    const key = ++this.#lastKey;
    const window = new LinkPrefetchWindow(() => this.#remoteDemand.hasCapacity(queue, remote.link));
    // The prefetch values are placeholders, because `window` replaces the window that they would describe.
    const request = {
      consumer: key,
      destination: queue,
      prefetchMessages: 1,
      prefetchBytes: 1,
      window: 0,
      declaration: null,
    };
    const consumer = this.#ports.dispatcher.subscribeLink(
      this,
      { ...request, attributes: attributesOf(remote) },
      window,
    );
    const known = {
      consumer,
      remote,
      chosen: null,
      unreachableSinceMs: null,
      hasWaitExpired: false,
      isRetrying: false,
      passedOver: null,
    };
    this.#byKey.set(key, known);
    this.#byQueue.getOrInsertComputed(queue, () => new Map()).set(remote.link, known);
    consumer.dispatch.line.start(consumer);
  }

  /**
   * Applies the new demand. If it differs, `line.update` has all messages offered to the link again, because the link
   * may take some that it has declined. Otherwise `line.start` only lets the consumer receive.
   */
  #update(known: LinkConsumer, remote: RemoteConsumer): void {
    const { consumer } = known;
    const isSame = JSON.stringify(remote) === JSON.stringify(known.remote);
    // Other consumers have skipped the messages of the link's groups, because the link's old selectors matched them.
    // These messages are marked here, and are offered again later, when the new selectors are in place.
    if (String(remote.selectors) !== String(known.remote.selectors))
      consumer.dispatch.picker.offerGroupsAgain(consumer);
    known.remote = remote;
    known.unreachableSinceMs = null;
    known.hasWaitExpired = false;
    if (isSame) consumer.dispatch.line.start(consumer);
    else consumer.dispatch.line.update(consumer, attributesOf(remote));
  }

  #remove({ consumer, remote }: LinkConsumer): void {
    const { name } = consumer.dispatch.queue;
    const consumers = this.#byQueue.get(name)!;
    consumers.delete(remote.link);
    if (consumers.size === 0) this.#byQueue.delete(name);
    this.#byKey.delete(consumer.key);
    this.#ports.dispatcher.unsubscribe(consumer);
  }

  /**
   * True while the link's consumer must stay although its demand is gone, for `linkPatienceMs` at most. If a broker has
   * only become unreachable, its clients may still hold messages. Later messages of the same group, or of a queue with
   * an exclusive consumer there, must not go to another consumer meanwhile.
   *
   * `next` is the new demand; undefined: there is none.
   */
  #mustWaitForBroker({ consumer, remote, hasWaitExpired }: LinkConsumer, next: RemoteConsumer | undefined): boolean {
    if (hasWaitExpired) return false;
    const losesExclusivePlace = remote.exclusive && next?.exclusive !== true;
    // `hasGroups` is true once any message of the queue has had a group, even if this link owns none.
    const mayLoseGroups = next === undefined && consumer.dispatch.picker.hasGroups;
    if (!losesExclusivePlace && !mayLoseGroups) return false;
    const host = hostOf(consumer.dispatch.queue.name);
    return remote.brokers.some((broker) => !this.#remoteDemand.isReachable(broker, host));
  }

  /** Updates the queue again after `linkPatienceMs`, unless the demand has returned by then. */
  #waitForBroker(known: LinkConsumer): void {
    if (known.unreachableSinceMs !== null) return;
    const { consumer } = known;
    const sinceMs = this.#ports.dispatcher.now();
    known.unreachableSinceMs = sinceMs;
    this.#ports.timers.after(linkPatienceMs, () => {
      const isSameWait = known.unreachableSinceMs === sinceMs && !known.hasWaitExpired;
      if (!isSameWait || consumer.isGone) return;
      known.hasWaitExpired = true;
      this.updateDemand(consumer.dispatch.queue.name);
    });
  }

  /**
   * The link's answer to a message. The cursor of the queue's `list` is on that message. The dispatcher asks in two
   * situations:
   *
   * - It seeks a message for this link. True: the link takes the message now, with the credit in `chosen`.
   * - It seeks one for another consumer, but this link owns the message's group. True: the message waits for the link.
   */
  #matches(known: LinkConsumer, message: Message, selects: (selector: string) => boolean): boolean {
    const { consumer, remote } = known;
    const { name, list } = consumer.dispatch.queue;
    const { size, position, group } = list;

    // These reasons hold until the demand changes, so they need no timer.
    if (size > remote.bytesMax || remote.selectors?.some(selects) === false) return false;
    // `path` lists the brokers that the message has passed.
    const { path, arrivedMs } = readOriginInQueue(message);
    // The queue behind the link is bound to the same topics, so it has its own copy of a message that began here.
    if (remote.hasOwnCopies && path.length === 0) return false;

    // This message has a group, and has come here from the link's peer. If some of the group's messages went back to
    // the peer, while a consumer here or further on takes the others, two consumers would share the group.
    const hasGroup = group !== 0;
    const splitsGroup = hasGroup && path.includes(remote.peer) && this.#isWantedAhead(consumer, path, selects);
    // Both reasons can pass: the other consumer may leave, and the queue may stop belonging to one connection. Neither
    // event changes the link's demand, so only a timer can have the message offered again.
    if (splitsGroup || this.#ports.isOwnedByConnection(name)) return this.#retryLater(known);

    const offered = { destination: name, path, arrivedMs, bytes: size, selects };
    // A message pauses if the peer has lately refused it for its size.
    const pausedUntilMs = this.#ports.refused.findRetryMs(name, position, remote.peer);
    // The choice is the credit to use, a time before which the link does not take the message, or null for no.
    const choice: LinkChoice = pausedUntilMs ?? this.#remoteDemand.choose(offered, remote.link);
    const isPostponed = typeof choice === 'number';
    if (isPostponed) {
      this.#ports.dispatcher.examineAt(name, position, choice);
      return false;
    }

    const isAskedAsGroupOwner = !consumer.dispatch.picker.isSearchingFor(consumer);
    if (isAskedAsGroupOwner) return choice !== null || this.#keepsGroup(known, offered);
    if (choice === null) {
      const lacksOnlyCredit = this.#remoteDemand.isWantedBehind(offered, remote.link);
      if (lacksOnlyCredit) known.passedOver ??= offered;
      return this.#retryLater(known);
    }
    if (this.#wouldOvertake(known, choice)) return this.#retryLater(known);
    known.chosen = choice;
    return true;
  }

  /**
   * The link owns the message's group, but cannot take the message now. True: the message waits, because the link only
   * lacks credit or capacity, like a client with a full window. False: the link does not want the message, and loses
   * the group as soon as none of the group's messages is in flight.
   */
  #keepsGroup(known: LinkConsumer, offered: OfferedMessage): boolean {
    const lacksOnlyCredit = this.#remoteDemand.isWantedBehind(offered, known.remote.link);
    if (lacksOnlyCredit || !known.consumer.window.hasCapacity) return true;
    return this.#retryLater(known);
  }

  /**
   * Whether the chosen message would overtake `passedOver`, an older message that can use the same credit by now. The
   * link then declines the chosen message, and the retry begins with the older one.
   */
  #wouldOvertake({ passedOver, remote }: LinkConsumer, { creditKey }: ChosenLinkCredit): boolean {
    if (passedOver === null) return false;
    const choice = this.#remoteDemand.choose(passedOver, remote.link);
    const isTaken = choice !== null && typeof choice !== 'number';
    return isTaken && choice.creditKey === creditKey;
  }

  /**
   * True if the message is selected by a client here, or by the demand behind a link whose peer the message has not
   * passed yet.
   */
  #isWantedAhead(
    { dispatch }: DispatchConsumer,
    path: readonly string[],
    selects: (selector: string) => boolean,
  ): boolean {
    for (const other of dispatch.consumers) {
      // A consumer on *standby* gets nothing while another one is the exclusive consumer.
      if (dispatch.exclusive.isStandby(other)) continue;
      // Null: the consumer is a client of this broker.
      const remote = other.receiver === this ? this.#byKey.get(other.key)!.remote : null;
      const { selector } = other.attributes;
      const isWanted =
        remote === null
          ? selector === '' || selects(selector)
          : !path.includes(remote.peer) && (remote.selectors?.some(selects) ?? true);
      if (isWanted) return true;
    }
    return false;
  }

  /**
   * Declines a message for a reason that may be temporary. The result is always false, and a timer has all messages of
   * the queue offered to the link again. `line.update` with unchanged attributes does that.
   */
  #retryLater(known: LinkConsumer): false {
    if (known.isRetrying) return false;
    known.isRetrying = true;
    this.#ports.timers.after(retryMs, () => {
      const { consumer } = known;
      known.isRetrying = false;
      known.passedOver = null;
      if (!consumer.isGone) consumer.dispatch.line.update(consumer, consumer.attributes);
    });
    return false;
  }
}

/** The selector is only a name, by which the dispatcher finds `filterOf` for this link. */
function attributesOf({ link, distance, exclusive }: RemoteConsumer): ConsumerAttributes {
  // A link with the `distance` 0 has a client's default priority, and so competes with local consumers as an equal.
  const priorityByDistance = distance === 0 ? 0 : lowestPriority - distance;
  const priority = exclusive ? exclusivePriority : priorityByDistance;
  return { ...noConsumerAttributes, priority, exclusive, selector: linkSelectorPrefix + link };
}
