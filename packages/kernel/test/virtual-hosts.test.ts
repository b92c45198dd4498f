import t from 'tap';

import {
  ByHost,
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

t.test('a host gets its entries and those for all hosts in their order, without a search in the others', async (t) => {
  let reads = 0;
  const entries = ['a', '*', undefined, 'b', 'a', '*', ...Array.from({ length: 100 }, (_, i) => `h${i}`)].map(
    (host) => ({
      get host() {
        reads++;
        return host;
      },
    }),
  );
  const byHost = new ByHost(
    entries,
    (ofHost, places) => ofHost.every((one, i) => one === entries[places[i]!]) && places,
  );
  t.same(
    ['a', '/', '*', 'unnamed'].map((host) => byHost.of(host)),
    [
      [0, 1, 4, 5],
      [1, 2, 5],
      [1, 5],
      [1, 5],
    ],
  );
  for (const host of byHost.named) byHost.of(host);
  t.equal(reads, entries.length);
});
