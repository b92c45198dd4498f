import { inspectCommand, readMessage, toRanges } from '@lockstep/core';
import type { DelayedSend, FurtherSend, PendingSchedule, ReconciliationOrder } from '@lockstep/core';
import {
  defaultHost,
  endsWithConsumers,
  hostOf,
  isDurableQueue,
  isScheduleQueue,
  isRetainedQueue,
  isTopicBacklog,
  plainName,
  topicOfRetained,
} from '@lockstep/kernel';
import { topicMatcher } from '@lockstep/node';
import type { BrokerQueueFacts, ExportedBinding, ExportedStream } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import type { BrokerView } from './broker-view.ts';
import type { LogDifference, MissingMessage } from './find-missing.ts';

/** Why a missing message is not imported, as the end of a sentence. */
export const reasons = {
  resent: 'their producers have sent them again',
  ended: 'the queue or subscription has ended since',
  changed: 'the subscription has changed since',
  hostRemoved: 'the virtual host has been removed since',
  notRetained: 'the topic does not retain messages',
  notStream: 'no policy makes it a stream',
  temporary: 'they are for temporary destinations, which no import can fill',
  expired: 'they have expired',
  due: 'their time has passed, so they may have been sent; `lockstep import --only` adds them, with all other messages of the queue',
  displaced: 'newer messages have taken their place',
} as const;

export type OmissionReason = keyof typeof reasons;

export interface PlannedMessage extends MissingMessage {
  /**
   * The destination under which the message's duplicate id counts; null if the import ignores the id, or there is none.
   */
  readonly sentTo: string | null;
  readonly isLastValue: boolean;
  /**
   * Set for a run of a delayed topic message whose producer has repeated the SEND at the broker. `pending` is the schedule
   * that the repeated SEND has made there. If the import makes the subscription before that schedule is due, the
   * schedule's run reaches the subscription, and this message is left out.
   */
  readonly repetition?: { readonly send: Omit<FurtherSend, 'messages'>; readonly pending: PendingSchedule };
}

/**
 * Bounds `furtherSends` and `delayedSends`, so that the first request of an import stays small. The latest SENDs are
 * kept: only they can lack their RECEIPTs, so only they are repeated by their producers.
 */
const furtherSendCharactersMax = 256 * 1024;

/** What a stream, or a queue that drops its oldest messages, can still take. */
interface Room {
  messages: number;
  bytes: number;
}

/** `sentTo` of the message must not be null. */
function sendOf({ sentTo, send }: PlannedMessage): Omit<FurtherSend, 'messages'> {
  return { destination: sentTo!, id: send!.id, timestampMs: send!.timestampMs };
}

function takeFitting<Send>(sends: readonly Send[]): readonly Send[] {
  let characters = 0;
  return sends.filter((send) => (characters += JSON.stringify(send).length) <= furtherSendCharactersMax);
}

function isSameBinding(one: Omit<ExportedBinding, 'owner'>, other: Omit<ExportedBinding, 'owner'>): boolean {
  return one.topic === other.topic && one.selector === other.selector && one.notFrom === other.notFrom;
}

/** Whether one of the messages is in the queue, or is a schedule for the topics that the queue collects. */
async function reachesQueue(messages: readonly PlannedMessage[], queue: string, topics: string): Promise<boolean> {
  const collects = topicMatcher(topics);
  for (const { log, live } of messages) {
    if (live.destination === queue) return true;
    if (!isScheduleQueue(live.destination)) continue;
    const record = (await log.read(live.position))!.command!;
    if (collects(inspectCommand(record)!.queue!)) return true;
  }
  return false;
}

