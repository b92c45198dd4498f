// The ERRORs for requests that a session has submitted, and that the broker has refused.
import { isTemporaryRefusal, witnessLimit } from '@lockstep/core';
import type { Effect, Refusal } from '@lockstep/core';
import { quoteForError } from '@lockstep/kernel';
import type { ErrorCode } from '../codec/index.ts';
import { FrameError } from './frame-error.ts';
import type { PendingBrokerRequest } from './pending-broker-request.ts';

type CloseSession = Extract<Effect, { type: 'closeSession' }>;

const codesOfRefusals: Readonly<Record<Refusal['code'], ErrorCode>> = {
  'store-full': 'broker-full',
  'host-full': 'broker-full',
  'queue-full': 'queue-full',
  'client-id-in-use': 'client-id-in-use',
  overloaded: 'unavailable',
  'behind-refused': 'unavailable',
  'no-such-message': 'rolled-back',
  'too-large': 'too-large',
  'bad-destination': 'invalid-destination',
  forbidden: 'forbidden',
  'in-use': 'in-use',
  'not-found': 'not-found',
  unsupported: 'unsupported',
};

const codesOfClosedSessions: Readonly<Record<CloseSession['code'], ErrorCode>> = {
  'slow-consumer': 'subscription-lost',
  'missed-messages': 'subscription-lost',
  'lost-turn': 'subscription-lost',
  refused: 'broker-full',
};

/** The ERROR for a request that has failed for that reason. */
export function failedRequest(
  { command, destination }: PendingBrokerRequest,
  code: ErrorCode,
  reason: string,
): FrameError {
  const where = quoteForError(destination);
  if (where === '') return new FrameError({ code, message: `${command}: ${reason}` });
  // Some reasons already begin with the destination.
  const message = `${command} ${reason.startsWith(`${where}: `) ? '' : `${where}: `}${reason}`;
  return new FrameError({ code, message, isTemporary: code === 'queue-full' });
}

/** `reason`: the text of the refusal, as far as the client may see it. */
export function refusedByBroker(request: PendingBrokerRequest, refusal: Refusal, reason: string): FrameError {
  const error = failedRequest(request, codesOfRefusals[refusal.code], reason).with({
    isTemporary: isTemporaryRefusal(refusal),
  });
  if (refusal.code === 'host-full') {
    const hint = 'Its consumers must take messages first, or an administrator raises `maxBytes` in `virtualHosts`.';
    return error.with({ message: `${request.command}: ${reason}`, hint });
  }
  if (refusal.code !== 'store-full') return error;
  const hint = reason.includes(witnessLimit)
    ? 'The broker accepts it when the absent node is back, or an operator has acted. `lockstep alarms` names the remedy.'
    : 'The broker accepts it when consumers or an operator have made room. `lockstep alarms` names what takes the room.';
  return error.with({ hint });
}

/** The ERROR for a session that the broker has ended. */
export function closedByBroker({ code, message }: CloseSession): FrameError {
  return new FrameError({ code: codesOfClosedSessions[code], message });
}
