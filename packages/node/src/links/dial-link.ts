import { formatAddress, NetworkError } from '@lockstep/kernel';
import type { Clock, Network, Random } from '@lockstep/kernel';
import { ClientConnection, parseBrokerUri, StompClientError } from '@lockstep/client/connection';
import type { BrokerAddress, Dial } from '@lockstep/client/connection';

import type { LinkSettings } from './link-settings.ts';
import { heartBeatMs } from './open-link-connection.ts';

const connectTimeoutMs = 3000;

export interface LinkDialPorts {
  readonly network: Pick<Network, 'connect'>;
  readonly clock: Clock;
  readonly random: Random;
  /** Opens connections that need more than TCP below STOMP, with the certificates of that link. */
  readonly dialOf?: (link: LinkSettings) => Dial;
}

/**
 * Connects and logs in to the other broker. Tries each address of the link's URI once, or `only`. Rejects with an error
 * that tells operators why the last attempt failed.
 */
export async function dialLink(
  link: LinkSettings,
  ports: LinkDialPorts,
  only?: BrokerAddress,
): Promise<ClientConnection> {
  const { network, clock, dialOf } = ports;
  const options = {
    network,
    clock,
    heartBeatMs,
    connectTimeoutMs,
    login: link.login,
    passcode: link.passcode,
    ...(link.peer === 'lockstep' ? { headers: [['lockstep-link', link.name]] as const } : {}),
    ...(link.host === null ? {} : { host: link.host }),
    ...(dialOf === undefined ? {} : { dial: dialOf(link) }),
  };
  let failure = new Error("the link's URI has no address");
  for (const broker of only === undefined ? orderAddresses(link.uri, ports.random) : [only]) {
    try {
      return await ClientConnection.open(broker, options);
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