/** Selects the missing messages that nothing at the broker has outdated since, and the declarations that they need. */
export class ImportPlan {
  /** In the order of the import. */
  messages: readonly PlannedMessage[] = [];
  /** The bindings of the queues that get messages, or that are made. */
  readonly bindings: Map<string, ExportedBinding> = new Map();
  readonly newBindings: Set<string> = new Set();
  readonly newStreams: Map<string, ExportedStream> = new Map();
  /** How many messages are left out, by queue and reason. */
  readonly leftOut: Map<string, Map<OmissionReason, number>> = new Map();
  readonly #displaced: FurtherSend[] = [];
  readonly #broker: BrokerView;
  readonly #isPartial: boolean;
  readonly #rooms = new Map<string, Room>();
  /** The time of the SEND that has each duplicate id in this import. */
  readonly #sendsById = new Map<string, number>();

  /**
   * `isPartial`: if the broker lacks a policy or a change of a subscription that messages need, the plan leaves those
   * messages out instead of failing.
   */
  constructor(broker: BrokerView, isPartial: boolean) {
    this.#isPartial = isPartial;
    this.#broker = broker;
  }

  /** Call it with the latest log first. @throws CommandError */
  async add(difference: LogDifference): Promise<void> {
    const { log, shared, hasHad } = difference;
    const byQueue = new Map<string, PlannedMessage[]>();
    for (const { kind, queue, position } of log.replica.state.declarations.all())
      if ((kind === 'binding' || kind === 'stream') && !isRetainedQueue(queue) && !hasHad(position))
        byQueue.set(queue, []);
    const messages = await this.#withoutResent(difference);
    for (const message of messages) {
      const { queue } = message;
      byQueue.getOrInsert(queue, []).push(message);
    }
    const facts = await this.#broker.ask(shared, 'queues', [...byQueue.keys()]);
    const chosen = new Map<MissingMessage['live'], PlannedMessage>();
    for (const [i, [queue, all]] of [...byQueue].entries()) {
      const reason = this.#declare(difference, queue, facts[i]!);
      if ((reason === 'notRetained' || reason === 'notStream') && all.length > 0)
        this.#requirePolicy(difference, queue);
      if (reason !== null) this.leaveOut(queue, reason, all.length);
      const matching = reason === null ? await this.#matchBinding(queue, all) : [];
      if (reason === null) await this.#requireChange(difference, queue, facts[i]!, messages);
      for (const message of this.#fit(queue, matching, facts[i]!, shared)) chosen.set(message.live, message);
    }
    this.messages = [...messages.flatMap(({ live }) => chosen.get(live) ?? []), ...this.messages];
    this.#noteDisplaced(difference, [...chosen.values()]);
  }

  get rooms(): ReconciliationOrder['rooms'] {
    const numbers = new Map<string, number[]>();
    for (const [queue, { messages }] of this.#rooms) if (messages !== Infinity) numbers.set(queue, []);
    for (const [number, { queue }] of this.messages.entries()) numbers.get(queue)?.push(number);
    return Array.from(numbers, ([queue, all]) => ({
      queue,
      spare: this.#rooms.get(queue)!.messages,
      messages: toRanges(all),
    }));
  }

  /** See `ReconciliationOrder.furtherSends`. */
  get furtherSends(): readonly FurtherSend[] {
    const ofSchedules = this.messages.flatMap(({ send, sentTo }, number) =>
      send?.isOfSchedule === true && sentTo !== null
        ? [{ destination: sentTo, id: send.id, timestampMs: send.timestampMs, messages: [number] }]
        : [],
    );
    return takeFitting(
      [...ofSchedules, ...this.#displaced].toSorted((one, other) => other.timestampMs - one.timestampMs),
    );
  }

  get delayedSends(): readonly DelayedSend[] {
    const all = this.messages.flatMap(({ repetition }, number) => {
      if (repetition === undefined) return [];
      return [{ send: { ...repetition.send, messages: [number] }, job: repetition.pending }];
    });
    return takeFitting(all.toSorted((one, other) => other.job.dueMs - one.job.dueMs));
  }

  /**
   * A topic that retains one message has only its last value in the old log. The import makes the duplicate ids of the
   * earlier values known too.
   *
   * For example, a producer has sent the values 7 and 8, and repeats both after the import. The broker drops 8 as a
   * duplicate. If it did not know the id of 7, it would store 7 as the last value.
   */
  #noteDisplaced({ log, unreadable }: LogDifference, chosen: readonly PlannedMessage[]): void {
    // A producer that repeats a SEND with a known id gets a RECEIPT, and nothing is stored. So no ids are made known if
    // some missing messages are unreadable: a subscription may still need the repeated SEND.
    if (unreadable > 0) return;
    const topics = new Set(chosen.flatMap(({ isLastValue, sentTo }) => (isLastValue ? [sentTo] : [])));
    for (const { destination, id, timestampMs } of log.replica.state.duplicateIds.all())
      if (topics.has(destination)) this.#displaced.push({ destination, id, timestampMs, messages: [] });
  }

  leaveOut(queue: string, reason: OmissionReason, count: number): void {
    if (count === 0) return;
    const counts = this.leftOut.getOrInsertComputed(queue, () => new Map());
    counts.set(reason, (counts.get(reason) ?? 0) + count);
  }

  async #withoutResent({ log, shared, messages }: LogDifference): Promise<readonly PlannedMessage[]> {
    // A duplicate id counts under the destination of the SEND, which can differ from the message's queue, as with a
    // topic.
    const sends = new Map<string, Set<string>>();
    for (const { id, timestampMs, destination } of log.replica.state.duplicateIds.all())
      sends.getOrInsertComputed(`${timestampMs} ${id}`, () => new Set()).add(destination);
    const planned: PlannedMessage[] = [];
    for (const message of messages) {
      const { send } = message;
      const destinations = [...((send && sends.get(`${send.timestampMs} ${send.id}`)) ?? [])];
      const sentTo =
        destinations.length === 1 ? destinations[0] : destinations.find((one) => one === message.live.destination);
      planned.push({ ...message, sentTo: sentTo ?? null, isLastValue: false });
    }
    const identified = planned.filter(({ sentTo }) => sentTo !== null);
    const ids = identified.map(sendOf);
    const answers = await this.#broker.ask(shared, 'ids', ids);
    const queues = [...new Set(identified.map(({ live }) => live.destination))];
    const facts = await this.#broker.ask(shared, 'queues', queues);
    const { declarations } = log.replica.state;
    const boundMs = new Map<string, number>();
    for (const [i, queue] of queues.entries()) {
      const { position = Infinity, usedMs = Infinity } = facts[i]!.binding ?? {};
      if (declarations.bindingOf(queue) && !isRetainedQueue(queue) && position > shared) boundMs.set(queue, usedMs);
    }
    const resent = new Map<PlannedMessage, number>();
    for (const [i, message] of identified.entries()) {
      const { destination, id, timestampMs } = ids[i]!;
      const key = `${destination}\n${id}`;
      const otherMs = this.#sendsById.get(key) ?? timestampMs;
      const isRepeated =
        otherMs !== timestampMs && Math.abs(otherMs - timestampMs) <= this.#broker.basis.duplicateLimits.ageMs;
      const resentMs = answers[i] ?? (isRepeated ? 0 : null);
      if (resentMs !== null) resent.set(message, resentMs);
      else this.#sendsById.set(key, timestampMs);
    }
    // A producer has repeated a SEND to a topic at the broker, so the old message is usually needless. But the repeated
    // SEND has missed a subscription that the broker made only later, or still lacks. That subscription needs the old
    // message, unless the repeated SEND is delayed and still waits as a schedule.
    const missed = new Set(
      [...resent].flatMap(([message, ms]) => ((boundMs.get(message.live.destination) ?? -1) >= ms ? [message] : [])),
    );
    const delayed = [...missed].filter(({ send }) => send!.isOfSchedule);
    const found = await this.#broker.findResentSchedules(shared, delayed.map(sendOf));
    const pendingByMessage = new Map(delayed.map((message, i) => [message, found[i]]));
    return planned.flatMap((message) => {
      if (!resent.has(message)) return [message];
      const pending = pendingByMessage.get(message) ?? null;
      if (missed.has(message) && pending === null) return [{ ...message, sentTo: null }];
      if (pending !== null && boundMs.get(message.live.destination) === Infinity)
        return [{ ...message, sentTo: null, repetition: { send: sendOf(message), pending } }];
      this.leaveOut(message.live.destination, 'resent', 1);
      return [];
    });
  }

  /** Plans the binding and the stream of a queue. Returns the reason if the queue gets no messages, otherwise null. */
  #declare(
    { log: { replica }, shared, hasHad, isOwn, isRequested = false }: LogDifference,
    queue: string,
    facts: BrokerQueueFacts,
  ): OmissionReason | null {
    if (facts.isHostRemoved && !isRequested) return 'hostRemoved';
    if (!facts.hasHost) {
      const remedy = 'add it with `lockstep hosts add`, and run the command again';
      const text = `the logs have messages or subscriptions of the virtual host ${hostOf(queue)}, which the broker lacks`;
      throw new CommandError(exitCodes.failed, `nothing was imported: ${text}; ${remedy}`);
    }
    if (isRetainedQueue(queue) && !facts.retains) return 'notRetained';
    const binding = replica.state.declarations.bindingOf(queue);
    const stream = replica.state.declarations.streamOf(queue);
    if (stream !== undefined && !stream.isByPolicy && hasHad(stream.position) && !facts.isStream && !facts.isUsed)
      return 'ended';
    const isNewStream = stream !== undefined && !hasHad(stream.position) && !facts.isStream && !facts.isUsed;
    if (isNewStream && stream.isByPolicy && !isRetainedQueue(queue)) return 'notStream';
    if (binding !== undefined) {
      const { topic, selector, notFrom } = binding;
      const old = {
        queue,
        topic,
        selector,
        notFrom,
        owner: replica.durableOwnerOf(queue),
        claims: replica.durableClaimsOf(queue),
      };
      const present = facts.binding ?? this.bindings.get(queue) ?? null;
      if (present === null && hasHad(binding.position) && !isRetainedQueue(queue)) return 'ended';
      if (present !== null && present.owner !== null && old.owner !== null && present.owner !== old.owner)
        return 'changed';
      // If the subscription was changed at the broker, that change has removed its messages. If it was changed at the
      // lost site, the takeover has undone the change, and the messages are still wanted.
      if (present !== null && !isSameBinding(present, old) && hasHad(binding.position)) return 'changed';
      // The subscription existed at the shared entry, but the broker's binding is younger than that entry. So a client
      // has ended the subscription at the broker and made it again, which has discarded the old messages. The exception
      // is a subscription that ends with its consumers: there the takeover has ended it, and no client has.
      const isRemade = isOwn(binding.position) && (facts.binding?.position ?? 0) > shared;
      if (isRemade && isDurableQueue(queue) && !endsWithConsumers(queue)) return 'ended';
      this.bindings.set(queue, present ?? old);
      // The broker deletes the binding of a topic's stream while the stream is empty, so the import always makes it.
      if (present === null || isRetainedQueue(queue)) this.newBindings.add(queue);
    }
    if (isNewStream) this.newStreams.set(queue, stream);
    return null;
  }

