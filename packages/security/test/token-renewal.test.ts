// oxlint-disable-next-line import/no-nodejs-modules -- one turn of the event loop is not a sleep
import { setImmediate as nextTurn } from 'node:timers/promises';

import type { Access } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';
import t from 'tap';

import { ExternalLogins } from '../src/external-logins.ts';
import type { LoginService } from '../src/external-logins.ts';
import type { OidcSettings } from '../src/security-settings.ts';

/** A session whose token is valid for a minute, and whose issuer is down. A token is `NAME SECONDS`. */
async function startSession() {
  let nowMs = 0;
  const timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  const setTimer = (delayMs: number, run: () => void) => {
    const timer = { atMs: nowMs + delayMs, run };
    timers.add(timer);
    return { cancel: () => timers.delete(timer) };
  };
  const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs, setTimer } as unknown as Clock;
  const issuer = { isDown: false, checks: 0 };
  const service: LoginService = {
    async check(_login, token) {
      const [name = '', seconds] = token.split(' ');
      issuer.checks++;
      return issuer.isDown ? 'unavailable' : { name, groups: [], expiresAtMs: Number(seconds) * 1000 };
    },
    probe: async () => {},
    failures: new Map(),
  };
  const create = (): LoginService => service;
  const permissions = {
    generation: 0,
    denies: () => null,
    grantedPrefixes: () => null,
    requiredHosts: () => [],
    restrictionOf: () => null,
    populatesUserId: false,
    roleIn: () => 'user' as const,
    recoversBranches: () => false,
    recheckSessions() {},
  };
  const logins = new ExternalLogins({ ldap: create, oidc: create }, permissions, { fingerprint: () => '' }, clock);
  logins.configure({ users: [], permissions: null, hosts: null, oidc: {} as OidcSettings });
  const access = await new Promise<Access>((resolve) =>
    logins.admitToken('ann 60', (admission) => resolve((admission as { access: Access }).access)),
  );
  const endings: (string | null)[] = [];
  access.token!.watch(() => {
    endings.push(access.revoked);
    access.token!.watch(null);
  });
  issuer.isDown = true;
  const pass = async (seconds: number): Promise<void> => {
    for (let i = 0; i < seconds; i++) {
      nowMs += 1000;
      for (const timer of timers) if (timer.atMs <= nowMs && timers.delete(timer)) timer.run();
      await nextTurn();
    }
  };
  return { issuer, token: access.token!, endings, pass };
}

t.test('the latest renewal takes effect when the issuer is back', async (t) => {
  const { issuer, token, endings, pass } = await startSession();
  t.same([await token.renew('ann 90'), await token.renew('ann 120')], [null, null]);
  await pass(50);
  issuer.isDown = false;
  await pass(69);
  t.same(endings, []);
  await pass(1);
  t.same(endings, ['The token of ann has expired: log in again']);
});

t.test('a token that could not be checked does not extend the session', async (t) => {
  const { issuer, token, endings, pass } = await startSession();
  await token.renew('ann 120');
  await pass(59);
  t.same(endings, []);
  await pass(1);
  t.match(endings, ['has expired, and the keys of the issuer cannot be fetched']);
  const { checks } = issuer;
  await pass(5);
  t.equal(issuer.checks, checks, 'the checks end with the session');
});

t.test('a renewal that is refused later ends the session', async (t) => {
  const { issuer, token, endings, pass } = await startSession();
  await token.renew('bob 120');
  issuer.isDown = false;
  await pass(1);
  t.same(endings, ['The renewal of ann has failed: the token is for user bob, and this connection for ann']);
});

t.test('a session that outlives a refused renewal can renew its token', async (t) => {
  const { issuer, token, endings, pass } = await startSession();
  issuer.isDown = false;
  t.match(await token.renew('bob 120'), 'the token is for user bob');
  t.equal(await token.renew('ann 120'), null);
  await pass(119);
  t.same(endings, []);
});
