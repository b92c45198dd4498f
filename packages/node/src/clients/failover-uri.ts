import { formatAddress } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';

import type { ListenerKind } from '../assembly/node-options.ts';
import type { BoundListener } from '../assembly/running-node.ts';

/**
 * The listener address that clients are told. Clients can't connect to a wildcard address, so the machine's name
 * replaces it.
 */
export function advertisedAddress(bound: Address, advertise: Address | null, hostName: string): Address {
  if (advertise !== null) return advertise;
  return bound.host === '0.0.0.0' || bound.host === '::' ? { host: hostName, port: bound.port } : bound;
}

const SCHEMES: Readonly<Record<ListenerKind, string>> = { stomp: 'tcp', stomps: 'ssl', ws: 'ws', wss: 'wss' };

/** Maximum for the text that members exchange about each other. */
const aboutBytesMax = 255;

/**
 * Returns the URIs of a node's listeners, separated by commas. Other members pass them on to their clients. URIs that
 * do not fit are left out.
 */
export function listenerUris(listeners: readonly Pick<BoundListener, 'kind' | 'advertised'>[]): string {
  let about = '';
  for (const { kind, advertised } of listeners) {
    const longer = `${about}${about === '' ? '' : ','}${SCHEMES[kind]}://${formatAddress(advertised)}`;
    if (Buffer.byteLength(longer) > aboutBytesMax) continue;
    about = longer;
  }
  return about;
}

/**
 * Returns the failover URI for one kind of listener: every such listener of the logical broker, this node's first.
 * `own` and `others` come from `listenerUris`; an entry of `others` is null while that member has not been heard.
 * Empty if there is no such listener.
 */
export function failoverUri(kind: ListenerKind, own: string, others: readonly (string | null)[]): string {
  const uris = [own, ...others].flatMap((about) => (about ?? '').split(','));
  const ofKind = uris.filter((uri) => uri.startsWith(`${SCHEMES[kind]}://`));
  return ofKind.length === 0 ? '' : `failover:(${ofKind.join(',')})`;
}
