/** Checks that all ways to access a destination require the same permissions, for all kinds of users and destinations. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import t from 'tap';

import { lockstep, ProgramRun } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';

/** `guest` sends no login. The others belong to the group with their name. */
const roles = ['guest', 'user', 'boss', 'ops', 'root'] as const;
type Role = (typeof roles)[number];

const directory = await mkdtemp(join(tmpdir(), 'lockstep-access-'));
const config = join(directory, 'lockstep.yaml');
const { stdout } = await lockstep('passwd', 'all', '--password', 'secret');
const password = JSON.stringify(stdout.trim());

function configuration(first = ''): string {
  return `
data: data
admin: 127.0.0.1:0
listeners: [{ stomp: 127.0.0.1:0, anonymous: true }]
destinations: [{ match: /topic/secret.kept, retain: 1 }]
users:
${roles.map((name) => `  - { name: ${name}, password: ${password}, groups: [${name}] }`).join('\n')}
permissions:
${first}
  - { match: /topic/secret.>, read: [boss], write: [boss] }
  - { match: /topic/VirtualTopic.secret.>, read: [boss], write: [boss] }
  - { match: /queue/secret.>, read: [boss], write: [boss], admin: [ops] }
  - { match: /queue/new.>, read: ['*'], write: ['*'], create: [boss], admin: [ops] }
  - { match: '>', read: ['*'], write: ['*'], admin: [root] }
`;
}

await writeFile(config, configuration());
const node = new ProgramRun(['start', '--config', config]);
const { admin, stomp } = JSON.parse(await node.line(/"msg":"ready"/)) as {
  readonly admin: string;
  readonly stomp: string;
};
// A topic retains no messages before the feature level has risen, which follows the election.
await node.line(/all members support feature level/);
const clients: RawClient[] = [];
t.teardown(async () => {
  for (const client of clients) client.drop();
  node.child.kill('SIGKILL');
  await node.ended;
  await rm(directory, { recursive: true, force: true });
});

async function connectAs(role: Role, more = ''): Promise<RawClient> {
  const client = await RawClient.open(Number(stomp.split(':').at(-1)));
  clients.push(client);
  const login = role === 'guest' ? '' : `login:${role}\npasscode:secret\n`;
  client.say(`CONNECT\naccept-version:1.2\nhost:h\n${login}${more}\n\0`);
  await client.frameWhere('an answer to CONNECT', ({ command }) => command === 'CONNECTED' || command === 'ERROR');
  return client;
}

/** Sends frames, of which the last one requests the receipt `r`. Resolves with the message of the ERROR, or null. */
async function findRefusal(client: RawClient, frames: string): Promise<string | null> {
  client.say(frames);
  const answer = await client.frameWhere(
    'an answer',
    ({ command, headers }) => command === 'ERROR' || headers['receipt-id'] === 'r',
  );
  return answer.command === 'ERROR' ? (answer.headers['message'] ?? '') : null;
}

async function sendByStomp(role: Role, frames: string, more = ''): Promise<string | null> {
  const client = await connectAs(role, more);
  const refused = await findRefusal(client, frames);
  client.say('DISCONNECT\n\n\0');
  await client.end();
  return refused;
}

