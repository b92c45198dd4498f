import { findDenied } from '@lockstep/core';
import type { Access, Admission } from '@lockstep/core';
import { defaultHost, hostOf, plainName } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import type { AccessEffect, AccessPreview } from '@lockstep/node';

import { ClientAccess } from './client-access.ts';
import type { CurrentSecurity } from './client-access.ts';
import { ConnectionAccess, enterHost, findHost } from './connection-access.ts';
import { ExternalAccess } from './external-access.ts';
import type { ExternalLogins } from './external-logins.ts';
import type { Monitor, MonitorView, PortSecurity, RecentAccess } from './recent-access.ts';
import { refused } from './refusals.ts';
import { findWithOtherRules } from './rule-changes.ts';
import { USER_PLACEHOLDER } from './user-level.ts';

/** See `NodeSecurity`. */
interface Security extends CurrentSecurity, PortSecurity {
  readonly external: Pick<ExternalLogins, 'adopt'>;
  readonly recent: RecentAccess;
}

/** Asks two `NodeSecurity` the same questions: the one in force, and one with the proposed settings (ADR 0037). */
export class SettingsPreview implements AccessPreview {
  readonly #now: Security;
  readonly #next: Security;
  /** Whether users with the same groups can have different permissions. */
  readonly #isPerUser: boolean;
  readonly #losses = new Map<string, boolean>();
  #withOtherRules: readonly string[] | null = null;

  constructor(now: Security, next: Security) {
    this.#now = now;
    this.#next = next;
    this.#isPerUser = [now, next].some((one) => one.permissions?.some(({ match }) => match.includes(USER_PLACEHOLDER)));
  }

  get virtualHosts(): AccessPreview['virtualHosts'] {
    return this.#next.virtualHosts;
  }

  get recentLogins(): readonly Access[] {
    return this.#now.recent.logins;
  }

  accessAfter(access: Access): Access {
    if (!(access instanceof ConnectionAccess)) return access;
    return new ConnectionAccess(rebind(access.login, this.#next, false), access.host, access.greeting, this.#next);
  }

  findNextConnect(access: Access): ReturnType<AccessPreview['findNextConnect']> {
    if (!(access instanceof ConnectionAccess)) return null;
    const [now, next] = [connectAgain(access, this.#now), connectAgain(access, this.#next)];
    if (now.outcome !== 'admitted' || (next.outcome === 'admitted' && next.access.host === now.access.host))
      return null;
    const { sentHost, link } = access.greeting;
    const about = { user: access.user, sentHost, link, count: 1 };
    if (next.outcome === 'admitted') {
      const reason = `it enters ${describeHost(next.access.host!)} instead of ${describeHost(now.access.host!)}`;
      return { effect: { kind: 'redirected', ...about, reason }, needsAlias: false };
    }
    // An empty `host` cannot become an alias.
    const needsAlias =
      now.access.host === defaultHost && about.sentHost !== '' && findHost(this.#next, about.sentHost) === null;
    return { effect: { kind: 'refused', ...about, reason: next.message.replace(/^CONNECT: /, '') }, needsAlias };
  }

  *losesPermission(access: Access, queues: readonly string[], sendsTo: readonly string[]): Steps<boolean> {
    const after = this.accessAfter(access);
    const loses = (action: 'read' | 'write', destination: string): boolean => {
      const plan = [{ action, destination: plainName(destination), createsNothing: true }];
      return findDenied(access, plan) === null && findDenied(after, plan) !== null;
    };
    if (sendsTo.some((destination) => loses('write', destination))) return true;
    const [old, fresh] = [access, after].map(({ groups }) => JSON.stringify(groups));
    const key = JSON.stringify([access.host, old, fresh, this.#isPerUser ? access.user : null]);
    if (this.#losses.has(key)) return this.#losses.get(key)!;
    const changed =
      this.#withOtherRules ?? (yield* findWithOtherRules(queues, this.#now.permissions, this.#next.permissions));
    this.#withOtherRules = changed;
    this.#losses.set(key, true);
    for (const queue of old === fresh ? changed : queues) {
      if (hostOf(queue) === access.host && (loses('read', queue) || loses('write', queue))) return true;
      yield 20;
    }
    this.#losses.set(key, false);
    return false;
  }

  findMonitorEffects(): readonly AccessEffect[] {
    return this.#now.recent.monitors.flatMap((monitor) => {
      const reason = this.#compareViews(viewOf(monitor, this.#now), viewOf(monitor, this.#next));
      const about = { user: monitor.login?.user ?? null, sentHost: null, link: null, count: 1 };
      return reason === null ? [] : [{ kind: 'monitor', ...about, reason: `${monitor.route}: ${reason}` } as const];
    });
  }

  #compareViews(now: MonitorView, next: MonitorView): string | null {
    if (typeof now === 'string') return null;
    if (typeof next === 'string') return next;
    if (now.isWhole && !next.isWhole)
      return "it gets only figures of its own virtual hosts: give it `watch` in the permission with match: '>'";
    if (next.isFiltered === true && now.isWhole && now.isFiltered !== true)
      return "it gets only its own connections and destinations: give it `watch` in the permission with match: '>'";
    const exists = (host: string): boolean => host === defaultHost || this.#next.virtualHosts.has(host);
    const lost = now.hosts.find((host) => exists(host) && !next.hosts.includes(host));
    return lost === undefined ? null : `it gets no figures of ${describeHost(lost)}`;
  }
}

/**
 * Returns the same login under other settings. `isRepeated`: the client is assumed to reconnect with the same CONNECT,
 * instead of keeping its connection.
 */
function rebind(login: Access, security: Security, isRepeated: boolean): Access {
  if (login instanceof ClientAccess) return login.under(security, isRepeated);
  if (!(login instanceof ExternalAccess)) return login;
  if (!isRepeated || security.hasUsers) return security.external.adopt(login, isRepeated);
  return new ClientAccess(security, { port: 'stomp' }, login.user, { by: 'default', isLocal: false });
}

function connectAgain({ login, greeting }: ConnectionAccess, security: Security): Admission {
  const again = rebind(login, security, true);
  const { revoked, mayLink } = again;
  if (revoked !== null) return refused(revoked);
  return greeting.link === null || mayLink
    ? enterHost(again, greeting, security)
    : refused('its user may not act as a link');
}

function viewOf({ login, viewUnder }: Monitor, security: Security): MonitorView {
  if (!security.hasUsers) return { isWhole: true, hosts: [defaultHost, ...security.virtualHosts.keys()] };
  if (login === null) return 'it needs a login';
  const again = rebind(login, security, true);
  return again.revoked ?? viewUnder(security, again);
}

function describeHost(host: string): string {
  return host === defaultHost ? 'the default host' : `virtual host ${host}`;
}
