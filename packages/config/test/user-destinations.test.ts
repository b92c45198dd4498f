import { DestinationPattern, explainDenial, fullAccess, hasWildcard, isHiddenTopic } from '@lockstep/core';
import type { Access, Action } from '@lockstep/core';
import type { DestinationCatalog } from '@lockstep/node';
import { decideAccess, levelOfUser, PermissionRules } from '@lockstep/security';
import type { PermissionRule } from '@lockstep/security';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import { findCoveredEntries } from '../src/find-warnings.ts';
import { checkDocument } from '../src/load-config.ts';
import { entriesOf } from '../src/settings/differences.ts';
import { editEntry } from '../src/settings/edit-document.ts';

function rule(match: string, more: Partial<PermissionRule> = {}): PermissionRule {
  return { match, read: [], write: [], create: null, admin: [], ...more };
}

const rules = new PermissionRules([
  rule('/topic/user.{user}.>', { read: ['*'], write: ['backend'] }),
  rule('/topic/user.>', { read: ['backend'], write: ['backend'] }),
  rule('/queue/inbox.{user}', { read: ['*'], write: ['*'], admin: ['*'] }),
  rule('/queue/Consumer.{user}.VirtualTopic.>', { read: ['*'] }),
  rule('/topic/VirtualTopic.{user}', { read: ['*'] }),
  rule('/dsub/>', { read: ['*'] }),
  rule('/retained/>', { read: ['*'] }),
]);
const catalog: DestinationCatalog = {
  exists: () => true,
  topicOf: (queue) => (queue === '/dsub/web.main' ? '/topic/user.ann.x' : null),
  ownerOf: (queue) => (queue === '/dsub/web.main' ? 'ann' : null),
  exclusiveTo: () => null,
  collectsVirtualTopic: () => false,
};

function refusal(user: string | null, action: Action, destination: string): string | null {
  const who = { user, groups: user === 'backend' ? [user] : [], temporaryOwner: 'own' };
  const denial = decideAccess(who, action, destination, { rules, catalog });
  return denial && explainDenial(who, destination, denial);
}

t.test('an entry with {user} applies to the destinations of that user, and the next entry to the others', async (t) => {
  const users = ['ann', 'bob', 'backend', null];
  for (const [action, destination, allowed] of [
    ['read', '/topic/user.ann', ['ann', 'backend']],
    ['read', '/topic/user.ann.x', ['ann', 'backend']],
    ['read', '/topic/user.ann.>', ['ann', 'backend']],
    ['write', '/topic/user.ann.x', ['backend']],
    ['read', '/topic/user.Ann.x', ['backend']],
    ['read', '/topic/user.*.x', ['backend']],
    ['read', '/topic/user.>.ann', ['backend']],
    ['read', '/topic/user.{user}.x', ['backend']],
    ['read', '/topic/user.null.x', ['backend']],
    ['read', '/topic/*.ann.x', []],
    ['read', '/topic/user.ann.x,/topic/user.bob.x', ['backend']],
    ['read', '/topic/user.ann.x,/queue/inbox.ann', ['ann']],
    ['see', '/queue/inbox.bob', ['bob']],
    ['manage', '/queue/inbox.bob', ['bob']],
    ['moveTo', '/queue/inbox.bob', ['bob']],
    ['manage', '/queue/inbox.*', []],
    ['read', '/queue/Consumer.ann.VirtualTopic.ann', ['ann']],
    ['read', '/queue/Consumer.ann.VirtualTopic.bob', []],
    ['read', '/queue/Consumer.ann.VirtualTopic.*', []],
    ['read', '/dsub/web.main', ['ann', 'backend']],
    ['share', '/dsub/web.main', ['ann', 'backend']],
    ['end', '/dsub/web.main', ['ann']],
    ['read', '/retained/user.ann.x', ['ann', 'backend']],
    ['write', '/remote-temp-queue/a-1-1.paris/reply', ['ann', 'bob', 'backend']],
  ] as const) {
    const found = users.filter((user) => refusal(user, action, destination) === null);
    t.same(found, allowed, `${action} ${destination}`);
  }
});

t.test('a name is one level that is not a wildcard, and the refusal shows it', async (t) => {
  t.equal(levelOfUser('a.b,c*d>e#f_g\u0085ü@$&'), 'a_2eb_2cc_2ad_3ee_23f_5fg_85ü@$&');
  for (const user of ['*', '>', 'ann.x', 'ann,bob', '$&', '{user}']) {
    t.equal(refusal(user, 'read', `/topic/user.${levelOfUser(user)}.x`), null, user);
    for (const other of ['ann.x', '*', '>']) t.ok(refusal(user, 'read', `/topic/user.${other}`));
  }
  t.ok(refusal('a_2eb', 'read', '/topic/user.a_2eb'), 'a name cannot imitate the escapes of another');
  t.equal(
    refusal('a.b', 'read', '/topic/user.a.b'),
    "/topic/user.a.b: user a.b has no read permission; in the user's own destinations, the name is written a_2eb",
  );
  t.equal(refusal('a.b', 'read', '/topic/news'), '/topic/news: user a.b has no read permission');
  t.equal(refusal('ann', 'read', '/topic/user.bob'), '/topic/user.bob: user ann has no read permission');
});

