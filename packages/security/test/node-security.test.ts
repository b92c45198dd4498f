import { createHash } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import type { Access, Admission, ConnectCredentials, Permission } from '@lockstep/core';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { NodeSecurity } from '../src/node-security.ts';
import type { LogProgress } from '../src/node-security.ts';
import { formatPasswordHash, parsePasswordHash, PASSWORD_COST } from '../src/password-hash.ts';
import type { PasswordHash, ScryptHash } from '../src/password-hash.ts';
import type { PasswordHasher, PasswordQueueLimits } from '../src/password-queue.ts';
import type { SecuritySettings } from '../src/security-settings.ts';

/** A hash that starts with the password itself, so that the test can answer each comparison. */
function hashOf(password: string): string {
  const hash = Buffer.alloc(32);
  hash.write(password);
  return formatPasswordHash({ ...PASSWORD_COST, salt: new Uint8Array(16), hash });
}

class FakeHasher implements PasswordHasher {
  /** Comparisons that the test has not answered yet. */
  readonly pending: { readonly password: string; readonly hash: PasswordHash; answer(): void }[] = [];
  total = 0;

  matches(password: string, hash: PasswordHash, done: (matches: boolean) => void): void {
    this.total += 1;
    const matches = Buffer.from(hash.hash).toString().startsWith(`${password}\0`);
    this.pending.push({ password, hash, answer: () => done(matches) });
  }

  fingerprint(login: string, password: string): string {
    return `${login} ${password}`;
  }

  /** Answers all comparisons, including those that follow. */
  settle(): void {
    for (let next = this.pending.shift(); next !== undefined; next = this.pending.shift()) next.answer();
  }
}

const settings: SecuritySettings = {
  users: [
    { name: 'ann', password: hashOf('secret'), groups: ['ops'], link: false },
    { name: 'bob', password: null, groups: [], link: true },
  ],
  permissions: null,
  hosts: null,
};

function noService(): never {
  throw new Error('not configured');
}
const noServices = { ldap: noService, oidc: noService };

class Bench {
  readonly hasher = new FakeHasher();
  readonly security: NodeSecurity;
  readonly world = new SimWorld(1);

  constructor(more: Partial<SecuritySettings> = {}, limits?: PasswordQueueLimits) {
    this.security = new NodeSecurity(
      { ...settings, ...more },
      this.hasher,
      this.world.host('a').start().clock,
      noServices,
      limits,
    );
  }

  startLogin(
    claim: Partial<ConnectCredentials>,
    from: {
      readonly host?: string;
      readonly names?: readonly string[];
      readonly anonymous?: boolean;
      readonly isLeaving?: () => boolean;
    } = {},
  ): { answer: Admission | null; cancel: () => void } {
    const attempt: { answer: Admission | null; cancel: () => void } = { answer: null, cancel: () => {} };
    const listener = this.security.forListener({ anonymous: from.anonymous ?? false });
    const whole = { login: undefined, passcode: undefined, host: undefined, ...claim };
    const claimant = { remote: { host: from.host ?? 'h', port: 1 }, certifiedNames: from.names, ...from };
    attempt.cancel = listener.admit(whole, claimant, (admission) => (attempt.answer = admission));
    return attempt;
  }

  /** Returns the result of a login after all comparisons. */
  result(...login: Parameters<Bench['startLogin']>): string {
    const attempt = this.startLogin(...login);
    this.hasher.settle();
    const { answer } = attempt;
    if (answer === null) return 'none';
    return answer.outcome === 'admitted' ? `as ${answer.access.user ?? 'nobody'}` : answer.message;
  }

  access(...login: Parameters<Bench['startLogin']>): Access {
    const attempt = this.startLogin(...login);
    this.hasher.settle();
    if (attempt.answer?.outcome !== 'admitted') throw new Error('not admitted');
    return attempt.answer.access;
  }
}

t.test('without users, every login is accepted and can do everything', (t) => {
  const bench = new Bench({ users: [] });
  t.equal(bench.result({}), 'as nobody');
  t.equal(bench.result({ login: 'x', passcode: 'y' }), 'as x');
  t.equal(bench.access({}).denies('write', '/queue/a')?.permission ?? null, null);
  t.equal(bench.hasher.total, 0);
  t.end();
});

