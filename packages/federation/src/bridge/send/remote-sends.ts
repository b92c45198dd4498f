import type { RecentMap } from '@lockstep/kernel';
import { assert, isNamedQueue } from '@lockstep/kernel';

import type { BridgeAction, BridgedMessage, BridgeObstacle, ConnectionFault, LocalStore } from '../bridge-types.ts';
import { messageSize } from '../message-size.ts';
import { SendFailures } from './send-failures.ts';
import type { SentMessages } from './sent-messages.ts';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

/** The most connections that send at a time, not counting stalled ones. Further destinations take turns. */
const connectionsMax = 16;
/**
 * A connection above this age is closed when it is idle. If a queue at a RabbitMQ was deleted meanwhile, the first SEND
 * on the next connection creates it again.
 */
const connectionAgeMsMax = 60_000;
/**
 * A destination is stalled after this time without a receipt, plus a millisecond for each kibibyte of a large message.
 */
const stallAfterMs = 10_000;
/** While more than this waits for a destination, the link hands over no more of its messages. */
const waitingBytesMax = 16 * mebibyte;
/**
 * A message above this size is sent with no other message unconfirmed, so that a failure can be attributed to it. That
 * does not apply once the remote broker has accepted a message at least as large.
 */
const aloneAboveBytes = 64 * kibibyte;
/** If a message fails that exceeds both this size and all accepted messages, its size counts as the cause. */
const largeBytes = mebibyte;
/** Limits of a transaction, which the remote broker keeps in memory until it ends. */
const transactionMax = { messages: 100, bytes: 256 * kibibyte };

export interface OutgoingMessage<M> {
  readonly message: M;
  /** Identifies the message, however often the link hands it over. */
  readonly id: string;
  readonly bytes: number;
  /**
   * Its number on the link. Null: it is *transient*, so this broker has stored no copy, and the link expects no
   * outcome.
   */
  readonly number: number | null;
}

export interface RemoteSendsOptions {
  /**
   * Whether messages are sent in transactions. Unless a SEND requests a receipt, ActiveMQ silently drops a message
   * that the user may not send. So the last message of a transaction requests a receipt, and COMMIT waits for it.
   */
  readonly transacts: boolean;
  /** The greatest number of messages that the link hands over without an outcome. */
  readonly inFlightMax: number;
  /** The ids of messages whose receipt came after the link had taken them back. They are not sent a second time. */
  readonly confirmed: RecentMap<string>;
  readonly store: Pick<LocalStore, 'countDropped'>;
  /** Returns a number that no connection has had. */
  readonly nextConnection: () => number;
}

interface Connection {
  readonly id: number;
  readonly openedMs: number;
}

function isOld({ openedMs }: Connection, nowMs: number): boolean {
  return nowMs - openedMs >= connectionAgeMsMax;
}

/** The messages of one queue or topic that are on their way to the remote broker. */
class Destination<M> {
  readonly name: string;
  /**
   * Decides how the destination goes on after failures. It can pause the whole destination (`isPaused`), forbid
   * messages of some size (`refuses`, `withholds`), or require that a message is the only unconfirmed one
   * (`goesAlone`).
   */
  readonly failures = new SendFailures();
  /** The messages that are not sent yet, in the order in which they go. */
  waiting: OutgoingMessage<M>[] = [];
  /** The sum of `messageSize`, the memory of a message, over `waiting`. */
  waitingBytes = 0;
  /**
   * Messages that were sent on `connection`, by the receipt id that confirms them. A transaction has one entry, under
   * its own id, which the receipt of its COMMIT confirms.
   */
  readonly unconfirmed = new Map<string, readonly OutgoingMessage<M>[]>();
  /** The link has taken the unconfirmed messages back, so their receipts go to `confirmed` and cause no outcome. */
  isAbandoned = false;
  /** Set exactly while `unconfirmed` has entries. */
  connection: Connection | null = null;
  /** The transaction to commit when its last message has a receipt. */
  transaction: string | null = null;
  /**
   * How many messages may be unconfirmed. A failure can duplicate all of them, so the number starts at 1 and grows with
   * each receipt.
   */
  window = 1;
  /** The most messages per transaction. It shrinks when a transaction stalls. */
  batchMax: number = transactionMax.messages;
  /** The unconfirmed message must stay the only one. */
  isAlone = false;
  /** When the destination counts as stalled unless a receipt comes; Infinity: it has no connection. */
  stalledAtMs = Infinity;

