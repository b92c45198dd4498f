/** The admin port of a node that cannot know yet whether the broker requires logins. */
import { openAccess } from '@lockstep/stomp-server';
import t from 'tap';

import { adminServer } from '../../src/admin/admin-server.ts';
import { AdminAuthenticator } from '../../src/admin/login/admin-authenticator.ts';
import type { SettingsKnowledge } from '../../src/admin/login/admin-authenticator.ts';
import { NodeClock } from '../../src/ports/node-clock.ts';
import { NodeRandom } from '../../src/ports/node-random.ts';
import { FakeNode } from '../fake-node.ts';

/** A node without users of its own, whose admin port is on loopback. */
function createNode(knowledge: SettingsKnowledge, isWitness = false) {
  const state = {
    ...{
      knowledge,
      isEmpty: false,
      hasUsers: false,
      knowsOfUsers: false,
      lacksMembersUsers: null,
      hosts: null,
      users: [],
    },
    ...{ failedLogins: 0, acceptsTokens: false, forListener: () => openAccess, settled: async () => {} },
  };
  const gate = new AdminAuthenticator({
    ...{ security: state, knowledge: () => state.knowledge, isWitness, isOpen: false, cookie: 'session' },
    ...{ isEmpty: () => state.isEmpty, clock: new NodeClock(), random: new NodeRandom() },
  });
  const node = new FakeNode();
  const server = adminServer({ subject: () => node, page: new Map(), gate });
  const codesOf = (...paths: string[]): Promise<number[]> =>
    Promise.all(paths.map(async (path) => (await server.inject(path)).statusCode));
  const from = { remote: { host: '127.0.0.1', port: 1 }, onClosed: () => () => {} };
  const access = async () => {
    const found = await gate.accessOf({ authorization: undefined, cookie: undefined }, from);
    return typeof found === 'string' ? null : found;
  };
  return { state, gate, codesOf, access, node, server };
}

const contents = ['/api/v1/queues', '/api/v1/connections', '/api/v1/links', '/api/queues'];

t.test('a new node or witness shows its status, and nothing that the broker contains', async (t) => {
  const nodes = [createNode('none'), createNode('loading'), createNode('stored', true), createNode('current', true)];
  await Promise.all(
    nodes.map(async ({ state, codesOf }) => {
      const codes = await codesOf('/api/v1/status', '/api/v1/members', ...contents);
      t.same(codes, [200, 200, ...contents.map(() => 503)], state.knowledge);
    }),
  );
  t.same(await createNode('current').codesOf(...contents), [200, 200, 200, 200], 'a broker without users is open');
});

t.test('a new node without a master shows the alarms that name no destination', async (t) => {
  const { state, codesOf, access } = createNode('none');
  t.same(await codesOf('/api/v1/alarms'), [200]);
  const watcher = (await access())!;
  t.not(watcher.denies('see', '/queue/orders'), null);
  t.equal(watcher.revoked, null);
  state.knowledge = 'loading';
  t.not(watcher.revoked, null, 'its event stream ends when the node finds a master');
  t.same(await codesOf('/api/v1/alarms', '/api/v1/queues'), [503, 503]);
});

t.test('an event stream without a login ends when the broker gets users', async (t) => {
  const { state, access } = createNode('current');
  const watcher = (await access())!;
  t.equal(watcher.revoked, null);
  state.hasUsers = true;
  t.not(watcher.revoked, null);
});

t.test('a new node has metrics, without those of queues', async (t) => {
  const { node, server } = createNode('loading');
  t.match((await server.inject('/metrics')).body, /^lockstep_queue_messages\{/m);
  Object.assign(node.appliedSettings, { isKnown: false });
  const { statusCode, body } = await server.inject('/metrics');
  t.equal(statusCode, 200);
  t.notMatch(body, /^lockstep_queue_messages\{/m);
});

t.test('a node that waits for the other founders answers everything that only watches', async (t) => {
  const { state, codesOf, access } = createNode('none');
  state.isEmpty = true;
  t.same(await codesOf(...contents), [200, 200, 200, 200]);
  const watcher = (await access())!;
  t.equal(watcher.denies('see', '/queue/orders'), null);
  state.isEmpty = false;
  t.not(watcher.revoked, null, 'until it is a member');
});

t.test('only a node that waits for the other founders gives diagnostics without knowing the users', (t) => {
  const { state, gate } = createNode('none');
  const isRefused = (route: string): boolean => gate.explainUnknownSettings(route, false) !== null;
  const routes = ['/api/v1/diagnosis', '/api/v1/profile', '/api/v1/reload'];
  t.same(routes.map(isRefused), [true, true, true]);
  state.isEmpty = true;
  t.same(routes.map(isRefused), [false, false, true]);
  t.end();
});
