import { AutomaticAcks } from './automatic-acks.ts';
import { Backlog } from './backlog.ts';
import { FORGET, RELEASE } from './incoming-message.ts';
import { isTopicAddress } from './topic-gaps.ts';
import { findVoidDeliveries } from './void-deliveries.ts';
import type { StompClientError } from './connection/client-error.ts';
import type { ClientSubscription, ReceivedMessage, SubscribeOptions } from './api/receiving.ts';
import type { HeaderList } from './connection/client-connection.ts';
import type { ClientClock, ClientTimer } from './connection/streams.ts';
import type { IncomingMessage, SourceSubscription } from './incoming-message.ts';
import type { TopicRetries } from './topic-retries.ts';

interface Reader {
  readonly resolve: (result: IteratorResult<ReceivedMessage, undefined>) => void;
  readonly reject: (error: StompClientError) => void;
}

export interface MessageStreamEvents {
  /** See `AutomaticAcksPorts`. */
  acknowledge(messages: readonly IncomingMessage[]): boolean;
  /** Asks the broker for no more messages. Returns false if the broker does not know `drain`, as other products do not. */
  drain(): boolean;
  /** The most messages that the prefetch window can have; null: the broker takes no deliveries back. */
  findPrefetch(): number | null;
  /** The program has ended the subscription. */
  unsubscribe(): Promise<void>;
}

/**
 * Who acknowledges the messages: the client when they enter the buffer; the program, in one of two modes; a worker, whose jobs
 * may take any time after a stop; or the subscription itself, when the program takes them.
 */
export type AcknowledgedBy = NonNullable<SubscribeOptions['ack']> | 'worker' | 'subscription';

const DONE = { done: true, value: undefined } as const;
/** How long a stopped subscription waits for the jobs that outlast its loop. Kubernetes gives a pod as long to stop. */
const settleWaitMs = 30_000;
/** A smaller buffer is not searched for void deliveries. */
const searchedBytesMin = 256 * 1024;

/** The messages of one subscription between the connection and the program's loop. */
export class MessageStream implements ClientSubscription, SourceSubscription {
  readonly id: string;
  readonly destination: string;
  isReader = false;
  /** The broker keeps the messages of topics for it between two connections. */
  isDurable = false;
  /** Its messages come straight from Lockstep's topics, if they name one: no queue or stream holds them. */
  isPlain = false;
  /** Set with `ack: 'auto'`. */
  readonly automaticAcks: AutomaticAcks | null = null;
  /** Set for a worker of `work`. */
  topicRetries: TopicRetries | null = null;
  /** Where a reader continues over the next connection: behind the messages that the program gets. Null: unknown. */
  nextOffset: number | null = null;
  /** The broker to which `nextOffset` belongs; null: no RECEIPT has named an origin. */
  origin: string | null = null;
  /**
   * The broker to which the offsets of the current connection belong; null: no RECEIPT has named an origin.
   * `#hasNewOffset` tells whether `nextOffset` is such an offset.
   */
  sender: { origin: string | null } = { origin: null };
  /** Returns the headers that change when the subscription is renewed over another connection. */
  renewedHeaders: (() => HeaderList) | null = null;
  #hasNewOffset = false;
  /** A connection was lost, and no message of a topic has arrived since. */
  #owesGap = false;
  readonly #ack: AcknowledgedBy;
  readonly #clock: ClientClock;
  readonly #events: MessageStreamEvents;
  #messages = new Backlog<IncomingMessage>();
  #bufferedBytes = 0;
  /** The buffer is searched for void deliveries when it has grown beyond this size. */
  #searchAtBytes = searchedBytesMin;
  /**
   * After an acknowledgement timeout, a busy worker gets the same jobs again, as *copies*. For each id for ACK, this
   * map has the last copy in the buffer, and whether an ACK or NACK has already settled that copy, so that it must not
   * run.
   */
  readonly #copies = new Map<string, { readonly last: IncomingMessage; isSettled: boolean }>();
  /** A worker's running jobs, in no order. A set would slow down short jobs. */
  readonly #jobs: IncomingMessage[] = [];
  /**
   * The message groups of the running jobs, with the messages that wait for each group. A job without a group gets a
   * private group if copies must wait for it. The name of a private group begins with a line feed.
   */
  readonly #groups = new Map<string | undefined, Backlog<IncomingMessage>>();
  /** While a worker drains: the ids for ACK of its last jobs. */
  #keptIds: ReadonlySet<string> | null = null;
  readonly #readers: Reader[] = [];
  /** Undefined while the subscription lasts; null after an orderly end. */
  #end: StompClientError | null | undefined = undefined;
  /** Messages of the current connection that the program has taken, and how many of them it has settled. */
  #takenCount = 0;
  #settledCount = 0;
  /** The iteration has ended, and the subscription lasts until the program has settled its messages. */
  #isStopping = false;
  #settleTimer: ClientTimer | null = null;
  #unsubscribed: Promise<void> | null = null;