t.test('a wrong passcode and an unknown user are refused with the same message', (t) => {
  const bench = new Bench();
  t.equal(bench.result({ login: 'ann', passcode: 'secret' }), 'as ann');
  t.equal(bench.result({ login: 'ann', passcode: 'wrong' }), 'CONNECT: no user ann with this passcode');
  t.equal(bench.result({ login: 'eve', passcode: 'wrong' }), 'CONNECT: no user eve with this passcode');
  t.equal(
    bench.result({ login: 'bob', passcode: 'x' }),
    'CONNECT: no user bob with this passcode',
    'bob has no passcode',
  );
  t.equal(bench.hasher.total, 4, 'each login takes one comparison');
  t.equal(bench.result({ login: 'ann' }), 'CONNECT: this broker asks for a login and a passcode');
  t.equal(bench.result({}), 'CONNECT: this broker asks for a login and a passcode');
  t.end();
});

t.test('an unknown user is refused only after a comparison of the passcode', (t) => {
  const bench = new Bench();
  t.equal(bench.startLogin({ login: 'mallory', passcode: 'x' }).answer, null);
  t.equal(bench.result({ login: 'eve', passcode: '' }), 'CONNECT: no user eve with this passcode');
  t.end();
});

t.test('an anonymous listener admits clients without a login to the group anonymous', (t) => {
  const permissions = [{ match: '/topic/news', read: ['anonymous'], write: ['ops'], create: null, admin: [] }];
  const bench = new Bench({ permissions });
  const listener = { anonymous: true };
  t.equal(bench.result({}, listener), 'as nobody');
  t.equal(bench.access({}, listener).denies('read', '/topic/news')?.permission ?? null, null);
  t.equal(bench.access({}, listener).denies('write', '/topic/news')?.permission ?? null, 'write');
  t.equal(bench.result({ login: 'ann', passcode: 'wrong' }, listener), 'CONNECT: no user ann with this passcode');
  t.equal(
    bench.access({ login: 'ann', passcode: 'secret' }, listener).denies('write', '/topic/news')?.permission ?? null,
    null,
  );
  t.end();
});

t.test('a client certificate admits to the virtual hosts of its user', (t) => {
  const limits = { maxConnections: 0, maxBytes: 0 };
  const bench = new Bench({ virtualHosts: [{ name: 'shop', groups: ['ops'], ...limits }] });
  t.equal(bench.access({ host: 'shop' }, { names: ['CN:ann'] }).host, 'shop');
  t.equal(bench.result({ host: 'shop' }, { names: ['CN:bob'] }), 'CONNECT: no access to virtual host shop');
  const [forbidden, unknown] = ['shop', '127.0.0.1'].map((host) => {
    const { answer } = bench.startLogin({ host }, { names: ['CN:bob'] });
    return answer?.outcome === 'refused' ? answer.hint : null;
  });
  t.match(unknown, '`lockstep hosts aliases add NAME`');
  t.equal(forbidden, unknown, 'the hint does not tell whether the host exists');
  t.end();
});

t.test('a client certificate replaces the login of the user that it names', (t) => {
  const bench = new Bench();
  t.equal(bench.result({}, { names: ['CN:bob', 'DNS:ann'] }), 'as bob');
  t.equal(bench.result({ login: 'bob' }, { names: ['CN:bob'] }), 'as bob');
  t.match(
    bench.result({ login: 'ann' }, { names: ['CN:bob'] }),
    /asks for a login/,
    'the certificate names another user',
  );
  t.match(bench.result({}, { names: ['CN:eve'] }), /asks for a login/, 'the certificate names an unknown user');
  t.match(bench.result({}, { names: ['DNS:bob'] }), /asks for a login/);
  t.equal(
    bench.result({ login: 'ann', passcode: 'secret' }, { names: ['CN:bob'] }),
    'as ann',
    'a passcode overrides the certificate',
  );
  t.equal(new Bench({ users: [] }).result({}, { names: ['CN:eve'] }), 'as eve');
  t.end();
});

t.test('a client may name a configured virtual host or none, but no other host', (t) => {
  const bench = new Bench({ users: [], hosts: ['a.example'] });
  t.equal(bench.result({ host: 'a.example' }), 'as nobody');
  t.equal(bench.result({}), 'as nobody', 'the client names no host');
  t.equal(bench.result({ host: 'b.example' }), 'CONNECT: this broker does not serve host b.example');
  t.end();
});

