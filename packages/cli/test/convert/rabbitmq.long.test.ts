import t from 'tap';

import { DestinationPolicies } from '@lockstep/node';

import { convertTexts } from './converted.ts';

const hash = 'kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR';
const all = { configure: '.*', write: '.*', read: '.*' };
const users = ['ann', 'guest'].map((name) => ({ name, password_hash: hash, tags: '' }));
const binding = (source: string, key: string, destination: string): object => ({
  source,
  routing_key: key,
  destination,
});

t.test('bindings, arguments and policies become entries of destinations', async (t) => {
  const { document, report } = await convertTexts(t, {
    'definitions.json': JSON.stringify({
      exchanges: [
        { name: 'events', type: 'topic' },
        { name: 'dlx', type: 'fanout' },
      ],
      queues: [
        { name: 'work', arguments: { 'x-message-ttl': 9000, 'x-dead-letter-exchange': 'dlx' } },
        { name: 'dead' },
        { name: 'amq.gen-1' },
      ],
      bindings: [
        binding('events', 'order.#', 'work'),
        binding('dlx', '', 'dead'),
        binding('amq.topic', 'a', 'amq.gen-1'),
      ],
      policies: [{ pattern: '^wo', definition: { 'message-ttl': 5000, 'max-length': 7 } }],
      parameters: [
        { component: 'shovel', name: 's', value: { 'src-uri': 'amqp://u:hunter2@far.example', 'src-queue': 'work' } },
      ],
    }),
  });
  const limits = { timeToLive: 5000, maxMessages: 7, countUnacknowledged: false };
  const ofTopics = { maxDeliveries: 0, countLostConnections: false, deadLetter: 'none', expired: 'discard' };
  const defaults = { ...ofTopics, subscribeByName: true };
  const deadLetters = {
    deadLetter: 'shared',
    deadLetterQueue: '/queue/dead',
    expired: 'dead-letter',
    whenFull: 'dead-letter',
  };
  t.same(document['destinations'], [
    {
      match: '/queue/work',
      ...defaults,
      ...limits,
      ...deadLetters,
      topics: ['/topic/events.order.>'],
    },
    { match: '/queue/wo*', glob: true, ...defaults, ...limits, whenFull: 'drop-oldest' },
    { match: '/queue/>', ...defaults },
    { match: '/topic/>', ...ofTopics },
    { match: '/queue/dead', topics: ['/topic/dlx.>'] },
  ]);
  t.same(
    (document['links'] as readonly { readonly drain: unknown }[]).map(({ drain }) => drain),
    [['/queue/work', '/queue/dead']],
  );
  t.match(report, 'The link s in broker.yaml');
  t.notMatch(report, 'hunter2');
});

t.test('exchanges keep their names, with topics that do not overlap', async (t) => {
  const types = { chat: 'topic', 'chat.eu': 'direct', ActiveMQ: 'fanout', hash: 'x-consistent-hash', 'a,b': 'topic' };
  const { settings, report } = await convertTexts(t, {
    'definitions.json': JSON.stringify({
      exchanges: [
        ...Object.entries(types).map(([name, type]) => ({ name, type })),
        { name: 'inner', type: 'topic', internal: true },
      ],
      queues: [{ name: 'work' }],
      bindings: [binding('chat', '>.*', 'work'), binding('chat.eu', '*.a/b', 'work')],
    }),
  });
  t.same(
    settings.exchanges.map((entry) => Object.values(entry).join(' ')),
    [
      'amq.direct direct',
      'amq.fanout fanout',
      'amq.headers headers',
      'amq.match headers',
      'chat topic',
      'chat.eu direct /topic/chat-eu',
      'ActiveMQ fanout /topic/ActiveMQ-2',
    ],
  );
  t.same(
    settings.destinations.flatMap(({ topics = [] }) => topics),
    ['/topic/chat._>.*', '/topic/chat-eu._*.a/b'],
  );
  t.same(report.match(/(?<=in place of )\S+KEY/g)?.toSorted(), ['/exchange/a,b/KEY', '/exchange/hash/KEY']);
});

