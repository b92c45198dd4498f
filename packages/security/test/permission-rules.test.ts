import t from 'tap';

import { DestinationPattern, hasWildcard } from '@lockstep/core';
import { PermissionRules } from '../src/permission-rules.ts';
import type { PermissionRule } from '../src/permission-rules.ts';

t.test('a pattern covers or overlaps destinations and other patterns', (t) => {
  const cases: readonly (readonly [pattern: string, destination: string, covers: boolean, overlaps: boolean])[] = [
    ['/queue/a', '/queue/a', true, true],
    ['/queue/a', '/topic/a', false, false],
    ['/queue/a', '/queue/a.b', false, false],
    ['/queue/a.*', '/queue/a.b', true, true],
    ['/queue/a.*', '/queue/a', false, false],
    ['/queue/a.*', '/queue/a.b.c', false, false],
    ['/queue/*.b', '/queue/a.b', true, true],
    ['/queue/a.>', '/queue/a', true, true],
    ['/queue/a.>', '/queue/a.b.c', true, true],
    ['/queue/a.>', '/queue/ab', false, false],
    ['/queue/>', '/queue/a.b', true, true],
    ['>', '/topic/a.b', true, true],
    ['/queue/a.*', '/queue/a.>', false, true],
    ['/queue/a.*', '/queue/*.b', false, true],
    ['/queue/a.>', '/queue/a.*', true, true],
    ['/queue/a.>', '/queue/*.b', false, true],
    ['/queue/a.b', '/queue/>', false, true],
    ['/queue/a.b', '/queue/c.>', false, false],
    ['/queue/a.b', '/queue/*', false, false],
  ];
  for (const [pattern, destination, covers, overlaps] of cases) {
    const parsed = DestinationPattern.parse(pattern)!;
    t.equal(parsed.covers(destination), covers, `${pattern} covers ${destination}`);
    t.equal(parsed.overlaps(destination), overlaps, `${pattern} overlaps ${destination}`);
  }
  for (const text of ['', 'a', '/queue/', '/queue/a..b', '*', 'queue/a', '//a']) {
    t.equal(DestinationPattern.parse(text), undefined, text);
  }
  const wild = ['/queue/a.*', '/topic/>', '>', '/topic/>.a'];
  t.same(wild.map(hasWildcard), [true, true, true, true]);
  t.same(['/queue/a', '/queue/a*', '/queue/a.b/*', '/queue/a/>'].map(hasWildcard), [false, false, false, false]);
  t.end();
});

function rule(match: string, more: Partial<PermissionRule> = {}): PermissionRule {
  return { match, read: [], write: [], create: null, admin: [], ...more };
}

const member = (groups: readonly string[], user = 'ann') => ({ user, groups });
const everywhere = (): boolean => true;
const nowhere = (): boolean => false;

t.test('the first matching rule decides, and without one nothing is permitted', (t) => {
  const rules = new PermissionRules([
    rule('/queue/orders.private', { read: ['ops'] }),
    rule('/queue/orders.>', { read: ['ops', 'shop'], write: ['shop'] }),
    rule('/topic/>', { read: ['*'] }),
  ]);
  t.equal(
    rules.missingPermission(member(['shop']), 'read', '/queue/orders.private', everywhere),
    'read',
    'the wider rule does not apply',
  );
  t.equal(rules.missingPermission(member(['ops']), 'read', '/queue/orders.private', everywhere), null);
  t.equal(rules.missingPermission(member(['ops']), 'write', '/queue/orders.new', everywhere), 'write');
  t.equal(
    rules.missingPermission(member(['x', 'shop']), 'write', '/queue/orders.new', everywhere),
    null,
    'any group of the user is enough',
  );
  t.equal(rules.missingPermission(member([]), 'read', '/topic/t', everywhere), null, '* stands for everybody');
  t.equal(rules.missingPermission(member([]), 'write', '/topic/t', everywhere), 'write');
  t.equal(
    rules.missingPermission(member(['ops', 'shop']), 'read', '/queue/other', everywhere),
    'read',
    'no rule matches',
  );
  t.end();
});

t.test('a missing queue requires the create permission, but a topic does not', (t) => {
  const rules = new PermissionRules([
    rule('/queue/fixed.>', { read: ['a'], write: ['a', 'b'], create: ['b'] }),
    rule('/topic/>', { read: ['a'], write: ['a'], create: [] }),
    rule('/queue/>', { read: ['a'], write: ['a'] }),
  ]);
  t.equal(rules.missingPermission(member(['a']), 'write', '/queue/fixed.x', everywhere), null);
  t.equal(rules.missingPermission(member(['a']), 'write', '/queue/fixed.x', nowhere), 'create');
  t.equal(rules.missingPermission(member(['b']), 'write', '/queue/fixed.x', nowhere), null);
  t.equal(
    rules.missingPermission(member(['b']), 'read', '/queue/fixed.x', nowhere),
    'read',
    'the create permission does not include read',
  );
  t.equal(rules.missingPermission(member(['a']), 'write', '/topic/t', nowhere), null);
  t.equal(
    rules.missingPermission(member(['a']), 'read', '/queue/q', nowhere),
    null,
    'without a create entry, the read permission is enough',
  );
  t.end();
});

