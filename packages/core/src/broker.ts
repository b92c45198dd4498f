import {
  assert,
  isForwardQueue,
  isNamedQueue,
  isRetainedQueue,
  isTopicBacklog,
  topicOfRetained,
} from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { Edge } from './edge/edge.ts';
import { ExpiredCounts } from './master/queues/expired-counts.ts';
import { sizeLimitOf } from './master/limits/size-limit.ts';
import { Mastership } from './master/mastership.ts';
import type { MastershipOptions } from './master/mastership.ts';
import type { CommandLog } from './master/proposer.ts';
import { describeQueue } from './master/recovery/describe-for-comparison.ts';
import type { ImportTarget } from './master/recovery/message-import.ts';
import { DestinationNames } from './model/commands/destination-names.ts';
import { commandType } from './model/commands/format.ts';
import type { Declaration } from './model/declarations.ts';
import type { DestinationPolicy } from './model/destination-policy.ts';
import { splitComposite } from './model/destinations/composite.ts';
import type { BrokerEffect } from './model/effects.ts';
import type { LiveRecords } from './model/live-records.ts';
import type { BrokerOptions } from './model/options.ts';
import { isStreamByPolicy } from './model/stream-rules.ts';
import { InvariantChecks } from './invariant-checks.ts';
import { staysStream } from './model/stream-rules.ts';
import { Replica } from './replica.ts';
import { StatusReader } from './status-reader.ts';
import type { SequenceListener } from './protocol/sequence-listener.ts';
import { BrokerTime } from './time/broker-time.ts';
import { Timers } from './time/timers.ts';
import { forwardPolicyOf } from './model/destination-policy.ts';

/** Commands whose topic messages each node delivers to its own subscribers. */
const typesForSubscribers: ReadonlySet<number> = new Set([
  commandType.fire,
  commandType.branchSend,
  commandType.takeOver,
  commandType.takeOverWithHistory,
  commandType.publishedToAll,
  commandType.relayed,
  commandType.linkGap,
]);

export interface BrokerRestore {
  write(chunk: Uint8Array): void;
  /** Appends effects for this node's sessions whose requests the snapshot covers. */
  finish(effects: BrokerEffect[]): void;
}

/**
 * One node of the logical broker: the replica applies the log, the edge serves the node's clients, and the master, on
 * one node at a time, orders and dispatches. This class tells edge and master what the replica applies, and runs their
 * turns of the event loop. The edge and the master of one node exchange the same messages as those of two nodes; the
 * caller carries them. Everything is synchronous and uses neither a clock nor random numbers. Effects are appended to
 * the array that the caller passes, which is not kept.
 */
export class Broker {
  readonly replica: Omit<Replica, 'apply' | 'restore'>;
  readonly edge: Edge;
  readonly status: StatusReader;
  /** The logical broker's time, for timestamps. A slave follows the master's messages. */
  readonly time: Pick<BrokerTime, 'now' | 'aheadMs' | 'setOtherClocks'>;
  readonly #replica: Replica;
  readonly #time: BrokerTime;
  /** What all masterships of this process have in common. */
  readonly #masterOptions: Omit<MastershipOptions, 'state' | 'log' | 'gap'>;
  readonly #options: BrokerOptions;
  /** Null outside of tests. */
  readonly #checks: InvariantChecks | null;
  #master: Mastership | null = null;
  #masterships = 0;
  /** Effects collected by the current `apply` call. */
  #effects: BrokerEffect[] = [];

