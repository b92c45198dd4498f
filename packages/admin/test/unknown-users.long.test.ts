/** The admin port of a node that cannot know yet whether the broker requires logins. */
import { openAccess } from '@lockstep/core';
import { NodeClock, NodeRandom } from '@lockstep/platform';
import type { AdmissionFacts } from '@lockstep/security';
import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { AdminAuthenticator } from '../src/login/admin-authenticator.ts';
import { kindOfRequest } from '../src/login/rights.ts';
import { FakeNode } from './fake-node.ts';

/** A node without users of its own, whose admin port is on loopback. */
function createNode(contact: AdmissionFacts['contact'], isWitness = false) {
  const settings: AdmissionFacts['settings'] = contact === 'caught-up' || isWitness ? 'known' : 'unknown';
  const state = { isWitness, contact, settings, hasLogins: false, needsLogins: false, membersWithLogins: null };
  const security = {
    admissionFacts: state,
    hosts: null,
    virtualHosts: new Map(),
    permissions: null,
    recent: { noteMonitor() {} },
    isOperator: () => true,
    users: [],
    failedLogins: 0,
    acceptsTokens: false,
    forListener: () => openAccess,
    askMembersAboutUsers: async () => {},
  };
  const [clock, random] = [new NodeClock(), new NodeRandom()];
  const gate = new AdminAuthenticator({ security, port: 'admin', cookie: 'session', clock, random });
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
  const nodes = [
    createNode('no-master'),
    createNode('catching-up'),
    createNode('no-master', true),
    createNode('caught-up', true),
  ];
  await Promise.all(
    nodes.map(async ({ state, codesOf }) => {
      const codes = await codesOf('/api/v1/status', '/api/v1/members', ...contents);
      t.same(codes, [200, 200, ...contents.map(() => 503)], state.contact);
    }),
  );
  t.same(await createNode('caught-up').codesOf(...contents), [200, 200, 200, 200], 'a broker without users is open');
});

t.test('a new node without a master shows the alarms that name no destination', async (t) => {
  const { state, codesOf, access } = createNode('no-master');
  t.same(await codesOf('/api/v1/alarms'), [200]);
  const watcher = (await access())!;
  t.not(watcher.denies('see', '/queue/orders'), null);
  t.equal(watcher.revoked, null);
  state.contact = 'catching-up';
  t.not(watcher.revoked, null, 'its event stream ends when the node finds a master');
  t.same(await codesOf('/api/v1/alarms', '/api/v1/queues'), [503, 503]);
});

t.test('an event stream without a login ends when the broker gets users', async (t) => {
  const { state, access } = createNode('caught-up');
  const watcher = (await access())!;
  t.equal(watcher.revoked, null);
  state.hasLogins = true;
  t.not(watcher.revoked, null);
});

t.test('a new node has metrics, without those of queues', async (t) => {
  const { node, server } = createNode('catching-up');
  t.match((await server.inject('/metrics')).body, /^lockstep_queue_messages\{/m);
  Object.assign(node.appliedSettings, { isKnown: false });
  const { statusCode, body } = await server.inject('/metrics');
  t.equal(statusCode, 200);
  t.notMatch(body, /^lockstep_queue_messages\{/m);
});

t.test('a node that waits for the other founders answers everything that only watches', async (t) => {
  const { state, codesOf, access } = createNode('no-broker');
  t.same(await codesOf(...contents), [200, 200, 200, 200]);
  const watcher = (await access())!;
  t.equal(watcher.denies('see', '/queue/orders'), null);
  state.contact = 'no-master';
  t.not(watcher.revoked, null, 'until it is a member');
});

t.test('only a node that waits for the other founders gives diagnostics without knowing the users', async (t) => {
  const routes = [
    ['GET', '/api/v1/diagnosis'],
    ['GET', '/api/v1/profile'],
    ['POST', '/api/v1/reload'],
  ] as const;
  const refusedBy = ({ gate }: ReturnType<typeof createNode>): Promise<boolean[]> =>
    Promise.all(routes.map(async ([method, route]) => (await gate.findRefusal(kindOfRequest(method, route))) !== null));
  const [member, founder] = await Promise.all([createNode('no-master'), createNode('no-broker')].map(refusedBy));
  t.same(member, [true, true, true]);
  t.same(founder, [false, false, true]);
});
