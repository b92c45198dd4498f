import t from 'tap';

import { decideAccess } from '../src/decide-access.ts';
import type { AccessBasis } from '../src/decide-access.ts';
import type { Action, DurableClaim } from '@lockstep/core';
import type { DestinationCatalog } from '@lockstep/node';
import { PermissionRules } from '../src/permission-rules.ts';
import type { PermissionRule } from '../src/permission-rules.ts';

function rule(match: string, more: Partial<PermissionRule> = {}): PermissionRule {
  return { match, read: [], write: [], create: null, admin: [], ...more };
}

/** Everybody can use destinations that are not secret. `root` manages them, and `ops` manages secret queues without reading them. */
const rules = new PermissionRules([
  rule('/queue/secret::open', { read: ['*'], write: ['*'] }),
  rule('/queue/inbox', { read: ['boss'], write: ['*'], admin: ['root'] }),
  rule('/topic/paid', { read: ['*'], write: ['boss'] }),
  rule('/topic/secret.>', { read: ['boss', 'owner'], write: ['boss'] }),
  rule('/topic/VirtualTopic.secret.>', { read: ['boss'], write: ['boss'] }),
  rule('/queue/secret.>', { read: ['boss'], write: ['boss'], admin: ['ops', 'root'] }),
  rule('/queue/new.>', { read: ['*'], write: ['*'], create: ['boss'], admin: ['ops'] }),
  rule('>', { read: ['*'], write: ['*'], admin: ['root'] }),
]);

const topics: Readonly<Record<string, string>> = {
  '/dsub/pay.main': '/topic/secret.pay',
  '/dsub/old.main': '/topic/secret.pay',
  '/queue/paid::q': '/topic/paid',
  '/dsub/guest.main': '/topic/news',
  '/dsub/both.main': '/topic/news,/topic/secret.pay',
  '/dsub/news.main': '/topic/news',
  '/dsub/~.shared.news': '/topic/news',
};
const owners: Readonly<Record<string, string>> = {
  '/dsub/pay.main': 'owner',
  '/dsub/both.main': 'owner',
  '/dsub/news.main': 'owner',
  '/dsub/~.shared.news': 'owner',
  '/dsub/guest.main': '',
};
const catalog: DestinationCatalog = {
  exists: (queue) => !/^\/queue\/new\.|not/.test(queue),
  topicOf: (queue) => topics[queue] ?? null,
  ownerOf: (queue) => owners[queue] ?? null,
  collectsVirtualTopic: () => false,
  exclusiveTo: (queue) => (queue === '/queue/exclusive' ? 'a-1-1.paris' : null),
};

/** Logins, each in the group of the same name. `guest` has no login. */
const roles = ['guest', 'user', 'owner', 'boss', 'ops', 'root'] as const;
type Role = (typeof roles)[number];
const everybody: readonly Role[] = roles;
const users: readonly Role[] = roles.slice(1);
const boss: readonly Role[] = ['boss'];

type Row = Partial<Readonly<Record<Action, readonly Role[]>>>;

