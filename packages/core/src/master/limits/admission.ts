import { hostOf, isNamedQueue, isReadableLength } from '@lockstep/kernel';

import type { DestinationNames } from '../../model/commands/destination-names.ts';
import { SequencedMessageReader } from '../../model/commands/sequenced-message-reader.ts';
import type { SequencedMessage } from '../../model/commands/sequenced-message-reader.ts';
import type { Declaration } from '../../model/declarations.ts';
import type { QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import { readRouteTopic } from '../../model/destinations/topic-route.ts';
import type { BrokerOptions, DiskRoom } from '../../model/options.ts';
import { badDestination, hostClosed, hostFull, storeFull, tooLarge, witnessLimit } from '../../model/refusals.ts';
import type { Refusal } from '../../model/requests.ts';
import { isStreamByPolicy } from '../../model/stream-rules.ts';
import type { Cost } from '../../state/limits/cost-account.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import {
  quotaOf,
  costOfOwner,
  exceedsStreamShare,
  hostOwnerOf,
  limitNameOf,
  resourcesOf,
  streamShare,
} from './quotas.ts';
import type { HostOwner, Owner, Resource } from './quotas.ts';
import { ClosedHosts } from './closed-hosts.ts';
import { Overdraft } from './overdraft.ts';
import { ForwardLimits } from './forward-limits.ts';
import { NetCost } from './net-cost.ts';
import type { PricedMessage, PricingPorts } from './net-cost.ts';
import { QueueLimits, removesOldest } from './queue-limits.ts';
import type { QueueConsumers } from './queue-limits.ts';
import { ReachedQuotas } from './reached-quotas.ts';
import type { ReachedQuota } from './reached-quotas.ts';
import { lastCommand, Reservations } from './reservations.ts';

/**
 * The number of empty queues in each virtual host that may get messages beyond the limits: see `#passesAsOverdraft`.
 */
const overdrawnQueuesMax = 64;

const broker: Owner = { kind: 'broker' };
const declarations: Owner = { kind: 'declarations' };
const allForwards: Owner = { kind: 'forwards', within: null };

/**
 * `batch`: several requests. `received`: a message from another broker. That broker keeps the message if this one
 * refuses it.
 */
type CostKind = 'request' | 'batch' | 'received';

const brokerLimits: Readonly<Partial<Record<Resource, string>>> = {
  storeBytes: 'waiting messages take all of journal.hardLimitBytes',
  indexBytes: 'the index of waiting messages takes all of limits.indexBytes',
  heapBytes: 'queues and subscriptions take all of their share of the heap',
};

/** How full an owner is, by the resource in which it is closest to its quota. */
export interface Fullness {
  /** 1 at the quota. */
  readonly ratio: number;
  /** The limit from which the quota is derived, for people. */
  readonly limit: string;
}

/**
 * Decides whether commands may enter the log (ADR 0035). Commands in flight count as applied.
 *
 * An *owner* is a part of the broker with quotas of its own, such as a virtual host or all streams together. A quota
 * refuses only a request that would make its owner grow beyond it. A full queue, a closed host and a full disk refuse
 * too. A *swap* is a request that also removes something (`NetCost.isSwap`), such as a transaction with an ACK and a
 * SEND. If a swap frees as much as it adds, it passes in a full broker.
 *
 * Invariant: the state's `CostAccount` and the `reservations` together count each admitted command exactly once. The
 * class also tells alarms and `explain` how full the owners are.
 *
 * A caller prices its commands (`costOf`), has them admitted (`admit` or a variant), and proposes them next. The
 * `Proposer` ties the reservation to that proposal, or releases it if the log refuses. A new quota belongs in
 * `#findQuota`.
 */
export class CostAdmission {
  readonly queues: QueueLimits;
  readonly forwards: ForwardLimits;
  readonly closedHosts: ClosedHosts;
  readonly reservations: Reservations = new Reservations();
  readonly #state: ReplicatedState;
  readonly #options: BrokerOptions;
  readonly #pricing: PricingPorts;
  readonly #reader: SequencedMessageReader;
  /**
   * The empty queues that swaps, and the runs of schedules, have filled beyond the limits. Each kind has its own
   * allowance, so that neither can use up the other's.
   */
  readonly #swapOverdraft: Overdraft;
  readonly #scheduleOverdraft: Overdraft;
  /** The quotas that have refused requests lately, for alarms. */
  readonly #refused: ReachedQuotas;
  /** The bytes that swaps and links have written to a full disk since the measurement `room`. */
  #spent: { readonly room: DiskRoom | null; readonly bytes: number } = { room: null, bytes: 0 };

