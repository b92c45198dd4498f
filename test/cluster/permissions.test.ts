import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProgramRun } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

/** Users with different permissions. */
const users = ['nobody', 'guest', 'reader', 'writer', 'operator', 'root'] as const;
type User = (typeof users)[number];

const directory = await mkdtemp(join(tmpdir(), 'lockstep-permissions-'));
const config = join(directory, 'lockstep.yaml');
const { stdout } = await lockstep('passwd', 'all', '--password', 'secret');
const password = JSON.stringify(stdout.trim());
await writeFile(
  config,
  `
data: data
admin: 127.0.0.1:0
listeners: [{ stomp: 127.0.0.1:0 }]
users:
${users.map((name) => `  - { name: ${name}, password: ${password}, groups: [${name}] }`).join('\n')}
permissions:
  - { match: '>', read: [reader, root], write: [writer, root], admin: [root] }
`.replace(
    'permissions:\n',
    'permissions:\n  - { match: /queue/a, read: [reader], write: [writer], admin: [operator, root] }\n',
  ),
);
const node = new ProgramRun(['start', '--config', config]);
const { admin, stomp } = JSON.parse(await node.line(/"msg":"ready"/)) as {
  readonly admin: string;
  readonly stomp: string;
};
await node.line(/"role":"master"/);
t.teardown(async () => {
  node.child.kill('SIGKILL');
  await node.ended;
  await rm(directory, { recursive: true, force: true });
});

/** `nobody` sends no login. */
function headersOf(user: User): Record<string, string> {
  const login = `Basic ${Buffer.from(`${user}:secret`).toString('base64')}`;
  return { 'content-type': 'application/json', ...(user === 'nobody' ? {} : { authorization: login }) };
}

const everybody: readonly User[] = users;
const known: readonly User[] = users.slice(1);
/** Requests by method and path (without `/api/v1/`), and the users who may make them. They change nothing, because they are invalid in other ways. */
const requests: readonly (readonly [request: string, may: readonly User[]])[] = [
  ['GET /healthz', everybody],
  ['GET /readyz', everybody],
  ['GET session', everybody],
  ['GET /metrics', known],
  ...['status', 'members', 'queues', 'topics', 'subscriptions', 'connections', 'links', 'alarms', 'clocks'].map(
    (path) => [`GET ${path}`, known] as const,
  ),
  ['GET queues/a', ['reader', 'writer', 'operator', 'root']],
  ['GET explain?subject=a', ['reader', 'writer', 'operator', 'root']],
  ['GET users', ['root']],
  ['GET queues/a/messages', ['reader']],
  ['GET queues/b/messages', ['reader', 'root']],
  ['POST queues/a/messages', ['writer']],
  ['POST topics/a/messages', ['writer', 'root']],
  ['DELETE queues/a/messages', ['operator', 'root']],
  ['DELETE queues/b/messages', ['root']],
  ['DELETE queues/a/messages/x', ['operator', 'root']],
  ['POST queues/a/messages/x/retry', ['operator', 'root']],
  ['DELETE queues/a', ['operator', 'root']],
  ['POST queues/a/move', ['operator', 'root']],
  ['POST queues/a/retry', ['operator', 'root']],
  ['POST queues/a/pause', ['operator', 'root']],
  ['POST queues/a/resume', ['operator', 'root']],
  ['POST retry', ['root']],
  ['DELETE connections/x', ['root']],
  ['POST links/x/pause', ['root']],
  ['POST links/x/release', ['root']],
  ['POST members', ['root']],
  ['DELETE members/x', ['root']],
  ['POST members/x/promote', ['root']],
  ['POST transfer', ['root']],
  ['POST clocks', ['root']],
  ['GET jobs', ['root']],
  ['DELETE jobs/7', ['root']],
  ['POST reload', ['root']],
  ['GET nothing', everybody],
];

t.test('the admin API allows each user exactly what the permissions grant', async (t) => {
  for (const [request, may] of requests) {
    const [method = '', path = ''] = request.split(' ');
    const url = `http://${admin}${path.startsWith('/') ? path : `/api/v1/${path}`}`;
    const allowed: User[] = [];
    for (const user of users) {
      const { status } = await fetch(url, {
        method,
        headers: headersOf(user),
        ...(method === 'POST' ? { body: '{"to":7}' } : {}),
      });
      if (status !== 401 && status !== 403) allowed.push(user);
      else t.equal(status, user === 'nobody' ? 401 : 403, `${request} as ${user}`);
    }
    t.same(allowed, may, request);
  }
});

t.test('moving messages requires permission for the target queue', async (t) => {
  const move = async (user: User, to: string): Promise<number> => {
    const how = { method: 'POST', headers: headersOf(user), body: JSON.stringify({ to }) };
    return (await fetch(`http://${admin}/api/v1/queues/a/move`, how)).status;
  };
  t.same([await move('operator', 'b'), await move('root', 'b')], [403, 200]);
});

