import { fullAccess } from '@lockstep/core';
import { ExchangeNames } from '@lockstep/kernel';
import t from 'tap';
import { errorOf, SessionBench } from './support.ts';
import type { Headers } from './support.ts';

const declared = new ExchangeNames([
  { name: 'chat', type: 'topic' },
  { name: 'chat.eu', type: 'direct', topic: '/topic/chat-eu' },
  { name: 'amq.direct', type: 'direct' },
  { name: 'user-*', type: 'fanout' },
]);

function connected(): SessionBench {
  const bench = SessionBench.connected('1.2');
  bench.exchanges = declared;
  return bench;
}

/** Returns the destination of the request that the frame causes, or else the message of the ERROR. */
function resolved(command: 'SEND' | 'SUBSCRIBE', destination: string, bench = connected()): string | undefined {
  const [request] = bench.client(command, { id: '1', destination }).requests();
  return request !== undefined && 'destination' in request ? request.destination : errorOf(bench.written());
}

/** Returns the `destination` of the MESSAGE that a subscriber gets for a message of the topic. */
function shown(destination: string, topic: string, headers: Headers = {}): string | undefined {
  const bench = connected().client('SUBSCRIBE', { id: '1', destination, ...headers });
  // An open subscription does not depend on later settings.
  bench.exchanges = ExchangeNames.none;
  return /^destination:(.*)$/m.exec(bench.answer().deliver({ destination: topic }).written()[0]!)?.[1];
}

t.test('SEND and SUBSCRIBE use the topics of a declared exchange', async (t) => {
  for (const [address, sent, subscribed = sent] of [
    ['chat/room.1', 'chat.room.1'],
    ['chat', 'chat'],
    ['chat/', 'chat'],
    ['chat/a%2Fb..c', 'chat.a/b..c'],
    ['chat/*.#.>._*', 'chat._*._#._>.__*', 'chat.*.>._>.__*'],
    ['chat/*?consumer.prefetchSize=1', 'chat._*', 'chat.*'],
    ['chat.eu/*', 'chat-eu._*'],
    ['user-a.b/k', 'user-a_2eb.k', 'user-a_2eb.>'],
    ['user-a_2eb', 'user-a_5f2eb', 'user-a_5f2eb.>'],
    ['user-a?consumer/x=1', 'user-a?consumer.x=1', 'user-a?consumer.>'],
    ['chat/a, /queue/b', 'chat.a,/queue/b'],
    ['amq.fanout/k', 'amq.fanout'],
  ] as const) {
    t.equal(resolved('SEND', `/exchange/${address}`), `/topic/${sent}`);
    t.equal(resolved('SUBSCRIBE', `/exchange/${address}`), `/topic/${subscribed}`);
  }
});

