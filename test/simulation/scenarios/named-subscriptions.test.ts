// Messages for the queue whose name a subscription has taken with `x-queue-name`.
import { destinationKey } from '@lockstep/config';
import { DestinationPolicies } from '@lockstep/node';
import t from 'tap';

import { hostAccess } from '../features/virtual-hosts.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

const rule = destinationKey.parse({ match: '/queue/same.>', subscribeByName: true });
const barred = new Set(['/queue/barred']);
const sim = await ScriptedCluster.start((options) => ({
  ...options,
  destinations: new DestinationPolicies([rule]),
  access: { ...hostAccess, mayJoin: (queue) => !barred.has(queue) },
}));
const [master, one, other] = sim.nodes;
const producer = await sim.connect(other);
const kept = { durable: 'true', 'auto-delete': 'false' };
const kinds = { stream: { ...kept, 'x-queue-type': 'stream' }, kept, 'auto-delete': {} };

function named(name: string, more: object = kept): Record<string, string> {
  return { id: '0', destination: '/topic/news.#', 'x-queue-name': name, ...more };
}

for (const [kind, headers] of Object.entries(kinds)) {
  await t.test(`${kind}: a SEND to /amq/queue/NAME arrives once, also directly behind the SUBSCRIBE`, async (t) => {
    const [client, name] = [await sim.connect(one), `é_1f.${kind}`];
    const destination = `/amq/queue/${name}`;
    client.send('SUBSCRIBE', named(name, headers));
    client.send('SEND', { destination }, '1');
    await sim.until('the first message', () => client.bodies.length === 1);
    await sim.request(producer, 'SEND', { destination, AMQ_SCHEDULED_DELAY: '700' }, '4');
    producer.send('BEGIN', { transaction: 't' });
    producer.send('SEND', { destination, transaction: 't' }, '2');
    producer.send('COMMIT', { transaction: 't' });
    await sim.request(producer, 'SEND', { destination, persistent: 'false' }, '3');
    await sim.pass(2000);
    t.same(client.bodies, ['1', '2', '3', '4']);
    t.equal(client.messages[0]!.header('destination'), `/queue/${name}`);
  });
}

await t.test('an unrelated queue of that name keeps its messages, and its consumers come first', async (t) => {
  const client = await sim.connect(one);
  await sim.request(client, 'SUBSCRIBE', named('work'));
  await sim.request(producer, 'SEND', { destination: '/queue/work' }, 'for workers');
  await sim.request(producer, 'SEND', { destination: '/amq/queue/work' }, 'for any');
  await sim.until('a message', () => client.bodies.length > 0);
  const worker = await sim.subscribe(other, '/amq/queue/work');
  await sim.request(producer, 'SEND', { destination: '/amq/queue/work' }, 'later');
  await sim.pass(2000);
  t.same([client.bodies, worker.bodies], [['for any'], ['for workers', 'later']]);
});

await t.test('with subscribeByName, all messages go to one subscription that has consumers', async (t) => {
  const [first, second] = [await sim.connect(one), await sim.connect(one)];
  await sim.request(first, 'SUBSCRIBE', named('same.a'));
  await sim.request(second, 'SUBSCRIBE', { ...named('same.a'), destination: '/topic/other' });
  await sim.request(producer, 'SEND', { destination: '/queue/same.a' }, '1');
  await sim.pass(500);
  await sim.request(first, 'UNSUBSCRIBE', { id: '0' });
  await sim.request(producer, 'SEND', { destination: 'same.a' }, '2');
  await sim.pass(2000);
  t.same([first.bodies, second.bodies], [['1'], ['2']]);
});

