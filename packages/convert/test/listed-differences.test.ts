import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { convertFiles } from '../src/convert.ts';

/** Returns the section "To do" of the report. */
async function todoOf(t: Test, name: string, text: string): Promise<string> {
  const { contents } = await convertFiles([join(t.testdir({ [name]: text }), name)]);
  return /^## To do\n(.*?)^## /ms.exec(contents.get('report.md')!)![1]!;
}

function todoOfEntry(t: Test, queue: string): Promise<string> {
  const map = `<authorizationMap><authorizationEntry queue="${queue}" read="x" admin="x"/></authorizationMap>`;
  const plugins = `<plugins><authorizationPlugin>${map}</authorizationPlugin></plugins>`;
  return todoOf(t, 'activemq.xml', `<broker>${plugins}</broker>`);
}

/** `read`: the user's permission for queues and exchanges. `keys`: the expression for the keys of each exchange. */
function todoOfUser(t: Test, read: string, keys: Readonly<Record<string, string>>): Promise<string> {
  const [vhost, user] = ['/', 'ann'];
  const definitions = {
    vhosts: [{ name: vhost }],
    users: [{ name: user, password: 'ann-secret' }],
    permissions: [{ vhost, user, configure: '.*', write: '.*', read }],
    topic_permissions: Object.entries(keys).map(([exchange, read]) => ({ vhost, user, exchange, write: '.*', read })),
    queues: [{ vhost, name: 'billing', durable: true }],
    exchanges: [{ vhost, name: 'chat', type: 'topic' }],
    bindings: [
      { vhost, source: 'amq.topic', routing_key: 'sales.#', destination: 'billing', destination_type: 'queue' },
    ],
  };
  return todoOf(t, 'definitions.json', JSON.stringify(definitions));
}

t.test('ActiveMQ accepts a subscription with wildcards for one readable queue', async (t) => {
  const item = /ActiveMQ accepts some wider ones/;
  t.match(await todoOfEntry(t, 'orders.new'), item);
  t.notMatch(await todoOfEntry(t, '>'), item);
});

t.test('ActiveMQ keeps one dead letter for all copies of a message', async (t) => {
  t.match(await todoOf(t, 'activemq.xml', '<broker brokerName="a"/>'), /Each copy .* becomes a dead letter/);
});

t.test('limited keys of another exchange close the subscriptions that begin with a wildcard', async (t) => {
  t.match(await todoOfUser(t, '.*', { chat: '^user\\.' }), /begin with a wildcard.* topics of chat\./);
  t.match(await todoOfUser(t, '.*', { chat: '^(?!user\\.).*' }), /begin with a wildcard.* topics of chat\./);
  t.notMatch(await todoOfUser(t, '.*', { chat: '.*', 'amq.topic': '^news\\.' }), /begin with a wildcard/);
});

t.test('RabbitMQ checks the exchange and the key of a subscriber who names a bound queue', async (t) => {
  const item = /is a bound queue, such as billing, needs only/;
  t.match(await todoOfUser(t, '.*', { 'amq.topic': '^news\\.' }), item);
  t.match(await todoOfUser(t, '^billing$', {}), item);
  t.notMatch(await todoOfUser(t, '.*', {}), item);
  t.notMatch(await todoOfUser(t, '^other$', {}), item);
});