t.test('client hosts take turns in comparisons, so many logins from one host do not delay others', (t) => {
  const bench = new Bench();
  for (let i = 0; i < 50; i += 1) bench.startLogin({ login: 'x', passcode: `guess ${i}` }, { host: 'flood' });
  const ann = bench.startLogin({ login: 'ann', passcode: 'secret' }, { host: 'home' });
  t.equal(bench.hasher.pending.length, 1);
  bench.hasher.pending.shift()!.answer();
  bench.hasher.pending.shift()!.answer();
  t.equal(ann.answer, null);
  bench.hasher.pending.shift()!.answer();
  t.equal((ann.answer as Admission | null)?.outcome, 'admitted', 'ann waits for two comparisons, not for fifty');
  t.end();
});

t.test('too many waiting logins are answered with overloaded instead of refused', (t) => {
  const bench = new Bench({}, { perHost: 2, all: 3 });
  const startLogin = (host: string, n: number): Admission | null =>
    bench.startLogin({ login: 'ann', passcode: `${n}` }, { host }).answer;
  t.same(
    [1, 2, 3].map((n) => startLogin('a', n)),
    [null, null, null],
    'one is being compared, and two wait',
  );
  t.match(startLogin('a', 4), { outcome: 'overloaded' });
  t.equal(startLogin('b', 5), null);
  t.match(startLogin('b', 6), { outcome: 'overloaded' });
  bench.hasher.settle();
  t.equal(startLogin('b', 7), null, 'the overload is over');
  t.end();
});

t.test('the result of a login is remembered, whether it is right or wrong', (t) => {
  const bench = new Bench();
  const many = Array.from({ length: 100 }, () => bench.startLogin({ login: 'ann', passcode: 'secret' }));
  bench.hasher.settle();
  t.ok(many.every(({ answer }) => answer?.outcome === 'admitted'));
  t.equal(bench.hasher.total, 1, 'one comparison answers all waiting logins');
  t.equal(bench.result({ login: 'ann', passcode: 'secret' }), 'as ann');
  for (let i = 0; i < 10; i += 1) bench.result({ login: 'ann', passcode: 'wrong' });
  t.equal(bench.hasher.total, 2);
  t.end();
});

t.test('a cancelled login is not answered, and not compared if it was still waiting', (t) => {
  const bench = new Bench();
  const first = bench.startLogin({ login: 'ann', passcode: 'one' });
  const second = bench.startLogin({ login: 'ann', passcode: 'two' });
  first.cancel();
  second.cancel();
  bench.hasher.settle();
  t.same([first.answer, second.answer], [null, null]);
  t.equal(bench.hasher.total, 1);
  t.end();
});

t.test('reloaded users and permissions apply at once, also to connected clients', (t) => {
  const bench = new Bench({ users: [] });
  const free = bench.access({ login: 'eve' });
  let changes = 0;
  bench.security.onChange(() => (changes += 1));
  const { generation } = free;
  bench.security.reload(settings);
  t.equal(changes, 1);
  t.not(free.generation, generation);
  t.match(free.revoked, /has users now/);
  const ann = bench.access({ login: 'ann', passcode: 'secret' });
  const bob = bench.access({}, { names: ['CN:bob'] });
  t.same([ann.revoked, bob.revoked], [null, null]);
  bench.result({ login: 'ann', passcode: 'new' });
  const changed = { ...settings.users[0]!, password: hashOf('new'), groups: ['shop'] };
  const permissions = [{ match: '/queue/>', read: ['ops'], write: ['shop'], create: null, admin: [] }];
  bench.security.reload({ ...settings, users: [changed], permissions });
  t.match(ann.revoked, /passcode of ann has changed/);
  t.match(bob.revoked, /no user bob any more/);
  const lacking = (): (Permission | null)[] =>
    (['read', 'write'] as const).map((action) => ann.denies(action, '/queue/a')?.permission ?? null);
  t.same(lacking(), ['read', null], 'the new groups of ann apply');
  t.equal(bench.result({ login: 'ann', passcode: 'secret' }), 'CONNECT: no user ann with this passcode');
  t.equal(bench.result({ login: 'ann', passcode: 'new' }), 'as ann', 'the passcode was wrong before the reload');
  t.end();
});

