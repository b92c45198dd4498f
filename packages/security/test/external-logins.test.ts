// oxlint-disable-next-line import/no-nodejs-modules -- one turn of the event loop is not a sleep
import { setImmediate as nextTurn } from 'node:timers/promises';

import type { Access, Admission } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';
import t from 'tap';

import type { LookupResult } from '../src/directory-users.ts';
import type { ExternalIdentity, LoginVerdict } from '../src/external-access.ts';
import type { LoginService } from '../src/external-logins.ts';
import { NodeSecurity } from '../src/node-security.ts';
import type { LdapSettings, SecuritySettings } from '../src/security-settings.ts';

const ldap = { servers: ['ldap://a'], userBase: 'dc=example', cache: 60_000 } as unknown as LdapSettings;
const settings: SecuritySettings = { users: [], permissions: null, hosts: null, ldap };
const ann: ExternalIdentity = { name: 'ann', groups: [], expiresAtMs: Infinity };

/** A node with a directory whose checks the test answers, and a clock whose timers never run. */
class Bench {
  nowMs = 0;
  sessionMs = 1_000_000;
  lastPasscode = '';
  readonly checks: ((verdict: LoginVerdict) => void)[] = [];
  readonly answers: Admission[] = [];
  found: LookupResult = null;
  readonly security: NodeSecurity;

  constructor() {
    const now = (): number => this.nowMs;
    const clock = { wallMs: now, monotonicMs: now, setTimer: () => ({ cancel() {} }) } as unknown as Clock;
    const service: LoginService = {
      check: (_login, passcode) => {
        this.lastPasscode = passcode;
        return new Promise((resolve) => this.checks.push(resolve));
      },
      lookUp: async () => this.found,
      probe: async () => {},
      failures: new Map(),
    };
    const hasher = { matches() {}, fingerprint: (...parts: string[]) => JSON.stringify(parts) };
    const create = (): LoginService => service;
    this.security = new NodeSecurity(settings, hasher, clock, { ldap: create, oidc: create });
  }

  async logIn(login: string, passcode: string, host = 'h'): Promise<void> {
    const from = { remote: { host, port: 1 }, certifiedNames: undefined };
    const listener = this.security.forListener({ anonymous: false, directorySessionMs: this.sessionMs });
    listener.admit({ login, passcode, host: undefined }, from, (admission) => this.answers.push(admission));
    await nextTurn();
  }

  async answer(verdict: LoginVerdict): Promise<void> {
    this.checks.shift()!(verdict);
    await nextTurn();
  }

  /** Logs ann in, and holds the access as a connection does. `verdict` null: the cache answers. */
  async openSession(verdict: LoginVerdict | null, login = 'ann'): Promise<{ access: Access; release: () => void }> {
    await this.logIn(login, 'sécret');
    if (verdict !== null) await this.answer(verdict);
    return { access: this.lastAccess, release: this.lastAccess.hold!() };
  }

  /** Runs the next check of the sessions, answers its binds with `verdict`, and returns their number. */
  async checkSessions(found: LookupResult, verdict: LoginVerdict, afterMs = 60_000): Promise<number> {
    this.nowMs += afterMs;
    this.found = found;
    this.security.external.findAlarms();
    await nextTurn();
    let binds = 0;
    for (; this.checks.length > 0; binds++) await this.answer(verdict);
    return binds;
  }

  get outcomes(): readonly string[] {
    return this.answers.map(({ outcome }) => outcome);
  }

  get lastAccess(): Access {
    return (this.answers.at(-1) as Extract<Admission, { outcome: 'admitted' }>).access;
  }
}

t.test('many clients of one user cost one check, until the cache runs out', async (t) => {
  const bench = new Bench();
  for (let i = 0; i < 3; i++) await bench.logIn('ann', 'secret');
  await bench.answer(ann);
  bench.nowMs = 59_999;
  await bench.logIn('ann', 'secret');
  t.same([bench.outcomes, bench.checks.length], [Array(4).fill('admitted'), 0]);
  bench.nowMs = 60_000;
  await bench.logIn('ann', 'secret');
  t.equal(bench.checks.length, 1);
});

