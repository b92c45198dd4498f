/** JMS clients with TLS, users and permissions. */
import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { trustOptions } from '../compatibility/servers/java-keys.ts';
import { Authority } from '../harness/certificates.ts';
import { freePorts } from '../harness/free-ports.ts';
import { LinkProxy } from '../harness/link-proxy.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { access } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';
import { clientVersions, startJava } from './java.ts';
import { JmsClient, nextMessage, nextText, outcomeOfCall } from './jms-client.ts';
import { failoverUriOf } from './jms-cluster.ts';
import type { JmsSession } from './jms-client.ts';

t.setTimeout(0);
const cluster = await ProcessCluster.prepare({ nodes: 1, config: '', login: 'operator:test' });
t.teardown(async () => cluster.stop());
const node = cluster.nodes[0]!;
const [port] = (await freePorts(1)) as [number];
const certificate = await (await Authority.create('jms')).certify(cluster.directory, 'broker');

async function configure(readersOfOrders: readonly string[]): Promise<void> {
  const [operator] = access.users;
  const users = ['shop', 'warehouse', 'stranger'].map((name) => ({ ...operator, name, groups: [name] }));
  const permissions = [
    { match: '/queue/orders', read: readersOfOrders, write: ['shop', 'warehouse'] },
    { match: '/queue/other', read: ['stranger'], write: ['stranger'] },
    { match: '/topic/news', read: ['*'], write: ['shop'] },
    { match: '>', admin: ['ops'] },
  ];
  const ports = { listeners: [{ openwires: `127.0.0.1:${port}` }], admin: { listen: `127.0.0.1:${node.adminPort}` } };
  const tls = { cert: certificate.cert, key: certificate.key };
  await cluster.configure(JSON.stringify({ ...ports, tls, users: [operator, ...users], permissions }));
}

await configure(['warehouse']);
cluster.revive(node, [], true);
await cluster.master();

for (const version of isShortRun ? (['5.19'] as const) : clientVersions) {
  t.test(`client ${version}`, async (t) => {
    const java = startJava(t, version, { options: trustOptions(certificate.ca) });
    const logIn = async (user: string, password = 'test', uri = `ssl://127.0.0.1:${port}`): Promise<JmsSession> =>
      (await JmsClient.connect(java, uri, { login: [user, password] })).session();

    await t.test('a wrong login and a missing permission are security exceptions', async (t) => {
      t.match(await outcomeOfCall(logIn('shop', 'wrong')), /^JMSSecurityException/);
      t.match(await outcomeOfCall(JmsClient.connect(java, `ssl://127.0.0.1:${port}`)), /^JMSSecurityException/);
      const shop = await logIn('shop');
      t.match(await outcomeOfCall(shop.send('other', 'text')), /^JMSSecurityException: .*write permission/);
      t.match(await outcomeOfCall(shop.consumer('orders')), /^JMSSecurityException: .*read permission/);
    });

    await t.test('a user with rights to one queue makes requests, and others do not see its destination', async (t) => {
      const [shop, warehouse, stranger] = [await logIn('shop'), await logIn('warehouse'), await logIn('stranger')];
      const temporary = await shop.jms.createTemporaryQueue();
      await shop.send('orders', 'request', { replyTo: temporary });
      const request = await nextMessage(await warehouse.consumer('orders'));
      await warehouse.send(await request.getJMSReplyTo(), 'reply');
      t.equal(await nextText(await shop.consumer(temporary)), 'reply');
      const later = await (await logIn('stranger')).jms.createTemporaryQueue();
      const { connection } = stranger.client;
      await until('the stranger to hear of its own destination', async () => !(await connection.isDeleted(later)));
      t.ok(await connection.isDeleted(temporary), 'the stranger has not heard of the earlier one');
      await warehouse.client.close();
    });

    await t.test("a user does not get the messages of another user's durable subscription", async (t) => {
      const shop = await logIn('shop');
      const receiveAs = async (user: string, sent: string): Promise<string | null> => {
        const wishes = { login: [user, 'test'], clientId: `desk-${version}` } as const;
        const client = await JmsClient.connect(java, `ssl://127.0.0.1:${port}`, wishes);
        try {
          const subscriber = await (await client.session()).durable('topic://news', 'main');
          await shop.send('topic://news', sent);
          return await nextText(subscriber);
        } finally {
          await client.close();
        }
      };
      t.equal(await receiveAs('warehouse', 'first'), 'first');
      await shop.send('topic://news', 'stored');
      t.match(await outcomeOfCall(receiveAs('stranger', 'second')), /belongs to another user/);
      t.equal(await receiveAs('warehouse', 'third'), 'stored');
    });

    await t.test('a pooled connection logs out, and in again as another user', async (t) => {
      const { client } = await logIn('shop');
      const logInAgain = async (user: string): Promise<JmsSession> => {
        await client.connection.doCleanup(true);
        await client.connection.changeUserInfo(user, 'test');
        await client.connection.setClientID('pooled');
        await client.connection.start();
        return client.session('client');
      };
      for (const text of ['first', 'second']) {
        const shop = await logInAgain('shop');
        await shop.send('orders', text);
        t.match(await outcomeOfCall(shop.consumer('orders')), /read permission/);
        const warehouse = await logInAgain('warehouse');
        t.equal(await nextText(await warehouse.consumer('orders')), 'first', 'a logout returns its messages');
      }
      const orders = await (await logInAgain('warehouse')).consumer('orders');
      await nextMessage(orders);
      await (await nextMessage(orders)).acknowledge();
      t.strictSame(client.heard, []);
      await client.close();
    });

    await t.test('the ExceptionListener hears of a consumer that is refused after a fail-over', async (t) => {
      const line = await LinkProxy.open([port]);
      t.teardown(async () => line.close());
      const warehouse = await logIn('warehouse', 'test', failoverUriOf([`ssl://127.0.0.1:${line.ports[0]}`]));
      const orders = await warehouse.consumer('orders');
      line.cut();
      await configure([]);
      await cluster.reload(node);
      line.heal();
      const findRefusal = (): Error | null =>
        warehouse.client.heard.find(({ message }) => /read permission/.test(message)) ?? null;
      await until('the ExceptionListener', findRefusal);
      await configure(['warehouse']);
      await cluster.reload(node);
      await (await logIn('shop')).send('orders', 'later');
      t.equal(await nextText(orders), 'later', 'the consumer works when it is permitted again');
      await warehouse.client.close();
    });
  });
}