/** The roles that may perform an action, by destination and action. */
const matrix: Readonly<Record<string, Row>> = {
  '/queue/plain': { see: everybody, read: everybody, write: everybody, manage: ['root'], moveTo: everybody },
  // `boss` uses the admin port, where nobody can read an exclusive queue.
  '/queue/exclusive': { read: roles.filter((role) => role !== 'boss'), write: everybody, manage: ['root'] },
  '/queue/secret.q': { see: ['boss', 'ops', 'root'], read: boss, write: boss, manage: ['ops', 'root'] },
  '/queue/new.q': { see: everybody, read: boss, write: boss, declare: boss, moveTo: boss, manage: ['ops'] },
  '/queue/plain,/queue/secret.q': { read: boss, write: boss },
  '/queue/secret::q': { see: ['boss', 'root'], read: boss, write: boss, manage: ['root'] },
  '/queue/secret::secret': { read: boss, write: boss, manage: ['ops', 'root'] },
  '/queue/inbox': { define: everybody, redefine: ['boss', 'root'] },
  // This queue does not exist yet, but its messages are those of `/queue/inbox`, which may be in use.
  '/queue/inbox::inbox': { write: everybody, define: ['boss', 'root'] },
  '/queue/secret::open': { read: everybody, write: everybody },
  '/topic/secret::q.>': { read: ['owner', 'boss'] },
  // A client has bound it to a topic that only `boss` may write to.
  '/queue/paid::q': { read: everybody, write: boss, inherit: everybody },
  '/queue/news::secret.q': { write: everybody, inherit: [] },
  '/queue/>': { read: boss },
  '/queue/secret.*': { read: boss },
  '/topic/news': { see: everybody, read: everybody, write: everybody },
  '/topic/secret.pay': { see: ['owner', 'boss', 'root'], read: ['owner', 'boss'], write: boss },
  '/topic/>': { read: boss },
  '/dsub/pay.main': {
    see: ['owner', 'boss', 'root'],
    read: ['owner', 'boss'],
    share: ['owner', 'boss'],
    end: ['owner', 'root'],
    manage: ['root'],
  },
  // An earlier version has created it without an owner: everybody who can read it counts as its owner.
  '/dsub/old.main': { read: ['owner', 'boss'], share: ['owner', 'boss'], end: ['owner', 'boss', 'root'] },
  '/dsub/both.main': { read: ['owner', 'boss'], end: ['owner', 'root'] },
  '/dsub/news.main': { read: users, share: users, end: ['owner', 'root'] },
  '/dsub/guest.main': { read: everybody, share: everybody, end: ['guest', 'root'] },
  '/dsub/~.shared.news': { read: everybody, share: everybody, end: ['owner', 'root'] },
  // It does not exist, and could collect messages of any topic later.
  '/dsub/not.there': { read: boss, end: everybody },
  '/retained/secret.pay': { see: ['owner', 'boss', 'root'], read: ['owner', 'boss'], manage: ['root'] },
  '/retained/news': { read: everybody, manage: ['root'] },
  '/queue/Consumer.me.VirtualTopic.news': { read: everybody, write: everybody, manage: ['root'] },
  '/queue/Consumer.me.VirtualTopic.secret.v': { read: boss, write: everybody, define: boss, manage: ['root'] },
  '/queue/Consumer.me.VirtualTopic.>': { read: boss, manage: ['root'] },
  // Scheduled messages can be sent to any destination.
  '/scheduled/jobs': { see: ['root'], read: ['root'], manage: ['root'] },
  '/remote-temp-queue/1.a-1-1.paris': {
    see: ['owner', 'root'],
    read: ['owner'],
    write: everybody,
    manage: ['owner', 'root'],
  },
  '/remote-temp-topic/1.a-1-1.paris': { see: ['owner', 'root'], read: ['owner'], write: everybody },
};

function identityOf(role: Role): Parameters<typeof decideAccess>[0] {
  const temporaryOwner = role === 'owner' ? 'a-1-1.paris' : role === 'boss' ? null : `of-${role}`;
  return { user: role === 'guest' ? null : role, groups: [role === 'guest' ? 'anonymous' : role], temporaryOwner };
}

t.test('each role can perform only the permitted actions on each kind of destination', async (t) => {
  for (const [destination, row] of Object.entries(matrix)) {
    for (const [action, may] of Object.entries(row)) {
      const allowed = roles.filter(
        (role) => decideAccess(identityOf(role), action as Action, destination, { rules, catalog }) === null,
      );
      t.same(allowed, may, `${action} ${destination}`);
    }
  }
  t.same(
    roles.filter((role) => decideAccess(identityOf(role), 'manage', null, { rules, catalog }) === null),
    ['root'],
  );
});

t.test('a refusal names the missing permission and its destination', async (t) => {
  const basis = { rules, catalog };
  const denial = (action: Action, destination: string): unknown =>
    decideAccess(identityOf('user'), action, destination, basis);
  t.same(
    denial('read', '/dsub/pay.main'),
    { permission: 'read', destination: '/dsub/pay.main' },
    'its topic is hidden',
  );
  t.same(denial('write', '/queue/plain,/queue/secret.q'), { permission: 'write', destination: '/queue/secret.q' });
  t.same(denial('write', '/queue/new.q'), { permission: 'create', destination: '/queue/new.q' });
  t.match(denial('read', '/queue/new.q,/queue/secret.q'), { permission: 'read' }, 'create hides no other denial');
  t.same(denial('end', '/dsub/news.main'), { permission: 'admin', destination: '/topic/news', isOwned: true });
});

