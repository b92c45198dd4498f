// The one table of a destination's figures. The statistics, Jolokia and RabbitMQ's API only give them their own names.
import { countLeft } from './queue-account.ts';
import type { QueueStatus } from './status.ts';

/** The figures of a queue or topic, or their sums. */
export interface DestinationFigures {
  /** Messages that wait or are unsettled, and their size. */
  readonly messages: number;
  readonly bytes: number;
  readonly unsettled: number;
  /** The part of `messages` that is not due yet. */
  readonly delayed: number;
  readonly consumers: number;
  /** From the account of a queue: the messages that have entered it and left it. */
  readonly entered: number;
  readonly left: number;
  /** Parts of `left`. A message that a linked broker has taken counts as acknowledged. */
  readonly acknowledged: number;
  readonly autoAcknowledged: number;
  readonly expired: number;
}

export const emptyFigures: DestinationFigures = {
  messages: 0,
  bytes: 0,
  unsettled: 0,
  delayed: 0,
  consumers: 0,
  entered: 0,
  left: 0,
  acknowledged: 0,
  autoAcknowledged: 0,
  expired: 0,
};

const figureNames = Object.keys(emptyFigures) as readonly (keyof DestinationFigures)[];

export function figuresOfQueue(
  queue: Pick<QueueStatus, 'depth' | 'bytes' | 'unsettled' | 'delayed' | 'consumers' | 'account'>,
): DestinationFigures {
  const { depth: messages, bytes, unsettled, delayed = 0, consumers, account } = queue;
  const present = { ...emptyFigures, messages, bytes, unsettled, delayed, consumers };
  if (!account) return present;
  return {
    ...present,
    entered: account.entered,
    left: countLeft(account),
    acknowledged: countLeft(account, ['acknowledged', 'forwarded']),
    autoAcknowledged: account.left.autoAcknowledged,
    expired: account.left.expired,
  };
}

export function addFigures(one: DestinationFigures, other: DestinationFigures): DestinationFigures {
  const sum = { ...one };
  for (const name of figureNames) sum[name] += other[name];
  return sum;
}

/** The messages that consumers have got. Redeliveries do not count. */
export function countDispatched({ acknowledged, autoAcknowledged, unsettled }: DestinationFigures): number {
  return acknowledged + autoAcknowledged + unsettled;
}

/** Of the present messages; 0: there are none. */
export function averageMessageBytes({ messages, bytes }: DestinationFigures): number {
  return messages === 0 ? 0 : Math.round(bytes / messages);
}

/** The use of memory or of a store. ActiveMQ's tools expect a number, so `bytesMax` is 0 if there is no limit. */
export interface SpaceUsage {
  readonly bytes: number;
  readonly bytesMax: number;
  readonly percent: number;
}

export function spaceUsage(bytes: number = 0, bytesMax: number = Infinity): SpaceUsage {
  if (bytesMax === Infinity || bytesMax === 0) return { bytes, bytesMax: 0, percent: 0 };
  return { bytes, bytesMax, percent: Math.floor((100 * bytes) / bytesMax) };
}

/** The size of a node's files, of the most that its disk and its limit allow. `disk` is null if it is not known. */
export function storeUsage(
  disk: { readonly ownBytes: number; readonly freeBytes: number } | null,
  limitBytes: number,
): SpaceUsage {
  return disk === null ? spaceUsage() : spaceUsage(disk.ownBytes, Math.min(disk.ownBytes + disk.freeBytes, limitBytes));
}