  constructor(name: string) {
    this.name = name;
  }

  /** Whether the link must stop handing over messages at `nowMs`. */
  isBlocked(nowMs: number): boolean {
    return this.isAbandoned || this.waitingBytes > waitingBytesMax || this.failures.isPaused(nowMs);
  }

  setWaiting(messages: OutgoingMessage<M>[]): void {
    this.waiting = messages;
    this.waitingBytes = messages.reduce((sum, message) => sum + messageSize(message), 0);
  }
}

/**
 * Sends a link's messages to another product as STOMP SENDs. The *link* is the part of this broker that takes messages
 * from their queues for the remote broker. It *hands over* each with a number, and expects an *outcome* for each
 * number, in order: accepted or refused. A refused message returns to its queue at this broker.
 *
 * For example, the link hands over 7 and 8 for /queue/a. The destination takes a connection, and sends 7. Its receipt
 * widens the window, and 8 follows. After the last receipt, the connection is idle, and any destination may take it. If
 * no receipt comes for `stallAfterMs`, the destination is *stalled*. If its missing outcomes then hold up other
 * destinations, it is *abandoned*: its messages are reported as refused, although they may still arrive.
 *
 * Invariants:
 *
 * - A connection carries unconfirmed messages of only one destination at a time. So if it ends or blocks, that
 *   destination is the cause, and the others are not affected.
 * - Each numbered message gets exactly one outcome. Until then it is in `waiting` or `unconfirmed`.
 *
 * Methods append the actions for their caller to `out`.
 */
export class RemoteSends<M extends BridgedMessage> {
  readonly #options: RemoteSendsOptions;
  /**
   * Collects the outcomes (`accept`, `refuse`). Its `flush` gives the link those that follow without a gap.
   * `isWindowBlocked` says that a missing outcome holds up later ones, or keeps the link from handing over more.
   */
  readonly #outcomes: SentMessages<M>;
  readonly #destinations = new Map<string, Destination<M>>();
  /** Destinations with waiting or unconfirmed messages, in the order in which they get a connection. */
  readonly #active = new Set<Destination<M>>();
  /** The destination that uses each connection. `#idle` has the connections that none uses. */
  readonly #byConnection = new Map<number, Destination<M>>();
  #idle: Connection[] = [];
  /** The size of the largest message that has had a receipt. */
  #acceptedBytesMax = 0;
  /** Makes the ids of receipts and transactions. */
  #idCount = 0;
  /**
   * A destination waits for a connection. In the next `flush`, those that have one send no more, so that they free it
   * with their last receipt.
   */
  #isContended = false;
  /**
   * The destinations for which `admits` has told the link to send nothing. `flush` tells the link when they accept
   * messages again.
   */
  readonly #blocked = new Set<string>();
  /** When `#review` is due. */
  #reviewMs = Infinity;

  constructor(options: RemoteSendsOptions, outcomes: SentMessages<M>) {
    this.#options = options;
    this.#outcomes = outcomes;
  }

  /** When `flush` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    let nextMs = this.#reviewMs;
    for (const { stalledAtMs } of this.#byConnection.values())
      if (stalledAtMs > nowMs) nextMs = Math.min(nextMs, stalledAtMs);
    return nextMs;
  }

  /** Whether the link should hand over a message of this destination and size now. */
  admits(destination: string, bytes: number, nowMs: number): boolean {
    const known = this.#destinations.get(destination);
    if (known === undefined) return true;
    if (known.isBlocked(nowMs)) {
      this.#blocked.add(destination);
      return false;
    }
    // Only a queue's messages are withheld by their size. A topic's messages are handed over, and refused if need be.
    return !isNamedQueue(destination) || !known.failures.withholds(bytes, nowMs);
  }

