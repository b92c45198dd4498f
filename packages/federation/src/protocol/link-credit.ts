/**
 * The credit that the remote broker has granted. *Credit* is the number of queue messages that the receiver allows the
 * sender to transfer. It is counted separately for each *credit key*: the queue or pattern of the receiver's demand.
 * Topic messages need no credit.
 *
 * Before the link sends a message, the master *binds* it: it proposes an entry of the log that gives the message the
 * next number of the link's *series*. The message *reserves* its credit until that entry is committed, and *spends* it
 * when it is sent.
 *
 * For example, the receiver grants the limit 10 for /queue/jobs. The link has sent 6 messages, and the master is
 * binding 1 more, so the credit is 3. A later grant of the limit 15 raises it to 8.
 */
export class LinkCredit {
  /**
   * By credit key. `limit` and `sent` are totals since the connection began, or since the key was last closed.
   * `reserved`: messages that are being bound. `granted`: see `lastGranted`.
   */
  readonly #byKey = new Map<string, { limit: number; sent: number; reserved: number; granted: number }>();
  #reserved = 0;

  /** Messages of any destination that are being bound to the series. */
  get reservedCount(): number {
    return this.#reserved;
  }

  /** A limit never falls, so a late grant does no harm. */
  grant(creditKey: string, limit: number): void {
    const known = this.#byKey.get(creditKey);
    if (known === undefined) this.#byKey.set(creditKey, { limit, sent: 0, reserved: 0, granted: limit });
    else if (limit > known.limit) [known.limit, known.granted] = [limit, limit - known.sent];
  }

  close(creditKey: string): void {
    this.#byKey.delete(creditKey);
  }

  /** The credit that was available directly after the last grant. */
  lastGranted(creditKey: string): number {
    return this.#byKey.get(creditKey)?.granted ?? 0;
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

/** Upper limit of `KeyCredit.extra`, in messages. */
const extraMax = 4000;

/** State of one destination or pattern, in messages since the connection began. */
interface KeyCredit {
  /** The last limit that was granted. */
  limit: number;
  received: number;
  /** Credit beyond the clients' capacity, which keeps them busy while more messages travel. */
  extra: number;
  /**
   * A *sample* is the time in which the credit that was granted at its start is used up. `extra` is adjusted at its
   * end. `from`: messages in the log when it began; `to`: the limit granted then; `settled`: messages that clients had
   * *settled*, or finished, then; `isShort`: clients have had to wait for messages since.
   */
  sample: { readonly from: number; readonly to: number; readonly settled: number; isShort: boolean };
}

/**
 * The receiver's side of the credit: what it has granted to the remote broker. For example, a worker has a prefetch of
 * 10, so the first limit is 10. When 6 messages have arrived and are acknowledged, the sender has 4 left and the worker
 * could take 10, so the limit rises to 16.
 *
 * Invariant: a limit never falls, and no grant exceeds the room in the queue.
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
   * Returns the new limit; null while the remote broker has more than half of its credit left, so that not every
   * message causes a grant.
   */
  updateLimit({
    creditKey,
    freeCapacity,
    totalCapacity,
    forwardable,
    arriving,
    queueRoom,
  }: ReceiverCapacity): number | null {
    let known = this.#byKey.get(creditKey);
    if (known === undefined) {
      if (freeCapacity + forwardable === 0) return null;
      known = { limit: 0, received: 0, extra: 0, sample: { from: 0, to: 0, settled: 0, isShort: false } };
      this.#byKey.set(creditKey, known);
    }
    // The received messages that are in the log.
    const stored = known.received - arriving;
    // An estimate of the stored messages that the clients have finished: all, less those that still use capacity. A
    // consumer that the dispatcher does not serve yet has no free capacity although it holds no messages, so the
    // difference can be negative. Local messages use capacity too, and forwarded ones count as finished. The estimate
    // serves only to see whether it has risen during the sample.
    const settled = Math.max(0, stored - (totalCapacity - freeCapacity));
    // `freeCapacity` is what remains after all local messages are delivered. If half of the capacity is still free
    // although the clients have settled more messages, they work faster than messages arrive. That counts as waiting.
    if (totalCapacity > 0 && freeCapacity * 2 >= totalCapacity && settled > known.sample.settled)
      known.sample.isShort = true;
    const isSampleOver = adjustExtra(known, stored, totalCapacity);
    // Clients without free capacity do not wait for messages, so they get no `extra`.
    const acceptable = freeCapacity + forwardable + (freeCapacity > 0 ? known.extra : 0);
    const credit = Math.max(0, Math.min(acceptable, queueRoom) - arriving);
    const limit = known.received + credit;
    const isNew = limit > known.limit && known.limit - known.received <= credit / 2;
    if (isNew) known.limit = limit;
    if (isSampleOver) known.sample = { from: stored, to: known.limit, settled, isShort: false };
    return isNew ? limit : null;
  }
}

/**
 * Ends the sample once everything granted at its start is in the log, and adjusts `extra`. If clients settle their
 * messages and still wait for more, the round trip is too long for their capacity, so `extra` doubles; otherwise it
 * halves. Clients that settle nothing get no more than their capacity. Returns whether the sample has ended.
 */
function adjustExtra(known: KeyCredit, stored: number, totalCapacity: number): boolean {
  const { sample } = known;
  // A sample that began without unused credit must still see one more message. Otherwise each call would end a sample,
  // and halve `extra`. The exception is `stored` 0: the empty first sample ends at once, so that the next one has the
  // first limit.
  if (stored < sample.to || (stored === sample.from && stored > 0)) return false;
  known.extra = sample.isShort
    ? Math.min(Math.max(totalCapacity, known.extra * 2), extraMax)
    : Math.floor(known.extra / 2);
  return true;
}
