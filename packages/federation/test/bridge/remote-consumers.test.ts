import t from 'tap';

import { RemoteConsumers } from '../../src/bridge/remote-consumers.ts';
import { RemoteDurableSubscriptions } from '../../src/bridge/bridge-memory.ts';

const own = 'ID:here-1';
const advisory = '/topic/ActiveMQ.Advisory.Consumer.Topic.prices';

/** The advisory of ActiveMQ 5.17 for a new consumer. */
function consumerAdded(name: string, value: number, more: object = {}, connectionId = 'ID:there-1'): Uint8Array {
  const consumerId = { connectionId, sessionId: -1, value };
  const destination = { '@class': 'ActiveMQQueue', string: name, null: '' };
  return Buffer.from(
    JSON.stringify({ ConsumerInfo: { commandId: 3, consumerId, destination, browser: false, ...more } }),
  );
}

function consumerRemoved(value: number): Uint8Array {
  const objectId = { '@class': 'ConsumerId', connectionId: 'ID:there-1', sessionId: -1, value };
  return Buffer.from(JSON.stringify({ RemoveInfo: { commandId: 0, objectId, lastDeliveredSequenceId: -2 } }));
}

t.test('a destination has demand from its first consumer on, until the last one leaves', (t) => {
  const consumers = new RemoteConsumers(new Set([own]), new RemoteDurableSubscriptions(), 'own~');
  t.same(consumers.handleAdvisory(advisory, consumerAdded('orders', 1)), ['/queue/orders']);
  consumers.handleAdvisory(advisory, consumerAdded('orders', 2));
  // ActiveMQ announces all consumers again for a new listener.
  consumers.handleAdvisory(advisory, consumerAdded('orders', 2));
  consumers.handleAdvisory(advisory, consumerRemoved(1));
  t.match(consumers.demandFor('/queue/orders'), { selectors: null });
  t.same(consumers.handleAdvisory(advisory, consumerRemoved(2)), ['/queue/orders']);
  t.equal(consumers.demandFor('/queue/orders'), null);
  t.end();
});

t.test('the demand for a remote queue has selectors only if every consumer has a valid one', (t) => {
  const consumers = new RemoteConsumers(new Set([own]), new RemoteDurableSubscriptions(), 'own~');
  const red = "convert_string_expressions:colour='red'";
  consumers.handleAdvisory(advisory, consumerAdded('a', 1, { selector: red }));
  t.same(consumers.demandFor('/queue/a')?.selectors, [red]);
  consumers.handleAdvisory(advisory, consumerAdded('a', 2, { selector: 'XPATH //a' }));
  t.equal(consumers.demandFor('/queue/a')?.selectors, null);
  t.end();
});

t.test('advisories for browsers, for the bridge itself and of invalid form cause no demand', (t) => {
  const consumers = new RemoteConsumers(new Set([own]), new RemoteDurableSubscriptions(), 'own~');
  t.same(consumers.handleAdvisory(advisory, consumerAdded('a,topic://b', 1)), ['/queue/a', '/topic/b']);
  t.same(consumers.handleAdvisory(advisory, consumerAdded('c', 2, { browser: true })), []);
  t.same(consumers.handleAdvisory(advisory, consumerAdded('c', 3, {}, own)), []);
  t.same(
    consumers.handleAdvisory(
      advisory,
      consumerAdded('c', 4, { destination: { '@class': 'ActiveMQTempQueue', string: 'c' } }),
    ),
    [],
  );
  for (const text of [
    '',
    'null',
    '[]',
    '{"ConsumerInfo":null}',
    '{"ConsumerInfo":7}',
    '{"RemoveInfo":{"objectId":null}}',
  ])
    t.same(consumers.handleAdvisory(advisory, Buffer.from(text)), [], text);
  t.equal(consumers.demandFor('/queue/c'), null);
  t.end();
});

t.test('a durable subscription keeps the demand for its topic until it is deleted', (t) => {
  const durables = new RemoteDurableSubscriptions();
  const consumers = new RemoteConsumers(new Set([own]), durables, 'own~');
  const topic = { destination: { '@class': 'ActiveMQTopic', string: 'prices' } };
  const [plain, durable] = [consumerAdded('', 1, topic), consumerAdded('', 2, { ...topic, subscriptionName: 'audit' })];
  consumers.handleAdvisory(advisory, plain);
  t.match(consumers.demandFor('/topic/prices'), { durable: false });
  t.same(consumers.handleAdvisory(advisory, durable), ['/topic/prices']);
  for (const value of [1, 2]) consumers.handleAdvisory(advisory, consumerRemoved(value));
  t.match(consumers.demandFor('/topic/prices'), { durable: true });

  const later = new RemoteConsumers(new Set([own]), durables, 'own~');
  t.match(later.demandFor('/topic/prices'), { durable: true }, 'ActiveMQ does not announce it to a new connection');
  const deletion = { RemoveSubscriptionInfo: { commandId: 3, clientId: 'c', subscriptionName: 'audit' } };
  t.same(
    later.handleAdvisory('/topic/ActiveMQ.Advisory.Consumer.Topic.other', Buffer.from(JSON.stringify(deletion))),
    [],
  );
  t.same(later.handleAdvisory(advisory, Buffer.from(JSON.stringify(deletion))), ['/topic/prices']);
  t.equal(later.demandFor('/topic/prices'), null);
  t.end();
});
