import t from 'tap';

import * as names from '../src/index.ts';

t.test('a name consists of the prefix of its kind and a bare name, which may contain other prefixes', async (t) => {
  for (const kind of ['queue', 'topic', 'temp-queue', 'remote-temp-topic', 'dsub', 'retained', 'client'] as const) {
    for (const bare of ['a', 'a/topic/b', '/queue/a']) {
      const name = names.destinationName(kind, bare);
      t.same([names.kindOf(name), names.prefixOf(name), names.bareName(name)], [kind, `/${kind}/`, bare], name);
    }
  }
  t.same(['a', '/other/a', '/queue', ''].map(names.kindOf), [null, null, null, null]);
  t.same(['a/b', '/other/a', '/queue/'].map(names.bareName), ['a/b', 'a', '']);
  t.same(['/queue/a', '/queue/'].map(names.hasBareName), [true, false]);
  t.same(
    [names.withDefaultKind('topic', 'a/b'), names.withDefaultKind('topic', '/queue/a')],
    ['/topic/a/b', '/queue/a'],
  );
});

t.test("RabbitMQ's addresses resolve to canonical names", async (t) => {
  for (const [written, name] of [
    ['/amq/queue/a', '/queue/a'],
    ['/reply-queue/a', '/queue/a'],
    ['/exchange/amq.topic/a.*', '/topic/a.*'],
    ['/exchange/amq.direct/a.*._*', '/topic/amq.direct.a._*.__*'],
    ['/exchange/amq.direct', '/topic/amq.direct'],
    ['/exchange/amq.fanout/a', '/topic/amq.fanout'],
    ['/exchange/other/a', '/exchange/other/a'],
    ['/queue/amq/queue/a', '/queue/amq/queue/a'],
  ] as const) {
    t.equal(names.readName(written), name);
  }
  t.equal(names.toRabbitAddress('/queue/a/b'), '/queue/a%2Fb');
  t.equal(names.fromRabbitAddress('/queue/a%2Fb'), '/queue/a/b');
  t.equal(names.declaredQueueAddress('/queue/a/b'), '/amq/queue/a%2Fb');
});

t.test("names convert to ActiveMQ's form and back", async (t) => {
  const converted = ['/queue/a', '/remote-temp-topic/1.x', '/dsub/a'].map(names.toActiveMqName);
  t.same(converted, ['queue://a', 'temp-topic://1.x', '/dsub/a']);
  t.same(
    [names.fromActiveMqName('topic://a', 'queue'), names.fromActiveMqName('a', 'queue')],
    ['/topic/a', '/queue/a'],
  );
});

t.test('derived names lead back to their origin', async (t) => {
  t.equal(names.topicOfRetained(names.retainedQueueName('/topic/a/b')), '/topic/a/b');
  t.equal(names.virtualTopicOf(names.virtualTopicQueueName('A', '/topic/VirtualTopic.x')), '/topic/VirtualTopic.x');
  t.equal(names.topicOfConsumerAdvisory(names.advisoryTopicName('Consumer', '/topic/a')), '/topic/a');
  t.equal(names.topicOfConsumerAdvisory(names.advisoryTopicName('Consumer', '/queue/a')), null);
  t.equal(names.temporaryOwnerOf(names.temporaryName('topic', 12, 'a-1.paris')), 'a-1.paris');
  t.equal(names.individualDeadLetterQueue('/dsub/c.s'), '/queue/DLQ.c.s');
  t.ok(names.isDefaultDeadLetterQueue('/queue/DLQ.c.s'));
});

t.test('the name of a temporary destination keeps its owner and broker with a secret, and can lose it', async (t) => {
  const owner = 'a-0123456789abcdef-7.paris';
  const name = names.temporaryName('queue', 12, owner, '9'.repeat(names.temporarySecretDigits));
  t.same([names.temporaryOwnerOf(name), names.homeBrokerOf(name)], [owner, 'paris']);
  const shown = `/remote-temp-queue/12.${owner}`;
  t.equal(
    names.withoutTemporarySecrets(`${name},${names.inHost('shop', name)} and ${shown}`),
    `${shown},${names.inHost('shop', shown)} and ${shown}`,
  );
});
