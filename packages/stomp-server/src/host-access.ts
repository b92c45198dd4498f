import { defaultHost, inHost, plainName } from '@lockstep/kernel';
import { describeUser, quoteForError } from './session/frame-error.ts';
import type { Access, Action, Denial, RenewableToken, RestrictedLimits } from './access.ts';

const namedHostsMax = 5;

/** The permissions of a client within one virtual host. It takes plain names, so it can only be asked about that host. */
export class HostAccess implements Access {
  readonly host: string;
  readonly token?: RenewableToken;
  readonly #access: Access;
  readonly #needsRole: boolean;

  /** `access` takes canonical names. `needsRole`: it is revoked when the user loses the right to use the host. */
  constructor(access: Access, host: string, needsRole: boolean = host !== defaultHost) {
    this.#needsRole = needsRole;
    this.#access = access instanceof HostAccess ? access.#access : access;
    this.host = host;
    if (access.token !== undefined) this.token = access.token;
  }

  get user(): string | null {
    return this.#access.user;
  }

  get groups(): readonly string[] {
    return this.#access.groups ?? [];
  }

  get owner(): string | null {
    return this.#access.owner;
  }

  get restriction(): RestrictedLimits | null {
    return this.#access.restriction ?? null;
  }

  get generation(): number {
    return this.#access.generation;
  }

  get revoked(): string | null {
    const isShutOut = this.#needsRole && this.roleIn(this.host) === 'none';
    return this.#access.revoked ?? (isShutOut ? `No access to virtual host ${this.host} any more` : this.missingHost);
  }

  /** Tells a user who may not enter the default host which one to name; null: the user may, or this is another host. */
  get missingHost(): string | null {
    const hosts = this.host === defaultHost ? this.requiredHosts() : [];
    if (hosts.length === 0) return null;
    const headers = hosts.slice(0, namedHostsMax).map((host) => `host:${quoteForError(host)}`);
    return `${describeUser(this.user)} has no permission in the default virtual host: connect with ${headers.join(' or ')}`;
  }

  get mayLink(): boolean {
    return this.#access.mayLink;
  }

  maySendAs(user: string): boolean {
    return this.#access.maySendAs(user);
  }

  denies(action: Action, destination: string | null, temporaryOwner?: string): Denial | null {
    const denial = this.#access.denies(action, destination && inHost(this.host, destination), temporaryOwner);
    return denial && { ...denial, destination: denial.destination && plainName(denial.destination) };
  }

  grantedPrefixes(): readonly string[] | null {
    return this.#access.grantedPrefixes?.(this.host) ?? null;
  }

  roleIn(host: string): 'none' | 'user' | 'administrator' {
    return this.#access.roleIn?.(host) ?? 'administrator';
  }

  requiredHosts(): readonly string[] {
    return this.#access.requiredHosts?.() ?? [];
  }
}
