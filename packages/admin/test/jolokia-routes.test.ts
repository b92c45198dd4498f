import t from 'tap';

import type { BrokerId, NodeId } from '@lockstep/kernel';
import type { ListQuery } from '@lockstep/node';

import { adminServer } from '../src/admin-server.ts';
import { formatUptime } from '../src/jolokia/attributes.ts';
import { matchesGlob } from '../src/jolokia/object-names.ts';
import { FakeNode } from './fake-node.ts';

const figures = { depth: 5, bytes: 9, consumers: 1, unsettled: 2, paused: false };
const queues = Array.from({ length: 5000 }, (_, i) => ({ name: `/queue/q${i}`, ...figures }));
const node = new FakeNode({ broker: 'my-broker' as BrokerId, node: 'a' as NodeId });
Object.assign(node.queueAdmin, {
  list: ({ prefixes }: ListQuery) => Promise.resolve({ items: prefixes?.length === 0 ? [] : queues, next: null }),
  queue: (name: string) => Promise.resolve(queues.find((queue) => queue.name === name) ?? null),
});
const server = adminServer({ subject: () => node, page: new Map() });
const broker = (name: string): string => `org.apache.activemq:type=Broker,brokerName=${name}`;
const queue = `${broker('localhost')},destinationType=Queue,destinationName=q1`;
const get = async (path: string): Promise<unknown> => (await server.inject(`/api/jolokia/${path}`)).json();
const post = async (body: string, headers = {}): Promise<unknown> =>
  (await server.inject({ method: 'POST', url: '/api/jolokia', body, headers })).json();

t.test('the broker answers under its id, as localhost, and under its name before the conversion', async (t) => {
  for (const name of ['my-broker', 'localhost', 'my_broker'])
    t.match(await get(`read/${broker(name)}/BrokerName`), { status: 200, value: name });
  t.match(await get(`read/${broker('other')}/BrokerName`), { status: 404 });
  const { value } = (await get(`search/${broker('*')}`)) as { value: unknown };
  t.strictSame(value, ['org.apache.activemq:brokerName=my-broker,type=Broker']);
});

t.test('a change is refused with the command that makes it', async (t) => {
  t.match(await get(`exec/${queue}/purge()`), { status: 403, error: /use `lockstep purge`/ });
  t.match(await get(`write/${queue}/MemoryLimit/1`), { status: 403, error: /`lockstep settings`/ });
  const removal = { type: 'exec', mbean: broker('localhost'), operation: 'removeQueue', arguments: ['q1'] };
  t.match(await post(JSON.stringify(removal)), { status: 403, error: /use `lockstep delete`/ });
});

t.test('a bad request fails alone', async (t) => {
  const good = { type: 'read', mbean: queue, attribute: 'QueueSize' };
  const bad = [null, { type: 'list' }, { type: 'read' }, { ...good, mbean: 'a:b' }, { ...good, mbean: 'a:b=1,b=2' }];
  const requests = [...bad, { ...good, path: 'x' }, { ...good, target: { url: 'x' } }, { ...good, attribute: 7 }];
  const answers = (await post(JSON.stringify([...requests, good]))) as readonly { status: number }[];
  t.strictSame(
    answers.map(({ status }) => status),
    [...requests.map(() => 400), 200],
  );
  t.match(await post('{', { 'content-type': 'application/json' }), { status: 400 });
  t.match(await post(''), { status: 400 });
  t.match(await get(`read/${queue}/constructor`), { status: 404 });
  const partly = await get(`read/${queue}/QueueSize,Colour?ignoreErrors=true`);
  t.match(partly, { value: { QueueSize: 5, Colour: /^ERROR/ } });
});

t.test('a POST with another origin only reads, and the routes that change something still refuse it', async (t) => {
  const headers = { origin: 'http://keda.example' };
  t.match(await post(JSON.stringify({ type: 'version' }), headers), { status: 200 });
  t.equal((await server.inject({ method: 'POST', url: '/api/v1/queues/q1/pause', headers })).statusCode, 403);
});

t.test('a pattern over many queues is read in many turns', async (t) => {
  let turns = 0;
  let timer = setImmediate(function count() {
    turns++;
    timer = setImmediate(count);
  });
  const { value } = (await get(`read/${queue.replace('q1', '*')}/QueueSize`)) as { value: object };
  clearImmediate(timer);
  t.equal(Object.keys(value).length, queues.length);
  t.ok(turns >= queues.length / 250, `${turns} turns`);
});

t.test('the health is good unless there is an alarm', async (t) => {
  const health = `read/${broker('localhost')},service=Health/CurrentStatus`;
  t.match(await get(health), { value: 'Getting Worried {link-down: link lyon is down}' });
  Object.assign(node.alarms, { list: () => Promise.resolve({ items: [], missing: [] }) });
  t.match(await get(health), { value: /^Good$/ });
});

t.test('globs and times', async (t) => {
  t.same(
    ['a*c', 'a?c', '*', 'abc*', 'a*b', '?'].map((glob) => matchesGlob(glob, 'abc')),
    [true, true, true, true, false, false],
  );
  t.notOk(matchesGlob(`${'*a'.repeat(100)}b`, 'a'.repeat(255)));
  t.same([1500, 61_000, 3_600_000, 183_600_000].map(formatUptime), [
    '1.500 seconds',
    '1 minute',
    '1 hour',
    '2 days 3 hours',
  ]);
});
