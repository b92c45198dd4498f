import { compareSeries, isOtherProduct } from '@lockstep/core';
import type {
  BoundSeries,
  ForwardingTarget,
  LinkedBroker,
  RefusedNumber,
  SeriesId,
  SeriesProgress,
} from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import { unaddressed } from './held-lanes.ts';
import type { HeldLanes } from './held-lanes.ts';
import { LinkCredit } from './link-credit.ts';
import type { LinkFault } from './link-fault.ts';
import type { LinkAction } from './messages.ts';
import { SendWindow } from './send-window.ts';

/** What a link knows of a message that is bound to it. */
export interface BoundMessage {
  readonly destination: string;
  readonly position: number;
  /** The destination or pattern whose *credit*, the receiver's permission to send, the message uses; null: none. */
  readonly creditKey: string | null;
  /** Size of header block and body. */
  readonly size?: number;
  /** The brokers for which a topic's message is meant. Absent or null: it is a queue's message. */
  readonly forward?: { readonly to: readonly ForwardingTarget[] } | null;
}

/**
 * Returns the addressee of each lane that the message is in. A *lane* is the messages of one destination for one
 * broker, which wait together after a refusal. A queue's messages are addressed to no broker.
 */
export function addresseesOf({ forward }: BoundMessage): readonly string[] {
  return forward?.to.map(([broker]) => broker) ?? [unaddressed];
}

/** The committed state that the sending side of a link reads. */
export interface SendingStore {
  /** The link's committed series; null: none is open. */
  bound(): BoundSeries<BoundMessage> | null;
  /**
   * Whether the remote broker still wants the message. A queue's message without demand there is taken back instead of
   * sent.
   */
  isWanted(message: BoundMessage): boolean;
  /** The highest *incarnation* of that broker that the log knows; 0: none. It rises when the broker loses data. */
  latestIncarnation(peer: LinkedBroker): number;
}

/** A message that has ended the connection, because the remote broker could not read it. */
interface UnreadableMessage {
  /** Identifies the message in the next series too. */
  readonly position: number;
  /** Its number in the series in which it has last failed. */
  readonly number: number;
  /** How many times in a row it has failed. */
  readonly failures: number;
}

/** A message that ends the connection this many times counts as refused by the remote broker. */
const failuresMax = 3;

/**
 * - `closed`: there is no connection, or the receiver's demand is not known yet.
 * - `starting`: the receiver is known, and `pump` decides what comes next.
 * - `opening`: the link has no series, and has proposed one.
 * - `asking`: it has sent `begin`, and waits for the receiver's progress.
 * - `ending`: it has sent `end`, to take its messages back, and waits for the reply.
 * - `ended`: it has the reply, and waits until the log has deleted the series.
 * - `open`: it sends.
 */
type Phase = 'closed' | 'starting' | 'opening' | 'asking' | 'ending' | 'ended' | 'open';

/**
 * The sending half of a link. The log *binds* each message to the link: it gives it the next number of the link's
 * *series*. This class sends the bound messages, and proposes to *settle* them when the receiver has answered. It reads
 * the committed series each time, so it needs no notice of changes: `pump` sends whatever is due.
 *
 * For example, 5 to 9 are bound when a connection begins. The link sends `begin`, and the receiver reports that it has
 * received up to 7. The link proposes to settle 5 to 7, and sends 8 and 9.
 *
 * Invariants:
 *
 * - Only committed numbers are sent, in order, and only after the receiver has reported its progress.
 * - A bound message returns to its queue only after the receiver has refused it, or has ended the series.
 * - A series continues only while both brokers keep their incarnations.
 *
 * The methods append their actions to `out`, and the caller carries them out in that order. In a `SeriesProgress`, the
 * receiver has stored or refused all numbers up to `received`. A *fault* is a reason for the caller to close the
 * connection. `M` is a message as it travels between brokers.
 */
