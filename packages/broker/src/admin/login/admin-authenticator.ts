import type { Address, Clock, Random } from '@lockstep/kernel';
import { unknownSettings } from '@lockstep/node';
import { explainDenial, fullAccess } from '@lockstep/stomp-server';
import type { Access, Action, Admission } from '@lockstep/stomp-server';

import { noUsersYet } from '../../security/node-security.ts';
import type { NodeSecurity } from '../../security/node-security.ts';
import { isToken } from '../../security/refusals.ts';
import { LoginSessions, SessionAccess } from './login-sessions.ts';
import type { Right } from './rights.ts';

/**
 * What a node knows of the broker's settings. `none`: nothing, and it has no master either. `loading`: it is about to
 * learn them. `stored`: the last revision that it has applied, and no master. `updating`: the same, and it is catching
 * up. `current`: it has caught up.
 */
export type SettingsKnowledge = 'none' | 'loading' | 'stored' | 'updating' | 'current';

/** How long a request waits for a node that is about to learn the broker's settings. */
const settingsWaitMs = 2000;
const settingsPollMs = 10;
/** A change waits as long as it would wait for a master, so that it outlasts an election. */
const changeWaitMs = 6000;

const statusRoutes = ['/api/v1/status', '/api/v1/members', '/metrics'];
const alarmRoutes = ['/api/v1/alarms', '/api/v1/events'];
const diagnosisRoutes = ['/api/v1/diagnosis', '/api/v1/profile'];
const noDestinations: Access = {
  ...fullAccess,
  denies: (_action, destination) => ({ permission: 'read', destination }),
};

const notCaughtUp =
  'there is no master, or this node has not caught up with it since its start: check the broker with `lockstep status`';

export interface AdminAuthenticatorOptions {
  readonly security: Pick<
    NodeSecurity,
    | 'forListener'
    | 'hasUsers'
    | 'knowsOfUsers'
    | 'lacksMembersUsers'
    | 'settled'
    | 'failedLogins'
    | 'users'
    | 'acceptsTokens'
    | 'hosts'
  >;
  /** No login is required. */
  readonly isOpen: boolean;
  /** Whether the port is beyond loopback; absent: no. */
  readonly isExposed?: boolean;
  /** A witness does not learn the broker's users, only whether other members have some. */
  readonly isWitness?: boolean;
  /** Absent: the broker has no settings. */
  readonly knowledge?: () => SettingsKnowledge;
  /** The node has not founded or joined a broker, so it holds nothing and can ask nobody. Absent: it has. */
  readonly isEmpty?: () => boolean;
  /**
   * Name of the session cookie. It differs for each node, because a browser sends its cookies to all ports of a host.
   */
  readonly cookie: string;
  readonly clock: Clock;
  readonly random: Random;
}

/** Headers of a request that identify the user. */
export interface Credentials {
  readonly authorization: string | undefined;
  readonly cookie: string | undefined;
}

/** The client whose connection a request arrived on. */
export interface AdminClient {
  readonly remote: Address;
  /** Calls `callback` when the connection closes. The returned function cancels this. */
  readonly onClosed: (callback: () => void) => () => void;
}

/** The directory is not asked during a session, so a user whom it has removed must not keep one for ever. */
const directorySessionMs = 12 * 3_600_000;

/** Authenticates users of the admin port. They are the same as for STOMP, with the same passcodes. */
export class AdminAuthenticator {
  readonly security: AdminAuthenticatorOptions['security'];
  /** Name of the cookie that holds the session of a page. */
  readonly cookie: string;
  readonly #options: AdminAuthenticatorOptions;
  readonly #sessions: LoginSessions;

  constructor(options: AdminAuthenticatorOptions) {
    this.security = options.security;
    this.cookie = options.cookie;
    this.#options = options;
    this.#sessions = new LoginSessions(options.clock, options.random);
  }

  get isOpen(): boolean {
    const { isOpen, security } = this.#options;
    return isOpen || (!security.hasUsers && this.lacksUsers === null);
  }