t.test('each virtual host is a broker with its own users, and guest stays local', async (t) => {
  const files = {
    'definitions.json': JSON.stringify({
      users,
      permissions: [
        { user: 'guest', vhost: '/', ...all },
        { user: 'ann', vhost: 'shop', ...all, read: '^a\\.' },
      ],
    }),
    'rabbitmq.conf': '# STOMP\nstomp.listeners.tcp.1 = 61613 # everywhere\n',
  };
  t.match(
    (await convertTexts(t, files)).settings.security,
    { users: { length: 1 }, hosts: ['/'] },
    'only the administrator',
  );
  const shop = await convertTexts(t, files, 'shop');
  t.match(shop.settings.security.users[1], { name: 'ann', password: `rabbit_password_hashing_sha256$${hash}` });
  t.same(
    ['/queue/a.b', '/queue/a', '/topic/a.b'].map((name) => shop.may('ann', 'read', name)),
    [true, false, false],
  );
  t.notMatch(shop.report, hash);
  const terms = '% old format\n[{rabbit, [{loopback_users, []}]}].';
  t.ok((await convertTexts(t, { ...files, 'advanced.config': terms })).may('guest', 'read', '/queue/a'));
  t.notOk(
    (await convertTexts(t, { ...files, 'rabbitmq.conf': 'auth_backends.1 = ldap' }, 'shop')).may(
      'ann',
      'read',
      '/queue/a.b',
    ),
  );
});

t.test('{username} becomes {user} if one entry grants the same as an entry for each user', async (t) => {
  const own = '^user\\.{username}\\..*';
  for (const [name, read, readOfAnn, isShared] of [
    ['bob', own, own, true],
    ['bob_2', own, own, false],
    ['user', own, own, false],
    ['bob', own, `${own}|^news$`, false],
    ['bob', '^user\\.{username}\\..*|^to-{username}$', '^user\\.{username}\\..*|^to-{username}$', false],
  ] as const) {
    await t.test(`${name}, ${readOfAnn}`, async (t) => {
      const names = ['ann', name];
      const { document, may } = await convertTexts(t, {
        'definitions.json': JSON.stringify({
          users: names.map((name) => ({ name, password_hash: hash })),
          queues: [{ name: '{user}' }],
          permissions: names.map((user) => ({ user, vhost: '/', ...all })),
          topic_permissions: names.map((user) => {
            return { user, vhost: '/', exchange: 'amq.topic', write: '^$', read: user === 'ann' ? readOfAnn : read };
          }),
        }),
      });
      const matches = (document['permissions'] as readonly { readonly match: string }[]).map(({ match }) => match);
      t.same(
        matches.filter((match) => match.includes('{user}')),
        isShared ? ['/topic/user.{user}.>'] : [],
      );
      t.equal(matches.includes('/topic/user.ann.>'), !isShared);
      const readers = names.map((owner) => names.filter((user) => may(user, 'read', `/topic/user.${owner}.x`)));
      t.same(readers, [['ann'], [name]]);
      t.equal(may('ann', 'write', '/topic/user.ann.x'), false);
    });
  }
});

