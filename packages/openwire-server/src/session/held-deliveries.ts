/** What a MESSAGE says about its delivery. */
export interface DeliveryFacts {
  /** The number of the delivery on its connection. The client names it in its acknowledgements. */
  readonly sequence: number;
  readonly messageId: string;
  /** Its name in ACK and NACK. It differs from `messageId` if the connection has that message from another queue too. */
  readonly ackId: string;
  readonly deliveryCount: number;
  /** The size of the frame. */
  readonly bytes: number;
  /** 0: it does not expire. */
  readonly expiresAtMs: number;
}

/** A message that a consumer has got and not settled. */
export interface HeldDelivery extends DeliveryFacts {
  /** It no longer counts in the subscription's prefetch window. */
  isKept: boolean;
  /** The STOMP session has got its ACK ahead of the client's. Implies `isKept`. */
  isReleased: boolean;
  /** The client has said that its application has received it. Implies `isKept`. */
  isReported: boolean;
  /** A COMMIT that acknowledges it is unanswered, so no other frame may settle it. */
  isCommitting: boolean;
  /** The session has delivered it again while `isCommitting`, and expects an ACK for that delivery too. */
  owesAck: boolean;
  previous: HeldDelivery | null;
  next: HeldDelivery | null;
}

/**
 * The unsettled deliveries of one consumer, in the order in which it has got them. An acknowledgement names a range in
 * this order. The same message can be here twice, as after an acknowledgement timeout.
 */
export class HeldDeliveries {
  first: HeldDelivery | null = null;
  last: HeldDelivery | null = null;
  /** Those that are not kept. */
  windowMessages = 0;
  windowBytes = 0;
  unreportedMessages = 0;
  releasedMessages = 0;
  /** The first delivery that has never been kept. */
  firstInWindow: HeldDelivery | null = null;
  readonly #bySequence = new Map<number, HeldDelivery>();
  /** The latest delivery with each `ackId`. Null until `findLatest` is called, because most consumers never need it. */
  #byAckId: Map<string, HeldDelivery> | null = null;

  add({ sequence, messageId, ackId, deliveryCount, bytes, expiresAtMs }: DeliveryFacts): void {
    const delivery: HeldDelivery = {
      sequence,
      messageId,
      ackId,
      deliveryCount,
      bytes,
      expiresAtMs,
      isKept: false,
      isReleased: false,
      isReported: false,
      isCommitting: false,
      owesAck: false,
      previous: this.last,
      next: null,
    };
    if (this.last === null) this.first = delivery;
    else this.last.next = delivery;
    this.last = delivery;
    this.firstInWindow ??= delivery;
    this.#bySequence.set(sequence, delivery);
    this.#byAckId?.set(ackId, delivery);
    this.windowMessages++;
    this.windowBytes += bytes;
    this.unreportedMessages++;
  }

  has(delivery: HeldDelivery): boolean {
    return this.#bySequence.get(delivery.sequence) === delivery;
  }

  get(sequence: number): HeldDelivery | null {
    return this.#bySequence.get(sequence) ?? null;
  }

  findLatest(ackId: string): HeldDelivery | null {
    this.#byAckId ??= new Map([...this.#bySequence.values()].map((delivery) => [delivery.ackId, delivery]));
    return this.#byAckId.get(ackId) ?? null;
  }

  /**
   * Returns the deliveries from `first` to `last`; null if `last` comes earlier, or if they are more than `countMax`.
   */
  range(first: HeldDelivery, last: HeldDelivery, countMax: number): HeldDelivery[] | null {
    const range: HeldDelivery[] = [];
    for (let at: HeldDelivery | null = first; at !== null && range.length < countMax; at = at.next) {
      range.push(at);
      if (at === last) return range;
    }
    return null;
  }

  markKept(delivery: HeldDelivery): void {
    if (delivery.isKept) return;
    delivery.isKept = true;
    this.windowMessages--;
    this.windowBytes -= delivery.bytes;
    while (this.firstInWindow?.isKept === true) this.firstInWindow = this.firstInWindow.next;
  }

  markReleased(delivery: HeldDelivery): void {
    this.markKept(delivery);
    delivery.isReleased = true;
    this.releasedMessages++;
  }

  /** The session has delivered the message again, so it counts in the window again. */
  markInWindow(delivery: HeldDelivery): void {
    if (!delivery.isKept) return;
    delivery.isKept = false;
    this.windowMessages++;
    this.windowBytes += delivery.bytes;
  }

  markReported(delivery: HeldDelivery): void {
    this.markKept(delivery);
    if (!delivery.isReported) this.unreportedMessages--;
    delivery.isReported = true;
  }

  remove(delivery: HeldDelivery): void {
    if (!this.#bySequence.delete(delivery.sequence)) return;
    if (this.#byAckId?.get(delivery.ackId) === delivery) this.#byAckId.delete(delivery.ackId);
    this.markReported(delivery);
    if (delivery.isReleased) this.releasedMessages--;
    const { previous, next } = delivery;
    if (previous === null) this.first = next;
    else previous.next = next;
    if (next === null) this.last = previous;
    else next.previous = previous;
  }

  clear(): void {
    while (this.first !== null) this.remove(this.first);
  }
}
