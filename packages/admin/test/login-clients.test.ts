/** Client addresses, cancelled logins and session cookies at the admin port. */
import { once } from 'node:events';
import { connect } from 'node:net';

import { fullAccess } from '@lockstep/core';
import type { Access, AccessControl, ConnectionOrigin } from '@lockstep/core';
import { NodeClock } from '@lockstep/platform';
import type { AdmissionFacts } from '@lockstep/security';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { AdminAuthenticator } from '../src/login/admin-authenticator.ts';
import { LoginSessions } from '../src/login/login-sessions.ts';
import { FakeNode } from './fake-node.ts';
import { listenAdmin } from './listen-admin.ts';

const authorization = `Basic ${Buffer.from('ann:secret').toString('base64')}`;

/** Security settings with this access control for every listener. */
function security(
  access: AccessControl,
  contact: () => AdmissionFacts['contact'] = () => 'caught-up',
): ConstructorParameters<typeof AdminAuthenticator>[0]['security'] {
  return {
    get admissionFacts(): AdmissionFacts {
      return {
        isWitness: false,
        contact: contact(),
        settings: 'known',
        hasLogins: true,
        needsLogins: false,
        membersWithLogins: null,
      };
    },
    forListener: () => access,
    askMembersAboutUsers: () => Promise.resolve(),
    hosts: null,
    virtualHosts: new Map(),
    permissions: null,
    isOperator: () => true,
    recent: { noteMonitor() {} },
    failedLogins: 0,
    acceptsTokens: false,
    users: [],
  };
}

function server(
  access: AccessControl,
  trustedProxies: readonly string[] = [],
  cookie = 'session',
  node: FakeNode | null = null,
): ReturnType<typeof adminServer> {
  const { clock, random } = new SimWorld(1).host('a').start();
  const gate = new AdminAuthenticator({ security: security(access), port: 'admin', cookie, clock, random });
  return adminServer({ subject: () => node, page: new Map(), gate, trustedProxies });
}

t.test('a login is cancelled when its client closes the connection', async (t) => {
  const { promise: isAsked, resolve: asked } = Promise.withResolvers<void>();
  const { promise: isCancelled, resolve: cancelled } = Promise.withResolvers<void>();
  const admin = server({
    admit() {
      asked();
      return cancelled;
    },
  });
  t.teardown(() => admin.close());
  const { port } = await listenAdmin(admin);
  const client = connect(port, '127.0.0.1');
  await once(client, 'connect');
  client.write(`GET /api/v1/status HTTP/1.1\r\nhost: localhost\r\nauthorization: ${authorization}\r\n\r\n`);
  await isAsked;
  client.end();
  await isCancelled;
  t.pass('the passcode is no longer checked');
});

t.test('a request is refused if its user loses the right while the body arrives', async (t) => {
  for (const loss of [{ revoked: 'removed' }, { denies: () => ({ permission: 'admin', destination: null }) }]) {
    const access = { ...fullAccess };
    const admin = server(
      {
        admit(_claim, _from, answer) {
          answer({ outcome: 'admitted', access });
          return () => {};
        },
      },
      [],
      'session',
      new FakeNode(),
    );
    admin.addHook('preParsing', async () => void Object.assign(access, loss));
    const request = { method: 'POST', url: '/api/v1/clocks', headers: { authorization }, payload: {} } as const;
    t.equal((await admin.inject(request)).statusCode, 403);
  }
});

t.test('a forwarded client address is used only if a trusted proxy sends it', async (t) => {
  const from: ConnectionOrigin[] = [];
  const access: AccessControl = {
    admit(_claim, claimant, answer) {
      from.push(claimant);
      answer({ outcome: 'admitted', access: fullAccess });
      return () => {};
    },
  };
  const admin = server(access, ['10.0.0.5', '10.1.0.0/16']);
  const plain = server(access);
  const ask = async (to: typeof admin, remoteAddress: string, forwarded: string): Promise<string | undefined> => {
    const { statusCode } = await to.inject({
      url: '/api/v1/users',
      remoteAddress,
      headers: { authorization, 'x-forwarded-for': forwarded },
    });
    t.equal(statusCode, 200);
    return from.at(-1)?.remote.host;
  };
  t.equal(await ask(admin, '10.0.0.5', '192.0.2.7'), '192.0.2.7');
  t.equal(
    await ask(admin, '10.1.2.3', '198.51.100.1, 192.0.2.7, 10.0.0.5'),
    '192.0.2.7',
    'the last address that is not a trusted proxy',
  );
  t.equal(await ask(admin, '10.0.0.5', 'unknown'), '10.0.0.5');
  t.equal(await ask(admin, '10.0.0.6', '192.0.2.7'), '10.0.0.6');
  t.equal(await ask(plain, '10.0.0.5', '192.0.2.7'), '10.0.0.5');
});

