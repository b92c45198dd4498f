import type { LoginStep, LoginTest } from '@lockstep/api';
import type { Admission, ConnectionOrigin } from '@lockstep/core';
import { appliesToHost } from '@lockstep/kernel';

import { findHost } from './connection-access.ts';
import type { ExternalIdentity } from './external-access.ts';
import { explainMisspelledGroup, findMisspelledGroups } from './group-spellings.ts';
import type { LoginTrace } from './login-step.ts';
import type { NodeSecurity } from './node-security.ts';
import { allPermissions, PermissionRules } from './permission-rules.ts';
import { isToken, shorten } from './refusals.ts';
import { levelOfUser } from './user-level.ts';

export type TriedSecurity = Pick<
  NodeSecurity,
  | 'external'
  | 'forListener'
  | 'hasUsers'
  | 'permissions'
  | 'user'
  | 'hosts'
  | 'virtualHosts'
  | 'hostsOf'
  | 'restrictionOf'
>;

/** An empty `name` is a CONNECT without `login`. */
export interface TriedLogin {
  readonly name: string;
  readonly passcode: string;
  /** The header `host`; absent: any host that the user can enter. */
  readonly host?: string | undefined;
}

/** The user, or the reason for a refusal. */
type Verdict = Pick<ExternalIdentity, 'name' | 'groups'> | string;

/** Checks a login at the source that would check a CONNECT, and opens no session. */
export async function tryLogin(security: TriedSecurity, login: TriedLogin, from: ConnectionOrigin): Promise<LoginTest> {
  const steps: LoginStep[] = [];
  const trace: LoginTrace = (step) => steps.push(step);
  const verdict = enterHosts(security, login, await askSource(security, login, from, trace), trace);
  if (typeof verdict === 'string') {
    if (steps.at(-1)?.failed !== true) steps.push({ step: 'login', detail: verdict, failed: true });
    return {
      accepted: false,
      reason: verdict,
      steps,
      user: null,
      level: null,
      groups: [],
      permissions: [],
      warnings: [],
    };
  }
  const { name: user, groups, hosts, entered } = verdict;
  if (security.restrictionOf({ user, groups }) !== null)
    trace({
      step: 'restricted',
      detail: 'the user declares and schedules nothing, and has small limits',
      failed: false,
    });
  const rules = security.permissions;
  const applying = rules?.filter((rule) => entered.some((host) => appliesToHost(rule, host)));
  const permissions = applying ? new PermissionRules(applying).permissionsOf({ user, groups }) : allPermissions;
  const warnings = findMisspelledGroups(groups, rules).map(explainMisspelledGroup);
  if (login.name !== '' && login.name !== user)
    warnings.push(`the broker knows this user as ${user}, not as ${login.name}`);
  if (permissions.every(({ may }) => may.length === 0))
    warnings.push('no entry of `permissions` grants this user anything');
  const ofHosts = security.virtualHosts.size > 0 && { hosts };
  return { accepted: true, steps, user, level: levelOfUser(user), groups, ...ofHosts, permissions, warnings };
}

/** Adds the `hosts` that the user can enter, and those of them that the test is about (`entered`). */
function enterHosts(
  security: TriedSecurity,
  { host: sent }: TriedLogin,
  verdict: Verdict,
  trace: LoginTrace,
): (Exclude<Verdict, string> & Record<'hosts' | 'entered', readonly string[]>) | string {
  if (typeof verdict === 'string') return verdict;
  const hosts = security.hostsOf({ user: verdict.name, groups: verdict.groups });
  const entered = sent === undefined ? hosts : hosts.filter((host) => host === findHost(security, sent));
  const open = `the user can enter ${hosts.join(', ')}`;
  const detail = entered.length === 0 ? `no access to virtual host ${shorten(sent!)}; ${open}` : open;
  if (security.virtualHosts.size > 0 || entered.length === 0)
    trace({ step: 'host', detail, failed: entered.length === 0 });
  return entered.length === 0 ? detail : { ...verdict, hosts, entered };
}

async function askSource(
  security: TriedSecurity,
  login: TriedLogin,
  from: ConnectionOrigin,
  trace: LoginTrace,
): Promise<Verdict> {
  const { name, passcode } = login;
  const { external } = security;
  const source = (detail: string, failed = false): string => {
    trace({ step: 'source', detail, failed });
    return detail;
  };
  if (!security.hasUsers) return source('this node has no users, directory or issuer, so it checks no passcode', true);
  if (security.user(name) !== undefined) {
    source('the configured users');
    return tryConfiguredUser(security, login, from, trace);
  }
  if (external.acceptsTokens && isToken(passcode)) {
    source('the issuer of tokens');
    return external.tryToken(passcode, trace);
  }
  if (external.hasDirectory && name !== '') {
    source(`the directory${isToken(passcode) ? ', because the node has no issuer of tokens' : ''}`);
    return external.tryDirectory(name, passcode, trace);
  }
  const causes = [
    name === '' ? 'the login has no name' : `there is no configured user ${name}, and no directory`,
    ...(external.acceptsTokens
      ? ['the passcode is not a JWT']
      : isToken(passcode)
        ? ['the node has no issuer of tokens']
        : []),
  ];
  return source(causes.join('; '), true);
}

/** A wrong password has the same delays as in a CONNECT. */
async function tryConfiguredUser(
  security: TriedSecurity,
  { name, passcode }: TriedLogin,
  from: ConnectionOrigin,
  trace: LoginTrace,
): Promise<Verdict> {
  const fail = (detail: string): string => {
    trace({ step: 'password', detail, failed: true });
    return detail;
  };
  if (security.user(name)?.password === null)
    return fail(`${name} has no password, and can log in with a certificate only`);
  // The test enters as a request to the admin port, because it must also work at a witness. A witness is never ready
  // for STOMP clients, so a STOMP login would wait there for ever.
  const entryPoint = { port: 'exposed-admin', request: 'local' } as const;
  const listener = security.forListener({ anonymous: false, listener: 'admin', entryPoint });
  const admission = await new Promise<Admission>((resolve) => {
    listener.admit({ login: name, passcode, host: undefined }, from, resolve);
  });
  if (admission.outcome === 'overloaded') return fail(admission.message);
  if (admission.outcome !== 'admitted') return fail('the password is wrong');
  const groups = security.user(name)?.groups ?? [];
  trace({ step: 'password', detail: 'it is correct', failed: false });
  trace({ step: 'groups', detail: groups.join(', ') || 'none', failed: false });
  return { name, groups };
}
