import { alignedDelay, arrayOf, DiskError, isNodeId } from '@lockstep/kernel';
import type { Clock, Disk, Logger, NodeId, Timer } from '@lockstep/kernel';
import { parseCheckedJson, readFile, writeCheckedJson } from '@lockstep/raft-log';

import type { AskingNode } from '../requests/node-requests.ts';

/**
 * Interval between the requests to other members. When another member gets users, this node disconnects its clients
 * without a login after at most this time.
 */
const everyMs = 10_000;

const fileName = 'member-users.json';

/** The members that had users when this node last asked them; null: the file is damaged. */
export async function readMemberUsers(disk: Disk): Promise<readonly NodeId[] | null> {
  try {
    const stored = parseCheckedJson(await readFile(disk, fileName), 'members');
    return arrayOf(isNodeId)(stored) ? stored : null;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return error.code === 'ENOENT' ? [] : null;
  }
}

export interface MemberUsersPorts extends AskingNode {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly log: Logger;
  /** The result of `readMemberUsers`. */
  readonly known: readonly NodeId[] | null;
  /** Whether this node's configuration has users. */
  readonly hasUsers: () => boolean;
  /** False on a new or paused node: the broker's settings may still bring it users. */
  readonly knowsSettings: () => boolean;
  /** Whether this node knows a master. Without one it serves no clients. */
  readonly hasMaster: () => boolean;
  readonly changed: () => void;
}

/**
 * Finds out which other members have users in their configuration. Each node has its own configuration, so a node that
 * is started without users would open queues that are protected everywhere else.
 */
export class MemberUsers {
  readonly #ports: MemberUsersPorts;
  /** The last answer of each member. An answer stays valid while the member is down, also across a restart. */
  readonly #answers = new Map<NodeId, boolean>();
  /** The members in the file; null: the file must be written. */
  #stored: string | null;
  #isKnown = false;
  #asking: Promise<void> | null = null;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(ports: MemberUsersPorts) {
    this.#ports = ports;
    this.#stored = ports.known?.join() ?? null;
    for (const { id } of this.#others) if (ports.known?.includes(id) ?? true) this.#answers.set(id, true);
    ports.requests.hasUsers.serve(() => ({ hasUsers: ports.hasUsers() || (ports.knowsSettings() ? false : null) }));
  }

  /** The members that have users; null: no member has answered. */
  get withUsers(): readonly NodeId[] | null {
    if (this.#answers.size === 0) return null;
    const withUsers = [...this.#answers].filter(([, hasUsers]) => hasUsers);
    return withUsers.map(([id]) => id).sort();
  }

  /** True if all reachable members have been asked since this node knows a master. */
  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** Repeats the requests until `stop`. */
  start(): void {
    const { clock } = this.#ports;
    this.#timer = clock.setTimer(alignedDelay(clock.monotonicMs(), everyMs), () => {
      void this.ask().then(() => {
        if (!this.#isStopped) this.start();
      });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Resolves when all reachable members have answered. Never rejects. */
  ask(): Promise<void> {
    this.#asking ??= this.#ask().finally(() => (this.#asking = null));
    return this.#asking;
  }

  get #others(): ReturnType<MemberUsersPorts['members']> {
    const { node, members } = this.#ports;
    return members().filter(({ id, part }) => id !== node && part !== 'witness' && part !== 'standby');
  }

  async #ask(): Promise<void> {
    const { hasMaster, hasUsers, changed } = this.#ports;
    // The answers only matter to a node without users.
    if (hasUsers()) {
      // If a later configuration removes this node's users, the node must ask again before it admits anybody.
      this.#isKnown = false;
      return this.#answers.clear();
    }
    const before = this.withUsers?.join() ?? '';
    const isKnown = hasMaster();
    const others = this.#others;
    for (const id of this.#answers.keys()) if (!others.some((other) => other.id === id)) this.#answers.delete(id);
    const alive = others.filter((other) => other.alive);
    await Promise.all(
      alive.map(async ({ id }) => {
        const answer = await this.#hasUsers(id);
        if (answer !== null) this.#answers.set(id, answer);
      }),
    );
    this.#isKnown ||= isKnown;
    if ((this.withUsers?.join() ?? '') !== before) changed();
    await this.#store(this.withUsers ?? []);
  }

  async #store(withUsers: readonly NodeId[]): Promise<void> {
    if (withUsers.join() === this.#stored || this.#isStopped) return;
    try {
      await writeCheckedJson(this.#ports.disk, fileName, 'members', withUsers);
      this.#stored = withUsers.join();
    } catch (error) {
      this.#ports.log.warn(`${fileName} was not written`, { why: (error as Error).message });
    }
  }

  async #hasUsers(member: NodeId): Promise<boolean | null> {
    const { reply, failure } = await this.#ports.requests.hasUsers.ask(member);
    return failure === undefined ? reply.hasUsers : null;
  }
}
