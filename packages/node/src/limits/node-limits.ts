import { heapShareBytes, stateHeapShare } from '@lockstep/core';
import type { BrokerOptions } from '@lockstep/core';
import { linkFrameLimits } from '@lockstep/federation';
import { assert } from '@lockstep/kernel';
import type { MemoryAmount } from '@lockstep/kernel';
import type { ReplicatedLogSettings } from '@lockstep/raft-log';
import { defaultFlowOptions } from '@lockstep/stomp-server';

import type { ChannelLimits } from '../channel/channel.ts';
import { clientPrices } from '../memory/memory-users.ts';
import { outputPoolOptions } from '../memory/output-pool.ts';
import type { OutputPoolOptions } from '../memory/output-pool.ts';
import type { LimitOptions } from '../assembly/node-options.ts';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

/*
 * Sizes in bytes for each layer of a node, from the client's frame down to the journal. Each layer must accept whatever
 * the layer above may pass on, so each limit is derived from those above it. They are the same on all nodes whatever
 * their configuration, because a slave sends its master what the slave's own configuration allows.
 */

/**
 * One entry of the log. Members of the first release accept entries with their envelope up to 129 MiB and 4 KiB from
 * each other.
 */
export const entryBytesMax: number = 129 * mebibyte;
/**
 * Headers and body of one message: an entry without the fields that the broker adds (destination names, properties, the
 * path through other brokers).
 */
export const messageBytesMax: number = entryBytesMax - 512 * kibibyte;
/** All messages of one COMMIT, or of one SEND to several destinations. */
const requestBytesMax = 1024 * mebibyte;
/** One message between nodes: a request and the acknowledgements of the same transaction. */
const channelFrameBytesMax = requestBytesMax + 128 * mebibyte;
/** One file of the journal. It is read as a whole at the start, and offsets in it have 32 bits. */
export const segmentBytesMax: number = 2048 * mebibyte;

/** Minimum for one request, however small the configured transactions are. */
const requestBytesMin = 256 * mebibyte;
/**
 * SENDs of one node that may be in flight. Above this limit the node stops reading from its clients. The limit is well
 * below the size at which the log refuses commands.
 */
const windowBytesMax = 32 * mebibyte;
const uncommittedBytesMax = 256 * mebibyte;
/** A node that receives the master's messages too slowly loses its channel. */
const unsentBytesMax = 64 * mebibyte;
/** The newest entries of the log, which stay in memory. */
const tailBytesMax = 64 * mebibyte;
/** Topic messages that were read back from the spool. */
const spoolMemoryBytesMax = 32 * mebibyte;

/** The heap of a node without clients and messages, and with full caches of names. */
export const programHeapBytes: number = 48 * mebibyte;
/** What a process takes besides its heap and buffers: Node.js itself, compiled code and the young generation. */
const runtimeBytes = 48 * mebibyte;
/**
 * The share of the process's memory budget that the node may use. The rest is for memory that the allocators have
 * freed, but not returned.
 */
const usableShare = 0.9;
/**
 * Minimums for the process's budget and for its heap. A budget or heap below its minimum limits only the state, because
 * the shares for clients would be too small for any client to work.
 */
const processBytesMin = 192 * mebibyte;
const heapBytesMin = 64 * mebibyte;
/** Shares of the heap for the subscriptions of linked brokers, and for caches of names. */
const heapShares = { demand: 0.1, caches: 0.01 } as const;
/**
 * The share of the memory for unsettled messages of queues. Together with the program's own heap, this share stays
 * below the first of `memorySteps`. A smaller share would stop more of the workers that wait for a large batch of
 * messages before they acknowledge any.
 */
const deliveriesShare = 0.45;

/**
 * The share of the process's budget for the hashes of duplicate ids. With a budget of 1 GiB, it holds a minute of
 * 100,000 ids a second. The maximum applies to a budget that is unknown or very large.
 */
const hashedIdsShare = 1 / 5;
const hashedIdBytesMax = 4096 * mebibyte;

/** The part of the program's own heap that is for caches. `LimitOptions.heapBytes` excludes it. */
const programCacheBytes = 12 * mebibyte;

export interface NodeLimits {
  readonly broker: Pick<
    BrokerOptions,
    | 'messageBytesMax'
    | 'commandBytesMax'
    | 'requestBytesMax'
    | 'waitingBytesMax'
    | 'indexBytesMax'
    | 'heapBytesMax'
    | 'deliveriesMax'
  >;
  readonly channel: ChannelLimits;
  readonly log: Pick<ReplicatedLogSettings, 'payloadBytesMax' | 'uncommittedBytesMax' | 'tailBytesMax'>;
  /** See `MemoryOptions.limit`. */
  readonly memory: MemoryAmount;
  readonly output: OutputPoolOptions;
  readonly windowBytes: number;
  /** See `SpoolPort.memoryBytes`. */
  readonly spoolMemoryBytes: number;
  /** See `BrokerOptions.hashedIdBytesMax`. */
  readonly hashedIdBytesMax: number;
  /** See `MasterLinksOptions.demandBytesMax`. */
  readonly demandBytesMax: number;
  /** See `limitCaches`. */
  readonly cacheBytesMax: number;
}

