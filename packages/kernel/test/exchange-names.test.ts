import t from 'tap';

import { addressOfTopic, ExchangeNames, parseExchangeAddress, routingKeyOf, topicOfKey } from '../src/index.ts';

/** All texts of up to three of these pieces. */
const pieces = ['', 'a', '.', '_', '*', '#', '>', '/', '_2e', '_5f'];
const texts = [...new Set(pieces.flatMap((a) => pieces.flatMap((b) => pieces.map((c) => a + b + c))))];

t.test('each name and key has a topic of its own, from which both can be read', async (t) => {
  const names = new ExchangeNames([
    { name: 'u*', type: 'topic' },
    { name: '*', type: 'topic', topic: '/topic/rest' },
  ]);
  const pairs = texts.flatMap(
    (text) =>
      [
        [`u${text}`, 'k'],
        [text || 'a', ''],
        ['u', text],
      ] as const,
  );
  const wrong = pairs.filter(([name, key]) => {
    const topic = topicOfKey(names.find(name)!, key);
    const read = parseExchangeAddress(addressOfTopic(names.ofTopic(topic)!, topic)!);
    return (
      read?.name !== name || read.key !== key || /[./][*#>](?:\.|$)/.test(topic.replaceAll(/(?<!^|^\/topic)\//g, '-'))
    );
  });
  t.same(wrong, []);
  t.equal(names.find('amq.topic'), undefined, 'a pattern covers no built-in exchange');
});

t.test("the routing key is read from each form of RabbitMQ's destination", async (t) => {
  const destinations = ['/exchange/a%2Fb', '/exchange/a/%C3%A9.5%25%2F', '/topic/a.b', '/exchange/a/%FF'];
  t.same(destinations.map(routingKeyOf), ['', 'é.5%/', 'a.b', '%FF']);
});