t.test('each queue gets the policy with the highest priority whose expression matches it', async (t) => {
  const patterns = ['^keep', '.*-user.*', '^tmp.[ab]*$', '^(in|out)\\..+_1$', '^a\\.', '.*'];
  const names = [
    'keep-user1',
    'errors-userx1',
    'a.b-user',
    'a.b',
    'a',
    'in.x.y_1',
    'in._1',
    'out.xx1',
    'declared-user',
  ];
  const convert = async (used: readonly string[]) => {
    const policies = used.map((pattern, i) => ({ pattern, priority: -i, definition: { expires: 1000 * (i + 1) } }));
    const queues = [{ name: 'declared-user', arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' } }];
    const { settings, report } = await convertTexts(t, { 'definitions.json': JSON.stringify({ queues, policies }) });
    const rules = new DestinationPolicies(settings.destinations);
    return { policyOf: (name: string) => rules.policyOf(`/queue/${name}`), report };
  };
  const exact = patterns.filter((one) => !one.includes('['));
  const { policyOf } = await convert(exact);
  for (const name of names) {
    const deleteIdle = 1000 * (exact.findIndex((one) => new RegExp(one).test(name)) + 1);
    t.match(policyOf(name), { deleteIdle, deleteIdleQueues: true }, name);
  }
  t.match(policyOf('declared-user'), { maxMessages: 1, rejectsTopics: true, countUnacknowledged: false });
  const partly = await convert(patterns);
  t.equal(partly.policyOf('errors-userx1').deleteIdle, 2000);
  t.equal(partly.policyOf('tmp1a').deleteIdle, Infinity, 'a lower policy does not delete the queues of an inexact one');
  t.match(partly.report, 'a policy with a higher priority may match them');
});

t.test('Web STOMP brings the STOMP listener along, and an opened guest needs no login', async (t) => {
  const { node, may, report } = await convertTexts(t, {
    enabled_plugins: '[rabbitmq_web_stomp].',
    'rabbitmq.conf': 'loopback_users = none',
  });
  t.same(node['listeners'], [
    { stomp: '0.0.0.0:61613', anonymous: true },
    { ws: '0.0.0.0:15674', anonymous: true, origins: ['*'] },
  ]);
  t.same([may('guest', 'read', '/queue/a'), may('', 'write', '/topic/a')], [true, true]);
  t.match(report, /## To do.*default password.*## Converted/s);
});

t.test('a quorum queue has the delivery limit of its version, also as the default type', async (t) => {
  for (const [version, maxDeliveries] of [
    ['4.1.0', 21],
    ['3.13.7', Infinity],
  ] as const) {
    const vhosts = [{ name: '/', metadata: { default_queue_type: 'quorum' } }];
    const queues = [{ name: 'old', arguments: { 'x-queue-type': 'classic' } }];
    const { settings } = await convertTexts(t, {
      'definitions.json': JSON.stringify({ rabbit_version: version, vhosts, queues }),
    });
    const policies = new DestinationPolicies(settings.destinations);
    t.match(policies.policyOf('/queue/new'), { maxDeliveries, countLostConnections: maxDeliveries === 21 });
    t.match(policies.policyOf('/queue/old'), { maxDeliveries: Infinity });
  }
});

t.test('streams keep their limits and bindings, and the link leaves them out', async (t) => {
  const stream = { 'x-queue-type': 'stream', 'x-max-age': '2h', 'x-max-length-bytes': 5000 };
  const { document, report } = await convertTexts(t, {
    'definitions.json': JSON.stringify({
      vhosts: [{ name: '/', default_queue_type: 'stream' }],
      queues: [
        { name: 'own', arguments: stream },
        { name: 'log.a', arguments: stream },
        { name: 'log.work', arguments: { 'x-queue-type': 'classic' } },
      ],
      bindings: [binding('amq.topic', 'a.#', 'own')],
      policies: [
        { pattern: '^log\\.', 'apply-to': 'streams', definition: { 'max-age': '7D', 'max-length-bytes': 9000 } },
        { pattern: '^own$', priority: 1, definition: { 'message-ttl': 5, 'max-length-bytes': 10 } },
      ],
    }),
  });
  const entries = document['destinations'] as readonly Readonly<Record<string, unknown>>[];
  const week = 7 * 86_400_000;
  t.same(
    entries.map(({ match, stream: isStream, retainFor, retainBytes, topics }) => [
      match,
      isStream,
      retainFor,
      retainBytes,
      topics,
    ]),
    [
      ['/queue/own', true, 7_200_000, 5000, ['/topic/a.>']],
      ['/queue/log.work', undefined, undefined, undefined, undefined],
      ['/queue/log.*.>', true, week, 9000, undefined],
      ['/queue/>', true, undefined, undefined, undefined],
      ['/topic/>', undefined, undefined, undefined, undefined],
    ],
  );
  t.match(document['links'], [{ drain: { length: 1, 0: '/queue/log.work' } }]);
  t.match(report, /name: "own".*\n.*does not fetch a stream.*Offsets change/);
});