  /**
   * Fails if a consumer has changed its durable subscription at the lost site, and the broker still has the old form.
   * When the consumer connects to the broker, it repeats the change, which deletes all messages in the subscription.
   * Messages that were imported before would be lost, because a repeated command does not import them again.
   * @throws CommandError
   */
  async #requireChange(
    { log, shared }: LogDifference,
    queue: string,
    { binding }: BrokerQueueFacts,
    messages: readonly PlannedMessage[],
  ): Promise<void> {
    const old = log.replica.state.declarations.bindingOf(queue);
    if (this.#isPartial || old === undefined || !isDurableQueue(queue)) return;
    if (binding === null || binding.position > shared || isSameBinding(binding, old)) return;
    if (!(await reachesQueue(messages, queue, old.topic))) return;
    const change = old.topic === binding.topic ? '' : ` to ${plainName(old.topic)}`;
    const text = `the lost site has changed ${plainName(queue)}${change}, and the broker lacks that change`;
    const remedy = 'let its consumer subscribe and run the command again, or give these messages up with `--partial`';
    throw new CommandError(exitCodes.failed, `nothing was imported: ${text}; ${remedy}`);
  }

  /**
   * Fails if the lost site has set the policy of a stream after the shared entry, and the broker lacks that policy. The
   * import would leave the stream's messages out and still record the log as compared, so a repeated command would not
   * import them either. @throws CommandError
   */
  #requirePolicy({ log, hasHad }: LogDifference, queue: string): void {
    const old = isRetainedQueue(queue) ? log.replica.state.declarations.bindingOf(queue) : undefined;
    // If the broker once had the topic's stream and no longer retains the topic, an operator has ended the retention
    // there on purpose. The messages are then left out without an error.
    if (this.#isPartial || (old !== undefined && hasHad(old.position))) return;
    const name = isRetainedQueue(queue) ? topicOfRetained(plainName(queue)) : `the stream ${plainName(queue)}`;
    const host = hostOf(queue) === defaultHost ? '' : ` in the virtual host ${hostOf(queue)}`;
    const text = `the lost site has retained messages of ${name}${host}, and the broker has no policy that retains them`;
    const remedy =
      'set it again with `lockstep policies set` and run the command again, or give these messages up with `--partial`';
    throw new CommandError(exitCodes.failed, `nothing was imported: ${text}; ${remedy}`);
  }

  /** Leaves out the messages of topics to which the queue is not bound at the broker. */
  async #matchBinding(queue: string, messages: readonly PlannedMessage[]): Promise<readonly PlannedMessage[]> {
    const [first] = messages;
    if (first === undefined || !isTopicBacklog(queue)) return messages;
    const bound = this.bindings.get(queue)?.topic;
    if (bound === first.log.replica.state.declarations.bindingOf(queue)?.topic && bound !== undefined) return messages;
    const matching: PlannedMessage[] = [];
    for (const message of bound === undefined ? [] : messages) {
      const record = (await message.log.read(message.live.position))!.command!;
      if (topicMatcher(bound!)(readMessage(record, message.live).destination)) matching.push(message);
    }
    this.leaveOut(queue, bound === undefined ? 'ended' : 'changed', messages.length - matching.length);
    return matching;
  }

  /** Returns the last of the messages for which the queue has room without displacing a newer one. */
  #fit(
    queue: string,
    all: readonly PlannedMessage[],
    facts: BrokerQueueFacts,
    shared: number,
  ): readonly PlannedMessage[] {
    if (all.length === 0) return all;
    // Usually the messages in the queue are newer than the imported ones, and must not be displaced. But an earlier
    // reconciliation may have brought the queue's last message from another log. If that message was sent no later than
    // the last of `all`, the present messages are the older ones, and do not limit the room.
    const firstImport = this.#broker.basis.reconciliations.find(({ from }) => from > shared)?.from ?? Infinity;
    const isOutdated = facts.lastPosition > firstImport && (facts.lastSentMs ?? Infinity) <= all.at(-1)!.timestampMs;
    const { roomMessages, roomBytes } = isOutdated ? { roomMessages: null, roomBytes: null } : facts;
    const room = this.#rooms.getOrInsertComputed(queue, () => ({
      messages: roomMessages ?? (facts.keepsOnlyLast ? 1 : Infinity),
      bytes: roomBytes ?? Infinity,
    }));
    let first = all.length;
    for (; first > 0 && room.messages > 0 && room.bytes >= all[first - 1]!.live.size; first--) {
      room.messages--;
      room.bytes -= all[first - 1]!.live.size;
    }
    this.leaveOut(queue, 'displaced', first);
    return all.slice(first).map((message) => ({ ...message, isLastValue: facts.keepsOnlyLast }));
  }
}
