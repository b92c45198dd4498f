import { hostOf, isReadableLength } from '@lockstep/kernel';

import type { DestinationNames } from '../../model/commands/destination-names.ts';
import { SequencedMessageReader } from '../../model/commands/sequenced-message-reader.ts';
import type { SequencedMessage } from '../../model/commands/sequenced-message-reader.ts';
import { readRouteTopic } from '../../model/destinations/topic-route.ts';
import { hasFeature } from '../../model/features.ts';
import type { BrokerOptions, DiskRoom } from '../../model/options.ts';
import { badDestination, hostFull, storeFull, tooLarge } from '../../model/refusals.ts';
import type { Refusal } from '../../model/requests.ts';
import type { Cost, CostAccount } from '../../state/cost-account.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import { boundedResources, boundOf, limitNameOf, streamShare } from './bounds.ts';
import type { Owner, Resource } from './bounds.ts';
import { NetCost } from './net-cost.ts';
import type { PricingPorts } from './net-cost.ts';
import { QueueLimits } from './queue-limits.ts';
import type { QueueConsumers } from './queue-limits.ts';
import { Reservations } from './reservations.ts';

/** The empty queues that exchanges may fill in each virtual host beyond the limits. */
const openedOnCreditMax = 64;

const broker: Owner = { kind: 'broker' };
const declarations: Owner = { kind: 'declarations' };

const brokerLimits: Readonly<Partial<Record<Resource, string>>> = {
  storeBytes: 'waiting messages take all of journal.hardLimitBytes',
  indexBytes: 'the index of waiting messages takes all of limits.indexBytes',
  heapBytes: 'queues and subscriptions take all of their share of the heap',
};

/** The resource of which an owner has the largest part of its bound. */
export interface Fullness {
  /** 1 at the bound. */
  readonly ratio: number;
  /** The limit from which the bound is derived, for people. */
  readonly limit: string;
}

/**
 * Decides whether commands may enter the log (ADR 0035). It refuses only what would make an owner grow beyond a bound,
 * so a transaction that frees as much as it adds passes in a full broker. Commands in flight count as applied.
 */
export class CostAdmission {
  readonly queues: QueueLimits;
  readonly reservations: Reservations = new Reservations();
  readonly #state: ReplicatedState;
  readonly #options: BrokerOptions;
  readonly #pricing: PricingPorts;
  readonly #reader: SequencedMessageReader;
  /** By virtual host. */
  readonly #openedOnCredit = new Map<string, readonly string[]>();
  /** What exchanges have written to a full disk since that measurement. */
  #spent: { readonly room: DiskRoom | null; readonly bytes: number } = { room: null, bytes: 0 };

