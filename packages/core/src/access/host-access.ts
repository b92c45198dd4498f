import { defaultHost, describeUser, inHost, plainName, quoteForError } from '@lockstep/kernel';
import type { Access, Action, Denial, RenewableToken, RestrictedLimits } from './access.ts';

const releaseNothing = (): void => {};
const namedHostsMax = 5;

/** A wrapper around the permissions of a client. Each subclass restricts some of them. */
export abstract class NarrowedAccess implements Access {
  protected readonly whole: Access;

  constructor(whole: Access) {
    this.whole = whole;
  }

  abstract get revoked(): string | null;
  abstract denies(action: Action, destination: string | null, temporaryOwner?: string): Denial | null;

  get user(): string | null {
    return this.whole.user;
  }

  get groups(): readonly string[] {
    return this.whole.groups ?? [];
  }

  get owner(): string | null {
    return this.whole.owner;
  }

  get restriction(): RestrictedLimits | null {
    return this.whole.restriction ?? null;
  }

  get generation(): number {
    return this.whole.generation;
  }

  get mayLink(): boolean {
    return this.whole.mayLink;
  }

  get populatesUserId(): boolean {
    return this.whole.populatesUserId === true;
  }

  get recoversBranches(): boolean {
    return this.whole.recoversBranches === true;
  }

  maySendAs(user: string): boolean {
    return this.whole.maySendAs(user);
  }

  roleIn(host: string): 'none' | 'user' | 'administrator' {
    return this.whole.roleIn?.(host) ?? 'administrator';
  }

  requiredHosts(): readonly string[] {
    return this.whole.requiredHosts?.() ?? [];
  }

  hold(): () => void {
    return this.whole.hold?.() ?? releaseNothing;
  }
}

/** The permissions of a client within one virtual host. It takes plain names, so it can only be asked about that host. */
export class HostAccess extends NarrowedAccess {
  readonly host: string;
  readonly token?: RenewableToken;
  readonly #needsRole: boolean;

  /**
   * `access` takes canonical names. `needsRole`: this access is revoked when the user loses the right to use the host.
   */
  constructor(access: Access, host: string, needsRole: boolean = host !== defaultHost) {
    super(access instanceof HostAccess ? access.whole : access);
    this.#needsRole = needsRole;
    this.host = host;
    if (access.token !== undefined) this.token = access.token;
  }

  get revoked(): string | null {
    const isShutOut = this.#needsRole && this.roleIn(this.host) === 'none';
    return this.whole.revoked ?? (isShutOut ? `No access to virtual host ${this.host} any more` : this.missingHost);
  }

  /**
   * The refusal for a user who has connected to the default host without any permission there. It lists the hosts that
   * the user can name instead. Null: the user may enter the default host, or this access is for another host.
   */
  get missingHost(): string | null {
    const hosts = this.host === defaultHost ? this.requiredHosts() : [];
    if (hosts.length === 0) return null;
    const headers = hosts.slice(0, namedHostsMax).map((host) => `host:${quoteForError(host)}`);
    return `${describeUser(this.user)} has no permission in the default virtual host: connect with ${headers.join(' or ')}`;
  }

  denies(action: Action, destination: string | null, temporaryOwner?: string): Denial | null {
    const denial = this.whole.denies(action, destination && inHost(this.host, destination), temporaryOwner);
    return denial && { ...denial, destination: denial.destination && plainName(denial.destination) };
  }

  grantedPrefixes(): readonly string[] | null {
    return this.whole.grantedPrefixes?.(this.host) ?? null;
  }
}