async function ask(role: Role, method: string, path: string, body?: object): Promise<Response> {
  const login = `Basic ${Buffer.from(`${role}:secret`).toString('base64')}`;
  return fetch(`http://${admin}/api/v1/${path}`, {
    method,
    headers: { 'content-type': 'application/json', ...(role === 'guest' ? {} : { authorization: login }) },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
}

async function isAllowed(...asked: Parameters<typeof ask>): Promise<boolean> {
  const { status } = await ask(...asked);
  return status !== 401 && status !== 403;
}

const queuePath = (queue: string, rest = ''): string => `queues/${encodeURIComponent(queue)}${rest}`;

/** Functions that return whether a role may access a destination in this way. They change nothing that later checks need. */
const accessPaths = {
  subscribe: async (role: Role, to: string) =>
    (await sendByStomp(role, `SUBSCRIBE\nid:1\nack:client\ndestination:${to}\nreceipt:r\n\n\0`)) === null,
  browse: async (role: Role, to: string) =>
    (await sendByStomp(role, `SUBSCRIBE\nid:1\nbrowser:true\ndestination:${to}\nreceipt:r\n\n\0`)) === null,
  send: async (role: Role, to: string) =>
    (await sendByStomp(role, `SEND\ndestination:${to}\npersistent:true\nreceipt:r\n\nx\0`)) === null,
  'send in a transaction': async (role: Role, to: string) =>
    (await sendByStomp(
      role,
      `BEGIN\ntransaction:t\n\n\0SEND\ndestination:${to}\ntransaction:t\n\nx\0COMMIT\ntransaction:t\nreceipt:r\n\n\0`,
    )) === null,
  publish: (role: Role, to: string) => isAllowed(role, 'POST', queuePath(to, '/messages'), { body: 'x' }),
  messages: (role: Role, queue: string) => isAllowed(role, 'GET', queuePath(queue, '/messages')),
  details: (role: Role, queue: string) => isAllowed(role, 'GET', queuePath(queue)),
  explain: (role: Role, queue: string) => isAllowed(role, 'GET', `explain?subject=${encodeURIComponent(queue)}`),
  list: async (role: Role, queue: string) => (await listNames(role, 'queues')).includes(queue),
  page: async (role: Role, queue: string) => (await listNames(role, 'queues?limit=1000')).includes(queue),
  pause: (role: Role, queue: string) => isAllowed(role, 'POST', queuePath(queue, '/pause')),
  resume: (role: Role, queue: string) => isAllowed(role, 'POST', queuePath(queue, '/resume')),
} as const;
type AccessPath = keyof typeof accessPaths;

async function listNames(role: Role, path: string): Promise<readonly string[]> {
  const answer = await ask(role, 'GET', path);
  if (!answer.ok) return [];
  const rows = (await answer.json()) as readonly { name: string }[] | { items: readonly { name: string }[] };
  return ('items' in rows ? rows.items : rows).map(({ name }) => name);
}

/** Creates destinations of all kinds, each with a message from `boss`. Returns the name of the temporary one. */
async function createDestinations(): Promise<string> {
  const durable = 'activemq.subscriptionName:main\n';
  const subscribe = `SUBSCRIBE\nid:1\ndestination:/topic/secret.pay\n${durable}receipt:r\n\n\0`;
  t.equal(await sendByStomp('boss', subscribe, 'client-id:payroll\n'), null);
  const queue = '/queue/Consumer.b.VirtualTopic.secret.v';
  t.equal(await sendByStomp('boss', `SUBSCRIBE\nid:1\ndestination:${queue}\nreceipt:r\n\n\0`), null);
  for (const to of [
    '/topic/secret.pay',
    '/topic/secret.kept',
    '/topic/VirtualTopic.secret.v',
    '/queue/secret.q',
    '/queue/plain',
  ])
    t.equal(await sendByStomp('boss', `SEND\ndestination:${to}\npersistent:true\nreceipt:r\n\nsalaries\0`), null, to);
  const again = 'AMQ_SCHEDULED_DELAY:3600000\nAMQ_SCHEDULED_PERIOD:1000\nAMQ_SCHEDULED_REPEAT:-1\n';
  t.equal(await sendByStomp('boss', `SEND\ndestination:/queue/secret.q\n${again}receipt:r\n\nsalaries\0`), null);
  const boss = await connectAs('boss');
  boss.say('SUBSCRIBE\nid:1\ndestination:/temp-queue/answers\nack:client\n\n\0');
  t.equal(
    await findRefusal(boss, 'SEND\ndestination:/queue/asked\nreply-to:/temp-queue/answers\nreceipt:r\n\nx\0'),
    null,
  );
  const reader = await connectAs('root');
  reader.say('SUBSCRIBE\nid:1\ndestination:/queue/asked\n\n\0');
  const temporary = (await reader.frame('MESSAGE')).headers['reply-to'] ?? '';
  t.match(temporary, /^\/remote-temp-queue\//);
  t.equal(await findRefusal(reader, `SEND\ndestination:${temporary}\nreceipt:r\n\nsalaries\0`), null);
  await boss.frame('MESSAGE');
  return temporary;
}

let temporary = '';
t.before(async () => {
  temporary = await createDestinations();
});

const everybody: readonly Role[] = roles;
/** Roles that can log in at the admin port. */
const users: readonly Role[] = roles.slice(1);
const boss: readonly Role[] = ['boss'];
const nobody: readonly Role[] = [];

const table = (): readonly (readonly [string, Partial<Readonly<Record<AccessPath, readonly Role[]>>>])[] => [
  [
    '/queue/plain',
    {
      subscribe: everybody,
      browse: everybody,
      send: everybody,
      'send in a transaction': everybody,
      publish: users,
      messages: users,
      details: users,
      explain: users,
      list: users,
      page: users,
      pause: ['root'],
      resume: ['root'],
    },
  ],
  [
    '/queue/secret.q',
    {
      subscribe: boss,
      browse: boss,
      send: boss,
      'send in a transaction': boss,
      publish: boss,
      messages: boss,
      details: ['boss', 'ops', 'root'],
      explain: ['boss', 'ops', 'root'],
      list: ['boss', 'ops', 'root'],
      page: ['boss', 'ops', 'root'],
      pause: ['ops'],
      resume: ['ops'],
    },
  ],
  [
    '/dsub/payroll.main',
    {
      subscribe: boss,
      browse: boss,
      send: nobody,
      messages: boss,
      details: ['boss', 'root'],

      explain: ['boss', 'root'],
      list: ['boss', 'root'],
      page: ['boss', 'root'],
      pause: ['root'],
      resume: ['root'],
    },
  ],
  [
    '/retained/secret.kept',
    { subscribe: nobody, messages: boss, details: ['boss', 'root'], list: ['boss', 'root'], page: ['boss', 'root'] },
  ],
  [
    '/queue/Consumer.b.VirtualTopic.secret.v',
    {
      subscribe: boss,
      browse: boss,
      send: everybody,
      publish: users,
      messages: boss,
      pause: ['root'],
      resume: ['root'],
    },
  ],
  ['/queue/Consumer.b.VirtualTopic.secret.v,/queue/plain', { subscribe: boss, browse: boss }],
  ['/queue/plain,/queue/secret.q', { subscribe: boss, browse: boss, send: boss }],
  ['/queue/secret.*', { subscribe: boss, browse: boss }],
  ['/scheduled/jobs', { messages: ['root'], details: ['root'], explain: ['root'], pause: ['root'], resume: ['root'] }],
  [
    temporary,
    {
      subscribe: nobody,
      browse: nobody,
      send: everybody,
      'send in a transaction': everybody,
      messages: nobody,
      details: ['root'],
      explain: ['root'],
      list: ['root'],
      page: ['root'],
      pause: ['root'],
      resume: ['root'],
    },
  ],
];

t.test('every way to access a destination requires the same permissions', async (t) => {
  for (const [destination, row] of table()) {
    for (const [accessPath, may] of Object.entries(row)) {
      const allowed: Role[] = [];
      for (const role of roles) if (await accessPaths[accessPath as AccessPath](role, destination)) allowed.push(role);
      t.same(allowed, may, `${accessPath} ${destination}`);
    }
  }
});

t.test('creating a queue requires the create permission, by every request', async (t) => {
  const tryToCreateQueues = async (role: Role): Promise<readonly boolean[]> => [
    await accessPaths.send(role, '/queue/new.a'),
    await accessPaths.send(role, '/queue/new.*/b'),
    await accessPaths['send in a transaction'](role, '/queue/new.c'),
    await accessPaths.subscribe(role, '/queue/new.d'),
    await accessPaths.publish(role, '/queue/new.e'),
    await isAllowed(role, 'POST', queuePath('/queue/new.there', '/move'), { to: '/queue/new.f' }),
  ];
  t.ok(await accessPaths.send('boss', '/queue/new.there'));
  t.same(await tryToCreateQueues('ops'), [false, false, false, false, false, false]);
  t.same(
    await tryToCreateQueues('boss'),
    [true, true, true, true, true, false],
    'the last request needs permission to move messages from the queue',
  );
});

t.test('a pattern excludes the queues of topics that the user may not read', async (t) => {
  const [user, reader] = [await connectAs('user'), await connectAs('boss')];
  const subscribe = 'SUBSCRIBE\nid:1\nack:client\ndestination:/queue/Consumer.*.*.secret.*\nreceipt:r\n\n\0';
  t.same([await findRefusal(user, subscribe), await findRefusal(reader, subscribe)], [null, null]);
  await reader.frame('MESSAGE');
  user.drop();
  reader.drop();
  t.equal(user.count('MESSAGE'), 0);
});

t.test('messages cannot be moved to a queue with other readers', async (t) => {
  const moveTo = async (to: string): Promise<number> =>
    (await ask('ops', 'POST', queuePath('/queue/secret.q', '/move'), { to, count: 1 })).status;
  t.same([await moveTo('/queue/plain'), await moveTo('/queue/secret.other'), await moveTo('a,b')], [403, 200, 400]);
});

t.test('a durable subscription belongs to the user who created it', async (t) => {
  const durable = 'id:1\ndestination:/topic/news\nactivemq.subscriptionName:main\nreceipt:r\n\n\0';
  const at = 'client-id:billing\n';
  const remove = (role: Role): Promise<string | null> => sendByStomp(role, `UNSUBSCRIBE\n${durable}`, at);
  const guest = 'it belongs to another user, and a client without a login has no admin permission for /topic/news';
  t.equal(await sendByStomp('user', `SUBSCRIBE\n${durable}`, at), null);
  t.equal(await remove('guest'), `UNSUBSCRIBE /dsub/billing.main: ${guest}`);
  t.equal(await sendByStomp('guest', `SUBSCRIBE\n${durable}`, at), `SUBSCRIBE /dsub/billing.main: ${guest}`);
  t.match(
    await remove('boss'),
    /: it belongs to another user, and user boss has no admin permission for \/topic\/news$/,
  );
  t.notOk(await accessPaths.subscribe('boss', '/dsub/billing.main'), 'another reader of the topic may not consume it');
  t.match(
    await sendByStomp('boss', `SUBSCRIBE\nselector:a = 1\n${durable}`, at),
    'it belongs to another user',
    'another user does not replace the subscription',
  );
  const occupant = await connectAs('guest', at);
  t.equal(occupant.count('CONNECTED'), 1);
  t.equal(await remove('user'), null, 'the owner takes over the client-id from a client without a login');
  occupant.say('DISCONNECT\n\n\0');
  await occupant.end();
  t.equal(await sendByStomp('user', `SUBSCRIBE\n${durable}`, at), null);
  t.equal((await ask('boss', 'DELETE', queuePath('/dsub/billing.main'))).status, 403);
  t.equal(
    (await ask('user', 'DELETE', queuePath('/dsub/billing.main'))).status,
    200,
    'the owner may delete the subscription through the admin port',
  );
  t.equal(await sendByStomp('user', `SUBSCRIBE\n${durable}`, at), null);
  t.equal(await remove('root'), null);
  t.equal(await sendByStomp('guest', `SUBSCRIBE\n${durable}`, at), null);
  t.equal(await remove('guest'), null, 'a client without a login may remove its own subscription');
});

t.test('every listed queue can be administered', async (t) => {
  const wild = '/queue/Consumer.spam.VirtualTopic.>';
  t.equal(await accessPaths.subscribe('boss', wild), true);
  t.equal(await accessPaths.send('boss', '/queue/open.y/*'), true);
  for (const queue of [wild, '/queue/open.y/*']) {
    t.ok((await listNames('root', 'queues')).includes(queue), queue);
    const answers = [
      await ask('root', 'POST', queuePath(queue, '/pause')),
      await ask('root', 'POST', queuePath(queue, '/resume')),
      await ask('root', 'DELETE', queuePath(queue, '/messages')),
      await ask('root', 'DELETE', queuePath(queue)),
    ];
    t.same(
      answers.map(({ status }) => status),
      [200, 200, 200, 200],
      queue,
    );
    t.notOk((await listNames('root', 'queues')).includes(queue), queue);
  }
});

t.test('a stream of events ends with the session that opened it', async (t) => {
  const opened = await ask('guest', 'POST', 'session', { login: 'user', passcode: 'secret', bearer: true });
  const { token } = (await opened.json()) as { readonly token: string };
  const headers = { authorization: `Bearer ${token}` };
  const events = await fetch(`http://${admin}/api/v1/events`, { headers });
  t.equal(events.status, 200);
  t.equal((await fetch(`http://${admin}/api/v1/session`, { method: 'DELETE', headers })).status, 200);
  await t.rejects(events.text());
});

t.test('revoked permissions apply at COMMIT', async (t) => {
  const client = await connectAs('user');
  const begin = 'BEGIN\ntransaction:t\n\n\0SEND\ndestination:/queue/plain\ntransaction:t\nreceipt:r\n\nx\0';
  t.equal(await findRefusal(client, begin), null);
  const seen = client.frames.length;
  await writeFile(config, configuration('  - { match: /queue/plain, read: [root], write: [root] }'));
  t.equal((await ask('root', 'POST', 'reload')).status, 200);
  client.say('COMMIT\ntransaction:t\n\n\0');
  const { headers } = await client.frame('ERROR', seen);
  t.equal(headers['message'], 'COMMIT: SEND /queue/plain: user user has no write permission');
});
