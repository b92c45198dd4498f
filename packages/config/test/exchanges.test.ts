import t from 'tap';

import { checkDocument, editEntry } from '../src/index.ts';
import type { SettingsDocument } from '../src/index.ts';
import { findDifferences } from '../src/settings/differences.ts';

/** Each entry is `NAME`, or `NAME TOPIC`. */
function listing(...entries: readonly string[]): SettingsDocument {
  const exchanges = entries.map((entry) => {
    const [name, topic] = entry.split(' ');
    return { name, type: 'direct', ...(topic !== undefined && { topic }) };
  });
  return { exchanges };
}

function linking(...include: readonly string[]): SettingsDocument {
  const exchanges = [{ name: 'chat', type: 'topic' }];
  return { exchanges, links: [{ name: 'old', peer: 'stomp', uri: 'tcp://127.0.0.1:1', include }] };
}

t.test('exchanges may not share topics with each other or with reserved names', async (t) => {
  for (const [entries, problem] of [
    [['chat', 'chat.eu'], /exchanges\.1\.name.*would share the topic \/topic\/chat\.eu with 'chat'/],
    [['chat.eu', 'chat'], /exchanges\.0\.name.*would share/],
    [['a', 'b /topic/a'], /would share/],
    [['user-a.b', 'user-*'], /would share the topic \/topic\/user-a\.b with 'user-\*'/],
    [['b /topic/user-a_2eb', 'user-*'], /would share/],
    [['a', '* /topic/a.all'], /would share/],
    [['a', 'a /topic/b'], /already the name/],
    [['user-*', 'user-a /topic/b'], /never applies/],
    [['ActiveMQ'], /below \/topic\/ActiveMQ, which are reserved/],
    [['a /topic/VirtualTopic.a'], /reserved/],
    [['amq.own'], /reserved/],
    [['a*'], /below \/topic\/amq, which are reserved/],
    [['*'], /reserved/],
    [['amq.topic'], /is built in/],
    [['amq.fanout'], /must have `type: fanout`/],
    [['a.#.b'], /not a valid name for a topic/],
    [['a /topic/a.>'], /a topic without wildcards/],
    [['a /queue/a'], /a topic without wildcards/],
    [['a,b'], /without commas/],
  ] as const)
    t.throws(() => checkDocument(listing(...entries)), problem, entries.join(', '));
  const valid = ['chat', 'chat.eu chat-eu', 'chatter', 'amq.direct', 'user-admin', 'user-*', '* /topic/others'];
  t.same(checkDocument(listing(...valid)), []);
});

t.test('a link includes the keys of declared exchanges, each once', async (t) => {
  t.same(checkDocument(linking('/exchange/chat/a.#', '/exchange/chat/b.*', '/queue/a')), []);
  t.throws(() => checkDocument(linking('/exchange/news/a')), /needs an entry for its exchange/);
  t.throws(() => checkDocument(linking('/exchange/chat/a/b')), /%2F for a slash/);
  t.throws(() => checkDocument(linking('/exchange/chat/a.*', '/exchange/chat/*.b')), /would arrive twice/);
  t.throws(() => checkDocument(linking('/exchange/chat/#', '/topic/chat.a')), /would arrive twice/);
});

t.test('a pattern that misses the topics of an exchange causes a warning', async (t) => {
  t.match(checkDocument({ destinations: [{ match: '/exchange/chat/a' }] }), [/matches nothing: use the topics/]);
  const destinations = [{ match: '/topic/amq.fanout' }];
  t.same(checkDocument({ destinations }), []);
  t.match(checkDocument({ destinations, exchanges: [{ name: 'amq.fanout', type: 'fanout' }] }), [/without a key/]);
});

t.test('a new entry goes before the pattern that covers it, and the order is a difference', async (t) => {
  const edit = { section: 'exchanges', name: 'user-a', action: 'set', values: { type: 'direct' } } as const;
  t.same(editEntry(listing('chat', 'user-*'), edit), listing('chat', 'user-a', 'user-*'));
  t.match(findDifferences(listing('a', 'b'), listing('b', 'a')), [{ details: 'new order: b, a' }]);
});
