import t from 'tap';

import { convertTexts } from './converted.ts';

const all = { configure: '.*', write: '.*', read: '.*' };
const tags = { ann: [], bob: ['management'], eye: ['monitoring'], root: ['administrator'] };
const shovel = { component: 'shovel', name: 'far', value: { 'src-uri': 'amqp://far.example', 'src-queue': 'work' } };
const definitions = JSON.stringify({
  vhosts: [{ name: '/' }, { name: 'shop', limits: { 'max-connections': 7 } }, { name: 'shut' }],
  users: Object.entries(tags).map(([name, given]) => ({ name, password: 'secret', tags: given })),
  permissions: [
    { user: 'ann', vhost: '/', ...all },
    { user: 'ann', vhost: 'shop', ...all, read: '^work$' },
    { user: 'bob', vhost: 'shop', ...all },
    { user: 'bob', vhost: 'shut', ...all },
  ],
  queues: [
    { vhost: '/', name: 'work' },
    { vhost: 'shop', name: 'work', arguments: { 'x-message-ttl': 500 } },
  ],
  exchanges: [{ vhost: 'shop', name: 'chat', type: 'fanout' }],
  parameters: [
    { vhost: 'shut', component: 'vhost-limits', name: 'limits', value: { 'max-connections': 0, 'max-queues': 5 } },
    { vhost: '/', ...shovel },
    { vhost: 'shop', ...shovel },
  ],
});
const oneBroker = ['--one-broker'];

function entriesOf(section: unknown): readonly Readonly<Record<string, unknown>>[] {
  return section as Record<string, unknown>[];
}

t.test('--one-broker keeps the virtual hosts apart in one broker', async (t) => {
  const { document, report, may, settings } = await convertTexts(t, { 'definitions.json': definitions }, '', oneBroker);
  t.same(document['virtualHosts'], [
    { name: 'shop', groups: ['ann', 'bob', 'lockstep-admins'], maxConnections: 7 },
    { name: 'shut', groups: ['lockstep-admins'] },
  ]);
  t.same(document['hosts'], ['localhost', '127.0.0.1']);
  const readers = (host: string, name: string): string[] =>
    Object.keys(tags).filter((user) => may(user, 'read', name, host));
  t.same(
    [readers('/', '/queue/a'), readers('shop', '/queue/a'), readers('shop', '/queue/work')],
    [['ann'], ['bob'], ['ann', 'bob']],
  );
  t.same(
    [readers('/', '/topic/>'), readers('/', '/topic/ActiveMQ.Advisory.Audit')],
    [['ann'], ['root']],
    'advisories name other hosts',
  );
  t.same(
    entriesOf(document['permissions']).filter(({ match }) => match === '>'),
    [
      { host: 'shop', match: '>', watch: ['bob'], admin: ['lockstep-admins'] },
      { host: 'shut', match: '>', watch: ['bob'], admin: ['lockstep-admins'] },
      { host: '*', match: '>', watch: ['lockstep-watchers'], admin: ['lockstep-admins'] },
    ],
  );
  t.same(
    settings.security.users.flatMap(({ name, groups }) => (groups.includes('lockstep-watchers') ? name : [])),
    ['eye'],
  );
  t.match(
    entriesOf(document['destinations']).filter((entry) => 'timeToLive' in entry),
    { length: 1, 0: { host: 'shop' } },
  );
  t.match(
    entriesOf(document['exchanges']).filter(({ name }) => name === 'chat'),
    { length: 1, 0: { host: 'shop' } },
  );
  t.same(
    entriesOf(document['links']).map(({ name, host, localHost, passcode }) => [name, host, localHost, passcode]),
    [
      ['old', '/', undefined, { secret: 'old' }],
      ['old-shop', 'shop', 'shop', { secret: 'old' }],
    ],
  );
  for (const text of ['no equivalent of max-queues', 'The link far-2 ']) t.match(report, text);
});

t.test('stomp.default_vhost becomes the default host', async (t) => {
  const files = { 'definitions.json': definitions, 'rabbitmq.conf': 'stomp.default_vhost = shop\n' };
  const { document, report, may } = await convertTexts(t, files, '', oneBroker);
  t.same(
    entriesOf(document['virtualHosts']).map(({ name }) => name),
    ['root', 'shut'],
  );
  t.same(document['hosts'], ['shop', 'localhost', '127.0.0.1']);
  t.same([may('bob', 'read', '/queue/a'), may('bob', 'read', '/queue/a', 'root')], [true, false]);
  t.match(document['links'], [
    { name: 'old-root', host: '/', localHost: 'root' },
    { name: 'old', host: 'shop' },
  ]);
  for (const text of ['has the name root', 'The default host has no limit of its own']) t.match(report, text);
});
