import type { ListenerSettings, NodeSettings } from '@lockstep/config';
import { formatAddress } from '@lockstep/kernel';
import type { Address, Clock, Logger } from '@lockstep/kernel';
import type { ClientTransport, ListenerOptions } from '@lockstep/node';
import {
  canSharePorts,
  ClientNetwork,
  ClientThreads,
  countClientThreads,
  createHostLookups,
  NodeNetwork,
  usableCores,
} from '@lockstep/platform';
import type { ClientSockets, ListenerLayers, ListenerState } from '@lockstep/platform';
import { listenerProtocols } from '@lockstep/node';
import { NodeSecurity, ScryptHasher } from '@lockstep/security';
import type { LoginServices } from '@lockstep/security';

import { LdapDirectory } from '../logins/ldap-directory.ts';
import { TokenIssuer } from '../logins/token-issuer.ts';
import { listenerSection } from './certificates.ts';
import type { Certificates } from './certificates.ts';

/** Room in a WebSocket message for frames that arrive together with a STOMP frame of the maximum size. */
const moreMessageBytes = 64 * 1024;

/** The listeners for clients with their transports, and the access policy. */
export class ClientTransports {
  readonly listeners: readonly ListenerOptions[];
  readonly security: NodeSecurity;
  /** Null: the main thread serves the sockets. */
  readonly threads: ClientThreads | null;
  readonly #networks: ClientNetwork[] = [];
  #state: ListenerState;

  constructor(
    settings: NodeSettings,
    certificates: Pick<Certificates, 'listeners' | 'ofListeners'>,
    sockets: Required<ClientSockets>,
    log: Logger,
    clock: Clock,
  ) {
    this.security = new NodeSecurity(settings.security, new ScryptHasher(), clock, loginServices(log, clock));
    this.#state = { tls: certificates.listeners, ownTls: certificates.ofListeners, hasUsers: this.security.hasUsers };
    this.security.onChange(() => {
      const { hasUsers } = this.security;
      if (hasUsers !== this.#state.hasUsers) this.#update({ hasUsers });
    });
    const { clientThreads, keepAliveMs } = settings;
    const count = countClientThreads(clientThreads, usableCores, settings.limits.processBytes);
    const common = { keepAliveMs, slots: sockets.slots, state: this.#state, clock, log };
    this.threads = count === 0 ? null : new ClientThreads({ count, canSharePorts: canSharePorts(), ...common });
    // With `clientThreads: auto`, plain TCP stays on the main thread, because at low message rates a client thread
    // costs more for plain TCP than it saves.
    const isMoved = ({ kind }: ListenerSettings): boolean =>
      clientThreads !== 'auto' || (kind !== 'stomp' && kind !== 'openwire');
    this.listeners = settings.listeners.map((listener, index) => {
      const { kind, listen, advertise, network, anonymous, detectOpenWire = false } = listener;
      const transport = this.#createTransport(
        { ...layersOf(listener, settings), name: listenerSection(index) },
        isMoved(listener) ? this.threads : null,
        sockets,
        (remote, why) => {
          const client = formatAddress(remote);
          log.warn('rejected a client', { listener: `${kind} ${formatAddress(listen)}`, client, why });
        },
      );
      return { kind, listen, advertise, network, anonymous, detectOpenWire, transport };
    });
  }

  /** Replaces the node's certificate, or the listeners' own ones, for new connections. */
  renewTls(renewed: Partial<Pick<ListenerState, 'tls' | 'ownTls'>>): void {
    this.#update(renewed);
  }

  #update(change: Partial<ListenerState>): void {
    this.#state = { ...this.#state, ...change };
    this.threads?.update(this.#state);
    for (const network of this.#networks) network.update(this.#state);
  }

  #createTransport(
    layers: ListenerLayers,
    threads: ClientThreads | null,
    sockets: Required<ClientSockets>,
    onRefused: (remote: Address, why: string) => void,
  ): ClientTransport {
    if (threads !== null) return threads.transport(layers, onRefused);
    if (!layers.isSecure && !layers.proxyProtocol && layers.webSocket === null) {
      const plain = new NodeNetwork(sockets.keepAlive, sockets.slots);
      return { listen: (address, onConnection) => plain.listen(address, onConnection) };
    }
    const network = new ClientNetwork(layers, this.#state, sockets, onRefused);
    this.#networks.push(network);
    return network;
  }
}

function loginServices(log: Logger, clock: Clock): LoginServices {
  return {
    log,
    ldap: (settings) => new LdapDirectory(settings, createHostLookups(), log, clock),
    oidc: (settings) =>
      new TokenIssuer(settings, { lookups: createHostLookups(), environment: process.env }, log, clock),
  };
}

function layersOf(
  { kind, anonymous, origins, proxyProtocol, clientCertificates }: ListenerSettings,
  { limits }: NodeSettings,
): ListenerLayers {
  const messageBytesMax = limits.headerBytes + limits.bodyBytes + moreMessageBytes;
  return {
    proxyProtocol,
    isSecure: listenerProtocols[kind].hasTls,
    clientCertificates,
    webSocket: listenerProtocols[kind].protocol === 'websocket' ? { origins, anonymous, messageBytesMax } : null,
    handshakeMs: limits.connectMs,
  };
}
