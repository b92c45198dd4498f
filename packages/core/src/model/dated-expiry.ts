// An expiry is either the sender's own time, or *dated*: a broker has added a lifetime to its own time. Only the latter
// may be translated to another broker's time. Both are stored as `expiresAtMs`, so a bit of the envelope tells them apart.
import type { MessageAttributes } from './attributes.ts';

/** The only bit of the envelope that belongs to `core`. Versions up to 0.11.0 store it and pass it on without reading it. */
export const datedExpiryBit = 128;

/** Marks a new message if the expiry in `stamped`, the result of `withTimestamp`, is not the sender's own. */
export function markIfDated<M extends { readonly envelope: number; readonly attributes: MessageAttributes | null }>(
  message: M,
  stamped: MessageAttributes,
): M {
  const ownMs = message.attributes?.expiresAtMs ?? 0;
  const isDated = stamped.expiresAtMs !== 0 && (ownMs === 0 || stamped.expiresAtMs < ownMs);
  return isDated ? { ...message, envelope: message.envelope | datedExpiryBit } : message;
}
