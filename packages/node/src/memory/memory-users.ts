import type { Broker } from '@lockstep/core';

import type { SessionOutbox } from '../runner/session-outbox.ts';

/** Approximate bytes for what a node keeps for its clients. */
export const clientPrices: Readonly<Record<'connection' | 'subscription' | 'unsettled', number>> = {
  connection: 16 * 1024,
  subscription: 3 * 1024,
  unsettled: 360,
};

/** A client, and about how much memory it takes. */
export interface MemoryUser {
  readonly outbox: SessionOutbox;
  readonly bytes: number;
  /** The part of `bytes` that topic messages take. */
  readonly topicBytes: number;
}

/** Estimates the memory of each client. The results rank the clients, and replace a missing gauge. */
export function weighClients({ edge }: Broker, outboxes: Iterable<SessionOutbox>): MemoryUser[] {
  const ofTopics = edge.topicBytesBySession();
  return Array.from(outboxes, (outbox) => {
    const { session, endpoint, heldBytes, unsettled } = outbox;
    const topicBytes = ofTopics.get(session) ?? 0;
    const objects = endpoint.subscriptionCount * clientPrices.subscription + unsettled * clientPrices.unsettled;
    const bytes = clientPrices.connection + objects + topicBytes + heldBytes + endpoint.inputBytes;
    return { outbox, bytes, topicBytes };
  });
}

export function sumBytes(users: readonly MemoryUser[]): number {
  return users.reduce((sum, { bytes }) => sum + bytes, 0);
}
