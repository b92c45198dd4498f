import { openNodeConnection, parseBrokerUri, StompClientError } from '@lockstep/client/connection';
import type { BrokerAddress, ClientConnection } from '@lockstep/client/connection';
import type { Bridges } from '@lockstep/federation';
import { formatAddress, NetworkError, ResumedConnection } from '@lockstep/kernel';
import type { Connection, Random } from '@lockstep/kernel';

import type { BrokerNodeOptions } from '../assembly/node-options.ts';
import type { LinkSettings } from './link-settings.ts';
import { openLinkConnection, heartBeatMs } from './link-transport.ts';
import type { LinkWirePorts, EstablishedTransport } from './link-transport.ts';

export interface LinkConnectorPorts extends LinkWirePorts {
  /** Connects and logs in (`dialLink`). With `address`, it tries only that one of the link's addresses. */
  readonly dial: (link: LinkSettings, address?: BrokerAddress, clientId?: string) => Promise<ClientConnection>;
  readonly bridges: Bridges;
}

/**
 * Connects a link to its remote broker, and logs in. Another Lockstep broker speaks the links' own protocol on that
 * connection. Any other product gets a *bridge*, which translates that protocol to plain STOMP, and opens further
 * connections.
 *
 * The caller must at once either `open` the result, which starts the link's traffic, or `discard` it. Rejects with an
 * error whose message is for operators.
 */
export async function connectLink(link: LinkSettings, ports: LinkConnectorPorts): Promise<EstablishedTransport> {
  const { clock, dial, bridges } = ports;
  const client = await dial(link);
  if (link.peer === 'lockstep') {
    // The STOMP client has only logged in. The link takes over its stream, with the bytes that have arrived since.
    const resumed = client.release((stream) => new ResumedConnection(stream, clock));
    return wrapLockstepConnection(resumed, ports);
  }
  return {
    open: (events) => bridges.open(link, client, (address, clientId) => dial(link, address, clientId), events),
    discard: () => client.destroy(),
  };
}

/** Wraps a connection to another Lockstep broker. */
export function wrapLockstepConnection(connection: Connection, ports: LinkWirePorts): EstablishedTransport {
  return {
    open: (events) => openLinkConnection(connection, true, ports, events),
    discard: () => {
      // `start` must be called exactly once, even for a connection that is not used.
      connection.start({ data() {}, drain() {}, end() {}, close() {} });
      connection.destroy();
    },
  };
}

const connectTimeoutMs = 3000;

/**
 * Connects and logs in to the other broker. Tries each address of the link's URI once, or `only`. Rejects with an error
 * that tells operators why the last attempt failed.
 */
export async function dialLink(
  link: LinkSettings,
  ports: Pick<BrokerNodeOptions, 'network' | 'clock' | 'random' | 'links'>,
  only?: BrokerAddress,
  clientId?: string,
): Promise<ClientConnection> {
  const { network, clock } = ports;
  // If present, `dialOf` adds the protocols between TCP and STOMP, such as WebSocket.
  const dialOf = ports.links?.dialOf;
  const options = {
    network,
    clock,
    heartBeatMs,
    connectTimeoutMs,
    login: link.login,
    passcode: link.passcode,
    ...(link.peer === 'lockstep' ? { headers: linkHeaders(link) } : {}),
    ...(clientId === undefined ? {} : { headers: [['client-id', clientId] as const] }),
    ...(link.host === null ? {} : { host: link.host }),
    ...(dialOf === undefined ? {} : { dial: dialOf(link) }),
  };
  let failure = new Error("the link's URI has no address");
  for (const broker of only === undefined ? orderAddresses(link.uri, ports.random) : [only]) {
    try {
      return await openNodeConnection(broker, options);
    } catch (error) {
      if (!(error instanceof StompClientError)) throw error;
      const address = formatAddress(broker.address);
      // The broker has refused the login, and its other nodes would, too.
      if (error.code === 'refused')
        throw new Error(`the remote broker at ${address} refuses the link: ${error.message}${causeOf(error)}`, {
          cause: error,
        });
      const where = error.message.includes(address) ? '' : `${address}: `;
      failure = new Error(`${where}${error.message}${causeOf(error)}`, { cause: error });
    }
  }
  throw failure;
}

/** The network's error in parentheses; empty: there is none. */
function causeOf(error: Error): string {
  const { cause } = error;
  if (!(cause instanceof NetworkError)) return cause instanceof Error ? causeOf(cause) : '';
  if (cause.code === 'unresolved') return ` (${cause.message})`;
  // The code is enough for most errors, but a certificate problem needs its description.
  return cause.code === 'untrusted' ? ` (untrusted: ${cause.message})` : ` (${cause.code})`;
}

/** Returns the URI's addresses, shuffled if the URI asks for that. */
function orderAddresses(uri: string, random: Random): readonly BrokerAddress[] {
  const { brokers, randomize } = parseBrokerUri(uri);
  const order = [...brokers];
  if (!randomize) return order;
  for (let i = order.length - 1; i > 0; i--) {
    const other = random.below(i + 1);
    [order[i], order[other]] = [order[other]!, order[i]!];
  }
  return order;
}

/**
 * Returns the link's extra headers for CONNECT.
 *
 * The `host` header normally has the server's name, and the other broker may map that name to its default virtual host.
 * If the settings give a `host` that is none of the URI's servers, it must be a virtual host there.
 * `lockstep-exact-host` then forbids that mapping.
 */
function linkHeaders({ name, host, uri }: LinkSettings): readonly (readonly [string, string])[] {
  const namesHost = host !== null && !parseBrokerUri(uri).brokers.some(({ address }) => address.host === host);
  return [['lockstep-link', name], ...(namesHost ? [['lockstep-exact-host', 'true'] as const] : [])];
}
