import { fullAccess } from '@lockstep/core';
import type { Access, AccessControl } from '@lockstep/core';
import type { Address, Clock, Connection } from '@lockstep/kernel';
import { openNodeConnection, parseBrokerUri, StompClientError, toClientError } from '@lockstep/client/connection';
import type { BrokerAddress, ClientConnection } from '@lockstep/client/connection';

import { createConnectionPair } from './create-connection-pair.ts';

/** A message from an operator. */
export interface OperatorMessage {
  /** Like SEND's `destination` header. */
  readonly destination: string;
  /** In order. SEND's own headers take effect. Must not contain any of `frameHeaders`. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body: Uint8Array;
}

export type PublishOutcome =
  /** A majority has stored the message. */
  | { readonly done: true }
  /** `unknown`: the message may or may not have been stored. */
  | { readonly done: false; readonly why: 'refused' | 'no-leader' | 'unknown'; readonly reason: string };

/** Headers that belong to the frame, which the publisher creates, and not to the message. */
export const frameHeaders: readonly string[] = ['destination', 'receipt', 'transaction', 'content-length'];

export interface OperatorPublisherPorts {
  readonly clock: Clock;
  /** Serves the connection like that of a client. */
  readonly serve: (connection: Connection, access: AccessControl) => void;
  /** See `siteRoleOf`. */
  readonly siteRole?: () => string | null;
}

/** Longer than a CONNECT waits for a master. */
const connectTimeoutMs = 3000;

/** Sends messages for operators. It is a client of this node within the process, so all rules for SEND apply. */
export class OperatorPublisher {
  readonly #ports: OperatorPublisherPorts;

  constructor(ports: OperatorPublisherPorts) {
    this.#ports = ports;
  }

  /**
   * `by` is the operator's address; `access` holds the operator's permissions. Resolves when the receipt arrives or can
   * no longer arrive.
   */
  async publish(
    { destination, headers, body }: OperatorMessage,
    by: Address,
    access: Access = fullAccess,
  ): Promise<PublishOutcome> {
    const { clock, serve, siteRole } = this.#ports;
    if ((siteRole?.() ?? null) !== null)
      return { done: false, why: 'refused', reason: 'the site of this node serves no clients: send at the other site' };
    const connect = async (): Promise<Connection> => {
      const [client, server] = createConnectionPair(clock, by);
      serve(server, admitWith(access));
      return client;
    };
    const options = { network: { connect }, clock, login: null, passcode: null, heartBeatMs: 0, connectTimeoutMs };
    let client: ClientConnection | null = null;
    try {
      client = await openNodeConnection(localNode, options);
      client.write('SEND', [['destination', destination], ['receipt', 'sent'], ...headers], body);
      await untilReceipt(client);
      client.write('DISCONNECT', []);
      client.end();
      return { done: true };
    } catch (error) {
      client?.destroy();
      if (!(error instanceof StompClientError)) throw error;
      return outcomeOf(error);
    }
  }
}

const [localNode] = parseBrokerUri('tcp://127.0.0.1').brokers as [BrokerAddress];

/** Rejects with the ERROR, or with `lost` if the connection closes first. */
function untilReceipt(client: ClientConnection): Promise<void> {
  return new Promise((resolve, reject) => {
    client.listen({
      frame: (frame) => (frame.command === 'RECEIPT' ? resolve() : reject(toClientError(frame))),
      closed: reject,
    });
  });
}

/** The operator has already logged in. */
function admitWith(access: Access): AccessControl {
  return {
    admit(_claim, _from, answer) {
      answer({ outcome: 'admitted', access });
      return () => {};
    },
  };
}

function outcomeOf({ code, message }: StompClientError): PublishOutcome {
  if (code === 'refused') return { done: false, why: 'refused', reason: message };
  if (code === 'unreachable') {
    return {
      done: false,
      why: 'no-leader',
      reason: 'this node has no connection to a master: try again, or ask another node',
    };
  }
  return {
    done: false,
    why: 'unknown',
    reason: 'the node lost its master before the receipt arrived: the message may or may not have been stored',
  };
}
