import { memorySteps } from '@lockstep/kernel';

import type { BrokerOptions } from '../../model/options.ts';
import type { Cost, CostAccount } from '../../state/limits/cost-account.ts';

/** Streams together may take this share of the store, the index and the heap, so that queues keep the rest. */
export const streamShare = 0.5;
/**
 * Replaces `streamShare` for topics whose only limit is `retain`. This share is higher, because earlier versions do not
 * bound such topics at all.
 */
export const retainShare = 0.8;

/** Streams, and forward queues, get at most this part of what the other owners leave. */
const leftShare = retainShare;

/** The share of all forward queues: in the broker, and in a virtual host with `maxBytes`. */
export const forwardShare = 0.5;
/**
 * The most heap for all forward queues. With more, they could have more records than the `Map` of `SharedRecords`
 * takes.
 */
const forwardHeapBytesMax = 768 * 1024 * 1024;

export interface HostOwner {
  readonly kind: 'host';
  readonly name: string;
  readonly maxBytes: number;
}

/**
 * An *owner* is a part of the broker that has quotas of its own. These are the owners of `CostAccount`, with what their
 * quotas depend on.
 */
export type Owner =
  | { readonly kind: 'broker' | 'declarations' }
  | { readonly kind: 'streams'; readonly share: number }
  | { readonly kind: 'forwards'; readonly within: HostOwner | null }
  | HostOwner;

/** The fields of `Cost` that have quotas. `storeBytes` is the room in the log: `bytes` and `overheadBytes` together. */
export type Resource = 'bytes' | 'overheadBytes' | 'storeBytes' | 'indexBytes' | 'heapBytes';

const resourcesByOwner: Readonly<Record<Owner['kind'], readonly Resource[]>> = {
  broker: ['storeBytes', 'indexBytes', 'heapBytes'],
  streams: ['storeBytes', 'indexBytes', 'heapBytes'],
  forwards: ['storeBytes', 'indexBytes', 'heapBytes'],
  declarations: ['heapBytes'],
  host: ['bytes', 'overheadBytes', 'indexBytes', 'heapBytes'],
};

/** The virtual host that is the owner, or contains it. */
export function hostOwnerOf(owner: Owner): HostOwner | null {
  if (owner.kind === 'forwards') return owner.within;
  return owner.kind === 'host' ? owner : null;
}

export function resourcesOf(owner: Owner): readonly Resource[] {
  const isWithinHost = owner.kind === 'forwards' && owner.within !== null;
  return resourcesByOwner[isWithinHost ? 'host' : owner.kind];
}

export function costOfOwner(account: CostAccount, owner: Owner): Cost {
  if (owner.kind === 'broker') return account.all;
  if (owner.kind === 'host') return account.ofHost(owner.name);
  if (owner.kind === 'forwards' && owner.within !== null) return account.forwardsOf(owner.within.name);
  return account[owner.kind];
}

export function capacityOf(options: BrokerOptions, resource: Resource): number {
  if (resource === 'indexBytes') return options.indexBytesMax;
  if (resource === 'heapBytes') return options.heapBytesMax;
  return Math.min(options.storeBytesMax, options.diskRoom().capacityBytes);
}

/**
 * Returns how much of the resource the owner may have. `own`: what the owner has. `all`: what the broker has.
 *
 * Each owner within the broker gets only a part of what the others leave, because fixed shares could add up to
 * everything.
 */
export function quotaOf(options: BrokerOptions, owner: Owner, resource: Resource, own: number, all: Cost): number {
  // When the master's memory is nearly full, the state must stop growing. The producers at other nodes do not wait for
  // the master's memory, and the master cannot close the consumers there.
  if (owner.kind === 'broker' && resource === 'heapBytes' && options.memoryShare() >= memorySteps.closing)
    return Math.min(options.heapBytesMax, Math.max(1, all.heapBytes));
  // Without a limit of its own, the store is full when the disk says so (`sendsRefused`).
  if (owner.kind === 'broker') return resource === 'storeBytes' ? options.storeBytesMax : capacityOf(options, resource);
  // A host's `bytes` are the sizes of its messages, which its operator has limited directly.
  if (owner.kind === 'host' && resource === 'bytes') return owner.maxBytes;
  if (owner.kind === 'forwards' && owner.within !== null)
    return forwardShare * quotaOf(options, owner.within, resource, own, all);
  const capacity = capacityOf(options, resource);
  // What all other owners leave. The overhead of records takes room in the store, so it competes with all of that.
  const left = capacity - Math.max(0, all[resource === 'overheadBytes' ? 'storeBytes' : resource] - own);
  if (owner.kind === 'streams') return Math.min(owner.share * capacity, leftShare * left);
  if (owner.kind === 'forwards')
    return Math.min(forwardShare * capacity, leftShare * left, resource === 'heapBytes' ? forwardHeapBytesMax : left);
  // What remains besides a host is the owner `declarations`.
  if (owner.kind !== 'host') return left / 2;
  // Each host gets an equal part of half the capacity, or its `maxBytes` if that is more, so that a large host is not
  // stopped long before its `maxBytes`.
  const equalPart = capacity / 2 / Math.max(1, options.limitedHostCount());
  return Math.min(Math.max(equalPart, owner.maxBytes), left / 2);
}

/**
 * Whether the streams together exceed their share. It is the check for messages that enter streams without passing
 * `CostAdmission`, such as moved ones.
 */
export function exceedsStreamShare(options: BrokerOptions, streams: Cost): boolean {
  return (['indexBytes', 'storeBytes'] as const).some((one) => streams[one] > streamShare * capacityOf(options, one));
}

/** Names the limit from which the quotas of a resource are derived, for people. */
export function limitNameOf(options: BrokerOptions, resource: Resource): string {
  if (resource === 'indexBytes') return 'limits.indexBytes';
  if (resource === 'heapBytes') return 'the heap';
  return options.storeBytesMax <= options.diskRoom().capacityBytes ? 'journal.hardLimitBytes' : 'the disk';
}
