/** What crosses a link to an ActiveMQ besides text in queues: topics' backlogs, replies, maps and objects. */
import t from 'tap';
import type { Test } from 'tap';

import { startActiveMq } from '../compatibility/index.ts';
import { freePorts } from '../harness/free-ports.ts';
import { LinkProxy } from '../harness/link-proxy.ts';
import type { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { startJava } from '../jms/java.ts';
import { JmsClient, nextMessage, nextText } from '../jms/jms-client.ts';
import { openWireUriOf } from '../jms/jms-cluster.ts';
import { Collector, linkOf, linkTo } from './bridged-broker.ts';
import { LinkedLockstep, numbered, sendBodies } from './bridged-network.ts';
import { subscribeDurably, testDurableTopicsWith, untilLinked, withoutProbes } from './durable-topics-with.ts';
import { client } from './links-with.ts';
import { Network } from './network.ts';

const [openWirePort] = (await freePorts(1)) as [number];
const remote = await startActiveMq({ advisories: true, openWirePort });
t.teardown(remote.stop);

async function counterOf(t: Test, topic: string, server = remote): Promise<() => Promise<number>> {
  const advisories = `/topic/ActiveMQ.Advisory.Consumer.Topic.${topic.slice('/topic/'.length)}`;
  const reports = await Collector.of(await client(t, server), advisories, 'transformation:jms-advisory-json\n');
  const namesIn = (kind: string): ReadonlySet<string> =>
    new Set(reports.bodies.filter((body) => body.includes(kind)).flatMap((body) => /lockstep~[\w~]+/.exec(body) ?? []));
  return async () => namesIn('"ConsumerInfo"').size - namesIn('"RemoveSubscriptionInfo"').size;
}

/** Sends `map`, `object` and any other text as a message of that kind. ActiveMQ does not trust `java.util`. */
async function sendKinds(sender: RawClient, destination: string, kinds: readonly string[]): Promise<void> {
  const map = '<map><entry><string>colour</string><string>red</string></entry></map>';
  for (const kind of kinds) {
    if (kind === 'map') await sendBodies(sender, destination, [map], 'transformation:jms-map-xml\n');
    else if (kind === 'object') await sendBodies(sender, destination, ['<list/>'], 'transformation:jms-object-xml\n');
    else await sendBodies(sender, destination, [kind]);
  }
}

/** Resolves with the kinds of the messages up to the text `last`. */
async function kindsUntilLast(here: Collector): Promise<readonly string[]> {
  await until('the last message', () => here.bodies.includes('last'));
  return withoutProbes(here).map((body) => (/^{"map":.*"colour","red"/.test(body) ? 'map' : body));
}

testDurableTopicsWith(remote, counterOf);

t.test('overlapping subscriptions bring each message once, also as they begin and after an outage', async (t) => {
  const local = await LinkedLockstep.start(t, remote, { duplex: true });
  const sender = await client(t, remote);
  const all = await Collector.of(await local.client(), '/topic/both.>');
  await untilLinked(sender, '/topic/both.probe', all);
  let sent = 0;
  const sendUntilHeard = async (here: Collector): Promise<void> => {
    while (here.messages.length < 50) await sendBodies(sender, '/topic/both.a.x', [String(sent++)]);
  };
  const name = await subscribeDurably(local, 'name', '/topic/both.a.x');
  await sendUntilHeard(name);
  const pattern = await subscribeDurably(local, 'pattern', '/topic/both.*.x');
  await sendUntilHeard(pattern);
  await local.run('pause', 'remote');
  for (const level of ['a', 'b']) await sendBodies(sender, `/topic/both.${level}.x`, [`kept ${level}`]);
  await local.run('resume', 'remote');
  await untilLinked(sender, '/topic/both.again', all);
  await sendBodies(sender, '/topic/both.a.x,/topic/both.b.x,/topic/both.c.x', ['copy']);
  for (const level of ['a.x', 'b.x', 'other']) await sendBodies(sender, `/topic/both.${level}`, ['last']);
  await until('the last messages', () => all.bodies.filter((body) => body === 'last').length >= 3);
  t.same(withoutProbes(all).slice(0, sent), numbered(sent));
  const rest = ['copy', 'copy', 'copy', 'kept a', 'kept b', 'last', 'last', 'last'];
  t.same(withoutProbes(all).slice(sent).toSorted(), rest);
});

t.test('a master that does not know a removed link reports its subscription until the link is released', async (t) => {
  const count = await counterOf(t, '/topic/left');
  const local = await LinkedLockstep.start(t, remote, { duplex: true });
  await subscribeDurably(local, 'left', '/topic/left');
  await until('the subscription there', async () => (await count()) === 1);
  const broker = local.network.broker('local');
  await broker.kill(broker.nodes[0]!);
  await broker.configure('{}');
  broker.revive(broker.nodes[0]!);
  await local.alarm('/topic/left', /has left a durable subscription.*lockstep~local~remote~/);
  await local.run('links', 'release', 'remote');
  await until(
    'the alarm to end',
    async () => JSON.stringify(await local.network.ask('local', '/api/v1/alarms')) === '[]',
  );
});

t.test('a link with two addresses deletes its subscription also at the one that was down', async (t) => {
  const count = await counterOf(t, '/topic/twice');
  const [other, line] = [await startActiveMq({ advisories: true }), await LinkProxy.open([remote.port])];
  t.teardown(() => Promise.all([other.stop(), line.close()]));
  const uri = `failover:(tcp://127.0.0.1:${line.ports[0]},tcp://127.0.0.1:${other.port})?randomize=false`;
  const local = await LinkedLockstep.start(t, remote, { duplex: true, uri });
  const here = await subscribeDurably(local, 'twice', '/topic/twice');
  await until('the subscription there', async () => (await count()) === 1);
  const countOther = await counterOf(t, '/topic/twice', other);
  line.cut();
  await untilLinked(await client(t, other), '/topic/twice', here);
  await until('the subscription at the other address', async () => (await countOther()) === 1);
  here.client.say('UNSUBSCRIBE\nid:twice\ndurable:true\nauto-delete:false\n\n\0');
  await until('its deletion at the other address', async () => (await countOther()) === 0);
  line.heal();
  await t.resolves(until('its deletion at the first address', async () => (await count()) === 0));
});

t.test('JMS requesters get their replies in both directions, and a late reply holds up nothing', async (t) => {
  const links = [{ ...linkTo(remote, []), include: ['/queue/calls.>'], drain: ['/queue/drained.>'] }];
  const network = await Network.start([{ name: 'local', links, hasOpenWire: true }]);
  t.teardown(async () => network.stop(!t.passing()));
  const java = startJava(t, '6');
  const here = await (await JmsClient.connect(java, openWireUriOf(network.broker('local').nodes[0]!))).session();
  const there = await (await JmsClient.connect(java, `tcp://127.0.0.1:${openWirePort}`)).session();
  for (const { requester, responder, queue } of [
    { requester: there, responder: here, queue: 'calls.here' },
    { requester: here, responder: there, queue: 'calls.there' },
  ]) {
    const requests = await responder.consumer(queue);
    const gone = await requester.jms.createTemporaryQueue();
    await requester.send(queue, 'request', { replyTo: gone });
    const late = await (await nextMessage(requests)).getJMSReplyTo();
    await gone.delete();
    for (const text of numbered(3)) await responder.send(late, text);
    for (const i of [0, 1, 2, 3]) {
      const temporary = await (i % 2 === 0
        ? requester.jms.createTemporaryQueue()
        : requester.jms.createTemporaryTopic());
      const replies = await requester.consumer(temporary);
      for (const text of ['first', 'second']) {
        await requester.send(queue, 'request', { replyTo: temporary });
        await responder.send(await (await nextMessage(requests)).getJMSReplyTo(), text, { isPersistent: i < 2 });
        t.equal(await nextText(replies), text, `${queue} ${i}`);
      }
    }
  }
  await until('the link to have all receipts', async () => (await linkOf(network.broker('local')))?.bound === 0);
  t.same((await linkOf(network.broker('local')))!.obstacles ?? [], []);
});

t.test('an object that ActiveMQ cannot convert stays there, and the other messages of its queue pass', async (t) => {
  const local = await LinkedLockstep.start(t, remote, { duplex: true, drain: ['/queue/objects.>'], prefetch: 2 });
  const sender = await client(t, remote);
  const queues = ['/queue/objects.drained', '/queue/wanted-objects'];
  for (const queue of queues) {
    await sendKinds(sender, queue, ['first', 'map', 'object', 'map', 'object', 'object', 'text', 'map', 'last']);
    const here = await Collector.of(await local.client(), queue);
    await until('all other messages', () => here.messages.length >= 6);
    t.same((await kindsUntilLast(here)).toSorted(), ['first', 'last', 'map', 'map', 'map', 'text'], queue);
    await local.alarm(queue, /cannot convert them to JSON \(3 messages\)/);
  }
  for (const queue of queues) {
    const there = await Collector.of(await client(t, remote), queue);
    await until('the objects', () => there.messages.length >= 3);
    t.same(there.bodies, ['', '', '']);
  }
});

t.test("the link leaves the messages of ActiveMQ's topics unchanged for its own subscribers", async (t) => {
  const local = await LinkedLockstep.start(t, remote, { duplex: true });
  const sender = await client(t, remote);
  const plain = await Collector.of(await local.client(), '/topic/plain');
  const durable = await subscribeDurably(local, 'durable', '/topic/durable');
  for (const [topic, here] of [
    ['/topic/plain', plain],
    ['/topic/durable', durable],
  ] as const) {
    await untilLinked(sender, topic, here);
    // This subscriber gets each message only after the link has had it.
    const slow = await client(t, remote);
    slow.say(`SUBSCRIBE\nid:1\ndestination:${topic}\nack:client-individual\nactivemq.prefetchSize:1\nreceipt:1\n\n\0`);
    await slow.receipt('1');
    await sendKinds(sender, topic, ['first', 'object', 'last']);
    t.same(await kindsUntilLast(here), ['first', '', 'last'], topic);
    t.equal(here.messages.at(-2)!.headers['x-lockstep-body'], 'unknown');
    const there = new Collector(slow);
    // A collector begins when a frame arrives.
    slow.say('BEGIN\ntransaction:t\nreceipt:2\n\n\0');
    await until('the messages there', () => there.bodies.includes('last'));
    t.equal(there.messages[2]!.headers['transformation'], undefined);
  }
});

t.test("a JMS map of ActiveMQ's topic is not passed off as whole, and empty messages pass", async (t) => {
  const local = await LinkedLockstep.start(t, remote, { duplex: true });
  const sender = await client(t, remote);
  const here = await Collector.of(await local.client(), '/topic/maps');
  await untilLinked(sender, '/topic/maps', here);
  const there = await (await JmsClient.connect(startJava(t, '6'), `tcp://127.0.0.1:${openWirePort}`)).session();
  const map = await there.jms.createMapMessage();
  await map.setObject('colour', 'red');
  await sendBodies(sender, '/topic/maps', ['']);
  for (const content of [await there.jms.createBytesMessage(), map, 'last']) await there.send('topic://maps', content);
  t.same(await kindsUntilLast(here), ['', '', '', 'last']);
  t.same(
    here.messages.slice(-4).map(({ headers }) => headers['x-lockstep-body'] ?? 'whole'),
    ['whole', 'whole', 'unknown', 'whole'],
  );
  t.match(await local.alarm('/topic/maps', /without a body.*\(1 message\)/), {
    remedy: /forward the topic to a queue/,
  });
});

t.test("a JMS stream of ActiveMQ's queue is not passed off as whole", async (t) => {
  const local = await LinkedLockstep.start(t, remote, { duplex: true });
  const sender = await client(t, remote);
  const there = await (await JmsClient.connect(startJava(t, '6'), `tcp://127.0.0.1:${openWirePort}`)).session();
  // After an object that ActiveMQ cannot convert, the link converts each message by itself.
  for (const [name, before] of [
    ['streams', []],
    ['browsed-streams', ['object']],
  ] as const) {
    const queue = `/queue/${name}`;
    await sendKinds(sender, queue, [...before, '']);
    const [stream, map] = [await there.jms.createStreamMessage(), await there.jms.createMapMessage()];
    await stream.writeObject('red');
    await map.setObject('colour', 'red');
    for (const content of [await there.jms.createBytesMessage(), map, stream, 'last']) await there.send(name, content);
    const here = await Collector.of(await local.client(), queue);
    await until('all messages', () => here.messages.length >= 5);
    t.same(
      here.messages.map(({ headers }) => headers['x-lockstep-body'] ?? 'whole').toSorted(),
      ['unknown', 'whole', 'whole', 'whole', 'whole'],
      queue,
    );
    await local.alarm(queue, /content of stream messages.*\(1 message\)/);
  }
});

t.test("a map's property `destination` does not choose the queue in which the link looks for its body", async (t) => {
  const local = await LinkedLockstep.start(t, remote, { duplex: true });
  const there = await (await JmsClient.connect(startJava(t, '6'), `tcp://127.0.0.1:${openWirePort}`)).session();
  // After an object that ActiveMQ cannot convert, the link browses for the body of each map.
  await sendKinds(await client(t, remote), '/queue/trips', ['object']);
  const map = await there.jms.createMapMessage();
  await map.setObject('colour', 'red');
  await map.setObjectProperty('destination', '/queue/paris');
  for (const content of [map, 'last']) await there.send('trips', content);
  t.same(await kindsUntilLast(await Collector.of(await local.client(), '/queue/trips')), ['map', 'last']);
});
