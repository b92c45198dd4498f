import { dead, isTopic, isMatch, policyOf, selects } from './rules.ts';
import type { KeyResult, MessageKey } from '../../../src/index.ts';

/** A message in one queue. */
export interface Copy {
  readonly body: string;
  queue: string;
  /** Its place in the order of all messages. */
  readonly order: number;
  /** Other queues may have got the same message. Its dead letter may then be a copy, with a later position. */
  readonly isShared: boolean;
  readonly priority: number;
  readonly group: string;
  readonly closes: boolean;
  /** Infinity: never. */
  expiresAt: number;
  notBefore: number;
  /** The sender has asked that the message become a dead letter when it expires. */
  readonly asked: boolean;
  /** It is lost with the master. */
  readonly isNonPersistent: boolean;
  count: number;
  /** How many of the counted deliveries have ended with a lost connection. */
  lost: number;
  /** It has been delivered. */
  had: boolean;
  isDead: boolean;
  /** The message's key and alias, as long as it is the current message of that key. */
  keys: readonly string[];
  isOutdated: boolean;
  holder: Subscription | null;
  /** The ownership of its group when it was delivered. */
  ownership: GroupOwnership | null;
}

/** A consumer's ownership of a group. */
export interface GroupOwnership {
  readonly owner: Subscription;
  /** The group may move to another consumer, after a SUBSCRIBE, a change of master or its closing message. */
  canMove: boolean;
}

/** An unacknowledged message of a queue, or of a topic (`copy` null), which is not stored. */
export interface Held {
  readonly tag: number;
  readonly position: number;
  /** It was delivered by an earlier master. */
  isReported?: boolean;
  /** The message was open when a timeout under this master let the consumer keep its messages. */
  isKept?: boolean;
  readonly body: string;
  readonly copy: Copy | null;
  /** Only for a topic message. */
  readonly waited: Waiting | null;
}

export interface SubscribeOptions {
  /** Names and patterns. */
  readonly parts: readonly string[];
  readonly selector: string;
  readonly prefetch: number;
  readonly rank: number;
  readonly isExclusive: boolean;
  /** A subscription with a timeout is a `lockstep-worker`, so its timeout runs independently of other subscriptions. */
  readonly ackTimeoutMs: number;
  readonly noLocal: boolean;
  readonly durableName: string | null;
}

export interface Waiting {
  readonly body: string;
  readonly expiresAt: number;
  /** False: the message was published while the old master did not reach all nodes, so it may be lost. */
  readonly isSure: boolean;
  /** Deliveries so far. */
  readonly count: number;
}

export interface Subscription extends SubscribeOptions {
  readonly session: string;
  readonly number: number;
  /** In the order of delivery. */
  held: Held[];
  /** Topic messages that wait for it, in order. */
  waiting: Waiting[];
  timeout?: Timeout;
  /** The messages that the subscription has lost by a timeout and has not settled since, as queue and position. */
  readonly timedOut: Set<string>;
}

/** The acknowledgement timeout of a subscription. */
export interface Timeout {
  /** The oldest open delivery. `since` is the time at which it became the oldest. */
  oldest: Held | undefined;
  since: number;
  hasSettledOthers: boolean;
  /** The queues in which the subscription has lost all its messages since its last settlement. */
  readonly stalledIn: Set<string>;
  /** The subscription has settled nothing since it got the message `copy`, which was in `queue`. */
  hangsOn: { readonly copy: Copy; readonly queue: string } | null;
}

/** A queue that gets the messages of a topic. */
export interface Binding {
  readonly queue: string;
  readonly topic: string;
  readonly selector: string;
  /** The queue does not get the messages of this client. */
  readonly notFrom: string;
}

/** The sender of a message. */
export interface Sender {
  readonly session: string;
  readonly client: string;
}

/** A delayed topic message, which is in a separate queue until it is due. */
interface Job {
  readonly copy: Copy;
  readonly destination: string;
  readonly sent: Sent;
}

/** The properties of a sent message, without its body. */
export interface Sent {
  readonly priority: number;
  readonly group: string;
  readonly closes: boolean;
  readonly ttlMs: number;
  readonly delayMs: number;
  readonly persistence: 'yes' | 'no' | 'unsaid';
  readonly key: MessageKey | undefined;
}

export type Outcome = 'ack' | 'discard' | 'requeue' | 'delay' | 'dead-letter' | 'return';