t.test("a session gets its user's new groups after `cache`, and outlasts a directory that is down", async (t) => {
  const bench = new Bench();
  await bench.logIn('ann', 'secret');
  await bench.answer({ name: 'ann', groups: ['ops'], expiresAtMs: Infinity });
  const stateAfter = async (ms: number, found: LookupResult): Promise<unknown> => {
    bench.nowMs += ms;
    bench.found = found;
    bench.security.external.findAlarms();
    await nextTurn();
    return bench.lastAccess.revoked ?? bench.lastAccess.groups;
  };
  t.same(await stateAfter(60_000, null), ['ops']);
  t.same(await stateAfter(59_999, { groups: ['shop'] }), ['ops']);
  t.same(await stateAfter(1, { groups: ['shop'] }), ['shop']);
  t.match(await stateAfter(60_000, 'removed'), /has removed or disabled the user ann/);
});

const wrong: LoginVerdict = { refusal: 'wrong', endsSessions: true };
const locked: LoginVerdict = { refusal: 'locked', isLocked: true };
const outdated = 'The directory no longer accepts the passcode of ann: log in again';
const versioned = (passwordVersion: string): ExternalIdentity => ({ ...ann, passwordVersion });

t.test('the open sessions with one passcode cost one bind, and end when the directory refuses it', async (t) => {
  const bench = new Bench();
  const sessions = [await bench.openSession(ann), await bench.openSession(null), await bench.openSession(ann, 'ANN')];
  const states = (): unknown[] => sessions.map(({ access }) => access.revoked ?? access.groups);
  t.equal(await bench.checkSessions({}, { ...ann, groups: ['shop'] }), 1);
  t.equal(bench.lastPasscode, 'sécret');
  for (const verdict of ['unavailable', locked, { refusal: 'expired' }] as const)
    await bench.checkSessions({}, verdict);
  t.same(states(), [['shop'], ['shop'], ['shop']]);
  t.equal(await bench.checkSessions({}, wrong), 1);
  t.same(states(), [outdated, outdated, outdated]);
  t.equal(await bench.checkSessions({}, wrong), 0);
});

t.test('the passcode of a session that has closed or expired is not sent again', async (t) => {
  const bench = new Bench();
  const { access, release } = await bench.openSession(ann);
  const releaseStream = access.hold!();
  release();
  release();
  t.equal(await bench.checkSessions({}, ann), 1);
  releaseStream();
  t.equal(await bench.checkSessions({}, ann), 0);
  await bench.openSession(ann);
  t.equal(await bench.checkSessions({}, ann, bench.sessionMs), 0);
});

t.test('if the directory shows when a password has changed, only a change causes a bind', async (t) => {
  const bench = new Bench();
  const { access } = await bench.openSession(versioned('1'));
  t.equal(await bench.checkSessions(versioned('1'), wrong), 0);
  t.equal(await bench.checkSessions(null, wrong), 0);
  t.equal(await bench.checkSessions(versioned('2'), versioned('2')), 1, 'the same password was set again');
  t.equal(await bench.checkSessions(versioned('2'), wrong), 0);
  t.equal(access.revoked, null);
  await bench.checkSessions(versioned('3'), locked);
  t.equal(access.revoked, outdated, 'a lock does not hide the change');
});

t.test('a passcode that the directory may have accepted as the previous one is checked again', async (t) => {
  const bench = new Bench();
  const { access } = await bench.openSession({ ...versioned('2'), mayBeOldPassword: true });
  await bench.checkSessions(versioned('2'), wrong);
  t.equal(access.revoked, outdated);
});

t.test('a lock that keeps the node from checking a passcode ends the session after an hour', async (t) => {
  const bench = new Bench();
  bench.sessionMs = Infinity;
  const { access } = await bench.openSession(ann);
  for (const verdict of [locked, ann, locked]) await bench.checkSessions({}, verdict, 3_600_000);
  await bench.checkSessions({}, locked, 3_540_000);
  t.equal(access.revoked, null);
  await bench.checkSessions({}, locked);
  t.equal(access.revoked, outdated);
});

t.test('with `cache: 0`, no passcode is sent twice, and a change that the lookup shows ends the session', async (t) => {
  const bench = new Bench();
  bench.security.reload({ ...settings, ldap: { ...ldap, cache: 0 } });
  const { access } = await bench.openSession(versioned('1'));
  t.same([await bench.checkSessions({}, wrong), access.revoked], [0, null]);
  t.same([await bench.checkSessions(versioned('2'), wrong), access.revoked], [0, outdated]);
});