t.test('STOMP allows each user exactly what the permissions grant', async (t) => {
  const sends: User[] = [];
  const receives: User[] = [];
  for (const user of users) {
    const uri = `tcp://${user === 'nobody' ? '' : `${user}:secret@`}${stomp}`;
    if ((await lockstep('send', uri, '/queue/a', 'x')).code === 0) sends.push(user);
    // The queue contains a message.
    const browsed = await lockstep('browse', uri, '/queue/a');
    if (browsed.code === 0) receives.push(user);
  }
  t.same([sends, receives], [['writer'], ['reader']]);
});

t.test('the list of connections has no other user for the administrator of one queue', async (t) => {
  const client = await RawClient.open(Number(stomp.split(':')[1]));
  t.teardown(() => client.drop());
  client.say('CONNECT\naccept-version:1.2\nhost:h\nlogin:writer\npasscode:secret\n\n\0');
  const sendsTo = async (user: User): Promise<string> => {
    const answer = await fetch(`http://${admin}/api/v1/connections`, { headers: headersOf(user) });
    return [...(await answer.text()).matchAll(/\/queue\/\w+/g)].join();
  };
  const seen = await until('the rates of the client', async () => {
    client.say('SEND\ndestination:/queue/b\n\n\0SEND\ndestination:/queue/a\n\n\0');
    return (
      (await sendsTo('root')).includes('/queue/b') && { own: await sendsTo('writer'), other: await sendsTo('operator') }
    );
  });
  t.match(seen, { own: /\/queue\/b/, other: /^$/ });
});

t.test('a login opens a session, which is used by cookie or token until the logout', async (t) => {
  const session = `http://${admin}/api/v1/session`;
  const logIn = (body: object): Promise<Response> =>
    fetch(session, { method: 'POST', headers: headersOf('nobody'), body: JSON.stringify(body) });
  t.equal((await logIn({ login: 'root', passcode: 'wrong' })).status, 401);
  const opened = await logIn({ login: 'root', passcode: 'secret' });
  const cookie = opened.headers.get('set-cookie') ?? '';
  t.match(cookie, /^lockstep-session-[\w.-]+=[\w-]{43}; Path=\/; HttpOnly; SameSite=Strict$/);
  const headers = { cookie: cookie.split(';')[0]! };
  t.same(await (await fetch(session, { headers })).json(), {
    needed: true,
    user: 'root',
    groups: ['root'],
    administers: true,
    watches: true,
    tokens: false,
  });
  const { token } = (await (await logIn({ login: 'reader', passcode: 'secret', bearer: true })).json()) as {
    token: string;
  };
  const status = (more: Record<string, string>): Promise<number> =>
    fetch(`http://${admin}/api/v1/status`, { headers: more }).then((answer) => answer.status);
  t.same([await status(headers), await status({ authorization: `Bearer ${token}` })], [200, 200]);
  const foreign = { ...headers, origin: 'http://evil.example' };
  t.equal((await fetch(session, { method: 'DELETE', headers: foreign })).status, 403);
  t.equal((await fetch(session, { method: 'DELETE', headers })).status, 200);
  t.equal(await status(headers), 401);
});

t.test(
  'a reload through the admin API applies a valid configuration completely, and an invalid one not at all',
  async (t) => {
    const text = await readFile(config, 'utf8');
    const reload = async (): Promise<object> => {
      const answer = await fetch(`http://${admin}/api/v1/reload`, {
        method: 'POST',
        headers: headersOf('root'),
        body: '',
      });
      return (await answer.json()) as object;
    };
    const statusForGuest = async (): Promise<number> =>
      (await fetch(`http://${admin}/api/v1/status`, { headers: headersOf('guest') })).status;
    const without = text.replace(/.*name: guest.*\n/, '');
    await writeFile(config, `${without}links: 7\n`);
    t.match(await reload(), { done: false, status: 400, detail: /^nothing has changed: .*links/s });
    t.equal(await statusForGuest(), 200);
    const events = await fetch(`http://${admin}/api/v1/events`, { headers: headersOf('guest') });
    await writeFile(config, `${without}slaveClients: refuse\n`);
    t.same(await reload(), { done: true, atNextStart: ['slaveClients'] });
    t.equal(await statusForGuest(), 401);
    await t.rejects(events.text(), 'the event stream of the removed user ends');
  },
);

t.test('commands log in by URL, flags or environment, and name a missing login', async (t) => {
  t.match(await lockstep('queues', '--admin', admin), { code: 1, stderr: /requires a login: give --login / });
  t.match(await lockstep('queues', '--admin', `http://reader:secret@${admin}`), { code: 0 });
  await writeFile(join(directory, 'passcode'), 'secret\n');
  const flags = ['--login', 'reader', '--passcode-file', join(directory, 'passcode'), '--admin', admin];
  t.match(await lockstep('status', ...flags), { code: 0 });
  t.match(await lockstep('retry', ...flags), { code: 1, stderr: /user reader has no admin permission/ });
});
