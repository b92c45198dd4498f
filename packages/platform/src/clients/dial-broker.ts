import { isIP } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { WebSocket } from 'ws';
import type { ClientOptions } from 'ws';
import type { BrokerAddress, HostLookups, Dial } from '@lockstep/client/connection';
import { formatAddress, NetworkError } from '@lockstep/kernel';
import type { Connection } from '@lockstep/kernel';
import type { LinkSettings } from '@lockstep/node';

import { KeepAlive } from '../keep-alive.ts';
import { toNetworkError } from '../network-errors.ts';
import { createHostLookups, openConnection, resolveHost } from '../node-network.ts';
import { toTlsError } from '../node-tls.ts';
import { WebSocketConnection } from './web-socket-connection.ts';

const SUBPROTOCOLS = ['v12.stomp', 'v11.stomp', 'v10.stomp'];
const MESSAGE_BYTES_MAX = 512 * 1024 * 1024;

/** Certificates and key as PEM. */
export interface ClientTrust {
  /** The trusted authorities; null selects those of Node.js. */
  readonly ca: Uint8Array | null;
  /** Certificate and key of the client; null if it has none. */
  readonly cert: Uint8Array | null;
  readonly key: Uint8Array | null;
}

/** Connects to a broker over TLS or WebSocket. Rejects with NetworkError. */
export async function dialBroker(
  broker: BrokerAddress,
  timeoutMs: number,
  { ca, cert, key }: ClientTrust,
  keepAlive: KeepAlive = new KeepAlive(),
  lookups: HostLookups = createHostLookups(),
): Promise<Connection> {
  const { address } = broker;
  const options = {
    ...(await resolveHost(lookups, address, timeoutMs)),
    minVersion: 'TLSv1.2' as const,
    ...(ca === null ? {} : { ca: Buffer.from(ca) }),
    ...(cert === null || key === null ? {} : { cert: Buffer.from(cert), key: Buffer.from(key) }),
  };
  if (broker.transport !== 'ssl') return dialWebSocket(broker, timeoutMs, options, keepAlive);
  const to = { ...address, allowHalfOpen: true, ...(isIP(address.host) === 0 ? { servername: address.host } : {}) };
  return openConnection(() => connectTls({ ...to, ...options }), address, timeoutMs, keepAlive);
}

function dialWebSocket(
  broker: BrokerAddress,
  timeoutMs: number,
  options: ClientOptions,
  keepAlive: KeepAlive,
): Promise<Connection> {
  const { transport, address, path } = broker;
  const operation = `connect ${formatAddress(address)}`;
  return new Promise((resolve, reject) => {
    const client = new WebSocket(`${transport}://${formatAddress(address)}${path}`, SUBPROTOCOLS, {
      ...options,
      handshakeTimeout: timeoutMs,
      maxPayload: MESSAGE_BYTES_MAX,
      perMessageDeflate: false,
    });
    const onError = (error: Error): void => {
      reject((transport === 'wss' ? toTlsError : toNetworkError)(error, operation));
    };
    client.once('error', onError);
    let socket: Socket | null = null;
    client.once('upgrade', (response) => (socket = response.socket));
    client.once('open', () => {
      client.off('error', onError);
      if (socket === null) return reject(new NetworkError('other', `${operation}: no upgrade`));
      resolve(new WebSocketConnection(client, socket, { keepAlive, remote: null, budget: null }));
    });
  });
}

/** Certificates and trusted authorities of the links, by link name. */
export type LinkTrust = ReadonlyMap<string, ClientTrust>;

/** Opens the links' connections to other brokers, over TCP, TLS or WebSocket. */
export class LinkDialler {
  #trust: LinkTrust;
  readonly #keepAlive: KeepAlive;
  readonly #lookups: HostLookups;

  constructor(trust: LinkTrust, keepAlive: KeepAlive, lookups: HostLookups) {
    this.#trust = trust;
    this.#keepAlive = keepAlive;
    this.#lookups = lookups;
  }

  /** Applies to new connections. */
  renew(trust: LinkTrust): void {
    this.#trust = trust;
  }

  readonly dialOf = ({ name }: LinkSettings): Dial => {
    const noTrust = { ca: null, cert: null, key: null };
    return (broker, timeoutMs) =>
      dialBroker(broker, timeoutMs, this.#trust.get(name) ?? noTrust, this.#keepAlive, this.#lookups);
  };
}
