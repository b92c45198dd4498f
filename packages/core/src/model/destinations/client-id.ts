import { bareName, destinationName, isOfKind } from '@lockstep/kernel';

/** No header can contain this character, and so no client-id can. */
const guestMark = '\u0000';

/**
 * Returns the queue name that represents a client-id. No client can send to it. `isGuest`: the client has no login,
 * although the broker has users. A guest's client-id gets a name of its own, so that a guest cannot keep a user from
 * using the same client-id.
 */
export function clientDestination(clientId: string, isGuest: boolean = false): string {
  return destinationName('client', (isGuest ? guestMark : '') + clientId);
}

export function isClientDestination(destination: string): boolean {
  return isOfKind('client', destination);
}

export function parseClientDestination(destination: string): string {
  const clientId = bareName(destination);
  return clientId.startsWith(guestMark) ? clientId.slice(guestMark.length) : clientId;
}