export class OutgoingMessages<M> {
  readonly #self: LinkedBroker;
  readonly #link: string;
  readonly #store: SendingStore;
  /** The destinations that the receiver has refused lately. Their first message after a pause is marked as a retry. */
  readonly #lanes: HeldLanes;
  /** The receiver; null: there is no connection, or its demand is not known yet. */
  #peer: LinkedBroker | null = null;
  #phase: Phase = 'closed';
  /** The last number that was sent on this connection, or that the receiver had before it. */
  #sentUpTo = 0;
  /** The receiver has answered the numbers up to this one, and their settlement is proposed. */
  #takenUpTo = 0;
  /** Credit counts from the beginning of a connection, so `stop` replaces it. */
  #credit = new LinkCredit();
  /** The sender's own limit on unconfirmed bytes. */
  readonly window: SendWindow;
  /** The series whose messages `#confirmedCount` counts, and the last number counted. */
  #countedSeries: { readonly id: SeriesId; upTo: number } | null = null;
  #confirmedCount = 0;
  /** The last message that the remote broker could not read; null: there is none, or it is back in its queue. */
  #unreadable: UnreadableMessage | null = null;

  constructor(self: LinkedBroker, link: string, store: SendingStore, lanes: HeldLanes, windowBytesMin?: number) {
    this.window = new SendWindow(windowBytesMin);
    this.#self = self;
    this.#link = link;
    this.#store = store;
    this.#lanes = lanes;
  }

  get credit(): LinkCredit {
    return this.#credit;
  }

  /** Messages that the receiver has stored, over all connections. */
  get confirmedCount(): number {
    return this.#confirmedCount;
  }

  /** Whether messages may be bound to the link. */
  get isOpen(): boolean {
    return this.#phase === 'open';
  }

  /**
   * Begins to send, once the remote broker and the first part of its *demand*, the destinations that it wants, are
   * known. A further call checks the series again (`mustEnd`), and sends `begin` or `end` anew.
   */
  start(peer: LinkedBroker, out: LinkAction<M>[]): void {
    this.#peer = peer;
    this.#phase = 'starting';
    this.pump(out);
  }

  /** The connection has ended. `unreadableNumber`: the transfer that the remote broker could not read; null: none. */
  stop(unreadableNumber: number | null): void {
    if (unreadableNumber !== null) this.#countFailure(unreadableNumber);
    this.#phase = 'closed';
    this.#peer = null;
    this.#credit = new LinkCredit();
  }

