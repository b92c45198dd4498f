/** Each ERROR has the same code whichever version the master runs, also at a node of the last release. */
import { connect } from '@lockstep/client';
import type { ConnectOptions } from '@lockstep/client';
import type { ErrorCode } from '@lockstep/stomp-server/codec';
import t from 'tap';
import type { Test } from 'tap';

import { ClientSocket } from '../harness/client-socket.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import type { FrameHeaders } from '../harness/receipt-client.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

/** The hash of `guest`. */
const password = 'scrypt$ln=14,r=8,p=1$XY6Agtp5XC0LQsvdHliqmA$lDtxAcWqyePz6ecEWGny+dqdFIt+jsnRefV+wZvYRUk';
const ann = { login: 'ann', passcode: 'guest', host: '/' };
const bob = { ...ann, login: 'bob' };
const config = JSON.stringify({
  cluster: patientSettings.cluster,
  limits: { ...patientSettings.limits, subscriptions: 4, bodyBytes: '64KiB' },
  users: [
    { name: 'ann', password, groups: ['ops'] },
    { name: 'bob', password, groups: ['writers'] },
  ],
  virtualHosts: [
    { name: 'small', groups: ['ops'], maxBytes: '1KiB' },
    { name: 'single', groups: ['ops'], maxConnections: 1 },
  ],
  permissions: [
    { match: '/queue/inbox.>', read: ['ops'], write: ['writers'] },
    { host: '*', match: '>', read: ['ops'], write: ['ops'], admin: ['ops'] },
  ],
  destinations: [{ match: '/queue/full.>', maxMessages: 1, whenFull: 'reject' }],
});

type Step = readonly [command: string, headers: FrameHeaders, body?: string];

const subscribe = (destination: string, headers: FrameHeaders = {}): Step => [
  'SUBSCRIBE',
  { id: destination, destination, ...headers },
];
const send = (destination: string, headers: FrameHeaders = {}, body = 'x'): Step => [
  'SEND',
  { destination, ...headers },
  body,
];
const stream = { 'x-queue-type': 'stream' };
const durable = { 'activemq.subscriptionName': 'news' };

/** The steps of another connection, which stays open. */
const preparation: readonly Step[] = [
  send('/queue/full.a'),
  send('/queue/used'),
  send('/queue/stream', { ...stream, 'x-max-age': '1h' }),
  subscribe('/queue/own', { exclusive: true }),
  subscribe('/queue/inbox.a'),
  ['UNSUBSCRIBE', { id: '/queue/inbox.a' }],
];

/** Only the last step is refused. */
const refusals: readonly (readonly [code: ErrorCode, text: string, connect: FrameHeaders, ...steps: Step[]])[] = [
  ['login-required', 'asks for a login', {}],
  ['login-refused', 'no user ann with', { ...ann, passcode: 'wrong' }],
  ['login-refused', 'no user nobody with', { ...ann, login: 'nobody' }],
  ['login-refused', 'no access to virtual host', { ...bob, host: 'small' }],
  ['login-refused', 'no access to virtual host', { ...bob, host: 'absent' }],
  ['client-id-in-use', 'is in use', { ...ann, 'client-id': 'taken' }],
  ['limit-reached', 'maxConnections', { ...ann, host: 'single' }],
  ['forbidden', 'no write permission', bob, send('/queue/used')],
  ['forbidden', 'no write permission', bob, send('/queue/absent')],
  ['forbidden', 'only a user with', bob, send('/queue/inbox.a', stream)],
  ['invalid-frame', 'unknown command', ann, ['GET', {}]],
  ['invalid-frame', 'unknown transaction', ann, ['COMMIT', { transaction: 't' }]],
  ['invalid-destination', 'a wildcard', ann, send('/queue/>')],
  ['invalid-selector', 'SUBSCRIBE', ann, subscribe('/queue/a', { selector: 'a ==' })],
  ['too-large', 'allowed are', ann, send('/queue/a', {}, 'x'.repeat(70_000))],
  ['queue-full', 'the queue is full', ann, send('/queue/full.a')],
  [
    'queue-full',
    'COMMIT',
    ann,
    ['BEGIN', { transaction: 't' }],
    send('/queue/full.a', { transaction: 't' }),
    ['COMMIT', { transaction: 't' }],
  ],
  ['broker-full', 'virtual host small is full', { ...ann, host: 'small' }, send('/queue/a', {}, 'x'.repeat(2000))],
  ['in-use', 'belongs to another connection', ann, subscribe('/queue/own')],
  ['in-use', "can't become exclusive", ann, subscribe('/queue/used', { exclusive: true })],
  ['in-use', 'cannot become a stream', ann, send('/queue/used', stream)],
  [
    'in-use',
    'has a subscriber',
    { ...ann, 'client-id': 'pad' },
    subscribe('/topic/news', durable),
    subscribe('/topic/news', { ...durable, id: 'second' }),
  ],
  ['not-found', 'is no stream', ann, subscribe('/queue/used', { 'x-stream-offset': 'first' })],
  ['not-found', 'retains nothing', ann, subscribe('/topic/a', { 'x-stream-offset': 'first' })],
  ['unsupported', 'differs from the stream', ann, subscribe('/queue/stream', { ...stream, 'x-max-age': '2h' })],
  ['unsupported', 'lockstep-key', ann, send('/queue/stream', { 'lockstep-key': 'k' })],
];

