import type { Address, Clock, Logger } from '@lockstep/kernel';
import { formatAddress } from '@lockstep/kernel';

import type { ListenerSettings, NodeSettings } from '../config/load-config.ts';
import type { ClientTransport, ListenerOptions } from '@lockstep/node';
import { ClientNetwork } from '../ports/clients/client-network.ts';
import type { ClientTls } from '../ports/clients/client-network.ts';
import type { KeepAlive } from '../ports/keep-alive.ts';
import { createHostLookups, NodeNetwork } from '../ports/node-network.ts';
import { ScryptHasher } from '../ports/scrypt-hasher.ts';
import type { SocketSlots } from '../ports/socket-slots.ts';
import { allowedOrigins } from '../security/allowed-origins.ts';
import type { LoginServices } from '../security/external-logins.ts';
import { NodeSecurity } from '../security/node-security.ts';

/** Room in a WebSocket message for frames that arrive together with a STOMP frame of the maximum size. */
const MORE_MESSAGE_BYTES = 64 * 1024;

/** Settings shared by all sockets of one kind. */
export interface ClientSocketOptions {
  readonly keepAlive: KeepAlive;
  readonly slots: SocketSlots;
}

/** The listeners for clients with their transports, and the access policy. */
export class ClientTransports {
  readonly listeners: readonly ListenerOptions[];
  readonly security: NodeSecurity;
  readonly #networks: readonly ClientNetwork[];

  /** `tls` is not null if a listener needs it. */
  constructor(settings: NodeSettings, tls: ClientTls | null, sockets: ClientSocketOptions, log: Logger, clock: Clock) {
    this.security = new NodeSecurity(settings.security, new ScryptHasher(), clock, loginServices(log, clock));
    const networks: ClientNetwork[] = [];
    this.listeners = settings.listeners.map((listener) => {
      const { kind, listen, advertise, anonymous } = listener;
      const common = { kind, listen, advertise, anonymous };
      if (kind === 'stomp' && !listener.proxyProtocol) return { ...common, transport: createPlainTransport(sockets) };
      const transport = createClientNetwork(
        settings,
        listener,
        { tls, log, ...sockets },
        () => !this.security.hasUsers,
      );
      networks.push(transport);
      return { ...common, transport };
    });
    this.#networks = networks;
  }

  /** Applies to new connections. */
  renewTls(tls: ClientTls): void {
    for (const network of this.#networks) network.renewTls(tls);
  }
}

/** The libraries are loaded on demand, so that other nodes start faster. */
function loginServices(log: Logger, clock: Clock): LoginServices {
  return {
    async ldap(settings) {
      const { LdapDirectory } = await import('../ports/logins/ldap-directory.ts');
      return new LdapDirectory(settings, createHostLookups(), log);
    },
    async oidc(settings) {
      const { TokenIssuer } = await import('../ports/logins/token-issuer.ts');
      return new TokenIssuer(settings, createHostLookups(), log, clock);
    },
  };
}

function createPlainTransport({ keepAlive, slots }: ClientSocketOptions): ClientTransport {
  const network = new NodeNetwork(keepAlive, slots);
  return { listen: (address, onConnection) => network.listen(address, onConnection) };
}

function createClientNetwork(
  { limits }: NodeSettings,
  { kind, listen, anonymous, origins, proxyProtocol, clientCertificates }: ListenerSettings,
  { tls, log, ...sockets }: ClientSocketOptions & { readonly tls: ClientTls | null; readonly log: Logger },
  hasNoUsers: () => boolean,
): ClientNetwork {
  const isSecure = kind === 'stomps' || kind === 'wss';
  const isWebSocket = kind === 'ws' || kind === 'wss';
  return new ClientNetwork({
    ...sockets,
    proxyProtocol,
    tls: isSecure ? tls : null,
    clientCertificates,
    webSocket: isWebSocket
      ? {
          // A reload can add or remove users, so this is evaluated for each handshake.
          takesOrigin: (origin) => allowedOrigins(origins, anonymous || hasNoUsers())(origin),
          messageBytesMax: limits.headerBytes + limits.bodyBytes + MORE_MESSAGE_BYTES,
        }
      : null,
    handshakeMs: limits.connectMs,
    onRefused: (remote: Address, why: string) => {
      log.warn('rejected a client', {
        listener: `${kind} ${formatAddress(listen)}`,
        client: formatAddress(remote),
        why,
      });
    },
  });
}
