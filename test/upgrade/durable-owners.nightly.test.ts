/** A service has changed its login under a released version, and subscribes durably as before after the upgrade. */
import t from 'tap';
import type { Test } from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { buildReleased } from '../harness/released-build.ts';
import type { ReleasedVersion } from '../harness/released-build.ts';
import { relaunch } from './versions.ts';

t.setTimeout(0);

const login = 'root:secret';
const variables = { LOCKSTEP_USERS: `${login}:lockstep-admins` };
const topic = '/topic/orders';
const orders = Array.from({ length: 20 }, (_, i) => `order ${i}`);

interface Upgraded {
  readonly run: (command: string) => Promise<string>;
  /** Returns the stored messages without consuming them, or the ERROR. */
  readonly subscribe: (user: string) => Promise<readonly string[] | string>;
}

/** The service subscribes as `shop` and then as `web`. The orders are published before the upgrade. */
async function upgradeFrom(t: Test, version: ReleasedVersion): Promise<Upgraded> {
  const launch = { variables, build: await buildReleased(version) };
  const cluster = await ProcessCluster.start({ nodes: 1, age: null, launch, login, config: '' });
  t.teardown(() => cluster.stop(!t.passing()));
  const node = await cluster.settled();
  await cluster.logged(node, /all members support feature level/);
  const run = async (command: string): Promise<string> => {
    const admin = `http://${login}@127.0.0.1:${node.adminPort}`;
    const { code, stdout, stderr } = await lockstep(...command.split(' '), '--admin', admin);
    if (code !== 0) throw new Error(`${command}: ${stderr}`);
    return stdout;
  };
  let marks = 0;
  const subscribe: Upgraded['subscribe'] = async (user) => {
    const client = await ReceiptClient.accepted(node.stompPort, {
      login: user,
      passcode: 'secret',
      'client-id': 'desk',
    });
    t.teardown(() => client.raw.drop());
    const answer = await client.subscribe(topic, { ack: 'client', 'activemq.subscriptionName': 'main' });
    if (answer !== 'RECEIPT') return answer;
    const mark = `mark ${++marks}`;
    await client.send(topic, mark);
    await client.raw.frameWhere(mark, ({ body }) => String(body) === mark);
    await client.leave();
    return client.bodies.filter((body) => !body.startsWith('mark'));
  };

  await run('permissions set > read=* write=* admin=lockstep-admins');
  for (const user of ['shop', 'web']) {
    await run(`users add ${user} --group ${user} --password secret`);
    t.same(await subscribe(user), []);
  }
  const producer = await ReceiptClient.accepted(node.stompPort, { login: 'root', passcode: 'secret' });
  for (const order of orders) await producer.send(topic, order);
  await producer.leave();
  await relaunch(cluster, node, { variables });
  await cluster.settled();
  return { run, subscribe };
}

t.test('the subscription of 0.10.0 gives the new login an ERROR, and its messages after a grant', async (t) => {
  const { run, subscribe } = await upgradeFrom(t, '0.10.0');
  t.match(await subscribe('web'), /belongs to another user, .* get `read` for this one$/);
  t.notMatch(await run('queues'), '~web');
  await run('permissions set /dsub/desk.main read=web --yes');
  t.same(await subscribe('web'), orders);
});

t.test('the separate subscription of 0.11.0 serves its user until it is deleted', async (t) => {
  const { run, subscribe } = await upgradeFrom(t, '0.11.0');
  t.same(await subscribe('web'), orders);
  t.match(await run('queues'), /^\/dsub\/desk\.main~web .* owner web$/m);
  await run('delete /dsub/desk.main~web --force');
  t.match(await subscribe('web'), /belongs to another user/);
  await run('permissions set /dsub/desk.main read=web --yes');
  t.same(await subscribe('web'), orders);
});
