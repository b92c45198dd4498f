import { indexBytesOf, recordOverheadBytes, retainShare, streamShare } from '@lockstep/core';
import type { ReachedQuota, Replica } from '@lockstep/core';
import type { Clock, InputBudget } from '@lockstep/kernel';
import type { DiskState } from '@lockstep/raft-log';
import type { ConnectionCount } from '@lockstep/stomp-server';

import { quotaCodeOf, describeForwardShare } from '../explain/intake-reasons.ts';
import { formatByteCount } from '../explain/wording.ts';
import type { LimitOptions } from '../assembly/node-options.ts';
import type { AlarmCheck, AlarmCondition } from './types.ts';

/** The share of a limit of the stored state above which a warning is raised. */
export const storeWarningShare = 0.8;

export interface StoreUsage {
  readonly broker: {
    readonly isMaster: boolean;
    readonly replica: Pick<Replica, 'indexBytes' | 'storeBytes'> & Partial<Pick<Replica, 'streamUsage'>>;
  };
  readonly indexBytesMax: number;
  readonly storeBytesMax: number;
  /** See `DiskRoom.capacityBytes`. */
  readonly diskBytesMax?: number;
  /** See `Admission.heapRatio`. */
  readonly heapRatio?: number;
  /** See `CostAdmission.reachedQuotas`. */
  readonly reached?: readonly ReachedQuota[];
  /** The average size of the waiting messages. */
  readonly messageBytes?: number;
  readonly disk: Pick<DiskState, 'pressure'>;
}

/**
 * Alarms for the size of waiting messages. The master refuses SENDs because of it, independently of the size of the
 * files on the disk.
 */
export function storeAlarms(usage: StoreUsage): readonly AlarmCondition[] {
  const { broker, indexBytesMax, storeBytesMax, disk, heapRatio = 0 } = usage;
  if (!broker.isMaster) return [];
  const refusing = new Set(usage.reached?.map(quotaCodeOf));
  const findings: AlarmCondition[] = [];
  const common = { about: null, remedy: indexRemedy } as const;
  const { indexBytes, storeBytes } = broker.replica;
  if (refusing.has('index-full') || indexBytes + indexBytesOf(1, 0) > indexBytesMax) {
    const reason = `SENDs are refused: the index of waiting messages has reached limits.indexBytes (${indexBytesMax})`;
    findings.push({ code: 'index-full', severity: 'critical', reason, ...common });
  } else if (indexBytes > storeWarningShare * indexBytesMax) {
    const reason = `the index of waiting messages takes ${indexBytes} bytes; SENDs are refused at limits.indexBytes (${indexBytesMax})`;
    findings.push({ code: 'index-filling', severity: 'warning', reason, ...common });
  }
  // `refusing` shows only recent refusals, and the refused producers may have given up since. So the store also counts
  // as full if a message of average size would not fit. That size is capped, because a few very large messages say
  // nothing about the next message.
  const nextBytes = recordOverheadBytes + Math.min(usage.messageBytes ?? 0, storeBytesMax / 10);
  if ((refusing.has('store-full') || storeBytes + nextBytes > storeBytesMax) && disk.pressure !== 'hard') {
    const reason = `SENDs are refused: waiting messages have reached journal.hardLimitBytes (${formatByteCount(storeBytes)} of ${formatByteCount(storeBytesMax)})`;
    const remedy = 'let consumers catch up, purge messages that are not needed, or raise journal.hardLimitBytes';
    findings.push({ code: 'store-full', severity: 'critical', about: null, reason, remedy });
  }
  if (refusing.has('heap-full') || heapRatio > storeWarningShare) {
    const reason = `queues, streams or subscriptions take ${Math.floor(heapRatio * 100)}% of their share of the heap; new ones are refused at 100%`;
    const remedy = 'delete those that are not needed, or give all nodes more memory (docs/operate/sizing.md#memory)';
    findings.push({
      code: 'heap-full',
      severity: refusing.has('heap-full') || heapRatio > 0.99 ? 'critical' : 'warning',
      about: null,
      reason,
      remedy,
    });
  }
  return [...findings, ...streamAlarms(usage), ...forwardAlarms(usage.reached ?? [])];
}

