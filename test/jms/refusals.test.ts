/** A client that asks for something that Lockstep lacks learns what is missing, and what to use instead. */
import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { startActiveMq } from '../compatibility/servers/activemq.ts';
import { frameBytes } from '../harness/receipt-client.ts';
import { RawClient } from '../harness/raw-client.ts';
import { startJava } from './java.ts';
import { JmsClient, nextText, outcomeOfCall } from './jms-client.ts';
import { openWireUriOf, startJmsCluster } from './jms-cluster.ts';

t.setTimeout(0);
const java = startJava(t, '5.17');
const cluster = await startJmsCluster({ nodes: 1 });
t.teardown(async () => cluster.stop());
const node = cluster.nodes[0]!;
const uri = openWireUriOf(node);

async function construct<T>(name: string, ...args: readonly string[]): Promise<T> {
  return java.classNamed<{ 'new'(...args: readonly string[]): Promise<T> }>(name).new(...args);
}

t.test('blob messages, advisories and the deletion of a pattern leave the connection open', async (t) => {
  const session = await (await JmsClient.connect(java, uri)).session();
  const blob = await session.jms.createBlobMessage(await construct('java.net.URL', 'file:/blob'));
  t.match(await outcomeOfCall(session.send('orders', blob)), /does not support blob messages.*BytesMessage/);
  const advisories = session.consumer('topic://ActiveMQ.Advisory.Connection');
  t.match(await outcomeOfCall(advisories), /does not support advisories as Java objects.*STOMP/);
  const deletion = session.client.connection.destroyDestination(await session.destination('orders.>'));
  t.match(await outcomeOfCall(deletion), /^InvalidDestinationException: .*not the name of one queue or topic/);
  await session.send('orders', 'text');
  t.equal(await nextText(await session.consumer('orders')), 'text');
});

t.test('an older wire version', async (t) => {
  const outcome = await outcomeOfCall(JmsClient.connect(java, `${uri}?wireFormat.version=9`));
  t.match(outcome, /does not support OpenWire before version 10.*5\.9/);
});

t.test('the consumer of a network connector', async (t) => {
  const session = await (await JmsClient.connect(java, uri)).session();
  const consumer = session.consumer('orders?consumer.networkSubscription=true');
  t.match(await outcomeOfCall(consumer), /does not support network connectors.*add a link/);
});

if (!isShortRun) {
  t.test("a real ActiveMQ's network connector", async (t) => {
    const other = await startJmsCluster({ nodes: 1 });
    t.teardown(async () => other.stop());
    const connector = `<networkConnector uri="static:(${openWireUriOf(other.nodes[0]!)})"/>`;
    const own = { elements: `<networkConnectors>${connector}</networkConnectors>`, login: 'any', passcode: 'any' };
    t.teardown((await startActiveMq({ own })).stop);
    t.ok(await other.logged(other.nodes[0]!, /does not support network connectors.*add a link/));
  });
}

t.test('the log names the right port for a client at the wrong one', async (t) => {
  t.not(await outcomeOfCall(JmsClient.connect(java, `tcp://127.0.0.1:${node.stompPort}`)), 'ok');
  t.match((await cluster.logged(node, /wrong port.*OpenWire clients connect to ([^"]+)/))[1], uri);
  const stomp = await RawClient.open(Number(new URL(uri).port));
  t.teardown(() => stomp.drop());
  stomp.say(frameBytes('CONNECT', { 'accept-version': '1.2', host: 'h' }));
  t.match((await cluster.logged(node, /wrong port.*STOMP clients connect to ([^"]+)/))[1], `:${node.stompPort}`);
});