  obstacles(nowMs: number): readonly BridgeObstacle[] {
    return [...this.#destinations.values()].flatMap(({ name, failures, stalledAtMs, isAbandoned }) =>
      isAbandoned || nowMs >= stalledAtMs
        ? [{ destination: name, kind: 'unconfirmed' as const, cause: 'it sends no receipts' }]
        : failures.obstacles(name, nowMs),
    );
  }

  /**
   * Takes a message from the link. A numbered one is accepted at once if the remote broker has confirmed it before, or
   * else refused at once if its destination is abandoned or pauses for it. Any other message waits for `flush`.
   */
  add(outgoing: OutgoingMessage<M>, nowMs: number): void {
    const name = outgoing.message.destination;
    let destination = this.#destinations.get(name);
    if (destination === undefined) {
      destination = new Destination(name);
      this.#destinations.set(name, destination);
    }
    const { number, id, bytes } = outgoing;
    if (number !== null && this.#options.confirmed.delete(id)) this.#outcomes.accept(number, id);
    else if (number !== null && (destination.isAbandoned || destination.failures.refuses(bytes, nowMs)))
      this.#outcomes.refuse(number);
    else {
      destination.waiting.push(outgoing);
      destination.waitingBytes += messageSize(outgoing);
      this.#active.add(destination);
    }
  }

  /** The link has taken back all numbered messages, and hands them over again if they are still to be sent. */
  abandonAll(): void {
    for (const destination of this.#active) {
      destination.setWaiting(destination.waiting.filter(({ number }) => number === null));
      destination.isAbandoned = destination.unconfirmed.size > 0;
    }
  }

  /** The link is down, so the transient messages that wait are lost. */
  end(): void {
    for (const { waiting } of this.#active)
      for (const { message, number } of waiting)
        if (number === null) this.#options.store.countDropped(message, 'link-down');
  }

  /**
   * The receipt of a transaction's last SEND only causes the COMMIT. Any other receipt confirms its entry of
   * `unconfirmed`. After the last one, the destination gives up its connection.
   */
  handleReceipt(connection: number, receipt: string, nowMs: number, out: BridgeAction<M>[]): void {
    const destination = this.#byConnection.get(connection);
    if (destination === undefined) return;
    const { transaction, unconfirmed } = destination;
    if (transaction !== null && receipt === `${transaction} sent`) {
      destination.transaction = null;
      out.push({ type: 'commit', connection, transaction });
    }
    for (const outgoing of unconfirmed.get(receipt) ?? []) {
      const { number, id, bytes } = outgoing;
      if (number !== null && destination.isAbandoned) this.#options.confirmed.add(id);
      else if (number !== null) this.#outcomes.accept(number, id);
      this.#acceptedBytesMax = Math.max(this.#acceptedBytesMax, bytes);
      destination.failures.handleAccepted(outgoing);
      if (!destination.isAlone) destination.window = Math.min(destination.window + 1, this.#options.inFlightMax);
    }
    unconfirmed.delete(receipt);
    destination.stalledAtMs = Math.max(destination.stalledAtMs, nowMs + stallAfterMs);
    if (unconfirmed.size > 0) return;
    const idle = this.#release(destination);
    if (isOld(idle, nowMs)) out.push({ type: 'close', connection });
    else this.#idle.push(idle);
  }

  /**
   * A connection has ended. Its unconfirmed messages wait again, and `SendFailures` decides how the destination goes
   * on.
   *
   * - The fault `address`: the remote broker wants another address, which the next connection uses at once.
   * - The fault `destination`: no single message is the cause, so the whole destination pauses.
   * - If several messages were unconfirmed, the cause is unknown, so the next ones go one at a time (`beCautious`).
   * - If one was, that message may be the cause (`#handleFailed`).
   */
  handleClosed(connection: number, reason: string, fault: ConnectionFault, nowMs: number): void {
    this.#idle = this.#idle.filter(({ id }) => id !== connection);
    const destination = this.#byConnection.get(connection);
    if (destination === undefined) return;
    const { failures, isAbandoned } = destination;
    // The link has already taken back the numbered messages of an abandoned destination.
    const sent = [...destination.unconfirmed.values()].flat().filter(({ number }) => !isAbandoned || number === null);
    this.#release(destination);
    destination.setWaiting([...sent, ...destination.waiting]);
    const [first] = sent;
    if (fault === 'address' || first === undefined) return;
    destination.window = 1;
    if (fault === 'destination') failures.pause(reason, nowMs);
    else if (sent.length > 1) failures.beCautious(nowMs);
    else this.#handleFailed(destination, first, reason, nowMs);
    this.#returnWaiting(destination, ({ bytes }) => failures.refuses(bytes, nowMs));
    this.#reviewMs = Math.min(this.#reviewMs, failures.nextMs(nowMs));
  }

  /**
   * Sends what may be sent, and gives the link its outcomes.
   *
   * For each active destination, the first case that applies decides:
   *
   * 1. It has no messages: it leaves `#active`.
   * 2. It is stalled in a transaction: the transaction is rolled back.
   * 3. It is stalled otherwise: it is abandoned if it holds up others.
   * 4. It sends, unless it pauses, or must free its connection for another destination.
   */
  flush(nowMs: number, out: BridgeAction<M>[]): void {
    if (nowMs >= this.#reviewMs) this.#review(nowMs, out);
    // After this, only outcomes that are held up remain, which is what `#abandon` looks for.
    this.#outcomes.flush(out);
    const wasContended = this.#isContended;
    this.#isContended = false;
    for (const destination of this.#active) {
      const { connection, waiting, failures } = destination;
      const isStalled = nowMs >= destination.stalledAtMs;
      const mustFreeConnection = wasContended && connection !== null;
      if (connection === null && waiting.length === 0) this.#active.delete(destination);
      else if (isStalled && destination.transaction !== null) this.#rollBack(destination, out);
      else if (isStalled) this.#abandon(destination);
      else if (!failures.isPaused(nowMs) && !mustFreeConnection) this.#send(destination, nowMs, out);
    }
    // `#abandon` may have added outcomes.
    this.#outcomes.flush(out);
    this.#announceUnblocked(nowMs, out);
  }

  checkInvariants(): void {
    const pending: number[] = [];
    for (const destination of this.#destinations.values()) {
      const { connection, waiting, unconfirmed, isAbandoned } = destination;
      const bytes = waiting.reduce((sum, message) => sum + messageSize(message), 0);
      assert(bytes === destination.waitingBytes, 'the bytes of the waiting messages are counted');
      assert(unconfirmed.size > 0 === (connection !== null), 'a destination has a connection until its last receipt');
      assert(connection === null || this.#byConnection.get(connection.id) === destination, 'no connection is shared');
      assert(waiting.length === 0 || this.#active.has(destination), 'waiting messages get their turn');
      for (const { number } of isAbandoned ? waiting : [...waiting, ...[...unconfirmed.values()].flat()])
        if (number !== null) pending.push(number);
    }
    for (const { id } of this.#idle) assert(!this.#byConnection.has(id), 'an idle connection has no destination');
    this.#outcomes.checkInvariants(pending);
  }

  /** Tells the link which of the `#blocked` destinations accept messages again. */
  #announceUnblocked(nowMs: number, out: BridgeAction<M>[]): void {
    for (const name of this.#blocked) {
      if (this.#destinations.get(name)?.isBlocked(nowMs) === true) continue;
      this.#blocked.delete(name);
      // The link looks at its destinations again after any `grant`, which normally allows it more queue messages. It
      // may already send any number, so the limit of 0 has no other effect.
      out.push({ type: 'toLink', message: { type: 'grant', limits: isNamedQueue(name) ? [[name, 0]] : [] } });
    }
  }

  /**
   * The connection has ended while `failed` was its only unconfirmed message. That message is at the head of `waiting`
   * again. `SendFailures` responds in one of three ways: the destination pauses, another message moves to the head as a
   * `probe`, or only `failed` returns to its queue (`withhold`).
   */
  #handleFailed(destination: Destination<M>, failed: OutgoingMessage<M>, reason: string, nowMs: number): void {
    const { waiting, failures } = destination;
    const isLarge = failed.bytes > Math.max(largeBytes, this.#acceptedBytesMax);
    const response = failures.handleFailed(failed, isLarge, waiting.length - 1, reason, nowMs);
    if (response.type === 'probe') waiting.unshift(...waiting.splice(response.index, 1));
    if (response.type !== 'withhold') return;
    destination.setWaiting(waiting.slice(1));
    if (failed.number === null) this.#options.store.countDropped(failed.message, 'link-refused');
    else this.#outcomes.refuse(failed.number);
  }

  /** Ends pauses, closes old connections, and forgets idle destinations. */
  #review(nowMs: number, out: BridgeAction<M>[]): void {
    for (const idle of this.#idle) if (isOld(idle, nowMs)) out.push({ type: 'close', connection: idle.id });
    this.#idle = this.#idle.filter((idle) => !isOld(idle, nowMs));
    this.#reviewMs = this.#idle.length + this.#destinations.size > 0 ? nowMs + connectionAgeMsMax : Infinity;
    for (const [name, destination] of this.#destinations) {
      if (!this.#active.has(destination) && destination.failures.isOver(nowMs)) this.#destinations.delete(name);
      else this.#reviewMs = Math.min(this.#reviewMs, destination.failures.nextMs(nowMs));
    }
  }

  /**
   * Gives up a stalled transaction, and makes the next ones smaller. An open transaction counts against ActiveMQ's
   * memory limit for the queue, so it may be waiting for memory that it holds itself. COMMIT has not been sent, so
   * ending the connection duplicates nothing. The messages return to `waiting` in `handleClosed`.
   */
  #rollBack(destination: Destination<M>, out: BridgeAction<M>[]): void {
    const { length } = destination.unconfirmed.get(destination.transaction!)!;
    destination.batchMax = Math.ceil(length / 4);
    destination.transaction = null;
    out.push({ type: 'destroy', connection: destination.connection!.id });
  }

  /**
   * Returns the messages of a stalled destination to their queue if they hold up others. The link settles its messages
   * in order, so one stalled destination would stop all the rest. The connection stays open: if the remote broker
   * confirms some of the messages later, they are not sent again.
   */
  #abandon(destination: Destination<M>): void {
    if (destination.isAbandoned || !this.#outcomes.isWindowBlocked(this.#options.inFlightMax)) return;
    destination.isAbandoned = true;
    for (const { number } of [...destination.unconfirmed.values()].flat())
      if (number !== null) this.#outcomes.refuse(number);
    this.#returnWaiting(destination, () => true);
  }

  /** Returns waiting messages to their queue. Transient messages are not stored, so they continue to wait here. */
  #returnWaiting(destination: Destination<M>, isReturned: (outgoing: OutgoingMessage<M>) => boolean): void {
    const staying: OutgoingMessage<M>[] = [];
    for (const outgoing of destination.waiting) {
      if (outgoing.number !== null && isReturned(outgoing)) this.#outcomes.refuse(outgoing.number);
      else staying.push(outgoing);
    }
    destination.setWaiting(staying);
  }

  /**
   * Separates the destination from its connection, and returns the connection. The destination moves to the end of
   * `#active`, so that the others get a connection first.
   */
  #release(destination: Destination<M>): Connection {
    const connection = destination.connection!;
    this.#byConnection.delete(connection.id);
    destination.unconfirmed.clear();
    destination.connection = null;
    destination.transaction = null;
    destination.isAbandoned = false;
    destination.isAlone = false;
    destination.stalledAtMs = Infinity;
    this.#active.delete(destination);
    this.#active.add(destination);
    return connection;
  }

  /** Gives the destination an idle connection, or else a new one. Null: too many are sending, so it must wait. */
  #acquire(destination: Destination<M>, nowMs: number): Connection | null {
    assert(destination.connection === null, 'a destination has one connection at a time');
    let connection = this.#idle.pop();
    if (connection === undefined) {
      const sending = [...this.#byConnection.values()].filter(({ stalledAtMs }) => stalledAtMs > nowMs);
      this.#isContended = sending.length >= connectionsMax;
      if (this.#isContended) return null;
      connection = { id: this.#options.nextConnection(), openedMs: nowMs };
      this.#reviewMs = Math.min(this.#reviewMs, nowMs + connectionAgeMsMax);
    }
    this.#byConnection.set(connection.id, destination);
    destination.connection = connection;
    destination.stalledAtMs = nowMs + stallAfterMs;
    return connection;
  }

  /** Sends as many waiting messages as are allowed, if the destination has a connection or gets one. */
  #send(destination: Destination<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const count = this.#countSendable(destination, nowMs);
    if (count === 0 || (destination.connection === null && this.#isContended)) return;
    const connection = (destination.connection ?? this.#acquire(destination, nowMs))?.id;
    if (connection === undefined) return;
    const batch = destination.waiting.splice(0, count);
    destination.isAlone = this.#goesAlone(destination, batch[0]!, nowMs);
    const transaction = this.#options.transacts && count > 1 ? `transaction-${++this.#idCount}` : null;
    if (transaction !== null) {
      destination.transaction = transaction;
      destination.unconfirmed.set(transaction, batch);
      out.push({ type: 'begin', connection, transaction });
    }
    for (const outgoing of batch) {
      const { message, number, bytes } = outgoing;
      destination.waitingBytes -= messageSize(outgoing);
      // A large message takes longer to send, so its receipt gets more time.
      if (bytes > aloneAboveBytes)
        destination.stalledAtMs = Math.max(destination.stalledAtMs, nowMs + stallAfterMs + bytes / kibibyte);
      // In a transaction, only the last SEND requests a receipt, at which `handleReceipt` commits.
      let receipt = outgoing === batch.at(-1) ? `${transaction} sent` : null;
      if (transaction === null) {
        receipt = String(++this.#idCount);
        destination.unconfirmed.set(receipt, [outgoing]);
      }
      out.push({ type: 'send', connection, message, isPersistent: number !== null, receipt, transaction });
    }
  }

  /** How many of the waiting messages may be sent now. */
  #countSendable(destination: Destination<M>, nowMs: number): number {
    const { unconfirmed, waiting, window } = destination;
    const { transacts } = this.#options;
    // With transactions, only one batch is in flight at a time.
    const awaitsAllReceipts = transacts || destination.isAlone || destination.isAbandoned;
    if (unconfirmed.size > 0 && awaitsAllReceipts) return 0;
    const countMax = transacts ? Math.min(window, destination.batchMax) : window - unconfirmed.size;
    let count = 0;
    let bytes = 0;
    for (const outgoing of waiting) {
      bytes += outgoing.bytes;
      const overfillsTransaction = transacts && count > 0 && bytes > transactionMax.bytes;
      if (count >= countMax || overfillsTransaction) break;
      // A message that must go alone is sent only when it is first and nothing is unconfirmed.
      if (this.#goesAlone(destination, outgoing, nowMs)) return count === 0 && unconfirmed.size === 0 ? 1 : count;
      count++;
    }
    return count;
  }

  #goesAlone({ failures }: Destination<M>, outgoing: OutgoingMessage<M>, nowMs: number): boolean {
    return outgoing.bytes > Math.max(aloneAboveBytes, this.#acceptedBytesMax) || failures.goesAlone(outgoing, nowMs);
  }
}
