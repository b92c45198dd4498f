/**
 * The credit that the remote broker has granted. *Credit* is the number of queue messages that the receiver allows the
 * sender to transfer. It is counted separately for each *credit key*: the queue or pattern of the receiver's demand.
 * Topic messages need no credit.
 *
 * Before the link sends a message, the master *binds* it: it proposes an entry of the log that gives the message the
 * next number of the link's *series*. The message *reserves* its credit from that proposal on, and *spends* it when it
 * is sent.
 *
 * For example, the receiver grants the limit 10 for /queue/jobs. The link has sent 6 messages, and the master is
 * binding 1 more, so the credit is 3. A later grant of the limit 15 raises it to 8.
 */
export class LinkCredit {
  /**
   * By credit key. `limit` and `sent` are totals since the connection began, or since the key was last closed.
   * `reserved`: messages that are being bound. `afterGrant`: see `unsentAtLastGrant`.
   */
  readonly #byKey = new Map<string, { limit: number; sent: number; reserved: number; afterGrant: number }>();
  #reserved = 0;

  /** Messages of any destination that are being bound to the series. */
  get reservedCount(): number {
    return this.#reserved;
  }

  /** A limit never falls, so a late grant does no harm. */
  grant(creditKey: string, limit: number): void {
    const known = this.#byKey.get(creditKey);
    if (known === undefined) this.#byKey.set(creditKey, { limit, sent: 0, reserved: 0, afterGrant: limit });
    else if (limit > known.limit) {
      known.limit = limit;
      known.afterGrant = limit - known.sent;
    }
  }

  close(creditKey: string): void {
    this.#byKey.delete(creditKey);
  }

  /** The last grant's limit, less the messages that were sent by then: how many the receiver wanted in flight. */
  unsentAtLastGrant(creditKey: string): number {
    return this.#byKey.get(creditKey)?.afterGrant ?? 0;
  }

  availableFor(creditKey: string): number {
    const known = this.#byKey.get(creditKey);
    return known === undefined ? 0 : Math.max(0, known.limit - known.sent - known.reserved);
  }

  /**
   * Reserves credit for a message that is being bound to the series. `creditKey`: the destination or pattern that it is
   * counted for; null: none.
   */
  reserve(creditKey: string | null): void {
    this.#reserved++;
    const known = creditKey === null ? undefined : this.#byKey.get(creditKey);
    if (known !== undefined) known.reserved++;
  }

  /**
   * Drops all reservations when the link begins to send in a series. Bindings that were proposed for the previous
   * series take no effect in this one.
   */
  clearReservations(): void {
    this.#reserved = 0;
    for (const known of this.#byKey.values()) known.reserved = 0;
  }

  /** Cancels a reservation whose message was not bound. */
  cancelReservation(creditKey: string | null): void {
    this.#reserved = Math.max(0, this.#reserved - 1);
    const known = creditKey === null ? undefined : this.#byKey.get(creditKey);
    if (known !== undefined) known.reserved = Math.max(0, known.reserved - 1);
  }

  /** Turns a reservation into use of credit when the message is sent. `creditKey`: see `reserve`. */
  spend(creditKey: string | null): void {
    this.#reserved = Math.max(0, this.#reserved - 1);
    const known = creditKey === null ? undefined : this.#byKey.get(creditKey);
    if (known === undefined) return;
    known.sent++;
    known.reserved = Math.max(0, known.reserved - 1);
  }
}

/** How many messages of a destination or pattern a receiving broker can accept. Its grants follow from this. */
export interface ReceiverCapacity {
  readonly creditKey: string;
  /**
   * Messages that local clients can take beyond those that this broker already holds. A client's *capacity* is its
   * prefetch: the number of messages that it may hold without acknowledging them.
   */
  readonly freeCapacity: number;
  /** What `freeCapacity` would be if the clients held no messages. */
  readonly totalCapacity: number;
  /** Messages that this broker can forward to other brokers. */
  readonly forwardable: number;
  /** Messages that have arrived and are not in the log yet. They will use part of `freeCapacity`. */
  readonly arriving: number;
  /** Messages that the queue's limits admit, including `arriving`; Infinity: any number. */
  readonly queueRoom: number;
  /** True if nobody here or beyond wants the credit key any more. */
  readonly isEnded?: boolean;
}

/** State of one destination or pattern, in messages since the connection began. */
interface KeyCredit {
  /** The last limit that was granted. */
  limit: number;
  received: number;
  readonly extra: ExtraCredit;
}

/**
 * The receiver's side of the credit: what it has granted to the remote broker. For example, a worker has a prefetch of
 * 10, so the first limit is 10. When 6 messages have arrived and are acknowledged, the sender has 4 left and the worker
 * could take 10, so the limit rises to 16.
 *
 * Invariant: a limit never falls, and a grant allows no more new messages than the queue has room for.
 */
export class GrantedCredit {
  readonly #byKey = new Map<string, KeyCredit>();

