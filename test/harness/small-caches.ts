/** Edits for runs that look for leaks: a cache that is still filling would look like one. */
import type { SourceEdit } from '../mutants/mutant.ts';

/**
 * Returns edits that lower the limits of what a node keeps of its newest log entries and commands. No setting controls
 * these limits. A node trims these entries in steps, which would hide the trend of its heap.
 */
export function smallTail(tailBytesMax: number): readonly SourceEdit[] {
  return [
    { file: 'limits/node-limits.ts', from: 'tailBytesMax = 64 * mebibyte', to: `tailBytesMax = ${tailBytesMax}` },
    { file: 'loop/replication-times.ts', from: 'marksMax = 1024', to: 'marksMax = 16' },
  ];
}

/**
 * These edits shrink the caches that a churn of names would take days to fill, or that empty themselves when they are
 * full.
 */
export const smallCaches: readonly SourceEdit[] = [
  { file: 'limits/node-limits.ts', from: 'programCacheBytes = 12 * mebibyte', to: 'programCacheBytes = 65536' },
  { file: 'limits/node-limits.ts', from: 'caches: 0.01', to: 'caches: 0.0001' },
  { file: 'history/broker-history.ts', from: 'bytesMax = 32 * 1024 * 1024', to: 'bytesMax = 32 * 1024' },
  { file: 'queues/queue-accounts.ts', from: 'idleAccountsMax = 20_000', to: 'idleAccountsMax = 2000' },
  { file: 'queues/queue-directory.ts', from: 'idleQueuesMin = 4096', to: 'idleQueuesMin = 100' },
  { file: 'watch/traffic.ts', from: 'topicsMax = 2000', to: 'topicsMax = 100' },
  { file: 'src/login-cache.ts', from: 'rememberedMax = 20_000', to: 'rememberedMax = 20' },
  { file: 'logging/program-log.ts', from: 'linesMax = 2000', to: 'linesMax = 50' },
  { file: 'sessions/edge-sessions.ts', from: 'closedMax = 1000', to: 'closedMax = 100' },
  { file: 'dispatch/delivery-limit.ts', from: 'idleLimitsMax = 10_000', to: 'idleLimitsMax = 100' },
  // The states of jobs are evicted when they are about 400 messages, and at any age.
  { file: 'streams/job-state-streams.ts', from: 'roomShare = 0.75', to: 'roomShare = 0.0001' },
  { file: 'streams/job-state-streams.ts', from: 'keptMs = hourMs', to: 'keptMs = 1' },
];

/** The connections of a JMS pool make a consumer for each message, and would take hours to fill these records. */
export const smallRecords: readonly SourceEdit[] = [
  { file: 'deliveries/delivered-ids.ts', from: 'voidIdsMax = 10_000', to: 'voidIdsMax = 100' },
  { file: 'deliveries/delivered-ids.ts', from: 'unitsMax = 64 * 1024', to: 'unitsMax = 4096' },
];
