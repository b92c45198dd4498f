import { findDenied, fullAccess, planUnqualified } from '@lockstep/core';
import type { Access, Action, Admission, Plan } from '@lockstep/core';
import { aliasTargetOf, sleep } from '@lockstep/kernel';
import type { Address, Clock, Logger, Random } from '@lockstep/kernel';
import { decideAdmission, isToken } from '@lockstep/security';
import type { AdminPort, AdmissionDecision, EntryPointRefusal, NodeSecurity, RequestKind } from '@lockstep/security';

import { needsWatch, viewOfTarget } from '../hosts/scopes.ts';
import { watchesHost } from '../visible-clients.ts';
import type { ScopeTarget } from '../hosts/scopes.ts';
import { LoginSessions, SessionAccess } from './login-sessions.ts';
import { isHealthCheck } from './rights.ts';
import type { Right } from './rights.ts';

/**
 * How long a request waits for a node that is not ready for it. For a change, the wait is longer than an election
 * takes.
 */
const waitMs: Readonly<Record<RequestKind, number>> = {
  status: 500,
  alarms: 500,
  watch: 500,
  diagnosis: 2000,
  local: 2000,
  private: 6000,
  change: 6000,
};
const pollMs = 10;
const warnedUsersMax = 100;
/** As the `temporaryOwner` of `Access.denies`: a client of the user that has no temporary destinations. */
const anyConnection = '';

const withoutPermissions: EntryPointRefusal = {
  cause: 'not-ready',
  reason: 'no master has told this witness the permissions: check the broker with `lockstep status`',
};

const noDestinations: Access = {
  ...fullAccess,
  denies: (_action, destination) => ({ permission: 'read', destination }),
};

export interface AdminAuthenticatorOptions {
  readonly security: Pick<
    NodeSecurity,
    | 'forListener'
    | 'admissionFacts'
    | 'askMembersAboutUsers'
    | 'failedLogins'
    | 'users'
    | 'acceptsTokens'
    | 'hosts'
    | 'virtualHosts'
    | 'permissions'
    | 'isOperator'
  > & { readonly recent: Pick<NodeSecurity['recent'], 'noteMonitor'> };
  readonly port: AdminPort;
  /** For a witness: puts the permissions of the broker's settings in force. False: no master has answered. */
  readonly fetchPermissions?: () => Promise<boolean>;
  /** Whether users without `admin` or `watch` are refused. Absent: they are not. */
  readonly isForOperators?: boolean;
  /**
   * Name of the session cookie. It differs for each node, because a browser sends its cookies to all ports of a host.
   */
  readonly cookie: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log?: Pick<Logger, 'warn'>;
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

/**
 * The longest session of a user from an LDAP directory. It limits how long the node keeps the passcode of a user who
 * does not log out, and ends the sessions that the node cannot check again.
 */
const directorySessionMs = 12 * 3_600_000;

/** Authenticates users of the admin port. They are the same as for STOMP, with the same passcodes. */
export class AdminAuthenticator {
  readonly security: AdminAuthenticatorOptions['security'];
  /** Name of the cookie that holds the session of a page. */
  readonly cookie: string;
  readonly #options: AdminAuthenticatorOptions;
  readonly #warnedUsers = new Set<string>();
  readonly #sessions: LoginSessions;

  constructor(options: AdminAuthenticatorOptions) {
    this.security = options.security;
    this.cookie = options.cookie;
    this.#options = options;
    this.#sessions = new LoginSessions(options.clock, options.random);
  }

  /** Whether requests need no login. */
  get isOpen(): boolean {
    return this.#decide('status') === 'anybody';
  }