  constructor(
    state: ReplicatedState,
    options: BrokerOptions,
    names: DestinationNames,
    consumers: () => QueueConsumers,
    isDeclaring: PricingPorts['isDeclaring'],
  ) {
    this.#state = state;
    this.#options = options;
    this.closedHosts = new ClosedHosts(state);
    this.#pricing = { state, options, opening: this.reservations.opening, isDeclaring, closedHosts: this.closedHosts };
    this.#swapOverdraft = new Overdraft(this.#pricing);
    this.#scheduleOverdraft = new Overdraft(this.#pricing);
    this.#refused = new ReachedQuotas(options.monotonicMs);
    this.#reader = new SequencedMessageReader(names);
    this.queues = new QueueLimits(state, options, consumers, this.reservations.queues);
    this.forwards = new ForwardLimits(state, options, consumers, this.reservations.passing);
  }

  /** Returns the cost of nothing, to which the caller adds. */
  newCost(): NetCost {
    return new NetCost(this.#pricing);
  }

  /** Returns the cost of the commands' messages, or the refusal of one that is too large for any store. */
  costOf(commands: readonly Uint8Array[], storeBytesMax: number = this.#options.storeBytesMax): NetCost | Refusal {
    const { commandBytesMax } = this.#options;
    const cost = this.newCost();
    // Consecutive messages mostly have the same destination, and are priced together.
    let [first, count, size]: [SequencedMessage | null, number, number] = [null, 0, 0];
    for (const command of commands) {
      const message = this.#reader.read(command, false);
      if (message === null) continue;
      // The producer's node has checked the size, but its limits may permit more than this master's log entries can
      // hold.
      if (command.length > commandBytesMax) return tooLarge(message.destination, command.length, commandBytesMax);
      if (message.size > storeBytesMax) return tooLarge(message.destination, message.size, storeBytesMax);
      if (first === null || !isAlike(first, message)) {
        if (first !== null) cost.addMessages({ ...first, size }, count);
        [first, count, size] = [message, 0, 0];
      }
      count++;
      size += message.size;
    }
    return first === null ? cost : cost.addMessages({ ...first, size }, count);
  }

  /**
   * Reserves the cost of one request and returns null, or returns why it is refused. The commands must be in the next
   * proposal, or the caller cancels the reservation. `index`: the place, within that proposal, of the command
   * whose application ends the reservation.
   */
  admit(cost: NetCost | Refusal, index: number = lastCommand): Refusal | null {
    if (!(cost instanceof NetCost)) return cost;
    const refusal = this.#refusalOf(cost, 'request');
    if (refusal === null) this.#clearOverdrafts(cost);
    else if (!cost.isSwap || !this.#passesAsOverdraft(cost)) return refusal;
    return this.#accept(cost, index);
  }

  /**
   * Like `admit`, for the run of a schedule. `queueOfSchedules`: the queue of schedules. `ended`: a list with the
   * schedule's position if this is the schedule's last run, and otherwise empty.
   *
   * The schedule's sender got its RECEIPT when the schedule was stored, so the run should take place. But there may
   * never be room for it: a topic can have gained any number of queues since, and a repeating schedule frees nothing.
   * So in each host, one run at a time may put its message into empty queues beyond the limits.
   */
  admitRun(command: Uint8Array, queueOfSchedules: string, ended: readonly number[]): Refusal | null {
    const cost = this.costOf([command]);
    if (!(cost instanceof NetCost)) return cost;
    const refusal = this.#refusalOf(cost.addRemovals(queueOfSchedules, ended), 'request');
    const host = hostOf(queueOfSchedules);
    if (refusal === null) {
      this.#clearOverdrafts(cost);
      return this.#accept(cost, lastCommand);
    }
    // While the queues of an earlier run are still overdrawn, only a last run may pass, like any other swap.
    const isOverdrawn = this.#scheduleOverdraft.exceeds(host, 0);
    if (isOverdrawn) return cost.isSwap && this.#passesAsOverdraft(cost) ? this.#accept(cost, lastCommand) : refusal;
    const opened = this.#openedQueuesOf(cost);
    // The run is checked again as if its empty queues cost nothing. If it fits then, those queues count as overdrawn.
    const size = this.#reader.read(command)?.size ?? 0;
    for (const queue of opened) cost.waiveOpening(queue, size);
    if (this.#refusalOf(cost, 'request') !== null) return refusal;
    this.#scheduleOverdraft.add(host, opened);
    return this.#accept(cost, lastCommand);
  }

  /**
   * Whether the declaration is admitted even beyond the limits. A worker must be able to drain a queue with messages,
   * also if it sends `x-expires`, or binds the queue of a virtual topic by subscribing. Such a declaration costs less
   * than the queue, for which the limits had room. A queue that was filled beyond the limits (`Overdraft`) does not
   * qualify.
   */
  isPaidFor({ kind, queue }: Declaration): boolean {
    const isOfWorker = kind === 'expiry' || (kind === 'binding' && isNamedQueue(queue));
    if (!isOfWorker || (this.#state.queues.get(queue)?.list.length ?? 0) === 0) return false;
    return !this.#swapOverdraft.has(queue) && !this.#scheduleOverdraft.has(queue);
  }

  /** Like `admit`, but it reserves nothing, and allows no overdraft (`#passesAsOverdraft`). */
  check(cost: NetCost): Refusal | null {
    return this.#refusalOf(cost, 'request');
  }

  /**
   * Like `admit`, for the commands of several requests. False: they do not fit together, and each request must be
   * checked by itself.
   */
  admitAll(commands: readonly Uint8Array[]): boolean {
    const cost = this.costOf(commands);
    if (!(cost instanceof NetCost) || this.#refusalOf(cost, 'batch') !== null) return false;
    this.#clearOverdrafts(cost);
    this.reservations.add(cost, lastCommand);
    return true;
  }

  /**
   * Like `admit`, for a non-persistent message that the previous master has confirmed before its commit (ADR 0026). The
   * client has its RECEIPT, so the message may exceed every limit but the size of a log entry.
   */
  admitReceipted(command: Uint8Array, index: number): Refusal | null {
    const cost = this.costOf([command], Infinity);
    if (!(cost instanceof NetCost)) return cost;
    this.reservations.add(cost, index);
    return null;
  }

  /** Returns why a message from another broker is refused. It reserves nothing: see `reserve`. */
  refusalOfReceived(message: PricedMessage): Refusal | null {
    const { messageBytesMax } = this.#options;
    if (message.size > messageBytesMax) return tooLarge(message.destination, message.size, messageBytesMax);
    // No client could subscribe to a destination with such a long name.
    if (!isReadableLength(readRouteTopic(message.destination)))
      return { ...badDestination(message.destination), code: 'too-large' };
    return this.#refusalOf(this.newCost().addMessages(message), 'received');
  }

  /** Returns why a topic message that no queue stores is refused. It goes through the log while a node is absent. */
  refusalOfUnstored(destination: string): Refusal | null {
    return this.#options.isWitnessFull() ? storeFull(destination, witnessLimit) : null;
  }

  /** Reserves the cost of a message in the next proposal, whatever the limits say. */
  reserve(message: PricedMessage): void {
    const { destination, size } = message;
    const cost = this.newCost().addMessages(message);
    const isLimited = this.#options.hasQueueLimits() && isNamedQueue(destination);
    // `ForwardLimits.refusesQueued` must count this message, so that further ones from links do not displace older
    // ones.
    if (isLimited && removesOldest(this.#options.policyOf(destination)))
      cost.passing = new Map([[destination, { messages: 1, bytes: size }]]);
    this.#noteWritten(cost);
    this.reservations.add(cost, lastCommand);
  }

  /** Reserves room under the limits of these queues, for messages that the next proposal moves there. */
  reserveInQueues(amounts: QueueAmounts): void {
    const cost = this.newCost();
    cost.queues = amounts;
    this.reservations.add(cost, lastCommand);
  }

  /** Returns the quota for which a message would be refused now; null: none. It reserves nothing. */
  quotaFor(message: SequencedMessage): ReachedQuota | null {
    return this.#findQuota(this.newCost().addMessages(message), 'request');
  }

  /** See `ReachedQuotas.list`. */
  get reachedQuotas(): readonly ReachedQuota[] {
    return this.#refused.list();
  }

  /** True if the store accepts no message that makes it grow. */
  get isStoreFull(): boolean {
    return this.#state.costs.all.storeBytes >= this.#options.storeBytesMax || this.diskRefusal !== null;
  }

  /** See `BrokerOptions.sendsRefused`. */
  get diskRefusal(): string | null {
    return this.#refusalOfDisks(0);
  }

  get areStreamsFull(): boolean {
    return exceedsStreamShare(this.#options, this.#state.costs.streams);
  }

  /** How much of its heap quota the fullest owner uses; 1 at the quota. */
  get heapRatio(): number {
    const { costs } = this.#state;
    const owners = [
      [broker, costs.all],
      [declarations, costs.declarations],
      [{ kind: 'streams', share: streamShare }, costs.streams],
    ] as const;
    return Math.max(...owners.map(([owner, own]) => this.#ratioOf(owner, 'heapBytes', own)));
  }

  /** Returns how close a virtual host with `maxBytes` is to its quotas other than `maxBytes` itself. */
  fullnessOf(name: string): Fullness {
    const owner = this.#hostOwner(name);
    return resourcesOf(owner)
      .filter((resource) => resource !== 'bytes')
      .map((resource) => ({
        ratio: this.#ratioOf(owner, resource, this.#state.costs.ofHost(name)),
        limit: limitNameOf(this.#options, resource),
      }))
      .reduce((fullest, one) => (one.ratio > fullest.ratio ? one : fullest));
  }

  #ratioOf(owner: Owner, resource: Resource, { [resource]: own }: Cost): number {
    return own === 0 ? 0 : own / Math.max(1, quotaOf(this.#options, owner, resource, own, this.#state.costs.all));
  }

  #hostOwner(name: string): HostOwner {
    return { kind: 'host', name, maxBytes: this.#options.hostBytesMax(name) };
  }

  /** A full queue with `whenFull: wait` makes clients wait, but refuses a message from another broker. */
  #refusalOf(cost: NetCost, kind: CostKind): Refusal | null {
    // A host is closed while it is being removed. A linked broker is told that the host is full, so that it keeps its
    // messages.
    if (cost.closedHost !== null) return hostClosed(cost.closedHost, kind === 'received' ? 'host-full' : 'overloaded');
    const quota = this.#findQuota(cost, kind);
    if (quota === null) return cost.queues === null ? null : this.queues.refusalOf(cost.queues, kind === 'received');
    // A batch that does not fit refuses nothing yet, because its requests are then checked one by one.
    if (kind !== 'batch') this.#refused.note(quota);
    return quota.refusal;
  }

  /**
   * Returns the first quota that the cost would exceed; null: none. The order only decides which refusal the client
   * gets: that of its host, the broker, the disk, the forward queues, the streams, or the declarations.
   */
  #findQuota(cost: NetCost, kind: CostKind): ReachedQuota | null {
    const { destination } = cost;
    const options = this.#options;
    const ofHost = cost.hosts === null ? null : this.#findQuotaOfHosts(cost, kind);
    if (ofHost !== null) return ofHost;
    const ofBroker = this.#findExceeded(broker, cost.all, kind === 'received');
    if (ofBroker !== null) return this.#reached(broker, ofBroker, storeFull(destination, brokerLimits[ofBroker]!));
    const ofDisk = cost.writtenBytes === 0 ? null : this.#refusalOfDisks(cost.writtenBytes);
    if (ofDisk !== null && !this.#fitsOnFullDisk(cost, kind))
      return this.#reached(broker, 'disk', storeFull(destination, ofDisk));
    const ofForwards = cost.passing === null ? null : this.#findQuotaOfForwards(cost);
    if (ofForwards !== null) return ofForwards;
    const { streams, streamShare: share } = cost;
    const resource = streams && this.#findExceeded({ kind: 'streams', share }, streams);
    if (resource !== null) {
      const limit = `streams take ${share * 100}% of ${limitNameOf(options, resource)}`;
      return this.#reached({ kind: 'streams', share }, resource, storeFull(cost.streamDestination, limit));
    }
    if (cost.declarations === null || this.#findExceeded(declarations, cost.declarations) === null) return null;
    const limit = 'subscriptions and declared queues take their share of the heap';
    return this.#reached(declarations, 'heapBytes', storeFull(destination, limit));
  }

  /** Describes a quota that refuses a request, with a function by which alarms can measure it later. */
  #reached(owner: Owner, resource: ReachedQuota['resource'], refusal: Refusal): ReachedQuota {
    const limit =
      resource === 'disk' ? 'the disk' : resource === 'bytes' ? 'maxBytes' : limitNameOf(this.#options, resource);
    const host = hostOwnerOf(owner)?.name ?? null;
    const measure = (): number => {
      if (resource === 'disk') return this.diskRefusal === null ? 0 : 1;
      // `measure` runs later, when the host's limit may have changed, so the host is looked up again.
      let current = owner;
      if (host !== null)
        current = owner.kind === 'forwards' ? { ...owner, within: this.#hostOwner(host) } : this.#hostOwner(host);
      return this.#ratioOf(current, resource, costOfOwner(this.#state.costs, owner));
    };
    return { owner: owner.kind, resource, host, limit, refusal, measure };
  }

  /**
   * Checks the share that all forward queues may take together: of the broker, and of each virtual host with a limit.
   */
  #findQuotaOfForwards({ forwards, hosts, passing, forwardDestination }: NetCost): ReachedQuota | null {
    const added: [Owner, Cost | null][] = [[allForwards, forwards]];
    for (const [name, cost] of hosts ?? [])
      added.push([{ kind: 'forwards', within: this.#hostOwner(name) }, cost.forwards]);
    for (const [owner, cost] of added) {
      const resource = cost && this.#findExceeded(owner, cost);
      if (resource === null) continue;
      // Small backlogs pass whichever share is full, so that one unreachable broker does not stop the other links.
      if (this.forwards.fitsWindows(passing!)) return null;
      const limit = resource === 'bytes' ? 'maxBytes' : limitNameOf(this.#options, resource);
      const refusal = storeFull(forwardDestination, `backlogs of links take their share of ${limit}`);
      return this.#reached(owner, resource, refusal);
    }
    return null;
  }

  /**
   * A single request may exceed `maxBytes` of a host if it fits when each message is counted once, and not once for
   * each queue. Otherwise a message to a topic with many subscriptions could be refused in an empty host.
   */
  #findQuotaOfHosts({ hosts }: NetCost, kind: CostKind): ReachedQuota | null {
    for (const [name, cost] of hosts!) {
      const owner = this.#hostOwner(name);
      const usedBytes = this.#state.costs.ofHost(name).bytes + this.reservations.costs.ofHost(name).bytes;
      const fitsOnce =
        kind !== 'batch' &&
        usedBytes + Math.max(0, cost.bytes - cost.repeatedBytes) <= this.#options.hostBytesMax(name);
      const hasAllowance = kind === 'received';
      const exempt = fitsOnce ? 'bytes' : null;
      const resource = this.#findExceeded(owner, cost, hasAllowance, exempt);
      if (resource === null) continue;
      const refusal = hostFull(
        name,
        resource === 'bytes' ? 'maxBytes' : `its share of ${limitNameOf(this.#options, resource)}`,
      );
      return this.#reached(owner, resource, refusal);
    }
    return null;
  }

  /**
   * Returns the first resource, apart from `except`, whose quota the cost would exceed. `hasAllowance`: see
   * `ForwardLimits.allowanceOf`.
   *
   * A resource is exceeded if what the state holds, what is in flight and what is added are together above the quota.
   */
  #findExceeded(owner: Owner, added: Cost, hasAllowance = false, except: Resource | null = null): Resource | null {
    const { costs } = this.#state;
    const kept = costOfOwner(costs, owner);
    const reserved = costOfOwner(this.reservations.costs, owner);
    for (const resource of resourcesOf(owner)) {
      if (added[resource] <= 0 || resource === except) continue;
      const quota = quotaOf(this.#options, owner, resource, kept[resource], costs.all);
      const excess = kept[resource] + reserved[resource] + added[resource] - quota;
      if (excess > 0 && (!hasAllowance || excess > this.forwards.allowanceOf(owner, resource))) return resource;
    }
    return null;
  }

  /**
   * Whether a request that leads to more room may be written although the disk is full: a swap that frees as much
   * as it adds, or a message from a link while this broker is itself full of messages for other brokers
   * (`ForwardLimits.allowanceOf`). The disk gets the freed bytes back only after a compaction, so such writes are
   * limited to `spareBytes`.
   */
  #fitsOnFullDisk({ isSwap, all, writtenBytes }: NetCost, kind: CostKind): boolean {
    if (this.#options.isWitnessFull()) return false;
    const makesRoom =
      kind === 'received' ? this.forwards.allowanceOf(broker, 'storeBytes') > 0 : isSwap && all.storeBytes <= 0;
    return makesRoom && this.#spentBytes + writtenBytes <= this.#options.diskRoom().spareBytes;
  }

  /** Returns why the disks cannot take these bytes besides the reserved ones; null: they can. */
  #refusalOfDisks(writtenBytes: number): string | null {
    return this.#options.sendsRefused(this.reservations.costs.all.storeBytes + writtenBytes);
  }

  /** Each measurement of the disk is a new object, and includes what was written before it. */
  get #spentBytes(): number {
    return this.#spent.room === this.#options.diskRoom() ? this.#spent.bytes : 0;
  }

  /**
   * Whether a swap that the limits have refused passes as an *overdraft*. A worker may acknowledge one message and send
   * its result to an empty queue. That first message costs more than the worker frees, because it pays for the queue
   * too, and no consumer can make room in an empty queue. So swaps may fill a few empty queues beyond the limits.
   */
  #passesAsOverdraft(cost: NetCost): boolean {
    const opened = this.#openedQueuesOf(cost);
    if (opened.length === 0 || opened.length > overdrawnQueuesMax) return false;
    const host = hostOf(opened[0]!);
    if (this.#swapOverdraft.exceeds(host, overdrawnQueuesMax - opened.length)) return false;
    for (const queue of opened) cost.waiveOpening(queue, 0);
    if (this.#refusalOf(cost, 'request') !== null) return false;
    this.#swapOverdraft.add(host, opened);
    return true;
  }

  /**
   * Returns the empty queues that get messages, without streams. A stream gets no overdraft, because its readers never
   * free the room again.
   */
  #openedQueuesOf({ opened }: NetCost): readonly string[] {
    const isStream = (queue: string): boolean =>
      this.#state.messages.streams.isStream(queue) || isStreamByPolicy(this.#options, queue);
    return [...(opened ?? [])].filter((queue) => !isStream(queue));
  }

  /** Reserves the cost. The result is the null with which `admit` says that nothing is refused. */
  #accept(cost: NetCost, index: number): null {
    if (cost.isSwap) this.#noteWritten(cost);
    this.reservations.add(cost, index);
    return null;
  }

  /** Counts bytes that are written although the disk is full, towards the limit of `#fitsOnFullDisk`. */
  #noteWritten({ writtenBytes }: NetCost): void {
    if (this.#refusalOfDisks(writtenBytes) !== null)
      this.#spent = { room: this.#options.diskRoom(), bytes: this.#spentBytes + writtenBytes };
  }

  /**
   * Clears the overdraft of a host when a request has put bytes into an empty queue there, without an overdraft and
   * without removing anything. That shows that the host has room again.
   */
  #clearOverdrafts({ all, opened, isSwap }: NetCost): void {
    if (opened === null || isSwap || all.bytes === 0) return;
    for (const queue of opened)
      for (const overdraft of [this.#swapOverdraft, this.#scheduleOverdraft]) overdraft.forget(hostOf(queue));
  }
}

/** Whether two messages can be priced as one with their total size. Keys and schedules have prices of their own. */
function isAlike(one: SequencedMessage, other: SequencedMessage): boolean {
  if (one.attributes?.key !== undefined || other.attributes?.key !== undefined) return false;
  return one.destination === other.destination && !one.attributes?.schedule && !other.attributes?.schedule;
}