  constructor(options: BrokerOptions) {
    const { monotonicMs } = options;
    const names = new DestinationNames();
    const time = new BrokerTime(options);
    const replica = new Replica(names);
    const state = (): Replica['state'] => replica.state;
    // All timestamps use the logical broker's time.
    const shared = {
      ...options,
      wallMs: () => time.now(),
      policyOf: (destination: string) => policyOf(destination, options, replica),
    };
    this.#replica = replica;
    this.replica = replica;
    this.time = time;
    this.#time = time;
    this.edge = new Edge(replica.state, names, {
      ...shared,
      delayStartMs: () => time.delayStartMs(),
      onAttach: () => time.expectReport(),
      onMasterTime: (timeMs) => time.setFromMaster(timeMs),
    });
    const timers = new Timers(monotonicMs);
    this.#masterOptions = { options: shared, names, timers, expired: new ExpiredCounts() };
    const isUpToDate = (): boolean => this.isMaster || this.edge.isAccepting;
    this.status = new StatusReader({ ...shared, state, master: () => this.#master, isUpToDate });
    this.#options = options;
    this.#checks = options.checksInvariants ? new InvariantChecks() : null;
    this.#watchAccounts();
  }

  /** The node's part as the master; null on a slave. Each mastership has its own. */
  get master(): Mastership | null {
    return this.#master;
  }

  /** True if this node is the master, as far as it knows. */
  get isMaster(): boolean {
    return this.#master !== null;
  }

  /** Number of this mastership within the process; 0: this node is not the master. */
  get mastershipNumber(): number {
    return this.#master === null ? 0 : this.#masterships;
  }

  /** Expired messages that this node has removed as the master. */
  get expiredMessages(): number {
    return this.#masterOptions.expired.total;
  }

  /** Whether the queue has a limit of messages or bytes. Null: whether any queue may have one. */
  mayLimit(queue: string | null): boolean {
    const { options } = this.#masterOptions;
    if (queue === null) return options.hasQueueLimits() || options.hasStreamPolicies();
    const { messages, bytes } = sizeLimitOf(this.#replica.state, options, queue);
    return Math.min(messages, bytes) < Infinity;
  }

  /**
   * Returns the policy that a queue has under these policies of the settings. In the result, `isStream` is true for a
   * stream of any kind: declared, by policy, or the retained messages of a topic.
   */
  policyUnder(policies: Pick<BrokerOptions, 'policyOf'>, queue: string): DestinationPolicy {
    const options = { ...this.#options, ...policies, hasStreamPolicies: () => true };
    const isStream =
      isRetainedQueue(queue) || staysStream(options, queue, this.#replica.state.declarations.streamOf(queue));
    return isStream || !isNamedQueue(queue)
      ? { ...policyOf(queue, options, this.#replica), stream: isStream }
      : options.policyOf(queue);
  }

  /**
   * Starts a mastership. All commands of earlier masters must be applied. Queues whose messages another node may hold
   * are dispatched once that node has attached or its lease has expired (`Mastership.awaitedNodes`).
   */
  startMastership(log: CommandLog): Mastership {
    assert(this.#master === null, 'the node is already master');
    const { state } = this.#replica;
    const gap = this.#time.startMastership(state.mastershipStart.wallMs, state.loggedMs);
    this.#masterships++;
    this.#master = new Mastership({ ...this.#masterOptions, state, log, gap });
    return this.#master;
  }

  /**
   * Ends the mastership and drops its nodes, consumers and work in flight. Has no effect on a slave, and none on the
   * edge.
   */
  resign(): void {
    if (this.#master === null) return;
    this.#master.close();
    this.#master = null;
    this.#masterOptions.timers.clear();
    this.#time.endMastership();
  }

  /**
   * Sets the logical broker's time to this node's wall clock at once. False: refused, because this node is not the
   * master, has just become it, or has set the time a moment ago.
   */
  setTime(): boolean {
    const timekeeping = this.#master?.timekeeping;
    if (timekeeping === undefined || timekeeping.isAdjusting) return false;
    const fromMs = this.#time.now();
    this.#time.setToWallClock();
    timekeeping.handleTimeSet(fromMs);
    return true;
  }

  /**
   * Applies a committed command: see `Replica.apply`. Answers this node's sessions; `flush` delivers messages. Ends the
   * mastership if another node has become master.
   */
  apply(position: LogPosition, command: Uint8Array, records: LiveRecords, effects: BrokerEffect[]): void {
    this.#effects = effects;
    this.edge.prepareFor(command);
    const isDone = this.#replica.apply(position, command, records, this.#listener);
    if (isDone && typesForSubscribers.has(command[1]!)) this.edge.publishLogged(position, command);
    else if (command[1] === commandType.branchSend) this.edge.publishLogged(position, command, true);
    if (this.#master?.handleApplied() === false) this.resign();
  }

  readonly #listener: SequenceListener = {
    opened: (node, run, epoch) => this.edge.handleSequenceOpened(node, run, epoch, this.#effects),
    completed: (epoch, number, accepted, parts, key) =>
      this.edge.completeNumber(epoch, number, accepted, parts, this.#effects, key),
    refused: (epoch, _number, through, refusal) => this.edge.refuseNumbers(epoch, through, refusal, this.#effects),
    registered: (epoch, queues) => this.#master?.handleRegistered(epoch, queues),
    leaseExpired: (epoch) => {
      this.#master?.handleLeaseExpiry(epoch);
      this.edge.handleLeaseExpiry(epoch, this.#effects);
    },
  };

  /** Replaces the whole replicated state: see `Replica.restore`. Ends a mastership. */
  restore(refersTo: (position: LogPosition) => void): BrokerRestore {
    const restore = this.#replica.restore(refersTo);
    return {
      write: (chunk) => restore.write(chunk),
      finish: (effects) => {
        restore.finish();
        this.#watchAccounts();
        this.resign();
        this.edge.handleRestored(this.#replica.state, effects);
      },
    };
  }

  /** Starts another turn of the event loop, which renews the work limits of `flush`. */
  beginTurn(): void {
    this.edge.beginTurn();
    for (const budget of this.#master?.turnBudgets ?? []) budget.renew();
  }

  /**
   * True if this turn has done much work and more may wait. The next one should start soon, with `beginTurn` and
   * `flush`.
   */
  get needsTurn(): boolean {
    return this.edge.needsTurn || this.#master?.turnBudgets.some(({ isLow }) => isLow) === true;
  }

  /** Milliseconds until the next necessary `flush`; Infinity: none is necessary. */
  get nextTimerMs(): number {
    return Math.min(this.#masterOptions.timers.nextInMs, this.edge.nextTimerMs);
  }

  /**
   * Ends a turn, for edge and master: proposes what was gathered and delivers messages. `dispatch`: a majority has
   * answered recently, so the master may dispatch. `sendToMaster` is called after the edge's part and before the
   * master's. If this node is the master, it thus handles its own edge's messages in the same `flush`.
   */
  flush(effects: BrokerEffect[], dispatch: boolean, sendToMaster?: () => unknown): void {
    this.#masterOptions.timers.run();
    this.status.updateTime();
    this.edge.flush(effects);
    sendToMaster?.();
    this.#master?.flush(dispatch);
    this.#checks?.run(this.#replica.state, this.#master?.dispatcher ?? null);
  }

  #watchAccounts(): void {
    const { state } = this.#replica;
    state.onFirstDestroyed = (queue, reason) => {
      const isRetention = (reason === 'expired' || reason === 'displaced') && this.#replica.isStream(queue);
      if (isRetention) return;
      if (state.messages.directory.trafficTime.isCounting) this.#options.onFirstDestroyed(queue, reason);
    };
  }
}

/**
 * Returns the limits for the stream of a named subscription. Each limit is the lowest from these sources: the stream's
 * declaration, the retention limits in the policies of the subscription's topics, and the limits that these policies
 * set for a durable subscription.
 */
function limitsOfNamedStream(
  topics: string,
  declared: Declaration<'stream'> | undefined,
  options: BrokerOptions,
): Pick<DestinationPolicy, 'retain' | 'retainFor' | 'retainBytes'> {
  const policies = declared?.hasTopicLimits ? splitComposite(topics).map((topic) => options.policyOf(topic)) : [];
  const lowest = (limits: readonly number[]): number => {
    const limit = Math.min(...limits.map((one) => one || Infinity));
    return limit === Infinity ? 0 : limit;
  };
  return {
    retain: lowest(policies.flatMap((one) => [one.retain, one.maxMessages])),
    retainFor: lowest([declared?.ageMs ?? 0, ...policies.map((one) => one.retainFor)]),
    retainBytes: lowest([declared?.bytesMax ?? 0, ...policies.flatMap((one) => [one.retainBytes, one.maxBytes])]),
  };
}

/** Describes the queues of a stopped node to an import, under these policies of the settings. */
export function describeStoredQueues(
  replica: Replica,
  policies: BrokerOptions,
): Pick<ImportTarget, 'roomOf' | 'limitOf'> {
  const options = { ...policies, policyOf: (destination: string) => policyOf(destination, policies, replica) };
  return {
    roomOf: (queue) => describeQueue({ state: replica.state, options }, queue, 0),
    limitOf: (queue) => sizeLimitOf(replica.state, options, queue),
  };
}

/** The backlog of a topic has the topic's policy. A stream has limits of its own, and simply drops messages. */
function policyOf(destination: string, options: BrokerOptions, replica: Replica): DestinationPolicy {
  const { messages, links } = replica.state;
  if (isForwardQueue(destination))
    return forwardPolicyOf(links.hasForwardQueues ? options.policyOf(destination) : undefined);
  // A queue that its policy makes a stream counts as one from its first message on, although the master logs the
  // declaration only after that message.
  const isDeclared = messages.streams.isDeclared(destination) || isStreamByPolicy(options, destination);
  if (!isDeclared && !isTopicBacklog(destination)) return options.policyOf(destination);
  const topic = isTopicBacklog(destination) ? (topicOfRetained(destination) ?? replica.topicOf(destination)) : null;
  const policy = options.policyOf(splitComposite(topic ?? destination)[0]!);
  if (!isDeclared && !isRetainedQueue(destination)) return policy;
  const declared = isDeclared ? (messages.streams.records.get(destination)?.declaration ?? undefined) : undefined;
  const limits = isDeclared && topic !== null ? limitsOfNamedStream(topic, declared, options) : policy;
  return {
    ...policy,
    deadLetterQueue: null,
    expired: 'discard',
    maxMessages: Infinity,
    maxBytes: Infinity,
    deleteIdle: Infinity,
    retain: limits.retain,
    retainFor: limits.retainFor || (declared?.ageMs ?? 0),
    retainBytes: limits.retainBytes || (declared?.bytesMax ?? 0),
  };
}