t.test('without permissions, users can do everything, but guests cannot use subscriptions of users', async (t) => {
  const basis = { rules: null, catalog };
  for (const destination of Object.keys(matrix)) {
    for (const action of ['see', 'read', 'write', 'share', 'end', 'manage', 'moveTo'] as const)
      t.equal(decideAccess(identityOf('user'), action, destination, basis), null, `${action} ${destination}`);
  }
  const refused = (['read', 'share', 'end'] as const).filter(
    (action) => decideAccess(identityOf('guest'), action, '/dsub/pay.main', basis) !== null,
  );
  t.same(refused, ['read', 'share', 'end']);
  t.equal(decideAccess(identityOf('guest'), 'end', '/dsub/guest.main', basis), null);
});

t.test('an entry for the queue of a durable subscription applies in addition to that of its topic', async (t) => {
  const rules = new PermissionRules([
    rule('/dsub/news.>', { read: ['boss'], admin: ['ops'] }),
    rule('>', { read: ['*'], admin: ['root'] }),
  ]);
  const may = (action: Action): readonly Role[] =>
    roles.filter((role) => decideAccess(identityOf(role), action, '/dsub/news.main', { rules, catalog }) === null);
  t.same(may('read'), ['boss']);
  t.same(may('manage'), ['ops', 'root']);
});

t.test('a private durable subscription is for its owner, successors, administrators and named readers', async (t) => {
  const may = (action: Action, claims: readonly DurableClaim[], more: Partial<AccessBasis> = {}): readonly Role[] => {
    const basis = { rules, catalog: { ...catalog, privateClaimsOf: () => claims }, ...more };
    return roles.filter((role) => decideAccess(identityOf(role), action, '/dsub/news.main', basis) === null);
  };
  const owner = { login: 'owner', groups: ['owner'] };
  t.same(may('share', [owner]), ['owner', 'root']);
  t.same(may('succeed', [owner]), ['owner']);
  t.same(may('read', [owner]), users, 'browsing takes nothing');
  t.same(may('share', [owner], { rules: null }), users);
  t.same(may('share', [{ login: 'gone', groups: ['boss'] }]), ['boss', 'root']);
  t.same(may('share', [{ login: 'gone', groups: ['boss', 'user'] }]), ['root'], 'one of the groups is not enough');
  t.same(may('share', [owner, { login: 'user', groups: ['renamed'] }]), ['user', 'owner', 'root']);
  const configured = { users: new Map([['owner', { groups: ['ops'] }]]) };
  t.same(may('share', [{ login: 'owner', groups: ['boss'] }], configured), ['owner', 'ops', 'root']);
  t.same(may('share', [{ login: 'owner' }], configured), ['owner', 'ops', 'root']);
  t.same(may('share', [{ login: 'gone' }]), users, 'an earlier version has stored no groups');
  t.same(may('succeed', [{ login: 'gone' }]).includes('root'), false);
  t.same(may('share', [{ login: 'gone' }, owner]), ['owner', 'root']);
  const named = new PermissionRules([rule('/dsub/news.>', { read: ['boss'] }), rule('>', { read: ['*'] })]);
  t.same(may('share', [owner], { rules: named }), ['owner', 'boss']);
  t.same(may('succeed', [owner], { rules: named }), ['owner']);
});

t.test('a user whose name has `::` keeps the destinations of `{user}`', async (t) => {
  const own = { read: ['*'], write: ['*'] };
  const perUser = new PermissionRules([
    rule('/queue/pay'),
    rule('/queue/user.{user}.>', own),
    rule('/queue/{user}', own),
  ]);
  const mayRead = (user: string, queue: string): boolean =>
    decideAccess({ user, groups: [], temporaryOwner: null }, 'read', queue, { rules: perUser, catalog }) === null;
  t.ok(mayRead('arn:aws:iam::7:user/ann', '/queue/user.arn:aws:iam::7:user/ann.x'));
  t.notOk(mayRead('arn:aws:iam', '/queue/user.arn:aws:iam::7:user/ann.x'));
  t.notOk(mayRead('pay::pay', '/queue/pay::pay'));
});