  constructor(id: string, destination: string, ack: AcknowledgedBy, clock: ClientClock, events: MessageStreamEvents) {
    this.id = id;
    this.destination = destination;
    this.#ack = ack;
    this.#clock = clock;
    this.#events = events;
    if (ack !== 'auto') return;
    this.automaticAcks = new AutomaticAcks(clock, {
      bufferedBytes: () => this.#bufferedBytes,
      isUnstored: (message) => this.isUnstored(message),
      acknowledge: (messages) => events.acknowledge(messages),
      accept: (message) => this.#accept(message),
    });
  }

  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  get isAutomatic(): boolean {
    return this.#ack === 'auto';
  }

  get hasWorker(): boolean {
    return this.#ack === 'worker';
  }

  /** The program waits for a message. */
  get #isStarving(): boolean {
    return this.#readers.length > 0;
  }

  /** Whether the message is from a plain topic of Lockstep, which neither delays nor keeps what a client returns. */
  isUnstored(message: IncomingMessage): boolean {
    return this.isPlain && !this.isReader && isTopicAddress(message.destination);
  }

  /** The broker has confirmed the subscription. Its first messages may have come before. */
  handleReceipt(offset: number | null, origin: string | null, isGap: boolean): void {
    this.isReader ||= offset !== null;
    this.sender.origin = origin ?? this.origin;
    // The RECEIPT reports that messages are missing, but the program learns of this gap only with the next message.
    // `nextOffset` therefore stays, so that a fail-over before that message leads to the same gap again.
    if (isGap) return;
    this.nextOffset ??= offset;
    this.#hasNewOffset = true;
  }

  push(message: IncomingMessage): void {
    if (this.hasWorker && message.id === 'revoked') return this.#markRevoked(message);
    if (this.#end !== undefined) return this.#release(message);
    if (this.#owesGap && isTopicAddress(message.destination)) [message.followsLoss, this.#owesGap] = [true, false];
    if (this.automaticAcks === null) this.#accept(message);
    else this.automaticAcks.add(message);
  }

  /** Hands the message to a waiting reader, or adds it to the buffer. */
  #accept(message: IncomingMessage): void {
    if (this.#ack === 'auto') {
      this.#pass(message);
      message.markCommitted('ACK');
    }
    const isCopy = this.hasWorker && message.redelivered;
    const behindJob = isCopy ? this.#supersede(message) : undefined;
    const group = behindJob ?? (this.#isStarving ? this.#findBusyGroup(message) : undefined);
    const reader = group === undefined ? this.#readers.shift() : undefined;
    if (reader !== undefined) return reader.resolve({ done: false, value: this.#handOver(message) });
    if (isCopy) this.#copies.set(message.ackId, { last: message, isSettled: false });
    (group ?? this.#messages).push(message);
    this.#bufferedBytes += message.size;
    if (this.#bufferedBytes > this.#searchAtBytes) this.#dropVoidDeliveries();
  }

  #dropVoidDeliveries(): void {
    // The messages in the buffer of `ack: 'auto'` are acknowledged already.
    const prefetch = this.isAutomatic || this.isReader ? null : this.#events.findPrefetch();
    for (const backlog of prefetch === null ? [] : [...this.#groups.values(), this.#messages]) {
      const unread = backlog.takeAll();
      // A plain topic has no timeout. And a message that the client offers again may have been kept outside the window.
      const timed = unread.filter((message) => !this.isUnstored(message) && !message.isRepetition);
      const dropped = findVoidDeliveries(timed, prefetch!);
      for (const message of unread) if (!dropped.has(message)) backlog.push(message);
      for (const message of dropped) {
        this.#bufferedBytes -= message.size;
        if (this.#copies.get(message.ackId)?.last === message) this.#copies.delete(message.ackId);
      }
    }
    this.#searchAtBytes = Math.max(searchedBytesMin, 2 * this.#bufferedBytes);
  }

  /** The connection is gone. The broker delivers unacknowledged messages again, so the unread ones are discarded. */
  handleLoss(): void {
    if (this.#ack !== 'auto') this.#discardUnread();
    this.automaticAcks?.clear();
    this.#owesGap = !this.isReader && !this.isDurable;
    if (this.#hasNewOffset) this.origin = this.sender.origin;
    [this.sender, this.#hasNewOffset] = [{ origin: this.origin }, false];
    this.#takenCount = 0;
    this.#settledCount = 0;
    this.#unsubscribeIfSettled();
    this.topicRetries?.clear();
  }

  /**
   * Gives the program messages again that it has taken, in their order and before the unread ones. If the iteration has
   * ended, they return to the broker with the subscription. Not for the jobs of a worker.
   */
  offerAgain(taken: readonly IncomingMessage[]): void {
    const inOrder = [...taken].sort((a, b) => a.ordinal - b.ordinal);
    const repetitions = inOrder.map((message) => message.repeat());
    for (const message of inOrder) this.markSettled(message);
    if (this.hasEnded) return;
    const unread = this.#discardUnread().flatMap(({ all }) => all);
    for (const message of [...repetitions, ...unread]) this.push(message);
  }

  /** An ACK or NACK is on its way, which also settles the copies that have arrived. */
  dropCopiesOf(message: IncomingMessage): void {
    const copies = this.#copies.size === 0 ? undefined : this.#copies.get(message.ackId);
    if (copies !== undefined) copies.isSettled = true;
  }

  hasCopyOf(job: IncomingMessage): boolean {
    return this.#copies.has(job.ackId);
  }

  /** Whether the same job still runs from a delivery whose connection is lost. */
  hasStaleRunOf({ id, destination }: IncomingMessage): boolean {
    return this.#jobs.some(
      (job) => job.isStale && !job.isSettled && !job.isStarting && job.id === id && job.destination === destination,
    );
  }

  /** The broker has confirmed an ACK or NACK for a message of the current connection. */
  markSettled(message: IncomingMessage): void {
    if (message.ordinal === 0) return;
    if (this.#ack === 'client') this.#settledCount = Math.max(this.#settledCount, message.ordinal);
    else this.#settledCount++;
    message.ordinal = 0;
    this.#unsubscribeIfSettled();
  }

  /**
   * Ends the iteration now, and the subscription when the program has settled the messages that it has taken. An
   * earlier UNSUBSCRIBE would give these messages to another consumer while their jobs still run. A worker returns its
   * other messages at once.
   */
  stop(): void {
    if (this.#end !== undefined) return;
    const isLoopWaiting = this.#isStarving;
    const unread = this.#discardUnread();
    this.finish(null);
    this.#isStopping = true;
    this.#unsubscribeIfSettled();
    if (this.#isStopping && this.hasWorker && this.#events.drain()) {
      this.#keptIds = new Set(this.#jobs.filter(({ isStale }) => !isStale).map(({ ackId }) => ackId));
      for (const backlog of unread) for (let one = backlog.shift(); one; one = backlog.shift()) this.#release(one);
    }
    if (isLoopWaiting) this.#limitSettleWait();
  }

  /** Ends the iteration after the buffered messages, with an error unless it is null. */
  finish(error: StompClientError | null): void {
    if (this.#end !== undefined) return;
    this.#end = error;
    this.automaticAcks?.clear();
    const [first, ...others] = this.#readers.splice(0);
    if (error === null) first?.resolve(DONE);
    else first?.reject(error);
    // An iteration throws once.
    for (const reader of others) reader.resolve(DONE);
    if (first !== undefined) this.#end = null;
    this.topicRetries?.clear();
  }

  /** The next message, if it has arrived. A worker gets none of a group that has a running job. */
  take(): IncomingMessage | undefined {
    for (let message = this.#messages.shift(); message !== undefined; message = this.#messages.shift()) {
      const group = this.#findBusyGroup(message);
      if (group !== undefined) group.push(message);
      else if (this.#leaveBuffer(message)) return this.#handOver(message);
    }
    return undefined;
  }

  /** A worker's job has ended. Returns the next job of the same message group, which must run in its place. */
  endJob(job: IncomingMessage): IncomingMessage | undefined {
    const last = this.#jobs.pop()!;
    if (last !== job) this.#jobs[(last.jobIndex = job.jobIndex)] = last;
    const name = job.group;
    if (name === undefined) return undefined;
    const group = this.#groups.get(name)!;
    // This is a private group, in which only copies of this job have waited.
    if (name.startsWith('\n')) this.#groups.delete(name);
    for (let message = group.shift(); message !== undefined; message = group.shift())
      if (this.#leaveBuffer(message)) return this.#handOver(message);
    this.#groups.delete(name);
    return undefined;
  }

  next(): Promise<IteratorResult<ReceivedMessage, undefined>> {
    const value = this.take();
    if (value !== undefined) return Promise.resolve({ done: false, value });
    if (this.#end === undefined) {
      return new Promise((resolve, reject) => {
        this.#readers.push({ resolve, reject });
      });
    }
    this.#limitSettleWait();
    const error = this.#end;
    this.#end = null;
    return error === null ? Promise.resolve(DONE) : Promise.reject(error);
  }

  async return(): Promise<IteratorResult<ReceivedMessage, undefined>> {
    await this.unsubscribe();
    return DONE;
  }

  async unsubscribe(): Promise<void> {
    if (this.#end !== undefined && !this.#isStopping) return this.#unsubscribed?.catch(() => {});
    this.#isStopping = false;
    this.#keptIds = null;
    this.#settleTimer?.cancel();
    this.#discardUnread();
    this.finish(null);
    this.#unsubscribed = this.#events.unsubscribe();
    await this.#unsubscribed;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.unsubscribe();
  }

  #unsubscribeIfSettled(): void {
    if (this.#isStopping && this.#settledCount === this.#takenCount) this.#unsubscribeUnobserved();
  }

  /** The loop has ended. A message that the program never settles must not stay with it for ever. */
  #limitSettleWait(): void {
    if (!this.#isStopping || this.hasWorker) return;
    this.#settleTimer ??= this.#clock.setTimer(settleWaitMs, () => this.#unsubscribeUnobserved());
  }

  #unsubscribeUnobserved(): void {
    // An error is ignored: a broker has no reason to refuse the UNSUBSCRIBE, and the program has left the loop that
    // could throw the error.
    this.unsubscribe().catch(() => {});
  }

  #findBusyGroup(message: IncomingMessage): Backlog<IncomingMessage> | undefined {
    return this.#groups.size === 0 ? undefined : this.#groups.get(groupOf(message));
  }

  /**
   * Notes that a message has come again while its job may still run. If the copy has a higher attempt, the running job
   * is the one that timed out, and the copy may run beside it. Otherwise the copy waits for the running job, whose ACK
   * also settles the copy. Returns the private group in which the copy must wait; undefined if it need not wait, or
   * waits in its message group.
   */
  #supersede(copy: IncomingMessage): Backlog<IncomingMessage> | undefined {
    const { ackId } = copy;
    const earlier = this.#copies.get(ackId);
    if (earlier !== undefined) earlier.last.isSuperseded = true;
    this.#copies.delete(ackId);
    let waiting: Backlog<IncomingMessage> | undefined;
    for (const job of this.#jobs) {
      if (job.ackId !== ackId || job.isStale || job.isSettled || job.isInTransaction) continue;
      job.isSuperseded = true;
      if (job.attempt < copy.attempt) this.#abortIfSurplus(job);
      else if (groupOf(job) === undefined) waiting = this.#openGroup((job.group ??= `\n${job.epoch} ${job.ordinal}`));
    }
    return waiting;
  }

  #openGroup(name: string): Backlog<IncomingMessage> {
    if (!this.#groups.has(name)) this.#groups.set(name, new Backlog());
    return this.#groups.get(name)!;
  }

  /**
   * Marks the messages that an acknowledgement timeout or the end of a lease has taken from this worker. A buffered
   * message gets its NACK only when its turn comes, because most are replaced by copies before that.
   */
  #markRevoked(notice: IncomingMessage): void {
    const ackIds = new Set(notice.text().split('\n'));
    const isLease = notice.headers.get('revoked-by') === 'lease';
    for (const backlog of [...this.#groups.values(), this.#messages])
      for (const message of backlog.all) {
        if (!ackIds.has(message.ackId)) continue;
        message.isRevoked = true;
        message.hasLostTurn ||= isLease;
      }
    for (const job of this.#jobs) {
      if (!ackIds.has(job.ackId)) continue;
      job.hasLostTurn ||= isLease;
      if (job.hasLostTurn) job.markRevoked();
      else this.#abortIfSurplus(job);
    }
  }

  /**
   * Aborts a job that has timed out while an earlier run of the same job still goes on. The first run may outlast its
   * timeout, because its late ACK may count. If further runs could do that too, one job that hangs would take all
   * places of the worker. A job whose handler has not been called yet is always left to its next delivery.
   */
  #abortIfSurplus(job: IncomingMessage): void {
    const isEarlierRun = (other: IncomingMessage): boolean =>
      other.isSuperseded &&
      other.ordinal < job.ordinal &&
      other.ackId === job.ackId &&
      !other.isStale &&
      !other.isSettled;
    if (job.isStarting || (job.redelivered && this.#jobs.some(isEarlierRun))) job.markRevoked();
  }

  /**
   * Takes a message out of the buffer. Returns false if the message must not run, because a copy has replaced it, it is
   * settled, or the broker has taken it from the worker.
   */
  #leaveBuffer(message: IncomingMessage): boolean {
    this.#bufferedBytes -= message.size;
    this.automaticAcks?.noteTaken();
    if (message.isSuperseded) return false;
    const copies = this.#copies.size === 0 ? undefined : this.#copies.get(message.ackId);
    if (copies?.last === message) this.#copies.delete(message.ackId);
    if (copies !== undefined && (copies.last !== message || copies.isSettled)) return false;
    if (!message.isRevoked) return true;
    message.nack(FORGET).catch(() => {});
    return false;
  }

  /**
   * Gives a message of a draining worker back to the broker, unless it is a copy of a running job. If the NACK fails,
   * the message returns to its queue when the subscription ends.
   */
  #release(message: IncomingMessage): void {
    if (this.#keptIds?.has(message.ackId) === false) message.nack(RELEASE).catch(() => {});
  }

  #handOver(message: IncomingMessage): IncomingMessage {
    if (this.hasWorker) {
      const name = (message.group = groupOf(message));
      message.jobIndex = this.#jobs.push(message) - 1;
      if (name !== undefined) this.#openGroup(name);
    }
    if (this.#ack !== 'auto') {
      message.ordinal = ++this.#takenCount;
      this.#pass(message);
    }
    // In a stream, an acknowledgement only makes room for the next message.
    if (this.#ack === 'subscription') message.ack().catch(() => {});
    return message;
  }

  #pass(message: IncomingMessage): void {
    const { offset } = message;
    if (offset === null) return;
    this.nextOffset = offset + 1;
    this.#hasNewOffset = true;
  }

  /** Discards the messages that the program has not taken, and returns them. */
  #discardUnread(): readonly Backlog<IncomingMessage>[] {
    const unread = [...this.#groups.values(), this.#messages];
    for (const name of this.#groups.keys()) this.#groups.set(name, new Backlog());
    this.#messages = new Backlog();
    this.#copies.clear();
    this.#bufferedBytes = 0;
    return unread;
  }
}

/** Each queue has its own groups. */
function groupOf(message: IncomingMessage): string | undefined {
  const group = message.header('JMSXGroupID');
  return group ? `${message.destination}\n${group}` : undefined;
}
