import t from 'tap';

import {
  hostOf,
  individualDeadLetterQueue,
  inHost,
  isNamedQueue,
  kindOf,
  plainName,
  qualifiedTopicOf,
  retainedQueueName,
  temporaryOwnerOf,
  topicOfRetained,
  virtualTopicOf,
  withPlainNames,
} from '../src/index.ts';

const hosts = ['/', 'shop', '/shop', 'SHOP', 'a.*.>', 'a,b', 'a@b', '_2f', '_', 'é😀'];

t.test('each host has its own names, which keep their kind', async (t) => {
  t.equal(new Set(hosts.map((host) => inHost(host, '/queue/a'))).size, hosts.length);
  for (const host of hosts) {
    const name = inHost(host, '/queue/me@shop/a.b');
    t.same(
      [hostOf(name), plainName(name), kindOf(name), isNamedQueue(name)],
      [host, '/queue/me@shop/a.b', 'queue', true],
      host,
    );
    t.equal(withPlainNames(host, `${name} is full`), '/queue/me@shop/a.b is full');
  }
});

t.test('a mark in a name cannot choose the host', async (t) => {
  t.equal(inHost('shop', '/queue@lab/a,/topic@lab/b'), '/queue@shop/a,/topic@shop/b');
  t.equal(inHost('/', '/queue/a,/queue@lab/b'), '/queue/a,/queue/b');
});

t.test('derived names stay in the host', async (t) => {
  t.equal(individualDeadLetterQueue('/dsub@shop/c.n'), '/queue@shop/DLQ.c.n');
  t.equal(retainedQueueName('/topic@shop/t'), '/retained@shop/t');
  t.equal(topicOfRetained('/retained@shop/t'), '/topic@shop/t');
  t.equal(virtualTopicOf('/queue@shop/Consumer.a.VirtualTopic.t'), '/topic@shop/VirtualTopic.t');
  t.equal(qualifiedTopicOf('/queue@shop/a::q'), '/topic@shop/a');
  t.equal(temporaryOwnerOf(inHost('a.b', '/remote-temp-queue/1.owner')), 'owner');
});