  /** Returns why the node refuses all logins; null if it accepts users. */
  get lacksUsers(): string | null {
    const { isOpen, isExposed, security } = this.#options;
    if (isOpen || security.hasUsers) return null;
    return security.lacksMembersUsers ?? (isExposed === true ? noUsersYet : null);
  }

  /**
   * Returns why a new node refuses the request, or null. Its local users can watch it catch up, and without a master
   * they can do more, because the node has nothing of the broker yet. Without users, it cannot know whether the broker
   * requires a login: once it is a member, it shows only its status and why it has no master, on loopback.
   */
  explainUnknownSettings(route: string, isLook: boolean): string | null {
    const { isExposed, isEmpty, security } = this.#options;
    if (this.#knowsSettings) return null;
    const hasNoMaster = this.#knowledge === 'none';
    if (security.hasUsers) return isLook || hasNoMaster ? null : unknownSettings;
    const isShown =
      isEmpty?.() === true
        ? isLook || diagnosisRoutes.includes(route)
        : isLook && (statusRoutes.includes(route) || (hasNoMaster && alarmRoutes.includes(route)));
    return isShown && isExposed !== true ? null : unknownSettings;
  }

  get #knowsSettings(): boolean {
    return this.#options.isOpen || !['none', 'loading'].includes(this.#knowledge);
  }

