import t from 'tap';

import { checkDocument, editEntry } from '../src/index.ts';

const virtualHosts = [{ name: 'shop' }, { name: 'blog' }];

function entriesAfter(listed: readonly string[], name: string, host?: string): readonly string[] {
  const permissions = listed.map((one) => one.split(' ')).map(([place, match]) => ({ host: place, match }));
  const edited = editEntry({ permissions }, { section: 'permissions', name, host, action: 'set', values: {} });
  return (edited['permissions'] as readonly Record<string, string>[]).map(
    (one) => `${one['host'] ?? '/'} ${one['match']}`,
  );
}

t.test('a command stores a name as a frame reads it', (t) => {
  for (const [written, ...stored] of [
    ['/amq/queue/a', '/queue/a'],
    ['a', '/queue/a'],
    ['/topic/a.#, b', '/topic/a.>', '/topic/b'],
    ['/queue/a?consumer.exclusive=true', '/queue/a'],
    ['/exchange/amq.topic/a.*', '/topic/a.*'],
    ['>', '>'],
    ['queue/a', 'queue/a'],
  ])
    t.same(
      entriesAfter([], written!),
      stored.map((match) => `/ ${match}`),
      written!,
    );
  const dead = { permissions: [{ match: '/amq/queue/a' }] };
  t.same(editEntry(dead, { section: 'permissions', name: '/amq/queue/a', action: 'remove', values: {} }), {});
  t.end();
});

t.test('an entry for all hosts goes where it takes effect in each, behind their narrower ones', (t) => {
  t.same(entriesAfter(['shop >', 'blog /queue/a.b', 'blog /queue/a.>', 'blog >', '* >'], '/queue/a.>', '*'), [
    ...['blog /queue/a.b', 'blog /queue/a.>', '* /queue/a.>'],
    ...['shop >', 'blog >', '* >'],
  ]);
  t.same(entriesAfter(['shop >', '/ >'], '>', '*'), ['shop >', '/ >', '* >']);
  t.end();
});

t.test('an entry that can match nothing gets a warning with the right spelling or place', (t) => {
  for (const [match, advice] of [
    ['/amq/queue/a', 'write /queue/a'],
    ['/queues/d', 'write /queue/d'],
    ['/topics/d', 'write /topic/d'],
    ['/queue/b,/queue/c', 'each of /queue/b and /queue/c'],
    ['/temp-queue/>', '/remote-temp-queue/> matches'],
    ['/dsub/a.b', 'the policy of their topic'],
    ['/retained/a', 'write /topic/a'],
  ])
    t.match(checkDocument({ destinations: [{ match }] }).join(), advice, match!);
  t.same(checkDocument({ permissions: [{ match: '/dsub/>' }], destinations: [{ match: '/remote-temp-queue/>' }] }), []);
  const hidden = [
    { host: 'shop', match: '>' },
    { host: '*', match: '/queue/a' },
    { host: '*', match: '>' },
  ];
  t.match(checkDocument({ virtualHosts, destinations: hidden }).join('\n'), /^[^\n]*never applies in host shop[^\n]*$/);
  t.end();
});