t.test('a subscription with wildcards needs permission for every destination that it covers', (t) => {
  const rules = new PermissionRules([
    rule('/queue/a.secret', { read: ['ops'] }),
    rule('/queue/a.>', { read: ['ops', 'shop'], create: ['ops'] }),
  ]);
  t.equal(rules.missingPermission(member(['shop']), 'read', '/queue/a.*', nowhere), 'read', 'a.secret is one of them');
  t.equal(rules.missingPermission(member(['ops']), 'read', '/queue/a.*', nowhere), null);
  t.equal(rules.missingPermission(member(['ops']), 'read', '/queue/>', nowhere), 'read', 'no rule covers all of them');
  t.equal(
    rules.missingPermission(member(['shop']), 'read', '/queue/a.b.*', nowhere),
    null,
    'the subscription creates no queue',
  );
  t.end();
});

t.test('an entry does not concern a pattern if an earlier one decides all that they share', async (t) => {
  const mayRead = (first: string, closed: string, wanted: string): boolean =>
    new PermissionRules([
      rule(`/queue/${first}`, { read: ['shop'] }),
      rule(`/queue/${closed}`),
      rule('/queue/>', { read: ['shop'] }),
    ]).grants(member(['shop']), 'read', `/queue/${wanted}`);
  t.ok(mayRead('orders.audit', '*.audit', 'orders.*'));
  t.ok(mayRead('orders.audit', '*.audit', 'orders.>'));
  t.notOk(mayRead('orders.audit', '*.audit', '*.*'), 'sales.audit is closed');
  t.notOk(mayRead('orders.audit', '*.audit.>', 'orders.>'), 'orders.audit.eu is closed');
  t.notOk(mayRead('orders.audit', '>.audit', 'orders.>.audit'), 'orders.eu.audit is closed');
  t.notOk(mayRead('a.b', 'a.b.>', 'a.>.b'), 'a.b.b is closed');
  t.notOk(mayRead('a.b', 'a.>.b', 'a.b.>'), 'also if the entry has the inner wildcard');
});

t.test('the permissions of a group are listed by rule, in the order of the rules', async (t) => {
  const rules = new PermissionRules([
    { match: '/queue/a', read: ['ops'], write: [], create: null, admin: ['ops'] },
    { match: '/queue/b', read: ['*'], write: ['ops'], create: ['root'], admin: [] },
    { match: '>', read: ['root'], write: ['root'], create: null, admin: ['root'] },
  ]);
  t.same(rules.permissionsOf(member(['ops'])), [
    { match: '/queue/a', may: ['read', 'admin', 'create'] },
    { match: '/queue/b', may: ['read', 'write'] },
    { match: '>', may: [] },
  ]);
});

t.test('the first matching one of many entries is found without a comparison with the others', async (t) => {
  const none = { read: [], write: [], create: null, admin: [] };
  const teams = Array.from({ length: 2000 }, (_, i) => ({ ...none, match: `/queue/team${i}.>`, write: [`team${i}`] }));
  const rules = new PermissionRules([
    { ...none, match: '/queue/*.locked' },
    ...teams,
    { ...none, match: '>', write: ['ops'] },
    { ...none, match: '/queue/late', write: ['team1999'] },
  ]);
  const comparisons = t.capture(
    DestinationPattern.prototype,
    'covers',
    Reflect.get(DestinationPattern.prototype, 'covers'),
  );
  const mayWrite = (group: string, name: string): boolean =>
    rules.missingPermission(member([group]), 'write', `/queue/${name}`, () => true) === null;
  t.same(
    ['team1999.a', 'team1999.locked', 'team1.a', 'late'].map((name) => mayWrite('team1999', name)),
    [true, false, false, false],
  );
  t.equal(mayWrite('ops', 'late'), true);
  t.equal(comparisons().length, 5);
  t.same(rules.grantedPrefixes(member(['team7'])), ['/queue/team7']);
  t.same(rules.grantedPrefixes(member(['ops'])), ['']);
});

t.test('a queue passes its messages to a named subscription only if that gives no user more', (t) => {
  const entry = (match: string, read: string[], write = read): PermissionRule => ({
    match,
    read,
    write,
    create: null,
    admin: [],
  });
  const entries = [
    entry('/queue/user.{user}.>', ['*']),
    entry('/topic/user.{user}.>', ['*']),
    entry('/queue/user.*.inbox', [], ['*']),
    entry('/topic/news', ['*'], ['root']),
  ];
  const cases = [
    ['/queue/user.ann.jobs', '/topic/user.ann.events', true],
    ['/queue/user.ann.jobs', '/topic/user.ann.>', true],
    ['/queue/user.ann.jobs', '/topic/user.bob.events', false],
    ['/queue/user.ann.jobs', '/topic/user.*.events', false],
    ['/queue/user.ann.inbox', '/topic/user.ann.events', false],
    ['/queue/user.ann.jobs', '/topic/news', false],
    ['/queue/jobs', '/topic/user.ann.events', false],
  ] as const;
  for (const [queue, topic, mayJoin] of cases) {
    t.equal(
      new PermissionRules([...entries, entry('>', ['root'])]).mayJoin(queue, topic),
      mayJoin,
      `${queue} ${topic}`,
    );
    if (mayJoin) t.ok(new PermissionRules(entries).mayJoin(queue, topic), 'also without an entry for all');
  }
  t.end();
});