  constructor(
    state: ReplicatedState,
    options: BrokerOptions,
    names: DestinationNames,
    consumers: () => QueueConsumers,
  ) {
    this.#state = state;
    this.#options = options;
    this.#pricing = { state, options, opening: this.reservations.opening };
    this.#reader = new SequencedMessageReader(names);
    this.queues = new QueueLimits(state, options, consumers, this.reservations.queues);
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
      // Another node's limits may permit more than a log entry can hold.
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
   * proposal, or the caller cancels the reservation. `index`: see `Reservations.add`.
   */
  admit(cost: NetCost | Refusal, index: number = Infinity): Refusal | null {
    if (!(cost instanceof NetCost)) return cost;
    const refusal = this.#refusalOf(cost, 'request');
    if (refusal !== null && !(cost.isExchange && this.#passesOnCredit(cost))) return refusal;
    if (cost.isExchange && this.#options.sendsRefused() !== null)
      this.#spent = { room: this.#options.diskRoom(), bytes: this.#spentBytes + cost.writtenBytes };
    this.reservations.add(cost, index);
    return null;
  }

  /** Like `admit`, for the commands of several requests. False: each must be checked by itself. */
  admitAll(commands: readonly Uint8Array[]): boolean {
    const cost = this.costOf(commands);
    if (!(cost instanceof NetCost) || this.#refusalOf(cost, 'batch') !== null) return false;
    this.reservations.add(cost, Infinity);
    return true;
  }

  /** Like `admit`, for a message that has its RECEIPT. It may exceed every limit but the size of a log entry. */
  admitReceipted(command: Uint8Array, index: number): Refusal | null {
    const cost = this.costOf([command], Infinity);
    if (!(cost instanceof NetCost)) return cost;
    this.reservations.add(cost, index);
    return null;
  }

  /** Returns why a message from another broker is refused. It reserves nothing: see `reserve`. */
  refusalOfReceived(message: SequencedMessage): Refusal | null {
    const { messageBytesMax } = this.#options;
    if (message.size > messageBytesMax) return tooLarge(message.destination, message.size, messageBytesMax);
    // No client could subscribe to it.
    if (!isReadableLength(readRouteTopic(message.destination)))
      return { ...badDestination(message.destination), code: 'too-large' };
    return this.#refusalOf(this.newCost().addMessages(message), 'received');
  }

  /** Reserves the cost of a message in the next proposal, whatever the limits say. */
  reserve(message: SequencedMessage): void {
    this.reservations.add(this.newCost().addMessages(message), Infinity);
  }

  /** True if the store accepts no message that makes it grow. */
  get isStoreFull(): boolean {
    return this.#state.costs.all.storeBytes >= this.#options.storeBytesMax || this.#options.sendsRefused() !== null;
  }

  /** The part of its bound that the fullest owner has of the heap. */
  get heapRatio(): number {
    const { costs } = this.#state;
    const owners = [
      [broker, costs.all],
      [declarations, costs.declarations],
      [{ kind: 'streams', share: streamShare }, costs.streams],
    ] as const;
    return Math.max(...owners.map(([owner, own]) => this.#ratioOf(owner, 'heapBytes', own)));
  }

  /** Describes a virtual host with `maxBytes` by its other bounds. */
  fullnessOf(name: string): Fullness {
    const owner = this.#hostOwner(name);
    return boundedResources.host
      .filter((resource) => resource !== 'bytes')
      .map((resource) => ({
        ratio: this.#ratioOf(owner, resource, this.#state.costs.ofHost(name)),
        limit: limitNameOf(this.#options, resource),
      }))
      .reduce((fullest, one) => (one.ratio > fullest.ratio ? one : fullest));
  }

  #ratioOf(owner: Owner, resource: Resource, { [resource]: own }: Cost): number {
    return own === 0 ? 0 : own / Math.max(1, boundOf(this.#options, owner, resource, own, this.#state.costs.all));
  }

  #hostOwner(name: string): Owner {
    return { kind: 'host', name, maxBytes: this.#options.hostBytesMax(name) };
  }

  /** `received`: the other broker keeps a refused message, so queues that make clients wait refuse it too. */
  #refusalOf(cost: NetCost, kind: 'request' | 'batch' | 'received'): Refusal | null {
    const { destination } = cost;
    const options = this.#options;
    const ofHost = cost.hosts === null ? null : this.#refusalOfHosts(cost, kind !== 'batch');
    if (ofHost !== null) return ofHost;
    const ofBroker = this.#findExceeded(broker, cost.all, ofAll);
    if (ofBroker !== null) return storeFull(destination, brokerLimits[ofBroker]!);
    const ofDisk = cost.writtenBytes === 0 ? null : options.sendsRefused();
    if (ofDisk !== null && !this.#fitsOnFullDisk(cost)) return storeFull(destination, ofDisk);
    const { streams, streamShare: share } = cost;
    const resource = streams && this.#findExceeded({ kind: 'streams', share }, streams, ofStreams);
    if (resource !== null)
      return storeFull(cost.streamDestination, `streams take ${share * 100}% of ${limitNameOf(options, resource)}`);
    if (cost.declarations !== null && this.#findExceeded(declarations, cost.declarations, ofDeclarations) !== null)
      return storeFull(destination, 'subscriptions and declared queues take their share of the heap');
    return cost.queues === null ? null : this.queues.refusalOf(cost.queues, kind === 'received');
  }

  /**
   * `isOne`: the cost is that of one request. A host within `maxBytes` accepts it if it has room for each message once.
   * Otherwise a topic with many subscriptions could be refused in an empty host.
   */
  #refusalOfHosts({ hosts }: NetCost, isOne: boolean): Refusal | null {
    for (const [name, cost] of hosts!) {
      const owner = this.#hostOwner(name);
      const ofHost = (account: CostAccount): Cost => account.ofHost(name);
      const usedBytes = ofHost(this.#state.costs).bytes + ofHost(this.reservations.costs).bytes;
      const fitsOnce =
        isOne && usedBytes + Math.max(0, cost.bytes - cost.repeatedBytes) <= this.#options.hostBytesMax(name);
      const resource = this.#findExceeded(owner, cost, ofHost, fitsOnce ? 'bytes' : null);
      if (resource === null) continue;
      const refusal = hostFull(
        name,
        resource === 'bytes' ? 'maxBytes' : `its share of ${limitNameOf(this.#options, resource)}`,
      );
      // A node of an earlier version closes its channel for an unknown code.
      return hasFeature(this.#options, 'hostAdmission') ? refusal : { ...refusal, code: 'queue-full' };
    }
    return null;
  }

  #findExceeded(
    owner: Owner,
    added: Cost,
    select: (account: CostAccount) => Cost,
    except: Resource | null = null,
  ): Resource | null {
    const { costs } = this.#state;
    const [kept, reserved] = [select(costs), select(this.reservations.costs)];
    for (const resource of boundedResources[owner.kind]) {
      if (added[resource] <= 0 || resource === except) continue;
      const bound = boundOf(this.#options, owner, resource, kept[resource], costs.all);
      if (kept[resource] + reserved[resource] + added[resource] > bound) return resource;
    }
    return null;
  }

  /** The disk gets back what an exchange frees only after a compaction, so it must have some room meanwhile. */
  #fitsOnFullDisk({ isExchange, all, writtenBytes }: NetCost): boolean {
    return isExchange && all.storeBytes <= 0 && this.#spentBytes + writtenBytes <= this.#options.diskRoom().spareBytes;
  }

  get #spentBytes(): number {
    return this.#spent.room === this.#options.diskRoom() ? this.#spent.bytes : 0;
  }

  /**
   * An empty queue costs more than a worker frees with one message, and consumers can free nothing in it. So an exchange
   * may fill a few such queues beyond the limits.
   */
  #passesOnCredit(cost: NetCost): boolean {
    const { queues, messages } = this.#state;
    const opened = [...(cost.opened ?? [])].filter((queue) => !messages.streams.isStream(queue));
    if (opened.length === 0) return false;
    const host = hostOf(opened[0]!);
    const isFilled = (queue: string): boolean =>
      this.reservations.opening.has(queue) || (queues.get(queue)?.list.length ?? 0) > 0;
    const onCredit = [...(this.#openedOnCredit.get(host) ?? []).filter(isFilled), ...opened];
    if (onCredit.length > openedOnCreditMax) return false;
    for (const queue of opened) cost.waiveOpening(queue);
    if (this.#refusalOf(cost, 'request') !== null) return false;
    this.#openedOnCredit.set(host, onCredit);
    return true;
  }
}

const ofAll = (account: CostAccount): Cost => account.all;
const ofStreams = (account: CostAccount): Cost => account.streams;
const ofDeclarations = (account: CostAccount): Cost => account.declarations;

function isAlike(one: SequencedMessage, other: SequencedMessage): boolean {
  return one.destination === other.destination && !one.attributes?.schedule && !other.attributes?.schedule;
}
