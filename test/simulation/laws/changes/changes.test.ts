/** Single cases of the law of changes. The operator of each run also compares the preview with what happens. */
import { fullAccess, HostAccess } from '@lockstep/core';
import t from 'tap';
import type { Test } from 'tap';

import { judge } from '../judge.ts';
import { linkUser, userEntry } from '../run.ts';
import type { ChangeStep, Client, Entry, Headers, Run, Settings, Step } from '../run.ts';
import type { Stage } from '../stage.ts';

const users = ['ann', 'bob', linkUser].map(userEntry);
const permissions = [{ host: '*', match: '>', read: ['*'], write: ['*'], admin: ['roots'] }];
const shop = { name: 'shop', groups: ['*'] };
const link = { name: 'link', uri: 'tcp://paris1:61613', login: linkUser, passcode: { secret: 'link' } };

const clientOf = (user: string, host?: string): Client => ({
  user,
  broker: 'paris',
  node: 1,
  headers: host === undefined ? {} : { host },
});

function send(client: string, destination: string, count = 1, headers: Headers = {}): Step[] {
  return Array.from({ length: count }, () => ({
    kind: 'frame',
    client,
    command: 'SEND',
    headers: { destination, ...headers },
  }));
}

function subscribe(client: string, destination: string, headers: Headers = {}): Step {
  return { kind: 'frame', client, command: 'SUBSCRIBE', headers: { id: '1', destination, ack: 'client', ...headers } };
}

function act(route: string, body?: Entry, query: Headers = {}): ChangeStep {
  return { kind: 'change', broker: 'paris', node: 0, queue: 0, route, query, ...(body && { body }) };
}

function edit(action: string, section: string, name: string, values: Entry = {}, more: Entry = {}): ChangeStep {
  return act('POST /api/v1/settings/entries', { action, section, name, values, force: true, ...more });
}

const addShop = (more: Entry = {}): ChangeStep => edit('add', 'virtualHosts', 'shop', { groups: ['*'] }, more);
const removeShop = edit('remove', 'virtualHosts', 'shop');

type Case = Partial<Pick<Run, 'nodes'>> & Pick<Run, 'clients' | 'steps'> & Settings & { readonly rome?: Settings };

/** `said`: what the clients and the operator have sent and got. */
async function play(
  t: Test,
  { nodes = 1, clients, steps, rome, ...paris }: Case,
): Promise<{ said: string; stage: Stage }> {
  const settings = { paris: { users, permissions, ...paris }, ...(rome && { rome: { users, permissions, ...rome } }) };
  const lines: string[] = [];
  const run = { seed: 1, law: 'changes', nodes, file: {}, settings, clients, steps } as const;
  const { stage, findings } = await judge(run, { trace: (line) => lines.push(line) });
  t.same(findings, []);
  return { said: lines.join('\n'), stage };
}

function depthsOf(stage: Stage): Record<string, number> {
  return Object.fromEntries(
    Array.from(stage.queues('paris').after!, ([name, { depth }]) => [name, depth] as const).filter(
      ([, depth]) => depth > 0,
    ),
  );
}

t.test('the first virtual host names all whom it shuts out, also at a slave and while they are away', async (t) => {
  const { said } = await play(t, {
    nodes: 3,
    rome: { links: [link] },
    clients: { away: clientOf('bob', 'broker.example'), early: clientOf('ann', 'shop') },
    steps: [...send('away', '/queue/q'), { kind: 'drop', client: 'away' }, subscribe('early', '/queue/q'), addShop()],
  });
  t.match(said, 'a client of user bob with host:broker.example is refused at its next CONNECT');
  t.match(said, 'link link of user linker with host:paris1 is refused at its next CONNECT');
  t.match(said, '1 client of user ann is disconnected: shop is a virtual host now');
  t.match(
    said,
    'early < ERROR error-code:login-expired message:shop is a virtual host now, and this connection is in the default one',
  );
  t.match(said, /the monitoring of user ann loses data at \/metrics: .*`watch`/);
  t.match(said, '1 connected client loses access');
});

t.test('aliases in the same revision keep the clients, and a watcher keeps its metrics', async (t) => {
  const { said } = await play(t, {
    permissions: [{ ...permissions[0], watch: ['anns'] }],
    clients: { bob: clientOf('bob', 'broker.example') },
    steps: [...send('bob', '/queue/q'), addShop({ aliases: ['broker.example'] })],
  });
  t.match(said, '0 connected clients lose access');
  t.notMatch(said, /refused|ERROR|monitoring/);
});