t.test('a node without users refuses logins if other members have users, except on anonymous listeners', async (t) => {
  const bench = new Bench({ users: [] });
  const free = bench.access({ login: 'eve' });
  const others = { withUsers: [] as string[], isKnown: false, ask: () => Promise.resolve() };
  bench.security.compareWith(others);
  const early = bench.startLogin({});
  const gone = bench.startLogin({});
  t.equal(early.answer, null, 'the other members have not answered yet');
  gone.cancel();
  others.withUsers.push('a', 'b');
  others.isKnown = true;
  bench.security.membersChanged();
  await new Promise(setImmediate);
  t.match(early.answer, { outcome: 'refused', message: /has no users, and nodes a and b have some: .*--config/ });
  t.equal(gone.answer, null);
  t.match(bench.result({ login: 'ann', passcode: 'secret' }), /no users/, 'the node cannot check the passcode');
  t.match(free.revoked, /no users/, 'earlier logins are revoked');
  t.equal(bench.result({}, { anonymous: true }), 'as nobody');
  bench.security.reload(settings);
  t.equal(bench.result({ login: 'ann', passcode: 'secret' }), 'as ann');
  t.equal(bench.security.refusesClients(false), null);
});

t.test('a login waits until the node follows the settings, and is checked against them', async (t) => {
  const bench = new Bench({ users: [] });
  let contact: LogProgress['contact'] = 'catching-up';
  bench.security.useLogProgress(() => ({ isWitness: false, contact, knowsSettings: true }));
  const early = bench.startLogin({});
  t.equal(early.answer, null);
  bench.security.reload(settings);
  contact = 'caught-up';
  const { simulation } = bench.world;
  await simulation.runUntil(simulation.nowMs + 100);
  t.match(early.answer, { outcome: 'refused', message: /asks for a login/ });
});

