// Checks a frame's headers in two steps: against the kind of each destination, and then against its policy.
import type { DestinationPolicy } from '@lockstep/core';

import type { FrameError } from '../session/frame-error.ts';
import { kindsAsStream, sendTargets, subscriptionTargets } from './destination-kinds.ts';
import type { StreamDirectory, SubscriptionShape } from './destination-kinds.ts';
import { headerMatrices, keylessSendMatrix } from './header-matrix.ts';
import type { HeaderSource } from './header-rule.ts';
import { refuseBadExpiry, refuseQueueArguments } from './queue-arguments.ts';

interface Destinations extends StreamDirectory {
  policyOf(destination: string): DestinationPolicy;
}

/** `destination`: canonical. `declaresStream`: the frame has `x-queue-type:stream`. */
export function refuseSendHeaders(
  frame: HeaderSource,
  destination: string,
  declaresStream: boolean,
  broker: Destinations,
  mayHaveKey: boolean,
): FrameError | null {
  const targets = sendTargets(destination, declaresStream, broker);
  const matrix = mayHaveKey ? headerMatrices.SEND : keylessSendMatrix;
  return matrix.findRefusal(frame, targets) ?? refuseQueueArguments(frame, targets, broker);
}

/** Like `refuseSendHeaders`, for a frame that may have a key and has no queue arguments. */
export function refuseKeyHeaders(frame: HeaderSource, destination: string, broker: Destinations): FrameError | null {
  return headerMatrices.SEND.findRefusal(frame, sendTargets(destination, false, broker));
}

/** For a SEND that the broker carries out itself. */
export function refuseRequestHeaders(
  frame: HeaderSource,
  destination: string,
  kind: 'request' | 'scheduleCommand' = 'request',
): FrameError | null {
  return headerMatrices.SEND.findRefusal(frame, [{ destination, kind }]);
}

/**
 * Returns the refusal, or a field for the `subscribe` request. The queue may have become a stream by the time the edge
 * handles that request. If a stream would refuse one of the frame's headers, `refusalAsReader` has the text with which
 * the edge then refuses the request.
 */
export function checkSubscribeHeaders(
  frame: HeaderSource,
  shape: SubscriptionShape,
  broker: Destinations,
): FrameError | { readonly refusalAsReader?: string } {
  const matrix = headerMatrices.SUBSCRIBE;
  const targets = subscriptionTargets(shape, broker);
  const refusal =
    refuseBadExpiry(frame) ?? matrix.findRefusal(frame, targets) ?? refuseQueueArguments(frame, targets, broker);
  if (refusal !== null) return refusal;
  const asStream = kindsAsStream[targets[0]!.kind];
  const found = asStream === undefined ? null : matrix.findRefused(frame, asStream);
  return found === null ? {} : { refusalAsReader: `${found.header}, but it is a stream: leave the header out` };
}