t.test('the first alias shuts out other values of `host`, but never /', async (t) => {
  const { said } = await play(t, {
    clients: { ann: clientOf('ann', '/'), bob: clientOf('bob', 'other.example') },
    steps: [edit('add', 'hosts', 'broker.example')],
  });
  t.match(said, 'user bob with host:other.example is refused at its next CONNECT: this broker does not serve host');
  t.notMatch(said, /user ann|serve host \//);
});

t.test('the removal of a host finishes by itself after a death at any step', async (t) => {
  for (const [nodes, node, entries] of [
    [1, 0, 1],
    [1, 0, 3],
    ...[0, 1, 2].map((dying) => [3, dying, 2] as const),
  ] as const) {
    const { said, stage } = await play(t, {
      nodes,
      virtualHosts: [shop],
      clients: { ann: clientOf('ann', 'shop') },
      steps: [
        ...['a', 'b', 'c'].flatMap((name) => send('ann', `/queue/${name}`, 2)),
        ...send('ann', '/queue/job', 1, { AMQ_SCHEDULED_CRON: '0 0 29 2 *' }),
        { ...removeShop, death: { how: 'kill', node, entries } },
        addShop(),
      ],
    });
    t.match(said, '7 messages are destroyed');
    t.notMatch(said, /< 409/);
    t.same(depthsOf(stage), {});
  }
});

t.test('a topic loses its retained messages with its policy, also if the master dies in between', async (t) => {
  const destinations = ['a', 'b'].map((name) => ({ match: `/topic/${name}`, retain: 5 }));
  const sends = destinations.flatMap(({ match }) => send('ann', match, 2));
  const remove = edit('remove', 'destinations', '/topic/a');
  const death = { how: 'kill', node: 0, entries: 0 } as const;
  const common = { destinations, clients: { ann: clientOf('ann') } };
  const { stage } = await play(t, { ...common, steps: [...sends, { ...remove, death }] });
  t.same(depthsOf(stage), { '/retained/b': 2 });
  const restore: Step[] = [act('POST /api/v1/import'), { kind: 'kill', broker: 'paris', node: 0 }];
  const imported = await play(t, { ...common, steps: [...sends, remove, ...restore, { kind: 'wait', ms: 3000 }] });
  t.equal(depthsOf(imported.stage)['/retained/a'], 2, 'messages that are imported later wait for their policy');
});

t.test('the name of a host waits for its removal', async (t) => {
  const filled = { virtualHosts: [shop], clients: { ann: clientOf('ann', 'shop') }, steps: send('ann', '/queue/q', 3) };
  const { stage } = await play(t, filled);
  const { services, appliedSettings, broker } = stage.nodes('paris')[0]!;
  const { current } = appliedSettings;
  const document = JSON.stringify({ ...(JSON.parse(current.document) as Entry), virtualHosts: undefined });
  const run = <Result>(work: () => Promise<Result>): Promise<Result> => stage.world.simulation.run(work);
  const addAgain = () => services.settings.add({ ...current, revision: 3, addedHosts: ['shop'] });
  const removal = services.settings.add({
    ...current,
    revision: 2,
    document,
    removedHosts: ['shop'],
  });
  await stage.world.simulation.runUntil(() => appliedSettings.current.revision === 2);
  t.match(await run(addAgain), { done: false, why: 'outdated' });
  await run(() => removal);
  const { hostRemovals } = services;
  t.ok(await run(() => hostRemovals.waitFor('shop', 5000)));
  t.equal(broker.replica.usageOf('shop').messages, 0);
  t.match(await run(addAgain), { done: true });
});

t.test('the removal of a host takes back the messages that are bound to its link', async (t) => {
  const links = [{ ...link, uri: 'tcp://rome1:61613', localHost: 'shop', host: '/', static: ['/queue/q'] }];
  const { stage } = await play(t, { virtualHosts: [shop], links, rome: {}, clients: {}, steps: [] });
  const { services, appliedSettings, broker } = stage.nodes('paris')[0]!;
  const { simulation } = stage.world;
  const publication = { destination: '/queue/q', headers: [], body: new Uint8Array() };
  const access = { user: null, owner: null, generation: 0, revoked: null, mayLink: false, host: 'shop' };
  const open = { ...access, maySendAs: () => true, denies: () => null };
  void services.publisher.publish(publication, { host: 'clients', port: 1 }, open);
  t.ok(await simulation.runUntil(() => broker.status.describeQueue('/queue@shop/q').bound.length > 0, 1000));
  stage.world.host('rome1').crash();
  const deleted = await simulation.run(() =>
    services.queueAdmin.carryOut({ type: 'delete', queue: '/queue@shop/q', forced: true }),
  );
  t.match(deleted, { done: true, messages: 0, warning: /^left 1 message on the way to another broker/ });
  const { current } = appliedSettings;
  const document = JSON.stringify({
    ...(JSON.parse(current.document) as Entry),
    virtualHosts: undefined,
    links: undefined,
  });
  await simulation.run(() => services.settings.add({ ...current, revision: 2, document, removedHosts: ['shop'] }));
  t.ok(await simulation.run(() => services.hostRemovals.waitFor('shop', 5000)));
  t.same([...broker.replica.messages()], []);
});

t.test('without force, a host is removed only if none of its late messages is confirmed', async (t) => {
  const outcomes = new Set<boolean>();
  // The number `queue` of the step decides when the late messages come.
  for (const [node, queue] of [0, 1, 2].flatMap((one) => [1, 62, 98].map((delay) => [one, delay] as const))) {
    const removal = { ...edit('remove', 'virtualHosts', 'shop', {}, { force: false }), node, queue };
    const { said } = await play(t, { nodes: 3, virtualHosts: [shop], clients: {}, steps: [removal] });
    outcomes.add(/< 409 virtual host shop has/.test(said));
  }
  t.equal(outcomes.size, 2);
});

t.test('a master that stalls during a removal leaves a later host of that name alone', async (t) => {
  const steps = send('ann', '/queue/q');
  const clients = { ann: clientOf('ann', 'shop') };
  const { stage } = await play(t, { nodes: 3, virtualHosts: [shop], clients, steps });
  const { simulation } = stage.world;
  const stalled = stage.nodes('paris').find(({ broker }) => broker.isMaster)!;
  const { services, appliedSettings, broker } = stage.nodes('paris').find((node) => node !== stalled)!;
  const process = stage.world.host(stalled.status().node).processes.at(-1)!;
  const { queueAdmin } = stalled.services;
  const carryOut = queueAdmin.carryOut.bind(queueAdmin);
  queueAdmin.carryOut = (order) => {
    if (order.queue === '/queue@shop/q') process.pause();
    return carryOut(order);
  };
  const { current } = appliedSettings;
  const document = JSON.stringify({ ...(JSON.parse(current.document) as Entry), virtualHosts: undefined });
  await simulation.run(() => services.settings.add({ ...current, revision: 2, document, removedHosts: ['shop'] }));
  t.ok(await simulation.run(() => services.hostRemovals.waitFor('shop', 30_000)));
  await simulation.run(() => services.settings.add({ ...current, revision: 3, addedHosts: ['shop'] }));
  const message = { destination: '/queue/q', headers: [], body: new Uint8Array() };
  const access = new HostAccess(fullAccess, 'shop');
  await simulation.run(() => services.publisher.publish(message, { host: 'clients', port: 1 }, access));
  process.resume();
  await simulation.runUntil(() => false, 3000);
  t.equal(broker.replica.usageOf('shop').messages, 1);
});

t.test('an import for a missing host is refused', async (t) => {
  const { said, stage } = await play(t, {
    virtualHosts: [shop],
    clients: { ann: clientOf('ann', 'shop'), bob: clientOf('bob') },
    steps: [...send('bob', '/queue/a'), ...send('ann', '/queue/q', 5), removeShop, act('POST /api/v1/import')],
  });
  t.match(said, /the export contains virtual host shop, which the broker does not have .*: nothing was imported/);
  t.same(depthsOf(stage), { '/queue/a': 1 });
});

t.test('a stream that becomes a queue meets its limits at once, and ends its readers', async (t) => {
  const { said, stage } = await play(t, {
    destinations: [{ match: '/queue/q', stream: true, maxMessages: 2, whenFull: 'drop-oldest' }],
    clients: { ann: clientOf('ann'), bob: clientOf('bob') },
    steps: [
      subscribe('bob', '/queue/q'),
      ...send('ann', '/queue/q', 7),
      edit('change', 'destinations', '/queue/q', { stream: null }),
    ],
  });
  t.match(said, '/queue/q has 7 messages: 5 messages are destroyed to meet maxMessages');
  t.match(said, '1 client of user bob is disconnected: /queue/q is no stream any more');
  t.same(depthsOf(stage), { '/queue/q': 2 });
});

t.test('the losses include named streams, declared limits and full queues of dead letters', async (t) => {
  const named = { 'x-queue-type': 'stream', 'x-queue-name': 'n' };
  const { said } = await play(t, {
    destinations: [
      { match: '/queue/ActiveMQ.DLQ', maxMessages: 2, whenFull: 'drop-oldest' },
      { match: '/queue/s', retainFor: '1h' },
    ],
    clients: { ann: clientOf('ann') },
    steps: [
      subscribe('ann', '/topic/t', named),
      ...send('ann', '/topic/t', 4),
      ...send('ann', '/queue/s', 3, { 'x-queue-type': 'stream', 'x-max-age': '1s' }),
      ...send('ann', '/queue/q', 6),
      edit('add', 'destinations', '/topic/t', { maxMessages: 1 }),
      edit('remove', 'destinations', '/queue/s'),
      edit('add', 'destinations', '/queue/q', { maxMessages: 1, whenFull: 'dead-letter' }),
    ],
  });
  t.match(said, /\/dsub\/\S+ has 4 messages: 3 messages are destroyed to meet retain/);
  t.match(said, '/queue/s has 3 messages: 3 messages are destroyed to meet retainFor');
  t.match(said, '3 messages are destroyed, 5 messages become dead letters');
});

t.test('a stream with a reader is deleted only by force', async (t) => {
  const route = 'DELETE /api/v1/queues/:name';
  const { said, stage } = await play(t, {
    nodes: 3,
    clients: { ann: clientOf('ann') },
    steps: [
      subscribe('ann', '/queue/s', { 'x-queue-type': 'stream' }),
      ...send('ann', '/queue/s'),
      { ...act(route), node: 2 },
      act(route, undefined, { force: 'true' }),
    ],
  });
  t.match(said, /< 409 1 reader has subscribed to \/queue\/s: stop them first, or force the deletion[^]*< 200/);
  t.same(depthsOf(stage), {});
});

t.test('a client loses access with a group or an entry, and only for queues that exist', async (t) => {
  const { said } = await play(t, {
    permissions: [
      { match: '/queue/inbox.{user}', read: ['*'], write: ['*'] },
      { match: '/queue/orders', write: ['anns'] },
    ],
    clients: { ann: clientOf('ann'), bob: clientOf('bob') },
    steps: [
      ...send('ann', '/queue/orders'),
      ...send('bob', '/queue/inbox.bob'),
      edit('change', 'users', 'ann', { groups: ['anns', 'other'] }),
      edit('change', 'users', 'ann', { groups: ['other'] }),
      edit('remove', 'permissions', '/queue/inbox.{user}'),
    ],
  });
  t.same(
    [...new Set(said.match(/\d queues? changes?, \d connected/g))],
    ['0 queues change, 0 connected', '0 queues change, 1 connected', '1 queue changes, 1 connected'],
  );
});

t.test('a reply is stored only in the host of its connection', async (t) => {
  const { stage } = await play(t, {
    virtualHosts: [shop],
    clients: { ann: clientOf('ann', 'shop'), other: clientOf('ann') },
    steps: [
      subscribe('ann', '/queue/q'),
      ...send('ann', '/queue/q', 1, { 'reply-to': '/temp-queue/r' }),
      ...send('other', '{seen reply-to 0}'),
      ...send('ann', '{seen reply-to 0}'),
    ],
  });
  t.same(
    Object.keys(depthsOf(stage)).map((name) => name.split('/')[1]),
    ['queue@shop', 'remote-temp-queue@shop'],
  );
});

t.test('a purge that outlasts its master leaves the messages that arrive after it has begun', async (t) => {
  const latecomers = new Set<number>();
  // The number `queue` of the step also decides whether the late message is sent to the queue or moved into it.
  for (const [node, queue] of [0, 1, 2].flatMap((one) => [[one, 0] as const, [one, 2] as const])) {
    const purge = { ...act('DELETE /api/v1/queues/:name/messages'), node: node + 1, queue };
    const { said, stage } = await play(t, {
      nodes: 3,
      clients: { ann: clientOf('ann') },
      steps: [...send('ann', '/queue/q', 3), { ...purge, death: { how: 'kill', node, entries: 0 } }],
    });
    if (!said.includes('meanwhile')) continue;
    latecomers.add(queue);
    t.same(depthsOf(stage), { '/queue/q': 1 });
  }
  t.equal(latecomers.size, 2);
});

t.test('a change announces that it exposes a queue to deleteIdle', async (t) => {
  const idle = { match: '/queue/q', deleteIdleQueues: true, deleteIdle: '100ms' };
  for (const [kept, values, isExposed] of [
    [{ stream: true }, { stream: null }, true],
    [{ topics: ['/topic/t'] }, { topics: null }, true],
    [{ topics: ['/topic/t'] }, { deleteIdle: '50ms' }, false],
  ] as const) {
    const { said, stage } = await play(t, {
      destinations: [{ ...idle, ...kept }],
      clients: { ann: clientOf('ann', '/') },
      steps: [
        ...send('ann', '/queue/q'),
        edit('change', 'destinations', '/queue/q', values),
        { kind: 'wait', ms: 3000 },
      ],
    });
    t.equal(said.includes('unless a consumer comes within deleteIdle'), isExposed, JSON.stringify(values));
    t.same(depthsOf(stage), isExposed ? {} : { '/queue/q': 1 });
  }
});