t.test('a key that would leave its exchange, or does not fit a name, is refused', async (t) => {
  for (const command of ['SEND', 'SUBSCRIBE'] as const) {
    t.match(resolved(command, '/exchange/chat/a,secret'), /a comma in the key of an exchange/);
    t.match(resolved(command, '/topic/a,/exchange/chat/a,secret'), /a comma in the key of an exchange/);
    t.match(resolved(command, '/exchange/chat/a/b'), /a slash in the key of an exchange/);
    t.match(
      resolved(command, `/exchange/chat/${'k'.repeat(command === 'SEND' ? 251 : 1020)}`),
      /longer than (?:255|1024) bytes: \/exchange\/chat\/k+\.{3} \(\/topic\/chat\.k+/,
    );
    t.match(resolved(command, `/exchange/chat/${'k'.repeat(250)}`), /^\/topic\/chat\.k{250}$/);
  }
});

t.test('the ERROR for an unknown exchange has the command that adds it', async (t) => {
  const errorFor = (destination: string): string => connected().client('SEND', { destination }).written()[0]!;
  t.match(
    errorFor('/exchange/news/a'),
    /no such exchange: \/exchange\/news\/a\n.*lockstep exchanges set news type=topic\n/,
  );
  t.match(errorFor('/exchange/$(id)'), "lockstep exchanges set '$(id)' type=");
  t.match(errorFor('/exchange/*/a'), 'lockstep exchanges set NAME type=');
  t.match(errorFor('/exchange//a'), 'use /queue/NAME');
});

t.test("MESSAGE has the sender's address if the subscription has used the name of a declared exchange", async (t) => {
  t.equal(shown('/exchange/chat/#', '/topic/chat._*.__#.a/b'), '/exchange/chat/*._#.a%2Fb');
  t.equal(shown('/exchange/chat/#', '/topic/chat'), '/exchange/chat');
  t.equal(shown('/exchange/user-a.b/x', '/topic/user-a_2eb.k'), '/exchange/user-a.b/k');
  t.equal(shown('/exchange/amq.direct/k', '/topic/amq.direct.k'), '/exchange/amq.direct/k');
  t.equal(shown('/exchange/chat/a', '/topic/chat.a', { 'x-queue-name': 'q' }), '/exchange/chat/a');
  t.equal(shown('/exchange/chat/a,/exchange/chat.eu/a', '/topic/chat-eu.a'), '/exchange/chat.eu/a');
  t.equal(shown('/exchange/chat/a,/topic/chatter', '/topic/chatter'), '/topic/chatter');
  t.equal(shown('/topic/chat.a', '/topic/chat.a'), '/topic/chat.a');
  t.equal(shown('/exchange/amq.topic/chat.a', '/topic/chat.a'), '/topic/chat.a');
  t.equal(shown('/exchange/amq.fanout', '/topic/amq.fanout'), '/topic/amq.fanout', 'it is not listed');
});

t.test('a producer follows a change of the settings with its next SEND', async (t) => {
  const bench = connected();
  t.equal(resolved('SEND', '/exchange/chat/a', bench), '/topic/chat.a');
  bench.exchanges = new ExchangeNames([{ name: 'chat', type: 'topic', topic: '/topic/talk' }]);
  t.equal(resolved('SEND', '/exchange/chat/a', bench), '/topic/talk.a');
});

t.test('permissions apply to the topic, and an ERROR gives both names', async (t) => {
  let closed = '/topic/chat-eu.k';
  const guarded = (): SessionBench => {
    const bench = new SessionBench();
    bench.exchanges = declared;
    bench.access = {
      ...fullAccess,
      denies: (_action, destination) => (destination === closed ? { permission: 'read', destination } : null),
    };
    bench.client('CONNECT', { 'accept-version': '1.2' }).written();
    return bench;
  };
  for (const command of ['SEND', 'SUBSCRIBE'] as const)
    t.match(
      resolved(command, '/exchange/chat.eu/k', guarded()),
      `${command} /exchange/chat.eu/k (/topic/chat-eu.k): a client`,
    );

  const subscriber = guarded().client('SUBSCRIBE', { id: '1', destination: '/exchange/chat/a.*' });
  for (let key = 0; key < 100; key++) subscriber.client('SEND', { destination: `/exchange/chat/${key}` });
  closed = '/topic/chat.a.*';
  subscriber.answer().session.recheckAccess();
  t.match(errorOf(subscriber.written()), 'SUBSCRIBE /exchange/chat/a.* (/topic/chat.a.*): ');

  const sender = connected()
    .client('SEND', { destination: '/exchange/chat/a:b' })
    .client('SEND', { destination: '/exchange/chat/a' });
  const [first, second] = sender.requests().flatMap((request) => ('token' in request ? [request.token] : []));
  sender.session.handleEffect({
    type: 'reply',
    session: sender.id,
    token: first!,
    refusal: { code: 'queue-full', message: 'full' },
  });
  sender.session.handleEffect({ type: 'reply', session: sender.id, token: second!, refusal: null });
  t.equal(errorOf(sender.written()), 'SEND /exchange/chat/a:b (/topic/chat.a:b): full');
});
