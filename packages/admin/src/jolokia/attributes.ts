// The attributes of ActiveMQ's beans. One that Lockstep does not measure is left out, unless a known tool fails without it.
import { averageMessageBytes, countDispatched, spaceUsage } from '@lockstep/core';
import type { DestinationFigures, SpaceUsage } from '@lockstep/core';
import type { Alarm } from '@lockstep/node';

import type { TopicSubscriber } from './visible-broker.ts';

/** An attribute that takes work is a function, which may return a promise. */
export type BeanAttributes = Readonly<Record<string, string | number | boolean | null | (() => unknown)>>;

/** ActiveMQ keeps a delayed message outside its queue, and an autoscaler must start no worker for it. */
export function queueSizeOf({ messages, delayed }: DestinationFigures): number {
  return messages - delayed;
}

/** `bytesMax`: the limit of the queue's policy. */
export function queueAttributes(figures: DestinationFigures, bytesMax: number): BeanAttributes {
  const memory = spaceUsage(figures.bytes, bytesMax);
  return {
    QueueSize: queueSizeOf(figures),
    EnqueueCount: figures.entered,
    DispatchCount: countDispatched(figures),
    DequeueCount: figures.left,
    ExpiredCount: figures.expired,
    InFlightCount: figures.unsettled,
    ConsumerCount: figures.consumers,
    AverageMessageSize: averageMessageBytes(figures),
    MemoryUsageByteCount: memory.bytes,
    MemoryLimit: memory.bytesMax,
    MemoryPercentUsage: memory.percent,
  };
}

/** The attributes `MemoryLimit` and `MemoryPercentUsage`, or those of the store. */
export function usageAttributes(kind: 'Memory' | 'Store' | 'Temp', { bytesMax, percent }: SpaceUsage): BeanAttributes {
  return { [`${kind}Limit`]: bytesMax, [`${kind}PercentUsage`]: percent };
}

export function subscriberAttributes(subscriber: TopicSubscriber): BeanAttributes {
  return {
    ClientId: subscriber.clientId,
    DestinationName: subscriber.topic,
    SubscriptionName: subscriber.durableName,
    Durable: subscriber.durableName !== null,
    Active: subscriber.isActive,
    PendingQueueSize: subscriber.waiting,
    DispatchedQueueSize: subscriber.unsettled,
  };
}

/** Checks compare the status with `Good`, and show any other text. */
export function describeHealth(alarms: readonly Alarm[]): string {
  if (alarms.length === 0) return 'Good';
  return `Getting Worried {${alarms.map(({ code, reason }) => `${code}: ${reason}`).join(', ')}}`;
}

const timeUnits = [
  ['day', 86_400],
  ['hour', 3600],
  ['minute', 60],
] as const;

/** Such as `2 days 5 hours`. */
export function formatUptime(uptimeMs: number): string {
  const first = timeUnits.findIndex(([, seconds]) => uptimeMs >= 1000 * seconds);
  if (first < 0) return `${(uptimeMs / 1000).toFixed(3)} seconds`;
  let rest = uptimeMs / 1000;
  const parts = timeUnits.slice(first, first + 2).flatMap(([unit, seconds]) => {
    const count = Math.floor(rest / seconds);
    rest %= seconds;
    return count === 0 ? [] : `${count} ${unit}${count === 1 ? '' : 's'}`;
  });
  return parts.join(' ');
}
