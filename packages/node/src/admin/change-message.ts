import type { ProposedAdminWork, QueueAdmin } from '@lockstep/core';

import { describeTally, MoveTally } from './move-tally.ts';
import type { MessageRequest, QueueAdminRefusal, QueueAdminRequest, QueueAdminStep } from './types.ts';
import { formatCommand } from '../explain/wording.ts';

/** See `QueueWork`. */
interface Proposer {
  proposeAndWait(
    work: (queueAdmin: QueueAdmin) => ProposedAdminWork | null,
  ): Promise<number | Omit<QueueAdminRefusal, 'messages'>>;
}

function refusal(why: QueueAdminRefusal['why'], reason: string): QueueAdminRefusal {
  return { done: false, why, reason, messages: 0 };
}

/** Carries out a request for one message on the master. */
export async function changeMessage(
  request: Extract<QueueAdminRequest, MessageRequest>,
  work: Proposer,
): Promise<QueueAdminStep> {
  const { type, queue, id } = request;
  const moves = new MoveTally(request);
  let obstacle = null as QueueAdminRefusal | null;
  const done = await work.proposeAndWait((queueAdmin) => {
    obstacle = findObstacle(request, queueAdmin);
    if (obstacle !== null) return { messages: 0, through: 0 };
    return type === 'retry-message' ? moves.move(queueAdmin, queue, [id], null) : queueAdmin.drop(queue, [id], false);
  });
  if (typeof done !== 'number') return { ...done, messages: 0 };
  if (done > 0) return { done: true, messages: done, next: null, ...moves.saved };
  const { tally } = moves.saved;
  if (request.type === 'retry-message' && tally !== undefined)
    return { ...refusal('busy', describeTally(request, tally)), isFull: true };
  return (
    obstacle ??
    refusal('busy', `message ${id} cannot be changed now: ${formatCommand('explain', queue, String(id))} says why`)
  );
}

function findObstacle({ type, queue, id, cameFrom }: MessageRequest, queueAdmin: QueueAdmin): QueueAdminRefusal | null {
  const [message] = queueAdmin.browse(queue, id, 1);
  const isFromElsewhere = cameFrom !== undefined && message?.deadLetter?.originalDestination !== cameFrom;
  if (message?.position !== id || isFromElsewhere) return refusal('not-found', `${queue} has no message ${id}`);
  if (message.state === 'held')
    return refusal('busy', `a consumer holds message ${id}: wait for it, or close its connection`);
  if (type === 'delete-message') return null;
  if (message.deadLetter === null) return refusal('refused', `message ${id} is not a dead letter`);
  if (queueAdmin.countWithoutOrigin(queue, [id]) === 0) return null;
  const reason = `the subscription or queue of message ${id} is gone or at another broker: consume, move or delete the message`;
  return refusal('refused', reason);
}