  /**
   * Resolves with the reason why the port serves nobody a request of this kind, or with null. A node may first have to
   * catch up, or to ask the other members.
   */
  async findRefusal(request: RequestKind): Promise<EntryPointRefusal | null> {
    const { clock, port, security } = this.#options;
    if (port === 'anonymous-admin') return null;
    const endMs = clock.monotonicMs() + waitMs[request];
    for (;;) {
      const { isWitness, membersWithLogins } = security.admissionFacts;
      // A witness gets no settings with the log, so it is not told when the broker gets its first users. It therefore
      // asks the other members again, except for a watching request after a member has answered.
      await security.askMembersAboutUsers(isWitness && (membersWithLogins === null || !isWatching(request)));
      if (!this.#shouldWait(request) || clock.monotonicMs() >= endMs) break;
      await sleep(clock, pollMs);
    }
    const decision = this.#decide(request);
    return typeof decision === 'string' ? null : decision;
  }

  /**
   * A witness gets no settings with the log, but passes requests on to the master, so the witness first asks the master
   * for the permissions. If no master answers, a request with `needsMaster` is refused, and any other request is
   * checked with the permissions that the witness last knew.
   */
  async learnPermissions(request: RequestKind, needsMaster: boolean): Promise<EntryPointRefusal | null> {
    const { clock, fetchPermissions, security } = this.#options;
    if (fetchPermissions === undefined || !security.admissionFacts.hasLogins || this.isOpen) return null;
    const endMs = clock.monotonicMs() + waitMs[request];
    for (;;) {
      const isKnown = await new Promise<boolean>((resolve, reject) => {
        const timer = clock.setTimer(Math.max(0, endMs - clock.monotonicMs()), () => resolve(false));
        void fetchPermissions()
          .then(resolve, reject)
          .finally(() => timer.cancel());
      });
      if (isKnown || !needsMaster) return null;
      if (clock.monotonicMs() >= endMs) return withoutPermissions;
      await sleep(clock, pollMs);
    }
  }

  /**
   * Whether a request should wait before it is admitted or refused. A node that is catching up may be about to learn of
   * new users, so even a request that it could serve now waits.
   */
  #shouldWait(request: RequestKind): boolean {
    const { contact, settings } = this.security.admissionFacts;
    if (contact === 'paused') return false;
    if (contact === 'catching-up' && (settings === 'unknown' || !isWatching(request))) return true;
    const decision = this.#decide(request);
    return typeof decision !== 'string' && decision.cause === 'not-ready';
  }

