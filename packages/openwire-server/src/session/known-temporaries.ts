import { RecentMap } from '@lockstep/kernel';

/** The reply destinations that are remembered for a user with connections, and for one without. */
const repliesMax = { connected: 4096, idle: 64 } as const;
const idleUsersMax = 1024;

/** A connection that tells its client which temporary destinations exist. */
export interface TemporaryWatcher {
  announce(name: string, exists: boolean): void;
}

interface Reply {
  readonly fullName: string;
  /** Grows with each announcement. */
  readonly serial: number;
}

/**
 * The temporary destinations that the JMS connections of one user know at this node. A JMS client knows such a
 * destination by the name that its creator has chosen, which is unique only among those of one user. The keys here are
 * those names, in STOMP's short form.
 *
 * The user's own destinations are `listed` by the broker. A destination of another user or broker, or of a STOMP
 * client, is known only from the `reply-to` of a request, and can be reached only by its secret full name. All
 * connections share these names, because a pool may send the reply over another connection than the one that has got
 * the request.
 */
export class UserTemporaries {
  readonly listed: Set<string> = new Set();
  /** The least recently used comes first. */
  readonly #replies = new Map<string, Reply>();
  /** Each has been told of the replies whose serial is above its number. */
  readonly #watchers = new Map<TemporaryWatcher, number>();
  #lastSerial = 0;

  /** Tells the watcher of the latest replies, and from now on of each new one. */
  watch(watcher: TemporaryWatcher): void {
    const known = Math.max(0, this.#lastSerial - repliesMax.idle);
    this.#watchers.set(watcher, known);
    for (const [name, { serial }] of this.#replies) if (serial > known) watcher.announce(name, true);
  }

  unwatch(watcher: TemporaryWatcher): void {
    this.#watchers.delete(watcher);
    if (this.#watchers.size === 0) this.listed.clear();
  }

  fullNameOf(name: string): string | undefined {
    return this.listed.has(name) ? undefined : this.#replies.get(name)?.fullName;
  }

  /**
   * Remembers the `reply-to` of a request that `receiver` is about to dispatch. Returns false if the name stands for
   * another destination already: otherwise one user could choose the name of another, and get that user's replies.
   */
  remember(name: string, fullName: string, receiver: TemporaryWatcher): boolean {
    if (this.listed.has(name)) return true;
    let reply = this.#replies.get(name);
    if (reply !== undefined && reply.fullName !== fullName) return false;
    if (reply === undefined || reply.serial <= (this.#watchers.get(receiver) ?? 0)) {
      reply = { fullName, serial: ++this.#lastSerial };
      for (const watcher of this.#watchers.keys()) watcher.announce(name, true);
    }
    this.#replies.delete(name);
    this.#replies.set(name, reply);
    this.#trim(repliesMax.connected);
    return true;
  }

  /** The user's last connection has closed. A program may open the next one just for a reply. */
  becomeIdle(): void {
    this.#trim(repliesMax.idle);
  }

  #trim(sizeMax: number): void {
    if (this.#replies.size <= sizeMax) return;
    for (const name of this.#replies.keys()) {
      if (this.#replies.size <= sizeMax) return;
      this.#replies.delete(name);
      if (!this.listed.has(name)) for (const watcher of this.#watchers.keys()) watcher.announce(name, false);
    }
  }
}

/** The `UserTemporaries` of all users of a node. */
export class KnownTemporaries {
  readonly #connected = new Map<string | null, { readonly known: UserTemporaries; connections: number }>();
  readonly #idle = new RecentMap<string | null, UserTemporaries>(idleUsersMax);

  /** `user`: null without a login. The caller calls `leave` once. */
  enter(user: string | null): UserTemporaries {
    const entry = this.#connected.get(user) ?? { known: this.#idle.get(user) ?? new UserTemporaries(), connections: 0 };
    this.#idle.delete(user);
    this.#connected.set(user, entry);
    entry.connections++;
    return entry.known;
  }

  leave(user: string | null): void {
    const entry = this.#connected.get(user)!;
    if (--entry.connections > 0) return;
    this.#connected.delete(user);
    entry.known.becomeIdle();
    this.#idle.set(user, entry.known);
  }
}
