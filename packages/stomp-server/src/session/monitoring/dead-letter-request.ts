// A client finds, retries or removes the dead letters of one queue, with the permissions that the admin API needs.
import { hasWildcard } from '@lockstep/core';
import type { DeadLetterRequest, ManagementSource } from '@lockstep/core';
import {
  deadLettersDestination,
  describeUser,
  isNamedQueue,
  isObject,
  quoteForError,
  withPlainNames,
} from '@lockstep/kernel';

import type { Frame } from '../../codec/index.ts';
import { refuseRequestHeaders } from '../../headers/check-headers.ts';
import { restrictedHint } from '../../restricted/open-headers.ts';
import { FrameError, unsupportedFeature } from '../frame-error.ts';
import { resolveSendDestinations } from '../send/send-target.ts';
import type { SessionContext } from '../session-context.ts';

/** The body of the frame. A `retry` without an id is for all dead letters of the queue. */
type Order = { readonly queue: string } & (
  | { readonly action: 'find' | 'retry'; readonly id?: undefined }
  | { readonly action: 'retry' | 'remove'; readonly id: string }
);

const where = `SEND ${deadLettersDestination}`;
const bodyBytesMax = 4096;
const permissionHint =
  'Give the queue the policy `deadLetter: individual`, and this user `read` and `admin` for /queue/DLQ.NAME. Permissions for a shared dead letter queue would also cover the letters of other queues.';

export function requestDeadLetters(frame: Frame, context: SessionContext, source: ManagementSource): FrameError | null {
  const { id: session, broker, access, requests } = context;
  if (context.restricted !== null)
    return new FrameError({ code: 'forbidden', message: `${where}: closed to restricted users`, hint: restrictedHint });
  const refusal = refuseRequestHeaders(frame, deadLettersDestination);
  if (refusal !== null) return refusal;
  if (frame.header('transaction') !== undefined)
    return unsupportedFeature('SEND', 'a request for dead letters in a transaction', 'Send it outside transactions.');
  const order = readOrder(frame);
  if (order instanceof FrameError) return order;
  const queue = resolveQueue(frame, order.queue, context);
  if (queue instanceof FrameError) return queue;
  const { deadLetterQueue } = broker.policyOf(queue);
  if (deadLetterQueue === null) {
    const message = `${where}: ${quoteForError(queue)} keeps no dead letters`;
    return new FrameError({ code: 'not-found', message, hint: 'Give it the policy `deadLetter: individual`.' });
  }

  const denial = refuseUser(order, queue, deadLetterQueue, context);
  if (order.action === 'find') {
    const headers = { 'lockstep-dead-letter-queue': deadLetterQueue };
    return denial ?? requests.add(frame, queue, 0, async () => ({ headers }));
  }
  const request: DeadLetterRequest = {
    destination: broker.toCanonical(deadLetterQueue),
    cameFrom: broker.toCanonical(queue),
    session,
    user: access.user,
    ...(order.id === undefined
      ? { action: 'retry' }
      : { action: order.action === 'retry' ? 'retry-message' : 'delete-message', id: Number(order.id) }),
  };
  if (denial !== null) {
    source.noteDenial(request, denial.message);
    return denial;
  }
  return requests.add(frame, queue, frame.bodyLength, async () => {
    const result = await source.changeDeadLetters(request);
    if ('code' in result) return { ...result, reason: withPlainNames(broker.host, result.reason) };
    return { headers: { 'lockstep-changed': result.messages, 'lockstep-stayed': result.stayed } };
  });
}

function readOrder(frame: Frame): Order | FrameError {
  const body = frame.bodyLength <= bodyBytesMax ? parseJson(Buffer.from(frame.body).toString()) : null;
  if (isOrder(body)) return body;
  const hint =
    'Write JSON such as {"action":"retry","queue":"/queue/orders","id":"17"}. The actions are find (without id), retry, and remove (with id).';
  return new FrameError({ code: 'invalid-frame', message: `${where}: the body is not a request`, hint });
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Refuses unknown fields, because a misspelt `id` would turn the retry of one dead letter into that of all. */
function isOrder(body: unknown): body is Order {
  if (!isObject(body)) return false;
  const { action, queue, id, ...others } = body;
  if (typeof queue !== 'string' || Object.keys(others).length > 0) return false;
  if (id === undefined) return action === 'find' || action === 'retry';
  return (action === 'retry' || action === 'remove') && typeof id === 'string' && /^\d{1,15}$/.test(id);
}

function resolveQueue(frame: Frame, written: string, context: SessionContext): string | FrameError {
  const resolved = isNamedQueue(written) ? resolveSendDestinations(frame, written, context) : [];
  const [queue = '', other] = resolved instanceof FrameError ? [] : resolved;
  if (isNamedQueue(queue) && !hasWildcard(queue) && other === undefined) return queue;
  const message = `${where}: ${quoteForError(written)} is not the name of one queue`;
  return new FrameError({ code: 'invalid-frame', message, hint: 'Write a name such as /queue/orders.' });
}

/** The error does not name the dead letter queue, which the user may not be allowed to see. */
function refuseUser({ action }: Order, queue: string, destination: string, context: SessionContext): FrameError | null {
  const check = { action: action === 'find' ? 'read' : 'manage', destination, createsNothing: true } as const;
  if (context.check('SEND', [check]) === null) return null;
  const lacking = `${describeUser(context.access.user)} has no ${action === 'find' ? 'read' : 'admin'} permission`;
  const message = `${where}: ${lacking} for the dead letter queue of ${quoteForError(queue)}`;
  return new FrameError({ code: 'forbidden', message, hint: permissionHint });
}