  #decide(request: RequestKind): AdmissionDecision {
    return decideAdmission(this.security.admissionFacts, { port: this.#options.port, request });
  }

  /** Resolves with a text if the login is refused: the reason. */
  async accessOf({ authorization, cookie }: Credentials, from: AdminClient): Promise<Access | string> {
    if (this.isOpen) return this.#accessWithoutLogin();
    const [, scheme = '', value = ''] = /^(\w+) +(\S+) *$/.exec(authorization ?? '') ?? [];
    if (scheme.toLowerCase() === 'basic') {
      const [, login = '', passcode = ''] = /^([^:]*):(.*)$/s.exec(Buffer.from(value, 'base64').toString()) ?? [];
      return this.authenticate(login, passcode, from);
    }
    if (scheme.toLowerCase() === 'bearer' && this.security.acceptsTokens && isToken(value))
      return this.authenticate('', value, from);
    const token = scheme.toLowerCase() === 'bearer' ? value : this.#findToken(cookie);
    if (token === null) return 'log in with a name and a passcode (HTTP basic), or with POST /api/v1/session';
    return this.#sessions.accessOf(token) ?? 'the session has expired: log in again';
  }

  /** Returns the token of a new session. */
  openSession(access: Access): string {
    return this.#sessions.open(this.whileAdmitted(access));
  }

  /** Returns the reason why the port is closed to a user who has logged in, or null. */
  explainClosedPort(access: Access): string | null {
    return this.isOpen ? null : this.#explainClosedPort(access, this.security);
  }

  /** Remembers the request of a monitoring tool, so that the preview of a change can say what the tool loses. */
  noteMonitor(target: ScopeTarget, access: Access): void {
    const { isOpen } = this;
    // Two kinds of requests are not noted: those of a console session, which ends by itself, and those at an anonymous
    // port, which admits anybody under all settings.
    if (this.#options.port === 'anonymous-admin' || (!isOpen && access instanceof SessionAccess)) return;
    this.security.recent.noteMonitor({
      route: target.url,
      login: isOpen ? null : access,
      viewUnder: (security, login) =>
        (isHealthCheck(target.url) ? null : this.#explainClosedPort(login, security)) ??
        viewOfTarget(target, security, login),
    });
  }

  /** Warns once of each login that gets only a part of the figures, because its monitoring tool cannot notice that. */
  warnOfPartialView(route: string, access: Access, hosts: readonly string[]): void {
    const { user } = access;
    if (user === null || this.#warnedUsers.has(user) || this.#warnedUsers.size === warnedUsersMax) return;
    if (!needsWatch(route) || hosts.every((host) => watchesHost(access, host))) return;
    this.#warnedUsers.add(user);
    this.#options.log?.warn(
      `${route} shows user ${user} only its own connections and the destinations for which it has a permission: for all figures, give it \`watch\` in the permission with match: '>'`,
    );
  }

  #explainClosedPort(
    { user, groups = [], restriction }: Access,
    security: Pick<NodeSecurity, 'isOperator'>,
  ): string | null {
    if (restriction) return `user ${user} is restricted, and has no access to this port (\`restricted\`)`;
    if (this.#options.isForOperators !== true || security.isOperator({ user, groups })) return null;
    return `user ${user} has neither admin nor watch permission, and this port is only for users with one of them (\`admin.operatorsOnly\`)`;
  }

  /** Returns an access that is revoked when the port closes to its user, which ends its session and event streams. */
  whileAdmitted(access: Access): Access {
    return new SessionAccess(access, () => this.explainClosedPort(access) === null);
  }

  logOut({ authorization, cookie }: Credentials): void {
    const token = /^bearer +(\S+)$/i.exec(authorization ?? '')?.[1] ?? this.#findToken(cookie);
    if (token !== null) this.#sessions.close(token);
  }

  /** Returns the reason why the user lacks the right, or null. `destination` is the one in the path, or null. */
  explainMissingRight(access: Access, right: Right, destination: string | null): string | null {
    if (right === 'open' || right === 'look') return null;
    // Only a route of one virtual host has an access with a host.
    if (right === 'administer' && access.host !== undefined && access.roleIn?.(access.host) === 'administrator')
      return null;
    if (right === 'administer') return explainRefusal(access, 'manage', null);
    // The route itself refuses an invalid destination.
    if (destination === null) return null;
    return explainRefusal(access, right, destination) ?? (right === 'read' ? this.#explainUnknownSource(access) : null);
  }

  /** The right to read a queue depends on its topics and its owner, which a witness does not know. */
  #explainUnknownSource(access: Access): string | null {
    if (!this.security.admissionFacts.isWitness || access.denies('manage', null) === null) return null;
    return 'a witness shows messages only to administrators of the broker: use another node';
  }

  /**
   * Returns the reason why the user may not move messages between these queues, or null. The right to manage the first
   * queue is checked separately, and so is `create`, which needs the master.
   */
  explainMissingMoveRight(access: Access, from: string, to: string): string | null {
    // A move needs `read` for the source queue if the user may read the target queue. Otherwise a move would show the
    // user messages that they may not read in the source queue. The check asks what any client of the user may read,
    // because a client can own an exclusive queue, or consume `A::A` as `A`. The move creates the target queue, so its
    // readers need no `create`.
    const isRead = (destination: string | null): boolean =>
      destination !== null &&
      findDenied(access, [{ action: 'read', destination, createsNothing: true }], anyConnection) === null;
    const reads = access.denies('manage', null) !== null && [to, aliasTargetOf(to)].some(isRead);
    const plan: Plan = [
      { action: 'moveTo', destination: to, createsNothing: true },
      ...planUnqualified('moveTo', to),
      ...(reads ? [{ action: 'read', destination: from } as const] : []),
    ];
    return findDenied(access, plan)?.reason ?? (reads ? this.#explainUnknownSource(access) : null);
  }

  /**
   * Returns the access of a request that needs no login. The access is revoked when the node begins to require logins,
   * because an event stream would otherwise stay open.
   */
  #accessWithoutLogin(): Access {
    const getsDeliveries = (request: RequestKind): boolean => this.#decide(request) === 'anybody';
    if (getsDeliveries('watch')) return new SessionAccess(fullAccess, () => getsDeliveries('watch'));
    return new SessionAccess(noDestinations, () => getsDeliveries('alarms') && !getsDeliveries('local'));
  }

  #findToken(cookies: string | undefined): string | null {
    const start = `${this.cookie}=`;
    const found = (cookies ?? '').split(/; */).find((cookie) => cookie.startsWith(start));
    return found === undefined ? null : found.slice(start.length);
  }

  /** Checks a passcode. A text is the reason to refuse it. The check is cancelled when the client disconnects. */
  authenticate(login: string, passcode: string, { remote, onClosed }: AdminClient): Promise<Access | string> {
    const { security, port } = this.#options;
    const entryPoint = { port, request: 'status' } as const;
    const policy = security.forListener({ anonymous: false, entryPoint, listener: 'admin', directorySessionMs });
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

function isWatching(request: RequestKind): boolean {
  return request === 'status' || request === 'alarms' || request === 'watch';
}

function explainRefusal(access: Access, action: Action, destination: string | null): string | null {
  // The routes that create a queue check `create` themselves.
  return findDenied(access, [{ action, destination, createsNothing: true }])?.reason ?? null;
}

function accessOrReason(admission: Admission): Access | string {
  return admission.outcome === 'admitted' ? admission.access : admission.message.replace(/^CONNECT: /, '');
}
