import { createHmac } from 'node:crypto';

import type { NodeId } from '@lockstep/kernel';

import type { AskingNode } from '../requests/node-requests.ts';
import { formatList } from '../explain/wording.ts';
import type { NodeAccess } from '../assembly/node-options.ts';
import type { AlarmCondition } from './types.ts';

/** Members may differ this long without an alarm, because operators change the configuration on one node after the other. */
const changeMs = 300_000;

export interface UserAlarmPorts extends AskingNode {
  readonly access: Pick<NodeAccess, 'usersDigest'>;
  /** The secret that the members share; null: none. */
  readonly secret: Uint8Array | null;
  readonly isMaster: () => boolean;
}

/**
 * Reports members whose users or permissions differ from those of the master. Each node has its own configuration, so
 * one of them could refuse clients that all others accept.
 *
 * Members exchange an HMAC of their users, with the cluster's secret as the key. The HMAC reveals this much:
 *
 * - An observer of an unencrypted connection without the secret learns whether two nodes agree, and when a
 * configuration changes.
 * - A member, or an observer if there is no secret, can also test a guess of the whole configuration. Passcodes cannot
 * be guessed that way: the digest covers their hashes, each with a random salt that the guess would have to contain,
 * and leaves out passcodes that have no such hash in the configuration. Only the names, groups and permissions of a
 * configuration without any hash can be confirmed.
 */
export class UserAlarms {
  readonly #ports: UserAlarmPorts;
  /** The last answer of each reachable member with users. */
  readonly #digests = new Map<NodeId, string>();
  #isAsking = false;

  constructor(ports: UserAlarmPorts) {
    this.#ports = ports;
    ports.requests.usersDigest.serve(() => ({ usersDigest: this.#localDigest() }));
  }

  /** Returns the alarm by the answers so far, and asks the members again. */
  check(): readonly AlarmCondition[] {
    const { node, isMaster } = this.#ports;
    const local = this.#localDigest();
    // `users-missing` reports nodes without users.
    if (!isMaster() || local === null) {
      this.#digests.clear();
      return [];
    }
    void this.#ask();
    const different = [...this.#digests].filter(([, digest]) => digest !== local).map(([id]) => id);
    if (different.length === 0) return [];
    const others = `node${different.length === 1 ? '' : 's'} ${formatList(different.sort())}`;
    return [
      {
        code: 'users-differ',
        severity: 'warning',
        about: 'users',
        reason: `the users or permissions of ${others} differ from those of node ${node}, so clients may be refused after a fail-over`,
        remedy:
          'copy `users` and `permissions`, with the password hashes, from the node with the right ones to the others, and reload their configuration',
        afterMs: changeMs,
      },
    ];
  }

  #localDigest(): string | null {
    const { access, secret } = this.#ports;
    const digest = access.usersDigest;
    if (digest === null) return null;
    return createHmac('sha256', secret ?? '')
      .update(`lockstep-users\n${digest}`)
      .digest('base64');
  }

  async #ask(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const { node, members, requests } = this.#ports;
    const others = members().filter(({ id, part, alive }) => id !== node && part !== 'witness' && alive === true);
    for (const id of this.#digests.keys()) if (!others.some((other) => other.id === id)) this.#digests.delete(id);
    await Promise.all(
      others.map(async ({ id }) => {
        const { reply, failure } = await requests.usersDigest.ask(id);
        if (failure !== undefined) return;
        if (reply.usersDigest === null) this.#digests.delete(id);
        else this.#digests.set(id, reply.usersDigest);
      }),
    );
    this.#isAsking = false;
  }
}
