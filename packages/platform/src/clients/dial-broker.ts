import type { BrokerAddress, HostLookups, Dial } from '@lockstep/client/connection';
import { dialSocket } from '@lockstep/client/sockets';
import type { Connection } from '@lockstep/kernel';
import type { LinkSettings } from '@lockstep/node';

import { KeepAlive } from '../keep-alive.ts';
import { NodeConnection } from '../node-connection.ts';
import { createHostLookups, openConnection, resolveHost } from '../node-network.ts';
import { WebSocketConnection } from './web-socket-connection.ts';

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
  const { transport, address } = broker;
  const resolved = await resolveHost(lookups, address, timeoutMs);
  const tls = { ...(ca === null ? {} : { ca }), ...(cert === null || key === null ? {} : { cert, key }) };
  return openConnection(address, transport === 'ssl' || transport === 'wss', () =>
    dialSocket<Connection>(broker, {
      timeoutMs,
      resolved,
      tls,
      allowHalfOpen: true,
      wrapSocket: (socket) => new NodeConnection(socket, keepAlive),
      wrapWebSocket: (webSocket, socket) =>
        new WebSocketConnection(webSocket, socket, { keepAlive, remote: null, budget: null }),
    }),
  );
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

  /** Applies to new connections. A removed link keeps its entry, to delete its subscriptions at the other broker. */
  renew(trust: LinkTrust): void {
    this.#trust = new Map([...this.#trust, ...trust]);
  }

  readonly dialOf = ({ name }: LinkSettings): Dial => {
    const noTrust = { ca: null, cert: null, key: null };
    return (broker, timeoutMs) =>
      dialBroker(broker, timeoutMs, this.#trust.get(name) ?? noTrust, this.#keepAlive, this.#lookups);
  };
}
