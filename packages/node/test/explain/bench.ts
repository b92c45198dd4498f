import type { ConsumerDetails, DispatchDetails, QueueDetails } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';

import type { ExplainInput } from '../../src/explain/explain-input.ts';
import type { NodeSubscription, NodeClientsView, Reason } from '../../src/explain/types.ts';

export const nowMs = 1_000_000;

export function consumer(more: Partial<ConsumerDetails> = {}): ConsumerDetails {
  return {
    node: 'b',
    consumer: 7,
    state: 'served',
    exclusive: false,
    messages: 0,
    bytes: 0,
    messagesMax: 10,
    bytesMax: 1 << 24,
    isFull: false,
    longestSinceMs: null,
    selector: '',
    selectsNone: false,
    reserved: 0,
    ...more,
  };
}

export function dispatch(more: Partial<DispatchDetails> = {}): DispatchDetails {
  return {
    sinceMs: nowMs - 600_000,
    ready: 0,
    delayed: 0,
    nextDueMs: null,
    settling: 0,
    setAside: 0,
    expired: 0,
    awaited: [],
    consumers: [],
    ...more,
  };
}

export function queue(depth: number, more: Partial<DispatchDetails> | null, known = true): QueueDetails {
  const bytes = depth * 100;
  return {
    name: '/queue/q',
    depth,
    bytes,
    known,
    paused: false,
    bound: [],
    topic: null,
    inPerSecond: 0,
    outPerSecond: 0,
    consumedPerSecond: 0,
    destroyedPerSecond: 0,
    dispatch: more === null ? null : dispatch(more),
  };
}

export function subscription(more: Partial<NodeSubscription> = {}): NodeSubscription {
  return {
    session: 'b-1-1',
    client: '127.0.0.1:5000',
    consumer: 7,
    unsettled: 1,
    waitingMessages: 0,
    waitingBytes: 0,
    droppedMessages: 0,
    unsentBytes: 0,
    ...more,
  };
}

export function view(more: Partial<NodeClientsView> = {}): NodeClientsView {
  const { subscriptions = [] } = more;
  return {
    node: 'b' as NodeId,
    waiting: null,
    heldUpBy: null,
    applied: 5000,
    waitsForApply: false,
    standsStill: false,
    clients: 1,
    total: subscriptions.length,
    subscriptions,
    drops: [],
    ...more,
  };
}

export function facts(more: Partial<ExplainInput> = {}): ExplainInput {
  const bounds = { storeBytes: 0, storeBytesMax: Infinity, indexBytes: 0, indexBytesMax: Infinity };
  const intake = { ...bounds, disk: { pressure: 'none', reason: null }, quotasFor: () => [] } as const;
  return {
    nowMs,
    applied: 5000,
    nodes: [view({ subscriptions: [subscription()] })],
    leaseLeftMs: () => null,
    intake,
    links: { details: [], remoteDemand: () => [], lostDemand: () => [] },
    left: { transfers: [], mayHaveForgotten: false },
    ...more,
  };
}

export function codes(reasons: readonly Reason[]): readonly string[] {
  return reasons.map(({ code }) => code);
}