/** Returns at most one alarm for the broker and one for each virtual host, even if several resources have run out. */
function forwardAlarms(reached: readonly ReachedQuota[]): readonly AlarmCondition[] {
  const byHost = new Map(reached.filter(({ owner }) => owner === 'forwards').map((quota) => [quota.host, quota]));
  return [...byHost].map(([about, quota]) => ({
    code: 'forwards-full',
    severity: 'critical',
    about,
    ...describeForwardShare(quota),
  }));
}

function streamAlarms(usage: StoreUsage): readonly AlarmCondition[] {
  const { broker, indexBytesMax, storeBytesMax, diskBytesMax = Infinity } = usage;
  const reached = usage.reached?.find((quota) => quotaCodeOf(quota) === 'streams-full');
  const streams = broker.replica.streamUsage ?? { indexBytes: 0, storeBytes: 0 };
  const [ofIndex, ofStore] = [
    (streams.indexBytes + indexBytesOf(1, 0)) / indexBytesMax,
    streams.storeBytes / Math.max(1, Math.min(storeBytesMax, diskBytesMax)),
  ];
  const share = Math.max(ofIndex, ofStore);
  if (reached === undefined && share <= storeWarningShare * streamShare) return [];
  const store = storeBytesMax <= diskBytesMax ? 'journal.hardLimitBytes' : 'the disk';
  const limit = reached?.limit ?? (ofIndex > ofStore ? 'limits.indexBytes' : store);
  const refused = `SENDs to streams are refused from ${streamShare * 100}%, and to topics with retain alone from ${retainShare * 100}%`;
  return [
    {
      code: 'streams-full',
      severity: reached !== undefined || share > streamShare * 0.99 ? 'critical' : 'warning',
      about: null,
      reason:
        reached === undefined
          ? `streams and retained messages take ${Math.floor(share * 100)}% of ${limit}; ${refused}`
          : `SENDs to streams are refused: streams and retained messages have reached their share of ${limit}`,
      remedy: `lower retain, retainFor or retainBytes in the policies, delete streams that are not needed, or ${limit.startsWith('the ') ? 'enlarge' : 'raise'} ${limit}`,
    },
  ];
}

const indexRemedy =
  'let consumers catch up, purge messages that are not needed, or raise limits.indexBytes on all nodes, if they have the memory';

export interface ClientLimitCounters {
  readonly connections: ConnectionCount;
  readonly budget: InputBudget;
}

function describeConnectionLimit(reached: number, configured: number): { reason: string; remedy: string } {
  const [cause, last] =
    reached < configured
      ? [`the node's memory has room for ${reached} connections`, 'give the node more memory']
      : [`the node has reached limits.connections (${configured})`, 'raise limits.connections'];
  return {
    reason: `clients were refused: ${cause}`,
    remedy: `stop clients that leave connections open, connect some clients to other nodes, or ${last}`,
  };
}

/** Alarms for limits that all clients of this node share. Once one is reached, further clients are refused. */
export function createClientLimitChecks(
  clock: Clock,
  { connections, budget }: ClientLimitCounters,
  limits: Pick<LimitOptions, 'connections' | 'halfSentBytes'>,
): readonly AlarmCheck[] {
  return [
    createRefusalCheck(
      clock,
      () => connections.refused,
      () => ({
        code: 'connections-full',
        severity: 'critical',
        about: null,
        ...describeConnectionLimit(connections.reached, limits.connections),
      }),
    ),
    createRefusalCheck(
      clock,
      () => budget.refused,
      () => ({
        code: 'half-sent-full',
        severity: 'critical',
        about: null,
        reason: `frames were refused: unfinished frames and open transactions have reached limits.halfSentBytes (${limits.halfSentBytes})`,
        remedy: 'send large messages and transactions one after the other, or raise limits.halfSentBytes',
      }),
    ),
  ];
}

/** How long an alarm lasts after the last refusal. Refused clients usually try again and are refused again. */
const alarmMs = 60_000;

/** Raises the alarm while the number of refusals grows, and for a minute afterwards. */
export function createRefusalCheck(clock: Clock, refused: () => number, finding: () => AlarmCondition): AlarmCheck {
  let previousCount = refused();
  let grewAtMs = -Infinity;
  return () => {
    const count = refused();
    const now = clock.monotonicMs();
    if (count > previousCount) grewAtMs = now;
    previousCount = count;
    return now - grewAtMs < alarmMs ? [finding()] : [];
  };
}