await t.test('a list with A and A::A reaches A once, also directly behind the declaration of a stream', async (t) => {
  const client = await sim.connect(one);
  client.send('SEND', { destination: '/queue/log', 'x-queue-type': 'stream' }, '1');
  client.send('SEND', { destination: 'log,log::log' }, '2');
  await sim.request(client, 'SUBSCRIBE', { id: '0', destination: '/queue/log', 'x-stream-offset': 'first' });
  const worker = await sim.subscribe(other, '/queue/jobs');
  await sim.request(producer, 'SEND', { destination: 'jobs::jobs,jobs' }, 'job');
  await sim.pass(2000);
  t.same([client.bodies, worker.bodies], [['1', '2'], ['job']]);
});

await t.test('only an accepted SUBSCRIBE sets its x-expires', async (t) => {
  const [brief, offset] = [{ 'x-expires': '300' }, { 'x-stream-offset': 'last' }];
  const own = (name: string): Record<string, string> => ({ ...named(name), destination: `/topic/${name}` });
  const subscribeAndLeave = async (headers: Record<string, string>): Promise<void> => {
    const client = await sim.connect(one);
    await sim.request(client, 'SUBSCRIBE', { id: '0', ack: 'client', ...headers });
    await sim.request(client, 'UNSUBSCRIBE', { id: '0' });
  };
  await subscribeAndLeave(own('lasting'));
  for (const destination of ['/topic/lasting', '/queue/lasting', '/queue/brief'])
    await sim.request(producer, 'SEND', { destination }, 'x');
  await subscribeAndLeave({ destination: '/queue/brief', ...brief });
  for (const headers of [own('lasting'), own('later'), { id: '0', destination: '/queue/lasting' }]) {
    const client = await sim.connect(one);
    client.send('SUBSCRIBE', { ...headers, ...brief, ...offset });
    await sim.until('the refusal', () => client.error !== undefined);
  }
  await subscribeAndLeave(own('later'));
  await sim.request(producer, 'SEND', { destination: '/topic/later' }, 'y');
  await sim.pass(3000);
  const readers = [await sim.subscribe(one, '/queue/brief'), await sim.subscribe(one, '/queue/lasting')];
  for (const name of ['lasting', 'later']) {
    readers.push(await sim.connect(one));
    await sim.request(readers.at(-1)!, 'SUBSCRIBE', own(name));
  }
  await sim.pass(500);
  t.same(
    readers.map(({ bodies }) => bodies),
    [[], ['x'], ['x'], ['y']],
  );
});

await t.test('a queue says so if the permissions keep its messages from the subscription', async (t) => {
  const client = await sim.connect(one);
  await sim.request(client, 'SUBSCRIBE', named('barred'));
  const reasonOf = async (name: string): Promise<string | undefined> => {
    await sim.request(producer, 'SEND', { destination: `/amq/queue/${name}` }, '1');
    const explained = await sim.world.simulation.run(() => one.node!.explain(`/queue/${name}`));
    return explained?.reasons[0]?.text;
  };
  t.match(await reasonOf('barred'), /x-queue-name:barred does not get .* set `subscribeByName`/);
  t.match(await reasonOf('lonely'), /has no consumer: start one$/);
  t.same(client.bodies, []);
  const worker = await sim.connect(other);
  await sim.request(worker, 'SUBSCRIBE', { id: '0', destination: '/queue/barred', ack: 'client' });
  await sim.until("the queue's own consumer has the message", () => worker.bodies.length === 1);
  await sim.request(worker, 'DISCONNECT', {});
  barred.clear();
  await sim.until('the subscription has the message, with the permissions', () => client.bodies.length === 1);
});

await t.test('messages wait for an absent subscriber, also under the next master', async (t) => {
  const client = await sim.connect(one);
  await sim.request(client, 'SUBSCRIBE', named('away'));
  await sim.request(client, 'UNSUBSCRIBE', { id: '0' });
  await sim.request(producer, 'SEND', { destination: '/amq/queue/away' }, '1');
  for (const { name } of [one, other]) sim.world.wires.cut(master.name, name);
  await sim.until('the next master', () => sim.nodes[0] !== master && sim.cluster.leader !== undefined);
  await sim.request(client, 'SUBSCRIBE', named('away'));
  await sim.pass(3000);
  t.same(client.bodies, ['1']);
});
