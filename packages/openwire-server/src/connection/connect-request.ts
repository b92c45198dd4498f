import type { Structure } from '../codec/layouts.ts';
import type { StompHeaders } from '../stomp-headers.ts';
import type { ClientOffer } from './handshake.ts';

/** The ids that one JVM generates differ only in their last two numbers: `ID:host-40123-1700000000000-1:7`. */
const generatedId = /-(\d+-\d+)-\d+:\d+$/;

/**
 * The client generates a client id if the application has set none. Such an id is of no use, and claiming it would make
 * a client that fails over wait until the broker has given up its old connection.
 */
function chosenClientId({ clientId, connectionId }: Structure<'ConnectionInfo'>): string | null {
  const stamp = generatedId.exec(clientId ?? '')?.[1];
  return stamp !== undefined && stamp === generatedId.exec(connectionId?.value ?? '')?.[1] ? null : clientId;
}

/** The headers of the CONNECT for a login. OpenWire names no virtual host, so the client gets the default one. */
export function connectHeaders(info: Structure<'ConnectionInfo'>, { silenceMsMax }: ClientOffer): StompHeaders {
  const headers: StompHeaders = [
    ['accept-version', '1.1'],
    ['on-refusal', 'continue'],
    // The session allows twice the promised interval.
    ['heart-beat', `${Math.ceil(silenceMsMax / 2)},0`],
  ];
  const clientId = chosenClientId(info);
  if (clientId) headers.push(['client-id', clientId]);
  if (info.userName) headers.push(['login', info.userName]);
  // A token needs no name.
  if (info.password) headers.push(['passcode', info.password]);
  return headers;
}