  get #knowledge(): SettingsKnowledge {
    const { knowledge, isWitness, security } = this.#options;
    const ofNode = knowledge?.() ?? 'current';
    if (isWitness !== true || security.knowsOfUsers) return ofNode;
    return ofNode === 'current' ? 'loading' : 'none';
  }

  /**
   * Resolves when `isOpen` is reliable: a node may first have to catch up, or to ask the other members. `isLook`: the
   * request only watches the broker, so it waits less.
   */
  async settled(isLook: boolean): Promise<void> {
    const { isOpen, security, isWitness } = this.#options;
    if (isOpen) return;
    const awaited = isLook ? ['loading'] : ['loading', 'updating', ...(security.hasUsers ? [] : ['none'])];
    await this.#waitWhile(isLook ? settingsWaitMs / 4 : settingsWaitMs, () => awaited.includes(this.#knowledge));
    await security.settled(isWitness === true && (!isLook || !security.knowsOfUsers));
  }

  /**
   * Call it before a request is authorized that the node would pass to a master as soon as it finds one. That master
   * may have removed the user while this node was down. Returns why the node refuses the request, or null.
   */
  async waitUntilCurrent(): Promise<string | null> {
    if (this.#options.isOpen) return null;
    await this.#waitWhile(changeWaitMs, () => this.#knowledge !== 'current');
    return this.#knowledge === 'current' ? null : notCaughtUp;
  }

  /**
   * Call it between the login and the check of rights if the master supplies private data for the answer. Without a
   * master, the node's own revision is the right one for its own data. Returns why the node refuses, or null.
   */
  async waitWhileUpdating(): Promise<string | null> {
    if (this.#options.isOpen) return null;
    await this.#waitWhile(changeWaitMs, () => this.#knowledge === 'updating');
    return this.#knowledge === 'updating' ? notCaughtUp : null;
  }

  async #waitWhile(forMs: number, isWaiting: () => boolean): Promise<void> {
    const { clock, isWitness, security } = this.#options;
    const endMs = clock.monotonicMs() + forMs;
    while (isWaiting() && clock.monotonicMs() < endMs) {
      if (isWitness === true) await security.settled(true);
      await new Promise<void>((resolve) => void clock.setTimer(settingsPollMs, resolve));
    }
  }

  /** Resolves with a text if the login is refused: the reason. */
  async accessOf({ authorization, cookie }: Credentials, from: AdminClient): Promise<Access | string> {
    if (this.isOpen) return this.#accessWithoutLogin();
    const [, scheme = '', value = ''] = /^(\w+) +(\S+) *$/.exec(authorization ?? '') ?? [];
    if (scheme.toLowerCase() === 'basic') {
      const [, login = '', passcode = ''] = /^([^:]*):(.*)$/s.exec(Buffer.from(value, 'base64').toString()) ?? [];
      return this.#authenticate(login, passcode, from);
    }
    if (scheme.toLowerCase() === 'bearer' && this.security.acceptsTokens && isToken(value))
      return this.#authenticate('', value, from);
    const token = scheme.toLowerCase() === 'bearer' ? value : this.#findToken(cookie);
    if (token === null) return 'log in with a name and a passcode (HTTP basic), or with POST /api/v1/session';
    return this.#sessions.accessOf(token) ?? 'the session has expired: log in again';
  }

  /** Resolves with a text if the login is refused: the reason. */
  async logIn(
    login: string,
    passcode: string,
    from: AdminClient,
  ): Promise<{ readonly user: string | null; readonly token: string } | string> {
    const access = await this.#authenticate(login, passcode, from);
    return typeof access === 'string' ? access : { user: access.user, token: this.#sessions.open(access) };
  }

  logOut({ authorization, cookie }: Credentials): void {
    const token = /^bearer +(\S+)$/i.exec(authorization ?? '')?.[1] ?? this.#findToken(cookie);
    if (token !== null) this.#sessions.close(token);
  }

  /** Returns the reason why the user lacks the right, or null. `destination` is the one in the path, or null. */
  explainMissingRight(access: Access, right: Right, destination: string | null): string | null {
    if (right === 'open' || right === 'look') return null;
    if (right === 'administer') return explainRefusal(access, 'manage', null);
    // The route itself refuses an invalid destination.
    return destination === null ? null : explainRefusal(access, right, destination);
  }

  /**
   * Returns the reason why the user may not move messages between these queues, or null. The right to manage the first
   * queue is checked separately.
   */
  explainMissingMoveRight(access: Access, from: string, to: string): string | null {
    const refusal = explainRefusal(access, 'moveTo', to);
    if (refusal !== null || access.denies('manage', null) === null) return refusal;
    // Otherwise the user could read messages in the target queue that they may not read in the source queue.
    return access.denies('read', to) === null ? explainRefusal(access, 'read', from) : null;
  }

  /** It is revoked when the node learns more, because an event stream would outlast the time without logins. */
  #accessWithoutLogin(): Access {
    if (this.#knowsSettings) return new SessionAccess(fullAccess, () => this.isOpen);
    const { isEmpty } = this.#options;
    if (isEmpty?.() === true) return new SessionAccess(fullAccess, () => this.isOpen && isEmpty());
    return new SessionAccess(noDestinations, () => this.isOpen && this.#knowledge === 'none');
  }

  #findToken(cookies: string | undefined): string | null {
    const start = `${this.cookie}=`;
    const found = (cookies ?? '').split(/; */).find((cookie) => cookie.startsWith(start));
    return found === undefined ? null : found.slice(start.length);
  }

  /** Checks a passcode. The check is cancelled when the client disconnects. */
  #authenticate(login: string, passcode: string, { remote, onClosed }: AdminClient): Promise<Access | string> {
    const { security } = this.#options;
    const policy = security.forListener({ anonymous: false, listener: 'admin', directorySessionMs });
    return new Promise((resolve) => {
      const claim = { login: login || undefined, passcode, host: undefined };
      let cancel = (): void => {};
      const stopWatching = onClosed(() => {
        cancel();
        resolve('the connection is closed');
      });
      cancel = policy.admit(claim, { remote, certifiedNames: undefined }, (admission) => {
        stopWatching();
        resolve(accessOrReason(admission));
      });
    });
  }
}

function explainRefusal(access: Access, action: Action, destination: string | null): string | null {
  const denial = access.denies(action, destination);
  return denial === null ? null : explainDenial(access, destination, denial);
}

function accessOrReason(admission: Admission): Access | string {
  return admission.outcome === 'admitted' ? admission.access : admission.message.replace(/^CONNECT: /, '');
}
