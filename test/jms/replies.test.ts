/** A reply to the temporary queue of another user, which the responder knows only by its secret name. */
import t from 'tap';

import { startJava } from './java.ts';
import { JmsClient, nextMessage, nextText, outcomeOfCall } from './jms-client.ts';
import type { JmsSession } from './jms-client.ts';
import { openWireUriOf, startJmsCluster } from './jms-cluster.ts';

t.setTimeout(0);

t.test('a connection to another node can reply if it ignores advisories', async (t) => {
  const launch = { variables: { LOCKSTEP_USERS: 'shop:test warehouse:test' } };
  const cluster = await startJmsCluster({ launch, login: 'shop:test' });
  t.teardown(() => cluster.stop(!t.passing()));
  await cluster.settled();
  const java = startJava(t, '6');
  const sessionAt = async (node: number, user: string, watchTopicAdvisories = true): Promise<JmsSession> => {
    const wishes = { login: [user, 'test'], options: { watchTopicAdvisories } } as const;
    return (await JmsClient.connect(java, openWireUriOf(cluster.nodes[node]!), wishes)).session();
  };
  const [shop, warehouse] = [await sessionAt(0, 'shop'), await sessionAt(1, 'warehouse')];
  const temporary = await shop.jms.createTemporaryQueue();
  await shop.send('orders', 'request', { replyTo: temporary });
  const replyTo = await (await nextMessage(await warehouse.consumer('orders'))).getJMSReplyTo();

  const watching = await sessionAt(2, 'warehouse');
  t.match(await outcomeOfCall(watching.send(replyTo, 'refused')), 'InvalidDestinationException');
  await (await sessionAt(2, 'warehouse', false)).send(replyTo, 'reply');
  t.equal(await nextText(await shop.consumer(temporary)), 'reply');
});
