/** A reply to a living temporary destination arrives over any connection of the responder's user, at any node. */
import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { until } from '../harness/until.ts';
import { startJava } from './java.ts';
import { JmsClient, nextMessage, nextText, outcomeOfCall } from './jms-client.ts';
import { depthAt, failoverUriOf, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { SessionMode } from './jms-api.ts';
import type { JmsSession } from './jms-client.ts';

t.setTimeout(0);
const launch = { variables: { LOCKSTEP_USERS: 'shop:test warehouse:test' } };
const cluster = await startJmsCluster({ launch, login: 'shop:test' });
t.teardown(() => cluster.stop(!t.passing()));
const master = await cluster.connected();
const [near, far] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
const java = startJava(t, '6');

async function sessionAt(node: ProcessNode, user: string, mode: SessionMode = 'auto'): Promise<JmsSession> {
  const uri = failoverUriOf([openWireUriOf(node)]);
  return (await JmsClient.connect(java, uri, { login: [user, 'test'] })).session(mode);
}

for (const user of ['warehouse', 'shop']) {
  t.test(`${user} replies to shop over a connection that has not had the request`, async (t) => {
    const [requester, responder] = [await sessionAt(near, 'shop'), await sessionAt(master, user)];
    const [pooled, requests] = [await sessionAt(far, user), await responder.consumer(user)];
    for (let i = 0; i < (isShortRun ? 10 : 200); i++) {
      const temporary = await (i % 2 === 0
        ? requester.jms.createTemporaryQueue()
        : requester.jms.createTemporaryTopic());
      const replies = await requester.consumer(temporary);
      await requester.send(user, 'request', { replyTo: temporary });
      const replyTo = await (await nextMessage(requests)).getJMSReplyTo();
      await pooled.send(replyTo, `reply ${i}`, { isPersistent: i % 4 < 2 });
      t.equal(await nextText(replies), `reply ${i}`);
      if (i === 0) t.not(await outcomeOfCall(responder.consumer(replyTo)), 'ok', 'only its owner can read it');
      await replies.close();
      await temporary.delete();
    }
  });

  t.test(`a late reply of ${user} is refused, but dropped in a transaction`, async (t) => {
    const [requester, queue] = [await sessionAt(near, 'shop'), `${user}.late`];
    const [gone, living] = [await requester.jms.createTemporaryQueue(), await requester.jms.createTemporaryQueue()];
    for (const replyTo of [gone, living]) await requester.send(queue, 'request', { replyTo });
    // Without advisories, the client leaves the check of its own user's names to the broker too.
    const wishes = { login: [user, 'test'], options: { watchTopicAdvisories: user !== 'shop' } } as const;
    const client = await JmsClient.connect(java, openWireUriOf(far), wishes);
    const [responder, plain] = [await client.session('transacted'), await client.session()];
    const requests = await responder.consumer(queue);
    const late = await (await nextMessage(requests)).getJMSReplyTo();
    await gone.delete();
    const isRefused = async (): Promise<boolean> =>
      (await outcomeOfCall(plain.send(late, 'late'))).startsWith('InvalidDestinationException');
    await until('the deletion to be stored', isRefused);
    await responder.send(late, 'late');
    await responder.jms.commit();
    await responder.send(await (await nextMessage(requests)).getJMSReplyTo(), 'in time');
    await responder.jms.commit();
    t.equal(await nextText(await requester.consumer(living)), 'in time');
    t.strictSame([await depthAt(cluster, queue), client.heard], [0, []]);
  });
}
