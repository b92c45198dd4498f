import { hasWildcard } from '@lockstep/core';
import type { ManagementSource } from '@lockstep/core';
import {
  deletionDestination,
  isNamedDestination,
  quoteForError,
  readableNameBytesMax,
  withPlainNames,
} from '@lockstep/kernel';

import type { Frame } from '../../codec/index.ts';
import { refuseRequestHeaders } from '../../headers/check-headers.ts';
import { FrameError, unsupportedFeature } from '../frame-error.ts';
import { resolveSendDestinations } from '../send/send-target.ts';
import type { SessionContext } from '../session-context.ts';

/** Deletes the queue or topic that the body names, with the permission that the admin API needs for that. */
export function requestDeletion(frame: Frame, context: SessionContext, source: ManagementSource): FrameError | null {
  const refusal = refuseRequestHeaders(frame, deletionDestination);
  if (refusal !== null) return refusal;
  if (frame.header('transaction') !== undefined)
    return unsupportedFeature('SEND', 'a deletion in a transaction', 'Send it outside transactions.');
  const written = Buffer.from(frame.body.subarray(0, readableNameBytesMax + 1)).toString();
  const isOneName = frame.bodyLength <= readableNameBytesMax && isNamedDestination(written) && !hasWildcard(written);
  const resolved = isOneName ? resolveSendDestinations(frame, written, context) : [];
  if (resolved instanceof FrameError) return resolved;
  const [destination] = resolved;
  if (destination === undefined || resolved.length > 1) {
    const message = `SEND ${deletionDestination}: ${quoteForError(written)} is not the name of one queue or topic`;
    return new FrameError({ code: 'invalid-destination', message, hint: 'Delete each one by its whole name.' });
  }
  const { id: session, broker, access, requests } = context;
  const request = { destination: broker.toCanonical(destination), session, user: access.user };
  const denial = context.check('SEND', [{ action: 'end', destination, role: 'deletion of' }]);
  if (denial !== null) {
    source.noteDenial(request, denial.message);
    return denial;
  }
  return requests.add(frame, destination, written.length, async () => {
    const failure = await source.deleteDestination(request);
    return failure && { ...failure, reason: withPlainNames(broker.host, failure.reason) };
  });
}