  /**
   * Sends and proposes what is due. Call it whenever an entry may have been committed. The first case that fits
   * applies:
   *
   * 1. No receiver is known: nothing happens.
   * 2. The link has no series: it proposes one, once.
   * 3. The receiver has not been asked about the series: the link sends `begin` or `end`.
   * 4. The link is `open`: it sends the new numbers. In the other phases, it waits for a reply or for the log.
   */
  pump(out: LinkAction<M>[]): void {
    const series = this.#store.bound();
    if (this.#peer === null) return;
    if (series === null) {
      if (this.#phase === 'opening') return;
      this.#phase = 'opening';
      out.push({ type: 'propose', command: { type: 'openSeries', link: this.#link, peer: this.#peer } });
    } else if (this.#phase === 'starting' || this.#phase === 'opening') {
      this.#phase = this.mustEnd(series, this.#peer) ? 'ending' : 'asking';
      const type = this.#phase === 'ending' ? 'end' : 'begin';
      // If the log knows a higher incarnation of the receiver than its hello had, the receiver is told, and raises its
      // own.
      const laterIncarnation = this.#store.latestIncarnation(this.#peer);
      const later = laterIncarnation > this.#peer.incarnation ? { laterIncarnation } : {};
      out.push({ type: 'send', message: { type, series: series.id, ...later } });
    } else if (this.#phase === 'open') this.#sendBound(series, out);
  }

  /**
   * Whether the series must end, so that its messages return to their queues. It must if a broker or an incarnation has
   * changed, if a message is unreadable for the receiver, or if the receiver does not want a message any more.
   */
  mustEnd(series: BoundSeries<BoundMessage>, peer: LinkedBroker): boolean {
    if (!this.#hasSameEnds(series, peer) || this.#givenUpNumber !== null) return true;
    for (const message of series.items()) if (!this.#store.isWanted(message)) return true;
    return false;
  }

  /**
   * Continues after the receiver's progress. Returns the fault that the progress reveals, or null. The progress is the
   * reply to `begin`, or comes unasked while the link is `open`. In both cases, the link sends all later numbers again.
   */
  handleSeriesProgress(progress: SeriesProgress, out: LinkAction<M>[]): LinkFault | null {
    const series = this.#store.bound();
    if (series === null || (this.#phase !== 'asking' && this.#phase !== 'open')) return null;
    const fault = findOldCopy(series, progress);
    if (fault !== null) return fault;
    // `progress.ended`: the reply to an earlier `end` was lost, so the link asks again.
    const mustTakeBack = this.#phase === 'asking' && couldOvertakeRefused(series, progress);
    if (progress.ended || mustTakeBack) {
      this.#phase = 'ending';
      out.push({ type: 'send', message: { type: 'end', series: series.id } });
      return null;
    }
    // Earlier reservations of credit are for bindings to a previous series. The log ignores these, so nothing is sent.
    if (this.#phase !== 'open') this.#credit.clearReservations();
    // Counting begins at the receiver's present progress, which leaves out the messages that an earlier master has
    // sent.
    if (this.#countedSeries === null || compareSeries(this.#countedSeries.id, series.id) !== 0)
      this.#countedSeries = { id: series.id, upTo: progress.received };
    this.#countConfirmed(progress.received, progress.refused);
    this.window.clear();
    this.#phase = 'open';
    this.#sentUpTo = progress.received;
    this.#takenUpTo = series.settled;
    this.handleTaken(progress.received, progress.refused, out);
    this.pump(out);
    return null;
  }

  /** The receiver has reported the outcome of the messages up to this number. */
  get takenUpTo(): number {
    return this.#takenUpTo;
  }

  /** The receiver has stored or refused all numbers up to `upTo`. Proposes to settle them, if that is news. */
  handleTaken(upTo: number, refused: readonly RefusedNumber[], out: LinkAction<M>[]): void {
    const series = this.#store.bound();
    if (this.#phase !== 'open' || series === null) return;
    if (upTo <= this.#takenUpTo || upTo > series.last) return;
    this.#takenUpTo = upTo;
    this.#countConfirmed(upTo, refused);
    out.push({ type: 'propose', command: { type: 'settleSeries', series: series.id, upTo, refused } });
  }

  /**
   * The receiver accepts no more of the series. Returns the fault that its reply reveals, or null. Without a fault, it
   * proposes `endSeries`, which deletes the stored messages and returns all others to their queues.
   */
  handleEnded(progress: SeriesProgress, out: LinkAction<M>[]): LinkFault | null {
    const series = this.#store.bound();
    if (series === null || this.#phase !== 'ending') return null;
    // The receiver names a later series only if this broker was restored from a backup. What became of these messages
    // is then unknown, so none counts as received.
    const received = compareSeries(progress.id, series.id) === 0 ? progress.received : 0;
    const fault = this.#findEndFault(series, progress, received);
    if (fault !== null) return fault;
    const refused = [...progress.refused];
    const givenUp = this.#givenUpNumber;
    if (givenUp !== null) {
      // The unreadable message returns as a refused one. The reason `message` blames the message, not a lack of room.
      if (givenUp > received) refused.push({ number: givenUp, reason: 'message' });
      this.#unreadable = null;
    }
    // After a repair or a restore, the receiver may have forgotten numbers that it has accepted. `isDoubtful` marks the
    // returning messages as redelivered.
    const isDoubtful = this.#peer!.incarnation !== series.peer.incarnation;
    out.push({ type: 'propose', command: { type: 'endSeries', series: series.id, received, refused, isDoubtful } });
    // `pump` opens the next series once this one is gone.
    this.#phase = 'ended';
    return null;
  }

  checkInvariants(): void {
    this.window.checkInvariants();
    assert(this.#peer !== null || this.#phase === 'closed', 'a link sends only to a known broker');
    const series = this.#store.bound();
    // An operator can end the series at any time. `pump` then opens the next one.
    if (!this.isOpen || series === null) return;
    assert(compareSeries(series.id, this.#countedSeries!.id) === 0, 'a link sends only the series that it has begun');
    assert(series.id.incarnation === this.#self.incarnation, 'a series of an earlier incarnation does not continue');
    assert(this.#sentUpTo <= series.last, 'only committed numbers are sent');
    assert(this.#takenUpTo <= series.last, 'only committed numbers are settled');
  }

  /** Returns the fault that forbids ending the series on this reply, or null. */
  #findEndFault(series: BoundSeries<BoundMessage>, progress: SeriesProgress, received: number): LinkFault | null {
    const peer = this.#peer!;
    // The receiver's progress can be checked only if the receiver must remember the series. Another product keeps no
    // such record, and a new incarnation on either side explains any difference.
    const mustKnowSeries =
      !isOtherProduct(peer.broker) &&
      this.#hasSameEnds(series, peer) &&
      progress.id.incarnation === series.id.incarnation;
    const oldCopy = mustKnowSeries ? findOldCopy(series, progress) : null;
    if (oldCopy !== null) return oldCopy;
    // The repair of a damaged log can lose the entry that names the series' receiver. That name is then empty.
    const isOtherBroker = series.peer.broker !== '' && peer.broker !== series.peer.broker;
    // The series' own receiver may have stored the messages, so they must not return on the word of another broker.
    const hasUnknownOutcome = received === 0 && series.size > 0;
    return isOtherBroker && hasUnknownOutcome ? 'bound-to-another' : null;
  }

  #countFailure(number: number): void {
    const position = this.#store.bound()?.at(number)?.position;
    if (position === undefined) return;
    const earlier = this.#unreadable?.position === position ? this.#unreadable.failures : 0;
    this.#unreadable = { position, number, failures: earlier + 1 };
  }

  /** The number of the message that has ended the connection `failuresMax` times; null: none has. */
  get #givenUpNumber(): number | null {
    return this.#unreadable !== null && this.#unreadable.failures >= failuresMax ? this.#unreadable.number : null;
  }

  /** Whether the series was opened between these two incarnations. `hostMark` names the link's virtual host. */
  #hasSameEnds(series: BoundSeries<BoundMessage>, peer: LinkedBroker): boolean {
    return (
      series.id.incarnation === this.#self.incarnation &&
      series.peer.broker === peer.broker &&
      series.peer.hostMark === peer.hostMark &&
      series.peer.incarnation === peer.incarnation
    );
  }

  #countConfirmed(upTo: number, refused: readonly RefusedNumber[]): void {
    if (this.#countedSeries === null || upTo <= this.#countedSeries.upTo) return;
    const from = this.#countedSeries.upTo;
    this.#confirmedCount += upTo - from - refused.filter(({ number }) => number > from && number <= upTo).length;
    this.#countedSeries.upTo = upTo;
  }

  #sendBound(series: BoundSeries<BoundMessage>, out: LinkAction<M>[]): void {
    while (this.#sentUpTo < series.last) {
      const number = ++this.#sentUpTo;
      const message = series.at(number);
      assert(message !== undefined || number <= series.settled, 'a number is skipped only if it is settled');
      // The receiver had this message from an earlier connection, and its settlement has just been committed.
      if (message === undefined) continue;
      const { creditKey, size = 0 } = message;
      this.window.noteSent(number, size);
      this.#credit.spend(creditKey);
      // The receiver may forget its refusals up to this number.
      const settled = series.settledFor(number);
      out.push({ type: 'sendBound', series: series.id, number, settled, creditKey, isRetry: this.#isRetry(message) });
    }
  }

  /** A *retry* is the first message of a refused lane after its pause. It makes the receiver open the lane again. */
  #isRetry(message: BoundMessage): boolean {
    if (this.#lanes.isEmpty) return false;
    return addresseesOf(message).every((addressee) => this.#lanes.isRetrying(message.destination, addressee));
  }
}

/**
 * Whether a new connection must take all messages back, and begin again with the oldest. After a refusal for lack of
 * room (`destination`), the receiver also refuses that lane's later messages, to keep their order. But it remembers
 * this only in its master's memory, and that master may have changed since the last connection.
 */
function couldOvertakeRefused(series: BoundSeries<BoundMessage>, { refused }: SeriesProgress): boolean {
  return series.size > 0 && refused.some(({ reason }) => reason === 'destination');
}

/**
 * Returns the fault if the receiver's progress shows that one side runs on an old copy of its data. This broker *went
 * back* if the receiver knows another series, or a number that was never assigned here. The peer went back if it lacks
 * numbers that it has confirmed.
 */
function findOldCopy(series: BoundSeries<BoundMessage>, progress: SeriesProgress): LinkFault | null {
  if (compareSeries(progress.id, series.id) !== 0 || progress.received > series.last) return 'we-went-back';
  return progress.received < series.settled ? 'peer-went-back' : null;
}