  countReceived(creditKey: string): void {
    const known = this.#byKey.get(creditKey);
    if (known !== undefined) known.received++;
  }

  /** Forgets the credit key. False: the remote broker does not know it. */
  close(creditKey: string): boolean {
    return this.#byKey.delete(creditKey);
  }

  /**
   * Returns the new limit, or null if no grant is due. A grant is due once the sender has at most half of the credit
   * that it could have, so that not every message causes a grant.
   */
  updateLimit(capacity: ReceiverCapacity): number | null {
    const { creditKey, freeCapacity, forwardable, arriving, queueRoom } = capacity;
    let known = this.#byKey.get(creditKey);
    if (known === undefined) {
      if (freeCapacity + forwardable === 0) return null;
      known = { limit: 0, received: 0, extra: new ExtraCredit() };
      this.#byKey.set(creditKey, known);
    }
    const isSampleOver = known.extra.adjust(known.received - arriving, capacity);
    // Clients without free capacity do not wait for messages, so they get no extra credit.
    const acceptable = freeCapacity + forwardable + (freeCapacity > 0 ? known.extra.messages : 0);
    const credit = Math.max(0, Math.min(acceptable, queueRoom) - arriving);
    const limit = known.received + credit;
    const unused = known.limit - known.received;
    const isGrantDue = limit > known.limit && unused <= credit / 2;
    if (isGrantDue) known.limit = limit;
    if (isSampleOver) known.extra.beginSample(known.limit);
    return isGrantDue ? limit : null;
  }
}

/** Upper limit of `ExtraCredit.messages`. */
const extraMax = 4000;

/**
 * Credit beyond the clients' capacity, which keeps them busy while more messages travel. It is adjusted after each
 * *sample*: the time in which all messages that were granted at its start reach the log.
 *
 * If clients finish their messages and still wait for more, the round trip is too long for their capacity, so the extra
 * credit doubles, to at least their capacity. Otherwise it halves. Clients that finish nothing thus get no more than
 * their capacity.
 */
class ExtraCredit {
  /** The extra credit. */
  messages = 0;
  /** The received messages that are in the log, and an estimate of those that clients have finished. */
  #stored = 0;
  #finished = 0;
  /** These two counts, and the granted limit, when the sample began. */
  #start = { stored: 0, finished: 0, limit: 0 };
  #haveClientsWaited = false;

  /**
   * `stored`: the received messages that are in the log. Returns true if the sample is over. `messages` has then been
   * adjusted, and the caller must call `beginSample`.
   */
  adjust(stored: number, { freeCapacity, totalCapacity }: ReceiverCapacity): boolean {
    const start = this.#start;
    this.#stored = stored;
    // With 50 messages stored and 8 held by clients, about 42 are finished. Clients may also hold messages that were
    // sent here, so the estimate can be too low. That only delays extra credit, because only a rise of the estimate
    // counts.
    const usedCapacity = totalCapacity - freeCapacity;
    this.#finished = Math.max(0, stored - usedCapacity);
    // If half of the capacity is free although the clients have finished more messages, they work faster than messages
    // arrive.
    const isHalfFree = totalCapacity > 0 && freeCapacity * 2 >= totalCapacity;
    if (isHalfFree && this.#finished > start.finished) this.#haveClientsWaited = true;

    if (stored < start.limit) return false;
    // A sample must see at least one message. Otherwise, while the sender has no credit, each call would end a sample
    // and halve the extra credit. Before the first message there is no real sample yet. The call then returns true, so
    // that the caller begins one with the first limit.
    const hasSeenNothing = stored === start.stored;
    const isBeforeFirstMessage = stored <= 0;
    if (hasSeenNothing && !isBeforeFirstMessage) return false;
    this.messages = this.#haveClientsWaited
      ? Math.min(Math.max(totalCapacity, this.messages * 2), extraMax)
      : Math.floor(this.messages / 2);
    return true;
  }

  /** `limit`: the last one that was granted. */
  beginSample(limit: number): void {
    this.#start = { stored: this.#stored, finished: this.#finished, limit };
    this.#haveClientsWaited = false;
  }
}