async function prepare(t: Test, { stompPort }: ProcessNode, steps = preparation): Promise<void> {
  const other = await ReceiptClient.accepted(stompPort, { ...ann, 'client-id': 'taken' });
  const single = await ReceiptClient.accepted(stompPort, { ...ann, host: 'single' });
  t.teardown(() => [other, single].forEach(({ raw }) => raw.drop()));
  for (const step of steps) await other.confirm(...step);
}

async function checkFrames(t: Test, { stompPort, wsPort }: ProcessNode): Promise<void> {
  for (const [code, text, headers, ...steps] of refusals) {
    const client = await ReceiptClient.open(stompPort, headers);
    for (const step of steps) await client.ask(...step);
    const error = client.raw.frames.find(({ command }) => command === 'ERROR');
    t.match(error?.headers, { 'error-code': new RegExp(`^${code}$`), message: text }, `${code}: ${text}`);
    client.raw.drop();
  }
  const frames: string[] = [];
  const onFrame = (frame: string): void => void frames.push(frame);
  const socket = await ClientSocket.open({ port: wsPort, isWebSocket: true, ca: undefined, onFrame });
  socket.say('SEND\ndestination:/queue/a\n\n\0');
  await until('an ERROR', () => frames.length > 0);
  t.match(frames[0], '\nerror-code:invalid-frame\n', 'over WebSocket');
  socket.drop();
}

async function checkClient(t: Test, uri: string): Promise<void> {
  const refused = (errorCode: ErrorCode) => ({ code: 'refused', errorCode });
  const open = async (options: ConnectOptions) => {
    const client = await connect(uri, options);
    t.teardown(() => client.close());
    return client;
  };
  await t.rejects(open({}), refused('login-required'));
  await t.rejects(open({ ...ann, passcode: 'wrong' }), refused('login-refused'));
  await t.rejects(open({ ...ann, headers: { 'client-id': 'taken' } }), refused('client-id-in-use'));
  await t.rejects((await open(bob)).send('/queue/used', 'x'), refused('forbidden'));
  await t.rejects((await open({ ...ann, host: 'small' })).send('/queue/a', 'x'.repeat(2000)), refused('broker-full'));
  const client = await open(ann);
  await t.rejects(client.send('/queue/full.a', 'x'), { ...refused('queue-full'), isTemporary: true });
  await t.rejects(client.send('/queue/a', 'x'.repeat(70_000)), refused('too-large'));
  await t.rejects(client.send('/queue/stream', 'x', { key: 'k' }), refused('unsupported'));
  await t.rejects(client.subscribe('/queue/used', { headers: { 'x-stream-offset': 'first' } }), refused('not-found'));
  for (const name of 'abcd') await client.subscribe(`/topic/${name}`);
  await t.rejects(client.subscribe('/topic/e'), { ...refused('limit-reached'), maxSubscriptions: 4 });
}

t.test('a master of this version', async (t) => {
  const cluster = await ProcessCluster.start({ nodes: 1, config, login: 'ann:guest' });
  t.teardown(() => cluster.stop(!t.passing()));
  const node = await cluster.settled();
  await t.test('the refusals have their codes', async (t) => {
    await prepare(t, node);
    await checkFrames(t, node);
    await checkClient(t, cluster.uriOf(node));
  });
});

t.test(`a cluster with nodes of ${newestRelease}`, async (t) => {
  const launch = { build: await buildReleased(newestRelease) };
  const cluster = await ProcessCluster.start({ launch, config, login: 'ann:guest' });
  t.teardown(() => cluster.stop(!t.passing()));
  const old = await cluster.settled();
  const upgraded = cluster.nodes.find((node) => node !== old)!;
  await cluster.kill(upgraded, 'SIGTERM');
  upgraded.launch = {};
  cluster.revive(upgraded);
  t.equal(await cluster.settled(), old);
  await t.test('a slave of this version passes on the codes', async (t) => {
    await prepare(t, upgraded);
    await checkFrames(t, upgraded);
  });
  await t.test('a typed queue works, but its dead letters are out of reach', async (t) => {
    await using atOld = await connect(cluster.uriOf(old), ann);
    await using atUpgraded = await connect(cluster.uriOf(upgraded), ann);
    const queue = atOld.queue<number, number>('typed');
    await queue.work(({ data }) => 2 * data);
    t.equal(await (await queue.submit(2)).result(), 4);
    const refusal = { errorCode: 'unsupported', message: /cannot list or change the dead letters/, advice: /0\.12/ };
    await t.rejects(queue.failed().next(), refusal);
    await t.rejects(queue.retryFailed(), refusal);
    await t.rejects(atUpgraded.queue('typed').retryFailed(), { errorCode: 'unsupported', message: /feature level 12/ });
  });
  await until('the upgraded node to be the master', async () => {
    await lockstep('transfer', upgraded.id, '--admin', `http://ann:guest@127.0.0.1:${upgraded.adminPort}`);
    return (await cluster.settled()) === upgraded;
  });
  await t.test('a master of this version sends codes that the older slave knows', async (t) => {
    await prepare(t, old, preparation.slice(1));
    await checkFrames(t, old);
  });
});
