import { RecentMap } from '@lockstep/kernel';

/** The reply destinations that are remembered for a user with connections, and for one without. */
const repliesMax = { connected: 4096, idle: 64 } as const;
const idleUsersMax = 1024;

/** A connection that tells its client which temporary destinations exist. */
export interface TemporaryWatcher {
  /** Its client does not read. */
  readonly isCongested: boolean;
  announce(name: string, exists: boolean): void;
}

/**
 * The temporary destinations that the JMS connections of one user know at this node. A JMS client refuses to send to
 * any other.
 *
 * The user's own destinations are `listed` by the broker, with the names that their creators have chosen. A destination
 * of another user or broker, or of a STOMP client, is known only from the `reply-to` of a request, by its secret full
 * name. All connections share these names, because a pool may send the reply over another connection than the one that
 * has got the request.
 */
export class UserTemporaries {
  readonly listed: Set<string> = new Set();
  /** The names from requests, each with the serial number of its last announcement. The least recently used is first. */
  readonly #replies = new Map<string, number>();
  /** Each has been told of the replies whose serial is above its number. */
  readonly #watchers = new Map<TemporaryWatcher, number>();
  #lastSerial = 0;

  /** Tells the watcher of the latest replies, and from now on of each new one. */
  watch(watcher: TemporaryWatcher): void {
    const known = Math.max(0, this.#lastSerial - repliesMax.idle);
    this.#watchers.set(watcher, known);
    for (const [name, serial] of this.#replies) if (serial > known) watcher.announce(name, true);
  }

  unwatch(watcher: TemporaryWatcher): void {
    this.#watchers.delete(watcher);
    if (this.#watchers.size === 0) this.listed.clear();
  }

  /** Remembers the `reply-to` of a request that `receiver` is about to dispatch. */
  remember(name: string, receiver: TemporaryWatcher): void {
    if (this.listed.has(name)) return;
    let serial = this.#replies.get(name) ?? 0;
    if (serial <= (this.#watchers.get(receiver) ?? 0)) {
      serial = ++this.#lastSerial;
      this.#announce(name, true, receiver);
    }
    this.#replies.delete(name);
    this.#replies.set(name, serial);
    this.#trim(repliesMax.connected, receiver);
  }

  /** The user's last connection has closed. A program may open the next one just for a reply. */
  becomeIdle(): void {
    this.#trim(repliesMax.idle, null);
  }

  #trim(sizeMax: number, receiver: TemporaryWatcher | null): void {
    for (const name of this.#replies.keys()) {
      if (this.#replies.size <= sizeMax) return;
      this.#replies.delete(name);
      if (!this.listed.has(name)) this.#announce(name, false, receiver);
    }
  }

  /**
   * The receiver's advisories leave with its request, and count as its output. Nothing limits those for the other
   * watchers, so one that does not read is passed over. It learns of a name when it gets a request with it.
   */
  #announce(name: string, exists: boolean, receiver: TemporaryWatcher | null): void {
    for (const watcher of this.#watchers.keys()) {
      if (watcher === receiver || !watcher.isCongested) watcher.announce(name, exists);
      else this.#watchers.set(watcher, this.#lastSerial);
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
