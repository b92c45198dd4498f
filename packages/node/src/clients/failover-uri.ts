import { formatAddress } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';

import { listenerProtocols } from '../assembly/node-options.ts';
import type { ListenerOptions } from '../assembly/node-options.ts';
import type { BoundListener } from '../assembly/running-node.ts';

/**
 * The listener address that clients are told. Clients can't connect to a wildcard address, so the machine's name
 * replaces it.
 */
export function advertisedAddress(bound: Address, advertise: Address | null, hostName: string): Address {
  if (advertise !== null) return advertise;
  return bound.host === '0.0.0.0' || bound.host === '::' ? { host: hostName, port: bound.port } : bound;
}

/** Maximum for the text that members exchange about each other. */
const aboutBytesMax = 255;

/** The listeners that can stand in for each other have the same kind and the same network. */
export type ListenerGroup = Pick<ListenerOptions, 'kind' | 'network'>;

export function speaksStomp({ kind }: ListenerGroup): boolean {
  return listenerProtocols[kind].protocol !== 'openwire';
}

function networkMark(network: string | undefined): string {
  return network === undefined ? '' : `${network}=`;
}

/**
 * Returns the URIs of a node's listeners, separated by commas, such as `tcp://a:61613,host=tcp://127.0.0.1:61613`. Other
 * members pass them on to their clients. URIs that do not fit are left out, and so are those for OpenWire, which a
 * STOMP client would take for its own.
 */
export function listenerUris(listeners: readonly Omit<BoundListener, 'bound'>[]): string {
  let about = '';
  for (const { kind, advertised, network } of listeners) {
    if (!speaksStomp({ kind })) continue;
    const uri = `${networkMark(network)}${listenerProtocols[kind].scheme}://${formatAddress(advertised)}`;
    const longer = about === '' ? uri : `${about},${uri}`;
    if (Buffer.byteLength(longer) > aboutBytesMax) continue;
    about = longer;
  }
  return about;
}

/**
 * Returns the failover URI for one group of listeners: every such listener of the logical broker, this node's first.
 * `own` and `others` come from `listenerUris`; an entry of `others` is null while that member has not been heard.
 * Empty if there is no such listener.
 */
export function failoverUri({ kind, network }: ListenerGroup, own: string, others: readonly (string | null)[]): string {
  const uris = [own, ...others].flatMap((about) => (about ?? '').split(','));
  const mark = networkMark(network);
  const ofGroup = uris.filter((uri) => uri.startsWith(`${mark}${listenerProtocols[kind].scheme}://`));
  return ofGroup.length === 0 ? '' : `failover:(${ofGroup.map((uri) => uri.slice(mark.length)).join(',')})`;
}
