import type { ClientClock } from './streams.ts';

interface HostAddress {
  readonly address: string;
  readonly family: number;
}

/** The part of `node:dns` that is used. */
export interface SystemResolver {
  readonly ADDRCONFIG: number;
  lookup(
    host: string,
    options: { all: true; hints: number },
    callback: (error: Error | null, addresses: HostAddress[]) => void,
  ): void;
}

/** Options for a socket of Node.js, with which it connects without a lookup of its own. */
export interface ResolvedHost {
  readonly lookup?: (
    host: string,
    options: { readonly all?: boolean | undefined },
    callback: (error: null, address: string | HostAddress[], family?: number) => void,
  ) => void;
}

/** A host name has no known address. `cause` is the system's error, if the lookup has ended. */
export class LookupError extends Error {
  override readonly name = 'LookupError';
}

export interface LookupProblem {
  readonly host: string;
  /** A sentence that names the lookup and the host. */
  readonly reason: string;
  /** The addresses of an earlier lookup, which stay in use. */
  readonly addresses: readonly string[];
}

interface Name {
  addresses: HostAddress[];
  /** The pending lookup, which never rejects. */
  pending: Promise<void> | null;
  startedMs: number;
  /** The last lookup that has ended. */
  last: { readonly endedMs: number; readonly tookMs: number; readonly error: Error | null } | null;
}

/** If a name has an address from an earlier lookup, `resolve` waits at most this long for a new lookup. */
const promptMs = 100;
/** A lookup that takes longer is reported. */
const slowMs = 1000;
/** A name that nobody has looked up for this long is not reported: it is not in use, or its connection is open. */
const reportedMs = 30_000;
const IP_ADDRESS = /^\d+\.\d+\.\d+\.\d+$|:/;

/**
 * The pending lookups of the process. Node.js runs only two at once and can't cancel any, so repeated lookups of one
 * slow name would hold up all other names.
 */
const systemLookups = new Map<string, Promise<HostAddress[]>>();

/** Finds the addresses of host names. The last good ones stay in use while the lookups of a name are slow or fail. */
export class HostLookups {
  readonly #system: SystemResolver;
  readonly #clock: Pick<ClientClock, 'monotonicMs' | 'setTimer'>;
  readonly #names = new Map<string, Name>();

  constructor(system: SystemResolver, clock: Pick<ClientClock, 'monotonicMs' | 'setTimer'>) {
    this.#system = system;
    this.#clock = clock;
  }

  /**
   * Looks up the name again, because it may have moved. Waits at most `waitMs` for its first address; the lookup goes
   * on afterwards, and a later call has its result. @throws LookupError (as rejection)
   */
  async resolve(host: string, waitMs: number): Promise<ResolvedHost> {
    if (IP_ADDRESS.test(host)) return {};
    const name = this.#names.get(host) ?? { addresses: [], pending: null, startedMs: 0, last: null };
    this.#names.set(host, name);
    const pending = (name.pending ??= this.#lookUp(host, name));
    if (name.addresses.length === 0) await this.#waitFor(pending, waitMs);
    else if (this.#longestMs(name) < promptMs) await this.#waitFor(pending, promptMs);
    const { addresses } = name;
    const [first] = addresses;
    if (first === undefined) throw new LookupError(this.#describe(host, name), { cause: name.last?.error });
    return {
      // Node.js expects the callback after the call has returned.
      lookup: (_, { all }, answer) =>
        void Promise.resolve().then(() =>
          all === true ? answer(null, addresses) : answer(null, first.address, first.family),
        ),
    };
  }

  /** The names in use whose lookups are slow or fail. */
  get problems(): readonly LookupProblem[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#names]
      .filter(([, { pending, last }]) => pending !== null || nowMs - (last?.endedMs ?? 0) < reportedMs)
      .filter(([, name]) => (name.last?.error ?? null) !== null || this.#longestMs(name) >= slowMs)
      .map(([host, name]) => ({
        host,
        reason: this.#describe(host, name),
        addresses: name.addresses.map(({ address }) => address),
      }));
  }

  async #lookUp(host: string, name: Name): Promise<void> {
    name.startedMs = this.#clock.monotonicMs();
    let error: Error | null = null;
    const shared = systemLookups.get(host) ?? this.#askSystem(host).finally(() => systemLookups.delete(host));
    systemLookups.set(host, shared);
    try {
      name.addresses = await shared;
    } catch (failure) {
      error = failure as Error;
    }
    const endedMs = this.#clock.monotonicMs();
    name.last = { endedMs, tookMs: endedMs - name.startedMs, error };
    name.pending = null;
  }

  #askSystem(host: string): Promise<HostAddress[]> {
    // With the hint `ADDRCONFIG`, Windows finds no `localhost` while it has no network.
    const hints = host === 'localhost' ? 0 : this.#system.ADDRCONFIG;
    return new Promise((resolve, reject) => {
      this.#system.lookup(host, { all: true, hints }, (error, found) => (error ? reject(error) : resolve(found)));
    });
  }

  #waitFor(pending: Promise<void>, waitMs: number): Promise<void> {
    if (waitMs === Infinity) return pending;
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(waitMs, resolve);
      void pending.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** The duration of the pending lookup so far, or of the last one if that is longer. */
  #longestMs({ pending, startedMs, last }: Name): number {
    return Math.max(pending === null ? 0 : this.#clock.monotonicMs() - startedMs, last?.tookMs ?? 0);
  }

  #describe(host: string, name: Name): string {
    const error: (Error & { readonly code?: string }) | null = name.last?.error ?? null;
    const longestMs = this.#longestMs(name);
    const time = `${(longestMs / 1000).toFixed(1)} s`;
    const lookup = `the lookup of the host name ${host}`;
    if (error !== null) return `${lookup} fails with ${error.code ?? error.message}`;
    return name.last === null ? `${lookup} has had no answer for ${time}` : `${lookup} takes ${time}`;
  }
}