/**
 * Derives the limits of all layers from the configured client limits. The configuration's validation has already
 * refused values that no layer could carry.
 */
export function nodeLimits(limits: LimitOptions): NodeLimits {
  const ownMessageBytesMax = limits.headerBytes + limits.bodyBytes;
  // The factor is two, because the destinations of many small messages take about as much space as the messages.
  const ownRequestBytesMax = Math.min(requestBytesMax, Math.max(requestBytesMin, 2 * limits.transactionBytes));
  const heapBytesMax = stateHeapShare * (limits.heapBytes ?? Infinity);
  const processBytes = Math.max(processBytesMin, limits.processBytes ?? Infinity);
  const windowBytes = Math.min(windowBytesMax, Math.floor(processBytes / 32));
  const memory = {
    heapBytes: Math.max(heapBytesMin, (limits.heapBytes ?? Infinity) + programHeapBytes),
    totalBytes: usableShare * processBytes - runtimeBytes,
  };
  const deliveriesBytes = deliveriesShare * Math.min(memory.heapBytes, memory.totalBytes);
  assert(ownMessageBytesMax <= messageBytesMax, 'the largest frame fits into an entry of the log');
  assert(ownMessageBytesMax <= ownRequestBytesMax, 'the largest frame fits into a request');
  assert(ownRequestBytesMax < channelFrameBytesMax, 'the largest request fits into a message between nodes');
  assert(channelFrameBytesMax < 2 ** 32, 'the length of a message between nodes fits into four bytes');
  assert(entryBytesMax < segmentBytesMax, 'an entry fits into a file of the journal');
  assert(windowBytes < uncommittedBytesMax, 'the log accepts everything that a node may have in flight');
  assert(messageBytesMax <= linkFrameLimits.bodyBytesMax, 'a message can pass a link between brokers');
  return {
    broker: {
      messageBytesMax: ownMessageBytesMax,
      commandBytesMax: entryBytesMax,
      requestBytesMax: ownRequestBytesMax,
      // A client may send this much before the node stops reading from it, plus one more request.
      waitingBytesMax: defaultFlowOptions.unansweredBytes + ownRequestBytesMax,
      indexBytesMax: limits.indexBytes,
      heapBytesMax,
      deliveriesMax: Math.floor(deliveriesBytes / clientPrices.unsettled),
    },
    channel: { frameBytesMax: channelFrameBytesMax, unsentBytesMax },
    log: {
      payloadBytesMax: entryBytesMax,
      uncommittedBytesMax,
      tailBytesMax: Math.min(tailBytesMax, Math.floor(processBytes / 32)),
    },
    memory,
    output: outputPoolOptions(processBytes / 8),
    windowBytes,
    spoolMemoryBytes: Math.min(spoolMemoryBytesMax, processBytes / 32),
    hashedIdBytesMax: Math.min(hashedIdBytesMax, hashedIdsShare * processBytes),
    demandBytesMax: heapShareBytes(heapShares.demand, heapBytesMax),
    cacheBytesMax:
      programCacheBytes + (heapBytesMax === Infinity ? 0 : heapShareBytes(heapShares.caches, heapBytesMax)),
  };
}

/** How many file descriptors each kind of incoming connection may use. */
export interface DescriptorShares {
  readonly clients: number;
  readonly admin: number;
  /** Connections of members, and of unknown clients that reach the members' port. */
  readonly peers: number;
}

/**
 * Descriptors for everything except incoming connections: Node.js, the lock file, listeners, snapshots, 24 for the
 * journal, 64 for the record store, 6 for the spool, links.
 */
const ownDescriptors = 136;
const adminConnectionsMax = 256;
const peerConnectionsMax = 1024;

/** Divides the process's file descriptors. The node's files get their share first, and clients get the rest. */
export function descriptorShares(openFilesMax: number): DescriptorShares {
  const share = Math.max(8, Math.floor(openFilesMax / 16));
  const [admin, peers] = [Math.min(adminConnectionsMax, share), Math.min(peerConnectionsMax, share)];
  return { admin, peers, clients: Math.max(1, openFilesMax - ownDescriptors - admin - peers) };
}

/** The number of file descriptors that the process needs for this many clients. */
export function openFilesWanted(connections: number): number {
  return connections + ownDescriptors + adminConnectionsMax + peerConnectionsMax;
}