function hasNoDeadLetter({ queue, isNonPersistent }: Copy): boolean {
  return policyOf(queue).deadLetterQueue === null || isNonPersistent;
}

/** A simple model of queues, topics and consumers, with the rules that users know. */
export class Model {
  now = 0;
  /** True while the master's last messages do not reach all nodes. */
  isCut = false;
  copies: Copy[] = [];
  subscriptions: Subscription[] = [];
  bindings: Binding[] = [];
  readonly paused: Set<string> = new Set();
  /** Owners whose temporary queues exist. */
  readonly owners: Set<string> = new Set();
  /** By queue and name of the group. */
  readonly ownerships: Map<string, GroupOwnership> = new Map();
  /** The bodies of the outdated messages that the master has had to remove. */
  readonly #outdated = new Set<string>();
  #masterSince = -Infinity;
  #jobs: Job[] = [];
  #order = 0;

  in(queue: string): Copy[] {
    const copies = this.copies.filter((copy) => copy.queue === queue);
    return copies.sort((a, b) => b.priority - a.priority || a.order - b.order);
  }

  #withKey(queue: string, { name, alias }: MessageKey): Copy[] {
    return this.in(queue).filter(({ keys }) => keys.includes(name) || keys.includes(alias));
  }

  /** The answer that a SEND with the key would get now. */
  outcomeOf(queue: string, key: MessageKey): KeyResult['outcome'] {
    const exists = this.#withKey(queue, key).length > 0;
    if (key.action === 'remove') return exists ? 'removed' : 'absent';
    return exists && key.action === 'keep' ? 'kept' : 'stored';
  }

  /**
   * Whether an outdated message may still be stored. If a node may have held the message at a new master's first
   * attempt to remove it, the master removes it only at its next attempt.
   */
  mayLinger(body: string): boolean {
    return this.#outdated.has(body) && this.now < this.#masterSince + 250;
  }

  /** True: the new message is stored. */
  #applyKey(queue: string, key: MessageKey): boolean {
    const outcome = this.outcomeOf(queue, key);
    for (const copy of outcome === 'kept' ? [] : this.#withKey(queue, key)) {
      Object.assign(copy, { keys: [], isOutdated: true });
      if (copy.holder !== null) continue;
      this.#outdated.add(copy.body);
      this.#remove(copy);
    }
    return outcome === 'stored';
  }

  /** Sends to each part of a composite destination. Queues share one message, and each topic gets its own. */
  send(destination: string, body: string, sent: Sent, from: Sender): void {
    if (sent.key !== undefined && !this.#applyKey(destination, sent.key)) return;
    const order = ++this.#order;
    const shared = { ...sent, isShared: destination.includes(',') };
    const expiresAt = sent.ttlMs === 0 ? Infinity : this.now + sent.ttlMs;
    for (const part of destination.split(',')) {
      if (!isTopic(part)) {
        this.#put(part, order, body, shared);
        continue;
      }
      const own = ++this.#order;
      if (sent.delayMs > 0) {
        const copy = this.#put('/scheduled/jobs', own, body, { ...shared, ttlMs: 0 });
        if (copy !== null) this.#jobs.push({ copy, destination: part, sent });
        continue;
      }
      for (const one of this.subscriptions) {
        const isWanted =
          one.durableName === null && one.parts.some((wanted) => isTopic(wanted) && isMatch(wanted, part));
        const isOwn = one.noLocal && one.session === from.session;
        if (isWanted && !isOwn && selects(one.selector, body))
          one.waiting.push({ body, expiresAt, isSure: !this.isCut, count: 0 });
      }
      // The queues of a topic make dead letters of non-persistent messages, too.
      const persistence = sent.persistence === 'no' ? 'unsaid' : sent.persistence;
      for (const { queue, topic, selector, notFrom } of this.bindings) {
        const isOwn = notFrom !== '' && notFrom === from.client;
        if (isMatch(topic, part) && selects(selector, body) && !isOwn)
          this.#put(queue, own, body, { ...sent, persistence, isShared: true });
      }
    }
  }

  #put(
    queue: string,
    order: number,
    body: string,
    { priority, group, closes, isShared, ...sent }: Sent & Pick<Copy, 'isShared'>,
  ): Copy | null {
    const owner = /^\/remote-temp-queue\/1\.(.*)$/.exec(queue)?.[1];
    if (owner !== undefined && !this.owners.has(owner)) return null;
    const notBefore = this.now + sent.delayMs;
    const copy: Copy = {
      body,
      queue,
      order,
      isShared,
      priority,
      group,
      closes,
      notBefore,
      asked: sent.persistence === 'yes',
      expiresAt: sent.ttlMs === 0 ? Infinity : notBefore + sent.ttlMs,
      isNonPersistent: sent.persistence === 'no',
      count: 0,
      lost: 0,
      had: false,
      isDead: false,
      keys: sent.key === undefined ? [] : [sent.key.name, sent.key.alias || sent.key.name],
      isOutdated: false,
      holder: null,
      ownership: null,
    };
    this.copies.push(copy);
    return copy;
  }

  /** Sends the delayed topic messages that are due. */
  sendDue(): void {
    const due = this.#jobs.filter(({ copy }) => copy.notBefore <= this.now);
    this.#jobs = this.#jobs.filter((job) => !due.includes(job));
    for (const { copy, destination, sent } of due.sort((a, b) => a.copy.notBefore - b.copy.notBefore)) {
      this.#remove(copy);
      // The broker itself sends the message now, so no-local does not apply. The message was stored until now, so it
      // does not count as non-persistent.
      const persistence = sent.persistence === 'no' ? 'unsaid' : sent.persistence;
      this.send(destination, copy.body, { ...sent, delayMs: 0, persistence }, { session: '', client: '' });
    }
  }

  /** A subscriber returns a topic message, which is redelivered before the waiting ones. */
  giveBack(one: Subscription, waited: Waiting): void {
    const count = waited.count + 1;
    if (count >= policyOf('/topic/t').maxDeliveries) return;
    const behind = one.waiting.findIndex((each) => each.count === 0);
    one.waiting.splice(behind === -1 ? one.waiting.length : behind, 0, { ...waited, isSure: true, count });
  }

  /** Ends a delivery. `delayMs` applies only to the outcome `delay`. */
  settle(held: Held, outcome: Outcome | 'lost', delayMs: number): void {
    const { copy } = held;
    // The message was lost with its master, or another consumer has it.
    if (copy === null || !this.copies.includes(copy) || copy.holder === null) return;
    copy.holder = null;
    copy.had = true;
    if (outcome === 'ack' || outcome === 'discard' || copy.isOutdated) return this.#remove(copy);
    if (outcome === 'return') return;
    copy.count++;
    if (outcome === 'lost') copy.lost++;
    const policy = policyOf(copy.queue);
    // Lost connections can make a dead letter, but they never destroy a message.
    const isTooMuch = hasNoDeadLetter(copy)
      ? outcome !== 'lost' && copy.count - copy.lost >= policy.maxDeliveries
      : copy.count >= policy.maxDeliveries;
    if ((outcome === 'dead-letter' || isTooMuch) && !copy.isDead && copy.queue !== dead)
      return this.#moveToDeadLetters(copy);
    const delay = policy.redeliveryDelay * policy.redeliveryBackoff ** (copy.count - 1);
    const leastMs = outcome === 'dead-letter' ? 1000 : 0;
    const usualMs = Math.max(leastMs, Math.min(delay, policy.redeliveryDelayMax));
    copy.notBefore = this.now + (outcome === 'delay' ? delayMs : usualMs);
  }

  #remove(copy: Copy): void {
    this.copies = this.copies.filter((one) => one !== copy);
  }

  #moveToDeadLetters(copy: Copy): void {
    if (hasNoDeadLetter(copy)) return this.#remove(copy);
    Object.assign(copy, { queue: dead, isDead: true, keys: [], expiresAt: Infinity, notBefore: 0 });
  }

  isExpired(copy: Copy): boolean {
    return copy.holder === null && copy.expiresAt <= this.now;
  }

  /** The broker has removed the expired message from its queue. */
  expire(copy: Copy): void {
    const { expired } = policyOf(copy.queue);
    if (expired === 'dead-letter' || copy.asked) this.#moveToDeadLetters(copy);
    else this.#remove(copy);
  }

  /** True if the subscription gets messages from the queue. */
  reads(one: Subscription, queue: string): boolean {
    if (one.durableName !== null) return queue === `/dsub/${one.durableName}`;
    return one.parts.some((part) => !isTopic(part) && isMatch(part, queue));
  }

  /**
   * True if the subscription could get the message now, apart from the claims of other consumers and from its prefetch
   * window.
   */
  mayGet(one: Subscription, copy: Copy): boolean {
    const selector = one.durableName === null ? one.selector : '';
    const isDue = copy.notBefore <= this.now && !this.isExpired(copy);
    const isReady = copy.holder === null && isDue && !this.paused.has(copy.queue);
    return isReady && this.reads(one, copy.queue) && selects(selector, copy.body);
  }

  /** A subscription's queues share one prefetch window, and its topics another. */
  hasRoom({ held, prefetch, ackTimeoutMs }: Subscription, isForTopic: boolean): boolean {
    // Messages of a deleted queue take no room.
    const taken = held.filter(({ copy }) => (copy === null ? isForTopic : !isForTopic && this.copies.includes(copy)));
    const isPaused = ackTimeoutMs > 0 && taken.some(({ copy }) => copy !== null && mustRunAlone(copy));
    return taken.length < prefetch && !isPaused;
  }

  /** Without `queue`: in all queues. */
  heldIn({ held }: Subscription, queue?: string): Held[] {
    return held.filter(
      ({ copy }) => copy !== null && copy.queue === (queue ?? copy.queue) && this.copies.includes(copy),
    );
  }

  /** Call it whenever the subscription's oldest message may have changed. */
  timeoutOf(one: Subscription): Timeout {
    const [oldest] = this.heldIn(one);
    const start = { oldest, since: this.now, hasSettledOthers: false };
    one.timeout ??= { ...start, stalledIn: new Set(), hangsOn: null };
    return one.timeout.oldest === oldest ? one.timeout : Object.assign(one.timeout, start);
  }

  isStalled(one: Subscription, queue: string): boolean {
    return this.timeoutOf(one).stalledIn.has(queue);
  }

  /** The other consumers of the queue that do not hang, and that do not stand by for an exclusive consumer. */
  healthyRivals(one: Subscription, queue: string): Subscription[] {
    const all = this.subscriptions.filter((each) => this.reads(each, queue));
    const candidates = all.filter((each) => each.isExclusive && !this.isStalled(each, queue));
    const served = candidates.length > 0 ? candidates : all;
    if (candidates.includes(one)) return [];
    return served.filter((each) => each !== one && this.timeoutOf(each).hangsOn === null);
  }

  /** True if the subscription hangs, and a returned message of the queue waits for a healthy consumer. */
  isHeldBack(one: Subscription, queue: string): boolean {
    const rivals = this.timeoutOf(one).hangsOn === null ? [] : this.healthyRivals(one, queue);
    return this.in(queue).some((copy) => copy.had && rivals.some((each) => this.mayGet(each, copy)));
  }

  /**
   * True if the subscription has stalled in a queue that has other consumers. It then gets only one message at a time,
   * and already holds that one.
   */
  isRationed(one: Subscription, queue: string): boolean {
    return this.hasRival(one, queue) && this.isStalled(one, queue) && this.heldIn(one, queue).length > 0;
  }

  hasRival(one: Subscription, queue: string): boolean {
    return this.subscriptions.some((other) => other !== one && this.reads(other, queue));
  }

  leave(one: Subscription, isLost: boolean): void {
    const oldest = one.held.find(({ copy }) => copy !== null && this.copies.includes(copy));
    for (const held of one.held) this.settle(held, isLost && held === oldest ? 'lost' : 'return', 0);
    this.subscriptions = this.subscriptions.filter((other) => other !== one);
  }

  /** Deletes the queue with its messages. */
  dropQueue(queue: string): void {
    this.copies = this.copies.filter((copy) => copy.queue !== queue);
  }

  /** A change of master: a group keeps its owner only if the owner holds messages of the group. */
  masterChanged(): void {
    this.#masterSince = this.now;
    for (const one of this.subscriptions) {
      delete one.timeout;
      for (const held of one.held) Object.assign(held, { isReported: true, isKept: false });
      this.timeoutOf(one);
    }
    for (const [key, ownership] of this.ownerships) {
      const isHeld = this.copies.some((copy) => copy.holder !== null && copy.ownership === ownership);
      if (isHeld) ownership.canMove = true;
      else this.ownerships.delete(key);
    }
  }
}

/** A job runs alone after two lost connections, and after one if it is in its last attempt. */
function mustRunAlone({ lost, count, queue }: Copy): boolean {
  return lost > 1 || (lost === 1 && count + 1 >= policyOf(queue).maxDeliveries);
}