t.test('sessions at two nodes on the same host are independent', async (t) => {
  const access: AccessControl = {
    admit(_claim, _claimant, answer) {
      answer({ outcome: 'admitted', access: { ...fullAccess, user: 'ann' } });
      return () => {};
    },
  };
  const nodes = [server(access, [], 'session-a'), server(access, [], 'session-a.b')];
  const cookies: Record<string, string> = { other: 'x' };
  for (const node of nodes) {
    const { cookies: set } = await node.inject({
      ...({ method: 'POST', url: '/api/v1/session' } as const),
      payload: { login: 'ann', passcode: 'secret' },
    });
    for (const { name, value } of set) cookies[name] = value;
  }
  const user = async (node: (typeof nodes)[number]): Promise<unknown> =>
    (await node.inject({ url: '/api/v1/session', cookies })).json().user;
  t.same([await user(nodes[0]!), await user(nodes[1]!)], ['ann', 'ann']);
  await nodes[0]!.inject({ method: 'DELETE', url: '/api/v1/session', cookies });
  t.same([await user(nodes[0]!), await user(nodes[1]!)], [null, 'ann']);
});

t.test(
  'a node that catches up shows no messages or settings to a user who was removed while it was down',
  async (t) => {
    const paths = ['settings', 'settings/history', 'queues/orders/messages', 'jobs'];
    for (const path of paths) {
      // The node finds its master during the login, and catches up at the third look.
      let looks = -Infinity;
      const access = Object.create(fullAccess, { revoked: { get: () => (looks > 2 ? 'no such user' : null) } });
      const gate = new AdminAuthenticator({
        security: security(
          {
            admit(_claim, _from, answer) {
              looks = 0;
              answer({ outcome: 'admitted', access });
              return () => {};
            },
          },
          () => (looks < 0 ? 'no-master' : ++looks > 2 ? 'caught-up' : 'catching-up'),
        ),
        port: 'admin',
        cookie: 'session',
        clock: new NodeClock(),
        random: new SimWorld(1).host('a').start().random,
      });
      const settings = { clock: new NodeClock(), local: () => t.fail('nothing is read') as never };
      const admin = adminServer({ subject: () => null, page: new Map(), gate, settings });
      t.teardown(() => admin.close());
      const answer = await admin.inject({ url: `/api/v1/${path}`, headers: { authorization } });
      t.same([answer.statusCode, answer.json().reason], [401, 'no such user'], path);
    }
  },
);

t.test('the logins of one user end only sessions of that user', async (t) => {
  const { clock, random } = new SimWorld(1).host('a').start();
  const sessions = new LoginSessions(clock, random);
  const ofAnn = sessions.open({ ...fullAccess, user: 'ann' });
  const [first, second] = Array.from({ length: 10_000 }, () => sessions.open({ ...fullAccess, user: 'eve' }));
  t.same(
    [ofAnn, first!, second!].map((token) => sessions.accessOf(token)?.user),
    ['ann', undefined, 'eve'],
  );
});

t.test('messages need the permission for the topic to which the master knows their queue to be bound', async (t) => {
  const denies: Access['denies'] = (_action, destination) =>
    destination === '/topic/secret' ? { permission: 'read', destination } : null;
  const admit: AccessControl['admit'] = (_claim, _from, answer) => {
    answer({ outcome: 'admitted', access: { ...fullAccess, denies } });
    return () => {};
  };
  const statusOf = async (name: string, topic: string | null): Promise<number> => {
    const node = new FakeNode();
    const [queue] = node.queues();
    node.queues = () => [{ ...queue!, name, topic }];
    const url = `/api/v1/queues/${encodeURIComponent(name)}/messages`;
    return (await server({ admit }, [], 'session', node).inject({ url, headers: { authorization } })).statusCode;
  };
  t.equal(await statusOf('/queue/secret::q', '/topic/secret'), 403);
  t.equal(await statusOf('/dsub/app.main', '/topic/secret'), 403);
  t.equal(await statusOf('/queue/secret::q', null), 200);
  t.equal(await statusOf('/queue/collector', '/topic/secret'), 200, 'a policy grants the messages');
});
