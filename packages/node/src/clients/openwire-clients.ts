import { openAccess } from '@lockstep/core';
import type { AccessControl } from '@lockstep/core';
import { formatAddress } from '@lockstep/kernel';
import type { Connection } from '@lockstep/kernel';
import { limitsBehindOpenWire, OpenWireConnection, startsLikeOpenWire } from '@lockstep/openwire-server';
import type { OpenWireOptions } from '@lockstep/openwire-server';
import type { StompConnection, StompLimits } from '@lockstep/stomp-server';

import { listenerProtocols } from '../assembly/node-options.ts';
import type { JmsReconnects } from './jms-reconnects.ts';
import type { BrokerNodeOptions } from '../assembly/node-options.ts';
import type { BoundListener } from '../assembly/running-node.ts';

export interface OpenWireParts extends Pick<OpenWireOptions, 'budget' | 'heartBeatTimers'> {
  readonly listeners: () => readonly BoundListener[];
  readonly reconnects: JmsReconnects;
  /** False: the node has begun to close its clients' connections. */
  readonly takesClients: () => boolean;
  /** Identifies this process. */
  readonly run: string;
  /** See `Replica.runs`. */
  readonly runs: () => string;
}

/** Starts a STOMP session on a connection. `onClosed` is called when the session has given the connection up. */
type StartSession = (connection: Connection, onClosed: () => void, access: AccessControl) => StompConnection;

const protocolLabels = { stomp: 'STOMP', websocket: 'WebSocket', openwire: 'OpenWire' } as const;

/** Connects JMS clients to this node's STOMP sessions, and tells the operator of clients at the wrong port. */
export class OpenWireClients {
  /** The limits of the STOMP session behind an OpenWire connection. */
  readonly limits: StompLimits;
  readonly #options: BrokerNodeOptions;
  readonly #parts: OpenWireParts;
  readonly #open = new Set<OpenWireConnection>();
  #connections = 0;

  constructor(options: BrokerNodeOptions, parts: OpenWireParts) {
    this.limits = limitsBehindOpenWire(options.limits);
    this.#options = options;
    this.#parts = parts;
  }

  /** Serves a JMS client with one STOMP session for each of its logins. `onClosed`: its connection has closed. */
  serve(transport: Connection, onClosed: () => void, start: StartSession, access: AccessControl = openAccess): void {
    const { reconnects, takesClients } = this.#parts;
    let served: StompConnection;
    const connection = this.#translate(transport, () => served);
    const startNext = (): void => {
      const { promise: closed, resolve: noteClosed } = Promise.withResolvers<void>();
      const onSessionClosed = (): void => {
        noteClosed();
        if (!connection.awaitsSession) {
          this.#open.delete(connection);
          return onClosed();
        }
        startNext();
        if (!takesClients()) connection.destroy();
      };
      served = start(connection, onSessionClosed, reconnects.guard(access, { connection, closed }));
    };
    this.#open.add(connection);
    startNext();
  }

  /** A node of the broker has started, which changes the id that the connections of a user share. */
  handleNodeStart(): void {
    for (const connection of this.#open) connection.updateResourceId();
  }

  /** Returns a connection that speaks STOMP. `serving`: the `StompConnection` that has it at present. */
  #translate(connection: Connection, serving: () => StompConnection): OpenWireConnection {
    const { broker, version, limits, clock, log } = this.#options;
    const { budget, heartBeatTimers, run, runs } = this.#parts;
    return new OpenWireConnection(connection, {
      ...{ broker, version, limits, clock, log, budget, heartBeatTimers, serving },
      resourceId: `${broker}:${run}:${++this.#connections}`,
      sharedResourceId: () => {
        const { recordsParts, owner } = serving().branches;
        return recordsParts ? JSON.stringify([broker, runs(), owner.host, owner.login]) : null;
      },
      adviceFor: (protocol) =>
        protocol === 'tls' ? 'it has no TLS, which needs a listener `openwires`' : this.#adviceFor(protocol),
    });
  }

  /** See `StompConnectionOptions.onFirstInput`. */
  readonly reportAtStompPort = (chunk: Uint8Array, { remote, local }: Connection): void => {
    if (!startsLikeOpenWire(chunk)) return;
    const message = `client at the wrong port: this port is for STOMP: ${this.#adviceFor('openwire')}`;
    this.#options.log.warn(message, { client: formatAddress(remote), port: local.port });
  };

  #adviceFor(protocol: keyof typeof protocolLabels): string {
    const label = protocolLabels[protocol];
    const uris = this.#parts.listeners().flatMap(({ kind, advertised, detectOpenWire }) => {
      const { protocol: spoken, scheme } = listenerProtocols[kind];
      const isSpoken = spoken === protocol || (protocol === 'openwire' && detectOpenWire === true);
      return isSpoken ? [`${scheme}://${formatAddress(advertised)}`] : [];
    });
    if (uris.length > 0) return `${label} clients connect to ${uris.join(' or ')}`;
    const flag = protocol === 'websocket' ? 'ws' : protocol;
    return `this node has no listener for ${label} clients: add one with --${flag}, or in \`listeners\``;
  }
}
