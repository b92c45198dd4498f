import {
  forwardQueueName,
  hasHostMark,
  hostOf,
  inHostOf,
  isRetainedQueue,
  isTemporaryQueue,
  isTopic,
  scheduleQueue,
  topicOfRetained,
  virtualTopicOf,
} from '@lockstep/kernel';

import type { SequencedMessage } from '../../model/commands/sequenced-message-reader.ts';
import type { Declaration } from '../../model/declarations.ts';
import { addAmount } from '../../model/destinations/queue-amounts.ts';
import type { QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import { readRouteTopic } from '../../model/destinations/topic-route.ts';
import type { BrokerOptions } from '../../model/options.ts';
import { isStreamByPolicy, policyStream, retainedBinding } from '../../model/stream-rules.ts';
import { findNamesake, isScheduleMessage, isScheduleRemoval } from '../../schedule/schedule.ts';
import { Cost } from '../../state/limits/cost-account.ts';
import {
  branchHeapBytes,
  branchSendHeapBytes,
  declarationBytesOf,
  keyBytesOf,
  keyIndexBytes,
  overheadBytesOf,
  recordOverheadBytes,
  scheduleNameBytesOf,
} from '../../state/limits/costs.ts';
import { scheduleKeyOf } from '../../state/messages/schedule-names.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import { fullGrowth, growthOf, receiversOf, streamGrowthOf } from '../../state/streams/stream-growth.ts';
import { retainShare, streamShare } from './quotas.ts';
import { keepsNewMessagesOut, removesOldest } from './queue-limits.ts';
import { routedBrokers } from '../../state/messages/enqueue-message.ts';
import type { MessageAttributes } from '../../model/attributes.ts';
import type { MessageKey } from '../../model/message-key.ts';

const noNames: readonly string[] = [];

export interface PricingPorts {
  readonly state: ReplicatedState;
  readonly options: BrokerOptions;
  /** The empty queues that messages in flight will fill. */
  readonly opening: ReadonlySet<string>;
  /** Whether a declaration with that key is in flight. */
  readonly isDeclaring: (key: string) => boolean;
  readonly closedHosts: { has(host: string): boolean };
}

/** The part of a `NetCost` for a virtual host with `maxBytes`. */
export class HostCost extends Cost {
  /** The part of `bytes` for the second and further queues of a message. */
  repeatedBytes = 0;
  /** The part for forward queues, in which the `bytes` of a message count once. */
  forwards: Cost | null = null;
}

export interface PricedMessage extends SequencedMessage {
  /** The receivers that a message from a link names. Absent: the message goes to all brokers with demand for it. */
  readonly addressees?: { readonly includesThisBroker: boolean; readonly others: readonly string[] };
}

/**
 * The price of commands that enter the log together: what they will add to the broker's memory and disk, less what they
 * will free. The master fills a `NetCost` with the `add…` methods before it proposes the commands, and `Admission`
 * compares it with the limits. Pricing reads the replicated state, and changes nothing in it.
 *
 * Each *owner* (`quotas.ts`) is charged separately. The broker pays for a message's bytes once, because its queues share
 * one record. A virtual host and the streams pay for them once for each queue. For example, a message of 100 bytes for a
 * topic with three subscriptions adds 100 bytes to `all` and 300 to its host, and three entries of the index to both.
 *
 * `Cost.addMessages` takes the number of messages, their bytes, the log's overhead for each, and the number of queues
 * that they open. Negative numbers subtract.
 */
export class NetCost {
  // The cost for each owner. Most commands concern only the broker, so the others are null until they are charged.
  /** The whole broker. It is charged for the messages and declarations of the other owners too. */
  readonly all: Cost = new Cost();
  /** All streams together. */
  streams: Cost | null = null;
  /** All forward queues together, in which messages wait for linked brokers. */
  forwards: Cost | null = null;
  /** All declarations together, such as the bindings of durable subscriptions. */
  declarations: Cost | null = null;
  /** Each virtual host that has `maxBytes`. */
  hosts: Map<string, HostCost> | null = null;

  // What single queues get, for their own limits.
  /** The messages for each queue whose policy keeps new messages out when it is full. */
  queues: QueueAmounts | null = null;
  /**
   * The messages that `ForwardLimits` counts: those for each forward queue that grows, and for each other queue with a
   * limit that gets them from a link.
   */
  passing: QueueAmounts | null = null;
  /** The empty queues that get messages. A queue itself takes memory, for which the message that *opens* it pays. */
  opened: Set<string> | null = null;

  // What `Admission` needs besides the amounts, to decide and to word a refusal.
  /** A virtual host that would get messages, and accepts none. */
  closedHost: string | null = null;
  /**
   * The destination to name in a refusal: in general, for the quota of streams, and for the quota of forward queues.
   */
  destination = '';
  streamDestination = '';
  forwardDestination = '';
  /** The lowest share (`streamShare` or `retainShare`) that applies to any of the growing streams. */
  streamShare: number = retainShare;
  /** The bytes that the log must write, whatever the commands free. */
  writtenBytes = 0;
  /** The commands are a *swap*: they also remove messages or a schedule, as a transaction with an ACK does. */
  isSwap = false;
  readonly #ports: PricingPorts;

  constructor(ports: PricingPorts) {
    this.#ports = ports;
  }

  /**
   * Adds `count` messages with that destination and those attributes. `size` is the size of all these messages
   * together.
   *
   * It takes four steps: it finds the queues and brokers that get the messages, charges a key or a schedule's name,
   * charges each queue, and at last charges the record, which all queues share. A new kind of cost for each queue
   * belongs in `#addToQueue`.
   */
  addMessages(message: PricedMessage, count: number = 1): this {
    const { destination, size, attributes = null, addressees } = message;
    const { state, options, closedHosts } = this.#ports;
    // Step 1: the receivers. The name of an existing queue is neither a topic nor a list, so it need not be parsed.
    const known = state.queues.get(destination);
    const isOfTopic = known === undefined && isTopic(destination);
    const mayGoToBrokers = isOfTopic || (known === undefined && isTemporaryQueue(destination));
    const brokers = mayGoToBrokers ? this.#brokersFor(message) : noNames;
    // The message only passes through: it is addressed to other brokers, or is a reply to another broker's client.
    const skipsLocalQueues = addressees?.includesThisBroker === false || (!isOfTopic && brokers.length > 0);
    let receivers = noNames;
    if (!skipsLocalQueues) receivers = known === undefined ? receiversOf(state, options, destination) : [destination];
    const isSchedule = this.#waitsAsSchedule(destination, attributes, receivers);
    const isHosted = known?.isHosted ?? hasHostMark(destination);
    if (isHosted && closedHosts.has(hostOf(destination))) this.closedHost = hostOf(destination);
    // Null unless the message is for a virtual host with a limit. Wherever a `host` is null below, no host is charged.
    const host = isHosted ? this.#hostOf(destination) : null;
    const hostBytesBefore = host?.bytes ?? 0;
    // The size of the record, as far as any queue grows by it.
    let recordBytes = 0;
    this.destination ||= destination;
    this.writtenBytes += size + count * recordOverheadBytes;

    // Step 2: the key or the schedule's name.
    // A SEND that only removes the message of a key is written to the log, but enters no queue.
    if (attributes?.key?.action === 'remove') {
      this.isSwap ||= known?.keys?.positionOf(attributes.key.name) !== undefined;
      return this;
    }
    if (attributes?.key !== undefined && !isSchedule) this.#addKey(destination, attributes.key, host);
    if (attributes?.schedule?.named !== undefined) {
      const isNew = this.#addNamedSchedule(destination, attributes, size, host);
      if (!isNew) return this;
    }

    // Step 3: each queue.
    for (const queue of receivers) {
      // If a schedule's queues have no room for its message now, its run would probably wait for ever. So the queues
      // are checked when the schedule is sent, although the message is charged to them only when it runs.
      recordBytes = Math.max(recordBytes, this.#addToQueue(queue, count, size, isSchedule ? 'later' : 'now', host));
      if (this.streams !== null) this.streamDestination ||= destination;
      // The policies' limits apply to the runs of a named schedule, and of one for a topic, but not to the schedule.
      const isCheckedLater = (isSchedule && isOfTopic) || attributes?.schedule?.named !== undefined;
      if (options.hasQueueLimits() && !isCheckedLater) this.#addToLimit(queue, count, size, isOfTopic);
    }
    if (isSchedule) {
      recordBytes = this.#addToQueue(inHostOf(destination, scheduleQueue), count, size, 'now', host);
      for (const cost of [this.all, host]) cost?.addSchedules(count);
    } else if (brokers.length > 0) {
      this.#addForwards(destination, brokers, count, size, host);
      recordBytes = size;
    }

    // Step 4: the record.
    this.all.bytes += recordBytes;
    // The host has paid once for each queue. Whatever exceeds one record is the repeated part.
    if (host !== null) host.repeatedBytes += host.bytes - hostBytesBefore - recordBytes;
    return this;
  }

  /**
   * A message waits in the queue of schedules if it repeats, or is delayed and for a topic. A delayed message for a
   * stream does too, because a stream has no delays.
   */
  #waitsAsSchedule(destination: string, attributes: MessageAttributes | null, receivers: readonly string[]): boolean {
    if (!attributes?.schedule) return false;
    const { streams } = this.#ports.state.messages;
    return isScheduleMessage(destination, attributes) || receivers.some((queue) => streams.isDeclared(queue));
  }

  /** Charges memory on the heap to the broker, and to the virtual host if it has a limit. */
  #addHeap(bytes: number, host: Cost | null): void {
    this.all.heapBytes += bytes;
    if (host !== null) host.heapBytes += bytes;
  }

  /** Adds what the name of a schedule costs. False: the SEND replaces or removes a schedule, and costs nothing more. */
  #addNamedSchedule(destination: string, attributes: MessageAttributes, size: number, host: Cost | null): boolean {
    const { messages } = this.#ports.state;
    const schedule = attributes.schedule!;
    const old = findNamesake(messages, destination, attributes);
    const isRemoval = isScheduleRemoval(schedule);
    this.isSwap ||= old !== undefined;
    // A schedule that replaces another pays only for its growth. If the new schedule is smaller, the difference is not
    // subtracted, because several commands in flight can replace the same schedule, and each would subtract it.
    const addedBytes = old && !isRemoval ? size - messages.directory.findScheduleQueue(old.position)!.list.size : 0;
    for (const cost of [this.all, host]) if (cost !== null) cost.bytes += Math.max(0, addedBytes);
    if (old !== undefined || isRemoval) return false;
    const nameBytes = scheduleNameBytesOf(scheduleKeyOf(destination, schedule.named!.name));
    this.#addHeap(nameBytes, host);
    return true;
  }

  /** Adds the memory for the branch of an XA transaction that prepares the messages so far. */
  addBranch(sends: number): void {
    this.#addHeap(branchHeapBytes + sends * branchSendHeapBytes, this.#hostOf(this.destination));
  }

  /** Subtracts messages that leave a queue for good. */
  addRemovals(name: string, positions: readonly number[]): this {
    const { state, options } = this.#ports;
    const queue = state.queues.get(name);
    if (queue === undefined) return this;
    let [messages, bytes, recordBytes] = [0, 0, 0];
    let keyBytes = 0;
    for (const position of positions) {
      if (!queue.list.find(position)) continue;
      const { size, isShared } = queue.list.found;
      messages++;
      bytes += size;
      if (queue.keys !== null) keyBytes += keyBytesOf(queue.list.found.key);
      // The queues of a topic share one record for each message, and a removal from one queue counts as freeing that
      // queue's part of it. Otherwise, in a full broker, the workers of two subscriptions would each wait for the other
      // to free the record.
      recordBytes += isShared ? Math.floor(size / state.messages.countHolders(position)) : size;
    }
    this.isSwap ||= messages > 0;
    this.all.addMessages(-messages, -recordBytes, queue.overheadBytes, 0);
    this.#hostOf(name)?.addMessages(-messages, -bytes, queue.overheadBytes, 0);
    if (keyBytes > 0) this.#addHeap(-keyBytes, this.#hostOf(name));
    if (queue.isOfSchedules) for (const cost of [this.all, this.#hostOf(name)]) cost?.addSchedules(-messages);
    // The removed messages are unacknowledged, so they make room under the queue's own limit only if it counts such
    // messages.
    if (this.queues?.has(name) === true && options.policyOf(name).countUnacknowledged)
      addAmount(this.queues, name, -messages, -bytes);
    return this;
  }

  /** `replaced`: the declaration with the same key. */
  addDeclaration(declaration: Declaration, replaced?: Declaration): this {
    const bytes = declarationBytesOf(declaration) - (replaced === undefined ? 0 : declarationBytesOf(replaced));
    return this.addDeclared(declaration.queue, bytes);
  }

  /** Adds memory for declarations about that queue. */
  addDeclared(queue: string, bytes: number): this {
    this.destination ||= queue;
    this.#addHeap(bytes, this.#hostOf(queue));
    if (isRetainedQueue(queue)) {
      (this.streams ??= new Cost()).heapBytes += bytes;
      this.streamShare = Math.min(this.streamShare, this.#shareOf(queue));
    } else (this.declarations ??= new Cost()).heapBytes += bytes;
    return this;
  }

  /**
   * Lowers the cost of a request that may fill an empty queue beyond the limits (`Overdraft`). It subtracts what the
   * queue itself costs, and the index entry and overhead of the queue's first message. The broker still pays for the
   * message's record.
   *
   * A virtual host pays for a message's bytes once for each queue, and `bytes` is subtracted from that cost. The run of
   * a schedule passes the size of its message here, and a swap passes 0.
   */
  waiveOpening(queue: string, bytes: number): void {
    // The arguments subtract one message, its bytes, its overhead and one queue.
    this.all.addMessages(-1, 0, overheadBytesOf(queue), -1, queue);
    this.#hostOf(queue)?.addMessages(-1, -bytes, overheadBytesOf(queue), -1, queue);
  }

  /** Charges the heap for a message's key. The first key of a queue also pays for the queue's index of keys. */
  #addKey(queue: string, key: MessageKey, host: Cost | null): void {
    const { state, opening } = this.#ports;
    const isOpening = opening.has(queue) || this.opened?.has(queue) === true;
    const needsIndex = !state.queues.get(queue)?.keys && !isOpening;
    this.#addHeap(keyBytesOf(key) + (needsIndex ? keyIndexBytes : 0), host);
  }

  #brokersFor({ destination, addressees }: PricedMessage): readonly string[] {
    const brokers = addressees?.others ?? this.#ports.state.links.brokersFor(readRouteTopic(destination));
    return routedBrokers(destination, brokers);
  }

  /** Charges the forward queues of these brokers. The caller charges the bytes of the record. */
  #addForwards(route: string, brokers: readonly string[], count: number, size: number, host: HostCost | null): void {
    const { state, options } = this.#ports;
    // The first waiting message of a topic also pays for the note of that topic and its path (`ForwardWays`).
    const ways = state.messages.forwardWays.hasTopic(readRouteTopic(route)) ? 0 : 1;
    // What the forward queues really grow by, for their common share. The brokers share one record for each message, so
    // bytes and `records` are the maximum over the queues, and not the sum.
    const growth = new Cost();
    let records = 0;
    for (const broker of brokers) {
      const name = forwardQueueName(route, broker);
      const opens = this.#opens(name);
      this.#addToQueue(name, count, size, 'now', host);
      if (options.hasQueueLimits() && isTopic(route)) this.#addToLimit(name, count, size, true);

      // A full forward queue that drops its oldest message for the new one does not grow, so it is not charged to the
      // share of all forward queues.
      const { keepsCount, keepsSize } = this.#forwardGrowthOf(name, size / count);
      if (keepsCount && keepsSize) continue;
      const messages = keepsCount ? 0 : count;
      const bytes = keepsSize ? 0 : size;
      growth.addMessages(messages, 0, keepsSize ? 0 : overheadBytesOf(name), Number(opens), name);
      growth.bytes = Math.max(growth.bytes, bytes);
      records = Math.max(records, messages);
      addAmount((this.passing ??= new Map()), name, count, size);
    }
    for (const cost of [this.all, host]) cost?.addForwards(count * brokers.length, count, ways);
    growth.addForwards(growth.messages, records, records === 0 ? 0 : ways);
    this.forwardDestination ||= route;
    (this.forwards ??= new Cost()).addGrowth(growth, 1);
    if (host !== null) (host.forwards ??= new Cost()).addGrowth(growth, 1);
  }

  /** Whether the queue keeps its number of messages, and its size, because it drops an old message for the new one. */
  #forwardGrowthOf(name: string, size: number): ReturnType<typeof growthOf> {
    const { state, options } = this.#ports;
    const queue = options.hasQueueLimits() ? state.queues.get(name) : undefined;
    if (queue === undefined) return fullGrowth;
    const policy = options.policyOf(name);
    return removesOldest(policy) ? growthOf(queue, policy.maxMessages, policy.maxBytes, size) : fullGrowth;
  }

  /** Whether the queue is empty, and no other message in flight has been charged with the cost of the queue itself. */
  #opens(name: string): boolean {
    const { state, opening } = this.#ports;
    return (state.queues.get(name)?.list.length ?? 0) === 0 && !opening.has(name) && this.opened?.has(name) !== true;
  }

  /**
   * Charges the messages to one queue, and returns the bytes by which the queue grows. `when` is `later` for a schedule,
   * which enters the queue only when it runs. The broker and the host are then charged only for opening the queue.
   */
  #addToQueue(name: string, count: number, size: number, when: 'now' | 'later', host: Cost | null): number {
    const { state, options } = this.#ports;
    const queue = state.queues.get(name);
    const isEmpty = queue === undefined || queue.list.length === 0;
    const opens = isEmpty && this.#opens(name);
    const isStream = (queue?.isStream ?? state.messages.streams.isStream(name)) || isStreamByPolicy(options, name);
    let [messages, bytes] = [count, size];
    const overheadBytes = queue?.overheadBytes ?? overheadBytesOf(name);
    let waivedBytes = 0;
    if (isStream) {
      // A stream at its limit drops an old message for the new one, so that its size or its count does not grow.
      const { keepsSize, keepsCount } = streamGrowthOf(state, options, name, size / count);
      if (keepsCount) messages = 0;
      // The newest message stays even if it exceeds the limit alone.
      if (keepsSize) bytes = Math.max(0, size - count * queue!.bytes);
      // The stream drops at least as many bytes as it gets, so the log's overhead for the new messages is not charged.
      if (bytes === 0 && size > 0) waivedBytes = messages * overheadBytes;
      this.streams ??= new Cost();
      if (messages + bytes > 0) this.streamShare = Math.min(this.streamShare, this.#shareOf(name));
    }
    // The broker gets no bytes here: the caller adds them once for the shared record.
    const isNow = when === 'now';
    for (const cost of [isNow ? this.all : null, isNow ? host : null, isStream ? this.streams : null]) {
      if (cost === null) continue;
      cost.addMessages(messages, cost === this.all ? 0 : bytes, overheadBytes, Number(opens), name);
      cost.overheadBytes -= waivedBytes;
    }
    // A new schedule must leave room for one run. Otherwise schedules could fill the broker, and consumers would get no
    // message with which to make room.
    if (opens && !isNow) for (const cost of [this.all, host]) cost?.addMessages(1, 0, overheadBytes, 1, name);
    if (isEmpty) this.#addOwnBinding(name);
    if (opens) this.#open(name, isStream);
    return bytes;
  }

  /**
   * The first message of a topic with retention also pays for the binding of the topic's stream.
   * `StreamDeclarations.prepareTopic` relies on that.
   */
  #addOwnBinding(queue: string): void {
    const { state, isDeclaring } = this.#ports;
    const topic = topicOfRetained(queue);
    if (topic === null || this.opened?.has(queue) === true) return;
    if (state.declarations.get(queue) === undefined && !isDeclaring(queue)) this.addDeclaration(retainedBinding(topic));
  }

  /**
   * Notes that the empty queue gets its first message. The master then declares a stream by policy, or binds the queue
   * of a virtual topic, so the message also pays for that declaration.
   */
  #open(queue: string, isStream: boolean): void {
    const { state, options } = this.#ports;
    (this.opened ??= new Set()).add(queue);
    const topic = virtualTopicOf(queue);
    if ((!isStream && topic === null) || isRetainedQueue(queue) || state.declarations.keeps(queue)) return;
    if (isStream) this.addDeclaration(policyStream(queue));
    if (topic !== null && options.policyOf(queue).collectVirtualTopic)
      this.addDeclaration({ kind: 'binding', queue, topic, selector: '', notFrom: '' });
  }

  /** Returns the part of the broker that all streams together may take when this one grows. */
  #shareOf(stream: string): number {
    const { retainFor, retainBytes } = this.#ports.options.policyOf(stream);
    return isRetainedQueue(stream) && retainFor + retainBytes === 0 ? retainShare : streamShare;
  }

  /**
   * Of a topic's queues, only those with `rejectsTopics` refuse a message when they are full. Other full queues simply
   * do not get the message (`TopicRouter`).
   */
  #addToLimit(queue: string, count: number, size: number, isOfTopic: boolean): void {
    const policy = this.#ports.options.policyOf(queue);
    if (keepsNewMessagesOut(policy) && (!isOfTopic || policy.rejectsTopics))
      addAmount((this.queues ??= new Map()), queue, count, size);
  }

  /** Null: the destination's host has no limit. */
  #hostOf(destination: string): HostCost | null {
    if (!hasHostMark(destination)) return null;
    const host = hostOf(destination);
    if (this.#ports.options.hostBytesMax(host) === Infinity) return null;
    let cost = this.hosts?.get(host);
    if (cost === undefined) (this.hosts ??= new Map()).set(host, (cost = new HostCost()));
    return cost;
  }
}
