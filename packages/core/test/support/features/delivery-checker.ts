import type { Effect } from '../../../src/index.ts';
import { bodyOf } from '../test-bench.ts';
import { require } from '../violation.ts';
import type { Copy, Model, Subscription, GroupOwnership } from './model.ts';
import { dead } from './rules.ts';

export type Delivery = Extract<Effect, { type: 'deliver' }>;

/** Where the broker has a choice, this class checks that the model allows the delivery that the broker has chosen. */
export class DeliveryChecker {
  readonly #model: Model;
  /** Messages that the current step has moved in the model. The broker may not have moved them yet. */
  readonly moved: Set<Copy> = new Set();
  /** The exclusive consumer that is served, by queue. */
  readonly #alone = new Map<string, Subscription>();
  /** The deliveries whose choice is not checked yet. */
  readonly #taken: { readonly one: Subscription; readonly copy: Copy }[] = [];
  /**
   * A consumer has stalled. Its node passes on no delivery until it has applied the return of the consumer's messages,
   * so the other nodes are ahead.
   */
  #hasLaggingNode = false;

  constructor(model: Model) {
    this.#model = model;
  }

  /** Checks the deliveries of one turn. */
  checkDeliveries(deliveries: readonly Delivery[]): void {
    for (const delivery of deliveries) {
      const { session, subscription } = delivery;
      const body = bodyOf(delivery.message);
      const what = `${body} of ${delivery.message.destination} to ${session}/${subscription}`;
      const one = this.#model.subscriptions.find((each) => each.session === session && each.number === subscription);
      require(one !== undefined, `${what}: the subscription does not exist`);
      const copy = this.#copyFor(one, delivery, body);
      require(this.#model.hasRoom(one, copy === null), `${what}: its prefetch window is full`);
      if (copy === null) {
        const at = one.waiting.findIndex((each) => each.body === body);
        one.waiting = one.waiting.filter(({ expiresAt, isSure }, i) => {
          return expiresAt > this.#model.now && (isSure || i >= at);
        });
        const next = one.waiting.shift() ?? null;
        require(next?.body === body, `${what}: ${next?.body} comes first`);
        require(delivery.deliveryCount === next.count + 1, `${what}: the delivery count is ${delivery.deliveryCount}`);
        require(delivery.redelivered === next.count > 0, `${what}: the redelivered mark is wrong`);
        one.held.push({ tag: delivery.tag, position: delivery.message.position, body, copy, waited: next });
        continue;
      }
      require(copy.holder === null, `${what}: ${copy.holder?.session} has it`);
      require(this.#model.mayGet(one, copy), `${what}: it must not get this message now`);
      if (copy.isDead && copy.isShared) copy.count = delivery.deliveryCount - 1;
      require(delivery.deliveryCount === copy.count + 1, `${what}: the delivery count is ${delivery.deliveryCount}`);
      // A dead letter can follow later ones, and is then marked as redelivered.
      const isMarked = copy.had || (copy.isDead && delivery.redelivered);
      require(delivery.redelivered === isMarked, `${what}: the redelivered mark is wrong`);
      require((delivery.message.deadLetter !== null) === copy.isDead, `${what}: the dead letter properties are wrong`);
      require(delivery.message.attributes?.key?.name === copy.keys[0], `${what}: the key is wrong`);
      this.#checkGroup(one, copy, what);
      copy.holder = one;
      one.held.push({ tag: delivery.tag, position: delivery.message.position, body, copy, waited: null });
      this.#model.timeoutOf(one);
      this.#taken.push({ one, copy });
    }
    if (!this.#hasLaggingNode) this.checkChoices();
  }

  /** The deliveries of one turn are in no order. Only messages that are still in their queues were skipped. */
  checkChoices(): void {
    this.#hasLaggingNode = false;
    for (const { one, copy } of this.#taken.splice(0)) this.#checkChoice(one, copy);
  }

  #copyFor(one: Subscription, { message, deliveryCount }: Delivery, body: string): Copy | null {
    const model = this.#model;
    const find = (): Copy[] =>
      model.copies.filter((copy) => {
        return copy.body === body && isAt(copy, message.destination) && model.reads(one, copy.queue);
      });
    // Two messages can have the same body: the dead letters from a queue and from a topic. The delivery count tells
    // them apart.
    const same = (): Copy | undefined =>
      find().find(({ holder, count }) => holder === null && count === deliveryCount - 1);
    // The delivery shows that the expired message has become a dead letter.
    const origin = message.deadLetter?.originalDestination ?? '';
    const expired = model.copies.find((copy) => copy.body === body && model.isExpired(copy) && isAt(copy, origin));
    if (message.deadLetter !== null && same() === undefined && expired !== undefined) model.expire(expired);
    const copy = same() ?? find().find(({ holder }) => holder === null) ?? find()[0];
    if (copy === undefined) require(one.parts.some((part) => part.startsWith('/topic/')), `${body} does not exist`);
    return copy ?? null;
  }

  #checkGroup(one: Subscription, copy: Copy, what: string): void {
    if (copy.group === '') return;
    const { ownerships, copies, subscriptions } = this.#model;
    const key = `${copy.queue} ${copy.group}`;
    const ownership = ownerships.get(key);
    if (ownership !== undefined && ownership.owner !== one) {
      const other = copies.find(({ holder, ownership: of }) => holder !== null && holder !== one && of === ownership);
      require(other === undefined, `${what}: ${other?.holder?.session} has ${other?.body} of its group`);
      const { owner } = ownership;
      const mayLose =
        ownership.canMove ||
        this.#model.isStalled(owner, copy.queue) ||
        !subscriptions.includes(owner) ||
        !this.#model.mayGet(owner, copy);
      require(mayLose || this.#alone.has(copy.queue), `${what}: its group is with ${owner.session}/${owner.number}`);
    }
    if (ownership?.owner !== one) ownerships.set(key, { owner: one, canMove: false });
    copy.ownership = ownerships.get(key)!;
    if (copy.closes) copy.ownership.canMove = true;
  }

  #checkChoice(one: Subscription, copy: Copy): void {
    const what = `${copy.body} of ${copy.queue} to ${one.session}/${one.number}`;
    for (const other of this.#model.in(copy.queue)) {
      if (other === copy) break;
      const isFree = other.group === '' || other.group === copy.group;
      const mayBeCopy = other.isDead && other.isShared;
      const isSkipped = isFree && !mayBeCopy && this.#model.mayGet(one, other);
      // A message that is being returned holds up only its own group.
      const isBack = other.group !== '' && other.had && !other.isDead;
      const isThere = isBack || (!this.moved.has(other) && !this.moved.has(copy));
      require(!isSkipped || !isThere, `${what}: ${other.body} comes before it`);
    }
    const others = this.#model.subscriptions.filter((each) => each !== one && this.#model.reads(each, copy.queue));
    const exclusive = others.filter(({ isExclusive }) => isExclusive);
    if (one.isExclusive || exclusive.length > 0) {
      if (!one.isExclusive && exclusive.every((each) => this.#model.isStalled(each, copy.queue))) return;
      // A stalled consumer keeps the exclusive place only until another consumer asks for the place.
      if (this.#model.isStalled(one, copy.queue)) return;
      const alone = this.#alone.get(copy.queue) ?? one;
      require(one.isExclusive, `${what}: ${exclusive[0]?.session} is exclusive`);
      require(alone === one || !others.includes(alone), `${what}: ${alone.session} has the queue`);
      this.#alone.set(copy.queue, one);
    } else if (copy.group === '' && !this.#model.isCut) {
      // Consumers at nodes that the master does not reach may have been served as well.
      const better = others.find(
        (each) =>
          each.rank > one.rank &&
          !this.#model.isStalled(each, copy.queue) &&
          this.#model.hasRoom(each, false) &&
          this.#model.reads(each, copy.queue),
      );
      const wants = better !== undefined && this.#model.mayGet(better, { ...copy, holder: null });
      require(!wants, `${what}: ${better?.session} is served first`);
    }
  }

  /** The consumer loses its groups and its exclusive place. */
  stalled(one: Subscription, queue: string): void {
    this.#hasLaggingNode = true;
    if (this.#alone.get(queue) === one) this.#alone.delete(queue);
    for (const [key, { owner }] of this.#model.ownerships)
      if (owner === one && key.startsWith(`${queue} `)) this.#model.ownerships.delete(key);
  }

  /** A new master may serve another one of several exclusive consumers. */
  masterChanged(): void {
    this.#alone.clear();
  }

  /** True if another consumer has messages of the group, or owns or may own the group and can get the message. */
  #waitsFor(ownership: GroupOwnership, copy: Copy, one: Subscription, rivals: readonly Subscription[]): boolean {
    const isOut = this.#model.copies.some(({ holder, ownership: of }) => holder !== null && of === ownership);
    const owners = ownership.canMove ? rivals : rivals.filter((each) => each === ownership.owner);
    return (isOut && ownership.owner !== one) || owners.some((each) => this.#model.mayGet(each, copy));
  }

  /** Checks that no message waits while a consumer with room could get it. Nothing may be in flight. */
  checkWaiting(): void {
    this.moved.clear();
    const { subscriptions, copies, ownerships } = this.#model;
    for (const one of subscriptions) {
      const name = `${one.session}/${one.number}`;
      const late = one.waiting.find(({ expiresAt, isSure }) => isSure && expiresAt > this.#model.now);
      require(late === undefined || !this.#model.hasRoom(one, true), `${late?.body} waits, and ${name} has room`);
      for (const copy of this.#model.hasRoom(one, false) ? copies : []) {
        if (!this.#model.mayGet(one, copy) || this.#model.isRationed(one, copy.queue)) continue;
        if (this.#model.isHeldBack(one, copy.queue)) continue;
        const rivals = subscriptions.filter((each) => each !== one && this.#model.reads(each, copy.queue));
        if (rivals.some(({ isExclusive }) => isExclusive)) continue;
        const ownership = ownerships.get(`${copy.queue} ${copy.group}`);
        require(copy.group !== '' &&
          ownership !== undefined &&
          this.#waitsFor(ownership, copy, one, rivals), `${copy.body} waits in ${copy.queue}, and ${name} has room`);
      }
    }
  }
}

/** Stored topic messages are delivered with the name of the topic. */
function isAt({ queue }: Copy, destination: string): boolean {
  return queue === destination || queue.startsWith('/dsub/') || (queue !== dead && destination.startsWith('/topic/V'));
}
