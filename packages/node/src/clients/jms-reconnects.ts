import type { AccessControl, Admission } from '@lockstep/core';
import { formatAddress } from '@lockstep/kernel';
import type { Logger } from '@lockstep/kernel';
import type { OpenWireConnection } from '@lockstep/openwire-server';

import { replacedMs } from '../requests/node-requests.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import type { BrokerRunner } from '../runner/broker-runner.ts';

export interface JmsReconnectsParts {
  readonly runner: Pick<BrokerRunner, 'waitUntilApplied'>;
  /** Null until the node's log is open. */
  readonly requests: () => Pick<NodeRequests, 'closeReplaced'> | null;
  readonly log: Logger;
}

/** One login of a JMS client. */
export interface JmsLogin {
  readonly connection: OpenWireConnection;
  /** Resolves when its STOMP session has ended and its connection has closed, or the client has logged out. */
  readonly closed: Promise<void>;
}

/**
 * Closes the earlier connection of a JMS client that has failed over, at whichever node it is. The client has given
 * that connection up, but its node may not notice for half a minute, and would keep its messages and its client id.
 *
 * The new login waits until those messages are back in their queues, so that they keep their order. Any receiver of a
 * message knows its sender's connection id, so a connection is replaced only by one of the same user. Restricted users
 * do not trust each other even then, and are left out.
 */
export class JmsReconnects {
  readonly #parts: JmsReconnectsParts;
  /** The logins with `failover:` at this node, by user and connection id. */
  readonly #logins = new Map<string, JmsLogin>();

  constructor(parts: JmsReconnectsParts) {
    this.#parts = parts;
  }

  /** Returns an access control that replaces the earlier connection before it admits the login. */
  guard(control: AccessControl, login: JmsLogin): AccessControl {
    return {
      admit: (claim, from, answer) => {
        let isCancelled = false;
        const cancel = control.admit(claim, from, (admission) => {
          const client = login.connection.faultTolerantLogin;
          const key = client && keyOf(admission, client.connectionId);
          if (key === null) return answer(admission);
          const admit = (): void => {
            if (isCancelled) return;
            this.#add(key, login);
            answer(admission);
          };
          if (client!.isReconnect && !isCancelled) void this.#closeEverywhere(key).then(admit);
          else admit();
        });
        return () => {
          isCancelled = true;
          cancel();
        };
      },
    };
  }

  /** Serves `NodeRequests.closeReplaced`. */
  async closeHere(key: string): Promise<true> {
    const login = this.#logins.get(key);
    if (login === undefined) return true;
    this.#parts.log.info('a JMS client has connected again: its earlier connection is closed', {
      client: formatAddress(login.connection.remote),
    });
    login.connection.destroy();
    await login.closed;
    await this.#parts.runner.waitUntilApplied(replacedMs);
    return true;
  }

  async #closeEverywhere(key: string): Promise<void> {
    await Promise.all([this.closeHere(key), this.#parts.requests()?.closeReplaced.askOthers(key)]);
  }

  #add(key: string, login: JmsLogin): void {
    this.#logins.set(key, login);
    void login.closed.then(() => this.#logins.get(key) === login && this.#logins.delete(key));
  }
}

/** Null: the login neither replaces a connection nor can be replaced. */
function keyOf(admission: Admission, connectionId: string): string | null {
  if (admission.outcome !== 'admitted' || admission.access.restriction) return null;
  return JSON.stringify([admission.access.owner, connectionId]);
}