t.test('guesses are delayed, however the name is spelled, and other users are not', async (t) => {
  const bench = new Bench();
  for (const login of ['ann', 'Ann', 'ANN', ' ann', 'ａnn', 'an\u00adn']) {
    await bench.logIn(login, 'guess');
    await bench.answer({ refusal: 'wrong' });
  }
  await bench.logIn('aNN', 'guess');
  t.same([bench.checks.length, bench.security.failedLogins], [0, 6]);
  await bench.logIn('bob', 'secret');
  t.equal(bench.checks.length, 1);
});

t.test('clients at many addresses with one wrong password cost one check', async (t) => {
  const bench = new Bench();
  for (let i = 0; i < 20; i++) await bench.logIn('ann', 'outdated', `host${i}`);
  t.equal(bench.checks.length, 1);
  await bench.answer({ refusal: 'wrong' });
  t.same([bench.outcomes, bench.checks.length], [Array(20).fill('refused'), 0]);
});

t.test('a forgotten login is checked again, also if its check was running', async (t) => {
  const bench = new Bench();
  await bench.logIn('bob', 'secret');
  await bench.answer({ name: 'bob', groups: [], expiresAtMs: Infinity });
  await bench.logIn('ANN', 'secret');
  await bench.answer(ann);
  await bench.logIn('Ann', 'secret');
  bench.security.external.forgetLogins('ann');
  await bench.answer(ann);
  for (const login of ['ANN', 'bob']) await bench.logIn(login, 'secret');
  await bench.logIn('Ann', 'secret', 'other');
  t.same([bench.outcomes.length, bench.checks.length], [4, 2], 'only bob is still in the cache');
});

t.test('a trial reaches the directory in spite of the cache, and its result replaces the cached one', async (t) => {
  const bench = new Bench();
  await bench.logIn('ann', 'secret');
  await bench.answer(ann);
  const trial = bench.security.external.tryDirectory('ann', 'secret', () => {});
  await nextTurn();
  await bench.answer({ refusal: 'the account is locked' });
  t.equal(await trial, 'the account is locked');
  await bench.logIn('ann', 'secret');
  t.equal(bench.checks.length, 1);
});

t.test('passwords that a directory may misread never reach it', async (t) => {
  const bench = new Bench();
  for (const passcode of ['', '\0', 'x'.repeat(1025)]) await bench.logIn('ann', passcode);
  t.same([bench.outcomes, bench.checks.length], [Array(3).fill('refused'), 0]);
});

t.test('the logins that wait behind a failed check are refused with it, and count as no guesses', async (t) => {
  const bench = new Bench();
  for (let i = 0; i < 20; i++) await bench.logIn(`user${i}`, 'secret');
  t.equal(bench.checks.length, 8);
  await bench.answer('unavailable');
  t.same([bench.outcomes, bench.security.failedLogins], [Array(13).fill('refused'), 0]);
  await bench.logIn('ann', 'secret');
  t.equal(bench.checks.length, 8, 'a later login is checked again');
});

t.test('an answer for settings that have changed admits nobody', async (t) => {
  const bench = new Bench();
  await bench.logIn('ann', 'secret');
  bench.security.reload({ ...settings, ldap: { ...ldap, userFilter: '(uid=bob)' } });
  await bench.answer(ann);
  t.same([bench.outcomes, bench.checks.length], [[], 1]);
});

t.test("a session ends after its lifetime, and when a configured user gets the directory's name", async (t) => {
  const bench = new Bench();
  await bench.logIn('ann@example', 'secret');
  await bench.answer(ann);
  const access = bench.lastAccess;
  t.same([access.user, access.revoked, access.mayLink], ['ann', null, false]);
  bench.security.reload({ ...settings, users: [{ name: 'ANN', password: null, groups: [], link: true }] });
  t.equal(access.revoked, 'There is a configured user ann now: log in again');
  await bench.logIn('ann@example', 'secret');
  t.same(bench.outcomes, ['admitted', 'refused'], 'also from the cache');
  bench.nowMs = 1_000_000;
  t.equal(access.revoked, 'The session of ann has expired: log in again');
});