t.test("a node that cannot use the broker's permissions serves neither local users nor guests", (t) => {
  const bench = new Bench();
  const sessions = [bench.access({ login: 'ann', passcode: 'secret' }), bench.access({}, { anonymous: true })];
  bench.security.reload({ ...settings, isUnusable: true });
  for (const { revoked } of sessions) t.match(revoked, /cannot use the broker's settings/);
  t.match(bench.result({ login: 'ann', passcode: 'secret' }), /cannot use the broker's settings/);
  t.match(bench.result({}, { anonymous: true }), /cannot use the broker's settings/);
  t.end();
});

t.test('a login is refused if its password changes during the comparison', (t) => {
  const bench = new Bench();
  const attempts = [1, 2].map(() => bench.startLogin({ login: 'ann', passcode: 'secret' }));
  bench.security.reload({ ...settings, users: [{ ...settings.users[0]!, password: hashOf('new') }] });
  bench.hasher.settle();
  const outcomes = attempts.map(({ answer }) => answer?.outcome);
  t.same(outcomes, ['refused', 'refused'], 'also one that gets the remembered result of the other');
  t.end();
});

t.test('invalid and too expensive password hashes are rejected', (t) => {
  const good = hashOf('x');
  t.ok(parsePasswordHash(good));
  t.equal(formatPasswordHash(parsePasswordHash(good) as ScryptHash), good);
  for (const bad of [
    'secret',
    good.replace('ln=14', 'ln=30'),
    good.replace('ln=14', 'ln=1'),
    good.replace('r=8', 'r=99'),
    good.replace('p=1', 'p=17'),
    good.replace('p=1', 'p=0'),
    good.slice(0, 40),
    `${good}=`,
  ]) {
    t.equal(parsePasswordHash(bad), undefined, bad);
  }
  t.end();
});

t.test('users with `link` can act as a link, and without users all clients of this machine', (t) => {
  const open = new Bench({ users: [] });
  t.ok(open.access({}, { host: '127.0.0.1' }).mayLink);
  t.notOk(open.access({}, { host: '10.0.0.1' }).mayLink);
  const bench = new Bench({ users: [{ name: 'bob', password: hashOf('secret'), groups: [], link: true }] });
  const bob = bench.access({ login: 'bob', passcode: 'secret' }, { host: '10.0.0.1' });
  t.ok(bob.mayLink);
  t.notOk(bench.access({}, { anonymous: true, host: '127.0.0.1' }).mayLink);
  bench.security.reload({ ...settings, users: [{ name: 'bob', password: hashOf('secret'), groups: [], link: false }] });
  t.notOk(bob.mayLink, 'the change applies to connected clients');
  t.end();
});

t.test('wrong passcodes are counted, and delay further attempts from the same host', async (t) => {
  const bench = new Bench();
  const pass = (ms: number): Promise<boolean> => bench.world.simulation.runUntil(bench.world.simulation.nowMs + ms);
  const guess = (number: number): ReturnType<Bench['startLogin']> =>
    bench.startLogin({ login: 'ann', passcode: `guess ${number}` });
  for (let i = 0; i < 6; i++) t.match(bench.result({ login: 'ann', passcode: `${i}` }), /^CONNECT: no user ann/);
  const seventh = guess(7);
  t.equal(bench.hasher.pending.length, 0, 'the login has to wait');
  t.equal(bench.result({ login: 'ann', passcode: 'secret' }, { host: 'other' }), 'as ann');
  await pass(90);
  t.equal(bench.hasher.pending.length, 0);
  await pass(20);
  bench.hasher.settle();
  t.match(seventh.answer, { outcome: 'refused' });
  guess(8);
  await pass(190);
  t.equal(bench.hasher.pending.length, 0, 'the delay has doubled');
  await pass(20);
  bench.hasher.settle();
  t.equal(bench.security.failedLogins, 8);
  const right = bench.startLogin({ login: 'ann', passcode: 'secret' });
  t.match(right.answer, { outcome: 'admitted' }, 'a passcode that is known to be right does not wait');
});

t.test('wrong passcodes for one user do not delay another user at the same address', (t) => {
  const bench = new Bench();
  for (let i = 0; i < 80; i++) bench.startLogin({ login: 'eve', passcode: `${i}` });
  bench.hasher.settle();
  t.equal(bench.security.failedLogins, 6, 'the other attempts wait');
  t.equal(bench.result({ login: 'ann', passcode: 'secret' }), 'as ann');
  t.end();
});

t.test('wrong passcodes for many users delay all users at the same address for some time', async (t) => {
  const bench = new Bench();
  const { simulation } = bench.world;
  for (let i = 0; i < 21; i++) t.match(bench.result({ login: `user ${i}`, passcode: 'summer' }), /^CONNECT: no user/);
  const ann = bench.startLogin({ login: 'ann', passcode: 'secret' });
  t.equal(bench.hasher.pending.length, 0, 'the login has to wait');
  t.equal(
    bench.result({ login: 'ann', passcode: 'wrong' }, { host: 'other' }),
    'CONNECT: no user ann with this passcode',
  );
  await simulation.runUntil(simulation.nowMs + 110);
  bench.hasher.settle();
  t.match(ann.answer, { outcome: 'admitted' });
  await simulation.runUntil(simulation.nowMs + 16 * 60_000);
  bench.result({ login: 'bob', passcode: 'x' });
  t.match(bench.result({ login: 'ann', passcode: 'wrong' }), /^CONNECT: no user ann/, 'the login does not wait');
});

t.test('logins of clients that may be gone are compared last and dropped first', (t) => {
  const bench = new Bench({}, { perHost: 3, all: 10 });
  const isLeaving = (): boolean => true;
  const left = [1, 2, 3, 4].map((n) => bench.startLogin({ login: 'ann', passcode: `${n}` }, { isLeaving }));
  const ann = bench.startLogin({ login: 'ann', passcode: 'secret' });
  t.equal(ann.answer, null, 'the login is not refused as overloaded');
  bench.hasher.pending.shift()?.answer();
  bench.hasher.pending.shift()?.answer();
  t.match(ann.answer, { outcome: 'admitted' }, 'after the login check in progress');
  bench.hasher.settle();
  t.same(
    left.map(({ answer }) => answer?.outcome),
    ['refused', undefined, 'refused', 'refused'],
    'a client that has only stopped sending gets an answer',
  );
  t.end();
});

t.test('operators need the admin permission of the first matching entry', (t) => {
  const rule = { read: ['*'], write: ['*'], create: null };
  const permissions = [
    { match: '/queue/a.>', admin: ['ops'], ...rule },
    { match: '>', admin: ['root'], ...rule },
  ];
  const may = (security: NodeSecurity, user: string | null): boolean[] =>
    ['/queue/a.b', '/queue/b', null].map(
      (destination) =>
        security.denies({ user, groups: security.groupsOf(user), temporaryOwner: null }, 'manage', destination) ===
        null,
    );
  const users = [...settings.users, { name: 'eve', password: null, groups: ['root'], link: false }];
  const { security } = new Bench({ users, permissions });
  t.same(may(security, 'ann'), [true, false, false]);
  t.same(may(security, 'eve'), [false, true, true]);
  t.same(may(security, 'bob'), [false, false, false]);
  t.same(may(security, null), [false, false, false]);
  t.same(may(new Bench().security, 'bob'), [true, true, true], 'without permissions, everybody can do everything');
  t.end();
});

const ofShop = { host: 'shop', match: '>', read: ['ops'], write: ['ops'], create: null, admin: [] };
const hostOf = (name: string, ...groups: string[]) => ({ name, groups, maxConnections: 0, maxBytes: 0 });
const withShop = { hosts: ['broker.example'], virtualHosts: [hostOf('shop', 'ops')], permissions: [ofShop] };
const annLogin = { login: 'ann', passcode: 'secret' };
const sendHost = 'user ann has no permission in the default virtual host: connect with host:shop';

t.test('a user whose rights are all in other hosts is told which host to send', async (t) => {
  for (const host of [undefined, '/', 'broker.example'])
    t.equal(new Bench(withShop).result({ ...annLogin, host }), `CONNECT: ${sendHost}`);
  t.equal(new Bench(withShop).result({ ...annLogin, host: 'shop' }), 'as ann');
  const virtualHosts = [hostOf('shop', 'ops'), hostOf('hidden', 'x'), hostOf('open', '*'), hostOf('lab', '*', 'ops')];
  t.equal(new Bench({ ...withShop, virtualHosts }).result(annLogin), `CONNECT: ${sendHost} or host:lab`);
  const admitting: Readonly<Record<string, Partial<SecuritySettings>>> = {
    'a host for everybody': { virtualHosts: [hostOf('shop', '*')] },
    'no host of the user': { virtualHosts: [hostOf('shop', 'others')] },
    'no permissions': { permissions: null },
    'a permission in the default host': { permissions: [ofShop, { ...ofShop, host: '/', match: '/queue/one' }] },
    'a permission in all hosts': { permissions: [{ ...ofShop, host: '*' }] },
  };
  for (const [name, more] of Object.entries(admitting))
    t.equal(new Bench({ ...withShop, ...more }).result(annLogin), 'as ann', name);
});

t.test('a client of the default host is disconnected when its rights move to another host', async (t) => {
  const bench = new Bench();
  const access = bench.access(annLogin);
  t.equal(access.revoked, null);
  bench.security.reload({ ...settings, ...withShop });
  t.equal(access.revoked, sendHost);
});

t.test('an operator has admin or watch in a host of theirs, for more than their own destinations', async (t) => {
  const isOperator = (more: object | null): boolean => {
    const virtualHosts = [hostOf('shop', 'ops'), hostOf('lab', 'others')];
    const { security } = new Bench({ virtualHosts, permissions: more && [{ ...ofShop, ...more }] });
    return security.isOperator({ user: 'ann', groups: ['ops'] });
  };
  for (const more of [null, { admin: ['ops'] }, { host: '/', match: '/queue/one', watch: ['*'] }])
    t.ok(isOperator(more), JSON.stringify(more));
  for (const more of [{}, { host: 'lab', admin: ['ops'] }, { match: '/queue/user.{user}', admin: ['*'] }])
    t.notOk(isOperator(more), JSON.stringify(more));
});

t.test('failed logins do not leave their names in memory', async (t) => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const measure = (): number => (collect(), process.memoryUsage().heapUsed);
  const bench = new Bench();
  bench.hasher.fingerprint = (login, password) => createHash('sha256').update(`${login} ${password}`).digest('hex');
  const before = measure();
  for (let i = 0; i < 500; i++) {
    const login = Buffer.alloc(60_000, `${i} `).toString();
    bench.result({ login, passcode: 'wrong' }, { host: `h${i % 50}` });
  }
  t.ok(measure() - before < 10_000_000, 'the names have 30 MB');
  t.equal(bench.hasher.total, 500);
});