t.test("lists of permissions and prefixes have the user's level", async (t) => {
  t.same(rules.permissionsOf({ user: 'a.b', groups: [] })[0]?.match, '/topic/user.a_2eb.>');
  t.same(rules.grantedPrefixes({ user: 'a.b', groups: [] }).slice(0, 2), ['/topic/user.a_2eb', '/queue/inbox.a_2eb']);
  t.same(rules.grantedPrefixes({ user: null, groups: [] }), ['/dsub/', '/retained/']);
});

t.test('rules with {user} decide like the same rules with the name written out', async () => {
  const name = (...levels: string[]) =>
    fc.array(fc.constantFrom(...levels), { minLength: 1, maxLength: 3 }).map((all) => `/topic/${all.join('.')}`);
  const groups = fc.subarray(['x']);
  const ofOthers = ['b', 'c', 'b.b', 'b.c', 'c.b', 'b.b.b', 'b.c.b'].map((levels) => `/topic/${levels}`);
  const entries = fc.array(fc.record({ match: name('a', 'b', '*', '>', '{user}'), read: groups, admin: groups }));
  const property = fc.property(entries, name('a', 'b', 'a', 'b', '*', '>'), (given, destination) => {
    const who = { user: 'a', groups: ['x'] };
    const [own, written] = ['{user}', 'a'].map(
      (level) => new PermissionRules(given.map(({ match, ...more }) => rule(match.replaceAll('{user}', level), more))),
    ) as [PermissionRules, PermissionRules];
    if (own.isAdmin(who, destination) !== written.isAdmin(who, destination)) return false;
    if (own.grants(who, 'read', destination) === written.grants(who, 'read', destination)) return true;
    // A pattern passes the user's own topics, whose messages are checked one by one.
    const matched = ofOthers.filter((topic) => DestinationPattern.parse(destination)!.covers(topic));
    const isPassed = hasWildcard(destination) && own.grants(who, 'read', destination);
    return isPassed && matched.every((topic) => written.grants(who, 'read', topic));
  });
  await fc.assert(property, { numRuns: 1000 });
});

t.test("a pattern for all users leaves out the reader's own topics if their entry closes them", async (t) => {
  const closing = new PermissionRules([rule('/topic/user.{user}.>'), rule('/topic/user.>', { read: ['*'] })]);
  const who = { user: 'o_p', groups: [], temporaryOwner: null };
  const denies: Access['denies'] = (action, name) => decideAccess(who, action, name, { rules: closing, catalog });
  const access = { ...fullAccess, ...who, owner: who.user, denies };
  t.equal(denies('read', '/topic/user.>'), null);
  t.same(
    ['/topic/user.o_5fp.x', '/topic/user.ann.x'].map((topic) =>
      isHiddenTopic(access, topic, null, denies('readOwn', '/topic/user.>') !== null),
    ),
    [true, false],
  );
});

t.test('{user} is a whole level of a permission, and an error elsewhere', async (t) => {
  t.doesNotThrow(() => checkDocument({ permissions: [{ match: '/queue/{user}.a.{user}' }] }));
  t.throws(() => checkDocument({ permissions: [{ match: '/queue/user-{user}' }] }), /as a whole level/);
  for (const document of [
    { destinations: [{ match: '/queue/{user}' }] },
    { destinations: [{ match: '/queue/a', topics: ['/topic/{user}'] }] },
    { destinations: [{ match: '/queue/a', deadLetterQueue: 'dead.{user}' }] },
    { links: [{ name: 'far', uri: 'tcp://127.0.0.1:1', include: ['/topic/{user}'] }] },
  ]) {
    t.throws(() => checkDocument(document), /works only in `permissions`/, JSON.stringify(document));
  }
});

t.test('an entry with {user} covers only entries with {user}', async (t) => {
  const matches = ['{user}.>', 'ann.x', '*.x', '{user}.y', '*.*.z', '*.{user}.z'];
  const covered = findCoveredEntries(matches.map((match) => ({ match: `/topic/${match}` })));
  t.same(
    covered.map(({ index }) => matches[index]),
    ['{user}.y', '*.{user}.z'],
  );
});

t.test('a new entry goes before an entry with {user} that would hide it from the owner', async (t) => {
  const permissions = [{ match: '/topic/user.{user}.>' }, { match: '>' }];
  for (const [name, place] of [
    ['/topic/user.ann.>', 0],
    ['/topic/user.*.secret', 0],
    ['/topic/user.{user}.secret', 0],
    ['/topic/user.*.>', 1],
    ['/topic/user.>', 1],
    ['/topic/news', 1],
  ] as const) {
    const edited = editEntry({ permissions }, { section: 'permissions', name, action: 'set', values: {} });
    t.equal(entriesOf(edited, 'permissions')[place]?.['match'], name);
  }
});
